-- Enough rows for typed vectors, memos and the bound of a top-N sort.
create table m (id int primary key, k int, d date, n numeric(18, 2), t text, c char(3));
insert into m select i, i % 7, date '2019-12-01' + i % 400, nullif(i * 37 % 1000, 5) / 100.0, md5((i % 90)::text), chr(97 + i % 3)
    from generate_series(1, 5000) i order by i;
analyze m;
-- A row that fails does not take the rows before it along.
select id, 100 / (id - 3000) from m order by id limit 2 offset 2996;
select id, 100 / (id - 3000) from m order by id limit 2 offset 2999;
select id, sum(id * 715828) from m group by id order by id limit 2 offset 2990;
select id, sum(id * 715828) from m group by id order by id limit 2 offset 3000;
select sum(case when k <> 0 then 14 / k end), count(*) filter (where k = 0 or 14 / k > 3) from m;
-- Products beyond 64 bits, and scales that differ from row to row.
select k, sum(n * n * 1e15), sum(case when k > 3 and c = 'a' then n * n else 0 end), max(coalesce(n, 1000)) from m group by k order by k;
select to_char(d, 'YYYY-MM'), extract(dow from d) < 2, c, count(distinct t), avg(n) from m group by 1, 2, 3 order by 1, 2, 3;
select count(*) from m where n > (select avg(n) from m) and d < timestamp '2020-06-01 12:00' and t like '%a%1%';
select k, (select count(*) from m i where i.n < o.k + 0.5 and i.c <> o.c) from m o where id < 5 order by id;
select c, sum(n) from (select c, n from m where k < 2 union all select t::char(3), k from m where id < 40) u group by c order by c;
select id from m order by n desc nulls last, c, t desc, id limit 7;
