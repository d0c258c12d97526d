apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: netchecker-agent
  namespace: netchecker # deploy.sh: namespace: ${NS}
  labels:
    app: netchecker-agent
    app.kubernetes.io/part-of: netchecker
spec:
  # One node after the other would take a day in a big cluster.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 10%}
  selector:
    matchLabels:
      app: netchecker-agent
  template:
    metadata:
      labels:
        app: netchecker-agent
        app.kubernetes.io/part-of: netchecker
        app.kubernetes.io/component: agent
        # A service mesh proxy would accept TCP probes and gossip in place of the peer.
        sidecar.istio.io/inject: "false"
        istio.io/dataplane-mode: none
      annotations:
        linkerd.io/inject: disabled
    spec:
      # deploy.sh: ${IMAGE_PULL_SECRETS}
      serviceAccountName: netchecker-agent
      automountServiceAccountToken: false
      priorityClassName: netchecker
      nodeSelector:
        kubernetes.io/os: linux
      # Virtual nodes (Fargate, virtual-kubelet) run no DaemonSet pods. Pods that stay Pending there
      # would use up maxUnavailable and stop an upgrade.
      affinity: # deploy.sh: ${AGENT_AFFINITY}
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - {key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}
                  - {key: type, operator: NotIn, values: [virtual-kubelet]}
      # A node that is not ready, under pressure or without a network is just what must be watched.
      tolerations:
        - operator: Exists
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532 # deploy.sh: ${RUN_AS_USER}
        runAsGroup: 65532
        fsGroup: 65532 # deploy.sh: ${FS_GROUP}
        seccompProfile:
          type: RuntimeDefault
        # ICMP without a capability. Only runAsGroup: in a user namespace, the kernel rejects a range
        # with unmapped groups, and the pod would not start.
        sysctls:
          - {name: net.ipv4.ping_group_range, value: "65532 65532"}
      # More than the 10 s that an agent which was told to stop goes on answering its peers.
      terminationGracePeriodSeconds: 30
      containers:
        - name: netchecker-agent
          image: netchecker-agent:v2.1.0 # deploy.sh: image: ${AGENT_IMAGE_NAME}:${AGENT_IMAGE_TAG}
          imagePullPolicy: IfNotPresent
          args:
            - -v=5
            - -logtostderr
            - -serverendpoint=netchecker-service:8081 # deploy.sh: - -serverendpoint=netchecker-service:${SERVER_PORT}
            - -reportinterval=60 # deploy.sh: - -reportinterval=${AGENT_REPORT_INTERVAL}
            - -network=pod
            - -join=netchecker-servers:8096,netchecker-agents:8096 # deploy.sh: - -join=netchecker-servers:${GOSSIP_PORT},netchecker-agents:${GOSSIP_PORT}
            - -probe-port=8095 # deploy.sh: - -probe-port=${PROBE_PORT}
            - -gossip-port=8096 # deploy.sh: - -gossip-port=${GOSSIP_PORT}
            - -gossip-key-file=/etc/netchecker/gossip/gossip-key
            - -auth=kubernetes # deploy.sh: - -auth=${AUTH}
            - -token-file=/var/run/secrets/netchecker/token
            # deploy.sh: ${AGENT_WEB_ARGS}
            # deploy.sh: ${BUDGET_ARGS}
            # deploy.sh: ${AGENT_ARGS}
          env:
            - {name: MY_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: MY_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MY_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: MY_POD_IPS, valueFrom: {fieldRef: {fieldPath: status.podIPs}}}
            - {name: MY_HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
          # One line a number, although both are UDP too: kubectl apply and Helm know ports by their
          # numbers alone and lose the second at the next change.
          ports:
            - {name: probe, containerPort: 8095, protocol: TCP} # deploy.sh: - {name: probe, containerPort: ${PROBE_PORT}, protocol: TCP}
            - {name: gossip, containerPort: 8096, protocol: TCP} # deploy.sh: - {name: gossip, containerPort: ${GOSSIP_PORT}, protocol: TCP}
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
            requests: {cpu: 20m, memory: 48Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: gossip-key, mountPath: /etc/netchecker/gossip, readOnly: true}
            - {name: token, mountPath: /var/run/secrets/netchecker, readOnly: true}
            # deploy.sh: ${AGENT_MOUNTS}
      volumes:
        - name: gossip-key
          secret: {secretName: netchecker-keys, items: [{key: gossip-key, path: gossip-key}], defaultMode: 0440}
        # What the agent shows the server once. The API server takes it for nothing else.
        - name: token
          projected:
            defaultMode: 0440
            sources:
              - serviceAccountToken: {audience: netchecker, path: token, expirationSeconds: 3600}
        # deploy.sh: ${AGENT_VOLUMES}
