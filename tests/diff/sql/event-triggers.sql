-- Event triggers: their definitions, when they fire, and what they learn.
create table seen (n serial, event text, tag text, what text);
create function note_start() returns event_trigger language plpgsql as $$
begin insert into seen (event, tag) values (tg_event, tg_tag); end $$;
create function note_end() returns event_trigger language plpgsql as $$
declare r record;
begin
    for r in select * from pg_event_trigger_ddl_commands() loop
        insert into seen (event, tag, what) values ('end', tg_tag, concat_ws(' | ', r.command_tag, r.classid::regclass, r.objsubid, r.object_type, r.schema_name, r.object_identity,
            r.object_identity = (select identity from pg_identify_object(r.classid, r.objid, r.objsubid) where r.classid <> 'pg_largeobject'::regclass and r.schema_name is distinct from 'pg_temp')));
    end loop;
end $$;
create function note_drop() returns event_trigger language plpgsql as $$
begin
    insert into seen (event, tag, what)
    select 'drop', tg_tag, concat_ws(' | ', classid::regclass, objsubid, original, normal and object_type !~ 'sequence|default|constraint|rule', is_temporary, object_type, schema_name, object_name, object_identity, address_names, address_args)
    from pg_event_trigger_dropped_objects() where schema_name is distinct from 'pg_toast' and object_identity not like '%RI_Constraint%' order by object_identity collate "C", object_type;
end $$;
create function news() returns setof text language sql as $$ with d as (delete from seen returning *) select concat_ws(': ', event, tag, what) from d order by n $$;
-- Definitions.
select note_start();
create function bad(int) returns event_trigger language plpgsql as 'begin end';
create function bad() returns event_trigger language sql as 'select 1';
create function bad() returns event_trigger language plpgsql as 'begin return 1; end';
create event trigger t on ddl_command_start execute function news();
create event trigger t on ddl_command_start execute function missing();
create event trigger t on sunrise execute function note_start();
create event trigger t on ddl_command_start when food in ('x') execute function note_start();
create event trigger t on ddl_command_start when tag in ('sandwich') execute function note_start();
create event trigger t on ddl_command_start when tag in ('create role') execute function note_start();
create event trigger t on table_rewrite when tag in ('create table') execute function note_start();
create event trigger t on ddl_command_start when tag in ('drop table') and tag in ('drop view') execute function note_start();
select * from pg_event_trigger_ddl_commands();
select * from pg_event_trigger_dropped_objects();
select pg_event_trigger_table_rewrite_oid();
create event trigger t on ddl_command_start when tag in ('create table', 'Drop Table', 'select into', 'alter view') execute function note_start();
create event trigger t on ddl_command_start execute function note_start();
comment on event trigger t is 'a comment';
alter event trigger t rename to at_start;
select evtname, evtevent, evtfoid::regproc, evtenabled, evttags, obj_description(oid, 'pg_event_trigger'), pg_describe_object(tableoid, oid, 0) from pg_event_trigger;
drop function note_start;
create role event_user;
alter event trigger at_start owner to event_user;
set role event_user;
create event trigger mine on ddl_command_start execute function note_start();
drop event trigger at_start;
reset role;
drop role event_user;
-- When they fire.
create table a (x int);
create view v as select 1 as x;
alter view v rename column x to y;
select 1 as x into b;
drop table if exists missing;
drop table missing;
alter event trigger at_start disable;
drop table a;
alter event trigger at_start enable replica;
create table a (x int);
set session_replication_role = replica;
drop table a;
alter event trigger at_start enable always;
reset session_replication_role;
drop table b;
drop view v;
select news();
drop event trigger at_start;
drop event trigger at_start;
drop event trigger if exists at_start;
-- What they learn.
create event trigger at_end on ddl_command_end execute function note_end();
create event trigger at_drop on sql_drop execute function note_drop();
create schema "My schema" create table one (id serial primary key, v text default 'x' check (v <> ''));
create view "My schema".w as select v from "My schema".one;
create table two (id int generated always as identity unique, one int references "My schema".one);
create index on two (one);
alter index two_one_idx rename to by_one;
create table if not exists two (x int);
select news();
alter table two add column extra text default 'e', add constraint positive check (one > 0);
alter table two rename extra to more;
alter table two rename constraint positive to above_zero;
comment on column two.more is 'c';
comment on constraint above_zero on two is 'c';
comment on index by_one is 'c';
comment on schema "My schema" is 'c';
grant select on two to public;
alter default privileges grant select on sequences to public;
create policy p on two using (true);
alter policy p on two rename to q;
create rule r as on update to two do also notify x;
create function f(a int, b text[], out c int) language sql as 'select 1';
alter function f stable;
create function g() returns trigger language plpgsql as 'begin return new; end';
create trigger g before insert on two for each row execute function g();
create type mood as enum ('sad');
alter type mood add value 'glad';
create type span as range (subtype = int);
create type pair as (a int, b mood);
create domain small as int constraint below check (value < 10);
create function h(mood, pair[]) returns int language sql as 'select 1';
create materialized view m as select 1 as x;
refresh materialized view m;
create table three as select 1 as x;
alter table three set schema "My schema";
create sequence s;
alter sequence s restart;
create temp table scratch (x int);
truncate two;
select news();
alter table two alter more drop default;
alter table two drop more, drop constraint above_zero;
drop index by_one;
drop trigger g on two;
drop policy q on two;
drop rule r on two;
drop function f, g;
alter domain small drop constraint below;
drop table scratch;
select news();
drop type mood cascade;
drop type pair;
drop materialized view m;
drop schema "My schema" cascade;
drop table two;
select news();
-- A trigger can reject the statement, and can run DDL.
drop event trigger at_drop;
create table kept (x int);
insert into kept values (1);
create function reject() returns event_trigger language plpgsql as $$ begin raise 'no % here', tg_tag; end $$;
create event trigger reject on sql_drop execute function reject();
drop table kept;
alter table kept drop x;
drop table if exists missing;
select * from kept;
drop function reject cascade;
create function secure() returns event_trigger language plpgsql as $$
begin execute format('alter table %s enable row level security', object_identity) from pg_event_trigger_ddl_commands() where object_type = 'table'; end $$;
create event trigger secure on ddl_command_end when tag in ('CREATE TABLE') execute function secure();
create table secured (x int);
select relrowsecurity from pg_class where oid = 'secured'::regclass;
create function note_rewrite() returns event_trigger language plpgsql as $$
begin insert into seen (event, tag, what) values (tg_event, tg_tag, pg_event_trigger_table_rewrite_oid()::regclass || ' ' || pg_event_trigger_table_rewrite_reason()); end $$;
create event trigger rewrite on table_rewrite execute function note_rewrite();
alter table kept alter x type bigint;
alter table kept add y float8 default random();
alter table kept add z int default 1;
select news();
select evtname from pg_event_trigger order by 1;
