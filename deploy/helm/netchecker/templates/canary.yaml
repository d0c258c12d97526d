{{- if include "netchecker.canary" . }}
# A short-lived pod behind a Service: every node and every DNS pod must learn of it.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: netchecker-canary
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . (dict "app" "netchecker-canary")) | nindent 4 }}
  annotations:
    # An evicted canary fails its Job, for which Argo CD would call the Application degraded.
    argocd.argoproj.io/ignore-healthcheck: "true"
spec:
  schedule: "*/5 * * * *"
  # A Job whose pod is on a dead node never ends, and must not hold up the next ones.
  concurrencyPolicy: Replace
  startingDeadlineSeconds: 60
  successfulJobsHistoryLimit: 0
  failedJobsHistoryLimit: 0
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 240
      template:
        metadata:
          {{- /* The cluster autoscaler must neither add a node for it nor keep one. */}}
          {{- $autoscaler := dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "true" "cluster-autoscaler.kubernetes.io/pod-scale-up-delay" "10m" }}
          {{- include "netchecker.podMetadata" (list . "netchecker-canary" "canary" $autoscaler) | nindent 10 }}
        spec:
          {{- include "netchecker.pullSecrets" . | nindent 10 }}
          serviceAccountName: {{ include "netchecker.account" (list $ "agent") }}
          automountServiceAccountToken: false
          {{- with include "netchecker.taskPriority" . }}{{ nindent 10 . }}{{ end }}
          enableServiceLinks: false
          restartPolicy: Never
          terminationGracePeriodSeconds: 5
          nodeSelector:
            {{- include "netchecker.merged" (list .Values.agent.nodeSelector (.Values.canary).nodeSelector (dict "kubernetes.io/os" "linux")) | nindent 12 }}
          {{- $affinity := (.Values.canary).affinity | default dict }}
          affinity:
            {{- if not (hasKey $affinity "podAffinity") }}
            # Only beside an agent, which has pulled the image. No node that does not exist yet satisfies this.
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels:
                      app: netchecker-agent
              {{- if or (.Capabilities.APIVersions.Has "karpenter.sh/v1") (.Capabilities.APIVersions.Has "karpenter.sh/v1beta1") }}
              # Karpenter may manage all nodes. That of the server is not empty, so the canary keeps no empty node alive there.
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  podAffinityTerm:
                    topologyKey: kubernetes.io/hostname
                    labelSelector:
                      matchLabels:
                        app: netchecker-server
              {{- end }}
            {{- end }}
            {{- if not (hasKey $affinity "nodeAffinity") }}
            # Each pod that starts or ends on a node of Karpenter restarts that node's consolidateAfter.
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  preference:
                    matchExpressions:
                      - {key: karpenter.sh/nodepool, operator: DoesNotExist}
            {{- end }}
            {{- with $affinity }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.server.tolerations }}
          tolerations:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            runAsNonRoot: true
            runAsGroup: 65532
            {{- if ne (include "netchecker.platform" .) "openshift" }}
            runAsUser: 65532
            {{- end }}
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: netchecker-canary
              image: {{ include "netchecker.image" (list . "agent") | quote }}
              imagePullPolicy: {{ .Values.images.pullPolicy }}
              args:
                - -canary=3m
                - -probe-port={{ .Values.agent.probePort }}
                {{- if .Values.networkPolicy.create }}
                - -health-ports={{ .Values.agent.gossipPort }}
                {{- end }}
                {{- with include "netchecker.logFlag" . }}{{ nindent 16 . }}{{ end }}
              env:
                - {name: MY_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
              # No readiness probe: a pod without a working network must become an endpoint too.
              {{- include "netchecker.unusedProbe" . | nindent 14 }}
              ports:
                - {name: canary, containerPort: {{ .Values.agent.probePort }}, protocol: TCP}
              resources:
                {{- toYaml ((.Values.canary).resources | default .Values.agent.resources) | nindent 16 }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
---
# TCP only: kube-proxy reads the whole conntrack table when a UDP endpoint changes.
apiVersion: v1
kind: Service
metadata:
  name: netchecker-canary
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . (dict "app" "netchecker-canary")) | nindent 4 }}
spec:
  selector:
    app: netchecker-canary
  ports:
    - {name: canary, protocol: TCP, port: {{ .Values.agent.probePort }}, targetPort: canary}
{{- if .Values.networkPolicy.create }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netchecker-canary
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app: netchecker-canary
  policyTypes: [Ingress]
  ingress:
    # From everybody, since a node may masquerade the requests to a Service.
    - ports:
        - protocol: TCP
          port: {{ .Values.agent.probePort }}
    # This tests pod selectors. It has the number of the gossip port, which firewalls between nodes admit already.
    - from:
        - podSelector:
            matchLabels:
              app: netchecker-agent
      ports:
        - protocol: TCP
          port: {{ .Values.agent.gossipPort }}
{{- end }}
{{- end }}
