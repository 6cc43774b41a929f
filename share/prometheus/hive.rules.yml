# Alerts for Prometheus. docs/alerts.md says what to do about each. They expect the nodes of a cluster as the
# targets of one job, called hive. `critical`: nothing can be written, or that is close; everything else can
# wait until the morning.
groups:
  - name: hive
    rules:
      - alert: HiveNoLeader
        expr: max by (job) (hive_raft_has_leader) == 0 or absent(hive_raft_has_leader)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No queen knows a leader, so nothing can be written.
      - alert: HiveNoMajorityToSpare
        expr: >-
          sum by (job) (hive_queen_is_ready * hive_raft_is_voter) < max by (job) (hive_raft_voters)
          and sum by (job) (hive_queen_is_ready * hive_raft_is_voter) <= floor(max by (job) (hive_raft_voters) / 2) + 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: If one more queen fails, the cluster loses its majority and accepts no writes.
      - alert: HiveNodeDown
        expr: up{job="hive"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
      - alert: HiveQueenNotReady
        expr: hive_queen_is_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is up, but cannot serve requests."
      - alert: HiveManyElections
        expr: increase(hive_raft_leader_changes_total[10m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen more than 5 new leaders in 10 minutes."
      - alert: HiveQueenBehind
        expr: hive_raft_peer_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} lacks more than 10,000 entries, and does not catch up."
      - alert: HiveSlowDisk
        expr: histogram_quantile(0.99, rate(hive_disk_sync_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred writes to the disk of {{ $labels.instance }} takes more than 100 ms."
      - alert: HiveStoreAlmostFull
        expr: hive_keys_bytes > 0.8 * (hive_keys_limit_bytes > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Keys and values take more than 80 % of --max-store-bytes. At 100 %, writes are refused.
      - alert: HiveTasksWaiting
        expr: max by (job) (hive_tasks_waiting_seconds) > 600
        labels: {severity: warning}
        annotations:
          summary: A task has been waiting for a drone for more than 10 minutes.
      - alert: HiveScheduleFailing
        expr: max by (job, schedule) (hive_schedule_failed_runs) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The last run of {{ $labels.schedule }} has failed.
      - alert: HiveWarning
        expr: hive_warning{type!~"slow-disk|quota|tasks-waiting|tasks-run-failed"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.type }}."
