#!/usr/bin/env bats
# A worker does not call the store's thread for each row or lock. Each such call puts a thread to sleep, so context switches count them.
load common

context_switches() { cat "/proc/$NODE_PID"/task/*/status | awk '/^voluntary/ { sum += $2 } END { print sum }'; }

@test "a transaction inserts, looks up and scans its spilled rows without a call for each" {
    start_node "$BATS_TEST_TMPDIR/store" --workers 2 --sql-memory 32MiB
    q 'create table t (k text primary key, n int)'
    before=$(context_switches)
    [ "$(q "insert into t select md5(i::text), i from generate_series(1, 150000) i;
            select count(*), sum((select n from t where k = md5(o.n::text) offset 0)) from t o")" = '150000|11250075000' ]
    switches=$(($(context_switches) - before))
    echo "$switches context switches"
    ((switches < 50000))
}

@test "a node in memory inserts rows without a call for each" {
    start_node mem: --workers 2
    q 'create table t (a int, b text); create table u (a int primary key, b text unique)'
    before=$(context_switches)
    q 'insert into t select i, md5(i::text) from generate_series(1, 100000) i; insert into u select * from t'
    switches=$(($(context_switches) - before))
    echo "$switches context switches"
    ((switches < 50000))
    [ "$(q 'select count(*), count(distinct b) from u natural join t')" = '100000|100000' ]
}

@test "a session checks its advisory locks without a call for each" {
    start_node mem: --workers 2
    before=$(context_switches)
    { echo 'select count(pg_advisory_lock(i)) from generate_series(1, 5000) i;' && printf 'select pg_sleep(0.1);%.0s\n' {1..10}; } |
        psql -Xq -v ON_ERROR_STOP=1 -o /dev/null
    switches=$(($(context_switches) - before))
    echo "$switches context switches"
    ((switches < 25000))
}

@test "a worker takes uncontended advisory locks itself" {
    start_node mem: --workers 2
    calls() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk '$1 ~ /env_thread_calls_total/ { sum += $2 } END { print sum }'; }
    before=$(calls)
    [ "$(q "select count(pg_advisory_xact_lock(i)) from generate_series(1, 20000) i;
            select count(*) from pg_locks where locktype = 'advisory'")" = $'20000\n20000' ]
    echo "$(($(calls) - before)) calls"
    (($(calls) > before && $(calls) < before + 10000))
}
