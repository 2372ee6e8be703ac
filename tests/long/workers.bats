#!/usr/bin/env bats
# A worker that keeps its thread for five seconds. linera_crash() is a function of test builds only.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster

terms() { linera-admin range list -F json --http "http://$(cluster_file | jq -r '.nodes[0].http')" | jq -c '[.ranges[] | [.id, .leaseholder, .term]]'; }
is_blocked() { [[ $(on 1 'select count(*) from pg_stat_activity' 2>&1) == *'does not answer'* ]]; }

@test "a blocked worker delays no other session and no new connection, and no lease moves" {
    export LINERA_CLUSTER LINERA_WORKERS=3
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
