#!/usr/bin/env bats
# Pipelined inserts: one INSERT, sent many times without waiting, through a gateway without leases. tests/diff/pipelines compares the results.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue

setup_file() {
    export LINERA_CLUSTER
    three_nodes
    lead_from 1
}
teardown_file() { linera-cluster stop; }

setup() {
    fresh_schema
    on 1 'create table s (k int primary key, n serial unique, v int references t)'
    connect a 1
    connect b 2
    say b 'set linera.shipping = off'
}
teardown() { end_all; }

# repeated TEXT NUMBER...: one query with the statement for each number, which replaces "#". psql sends "\;" as a semicolon.
# Within a query, batching begins with the third statement of the same shape.
repeated() {
    local text=$1 number out=()
    for number in "${@:2}"; do out+=("${text//#/$number}"); done
    printf '%s\\; ' "${out[@]}"
}
metric() { curl -s "http://$(field_of 2 http)/metrics" | awk "/^$1/ { print \$2 }" | grep .; }
calls() { curl -s "http://$(field_of 2 http)/metrics" | awk "$CALLS" | grep .; }
are_few_since() { [ "$(calls)" -lt $(($1 + 200)) ]; } # with the node's own work
is_waiting() { [ "$(on 1 'select count(*) from pg_locks where not granted')" = 1 ]; }
free() { on 1 'select count(*) from (select from s for update skip locked) s'; }

@test "a thousand inserts of one row cost few calls, in a query and in a pipeline" {
    mapfile -t keys < <(seq 1000)
    on 1 'create table d (k int primary key); insert into d select generate_series(1, 1000)'
    say b 'begin; select count(*) from t' 100
    before=$(calls)
    say b "$(repeated 'insert into s (k, v) values (#, 1 + # % 100)' "${keys[@]}") commit"
    are_few_since "$before"
    for text in 'insert into s values (#) on conflict (k) do update set v = null' \
        'update s set v = null where k = #' 'update s set v = null where k = # and v is null' 'delete from d where k = #'; do
        say b 'begin; select count(*) from t' 100
        say b "$(repeated "$text" "${keys[@]}") commit"
    done
    [ "$(on 1 'select count(*), count(v), max(n), (select count(*) from d) from s')" = '1000|0|1000|0' ]
    before=$(calls)
    # Send everything in one write: only statements that have arrived are batched, and a driver on a busy machine sends slowly.
    PYTHONPATH=$BATS_TEST_DIRNAME/../diff /usr/bin/python3 -B - "$(field_of 2 sql)" <<'EOF'
import sys
from wire import Client
host, port = sys.argv[1].split(":")
client = Client(host, int(port), "defaultdb", settings={"linera.shipping": "off"})
inserts = [line for k in range(1000) for line in (f'B "" i - {100000 + k} -', 'D P ""', 'E "" 0')]
assert client.ask("Q begin", "P i - insert into s (k, v) values ($1, 1) returning n", *inserts, "S", "Q commit").count("C INSERT 0 1") == 1000
EOF
    are_few_since "$before"
    [ "$(on 1 'select count(*), max(n) - min(n) from s where k >= 100000')" = '1000|999' ]
}

@test "with linera.pipelined_inserts = off each insert costs a call" {
    mapfile -t keys < <(seq 300)
    say b 'set linera.pipelined_inserts = off; begin; select count(*) from t' 100
    before=$(calls)
    say b "$(repeated 'insert into s (k, n) values (#, #)' "${keys[@]}") commit; select count(*) from s" 300
    [ "$(calls)" -ge $((before + 300)) ]
}

@test "runs of one query have one time, and skip no values if they name different sequences" {
    on 1 'create table log (k int, at timestamptz default statement_timestamp())'
    say b "begin; insert into t values (-1); $(repeated 'insert into log values (#)' 1 2 3 4) commit; select count(distinct at) from log" 1
    on 1 'create sequence q1; create sequence q2'
    say b "begin; insert into t values (0); $(repeated "insert into s (k) values (200 * # + nextval('q#'))" 1 1 1 2 2 1 2) commit"
    [ "$(on 1 "select nextval('q1'), nextval('q2')")" = '5|4' ]
}

@test "repeated updates take no later lock while they wait for one, and keep none on a row that they do not change" {
    on 1 'insert into s (k, v) select k, k from t'
    say a 'begin; select k from s where k = 5 for update' 5
    send b "begin; select count(*) from t; $(repeated 'update s set v = v where k = #' 1 2 3 4 5 6 7 8) select 0"
    until_true 10 is_waiting
    [ "$(free)" = 95 ]
    say a rollback
    expect b 0
    say b "$(repeated 'update s set v = v where k = # and v % 2 = 0' 11 12 13 14 15 16) select 0" 0
    [ "$(free)" = 89 ]
}

@test "a run that waits for a parent, a child or a unique value holds no row of a later one" {
    on 1 'insert into s (k, v) select k, k from t; insert into t select generate_series(101, 106)'
    waits() { # WHAT THE OTHER HOLDS, THE STATEMENT, WHAT THE OTHER DOES THEN
        say a "begin isolation level read committed; $1" # where no replay hides a deadlock
        send b "begin; select count(*) from t; $(repeated "$2" 105 106 101 102 103 104) select 0"
        until_true 10 is_waiting
        say a "set local lock_timeout = '30s'; $3; rollback"
        expect b 0
        say b rollback
    }
    waits 'delete from t where k = 101' 'insert into s (k, n, v) values (#, #, #)' 'insert into s (k, n) values (103, 0)'
    on 1 'insert into s (k) select generate_series(101, 106)'
    waits 'insert into s (k, n) values (0, -101)' 'update s set n = -# where k = #' 'delete from s where k = 103'
    on 1 'create table c (k int references t on delete cascade); insert into c values (101); delete from s'
    waits 'delete from c' 'delete from t where k = #' 'delete from t where k = 103'
}

@test "a version from a sequence is taken under the lock of its row" {
    on 1 'insert into s (k) select k from t'
    say a 'begin; select k from t where k = 3 for update' 3
    upsert="insert into s values (#, 0, #) on conflict (k) do update set v = excluded.v, n = nextval('s_n_seq')"
    send b "begin isolation level read committed; select count(*) from t; $(repeated "$upsert" 1 2 3 4 5) commit"
    until_true 10 is_waiting
    say a "select nextval('s_n_seq'); commit" 104
    expect b 100
    [ "$(on 1 'select array_agg(n order by k) from s where k <= 5')" = '{101,102,103,105,106}' ]
}

@test "at READ COMMITTED a run sees what was committed before an earlier run got its lock" {
    on 1 'create table m (k int primary key, v int, n int); insert into m values (0, 0, 0), (1, 0, 0)'
    printf '%s\n' 'begin isolation level read committed;' 'update m set n = n where k = 0;' 'update m set v = 1 - v where k = 1;' 'commit;' \
        >"$BATS_TEST_TMPDIR/flip.sql"
    client_of 1 pgbench -n -t 400 -R 200 -f "$BATS_TEST_TMPDIR/flip.sql" >/dev/null 3>&- &
    client_of 2 /usr/bin/python3 -c "import psycopg
with psycopg.connect(options='-c linera.shipping=off') as c:
    c.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
    for _ in range(300):
        c.execute('select from t where k = 1 for share')
        c.cursor().executemany('update m set n = n + 1 where k = %s and v = %s', [(0, 0), (0, 0), (1, 0), (1, 1)])
        c.commit()"
    wait $!
    [ "$(on 1 'select array_agg(n order by k) from m')" = '{600,300}' ]
}

@test "pipelined inserts that are cancelled, or meet a key that another session commits, leave none of their rows" {
    say a 'begin; insert into s (k) values (5)'
    say b 'begin; insert into s (k) values (0); savepoint p'
    send b "$(repeated 'insert into s (k) values (#)' 1 2 3 4 5 6) select 0"
    until_true 10 is_waiting
    on 1 'select pg_cancel_backend(pid) from pg_locks where not granted'
    expect b 57014
    send b "rollback to p; $(repeated 'insert into s (k) values (#)' 1 2 3 4 5 6) select 0"
    until_true 10 is_waiting
    say a commit
    expect b 23505
    say b 'rollback to p; insert into s (k) values (7); commit; select array_agg(k order by k) from s' '{0,5,7}'
}

@test "undoing pipelined inserts reverts what the checks of their rows have set" {
    on 1 "create domain counted as int check (set_config('my.n', (current_setting('my.n')::int + 1)::text, false) <> '')"
    on 1 'create table c (k int primary key, v counted)'
    say a "set my.n = 0; begin; insert into c values (5, 5)"
    say b 'set my.n = 0; begin; insert into s (k) values (0)'
    send b "$(repeated 'insert into c values (#, 0 + #)' 1 2 3 4 5 6) show my.n"
    until_true 10 is_waiting
    say a rollback
    expect b 6
}

@test "a transaction with pipelined inserts is replayed after a conflict, and writes each row once" {
    before=$(metric linera_sql_replays_succeeded)
    say b "begin; update t set k = k where k = 2 and (select count(*) from t) > 0; $(repeated 'insert into s (k, n) values (#, #)' 1 2 3 4) select 0" 0
    say a 'insert into t values (101); select count(*) from s' 0
    say b 'commit; select count(*) from s' 4
    [ "$(metric linera_sql_replays_succeeded)" = $((before + 1)) ]
}

@test "inserts of other sessions between many pipelined inserts cause no conflict" {
    mapfile -t keys < <(seq 2 2 12000)
    say b "begin; insert into s (k, n) values (0, 0); $(repeated 'insert into s (k, n) values (#, #)' "${keys[@]}") select 0" 0
    say a 'insert into s (k, n) select i, i from generate_series(1, 12000, 2) i; select count(*) from s' 6000
    say b 'commit; select count(*) from s' 12001
}
