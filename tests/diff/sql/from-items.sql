-- Functions in FROM, TABLESAMPLE, and SEARCH and CYCLE of recursive queries.
select * from unnest(array[1, 2, 3], array['a', 'b']) with ordinality as u (n, t, o);
select * from rows from (generate_series(1, 3), unnest(array['x'], array[true, false]), upper('y')) with ordinality;
select * from unnest(array[row(1, 'a'::text), null]) as u (n int, t text);
select * from rows from (unnest(array[row(1, 2.5)]) as (n int, x numeric), generate_series(1, 2)) with ordinality as r (a);
select * from coalesce(row(1, 'a'::text)) as (n int, t text);
create view listed as select * from unnest(array[row(1, 'a'::text)]) as u (n int, t text), rows from (unnest(array[row(2)]) as (m int)) with ordinality r;
select * from listed;
select pg_get_viewdef('listed');
select * from unnest(array[row(1, 2)]);
select * from unnest(array[row(1, 2)]) as u (n int);
select * from unnest(array[row(1, 2)]) as u (n int, t text);
select * from unnest(array[row(1, 2)]) as u (n int, n int);
select * from unnest(array[row(1, 2)]) with ordinality as u (n int, m int);
select * from generate_series(1, 2) as u (n int);
select * from unnest(array[1], array[2]) as u (n int, m int);

create table t (id int primary key, v int);
select * from t tablesample bernoulli (101);
insert into t select i, i % 10 from generate_series(1, 2000) i;
create index on t (v);
select (select count(*) from t tablesample system (100)), (select count(*) from t tablesample bernoulli (0));
select count(*) between 400 and 600 from t tablesample bernoulli (25) repeatable (7);
select array(select id from t tablesample bernoulli (30) repeatable (1) where v = 3 order by id) =
    array(select id from t tablesample bernoulli (30) repeatable (1) where v + 0 = 3 order by id);
select p, n from (values (0), (100)) v (p), lateral (select count(*) as n from t tablesample bernoulli (p)) s;
create sequence percent;
select count(*) from t tablesample bernoulli (nextval('percent') * 100);
select currval('percent');
create view sampled as select x.id from t as x tablesample system (50 * 2) repeatable (3);
select count(*), pg_get_viewdef('sampled') from sampled;
select * from t tablesample nothing (1);
select * from t tablesample system (1, 2);
select * from t tablesample system (null);
select * from t tablesample system (1) repeatable (null);
select * from sampled tablesample system (1);

create table edge (a int, b int);
insert into edge values (1, 2), (1, 3), (2, 3), (3, 4), (4, 2);
with recursive walk (n, steps) as (select 1, 0 union all select b, steps + 1 from walk join edge on a = n where steps < 3)
    search depth first by n set place select * from walk order by place;
with recursive walk (n, steps) as (select 1, 0::int8 union select b, 1 from edge, walk where a = n and steps < 1)
    search breadth first by steps, n set place select * from walk order by place;
with recursive walk as (select * from edge where a = 1 union all select e.* from edge e, walk w where e.a = w.b)
    cycle a, b set closed using path select * from walk;
create view walked as with recursive walk (n) as (values (1) union all select b from walk, edge where a = n)
    search breadth first by n set place cycle n set closed to 'yes' default 'no' using path select n, closed, cardinality(path) from walk;
select * from walked;
select pg_get_viewdef('walked');
with r (n) as (select 1) cycle n set c using p select * from r;
with recursive r (n) as (select 1 union all select n from r) search depth first by m set s select * from r;
with recursive r (n) as (select 1 union all select n from r) search depth first by n, n set s select * from r;
with recursive r (n) as (select 1 union all select 2 from r) cycle n set n using p select * from r;
with recursive r (n) as (select 1 union all select n from r) cycle n set c using c select * from r;
with recursive r (n) as (select 1 union all select n from r) cycle n set c to true default 5 using p select * from r;
with recursive r (n) as (select 1 union all select n from (select n from r) i) cycle n set c using p select * from r;

-- LATERAL into a join, and names that a join's alias hides.
select * from edge o, edge x left join lateral (select o.a + x.b as z from edge y where y.a = o.b) s on x.a < s.z;
select * from edge o left join (edge x join lateral (select o.a * x.b as z) s on s.z > 3) on x.a = o.b;
select * from edge o, edge p, (edge x full join lateral (select o.a + p.b as z) s on s.z = x.a) where o.a = 1;
select * from edge x join (edge x cross join edge y (c, d)) j on x.a = j.c;
select x, count(*) from (values ('1'::xid), ('2'), ('1')) v (x) group by x;
insert into sampled values (0);

-- What nobody reads of a UNION ALL is not computed.
select a from (select a, 1 / (b - b) as c from edge union all (select b, a from edge union all select 7, 1 / (a - a) from edge)) u;
select a from ((select a, b from edge union select a, a from edge) union all select distinct a, b from edge) u;

-- An unconnected item defeats the exhaustive search, and the cheapest pair skips a LATERAL item that must stand between the two.
select count(*), sum(z) from generate_series(1, 2) a, lateral generate_series(a, 3) b, lateral (select a + b z limit 1) c, generate_series(1, 2) d;
select pg_typeof(null::anyelement), null::anyelement <@ int4range(1, 2);
