#!/usr/bin/env bats
# Advisory locks, notifications and exported snapshots: as PostgreSQL 15 has them, and over the nodes of a cluster.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() { export LINERA_CLUSTER; }

teardown() {
    [ -z "${PAUSED:-}" ] || kill -CONT "$PAUSED"
    end_all
}

@test "dialogues about advisory locks, notifications, snapshots and encodings go as with PostgreSQL 15" {
    needs_postgres
    export LINERA_BIN=${LINERA_BIN:-bin}
    "$ROOT/tests/diff/sessions" "$ROOT/tests/diff/advisory.txt" 3>&-
    "$ROOT/tests/diff/conversations" 3>&-
}

@test "a listener that stays in a transaction loses its connection, and the sender continues" {
    start_node
    local flood="select count(pg_notify('c', i || repeat('x', 7900))) from generate_series(1, 1100) i"
    run psql -X -At -c 'listen c' -c begin -c "\\! for i in 1 2 3 4 5; do psql -XAtc \"$flood\" || exit; done" -c 'select pg_sleep(30)'
    [ "$(grep -c '^1100$' <<<"$output")" -eq 5 ]
    [[ $output == *'FATAL:  terminating connection because it has missed notifications'* ]]
}

@test "locks, notifications and snapshots reach other nodes; a frozen holder loses lock and session" {
    three_nodes
    local range snapshot
    for range in $(linera-admin range list -F tsv --no-header --http "http://$(field_of 1 http)" | cut -f 1); do
        until_true 30 linera-admin range lease "$range" --to 1 --http "http://$(field_of 1 http)"
    done
    connect a 2
    connect b 3
    say a 'select pg_try_advisory_lock(7)' t
    [ "$(on 3 "select pg_try_advisory_lock(7), count(*) from pg_locks where locktype = 'advisory'")" = 'f|1' ]

    run client_of 3 psql -XAt -c 'listen c' -c "\\! psql -X -h 127.0.0.1 -p $(field_of 2 sql | cut -d : -f 2) -c \"notify c, 'far'\"" -c "notify c, 'near'"
    [[ $output == *'payload "far"'*'payload "near"'* ]]

    snapshot=$BATS_TEST_TMPDIR/snapshot
    say b "begin isolation level repeatable read; select pg_export_snapshot() \\g $snapshot"$'\n''select 1' 1
    on 1 'delete from t where k = 1'
    [ "$(on 2 "begin isolation level repeatable read; set transaction snapshot '$(cat "$snapshot")'; select count(*) from t; commit")" = 100 ]
    say b commit

    PAUSED=$(field_of 2 pid)
    kill -STOP "$PAUSED"
    send a 'delete from t'
    say b 'select 1 from pg_advisory_lock(7)' 1
    kill -CONT "$PAUSED"
    session_is_gone() { [ "$(on 2 "select count(*) from pg_stat_activity where pid / 1000000 = 2" 2>/dev/null)" = 1 ]; }
    until_true 30 session_is_gone
    [ "$(on 1 'select count(*) from t')" = 99 ]
}

@test "a notification reaches the other node of a two-node cluster" {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --nodes 2 --dir "$LINERA_CLUSTER" -- --user postgres --log-level warn >/dev/null 3>&-
    run client_of 1 psql -XAt -c 'listen c' -c "\\! psql -X -h 127.0.0.1 -p $(port_of 2) -c \"notify c, 'far'\"" -c "notify c, 'near'"
    [[ $output == *'payload "far"'*'payload "near"'* ]]
}

@test "a lone node stores a notification without other writes only if somebody listens" {
    start_node "$BATS_TEST_TMPDIR/store"
    q "notify news, 'for-nobody'"
    [[ "$(q "listen news; notify news, 'for-somebody'")" == *for-somebody* ]]
    files_with for-somebody "$BATS_TEST_TMPDIR/store"
    run -1 files_with for-nobody "$BATS_TEST_TMPDIR/store"
}
