{{- /*
A hook, which is rendered only while the Secret is missing. As a part of the release, it would make Helm refuse a Secret
that the user has created, and delete one that the user has replaced.
*/ -}}
{{- if and (include "netchecker.isConnected" .) (not (lookup "v1" "Secret" .Release.Namespace "netchecker-password")) }}
apiVersion: v1
kind: Secret
metadata:
  name: netchecker-password
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
data:
  password: {{ randBytes 32 | sha256sum | trunc 32 | b64enc }}
{{- end }}
