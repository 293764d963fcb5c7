# Prometheus alerting rules for Keelson, on any backend. See docs/operating/monitoring.md.
#
# - They select the jobs whose name contains "keelson". The labels cluster, namespace and job
#   identify a store; the first two may be absent.
# - Only the SQL backends export keelson_sql_reloads_total, so "and" and "unless" with it choose
#   the backend.
# - A member exports etcd_server_id once it has started. Until then it reports no leader, whatever
#   it waits for.
# - Each runbook_url points to the copy that the Debian package installs. Replace
#   file:///usr/share/doc/keelson/runbooks.md with the URL at which you publish that page.
groups:
- name: keelson-availability
  rules:
  - alert: KeelsonMemberDown
    expr: up{job=~".*keelson.*"} == 0
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: A member is down.
      description: Prometheus cannot scrape {{ $labels.instance }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonmemberdown
  - alert: KeelsonAllMembersDown
    expr: max by (cluster, namespace, job) (up{job=~".*keelson.*"}) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: All members are down.
      description: Prometheus cannot scrape any member of {{ $labels.job }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonallmembersdown
  # In Kubernetes, a deleted pod is not down: it disappears.
  - alert: KeelsonTargetsMissing
    expr: |
      (group by (cluster, namespace, job) (last_over_time(up{job=~".*keelson.*"}[1h]))
        unless group by (cluster, namespace, job) (up))
      or absent_over_time(up{job=~".*keelson.*"}[1h])
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: Prometheus has no targets for a store.
      description: Service discovery finds no member of {{ or $labels.job "any Keelson job" }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsontargetsmissing
  - alert: KeelsonMemberStuckStarting
    expr: up{job=~".*keelson.*"} == 1 unless ignoring (server_id) etcd_server_id
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A member has not finished starting.
      description: '{{ $labels.instance }} runs but does not serve clients yet.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonmemberstuckstarting
  - alert: KeelsonAllMembersStarting
    expr: |
      group by (cluster, namespace, job) (up{job=~".*keelson.*"} == 1)
      unless group by (cluster, namespace, job) (etcd_server_id)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: No member has finished starting.
      description: Members of {{ $labels.job }} run, but none serves clients yet.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonallmembersstarting
  - alert: KeelsonNoLeader
    expr: |
      etcd_server_has_leader{job=~".*keelson.*"} == 0 and ignoring (server_id) etcd_server_id
      unless keelson_sql_reloads_total
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: A member has no leader.
      description: '{{ $labels.instance }} has no leader and rejects writes and linearizable reads.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonnoleader
  # Asks the members instead of counting targets, which would include learners.
  - alert: KeelsonQuorumLost
    expr: |
      max by (cluster, namespace, job) (
        etcd_server_has_leader{job=~".*keelson.*"} unless keelson_sql_reloads_total) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: The cluster has no quorum.
      description: No running member of {{ $labels.job }} has a leader.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonquorumlost
  # A removed member stays in etcd_network_active_peers until a restart.
  - alert: KeelsonPeerUnreachable
    expr: etcd_network_active_peers{job=~".*keelson.*"} == 0 and etcd_network_known_peers
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A member cannot reach a peer.
      description: '{{ $labels.instance }} has no connection to member {{ $labels.Remote }}.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonpeerunreachable
  - alert: KeelsonFrequentLeaderChanges
    expr: |
      max by (cluster, namespace, job) (
        increase(etcd_server_leader_changes_seen_total{job=~".*keelson.*"}[15m])
        unless keelson_sql_reloads_total) >= 4
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Leadership changes often.
      description: >-
        {{ $labels.job }} had {{ $value | printf "%.0f" }} leader changes in 15 minutes.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonfrequentleaderchanges
  - alert: KeelsonLateHeartbeats
    expr: increase(etcd_server_heartbeat_send_failures_total{job=~".*keelson.*"}[5m]) > 10
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The leader sends heartbeats late.
      description: >-
        {{ $labels.instance }} sent {{ $value | printf "%.0f" }} late heartbeats in 5 minutes.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonlateheartbeats
  - alert: KeelsonSlowPeerNetwork
    expr: |
      histogram_quantile(0.99,
        rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*keelson.*"}[5m])) > 0.15
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The network between members is slow.
      description: >-
        The p99 round trip from {{ $labels.instance }} to member {{ $labels.To }} is
        {{ $value | humanizeDuration }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowpeernetwork

- name: keelson-requests
  rules:
  # Operators and kubeadm repeat a membership change until the cluster accepts it.
  - alert: KeelsonFailedRequests
    expr: |
      sum without (grpc_code, grpc_type) (rate(grpc_server_handled_total{job=~".*keelson.*",
        grpc_method!~"Member(Add|Promote|Remove)",
        grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
      / sum without (grpc_code, grpc_type) (rate(grpc_server_handled_total[5m])) > 0.01
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Requests fail.
      description: >-
        {{ $value | humanizePercentage }} of {{ $labels.grpc_method }} calls on
        {{ $labels.instance }} fail.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonfailedrequests
  - alert: KeelsonFailedRequests
    expr: |
      sum without (grpc_code, grpc_type) (rate(grpc_server_handled_total{job=~".*keelson.*",
        grpc_method!~"Member(Add|Promote|Remove)",
        grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
      / sum without (grpc_code, grpc_type) (rate(grpc_server_handled_total[5m])) > 0.05
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: Requests fail.
      description: >-
        {{ $value | humanizePercentage }} of {{ $labels.grpc_method }} calls on
        {{ $labels.instance }} fail.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonfailedrequests
  - alert: KeelsonFailedProposals
    expr: rate(etcd_server_proposals_failed_total{job=~".*keelson.*"}[5m]) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Writes keep failing.
      description: >-
        {{ $value | humanize }} writes per second on {{ $labels.instance }} are rejected or time
        out.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonfailedproposals
  - alert: KeelsonSlowWrites
    expr: |
      histogram_quantile(0.99, sum without (success, type) (
        rate(etcd_server_request_duration_seconds_bucket{job=~".*keelson.*",
          type=~"Put|DeleteRange|Txn|LeaseGrant|LeaseRevoke"}[5m]))) > 0.25
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Writes are slow.
      description: >-
        The p99 write latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowwrites
  - alert: KeelsonSlowReads
    expr: |
      histogram_quantile(0.99, sum without (success, type) (
        rate(etcd_server_request_duration_seconds_bucket{job=~".*keelson.*",
          type=~"Range|ReadonlyTxn"}[5m]))) > 0.5
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Reads are slow.
      description: >-
        The p99 read latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowreads
  - alert: KeelsonSlowApply
    expr: rate(etcd_server_slow_apply_total{job=~".*keelson.*"}[5m]) > 0.1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Commands take long to apply.
      description: >-
        {{ $value | humanize }} commands per second on {{ $labels.instance }} exceed
        --warning-apply-duration.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowapply
  - alert: KeelsonSlowWatchers
    expr: etcd_debugging_mvcc_slow_watcher_total{job=~".*keelson.*"} > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Watchers do not keep up.
      description: >-
        {{ $value | printf "%.0f" }} watchers on {{ $labels.instance }} lag behind the writes.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowwatchers
  - alert: KeelsonFileDescriptorsLow
    expr: process_open_fds{job=~".*keelson.*"} / process_max_fds > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A member is running out of file descriptors.
      description: >-
        {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonfiledescriptorslow

- name: keelson-space
  rules:
  - alert: KeelsonQuotaLowSpace
    expr: |
      etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*keelson.*"}
      / (keelson_backend_quota_bytes > 0) > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The data is close to the quota.
      description: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonquotalowspace
  - alert: KeelsonQuotaLowSpace
    expr: |
      etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*keelson.*"}
      / (keelson_backend_quota_bytes > 0) > 0.95
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: The data is close to the quota.
      description: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonquotalowspace
  - alert: KeelsonMemoryLowSpace
    expr: keelson_memory_data_bytes{job=~".*keelson.*"} / keelson_memory_limit_bytes > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The data is close to the memory limit.
      description: >-
        {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonmemorylowspace
  - alert: KeelsonMemoryLowSpace
    expr: keelson_memory_data_bytes{job=~".*keelson.*"} / keelson_memory_limit_bytes > 0.95
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: The data is close to the memory limit.
      description: >-
        {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonmemorylowspace
  # The first minutes of a new store predict nothing, so a quarter must be in use.
  - alert: KeelsonFastGrowth
    expr: |
      (predict_linear(keelson_memory_data_bytes{job=~".*keelson.*"}[4h], 4 * 3600)
          > keelson_memory_limit_bytes
        and keelson_memory_data_bytes > keelson_memory_limit_bytes / 4)
      or (predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*keelson.*"}[4h], 4 * 3600)
          > (keelson_backend_quota_bytes > 0)
        and etcd_mvcc_db_total_size_in_use_in_bytes > keelson_backend_quota_bytes / 4)
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: The store will be full within four hours.
      description: >-
        At its current growth, {{ $labels.instance }} reaches its quota or memory limit within four
        hours.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonfastgrowth
  - alert: KeelsonNoSpaceAlarm
    expr: |
      max by (cluster, namespace, job, server_id) (
        etcd_debugging_server_alarms{job=~".*keelson.*", alarm_type="NOSPACE"}) > 0
    labels: {severity: critical}
    annotations:
      summary: The NOSPACE alarm is active.
      description: >-
        {{ $labels.job }} rejects writes because member {{ $labels.server_id }} is full.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonnospacealarm
  - alert: KeelsonCorruptAlarm
    expr: |
      max by (cluster, namespace, job, server_id) (
        etcd_debugging_server_alarms{job=~".*keelson.*", alarm_type="CORRUPT"}) > 0
    labels: {severity: critical}
    annotations:
      summary: The CORRUPT alarm is active.
      description: >-
        {{ $labels.job }} rejects writes because the data of member {{ $labels.server_id }} differs.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsoncorruptalarm
  - alert: KeelsonMembersDiffer
    expr: max by (cluster, namespace, job) (keelson_peers_with_different_data{job=~".*keelson.*"}) > 0
    labels: {severity: critical}
    annotations:
      summary: Members hold different data.
      description: >-
        The members of {{ $labels.job }} give different answers. `keelson doctor --cluster` names
        those that differ.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonmembersdiffer

- name: keelson-isolation
  rules:
  - alert: KeelsonPrefixQuotaLowSpace
    expr: |
      max by (cluster, namespace, job, prefix, limit) (
        keelson_quota_used{job=~".*keelson.*"} / keelson_quota_limit) > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A prefix is close to its quota.
      description: >-
        {{ $labels.prefix }} uses {{ $value | humanizePercentage }} of its {{ $labels.limit }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonprefixquotalowspace
  - alert: KeelsonPrefixQuotaRejectsWrites
    expr: |
      sum by (cluster, namespace, job, prefix, limit) (
        rate(keelson_quota_rejected_total{job=~".*keelson.*"}[2m])) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A prefix quota keeps rejecting writes.
      description: >-
        Writes to {{ $labels.prefix }} exceed its limit on {{ $labels.limit }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonprefixquotarejectswrites
  - alert: KeelsonQuotaConfigRejected
    expr: keelson_quota_config_rejected{job=~".*keelson.*"} == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The quota file was rejected.
      description: >-
        {{ $labels.instance }} still uses the previous limits, and would not start with the new file.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonquotaconfigrejected
  - alert: KeelsonCallerOverload
    expr: rate(keelson_scheduler_rejected_total{job=~".*keelson.*"}[2m]) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A caller sends more than it can be served.
      description: >-
        {{ $labels.instance }} rejects {{ $value | humanize }} {{ $labels.class }} requests per second.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsoncalleroverload

- name: keelson-disk
  rules:
  - alert: KeelsonDiskFull
    expr: keelson_disk_full{job=~".*keelson.*"} == 1
    labels: {severity: critical}
    annotations:
      summary: A member's disk is full.
      description: '{{ $labels.instance }} cannot extend its write-ahead log and rejects writes.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsondiskfull
  - alert: KeelsonDiskStalled
    expr: keelson_wal_unsynced_seconds{job=~".*keelson.*"} > 3
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: A member's disk has stalled.
      description: '{{ $labels.instance }} cannot sync its write-ahead log and does not count towards a quorum.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsondiskstalled
  - alert: KeelsonSlowFsync
    expr: |
      histogram_quantile(0.99,
        rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*keelson.*"}[5m])) > 0.1
      unless keelson_sql_reloads_total
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The disk of the write-ahead log is slow.
      description: >-
        The p99 fsync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowfsync
  - alert: KeelsonSlowFsync
    expr: |
      histogram_quantile(0.99,
        rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*keelson.*"}[5m])) > 1
      unless keelson_sql_reloads_total
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: The disk of the write-ahead log is slow.
      description: >-
        The p99 fsync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowfsync
  - alert: KeelsonSlowCheckpointSync
    expr: |
      histogram_quantile(0.5,
        rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~".*keelson.*"}[15m])) > 1
      unless keelson_sql_reloads_total
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: The disk of the database file is slow.
      description: >-
        Checkpoints on {{ $labels.instance }} wait {{ $value | humanizeDuration }} for a single
        sync.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonslowcheckpointsync
  - alert: KeelsonCheckpointStale
    expr: keelson_checkpoint_age_seconds{job=~".*keelson.*"} > 600
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The database file is out of date.
      description: >-
        member/snap/db on {{ $labels.instance }} lacks the writes of the last
        {{ $value | humanizeDuration }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsoncheckpointstale

- name: keelson-sql
  rules:
  - alert: KeelsonDatabaseUnreachable
    expr: |
      etcd_server_has_leader{job=~".*keelson.*"} == 0 and ignoring (server_id) etcd_server_id
      and keelson_sql_reloads_total
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: An instance cannot reach its database.
      description: >-
        {{ $labels.instance }} cannot reach its database and rejects writes and linearizable reads.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsondatabaseunreachable
  - alert: KeelsonDatabaseRejectsWrites
    expr: |
      rate(etcd_server_proposals_failed_total{job=~".*keelson.*"}[2m]) > 0
      and rate(etcd_disk_wal_fsync_duration_seconds_count[2m]) == 0
      and etcd_server_has_leader == 1
      and keelson_sql_reloads_total
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: The database rejects writes.
      description: '{{ $labels.instance }} reaches its database, but all its writes fail.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsondatabaserejectswrites
  - alert: KeelsonDatabaseSlowCommits
    expr: |
      histogram_quantile(0.99,
        rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*keelson.*"}[5m])) > 0.25
      and keelson_sql_reloads_total
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The database commits slowly.
      description: >-
        The p99 commit latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsondatabaseslowcommits
  - alert: KeelsonDatabaseReloaded
    expr: increase(keelson_sql_reloads_total{job=~".*keelson.*"}[30m]) > 0
    labels: {severity: warning}
    annotations:
      summary: An instance reloaded its state from the database.
      description: '{{ $labels.instance }} fell too far behind, or its database lost commits.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsondatabasereloaded
  # A timestamp, because an instance that bumps the revision at its start has no earlier sample.
  - alert: KeelsonRevisionBumped
    expr: time() - max by (job) (keelson_sql_last_revision_bump_timestamp_seconds{job=~".*keelson.*"} > 0) < 3600
    labels: {severity: warning}
    annotations:
      summary: The revision was bumped after a failover or a restore.
      description: The database of {{ $labels.job }} may have lost acknowledged writes.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonrevisionbumped
  - alert: KeelsonDatabaseHasTwoPrimaries
    expr: keelson_sql_other_primaries{job=~".*keelson.*"} > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Two database servers accept writes.
      description: '{{ $labels.instance }} has found another database server that accepts writes to its store.'
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsondatabasehastwoprimaries

- name: keelson-backup
  rules:
  # Every member reports on the same backups. The one that knows the newest counts.
  - alert: KeelsonBackupStale
    expr: min by (cluster, namespace, job) (keelson_backup_overdue_seconds{job=~".*keelson.*"}) > 0
    for: 1h
    labels: {severity: critical}
    annotations:
      summary: A scheduled full backup is missing.
      description: >-
        The full backup of {{ $labels.job }} is {{ $value | humanizeDuration }} overdue.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonbackupstale
  - alert: KeelsonBackupArchiveLagging
    expr: |
      min by (cluster, namespace, job) (keelson_backup_archive_lag_seconds{job=~".*keelson.*"})
      > 10 * max by (cluster, namespace, job) (keelson_backup_archive_interval_seconds)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Changes are not being archived.
      description: >-
        The newest restore point of {{ $labels.job }} is {{ $value | humanizeDuration }} old.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonbackuparchivelagging
  - alert: KeelsonBackupFailing
    expr: |
      sum by (cluster, namespace, job, operation) (
        increase(keelson_backup_failures_total{job=~".*keelson.*", operation!="retention"}[10m])) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Backups keep failing.
      description: The {{ $labels.operation }} backups of {{ $labels.job }} keep failing.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonbackupfailing
  # Retention runs only after a full backup, by default every six hours.
  - alert: KeelsonBackupRetentionFailing
    expr: |
      sum by (cluster, namespace, job) (
        increase(keelson_backup_failures_total{job=~".*keelson.*", operation="retention"}[6h])) > 0
    labels: {severity: warning}
    annotations:
      summary: Old backups are not being deleted.
      description: Expired backups of {{ $labels.job }} could not be deleted.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonbackupretentionfailing
  - alert: KeelsonBackupArchiveGap
    expr: |
      sum by (cluster, namespace, job) (
        increase(keelson_backup_gaps_total{job=~".*keelson.*"}[1h])) > 0
    labels: {severity: warning}
    annotations:
      summary: The archive has a gap.
      description: Some restore points of {{ $labels.job }} are lost.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonbackuparchivegap
  - alert: KeelsonStoreBehindBackup
    expr: max by (cluster, namespace, job) (keelson_backup_missing_writes{job=~".*keelson.*"}) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: The store lacks writes that its backup has.
      description: >-
        {{ $labels.job }} was started on older or empty data. `keelson doctor` prints the command
        that restores the writes.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonstorebehindbackup

- name: keelson-security
  rules:
  - alert: KeelsonCertificateExpiring
    expr: keelson_certificate_expiry_timestamp_seconds{job=~".*keelson.*"} - time() < 21 * 86400
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A certificate is about to expire.
      description: >-
        The {{ $labels.usage }} certificate in {{ $labels.file }} on {{ $labels.instance }}
        {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has
        expired{{ end }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsoncertificateexpiring
  - alert: KeelsonCertificateExpiring
    expr: keelson_certificate_expiry_timestamp_seconds{job=~".*keelson.*"} - time() < 3 * 86400
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: A certificate is about to expire.
      description: >-
        The {{ $labels.usage }} certificate in {{ $labels.file }} on {{ $labels.instance }}
        {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has
        expired{{ end }}.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsoncertificateexpiring
  - alert: KeelsonKMSPluginFailing
    expr: keelson_encryption_kms_failing{job=~".*keelson.*"} > 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: A KMS plugin is failing.
      description: >-
        {{ $labels.instance }} rejects writes that need the plugin 3 minutes after the failure
        began.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonkmspluginfailing
  - alert: KeelsonEncryptionConfigRejected
    expr: keelson_encryption_config_refused{job=~".*keelson.*"} == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The encryption configuration was rejected.
      description: >-
        {{ $labels.instance }} still uses the previous configuration, and may not start with the new
        one.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonencryptionconfigrejected
  - alert: KeelsonReencryptionStalled
    expr: keelson_encryption_pending{job=~".*keelson.*"} == 1
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: Re-encryption does not finish.
      description: >-
        The stored data of {{ $labels.instance }} does not match the encryption configuration yet.
      runbook_url: file:///usr/share/doc/keelson/runbooks.md#keelsonreencryptionstalled
