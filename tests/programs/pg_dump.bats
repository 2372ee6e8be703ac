#!/usr/bin/env bats
# Stock pg_dump, pg_restore and pg_dumpall: what is dumped is restored the same, here and in PostgreSQL 15.
bats_require_minimum_version 1.5.0
load common
load dumps

setup_file() {
    BATS_TEST_TMPDIR=$BATS_FILE_TMPDIR
    start_node "$BATS_FILE_TMPDIR/samples"
    load_samples
    end_node
}

teardown_file() { stop_node KILL; } # if loading has failed

start_with_samples() {
    cp -r "$BATS_FILE_TMPDIR/samples" "$BATS_TEST_TMPDIR/store"
    start_node "$BATS_TEST_TMPDIR/store"
}

@test "a plain dump restored and dumped again is the same, for every kind of object and the sample" {
    start_with_samples
    cd "$BATS_TEST_TMPDIR"
    for db in every bikes; do restores_from_plain_dumps "$db"; done
    [ "$(grep -c '^COPY' bikes.sql)" -eq 5 ]
}

@test "a custom-format dump goes through pg_restore, whole and in parts" {
    start_with_samples
    cd "$BATS_TEST_TMPDIR"
    for db in every bikes; do restores_from_custom_dump "$db"; done
}

@test "--schema-only and --data-only together are the whole; --table and --schema are parts" {
    start_with_samples
    cd "$BATS_TEST_TMPDIR"
    dump bikes >whole.sql
    dump --schema-only bikes >schema.sql
    dump --data-only --disable-triggers bikes >data.sql
    refute grep -q '^COPY' schema.sql
    refute grep -q '^CREATE' data.sql
    dump --data-only bikes >data.sql
    psql -X -q -c 'create database parts'
    dump --section=pre-data bikes | psql -X -q -v ON_ERROR_STOP=1 -d parts >/dev/null
    psql -X -q -v ON_ERROR_STOP=1 -d parts -f data.sql >/dev/null
    dump --section=post-data bikes | psql -X -q -v ON_ERROR_STOP=1 -d parts >/dev/null
    dump parts >again.sql
    diff whole.sql again.sql
    dump -t shop.orders every >table.sql
    grep -q 'CREATE TABLE shop.orders' table.sql
    refute grep -q 'CREATE TABLE shop.customer' table.sql
    dump -n '"Odd Name"' every >schema.sql
    grep -q 'CREATE TABLE "Odd Name"."Mixed Case"' schema.sql
    refute grep -q 'CREATE TABLE public' schema.sql
}

@test "a directory-format dump with parallel jobs restores with parallel jobs" {
    start_with_samples
    cd "$BATS_TEST_TMPDIR"
    dump bikes >bikes.sql
    pg_dump -Fd -j 1 -f bikes.d bikes
    psql -X -q -c 'create database bikes2'
    pg_restore --exit-on-error -j 2 -d bikes2 bikes.d
    dump bikes2 >again.sql
    diff bikes.sql again.sql
}

@test "pg_dumpall writes all databases and roles, and another node takes them" {
    start_with_samples
    cd "$BATS_TEST_TMPDIR"
    q 'create role reader nologin'
    q "create role writer login connection limit 3"
    pg_dumpall >all.sql
    dump every >every.sql
    grep -q '^CREATE ROLE writer' all.sql
    stop_node
    start_node
    psql -X -q -f all.sql >/dev/null 2>err
    # What is there in every new node is an error, as in PostgreSQL.
    [ "$(grep -c ERROR err)" -eq "$(grep -cE 'role "postgres" already exists|database "(defaultdb|postgres)" already exists' err)" ]
    dump every >again.sql
    diff every.sql again.sql
    [ "$(q "select rolconnlimit from pg_roles where rolname = 'writer'")" = 3 ]
}

@test "PostgreSQL 15 takes a dump and dumps the same; its dump comes back the same" {
    start_postgres
    start_with_samples
    cd "$BATS_TEST_TMPDIR"
    for db in every bikes; do returns_from_postgres "$db"; done
}

everything() { # all roles, and the database "granted" with its own privileges and settings
    pg_dumpall --roles-only | sed -E '/^\\(un)?restrict /d'
    dump --create granted | sed -E "s/ LOCALE(_PROVIDER)? = [^ ;]+//g"
}

restore_everything() { # FILE
    grep -v '^CREATE ROLE postgres;' "$1" | psql -X -q -v ON_ERROR_STOP=1 >/dev/null
}

@test "roles, owners and privileges go to PostgreSQL 15 and come back the same" {
    start_postgres
    start_node
    cd "$BATS_TEST_TMPDIR"
    psql -X -q -v ON_ERROR_STOP=1 -f "$ROOT/tests/programs/sql/every-grant.sql"
    everything >ours.sql
    grep -q '^SET SESSION AUTHORIZATION clerk' ours.sql
    grep -q '^ALTER DEFAULT PRIVILEGES' ours.sql
    grep -q '^GRANT ALL ON FUNCTION pg_catalog.md5(text) TO clerk' ours.sql
    PGHOST=$PG_DIR PGPORT=5432 restore_everything ours.sql
    PGHOST=$PG_DIR PGPORT=5432 everything >theirs.sql
    diff ours.sql theirs.sql
    stop_node
    start_node
    restore_everything theirs.sql
    everything >again.sql
    diff theirs.sql again.sql
}

@test "the types that users define, and their values, survive a dump" {
    start_node "$BATS_TEST_TMPDIR/store"
    psql -X -q -v ON_ERROR_STOP=1 -c 'create database typed' -c '\c typed' -f - <<'SQL'
create type mood as enum ('sad', 'happy');
alter type mood add value 'ok' before 'happy';
create domain positive as int not null default 1 constraint above_zero check (value > 0);
create type visit as (m mood, times positive);
create type span as range (subtype = positive, multirange_type_name = spans);
create table visits of visit (primary key (m));
create table diary (id positive primary key, m mood default 'ok', v visit[], during spans, last visits);
create view glad as select (v[1]).times from diary where m > 'sad';
comment on column visit.times is 'how often';
revoke usage on type mood from public;
insert into diary (v[1], during, last) values ('(ok,2)', '{[1,3)}', '(sad,1)');
SQL
    dump typed >"$BATS_TEST_TMPDIR/first"
    restore_plain again "$BATS_TEST_TMPDIR/first"
    dump again | diff "$BATS_TEST_TMPDIR/first" -
    [ "$(psql -X -At -d again -c "select d, times, col_description('visit'::regclass, 2) from diary d, glad")" = \
        '(1,ok,"{""(ok,2)""}","{[1,3)}","(sad,1)")|2|how often' ]
}

@test "what groups by a primary key depends on it, and is restored after it" {
    start_node
    cd "$BATS_TEST_TMPDIR"
    q "create table c (id int primary key, t text); create table log (t text); create role ann;
       create view g as select id, t from c group by id; grant select on g to ann;
       create view inner_one as select exists (select t from c group by id); create view loose as select id, t from c group by id, t;
       create materialized view m as select id, t from c group by id;
       create policy p on log using (t in (select t from c group by id));
       create rule r as on delete to log do also insert into log select t from c group by id"
    [ "$(q "select classid::regclass, count(*) from pg_depend where refclassid = 'pg_constraint'::regclass and deptype = 'n'
        group by 1 order by 1" | paste -sd ' ')" = 'pg_rewrite|4 pg_policy|1' ]
    q 'create schema closed; create table closed.c (id int primary key, t text); create view closed.g as select t from closed.c group by id'
    [ "$(q "set role ann; select count(*) from pg_depend where refclassid = 'pg_constraint'::regclass and deptype = 'n'")" = 6 ]
    dump >first.sql
    restore_plain again first.sql
    dump again | diff first.sql -
    run -1 q 'alter table c drop constraint c_pkey'
    [ "$(grep -c 'depends on constraint c_pkey' <<<"$output")" = 5 ]
    q 'alter table c drop constraint c_pkey cascade'
    [ "$(q "select viewname from pg_views where schemaname = 'public'")" = loose ]
}

@test "the setting with which a dump of pg_dump 17 begins is taken" {
    start_node
    [ -z "$(q 'SET transaction_timeout = 0' 2>&1)" ]
}

@test "the column option that an older pg_dump writes for PostgreSQL 15.20 is accepted" {
    start_node
    q 'create table t (id int); alter table only t alter column id set (pg_attver=30888880)'
    run -1 q 'alter table t set (pg_attver=1)'
    [[ $output == *'unrecognized parameter "pg_attver"'* ]]
}
