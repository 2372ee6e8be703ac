#!/usr/bin/env bats
# A node with several workers, on real threads. LINERA_WORKERS=N runs other files with workers too.
bats_require_minimum_version 1.5.0
load common

@test "workers need a store on disk, and their number has bounds" {
    run -1 linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --workers 2
    [[ $output == *'a store in memory cannot have several workers'* ]]
    run -2 linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --workers 0
    [[ $output == *'--workers must be from 1 to 64'* ]]
}

@test "the sessions of all workers write one database, which one worker reads after a restart" {
    start_node "$BATS_TEST_TMPDIR/store" --workers 4
    q 'create extension pg_stat_statements'
    q 'create table account (k int primary key, v int); insert into account values (1, 0); create table log (k serial primary key, pid int)'
    printf '%s\n' 'begin isolation level read committed;' 'update account set v = v + 1;' 'insert into log (pid) values (pg_backend_pid());' \
        'commit;' >"$BATS_TEST_TMPDIR/script"
    pgbench -n -c 4 -t 25 -f "$BATS_TEST_TMPDIR/script"
    [ "$(q "select sum(calls) from pg_stat_statements where query like 'update account%'")" = 100 ]
    end_node
    start_node "$BATS_TEST_TMPDIR/store" --workers 1
    # Each worker has a fifth of the node's million process ids.
    [ "$(q 'select count(distinct k), count(distinct pid / 200000) > 1, (select v from account) from log')" = '100|t|100' ]
}
