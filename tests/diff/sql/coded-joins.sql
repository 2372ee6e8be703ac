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
