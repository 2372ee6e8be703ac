# Run with: promtool test rules alerts-test.yml
# Each case is healthy for 10 minutes, faulty for 70, and then healthy again. The alert must fire during the fault, and only then.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'linera_findings{job="linera",instance="a",rule="slot-behind",severity="warning"}', values: 0x9 1x69 0x39}
      - {series: 'linera_findings{job="linera",instance="b",rule="slot-behind",severity="warning"}', values: 0x9 1x69 0x39}
      - {series: 'linera_findings{job="linera",instance="a",rule="no-backup",severity="note"}', values: 1x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraFindings"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraFindings",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraFindings"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_ranges_unavailable{job="linera",instance="a"}', values: 0x9 3x69 0x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraQuorumLost"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraQuorumLost",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraQuorumLost"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'up{job="linera",instance="a"}', values: 1x9 0x69 1x39}
      - {series: 'up{job="linera",instance="b"}', values: 1x9 0x69 1x39}
      - {series: 'up{job="linera",instance="c"}', values: 1x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraQuorumLost"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraQuorumLost",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraQuorumLost"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'up{job="linera",instance="a"}', values: 1x9 0x69 1x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraNodeDown"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraNodeDown",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraNodeDown"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_peer_live{job="linera",instance="a",peer="2"}', values: 1x9 0x69 1x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraNodeSilent"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraNodeSilent",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraNodeSilent"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_node_start_time_seconds{job="linera",instance="a"}', values: 1x9 2+1x69 71x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraNodeRestarts"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraNodeRestarts",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraNodeRestarts"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_peer_clock_offset_seconds{job="linera",instance="a",peer="2"}', values: 0.13x9 -0.2x69 0.13x39}
      - {series: 'linera_peer_round_trip_seconds{job="linera",instance="a",peer="2"}', values: 0.1x119}
      - {series: 'linera_node_max_clock_offset_seconds{job="linera",instance="a"}', values: 0.25x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraClockOffset"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraClockOffset",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraClockOffset"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_process_open_fds{job="linera",instance="a"}', values: 100x9 800x69 100x39}
      - {series: 'linera_process_max_fds{job="linera",instance="a"}', values: 1024x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraOpenFiles"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraOpenFiles",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraOpenFiles"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_certificate_remaining_seconds{job="linera",instance="a",holder="node"}', values: 5000000x9 86400x69 5000000x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraCertificateExpires"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraCertificateExpires",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraCertificateExpires"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_trace_export_failures_total{job="linera",instance="a"}', values: 0x9 0+60x69 4140x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraTracesNotExported"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraTracesNotExported",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraTracesNotExported"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_ranges_under_replicated{job="linera",instance="a"}', values: 0x9 4x69 0x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraRangesUnderReplicated"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraRangesUnderReplicated",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraRangesUnderReplicated"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_replica_lag_entries{job="linera",instance="a",peer="2"}', values: 20x9 5000x69 20x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraReplicaLags"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraReplicaLags",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraReplicaLags"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_store_writable{job="linera",instance="a"}', values: 1x9 0x69 1x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraDiskFull"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraDiskFull",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraDiskFull"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_store_available_bytes{job="linera",instance="a"}', values: 5e10x9 5e9x69 5e10x39}
      - {series: 'linera_store_used_bytes{job="linera",instance="a"}', values: 5e10x9 9.5e10x69 5e10x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraDiskNearlyFull"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraDiskNearlyFull",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraDiskNearlyFull"})', eval_time: 110m, exp_samples: []}

  - interval: 1m # as in the doctor, a small disk is nearly full once less than half of it is free
    input_series:
      - {series: 'linera_store_available_bytes{job="linera",instance="a"}', values: 2e8x19 1e8x19}
      - {series: 'linera_store_used_bytes{job="linera",instance="a"}', values: 1e8x19 2e8x19}
      - {series: 'linera_store_disk_bytes{job="linera",instance="a"}', values: 3e8x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraDiskNearlyFull"})', eval_time: 19m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraDiskNearlyFull",alertstate="firing"})', eval_time: 39m, exp_samples: [{value: 1}]}

  - interval: 1m
    input_series:
      - {series: 'linera_store_sync_seconds{job="linera",instance="a"}', values: 0.002x9 0.5x69 0.002x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraSlowDisk"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraSlowDisk",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraSlowDisk"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_sql_failures_total{job="linera",instance="a",cause="unavailable"}', values: 0x9 0+60x69 4140x39}
      - {series: 'linera_sql_failures_total{job="linera",instance="a",cause="statement"}', values: 0+60x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraStatementsFail"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraStatementsFail",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraStatementsFail"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_sql_failures_total{job="linera",instance="a",cause="conflict"}', values: 0x9 0+60x69 4140x39}
      - {series: 'linera_sql_latency_seconds_count{job="linera",instance="a",kind="update"}', values: 0+600x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraConflicts"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraConflicts",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraConflicts"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_sql_latency_seconds_bucket{job="linera",instance="a",kind="select",le="0.5"}', values: 0+600x9 5400x69 6000+600x39}
      - {series: 'linera_sql_latency_seconds_bucket{job="linera",instance="a",kind="select",le="4"}', values: 0+600x119}
      - {series: 'linera_sql_latency_seconds_bucket{job="linera",instance="a",kind="select",le="+Inf"}', values: 0+600x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraSlowStatements"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraSlowStatements",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraSlowStatements"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_sql_longest_lock_wait_seconds{job="linera",instance="a"}', values: 1x9 90x69 1x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraLockWait"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraLockWait",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraLockWait"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_sql_oldest_transaction_seconds{job="linera",instance="a"}', values: 5x9 4000x69 5x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraLongTransaction"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraLongTransaction",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraLongTransaction"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_sql_sessions{job="linera",instance="a"}', values: 10x9 95x69 10x39}
      - {series: 'linera_sql_sessions_limit{job="linera",instance="a"}', values: 100x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraConnections"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraConnections",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraConnections"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_backup_failures_total{job="linera",instance="a"}', values: 0x119}
      - {series: 'linera_backup_stalls_total{job="linera",instance="a"}', values: 0x9 0+60x69 4140x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraBackupFails"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraBackupFails",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraBackupFails"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_backup_age_seconds{job="linera",instance="a"}', values: 3600x9 100000x69 3600x39}
      - {series: 'linera_backup_age_seconds{job="linera",instance="b"}', values: 0x119}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraBackupOld"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraBackupOld",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraBackupOld"})', eval_time: 110m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'linera_backup_archive_lag_seconds{job="linera",instance="a"}', values: 10x9 900x69 10x39}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="LineraArchiveLags"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="LineraArchiveLags",alertstate="firing"})', eval_time: 79m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="LineraArchiveLags"})', eval_time: 110m, exp_samples: []}
