-- No rewrite or plan runs a volatile call for other rows than the query asks for, or raises an error that a condition guards against.
create sequence s;
create table calls (x int);
create function seen(x int) returns bool language sql as 'insert into calls values (x) returning true';
create function taken() returns int[] language sql as 'with d as (delete from calls returning x) select array_agg(x order by x) from d';
create function divide(x int, y int) returns int stable language plpgsql as $$ begin if y = 0 then raise 'zero'; end if; return x / y; end $$;
create table job as select i as id, i % 2 as odd from generate_series(1, 5) i;
create table wanted as select 2 as id;

-- A correlated EXISTS runs for each outer row.
select id from wanted where exists (select from job where job.id = wanted.id and pg_try_advisory_lock(job.id));
select objid from pg_locks where locktype = 'advisory' and pid = pg_backend_pid();
select id, exists (select from wanted where wanted.id = job.id * 0 + 2 and nextval('s') % 2 = 0) from job order by id;
select id, not exists (select from wanted where wanted.id = job.odd * 0 + 2 and nextval('s') % 2 = 0) from job order by id;
select id from wanted where not exists (select from job where job.id = wanted.id and not seen(job.id));
select taken();
select id from wanted where id = 0 or exists (select from job where job.id = wanted.id and seen(job.id)) order by id limit 1 for update;
select taken();
select id from wanted where exists (select from job where job.id = wanted.id and job.odd in (select odd from job j where j.id = job.id and seen(j.id)));
select taken();

-- All elements of a list are evaluated.
select id from wanted where id in (2, seen(7)::int);
select taken();

-- The range of an OR, and the arms of a key union.
create table t (id int primary key, k int, n int);
create index on t (k, id);
insert into t select i, i / 3, i % 7 from generate_series(1, 1500) i;
create table o as select 0 as n, 'x' as s;
analyze;
select (select id from t where (o.n <> 0 and id > 10 / o.n) or id > 18 order by id limit 1) from o;
select (select id from t where (o.n <> 0 and id < o.s::int) or id < 18 order by id desc limit 1 for update) from o;
select (select id from t where (o.n <> 0 and id > divide(10, o.n)) or id > 18 order by id limit 1) from o;
select (select id from t where k > 400 or (o.n <> 0 and k = 400 and id > 10 / o.n) order by k, id limit 1) from o;
select (select id from t where (o.n <> 0 and (k, id) > (10 / o.n, 1)) or k > 6 order by k, id limit 1) from o;
select (select count(*) from job where not exists (select from t where o.n <> 0 and t.id > 10 / o.n)) from o;
select job.id, x.n from job, lateral (select distinct n from t where job.odd <> 0 and k = 2 and id > divide(7, job.odd)) x order by 1, 2;
select (select count(*) from job where job.odd in (select job.odd from t where t.n = job.id and o.n <> 0 and t.n > 10 / o.n)) from o;
select (select count(*) from job where exists (select from t where o.n <> 0 and t.id = job.id / o.n)) from o;
select (select count(*) from job where exists (select from t where o.n <> 0 and job.id > 10 / o.n)) from o;
select (select count(*) from job where exists (select from t where o.n <> (select 0) and t.n = job.id / o.n)) from o;
select (select count(*) from job where not exists (select from t where o.n <> (select 0) and t.id > 10 / o.n)) from o;
select (select count(*) from job where not exists (select from t, wanted w where o.n <> 0 and t.k = w.id and t.id > 10 / o.n)) from o;
prepare guarded (int) as select count(*) from job where exists (select from t where $1 <> 0 and t.k = job.id and t.id > 10 / $1);
execute guarded (0);
execute guarded (2);
-- The error of a bound that nothing guards does not depend on the rows.
prepare has_column (text) as select from pg_attribute where attrelid = $1::regclass and attname = 'absent';
execute has_column ('absent');
select (select count(*) from t where n = 99 and id = 10 / o.n) from o;
-- PostgreSQL's bitmap scans would compute the guarded values.
set enable_bitmapscan = off;
select (select count(*) from t where (o.n <> 0 and id = 10 / o.n) or k = 18) from o;
reset enable_bitmapscan;

-- A join looks up a value that a condition on the outer row guards. These settings keep PostgreSQL from computing it before the guard.
create table probe as select i as id, i % 3 as n, case when i % 3 = 0 then 'x' else i::text end as s from generate_series(1, 4) i;
create table parts (id int primary key, k int) partition by range (id);
create table parts_low partition of parts for values from (0) to (8);
create table parts_high partition of parts default;
insert into parts select id, k from t where id < 300;
analyze probe, parts;
set random_page_cost = 1000;
set enable_memoize = off;
set enable_partition_pruning = off;
select p.id, count(t.id) from probe p left join t on p.n <> 0 and t.k < 6 / p.n group by 1 order by 1;
select p.id, count(t.id) from probe p left join t on p.n <> 0 and 2 / p.n > 0 and t.id < divide(6, p.n) group by 1 order by 1;
select id from probe p where not exists (select from t where p.n <> 0 and t.id < 6 / p.n) order by 1;
select p.id, count(x.id) from probe p left join parts x on p.n <> 0 and x.id < 6 / p.n group by 1 order by 1;
select (select count(*) from t where p.n <> (select 0) and t.id < 6 / p.n + 0 * p.id) from probe p order by id;
select (select count(*) from pg_class c where p.s <> (select 'x') and c.oid = p.s::int::oid) from probe p order by id;
select count(t.id) from probe p left join t on p.n <> 1 and t.k < 6 / p.n;
-- A key that is passed into a subquery contains a guarded subquery.
select p.id, g.id from probe p join (select id from t group by id) g on g.id = case when p.n <> 0 then (select 6 / p.n) else 1 end order by 1;
select * from (select id, count(*) from t group by id) g where id = coalesce((select max(id) from probe), (select 6 / min(n) from probe));
reset random_page_cost;
reset enable_memoize;

-- The arms of an OR share a guard with a literal, and the condition that it guards.
select id from probe where (n <> 0 and n = 1 and id >= s::int) or (n = 2 and n <> 0 and id >= s::int) order by id;

-- The choice of partitions.
set enable_bitmapscan = off;
select (select count(*) from parts where (p.n <> 0 and id = 20 / p.n) or id = 3) from probe p order by id;
select (select count(*) from parts where (p.n <> 0 and id = any (array[1, p.s::int])) or id > 297) from probe p order by id;
select (select count(*) from parts where (p.n = 7 and id = seen(p.id)::int) or id = 3) from probe p order by id;
select taken();
select (select count(*) from parts where (p.n <> 1 and id = 20 / p.n) or id = 3) from probe p order by id;
reset enable_partition_pruning;
reset enable_bitmapscan;

-- A long OR is hashed by the values of its arms. A row reaches the value in the last arm only if `key` is 1.
create function count_in_long_or(key int, divisor int) returns bigint language plpgsql as $$
declare
    result bigint;
begin
    execute format('select count(*) filter (where %s or (odd = %s and id = divide(6, %s))) from job',
                   (select string_agg(format('(odd = %s and id = 2)', i), ' or ') from generate_series(0, 80, 2) i), key, divisor) into result;
    return result;
end $$;
select count_in_long_or(1, 2), count_in_long_or(9, 0);
select count_in_long_or(1, 0);

-- A volatile subquery that reads only a level beyond its parent runs once for each row of that level, even if the values are equal.
select (select count(*) from job j where (select seen(p.odd))) from job p;
select taken();
select (select sum((select count(*) from job k where k.id > j.id and exists (select where seen(p.odd)))) from job j) from job p where id < 4;
select taken();
select (select count(distinct (select nextval('s') + p.odd * 0)) from job j) from job p;
select count(distinct x.n) from (select 1 as one from job offset 0) p, lateral (select (select nextval('s') + p.one) as n from job offset 0) x;
select p.id, (select count(*) from job j where j.id not in (select w.id + p.odd from wanted w where seen(p.id))) from job p order by 1;
select taken();
select p.id, (select count(*) from job j where j.id > all (select w.id + p.odd from wanted w where seen(p.id))) from job p order by 1;
select taken();
select p.id, (select count(*) from job j where (j.id, j.odd) = (select p.id, seen(p.id)::int)) from job p order by 1;
select taken();

-- A row lock returns the volatile values by which its rows were sorted.
select setval('s', 100);
select id, nextval('s') as drawn, odd from job order by drawn desc limit 2 for update;
select id from job order by nextval('s') desc limit 1 for update;
select id, (select nextval('s') + 0 * id) from job order by 2 for update;
select currval('s');

-- A WITH query that locks rows in a subquery is not inlined, so it also computes the columns that nothing reads.
with w as (select id, (select 1 / (id - 1) from t order by id limit 1 for update) from wanted) select id from w;

-- Cheaper conditions run first. A row comparison costs a call for each column, and the kept result of a subquery costs nothing.
select id from job where (odd, id) > (1, 9) and id <= (select seen(1)::int);
select id from job where (odd, id) > (1, 9) and id = any (array[4, seen(2)::int]);
select taken();

-- A volatile cast of the elements of a constant runs for each row.
create type ticket as enum ('a');
create function ticket_number(ticket) returns bigint language sql as $$ select nextval('s') $$;
create cast (ticket as bigint) with function ticket_number;
select count(distinct '{a}'::ticket[]::bigint[]) from job;

-- A cast that changes the equality of a key.
create table padded (v varchar);
insert into padded select 'a' || repeat(' ', i % 3) from generate_series(1, 3000) i;
select sum((select count(*) from padded y where y.v::bpchar = x.v::bpchar)) from (select v from padded limit 300) x;

-- A job has the stored settings of its database.
do $$ begin execute format('alter database %I set app.factor = 3', current_database()); end $$;
set app.factor = 3;
create function scaled(x int) returns int immutable language plpgsql as $$ begin return x * current_setting('app.factor')::int; end $$;
create index concurrently on t (scaled(id));
select id from t where scaled(id) = 30;
