#!/usr/bin/env bats
# Transactions, reports and changes of the schema at once on eight workers, for MIXED_SECONDS (default 60). It is meant for
# ThreadSanitizer, whose reports fail it:
#
#     make SAN=thread && LINERA_BIN=build/san-thread/bin MIXED_SECONDS=600 bats tests/long/mixed-load.bats
bats_require_minimum_version 1.5.0
load ../programs/common

# Of a table of its own, and of two that the others read.
change_schema() {
    while [ ! -e "$BATS_TEST_TMPDIR/done" ]; do
        psql -Xq -v ON_ERROR_STOP=1 >/dev/null <<'SQL' || return
create table scratch (k serial primary key, v text);
insert into scratch (v) select md5(i::text) from generate_series(1, 600) i;
create index on scratch (v);
alter table scratch alter v type varchar(40), add w int default 1;
update scratch set w = 2 where k % 3 = 0;
delete from scratch where k < 300;
select count(*), sum(w) from scratch;
analyze scratch;
select count(*) from pg_locks, pg_stat_activity;
truncate scratch;
drop table scratch;
create index extra on tpcc_item (i_name);
drop index extra;
\connect reports
alter table nation add extra int;
alter table nation drop extra;
SQL
        curl -fsS "http://127.0.0.1:$HTTP_PORT/metrics" >/dev/null || return
        echo >>"$BATS_TEST_TMPDIR/rounds"
    done
}

# bench WORKLOAD ARGUMENT...: in the background. It checks its data at the end.
bench() {
    linera-bench run "$@" --duration "${MIXED_SECONDS:-60}s" >"$BATS_TEST_TMPDIR/$1.out" 2>&1 3>&- &
    CLIENTS+=($!)
}

@test "TPC-C, TPC-H, point reads and DDL run together on eight workers, and no sanitizer objects" {
    local pid changer failed=0

    export LINERA_WORKERS=8
    start_node "$BATS_TEST_TMPDIR/store" --cache 2MiB
    linera-bench init tpcc --warehouses 2 --scale 0.01
    q 'create database reports'
    PGDATABASE=reports linera-bench init tpch --scale 0.002
    linera-bench init kv --keys 2000
    change_schema 3>&- &
    changer=$!
    bench tpcc --clients 6
    bench kv --clients 3
    PGDATABASE=reports bench tpch --clients 2
    for pid in "${CLIENTS[@]}"; do wait "$pid" || failed=1; done
    touch "$BATS_TEST_TMPDIR/done"
    wait "$changer" || failed=1
    cat "$BATS_TEST_TMPDIR"/*.out
    end_node
    refute grep -A 60 Sanitizer "$BATS_TEST_TMPDIR/node.err"
    [ "$failed" = 0 ]
    [ -s "$BATS_TEST_TMPDIR/rounds" ]
}
