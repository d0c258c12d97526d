{{- if and (include "netchecker.rbac" .) .Values.server.nodeConditions }}
# The condition NetcheckerNetworkReady of nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netchecker-server-conditions
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes/status]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: netchecker-server-conditions
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: netchecker-server-conditions
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ .Release.Namespace }}
{{- end }}
