-- The database of tests/diff/copies. Empty lines separate its parts. Each part has a schema of its own, @, and the roles ann, bob and cy.
-- <<a|b>> is a choice. ? is the marker that PURGE must erase. A first line "-- 17" needs that dialect; "-- small" is also in the round of seed 1.
-- A line "-- migrate: SQL" removes what stops a migration. Statements end at the end of a line.

-- small: columns
create collation @.c (provider = icu, locale = '<<de|sv|und-u-ks-level2>>'<<, deterministic = false|>>);
create sequence @.s <<as smallint start 7 increment 3 minvalue -5 maxvalue 900 cache 2 cycle|increment -2 start -4|>>;
create table @.t (k int generated <<always|by default>> as identity <<(start 5 increment 2)|>> primary key, n <<bigserial|serial>>,
    v varchar(<<80|90>>) collate <<@.c|"C">> not null, d int default nextval('@.s'), g int generated always as (k * <<2|3>>) stored, gone int)
    <<with (fillfactor = 70, autovacuum_enabled = false)|with (gc_window = '2h')|>>;
insert into @.t (v) values ('?'), ('b');
alter table @.t drop gone;
alter table @.t alter d set (n_distinct = <<5|-0.5>>), alter n set statistics <<200|0>>, alter v set storage <<external|main>>;
comment on column @.t.v is '<<it''s|two\nlines>>';
comment on table @.t is 'a table';
comment on sequence @.s is 'a sequence';
comment on collation @.c is 'an order';
grant select (v), update (d) on @.t to bob <<with grant option|>>;
grant <<all|select|insert, delete>> on @.t to cy;
grant usage on sequence @.s to <<bob|public>>;
create table @.large (k int primary key, body text, doc jsonb<<, source regclass default '@.t'|>>);
insert into @.large select i, '?' || repeat(md5(i::text), i * 100), jsonb_build_array(repeat('x', i * 2500)) from generate_series(1, 3) i;
revoke usage on type @.t from public;
alter table @.t owner to <<ann|bob>>;
alter sequence @.s owner to cy;
alter collation @.c owner to ann;
select setval('@.s', <<40|-3>>, <<true|false>>) where (select seqincrement from pg_sequence where seqrelid = '@.s'::regclass) = 3;

-- changed tables
create table @.t (k int primary key, v text, w int);
insert into @.t values (0, '?', 0);
truncate @.t <<restart identity cascade|>>;
insert into @.t values (1, '?', 1);
alter table @.t alter w type <<bigint|numeric(9, 2)>> using w + 1;
alter table @.t add later <<int default 7|text default ''|date default '2020-02-03'>>;
alter table @.t alter later <<set default null|drop default>>;
create table @.back (k int primary key, v text);
insert into @.back values (1, '?');
drop table @.back;
undrop table @.back;
create table @.heap (v text);
insert into @.heap values ('?'), ('?');
alter table @.heap replica identity full;
create table @.analyzed (k int primary key, a int, b int, v text, tags int[]);
insert into @.analyzed select i, i % 5, nullif(i % 5, 0), '?', array[i % 3, 10 + i, 1000 + i, 2000 + i / 2] from generate_series(1, 300) i;
create index on @.analyzed (a, b);
create index on @.analyzed using gin (tags);
create statistics @.together <<(dependencies, ndistinct)|>> on a, b<<, (k + 1)|>> from @.analyzed;
alter statistics @.together set statistics <<50|0>>;
alter statistics @.together owner to ann;
comment on statistics @.together is 'correlated';
analyze @.analyzed;

-- indexes
create extension if not exists pg_trgm schema public;
create table @.t (k int, a int not null, b text, r int4range, j jsonb, primary key (k) <<with (shards = 4)|include (b)|>>);
insert into @.t values (1, 1, '?', '[1,2)', '{}'), (2, 2, null, '[3,4)', '[1]');
create unique index u on @.t (a);
create unique index n on @.t (b collate "C" <<desc nulls first|nulls first|desc nulls last>>, (a + 1)) include (j) <<nulls not distinct|>>
    <<with (fillfactor = 60)|with (shards = 3)>> where a > <<0|1>>;
create index p on @.t (lower(b) text_pattern_ops);
create index g on @.t using gist (b gist_trgm_ops (siglen = <<32|64>>));
create index on @.t using <<gin (j jsonb_path_ops)|hash (a)|brin (a)|spgist (r)>>;
alter table @.t add constraint x exclude using gist (r with &&) <<where (a > 0) deferrable initially deferred|>>;
alter table @.t add constraint later unique (a, k) deferrable;
alter table @.t replica identity using index u, cluster on <<u|p>>;
comment on index @.n is 'an index';
comment on constraint x on @.t is 'no overlap';

-- foreign keys and checks
create table @.p (a int, b int, v text, primary key (a, b));
create table @.c (k int primary key, a int default 1, b int default 1, v text, check (k > 0) no inherit);
insert into @.p values (1, 1, '?');
insert into @.c values (1, 1, 1, '?');
alter table @.c add constraint f foreign key (a, b) references @.p <<match full|>> on update <<cascade|restrict|set default>>
    on delete <<set null (a, b)|cascade|set default (b)>> <<deferrable initially deferred|deferrable|>> <<|not valid>>;
alter table @.c add constraint big check (k > 5) not valid;
comment on constraint f on @.c is 'a key';

-- disabled foreign keys
create table @.p (k int primary key);
create table @.c (k int primary key references @.p);
alter table @.c disable trigger all;
alter table @.p <<disable|enable>> trigger all;

-- inheritance and partitions
create table @.base (k int primary key, v text check (v <> ''));
create table @.heir (<<|v text, >>w int, primary key (k)) inherits (@.base);
insert into @.heir values (1, '?', 2);
create table @.ref (k int primary key);
insert into @.ref values (1), (50);
create table @.p (k int primary key references @.ref, v text) partition by <<range|list>> (k);
create table @.rest partition of @.p default;
create table @.e (k int, v text) partition by range ((k + 1), v collate "C" text_pattern_ops);
create table @.e1 partition of @.e for values from (minvalue, minvalue) to (10, 'x') partition by hash (k);
create table @.e2 partition of @.e1 for values with (modulus <<2|1>>, remainder 0);
alter table @.e2 replica identity full;
create index on only @.e (v);
insert into @.p values (1, '?'), (50, 'b');
create trigger same before update on @.p for each row execute function suppress_redundant_updates_trigger();
alter table @.rest <<disable|enable>> trigger same;

-- views and rules
create table @.t (k int primary key, v text, unused int);
insert into @.t values (1, '?');
create view @.v <<with (security_barrier, check_option = local)|with (security_invoker)|>> as select k, v from @.t where k > 0;
alter view @.v alter v set default 'none';
create materialized view @.m as select k, v from @.v;
create materialized view @.unfilled as select k from @.t with no data;
create rule r as on <<update|delete>> to @.t where old.k > 100 do <<instead|also>> insert into @.t values (old.k + 1);
alter table @.t <<disable|enable replica|enable always>> rule r;
comment on rule r on @.t is 'a rule';
comment on view @.v is 'a view';
alter table @.t rename unused to <<renamed|w>>;
alter view @.v owner to ann;
grant select on @.t to ann;
grant select on @.v to cy;

-- triggers and policies
create table @.t (k int primary key, v text);
create table @.other (k int primary key);
insert into @.t values (1, '?');
create function @.f() returns trigger language plpgsql as 'begin return new; end';
create trigger a before update of v on @.t for each row when (old.v <> new.v) execute function @.f('x', '<<y|>>');
create trigger b after update on @.t referencing old table o new table n for each <<statement|row>> execute function @.f();
create constraint trigger c after insert on @.t from @.other deferrable initially <<deferred|immediate>> for each row execute function @.f();
alter table @.t disable trigger a;
comment on trigger a on @.t is 'a trigger';
comment on constraint c on @.t is 'its constraint';
create policy p on @.t as <<restrictive|permissive>> for <<update|all>> to ann<<, bob|>> using (k in (select k from @.other)) with check (v <> '');
comment on policy p on @.t is 'a policy';
alter table @.t enable row level security<<, force row level security|>>;

-- types
create type @.e as enum ('a', 'c');
alter type @.e add value 'b' <<before 'c'|after 'c'|before 'a'>>;
create domain @.d as varchar(<<70|80>>) collate "C" not null default 'x' constraint filled check (value <> '');
alter domain @.d add constraint short check (length(value) < 3) not valid;
comment on constraint filled on domain @.d is 'a check';
create function @.gap(a float8, b float8) returns float8 immutable return a - b;
create type @.r as range (subtype = float8, subtype_diff = @.gap<<, multirange_type_name = @.rs|>>);
create type @.words as range (subtype = text, collation = "C");
create type @.pair as (k int, e @.e);
create table @.typed of @.pair (primary key (k));
insert into @.typed values (1, 'b');
comment on type @.e is 'an enum';
comment on type @.pair is 'a pair';
grant usage on type @.e, @.pair to bob;
revoke usage on domain @.d from public;
alter type @.e owner to ann;
alter type @.r owner to bob;
alter domain @.d owner to cy;

-- small: routines
create table @.t (k int primary key);
create function @.f(a int, variadic b int[] default '{1}', out c int) returns setof int language plpgsql <<stable|immutable>> strict security definer
    leakproof parallel <<safe|restricted>> cost <<7|0.5>> rows 3 set search_path = @, public set work_mem = '8MB' as 'begin c := a; return next; end';
create function @.atomic() returns bigint <<begin atomic select count(*) from @.t; end|return (select count(*) from @.t)>>;
create procedure @.p(inout a int) language sql as 'select a';
create function @.add(int, int) returns int immutable language sql as 'select $1 + $2';
create function @.last(int, int) returns text immutable language sql as 'select $1::text';
create aggregate @.total(int) (sfunc = @.add, stype = int, initcond = '<<3|0>>', finalfunc = @.last, finalfunc_extra<<, parallel = safe|>>);
create type @.w as (n int);
create function @.same(@.w, @.w) returns bool immutable return ($1).n = ($2).n;
create function @.differ(@.w, @.w) returns bool immutable return ($1).n <> ($2).n;
create operator @.=== (function = @.same, leftarg = @.w, rightarg = @.w, commutator = operator(@.===), negator = operator(@.!==), restrict = eqsel,
    join = eqjoinsel<<, hashes, merges|>>);
create operator @.!== (function = @.differ, leftarg = @.w, rightarg = @.w, negator = operator(@.===));
create function @.n(@.w) returns int immutable return ($1).n;
create cast (@.w as int) with function @.n <<as assignment|as implicit|>>;
create cast (@.w as date) with inout;
comment on cast (@.w as int) is 'a cast';
comment on operator @.=== (@.w, @.w) is 'an operator';
comment on aggregate @.total(int) is 'an aggregate';
revoke execute on function @.f from public;
grant execute on procedure @.p to bob;
alter function @.f owner to ann;
alter operator @.=== (@.w, @.w) owner to bob;

-- derived data
create function @.f(int) returns text immutable language plpgsql as 'begin return $1; end';
create table @.t (k int primary key, g text generated always as (@.f(k)) stored, check (@.f(k) <> ''));
create index on @.t (@.f(k))<< where @.f(k) > '0'|>>;
insert into @.t values (1);

-- text search and extensions
create text search dictionary @.d (template = <<snowball, language = german|simple, stopwords = english>>);
create text search configuration @.c (copy = <<german|simple>>);
alter text search configuration @.c alter mapping for asciiword with @.d<<, simple|>>;
comment on text search dictionary @.d is 'a dictionary';
alter text search configuration @.c owner to ann;
create extension <<pg_stat_statements|hstore|citext>> schema @;
create extension unaccent schema @;
comment on extension unaccent is 'an extension';

-- publications
create table @.t (k int primary key, v text, w int);
create table @.u (k int primary key);
create publication @_some for table @.t (k, v) where (k > <<1|2>>) with (publish = '<<insert, update|delete>>'<<, publish_via_partition_root|>>);
create publication @_schema for tables in schema @;
alter publication @_some owner to boss;
comment on publication @_some is 'a publication';

-- subscriptions
create subscription @_feed connection 'host=127.0.0.1 port={port} dbname=postgres' publication none
    with (connect = false, slot_name = feed<<, binary, streaming, disable_on_error, compare_schemas, synchronous_commit = local|, binary|>>);
-- migrate: do $$ begin alter subscription @_feed set (slot_name = none); exception when undefined_object then end $$; drop subscription if exists @_feed;

-- event triggers
create function @.f() returns event_trigger language plpgsql as 'begin end';
create event trigger @_event on <<sql_drop when tag in ('DROP CAST', 'DROP RULE')|ddl_command_start|table_rewrite>> execute function @.f();
alter event trigger @_event <<disable|enable|enable replica>>;
alter event trigger @_event owner to boss;
comment on event trigger @_event is 'an event trigger';

-- small: privileges
alter schema @ owner to <<ann|bob>>;
comment on schema @ is 'a schema';
grant usage on schema @ to cy with grant option;
set role cy; grant usage on schema @ to <<boss|public>>; reset role;
alter default privileges for role ann in schema @ grant <<select|all>> on tables to bob;
alter default privileges for role bob revoke execute on functions from public;
revoke execute on function md5(text) from public;
grant select (rolname) on pg_authid to cy;
grant set on parameter <<session_replication_role|log_min_duration_statement>> to ann;

-- unlogged tables
create unlogged table @.t (k serial primary key, v text);
insert into @.t (v) values ('?');

-- schedules
create table @.t (k int primary key, v text, at timestamptz) with (expire_column = at, expire_after = '<<1 day|0>>');
create index on @.t (at);
insert into @.t values (1, '?', '2900-01-01');
create materialized view @.v with (refresh_interval = '1 day') as select v, count(*) from @.t group by v;
create extension pg_cron;
grant usage on schema cron to ann;
select cron.schedule('never', 'CRON_TZ=Europe/Berlin 0 0 30 2 *', 'select ''?''');

-- temporary tables
create temporary table brief (k int) on commit delete rows;

-- large objects
select lo_from_bytea(<<7|4000000000>>, '?');
do $$ begin execute format('alter large object %s owner to ann; grant select on large object %1$s to bob; comment on large object %1$s is ''large''',
    (select oid from pg_largeobject_metadata)); end $$;

-- vectors
create extension vector schema @;
create table @.t (k int primary key, v text, e @.vector(2));
insert into @.t select i, '?', format('[%s,%s]', i, i * i % 17)::@.vector from generate_series(1, 60) i;
create index on @.t using <<ivfflat (e @.vector_l2_ops) with (lists = 3)|hnsw (e @.vector_cosine_ops)>>;

-- small: regions
alter database db set primary region eu;
alter database db placement <<default|restricted>>;
alter database db configure zone using 'replicas=<<3|1>>';
create table @.home (k int primary key, v text) locality <<regional by table in eu|global>>;
create table @.by_row (k int primary key, v text) locality regional by row;
insert into @.by_row values (1, '?');
create index i on @.home (v);
alter table @.home configure zone using 'replicas=1';
alter index @.i configure zone using 'replicas=3';

-- 17
create role dee;
grant ann to dee with set false, inherit <<false|true>>;
create table @.t (k int primary key, j jsonb check (j is json object));
grant maintain on @.t to dee;
create function @.f() returns int language sql set linera.dialect = <<17|15>> as 'select 1 as json_value';
create function @.number(v text) returns int immutable language plpgsql set linera.dialect = <<17|15>> as 'begin return v::int; end';
create function @.named() returns refcursor language plpgsql set linera.dialect = <<17|15>> as 'declare c cursor for select; begin open c; return c; end';
create function @.g() returns int language sql as 'select 0x10';
create role maker createrole;
set role maker; create role made; reset role;
