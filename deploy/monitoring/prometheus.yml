# Prometheus for `kvraft scenario` or `kvraft cluster` with `--nodes 3 --metrics-port 9100`, on the same machine.
# For more nodes, add more targets. `tester scenario --metrics-port 9100` serves all its servers on the first target.
# For several clusters, give the targets of each, and of its clients, `labels: {cluster: NAME}`.
global:
  # What a node has counted since the last scrape dies with it, and a scenario kills the leader every few seconds.
  # If you scrape a real cluster less often, also change timeInterval in grafana/provisioning/datasources.
  scrape_interval: 1s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: kvraft
    static_configs:
      - targets: ["127.0.0.1:9100", "127.0.0.1:9101", "127.0.0.1:9102"]
  # A program whose clients show their metrics (ClientMetrics), such as `kvraft scenario`. It may be absent.
  - job_name: kvraft-clients
    static_configs:
      - targets: ["127.0.0.1:9199"]
