-- Publications, and the replica identity that they require.
-- PostgreSQL would warn about its wal_level.
set client_min_messages = error;
create table item (id int primary key, name text, price int, twice int generated always as (price * 2) stored);
create table log (id int not null, note text);
create table old_log (extra int) inherits (log);
create schema shop;
create table shop.sale (id int, day int not null, note text) partition by range (day);
create table early (note text, day int not null, id int);
alter table shop.sale attach partition early for values from (0) to (10);
create table late partition of shop.sale for values from (10) to (20) partition by range (day);
create table latest partition of late default;
create view cheap as select id from item;
create temp table scratch (id int);

-- Options.
create publication p;
create publication p;
create publication q with (publish = 'insert, select');
create publication q with (publish);
create publication q with (colour = 1);
create publication q with (publish = 'insert', publish = 'update');
create publication q with (publish_via_partition_root = 7);
create publication q with (publish = 'Insert,truncate', publish_via_partition_root);
alter publication q set (publish = '');
alter publication q rename to p;
alter publication q rename to "Root";
alter publication q set (publish = 'insert');
comment on publication p is 'for the warehouse';
select pubname, puballtables, pubinsert, pubupdate, pubdelete, pubtruncate, pubviaroot, obj_description(oid, 'pg_publication') from pg_publication;
drop publication if exists q;
drop publication q;

-- Members.
alter publication p add table cheap;
alter publication p add table scratch;
alter publication p add table pg_class;
alter publication p add table nothing;
alter publication p add tables in schema pg_catalog;
alter publication p add tables in schema nothing;
alter publication p add table item, item where (id > 0);
alter publication p add table item (id), item;
alter publication p add table item (id, id);
alter publication p add table item (twice);
alter publication p add table item (ctid);
alter publication p add table item (nothing);
alter publication p add table item (id), tables in schema shop;
alter publication p add table shop.sale (id);
alter publication p add table shop.sale where (id > 0);
alter publication p add table item (name, id) where (id in (1, 2) or id > 9), log where (note like 'a%'), shop.sale;
alter publication p add table item;
alter publication p add tables in schema shop;
alter publication "Root" set table shop.sale (day, id) where (day > 1), latest;
alter publication "Root" set (publish_via_partition_root = false);
create publication everything for all tables with (publish = 'insert');
create publication roots for all tables with (publish = 'insert', publish_via_partition_root);
create publication schemas for tables in schema shop, current_schema, table item where (id > 5) with (publish = 'insert');
alter publication everything add table item;
alter publication everything drop tables in schema shop;
select * from pg_publication_tables;
select prrelid::regclass, prattrs, pg_get_expr(prqual, prrelid) from pg_publication_rel;
select pnnspid::regnamespace from pg_publication_namespace;
select pg_describe_object(classid, objid, 0), (pg_identify_object(classid, objid, 0)).*,
    (pg_identify_object(refclassid, refobjid, refobjsubid)).identity, deptype
    from pg_depend where classid::regclass::text like 'pg_publication%';
alter publication p drop table item (id);
alter publication p drop table item where (id > 0);
alter publication p drop table early;
alter publication p drop tables in schema shop;
alter publication p drop table only log;

-- What a subscriber asks.
select distinct t.schemaname, t.tablename, t.attnames from pg_catalog.pg_publication_tables t where t.pubname in ('p', 'Root');
select distinct (case when array_length(gpt.attrs, 1) = c.relnatts then null else gpt.attrs end)
    from pg_publication p, lateral pg_get_publication_tables(p.pubname) gpt, pg_class c where gpt.relid = 'item'::regclass and c.oid = gpt.relid;
select distinct pg_get_expr(gpt.qual, gpt.relid) from pg_publication p, lateral pg_get_publication_tables(p.pubname) gpt;
select a.attnum, a.attname, a.attnum = any(i.indkey) from pg_attribute a left join pg_index i on i.indexrelid = pg_get_replica_identity_index('item')
    where a.attnum > 0::pg_catalog.int2 and not a.attisdropped and a.attgenerated = '' and a.attrelid = 'item'::regclass order by a.attnum;
select * from pg_get_publication_tables('nothing');
select pg_relation_is_publishable(r) from unnest('{item,cheap,scratch,shop.sale,pg_class,item_pkey}'::regclass[]) r;

-- Row filters.
create function is_odd(int) returns bool immutable language sql return $1 % 2 = 1;
create operator ### (rightarg = int, function = is_odd);
create type mood as enum ('good');
create collation plain from "C";
create publication q for table item where (id);
create publication q for table item where (sum(id) > 0);
create publication q for table item where (is_odd(id));
create publication q for table item where (### id);
create publication q for table item where (random() > id);
create publication q for table item where ('good'::mood is null);
create publication q for table item where (item is null);
create publication q for table item where (name collate plain > 'a');
create publication q for table item where (name::int > 0);
create publication q for table item where (name = current_user);
create publication q for table item where (tableoid > 0);
create publication q for table item where (ctid is null);
create publication q for table item where (id in (select 1));
create table page (body xml);
create publication pages for table page where (body is document);
drop publication pages;

-- Dependencies.
alter table item rename id to number;
alter table log rename note to remark;
alter table item alter number type bigint;
alter table item alter name type varchar;
alter table item drop name;
alter table item add weight float default random();
create table twin (like item including all);
alter table item set schema shop;
alter table shop.sale detach partition early;
select * from pg_publication_tables;
alter table shop.sale attach partition early for values from (0) to (10);
alter table shop.item drop name cascade;
drop table old_log;
create schema empty;
alter publication schemas set tables in schema empty, shop;
drop schema empty;
select prrelid::regclass::text from pg_publication_rel union all select pnnspid::regnamespace::text from pg_publication_namespace;

-- Replica identities.
prepare change as update log set id = 1;
execute change;
alter publication p add table log;
execute change;
delete from log where false;
with gone as (delete from log) insert into twin (number) values (9);
merge into log using twin on false when not matched then insert values (1);
merge into log using twin on false when matched then delete;
create unique index log_id on log (id);
insert into log values (1) on conflict do nothing;
insert into log values (2) on conflict (id) do update set id = 3;
insert into twin (number) values (1);
alter table log add foreign key (id) references twin on delete cascade on update cascade;
delete from twin;
update twin set number = 2;
alter table log replica identity using index log_id;
alter table log alter id drop not null;
reindex index log_id;
reindex index concurrently log_id;
alter table log alter id type bigint;
select pg_get_replica_identity_index('log');
execute change;
alter publication p set table log where (remark = 'a');
execute change;
alter publication p set table log (remark);
execute change;
alter publication p set table log (id) where (id > 0);
execute change;
drop index log_id;
select relreplident, pg_get_replica_identity_index(oid) from pg_class where oid = 'log'::regclass;
execute change;
alter table log replica identity full;
execute change;
alter publication p set (publish = 'delete');
execute change;
alter publication p set table log;
alter table log replica identity default, add primary key (id) deferrable;
delete from log;
alter table log drop constraint log_pkey;
create unique index log_id on log (id);
alter table log replica identity using index log_id;
alter table log add primary key using index log_id;
select pg_get_replica_identity_index('log');

-- Partitions.
alter publication "Root" set (publish = 'update');
update shop.sale set note = 'a';
create unique index on shop.sale (day);
alter table early replica identity using index early_day_idx;
update shop.sale set note = 'a' where day = 1;
update shop.sale set note = 'a' where day = 11;
insert into shop.sale values (1, 1) on conflict (day) do update set id = 2;
insert into shop.sale values (1, 11) on conflict (day) do update set id = 2;
update shop.sale set day = 12 where day = 1;
delete from shop.sale;
drop publication p, roots;
