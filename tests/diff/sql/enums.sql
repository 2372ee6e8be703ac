-- Enums: order, added and renamed values, indexes, dependencies, catalogues.
create type mood as enum ('sad', 'ok', 'happy');
create type nothing as enum ();
create type twice as enum ('a', 'a');
create type mood as enum ('x');
create type long_label as enum ('0123456789012345678901234567890123456789012345678901234567890123');
select 'ok'::mood, 'ok'::mood < 'happy', 'sad'::mood::text, 'happy'::text::mood, pg_typeof('ok'::mood)::text;
select 'glad'::mood;
select 'ok'::mood = 'ok'::text;
select 'ok'::mood + 1;
select enum_first(null::mood), enum_last(null::mood), enum_range(null::mood), enum_range('ok'::mood, null), enum_range(null::nothing);
select enum_first(null::nothing);
create table people (id int primary key, m mood default 'ok' check (m <> 'sad' or id > 2), all_of mood[]);
create index people_m on people (m desc);
create unique index people_happy on people ((id % 2)) where m = 'happy';
insert into people values (1, 'happy', '{sad,ok}'), (2, default, array['happy'::mood]), (3, 'sad', null), (4, null, '{}');
insert into people values (0, 'sad');
insert into people values (5, 'happy');
create view cheerful as select id, m from people where m >= 'ok' and m in ('ok', 'happy') and m <> all ('{sad}');
alter type mood add value 'low' before 'ok';
alter type mood add value 'abysmal' before 'sad';
alter type mood add value 'fine' after 'ok';
alter type mood add value 'ecstatic';
alter type mood add value 'ok';
alter type mood add value if not exists 'ok';
alter type mood add value 'new' after 'absent';
insert into people values (6, 'low'), (7, 'abysmal'), (8, 'fine'), (9, 'ecstatic');
select id, m from people order by m, id;
select id from people where m > 'sad' and m <= 'fine' order by m desc;
select min(m), max(m), count(distinct m), array_agg(m order by m desc) from people;
select a.id, b.id from people a join people b on a.m = any (b.all_of) order by 1, 2;
select m, count(*) from people group by m order by m nulls first;
select case m when 'ok' then 1 else 0 end, coalesce(m, 'low'), greatest(m, 'ok'), nullif(m, 'ok') from people order by id;
select m from people union select 'sad' order by 1;
select enumlabel, enumsortorder from pg_enum where enumtypid = 'mood'::regtype order by 2;

-- What is stored follows a new name.
alter type mood rename value 'ok' to 'so-so';
alter type mood rename value 'ok' to 'other';
alter type mood rename value 'sad' to 'happy';
create schema elsewhere;
alter type mood rename to temper;
alter type temper set schema elsewhere;
insert into people (id) values (10);
select * from cheerful order by id;
select id, m, all_of from people order by id;
select pg_get_expr(adbin, adrelid), format_type(atttypid, atttypmod)
  from pg_attrdef join pg_attribute on attrelid = adrelid and attnum = adnum where adrelid = 'people'::regclass;
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'people'::regclass and contype = 'c';
select pg_get_indexdef('people_happy'::regclass);
select typname, typtype, typcategory, typnamespace::regnamespace::text, typelem::regtype::text, typarray::regtype::text
  from pg_type where typname like '%temper' order by 1;
select column_name, data_type, udt_schema, udt_name from information_schema.columns where table_name = 'people' order by ordinal_position;
select 'ok'::temper;
comment on type elsewhere.temper is 'how one feels';
select obj_description('elsewhere.temper'::regtype, 'pg_type');

-- Transactions.
begin;
alter type elsewhere.temper add value 'undone';
create type brief as enum ('x');
select 'x'::brief;
rollback;
select 'undone'::elsewhere.temper;
select 'x'::brief;
begin;
declare kept cursor with hold for select m from people order by id;
commit;
fetch 3 from kept;
close kept;
prepare by_mood(elsewhere.temper) as select id from people where m = $1 order by 1;
execute by_mood('so-so');
alter type elsewhere.temper add value 'later';
execute by_mood('later');

-- The way that migration tools replace an enum.
create type next_temper as enum ('happy', 'so-so');
create table small (m elsewhere.temper default 'happy');
insert into small values ('so-so'), ('happy');
alter table small alter m type next_temper;
alter table small alter m drop default, alter m type next_temper using m::text::next_temper, alter m set default 'so-so';
insert into small default values;
select m from small order by m;
alter table small add column n next_temper not null default 'happy';
select m, n from small order by m;

-- Keys.
create table parent (m next_temper primary key);
create table child (m next_temper references parent on update cascade);
create table stranger (m elsewhere.temper references parent);
insert into parent values ('happy');
insert into child values ('happy');
insert into child values ('so-so');
update parent set m = 'so-so';
select * from child;
insert into parent values ('so-so') on conflict (m) do update set m = excluded.m returning m;
select to_json(m), to_jsonb(array[m]), row_to_json(parent) from parent;

-- Owners and privileges.
create role enum_user;
grant create on schema public to enum_user;
revoke usage on type next_temper from public;
set role enum_user;
create table refused (m next_temper);
alter type next_temper add value 'mine';
drop type next_temper;
select has_type_privilege('next_temper', 'usage');
reset role;
drop role enum_user;
alter type nothing owner to enum_user;
revoke create on schema public from enum_user;
drop role enum_user;
drop owned by enum_user;
drop role enum_user;
select to_regtype('nothing');

-- Dependencies.
drop type elsewhere.temper;
drop schema elsewhere;
drop type elsewhere._temper;
drop table next_temper;
drop domain next_temper;
drop schema elsewhere cascade;
select * from people order by id;
select * from cheerful;
drop type if exists absent, next_temper cascade;
select count(*) from pg_enum;

-- Empty labels, among words that belong to other forms of the statement.
create type renamed as enum ('', 'z');
alter type renamed add value 'rename' before '';
alter type renamed add value 'a' before ''; select 'rename';
alter type renamed add value 'b'; select $$after ''$$;
alter type renamed add value 'c' after /* nothing */ $$$$;
alter type renamed add value U&'d' uescape '!' after U&'' uescape '!';
select enum_range(null::renamed);
select 1; alter type renamed rename value '' to 'e'; alter type renamed add value '';
alter type renamed rename value 'z' to '';
select enum_range(null::renamed);

-- A prepared statement reads its literals again when it is analysed again.
create table labelled (x renamed);
prepare by_label as select x from labelled where x = 'a';
execute by_label;
alter type renamed rename value 'a' to 'y';
alter table labelled add column n int;
execute by_label;
