{{- if .Values.priorityClass.create }}
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: {{ include "netchecker.priorityClass" . }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
value: 1000000000
description: netchecker's server and agents.
{{- end }}
