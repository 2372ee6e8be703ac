-- One of everything that a dump says about roles and privileges.
create role chief login createdb createrole password 'secret' valid until '2040-01-01 00:00+00';
create role clerk login noinherit connection limit 4;
create role "odd
""name"" =/*";
create role staff role clerk admin chief;
grant pg_monitor to chief;
comment on role staff is 'everybody';
alter role clerk set work_mem = '8MB';
alter role clerk set search_path = shop, "Odd Name";
create database granted owner chief connection limit 20;
alter database granted set statement_timeout = '1min';
alter role clerk in database granted set lock_timeout = '2s';
revoke all on database granted from public;
grant connect on database granted to staff;
\connect granted
create schema shop authorization chief;
grant usage on schema shop to staff, clerk;
revoke usage on schema public from public;
grant create on schema public to staff;
revoke execute on function md5(text) from public;
grant execute on function md5(text) to clerk;
revoke select on pg_catalog.pg_proc from public;
grant select (rolname) on pg_catalog.pg_authid to staff;
set role chief;
alter default privileges in schema shop grant select on tables to staff;
alter default privileges grant usage on sequences to staff with grant option;
alter default privileges revoke execute on functions from public;
create table shop.item (id serial primary key, number int generated always as identity, name text, cost numeric);
create view shop.names as select name from shop.item;
grant update (name), insert (name, cost) on shop.item to clerk with grant option;
grant delete on shop.item to clerk with grant option;
grant select on shop.names to public;
revoke truncate on shop.item from chief;
set role clerk;
grant delete, update (name) on shop.item to "odd
""name"" =/*";
