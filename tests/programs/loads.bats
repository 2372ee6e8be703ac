#!/usr/bin/env bats
# Bulk loads: COPY and large INSERTs sort their keys, and write SSTables directly.
bats_require_minimum_version 1.5.0
load common

metric() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk -v name="$1" '$1 == name {print $2}'; }

# insert FIRST STEP: 5 MB in scattered order.
insert() { echo "insert into t select $1 + $2 * (i * 7919 % 5000), repeat('x', 1000) from generate_series(1, 5000) i"; }
# Even in a transaction block, those 5 MB are then enough for a span lock.
start_with_early_spans() { LINERA_KNOBS=LOAD_DIRECT_SIZE_MIN=65536 start_node "$BATS_TEST_TMPDIR/store" --workers 2; }
other() { echo "\\! psql -XAt -v VERBOSITY=sqlstate -c \"set lock_timeout = '$1'\" -c \"$2\" 2>&1 | tail -1"; }

@test "loads give the errors and rows of PostgreSQL 15" {
    needs_postgres
    "$ROOT/tests/diff/loads" --rounds "$(short_or_full 8 100)" 3>&-
}

@test "an unordered COPY is written once, names the first duplicate, and outlives a kill -9" {
    local store=$BATS_TEST_TMPDIR/store rows=$BATS_TEST_TMPDIR/rows
    start_node "$store" --workers 2 --sql-memory 256MiB
    q 'create table t (k int primary key, u text unique, n serial, pad text); create index on t (n)'
    awk 'BEGIN { for (i = 1; i <= 20000; i++) printf "%d\tu%d\t%01000d\n", i * 7919 % 20000, i, i }' >"$rows"
    run -1 psql -X -c '\copy t (k, u, pad) from pstdin' < <(cat "$rows" && printf '20000\tu5\t\n0\tv\t\nx\tw\t\n')
    [[ $output == *'Key (u)=(u5) already exists.'*'COPY t, line 20001' ]]
    q 'truncate t restart identity'
    before=$(metric linera_storage_ingests_total)
    psql -Xq -v ON_ERROR_STOP=1 -c "\\copy t (k, u, pad) from $rows"
    [ "$(metric linera_storage_ingests_total)" = $((before + 1)) ]
    [ "$(metric linera_storage_flushes_total)" -le 1 ]
    stop_node KILL
    start_node "$store"
    [ "$(q "select count(*), count(*) filter (where u = 'u' || n and pad::numeric = n and k = n * 7919 % 20000) from t")" = '20000|20000' ]
    [ "$(q "select (select k from t where n = 3), (select k from t where u = 'u3')")" = '3757|3757' ]
}

@test "a load locks its keys, but no existing row, and sees rows that were committed after its snapshot" {
    start_with_early_spans
    q "create table t (k int primary key, pad text); insert into t values (-1, ''), (100001, '')"
    run -0 psql -XqAt -v VERBOSITY=sqlstate <<SQL
begin; $(insert 0 2);
$(other 10ms "insert into t values (10, '')")
$(other 30s "update t set pad = 'a'")
rollback;
begin; $(insert 100000 2);
$(other 30s "insert into t values (100003, ''); update t set pad = 'b' where k = 100001")
rollback;
begin isolation level repeatable read; select count(*) from t;
$(other 30s "insert into t values (500, '')")
$(insert 0 2); rollback;
select count(*) from t;
SQL
    [ "$output" = $'ERROR:  55P03\nUPDATE 2\nUPDATE 1\n3\nINSERT 0 1\nERROR:  23505\n4' ]
    [ "$(metric linera_storage_ingests_total)" = 0 ]
    q "$(insert 200000 1)"
    [ "$(metric linera_storage_ingests_total)" = 1 ]
}

@test "after a load, a transaction still locks single rows of other tables, and scans them in parallel" {
    start_with_early_spans
    q 'create table t (k int primary key, pad text); create table o as select generate_series(1, 1000) k'
    run -0 psql -XqAt <<SQL
begin; update o set k = k where k in (1, 100); $(insert 0 1); update o set k = k where k = 2; delete from o where k in (200, 300);
$(other 30s 'update o set k = k where k in (50, 250)')
rollback;
SQL
    [ "$output" = 'UPDATE 2' ]
    run -0 q "$(insert 0 1); set force_parallel_mode = on; explain analyze select sum(k) from o"
    [[ $output == *'Parallel: partial aggregates'* ]]
}

@test "a function in the WHERE of COPY sees the earlier rows" {
    start_node "$BATS_TEST_TMPDIR/store"
    q "create table t (k int primary key);
       create function is_new(n int) returns bool language plpgsql as 'begin return not exists (select from t where k = n); end'"
    [ "$(printf '1\n2\n1\n' | psql -X -c 'copy t from stdin where is_new(k)')" = 'COPY 2' ]
}

@test "a load of a few MB in a transaction block leaves the keys between its own unlocked" {
    start_node "$BATS_TEST_TMPDIR/store" --workers 2
    q 'create table t (k int primary key, pad text)'
    run -0 psql -XqAt <<SQL
begin;
$(insert 0 2);
$(other 5s "insert into t values (11, '')")
commit;
SQL
    [ "$output" = 'INSERT 0 1' ]
    [ "$(metric linera_storage_ingests_total)" = 0 ]
    psql -Xq -c begin -c 'truncate t' -c "$(insert 0 2)" -c commit # nobody else sees the new storage
    [ "$(metric linera_storage_ingests_total)" = 1 ]
}
