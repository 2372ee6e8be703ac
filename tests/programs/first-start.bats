#!/usr/bin/env bats
# The options that shape a new cluster: --default-isolation, --peers and --node-id.
bats_require_minimum_version 1.5.0
load common

isolation() { q 'show transaction_isolation'; }

@test "--default-isolation stores what ALTER ROLE ALL SET stores, and only at the first start" {
    local store=$BATS_TEST_TMPDIR/store stored
    start_node "$store" --user ann --default-isolation read-committed
    [ "$(isolation)" = 'read committed' ]
    stored=$(q 'table pg_db_role_setting')
    q 'alter role all reset all'
    [ -z "$(q 'table pg_db_role_setting')" ]
    q "alter role all set default_transaction_isolation = 'read committed'"
    [ "$(q 'table pg_db_role_setting')" = "$stored" ]
    q 'alter role all reset default_transaction_isolation'
    stop_node
    start_node "$store" --default-isolation read-committed
    [ "$(isolation)" = serializable ]
}

@test "a later start reports each option of a first start that differs from the cluster" {
    local store=$BATS_TEST_TMPDIR/store
    ignored() { grep -oE -e '--[a-z-]+ is ignored' "$BATS_TEST_TMPDIR/node.err" | cut -d ' ' -f 1 | sort | xargs; }
    for _ in first later; do
        start_node "$store" --default-isolation read-committed --default-dialect 15 --password-file <(echo right) --node-id 1
        [ -z "$(ignored)" ]
        stop_node
    done
    start_node "$store" --default-isolation serializable --password-file <(echo other)
    [ "$(ignored)" = '--default-isolation --password-file' ]
    [ "$(PGPASSWORD=right isolation)" = 'read committed' ]
    stop_node
    start_node "$store" --default-dialect 17
    [ "$(ignored)" = --default-dialect ]
}

@test "--default-isolation takes SQL's spelling, and rejects other words" {
    start_node mem: --default-isolation 'REPEATABLE READ'
    [ "$(isolation)" = 'repeatable read' ]
    run -2 linera-node --print-config --default-isolation snapshot
    [[ $output == *'must be one of serializable|repeatable-read|read-committed, not "snapshot"'* ]]
    run -2 linera-cluster start --dir "$BATS_TEST_TMPDIR/cluster" --default-isolation snapshot
    [ ! -e "$BATS_TEST_TMPDIR/cluster" ]
}

@test "linera-cluster sets the default isolation level, and a joining node does not change it" {
    local show=(-- -c 'show transaction_isolation')
    export LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --nodes 1 --default-isolation=read-committed 3>&-
    linera-cluster add -- --default-isolation repeatable-read 3>&-
    [ "$(linera-cluster sql 2 "${show[@]}")" = 'read committed' ]
    run -0 linera-cluster start --default-isolation serializable
    [[ $output == *'ignored for an existing cluster'* ]]
    [ "$(linera-cluster sql 1 "${show[@]}")" = 'read committed' ]
}

# three_peers own|others: start three nodes in reverse order, each with a list of all nodes or of the other two.
three_peers() {
    local k i peers ports
    cd "$BATS_TEST_TMPDIR" || return
    read -ra ports < <(free_ports)
    for k in 3 2 1; do
        peers=
        for i in 1 2 3; do [[ $1 == others && $i == "$k" ]] || peers+=,127.0.0.1:${ports[i]}; done
        linera-node --store "n$k" --node-id="$k" --peers="${peers#,}" --rpc "127.0.0.1:${ports[k]}" --sql 127.0.0.1:0 --http 127.0.0.1:0 \
            --workers 1 --default-isolation read-committed >"$k.ready" 2>"$k.log" 3>&- &
        STARTED_NODES+=($!)
    done
    for k in 1 2 3; do
        until_true 60 grep -q ready "$k.ready"
        [ "$(jq .node "$k.ready")" = "$k" ]
        [ "$(linera-sql "postgresql://$(jq -r .sql "$k.ready")" -c 'show transaction_isolation')" = 'read committed' ]
    done
    [ "$(linera-admin --http "$(jq -r .http 1.ready)" range list -F json | jq '[.ranges[].nodes | length] | min')" = 3 ]
}

@test "three nodes with the same --peers form a cluster, with the IDs of --node-id" { three_peers own; }

@test "--peers may list only the other nodes" { three_peers others; }

@test "--peers and --node-id reject what cannot form a cluster" {
    local own=(--store "$BATS_TEST_TMPDIR/store" --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0)
    run -2 linera-node "${own[@]}" --peers=127.0.0.1:1 --expect 3
    [[ $output == *'--peers cannot be used with --join or --expect'* ]]
    run -2 linera-node "${own[@]}" --peers=127.0.0.1:x
    [[ $output == *'--peers: "127.0.0.1:x"'* ]]
    run -2 linera-node "${own[@]}" --peers=127.0.0.1:1,127.0.0.1:2 --node-id=4
    [[ $output == *'--peers lists only 2 nodes'* ]]
    run -2 linera-node "${own[@]}" --node-id=2
    [[ $output == *'requires --peers or --join'* ]]
    [ ! -e "$BATS_TEST_TMPDIR/store" ]
}
