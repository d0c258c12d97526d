# Values for production: a server that is closed to strangers and outlives the loss of its node.
# It needs two Secrets, and networkPolicy.nodeCIDRs in a further file. The steps are in docs/install.md.

logFormat: json

server:
  # Both share their reports and open findings through Kubernetes. A volume would allow only one server.
  replicas: 2
  podAntiAffinity: hard
  # TLS and a password.
  webConfig: {secretName: netchecker-web, tls: true}
  # Findings name the CNI, kube-proxy and DNS pods to check or restart.
  readPodsIn: [kube-system]

podDisruptionBudget:
  enabled: true

# A node port would give every client the address of a node, which the policy admits. NodePorts are then not checked.
service:
  type: ClusterIP

networkPolicy:
  allowExternal: false

# These need the Prometheus operator.
monitoring:
  enabled: true
  caSecret: netchecker-scrape
  authSecret: netchecker-scrape
