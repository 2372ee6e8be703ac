# Prometheus alerting rules for LineraDB. Each alert's "runbook" annotation links to its section in docs/guides/monitoring.md.
# Test a change with: promtool test rules alerts-test.yml
groups:
  - name: linera-doctor
    rules:
      - alert: LineraFindings
        expr: max by (job, rule) (linera_findings{severity!="note"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "linera-admin doctor reports {{ $labels.rule }} for {{ $labels.job }}."
          runbook: monitoring.md#linerafindings

  - name: linera-nodes
    rules:
      - alert: LineraQuorumLost
        expr: >-
          max by (job) (linera_ranges_unavailable) > 0
          or avg by (job) (up{job=~"linera.*"}) <= 0.5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Some ranges of {{ $labels.job }} have lost quorum, or at least half of its nodes are not responding."
          runbook: monitoring.md#lineraquorumlost
      - alert: LineraNodeDown
        expr: up{job=~"linera.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          runbook: monitoring.md#lineranodedown
      - alert: LineraNodeSilent
        expr: min by (job, peer) (linera_peer_live) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "At least one node has lost contact with node {{ $labels.peer }}."
          runbook: monitoring.md#lineranodesilent
      - alert: LineraNodeRestarts
        expr: changes(linera_node_start_time_seconds[15m]) >= 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in the last 15 minutes."
          runbook: monitoring.md#lineranoderestarts
      - alert: LineraClockOffset
        expr: >-
          abs(linera_peer_clock_offset_seconds) - linera_peer_round_trip_seconds / 2
          > on (job, instance) group_left linera_node_max_clock_offset_seconds / 2
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock offset between {{ $labels.instance }} and node {{ $labels.peer }} exceeds half of the allowed maximum."
          runbook: monitoring.md#lineraclockoffset
      - alert: LineraOpenFiles
        expr: linera_process_open_fds / linera_process_max_fds > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its open file limit."
          runbook: monitoring.md#lineraopenfiles
      - alert: LineraCertificateExpires
        expr: linera_certificate_remaining_seconds < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.holder }} certificate of {{ $labels.instance }} expires within 14 days."
          runbook: monitoring.md#lineracertificateexpires
      - alert: LineraTracesNotExported
        expr: rate(linera_trace_export_failures_total[5m]) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} cannot export traces to the collector."
          runbook: monitoring.md#lineratracesnotexported

  - name: linera-replication
    rules:
      - alert: LineraRangesUnderReplicated
        expr: sum by (job) (linera_ranges_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} ranges are under-replicated."
          runbook: monitoring.md#linerarangesunderreplicated
      - alert: LineraReplicaLags
        expr: sum by (job, peer) (linera_replica_lag_entries) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replicas on node {{ $labels.peer }} are {{ $value }} entries behind."
          runbook: monitoring.md#linerareplicalags

  - name: linera-storage
    rules:
      - alert: LineraDiskFull
        expr: linera_store_writable == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The store on {{ $labels.instance }} is rejecting writes."
          runbook: monitoring.md#lineradiskfull
      - alert: LineraDiskNearlyFull
        expr: >-
          linera_store_available_bytes < (linera_store_available_bytes + linera_store_used_bytes) / 10
          or (linera_store_available_bytes < 2 ^ 30 unless linera_store_available_bytes >= (linera_store_disk_bytes > 0) / 2)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space."
          runbook: monitoring.md#lineradisknearlyfull
      - alert: LineraSlowDisk
        expr: linera_store_sync_seconds >= 0.2
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Log syncs are taking {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          runbook: monitoring.md#lineraslowdisk

  - name: linera-sql
    rules:
      - alert: LineraStatementsFail
        expr: sum by (job, cause) (rate(linera_sql_failures_total{cause=~"resources|unavailable|internal"}[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Statements keep failing with server-side errors. Cause: {{ $labels.cause }}."
          runbook: monitoring.md#linerastatementsfail
      - alert: LineraConflicts
        expr: >-
          sum by (job) (rate(linera_sql_failures_total{cause="conflict"}[5m]))
          / sum by (job) (rate(linera_sql_latency_seconds_count[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of statements are failing because of transaction conflicts."
          runbook: monitoring.md#lineraconflicts
      - alert: LineraSlowStatements
        expr: histogram_quantile(0.99, sum by (job, le) (rate(linera_sql_latency_seconds_bucket{kind!~"ddl|other"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of statement latency is {{ $value | humanizeDuration }}."
          runbook: monitoring.md#lineraslowstatements
      - alert: LineraLockWait
        expr: linera_sql_longest_lock_wait_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: "A statement on {{ $labels.instance }} has been waiting {{ $value | humanizeDuration }} for a lock."
          runbook: monitoring.md#lineralockwait
      - alert: LineraLongTransaction
        expr: linera_sql_oldest_transaction_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "A transaction on {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}."
          runbook: monitoring.md#lineralongtransaction
      - alert: LineraConnections
        expr: linera_sql_sessions / linera_sql_sessions_limit >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its connection limit."
          runbook: monitoring.md#lineraconnections

  - name: linera-backups
    rules:
      - alert: LineraBackupFails
        expr: sum by (job) (rate(linera_backup_failures_total[15m]) + rate(linera_backup_stalls_total[15m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A backup or an archive has failed or cannot write to its location."
          runbook: monitoring.md#linerabackupfails
      - alert: LineraBackupOld
        expr: min by (job) (linera_backup_age_seconds > 0) > 93600
        labels: {severity: warning}
        annotations:
          summary: "The latest backup is {{ $value | humanizeDuration }} old."
          runbook: monitoring.md#linerabackupold
      - alert: LineraArchiveLags
        expr: min by (job) (linera_backup_archive_lag_seconds > 0) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An archive is lagging by {{ $value | humanizeDuration }}."
          runbook: monitoring.md#lineraarchivelags
