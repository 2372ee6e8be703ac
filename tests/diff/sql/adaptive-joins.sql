-- Joins whose inputs are far larger than estimated, and joins that run many times.
-- The views keep all rows, but are estimated at one row. So their joins are planned as nested loops, and become hash joins.
create collation nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table ta (id int primary key, z int default 0, k int, small int2, n numeric, f real, d date, s text, c char(5), ci text collate nocase, pad text);
create table tb (id int primary key, z int default 0, k int, big int8, n numeric, f float8, d timestamp, s varchar(9), c char(8), ci text collate nocase, pad text);
insert into ta (id, k, small, n, f, d, s, c, ci, pad)
  select g, nullif(g % 37, 5), g % 50, round(g % 40, g % 3), (g % 30) / 4.0, date '2020-01-01' + nullif(g % 60, 7), 's' || nullif(g % 45, 3), 'c' || g % 33,
         case when g % 2 = 0 then 'Key' else 'kEY' end || g % 41, repeat('a', 300)
  from generate_series(1, 300) g;
insert into tb (id, k, big, n, f, d, s, c, ci, pad)
  select g, nullif(g % 53, 9) + 10, g % 70 + 20, round(g % 55, g % 4), (g % 45) / 8.0, timestamp '2020-01-10' + g % 90 * interval '12 hours', 's' || nullif(g % 70, 4),
         'c' || g % 21 || ' ', 'KEY' || g % 29, repeat('b', 900)
  from generate_series(1, 400) g;
update ta set f = case id when 1 then 'NaN' else '-0'::real end, n = 'NaN' where id < 3;
update tb set f = 'NaN', n = 'NaN' where id = 3;
create view a as select * from ta where id * 0 = z and id % 1 + z = 0;
create view b as select * from tb where id * 0 = z and id % 1 + z = 0;

-- Each kind of join, with nulls and duplicates in the keys.
select a.id, b.id from a join b on a.k = b.k;
select a.id, b.id from a left join b on a.k = b.k;
select a.id, b.id from a right join b on a.k = b.k;
select a.id, b.id from a full join b on a.k = b.k;
select id from a where exists (select from b where b.k = a.k);
select id from a where not exists (select from b where b.k = a.k);
select id from a where k in (select k from b);
select id from a where k not in (select k from b);
select id from a where id not in (select id + 100 from b);

-- Further conditions, several keys, computed keys, and an empty side.
select a.id, b.id, b.s from a join b on b.k = a.k and a.id < b.id - 200;
select a.id, b.id, b.s from a left join b on a.k = b.k and a.id % 2 = 0 and a.id + b.id < 300;
select a.id, b.id from a left join b on a.k = b.k and a.s = b.s where b.id is null or b.id > 100;
select id, s from a where exists (select from b where b.k = a.k + 1 and b.id > a.id + 300);
select id, s from a where not exists (select from b where b.k * 2 = a.k and b.id < a.id);
select a.id, b.id from a join b on a.k = b.k and b.id > (select max(x.id) from tb x where x.k = a.small and x.id < b.id + 50);
select a.id, b.id from a left join b on a.k = b.k and b.id + b.z < 0;
select id from a where not exists (select from b where b.k = a.k and b.id + b.z < 0 and b.id <> a.id);
select count(*) from a join b on a.k + b.k = b.id;

-- Lookups by a range of an index, with an equality in their filter.
create index on tb (big desc, k);
create index on tb (n) where id > 100;
select a.id, b.id, b.s from a left join b on a.k = b.k + 1 and b.big > a.small;
select a.id, b.big from a left join b on a.k = b.k + 1 and b.big > a.small;
select a.id, b.s from a left join b on a.k = b.k + 1 and b.n < a.n and b.id > 100;
drop index tb_big_k_idx, tb_n_idx;

-- Keys of different types, and collations.
select a.id, b.id from a join b on a.small = b.big;
select a.id, b.id, a.n, b.n from a join b on a.n = b.n;
select a.id, b.id from a join b on a.k = b.n;
select a.id, b.id from a join b on a.f = b.f;
select a.id, b.id from a left join b on b.d = a.d;
select a.id, b.id from a join b on a.s = b.s;
select a.id, b.id from a join b on a.c = b.c;
select a.id, b.id, a.ci from a join b on a.ci = b.ci;
select count(*) from a join b on a.ci = b.ci collate "C";
select count(*) from a join b on upper(a.s) = b.s collate nocase;
select count(*) from a join b on array[a.k, 1] = array[b.k, 1];
select count(*) from a join b on (a.k, a.s) = (b.k, b.s::text);

-- The order of the left side, and LIMIT.
select a.id, b.id from a join b on a.id = b.id + 7 order by a.id;
select a.id, b.id from a left join b on a.id = b.id + 250 order by a.id desc limit 70;
select array_agg(id) from (select a.id from a join b on a.id = b.id * 2 order by a.id) x;

-- Errors.
select count(*) from a join b on 100 / (a.id - 200) = b.id;
select count(*) from a join b on a.id = 100 / (b.id - 200);
select count(*) from a join b on a.k = b.k and 1 / (a.id - b.id - 100) < 5;

-- Rescans: in a correlated subquery, in a recursion, and by a cursor.
select g, (select count(*) from a join b on a.k = b.k + g where a.id > g * 20) from generate_series(0, 15) g;
select g, (select count(b.id) from a left join b on a.k = b.k and b.id < g * 30) from generate_series(0, 12) g;
with recursive r (id, depth) as (select id, 0 from a where id <= 20 union all select b.id, depth + 1 from r join b on b.k = r.id and b.id < 90 where depth < 6)
  select depth, count(*), sum(id) from r group by 1;
begin;
declare c scroll cursor for select a.id, b.id from a join b on a.id = b.id + 1 order by a.id;
fetch 40 from c;
fetch backward 30 from c;
fetch last from c;
fetch absolute 3 from c;
commit;

-- A self-join of a WITH query.
with w as (select id, k, id - id z, k * 0 y from ta) select x.id, y.id from w x join w y on y.id = x.id + 1 where x.z = 0 and x.y = 0 and y.z = 0 and y.y = 0;

-- Spilling, with and without a required order.
set work_mem = '64kB';
select a.id, b.id, md5(b.pad || a.pad) from a join b on a.k = b.k;
select a.id, md5(b.pad || a.pad) from a left join b on a.id = b.id + 100;
select a.id, md5(b.pad || a.pad) from a left join b on a.id = b.id + 100 order by a.id;
select count(*), sum(length(b.pad || a.pad)) from a join b on a.k = b.k and a.pad < b.pad;
select id from a where exists (select from b where b.k = a.k and b.pad > a.pad);
select id from a where not exists (select from b where b.k = a.k and b.pad > a.pad);
select g, (select sum(length(b.pad || a.pad)) from a join b on a.k = b.k + g) from generate_series(1, 4) g;
reset work_mem;

-- Writes and locks.
begin;
select a.id, b.id from a join b on a.id = b.id + 1 for update;
update a set s = b.s from b where a.id = b.id + 5;
delete from a using b where a.id = b.id * 3;
merge into ta using b on ta.id + 1 = b.id and ta.id * 0 = ta.z and ta.id % 1 + ta.z = 0 when matched then update set k = b.k when not matched then insert (id) values (b.id + 1000);
select id, k, s from ta;
rollback;

-- A planned hash join keeps a table that is the same in all runs, and only such a table.
analyze;
set enable_nestloop = off;
set enable_mergejoin = off;
select g, (select count(*) from tb join ta on ta.k = tb.k where tb.id > g * 30) from generate_series(0, 12) g;
select g, (select count(*) from tb join ta on ta.k = tb.k where ta.id < g * 2) from generate_series(0, 12) g;
select g, (select count(*) from tb join ta on ta.k + g = tb.k) from generate_series(0, 12) g;
select g, (select count(*) from tb join ta on ta.k = tb.k + g) from generate_series(0, 12) g;
select g, (select sum(x.v) from tb join (select k, id + g v from ta) x on x.k = tb.k) from generate_series(0, 12) g;
select g, (select count(*) from tb join ta on ta.k = tb.k and ta.id + tb.id < g * 40) from generate_series(0, 12) g;
select g, (select count(*) from tb full join ta on ta.k = tb.k + g) from generate_series(0, 12) g;
select g, (select count(ta.id) from tb left join ta on ta.k = tb.k + g) from generate_series(0, 12) g;
select g, (select count(*) from ta where not exists (select from tb where tb.k = ta.k and tb.id < g * 3)) from generate_series(0, 12) g;
select g, (select count(*) from tb join ta on ta.k = tb.k join ta x on x.id = ta.id where x.id between g * 5 and g * 5 + 3) from generate_series(0, 12) g;
select g, exists (select from tb join ta on ta.k = tb.k where ta.id = g and tb.id > 390) from generate_series(0, 60) g;
select g, (with w as materialized (select k from ta where id < g * 9) select count(*) from tb join w using (k)) from generate_series(0, 12) g;
with recursive r (id) as (select 1 union all select tb.id from r join tb on tb.id - 1 = r.id) select count(*), sum(id) from r;
with recursive r (k) as (select 10 union select tb.k + 1 from tb join r on tb.k = r.k) select * from r;
set work_mem = '64kB';
with recursive r (id, pad) as (select 380, '' union all select tb.id, tb.pad from r join tb on tb.id - 1 = r.id) select id, md5(pad) from r;
