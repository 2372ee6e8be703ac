#!/usr/bin/env bats
# Locks in a cluster, as clients meet them: they hold while leases move, ranges split and nodes fail, or their holder is told.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() { export LINERA_CLUSTER; }

teardown() {
    [ -z "${PAUSED:-}" ] || resume
    end_all
}

admin() { linera-admin "$@" --http "http://$(field_of 2 http)"; }
ranges() { admin range list -F tsv --no-header | cut -f 1; }
lease_to() { for range in $(ranges); do until_true 30 admin range lease "$range" --to "$1"; done; }
pause() { PAUSED=$(field_of "$1" pid) && kill -STOP "$PAUSED"; }
resume() { kill -CONT "$PAUSED" && PAUSED=; }

# free NODE STRENGTH: which of the first five rows can be locked.
free() { on "$1" "select k from t where k <= 5 order by k for $2 skip locked" 60s | paste -sd ' '; }

@test "row locks keep their strengths and savepoints while the lease visits every node" {
    three_nodes
    connect a 2
    say a 'begin; select k from t where k = 1 for update; select k from t where k = 2 for share' 2
    say a 'savepoint s; select k from t where k in (2, 3) order by k for update' 3
    for node in 3 2 1 2; do
        lease_to "$node"
        [ "$(free 1 share)" = '4 5' ]
    done
    say a 'rollback to s'
    lease_to 3
    [ "$(free 1 share)" = '2 3 4 5' ]
    [ "$(free 3 update)" = '3 4 5' ]
    say a 'delete from t where k = 1; commit; select count(*) from t' 99
}

@test "a waiter keeps waiting through a split and a move, and then sees the holder's write" {
    three_nodes
    on 1 'create table c (k int primary key, n int); insert into c values (1, 0)'
    connect a 2
    connect b 3
    say a 'begin; update c set n = n + 1; select k from t where k = 1 for update' 1
    send b 'update c set n = n * 10 returning n'
    admin range split /table
    lease_to 3
    [ "$(free 1 update)" = '2 3 4 5' ]
    say a commit
    expect b 10
}

@test "row locks, LOCK TABLE and a cursor's table outlive a leaseholder that is killed or frozen" {
    three_nodes
    on 1 'create table u (k int); create table big as select generate_series(1, 3000) k'
    for fault in pause kill; do
        lease_to 1
        connect a 2
        connect b 3
        say a 'begin; lock table u; declare c cursor for select k from big; fetch 5 from c' 5
        say b 'begin; select k from t where k = 1 for update' 1
        if [ $fault = pause ]; then pause 1; else linera-cluster kill 1; fi
        [ "$(free 2 update)" = '2 3 4 5' ]
        say b "commit; set lock_timeout = '100ms'"
        say b 'select * from u' 55P03
        say b 'truncate big' 55P03
        say a 'fetch all from c; commit' 3000
        [ $fault = kill ] || resume
    done
}

@test "a frozen gateway loses its locks, and its statements, cursors and commits say so" {
    three_nodes
    for leaseholder in 1 3; do
        on 1 "create table big$leaseholder as select generate_series(1, 3000) k" 60s
        lease_to $leaseholder
        for session in a b c; do connect $session 3; done
        say a 'begin; select k from t where k = 1 for update' 1
        say b 'begin; select k from t where k = 2 for share' 2
        say c "begin isolation level repeatable read; declare c cursor for select k from big$leaseholder; fetch 5 from c" 5
        pause 3
        on 1 "select k from t for update; truncate big$leaseholder" 60s >/dev/null
        resume
        say a commit 40001
        say b 'select 1' 40001
        say c 'fetch all from c' 40001
    done
}

voters() { curl -s "http://$(field_of 2 http)/api/v1/ranges" | jq -r '.ranges[0].replicas[] | select(.type == "voter") | .node'; }
has_three_voters() { [ "$(voters | wc -l)" -ge 3 ]; }

@test "with five nodes the locks of gateways without a replica outlive the leaseholder" {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --nodes 5 -- --user postgres --log-level warn >/dev/null 3>&-
    on 1 'create table t (k int primary key); insert into t select generate_series(1, 5)' 60s
    until_true 60 has_three_voters
    lease_to 1
    for node in 2 3 4 5; do
        connect "s$node" $node
        say "s$node" "begin; select k from t where k = $node for update" $node
    done
    linera-cluster kill 1
    [ "$(free 2 update)" = 1 ]
    for node in 2 3 4 5; do say "s$node" commit; done
}

@test "DO NOTHING and an UPDATE that finds no row keep no lock, at whichever node" {
    three_nodes
    lease_to 1
    for node in 1 2; do
        connect a "$node"
        say a 'begin isolation level read committed; select k from t where k = 1 for share' 1
        say a 'insert into t values (1), (2) on conflict do nothing; update t set k = 0 where k = 500'
        on 3 'begin; select from t where k <= 2 for share; insert into t values (500); rollback'
        [ "$(free 3 update)" = '2 3 4 5' ]
        disconnect_all
    done
}

@test "a commit over several ranges succeeds at once, although its node remembers bounds from before a split" {
    three_nodes
    on 1 'create table u (k int primary key)'
    admin range split u 0
    connect a 2
    for k in 20 40 60; do
        lease_to 1
        say a "begin isolation level read committed; update t set k = k; insert into u values ($k); commit"
        admin range split t "$k"
    done
    say a 'truncate t, u; create table v (k int); insert into v values (1); select count(*) from t' 0
}

@test "the first query of a block takes the snapshot, also if it reads no table" {
    three_nodes
    lease_to 1
    connect a 1
    say a 'begin isolation level repeatable read; select 1' 1
    on 1 'delete from t'
    say a 'select count(*) from t' 100
}

@test "a snapshot neither moves nor fails at a leaseholder that it meets late; it holds with a node down, too" {
    three_nodes
    on 1 'create table u (k int primary key, n int); insert into u values (1, 0)'
    local range n=0
    range=$(admin range split u | cut -f 1)
    lease_to 1
    until_true 30 admin range lease "$range" --to 2
    connect a 1
    connect b 2
    # With a node down, the first rounds wait, and the last ones leave that node out of the poll.
    for mode in 'serializable read only deferrable' 'repeatable read read only' 'repeatable read read only' 'serializable read only' \
        'serializable read only' 'repeatable read'; do
        [ "$n" != 2 ] || kill -KILL "$(field_of 3 pid)"
        [ "$n" != 4 ] || sleep 6
        say a "begin isolation level $mode; select count(*) from t" $((100 - n))
        say b "delete from t where k = $n + 1; update u set n = n + 1"
        say a 'select n from u' "$n"
        say a commit
        n=$((n + 1))
    done
}

@test "an upsert waits for a row without its unique entry, so it does not deadlock with the row's writer" {
    three_nodes
    lease_to 1
    waiters_are() { [ "$(on 1 'select count(*) from pg_locks where not granted')" = "$1" ]; }
    for node in 1 2; do
        for rows in '(9000, 3000, 1)' '(9001, 9001, 1), (9000, 3000, 1), (9002, 3001, 1), (9003, 4900, 1)'; do
            on 1 'drop table if exists u; create table u (id int primary key, k int unique, v int)' 2>/dev/null
            on 1 'insert into u select g, g, 0 from generate_series(1, 5000) g'
            lease_to 1
            for session in a b c; do connect $session $node; done
            say c 'begin; select id from u where id = 4500 for update' 4500
            send a 'begin isolation level read committed; delete from u'
            until_true 30 waiters_are 1
            send b "begin isolation level read committed; insert into u values $rows on conflict (k) do update set v = 2; commit"
            until_true 30 waiters_are 2
            say c commit
            expect a ''
            say a commit
            expect b ''
            [ "$(on 1 'select id, v from u where k = 3000')" = '9000|1' ]
        done
        say a 'begin isolation level read committed; select v from u where id = 9000 for update' 1
        send b 'begin isolation level read committed; insert into u values (1, 3000, 0) on conflict (k) do update set v = u.v * 10 returning v'
        until_true 30 waiters_are 1
        say a 'delete from u where id = 9000; insert into u values (9100, 3000, 7); commit'
        expect b 70
        say b commit
    done
}
