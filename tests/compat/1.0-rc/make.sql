-- What cluster version 5 adds.
\set ON_ERROR_STOP on
create database modern template template0 dialect 17 locale 'C' exact_locale true;
create database english template template0 locale_provider icu icu_locale 'en';
create database mirror;
create role keeper;
create role helper;
grant keeper to helper;
\connect modern
create table documents (id int primary key, body jsonb check (json_exists(body, '$.n')), picture oid);
insert into documents values (1, '{"n": [1, 2]}', lo_from_bytea(0, convert_to(repeat('ab', 5000), 'utf8')));
create view numbers as select n from documents, json_table(body, '$.n[*]' columns (n int path '$'));
create function first_number(jsonb) returns int language sql as $$ select json_value($1, '$.n[0]' returning int) $$;
grant maintain on documents to keeper;
grant keeper to helper with inherit false, set false;
create table commands (tag text);
create function record_command() returns event_trigger language plpgsql as $$ begin insert into commands values (tg_tag); end $$;
create event trigger commands on ddl_command_end when tag in ('CREATE SEQUENCE') execute function record_command();
\connect english
create table words (k text primary key, v text);
create index on words (upper(v));
insert into words values ('B', 'é'), ('a', 'z');
create extension vector;
create table points (id int primary key, v vector(3), h halfvec(3), s sparsevec(3));
insert into points select i, v, v, v from generate_series(1, 3000) i, cast(array[i, i % 50, 1] as vector) v;
create index on points using hnsw (v vector_l2_ops);
create index on points using ivfflat (h halfvec_l2_ops);
create index on points using hnsw (s sparsevec_l2_ops);
\connect acme
create table orders (k int primary key, state text);
insert into orders values (1, 'copied');
create publication p for table orders;
select from pg_create_logical_replication_slot('reader', 'test_decoding');
select from pg_create_logical_replication_slot('mirror', 'pgoutput');
\connect mirror
create table orders (k int primary key, state text, note text);
create subscription mirror connection 'host=127.0.0.1 port=21810 user=postgres dbname=acme' publication p with (create_slot = false);
