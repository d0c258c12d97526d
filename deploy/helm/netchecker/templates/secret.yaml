{{- if and (not .Values.keys.existingSecret) (include "netchecker.isConnected" .) }}
{{- $old := lookup "v1" "Secret" .Release.Namespace "netchecker-keys" }}
apiVersion: v1
kind: Secret
metadata:
  name: netchecker-keys
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
data:
  gossip-key: {{ if $old }}{{ index $old.data "gossip-key" }}{{ else }}{{ randBytes 32 | b64enc }}{{ end }}
  master-key: {{ if $old }}{{ index $old.data "master-key" }}{{ else }}{{ randBytes 32 | b64enc }}{{ end }}
{{- end }}
