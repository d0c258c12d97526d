groups:
  # The original's alerts, by their names, labels and thresholds.
  - name: netchecker
    rules:
      - alert: NetCheckerAgentErrors
        expr: absent(ncagent_error_count_total) or increase(ncagent_error_count_total[1h]) > 10 unless on (agent, network_name) max_over_time(netchecker_silence_accepted[1h])
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A high number of errors in Netchecker is happening"
          description: "{{ if $labels.agent }}{{ $value }} errors have been registered within the last hour for Netchecker Agent {{ $labels.agent }} ({{ $labels.instance }}){{ else }}No server exports the errors of any agent{{ end }}"

      # The original asked for a report at all, of any agent: one that fell silent was never missed.
      # Its other form, fewer than 15 reports in 5 minutes, was for a report every 15 seconds and is
      # always true with one a minute. With AGENT_REPORT_INTERVAL above 300 the range must grow too.
      - alert: NetCheckerReportsMissing
        expr: absent(ncagent_report_count_total) or increase(ncagent_report_count_total[5m]) < 1 unless on (agent, network_name) netchecker_silence_accepted
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The number of agent reports is lower than expected"
          description: "{{ if $labels.agent }}Netchecker Agent {{ $labels.agent }} ({{ $labels.instance }}) has reported only {{ $value }} times for the last 5 minutes{{ else }}No server exports the reports of any agent{{ end }}"

      # A jump stays within a range of 5 minutes for less than the 5 minutes that it must last, so
      # the original's delta(…[5m]) could not fire on one: the range is 10 minutes here and below.
      # "and" drops the series of a replaced server, whose last sample stays in the range.
      # The URL has the name and the port that the agents were given, not always the default.
      - alert: NetCheckerTCPServerDelay
        expr: absent(ncagent_http_probe_tcp_connection_time_ms) or delta(ncagent_http_probe_tcp_connection_time_ms{url=~"https?://[^/]+/api/v1/ping"}[10m]) > 100 and ncagent_http_probe_tcp_connection_time_ms
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "TCP connection to Netchecker server takes too much time"
          description: "{{ if $labels.agent }}Netchecker Agent {{ $labels.agent }} ({{ $labels.instance }}) TCP connection time to Netchecker server has increased by {{ $value }} ms within the last 10 minutes{{ else }}No server exports how long agents take to connect to it{{ end }}"

      - alert: NetCheckerDNSSlow
        expr: absent(ncagent_http_probe_dns_lookup_time_ms) or delta(ncagent_http_probe_dns_lookup_time_ms[10m]) > 300 and ncagent_http_probe_dns_lookup_time_ms
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "DNS lookup time is too high"
          description: "{{ if $labels.agent }}DNS lookup time on Netchecker Agent {{ $labels.agent }} ({{ $labels.instance }}) has increased by {{ $value }} ms within the last 10 minutes{{ else }}No server exports how long DNS lookups take{{ end }}"

  # The agents confirm a loss before they call it failing, so what holds for two scrapes is no blip.
  # The mesh of a second network has the label network_name. The chart makes a copy of this group for it.
  # "and last_over_time" ends a series where an evaluator has written no stale marker for it.
  - name: netchecker-paths
    interval: 15s
    rules:
      # The paths that fail and are not accepted; network is that of the source.
      # Servers and agents export the same series; one of them suffices, since an agent that is cut
      # off cannot be scraped and a server that restarts knows nothing yet.
      - record: netchecker:path_failing
        expr: |
          label_replace(
              group by (source, destination, path, family) (netchecker_path_up{network_name="", probe="udp"} == 0),
              "network", "$1", "path", "(.*)-to-.*")
          unless on (source, destination, path, family) netchecker_path_accepted{network_name=""}
          unless on (source, network) label_replace(netchecker_silence_accepted{network_name=""}, "source", "$1", "node", "(.*)")

      # Ordered pairs of nodes with failing paths, and how many of their paths on each network fail.
      - record: netchecker:pair_paths_failing
        expr: |
          count by (source, destination, network) (
              label_replace(netchecker:path_failing{network_name=""} and last_over_time(netchecker:path_failing{network_name=""}[1m]), "network", "pod", "path", "host-to-pod"))

      # Nodes that most others have failing paths with, either way, on a network. How many there are
      # is remembered for an hour: the server may be on the node that is cut off.
      - record: netchecker:node_peers_failing
        expr: |
          count by (node, network) (
              group by (node, peer, network) (
                  label_replace(label_replace(netchecker:pair_paths_failing{network_name=""} and last_over_time(netchecker:pair_paths_failing{network_name=""}[1m]), "node", "$1", "source", "(.*)"), "peer", "$1", "destination", "(.*)")
                or
                  label_replace(label_replace(netchecker:pair_paths_failing{network_name=""} and last_over_time(netchecker:pair_paths_failing{network_name=""}[1m]), "node", "$1", "destination", "(.*)"), "peer", "$1", "source", "(.*)")))
          > 0.5 * (scalar(max(max_over_time(netchecker_agents{network_name="", state="reporting"}[1h]))) - 1)

      # The same within a pool that an accepted partition separates, for the pairs whose hosts reach each other.
      # Only pod-to-pod paths count, since others may cross the partition. The pool's size is remembered only
      # while no server is scraped, so that it ends with its entry.
      - record: netchecker:pair_overlay_failing
        expr: |
          group by (source, destination, network) (netchecker:path_failing{network_name="", path="pod-to-pod"} and last_over_time(netchecker:path_failing{network_name="", path="pod-to-pod"}[1m]))
          unless on (source, destination) (netchecker:pair_paths_failing{network_name="", network="host"} and last_over_time(netchecker:pair_paths_failing{network_name="", network="host"}[1m]))

      - record: netchecker:node_pool_peers_failing
        expr: |
          count by (node, network) (
              group by (node, peer, network) (
                  label_replace(label_replace(netchecker:pair_overlay_failing{network_name=""} and last_over_time(netchecker:pair_overlay_failing{network_name=""}[1m]), "node", "$1", "source", "(.*)"), "peer", "$1", "destination", "(.*)")
                or
                  label_replace(label_replace(netchecker:pair_overlay_failing{network_name=""} and last_over_time(netchecker:pair_overlay_failing{network_name=""}[1m]), "node", "$1", "destination", "(.*)"), "peer", "$1", "source", "(.*)")))
          > on (node) group_left ()
          0.5 * max by (node) (
              netchecker_node_expected_peers{network_name=""}
            or
              max_over_time(netchecker_node_expected_peers{network_name=""}[1h]) unless on () netchecker_agents{network_name=""})

      - alert: NetCheckerPairFailing
        expr: (netchecker:pair_paths_failing{network_name=""} and last_over_time(netchecker:pair_paths_failing{network_name=""}[1m])) > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.source }} does not reach node {{ $labels.destination }} on the {{ $labels.network }} network"
          description: "{{ $value }} paths from {{ $labels.source }} to {{ $labels.destination }} fail: curl 'http://NODE:31081/api/v1/matrix?format=text&source={{ $labels.source }}&destination={{ $labels.destination }}'"

      - alert: NetCheckerNodeOverlayFailing
        expr: |
          ((netchecker:node_peers_failing{network_name="", network="pod"} and last_over_time(netchecker:node_peers_failing{network_name="", network="pod"}[1m])) or (netchecker:node_pool_peers_failing{network_name=""} and last_over_time(netchecker:node_pool_peers_failing{network_name=""}[1m])))
          unless on (node) (netchecker:node_peers_failing{network_name="", network="host"} and last_over_time(netchecker:node_peers_failing{network_name="", network="host"}[1m]))
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The pod network of node {{ $labels.node }} is broken"
          description: "{{ $value }} other nodes have failing paths with {{ $labels.node }} on the pod network, while the physical network between them works: check the CNI agent, the tunnel's port in firewalls, and the routes of that node"

      # The two alerts above need series of paths.
      - alert: NetCheckerPathsNotScraped
        expr: group(netchecker_detail_info{network_name="", detail="nodes"} and last_over_time(netchecker_detail_info{network_name="", detail="nodes"}[2m]))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "NetCheckerPairFailing and NetCheckerNodeOverlayFailing cannot fire"
          description: "The server is scraped with detail=nodes, which has no paths. Scrape with detail=pairs, or load the recommended rules instead of the classic ones"

      - alert: NetCheckerFindingOpen
        expr: max by (kind, node, peer, network, cause) (netchecker_finding{network_name=""} and last_over_time(netchecker_finding{network_name=""}[2m])) > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.kind }} on {{ $labels.node }}{{ with $labels.peer }} with {{ . }}{{ end }}{{ with $labels.cause }}: {{ . }}{{ end }}"
          description: "The evidence and what to do: curl 'http://NODE:31081/api/v1/findings'"

      - alert: NetCheckerServiceFailing
        expr: |
          min by (node, network, service, kind) (netchecker_service_up{network_name=""}) == 0
          unless on (node, network, service) netchecker_service_accepted{network_name=""}
          unless on (node, network) netchecker_silence_accepted{network_name=""}
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service }} does not answer the {{ $labels.network }} network of node {{ $labels.node }}"
          description: "The {{ $labels.kind }} probes of {{ $labels.service }} from node {{ $labels.node }} are lost in a row"

      - alert: NetCheckerMatrixStale
        expr: |
          absent(netchecker_paths{network_name=""})
          or
          max(
              sum by (instance) (netchecker_paths{network_name="", state="unknown"} - netchecker_paths_accepted{network_name=""} or netchecker_paths{network_name="", state="unknown"})
              /
              sum by (instance) (netchecker_paths{network_name=""} - netchecker_paths_accepted{network_name=""} or netchecker_paths{network_name=""})) > 0.5
          or
          max(rate(netchecker_rows_accepted_total{network_name=""}[2m])) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The state of most paths is unknown"
          description: "The server cannot be scraped, or it has no recent rows from most agents: paths that look fine may be failing"

      - alert: NetCheckerAgentsMissing
        expr: max by (network) (sum by (instance, network) (netchecker_agents{network_name="", state=~"stale|absent"} - netchecker_agents_accepted{network_name=""} or netchecker_agents{network_name="", state=~"stale|absent"})) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} agents of the {{ $labels.network }} network do not report"
          description: "Which ones: curl 'http://NODE:31081/api/v1/connectivity_check'; then kubectl -n netchecker get pods -o wide"

      - alert: NetCheckerCoverageGap
        expr: max by (kind, subject) (netchecker_coverage_gap{network_name="", blocking="true"} and last_over_time(netchecker_coverage_gap{network_name="", blocking="true"}[2m]))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Part of the cluster is not watched: {{ $labels.kind }} {{ $labels.subject }}"
          description: "A fault there would go unnoticed. For the reason and the remedy, run: netcheck matrix"

      # Many healthy nodes allow no ping sockets, or have an IPv6 address that is not in use. udp is a choice.
      - alert: NetCheckerCoverageLimited
        expr: max by (kind, subject) (netchecker_coverage_gap{network_name="", blocking="false", kind!~"probe_unavailable|ipv6_unreachable|udp"} and last_over_time(netchecker_coverage_gap{network_name="", blocking="false", kind!~"probe_unavailable|ipv6_unreachable|udp"}[2m]))
        for: 15m
        labels:
          severity: info
        annotations:
          summary: "Coverage is limited: {{ $labels.kind }} {{ $labels.subject }}"
          description: "Faults may be found later or without a cause. For the reason and the remedy, run: netcheck matrix"

      - alert: NetCheckerStoreFailing
        expr: min(netchecker_store_up{network_name=""}) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The server cannot keep the agents' reports"
          description: "Paths are still watched, but connectivity_check cannot tell which agents are absent. The reason: curl 'http://NODE:31081/readyz'"
