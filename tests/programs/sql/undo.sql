-- UNDROP, RESTORE TABLE and TEMPLATE ... AS OF where the present has moved on.
\set SHOW_CONTEXT never
\pset format unaligned
\pset tuples_only on
create role boss createdb; create role ann; create role ben; create role cem;
grant all on schema public to public;
grant create on database postgres to boss;
set role boss;

-- Names that are taken.
create table t (id serial primary key, v text unique);
insert into t (v) values ('old');
drop table t;
create table t (id serial primary key, v text unique);
select kind, schema_name, name, owner, dropped_by, kept_until > dropped_at from linera_catalog.dropped;
undrop table t;
undrop table t as t_old;
insert into t_old (v) values ('new') returning id, pg_get_serial_sequence('t_old', 'id');
undrop table t as again;
drop table t, t_old;

-- The owner alone; a rollback; a drop in the transaction that has changed the table.
begin; create table t (a int); insert into t values (1); commit;
begin; alter table t add b int default 2; insert into t values (3, 4); drop table t; commit;
set role ann;
select count(*) from linera_catalog.dropped;
undrop table t;
set role boss;
begin; undrop table t; table t; rollback;
begin; undrop table t; alter table t add c int; drop table t; commit;
undrop table t;
table t;
drop table t;

-- Foreign keys in both directions.
create table parent (id int primary key);
create table child (id int primary key, parent int references parent);
insert into parent values (1), (2); insert into child values (1, 1), (2, 2);
drop table parent cascade;
undrop table parent;
insert into child values (3, 3);
drop table parent cascade;
insert into child values (3, 3);
undrop table parent;
delete from child where id = 3; undrop table parent;
drop table child; drop table parent;
undrop table child;
undrop table parent;
delete from parent where id = 2;
undrop table child;
insert into parent values (2); undrop table child;
drop table parent, child;
undrop table child;
undrop table parent;
select conname, convalidated from pg_constraint where contype = 'f';
drop table child;
reset role; alter table parent owner to ben; set role boss;
undrop table child;
reset role; drop table parent, child; set role boss;

-- Types and schemas that are gone, or have changed.
create type mood as enum ('sad'); create type pair as (a int); create domain small as int;
create table t (m mood, p pair, s small); insert into t values ('sad', '(1)', 9);
drop table t; drop type mood; create type mood as enum ('other');
undrop table t;
drop type mood;
alter domain small add constraint below check (value < 5);
undrop table t;
alter domain small drop constraint below;
begin; alter type pair add attribute b int; undrop table t; rollback;
undrop table t;
table t;
drop table t;
create schema s; create table s.t (id serial); insert into s.t default values;
drop schema s cascade;
undrop table s.t;
create schema s;
undrop schema s;
undrop table s.t;
undrop schema s as s2;
insert into s.t default values returning id;

-- What the drop has taken from others.
create table member (who name); create sequence numbers owned by member.who;
create table doc (id int default nextval('numbers'), copy member);
create policy members on doc as restrictive using (current_user in (select who from member));
create view names as select who from member; create view upper_names as select upper(who) from names;
drop table member cascade;
undrop table member;
select polname, pg_get_expr(adbin, adrelid), 'upper_names'::regclass from pg_policy, pg_attrdef where adrelid = 'doc'::regclass;
create table indexed (id int primary key); create table pointer (r regclass default 'indexed_pkey');
drop table indexed cascade;
undrop table indexed;
insert into pointer default values returning r;
-- A table never comes back without its policy.
drop table doc; alter table member rename who to name; drop view names cascade; alter table member alter name type text;
undrop table doc;

-- What has gone with a table that comes back because another needs it.
create table needed (a int); create table needy (n needed); create table bystander (r regclass default 'needed');
create view of_needed as select a from needed; create view taken as select a from needed; create view on_taken as table taken;
create policy by_taken on bystander using (exists (table taken));
drop table needy; drop table needed cascade; create table taken ();
undrop table needy;
select 'of_needed'::regclass, count(*) from pg_attrdef where adrelid = 'bystander'::regclass;
-- What has gone with an extension, or with a type of a schema.
reset role;
create schema ext; create extension citext schema ext; create type ext.shape as (a int); create sequence ext.numbers;
create table mail (id int, address ext.citext); create view lengths as select length(address::text) from mail;
create view folded as select 'A'::ext.citext; create table typed of ext.shape;
create domain known as regclass constraint is_known check (value <> 'ext.numbers'::regclass);
set client_min_messages = warning; drop schema ext cascade; reset client_min_messages;
undrop schema ext;
table folded;
undrop table typed;
set role boss;

-- Roles that are gone.
create table secret (v int);
grant select on secret to ann with grant option; grant insert on secret to cem;
create policy for_ann on secret to ann using (true); create policy not_ann on secret as restrictive to ann using (v > 0);
set role ann; grant select on secret to cem; create table anns (); grant all on anns to cem; drop table anns;
reset role; drop table secret; drop role ann; create role ann;
undrop table secret;
undrop table anns;
select relname, relowner::regrole, relacl from pg_class where relname in ('secret', 'anns') order by 1;
select policyname, roles from pg_policies where tablename = 'secret' order by 1;
set role boss;

-- RESTORE across schema changes.
create table orders (id serial primary key, item text unique, price int check (price > 0), note text);
insert into orders (item, price, note) values ('a', 1, 'x'), ('b', 2, 'y');
grant select on orders to ann, ben; grant update (note) on orders to ann;
select clock_timestamp() as before \gset
truncate orders restart identity;
alter table orders drop note, alter price type numeric, add extra serial, drop constraint orders_item_key;
alter table orders rename item to thing; alter table orders rename to sales;
create index later on sales (price);
revoke select on sales from ben;
insert into sales (thing, price) values ('c', 2.5);
create view prices as select price from sales;
restore table sales to system time :'before';
drop view prices; create policy by_extra on sales using (extra > 0);
restore table sales to system time :'before';
restore table sales to system time :'before' as sales_before;
drop policy by_extra on sales;
select *, pg_typeof(price) from sales_before order by id;
select relacl is null, (select string_agg(indexname, ' ' order by indexname) from pg_indexes where tablename = relname) from pg_class where relname = 'sales_before';
select clock_timestamp() as damaged \gset
restore table sales to system time :'before';
insert into sales (item, price) values ('d', 4) returning id > 2;
select item, price, note from sales order by id;
select has_table_privilege('ann', 'sales', 'select'), has_table_privilege('ben', 'sales', 'select'), has_column_privilege('ann', 'sales', 'note', 'update');
-- It can itself be undone, and no sequence goes back.
restore table sales to system time :'damaged';
insert into sales (thing, price) values ('e', 5) returning id > 3, extra;
select thing, price from sales order by id;
set role ann;
restore table sales to system time :'before';
restore table sales to system time :'before' as mine;
set role boss;
begin; restore table sales to system time :'before'; rollback;
restore table sales to system time :'before' as sales_before;
\set VERBOSITY sqlstate
restore table sales_before to system time :'before';
restore table sales to system time '-1 year';
restore table sales to system time '1 hour';
\set VERBOSITY default

-- Today's policies and views read the same columns afterwards, whatever these are called.
create table notes (a name, b name); insert into notes values ('ann', 'ben');
select clock_timestamp() as before \gset
alter table notes rename a to c; alter table notes rename b to a; alter table notes rename c to b;
alter table notes enable row level security; create policy own on notes using (b = current_user); grant select on notes to public;
create view authors as select b from notes;
restore table notes to system time :'before';
table authors;
set role ben; table notes; set role ann; table notes; set role boss;

-- RESTORE keeps foreign keys true.
create table parent (id int primary key, up int references parent);
create table child (parent int references parent on delete cascade);
insert into parent values (1, null), (2, 1); insert into child values (2);
select clock_timestamp() as before \gset
delete from parent where id = 2; insert into parent values (3); insert into child values (3);
restore table child to system time :'before';
restore table parent to system time :'before';
delete from child;
restore table parent to system time :'before';
restore table child to system time :'before';
table child;
delete from parent where id = 1;
delete from parent;
select count(*) from child;
select kind, state, count(*) from linera_catalog.jobs where kind = 'restore' group by 1, 2 order by 2;

-- A copy of the past has no grant that has been revoked since.
create database shop;
\connect shop
set role boss;
create table t (v int); insert into t values (1); grant select on t to ann, ben;
create temporary table mine (v int);
select clock_timestamp() as before \gset
delete from t; revoke select on t from ben;
create database past template shop as of system time :'before';
reset role; alter role ann createdb; set role ann;
create database stolen template shop;
\connect past
select v, has_table_privilege('ann', 't', 'select'), has_table_privilege('ben', 't', 'select') from t;
select count(*) from pg_class where relname = 'mine';
\connect postgres
select command, objects, role_name from linera_catalog.ddl_log where database_name = 'shop' order by position;

-- Anybody with CREATEDB may copy a template, but not the past of others' tables.
alter database shop is_template true;
select clock_timestamp() as since \gset
set role ann;
create database peek template shop as of system time :'before';
create database peek template shop as of system time :'since';
create database peek template shop;
