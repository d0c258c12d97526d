{{- if and .Values.crd.create (not (include "netchecker.network" .)) }}
{{ .Files.Get "files/crd.yaml" }}
{{- end }}
