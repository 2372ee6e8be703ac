-- What 494ce092 stores and ef58dbba did not, as far as PostgreSQL 15 has it too. Run once, by that version.
\set ON_ERROR_STOP on
create database swedish template template0 locale_provider icu icu_locale 'sv';
create database natural_order template template0 locale_provider icu icu_locale 'en-u-kn-true';
create database bytes template template0 encoding 'SQL_ASCII' locale 'C';
create database shown;

-- An ICU locale as the default collation
\connect swedish
create table words (k text primary key, v varchar(20) unique, c char(8), a text[], plain text collate "C", n int);
create index words_down on words (c desc, n);
create index words_pattern on words (v varchar_pattern_ops);
create index words_lower on words (lower(k)) where k >= 'z';
create index words_array on words (a);
create index words_plain on words (plain);
insert into words select w || i, upper(w) || i, w, array[w, 'ö'], w, i from unnest('{apa,Apa,zebra,åsna,Älg,ödla,wok,vals,über,éclair}'::text[]) w, generate_series(1, 20) i where w <> 'Apa' or i > 20;
insert into words values ('Apa1', 'other', 'Apa', '{}', 'Apa', 0);
create table shelf (name text, n int) partition by range (name);
create table shelf_a partition of shelf for values from (minvalue) to ('z');
create table shelf_z partition of shelf for values from ('z') to ('ä');
create table shelf_rest partition of shelf default;
insert into shelf select k, n from words;
create domain late as text check (value >= 'å');
create view last_words as select k from words order by k desc limit 3;
create materialized view first_words as select min(k) as least, max(k) as most from words;
analyze words;
\connect natural_order
create table files (name text primary key);
insert into files select 'file' || i from generate_series(1, 120) i;

-- Any bytes as text
\connect bytes
set client_encoding = 'SQL_ASCII';
create table names (k text primary key, v varchar(4) default e'd\351f', a text[], check (k <> e'\377\377'));
create index names_v on names (v);
insert into names select chr(i) || 'x', chr(i), array[chr(i)] from generate_series(1, 255) i;
insert into names (k) values (e'caf\303\251'), (e'caf\351'), (e'\357\236\200');
create table spread (k text) partition by hash (k);
create table spread_0 partition of spread for values with (modulus 2, remainder 0);
create table spread_1 partition of spread for values with (modulus 2, remainder 1);
insert into spread select k from names;
create function marked(t text) returns text return t || e'\247';
comment on table names is e'\304\326\334';

-- Publications, and definitions that need cluster version 4
\connect shown
set client_encoding = 'UTF8';
create schema annex;
create table annex.notes (n int primary key);
create table people (id int primary key, name text not null, secret text, age int);
create unique index people_name on people (name);
alter table people replica identity using index people_name;
create table keyless (n int);
alter table keyless replica identity full;
create table nameless (n int);
create table events (n int primary key) partition by range (n);
create table events_low partition of events for values from (0) to (10);
insert into people values (1, 'one', 's', 30), (2, 'two', 't', 10);
insert into nameless values (1);
create publication everything for all tables with (publish = 'insert');
create publication chosen for table people (id, name) where (name <> 'two'), keyless, nameless;
create publication whole_schema for tables in schema annex with (publish = 'insert, truncate');
create publication by_root for table events with (publish_via_partition_root);
comment on publication chosen is 'some rows';
create collation caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table tags (k text collate caseless primary key, n int);
insert into tags values ('One', 1), ('Two', 2);
create function initial(t text) returns text immutable language plpgsql as $$ begin return upper(left(t, 1)); end $$;
create table towns (name text collate "tr-x-icu");
create unique index towns_initial on towns (initial(name));
insert into towns values ('izmir'), ('Isparta');
create extension tsm_system_rows;
create view sample as select count(*) from people tablesample system_rows (1);
create view bytewise as select name from towns order by name using ~>~;
create function gap(a int, b int) returns float8 immutable return a - b;
create type stretch as range (subtype = int, subtype_diff = gap);
create table stretches as select stretch(1, 5) s;
create table totals (n bigint);
create rule counted as on update to tags do also insert into totals select sum(new.n - old.n);
