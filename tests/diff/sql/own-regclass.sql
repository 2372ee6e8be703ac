-- The expressions of a new table may name that table in a regclass constant.
create table self (n int, r regclass default 'self', o oid generated always as ('public.self'::regclass::oid) stored, check (r = 'self'::regclass));
insert into self (n) values (1) returning r, o = tableoid;
create table checked (r regclass check (r <> 'checked'::regclass));
insert into checked values ('self');
insert into checked values ('checked');
alter table self rename to renamed;
insert into renamed (n) values (3) returning r;
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'renamed'::regclass and adnum = 2;
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'renamed'::regclass;
create table copied (like renamed including defaults);
drop table renamed;
drop table copied;
drop table renamed;

-- The search path decides between the new table and an older one.
create schema front;
create schema back;
create table twin ();
set search_path = front, public, back;
create table front.twin (r regclass default 'twin');
create table back.twin (r regclass default 'twin');
create temp table twin (r regclass default 'twin', q regclass default 'pg_temp.twin');
insert into twin default values returning r = tableoid, q = tableoid;
drop table twin;
reset search_path;
insert into front.twin default values returning r;
insert into back.twin default values returning r;
create table back.hidden (r regclass default 'hidden');

create table whole (n int, r regclass default 'whole') partition by list (n);
create table part partition of whole (r default 'part', check (r <> 'part'::regclass or n = 1)) for values in (1, 2);
insert into whole values (2) returning r;
insert into part values (1) returning r;
drop table whole;

-- Nothing else finds the table, and a failure leaves no name.
create table failed (like failed);
create table failed () inherits (failed);
create table failed (r regclass default 'failed', check (absent));
select to_regclass('failed');
