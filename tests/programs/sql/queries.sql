-- What queries mean; queries.out is what PostgreSQL 15 answers (tests/programs/sql/take-expected).
create table c1 (id int, name varchar(20));
create table c2 (id int, name varchar(20));
create table c3 (id bigint, name text);
insert into c1 values (1, 'a'), (2, 'b');
insert into c2 values (2, 'b'), (4, 'd');
insert into c3 values (3, 'c');
-- Operands of a set operation that hold another one are converted as a whole.
select id, name from c1 union all select id, name from c2 union all select id, name from c3 order by 1, 2;
select 1.1 union (select 2 union all select 2) order by 1;
select id, (select max(x) from ((select c1.id union all select 2) union all select c3.id::numeric from c3) s (x)) from c1 order by 1;
with c as (select 7 as x) select 1 union all select (select x from c) union all select 2.5 order by 1;
with c as (select 7 as x) select * from (values (1), (2)) v (k) where k in (select x - 6 from c union all select 2::int8 union all select 3.0) order by 1;
create view three as select id, name from c1 union all select id, name from c2 union all select id, name from c3;
create view nested as (select id, name from c1 except select id, name from c2) intersect all (select id, name from c3 union select 1, 'a');
select * from nested;
select pg_get_viewdef('three'), pg_get_viewdef('nested');
-- t.* in a row stands for the columns.
create table a (x int, y int);
create table b (x int, y int);
insert into a values (1, 1), (2, 2);
insert into b values (1, 1);
update a set (x, y) = row(v.*) from (values (1, 100)) v (i, j) where a.x = v.i returning *;
select row(a.*, 1), a.* = b.*, v from a, b, lateral (values (a.*), (7, 8)) v (i, j) order by 1, 3;
-- A row without a partner in an outer join is null as a whole.
select a.x, count(b), b from a left join b on a.x = b.x group by 1, 3 order by 1;
select a.x, s from a left join (select b.x, c.y from b full join a c on b.x = c.x + 5) s on a.x = s.x order by 1, 2;
with c as materialized (select x, y from b) select a.x, c, v from a left join c on a.x = c.x left join (values (2, 3)) v (i, j) on a.x = v.i order by 1;
select * from a left join lateral (select coalesce(a) as r, b from b where a.x = b.x) k on true order by 1;
select a, b from a full join b on a.x = b.x + 1 order by 1, 2;
-- What nobody reads is not computed.
select x from (select x, (select y from a) as s, 1 / (x - x) as z from a) q order by 1;
select x from a where exists (select 1 / 0 from a b where b.x = a.x limit 1) order by 1;
with q as (select x, (select y from a) as s from a) select count(*) from q;
create sequence counted;
select x from (select x, nextval('counted') from a) q order by 1;
select nextval('counted');
-- Sets of rows can be grouped by.
create table posts (id int, tags text[]);
insert into posts values (1, '{a,b}'), (2, '{a}');
select unnest(tags) as tag, count(*) from posts group by 1 order by 1;
select upper(unnest(tags)) as tag, min(id) from posts group by 1 having count(*) > 1;
select unnest(tags), generate_series(1, 2), count(*) from posts group by 1 order by 1, 2;
select generate_series(1, 2) g, unnest(tags) t, count(*) from posts group by g, tags order by 1, 2, 3;
-- Views keep what was written, whatever happens to the text.
create table t (a int, b text);
insert into t values (1, 'x'), (2, 'y');
create view v as select t, a from t;
create view grouped as select t as r, count(*) from t group by t;
create view scalar as select (select t from t order by a limit 1) as r;
select * from v order by a;
select * from grouped order by r;
select * from scalar;
select pg_get_viewdef('v'), pg_get_viewdef('grouped'), pg_get_viewdef('scalar');
create view constant as select 7 as k, count(*) from t group by 1;
create view ordered as select distinct 3 as k, a, -a as minus, (select max(b) from t) as m from t order by 1, m, a;
create view first as select distinct on (k) 5 as k, a from t order by k, a;
select * from constant;
select * from ordered;
select * from first;
select pg_get_viewdef('constant'), pg_get_viewdef('ordered'), pg_get_viewdef('first');
create table t3 (a int, b int, c int);
insert into t3 values (1, 2, 3);
create view named as select x, w from t3 as z (x, y, w);
alter table t3 drop column b;
alter table t3 add column d int default 99;
select * from named;
select pg_get_viewdef('named');
create view one as select 1 as x;
create view two as select x from one;
create or replace view one as select x from two;
select * from one;
select viewname from pg_views where viewname in ('one', 'two', 'named') order by 1;
set datestyle = 'german';
create view dated as select '2.1.2020'::date as d, '2.1.2020 03:04'::timestamptz as z;
reset datestyle;
set timezone = 'EST';
select * from dated;
reset timezone;
-- WITH RECURSIVE: the recursive term may be a set operation, or have a WITH of its own.
with recursive o (x) as (select 1 union (with i as (select 2) select * from o union select * from i)) select * from o order by 1;
with recursive o (x) as (select 1 union (select x + 1 from o where x < 4 except select 3)) select * from o order by 1;
with recursive o (x) as (select 1 union select x + 1 from o where x < 4 group by x) select * from o order by 1;
create view recursion as with recursive o (x) as (select 1 union (with i as (select 2) select * from o union select * from i)) select * from o;
select pg_get_viewdef('recursion');
-- A prepared statement reads its literals once.
prepare p as select '2000-01-01 18:00'::timestamptz, date '01/02/2003', '{2000-01-01 18:00}'::timestamptz[];
set timezone = 'EST';
set datestyle = 'iso, dmy';
execute p;
reset timezone;
reset datestyle;
execute p;
select '2000-01-01 18:00'::timestamptz;
-- Windows ordered by constants, the same twice.
select row_number() over (partition by '12'::text order by '12'::text, id) from (values (1), (2)) v (id);
-- Rows beside subqueries, and a WITH that depends on the outer row.
create table i4(f1 int); insert into i4 values (0),(5),(-5),(null);
select (with cte(foo) as (values(f1)) select (select foo from cte)) from i4;
select (with cte(foo) as (values(f1)) values((select foo from cte))) as v from i4;
select f1, (with c as materialized (select g from generate_series(1, f1) g) select count(*) from c where exists (select from c d where d.g > c.g)) from i4;
select (1,2) < any (select a, b from (values (1,1),(1,3)) t(a,b)), (1,2) > all (select a, b from (values (1,1),(0,3)) t(a,b)), (1,2) <= any (select 1, 2), (1,null) < any (select 1, 5), (1,null) < any (select 2, 5);
select (1,2) <> any (select 1,2), (1,2) <> any (select 1,3), (1,2) <> all (select a, b from (values (1,1),(0,2)) t(a,b)), (1,null) <> all (select 2,2), (1,null) <> all (select 1,2), (1,2) not in (select 1,3), (1,2) in (select 1,2);
select (1,'b') >= any (select 1::bigint, 'a'::text), (1.5, 2) > all (select 1, 7);

-- functions side by side
select * from unnest(array[1,2],array['x','y','z']);
select * from unnest(array[1,2],array['x','y','z']) with ordinality as t(a,b,n);
select * from rows from (generate_series(1,3), unnest(array['a']), abs(-4)) with ordinality;
select * from rows from (abs(-1), abs(-2)) x;
select * from rows from (generate_series(1,2)) x;
create table rf_t(a int, b text);
insert into rf_t(a,b) select * from unnest(array[1,2],array['x','y']);
prepare rf_p(int[], text[]) as insert into rf_t select * from unnest($1, $2) returning *;
execute rf_p('{5,6,7}','{a,b}');
create view rf_v as select * from unnest(array[1,2],array['x','y']) with ordinality as t(a,b,n);
create view rf_w as select x.* from rf_t, rows from (generate_series(1,rf_t.a), unnest(array[rf_t.b,'q'])) as x(c,d);
select * from rf_w order by 1,2; select * from rf_v;
select pg_get_viewdef('rf_v'), pg_get_viewdef('rf_w');
select * from unnest(array[1,2], null::int[]) u;
select * from rf_t left join lateral unnest(array[rf_t.a], array[1,2]) u(x,y) on x = y order by 1,2,3,4;
select count(*), sum(x), sum(y) from rows from (generate_series(1,5000), generate_series(1,2500)) t(x,y);
select unnest(array[1],array[2]);
select * from rows from (unnest(array[1],array[2]), generate_series(1,3));
select * from unnest(array[1],array[2]) u(a,b,c);

-- the same subquery twice
create table sq_t(id int primary key, a int); create table sq_u(t_id int, v int);
insert into sq_t select g, g%3 from generate_series(1,9) g; insert into sq_u select g%7, g from generate_series(1,30) g;
select (select max(v) from sq_u where sq_u.t_id=sq_t.id) m, count(*) from sq_t group by (select max(v) from sq_u where sq_u.t_id=sq_t.id) order by 1,2;
select coalesce((select max(v) from sq_u where sq_u.t_id=sq_t.id),0) m, count(*) from sq_t group by (select max(v) from sq_u where sq_u.t_id=sq_t.id) order by 1,2;
select 1+(select max(v) from sq_u where sq_u.t_id=sq_t.id) m, count(*) from sq_t group by (select max(v) from sq_u where sq_u.t_id=sq_t.id) having (select max(v) from sq_u where sq_u.t_id=sq_t.id) > 25 order by 1,2;
select exists(select 1 from sq_u where sq_u.t_id=sq_t.id) m, count(*) from sq_t group by exists(select 1 from sq_u where sq_u.t_id=sq_t.id) order by 1,2;
select case when exists(select 1 from sq_u where sq_u.t_id=sq_t.id) then 'y' else 'n' end m, count(*) from sq_t group by exists(select 1 from sq_u where sq_u.t_id=sq_t.id) order by 1,2;
select distinct id, (select max(v) from sq_u where sq_u.t_id=sq_t.id) from sq_t order by (select max(v) from sq_u where sq_u.t_id=sq_t.id), id;
select a in (select v from sq_u where t_id = sq_t.id), sum(a) from sq_t group by a in (select v from sq_u where t_id = sq_t.id) order by 1;

select array(select v from sq_u where sq_u.t_id=sq_t.id order by v) m, count(*) from sq_t group by array(select v from sq_u where sq_u.t_id=sq_t.id order by v) order by 1 nulls first, 2;
select (select max(v) from sq_u where sq_u.t_id=sq_t.id), sum(a) from sq_t group by 1 having (select max(v) from sq_u where sq_u.t_id=sq_t.id) is not null order by (select max(v) from sq_u where sq_u.t_id=sq_t.id) desc;
select a, (select count(*) from sq_u where sq_u.t_id=sq_t.a) from sq_t group by a, (select count(*) from sq_u where sq_u.t_id=sq_t.a) order by (select count(*) from sq_u where sq_u.t_id=sq_t.a), a;
select (select count(*) from sq_u where sq_u.t_id=sq_t.a) + a as s, rank() over (order by (select count(*) from sq_u where sq_u.t_id=sq_t.a)) from sq_t order by 1,2;
create view rf_g as select g from rf_t, generate_series(1, rf_t.a) g;
select pg_get_viewdef('rf_g');
-- Effects happen row by row, and only for rows that are asked for.
create table pair (a int primary key, b int);
insert into pair values (1, 1), (2, 2), (3, null);
create sequence counter;
select nextval('counter'), currval('counter'), nextval('counter') from pair;
select nextval('counter') from generate_series(1, 100) limit 2;
select a, nextval('counter') from pair order by -a limit 2;
create table numbered (a int default nextval('counter'), b int default currval('counter'), c int);
insert into numbered (c) values (1), (2) returning *;
insert into numbered select nextval('counter'), currval('counter') from pair returning *;
select set_config('my.value', a::text, false), current_setting('my.value') from pair;
reset all;
show my.value;
select 1 / (3 - i) from generate_series(1, 5) i limit 2;
select 1 / (3 - i) from generate_series(1, 5) i limit 3;
select exists (select from pair where 1 / (2 - a) = 1);
-- The operand of CASE has one value.
select case nextval('counter') % 3 when 0 then 'a' when 1 then 'b' when 2 then 'c' end from pair;
select case (select b) when 1 then rank() over (order by a) when case (select a) when 2 then 2.0 end then 7 end from pair;
create view nested_case as select case case b when 1 then 'x' end when null then 0 when 'x' then 1 end from pair;
select pg_get_viewdef('nested_case');
table nested_case;
-- Records, groups and joins
select r is null, r is not null from (values (row(null::int, null::int)), (row(1, null::int)), (row(1, 2)), (null)) q (r);
select pair from pair group by a order by a;
select distinct on (rank() over (order by a)) a from pair;
select rank() over () from pair group by 1;
select (select max(pair.b)), count(*) from pair group by 1;
select (select (select t.b + u.a) from pair u order by a limit 1 offset t.b) + 1 from pair t group by (select (select t.b + u.a) from pair u order by a limit 1 offset t.b) order by 1;
select (with c as (select b) table c union select b) + 1 from pair group by (with c as (select b) table c union select b) order by 1;
select count(*) from pair x full join pair y on true;
select count(*) from pair x full join pair y on false;
select x.a, y.a from (select * from pair where a > 5) x full join pair y on true order by 2;
select a from pair left join (select max(1 / (a - 1)) m from pair) q on m = a order by a;
select a, (select q) from pair left join (select max(a) m from pair) q on m = a order by a;
