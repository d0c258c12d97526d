# Monitors, dashboards and the alert rules by incident, for the Prometheus operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../monitoring
patches:
  - path: prometheusrule.yaml
