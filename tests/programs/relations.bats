#!/usr/bin/env bats
# Temporary relations beyond one session, and materialized views in dumps.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common
load cluster

teardown() {
    [ -z "${HOLDER:-}" ] || kill "$HOLDER" 2>/dev/null || true
    end_all
}

# hold SQL: a session that has run the statements, and stays.
hold() {
    mkfifo "$BATS_TEST_TMPDIR/in" "$BATS_TEST_TMPDIR/out"
    psql -X -q -At -v VERBOSITY=sqlstate <"$BATS_TEST_TMPDIR/in" >"$BATS_TEST_TMPDIR/out" 2>&1 3>&- &
    HOLDER=$!
    exec {TO}>"$BATS_TEST_TMPDIR/in" {FROM}<"$BATS_TEST_TMPDIR/out"
    SCHEMA=$(held "$1; select pg_my_temp_schema()::regnamespace")
    [[ $SCHEMA == pg_temp_* ]]
}

held() { # SQL: the first line of that session's answer
    local line
    printf '%s;\n' "$1" >&"$TO"
    read -r -t 30 -u "$FROM" line && echo "$line"
}

code() { psql -X -q -At -v VERBOSITY=sqlstate -c "$1" 2>&1; }
nothing_is_left() { [ "$(q "select from pg_namespace where nspname like 'pg\_temp%' union all select from pg_class where relpersistence = 't'" | wc -l)" = 0 ]; }

@test "temporary relations are closed to other sessions, and end with their own" {
    start_node
    q 'create role other login'
    hold 'create temp table t (id serial primary key); insert into t default values; create temp view v as table t'
    [ "$(code "table $SCHEMA.t")" = 'ERROR:  0A000' ]
    [ "$(code "truncate $SCHEMA.t")" = 'ERROR:  0A000' ]
    [ "$(code "create table $SCHEMA.u ()")" = 'ERROR:  42P16' ]
    [ "$(PGUSER=other code "table $SCHEMA.t")" = 'ERROR:  42501' ]
    [ "$(q "select count(*) from information_schema.tables where table_schema = '$SCHEMA'")" = 0 ]
    [[ $(pg_dump) != *pg_temp* ]]
    q 'revoke temporary on database postgres from public'
    [ "$(PGUSER=other code 'create temp table t ()')" = 'ERROR:  42501' ]
    kill "$HOLDER"
    until_true 30 nothing_is_left
}

@test "a node that has crashed drops the temporary relations of its sessions" {
    start_node "$BATS_TEST_TMPDIR/store"
    hold 'create temp table t as select 1 as a'
    stop_node KILL
    start_node "$BATS_TEST_TMPDIR/store"
    until_true 30 nothing_is_left
}

@test "a session that has lost its temporary schema ends before it can write to a table that was hidden" {
    start_node
    q 'create table t (a int); insert into t values (1)'
    hold 'create temp table t (a int); prepare d as delete from t; execute d'
    q "drop schema $SCHEMA cascade"
    [[ $(held 'execute d') == *57P01 ]]
    [ "$(q 'table t')" = 1 ]
}

@test "materialized views, defaults of views and statistics objects survive a dump" {
    start_node
    q "create table t (a int, b int); insert into t values (1, 2), (1, 3);
       create materialized view sums as select a, sum(b) from t group by a; create unique index on sums (a);
       create view v as table sums; create materialized view above as select sum + 1 as n from v;
       create materialized view empty as table t with no data; comment on materialized view empty is 'none';
       create view w as table t; alter view w alter b set default 7;
       create statistics s (ndistinct) on a, b, (a + b) from t; alter statistics s set statistics 50"
    q 'create database copy'
    pg_dump | psql -X -q -v ON_ERROR_STOP=1 -d copy >/dev/null
    diff <(pg_dump | grep -v 'restrict ') <(pg_dump copy | grep -v 'restrict ')
    [ "$(PGDATABASE=copy q 'table above')" = 6 ]
    [ "$(PGDATABASE=copy code 'table empty')" = 'ERROR:  55000' ]
}

@test "a statistics object corrects the estimates for columns that depend on each other" {
    start_node
    estimate() { q "explain (format json) $1" | jq '.[0].Plan["Plan Rows"]'; }
    q 'create table t as select i % 50 as a, i % 50 as b from generate_series(1, 5000) i; analyze t'
    [ "$(estimate 'select from t where a = 1 and b = 1')" = 2 ]
    q 'create statistics s on a, b from t; analyze t'
    [ "$(estimate 'select from t where a = 1 and b = 1')" = 100 ]
    [ "$(estimate 'select from t group by a, b')" = 50 ]
}

@test "CREATE TABLE AS takes the parameters of the protocol" {
    start_node
    pgbench -n -t 1 -M prepared -D k=41 -f <(echo 'create table t as select :k + 1 as a;') >/dev/null
    [ "$(q 'table t')" = 42 ]
}

@test "a prepared statement says that the type of its parameter was dropped" {
    start_node
    q "create type e as enum ('a'); create table t (v e, n int)"
    hold "create temp table own (); prepare one(e, int) as insert into t values (\$1, \$2); prepare many(e[], t, t[]) as select cardinality(\$1), \$2, \$3"
    [ "$(held "execute many('{a}', null, null)")" = '1||' ]
    q 'drop type e cascade'
    [[ $(held "execute one('a', 1)") == *42704 ]]
    [[ $(held "execute many('{a}', null, null)") == *42704 ]]
}
