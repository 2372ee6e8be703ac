#!/usr/bin/env bats
# A node starts with an empty directory, or with a copy of its own, at the address that its cluster knows.
bats_require_minimum_version 1.5.0
load common
load cluster
load named-nodes

three() {
    start a
    join b a
    join c a
    eventually has_three_copies
    sql a 'create table t (s text)'
}
crash() { kill -KILL "$(<"$1.pid")" && { wait "$(<"$1.pid")" || rm "$1.pid"; }; }
has_ended() { has_exited "$(<"$1.pid")" && { wait "$(<"$1.pid")" || rm "$1.pid"; }; }
waits_as_copy() { : >"$1.log" && launch "$1" && eventually grep -q 'the store is a copy' "$1.log"; }
refuses_clients() { [[ $(sql "$1" 'select 1' 2>&1) == *'address of a node of another cluster'* ]]; }

@test "a new cluster at the address of another one's node refuses clients, until it starts at another address" {
    three
    rpc=$(address a rpc)
    stop c
    stop b
    stop a
    mv a volume
    start a --rpc "$rpc"
    sql a 'create table kept ()'
    coproc EARLY { psql -X -qAt "postgresql://postgres@$(address a sql)/defaultdb" 2>&1 3>&-; }
    echo 'select 1;' >&"${EARLY[1]}" && read -r -u "${EARLY[0]}"
    launch b
    eventually refuses_clients a
    [ "$(curl -so /dev/null -w '%{http_code}' "http://$(address a http)/ready")" = 503 ]
    eventually grep -q 'refuses clients' a.log
    session_has_ended() { echo 'select 1;' >&"${EARLY[1]}" && read -r -u "${EARLY[0]}" && [[ $REPLY == *terminating* ]]; }
    eventually session_has_ended
    crash b

    stop a
    start a
    refuses_clients a
    fails other-cluster admin a doctor
    stop a
    start a --rpc 127.0.0.1:0
    sql a 'table kept'
}

@test "a cluster that is not new keeps serving when another one calls it" {
    three
    rpc=$(address a rpc)
    for name in c b a; do stop $name; done
    mv a volume
    start a --rpc "$rpc"
    stop a
    start a
    launch b
    eventually fails other-cluster admin a doctor
    sql a 'create table t ()'
    crash b
}

@test "a stale copy forms no quorum with a node that knows less, however often it starts" {
    three
    crash a
    crash b
    cp -a b copy
    start b
    eventually sql c "insert into t values ('precious')"
    crash b
    crash c
    rm -r b && cp -a copy b
    launch a
    waits_as_copy b
    crash b
    waits_as_copy b
    launch c
    eventually has_ended b
    grep -q 'join with an empty' b.log
    eventually test -s a.ready
    [ "$(sql a 'select distinct s from t')" = precious ]
}

@test "a current copy starts when all nodes have answered, and is an ordinary store from then on" {
    three
    stop c
    stop b
    mv b original && cp -a original b
    waits_as_copy b
    start c
    eventually test -s b.ready
    stop c
    stop b
    start b
    sql b "insert into t values ('new')"
}
