# List this directory under "transformers" in an overlay that sets "namespace". It moves the Roles for
# DNS, Events and the API server back to kube-system and default.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - transformers.yaml
