-- GROUPING SETS, ROLLUP, CUBE, GROUPING(), and aggregates WITHIN GROUP.
create table s (id int primary key, a int, b text, c int, v numeric);
insert into s select i, nullif(i % 3, 0), chr(97 + i % 2), i % 4, i / 2.0 from generate_series(1, 24) i;

select a, b, grouping(a, b), grouping(b), sum(v), count(distinct c), array_agg(id order by id desc) from s group by rollup (a, b);
select a, b, c, count(*) from s group by a, cube (b, c);
select a, b, c, count(*) from s group by grouping sets ((a, b), rollup ((b, c), a), grouping sets (c, ()), ());
select a, b, count(*) from s group by distinct rollup (a, b), rollup (a);
select a, count(*) from s group by distinct a, a;
select a + c, a, grouping(a + c), count(*) filter (where b = 'a') from s group by grouping sets (a + c, a);
select a, count(*), sum(v) from s where false group by grouping sets (a, (), ());
select count(*) from s group by grouping sets ((), ());
select a, count(*) from s group by rollup (a) having a is null and grouping(a) = 0;
select * from (select a, b, count(*) from s group by b, rollup (a)) g where a is null and b = 'a';
select * from (select a, count(*) from s group by rollup (a)) g where random() < 2 and a is null;
select k, a, count(*) from (select 'fixed' as k, a from s) i group by grouping sets (k, a);
select distinct 1 as k, a from s group by grouping sets (1, 2);
select a, c from s where a = c group by grouping sets (a, c);
select a, (select grouping(a)), sum(sum(v)) over (order by grouping(a), a) from s group by cube (a);
select id, b, grouping(id) from s where id < 3 group by id, rollup (c);
select exists (select from s where false group by rollup (a));
select a, grouping(a) from s group by a;

set work_mem = '64kB';
select count(*), sum(n), sum(g), max(m) from (select grouping(i, i % 100, i % 7) as g, count(*) as n, max(i::text) as m from generate_series(1, 3000) i
    group by cube (i, i % 100, i % 7)) c;
reset work_mem;

select b, rank(2, 5) within group (order by a desc, v), dense_rank(3) within group (order by c), percent_rank(2) within group (order by a nulls first),
    cume_dist('2') within group (order by c) from s group by b;
select a, rank(a) within group (order by c), percentile_cont(a / 4.0) within group (order by id) from s group by rollup (a);
select rank(1) within group (order by a), percent_rank(1) within group (order by a), cume_dist(1) within group (order by a) from s where false;

create view v as select a, b, grouping(a, b) as g, rank(1) within group (order by c desc) as r from s
    group by distinct c, rollup ((a, b), c + 1), grouping sets (a, cube (b), ());
select * from v;
select pg_get_viewdef('v'), pg_get_viewdef('v', true);

select b from s group by rollup (id);
select grouping(b) from s group by a;
select a from s where grouping(a) = 0 group by a;
select sum(grouping(a)) from s group by a;
select 1 from s group by cube (a, a, a, a, a, a, a, a, a, a, a, a, a);
select 1 from s group by cube (a, a, a, a, a, a, a), cube (b, b, b, b, b, b);
select rank(1, 2) within group (order by a) from s;
select rank(c) within group (order by a) from s;
select rank('x'::text) within group (order by a) from s;
select rank(1) within group (order by a) over () from s;
select (select rank(o.a) within group (order by i.c) from s i) from s o where id < 4;
select (select rank(i.a) within group (order by o.c) from s i group by a) from s o;
select (with c as (select 1) select count((select o.a from c))) from s o;

-- A key that is a condition, inside another condition.
select not (x = 1), count(*) from generate_series(1, 5) x group by x = 1;
select f from (select x > 3 or x < 0 as f from generate_series(1, 5) x) s group by f having f or count(*) > 4;
