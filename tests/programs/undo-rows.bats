#!/usr/bin/env bats
# Writes from the past: RESTORE TABLE ... WHERE, and INSERT or CREATE TABLE AS with AS OF. And two safeguards against mistakes.
bats_require_minimum_version 1.5.0
load common
load cluster
load as-of

@test "RESTORE TABLE ... WHERE returns the rows that match then or now, and leaves the others" {
    start_node
    q "create domain short as varchar(3) not null; create type mood as enum ('sad', 'glad');
        create table a (id int generated always as identity primary key, owner int, v numeric, m mood, s short, twice numeric generated always as (2 * v) stored);
        create table b (id int primary key, a int references a on delete cascade, up int references b on delete cascade, name text unique);
        create table tags (a int references a on delete cascade, tag text);
        insert into a (owner, v, m, s) values (1, 1.0, 'sad', 'x'), (1, 2, 'glad', 'y'), (2, 3, null, 'z');
        insert into b values (2, 1, null, 'two'), (1, 1, 2, 'one'), (3, 3, null, 'three'); insert into tags values (1, 't'), (1, 't'), (3, 'u')"
    T=$(now)
    q "delete from a where id = 1; update a set v = 2.00 where id = 2; update a set owner = 1, v = 30 where id = 3;
        insert into a (owner, s) values (1, 'new'), (2, 'kep'); insert into b values (4, 4, null, 'one')"
    answers <<END
restore table b to system time $T where a = 1 ;; select count(*) from b => 23505 2
restore table a where owner = 1, tags to system time $T => 42601
restore table a where true, a where true to system time $T => 42P07
restore table a where owner = 1) or (true to system time $T => 42601
restore table a to system time $T where owner = 1 as copy => 42601
restore table a to system time $T where nope => 42703
restore table pg_class to system time $T where true => 42809
begin ;; restore table a to system time $T where id = 1 ;; select count(*) from a ;; rollback ;; select count(*) from a => 5 4
begin read only ;; restore table a to system time $T where id = 1 => 25006
do \$\$ begin restore table a to system time $T where id = 1; end \$\$ => 0A000
restore table tags, b, a where owner = 1 to system time $T where a in (select id from a where owner = 1) =>
select * from a order by 1 => 1|1|1.0|sad|x|2.0 2|1|2|glad|y|4 3|2|3||z|6 5|2|||kep|
select * from b order by 1 ;; select * from tags order by 1 => 1|1|2|one 2|1||two 3|3||three 1|t 1|t 3|u
restore table tags to system time $T where a = 1 ;; update tags set a = 2 where a = 3 ;; restore table tags to system time $T where a = 2 =>
select * from tags order by 1 ;; truncate tags ;; restore table tags to system time $T where a = 3 ;; table tags => 1|t 1|t 3|u 0A000
alter table tags add id serial primary key ;; restore table tags to system time $T where true => 0A000
END
}

@test "restored rows follow changed columns, and need the privileges and policies of ordinary writes" {
    start_node
    q "create role ann; create table t (k int primary key, owner name, old int, n int); insert into t values (1, 'ann', 1, 1), (2, 'bob', 2, 2);
        alter table t enable row level security; create policy p on t using (owner = current_user); grant select on t to ann"
    T=$(now)
    q "delete from t; alter table t drop old, add extra text default 'new'; alter table t rename n to m; create table later (k int primary key)"
    answers <<END
set role ann ;; restore table t to system time $T where true => 42501
grant insert, update, delete on t to ann ;; set role ann ;; restore table t to system time $T where true ;; reset role ;; table t => 1|ann|1|new
alter table t add check (m < 2) ;; restore table t to system time $T where true => 23514
restore table later to system time $T where true => 42P01
begin ;; alter table t alter m type numeric using m / 100.0 ;; restore table t to system time $T where true => 0A000
begin ;; alter table t rename extra to n ;; restore table t to system time $T where n is null => 0A000
END
    /usr/bin/python3 - "$T" <<'END'
import psycopg, sys
with psycopg.connect("", autocommit=True) as c:
    c.execute("delete from t")
    assert c.execute("restore table t where owner = %s and k = %s to system time %s", ["ann", "1", sys.argv[1]]).statusmessage == "RESTORE 1"
    c.execute("insert into later select k + %s from t as of system time %s where k = %s", [10, sys.argv[1], "2"])
    c.execute("create table copy as select k from t as of system time %s where k = %s", [sys.argv[1], "2"])
    assert c.execute("select * from later, copy").fetchall() == [(12, 2)]
END
}

@test "RESTORE TABLE ... WHERE destroys no row through a foreign key, a policy, a partition or a changed type" {
    start_node
    q "create schema x; create extension citext schema x; create role ann; create type place as (street text, at timestamptz);
        create table users (id int primary key, mail x.citext unique); create table prefs (mail x.citext primary key references users (mail) on delete cascade
        deferrable initially deferred); insert into users values (1, 'a'); insert into prefs values ('a');
        create table own (k int primary key, who name); insert into own values (1, 'bob'); grant all on own to ann;
        alter table own enable row level security; create policy p on own using (who = current_user);
        create table whole (k int primary key) partition by list (k); create table part (k int primary key); insert into part values (1);
        create table homes (k int primary key, p place, photo oid); insert into homes values (1, '(main,2020-01-01 00:00Z)', lo_from_bytea(0, 'old'))"
    T=$(now)
    q "delete from users; insert into users values (2, 'a'), (3, 'c'); insert into prefs values ('A'), ('c'); update own set who = 'ann';
        alter table whole attach partition part default; select lo_unlink(photo) from homes; delete from homes"
    answers <<END
restore table users to system time $T where id = 3 ;; restore table users, prefs to system time $T where mail::text ilike 'a' => 23503
select * from users join prefs using (mail) order by id ;; select mail from prefs order by 1 => a|1 c|3 a c
set role ann ;; restore table own to system time $T where true ;; table own => 42501 1|ann
restore table whole to system time $T where true => 0A000
set datestyle = sql ;; set timezone = 'Asia/Kolkata' ;; set client_min_messages = error ;; restore table homes to system time $T where true =>
select (p).at = '2020-01-01 00:00Z', encode(lo_get(photo), 'escape') from homes => t|old
alter type place drop attribute street, add attribute zip text ;; restore table homes to system time $T where true => 55000
END
}

@test "RESTORE TABLE ... WHERE sees the writes for which it waits, and two of them restore a row once" {
    start_node
    q "create table t (k int primary key, tenant int); insert into t values (1, 1); create table keyless as table t"
    T=$(now)
    q 'insert into t values (3, 1); delete from keyless'
    /usr/bin/python3 - "$T" <<'END'
import contextlib, psycopg, sys, threading, time
def restore(c, table):
    with contextlib.suppress(psycopg.errors.SerializationFailure):
        c.execute(f"restore table {table} to system time {sys.argv[1]} where tenant = 1" if table else "commit")
with psycopg.connect("") as a, psycopg.connect("") as b, psycopg.connect("", autocommit=True) as c:
    a.execute("update t set tenant = 2 where k = 3; delete from t where k = 1")
    b.execute("set transaction isolation level read committed")
    waiter = threading.Thread(target=restore, args=(b, "t"))
    waiter.start()
    while waiter.is_alive() and not c.execute("select 1 from pg_locks where not granted").fetchone():
        time.sleep(0.01)
    a.commit()
    waiter.join()
    b.commit()
    assert c.execute("table t order by 1").fetchall() == [(1, 1), (3, 2)]
    for table in "keyless", None:
        restore(a, table)
        restore(b, table)
    assert c.execute("table keyless").fetchall() == [(1, 1)]
END
}

@test "INSERT and CREATE TABLE AS read the past, also of a table or a type that has changed" {
    start_node
    q "create type mood as enum ('sad', 'glad'); create type pair as (a int, b int); create domain small as int; create role ann;
        create table t (k int primary key, m mood, p pair, s small); insert into t values (1, 'sad', '(1,2)', 5), (2, 'glad', null, 50);
        create table wide (k bigint primary key, m text, note text default 'none')"
    T=$(now)
    answers <<END
delete from t where k = 2 ;; insert into t select * from t as of system time $T on conflict do nothing returning k, m => 2|glad
insert into wide (k, m) select k, m from t as of system time $T ;; table wide => 1|sad|none 2|glad|none
insert into wide select k, m from t as of system time $T => 42601
insert into wide (k) select '7' as of system time $T returning k => 7
begin ;; delete from t ;; insert into t select * from t as of system time $T where k = 1 ;; select k from t ;; rollback => 1
create table empty as select k from t as of system time $T with no data ;; select count(*) from empty => 0
set role ann ;; create temp table stolen as select k from t as of system time $T => 42501
drop table t ;; create table copy as select * from t as of system time $T ;; table copy order by 1 => 1|sad|(1,2)|5 2|glad||50
truncate copy ;; alter domain small add check (value < 10) ;; insert into copy select * from t as of system time $T => 23514
alter type mood rename value 'sad' to 'low' ;; insert into copy (m) select m from t as of system time $T returning m => low glad
drop type pair cascade ;; create table pairs as select p from t as of system time $T => 42704
update wide set m = (select 'x' as of system time $T) => 0A000
create materialized view v as select 1 as of system time $T => 0A000
with w as (select 9) insert into wide (k) select * from w as of system time $T => 0A000
END
}

@test "linera.require_where rejects a client's UPDATE and DELETE without WHERE" {
    start_node
    q "create table t (k int); insert into t values (1); create view v as select * from t where k > 0;
        create procedure wipe() language sql as 'update t set k = 2'"
    answers <<'END'
prepare p as delete from t ;; set linera.require_where = on ;; execute p ;; delete from t ;; update v set k = 0 ;; table t => 21000 21000 21000 1
set linera.require_where = on ;; with d as (delete from t returning k) select * from d ;; explain analyze delete from t => 21000 21000
set linera.require_where = on ;; call wipe() ;; table t ;; delete from t where true ;; table t => 2
END
}

@test "pg_xact_status() knows the outcome of a transaction whose client has its id" {
    start_node
    q "create table t (k int); create table log (xid xid8);
        create function note() returns trigger language plpgsql as 'begin insert into log values (pg_current_xact_id()); return null; end';
        create trigger note after update on t execute function note()"
    status() { q "select coalesce(pg_xact_status('$1'), 'unknown')"; }
    [ "$(status "$(session 'begin ;; insert into t values (1) ;; select pg_current_xact_id() ;; commit')")" = committed ]
    [ "$(status "$(session 'begin read only ;; select txid_current() ;; commit')")" = committed ]
    [ "$(status "$(session 'begin ;; select pg_current_xact_id() ;; insert into t values (2) ;; rollback')")" = aborted ]
    [ "$(status "$(session 'begin ;; select pg_current_xact_id() ;; insert into t values (2)')")" != committed ]
    [ "$(status "$(session 'begin ;; savepoint a ;; select pg_current_xact_id() ;; rollback to a ;; commit')")" = committed ]
    [ "$(status "$(session 'update t set k = 3 ;; table log')")" = unknown ]
    answers <<'END'
select pg_xact_status(pg_current_xact_id()), txid_status(2), txid_status(0) is null => in progress|committed|t
select txid_status(txid_current() * 2) => 22023
END
    [ "$(psql -X -q -At <<'END'
begin;
select pg_current_xact_id() as id \gset
\setenv ID :id
\! psql -X -At -c "select pg_xact_status('$ID')"
commit;
END
    )" = 'in progress' ]
}
