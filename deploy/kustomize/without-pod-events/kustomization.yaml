# List this directory under "components" in an overlay, so that the server may not read Events.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {name: "netchecker-server-(system-)?events"}
    patch: |
      $patch: delete
      apiVersion: v1
      kind: Any
      metadata: {name: netchecker-server-events}
  - target: {kind: Deployment, name: netchecker-server}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -disable-checks=pod-events}
