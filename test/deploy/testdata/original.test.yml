# Thresholds, labels and texts of the four alerts of the original. original_test.go has what silences them.
rule_files: [../../../deploy/monitoring/alerts.rules.yml]
evaluation_interval: 15s
tests:
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'ncagent_error_count_total{agent="node1-private_network",instance="s:8081"}', values: '3+0x120'}
      - {series: 'ncagent_report_count_total{agent="node1-private_network",instance="s:8081"}', values: '10+1x120'}
      - {series: 'ncagent_http_probe_tcp_connection_time_ms{agent="node1-private_network",instance="s:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '1 2 1 3 1 1 80 1 1 2 1x110'}
      - {series: 'ncagent_http_probe_dns_lookup_time_ms{agent="node1-private_network",instance="s:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '1 2 1 3 1 1 280 1 1 2 1x110'}
    alert_rule_test:
      - {eval_time: 20m, alertname: NetCheckerAgentErrors, exp_alerts: []}
      - {eval_time: 20m, alertname: NetCheckerReportsMissing, exp_alerts: []}
      - {eval_time: 10m, alertname: NetCheckerTCPServerDelay, exp_alerts: []}
      - {eval_time: 10m, alertname: NetCheckerDNSSlow, exp_alerts: []}
      - {eval_time: 20m, alertname: NetCheckerTCPServerDelay, exp_alerts: []}
      - {eval_time: 20m, alertname: NetCheckerDNSSlow, exp_alerts: []}

  - name: one slow answer is no slow network
    interval: 1m
    input_series:
      - {series: 'ncagent_http_probe_tcp_connection_time_ms{agent="node1-private_network",instance="s:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '1x20 900 1x100'}
      - {series: 'ncagent_http_probe_dns_lookup_time_ms{agent="node1-private_network",instance="s:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '1x20 5000 1x100'}
      - {series: 'ncagent_http_probe_tcp_connection_time_ms{agent="node1-private_network",instance="s:8081",url="http://example.org/"}', values: '1x20 900x100'}
    alert_rule_test:
      - {eval_time: 23m, alertname: NetCheckerTCPServerDelay, exp_alerts: []}
      - {eval_time: 27m, alertname: NetCheckerTCPServerDelay, exp_alerts: []}
      - {eval_time: 23m, alertname: NetCheckerDNSSlow, exp_alerts: []}
      - {eval_time: 27m, alertname: NetCheckerDNSSlow, exp_alerts: []}

  - name: the last answer that a replaced server saw was slow
    interval: 1m
    input_series:
      - {series: 'ncagent_http_probe_tcp_connection_time_ms{agent="node1-private_network",instance="old:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '1x20 900 stale'}
      - {series: 'ncagent_http_probe_dns_lookup_time_ms{agent="node1-private_network",instance="old:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '1x20 5000 stale'}
      - {series: 'ncagent_http_probe_tcp_connection_time_ms{agent="node1-private_network",instance="new:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '_x22 1x100'}
      - {series: 'ncagent_http_probe_dns_lookup_time_ms{agent="node1-private_network",instance="new:8081",url="http://netchecker-service:8081/api/v1/ping"}', values: '_x22 1x100'}
    alert_rule_test:
      - {eval_time: 27m, alertname: NetCheckerTCPServerDelay, exp_alerts: []}
      - {eval_time: 27m, alertname: NetCheckerDNSSlow, exp_alerts: []}

  - name: one agent errs, falls silent, is slow
    interval: 1m
    input_series:
      - {series: 'ncagent_error_count_total{agent="node1-private_network",instance="s:8081"}', values: '0x60 1+1x60'}
      - {series: 'ncagent_error_count_total{agent="node2-private_network",instance="s:8081"}', values: '0x120'}
      - {series: 'ncagent_report_count_total{agent="node1-private_network",instance="s:8081"}', values: '0+1x60 60x60'}
      - {series: 'ncagent_report_count_total{agent="node2-private_network",instance="s:8081"}', values: '0+1x120'}
      - {series: 'ncagent_http_probe_tcp_connection_time_ms{agent="node1-private_network",instance="s:8081",url="http://netchecker-service:9081/api/v1/ping"}', values: '1x60 151x60'}
      - {series: 'ncagent_http_probe_dns_lookup_time_ms{agent="node1-private_network",instance="s:8081",url="http://netchecker-service:9081/api/v1/ping"}', values: '1x60 401x60'}
    alert_rule_test:
      - eval_time: 90m
        alertname: NetCheckerAgentErrors
        exp_alerts:
          - exp_labels: {severity: warning, agent: node1-private_network, instance: 's:8081'}
            exp_annotations:
              summary: A high number of errors in Netchecker is happening
              description: '30 errors have been registered within the last hour for Netchecker Agent node1-private_network (s:8081)'
      - eval_time: 80m
        alertname: NetCheckerReportsMissing
        exp_alerts:
          - exp_labels: {severity: warning, agent: node1-private_network, instance: 's:8081'}
            exp_annotations:
              summary: The number of agent reports is lower than expected
              description: 'Netchecker Agent node1-private_network (s:8081) has reported only 0 times for the last 5 minutes'
      - eval_time: 67m
        alertname: NetCheckerTCPServerDelay
        exp_alerts:
          - exp_labels: {severity: warning, agent: node1-private_network, instance: 's:8081', url: 'http://netchecker-service:9081/api/v1/ping'}
            exp_annotations:
              summary: TCP connection to Netchecker server takes too much time
              description: 'Netchecker Agent node1-private_network (s:8081) TCP connection time to Netchecker server has increased by 150 ms within the last 10 minutes'
      - eval_time: 67m
        alertname: NetCheckerDNSSlow
        exp_alerts:
          - exp_labels: {severity: warning, agent: node1-private_network, instance: 's:8081', url: 'http://netchecker-service:9081/api/v1/ping'}
            exp_annotations:
              summary: DNS lookup time is too high
              description: 'DNS lookup time on Netchecker Agent node1-private_network (s:8081) has increased by 400 ms within the last 10 minutes'
