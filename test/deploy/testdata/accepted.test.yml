# Node c is separated and silent, which is accepted for the first 20 minutes.
rule_files: [../../../deploy/monitoring/alerts.rules.yml, ../../../deploy/monitoring/budget.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'netchecker_diagnosis_timestamp_seconds{role="leader"}', values: 0+60x99}
      - {series: 'process_start_time_seconds', values: 0x99}
      - {series: 'netchecker_paths{path="pod-to-pod",state="ok"}', values: 2x99}
      - {series: 'netchecker_paths{path="pod-to-pod",state="failing"}', values: 2x99}
      - {series: 'netchecker_paths{path="pod-to-pod",state="unknown"}', values: 9x99}
      - {series: 'ncagent_report_count_total{agent="c-private_network"}', values: 5x99}
      - {series: 'ncagent_error_count_total{agent="c-private_network"}', values: 0+2x99}
      - {series: 'netchecker_silence_accepted{node="c",network="pod",agent="c-private_network"}', values: 1x20 stale}
      - {series: 'netchecker_paths_accepted{path="pod-to-pod",state="failing"}', values: 2x20 stale}
      - {series: 'netchecker_paths_accepted{path="pod-to-pod",state="unknown"}', values: 9x20 stale}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 95m
        exp_samples:
          - {labels: '{alertname="NetCheckerMatrixStale"}', value: 1}
          - {labels: '{alertname="NetCheckerReportsMissing"}', value: 1}
          - {labels: '{alertname="NetCheckerAgentErrors"}', value: 1}
          - {labels: '{alertname="NetCheckerPathBudgetBurn"}', value: 2}
