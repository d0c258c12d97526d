{{- if (.Values.podDisruptionBudget).enabled }}
{{- $limits := dict }}
{{- range $name, $value := pick .Values.podDisruptionBudget "minAvailable" "maxUnavailable" }}
{{- if not (or (kindIs "invalid" $value) (eq (toString $value) "")) }}{{ $_ := set $limits $name $value }}{{ end }}
{{- end }}
{{- if gt (len $limits) 1 }}
{{- fail "podDisruptionBudget: want minAvailable or maxUnavailable, not both" }}
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netchecker-server
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
spec:
  {{- $limits | default (dict "maxUnavailable" 1) | toYaml | nindent 2 }}
  {{- with get .Values.podDisruptionBudget "unhealthyPodEvictionPolicy" }}
  unhealthyPodEvictionPolicy: {{ . }}
  {{- end }}
  selector:
    matchLabels:
      app: netchecker-server
{{- end }}
