-- A function in FROM runs once for a statement, unless its arguments come from an outer row.
create sequence calls;
create function counted(n int) returns setof bigint language plpgsql as $$
begin
    perform nextval('calls');
    return query select currval('calls') * 1000 + g from generate_series(1, n) g;
end $$;
create function wide(n int) returns table (k int, t text) language plpgsql as $$
begin
    perform nextval('calls');
    return query select g, repeat(md5(g::text), 8) from generate_series(1, n) g;
end $$;
select i, (select sum(c + i) from counted(3) c) from generate_series(1, 5) i;
select i, (select sum(c) from counted(i) c) from generate_series(1, 5) i;
select i, (select sum(c) from counted((select i)) c) from generate_series(1, 5) i;
select i, (select sum(c + i) from counted((select 2)) c) from generate_series(1, 5) i;
select i, (select c + i from nextval('calls') c) from generate_series(1, 5) i;
select i, (select count(*) + i from generate_series(1, nextval('calls'))) from generate_series(1, 5) i;
select i, (select c from counted(5) c where c % 1000 >= i limit 1) from generate_series(1, 6) i;
select i, array(select (a, b, n + i)::text from rows from (counted(2), counted(3)) with ordinality r (a, b, n)) from generate_series(1, 3) i;
select i, (select (select max(c) + j from counted(i) c) from (select i + 1 as j offset 0) s) from generate_series(1, 3) i;
select i, s.* from generate_series(1, 3) i, lateral (select c + i from counted(2) c offset 0) s;
select i, (select count(*) + i from counted(0)), case when i > 9 then (select max(c) + i from counted(1) c) end from generate_series(1, 3) i;
with recursive r (n, c) as (select 1, 0::bigint union all select n + 1, x from r, counted(1) x where n < 4) select * from r;
select nextval('calls');

-- Each function of ROWS FROM decides for itself.
select * from generate_series(1, 3) i, rows from (counted(2), counted(i)) with ordinality;
select * from generate_series(1, 3) i, rows from (counted(i), nextval('calls'), generate_series(i, 3));
select i, (select sum(a + b) from rows from (generate_series(1, i), counted(2)) r (a, b)) from generate_series(1, 3) i;
select nextval('calls');

-- Its rows spill.
set work_mem = 64;
select i, (select md5(string_agg(concat(g, t), '' order by k)) from rows from (generate_series(1, i), wide(1500)) r (g, k, t)) from generate_series(0, 2) i;
select i, (select md5(string_agg(t, '' order by k)) from wide(1500) where k % 3 = i) from generate_series(0, 2) i;
select i, (select k from wide(1500) where k > 1500 - 600 * i limit 1) from generate_series(0, 3) i;
reset work_mem;
select nextval('calls');

-- Each execution runs it again.
create function twice(n int) returns numeric language plpgsql as $$
begin
    return (select sum((select sum(c + i) from counted(n) c)) from generate_series(1, 2) i);
end $$;
select twice(i) from generate_series(1, 8) i;
