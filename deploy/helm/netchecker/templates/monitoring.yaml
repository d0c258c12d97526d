{{- if .Values.monitoring.create }}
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
    namespace: {{ .Values.monitoring.namespace }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: netchecker-server{{ include "netchecker.suffix" $ }}
  namespace: {{ .Values.monitoring.namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels (dict "app" "netchecker-server")) | nindent 4 }}
spec:
  endpoints:
    - interval: 15s
      port: http-metrics
      honorLabels: true # or the operator's target label "service" replaces that of netchecker_service_up
      {{- if .Values.server.webConfig.tls }}
      scheme: https
      tlsConfig:
        serverName: netchecker-service
        {{- with .Values.monitoring.caSecret }}
        ca: {secret: {name: {{ . }}, key: ca.crt}}
        {{- end }}
      {{- end }}
      {{- with .Values.monitoring.authSecret }}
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
  namespace: {{ .Values.monitoring.namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  podMetricsEndpoints:
    - interval: 15s
      port: probe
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
  namespace: {{ .Values.monitoring.namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  {{- with $name := include "netchecker.network" . }}
  {{- /* The rules about paths select this network's series, and give their results its label. */}}
  {{- $rules := $.Files.Get "files/netchecker.rules.yml" | replace "network_name=\"\"" (printf "network_name=%q" $name) }}
  {{- $rules = replace "NODE:31081" (printf "netchecker-service.%s:%v" $.Release.Namespace $.Values.server.port) $rules }}
  {{- $rules = replace "-n netchecker " (printf "-n %s " $.Release.Namespace) $rules }}
  {{- $group := index (fromYaml $rules).groups 1 }}
  {{- range $group.rules }}
  {{- $_ := set . "labels" (set (get . "labels" | default dict) "network_name" $name) }}
  {{- with get . "annotations" }}{{ $_ := set . "summary" (printf "Network %s: %s" $name .summary) }}{{ end }}
  {{- end }}
  {{- toYaml (dict "groups" (list $group)) | nindent 2 }}
  {{- else }}
  {{- .Files.Get "files/netchecker.rules.yml" | nindent 2 }}
  {{- end }}
{{- if and .Values.monitoring.watchdog (not (include "netchecker.network" .)) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: netchecker-watchdog
  namespace: {{ .Values.monitoring.namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  {{- .Files.Get "files/watchdog.rules.yml" | nindent 2 }}
{{- end }}
{{- end }}
