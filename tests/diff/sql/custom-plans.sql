-- Statements that are planned for the values of their parameters give the right rows for all other values too.
create collation nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create type pair as (x int, y int);
create table t (id int primary key, k int, s text, ci text collate nocase, p pair);
create index on t (k);
insert into t select g, nullif(g % 10, 3), 's' || g % 7, 'Key' || g % 4, case g % 3 when 0 then row(null, null)::pair when 1 then row(g, 1)::pair end
  from generate_series(1, 60) g;
create table u (id int primary key, t int);
insert into u select g, g * 2 from generate_series(1, 20) g;

-- Each combination has its own plan.
prepare opt (int, int, text) as select id from t where ($1 is null or id = $1) and ($2 is null or k = $2) and ($3 = '' or s = $3);
execute opt (5, null, '');
execute opt (6, null, '');
execute opt (null, null, '');
execute opt (null, 4, '');
execute opt (null, 4, 's0');
execute opt (14, 4, 's0');
execute opt (null, null, null);
execute opt (null, null, 's1');
execute opt (7, null, '');
execute opt (null, 5, '');
execute opt (8, 8, '');
execute opt (8, null, 's1');
execute opt (9, 9, null);
execute opt (5, null, '');

prepare co (int, int) as select id from t where k = coalesce($1, $2, k);
execute co (1, 2);
execute co (null, 2);
execute co (null, null);
execute co (4, null);

prepare ca (int) as select id from t where case when $1 is null then true when $1 < 0 then k is null else k = $1 end;
execute ca (1);
execute ca (null);
execute ca (-1);
execute ca (2);
prepare cb (text, int) as select id from t where $2 = case $1 when 'id' then id when 'k' then k end;
execute cb ('id', 4);
execute cb ('k', 4);
execute cb ('other', 4);
execute cb (null, 4);

-- Null is not false under NOT, nor in a value.
prepare ne (bool) as select id from t where not ($1 or id > 3);
execute ne (false);
execute ne (null);
execute ne (true);
prepare nv (bool) as select id, ($1 or id > 58) v from t where ($1 or id > 58) is null or id = 60;
execute nv (false);
execute nv (null);
execute nv (true);

-- A row of nulls IS NULL, but COALESCE takes it.
prepare ro (pair) as select id from t where id < 7 and ($1 is null or p = $1);
execute ro (row(1, 1));
execute ro (row(null, null));
execute ro (row(null, 1));
execute ro (null);
prepare rc (pair) as select id from t where id < 7 and (coalesce($1, p)).y is null;
execute rc (row(null, null));
execute rc (null);
execute rc (row(1, 1));

-- Collations, of the test itself and of the branch that is not taken.
prepare cl (text) as select count(*) from t where $1 = 'ALL' collate nocase or s = $1;
execute cl ('all');
execute cl ('s1');
execute cl ('ALL');
prepare cm (text) as select count(*) from t where coalesce($1, ci) = 'KEY1';
execute cm ('key1');
execute cm (null);
execute cm ('other');

-- A test that fails, and one that is only stable.
prepare er (int) as select count(*) from t where 10 / $1 = 5 or id = $1;
execute er (2);
execute er (0);
execute er (3);
prepare st (text) as select count(*) from t where current_setting('my.mode') = $1 or id = 1;
set my.mode = 'a';
execute st ('a');
set my.mode = 'b';
execute st ('a');

-- Subqueries, joins, WITH and groups.
prepare ex (int) as select id from t where $1 is null or exists (select from u where u.t = t.id and u.id > $1);
execute ex (15);
execute ex (null);
execute ex (18);
prepare jo (bool) as select t.id, u.id from t left join u on ($1 or u.t = t.id) and u.id < 3 where t.id < 5;
execute jo (false);
execute jo (true);
execute jo (null);
prepare wi (int) as with w as (select id from u where $1 is null or id = $1) select id from t where $1 = 1 or id in (select id from w);
execute wi (1);
execute wi (2);
execute wi (null);
prepare gr (int) as select coalesce($1, k), count(*) from t where coalesce($1, k) > 5 group by coalesce($1, k) having coalesce($1, k) < 9;
execute gr (null);
execute gr (6);
execute gr (1);
prepare gs (int) as select (select count(*) from u where $1 is null or u.id = $1 + t.k), count(*) from t
  group by (select count(*) from u where $1 is null or u.id = $1 + t.k);
execute gs (15);
execute gs (null);

-- ORDER BY and LIMIT.
prepare so (text, int, int) as select id from t
  order by case when $1 = 'k' then k end, case when $1 = 'down' then id end desc, case when $1 <> 'down' then id end limit $2 offset $3;
execute so ('k', 3, 0);
execute so ('down', 3, 0);
execute so ('up', 3, 2);
execute so ('up', 5, 2);
execute so ('up', 0, 0);
execute so ('up', null, 55);
execute so ('up', -1, 0);
execute so ('down', 2, null);
prepare ti (bool, int) as select count(*) from (select id from t order by case when $1 then k end fetch first $2 rows with ties) x;
execute ti (true, 1);
execute ti (false, 1);
execute ti (true, 7);
prepare un (int) as select id from t union all select -id from u order by 1 limit $1;
execute un (2);
execute un (22);

-- Writes, and statements that run a prepared one.
begin;
prepare up (int) as update t set s = 'x' where $1 is null or k = $1;
execute up (1);
execute up (null);
execute up (2);
prepare de (int) as with d as (delete from u where id <= 2 returning id) select count(*) from t where $1 is null or id in (select id from d);
execute de (null);
select count(*) from u;
execute opt (5, null, '');
create table made as execute opt (null, 1, '');
select * from made;
rollback;

-- Literals, which become parameters.
select id from t where 5 = 0 or id = 5;
select id from t where 0 = 0 or id = 0;
select id from t where 6 = 0 or id = 6;
select id from t where case when 'a' = 'a' then k else id end = 4;
select id from t where case when 'a' = 'b' then k else id end = 4;

-- Functions. The recursive one changes the plan of a statement that is still running.
create function f(p int, n int) returns int8 language plpgsql as $$
begin
    return (select sum(id) from (select id from t where p is null or k = p order by id limit n) x);
end $$;
select g, f(nullif(g % 4, 0), nullif(g % 7, 0)) from generate_series(1, 40) g;
create function g(p int[]) returns setof int language sql as $$ select id from t where cardinality(p) = 0 or id = any (p) $$;
select p, count(x) from (values ('{1,2}'::int[]), ('{}'), (null), ('{3}')) v (p) left join g(p) x on true group by p;
create function h(p int, depth int) returns int8 language plpgsql as $$
declare r record; total int8 := 0;
begin
    for r in select id from t where id < 4 and (p is null or id = p) loop
        total := total + r.id + case when depth > 0 then h(case when p is null then r.id end, depth - 1) else 0 end;
    end loop;
    return total;
end $$;
select h(null, 4), h(2, 3);
create function c(p text) returns int8 language plpgsql as $$ begin return (select count(*) from t where p = 'ALL' or id = 1); end $$;
select c('all'), c('all' collate nocase), c('all' collate "C"), c('ALL');
create function n(a int[], hi int) returns int8 language plpgsql as $$
begin
    return (select count(*) from unnest(a) x join t on t.k = x join generate_series(1, hi) y on y = t.id);
end $$;
select n('{1}', 20), n(null, 20), n('{}', null), n(array(select generate_series(1, 900)), 2000), n('{{1,2},{4,5}}', -1);

-- A cached plan is replaced while its table grows.
create table grows (id int primary key, k int);
create index on grows (k);
analyze grows;
do $$
declare total int8 := 0;
begin
    for i in 1..600 loop
        insert into grows values (i, i % 50);
        total := total + (select count(*) from grows where k = i % 7);
    end loop;
    insert into grows values (0, total);
end $$;
select k from grows where id = 0;
