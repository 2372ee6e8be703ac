-- The dialect 17. dialect-17.out is the output of PostgreSQL 17 for "psql -X -q -e".
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only on
\pset null ~

-- Numbers, intervals and times
select 1_000_000, 0xff, 0o17, 0b101, 1_0.5e1_0, -0x80000000, pg_typeof(0x100000000);
select '1_000'::int, '0x7fff'::smallint, '0b11'::bigint, '1_2.3_4'::numeric, '0xFFFFFFFFFFFFFFFFFF'::numeric;
select '1__0'::int;
select '0x8000'::smallint;
select interval 'infinity', -interval 'infinity', isfinite(interval '-infinity'), interval 'infinity' > '999999 years';
select timestamp 'infinity' - timestamp '2020-01-01', date '2020-01-01' + interval '-infinity', extract(epoch from interval 'infinity');
select interval 'infinity' + interval '-infinity';
select date_bin('infinity', now(), now());
select sum(i), avg(i), min(i) from unnest('{1 day,infinity}'::interval[]) i;
select timestamp '2020-06-01 12:00' at local, timestamptz '2020-06-01 12:00+02' at local;
select to_timestamp('2020-06-01 12:00 EST', 'YYYY-MM-DD HH24:MI TZ'), to_timestamp('2020-06-01 12:00 +05:30', 'YYYY-MM-DD HH24:MI OF');
select pg_input_is_valid('12x', 'int'), pg_input_is_valid('12', 'int'), sql_error_code from pg_input_error_info('abc', 'varchar(2)');
select system_user is null, upper('é' collate pg_c_utf8), 'a' < 'B' collate unicode;

-- SQL/JSON
select json('{"a":  1}'), json_scalar(1.50), json_scalar(date '2020-01-02'), json_serialize('[1, 2]'::json returning bytea);
select json('{"a": 1, "a": 2}' with unique keys);
select t is json, t is json scalar, t is json array, t is json object with unique keys from (values ('1'), ('[]'), ('{"a":1,"a":2}'), ('{'), (null)) v (t);
select json_object('a': 1, 'b' value null absent on null), json_object('a': '[1]' format json returning jsonb), json_object();
select json_array(1, null, 'x'), json_array(1, null null on null returning text), json_array(select generate_series(1, 3));
select json_objectagg(k: k * 2 returning jsonb), json_arrayagg(nullif(k, 2) order by k desc) from generate_series(1, 3) k;
create table docs (id int primary key, doc jsonb);
insert into docs values (1, '{"name": "a", "n": 5, "items": [{"sku": "x", "tags": [1, 2]}, {"sku": "y"}]}'), (2, '{"name": ["b"], "n": "five"}');
select id, json_exists(doc, '$.items[*] ? (@.sku == $s)' passing 'y' as s), json_value(doc, '$.n' returning int default -1 on error),
    json_query(doc, '$.name'), json_query(doc, '$.name' returning text omit quotes), json_query(doc, '$.items[*].sku' with wrapper) from docs order by 1;
select json_value(doc, '$.n' returning int error on error) from docs where id = 2;
select json_value(doc, '$.none' error on empty) from docs where id = 1;
select json_value(doc, '$.name' error on error) from docs where id = 2;
create view lines as select id, t.* from docs, json_table(doc, '$.items[*]' as items columns (
    n for ordinality, sku text, has_tags boolean exists path '$.tags', nested path '$.tags[*]' as tags columns (tag int path '$'))) t;
select * from lines order by 1, 2, 5;
select pg_get_viewdef('lines');
create index by_n on docs ((json_value(doc, '$.n' returning text)));
select pg_get_indexdef('by_n'::regclass);
select jsonb_path_query('"12"', '$.integer() + 1'), jsonb_path_query('1.25', '$.decimal(3, 1)'), jsonb_path_query('"2020-01-02"', '$.date()'),
    jsonb_path_query('"yes"', '$.boolean().string()'), jsonb_path_query('"12:00:00+02"', '$.time_tz()');

-- MERGE
create table stock (item int primary key, n int);
insert into stock values (1, 10), (2, 20), (3, 30);
with changed as (
    merge into stock using (values (1, 1), (2, -20), (4, 4)) d (item, n) on stock.item = d.item
    when matched and stock.n + d.n = 0 then delete
    when matched then update set n = stock.n + d.n
    when not matched by source then update set n = -stock.n
    when not matched by target then insert values (d.item, d.n)
    returning merge_action() as action, stock.*)
select * from changed order by 2;
create view plenty as select item, n from stock where n > 0 with check option;
merge into plenty using (values (4), (5)) d (item) on plenty.item = d.item when matched then update set n = 44 when not matched then insert values (d.item, 5);
merge into plenty using (values (4)) d (item) on plenty.item = d.item when matched then update set n = 0;
copy (merge into stock using (values (5)) d (k) on item = k when matched then delete returning merge_action(), item) to stdout;
select merge_action();
select * from stock order by 1;

-- DDL and COPY
create table made (n int, twice int generated always as (n * 2) stored, note text storage external default 'none');
copy made (n, note) from stdin (default '?', on_error ignore);
1	?
x	skipped
2	given
\.
alter table made alter twice set expression as (n * 3);
select * from made order by 1;
copy made (n, note) to stdout (format csv, force_quote *);
create statistics on n, note from made;
select stxname from pg_statistic_ext;
create domain positive as int;
alter domain positive add not null;
select null::positive;
create table parted (id int generated always as identity, k int) partition by list (k);
create table part partition of parted default;
insert into part (k) values (1) returning id;
insert into part values (9, 1);
insert into part overriding user value values (9, 1) returning id;
update part set id = 5;
create table alike (like part including all);
select table_name, is_identity, identity_generation from information_schema.columns where table_name in ('part', 'alike') and column_name = 'id' order by 1;
create table base (a int, g int generated always as (a * 2) stored);
create table heir (g int generated always as (a * 3) stored) inherits (base);
create table whole (like base including all) partition by list (a);
create table piece1 partition of whole (g generated always as (a * 7) stored) for values in (1);
create table piece2 partition of whole for values in (2);
insert into heir values (5);
insert into whole values (1), (1);
insert into whole values (2) returning g;
update whole set a = 3 - a;
select * from whole order by 1;
select * from base;
create index on base (g);
alter table base add b int default 5, alter g set expression as (a + b);
alter table base alter g set expression as (a + 100), alter g type numeric, drop b;
select * from base where g = 105;
select count(*) from (select 1), pg_size_bytes('1 B'), pg_stat_reset_shared('io'), pg_available_extensions() where name = 'plpgsql';
reindex table information_schema.sql_features;
create function arrays() returns text language plpgsql as $$
declare a base.a%type[] = '{1}'; b base%rowtype array[2] = array[(1, 2)]; own oid;
begin get diagnostics own = pg_routine_oid; return concat(a, b, own::regproc); end $$;
select arrays();

-- ON ERROR handles an unknown name, but no error of a routine.
create table children (item int references stock);
create function adopts(int) returns boolean language plpgsql as 'begin insert into children values ($1); return true; end';
create domain adopted as int check (adopts(value));
create table orphans (a adopted, r regclass);
copy orphans (a) from stdin (on_error ignore);
99
\.
select json_value('98', '$' returning adopted);
select json_value('"missing"', '$' returning regclass), count(*) from children;

-- Privileges
create role keeper;
create role crew;
create role boss createrole;
grant maintain on made to keeper;
select has_table_privilege('keeper', 'made', 'maintain'), has_table_privilege('crew', 'made', 'maintain'), relacl from pg_class where relname = 'made';
grant keeper to crew with inherit false;
grant boss to crew with set false;
select roleid::regrole, inherit_option, set_option, pg_has_role('crew', roleid, 'usage'), pg_has_role('crew', roleid, 'set')
    from pg_auth_members where member = 'crew'::regrole order by roleid::regrole::text;
grant create on schema public to crew, boss;
set session authorization crew;
create function whose() returns name security definer return current_user;
reindex table made;
set role boss;
reassign owned by crew to boss;
alter default privileges for role keeper grant select on tables to crew;
set role keeper;
reindex table made;
reset session authorization;
create table hidden (id int);
grant all on hidden to keeper;
alter table hidden enable row level security;
create policy reads on hidden for select using (id < 5);
create policy adds on hidden for insert with check (true);
set role keeper;
merge into hidden using (values (9)) s (id) on hidden.id = s.id when not matched then insert values (s.id) returning hidden.*;
merge into hidden using (values (9)) s (id) on hidden.id = s.id when not matched then insert values (s.id);
set session authorization boss;
create role hired;
alter role hired login;
select admin_option, inherit_option, set_option from pg_auth_members where roleid = 'hired'::regrole;
reset session authorization;
drop owned by keeper, crew, boss;
drop role hired, crew, keeper, boss;

-- The locale C
create database plain template template0 locale 'C' encoding 'UTF8';
\connect plain
select upper('é'), 'é' ~ '\w', '"É"'::jsonb @@ '$ like_regex "é" flag "i"', to_tsvector('simple', 'ÉCOLE'), datcollate, datctype from pg_database where datname = 'plain';
\connect template1
drop database plain;

-- Labels of ltree
create extension ltree;
select 'blog.my-post'::ltree ~ '*.my-p*', 'a-b'::ltree @ 'a-b & !c', nlevel(repeat('a', 1000)::ltree), 'a-b'::ltree > 'a.b';
select repeat('a', 1001)::ltree is null;

-- DO NOTHING needs no outer join. A view hides rows from MERGE, also above an INSTEAD OF trigger.
create table lower_rows as select 1 as id union select 2 union select 3;
merge into lower_rows t using (values (1), (2), (3)) s (id) on t.id <= s.id and t.id >= s.id when not matched by source then delete when not matched then do nothing;
create view triggered as select distinct * from lower_rows;
create function pass() returns trigger language plpgsql as 'begin return coalesce(new, old); end';
create trigger pass instead of insert or update or delete on triggered for each row execute function pass();
create view filtered as select * from triggered where id > 1;
with done as (merge into filtered f using (values (1), (2)) s (id) on f.id = s.id when matched then update set id = 7
    when not matched then insert values (s.id) when not matched by source then delete returning merge_action(), f.id)
select * from done order by 1;

-- A dump grants on the support functions of extensions.
set client_min_messages = warning;
grant all on function ltree_compress(internal) to pg_monitor;
grant all on function ltree_compress(int) to pg_monitor;
