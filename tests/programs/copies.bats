#!/usr/bin/env bats
# Copies of a node's directory: what was acknowledged since is safe from them, however often they are started.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { export LINERA_URL LINERA_CLUSTER LINERA_HTTP; }

teardown() {
    [ -z "${NODE_PID:-}" ] || kill -CONT "$NODE_PID"
    end_all
}

# Nodes that join together get their ids in any order.
id_of() { jq .node "$LINERA_CLUSTER/n$1/addresses.json"; }

# does_not_start DIR TEXT: on ports of its own, and it says why.
does_not_start() {
    run timeout 60 linera-node --store "$1" --sql 127.0.0.1:0 --rpc 127.0.0.1:0 --http 127.0.0.1:0 --log-level error 3>&-
    echo "$output"; [ "$status" -eq 1 ]
    [[ "$output" == *"$2"* ]]
}

# Start the directory $1 with the ports of node $2. It must exit and report why.
is_refused() {
    local -a ports
    mapfile -t ports < <(sed -n '/^--\(sql\|rpc\|http\)$/{p;n;p}' "$LINERA_CLUSTER/n$2.command")
    run timeout 20 linera-node --store "$1" "${ports[@]}" "${@:3}" --log-level error 3>&-
    echo "$output"; [ "$status" -eq 1 ]
    [[ "$output" == *'join with an empty'* ]]
}

@test "a node put back to an old copy of its directory is refused ten times while the others die and return, and no row is lost" {
    three_nodes
    local i
    linera-cluster kill 2
    cp -a "$LINERA_CLUSTER/n2" "$BATS_TEST_TMPDIR/copy"
    linera-cluster restart 2 3>&-
    await_replicas
    has_met() { [ "$(on 1 'select count(*) from t')" = 100 ]; }
    until_true 15 has_met
    linera-cluster pause 1
    until_true 60 on "$(id_of 3)" 'insert into t select generate_series(101, 200) on conflict do nothing'
    linera-cluster kill 2
    linera-cluster kill 3
    linera-cluster resume 1
    for i in 1 3 1 3 1; do
        # A fresh copy does not know that it was refused: the one node that is up must tell.
        rm -r "$LINERA_CLUSTER/n2"
        cp -a "$BATS_TEST_TMPDIR/copy" "$LINERA_CLUSTER/n2"
        is_refused "$LINERA_CLUSTER/n2" 2
        linera-cluster restart $((4 - i)) 3>&-
        linera-cluster kill "$i"
        is_refused "$LINERA_CLUSTER/n2" 2
    done
    linera-cluster restart 1 3>&-
    [ "$(on 1 'select count(*) from t' 60s)" = 200 ]
}

@test "a copy of a running node's directory is refused, and the node goes on" {
    three_nodes
    linera-cluster pause 3
    copy_stopped "$(<"$LINERA_CLUSTER/n3.pid")" "$LINERA_CLUSTER/n3" "$BATS_TEST_TMPDIR/copy"
    linera-cluster resume 3
    run timeout 20 linera-node --store "$BATS_TEST_TMPDIR/copy" --sql 127.0.0.1:0 --rpc 127.0.0.1:0 --http 127.0.0.1:0 --log-level error 3>&-
    [ "$status" -eq 1 ]
    [[ "$output" == *'runs already'* ]]
    [ "$(on 3 'select count(*) from t' 15s)" = 100 ]
}

@test "when an old copy was accepted, doctor says so, and the node with the missing commits keeps them" {
    three_nodes
    local kept
    kept=$LINERA_CLUSTER/n3/kept-$(id_of 2)
    LINERA_HTTP=http://$(field_of 1 http)
    on 1 'create table u (a text)' 60s
    linera-cluster kill 1
    linera-cluster kill 2
    cp -a "$LINERA_CLUSTER/n2" "$BATS_TEST_TMPDIR/copy"
    linera-cluster restart 2 3>&-
    until_true 60 on "$(id_of 3)" "insert into u values ('precious')"
    linera-cluster kill 2
    linera-cluster pause 3
    rm -r "$LINERA_CLUSTER/n2"
    mv "$BATS_TEST_TMPDIR/copy" "$LINERA_CLUSTER/n2"
    echo --trust-copy >>"$LINERA_CLUSTER/n2.command"
    linera-cluster restart 1 3>&- &
    linera-cluster restart 2 3>&-
    wait $!
    linera-cluster resume 3
    until_true 60 test -e "$kept/identity"
    linera-dump store "$kept" --verify
    linera-dump log "$kept" -s operations --values | grep -c "$(printf precious | od -An -tx1 | tr -d ' ')"
    is_reported() { [[ "$(linera-admin doctor)" == *old-copy* ]]; }
    until_true 60 is_reported
}

@test "a copy of a single node does not start while its original is running or frozen, but does afterwards" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create table t (a int); insert into t values (1)'
    kill -STOP "$NODE_PID"
    copy_stopped "$NODE_PID" "$BATS_TEST_TMPDIR/store" "$BATS_TEST_TMPDIR/copy"
    does_not_start "$BATS_TEST_TMPDIR/copy" 'node 1 may still run'
    kill -CONT "$NODE_PID"
    q 'select 1'
    for _ in 1 2; do does_not_start "$BATS_TEST_TMPDIR/copy" 'join with an empty'; done
    end_node
    start_node "$BATS_TEST_TMPDIR/copy"
    [ "$(q 'select a from t')" = 1 ]
}

@test "a store stays locked when its file \"lock\" is deleted" {
    start_node "$BATS_TEST_TMPDIR/store"
    rm "$BATS_TEST_TMPDIR/store/lock"
    run -1 linera-dump store "$BATS_TEST_TMPDIR/store" --rebuild
    does_not_start "$BATS_TEST_TMPDIR/store" 'another process uses it'
    q 'create table t (a int); insert into t values (1)'
    end_node
    start_node "$BATS_TEST_TMPDIR/store"
    [ "$(q 'select a from t')" = 1 ]
}

@test "a start that fails early does not make an old copy look new" {
    three_nodes
    local later taken
    linera-cluster pause 2
    copy_stopped "$(<"$LINERA_CLUSTER/n2.pid")" "$LINERA_CLUSTER/n2" "$BATS_TEST_TMPDIR/copy"
    linera-cluster resume 2
    later=$((EPOCHSECONDS + 3))
    has_written_later() { [ "$EPOCHSECONDS" -ge "$later" ] && on "$(id_of 2)" 'update t set k = k'; }
    until_true 30 has_written_later
    linera-cluster kill 2
    taken=$(sed -n '/^--rpc$/{n;p}' "$LINERA_CLUSTER/n1.command")
    run timeout 60 linera-node --store "$BATS_TEST_TMPDIR/copy" --rpc "$taken" --sql 127.0.0.1:0 --http 127.0.0.1:0 3>&-
    [[ $output == *'in use'* ]]
    is_refused "$BATS_TEST_TMPDIR/copy" 2
}
