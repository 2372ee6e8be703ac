-- What cluster version 4 adds to the stores of ef58dbba.
\set ON_ERROR_STOP on
create database english template template0 locale_provider icu icu_locale 'en';
create database bytes template template0 encoding 'sql_ascii';
create database mirror;
\connect english
create collation caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table words (k text collate caseless primary key, v text unique);
insert into words values ('One', 'a'), ('Two', 'B');
create view bits as select to_bin(any_value(5)) from words;
\connect bytes
create table names as select e'caf\351' as name;
\connect acme
create table orders (k int primary key, state text);
insert into orders values (1, 'copied');
create publication p for table orders;
select from pg_create_logical_replication_slot('reader', 'test_decoding');
select from pg_create_logical_replication_slot('mirror', 'pgoutput');
\connect mirror
create table orders (k int primary key, state text);
create subscription mirror connection 'host=127.0.0.1 port=21810 user=postgres dbname=acme' publication p with (create_slot = false);
