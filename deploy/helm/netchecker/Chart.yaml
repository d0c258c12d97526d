apiVersion: v2
name: netchecker
description: Watches every path between every pair of nodes, on both networks, and says which fail.
type: application
version: 3.0.0
appVersion: v3.0.0
kubeVersion: ">=1.25.0-0"
keywords: [network, connectivity, monitoring, troubleshooting, mtu, dns]
# For Artifact Hub. A release adds what changed, so this must stay the last key.
annotations:
  artifacthub.io/category: networking
  artifacthub.io/license: Apache-2.0
  artifacthub.io/crds: |
    - kind: Agent
      version: v1
      name: agents.network-checker.ext
      displayName: Report of an agent
      description: The last report of an agent, which the server stores
