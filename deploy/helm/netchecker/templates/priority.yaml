{{- if .Values.priorityClass.create }}
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: {{ include "netchecker.priorityClass" . }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
value: 1000000000
preemptionPolicy: Never
description: netchecker's pods. They are scheduled first, and evict no other pod.
{{- end }}
