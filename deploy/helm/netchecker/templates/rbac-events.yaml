{{- if and (include "netchecker.rbac" .) (not (has "pod-events" (include "netchecker.disabledChecks" . | splitList ","))) }}
{{- /* Two names, since the release may be in kube-system. */}}
{{- range $name, $namespace := dict "netchecker-server-events" .Release.Namespace "netchecker-server-system-events" "kube-system" }}
---
# The kubelets' Events about pods that get no network. No rule can limit this to one reason.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [events]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
