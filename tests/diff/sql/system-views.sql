-- System views and catalog columns that describe what a user has created or done, and the settings that change them.
create schema hidden;
create type hidden.mood as enum ('calm');
create domain names as text[];
create type pair as (codes varchar(3)[], n int);
create table t (k int primary key, tags text[] collate "C", moods hidden.mood[], listed names, grid numeric(4, 1)[][]);
create view v as select tags from t;
create function f(a int[], b text, out c date[]) language sql as 'select null::date[]';
select regexp_replace(object_name, '_\d+$', ''), object_type::text, collection_type_identifier::text, data_type::text, collation_name::text, udt_schema::text,
    udt_name::text, dtd_identifier::text from information_schema.element_types where object_schema = 'public';
select regexp_replace(object_name, '_\d+$', ''), object_type::text, dtd_identifier::text from information_schema.data_type_privileges where object_schema = 'public';
revoke usage on type pair from public;
select grantee::text, udt_name::text, privilege_type::text, is_grantable::text from information_schema.udt_privileges where udt_schema = 'public';
select grantee::text, udt_name::text from information_schema.role_udt_grants where udt_schema = 'public';
select character_set_name::text from information_schema.collation_character_set_applicability where collation_name = 'POSIX';
select gss_authenticated, encrypted from pg_stat_gssapi where pid = pg_backend_pid();

begin;
create table counted (k serial, n int);
insert into counted (n) values (1), (2), (3);
update counted set n = 0 where n > 1;
delete from counted where n = 1;
select seq_scan, idx_scan, n_tup_ins, n_tup_upd, n_tup_del from pg_stat_xact_user_tables where relname = 'counted';
do $$ begin for i in 1..600 loop insert into counted (n) values (i); end loop; end $$;
select n_tup_ins, n_tup_upd from pg_stat_xact_user_tables where relname = 'counted';
commit;
select indexrelname from pg_statio_user_indexes;
select relname from pg_statio_user_sequences;

create unlogged table cache (k int generated always as identity primary key, n serial) with (fillfactor = 70, autovacuum_enabled = off, toast.vacuum_truncate);
create unlogged table copied with (parallel_workers = 2) as select 1 a;
create unlogged sequence cache_extra;
create materialized view cache_view with (fillfactor = 50) as select 1;
create view kinds as select relname, relpersistence, reloptions from pg_class where relname ~ '^(cache|copied)';
table kinds;
create publication named for table cache;
create publication whole for all tables;
select tablename from pg_publication_tables;
alter table cache set logged, set (fillfactor = 80, vacuum_truncate), reset (autovacuum_enabled);
alter sequence cache_extra set logged;
alter table counted set unlogged;
table kinds;
select tablename from pg_publication_tables;
create publication named for table cache;
alter table cache set unlogged;
drop publication named, whole;

create table loaded as select lo_from_bytea(7001, convert_to(string_agg(md5(i::text), ''), 'UTF8')) from generate_series(1, 9000) i;
select pg_relation_size('pg_largeobject') > 50000, pg_total_relation_size('pg_largeobject') > 50000;

create index counted_n on counted (n);
set quote_all_identifiers = on;
select quote_ident('a'), format('%I', 'b'), pg_get_constraintdef(oid) from pg_constraint where conname = 't_pkey';
select 't'::regclass::text, 'pair'::regtype::text, 'f'::regproc::text, pg_get_viewdef('v'), pg_get_indexdef('counted_n'::regclass);
reset quote_all_identifiers;
select quote_ident('a');
set track_activities = off;
select state, query from pg_stat_activity where pid = pg_backend_pid();
reset track_activities;
select state from pg_stat_activity where pid = pg_backend_pid();
