# List this directory under "components" in an overlay to run no canary.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {name: netchecker-canary}
    patch: |
      $patch: delete
      apiVersion: v1
      kind: Any
      metadata: {name: netchecker-canary}
  - target: {kind: Deployment, name: netchecker-server}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -disable-checks=canary}
