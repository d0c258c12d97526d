apiVersion: apps/v1
kind: Deployment
metadata:
  name: netchecker-server
  namespace: netchecker # deploy.sh: namespace: ${NS}
  labels:
    app: netchecker-server
    app.kubernetes.io/part-of: netchecker
spec:
  replicas: 1 # deploy.sh: replicas: ${SERVER_REPLICAS}
  # The new one has the whole matrix from the agents' next rows before the old one goes; with a
  # volume, which only one can have open, the old one goes first.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}} # deploy.sh: ${STRATEGY}
  selector:
    matchLabels:
      app: netchecker-server
  template:
    metadata:
      labels:
        app: netchecker-server
        app.kubernetes.io/part-of: netchecker
        app.kubernetes.io/component: server
        # A service mesh proxy would accept TCP probes and gossip in place of the peer.
        sidecar.istio.io/inject: "false"
        istio.io/dataplane-mode: none
      annotations:
        linkerd.io/inject: disabled
        prometheus.io/scrape: "true"
        prometheus.io/port: "8081" # deploy.sh: prometheus.io/port: "${SERVER_PORT}"
        # deploy.sh: ${SCRAPE_SCHEME}
    spec:
      # deploy.sh: ${IMAGE_PULL_SECRETS}
      serviceAccountName: netchecker-server
      automountServiceAccountToken: true
      priorityClassName: netchecker
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        # deploy.sh: ${SERVER_NODE_AFFINITY}
        # Two servers are of use on two nodes.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: netchecker-server
      # Kubernetes' own five minutes are long when the node that died held the server.
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532 # deploy.sh: ${RUN_AS_USER}
        runAsGroup: 65532
        fsGroup: 65532 # deploy.sh: ${FS_GROUP}
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      containers:
        - name: netchecker-server
          image: netchecker-server:v2.1.0 # deploy.sh: image: ${SERVER_IMAGE_NAME}:${SERVER_IMAGE_TAG}
          imagePullPolicy: IfNotPresent
          args:
            - -v=5
            - -logtostderr
            - -endpoint=0.0.0.0:8081 # deploy.sh: - -endpoint=0.0.0.0:${SERVER_PORT}
            - -kubeproxyinit # deploy.sh: ${STORE_ARGS}
            - -join=netchecker-servers:8096,netchecker-agents:8096 # deploy.sh: - -join=netchecker-servers:${GOSSIP_PORT},netchecker-agents:${GOSSIP_PORT}
            - -gossip-port=8096 # deploy.sh: - -gossip-port=${GOSSIP_PORT}
            - -gossip-key-file=/etc/netchecker/gossip/gossip-key
            - -auth=kubernetes # deploy.sh: - -auth=${AUTH}
            - -secret-file=/etc/netchecker/master/master-key # deploy.sh: ${MASTER_ARGS}
            # deploy.sh: ${WEB_ARGS}
            # deploy.sh: ${PODS_ARGS}
            # deploy.sh: ${CONDITIONS_ARGS}
            # deploy.sh: ${COVERAGE_ARGS}
            # deploy.sh: ${NOTIFY_ARGS}
            # deploy.sh: ${SERVER_ARGS}
          env:
            - {name: MY_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: MY_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MY_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: MY_POD_IPS, valueFrom: {fieldRef: {fieldPath: status.podIPs}}}
            - {name: MY_HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
          ports:
            - {name: http-metrics, containerPort: 8081, protocol: TCP} # deploy.sh: - {name: http-metrics, containerPort: ${SERVER_PORT}, protocol: TCP}
            - {name: gossip, containerPort: 8096, protocol: TCP} # deploy.sh: - {name: gossip, containerPort: ${GOSSIP_PORT}, protocol: TCP}
          livenessProbe:
            httpGet: {path: /healthz, port: http-metrics, scheme: HTTP} # deploy.sh: httpGet: {path: /healthz, port: http-metrics, scheme: ${WEB_SCHEME}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Not /readyz: a server whose store fails must stay in the Service, since it still has the matrix.
          readinessProbe:
            httpGet: {path: "/healthz?started=true", port: http-metrics, scheme: HTTP} # deploy.sh: httpGet: {path: "/healthz?started=true", port: http-metrics, scheme: ${WEB_SCHEME}}
            # What must be read from the API server first takes a second or so: a probe before that
            # would only make a warning of every start.
            initialDelaySeconds: 5
            periodSeconds: 5
            timeoutSeconds: 5
          # No CPU limit: a throttled server answers late just when a fault makes it busy. The memory
          # limit is enough for 1,000 nodes.
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: gossip-key, mountPath: /etc/netchecker/gossip, readOnly: true}
            - {name: master-key, mountPath: /etc/netchecker/master, readOnly: true}
            # deploy.sh: ${SERVER_MOUNTS}
      volumes:
        - name: gossip-key
          secret: {secretName: netchecker-keys, items: [{key: gossip-key, path: gossip-key}], defaultMode: 0440}
        - name: master-key
          secret: {secretName: netchecker-keys, items: [{key: master-key, path: master-key}], defaultMode: 0440}
        # deploy.sh: ${SERVER_VOLUMES}
