# For those who have promised somebody that the network works: alerts on the budget of paths that may fail.
# They go on for a while after a repair, since what was lost stays lost, and so are not among the others.
groups:
  - name: netchecker-budget
    interval: 15s
    rules:
      # The share of paths that fail. Whoever promises that 99.9 % of all paths work, over 30 days, may
      # lose 0.1 %: at 14.4 times that rate a fiftieth of the 30 days' budget is gone within an hour,
      # at 6 times a twentieth within 6 hours. The short window ends the alert soon after the repair.
      # A server that restarts knows of few paths, and another one more.
      - record: netchecker:paths_failing:ratio
        expr: |
          max(
              sum by (instance) (netchecker_paths{state="failing"} - netchecker_paths_accepted or netchecker_paths{state="failing"})
              /
              sum by (instance) (netchecker_paths{state!="unknown"} - netchecker_paths_accepted or netchecker_paths{state!="unknown"}))

      - alert: NetCheckerPathBudgetBurn
        expr: |
          avg_over_time(netchecker:paths_failing:ratio[1h]) > 14.4 * 0.001
          and
          avg_over_time(netchecker:paths_failing:ratio[5m]) > 14.4 * 0.001
        for: 2m
        labels:
          severity: critical
          window: 1h
        annotations:
          summary: "{{ $value | humanizePercentage }} of all paths have failed in the last hour"
          description: "At this rate, the paths that may fail in 30 days, 0.1 %, are used up within 2 days: curl 'http://NODE:31081/api/v1/findings'"

      - alert: NetCheckerPathBudgetBurn
        expr: |
          avg_over_time(netchecker:paths_failing:ratio[6h]) > 6 * 0.001
          and
          avg_over_time(netchecker:paths_failing:ratio[30m]) > 6 * 0.001
        for: 15m
        labels:
          severity: warning
          window: 6h
        annotations:
          summary: "{{ $value | humanizePercentage }} of all paths have failed in the last 6 hours"
          description: "At this rate, the paths that may fail in 30 days, 0.1 %, are used up within 5 days: curl 'http://NODE:31081/api/v1/findings'"
