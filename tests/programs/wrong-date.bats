#!/usr/bin/env bats
# A node whose machine starts with a wrong date, and the ways back that the runbook gives.
bats_require_minimum_version 1.5.0
load common
load cluster
load shifted-clock

ANY_PORTS=(--sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0)

setup() { cd "$BATS_TEST_TMPDIR" && mkdir backups; }

# Start a node that must wait for its clock.
start_waiting() {
    linera-node --store store "${ANY_PORTS[@]}" "$@" >ready 2>node.err 3>&- &
    # shellcheck disable=SC2034 # for end_node
    NODE_PID=$!
    until_true 30 grep -qs -e --clock-ahead node.err
}

advised_shift() { grep -oP -e '--clock-ahead \K\w+' node.err; }

@test "a store that has run a year ahead opens with the option from its log, and moves to a new store" {
    start_node store
    q 'create table t (id serial primary key); insert into t default values'
    end_node
    shift_clock "$YEAR"
    shifted start_node store
    q 'insert into t default values'
    end_node
    start_waiting
    end_node
    run -2 linera-node --store store "${ANY_PORTS[@]}" --clock-ahead $((10 * YEAR))s
    start_node store --clock-ahead "$(advised_shift)" --backup-to "$PWD/backups"
    run -5 linera-admin --http "127.0.0.1:$HTTP_PORT" doctor
    [[ $output == *'runs with --clock-ahead'* ]]
    linera-admin --http "127.0.0.1:$HTTP_PORT" backup create "$PWD/backups/rescue"
    end_node
    start_node new --backup-to "$PWD/backups"
    linera-admin --http "127.0.0.1:$HTTP_PORT" restore "$PWD/backups/rescue"
    end_node
    start_node new
    q 'insert into t default values'
    [ "$(q "select count(*), now() < to_timestamp($EPOCHSECONDS + 3600) from t")" = '3|t' ]
}

@test "clients keep their certificates during the rescue, also if the authority had expired at the wrong date" {
    start_node store --certs certs
    end_node
    cp -a certs client
    shift_clock $((20 * YEAR))
    shifted start_node store --certs certs
    end_node
    start_waiting --certs certs
    end_node
    start_node store --certs certs --clock-ahead "$(advised_shift)"
    PGSSLMODE=verify-full PGSSLROOTCERT=client/ca.crt PGSSLCERT=client/client.postgres.crt PGSSLKEY=client/client.postgres.key q 'select 1'
}

@test "--clock-ahead is refused for a healthy store and for a new one" {
    start_node store
    end_node
    for store in store new; do
        run -2 linera-node --store $store "${ANY_PORTS[@]}" --clock-ahead 24h
        [[ $output == *'is not ahead of the clock'* ]]
    done
    start_node store
}

@test "a node that starts with a date in the past serves as soon as the date is corrected" {
    start_node store
    end_node
    shift_clock "-$YEAR"
    shifted start_waiting
    shift_clock 0
    until_true 30 test -s ready
    PGPORT=$(jq -r '.sql | split(":") | last' ready) q 'create table t ()'
}

@test "one node with a wrong date leaves the others intact, and is replaced" {
    three_nodes
    shift_clock "$YEAR"
    linera-cluster kill 3 --dir "$LINERA_CLUSTER"
    shifted exec linera-node --store "$LINERA_CLUSTER/n3" "${ANY_PORTS[@]}" >ready 2>node.err 3>&- &
    # shellcheck disable=SC2034 # for stop_node
    NODE_PID=$!
    until_true 30 grep -qsiE 'clock|ahead' node.err "$LINERA_CLUSTER"/*.log
    stop_node KILL
    linera-cluster add --dir "$LINERA_CLUSTER" 3>&-
    until_true 60 linera-admin --http "$(jq -r .http "$LINERA_CLUSTER/n1/addresses.json")" node decommission 3 --yes
    on 4 'insert into t values (0)'
    [ "$(on 2 'select count(*) from t')" = 101 ]
}
