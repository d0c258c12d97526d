# The classic rules at the levels of detail.
rule_files: [../../../deploy/monitoring/netchecker.rules.yml]
evaluation_interval: 30s
tests:
  - name: the server is scraped with detail=nodes, and later with detail=pairs
    interval: 30s
    input_series:
      - {series: 'netchecker_detail_info{detail="nodes",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_detail_info{detail="pairs",instance="s1:8081"}', values: '_x21 1x20'}
    alert_rule_test:
      - alertname: NetCheckerPathsNotScraped
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "NetCheckerPairFailing and NetCheckerNodeOverlayFailing cannot fire"
              description: "The server is scraped with detail=nodes, which has no paths. Scrape with detail=pairs, or load the recommended rules instead of the classic ones"
      - {alertname: NetCheckerPathsNotScraped, eval_time: 13m, exp_alerts: []}
