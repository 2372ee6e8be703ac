-- Definitions of views, indexes and constraints as pg_get_viewdef() and its kin print them, before and after renames.
create table t1 (id int primary key, a int, b text, v varchar(10));
create table t2 (id bigint primary key, a int, c text, v varchar(20));
create table t3 (id int, old int, new int, "Mixed Case" text);
insert into t1 values (1, 1, 'x', 'v'), (2, 2, 'y', 'w');
insert into t2 values (2, 2, 'z', 'w'), (3, 3, 'x', 'v');
insert into t3 values (1, 1, 1, 'm'), (2, 2, 2, 'n');
-- joins
create view using_one as select a, t1.id, b, c from t1 join t2 using (a);
create view using_cast as select id, t1.a, b, c from t1 join t2 using (id);
create view using_full as select id, a, b, c, t3.old from t1 full join t2 using (id, a), t3;
create view using_alias as select x.a, t1.b, c from t1 join t2 using (a) as x where x.a > 1;
create view named_join as select j.a, j.b, j.id from (t1 join t2 using (a)) j(a, id, b);
create view named_plain as select j.* from (t1 cross join t3) j(k, l, m, n, o, p);
create view natural_none as select t1.b, k.z from t1 natural left join (select 1 as z) k;
create view natural_all as select id, a, v, b, c from t1 natural join t2;
create view nested as select t1.id, t2.c, t3.old, k.new from t1 left join (t2 left join t3 on t2.id = t3.id) on t1.id = t2.id right join t3 k on k.id = t1.id;
create view three as select a, b, c, new from t1 join t2 using (a) join t3 on t3.new = a;
create view same_names as select x.id as x, t1.id, "old".new from t1 x, t1, t3 "old", t3 new where new.id = "old".id and exists (select from t1 where t1.id = x.id);
-- other parts of FROM
create view column_names as select p, q, r.* from t1 as o(p, q), t3 as r(x);
create view functions as select g, h.*, w.z from t1, generate_series(1, t1.a) g, generate_series(1, 2) with ordinality as h(x, y), lateral (select t1.a + 1 as z) w, current_date;
create view value_rows (x, y) as values (1, 'a'), (2, 'b');
create view value_rows_from as select * from (values (1, 'a'), (2, 'b')) v(p, q) order by 2 desc limit 1;
create view with_queries as with recursive r(n) as (select 1 union all select n + 1 from r where n < 5), s as materialized (select * from r) select n from r join s using (n) order by n desc nulls last offset 1 limit 2;
create view with_ties as select a from t1 order by a fetch first 2 rows with ties;
create view operations as (select a from t1 except select a from t2) intersect (select a from t1 order by a limit 1) union all select old from t3 union all select 7 order by 1;
create view of_views as select using_one.a, u.b from using_one join using_alias u using (a);
-- expressions
create view conditions as select case when a > 1 then 'x' else b end, case a when 1 then 2 end as z, a between 1 and 2 as bt, a not in (1, 2, 3) as ni, b is not distinct from 'x' as nd, (a, b) = (1, 'x') as r,
    (a, b) < (1, 'x') as r2, (a = 1 or a = 2) and b = 'y' as ao, not (a = 1 or b = 'x') as n, (a = 1) is true as it, (a + 1) is null as isn from t1;
create view subqueries as select (select max(id) from t2 where t2.a = t1.a) as m, array(select id from t2) as arr, a = any (array[1, 2]) as an, a in (select id from t2) as i2, a > all (select id from t2) as al,
    (a, b) in (select id, c from t2) as i3, not exists (select 1 from t2) as ne from t1;
create view grouped as select a, count(*), sum(a) filter (where b like 'x%'), string_agg(b, ',' order by lower(b) desc) from t1 group by a, lower(b) having count(*) > 0 and not (a = 3) order by a, count(*) desc;
create view numbered as select row_number() over (partition by a order by b desc nulls last) as rn, rank() over (order by a + 1, lower(b)) as rk from t1;
create view syntax as select extract(year from date '2020-01-01') as e, timestamp '2020-01-01' at time zone 'UTC' as tz, substring(b from 1 for 2) as s1, substring(b from 'x') as s2, position('x' in b) as p,
    trim(both 'x' from b) as tr, trim(b) as tr2, overlay(b placing 'x' from 1) as ov, (date '2020-01-01', date '2020-02-02') overlaps (date '2020-01-01', date '2020-02-02') as ovl, normalize(b) as nn,
    b is normalized as isn, make_interval(days => a) as mi from t1;
create view casts as select interval '1 day' as i, 1.50 as n, -5 as m, array[1, 2, null]::int[] as ar, null as nu, 'x'::char(3) as ch, 2::numeric(5, 2) as nm, 'a'::varchar(3) as vc, a::text || 'x' as at, (a + 1)::int8 as p, a::numeric(4, 1) as q from t1;
create view arithmetic as select t1.a + t1.id * 2 - (t1.a - 1) as e, - t1.a as neg, b || 'x' || 'y' as cc, coalesce(a, 1) as co, greatest(a, 1) as gr, nullif(a, 1) as nf from t1;
select viewname, definition from pg_views where schemaname = 'public' order by viewname collate "C";
select relname, pg_get_viewdef(oid, true) from pg_class where relkind = 'v' and relnamespace = 'public'::regnamespace order by relname;
select relname, pg_get_viewdef(oid, 60) from pg_class where relkind = 'v' and relnamespace = 'public'::regnamespace order by relname;
select pg_get_ruledef(oid), pg_get_ruledef(oid, true) from pg_rewrite where ev_class = 'using_one'::regclass;
-- Names change, and what the views mean does not.
alter table t1 rename column id to ident;
alter table t2 rename to "T 2";
alter table "T 2" rename column a to aa;
alter table t3 add column b int, add column a int;
alter table t1 add column c text, add column "old" text;
alter view using_one rename column b to bbb;
create schema other;
alter table t3 set schema other;
alter schema other rename to "Other";
select relname, pg_get_viewdef(oid, true) from pg_class where relkind = 'v' and relnamespace = 'public'::regnamespace order by relname;
select * from using_one; select * from using_cast; select * from using_full order by 1, 2, 5; select * from using_alias; select * from named_join; select * from three; select * from of_views; select * from column_names order by 1, 3;
-- views in a circle
create view round1 as select b from t1;
create view round2 as select b from round1;
create or replace view round1 as select b from round2;
select * from round1;
alter table t1 rename to "T1";
select pg_get_viewdef('round1'::regclass);
create view round3 as select b from round2;
drop view round1 cascade;
-- indexes and checks
create table k (id int primary key, a int, b text, c varchar(10), n name, x text collate "C", g int generated always as (a * 2) stored, check (k is not null), check (k.a > 0 and b <> 'x'), check (case when a > 1 then b = 'z' else true end));
create index k1 on k (b collate "C" desc, c varchar_pattern_ops, x collate "C", x collate "POSIX" nulls first);
create index k2 on k ((b collate "C"), (lower(b)) text_pattern_ops, (lower(b) collate "C"), (a + 1), coalesce(a, 1), (a::text));
create index k3 on k (c varchar_ops, c text_ops, n name_ops) include (a) where a > 1 and b is not null;
create unique index k4 on k (b text_pattern_ops);
alter table k add constraint u4 unique using index k4;
select indexdef from pg_indexes where tablename = 'k' order by indexname;
select indexrelid::regclass, indcollation, indoption, (select string_agg(opcname, ' ' order by o.ord) from unnest(indclass::oid[]) with ordinality o(o, ord) join pg_opclass on oid = o.o) from pg_index where indrelid = 'k'::regclass order by 1::text;
select pg_get_indexdef('k2'::regclass, i, true), pg_get_indexdef('k2'::regclass, i, false) from generate_series(0, 7) i;
select pg_get_constraintdef(oid), pg_get_constraintdef(oid, true) from pg_constraint where conrelid = 'k'::regclass order by conname;
alter table k rename to l;
insert into l (id, a, b) values (1, 1, 'q');
insert into l (id, a, b, c, n, x) values (1, -1, 'q', 'c', 'n', 'x');
insert into l (id, a, b, c, n, x) values (1, 1, 'q', 'c', 'n', 'x');
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'l'::regclass and contype = 'c' order by conname;
create table m (like l including all);
create sequence s;
create table d (a int default nextval('s'), b text default 's'::regclass::text);
alter sequence s rename to "S x";
insert into d default values;
select * from d;
select pg_get_serial_sequence('nope', 'a');
select pg_get_serial_sequence('no.nope', 'a');
