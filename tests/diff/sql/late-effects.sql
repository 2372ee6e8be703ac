-- Event triggers, rules and hidden calls run when, and as often as, they run in PostgreSQL.
create table log (id serial, what text);
create table t (k int primary key, a int, s varchar(10));
insert into t values (1, 1, 'a'), (2, 1, 'b');
create domain positive as int check (value > 0);
create function note_rewrite() returns event_trigger language plpgsql as $$
begin
    insert into log (what) values (pg_event_trigger_table_rewrite_oid()::regclass || ' ' || pg_event_trigger_table_rewrite_reason());
end $$;
create event trigger note_rewrite on table_rewrite execute function note_rewrite();
alter table t alter a type int using a + 1;
alter table t alter a type int using a;
alter table t alter s type varchar(20) using s::varchar(20);
alter table t alter s type varchar(30) using s::varchar(1);
alter table t add b int default 5, add c int;
alter table t add d positive;
alter table t add e float8 default random(), alter c type bigint;
create table parts (k int, v int) partition by list (k);
create table part1 partition of parts for values in (1);
alter table parts alter v type int using -v;
select what from log order by id;
drop event trigger note_rewrite;
truncate log;

create function note_end() returns event_trigger language plpgsql as $$
begin
    insert into log (what) select command_tag || ' ' || object_identity || ' ' || coalesce((select indisvalid::text from pg_index where indexrelid = objid), '')
    from pg_event_trigger_ddl_commands();
end $$;
create function note_drop() returns event_trigger language plpgsql as $$
begin
    insert into log (what) select 'dropped ' || object_identity || ' ' || (to_regclass(object_identity) is null) from pg_event_trigger_dropped_objects();
end $$;
create event trigger note_end on ddl_command_end execute function note_end();
create event trigger note_drop on sql_drop execute function note_drop();
create unique index concurrently duplicated on t (a);
create index concurrently built on t (a);
drop index concurrently built;
alter table parts detach partition part1 concurrently;
select what from log order by id;
drop event trigger note_end;
drop event trigger note_drop;
truncate log;

create view entry as select k from t;
create rule answer as on insert to entry do instead select new.k * 2 as twice;
insert into entry values (4), (5);
create rule removed as on delete to t do also select old.k, old.s;
delete from t where k = 2;
delete from t returning a;

create type shade as enum ('dark');
create function shade_json(shade) returns json language sql as $$ insert into log (what) values ('json') returning to_json(what) $$;
create function shade_text(shade) returns text language sql as $$ insert into log (what) values ('text') returning what $$;
create cast (shade as json) with function shade_json(shade);
create cast (shade as text) with function shade_text(shade);
create table shades as select 'dark'::shade s from generate_series(1, 60);
select count((select json_build_array(s))) from shades;
select count((select row_to_json(row(array[s])))) from shades;
select count((select json_agg(x) from (select s) x)) from shades;
select count(*) from shades, lateral (select to_jsonb(s) j offset 0) x where j is not null;
select what, count(*) from log group by what;

create sequence draws;
create table words as select chr(96 + n) w from generate_series(1, 9) n;
create function same(text) returns text volatile language plpgsql as 'begin return $1; end';
select nextval('draws') from words order by same(w) collate "en-x-icu" limit 2;
select same(w) collate "en-x-icu", nextval('draws') from words order by 1 desc limit 2 offset 1;
select same(w) collate "en-x-icu" v, nextval('draws') from words order by length(w), w collate "de-x-icu", v fetch first 1 row with ties;
with chosen as materialized (table words) select same(w) collate "en-x-icu", nextval('draws') from chosen order by 1 limit (select 1 from chosen limit 1);
select w, (select same(i.w || o.w) collate "en-x-icu" from words i order by 1 desc limit ascii(o.w) / 97) from words o;
select same(w) collate "en-x-icu", count(*) from words group by 1 order by 1 limit 2;
select same(w) collate "en-x-icu", rank() over (order by w) from words order by 1 desc limit 2;
select same(w) collate "en-x-icu" from words order by 1 limit 1 for update;
select 'b' collate "en-x-icu" < any (select same(w) || nextval('draws') from words order by w limit 2);
select currval('draws');
