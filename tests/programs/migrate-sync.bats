#!/usr/bin/env bats
# linera-admin migrate sync makes the replica equal to the primary, and a cutover completes what is not streamed.
bats_require_minimum_version 1.5.0
load common
load migrate

# syncs [OPTION...]: afterwards nothing differs. CHANGES is its output.
syncs() {
    CHANGES=$(migrate sync "$@")
    echo "$CHANGES"
    until_true 30 reports stream streaming
    reports error null
    migrate verify
}
has_done() { grep -qxF "$1"$'\t'"$2" <<<"$CHANGES"; }

# changes_everything PRIMARY REPLICA
changes_everything() {
    at "$1" "alter type mood add value 'calm' before 'happy'" \
        "alter table t add m mood default 'calm', add n int not null default 7, alter v set default 'x', add constraint short check (length(v) < 9);
        create or replace function tax(a int, b text default 'a,b') returns int return 19; drop function gone; drop view w;
        create view w as select v, k from t; grant select on w to app; create unique index one on t (v); drop index by_n; drop policy old on t;
        alter table t enable row level security; create policy own on t to app using (k > tax(1)); revoke delete on t from app;
        create user clerk password 'new' in role app; alter role app connection limit 5 password 'other'; alter role app set work_mem = '9MB';
        comment on table t is 'it''s'; alter table word drop n; alter sequence t_k_seq increment 2; revoke all on function tax from public;
        create schema s create table u (k int primary key references t); insert into s.u values (1);
        create table log2 partition of log for values in (2); alter table log2 replica identity full; insert into log values (2)"
    at "$1" "insert into t (v) values ('c')"
    refuses 'run "migrate sync"' migrate verify
    migrate sync --dry-run | grep -F $'create\tCREATE TABLE s.u'
    answers "$2" "select to_regclass('s.u'), to_regclass('one'), to_regrole('clerk')" '||'
    syncs
    has_done alter 'CREATE TABLE public.t'
    has_done alter 'CREATE FUNCTION public.tax'
    has_done drop 'CREATE FUNCTION public.gone'
    has_done recreate 'CREATE VIEW public.w'
    refute grep -E '^copy|recreate.CREATE TABLE' <<<"$CHANGES"
    answers "$2" "select tax(1), m, n, has_table_privilege('app', 't', 'delete'), (select count(*) from log2) from t where k = 1" '19|calm|7|f|1'
    refuses read-only at "$2" 'delete from s.u'
    answers "$2" "select rolpassword from pg_authid where rolname = 'clerk'" "$(at "$1" "select rolpassword from pg_authid where rolname = 'clerk'")"
    [ -z "$(migrate sync)" ]
}

started() {
    at "$SOURCE" "create type mood as enum ('sad', 'happy'); create function tax(a int, b text default 'a,b') returns int return 16;
        create function gone(a int = 1) returns int return a; create view w as select k from t; create index by_n on word (n); create index on log (a);
        alter table log add check (a < tax(1)); create policy old on t using (true); alter default privileges grant select on tables to app"
    migrate start --separate-schema
}

@test "sync applies the schema changes of PostgreSQL without copying tables again" {
    postgres_shop
    started
    changes_everything "$SOURCE" "$TARGET"
    migrate cutover
}

@test "sync applies those of the target at PostgreSQL, which keeps the way back" {
    postgres_shop
    q 'create user neighbour'
    started
    migrate cutover
    changes_everything "$TARGET" "$SOURCE"
    answers "$SOURCE" "select to_regrole('neighbour')" ''
    migrate rollback
}

@test "sync applies those of another LineraDB cluster" {
    linera_shop
    started
    changes_everything "$SOURCE" "$TARGET"
}

@test "sync copies the tables whose values a change has computed, and passes the changes of dropped and renamed tables" {
    postgres_shop
    at "$SOURCE" 'create table child (k int primary key references t); insert into child values (1); create view w as select v from t;
        create table old (k int primary key); create table first (k int primary key); alter table word add check (n < 0) not valid'
    migrate start
    at "$SOURCE" 'alter table "o'\''dd" add r float8 default random()' 'insert into "o'\''dd" (a) values (1)' \
        'insert into old values (1); insert into first values (1)' 'drop table old; alter table first rename to second; insert into second values (2)' \
        "drop view w; alter table t alter v type int using ascii(v); create view w as select v from t" \
        "alter table word drop constraint word_n_check; alter table word alter n type int using n + 1; alter table word add check (n < 0) not valid"
    until_true 30 reports stream paused
    syncs --no-compare
    has_done recreate 'CREATE TABLE public.t'
    has_done copy 'rows of public.word'
    converges "$SOURCE" "$TARGET"
    migrate cutover
    refuses child_k_fkey at "$TARGET" 'insert into child values (9)'
}

@test "sync repairs the tables that verify lists, and a stream that lacks a row" {
    postgres_shop
    at "$SOURCE" 'create table child (k int primary key references t)'
    migrate start
    at "$TARGET" "set session_replication_role = replica; delete from t where k = 2; insert into log values (1)"
    refuses 'run "migrate sync"' migrate verify
    at "$SOURCE" "update t set v = 'new'"
    until_true 30 reports stream paused
    syncs
    [ "$(sort <<<"$CHANGES")" = $'copy\trows of public.log1\ncopy\trows of public.t' ]
}

@test "sync publishes no table without a replica identity, changes nothing if a statement fails, and gives no role more than the source's" {
    postgres_shop
    q 'create role stranger'
    migrate start
    at "$SOURCE" 'create table keyless (a int); create extension pageinspect; create view w as select 1'
    refuses 'cannot publish public.keyless' migrate sync
    at "$SOURCE" 'delete from keyless'
    refuses '--exclude-extension' migrate sync --exclude-table keyless
    answers "$TARGET" "select to_regclass('w')" ''
    until_true 30 reports stream streaming
    syncs --exclude-extension pageinspect
    q 'create role neighbour'
    at "$SOURCE" 'create role boss superuser; create role stranger login role app; grant pg_read_all_data to app'
    refuses 'a role that it has not created' migrate sync
    answers "$TARGET" "select to_regrole('boss'), to_regrole('neighbour'), rolcanlogin, (select count(*) from pg_auth_members where member = 'app'::regrole)
        from pg_roles where rolname = 'stranger'" '|neighbour|f|0'
}

unstreamed="select (select string_agg(concat_ws(' ', oid, md5(lo_get(oid)), lomowner::regrole, lomacl, obj_description(oid, 'pg_largeobject')),
    ', ' order by oid) from pg_largeobject_metadata), (select md5(string_agg(c::text, '' order by k)) from cache c)"

@test "large objects and unlogged tables move with the cutover, and return with the rollback" {
    postgres_shop
    at "$SOURCE" "create unlogged table cache (k int generated always as identity, v text, b bytea[], t int references t, g int generated always as (k) stored);
        insert into cache (v, b) select case when g > 1 then E'it''s\\\\' || g end, array['\\x00'::bytea] from generate_series(1, 2000) g;
        select lo_from_bytea(1, repeat('x', 600000)::bytea), lo_create(2), lo_from_bytea(3, 'c'), lo_from_bytea(4, repeat('y', 262144)::bytea);
        alter large object 2 owner to app; grant select on large object 1 to app; comment on large object 3 is 'third'"
    run -0 migrate check
    [[ $output == *'1 unlogged tables'*'4 large objects'*'about 1 s more'* ]]
    migrate start
    answers "$TARGET" "$unstreamed" "$(at "$SOURCE" "$unstreamed")"
    reports error null
    refuses 'its large objects are as old' migrate promote target --yes
    run -6 migrate cutover --max-pause 1us # installs the triggers
    open_transaction "$SOURCE" "delete from cache where k = 7; select lo_put(1, 500000, 'late'), lo_unlink(3), lo_from_bytea(5, 'new')"
    migrate cutover --no-compare --max-pause 5min 3>&- 8>&- &
    cutover=$!
    until_true 60 answers "$SOURCE" 'select is_fenced from linera_migrate.state' t
    end_transaction commit
    wait "$cutover"
    answers "$TARGET" "$unstreamed" "$(at "$SOURCE" "$unstreamed")"
    refuses read-only at "$SOURCE" 'delete from cache'
    at "$TARGET" "insert into cache (v) values ('back'); select lo_unlink(4), lo_put(2, 0, 'back'), lo_creat(-1); revoke all on large object 1 from app"
    at "$TARGET" 'grant update on large object 1 to public'
    migrate rollback
    answers "$SOURCE" "$unstreamed" "$(at "$TARGET" "$unstreamed")"
}

@test "a copy keeps the values that a generated column has stored with an older function" {
    postgres_shop
    rate() { at "$SOURCE" "create or replace function rate(int) returns int immutable return $1"; }
    rate 16
    at "$SOURCE" 'create table g (k int primary key, r int generated always as (public.rate(k)) stored); create index on g (r); insert into g values (1)'
    migrate start
    rate 19
    at "$SOURCE" 'insert into g values (2)'
    until_true 30 answers "$TARGET" 'select count(*) from g' 2
    migrate sync
    answers "$TARGET" 'select k, r from g where r > 0 order by r' $'1|16\n2|19'
}

@test "sync gives a membership the options of all its grants" {
    linera_shop 'dialect 17'
    at "$SOURCE" 'create user deploy createrole'
    migrate start --separate-schema
    at "$SOURCE user=deploy" 'create role worker; grant worker to deploy'
    migrate sync
    answers "$TARGET" "select pg_has_role('deploy', 'worker', 'usage'), pg_has_role('deploy', 'worker', 'member with admin option')" 't|t'
}

@test "sync gives no role back its access to another database" {
    postgres_shop
    at "$SOURCE" 'create role staff; create user fired in role staff; create user gone in role staff'
    migrate start
    lock_out() {
        at "$1" 'create database other' 'grant create on database other to staff' 'alter user fired nologin; revoke staff from fired; drop user gone'
        refuses 'sync cannot apply this' migrate sync
        answers "$1" "select rolcanlogin, pg_has_role(oid, 'staff', 'member'), to_regrole('gone') from pg_roles where rolname = 'fired'" 'f|f|'
    }
    lock_out "$TARGET"
    at "$TARGET" "alter user fired login; grant staff to fired; create user gone in role staff"
    migrate cutover
    lock_out "$SOURCE"
}

@test "sync recreates a table whose column in the middle goes with its type" {
    postgres_shop
    at "$SOURCE" "create type mood as enum ('sad'); create table u (k int primary key, m mood, v text); insert into u values (1, 'sad', 'x')"
    migrate start
    at "$SOURCE" "alter type mood rename value 'sad' to 'calm'"
    syncs
    answers "$TARGET" 'table u' '1|calm|x'
}
