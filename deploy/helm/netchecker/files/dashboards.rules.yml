# What the dashboards would have to compute of thousands of series for every point they draw. No alert reads these.
groups:
  - name: netchecker-dashboards
    interval: 30s
    rules:
      # The zone of each node. While two servers know different ones, either will do, but only one.
      - record: node:netchecker_node_info:topk
        expr: topk by (node) (1, max by (node, zone) (netchecker_node_info{network_name=""}))

      # The worst path of each ordered pair of nodes, with the zones of both: 3 failing, 2 degraded,
      # 0 when none of them is bad and one is unknown, 1 when all are ok. A server that restarts
      # knows nothing yet: what another one knows counts more.
      - record: source_destination:netchecker_path_state:worst
        expr: |
          (
              max by (source, destination) (netchecker_path_state{network_name=""}) > 1
            or
              min by (source, destination) (max by (source, destination, path, family) (netchecker_path_state{network_name=""}))
          )
          * on (source) group_left (source_zone)
            label_replace(label_replace(node:netchecker_node_info:topk, "source", "$1", "node", "(.*)"), "source_zone", "$1", "zone", "(.*)")
          * on (destination) group_left (destination_zone)
            label_replace(label_replace(node:netchecker_node_info:topk, "destination", "$1", "node", "(.*)"), "destination_zone", "$1", "zone", "(.*)")

      # With detail=pairs, the record above has only the bad pairs. A record of the others would double their series.
      - record: source_zone_destination_zone:netchecker_path_state:worst
        expr: |
          max by (source_zone, destination_zone) (
              source_destination:netchecker_path_state:worst
            or
                  max by (source, destination) (netchecker_pair_state{network_name=""})
                * on (source) group_left (source_zone)
                  label_replace(label_replace(node:netchecker_node_info:topk, "source", "$1", "node", "(.*)"), "source_zone", "$1", "zone", "(.*)")
                * on (destination) group_left (destination_zone)
                  label_replace(label_replace(node:netchecker_node_info:topk, "destination", "$1", "node", "(.*)"), "destination_zone", "$1", "zone", "(.*)")) > 1
          or
          min by (source_zone, destination_zone) (
              source_destination:netchecker_path_state:worst
            or
                  max by (source, destination) (netchecker_pair_state{network_name=""})
                * on (source) group_left (source_zone)
                  label_replace(label_replace(node:netchecker_node_info:topk, "source", "$1", "node", "(.*)"), "source_zone", "$1", "zone", "(.*)")
                * on (destination) group_left (destination_zone)
                  label_replace(label_replace(node:netchecker_node_info:topk, "destination", "$1", "node", "(.*)"), "destination_zone", "$1", "zone", "(.*)"))

      # The histograms of all agents together.
      - record: service_kind_network_le:netchecker_service_duration_seconds_bucket:rate5m
        expr: sum by (service, kind, network, le) (rate(netchecker_service_duration_seconds_bucket{network_name=""}[5m]))

      - record: source_zone_destination_zone_network_le:netchecker_zone_rtt_seconds_bucket:rate5m
        expr: sum by (source_zone, destination_zone, network, le) (rate(netchecker_zone_rtt_seconds_bucket{network_name=""}[5m]))

      # The mean round trip of all agents, at any size of the cluster.
      - record: path_probe:netchecker_agent_rtt_seconds:mean5m
        expr: |
          sum by (path, probe) (rate(netchecker_agent_round_trip_seconds_total{network_name=""}[5m]))
          /
          sum by (path, probe) (rate(netchecker_agent_round_trips_total{network_name=""}[5m]))

      - record: probe:netchecker_agent_probes_lost:ratio_rate5m
        expr: |
          sum by (probe) (rate(netchecker_agent_probes_lost_total{network_name=""}[5m]))
          /
          sum by (probe) (rate(netchecker_agent_probes_sent_total{network_name=""}[5m]))
