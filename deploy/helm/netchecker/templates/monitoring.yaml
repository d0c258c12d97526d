{{- if include "netchecker.isMonitored" . }}
{{- $namespace := include "netchecker.monitoringNamespace" . }}
{{- $rules := include "netchecker.alertRules" . }}
{{- $alerts := list "NetCheckerWatchdog" }}
{{- range regexFindAll "alert: NetChecker[A-Za-z]+" $rules -1 }}{{ $alerts = append $alerts (trimPrefix "alert: " .) }}{{ end }}
{{- range $name, $_ := get .Values.monitoring "rules" | default dict }}
{{- if not (has $name $alerts) }}
{{- fail (printf "monitoring.rules.%s: want one of %s" $name (join ", " $alerts)) }}
{{- end }}
{{- end }}
{{- if include "netchecker.rbac" . }}
# Prometheus may look for what it scrapes in this namespace. kube-prometheus grants its own only
# default, kube-system and monitoring.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netchecker-prometheus
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [services, endpoints, pods]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netchecker-prometheus
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netchecker-prometheus
subjects:
  - kind: ServiceAccount
    name: {{ .Values.monitoring.serviceAccount }}
    namespace: {{ $namespace }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: netchecker-server{{ include "netchecker.suffix" $ }}
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels (dict "app" "netchecker-server")) | nindent 4 }}
spec:
  endpoints:
    - interval: {{ include "netchecker.interval" . }}
      port: http-metrics
      params: {detail: [{{ include "netchecker.detail" . }}]}
      honorLabels: true # or the operator's target label "service" replaces that of netchecker_service_up
      {{- $own := list }}
      {{- if eq (include "netchecker.platform" .) "openshift" }}{{/* Its Prometheus overrides honorLabels. */}}
      {{- $own = append $own (dict "action" "replace" "sourceLabels" (list "exported_service") "regex" "(.+)" "targetLabel" "service") }}
      {{- $own = append $own (dict "action" "labeldrop" "regex" "exported_service") }}
      {{- end }}
      {{- include "netchecker.scrape" (list . $own) | nindent 6 }}
      {{- if .Values.server.webConfig.tls }}
      scheme: https
      tlsConfig:
        serverName: netchecker-service
        {{- with .Values.monitoring.caSecret }}
        ca: {secret: {name: {{ . }}, key: ca.crt}}
        {{- end }}
      {{- end }}
      {{- with include "netchecker.scrapeSecret" . }}
      basicAuth: {username: {name: {{ . }}, key: username}, password: {name: {{ . }}, key: password}}
      {{- end }}
  namespaceSelector:
    matchNames:
      - {{ .Release.Namespace }}
  selector:
    matchLabels:
      app: netchecker-server
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netchecker-agent{{ include "netchecker.suffix" $ }}
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  podMetricsEndpoints:
    - interval: {{ include "netchecker.interval" . }}
      port: probe
      params: {detail: [{{ include "netchecker.detail" . }}]}
      {{- include "netchecker.scrape" (list . list) | nindent 6 }}
  namespaceSelector:
    matchNames:
      - {{ .Release.Namespace }}
  selector:
    matchLabels:
      app.kubernetes.io/part-of: netchecker
      app.kubernetes.io/component: agent
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: netchecker{{ include "netchecker.suffix" $ }}
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  {{- include "netchecker.tunedRules" (list . $rules) | nindent 2 }}
{{- if not (include "netchecker.network" .) }}
---
# An evaluator that rejects a rule skips its whole object, so the dashboards' rules stand apart from the alerts.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: netchecker-dashboards
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  {{- .Files.Get "files/dashboards.rules.yml" | nindent 2 }}
{{- end }}
{{- if and .Values.monitoring.watchdog (not (include "netchecker.network" .)) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: netchecker-watchdog
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  {{- include "netchecker.tunedRules" (list . (.Files.Get "files/watchdog.rules.yml")) | nindent 2 }}
{{- end }}
{{- end }}
