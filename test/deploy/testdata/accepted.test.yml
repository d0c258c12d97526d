# Node c is separated and silent, which is accepted for the first 20 minutes. Its agents are scraped all the same.
rule_files: [../../../deploy/monitoring/netchecker.rules.yml, ../../../deploy/monitoring/budget.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'netchecker_path_up{source="a",destination="c",path="pod-to-pod",family="ipv4",probe="udp"}', values: 0x99}
      - {series: 'netchecker_path_up{source="c",destination="a",path="pod-to-pod",family="ipv4",probe="udp"}', values: 0x99}
      - {series: 'netchecker_service_up{node="a",network="pod",service="dns-endpoint",kind="dns-udp"}', values: 0x99}
      - {series: 'netchecker_service_up{node="c",network="pod",service="dns-vip",kind="dns-udp"}', values: 0x99}
      - {series: 'netchecker_paths{path="pod-to-pod",state="ok"}', values: 2x99}
      - {series: 'netchecker_paths{path="pod-to-pod",state="failing"}', values: 2x99}
      - {series: 'netchecker_paths{path="pod-to-pod",state="unknown"}', values: 9x99}
      - {series: 'netchecker_agents{network="pod",state="stale"}', values: 1x99}
      - {series: 'ncagent_report_count_total{agent="c-private_network"}', values: 5x99}
      - {series: 'ncagent_error_count_total{agent="c-private_network"}', values: 0+2x99}
      - {series: 'ncagent_http_probe_tcp_connection_time_ms', values: 1x99}
      - {series: 'ncagent_http_probe_dns_lookup_time_ms', values: 1x99}
      - {series: 'netchecker_path_accepted{source="a",destination="c",path="pod-to-pod",family="ipv4"}', values: 1x20 stale}
      - {series: 'netchecker_service_accepted{node="a",network="pod",service="dns-endpoint"}', values: 1x20 stale}
      - {series: 'netchecker_silence_accepted{node="c",network="pod",agent="c-private_network"}', values: 1x20 stale}
      - {series: 'netchecker_paths_accepted{path="pod-to-pod",state="failing"}', values: 2x20 stale}
      - {series: 'netchecker_paths_accepted{path="pod-to-pod",state="unknown"}', values: 9x20 stale}
      - {series: 'netchecker_agents_accepted{network="pod",state="stale"}', values: 1x20 stale}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 95m
        exp_samples:
          - {labels: '{alertname="NetCheckerPairFailing"}', value: 2}
          - {labels: '{alertname="NetCheckerServiceFailing"}', value: 2}
          - {labels: '{alertname="NetCheckerMatrixStale"}', value: 1}
          - {labels: '{alertname="NetCheckerAgentsMissing"}', value: 1}
          - {labels: '{alertname="NetCheckerReportsMissing"}', value: 1}
          - {labels: '{alertname="NetCheckerAgentErrors"}', value: 1}
          - {labels: '{alertname="NetCheckerPathBudgetBurn"}', value: 2}
