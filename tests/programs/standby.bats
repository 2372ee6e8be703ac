#!/usr/bin/env bats
# A subscription with follow_schema, by its SQL statements. migrate-standby.bats has the commands of linera-admin.
bats_require_minimum_version 1.5.0
load common
load replication

# BLUE and GREEN are two clusters. PRIMARY and STANDBY are their databases "shop".
setup() {
    start_node "$BATS_TEST_TMPDIR/blue" --subscribe-from 127.0.0.1
    BLUE="host=127.0.0.1 port=$SQL_PORT user=postgres"
    replicating_node
    GREEN=$LINERA PRIMARY="$BLUE dbname=shop" STANDBY="$LINERA dbname=shop"
    at "$BLUE" 'create database shop'
    at "$GREEN" 'create table other (k serial)' 'create database shop'
    at "$PRIMARY" "create table t (k serial primary key, v text); insert into t (v) values ('a'), ('b')"
}

# follow STANDBY PRIMARY [NAME [OPTION]]
follow() {
    at "$1" "alter database $(at "$1" 'select current_database()') standby true" \
        "create subscription ${3:-s} connection '$2' publication ignored with (follow_schema${4:+, $4})"
}
# drained STANDBY PRIMARY
drained() {
    local own='linera_catalog.subscriptions where database_name = current_database()'
    until_true 60 answers "$1" "select applied_lsn >= '$(at "$2" 'select pg_current_wal_lsn()')' and tables_copied = tables from $own" t && return
    at "$1" "select * from $own"
    false
}
agree() { drained "$STANDBY" "$PRIMARY" && diff <(at "$PRIMARY" "$1") <(at "$STANDBY" "$1"); }
pauses() { until_true 60 answers "$GREEN" "select count(*) from linera_catalog.subscriptions where state = 'paused' and error ~ '$1'" 1; }

@test "a standby follows random schema changes and writes, with kills on both sides" {
    "$BATS_TEST_DIRNAME/../diff/standbys" --rounds "$(short_or_full 4 30)" --steps "$(short_or_full 60 80)"
}

@test "computed values are the primary's, and nothing fires again" {
    follow "$STANDBY" "$PRIMARY"
    at "$PRIMARY" 'alter table t add r float8 default random(), add at timestamptz default clock_timestamp()' \
        "create table log (at timestamptz default clock_timestamp());
        create function note() returns trigger language plpgsql as 'begin insert into log default values; return new; end';
        create trigger note before insert on t for each row execute function note(); alter table t enable always trigger note" \
        "insert into t (v) values ('c')" 'alter table t alter v type text using gen_random_uuid()' 'create materialized view m as select random()' \
        "select from lo_from_bytea(7, 'abc')"
    agree 'table t; table log; table m; select lo_get(7)'
}

@test "a sequence has its position as soon as it exists at the standby" {
    at "$PRIMARY" 'insert into t (v) select g from generate_series(1, 20000) g'
    follow "$STANDBY" "$PRIMARY"
    until_true 60 answers "$STANDBY" "select count(*) from pg_sequences" 1
    answers "$STANDBY" 'select last_value >= 20002 from t_k_seq' t
}

@test "a sequence that is used and dropped within one batch keeps its position for UNDROP" {
    follow "$STANDBY" "$PRIMARY"
    drained "$STANDBY" "$PRIMARY"
    at "$STANDBY" 'alter subscription s disable'
    at "$PRIMARY" 'insert into t (v) select g from generate_series(1, 100) g' 'drop table t'
    at "$STANDBY" 'alter subscription s enable'
    drained "$STANDBY" "$PRIMARY"
    answers "$STANDBY" "select to_regclass('t')" ''
    at "$STANDBY" 'alter subscription s disable; alter database shop standby false' 'undrop table t' 'insert into t default values'
}

@test "a standby refuses every change of what it follows, and allows its upkeep" {
    at "$PRIMARY" 'create materialized view m as select 1 as k; create unique index on m (k); select from lo_create(7); create role app;
        create view v as table t; create rule r as on update to v do instead delete from t'
    follow "$STANDBY" "$PRIMARY"
    drained "$STANDBY" "$PRIMARY"
    for sql in 'insert into t values (9)' 'lock t; delete from t' 'set session_replication_role = replica; update t set v = 1' 'truncate t' \
        'update v set k = 1' 'copy t from stdin' "select nextval('t_k_seq')" 'create index on t (v)' 'create index concurrently on t (v)' 'create table u ()' \
        'drop schema public cascade' 'grant all on t to app' 'refresh materialized view concurrently m' 'select lo_unlink(7)' 'select lo_create(8)' \
        'create schema linera_migrate; alter table t set schema linera_migrate' "create function f() returns int return 1" \
        'alter role app login' 'create role other' 'alter database shop set work_mem = 99' 'revoke connect on database shop from public' \
        'alter default privileges grant all on tables to app' 'grant set on parameter log_statement to app'; do
        refuses 'because it is a standby' at "$STANDBY" "$sql" </dev/null
    done
    at "$STANDBY" 'create temporary table x as table t; delete from x' 'analyze' 'reindex table t' 'reindex table concurrently m' \
        'explain delete from t' 'table pg_rules' \
        'create schema linera_migrate; create table linera_migrate.own as table t'
    at "$PRIMARY" "create index on t (v); insert into t (v) values ('c')" 'refresh materialized view m'
    agree "select k from t where v = 'c'"
    at "$STANDBY" 'alter subscription s disable' 'alter subscription s enable'
    at "$PRIMARY" 'delete from t where k = 1'
    agree 'table t'
    at "$GREEN" 'alter database shop owner to app'
    refuses 'must be superuser' at "$STANDBY" 'set role app; alter database shop standby false'
}

@test "PURGE at a standby erases a dropped column, and the rows of a keyless table still follow" {
    at "$PRIMARY" "create table bag (n int, secret text); insert into bag values (1, 'x'), (2, 'y')"
    follow "$STANDBY" "$PRIMARY"
    at "$PRIMARY" 'alter table bag drop secret'
    drained "$STANDBY" "$PRIMARY"
    refuses 'because it is a standby' at "$STANDBY" 'alter table bag drop n purge'
    at "$STANDBY" 'alter table bag purge'
    at "$PRIMARY" 'update bag set n = 3 where n = 2'
    agree 'table bag'
}

@test "a transaction that has changed the schema before the fence cannot commit behind it" {
    run at "$PRIMARY" 'begin' 'create table late ()' "\\! psql -Xq -d '$BLUE' -c 'alter database shop standby true'" 'commit'
    [[ $status != 0 && $output == *'because it is a standby'* ]]
}

@test "the roles can be swapped without a copy" {
    at "$PRIMARY" "create type mood as enum ('ok'); create table bag (m mood[], gone int); alter table bag drop gone; insert into bag values ('{ok}')"
    follow "$STANDBY" "$PRIMARY"
    at "$PRIMARY" 'create role app; grant select on bag to app' 'alter database shop standby true'
    drained "$STANDBY" "$PRIMARY"
    follow "$PRIMARY" "$STANDBY" back 'copy_data = false'
    at "$STANDBY" 'alter subscription s disable; alter database shop standby false' \
        "alter type mood add value 'sad'" "update bag set m = '{sad}'; insert into t (v) values ('c'); alter role app rename to shop"
    drained "$PRIMARY" "$STANDBY"
    answers "$PRIMARY" "select m, has_table_privilege('shop', 'bag', 'select'), (select count(*) from t) from bag" '{sad}|t|3'
}

@test "a role that exists on both sides follows only in what changes, and a stranger of the same name stops the stream" {
    at "$BLUE" "create role app login password 'blue'"
    at "$GREEN" "create role app login createdb" 'create role clerk login'
    follow "$STANDBY" "$PRIMARY"
    at "$PRIMARY" 'alter role app connection limit 3' 'create role clerk; grant all on t to clerk'
    pauses 'role "clerk" exists here'
    answers "$STANDBY" "select rolcreatedb, rolconnlimit, has_table_privilege('clerk', 't', 'select') from pg_roles where rolname = 'app'" 't|3|f'
    at "$GREEN" 'drop role clerk'
    at "$STANDBY" 'alter subscription s enable'
    agree "select rolcanlogin, has_table_privilege('clerk', 't', 'select') from pg_roles where rolname = 'clerk'"
}

@test "a dropped role loses its login at once, although the standby of another database is behind" {
    at "$BLUE" 'create database slow' 'create role app login'
    at "$BLUE dbname=slow" 'create table u (); grant all on u to app'
    at "$GREEN" 'create database slow'
    follow "$STANDBY" "$PRIMARY"
    follow "$GREEN dbname=slow" "$BLUE dbname=slow" slow
    drained "$GREEN dbname=slow" "$BLUE dbname=slow"
    at "$GREEN dbname=slow" 'alter subscription slow disable'
    at "$BLUE dbname=slow" 'alter role app createdb' 'drop owned by app; drop role app' 'create role app'
    drained "$STANDBY" "$PRIMARY"
    answers "$GREEN" "select count(*) from pg_roles where rolcanlogin and not rolsuper" 0
    at "$GREEN dbname=slow" 'alter subscription slow enable'
    drained "$GREEN dbname=slow" "$BLUE dbname=slow"
    agree 'select rolname, rolcanlogin, rolcreatedb from pg_roles order by 1'
}

@test "a dropped role stays if a database needs it that is no standby" {
    at "$BLUE" 'create user app'
    follow "$STANDBY" "$PRIMARY"
    drained "$STANDBY" "$PRIMARY"
    at "$GREEN" 'alter table other owner to app'
    at "$BLUE" 'drop user app'
    drained "$STANDBY" "$PRIMARY"
    answers "$GREEN user=app" 'select count(*) from other' 0
}

@test "privileges on parameters follow, and settings for all roles do in the standby's database" {
    at "$BLUE" 'create user app; create user web' "alter role all set timezone = 'Europe/Berlin'; alter role all set work_mem = '7MB'"
    follow "$STANDBY" "$PRIMARY"
    drained "$STANDBY" "$PRIMARY"
    at "$BLUE" 'grant set on parameter session_replication_role to app, web' 'grant set on parameter log_statement to public' \
        'revoke set on parameter session_replication_role from app' "alter role all set timezone = 'Asia/Tokyo'" \
        "alter database shop set work_mem = '8MB'" "alter role all set work_mem = '9MB'" "alter role all set lock_timeout = '1h'"
    state="select parname, paracl from pg_parameter_acl order by 1; show timezone; show work_mem; show lock_timeout"
    agree "$state"
    answers "$GREEN" 'show lock_timeout' 0
    at "$BLUE" 'alter database shop reset all' 'alter role all reset timezone' 'revoke all on parameter log_statement from public' \
        'drop owned by web; drop user web'
    agree "$state"
}

@test "the standby of a tenant's database leaves the roles of other tenants alone" {
    at "$BLUE" "create user shop; alter user shop set linera.tenant = shop; alter database shop owner to shop;
        create user moved; create user zed password 'secret'; alter user zed set linera.tenant = zed"
    follow "$STANDBY" "$PRIMARY"
    drained "$STANDBY" "$PRIMARY"
    at "$GREEN" 'alter user moved set linera.tenant = moved'
    at "$BLUE" 'alter user moved set linera.tenant = moved' 'drop user moved' "create user reports password 'secret'" \
        'alter user reports set linera.tenant = zed' 'create user clerk' 'alter user clerk set linera.tenant = shop' \
        'create user leaver; alter user leaver set linera.tenant = shop' 'alter user leaver set linera.tenant = zed'
    at "$PRIMARY" 'grant select on t to zed'
    drained "$STANDBY" "$PRIMARY"
    answers "$GREEN" "select string_agg(concat(rolname, ':', rolcanlogin, rolpassword), ' ' order by rolname)
        from pg_authid where rolname !~ '^(pg_|postgres)'" 'clerk:t moved:t shop:t zed:f'
}

@test "a change of a role does not return from a cluster that follows in the other direction" {
    at "$BLUE" 'create database back'
    at "$GREEN" 'create database back'
    follow "$STANDBY" "$PRIMARY"
    follow "$BLUE dbname=back" "$GREEN dbname=back" back
    drained "$BLUE dbname=back" "$GREEN dbname=back"
    at "$BLUE dbname=back" 'alter subscription back disable'
    at "$BLUE" 'create role app' 'alter role app login'
    drained "$STANDBY" "$PRIMARY"
    at "$STANDBY" 'alter subscription s disable'
    at "$BLUE" 'alter role app createdb' 'drop role app'
    at "$BLUE dbname=back" 'alter subscription back enable'
    drained "$BLUE dbname=back" "$GREEN dbname=back"
    answers "$BLUE" "select count(*) from pg_roles where rolname = 'app'" 0
}

@test "only a superuser of the primary gets its catalog" {
    at "$BLUE" 'create role reader login replication'
    follow "$STANDBY" "$PRIMARY user=reader"
    until_true 60 answers "$GREEN" "select error ~ 'of a superuser' from linera_catalog.subscriptions" t
    refuses 'of a superuser' psql -X -d "$PRIMARY user=reader replication=database" -c 'LINERA_SEND_TABLE 0/1 4000'
}

@test "a standby that was changed behind the stream pauses, and REFRESH copies its rows again" {
    follow "$STANDBY" "$PRIMARY"
    drained "$STANDBY" "$PRIMARY"
    at "$STANDBY" 'alter subscription s disable; alter database shop standby false' 'delete from t; create view v as select' \
        'alter database shop standby true; alter subscription s enable'
    pauses 'only the standby has "v"'
    at "$STANDBY" 'alter database shop standby false' 'drop view v' 'alter database shop standby true; alter subscription s enable'
    at "$PRIMARY" "update t set v = 'new'"
    pauses 'lacks a row'
    refuses 'cannot skip' at "$STANDBY" "alter subscription s skip (lsn = 'FFFFF/0')"
    at "$STANDBY" 'alter subscription s refresh publication' 'alter subscription s enable'
    agree 'table t'
}

@test "a standby has slots of its own, and a copy of it accepts writes" {
    follow "$STANDBY" "$PRIMARY"
    drained "$STANDBY" "$PRIMARY"
    at "$STANDBY" "select from pg_create_logical_replication_slot('own', 'test_decoding')"
    at "$PRIMARY" "alter table t add n int; insert into t values (3, 'c', 1)" 'delete from t where k = 1'
    drained "$STANDBY" "$PRIMARY"
    run -0 at "$STANDBY" "select data from pg_logical_slot_get_changes('own', null, null)"
    [[ $output == *'INSERT: k[integer]:3'*'n[integer]:1'*'DELETE: k[integer]:1'* ]]
    at "$GREEN" 'create database trial template shop'
    at "$GREEN dbname=trial" 'delete from t'
}
