{{- /* Without a cluster, each render would make new keys and a new password. A Job creates them in the cluster instead, once. */ -}}
{{- define "netchecker.keysHook" -}}
name: netchecker-keys
namespace: {{ (first .).Release.Namespace }}
labels:
  {{- include "netchecker.labels" (first .) | nindent 2 }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- /* With neither keys to create nor a Role, the Job is left out: the server starts without a password. */}}
{{- $hasWork := or (not .Values.keys.existingSecret) (include "netchecker.rbac" .) }}
{{- if and $hasWork (not (include "netchecker.isConnected" .)) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "netchecker.keysHook" (list . "-1") | nindent 2 }}
automountServiceAccountToken: false
{{- if include "netchecker.rbac" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "netchecker.keysHook" (list . "-1") | nindent 2 }}
rules:
  {{- if not .Values.keys.existingSecret }}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [netchecker-keys]
    verbs: [get, patch]
  {{- end }}
  # No rule can limit create to one name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "netchecker.keysHook" (list . "-1") | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netchecker-keys
subjects:
  - kind: ServiceAccount
    name: netchecker-keys
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- if .Values.networkPolicy.create }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "netchecker.keysHook" (list . "-1") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: netchecker-keys
  policyTypes: [Egress]
  egress:
    - {}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "netchecker.keysHook" (list . "0") | nindent 2 }}
spec:
  # For tools that ignore hooks: a Job that stayed could not be changed by the next version.
  ttlSecondsAfterFinished: 120
  template:
    metadata:
      {{- include "netchecker.podMetadata" (list . "netchecker-keys" "keys" dict) | nindent 6 }}
    spec:
      {{- include "netchecker.taskPod" . | nindent 6 }}
      serviceAccountName: netchecker-keys
      automountServiceAccountToken: true
      containers:
        - name: keys
          {{- include "netchecker.taskContainer" . | nindent 10 }}
          command: [/netcheck, keys]
          {{- if .Values.keys.existingSecret }}
          args: [--only-password]
          {{- end }}
{{- end }}
