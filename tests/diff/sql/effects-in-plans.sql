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
-- PostgreSQL's bitmap scans would compute the guarded values.
set enable_bitmapscan = off;
select (select count(*) from t where (o.n <> 0 and id = 10 / o.n) or k = 18) from o;
reset enable_bitmapscan;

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
