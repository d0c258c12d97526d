# The recommended set-up for the Prometheus operator: ../monitoring with fewer series.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../monitoring
components:
  - ../detail-pairs
