-- What only LineraDB stores, or shows in its own way: changes of the dialect, dropped objects, and a subscription.
\set ON_ERROR_STOP on
create database raised; create database lowered dialect 17; create database mirror; create database dropped;
\connect raised
create table names (system_user text, json_value int);
insert into names values ('stored', 1);
create view old_names as select system_user, json_value from names;
create function old_body() returns text language sql as $$ select system_user from names $$;
alter database raised dialect 17;
\connect lowered
create table kept (span interval, body jsonb);
insert into kept values ('infinity', '{"n": 1}');
create view new_words as select json_value(body, '$.n' returning int) from kept;
create function new_body() returns int language sql as $$ select json_value(body, '$.n' returning int) + 1_000 from kept $$;
alter database lowered dialect 15;
\connect dropped
create extension vector;
create table t as select i, array[i, 1]::vector(2) v, lo_from_bytea(0, 'of a dropped database') o from generate_series(1, 3) i;
create index on t using hnsw (v vector_l2_ops);
\connect feed
drop database dropped;
select from pg_create_logical_replication_slot('json', 'linera_json');
select from pg_create_logical_replication_slot('mirror', 'pgoutput');
\connect mirror
create table outbox (k int primary key, v text); create table story (k int primary key, v text);
create subscription mirror connection :'source' publication story with (create_slot = false);
\connect postgres
create user acme_reports; alter role acme_reports set linera.tenant = 'acme'; grant connect on database acme to acme_reports;
\connect acme acme
create table orders as select 'of acme' as v, lo_from_bytea(0, 'an object of acme') o;
\connect again again
create table orders as select 'of the first tenant of this name' as v;
\connect back back
create table orders as select 'of a restored tenant' as v;
