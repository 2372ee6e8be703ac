-- Strings of a hash table as dictionary codes, arrays of groups, CASE as a filter of an aggregate, and UNION ALL below joins.
create table dim (id int primary key, few text, padded char(4), late text, many varchar(40), long text, absent text);
insert into dim select i, nullif('f' || i % 7, 'f3'), 'p' || i % 3, case when i < 5000 then 'l' || i % 50 else 'l' || i end, md5(i::text),
    repeat('x', i / 5990 * 300) || i % 2, null from generate_series(1, 6000) i;
create table a (k int primary key, d int, v numeric(7, 2), wide int);
create table b (k int primary key, d int, v numeric(7, 2), wide int);
insert into a select i, nullif(i * 7 % 6100, 5), i % 1000 / 8.0, i * 7919 % 90000 - 45000 from generate_series(1, 40000) i;
insert into b select i, i * 11 % 6100, nullif(i % 90, 4), 2147483647 - i % 20000 from generate_series(1, 30000) i;
analyze;
select few, padded, absent, long, count(*), sum(v) from a left join dim on id = d group by 1, 2, 3, 4;
select late, count(*), min(many) from a join dim on id = d group by 1;
select count(*), count(few), count(absent), count(distinct padded), max(few || padded) from a full join dim on id = d where few is distinct from 'f1';
with w as materialized (select d, few, late from a join dim on id = d) select x.few, y.late, count(*) from w x join w y using (d) group by 1, 2;
select count(*), sum(n * wide::int8) from (select wide, count(*) n from (table a union all table b) u group by 1) g;
select source, few, count(*), sum(case when padded = 'p1' then v end), count(case when v > 50 then 1 end), min(case when k < 0 then late end),
    avg(case when k % 2 = 0 then 10 / (k % 2 - 1) end), count(distinct case when v < 9 then late end), sum(case when v > 200 then v else 0 end)
    from (select 'a' source, * from a union all select '', * from b union all select null, * from a where k < 9000) u join dim on id = d group by 1, 2;
select sum(case when d > 0 then 1 / (k - 39000) end) from (table b union all table a) u;
select k, many from (table a union all table b) u join dim on id = d order by v desc, k, many limit 5;
with w as materialized (select d from a) select count(*) from w x where d < 9 and d in (select d + 1 from w) and d not in (select id from dim where id > 6);
with recursive r (n) as (select 1 union all select n + 1 from r), w as materialized (table r) select n from w where n in (select k from a) limit 3;
with e as (with recursive r (n) as (select 1 union all select n + 1 from r) table r), w as materialized (table e)
    select count(*) from (select from w left join a on k = n limit 30000) l;
-- ELSE 0 counts as a row, and has the scale 0.
select d % 4, sum(case when k % 4 = 1 then v else 0 end), avg(case when d % 4 > 0 then v else 0 end), sum(case when d % 4 = 2 then nullif(v, v) else 0 end),
    sum(case when k > 0 then nullif(v, v) else 0 end), sum(case when k < 0 then v else 0.0 end), sum(distinct case when k < 9 then v else 0 end),
    sum(case when k = 39000 then 'NaN'::numeric else 0 end), sum(case when k % 1000 = 0 then v * 1e40 else 0 end) from a group by rollup (1);
select sum(case when k < 0 then v else 0 end), avg(case when k > 29000 then v else 0 end), sum(case when k > 20 then v / 7 else 0 end) from b;
select sum(case when v > 0 then v else 0 end) from b where k < 0;
select k, sum(case when v > 3 then v else 0 end), string_agg(d::text, '') from b where k < 50 group by k;
-- A join's filter reaches the operands of a UNION ALL, but not through a LIMIT or to the nullable side of an outer join.
select count(*), sum(x) from (select d, k x from a union all (select d, k from b order by k limit 700)
    union all select coalesce(b.d, 7), a.k from a left join b on b.k = a.k + 5000 union all select b.d, a.k from a left join b using (k)
    union all select d, count(*) from b group by d) u join dim on id = d where id < 30;
-- A correlated aggregate of a WITH query is computed for all keys, unless that query reads another outer value.
with w as materialized (select d % 50 g, v from a where k < 1500) select count(*), sum(v) from w x where v > (select avg(v) from w where g = x.g);
select id, (with w as materialized (select d, v from a where k < id * 100) select sum((select sum(v) from w where d = b.d)) from b where k < 60)
    from dim where id < 40;
select z, (with c as materialized (select k, d % 7 g, z w from a where k < 300) select max((select max(w) from c where c.k = z and c.g = o.d % 7 + 0))
    + max((select max(w) from c where c.k = z and c.g = o.g)) from c o) from generate_series(1, 40) z;
with recursive r (n, g) as (select k, k % 40 from a where k < 200 union all
    (with c as materialized (table r) select (select sum(n)::int from c where g = o.g) / 4, g from c o where n < 900 and n > 3))
    select count(*), sum(n) from (select n from r limit 2000) l;
