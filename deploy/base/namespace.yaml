apiVersion: v1
kind: Namespace
metadata:
  name: netchecker # deploy.sh: name: ${NS}
  labels:
    app.kubernetes.io/part-of: netchecker
    # A level holds for a whole namespace, and agents on the physical network use the host's network
    # and ports, which only this level allows. All other pods here are fit for "restricted", and the
    # agents of the host network break nothing of it but that.
    pod-security.kubernetes.io/enforce: privileged # deploy.sh: ${NS_LEVEL}
  # Argo CD and Flux must not delete it either.
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
