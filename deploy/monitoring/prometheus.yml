# What a Prometheus without operator needs, in the cluster, to scrape netchecker and to judge what
# it says. It finds servers and agents by the names of their headless Services, which asks for no
# permission; while DNS is down it goes on with those it knows. Change the namespace, the cluster's
# domain and the ports where yours are others, and A to AAAA for IPv6.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.rules.yml
  - dashboards.rules.yml

# Give both jobs the same detail: see docs/sizing.md#metrics.
scrape_configs:
  # Without the server's password, an alert has only its finding's title. Add to this job:
  #   basic_auth: {username: netchecker, password_file: password}
  # With TLS in -web-config, also:
  #   scheme: https
  #   tls_config: {ca_file: ca.crt, server_name: netchecker-service}
  - job_name: netchecker-server
    params: {detail: [pairs]}
    dns_sd_configs:
      - {names: [netchecker-servers.netchecker.svc.cluster.local], type: A, port: 8081}

  - job_name: netchecker-agent
    params: {detail: [pairs]}
    dns_sd_configs:
      - {names: [netchecker-agents.netchecker.svc.cluster.local], type: A, port: 8095}
