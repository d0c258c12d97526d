{{- if and .Values.monitoring.dashboards.enabled (not (include "netchecker.network" .)) }}
{{- range $path, $content := .Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: netchecker-dashboard-{{ trimSuffix ".json" (base $path) }}
  namespace: {{ $.Values.monitoring.dashboards.namespace | default (include "netchecker.monitoringNamespace" $) }}
  labels:
    {{- $selected := $.Values.monitoring.dashboards.labels | default (dict "grafana_dashboard" "1") }}
    {{- include "netchecker.objectLabels" (list $ $selected) | nindent 4 }}
data:
  netchecker-{{ base $path }}: |
    {{- toString $content | nindent 4 }}
{{- end }}
{{- end }}
