# Another name for ../monitoring, which scrapes with detail=pairs.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../monitoring
