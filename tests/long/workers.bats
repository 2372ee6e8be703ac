#!/usr/bin/env bats
# A worker that blocks its thread for five seconds. linera_crash() exists only in test builds.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster

terms() { linera-admin range list -F json --http "http://$(cluster_file | jq -r '.nodes[0].http')" | jq -c '[.ranges[] | [.id, .leaseholder, .term]]'; }
is_blocked() { [[ $(on 1 'select count(*) from pg_stat_activity' 2>&1) == *'does not answer'* ]]; }

@test "a blocked worker delays no other session and no new connection, and no lease moves" {
    export LINERA_CLUSTER LINERA_WORKERS=3 PATH=${LINERA_BIN:-$ROOT/build/test/bin}:$PATH
    three_nodes
    lead_from 1
    [ "$(on 1 "select count(*) from pg_proc where proname = 'linera_crash'")" = 1 ] || skip "this build has no linera_crash()"
    local before blocker
    before=$(terms)
    [[ $before != *null* ]]
    on 1 "select linera_crash('block')" 60s >"$BATS_TEST_TMPDIR/blocked" 2>&1 3>&- &
    blocker=$!
    until_true 30 is_blocked
    for node in 1 1 1 2; do on "$node" 'insert into t select max(k) + 1 from t'; done
    [ ! -s "$BATS_TEST_TMPDIR/blocked" ]
    refute wait "$blocker"
    grep 'the worker was blocked' "$BATS_TEST_TMPDIR/blocked"
    [ "$(on 1 'select max(k) from t')" = 104 ]
    [ "$(terms)" = "$before" ]
}

# Before the exec the workers still run, and wake each other through descriptors. One restart in three met that.
@test "a node whose store stops starts again without a crash of its busy workers" {
    local round load
    echo 'select count(*) from pg_stat_activity' >"$BATS_TEST_TMPDIR/script"
    for round in $(seq 15); do
        # Not start_node: nobody would read the second ready line.
        mkfifo "$BATS_TEST_TMPDIR/ready$round"
        linera-node --store "$BATS_TEST_TMPDIR/store$round" --workers 8 --chaos --restart --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 \
            --user postgres --log-level warn >"$BATS_TEST_TMPDIR/ready$round" 2>"$BATS_TEST_TMPDIR/node.err" 3>&- &
        # shellcheck disable=SC2034 # for stop_node
        NODE_PID=$!
        exec {ready}<"$BATS_TEST_TMPDIR/ready$round"
        read -r -t 60 READY <&"$ready"
        pgbench -n -c 8 -T 60 -f "$BATS_TEST_TMPDIR/script" "postgresql://postgres@$(jq -r .sql <<<"$READY")/postgres" >/dev/null 2>&1 3>&- &
        load=$!
        until [ "$(curl -s "http://$(jq -r .http <<<"$READY")/metrics" | awk '$1 == "linera_sql_sessions" { print $2 }')" = 8 ]; do kill -0 "$load"; done
        linera-chaos inject disk-error 1 --cluster "$(jq -r .http <<<"$READY")" || true # the node may end before it answers
        read -r -t 60 READY <&"$ready"
        wait "$load" || true
        refute grep 'assertion failed\|crashed\|/proc/' "$BATS_TEST_TMPDIR/node.err"
        stop_node
        exec {ready}<&-
    done
}
