#!/usr/bin/env bats
# Restored tables and the objects around them: related tables, triggers, grants, and OIDs inside values.
bats_require_minimum_version 1.5.0
load common
load as-of
load restore

@test "RESTORE TABLE restores tables that reference each other, all or none" {
    local t
    start_node
    q 'create table team (id int primary key, captain int); create table player (id int primary key, team int references team on delete cascade);
        insert into team values (1, 7); insert into player values (7, 1), (8, 1); alter table team add foreign key (captain) references player;
        create role coach; alter table team owner to coach'
    t=$(now)
    q 'delete from team; insert into player values (9); create table fan (of int references player); insert into fan values (9)'
    answers <<END
restore table team to system time $t ;; restore table team, player to system time $t ;; select count(*) from team => 23503 23503 0
restore table team, player to system time $t as copy ;; restore table team, fan to system time $t ;; restore table team, => 42601 42P01 42601
set role coach ;; restore table team, player to system time $t => 42501
drop table fan ;; restore table player, public.team, player to system time $t ;; table team ;; select count(*) from player => 1|7 2
update team set captain = 9 ;; update player set team = 2 => 23503 23503
END
    admin range check
}

@test "a list of tables may name partitions, with or without their parent" {
    local t
    start_node
    q 'create table kind (id int primary key); insert into kind values (1), (2), (3);
        create table p (k int primary key references kind on delete cascade) partition by list (k); create table p1 partition of p for values in (1);
        create table p2 partition of p for values in (2); create table p3 partition of p default; insert into p table kind'
    t=$(now)
    answers <<END
delete from kind ;; restore table p1, p2 to system time $t => 23503
restore table p1, kind, p3 to system time $t ;; table p order by 1 => 1 3
delete from kind ;; table p ;; restore table p2, kind, p to system time $t ;; table p order by 1 ;; insert into p values (4) => 1 2 3 23503
END
    admin range check
}

@test "UNDROP in the transaction of the DROP does not take an older object of that name" {
    start_node
    q 'create schema s; create table t as select 1'
    q 'drop schema s; drop table t'
    q 'create schema s; create table t as select 2'
    [[ $(q 'drop table t; undrop table t' 2>&1) == *ROLLBACK* ]]
    answers <<END
drop schema s; undrop schema s ;; drop table t; undrop table public.t as u ;; table t => 3F000 42P01 2
begin ;; savepoint x ;; drop table t ;; rollback to x ;; undrop table t as u ;; commit ;; table u => 1
END
}

audited_table() {
    new_node
    q "create table log (id int); create table t (id serial primary key); insert into t values (1); create role reader;
        create function write_log(int) returns void language sql as 'insert into log values (\$1)';
        create function remember(int) returns void language sql as 'select write_log(\$1)';
        create function on_delete() returns trigger language plpgsql as 'begin perform remember(old.id); return null; end';
        create trigger gone after delete on t for each row execute function on_delete(); grant select (id) on t to reader"
}

@test "UNDROP under another name leaves out every link between the copy and other objects" {
    start_node
    q 'create role reader; create table log (n int); create table customers (id int primary key); insert into customers values (7);
        create table orders (id int primary key, up int references orders, c int references customers on delete cascade);
        create table lines (o int references orders on delete cascade) partition by list (o); create table rest partition of lines default;
        create rule noted as on delete to orders do also insert into log values (1); grant select on orders to reader;
        create rule passed as on update to customers do also delete from orders; create view shown as table orders;
        insert into orders values (1, null, 7), (2, null, 7); insert into rest values (1)'
    q 'drop table orders cascade'
    [[ $(q 'begin; undrop table orders; rollback' 2>&1) != *WARNING* ]]
    run -0 q 'undrop table orders as old'
    [[ $output == *'view "shown" does not come back'*'"old" has no triggers, rules or grants'* ]]
    answers <<END
delete from old where id = 1 ;; table rest ;; select count(*) from log                     => 1 0
update customers set id = id ;; delete from customers ;; select id from old                => 2
insert into old values (3, 9) ;; table shown ;; set role reader ;; table old               => 23503 42P01 42501
END
}

@test "UNDROP under another name isolates partitions, and the tables of a schema" {
    start_node
    q "create function fail() returns trigger language plpgsql as 'begin raise division_by_zero; end'"
    local make='create schema s; create table s.p (n int primary key) partition by list (n); create table s.p1 partition of s.p default;
        create table s.x (n int references s.p); create trigger g after insert on s.p1 for each row execute function fail();
        alter table s.p1 add constraint up foreign key (n) references live; grant usage on schema s to reader'
    q "create role reader; create table live (n int primary key); $make"
    q 'drop schema s cascade'
    q 'undrop schema s as old'
    answers <<<"insert into old.p values (1) ;; insert into old.x values (2) ;; select has_schema_privilege('reader', 'old', 'usage') => 23503 f"
    q "$make"
    q 'drop table s.p cascade'
    q 'undrop table s.p as back'
    answers <<<'insert into s.back values (1) ;; insert into s.x values (2) ;; table s.p1 => 1'
}

@test "a copy from a backup warns of a sequence that it shares" {
    new_node
    q "create sequence shared; create table t (own serial, n int default nextval('shared'))"
    admin backup create "$BACKUPS/b"
    run -0 admin restore "$BACKUPS/b" --table t --into copy
    [[ $output == *'"copy" uses the existing sequence "shared"'* && $output != *own_seq* ]]
}

@test "a copy from a backup has no triggers, rules or grants, unless it is linked" {
    audited_table
    q 'create rule changed as on update to t do also insert into log values (0)'
    admin backup create "$BACKUPS/b"
    admin restore "$BACKUPS/b" --table t --into quiet
    admin restore "$BACKUPS/b" --table t --into loud --linked
    answers <<END
update quiet set id = 2 ;; delete from quiet returning id ;; table log ;; set role reader ;; table quiet => 2 42501
delete from loud ;; table log => 1
END
    refused 'only a table' "$BACKUPS/b" --database postgres --into other --isolated
}

@test "a table from a backup is refused without the large objects that it names" {
    new_node
    q "create table f as select lo_from_bytea(0, 'invoice') o"
    q 'create database other'
    PGDATABASE=other q "select lo_from_bytea(0, 'another file')"
    admin backup create "$BACKUPS/b"
    run -1 admin restore "$BACKUPS/b" --database postgres --table f --into other.public.f
    [[ $output == *'without the large objects'* ]]
    admin restore "$BACKUPS/b" --database postgres --table f --into whole
    answers <<<"select encode(lo_get(o), 'escape') from whole ;; select lo_unlink(o) from f => invoice 1"
    run -1 admin restore "$BACKUPS/b" --database postgres --table f --into broken
    [[ $output == *'without the large objects'* ]]
}

@test "the restore of a table names the missing functions that its triggers call" {
    audited_table
    admin backup create "$BACKUPS/b" --database postgres --table t
    new_node
    run -0 admin restore "$BACKUPS/b"
    [[ $output == *'"remember", which is not restored'*'"write_log", which is not restored'* ]]
}

@test "values that name routines, operators and roles follow them into every copy" {
    local before db read="set enable_seqscan = off; begin; insert into t default values; select * from t where p = 'same'::regproc order by o; rollback"
    new_node
    q 'create database a'
    in_db a "create role giver; create role taker; create function same(int, int) returns bool return true;
        create operator <~> (function = same, leftarg = int, rightarg = int); create domain code as regprocedure;
        create type pair as (p regproc, a aclitem[]);
        create table t (p regproc default 'same', q code[] default '{\"same(int,int)\"}', o regoper, r regoperator default '<~>(int,int)',
            a aclitem default 'taker=r*w/giver', n pair default '(same,{=r/giver})');
        create function inner_one(oid) returns bool immutable return \$1 > 0;
        create function outer_one(regproc) returns bool immutable language plpgsql as 'begin return inner_one(\$1); end';
        create index on t (p); create index on t (outer_one(p)); insert into t (o) values ('<~>');
        alter table t add later aclitem[] default '{giver=a/taker}', add later_p regproc default 'same'"
    before=$(in_db a "$read")
    admin backup create "$BACKUPS/b"
    q 'create database b template a'
    q 'drop database a'
    [ "$(in_db b "$read")" = "$before" ]
    new_node
    admin restore "$BACKUPS/b"
    admin restore "$BACKUPS/b" --database a --into c
    in_db a 'drop table t'
    admin restore "$BACKUPS/b" --database a --table t
    for db in a c; do [ "$(in_db "$db" "$read")" = "$before" ]; done
    admin range check
}

@test "a partition key of type regproc prevents a copy, and stays within its bounds in a restore" {
    new_node
    q "create function f() returns int return 1; create table p (k regproc, v regproc) partition by list (k);
        create table p1 partition of p for values in ('f'); insert into p values ('f', 'f')"
    [[ $(q "create database copy template $PGDATABASE" 2>&1) == ERROR*'keeps its old OIDs'* ]]
    admin backup create "$BACKUPS/b"
    run -0 admin restore "$BACKUPS/b" --database postgres --into copy
    [[ $output == *'keeps its old OIDs'* ]]
    [ "$(in_db copy 'insert into p table p returning v')" = f ]
}
