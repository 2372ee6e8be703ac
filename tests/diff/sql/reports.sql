-- The operators of reporting queries, on enough rows for batches, vectors and spilling.
create table f (id int primary key, a int, b text, c char(20), d date, n numeric(9, 2), m numeric, big bigint, ok bool);
insert into f select i, nullif(i % 7, 0), repeat(chr(97 + i % 3), i % 5 * 17), nullif('c' || i % 11, 'c0'), date '2020-01-01' + i % 40, nullif(i % 97, 5) / 4.0,
    round(i % 13 / 2.0, i % 3 + 1), 9223372036854775807 - i, i % 9 > 0 from generate_series(1, 2500) i;
analyze f;

-- Grouping sets that are computed from finer ones.
select a, b, c, grouping(a, b, c), count(*), count(n), sum(id), sum(big), sum(m), avg(n), min(d), max(b), min(c), bool_and(ok), stddev_samp(n) from f group by rollup (a, b, c);
select a, b, c, grouping(c, a), count(*) filter (where ok), sum(n) filter (where a = 1) from f group by cube (a, b, c);
select a, b, c, count(*) from f group by grouping sets (c, (), (c, b, a), (a, c), c, ());
select a, b, count(*) from f group by grouping sets ((a, b), (a, b), a);
select a, c, count(*) from f group by a, rollup (c) having grouping(c) = 1 or count(*) > 32;
select a, c from f group by rollup (a, c);
select a, b, count(*), sum(n), min(a) from f where id % 2 = 2 group by rollup (a, b);
select id, b, count(*) from f where id % 2 = 0 group by id, rollup (a);
select a, c, sum(n::float8), count(distinct d) from f group by rollup (a, c);
select count(*), sum(k) from (select count(*) k from f group by rollup (id % 2, id % 3, id % 4, id % 5, id % 6, id % 7, id % 8, id % 9, id % 10, id % 11, id % 12, id % 13, id % 14, id % 15)) g;
select i, (select sum(k) from (select count(*) k from f where a <= i group by rollup (b, c)) g), exists (select from f where a = i group by rollup (b, c) offset 100) from generate_series(0, 3) i;
select a, 10 / (count(*) - 2500) from f group by rollup (a);

-- Variances, also where the squares exceed 128 bits and where scales vary.
select a, var_samp(id), var_pop(n), stddev_samp(m), stddev_pop(big), variance(distinct a), var_samp(n) filter (where id = 1) from f group by a;
select var_samp(big), stddev_samp(n), var_pop(m), stddev(distinct n), var_samp(n * 0.0000000000000001), var_samp(case id when 2000 then 'NaN' else n end) from f;
select d, stddev_samp(x) from (select d, n x from f union all select d, n * 1.5 from f union all select d, a from f) u group by d;

-- Keys that are equal but not identical.
select count(*), sum(k) from (select count(*) k from f group by m, (c::text || repeat(' ', id % 19))::bpchar, b) g;

-- INTERSECT and EXCEPT.
select a, b, c, d, ok from f where id % 2 = 0 intersect select a, b, c, d, ok from f where id % 5 < 2 and id > 900;
select a, c from f where id < 1500 intersect all select a, c from f where id > 1400;
select a, c from f except all select a, c from f where id > 100;
select distinct id, c from f except select distinct id + 11, c from f;
select distinct a, d from f except all select a, d from f where id < 100;
select distinct id % 2000 + 1 from f group by id, a union select distinct rank() over (order by id / 2) from f;
select count(*) from (select m from f intersect select n from f) s;
select count(*) from (select from f except all select from f where ok) s;
select array[a, id % 3] from f intersect select array[id % 3, a] from f;
select i, (select count(*) from (select distinct id from f except select id from f where a = i) s) from generate_series(1, 5) i;

-- Stored rows of WITH queries.
with w as materialized (select * from f) select x.*, y.m from w x join w y on y.id = x.id + 1250 where x.ok;
with w as materialized (select case when id > 1100 then n end n, case when id < 2000 then n else n * 1.0 end m, null::text t from f) select * from w;
with w as materialized (select b from f order by id) select count(*), max(b) from w;
with w as materialized (select from f) select count(*) from w;
with w as materialized (select 10 / (id - 2000) q from f) select count(*) from (select q from w limit 1999) s;
select i, (with w as materialized (select n from f where a = i) select sum(n) + (select max(n) from w) from w) from generate_series(0, 3) i;

-- Conditions that move into a WITH query, and conditions that must not.
with w as (select a, c, sum(n) s from f group by 1, 2) select * from w x, w y where x.a = 1 and y.a = 1 + 1 and x.c = y.c and x.s > 300;
with w as (select a, c from f group by 1, 2) select * from w x, w y where x.a = 1 and x.c = y.c;
with w as (select a, c from f group by 1, 2) select * from w x left join w y on x.a = 1 and y.a = 2 and x.c = y.c;
with w as (select a, c from f group by 1, 2) select * from w x left join w y on x.c = y.c and y.c > 'c5' where x.a = 1 and y.a is null;
with w as (select a, c from f group by 1, 2) select * from w x right join w y on x.c = y.c and y.a = 2 and x.a = 3 where y.a < 4;
with w as (select a, c from f group by 1, 2) select * from w x full join w y on x.c = y.c and y.a = 2 and x.a = 3;
with w as (select a, c from f group by 1, 2) select * from w x where a < 3 and not exists (select from w y where y.c = x.c and x.a = 1 and y.a = 5);
with w as (select a, c from f group by 1, 2) select *, (select count(*) from w), (select count(*) from w y where y.a = x.a + 1) from w x where a = 1;
with w as (select a, c, count(*) from f group by rollup (1, 2)) select * from w x, w y where x.a = 1 and y.a is null and y.c is null;
with w as (select a, id, rank() over (order by id) from f) select * from w x, w y where x.id = 7 and y.id = 9;
with w as (select id from f order by id limit 5) select * from w x, w y where x.id > 3 and y.id > 4;
with w as (select a, 'x' k from f union select id, 'y' from f), v as (select * from w where a = 3) select * from w, v, v u where w.a = 4 and w.k = 'y';
with w as (select f.a from f, (values (1), (2)) g (a) where f.a = g.a + 2 group by 1) select * from w x, w y where 6 / (x.a - 1) = 3 and 6 / (y.a - 2) = 3;
with w as (select 6 / (f.a - 1) q from f, (values (1), (2)) g (a) where f.a = g.a + 2 group by 1) select * from w x, w y where x.q = 3 and y.q = 2;
with w as (select a, count(*) from f group by 1) select * from (with w as (select 1 a) select * from w where a = 1) i, w x, w y where x.a = 2 and y.a = 3;
with w as (select a from f) select case when 0 <> 0 then (select count(*) from w where a > 6 / 0) end, (select count(*) from w where a = 1);
prepare guarded (int) as with w as (select a from f) select count(*) from w where $1 <> 0 and a > 6 / $1 union all select count(*) from w where a = 1;
execute guarded (2);
execute guarded (0);
execute guarded (3);
execute guarded (null);

set work_mem = '64kB';
select id / 2, c, b, grouping(c, b), count(*), avg(n), max(d) from f group by rollup (id / 2, c, b);
select id / 2, b, count(*), var_pop(m) from f group by cube (id / 2, b);
select id, b, n from f except all select id * 2, b, n from f where ok;
select id / 2, c from f intersect select id / 3, c from f;
with w as materialized (select * from f) select x.id, y.b, y.m from w x join w y on y.id = x.id + 1250;
