#!/usr/bin/env bats
# A node with several workers, on real threads. LINERA_WORKERS=N runs other files with workers too.
bats_require_minimum_version 1.5.0
load common

@test "a node has a worker for each core that it may use, up to a maximum" {
    workers() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -o 'worker="[0-9]*"' | sort -u | wc -l; }
    unset LINERA_WORKERS
    start_node mem: --workers 3
    [ "$(workers)" = 3 ]
    end_node
    start_node mem:
    cores=$(curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk '/^linera_process_cores/ { print $2 }')
    (($(workers) <= cores && ($(workers) > 1 || cores == 1)))
    end_node
    taskset -cp "$(taskset -cp $BASHPID | sed 's/.*[ ,-]//')" $BASHPID
    start_node mem:
    [ "$(workers)" = 0 ] # the one thread does it all
    run -2 linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --workers 65
    [[ $output == *'--workers is 65, maximum is 64'* ]]
}

@test "a statement takes the memory of a larger one on another worker" {
    start_node mem: --workers 2 --sql-memory 48MB
    PYTHONPATH=$BATS_TEST_DIRNAME/../diff python3 - "$SQL_PORT" <<'END'
import sys, threading, wire

def connect():
    return wire.Client("127.0.0.1", int(sys.argv[1]), "defaultdb")

with connect() as large, connect() as small:
    states = []
    holds = "select num_nulls(repeat(random()::int::text, 30000000), pg_advisory_lock(7), pg_sleep(60))"
    thread = threading.Thread(target=lambda: states.append(large.query(holds)[-1].state))
    thread.start()
    while small.query("select 1 from pg_locks where locktype = 'advisory'")[0].rows == [] and not states:
        pass
    assert not states, states
    parts = ", ".join(["repeat(random()::int::text, 1000000)"] * 20)
    assert small.query(f"select num_nulls({parts})")[-1].state is None
    thread.join()
    assert states == ["53200"], states
END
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
