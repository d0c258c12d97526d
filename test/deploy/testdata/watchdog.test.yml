rule_files: [../../../deploy/monitoring/watchdog.rules.yml]
evaluation_interval: 15s
tests:
  - name: the server is scraped for ten minutes
    interval: 1m
    input_series:
      - {series: 'netchecker_paths{path="pod-to-pod",state="ok"}', values: 6x10 stale}
    alert_rule_test:
      - eval_time: 10m
        alertname: NetCheckerWatchdog
        exp_alerts:
          - exp_labels: {severity: none}
            exp_annotations:
              summary: netchecker is watched
              description: Always firing while a server is scraped and knows of paths
      - {eval_time: 12m, alertname: NetCheckerWatchdog, exp_alerts: []}
