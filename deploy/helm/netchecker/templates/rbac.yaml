{{- range $part := list "server" "agent" }}
{{- $account := get (index $.Values $part) "serviceAccount" | default dict }}
{{- if ne (toString (get $account "create")) "false" }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "netchecker.account" (list $ $part) }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "netchecker.labels" $ | nindent 4 }}
  {{- with get $account "annotations" }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- end }}
{{- if include "netchecker.rbac" . }}
{{- $rights := include "netchecker.rights" . | splitList " " }}
---
# The server reads what it compares the reports with, keeps them, and asks whose token an agent shows. Agents ask the
# API server for nothing. A rule that depends on the values takes one line, so that deploy.sh can leave it out.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netchecker-server{{ include "netchecker.suffix" $ }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  # In which zones agents should exist, and what is being done to their nodes.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  {{- if has "reports" $rights }}
  # The type of its reports: to see whether it is there and to bring an older one up to date. It
  # may not create any, which no rule can limit to one name; these manifests do.
  - {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], resourceNames: [agents.network-checker.ext], verbs: [get, patch]}
  {{- end }}
  {{- if has "tokens" $rights }}
  # Whose token an agent shows when it enrols.
  - {apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: netchecker-server{{ include "netchecker.suffix" $ }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: netchecker-server{{ include "netchecker.suffix" $ }}
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netchecker-server
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  # Which agents should exist, and where the server's own Service answers.
  - apiGroups: [""]
    resources: [pods, services]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  # Which nodes should have agents.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [list, watch]
  # Whether a NetworkPolicy denies what agents send to each other, and the labels by which one may
  # select this namespace.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  {{- if has "lease" $rights }}
  # The Lease by which servers elect one that does what must be done once. No rule can limit create to one name.
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [netchecker-server], verbs: [get, update]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  {{- end }}
  {{- if has "checkpoint" $rights }}
  # The checkpoint, by which open findings outlive a server.
  - {apiGroups: [""], resources: [configmaps], resourceNames: [netchecker-checkpoint], verbs: [get, update]}
  {{- end }}
  {{- if has "reports" $rights }}
  # The reports, with -kubeproxyinit.
  - {apiGroups: [network-checker.ext], resources: [agents], verbs: [get, list, watch, create, update, delete]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netchecker-server
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netchecker-server
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netchecker-server-api{{ include "netchecker.suffix" $ }}
  namespace: default
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
rules:
  # Where the API server answers. Nothing else in this namespace may be read.
  - apiGroups: [""]
    resources: [services]
    resourceNames: [kubernetes]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    resourceNames: [kubernetes]
    verbs: [get, list, watch]
  # What it finds, as Events of the nodes, which Kubernetes keeps in this namespace.
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netchecker-server-api{{ include "netchecker.suffix" $ }}
  namespace: default
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netchecker-server-api{{ include "netchecker.suffix" $ }}
subjects:
  - kind: ServiceAccount
    name: {{ include "netchecker.account" (list $ "server") }}
    namespace: {{ .Release.Namespace }}
{{- end }}
