# The descriptions are copied into the service's manual, so they must not contain templates.
#
# A cluster is the targets that share the labels `job` and `cluster`, so every aggregation keeps both.
# A node is a target of the job "kvraft", or any target that has shown raft_role within a day.
groups:
  - name: kvraft
    rules:
      - alert: KvraftNoLeader
        # The three cases: no node of a cluster leads; none of one cluster is seen; none of any cluster is seen.
        # The second case compares jobs, so it applies only while some raft_role with the label `job` exists.
        expr: >-
          max by (job, cluster) (raft_role{role="leader"}) == 0
          or (
            max by (job, cluster) (up{job="kvraft"} or up and on (job, cluster, instance) last_over_time(raft_role[1d]))
            unless on (job, cluster) raft_role
            and on () raft_role{job!=""}
          )
          or absent(raft_role)
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: There is no leader, so clients can neither read nor write.
          description: >-
            No node that Prometheus can reach is the leader. Check that a majority is running and connected. If the
            dashboard shows elections that nobody wins, votes are split or the nodes cannot reach each other.

      - alert: KvraftNodeDown
        expr: (up{job="kvraft"} or up and on (job, cluster, instance) last_over_time(raft_role[1d])) == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} shows no metrics, so it is down, stuck or disconnected.
          description: >-
            Prometheus cannot scrape a node. Check its process and its last log message. HTTP status 503 means that its
            event loop is stuck.

      - alert: KvraftPeerCutOff
        expr: raft_peer_connected == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} has no stream to node {{ $labels.peer }}.
          description: >-
            A node has had no connection to a peer for a minute. Its log messages say why.

      - alert: KvraftReplicationLag
        expr: raft_replication_lag_entries > 1000
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.peer }} lacks {{ $value }} entries of the leader's log.
          description: >-
            A peer is more than 1,000 entries behind the leader. Check its disk and CPU, and whether it is receiving a
            snapshot.

      - alert: KvraftLearnerStuck
        expr: max by (job, cluster, peer) (max_over_time(raft_member_is_learner[30s])) == 1  # the 30 s bridge an election
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.peer }} was added, and has not caught up, so it does not vote.
          description: >-
            A new member has not caught up after five minutes. Check that it is reachable and was started with the
            command that `kvraft member add` printed. Then check its disk and CPU, or remove it.

      - alert: KvraftApplyLag
        expr: raft_commit_index - raft_last_applied > 1000
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} has {{ $value }} committed entries still to apply.
          description: >-
            A node has more than 1,000 committed entries to apply. Check its CPU.

      - alert: KvraftDiskSlow
        expr: histogram_quantile(0.99, sum by (job, cluster, node, le) (rate(raft_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: On node {{ $labels.node }} one fsync of a hundred takes {{ $value | humanizeDuration }} or longer.
          description: >-
            More than 1% of a node's fsync calls take longer than 0.1 s, which can cause elections. Check what else
            writes to that disk.

      - alert: KvraftNodeSick
        expr: max_over_time(raft_sick[1m]) == 1  # a very slow disk is sick only at the end of each fsync
        labels: {severity: critical}
        annotations:
          summary: Writes do not become durable on node {{ $labels.node }} (reason {{ $labels.reason }}); see its log.
          description: >-
            A node could not make writes durable at some point in the last minute. Read its log messages, or run `kvraft
            status`.

      - alert: KvraftFailovers
        # increase() extrapolates, and so returns a bit more than the count.
        expr: round(sum by (job, cluster) (increase(raft_leader_elected_total[10m]))) > 3
        labels: {severity: warning}
        annotations:
          summary: The leadership has changed {{ $value | humanize }} times in ten minutes.
          description: >-
            More than three elections were won in ten minutes. Check whether leaders crash or stall, and whether the
            election timeout is too short.

      - alert: KvraftBusy
        expr: sum by (job, cluster, instance) (rate(kv_ops_total{reason="busy"}[1m])) > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} refuses operations because too many are under way.
          description: >-
            A node is refusing operations. Compare the load with `--max-operations` and `--max-waiting`.

      - alert: KvraftRequestsFail
        expr: >-
          sum by (job, cluster) (rate(kv_client_failures_total{reason=~"unavailable|refused"}[1m]))
          / sum by (job, cluster) (rate(kv_client_requests_total[1m])) > 0.01
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Clients get no answer to {{ $value | humanizePercentage }} of their operations.
          description: >-
            More than 1% of the clients' operations time out or are refused. To find the cause, go through the checks
            for the other alerts.
