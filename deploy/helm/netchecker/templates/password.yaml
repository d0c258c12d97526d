{{- if include "netchecker.isConnected" . }}
{{- $old := lookup "v1" "Secret" .Release.Namespace "netchecker-password" }}
{{- $password := randBytes 32 | sha256sum | trunc 32 | b64enc }}
{{- if $old }}
{{- $password = get (get $old "data" | default dict) "password" }}
{{- else }}
{{- /*
A hook, which is rendered only while the Secret is missing. As a part of the release, it would make Helm refuse a Secret
that the user has created, and delete one that the user has replaced.
*/}}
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
  password: {{ $password }}
{{- end }}
{{- if and (include "netchecker.isMonitored" .) (not .Values.monitoring.authSecret) }}
---
# With the password, Prometheus gets the whole text of each alert. A monitor can name only Secrets of its own namespace.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "netchecker.scrapeSecret" . }}
  namespace: {{ include "netchecker.monitoringNamespace" . }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
data:
  username: {{ b64enc "netchecker" }}
  password: {{ $password | quote }}
{{- end }}
{{- end }}
