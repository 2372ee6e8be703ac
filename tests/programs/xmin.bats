#!/usr/bin/env bats
# Transaction ids, and the versions of rows that xmin and ctid name. ctid.bats has the addresses.
load common
load cluster

own='xmin = pg_current_xact_id()::xid'
# is ANSWER SQL: the rows of all statements, on one line.
is() {
    local got
    got=$(psql -XAtq -v ON_ERROR_STOP=1 -c "$2" | paste -sd ' ')
    [ "$got" = "$1" ] || { echo "$2: got \"$got\", expected \"$1\""; return 1; }
}
waits_for_lock() { [ "$(q "select count(*) from pg_stat_activity where wait_event_type = 'Lock'")" = 1 ]; }

@test "xmin names the writer of a version, and does not depend on its values" {
    start_node
    q 'create table t (k int primary key, v int); create table twin (like t including all); create index on t (v)'
    is '2' "insert into t values (1, 10), (2, 20); select count(*) from t where $own"
    q 'insert into twin table t; create table seen as select k, xmin as version, ctid as place from t'
    is '0' 'select count(*) from t join twin using (k) where t.xmin = twin.xmin'
    q 'alter table t add w int default 5'
    is '2 2' 'select count(*) from t, seen where t.xmin = version and t.k = seen.k; select count(*) from t, seen where t.ctid = place'
    q 'update t set v = v where k = 1'
    for plan in 'enable_seqscan = off' 'enable_indexscan = off' 'enable_nestloop = off' 'enable_hashjoin = off'; do
        is '2 2 2' "set $plan; select t.k from t join seen on t.xmin = version where t.v in (10, 20) and seen.k = 1;
            select t.k from t, seen where t.ctid = place; select k from t where ctid = any (array(select place from seen))"
    done
    is '' 'delete from t where ctid = (select place from seen where k = 1) returning k'
    is 't' 'update t set v = 11 where k = 1; set enable_seqscan = off; select '"$own"' from t where v = 11'
    is '2' "select k from t where xmin = $(q 'select xmin from t where k = 2') and xmin::text::int <> 0"
    is 't f' 'select pg_current_xact_id_if_assigned() is null;
        do $$ begin perform txid_current(); end $$; select pg_current_xact_id_if_assigned() is null'
}

@test "every way to write a row stores its writer" {
    start_node
    q "create table t (k int primary key, v int) partition by list (k); create table t1 partition of t for values in (1); create table rest partition of t default;
       create table child (k int references t on update cascade); create view versions as select k, v, xmin as version from t"
    is 't' "insert into t values (1, 0) returning $own"
    q 'insert into child values (1)'
    is 't' "insert into t values (1, 0) on conflict (k) do update set v = 1 where not t.$own returning $own"
    is 't t t' "update t set k = 2 where not $own returning $own; select $own from t; select $own from child"
    is 't' "update versions set v = 3 where version = (select xmin from t) returning version = pg_current_xact_id()::xid"
    is 't t' "merge into t using (values (2), (3)) s (k) on t.k = s.k when matched and not t.$own then update set v = 4
        when not matched then insert values (s.k); select $own from t"
    is 'f' "delete from t where k = 3 returning $own"
    is 'f' "begin; savepoint s; update t set v = 5; rollback to s; select $own from t; commit"
    is 't' "create table made as select 1; select $own from made"
    is 't' "create materialized view m as select 1; select $own from m"
    seq 10 30000 | is '29991' "copy rest (k) from stdin; select count(*) from t where $own"
    q 'create table seen as select xmin as version from made'
    q 'alter table made alter "?column?" type bigint using 7'
    is '0' 'select count(*) from made, seen where made.xmin = version'
}

@test "a statement that has waited for a row sees its new version" {
    start_node
    q 'create table t (k int primary key, v int); insert into t values (1, 0)'
    local sql answer
    for sql in 'update t set v = 1 where xmin = VERSION returning k' 'delete from t where ctid = PLACE returning k' \
        'select k from t where xmin = VERSION for update' 'select k from t where ctid = PLACE for share' \
        'select k from (select k, xmin from t for update) s where (xmin = VERSION) = (random() < 2)'; do
        sql=${sql/VERSION/\'$(q 'select xmin from t')\'}
        sql=${sql/PLACE/\'$(q 'select ctid from t')\'}
        coproc psql -XAtq 3>&-
        echo "begin; update t set v = v; select 'locked';" >&"${COPROC[1]}"
        read -r -u "${COPROC[0]}" answer
        psql -XAtq -c "begin isolation level read committed; $sql; commit" >"$BATS_TEST_TMPDIR/out" 3>&- &
        until_true 30 waits_for_lock
        printf 'commit;\n\\q\n' >&"${COPROC[1]}"
        wait $! "$COPROC_PID"
        [[ $answer == locked && ! -s $BATS_TEST_TMPDIR/out ]]
    done
}

@test "a replay returns the xmin that the client has seen" {
    start_node
    q 'create table t (k int primary key, v int); insert into t values (1, 0), (2, 0)'
    run psql -XAtq -v ON_ERROR_STOP=1 <<'SQL'
begin;
update t set v = 1 where k = 1 returning xmin as version \gset
\! psql -Xqc 'update t set v = 7 where k = 2'
update t set v = v + 1 where k = 2;
commit;
select v, xmin = :'version' from t order by k;
SQL
    [ "$output" = $'1|t\n8|t' ]
}

@test "column blocks, a restart and a copy of the database keep xmin" {
    start_node "$BATS_TEST_TMPDIR/store" --sql-memory=32MiB
    q 'create database one'
    export PGDATABASE=one
    local digest="select count(*), count(distinct xmin::text), sum(xmin::text::bigint), sum(k) from t where w <> ''" before
    q "create table t (k int primary key, w text); insert into t select i, repeat('w', 200) || i % 3 from generate_series(1, 100000) i"
    q "update t set w = 'new' where k = 500"
    before=$(q "$digest")
    [[ $before == '100000|2|'* ]]
    [ "$(curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk '$1 == "linera_storage_column_rows_total" { print $2 }')" -gt 90000 ]
    is 't' 'select (select xmin from t where k = 77777) = (select xmin from t where k + 0 = 7)'
    stop_node
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create database two template one'
    for PGDATABASE in one two; do is "$before" "$digest"; done
}

@test "rows of an older release report 2, and a ctid without a version finds its row" {
    zstd -dqc "$ROOT/tests/compat/febc419-clean.tar.zst" | tar --warning=no-timestamp -xf - -C "$BATS_TEST_TMPDIR"
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create table aged (k int primary key, v int); insert into aged values (1, 0), (2, 0)'
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    is '2 2' 'select xmin from aged'
    q "create table seen as select ctid as exact, regexp_replace(ctid::text, 'v2', '')::tid as place from aged where k = 1"
    is 'f t 2 2147483647' "update aged set v = 1 where k = 1; select xmin = '2' from aged where k = 1; select xmin = '2' from aged where k = 2;
        select xmin from aged where k = 2; select age(xmin) from aged where k = 2"
    for plan in enable_seqscan enable_nestloop; do
        is '1' "set $plan = off; select k from aged, seen where aged.ctid = place; select k from aged, seen where aged.ctid = exact"
    done
    q 'create table kept (place tid primary key, now tid unique); insert into kept select place, aged.ctid from seen, aged where k = 1'
    for condition in 'place = (select ctid from aged where k = 1)' 'now = (select place from seen)' 'place in (select ctid from aged)' \
        'now = any (array(select place from seen))' 'place >= (select ctid from aged where k = 1)'; do
        is '1' "set enable_seqscan = off; set enable_hashjoin = off; select count(*) from kept where $condition"
    done
}

@test "transaction ids ascend across nodes, and are unique" {
    three_nodes
    on 1 'create table log (n int, id xid8 default pg_current_xact_id())'
    for n in 1 2 3 4 5 6 7 8 9; do on $((n % 3 + 1)) "insert into log values ($n)"; done
    [ "$(on 1 "select string_agg(n::text, '' order by id), bool_and(xmin = id::xid) from log")" = '123456789|t' ]
    local pids=() pid
    for n in 1 2 3; do
        on $n 'do $$ begin for i in 1..200 loop insert into log values (0); commit; end loop; end $$' &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid"; done
    [ "$(on 1 'select count(distinct id) from log')" = 609 ]
}
