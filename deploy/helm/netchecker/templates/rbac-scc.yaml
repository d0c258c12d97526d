{{- if and (include "netchecker.rbac" .) (eq (include "netchecker.platform" .) "openshift") (include "netchecker.hostAgents" .) }}
# OpenShift admits pods in the host network only for an account that may use such an SCC.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netchecker-agent-scc
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  - apiGroups: [security.openshift.io]
    resources: [securitycontextconstraints]
    resourceNames: [{{ eq .Values.agent.evidence "privileged" | ternary "privileged" "hostnetwork-v2" }}]
    verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netchecker-agent-scc
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netchecker-agent-scc
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "agent") }}
    namespace: {{ .Release.Namespace }}
{{- end }}
