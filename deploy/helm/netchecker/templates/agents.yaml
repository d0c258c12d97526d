{{- $networks := include "netchecker.hostAgents" . | empty | ternary (list "pod") (list "pod" "host") }}
{{- range $network := include "netchecker.network" . | empty | ternary $networks (list "host") }}
{{- $isHost := eq $network "host" }}
{{- $name := $isHost | ternary "netchecker-agent-hostnet" "netchecker-agent" }}
{{- $isPrivileged := and $isHost (eq $.Values.agent.evidence "privileged") }}
{{- $platform := include "netchecker.platform" $ }}
{{- $urlsChecksum := include "netchecker.urlsChecksum" (list $ "agent") }}
{{- with $ }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.objectLabels" (list . (dict "app" $name)) | nindent 4 }}
spec:
  {{- $strategy := get .Values.agent "updateStrategy" | default dict }}
  updateStrategy:
    {{- if eq (get $strategy "type") "OnDelete" }}
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    # The pod of a dead node counts as unavailable. More than half leaves room for the others, even with two nodes.
    rollingUpdate: {maxUnavailable: {{ dig "rollingUpdate" "maxUnavailable" "51%" $strategy }}}
    {{- end }}
  selector:
    matchLabels:
      app: {{ $name }}
  template:
    metadata:
      {{- $annotations := dict }}
      {{- with $urlsChecksum }}{{ $_ := set $annotations "checksum/urls" . }}{{ end }}
      {{- include "netchecker.podMetadata" (list . $name "agent" $annotations) | nindent 6 }}
    spec:
      {{- include "netchecker.pullSecrets" . | nindent 6 }}
      {{- if $isHost }}
      # The node's own network: what is probed is the physical one. PodSecurity "restricted" has this
      # and the ports that come with it against the pod, and nothing else.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      serviceAccountName: {{ include "netchecker.account" (list $ "agent") }}
      automountServiceAccountToken: false
      priorityClassName: {{ include "netchecker.priorityClass" . }}
      {{- include "netchecker.nodeSelector" .Values.agent.nodeSelector | nindent 6 }}
      {{- if .Values.agent.affinity }}
      affinity:
        {{- toYaml .Values.agent.affinity | nindent 8 }}
      {{- else if ne $platform "gke-autopilot" }}
      # Virtual nodes (Fargate, virtual-kubelet) run no DaemonSet pods. Pods that stay Pending there
      # would use up maxUnavailable and stop an upgrade.
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - {key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}
                  - {key: type, operator: NotIn, values: [virtual-kubelet]}
      {{- end }}
      # A node that is not ready, under pressure or without a network is just what must be watched.
      tolerations:
        {{- if hasKey .Values.agent "tolerations" }}
        {{- toYaml .Values.agent.tolerations | nindent 8 }}
        {{- else }}
        - operator: Exists
        {{- end }}
      securityContext:
        runAsNonRoot: {{ not $isPrivileged }}
        {{- if $isPrivileged }}
        runAsUser: 0
        {{- else if ne $platform "openshift" }}
        runAsUser: 65532
        {{- end }}
        runAsGroup: 65532
        {{- if ne $platform "openshift" }}
        fsGroup: 65532
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
        {{- if not $isHost }}
        # ICMP without a capability. Only runAsGroup: in a user namespace, the kernel rejects a range
        # with unmapped groups, and the pod would not start.
        sysctls:
          - {name: net.ipv4.ping_group_range, value: "65532 65532"}
        {{- end }}
      # More than the 10 s that an agent which was told to stop goes on answering its peers.
      terminationGracePeriodSeconds: 30
      containers:
        - name: netchecker-agent
          image: {{ include "netchecker.image" (list . "agent") | quote }}
          imagePullPolicy: {{ .Values.images.pullPolicy }}
          args:
            - -v=5
            - -logtostderr
            - -serverendpoint=netchecker-service:{{ .Values.server.port }}
            - -reportinterval={{ .Values.agent.reportInterval }}
            - -network={{ $network }}
            {{- if include "netchecker.network" . }}
            - -network-name={{ .Values.network.name }}
            - -advertise={{ .Values.network.cidr }}
            {{- end }}
            {{- include "netchecker.join" . | nindent 12 }}
            - -probe-port={{ .Values.agent.probePort }}
            - -gossip-port={{ .Values.agent.gossipPort }}
            - -gossip-key-file=/etc/netchecker/gossip/gossip-key
            - -auth={{ .Values.auth }}
            - -token-file=/var/run/secrets/netchecker/token
            {{- if .Values.server.webConfig.tls }}
            - -server-ca=/etc/netchecker/web/ca.crt
            {{- end }}
            {{- if $isPrivileged }}
            - -evidence=privileged
            {{- end }}
            {{- if eq (get .Values.agent "probeProtocol") "tcp" }}
            - -probe-protocol=tcp
            {{- end }}
            {{- with get .Values.agent "trafficBudget" }}
            - -traffic-budget={{ int64 . }}
            {{- end }}
            {{- $targets := get .Values.agent "pathMetricsTargets" }}
            {{- if or $targets (eq (toString $targets) "0") }}
            - -path-metrics-targets={{ int64 $targets }}
            {{- end }}
            {{- with include "netchecker.logFlag" . }}{{ nindent 12 . }}{{ end }}
            {{- with include "netchecker.plainArgs" (list . "agent") }}{{ trim . | nindent 12 }}{{ end }}
          {{- if $urlsChecksum }}
          envFrom: [{secretRef: {name: netchecker-agent-urls}}]
          {{- end }}
          env:
            {{- include "netchecker.env" . | nindent 12 }}
            {{- with get .Values.agent "extraEnv" }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          # One line a number, although both are UDP too: kubectl apply and Helm know ports by their
          # numbers alone and lose the second at the next change.
          ports:
            - {name: probe, containerPort: {{ .Values.agent.probePort }}, protocol: TCP}
            {{- include "netchecker.gossipPorts" . | nindent 12 }}
          # No liveness probe: it would come over the network that is watched, and a broken one would
          # have the agent killed again and again just when its word counts. An agent that hangs
          # stops reporting, which the server sees.
          readinessProbe:
            httpGet: {path: /healthz, port: probe}
            # Its ports are open within a second: a probe before that would only make a warning of
            # every start.
            initialDelaySeconds: 3
            periodSeconds: 10
            timeoutSeconds: 5
          # No CPU limit: an agent that waits for its share takes its own delay for the network's.
          resources:
            {{- toYaml .Values.agent.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]{{ if $isPrivileged }}, add: [NET_ADMIN, NET_RAW]{{ end }}}
          volumeMounts:
            - {name: gossip-key, mountPath: /etc/netchecker/gossip, readOnly: true}
            - {name: token, mountPath: /var/run/secrets/netchecker, readOnly: true}
            {{- if .Values.server.webConfig.tls }}
            - {name: server-ca, mountPath: /etc/netchecker/web, readOnly: true}
            {{- end }}
            {{- with get .Values.agent "extraVolumeMounts" }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: gossip-key
          secret: {secretName: {{ include "netchecker.keys" . }}, items: [{key: gossip-key, path: gossip-key}], defaultMode: 0440}
        # What the agent shows the server once. The API server takes it for nothing else.
        - name: token
          projected:
            defaultMode: 0440
            sources:
              - serviceAccountToken: {audience: netchecker, path: token, expirationSeconds: 3600}
        {{- if .Values.server.webConfig.tls }}
        - name: server-ca
          secret: {secretName: {{ .Values.server.webConfig.secretName }}, items: [{key: ca.crt, path: ca.crt}], defaultMode: 0440}
        {{- end }}
        {{- with get .Values.agent "extraVolumes" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
