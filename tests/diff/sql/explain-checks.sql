-- EXPLAIN makes the checks of the statement that it explains.
create table kept (k int primary key);
explain analyze declare c cursor for select 1 into made;
explain declare c cursor for select 1 into made;
table made;
explain analyze declare c cursor for with i as (insert into kept values (1) returning k) table i;
table kept;
explain declare c scroll no scroll cursor for select 1;
explain declare c cursor with hold for select * from kept for update;
explain create table kept as select 1;
explain create table public.kept_pkey as select 1;
explain create materialized view kept as select 1;
explain select 1 into kept;
create temporary table brief (k int);
explain create temporary table brief as select 1;
explain select 1 into pg_temp.brief;
-- A read-only transaction refuses before it looks for the type.
begin read only; create table typed of absent;
rollback;

-- The text format quotes names.
CREATE TABLE "Odd Table" (n int);
EXPLAIN (COSTS OFF) SELECT * FROM "Odd Table" "user";
EXPLAIN (COSTS OFF) DELETE FROM "Odd Table";
