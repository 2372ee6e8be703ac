-- Subqueries that the planner merges into the query around them.
create table item (id int primary key, shelf int);
insert into item values (1, 10), (2, 10), (3, 20), (4, null);

-- A WITH query is read from each part of a subquery that is merged.
with pick as (select 10 n) select * from (select id from item where shelf in (table pick)) s;
with pick as (select 10 n), found as (select id from item where shelf > (table pick)) select * from found;
with pick as (select 10 n) select * from (select id from item join (values ((table pick))) v (n) on n = shelf) s;
with pick as (select 10 n) select * from (select id from item, generate_series(9, (table pick)) g where g = shelf) s;
with pick as (select 10 n) select * from (select id from item, (with own as (table pick) table own) o where n = shelf) s;
with pick as (select 10 n) select * from (select a.id from item a left join item b on b.shelf = (table pick) and a.id = b.id) s;
with pick as (select 10 n) select id from item where not exists (select from (table pick except select 0) u where n = shelf);
with pick as (select 10 n) select (with pick2 as (select 20 n) select sum(id) from (select id from item where shelf in (table pick2)) s), (table pick);
with pick as (select 10 n) select (select sum(item.shelf + (table pick))) from item;
with pick as (select 10 n) delete from item using (select id from item where shelf = (table pick) + 1) s where s.id = item.id;
-- A WITH query that takes the place of its reference reads an outer row.
select (with one as (select o.id + i.id as total from item i) select max(total) from one) from item o;

-- A subquery reads a key that a merged subquery computes.
select half, (select half + 1) from (select id / 2 as half from item) s group by half;
select half from (select id / 2 as half from item) s group by half having exists (select from item where id = half);
select (select s::text) from (select shelf from item) s group by s;
select shelf, (select (select total) from (select min(item.id) + i.id as total from item i where i.id = 4) s) from item group by shelf;

-- The subquery of a list in SET runs once for a row, or once in all if it reads no column.
create sequence tickets;
create table stub (id int primary key, a bigint, b bigint, list bigint[]);
insert into stub values (1), (2);
update stub set (a, b) = (select n, n from nextval('tickets') n) returning *;
update stub set (b, a) = (select n + id, n from nextval('tickets') n) returning b - a;
update stub set list[1] = 0, (a, list[2]) = (select n, n + 0 * id from nextval('tickets') n) returning a = list[2];
update stub set (a, b) = (select 1, 2 where id = 2), (id, list) = (select id + 10, array[id]) returning *;
update stub set (a, b) = (select id, id from item);
insert into stub values (11) on conflict (id) do update set (a, b) = (select n, n + excluded.id from nextval('tickets') n) returning b - a;
merge into stub using (values (11), (12)) v (k) on id = k when matched then update set (a, b) = (select n, n + k from nextval('tickets') n);
select id, b - a from stub;

-- The index that ON CONFLICT needs may be made after PREPARE.
prepare put as insert into item values (9, 9) on conflict (shelf, id) do nothing;
execute put;
create unique index on item (id, shelf);
execute put;

-- NEW has the values of generated columns.
create table box (side int, area int generated always as (side * side) stored);
create table seen (event text, area int, whole text);
create rule note_insert as on insert to box do also insert into seen values ('insert', new.area, new::text);
create rule note_update as on update to box do also insert into seen values ('update', new.area - old.area, new::text);
create rule too_large as on insert to box where new.area > 50 do instead nothing;
insert into box values (2), (9);
update box set side = side + 1;
table seen;
table box;

-- DEFAULT through a view falls back on the default of a domain, not on that of the table.
create domain portion as int default 7;
create table plate (a portion, b portion default 8, c int default 9);
create view served as select * from plate;
insert into plate values (1, 1, 1);
update served set a = default, b = default, c = default returning *;

-- A rule keeps the list of its SET, so that its subquery runs once too.
create rule stamp as on delete to box do also update stub set (a, b) = (select n, n from nextval('tickets') n where old.side > 0), list = null;
delete from box;
select a = b from stub;
select pg_get_ruledef(oid, true) like '%SET (a, b) = ( SELECT n.n,%' from pg_rewrite where rulename = 'stamp';

-- A WITH query that reads an outer row makes its readers depend on that row, and nothing else.
create table mark (id int);
with put as (insert into mark select (with own as materialized (select i.id) table own) from item i returning id) select from put where false;
with put as (insert into mark select (with own as materialized (select i.id) table own) from item i returning id) select count(*) from put a, put b;
select count(*) from mark;
select id, (with own as materialized (select i.id) select 2 in (table own) or false) from item i;
select id, (with own as materialized (select random() + 0 * i.shelf as r) select a.r = b.r from own a, own b) from item i;
select count(distinct (with own as materialized (select random() + 0 * i.shelf as r) table own)) from item i;
select distinct word, case when random() < 2 then word end from (select id::text collate "en-x-icu" from item) s (word) order by 1 desc, 2;

-- Volatile calls that are written alike have their own values.
select a = b from (select distinct random() as a, random() as b) s;
select a = b, c = d from (select random() as a, random() as b, random() + rank() over () as c, random() + rank() over () as d) s;
select a = b from (select sum(random()) as a, sum(random()) as b from item) s;
select a = b from (select sum(random()) over () as a, sum(random()) over () as b from item) s;
select a = b from (select unnest(array[random()]) as a, unnest(array[random()]) as b) s;

-- A condition does not move into the right side of EXCEPT.
select * from (select 1.0 except select 1.00) s (n) where n::text = '1.0';

-- The sort key of a grouped expression is made of the group's value.
select (id || 'x') collate "en-x-icu", max((id || 'x') collate "en-x-icu") over () from item group by 1 order by 1;
-- A stored comparison of a row with a subquery.
create view pair_matches as select a from (values (1, 2), (3, 4)) p(a, b) where (a, b) = (select 3, 4);
select * from pair_matches;

-- A row is compared with one run of its subquery.
create table span (lo int, hi bigint, label text collate "en-x-icu", primary key (lo, hi));
insert into span values (1, 1, 'a'), (1, 2, 'B'), (2, 2, 'c'), (3, 1, null);
create sequence runs;
select lo, hi from span where (lo, hi) = (select n, n from nextval('runs') n);
select lo, (lo, hi) <> (select n - 1, n - 1 from (select nextval('runs') + 0 * lo) r (n)) from span order by lo, hi;
select currval('runs');
select lo, hi from span where (lo, hi) > (select 1, 1) order by lo, hi;
select (lo, label) < (select 1, 'b'), (lo, label) >= (select s.lo, 'b'), (hi, lo) <= (select 1.5, s.hi) from span s;
select (lo, hi) = (select 1, 1 where false), (lo, hi) <> (select 1, null::int where s.lo < 3), row(lo) = (select 1) from span s;
select (select count(*) from span where (lo, hi) <= (select s.lo, s.hi)) from span s;
select (lo, hi) = (select 1, 2), count(*) from span group by (lo, hi) = (select 1, 2) having (1, count(*)) >= (select 1, 1);
select ((select 1), 2) = (select 1, 2) from span group by (select 1);
with recursive r (n) as (select 1 union all select n + 1 from r where (n, 0) < (select 3, 0)) select * from r;
select (lo, hi) = (select lo, hi from span) from span;
select (lo, hi) = (select lo, hi from span where lo = s.lo) from span s;
select (1, 2) = (select 1, 2, 3);
select row(1) = (select 1, 2);
select ('a', 'b') ~~ (select 'a', 'b');
create view later_spans as select lo from span s where (lo, hi) > (select 1, 1.5) and (lo, label) <> (select s.hi, 'c');
select * from later_spans;
create view first_span as select lo from span s where (lo, hi) = (select 1, s.hi);
select pg_get_viewdef('first_span');
update span set label = 'd' where (lo, hi) = (select min(lo), max(hi) from span) returning *;
