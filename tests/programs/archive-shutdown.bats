#!/usr/bin/env bats
# An orderly shutdown archives the last commits, or warns.
bats_require_minimum_version 1.5.0
load common
load cluster
load backup-verbs

restored_rows() {
    new_node
    linera-admin restore "$URL" >&2
    [ "$(PGDATABASE=$1 q 'select count(*) from t')" = "$2" ]
}

start_archiving_cluster() {
    export LINERA_CLUSTER=$PWD/cluster
    eval "$(linera-cluster start --nodes 3 -- --backup-to "$PWD/backups")"
    linera-admin backup archive "$URL" --interval 30min
    linera-sql -c 'create table t as select generate_series(1, 30) a'
}

@test "a lone node archives its last commits to every URL, whatever the interval" {
    new_node store
    linera-admin backup archive "$URL"
    linera-admin backup archive "$URL-rare" --interval 30min
    q 'create table t as select generate_series(1, 30) a'
    end_node
    refute grep 'may lack' node.err
    restored_rows postgres 30
    URL=$URL-rare restored_rows postgres 30
}

@test "nodes that stop together archive the last commits" {
    start_archiving_cluster
    linera-cluster stop
    restored_rows defaultdb 30
}

@test "nodes that stop while the leaseholder is stalled archive the last commits" {
    start_archiving_cluster
    local stalled node
    stalled=$(field_of 1 pid)
    kill -STOP "$stalled"
    kill "$(field_of 2 pid)" "$(field_of 3 pid)"
    sleep 1.5 # the fault
    kill -CONT "$stalled"
    kill "$stalled"
    for node in 1 2 3; do soon has_stopped "$node"; done
    restored_rows defaultdb 30
}

@test "a node that does not run the archive waits for it too" {
    start_archiving_cluster
    owner=$(json '.jobs[] | select(.kind == "archive").node' job list)
    linera-cluster restart $((owner % 3 + 1))
    for node in 1 2 3; do linera-cluster kill "$node"; done
    restored_rows defaultdb 30
}

has_stopped() { linera-cluster status | grep -q "^$1 *down"; }
terminate() {
    kill "$(field_of "$1" pid)"
    soon has_stopped "$1"
}

# Prints each value when its commit is acknowledged.
write_at() {
    local address
    address=$(field_of "$1" sql)
    seq -f 'insert into t values (%g) returning a; select from pg_sleep(0.05);' 31 9000 |
        psql -XAtq -v ON_ERROR_STOP=1 "postgresql://$(id -un)@$address/defaultdb"
}

@test "nodes that stop in turn under load archive every acknowledged commit, and none warns" {
    start_archiving_cluster
    await_replicas
    write_at 3 >acknowledged 3>&- &
    local writer=$!
    soon test -s acknowledged
    for node in 2 1 3; do terminate "$node"; done
    wait "$writer" || true
    refute grep 'may lack' cluster/*.log
    restored_rows defaultdb "$(tail -1 acknowledged)"
}

@test "writes resume when the quorum returns, and the last node warns if a crash then ends it" {
    start_archiving_cluster
    await_replicas
    for node in 2 3; do terminate "$node"; done
    linera-cluster restart 2
    linera-sql -c 'insert into t values (31)'
    linera-cluster kill 2
    terminate 1
    grep 'may lack the last commits' cluster/n1.log
}

@test "a paused or stalled archive is named in a warning, and the node still stops" {
    new_node
    linera-admin backup archive "$URL-paused"
    linera-admin job pause "$(json '.jobs[] | select(.kind == "archive").id' job list)"
    linera-admin backup archive "$URL"
    soon has full kinds
    mv "$URL" away
    end_node
    grep "may lack the last commits.*$URL-paused.*it is paused" node.err
    [ "$(grep -c 'may lack the last commits' node.err)" = 2 ]
}
