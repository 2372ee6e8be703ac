#!/usr/bin/env bats
# What monitoring tools ask a PostgreSQL server.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { export LINERA_CLUSTER; }

position() { on "$1" "select pg_current_wal_lsn() - '0/0'"; }

@test "the position of the log moves with commits at any node, and neither without one nor back" {
    three_nodes
    first=$(position 1)
    on 2 'select count(*) from t'
    on 3 'begin; insert into t values (0); rollback'
    [ "$(position 2) $(position 3) $(position 1)" = "$first $first $first" ]
    on 3 'insert into t values (-1)'
    second=$(position 1)
    [ "$second" -gt "$first" ]
    on 3 'insert into t values (-2)' # only this node knows the commit's position
    linera-cluster kill 3
    [ "$(position 2 2>/dev/null | tail -1)" -gt "$second" ]
    linera-cluster restart 3 3>&-
    until_true 60 on 3 'select count(*) from t'
    [ "$(position 3 | tail -1)" -ge "$second" ]
}

@test "pg_ls_tmpdir() shows what a session has spilled, to monitors only" {
    start_node "$BATS_TEST_TMPDIR/store"
    [ "$(q 'select count(*) from pg_tablespace t, pg_ls_tmpdir(t.oid)')" = 0 ]
    [ "$(psql -X -qAt -c "begin; set work_mem = '64kB'" -c 'declare c cursor for select i from generate_series(1, 50000) i order by -i' \
        -c 'move 1 in c' -c 'select count(*), min(size) > 0 from pg_ls_tmpdir()')" = '1|t' ]
    q 'create role guest login; create role watcher login in role pg_monitor'
    [ "$(PGUSER=watcher q 'select count(*) from pg_ls_waldir()')" = 0 ]
    PGUSER=guest run -1 q 'select * from pg_ls_tmpdir()'
    [[ $output == *'permission denied for function pg_ls_tmpdir'* ]]
}

@test "the views of PostgreSQL's background processes have their one row" {
    start_node
    [ "$(q 'select buffers_clean, archived_count, b.stats_reset is null from pg_stat_bgwriter b, pg_stat_archiver')" = '0|0|f' ]
}

@test "current_query() is the whole message, however long" {
    start_node
    sql="select 1 where false; select current_query() /* $(printf '%02000d' 0) */"
    [ "$(q "$sql")" = "$sql" ]
    [ "$(q 'select current_query() where 1 = 1')" = 'select current_query() where 1 = 1' ]
    sql='create table t (a text); copy t from stdin; select current_query()'
    [ "$(printf '%0500d\n' 0 | q "$sql")" = "$sql" ]
}

@test "a name that is cut gives a notice each time" {
    start_node
    long=$(printf 'n%.0s' $(seq 62))
    run -0 psql -X -At -c "select 1 as ${long}AB" -c "select 2 as ${long}AB" -c "select 3 as \"${long}é\"" -c "select 4 as \"${long}\"\"\""
    [ "$(grep -c "NOTICE:  identifier \"${long}ab\" will be truncated to \"${long}a\"" <<<"$output")" = 2 ]
    [[ $output == *"will be truncated to \"$long\""* ]]
    [ "$(grep -c NOTICE <<<"$output")" = 3 ]
}
