#!/usr/bin/env bats
# SQL through stock psql.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

answers_like_postgres() { # DATABASE
    PGOPTIONS='-c timezone=UTC' psql -X -q -e -d "$1" <"$ROOT/tests/programs/sql/$1.sql" >"$BATS_TEST_TMPDIR/$1.out" 2>&1
    diff -u "$ROOT/tests/programs/sql/$1.out" "$BATS_TEST_TMPDIR/$1.out"
}

@test "a read-only transaction refuses a REINDEX that has an index to build" {
    start_node
    q 'create table t (k int primary key, v int); insert into t values (1, 1)'
    q 'begin read only; reindex table t; commit'
    q 'create index on t (v)'
    run -1 q 'begin read only; reindex table t'
    [[ $output == *'cannot execute REINDEX in a read-only transaction'* ]]
}

@test "a duplicate key is described with the names of fields and types" {
    start_node
    q "create type mood as enum ('ok'); create type pair as (a int, m mood); create table t (p pair);
       create unique index on t (((p).a), ((p).m = 'ok')); insert into t values ((1, 'ok'))"
    run -1 q "insert into t values ((1, 'ok'))"
    [[ $output == *"Key (((p).a), ((p).m = 'ok'::mood))=(1, t) already exists."* ]]
}

@test "the position of an error counts from the start of a query of several statements" {
    start_node
    q "create type e as enum ('a')"
    for statement in 'select nope' 'explain select nope' 'create table t (k int check (nope))'; do
        run -1 q "select 1; alter type e rename value 'a' to 'b'; $statement"
        line=${lines[-2]%%nope*}
        [ "${lines[-1]//[^ ]/}" = "${line//?/ }" ]
    done
}

@test "schema changes answer as PostgreSQL 15 does" {
    start_node
    q 'create database schema'
    answers_like_postgres schema
}

@test "WITH RECURSIVE answers as PostgreSQL 15 does" {
    start_node
    q 'create database recursive'
    answers_like_postgres recursive
}

@test "queries and views mean what they mean to PostgreSQL 15" {
    start_node
    q 'create database queries'
    answers_like_postgres queries
}

@test "definitions of views and indexes read as PostgreSQL 15 prints them, and follow renames" {
    start_node
    q 'create database views'
    answers_like_postgres views
}

@test "what crosses query levels, and what is made of sets, answers as PostgreSQL 15 does" {
    start_node
    q 'create database levels'
    answers_like_postgres levels
}

@test "queries that indexes serve answer as PostgreSQL 15 does" {
    start_node
    q 'create database indexes'
    answers_like_postgres indexes
}

@test "COPY takes, refuses and gives rows as PostgreSQL 15 does" {
    start_node
    q 'create database copy'
    answers_like_postgres copy
}

@test "values and functions answer as PostgreSQL 15 does" {
    start_node
    answers_like_postgres postgres
}

@test "a typo in a column shows the caret and the nearest name" {
    start_node
    q 'create table people (id int primary key, first_name text)'
    run psql -X -c 'select frist_name from people'
    [ "$status" -eq 1 ]
    [[ "$output" == *'column "frist_name" does not exist'* ]]
    [[ "$output" == *'LINE 1: select frist_name from people'* ]]
    [[ "$output" == *'Perhaps you meant to reference the column "people.first_name".'* ]]
}

@test "a unique violation names constraint and key" {
    start_node
    q 'create table t (id int primary key)'
    q 'insert into t values (1)'
    run psql -X -c 'insert into t values (1)'
    [ "$status" -eq 1 ]
    [[ "$output" == *'duplicate key value violates unique constraint "t_pkey"'* ]]
    [[ "$output" == *'Key (id)=(1) already exists.'* ]]
}

@test "an INSERT that fails has taken numbers for the rows up to the one that failed" {
    start_node
    q 'create table t (id serial, v int unique)'
    run q 'insert into t values (default, 1), (default, 1), (default, 3)'
    [ "$status" -ne 0 ]
    [ "$(q "select nextval('t_id_seq')")" = 3 ]
}

@test "a failed statement fails its transaction until ROLLBACK" {
    start_node
    q 'create table t (id int primary key)'
    run psql -X -q -At <<'SQL'
begin;
insert into t values (1);
select 1/0;
select 1;
rollback;
select count(*) from t;
SQL
    [[ "$output" == *'division by zero'* ]]
    [[ "$output" == *'current transaction is aborted'* ]]
    [ "${lines[-1]}" = 0 ]
}

@test "savepoints undo a part of a transaction" {
    start_node
    q 'create table t (id int primary key)'
    psql -X -q -v ON_ERROR_STOP=1 <<'SQL'
begin;
insert into t values (1);
savepoint a;
insert into t values (2);
rollback to a;
insert into t values (3);
commit;
SQL
    [ "$(q 'select id from t order by id' | paste -sd,)" = 1,3 ]
}

@test "COPY goes in and out, in text and in CSV" {
    start_node
    q 'create table t (id int primary key, v text, w text)'
    printf '1\ta\\tb\t\\N\n2\tx\ty\n' | psql -X -q -c 'copy t from stdin'
    [ "$(psql -X -At -c 'copy t to stdout')" = "$(printf '1\ta\\tb\t\\N\n2\tx\ty')" ]
    [ "$(psql -X -At -c 'copy (select v, w from t where id = 2) to stdout with (format csv, header)')" = $'v,w\nx,y' ]
}

@test "texts mean the dates, times, intervals and arrays that they mean to PostgreSQL 15" {
    start_node
    q 'create database values'
    answers_like_postgres values
}

@test "DROP DATABASE ... WITH (FORCE) ends the sessions of the database, whatever they do" {
    start_node
    q 'create database busy'
    mkfifo "$BATS_TEST_TMPDIR/in"
    psql -X -d busy <"$BATS_TEST_TMPDIR/in" >"$BATS_TEST_TMPDIR/out" 2>&1 &
    local client=$!
    exec 9>"$BATS_TEST_TMPDIR/in"
    echo 'begin; create table n (a int);' >&9
    until_true 60 grep -q 'CREATE TABLE' "$BATS_TEST_TMPDIR/out"
    q 'drop database busy with (force)'
    echo 'select 1;' >&9
    exec 9>&-
    wait "$client" || true
    grep 'FATAL:  terminating connection due to administrator command' "$BATS_TEST_TMPDIR/out"
}
