-- GRANT, REVOKE, owners, and what each statement that defines something needs. The answers are PostgreSQL 15's.
create role ann;
create role bob;
create role cat;
create role "odd ""one""";
create role crew role cat;
create schema app authorization ann create table t (id serial primary key, a int, b text) create view v as select id from t create sequence s;
create table app.ident (id int generated always as identity, a int);
create table public.p (a int);
select relname, relowner::regrole from pg_class where relnamespace = 'app'::regnamespace order by 1;

-- Schemas
set session authorization bob;
\set VERBOSITY terse
select count(*) from pg_class where oid = to_regclass('app.t');
\set VERBOSITY sqlstate
select * from app.t;
\set VERBOSITY default
select 'app.t'::regclass;
set search_path = app, public;
select current_schemas(false);
select * from t;
create table mine (a int);
create table app.mine (a int);
create schema mine;
reset session authorization;
grant usage on schema app to bob, crew;
set session authorization bob;
select current_schemas(false);

-- Only the owner changes a relation.
alter table t add c int;
alter table t rename to u;
alter table t rename a to c;
alter table t set schema public;
alter table t owner to bob;
alter index t_pkey rename to u;
alter sequence s restart;
alter view v rename to w;
create index on t (a);
reindex table t;
reindex index t_pkey;
reindex schema app;
comment on table t is 'no';
comment on index t_pkey is 'no';
comment on schema app is 'no';
drop table t;
drop index t_pkey;
drop view v;
drop sequence s;
drop schema app;
alter schema app rename to mine;
alter schema app owner to bob;
truncate t;
grant select on t to bob;
grant create on schema app to bob;
select nextval('s');
select currval('s');
select setval('s', 5);
select pg_sequence_last_value('s');
select count(*) from information_schema.tables where table_schema = 'app';
select count(*) from information_schema.sequences;

-- TRUNCATE, REFERENCES, LIKE, types and sequences
reset session authorization;
grant create on schema app to bob;
grant insert on ident to bob;
revoke usage on type uuid from public;
set session authorization bob;
create table mine (like t);
create table mine (a int references t);
create table mine (a uuid[]);
create table mine as select null::uuid;
create or replace view v as select id from t;
\set VERBOSITY sqlstate
comment on column t.a is 'no';
\set VERBOSITY default
insert into ident (a) values (1);
select currval('ident_id_seq');
select nextval('ident_id_seq');
copy ident (a) from stdin;
2
\.
create view front as select * from ident;
grant insert on front to cat;
set session authorization cat;
insert into front (a) values (3);
set session authorization bob;
drop view front;
set session authorization ann;
grant references (a), select (a) on t to bob;
grant usage on s to bob;
set session authorization bob;
create table mine (a int references t);
select nextval('s'), currval('s'), lastval();
select setval('s', 5);
select column_name from information_schema.columns where table_name = 't';
set session authorization ann;
grant references (id), truncate on t to bob;
set session authorization bob;
create table mine (a int references t);
truncate t, mine restart identity;
truncate t cascade;
set session authorization ann;
set client_min_messages = warning;
truncate t cascade;
reset client_min_messages;
drop table mine; -- as the owner of its schema

-- Grant options
grant select, update on t to bob with grant option;
grant select on t to public with grant option;
grant usage on t to bob;
grant execute on t to bob;
grant delete (a) on t to bob;
grant select (nothing) on t to bob;
grant select on sequence t to bob;
grant select on t_pkey to bob;
grant delete, select on table s to "odd ""one""";
grant select on t to bob granted by bob;
grant select on t to nobody;
set session authorization bob;
grant select, insert on t to crew with grant option;
grant delete on t to cat;
grant update (b) on t to cat;
set session authorization cat;
grant select on t to "odd ""one""";
grant select on t to bob with grant option;
revoke delete on t from bob;
\dp app.*
select * from information_schema.role_table_grants order by 1, 2, 6;
select * from information_schema.column_privileges where table_schema = 'app' order by 1, 2, 6, 7;
select has_table_privilege('t', 'select with grant option'), has_table_privilege('t', 'update'), has_any_column_privilege('t', 'update'),
    has_column_privilege('t', 'a', 'update'), has_column_privilege('t', 'b', 'insert, update'), has_column_privilege('t', 9::int2, 'update'),
    has_table_privilege('public', 't', 'select'), has_table_privilege('ann', 't_pkey', 'select'), has_table_privilege(1::oid, 'select');
select has_table_privilege('t', 'usage');
select has_sequence_privilege('t', 'usage');
set session authorization ann;
revoke select on t from bob;
revoke grant option for select on t from bob cascade;
revoke references on t from bob;
revoke all on v from ann;
select * from v;
\dp app.*
select * from information_schema.usage_privileges where object_name = 's' order by 1, 2, 5;
reset session authorization;

-- Statistics show what the role may read.
insert into t (a, b) select 1, 'x' from generate_series(1, 10);
analyze t;
grant select (a) on t to cat;
set session authorization cat;
select attname from pg_stats where tablename = 't';
reset session authorization;
alter table t enable row level security;
create policy few on t to crew using (false);
set session authorization cat;
select count(*), row_security_active('t') from pg_stats where tablename = 't';
reset session authorization;

-- Objects without descriptors
revoke execute on function lower(text) from public;
grant execute on function pg_catalog.lower(text) to bob;
grant execute on function lower(int) to bob;
grant usage on type _int4 to bob;
\set VERBOSITY terse
grant usage on language c to bob;
\set VERBOSITY default
revoke usage on language sql from public;
grant create on tablespace pg_global to bob;
grant set on parameter "App.Mode", work_mem to bob;
revoke all on parameter work_mem from bob;
grant set on parameter nothing to bob;
grant select (rolname) on pg_authid to bob;
revoke connect on database privileges from public;
grant connect, create on database privileges to bob;
select r, has_function_privilege(r, 'lower(text)', 'execute') f, has_type_privilege(r, 'uuid[]', 'usage') t, has_language_privilege(r, 'sql', 'usage') l,
    has_tablespace_privilege(r, 'pg_global', 'create') s, has_parameter_privilege(r, 'app.mode', 'set') p, has_database_privilege(r, 'privileges', 'connect') d,
    has_schema_privilege(r, 'app', 'create') n, has_any_column_privilege(r, 'pg_authid', 'select') c from unnest(array['bob', 'cat', 'postgres']::name[]) r;
select proacl from pg_proc where oid = 'lower(text)'::regprocedure;
select parname, paracl from pg_parameter_acl;
select datacl from pg_database where datname = 'privileges';
select relacl from pg_class where relname in ('pg_authid', 'pg_class') order by relname;
set session authorization cat;
select lower('A');
select pg_database_size('privileges');
select pg_tablespace_size('pg_global');
reset session authorization;
grant pg_read_all_data to cat;
select has_table_privilege('cat', 'p', 'select'), has_table_privilege('cat', 'p', 'insert');

-- aclitem
select acldefault('r', 'ann'::regrole), acldefault('d', 10), acldefault('c', 10);
select makeaclitem(0, 'ann'::regrole, 'SELECT', false), makeaclitem('"odd ""one"""'::regrole, 10, 'update', true);
select grantor::regrole, grantee::regrole, privilege_type, is_grantable from aclexplode('{ann=w*r/bob,=U/ann}');
select 'group "ann" =wr*/ bob'::aclitem, '{ann=rw/bob}'::aclitem[] @> 'ann=r/bob'::aclitem, 'ann=r/bob'::aclitem = 'ann=w/bob';
select 'ann=q/bob'::aclitem;
select 'nobody=r/bob'::aclitem;
select 'ann=r/'::aclitem;
select 'ann=r/bob x'::aclitem;
select aclexplode(array[null]::aclitem[]);

-- Default privileges
alter default privileges for role ann grant select on tables to crew;
alter default privileges for role ann in schema app grant insert on tables to bob with grant option;
alter default privileges for role ann in schema app grant usage on sequences to public;
alter default privileges for role ann revoke execute on functions from public;
alter default privileges for role ann grant usage on schemas to bob;
alter default privileges in schema app grant usage on schemas to bob;
alter default privileges grant select (a) on tables to bob;
create schema more authorization ann create table elsewhere (a int);
set session authorization ann;
alter default privileges for role bob grant select on tables to ann;
create table fresh (id serial);
create view fresh_view as select 1;
alter default privileges in schema more grant select on tables to bob;
\ddp
\dp app.fresh*
\dp more.*
drop schema more cascade;
alter default privileges grant execute on functions to public;
\ddp

-- Owners
alter table fresh owner to crew;
reset session authorization;
grant crew to ann;
set session authorization ann;
alter table fresh owner to crew;
reset session authorization;
alter sequence fresh_id_seq owner to bob;
alter table fresh owner to bob;
\dp app.fresh*
alter schema public owner to ann;
\dn+
revoke all on all tables in schema app from bob cascade;
grant select on all sequences in schema app to cat;
select classid::regclass::text, deptype, count(*) from pg_shdepend where refobjid = 'crew'::regrole group by 1, 2 order by 1, 2;
drop role "odd ""one""";
\set VERBOSITY terse
drop role ann;
drop role crew;
\set VERBOSITY default
set session authorization cat;
reassign owned by ann to cat;
drop owned by bob;
reset session authorization;
drop owned by postgres;
reassign owned by ann to cat;
drop owned by ann;
drop owned by crew, "odd ""one""";
drop role ann, crew, "odd ""one""";
\dp app.*
\ddp
drop owned by cat;
drop owned by cat cascade;
drop owned by bob;
drop role bob, cat;
\dn
select oid, proname from pg_proc where proname in ('aclexplode', 'aclcontains', 'has_parameter_privilege') order by 1;
select oid from pg_operator where oprcode = 'aclcontains'::regproc;
