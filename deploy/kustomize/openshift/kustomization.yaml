# The base for OpenShift, which assigns the user and fsGroup from a range of the namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - rbac-scc.yaml
patches:
  - target: {group: apps}
    patch: |
      - {op: remove, path: /spec/template/spec/securityContext/runAsUser}
      - {op: remove, path: /spec/template/spec/securityContext/fsGroup}
  - target: {kind: CronJob}
    patch: |
      - {op: remove, path: /spec/jobTemplate/spec/template/spec/securityContext/runAsUser}
  - target: {name: netchecker-server-dns}
    patch: |
      - {op: replace, path: /metadata/namespace, value: openshift-dns}
