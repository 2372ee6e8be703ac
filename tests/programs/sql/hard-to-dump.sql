-- What a dump gets wrong first: names, orders, circles and rare clauses. Without the last part PostgreSQL 15 takes it too.
set client_min_messages = warning;

-- Texts that look like the end of a statement, of a comment or of a COPY, and like commands of psql
create role "r'
\! touch ran
";
create schema odd;
set search_path = odd;
create type "e\" as enum ('a''b', e'\\', e'\n\\! touch ran\n', '');
create table "t
\.
" ("USER" serial primary key, "c\" text default e';\n\\gexec' check ("c\" <> ' WITH (shards=''2'')'), "%s %I" "e\" default '', a int[]);
insert into "t
\.
" ("c\") values ('\.'), (e'\n\\.\n'), ('; \! touch ran'), (e'\r'), (null);
create view "v/*" as select a[1: "USER"], e'\n-- LineraDB database dump complete\n'::text as "$a$" from "t
\.
";
comment on view "v/*" is e'*/\n\\! touch ran\n''\\';
grant select on "v/*" to "r'
\! touch ran
";
reset search_path;
alter schema odd rename to "s""
\! touch ran
-- ; :USER $$";

-- Each needs one whose name and OID come later
create table a_first (id int primary key);
create view a_view as select 1 as n;
create type z_enum as enum ('x', 'y');
create table z_rows (e z_enum, n int generated always as identity (start 5 increment -1 minvalue -9 maxvalue 9 cycle));
create type m_span as range (subtype = z_enum, multirange_type_name = a_spans);
create domain b_rows as z_rows[] default '{}' check (value is distinct from null::z_rows[]);
alter table a_first add r b_rows, add s a_spans, add drawn int default nextval('z_rows_n_seq'), add named regclass default 'a_view';
create or replace view a_view as select count(*)::int as n from z_rows where e = 'x';
create table a_computed (n int, is_first boolean generated always as (case when n > 0 then 'x'::z_enum else 'y'::z_enum end = 'x') stored);
create view a_cast as select 'x'::z_enum::text as t, last_value from z_rows_n_seq;
create view a_grouped as select id, drawn from a_first group by id;
insert into a_first (id) values (1);
insert into a_computed values (1);
insert into z_rows values ('x'), ('y');

-- Circles
create view ring as select 1 as n;
create table ring_rows (id int, whole ring);
create or replace view ring as select id as n from ring_rows;
create index ring_index on ring_rows (id);
create view index_name as select 'ring_index'::regclass as i;
create table hen (id int primary key, egg int);
create table egg (id int primary key, hen int references hen, whole hen);
alter table hen add foreign key (egg) references egg, add check (null::egg is null);
insert into hen values (1, null);
insert into egg values (1, 1);
update hen set egg = 1;

-- Materialized views that read each other, one through a view that has no rows
create materialized view z_base as select id from hen;
create view m_between as select * from z_base;
create materialized view a_top as select * from m_between;
refresh materialized view z_base with no data;

-- Rare clauses
create table rare (a int primary key with (fillfactor = 50), b text collate "C", c int not null, unique (c) include (b) with (fillfactor = 60),
    d int unique deferrable initially deferred, exclude (a with =) where (a > 1));
alter table rare alter b set (n_distinct = 5), replica identity using index rare_c_b_key, cluster on rare_pkey, force row level security;
alter table egg replica identity full;
create rule quiet as on insert to rare do also (insert into hen values (2); insert into hen values (3));
alter table rare disable rule quiet;
comment on rule quiet on rare is 'off';
create policy everybody on rare for update using (a > 0) with check (exists (select from hen));
comment on policy everybody on rare is 'all';
create statistics rare_both on a, c from rare;
alter statistics rare_both set statistics 7;
comment on statistics rare_both is 'both';
alter view m_between alter id set default 7;
create domain small as int;
create table too_large (n small);
insert into too_large values (100);
alter domain small add constraint below_ten check (value < 10) not valid;
comment on constraint below_ten on domain small is 'from now on';
create collation bytes from "C";
comment on collation bytes is 'plain';
create type nothing as ();
create type no_labels as enum ();
create table only_computed (n int generated always as (1) stored);
insert into only_computed default values;
comment on schema public is 'ours';
comment on database hard is '100 %';
alter database hard set search_path = "a, b", public;

-- routines: a body with quotes and a line that psql would run, a table whose default and check read it, and a trigger that must not fire in a restore
create function "odd; name"("a b" text default 'it''s') returns text language plpgsql as $body$ begin return $function$
\! touch ran
$function$ || "a b"; end $body$;
create table counted (n int, note text);
create function next_count() returns int stable begin atomic select coalesce(max(n), 0) + 1 from counted; end;
create function is_small(counted) returns bool immutable language sql as 'select $1.n < 10';
alter table counted alter n set default next_count(), add check (is_small(counted));
create procedure count_one() begin atomic insert into counted (note) values ("odd; name"()); end;
create aggregate "all of"(anycompatible) (sfunc = array_append, stype = anycompatiblearray, initcond = '{}');
call count_one();
create function spoil() returns trigger language plpgsql as 'begin new.n := 9; return new; end';
create trigger "odd trigger" before insert on counted for each row execute function spoil('it''s');

-- LineraDB's own, and an extension whose first privileges are not in its catalog
create schema watch;
create extension pg_stat_statements schema watch;
revoke select on watch.pg_stat_statements from public;
create table own (id int primary key with (shards = 2, fillfactor = 90), n int) with (gc_window = '7 days');
create index own_n on own (n) with (fillfactor = 80, shards = 3) where n > 0;
create materialized view own_view with (gc_window = '1h') as select 1 as n;
alter database hard set gc_window = '2 days';
alter database hard set linera.shipping = off;
-- Triggers come behind the rows: this one would change them.
create table public.watched (id int, "Odd text" text, words tsvector);
insert into public.watched values (1, 'before', '');
create trigger "Fill; it" before insert or update of "Odd text" on public.watched for each row when (new."Odd text" <> 'it''s')
    execute function tsvector_update_trigger(words, 'pg_catalog.simple', 'Odd text');
create constraint trigger late after delete on public.watched initially deferred for each row execute function suppress_redundant_updates_trigger();
alter table public.watched disable trigger late, enable always trigger "Fill; it";
comment on trigger "Fill; it" on public.watched is 'fills words';
comment on constraint late on public.watched is 'never fires';
create publication "Odd; feed" for table public.watched (id, "Odd text") where ("Odd text" <> 'it''s') with (publish = 'insert, truncate');
create publication silent for tables in schema public with (publish = '', publish_via_partition_root);
create publication everything for all tables with (publish = 'insert');
comment on publication "Odd; feed" is 'has a filter';
create function refuse_drops() returns event_trigger language plpgsql as $$ begin raise '% is disabled', tg_tag; end $$;
create event trigger "Odd; guard" on ddl_command_start when tag in ('drop table', 'drop schema') execute function refuse_drops();
