{{- range $part := list "server" "agent" }}
{{- with include "netchecker.urls" (list $ $part) | fromYaml }}
---
apiVersion: v1
kind: Secret
metadata:
  name: netchecker-{{ $part }}-urls
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "netchecker.labels" $ | nindent 4 }}
data:
  {{- range $name, $value := . }}
  {{ $name }}: {{ b64enc $value }}
  {{- end }}
{{- end }}
{{- end }}
