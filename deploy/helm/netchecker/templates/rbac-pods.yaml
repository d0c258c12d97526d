{{- if include "netchecker.rbac" . }}
{{- range .Values.server.readPodsIn }}
---
# The pods of the cluster's network and of DNS, where the operator wants them looked at: which of them
# is not ready, on which node.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netchecker-server-pods{{ include "netchecker.suffix" $ }}
  namespace: {{ . }}
  labels:
    {{- include "netchecker.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netchecker-server-pods{{ include "netchecker.suffix" $ }}
  namespace: {{ . }}
  labels:
    {{- include "netchecker.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netchecker-server-pods{{ include "netchecker.suffix" $ }}
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
