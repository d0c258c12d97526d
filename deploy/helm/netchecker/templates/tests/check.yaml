{{- $web := .Values.server.webConfig }}
# helm test runs netcheck check against the release.
apiVersion: v1
kind: Pod
metadata:
  name: netchecker-check
  namespace: {{ .Release.Namespace }}
  {{- /* The pod stays, or helm test --logs would not find it. */}}
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- include "netchecker.podMetadata" (list . "netchecker-check" "test" $hook) | nindent 2 }}
spec:
  {{- include "netchecker.taskPod" . | nindent 2 }}
  serviceAccountName: {{ include "netchecker.account" (list $ "agent") }}
  automountServiceAccountToken: false
  {{- with include "netchecker.taskPriority" . }}{{ nindent 2 . }}{{ end }}
  containers:
    - name: check
      {{- include "netchecker.taskContainer" . | nindent 6 }}
      command: [/netcheck, check]
      args:
        - --server={{ include "netchecker.scheme" . | lower }}://netchecker-service:{{ .Values.server.port }}
        # After an installation, the agents' first reports may take a whole interval.
        - --wait={{ add 60 .Values.agent.reportInterval }}s
        {{- if $web.tls }}
        - --server-ca=/etc/netchecker/web/ca.crt
        {{- end }}
      {{- if $web.secretName }}
      env:
        - name: NETCHECKER_SERVER_USER
          valueFrom: {secretKeyRef: {name: {{ $web.secretName }}, key: test-user, optional: true}}
      {{- end }}
      {{- if $web.tls }}
      volumeMounts:
        - {name: server-ca, mountPath: /etc/netchecker/web, readOnly: true}
  volumes:
    - name: server-ca
      secret: {secretName: {{ $web.secretName }}, items: [{key: ca.crt, path: ca.crt}], defaultMode: 0440}
      {{- end }}
{{- if .Values.networkPolicy.create }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netchecker-check
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels:
      app: netchecker-check
  policyTypes: [Egress]
  egress:
    - {}
{{- end }}
