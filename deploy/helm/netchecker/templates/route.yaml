{{- if ((.Values.route).main).enabled }}
{{- $route := .Values.route.main }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: netchecker
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . (get $route "labels" | default dict)) | nindent 4 }}
  {{- with get $route "annotations" }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # The API server's defaults are written out, or Argo CD would see a difference.
  parentRefs:
    {{- range get $route "parentRefs" }}
    - {{ include "netchecker.merged" (list (dict "group" "gateway.networking.k8s.io" "kind" "Gateway") .) | indent 6 | trim }}
    {{- end }}
  {{- with get $route "hostnames" }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - backendRefs:
        - {group: "", kind: Service, name: netchecker-service, port: {{ .Values.server.port }}, weight: 1}
      matches:
        {{- get $route "matches" | default (list (dict "path" (dict "type" "PathPrefix" "value" "/"))) | toYaml | nindent 8 }}
      {{- with get $route "filters" }}
      filters:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
