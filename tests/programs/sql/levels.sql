-- Aggregates belong to the query that their columns are from.
create table t1(a int, b int); insert into t1 values (1,10),(2,20),(3,30);
create table u1(x int, y text); insert into u1 values (1,'p'),(2,'q'),(60,'r');
select (select sum(a)) from t1;
select (select sum(t1.a) from u1 limit 1) from t1;
select (select max(t1.b) from u1 where u1.x = min(t1.a)) from t1;
select (select count(*) from u1 where x < max(t1.b)) from t1;
select b > 10, (select sum(t1.a) || y from u1 where x = 1) from t1 group by 1 order by 1;
select a from t1 group by a having exists (select 1 from u1 where u1.x = sum(t1.a)) order by 1;
select 1 from t1 having exists (select 1 from u1 where u1.x = sum(t1.b));
select (select (select sum(t1.a) from u1 limit 1) + max(u1.x) from u1) from t1;
select (select max((select i.v from (values(1)) i(v) where i.v = o.a))) from t1 o;
select max((select max(u1.x) from u1 where u1.x <= t1.b)) from t1;
select (select array_agg(t1.a order by t1.b desc) from u1 limit 1), count(*) from t1;
select (select sum(t1.a) filter (where t1.b > 10) from u1 limit 1) from t1;
select (select string_agg(y, ',' order by x) from u1 where x <= count(t1.a)) from t1;
select (select sum(u1.x) + sum(t1.a) from u1) from t1;
select (select sum(t1.a) from u1 limit 1) from t1 where false;
select case when (select sum(t1.a) from u1 limit 1) > 3 then 'big' else 'small' end, b from t1 group by b order by b;
create view sums as select b, (select max(t1.a + u1.x) from u1 where x < sum(t1.a)) as m from t1 group by b;
select * from sums order by b;
select (select max(min(a)) from u1) from t1;
select a from t1 where (select sum(t1.a) from u1) > 1;
select * from t1, lateral (select sum(t1.a) from u1) s;
select a from t1 order by (select sum(t1.a) from u1 limit 1);
-- HAVING alone makes one row, and reads none.
select 1 as one from t1 where 1/(a - 1) = 1 having 1 < 2;
select 1 as one from t1 having 1 > 2;
-- Set-returning functions in others, and with DISTINCT ON, ORDER BY and LIMIT.
select generate_series(1, generate_series(1,3));
select generate_series(generate_series(1,3), generate_series(2,4));
select generate_series(1, generate_series(1,3)), generate_series(2,4), a from t1 order by a limit 4;
select a, generate_series(1, generate_series(1,a)+1) from t1 order by 1,2;
select a, count(*), generate_series(1,2), unnest(array[generate_series(1,2)]) from t1 group by a order by a;
select generate_series(1,2) g, unnest(array[generate_series(1,2), a]), generate_series(5,6) from t1 group by g, a order by 1,2,3;
select distinct on (a) a, b, generate_series(1,3) g from (values (3, 2), (3,1), (1,1), (1,4), (5,3), (5,1)) as t(a, b) order by a, b desc;
select distinct on (a) a, b, generate_series(1,3) g from (values (3, 2), (3,1), (1,1), (1,4), (5,3), (5,1)) as t(a, b) order by a, b desc, g desc;
select distinct on (a, b) a, b, generate_series(1,3) g from (values (3, 2), (3,1), (1,1), (1,4), (5,3), (5,1)) as t(a, b) order by a desc, b limit 5;
select a, generate_series(1,2) from t1 order by a desc offset 1 limit 3;
select a, generate_series(1,2) g from t1 order by g, a;
insert into t1 select generate_series(1,generate_series(1,2)), 0; select * from t1 order by b, a;
delete from t1 where b = 0;
-- WITH RECURSIVE in any order; what has no meaning is refused.
with recursive x(id) as (select * from y union all select id+1 from x where id < 5), y(id) as (values (1)) select * from x;
with recursive a as (select 1 as i), b as (select i + 1 as j from a), c as (select * from d), d as (select * from b) select * from c, d;
with recursive t(j) as (with recursive s(i) as (values (1) union all select i+1 from s where i < 10) select i from s union all select j+1 from t where j < 10) select * from t;
with recursive t(j) as (with s as (select 3 z) select z from s union all select j+1 from t, s where j < 2*z) select * from t;
with recursive x(id) as (values (1) union all (select id+1 from x where id < 4 except select 2)) select * from x;
with recursive x(id) as (values (1) union all (select id+1 from x where id < 4 intersect select 2)) select * from x;
with recursive x(id) as (select 1 union all select id+1 from y where id < 5), y(id) as (select 1 union all select id+1 from x where id < 5) select * from x;
with recursive foo(i) as (select i::numeric(3,0) from (values(1),(2)) t(i) union all select (i+1)::numeric(10,0) from foo where i < 10) select * from foo;
with recursive x(n) as (select n from x union all select 1) select * from x;
with recursive x(id) as (values (1) union all select (select * from x) from x where id < 5) select * from x;
with recursive x(id) as (values (1) union all (select * from x except select * from x)) select * from x;
with recursive foo(i) as (values (1) union all (select i+1 from foo where i < 10 union all select i+1 from foo where i < 5)) select * from foo;
with recursive x(n) as (select a from t1 union all select x.n+1 from t1 left join x on t1.a = x.n where n < 10) select * from x;
with recursive x(n) as (select 1 union all select count(*) from x) select * from x;
-- The alias of USING.
select i.*, x from t1 i join t1 j using (a) as x order by a;
select x, x.a from t1 i full join t1 j using (a) as x where x.a = 1;
select * from (t1 i join t1 j using (a) as x) as y where x.a = 1;
-- Names of columns that subqueries give.
select (select * from (select 1 as q) z), (select 1)::int8, (values (5))::text, (select 1 union select 1), (values (1));
-- Rows of other types do not compare.
select * from t1 where t1 in (row(1::int8, 10));
select row(1, 2)::record = row(1, 2, 3);
select row(1, 'a'::text)::record < row(2, 1);
create table excluded(key int primary key, data text);
insert into excluded values(1, '1');
insert into excluded values(1, '2') on conflict (key) do update set data = excluded.data returning *;
insert into excluded as target values(1, '2') on conflict (key) do update set data = excluded.data returning *;
insert into excluded values(1, '2') on conflict (key) do update set data = 3 returning excluded.*;
create table part(a int, b int); create unique index on part (b) where coalesce(a, 1) > 0; create unique index on part (a) where b is not null;
insert into part values (1, 2) on conflict (b) where coalesce(a, 1) > 1 do nothing;
insert into part values (1, 2) on conflict (b) where coalesce(a, 1) = 7 do nothing;
insert into part values (1, 2) on conflict (b) where coalesce(a, 1) > -1 do nothing;
insert into part values (1, 2) on conflict (a) where b < 0 do nothing;
-- Sequences are asked once for each row, and not at all for a row whose constants do not fit.
create table numbered(a int generated always as identity, b text, c smallint);
insert into numbered overriding user value values (-1, 'a'), (default, 'b'), (-3, 'c');
insert into numbered overriding user value values (7, 'd', 32768);
insert into numbered overriding user value select -generate_series(1, 2), 'e';
select * from numbered;
-- Collations that exclude each other.
create table coll(a int, x text collate "C", y text collate "POSIX"); insert into coll values (1, 'hij', 'hij'), (2, 'HIJ', 'HIJ');
select * from coll where x collate "C" >= 'bbc' collate "POSIX";
select x < y from coll;
select a, x || y from coll order by a;
select x, y from coll order by x || y;
select string_agg(x collate "C", y collate "POSIX") from coll;
select array_agg(x collate "C" order by y collate "POSIX") from coll;
select array_agg(a order by x || y) from coll;
select x from coll union all select y from coll;
select x from coll union select y from coll;
select x collate "C" from coll union select y from coll order by 1;
select x from coll union all select y from coll order by 1;
select * from coll where (x, y) not in (select y, x from coll);
select * from coll where (x collate "POSIX", y collate "C") not in (select y, x from coll);
select a, lower(x), case when a > 1 then x else y end from coll order by x, y, lower(y) collate "C";
with recursive foo(x) as (select x from (values('a' collate "C"),('b')) t(x) union all select (x || 'c') collate "POSIX" from foo where length(x) < 10) select * from foo;
create table coll2 as select x as b from coll union all select y from coll;
create view collview as select lower((x || x) collate "POSIX") as l, x collate "C" as c from coll; select pg_get_viewdef('collview');
-- The last of equal values that are written differently.
select max(v), min(v) from (values (0.0), (0.00), (0), (0.000)) s(v); select max(v), min(v) from (values (interval '30 days'), ('1 month')) s(v); select max(v) || '|' from (values ('a '::char(3)), ('a')) s(v);
-- A deferred check of a foreign key that is gone by then.
create table refd(id int primary key); create table refs(fk int references refd initially deferred, g int references refd initially deferred);
begin; insert into refs values (1, null); alter table refs drop constraint refs_fk_fkey; commit;
begin; insert into refs values (2, 3); drop table refd cascade; commit;
select * from refs;
select * from (select 1 into f) bar;
declare foo cursor for select 1 into t1;
analyze refs (fk, nocolumn);
-- A deferred check follows its row to another primary key.
create table moved_to(id int primary key); create table moved(id int primary key, fk int references moved_to initially deferred);
begin; insert into moved values (0, 20); update moved set id = id + 1; commit;
begin; insert into moved values (0, 20); update moved set id = id + 2; insert into moved_to values (20); commit;
select * from moved;
