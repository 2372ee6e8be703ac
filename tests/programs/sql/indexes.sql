-- Conditions and orders that indexes serve. tests/unit/sql/exec/test_planner.c checks that they do.
\pset format unaligned
create table k (id int primary key, u int, v int, w int, s varchar(40), ts timestamptz, lt timestamp, d date);
insert into k select i, nullif(i, 7), nullif(i % 10, 9), i / 2, md5(i::text), timestamptz '2020-03-01' + i * interval '30 min', timestamp '2020-03-01' + i * interval '30 min', date '1995-01-01' + i from generate_series(1, 3000) i;
insert into k (id, s, ts, d) values (-1, 'a%b', 'infinity', 'infinity'), (-2, 'é😀', '-infinity', '-infinity'), (-3, '', null, '500000-01-01');
create unique index on k (u);
create index on k (v, u);
create index on k (s);
create index on k (ts desc);
create index on k (lt);
create index on k (d);
analyze k;
-- OR
select id from k where u = 5 or 8 = u or u = 5 or u = null order by id;
select id from k where id = 5 or u = 5 or u = 8 order by id;
select id from k where u < 3 or u is null order by id;
select id from k where (v, u) in ((5, 5), (7, 17), (1, 2)) order by id desc;
select a.id, b.id from k a left join k b on b.id = a.u or b.u = a.w + 4 where a.id between 6 and 8 order by 1, 2;
set work_mem = '64kB';
select id, (select count(*) from k b where b.u between 0 and a.u * 1000 or b.id = -a.id) from k a where id between 1 and 3 order by id;
reset work_mem;
begin;
update k set u = u + 5000 where id = 5 or u = 5 or u = 5005 returning id, u;
delete from k where id = 6 or u = 5005 returning id in (5, 6);
rollback;
-- Subqueries as bounds
select id from k where u = (select max(u) from k);
select id from k where id = (select 1 where false);
select id from k where id = (select generate_series(1, 2));
select id from k where u = any (array(select generate_series(6, 8))) order by id;
select a.id, b.id from k a left join k b on b.u = (select max(u) from k where u < a.u) where a.id between 6 and 9 order by 1;
update k set w = w where id = (select id from k where v = 3 order by u limit 1 for update skip locked) returning id;
-- Implied ranges
select count(*) from k where s like 'ab%';
select count(*) from k where s like '%ab';
select count(*) from k where s like 'a\%_';
select count(*) from k where s like 'é%';
select count(*) from k where s like '';
select v, u from k where (v, u) > (6, 2986) order by v, u limit 3;
select v, u from k where (8, 18) >= (v, u) order by v desc, u desc limit 4;
select count(*) from k where (v, u) > (7, null);
select count(*) from k where (v, u) >= (3, 2900) and (v, u) < (4, 100);
select id from k where (ts, id) < ('2020-03-01 01:00', 2) order by ts, id;
set timezone = 'Europe/Berlin';
select count(*) from k where ts >= date '2020-03-29' and ts < date '2020-03-30';
select id from k where ts = timestamp '2020-03-29 02:30';
select id from k where lt = timestamptz '2020-03-29 03:30+02' and lt::time < '03:00';
select id from k where d between timestamptz '1995-01-03 12:00' and timestamp '1995-01-05' order by id;
select id from k where timestamp '2100-01-01' < d order by id;
select id from k where ts > date '500000-01-01';
select id from k where d <= timestamptz '-infinity';
select id from k where (ts, id) > (date '2020-03-02', 0) order by ts, id limit 2;
select count(*) from k where (d, lt) < (timestamp '1995-01-05', timestamptz '2020-03-01 02:30');
select count(*) from k where (ts, id) < any (select date '2020-03-02', 0);
select count(*) from k where (lt, id) <> all (select date '2020-03-02', 0);
reset timezone;
-- min() and max()
select max(u) from k;
select min(u), max(u), min(ts), max(ts), max(s), min(id) from k;
select min(u), max(u) from k where v = 7 and w > 20;
select min(u), max(u) from k where u > 5000;
select max(u), count(*), max(u) filter (where v = 1) from k;
select max(u) from k where (select false);
-- Limits
select v, id from k order by v, id desc limit 3 offset 299;
select id from k order by ts desc, id desc limit 3;
select distinct v from k order by v desc limit 3;
select id from k union all select u from k order by 1 limit 4 offset 2;
select * from (select id, row_number() over (order by u) r from k) q where r between 6 and 8;
select n, (select count(*) from (select from k order by w limit n) q) from (values (1), (null), (2)) t (n);
-- Conditions on keys move down, others stay
select * from (select distinct on (v) v, u from k order by v, u) q where v = 5;
select * from (select distinct on (v) v, u from k order by v, u) q where u = 15;
select * from (select v, u, rank() over (partition by v order by u) from k) q where v = 5 and u = 25;
select * from (select u, rank() over (partition by u) a, rank() over (order by u) b from k) q where u = 25;
select v, count(*) from k group by v having v = 5 and count(*) > 1;
-- No index
select sum((select sum(b.id) from k b where b.w = a.u)) from k a;
select sum((select count(*) from k b where b.id + a.v > b.id and b.w = 100 / (a.v + 0))) from k a where id < 50;
with c as materialized (select s, w from k) select sum((select w from c where c.s = a.s)) from c a;
select count(*), count(x.id) from k a left join lateral (select * from k b where b.w = a.u) x on true;
select count(*) from k a where exists (select from k b where b.v + 0 = a.v and b.w > a.w + 1000);
select count(*) from k a where not exists (select from k b where b.v + 0 = a.v and b.w > a.w + 1000);
select count(*) from k a join k b on (a.w = b.w) = true;
select count(*) from k a join k b on a.d + 9000 = b.ts::timestamp;
select sum((select count(*) from k b where b.u in (select c.w from k c where c.id = a.id))) from k a where id < 99;
select n, (select max((select n::text)) from k where w < (select count(*) from k where w > n)) from (values (1.0), (1.00), (null), (2)) t (n);
