#!/usr/bin/env bats
# SQL of PostgreSQL 16 to 18, which tests/diff cannot compare with PostgreSQL 15.
bats_require_minimum_version 1.5.0
load common
load as-of

@test "subqueries without an alias and the functions of PostgreSQL 16 to 18 answer as PostgreSQL 18 does" {
    start_node
    PGOPTIONS='-c timezone=UTC' psql -X -q -e <"$ROOT/tests/programs/sql/newer.sql" >"$BATS_TEST_TMPDIR/out" 2>&1
    diff -u "$ROOT/tests/programs/sql/newer.out" "$BATS_TEST_TMPDIR/out"
}

@test "setseed() makes every random function repeatable" {
    start_node
    local draws="setseed(0.5), random(1, 1000000), random(0, 1.00000), random_normal(), array_shuffle('{1,2,3,4,5,6}'::int[])"
    [ "$(q "select $draws")" = "$(q "select $draws")" ]
}

@test "a routine or type with the name of a recent function keeps all its meanings" {
    start_node
    q "drop function if exists array_reverse(anyarray); drop function if exists to_bin;
       create view built_in as select array_reverse('{1,2}'::int[]), 'erf'::regproc as f;
       create function array_reverse(anyarray) returns text language sql as 'select ''own''::text';
       create function random(numeric, numeric) returns text return 'own';
       create function erf(float8) returns text return 'own';
       create function date_add(date, interval) returns text return 'own';
       create function reverse(bytea) returns text return 'own';
       create function any_value(int) returns int return -1;
       create aggregate min(bytea) (sfunc = byteacat, stype = bytea);
       create domain gamma as int;
       create view own as select array_reverse('{1}'::int[]), random(1, 2)"
    answers <<'SQL'
select array_reverse('{1}'::int[]), random(1, 2), date_add(current_date, '1 day'), reverse(''::bytea)  => own|own|own|own
select any_value(generate_series(1, 2)) ;; select min(b) from unnest('{a,b}'::bytea[]) b                => -1 -1 \x6162
select gamma(5), pg_catalog.gamma(5), pg_catalog.array_reverse('{1,2}'::int[]), any_value('a'::text)    => 5|24|{2,1}|a
select * from own, built_in                                                                             => own|own|{2,1}|pg_catalog.erf
select pg_get_viewdef('own') ~ 'SELECT array_reverse', pg_get_viewdef('built_in') ~ 'SELECT pg_catalog' => t|t
select 'erf'::regproc, 'erf'::regproc::oid > 16383, 'erf(float8)'::regprocedure::oid > 16383            => erf|t|t
drop view own ;; drop function array_reverse(anyarray), random(numeric, numeric) ;; select random(1, 1) => 1
select 'random'::regproc ;; drop function array_reverse(anyarray)                                       => random 2BP01
SQL
}

@test "AS OF TIMESTAMP is AS OF SYSTEM TIME" {
    start_node
    q 'create database shop'
    export PGDATABASE=shop
    q 'create table t as select 1 as k'
    local time
    time=$(now)
    q 'update t set k = 2'
    answers <<SQL
select k from t as of timestamp '$time' ;; select k from t as of timestamp '-1us' where k > 0         => 1 2
select k from (table t) as of timestamp $time ;; select n from (select), t u (n) as of timestamp $time  => 1 1
select k from t as of timestamp now() - interval '0 s'                                                => 2
begin as of timestamp '$time' ;; table t ;; commit ;; begin ;; set transaction as of timestamp $time ;; table t => 1 1
prepare p as table t as of timestamp \$1 ;; execute p('$time') ;; copy (table t as of timestamp $time) to stdout => 1 1
create database earlier template shop as of timestamp '$time' ;; \\c earlier ;; table t               => 1
select k as of from t of ;; select from t as of timestamp ;; delete from t as of timestamp '$time' where true => 2 42601 0A000
SQL
}
