-- PL/pgSQL arrays that grow at both ends, and their elements in SQL statements.
create table t (n serial, v text);
create function grown(first int, step int, rounds int) returns text language plpgsql as $$
declare a text[];
begin
  for i in 1..rounds loop
    a[first + step * i] := 'e' || i;
    if i % 7 = 0 then a[first - step * i / 2] := null; end if;
    if i % 50 = 0 then a := a || array_dims(a); end if;
  end loop;
  return array_dims(a) || md5(a::text);
end $$;
select s, grown(0, s, 400) from unnest('{1,-1,2,-3,90}'::int[]) s;
select grown(2147483000, 1, 700);
select grown(-2147483000, -1, 648);
do $$
declare
  a varchar(9)[] := array(select 'v' || g from generate_series(1, 200) g); b int[]; m int[] := '{{1,2},{3,4}}'; k int; r record;
  c text[] collate "en-x-icu" := '{a,B}'; big bigint := 3; j jsonb := '[5, 6]';
begin
  for i in 0..201 by 3 loop
    insert into t (v) values (a[i]), (b[i]), (a[k]), (m[i]), (a[big]), (j[i]);
    a[i + 3] := 'w' || i;
    b[i + 3] := i;
  end loop;
  k := 1;
  insert into t (v) select cardinality(a) || a[k] || cardinality(a) || k union all select a[k] || k || cardinality(a) order by 1;
  insert into t (v) select c[k] < 'B' union all select pg_typeof(a[k]) = 'varchar'::regtype;
  insert into t (v) select a[k] || count(*) from generate_series(1, 3) group by a[k];
  for r in select a[k] as x from generate_series(1, 3) loop
    a[k] := a[k] || 'x';
    k := k + 1;
    insert into t (v) values (r.x);
  end loop;
  select a[k], k + 1 into a, k from (values (1)) v where false;
  insert into t (v) values (a[k]), (b[k]);
end $$;
select * from t order by n;
create procedure bump(inout x int) language plpgsql as 'begin x := x + 1; end';
do $$ declare a int[] := '{1}'; i int := 1; begin call bump(a[i]); end $$;
create function nth(a anyarray, i int) returns anyelement language plpgsql as 'begin return (select a[i] from t limit 1); end';
select nth('{1,2}'::int[], 2), nth('{x}'::text[], 1), nth(null::date[], 1), nth(array(select t from t order by n limit 2), 2);
create function column_wins(a int[], n int) returns text language plpgsql as $$
#variable_conflict use_column
begin return (select string_agg(a[n]::text, ',' order by n) from t where n < 4); end $$;
select column_wins('{7,8,9}', 1);
