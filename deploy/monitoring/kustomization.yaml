# Monitors, alert rules and dashboards for the Prometheus operator; watchdog.yaml is opt-in.
# prometheus.yml and *.rules.yml are for a Prometheus without the operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - access.yaml
  - servicemonitor.yaml
  - podmonitor.yaml
  - prometheusrule.yaml
  - dashboards.yaml
