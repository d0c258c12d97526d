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

  - name: the overlay of node a breaks in the pool of a, b and c, which is separated from seven other nodes
    interval: 1m
    input_series:
      - {series: 'netchecker_path_up{source="a",destination="b",path="pod-to-pod",family="ipv4",probe="udp"}', values: 0x30}
      - {series: 'netchecker_path_up{source="c",destination="a",path="pod-to-pod",family="ipv4",probe="udp"}', values: 0x30}
      # This path crosses the partition, and so says nothing about the pool of b.
      - {series: 'netchecker_path_up{source="x",destination="b",path="pod-to-host",family="ipv4",probe="udp"}', values: 0x30}
      # The server cannot be scraped from minute 10 to 19, and returns without the entry.
      - {series: 'netchecker_agents{network="pod",state="reporting"}', values: 10x9 stale _x9 10x10}
      - {series: 'netchecker_node_expected_peers{node="a"}', values: 2x9 stale}
      - {series: 'netchecker_node_expected_peers{node="b"}', values: 2x9 stale}
      - {series: 'netchecker_node_expected_peers{node="c"}', values: 2x9 stale}
    promql_expr_test:
      - expr: count by (node) (ALERTS{alertname="NetCheckerNodeOverlayFailing", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{node="a"}', value: 1}]
      - expr: count by (node) (ALERTS{alertname="NetCheckerNodeOverlayFailing", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{node="a"}', value: 1}]
      - {expr: 'ALERTS{alertname="NetCheckerNodeOverlayFailing"}', eval_time: 25m, exp_samples: []}

  - name: a node of a small pool that also fails in the host network has no broken overlay
    interval: 1m
    input_series:
      - {series: 'netchecker_path_up{source="b",destination="a",path="pod-to-pod",family="ipv4",probe="udp"}', values: 0x9}
      - {series: 'netchecker_path_up{source="b",destination="a",path="host-to-host",family="ipv4",probe="udp"}', values: 0x9}
      - {series: 'netchecker_agents{network="pod",state="reporting"}', values: 10x9}
      - {series: 'netchecker_node_expected_peers{node="a"}', values: 1x9}
    alert_rule_test:
      - {eval_time: 5m, alertname: NetCheckerNodeOverlayFailing, exp_alerts: []}

  - name: the accepted silence of a pod agent does not cover the host agent of its node
    interval: 1m
    input_series:
      - {series: 'netchecker_path_up{source="c",destination="a",path="pod-to-pod",family="ipv4",probe="udp"}', values: 0x9}
      - {series: 'netchecker_path_up{source="c",destination="a",path="host-to-host",family="ipv4",probe="udp"}', values: 0x9}
      - {series: 'netchecker_silence_accepted{node="c",network="pod",agent="c-private_network"}', values: 1x9}
    promql_expr_test:
      - expr: count by (network) (ALERTS{alertname="NetCheckerPairFailing"})
        eval_time: 5m
        exp_samples: [{labels: '{network="host"}', value: 1}]
