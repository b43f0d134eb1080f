# For `promtool test rules`: each alert in a case that calls for it, and none of them in a healthy cluster.
rule_files: [alerts.yml]
evaluation_interval: 5s

tests:
  - name: a healthy cluster
    interval: 5s
    input_series:
      - {series: 'up{job="kvraft",instance="a:1"}', values: "1x120"}
      - {series: 'raft_role{node="0",role="leader"}', values: "1x120"}
      - {series: 'raft_role{node="1",role="leader"}', values: "0x120"}
      - {series: 'raft_peer_connected{node="0",peer="1"}', values: "1x120"}
      - {series: 'raft_replication_lag_entries{leader="0",peer="1"}', values: "10x120"}
      - {series: 'raft_member_is_learner{leader="0",peer="1"}', values: "0x60 1x40 0x20"}
      - {series: 'raft_commit_index{node="0"}', values: "100+50x120"}
      - {series: 'raft_last_applied{node="0"}', values: "90+50x120"}
      - {series: 'raft_fsync_duration_seconds_bucket{node="0",le="0.1"}', values: "0+50x120"}
      - {series: 'raft_fsync_duration_seconds_bucket{node="0",le="+Inf"}', values: "0+50x120"}
      - {series: 'raft_leader_elected_total{node="0"}', values: "0 1x119"}
      - {series: 'kv_ops_total{instance="a:1",method="put",status="error",reason="busy"}', values: "0x120"}
      - {series: 'kv_client_requests_total{method="put"}', values: "0+1000x120"}
      - {series: 'kv_client_failures_total{method="put",reason="unavailable"}', values: "0+1x120"}
      - {series: 'kv_client_failures_total{method="put",reason="version"}', values: "0+100x120"}
      - {series: 'raft_sick{node="0",reason="disk"}', values: "0x120"}
    alert_rule_test:
      - {eval_time: 9m, alertname: KvraftNoLeader}
      - {eval_time: 9m, alertname: KvraftNodeSick}
      - {eval_time: 9m, alertname: KvraftNodeDown}
      - {eval_time: 9m, alertname: KvraftPeerCutOff}
      - {eval_time: 9m, alertname: KvraftReplicationLag}
      - {eval_time: 9m, alertname: KvraftLearnerStuck}
      - {eval_time: 9m, alertname: KvraftApplyLag}
      - {eval_time: 9m, alertname: KvraftDiskSlow}
      - {eval_time: 9m, alertname: KvraftFailovers}
      - {eval_time: 9m, alertname: KvraftBusy}
      - {eval_time: 9m, alertname: KvraftRequestsFail}

  - name: all is wrong
    interval: 5s
    input_series:
      - {series: 'up{job="kvraft",instance="a:1"}', values: "0x120"}
      - {series: 'raft_role{node="0",role="leader"}', values: "0x120"}
      - {series: 'raft_peer_connected{node="0",peer="1"}', values: "0x120"}
      - {series: 'raft_replication_lag_entries{leader="0",peer="1"}', values: "1001x120"}
      - {series: 'raft_commit_index{node="0"}', values: "2000+50x120"}
      - {series: 'raft_last_applied{node="0"}', values: "90+50x120"}
      - {series: 'raft_fsync_duration_seconds_bucket{node="0",le="0.1"}', values: "0+48x120"}
      - {series: 'raft_fsync_duration_seconds_bucket{node="0",le="0.5"}', values: "0+50x120"}
      - {series: 'raft_fsync_duration_seconds_bucket{node="0",le="+Inf"}', values: "0+50x120"}
      - {series: 'raft_leader_elected_total{node="0"}', values: "0+1x120"}
      - {series: 'kv_ops_total{instance="a:1",method="put",status="error",reason="busy"}', values: "0+1x120"}
      - {series: 'kv_client_requests_total{method="put"}', values: "0+1000x120"}
      - {series: 'kv_client_failures_total{method="put",reason="unavailable"}', values: "0+20x120"}
      - {series: 'raft_sick{node="0",reason="disk"}', values: "1x120"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="KvraftNoLeader"}', value: 1}
          - {labels: '{alertname="KvraftNodeDown"}', value: 1}
          - {labels: '{alertname="KvraftPeerCutOff"}', value: 1}
          - {labels: '{alertname="KvraftReplicationLag"}', value: 1}
          - {labels: '{alertname="KvraftApplyLag"}', value: 1}
          - {labels: '{alertname="KvraftDiskSlow"}', value: 1}
          - {labels: '{alertname="KvraftNodeSick"}', value: 1}
          - {labels: '{alertname="KvraftFailovers"}', value: 1}
          - {labels: '{alertname="KvraftBusy"}', value: 1}
          - {labels: '{alertname="KvraftRequestsFail"}', value: 1}

  - name: three elections in ten minutes, which increase() takes for a bit more
    interval: 7s
    input_series:
      - {series: 'raft_leader_elected_total{node="0"}', values: "0x20 1x120"}
      - {series: 'raft_leader_elected_total{node="1"}', values: "0x40 1x100"}
      - {series: 'raft_leader_elected_total{node="2"}', values: "0x60 1x80"}
    promql_expr_test:
      - expr: count(sum(increase(raft_leader_elected_total[10m])) > 3)
        eval_time: 10m10s
        exp_samples: [{labels: "{}", value: 1}]
    alert_rule_test:
      - {eval_time: 10m10s, alertname: KvraftFailovers}

  - name: a learner that outlasts a leader
    interval: 5s
    input_series:
      - {series: 'raft_member_is_learner{leader="0",peer="3"}', values: "1x40 stale"}
      - {series: 'raft_member_is_learner{leader="1",peer="3"}', values: "_x43 1x40"}
    alert_rule_test:
      - eval_time: 6m
        alertname: KvraftLearnerStuck
        exp_alerts:
          - exp_labels: {severity: warning, peer: "3"}
            exp_annotations:
              summary: Node 3 was added, and has not caught up, so it does not vote.
              description: >-
                A new member has not caught up after five minutes. Check that it is reachable and was started with the
                command that `kvraft member add` printed. Then check its disk and CPU, or remove it.

  - name: nobody can be seen at all
    interval: 5s
    input_series:
      - {series: 'up{job="kvraft",instance="a:1"}', values: "0x60"}
    alert_rule_test:
      - eval_time: 1m
        alertname: KvraftNoLeader
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: There is no leader, so clients can neither read nor write.
              description: >-
                No node that Prometheus can reach is the leader. Check that a majority is running and connected. If the
                dashboard shows elections that nobody wins, votes are split or the nodes cannot reach each other.
