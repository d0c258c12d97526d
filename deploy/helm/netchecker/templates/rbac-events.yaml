{{- if and (include "netchecker.rbac" .) (not (has "pod-events" (include "netchecker.disabledChecks" . | splitList ","))) }}
# The kubelets' Events about pods that get no network. No rule can limit this to one reason.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netchecker-server-events
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [events]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: netchecker-server-events
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: netchecker-server-events
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ .Release.Namespace }}
{{- end }}
