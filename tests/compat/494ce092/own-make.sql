-- What only LineraDB stores, or shows in its own way: tenants (linera-admin has created acme, tiny and resting), slots and subscriptions.
\set ON_ERROR_STOP on
create user acme_reports; alter role acme_reports set linera.tenant = 'acme'; grant connect on database acme to acme_reports;
alter role acme set transaction_timeout = '1h';
create database feed; create database mirror;
\connect tiny tiny
create table t (n int, pad text);
\connect acme acme
create table orders as select 'of a tenant' as v;
create view newer as select any_value(v), array_sort(array[2, 1]) from orders;
\connect feed postgres
create table live (k int primary key, n int); create table held (k int primary key, n int); create table clash (k int primary key, n int);
insert into live values (1, 1); insert into held values (1, 1); insert into clash values (1, 1);
create publication live for table live; create publication held for table held; create publication clash for table clash;
select from pg_create_logical_replication_slot('live', 'pgoutput');
select from pg_create_logical_replication_slot('held', 'pgoutput');
select from pg_create_logical_replication_slot('clash', 'pgoutput');
\connect mirror
create table live (k int primary key, n int); create table held (k int primary key, n int); create table clash (k int primary key, n int check (n < 100));
create subscription live connection :'source' publication live with (create_slot = false);
create subscription held connection :'source' publication held with (create_slot = false);
create subscription clash connection :'source' publication clash with (create_slot = false);
