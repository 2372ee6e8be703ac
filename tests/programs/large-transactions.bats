#!/usr/bin/env bats
# Transactions that are larger than the memory they may have.
bats_require_minimum_version 1.5.0
load common
load cluster

rows=60000
fill="insert into t select i, 0, repeat('x', i % 200) from generate_series(1, $rows) i"
ingests() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk '/^linera_storage_ingests_total/ {print $2}'; }

@test "a transaction that does not fit in memory commits whole, with savepoints, and outlives a kill -9" {
    local store=$BATS_TEST_TMPDIR/store
    start_node "$store" --sql-memory 16MiB
    q 'create table t (k int primary key, v int, pad text); create index on t (v)'
    q "$fill"
    q "begin; update t set v = k; savepoint a; delete from t; insert into t values (1, 1, ''); rollback to a; update t set v = v + 1; commit"
    run q "insert into t select i, 0, '' from generate_series($rows, 2 * $rows) i"
    [[ "$output" == *'duplicate key value violates unique constraint "t_pkey"'* ]]
    [ "$(ingests)" -ge 2 ]
    stop_node KILL
    start_node "$store" --sql-memory 16MiB
    [ "$(q 'select count(*), sum(v - k), sum(length(pad)) from t')" = "$rows|$rows|$((rows * 199 / 2))" ]
    [ "$(q "select count(*) from t where v between 11 and 20")" = 10 ]
}

@test "a statement may write a key twice in a transaction that does not fit in memory" {
    start_node "$BATS_TEST_TMPDIR/db" --sql-memory 64MiB
    q "create table z (id int primary key, v text); insert into z values (0, 'first')"
    q "begin; with gone as (delete from z returning *) insert into z select id, v || ' again' from gone;
       insert into z select n, repeat('x', 1000) from generate_series(1, 20000) n; commit"
    [ "$(q 'select v from z where id = 0')" = 'first again' ]
}

@test "a DELETE that locks spans removes its rows and no others, and can be undone" {
    start_node "$BATS_TEST_TMPDIR/store" --sql-memory 16MiB
    q "create table t (k int primary key, v int, pad text); $fill"
    q 'begin; delete from t where k % 2 = 0; savepoint a; delete from t; rollback to a; delete from t where k % 3 = 0; commit'
    [ "$(q 'select count(*), count(*) filter (where k % 6 in (1, 5)) from t')" = "$((rows / 3))|$((rows / 3))" ]
}

@test "a large DELETE frees its unique keys, and an insert of one waits for it" {
    start_node "$BATS_TEST_TMPDIR/store"
    q "create table t (k int primary key, v int unique); insert into t select i, i * 7919 % $rows from generate_series(1, $rows) i"
    run psql -X -qAt -c begin -c 'delete from t where k > 100' -c "insert into t values (-1, $((50000 * 7919 % rows)))" \
        -c "\\! psql -X -c 'set lock_timeout = 100' -c 'insert into t values (0, $((55000 * 7919 % rows)))'" -c commit
    [[ $output == *'lock timeout'* ]]
    q "insert into t values (0, $((55000 * 7919 % rows)))"
    [ "$(q 'set enable_seqscan = off; select count(*) from t where v >= 0')" = 102 ]
    linera-admin range check --http "127.0.0.1:$HTTP_PORT"
}

@test "a large DELETE that waits for a row lets its holder change the row's unique key" {
    start_node "$BATS_TEST_TMPDIR/store"
    # The first rows lock their keys at once. Those locks become a span, which must not include the holder's key.
    q "create table t (k int primary key, v int unique);
       insert into t select i, case when i < 5000 then -i else i * 7919 % 60013 end from generate_series(1, $rows) i"
    export PGOPTIONS='-c default_transaction_isolation=read\ committed'
    {
        echo "begin; select from t where k = $((rows - 10)) for update;"
        await_answer "select count(*) from pg_stat_activity where state = 'idle in transaction' and query like '%for update%'" 1
        q 'delete from t' &
        await_answer "select count(*) from pg_locks where not granted" 1
        echo "update t set v = 30000000 where k = $((rows - 10)); commit;"
        wait $!
    } | psql -Xq -v ON_ERROR_STOP=1
    [ "$(q 'select count(*) from t')" = 0 ]
}

@test "row locks are escalated when memory is short, although the writes are small" {
    start_node "$BATS_TEST_TMPDIR/store" --sql-memory 9MiB
    q "create table t (k int primary key, v int, pad text); $fill"
    await_answer "select count(*) from pg_stats where tablename = 't'" 3 # ANALYZE needs memory too
    q 'delete from t where k % 2 = 0'
    [ "$(q 'select count(*) from t')" = $((rows / 2)) ]
}

@test "statements over many rows keep to their memory: foreign keys, DISTINCT and ORDER BY in aggregates" {
    start_node "$BATS_TEST_TMPDIR/store" --sql-memory 32MiB
    q 'create table p (k int primary key); insert into p select generate_series(1, 100);
       create table c (k int primary key, p int references p, c int references c)'
    q "insert into c select i, i % 100 + 1, case when i > $rows - 2000 then i - 1 end from generate_series(1, $rows) i"
    run q "insert into c select $rows + i, case i when 4000 then 777 else 1 end from generate_series(1, 5000) i"
    [[ "$output" == *'Key (p)=(777) is not present in table "p".'* ]]
    run q 'delete from p where k = 5'
    [[ "$output" == *'Key (k)=(5) is still referenced from table "c".'* ]]
    [ "$(q "set work_mem = '64kB'; select count(distinct p), count(distinct k::text || 'x'), sum(k) from c")" = "100|$rows|$((rows * (rows + 1) / 2))" ]
    [ "$(q "set work_mem = '64kB'; select md5(string_agg(k::text, ',' order by k desc)) from c")" = \
        "$(seq "$rows" -1 1 | paste -sd, | tr -d '\n' | md5sum | cut -d' ' -f1)" ]
}

@test "a replica that is made later has what a large transaction has written" {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --nodes 1 --dir "$LINERA_CLUSTER" -- --user postgres --log-level warn --sql-memory 16MiB >/dev/null 3>&-
    on 1 'create table t (k int primary key, v int, pad text)'
    on 1 "$fill" 60s
    linera-cluster add --dir "$LINERA_CLUSTER" >/dev/null 3>&-
    linera-cluster add --dir "$LINERA_CLUSTER" >/dev/null 3>&-
    await_replicas
    linera-cluster kill 1 --dir "$LINERA_CLUSTER" >/dev/null
    serves() { [ "$(on 2 'select count(*), sum(length(pad)) from t')" = "$rows|$((rows * 199 / 2))" ]; }
    until_true 20 serves
}

@test "in a cluster large transactions go through a gateway without the lease, and outlive the leaseholder" {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --nodes 3 --dir "$LINERA_CLUSTER" -- --user postgres --log-level warn --sql-memory 16MiB >/dev/null 3>&-
    await_replicas
    LINERA_HTTP=$(field_of 1 http)
    export LINERA_HTTP
    on 2 "create table t (k int, v int, pad text); $fill; alter table t add primary key (k)" 120s
    linera-admin range split t $((rows / 2)) >/dev/null
    on 2 'begin; update t set v = k; savepoint a; delete from t; rollback to a; delete from t where k % 3 = 0; commit' 120s
    run on 3 "insert into t select i, 0, '' from generate_series(2 * $rows, 1, -3) i union all select 1, 0, ''" 120s
    [[ "$output" == *'Key (k)=(1) already exists.'* ]]
    linera-cluster kill 1 --dir "$LINERA_CLUSTER" >/dev/null
    serves() { [ "$(on 3 'select count(*), sum(v - k), max(k) from t')" = "$((rows / 3 * 2))|0|$((rows - 1))" ]; }
    until_true 20 serves
}

@test "in a cluster a single statement runs again if a stall costs it its locks" {
    local client signal table=t
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --nodes 3 --dir "$LINERA_CLUSTER" -- --user postgres --log-level warn --sql-memory 64MiB >/dev/null 3>&-
    await_replicas
    lead_from 1
    on 1 'create table t (k int primary key, v int, pad text); alter role postgres set linera.retry_timeout = 1'
    has_lock() { [ "$(on 1 "select count(*) > 0 from pg_locks where relation = '$table'::regclass")" = t ]; }
    # The gateway stalls until the leaseholder has given its table lock to another transaction, and the arguments have run.
    stall_gateway() {
        until_true 60 has_lock
        kill -STOP "$(field_of 2 pid)"
        until_true 60 on 1 "begin; lock table $table nowait; commit"
        "$@"
        kill -CONT "$(field_of 2 pid)"
    }
    lines() { seq "$1" "$2" | sed 's/$/\t0\t'"$(printf %0100d 0)/"; }

    signal=$BATS_TEST_TMPDIR/signal
    { lines 1 $rows && until_true 120 test -e "$signal" && lines $((rows + 1)) $((2 * rows)); } | on 2 'copy t from stdin' 300s 3>&- &
    client=$!
    stall_gateway
    touch "$signal"
    wait $client
    [ "$(on 3 'select count(*), sum(k) from t')" = "$((2 * rows))|$((rows * (2 * rows + 1)))" ]

    # The client of a COPY ends during the stall.
    on 1 'create table checked (k int primary key, v int, pad text);
          create function pass() returns trigger language plpgsql as $$ begin return new; end $$;
          create trigger pass before insert on checked for each row execute function pass()'
    mkfifo "$signal.lines"
    psql -X "postgresql://postgres@$(field_of 2 sql)/defaultdb" -c 'copy checked from stdin' <"$signal.lines" 3>&- &
    client=$!
    exec 7>"$signal.lines"
    lines 1 500 >&7
    is_copying() { [ "$(on 1 "select count(*) from pg_stat_activity where query like 'copy checked%'")" = "$1" ]; }
    until_true 60 is_copying 1
    table=checked stall_gateway kill -KILL $client
    exec 7>&-
    until_true 60 is_copying 0
    [ "$(on 3 'select count(*) from checked')" = 0 ]

    # The extended protocol, at READ COMMITTED.
    on 1 'create function slow() returns int language sql as $$ select 0 from pg_sleep(4) $$'
    echo 'insert into t values (0, slow())' >"$BATS_TEST_TMPDIR/script"
    PGOPTIONS='-c default_transaction_isolation=read\ committed' client_of 2 pgbench -n -M prepared -t 1 -f "$BATS_TEST_TMPDIR/script" 3>&- &
    client=$!
    stall_gateway
    wait $client
    [ "$(on 3 'select count(*) from t where k = 0')" = 1 ]
}
