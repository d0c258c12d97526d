# The base for GKE Autopilot, which rejects the host network, writes to kube-system, and node affinity
# on labels that it does not list.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
patches:
  - patch: |
      $patch: delete
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: netchecker-agent-hostnet, namespace: netchecker}
  - patch: |
      $patch: delete
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: {name: netchecker-server-dns, namespace: kube-system}
  - patch: |
      $patch: delete
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      metadata: {name: netchecker-server-dns, namespace: kube-system}
  - target: {name: "netchecker-server-(system-)?events"}
    patch: |
      $patch: delete
      apiVersion: v1
      kind: Any
      metadata: {name: netchecker-server-events}
  # Autopilot would bill each canary as a pod of its minimum size.
  - target: {name: netchecker-canary}
    patch: |
      $patch: delete
      apiVersion: v1
      kind: Any
      metadata: {name: netchecker-canary}
  - target: {kind: DaemonSet}
    patch: |
      - {op: remove, path: /spec/template/spec/affinity}
  - target: {kind: Deployment}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "-ignore-gaps=network:host,dns_service"}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "-disable-checks=canary,pod-events"}
