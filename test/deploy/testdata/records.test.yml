# What is computed ahead for the dashboards, seen by two servers, of which s2 has just started.
rule_files: [../../../deploy/monitoring/dashboards.rules.yml]
evaluation_interval: 30s
tests:
  - name: three nodes in two zones, a bad pair between them and a silent node
    interval: 30s
    input_series:
      - {series: 'netchecker_node_info{node="node1",zone="a",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_node_info{node="node2",zone="a",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_node_info{node="node3",zone="b",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_node_info{node="node1",zone="a",instance="s2:8081"}', values: '1x20'}
      - {series: 'netchecker_path_state{source="node1",destination="node2",path="pod-to-pod",family="ipv4",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_path_state{source="node1",destination="node2",path="pod-to-pod",family="ipv4",instance="s2:8081"}', values: '0x20'} # s1 knows better
      - {series: 'netchecker_path_state{source="node1",destination="node2",path="host-to-host",family="ipv4",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_path_state{source="node1",destination="node3",path="pod-to-pod",family="ipv4",instance="s1:8081"}', values: '3x20'}
      - {series: 'netchecker_path_state{source="node1",destination="node3",path="host-to-host",family="ipv4",instance="s1:8081"}', values: '0x20'} # bad counts more than unknown
      - {series: 'netchecker_path_state{source="node2",destination="node3",path="host-to-host",family="ipv4",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_path_state{source="node3",destination="node1",path="pod-to-pod",family="ipv4",instance="s1:8081"}', values: '0x20'}
      - {series: 'netchecker_path_state{source="node3",destination="node1",path="host-to-host",family="ipv4",instance="s1:8081"}', values: '1x20'} # unknown counts more than ok
      - {series: 'netchecker_agent_round_trip_seconds_total{path="pod-to-pod",probe="udp",instance="node1:8095"}', values: '0+0.3x20'}
      - {series: 'netchecker_agent_round_trips_total{path="pod-to-pod",probe="udp",instance="node1:8095"}', values: '0+100x20'}
      - {series: 'netchecker_agent_round_trip_seconds_total{path="host-to-host",probe="udp",instance="node3:8095"}', values: '0+0.2x20'}
      - {series: 'netchecker_agent_round_trips_total{path="host-to-host",probe="udp",instance="node3:8095"}', values: '0+100x20'}
      - {series: 'netchecker_agent_round_trip_seconds_total{path="pod-to-pod",probe="udp",instance="node2:8095"}', values: '0+0.9x20'}
      - {series: 'netchecker_agent_round_trips_total{path="pod-to-pod",probe="udp",instance="node2:8095"}', values: '0+300x20'}
      - {series: 'netchecker_agent_probes_sent_total{probe="udp",instance="node1:8095"}', values: '0+300x20'}
      - {series: 'netchecker_agent_probes_lost_total{probe="udp",instance="node1:8095"}', values: '0+30x20'}
      - {series: 'netchecker_agent_probes_sent_total{probe="udp",instance="node2:8095"}', values: '0+300x20'}
      - {series: 'netchecker_agent_probes_lost_total{probe="udp",instance="node2:8095"}', values: '0x20'}
    promql_expr_test:
      - expr: 'node:netchecker_node_info:topk'
        eval_time: 10m
        exp_samples:
          - {labels: 'node:netchecker_node_info:topk{node="node1",zone="a"}', value: 1}
          - {labels: 'node:netchecker_node_info:topk{node="node2",zone="a"}', value: 1}
          - {labels: 'node:netchecker_node_info:topk{node="node3",zone="b"}', value: 1}
      - expr: 'source_destination:netchecker_path_state:worst'
        eval_time: 10m
        exp_samples:
          - {labels: 'source_destination:netchecker_path_state:worst{source="node1",destination="node2",source_zone="a",destination_zone="a"}', value: 1}
          - {labels: 'source_destination:netchecker_path_state:worst{source="node1",destination="node3",source_zone="a",destination_zone="b"}', value: 3}
          - {labels: 'source_destination:netchecker_path_state:worst{source="node2",destination="node3",source_zone="a",destination_zone="b"}', value: 1}
          - {labels: 'source_destination:netchecker_path_state:worst{source="node3",destination="node1",source_zone="b",destination_zone="a"}', value: 0}
      - expr: 'source_zone_destination_zone:netchecker_path_state:worst'
        eval_time: 10m
        exp_samples:
          - {labels: 'source_zone_destination_zone:netchecker_path_state:worst{source_zone="a",destination_zone="a"}', value: 1}
          - {labels: 'source_zone_destination_zone:netchecker_path_state:worst{source_zone="a",destination_zone="b"}', value: 3}
          - {labels: 'source_zone_destination_zone:netchecker_path_state:worst{source_zone="b",destination_zone="a"}', value: 0}
      - expr: 'round(path_probe:netchecker_agent_rtt_seconds:mean5m * 1e6)'
        eval_time: 10m
        exp_samples:
          - {labels: '{path="pod-to-pod",probe="udp"}', value: 3000}
          - {labels: '{path="host-to-host",probe="udp"}', value: 2000}
      - expr: 'probe:netchecker_agent_probes_lost:ratio_rate5m'
        eval_time: 10m
        exp_samples:
          - {labels: 'probe:netchecker_agent_probes_lost:ratio_rate5m{probe="udp"}', value: 0.05}

  - name: nobody tells zones, and then two servers tell different ones
    interval: 30s
    input_series:
      - {series: 'netchecker_node_info{node="node1",zone="",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_node_info{node="node2",zone="",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_node_info{node="node1",zone="a",instance="s2:8081"}', values: '_x11 1x9'}
      - {series: 'netchecker_path_state{source="node1",destination="node2",path="pod-to-pod",family="ipv4",instance="s1:8081"}', values: '2x20'}
    promql_expr_test:
      - expr: 'source_destination:netchecker_path_state:worst'
        eval_time: 5m
        exp_samples:
          - {labels: 'source_destination:netchecker_path_state:worst{source="node1",destination="node2"}', value: 2}
      - expr: 'count(source_destination:netchecker_path_state:worst)'
        eval_time: 10m
        exp_samples: [{labels: '{}', value: 1}]

  - name: detail=pairs, with a failing pair whose paths have no series
    interval: 30s
    input_series:
      - {series: 'netchecker_node_info{node="node1",zone="a"}', values: '1x20'}
      - {series: 'netchecker_node_info{node="node2",zone="a"}', values: '1x20'}
      - {series: 'netchecker_node_info{node="node3",zone="b"}', values: '1x20'}
      - {series: 'netchecker_pair_state{source="node1",destination="node2",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_pair_state{source="node1",destination="node2",instance="s2:8081"}', values: '0x20'}
      - {series: 'netchecker_pair_state{source="node1",destination="node3",instance="s1:8081"}', values: '3x20'}
      - {series: 'netchecker_pair_state{source="node2",destination="node3",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_pair_state{source="node3",destination="node1",instance="s1:8081"}', values: '0x20'}
      - {series: 'netchecker_pair_state{source="node3",destination="node2",instance="s1:8081"}', values: '1x20'}
      - {series: 'netchecker_service_duration_seconds_bucket{node="node1",network="pod",service="dns",kind="dns-udp",le="+Inf"}', values: '0+30x20'}
      - {series: 'netchecker_service_duration_seconds_bucket{node="node2",network="pod",service="dns",kind="dns-udp",le="+Inf"}', values: '0+60x20'}
      - {series: 'netchecker_zone_rtt_seconds_bucket{node="node1",network="pod",source_zone="a",destination_zone="b",le="+Inf"}', values: '0+30x20'}
      - {series: 'netchecker_zone_rtt_seconds_bucket{node="node2",network="pod",source_zone="a",destination_zone="b",le="+Inf"}', values: '0+30x20'}
    promql_expr_test:
      - expr: 'source_zone_destination_zone:netchecker_path_state:worst'
        eval_time: 10m
        exp_samples:
          - {labels: 'source_zone_destination_zone:netchecker_path_state:worst{source_zone="a",destination_zone="a"}', value: 1}
          - {labels: 'source_zone_destination_zone:netchecker_path_state:worst{source_zone="a",destination_zone="b"}', value: 3}
          - {labels: 'source_zone_destination_zone:netchecker_path_state:worst{source_zone="b",destination_zone="a"}', value: 0}
      - expr: 'round(service_kind_network_le:netchecker_service_duration_seconds_bucket:rate5m)'
        eval_time: 10m
        exp_samples: [{labels: '{network="pod",service="dns",kind="dns-udp",le="+Inf"}', value: 3}]
      - expr: 'round(source_zone_destination_zone_network_le:netchecker_zone_rtt_seconds_bucket:rate5m)'
        eval_time: 10m
        exp_samples: [{labels: '{network="pod",source_zone="a",destination_zone="b",le="+Inf"}', value: 2}]
