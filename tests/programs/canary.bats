#!/usr/bin/env bats
# linera-admin upgrade canary, and examples/rolling-upgrade. tests/trials/canary measures real latencies.
bats_require_minimum_version 1.5.0
load common
load cluster

# judge CANARY PEER [OPTION...]: how two of three mock nodes behave.
judge() { "$BATS_TEST_DIRNAME/canary-nodes" "$1" "$2" healthy linera-admin upgrade canary 1 --duration 1ms "${@:3}"; }

start_cluster() {
    export LINERA_CLUSTER LINERA_HTTP
    stable_leases
    three_nodes
    LINERA_HTTP=http://$(field_of 1 http)
    until_true 60 linera-admin doctor
}

node_has() { linera-admin node show "$1" -F json | jq -e ".node | $2"; }

@test "a healthy canary passes; a slow or failing one is rejected with evidence" {
    run -0 judge healthy healthy --drain
    [[ $output == *'canary passed: no statement is worse; the comparison covers 3000 of 3000 calls' ]]
    run -5 --separate-stderr judge slow healthy -F json
    [ "$(jq -c '[.verdict, .drained, (.statements[0] | .finding, .mean_us, .peers_mean_us)]' <<<"$output")" = '["rejected",false,"slower",9000,1000]' ]
    run -0 judge polling healthy
    run -5 judge distant healthy
    [[ $output == slower*'(waiting for other nodes)'* ]]
    run -5 judge failing healthy -F table
    [[ $output == *failing*ffffffffffffffff*'canary rejected: '* ]]
}

@test "a canary may take the round trips that its peers save by forwarding, at the peers' speed" {
    run -0 judge unforwarded forwarding
    run -5 judge unforwarded healthy
    run -5 judge delayed forwarding
    run -5 judge slow forwarding
}

@test "options choose the thresholds and the peers" {
    run -0 judge slow healthy --margin 10ms
    run -0 judge slow healthy --tolerance 900
    run -5 judge failing failing --peer 3
    run -1 judge healthy healthy --peer 1
    run -1 judge healthy healthy --peer 2 --peer 9
    [[ $output == *'there is no node 9' ]]
}

@test "a canary that restarts or dies is rejected; a peer that does makes the verdict inconclusive" {
    run -5 judge restarting healthy
    [[ $output == *'node 1 restarted' ]]
    run -5 judge dying healthy --drain
    [[ $output == *'could not drain the canary'*'canary rejected: node 1 stopped responding' ]]
    run -7 judge healthy restarting
    run -7 judge dying dying
}

@test "rolling-upgrade continues only if the canary passes; --drain drains only a rejected canary" {
    start_cluster
    CANARY_OPTIONS='--duration 1ms' run -7 "$ROOT/examples/rolling-upgrade" 2 echo upgrade HOST
    [[ $output == *'too little traffic'* && $(grep -c '^upgrade 127.0.0.1$' <<<"$output") = 1 ]]
    until_true 30 node_has 2 '.state == "active"'

    # With --help the comparison exits with 0, like one that passes.
    CANARY_OPTIONS=--help run -0 "$ROOT/examples/rolling-upgrade" 2 echo upgrade HOST
    [[ $output == *finalized && $(grep -o '^== node .' <<<"$output" | tr -dc 0-9) = 213 ]]

    linera-cluster kill 2
    until_true 60 node_has 2 '.live | not'
    run -5 linera-admin upgrade canary 2 --drain
    [[ $output == *'canary rejected and drained: node 2 is down' ]]
    until_true 30 node_has 2 '.state == "draining"'
    run -1 "$ROOT/examples/rolling-upgrade" 1 echo upgrade HOST
    [[ $output == *'no node may be drained'* ]]
}

@test "a node counts the remote calls of the statements that it does not forward" {
    start_cluster
    local k calls=()
    for k in 1 2 3; do
        psql -Xq "postgresql://postgres@$(field_of $k sql)/postgres" -c 'set linera.shipping = off' -c 'create table if not exists t (n int)' \
            -c begin -c 'insert into t values (1)' -c commit
        calls+=("$(curl -sf "http://$(field_of $k http)/api/v1/statements" | jq '.statements[] | select(.statement == "commit").remote_calls')")
    done
    [ $((calls[0] + calls[1] + calls[2])) -ge 2 ]
}
