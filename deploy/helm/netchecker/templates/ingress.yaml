{{- if (.Values.ingress).enabled }}
{{- $ingress := .Values.ingress }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: netchecker
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . (get $ingress "labels" | default dict)) | nindent 4 }}
  {{- with get $ingress "annotations" }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with get $ingress "ingressClassName" }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with get $ingress "tls" }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range $host := get $ingress "hosts" | default (list "") }}
    - http:
        paths:
          {{- range get $ingress "paths" | default (list "/") }}
          - path: {{ quote . }}
            pathType: {{ get $ingress "pathType" | default "Prefix" }}
            backend:
              service: {name: netchecker-service, port: {number: {{ $.Values.server.port }}}}
          {{- end }}
      {{- with $host }}
      host: {{ quote . }}
      {{- end }}
    {{- end }}
{{- end }}
