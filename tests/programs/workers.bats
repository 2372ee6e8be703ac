#!/usr/bin/env bats
# A node with several workers, on real threads. LINERA_WORKERS=N runs other files with workers too.
bats_require_minimum_version 1.5.0
load common
load cluster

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

metric() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk -v name="$1" '$1 == name { print $2 }'; }

@test "a node tells its number of workers, and by default takes no more than its limits allow" {
    default_under() { (ulimit "$@" && exec linera-node --print-config) | grep '^workers'; }
    unset LINERA_WORKERS
    start_node mem: --workers 3 --log-level info
    until_true 60 grep -q 'node started.* workers=3' "$BATS_TEST_TMPDIR/node.err"
    [ "$(linera-admin node show 1 --format json --http "http://127.0.0.1:$HTTP_PORT" | jq .node.workers)" = 3 ]
    [[ $(linera-node --print-config | grep '^workers') == 'workers = '[1-9]* ]]
    [ "$(default_under -n 39)" = 'workers = 1' ]
}

@test "a query that fits its role's memory alone also fits it with many helpers" {
    start_node mem: --workers 8
    q "create table t as select i k, 's' || i s from generate_series(1, 40000) i; analyze t;
        create role app login; grant select on t to app; alter role app set linera.max_memory = '32MB'"
    [ "$(PGUSER=app q "select sum(octet_length(repeat('x', 12000 + k % 2))) from t")" = 480020000 ]
    [ "$(metric linera_sql_parallel_scans_total)" -gt 0 ]
    [[ $(q 'explain (analyze, costs off, timing off) select k from t order by s limit 3') == *'on t (actual rows=40000 '*'first rows of the sort'* ]]
}

@test "the limits of a role hold on all workers: from the next statement on, and under their own size" {
    start_node mem: --workers 2
    q 'create role app login'
    PYTHONPATH=$BATS_TEST_DIRNAME/../diff python3 - "$SQL_PORT" <<'END'
import subprocess, sys, wire

def alter(change):
    subprocess.run(["psql", "-Xqc", "alter role app " + change], check=True)

sessions = [wire.Client("127.0.0.1", int(sys.argv[1]), settings={"user": "app"}) for _ in range(4)]
alter("set linera.max_memory = '32MB'")
holds = "begin; declare c cursor for select repeat('x', 12000000 + i) from generate_series(1, 1) i; move 1 in c"
errors = [r for s in sessions for r in s.query(holds) if r.state is not None]
assert errors and all("is reached: 33554432 bytes" in e.message for e in errors), errors
assert all(s.query("rollback")[-1].state is None for s in sessions)
alter("set linera.max_statement_time = '20ms'")
assert [s.query("select pg_sleep(20)")[-1].state for s in sessions] == ["57014"] * 4
END
}
