{{- /* GKE Autopilot rejects all writes to kube-system. */ -}}
{{- if and (include "netchecker.rbac" .) (ne (include "netchecker.platform" .) "gke-autopilot") }}
{{- $namespace := include "netchecker.dnsNamespace" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netchecker-server-dns{{ include "netchecker.suffix" $ }}
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  # Where DNS answers.
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netchecker-server-dns{{ include "netchecker.suffix" $ }}
  namespace: {{ $namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netchecker-server-dns{{ include "netchecker.suffix" $ }}
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ .Release.Namespace }}
{{- end }}
