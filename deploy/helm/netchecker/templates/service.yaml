apiVersion: v1
kind: Service
metadata:
  name: netchecker-service
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . (dict "app" "netchecker-server")) | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ include "netchecker.serviceType" . }}
  selector:
    app: netchecker-server
  ports:
    - name: http-metrics
      protocol: TCP
      {{- with get (.Values.service | default dict) "appProtocol" }}
      appProtocol: {{ quote . }}
      {{- end }}
      port: {{ .Values.server.port }}
      targetPort: http-metrics
      {{- $isTaken := and (include "netchecker.network" .) (eq (int .Values.server.nodePort) 31081) }}
      {{- if and (ne (include "netchecker.serviceType" .) "ClusterIP") (not $isTaken) }}
      nodePort: {{ .Values.server.nodePort }}
      {{- end }}
