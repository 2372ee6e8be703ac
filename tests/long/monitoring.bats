#!/usr/bin/env bats
# examples/monitoring with the real Prometheus and Alertmanager: each panel has data, and each alert fires for its fault and clears after it.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/named-nodes
load monitoring

@test "the rules pass their tests, each has a fault here and a section in the guide, and each severity has its receiver" {
    needs promtool
    promtool test rules "$EXAMPLE/alerts-test.yml"
    local alert
    while read -r alert; do
        grep -q "\"Linera$alert\"" "$EXAMPLE/alerts-test.yml"
        grep -qE "^ +fires( \w+)* $alert\b" "$BATS_TEST_FILENAME"
        grep -qx " *runbook: monitoring.md#linera${alert,,}" "$EXAMPLE/alerts.yml"
        grep -qx "### Linera$alert" "$ROOT/docs/guides/monitoring.md"
    done < <(sed -n 's/.*- alert: Linera//p' "$EXAMPLE/alerts.yml")
    # amtool only reads the file: it contacts no receiver.
    amtool check-config "$EXAMPLE/alertmanager.yml"
    for alert in critical=pagerduty warning=slack info=mail; do
        amtool config routes test --config.file="$EXAMPLE/alertmanager.yml" --verify.receivers="${alert#*=}" "severity=${alert%=*}"
    done
}

@test "the dashboards are valid by Grafana's schema, which notices a wrong one" {
    install_tools
    node "$TOOLS/check-dashboards.js" "$EXAMPLE"/dashboards/*.json
    jq '.panels[0].gridPos.width = 1 | .panels[1].options.legend.placement = "below"' "$EXAMPLE/dashboards/sql.json" >wrong.json
    run -1 node "$TOOLS/check-dashboards.js" wrong.json
    [[ $output == *width* && $output == *below* ]]
}

@test "examples/monitoring/start watches three nodes, and leaves nothing behind" {
    needs prometheus
    needs prometheus-alertmanager
    PROMETHEUS=$(free_address) ALERTMANAGER=$(free_address)
    mkdir scratch
    background example env -u LINERA_CLUSTER TMPDIR="$PWD/scratch" "$EXAMPLE/start" "${PROMETHEUS#*:}" "${ALERTMANAGER#*:}"
    soon holds 'sum(linera_node_serving) == 3'
    soon lacks_alert QuorumLost
    end example
    rm -r scratch/linera-cluster-ports.* # shared by all clusters of the user
    rmdir scratch
}

@test "each panel has data; backups that fail, grow old or lag raise their alerts" {
    three_strict_nodes --backup-to "$PWD/backups"
    watch_nodes a b c
    [ "$(curl -s --cacert ca.crt -o /dev/null -w '%{http_code}' "https://$(address a http)/metrics")" = 401 ]
    local url=$PWD/backups/all job
    job=$(as_admin a backup archive "$url" --interval 500ms --format json | jq .job.id)
    pgbench -n -c 2 -T 3 -R 50 -f - "$(url_of b)" <<<$'\\set k random(1, 100)\nupdate t set v = :k where k = :k; select count(*) from t'
    soon "$BATS_TEST_DIRNAME/monitoring/check-panels" "http://$PROMETHEUS" "$EXAMPLE"/dashboards/*.json

    is_quiet ArchiveLags BackupFails
    mv "$url" away
    touch "$url"
    fires BackupFails ArchiveLags BackupOld
    rm "$url"
    mv away "$url"
    is_quiet ArchiveLags
    as_admin a backup create "$url"
    is_quiet BackupOld
    as_admin a job cancel "$job"
    is_quiet BackupFails
}

@test "a blocker, conflicts, slow statements, many connections and a collector that refuses raise their alerts" {
    start_collector
    three_strict_nodes --connections 10 --otlp-endpoint "$(collector_url)"
    watch_nodes a b c
    is_quiet LockWait LongTransaction Conflicts SlowStatements Connections OpenFiles TracesNotExported
    echo 503 >otlp/status
    background blocker psql -X "$(url_of a)" -c 'begin; select from t for update; select pg_sleep(600)'
    eventually refute app b -c 'select from t for update nowait'
    background waiter psql -X "$(url_of b)" -c 'set linera.shipping = off' -c "update t set v = 'a' where k = 1"
    echo 'select pg_sleep(1.6)' >slow.sql
    background crowd pgbench -n -c 9 -T 600 -f slow.sql "$(url_of c)"
    soon holds 'max(linera_sql_longest_lock_wait_seconds) > 6' # beyond the time of one call to node a
    fires LockWait LongTransaction SlowStatements Connections TracesNotExported
    for _ in {1..10}; do echo 'select from t for update nowait;'; done | app a
    fires Conflicts
    prlimit --pid "$(<c.pid)" --nofile=$(($(find "/proc/$(<c.pid)/fd" | wc -l) + 30)):
    fires OpenFiles

    prlimit --pid "$(<c.pid)" --nofile="$(ulimit -Hn):"
    rm otlp/status
    end blocker
    end crowd
    is_quiet LockWait LongTransaction Conflicts SlowStatements Connections OpenFiles TracesNotExported
}

@test "a slow disk, a wrong clock and full disks raise their alerts" {
    three_strict_nodes
    watch_nodes a b c
    is_quiet SlowDisk ClockOffset DiskFull DiskNearlyFull StatementsFail
    echo "update t set v = 'a' where k = 1" >write.sql
    background writer bash -c "while sleep 0.3; do psql -Xq '$(url_of a)' -f write.sql; done"
    fault b '{"kind": "clock-skew", "ms": -170}'
    fault c '{"kind": "disk-slow", "ms": 250}'
    fires ClockOffset SlowDisk
    fault b
    fault c
    is_quiet ClockOffset SlowDisk

    local name
    for name in a b c; do fault $name '{"kind": "disk-full"}'; done
    # Small writes still fit into the log's preallocated space.
    app a -c 'set statement_timeout = 5000' -c "insert into t select i, repeat(md5(i::text), 3000) from generate_series(101, 200) i" || true
    fires DiskFull DiskNearlyFull StatementsFail
    for name in a b c; do fault $name; done
    is_quiet DiskFull DiskNearlyFull StatementsFail
}

@test "a node that is down, one that restarts and a lost quorum raise their alerts" {
    three_strict_nodes
    watch_nodes a b c
    is_quiet NodeDown NodeSilent RangesUnderReplicated ReplicaLags QuorumLost NodeRestarts
    stop c
    pgbench -n -M prepared -t 1100 -f - "$(url_of a)" <<<"update t set v = 'a' where k = 1"
    fires NodeDown NodeSilent RangesUnderReplicated ReplicaLags
    lacks_alert QuorumLost
    stop b
    fires QuorumLost
    soon holds 'linera_ranges_unavailable > 0' # the token still opens the last node
    start_again b
    start_again c
    is_quiet NodeDown NodeSilent RangesUnderReplicated ReplicaLags QuorumLost

    for _ in 1 2; do
        stop c
        start_again c
        soon holds "linera_node_start_time_seconds > $(stat -c %Y c.pid) - 1 and on (instance) linera_node_info{node='3'}"
    done
    fires NodeRestarts
    is_quiet NodeRestarts
}

@test "an abandoned slot and a full tenant raise the doctor's alert" {
    three_strict_nodes
    as_admin a settings set doctor.interval_ms 1000
    as_admin a settings set replication.slot_max_age_ms 60000
    watch_nodes a b c
    is_quiet Findings
    app a -c "select pg_create_logical_replication_slot('forgotten', 'pgoutput')"
    fires Findings
    grep -q '"rule":"slot-behind"' alerts.json
    app a -c "select pg_drop_replication_slot('forgotten')"
    is_quiet Findings

    as_admin a tenant create acme --max-disk 1MiB
    app a -c "alter role acme password 'acme-secret'"
    overfills() {
        ! psql -X "postgresql://acme:acme-secret@$(address b sql)/acme?sslmode=require" \
            -c 'create table if not exists t (a text); insert into t select md5(random()::text) from generate_series(1, 5000)'
    }
    soon overfills
    fires Findings
    grep -q '"rule":"limit-' alerts.json
}

@test "a certificate that nobody renews raises its alert" {
    linera-admin cert create-ca --certs authority
    linera-admin cert create-client postgres --admin --certs authority --out a/certs
    linera-admin cert create-node 127.0.0.1 --valid 10d --certs authority --out a/certs
    start a --certs a/certs
    close_loopback
    watch_nodes a
    fires CertificateExpires
    linera-admin cert create-node 127.0.0.1 --certs authority --out renewed
    cp renewed/node.* a/certs
    is_quiet CertificateExpires
}
