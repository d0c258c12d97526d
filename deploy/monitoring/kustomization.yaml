# kubectl apply -k deploy/monitoring, for the Prometheus operator; prometheus.yml and
# netchecker.rules.yml are for a Prometheus without it, dashboards.yaml goes with both.
# watchdog.yaml (watchdog.rules.yml without the operator) is opt-in.
# These are the classic rules. ../kustomize/monitoring-pairs and alerts.rules.yml have one alert per finding.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - access.yaml
  - servicemonitor.yaml
  - podmonitor.yaml
  - prometheusrule.yaml
  - dashboards.yaml
