-- Join keys in views, removed and reordered outer joins, subqueries computed last, and hashed EXISTS and IN.
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table u (id bigint primary key, org int, small int2, name text, nick text collate ci, n numeric, ids int[]);
create table o (id int primary key, u int, org int, total numeric, name text, nick text collate ci, n numeric);
create table i (id int primary key, o int, qty int);
create table empty (id int primary key, u int);
insert into u select g, nullif(g % 300, 7), g % 50, 'n' || g, 'N' || g, g, array[g, g + 1, null] from generate_series(1, 1500) g;
insert into o select g, nullif(g % 1200, 5), g % 4, g % 97, 'n' || g % 1200, case when g % 7 < 3 then 'n' else 'N' end || g % 1200,
  round(g % 1200, g % 7) from generate_series(1, 4000) g;
insert into i select g, nullif(g / 2, 9), g % 5 from generate_series(1, 6000) g;
create index on u (org);
create index on o (u);
create index on o (org);
create index on o (name);
create index on o (nick);
create index on o (n);
create index on i (o);
analyze u, o, i, empty;
create view totals as select u, count(*) c, sum(total) total from o group by u;
create view ranked as select *, row_number() over (partition by u order by id) rn, count(*) over (partition by org, u) c from o;
create view spanning as select id, u, rank() over (order by id) r from o;
create view latest as select distinct on (u) u, id, total from o order by u, id desc;
create view feed as select id, u from o union all select id, org from u union all select id, u from empty;
create view rolled as select u, count(*) c from o group by rollup (u);
create view counted as select id, org, (select count(*) from o where o.u = u.id) c from u;

-- Constants cross equalities of different integer types, and outer joins.
select u.id, t.* from u left join totals t on t.u = u.id where u.id = 77;
select u.id, t.* from u left join totals t on t.u = u.id where u.id = 5;
select u.id, t.* from u join totals t on t.u = u.id and u.small = t.u where u.small = 7::int8;
select u.id, t.* from u left join totals t on t.u = u.small and t.u = u.id where u.id = 5000000000;
select o.id, t.* from o left join totals t on t.u = o.id where o.id = 5000000000;
select u.id, o.id, t.c from u left join o on o.u = u.id left join totals t on t.u = o.u where u.id in (5, 6) and u.small = 5;
select u.id, o.id, t.c from u left join o on o.u = 6 and u.id = 1 left join totals t on t.u = o.u where u.id < 3;
select u.id, o.id, t.c from u left join (o join totals t on t.u = o.u) on o.u = u.id where u.id = 77;
select u.id, o.id, t.c from u left join (o left join totals t on t.u = coalesce(o.u, 77)) on o.id = u.id where u.id = 5;
select u.id, o.id, t.c from u left join o on o.u = u.id left join totals t on t.u = coalesce(o.u, 9) where u.id = 5;
select u.id, o.id from u left join (o join i on i.qty = coalesce(o.u, 0)) on o.id = u.id and i.id < 6 where coalesce(o.u, 0) = 0 and u.id < 9;
select u.id, r.c from u left join rolled r on r.u = u.id where u.id = 77;

-- Keys of a few rows are looked up in views.
select u.id, t.* from u left join totals t on t.u = u.id where u.org = 5;
select u.id, t.* from u left join totals t on t.u = u.org and t.c > 3 where u.id between 4 and 9;
select u.id, r.id, r.rn, r.c from u join ranked r on r.u = u.id and r.rn < 3 where u.org = 6;
select u.id, s.id, s.r from u join spanning s on s.u = u.id where u.org = 6;
select u.id, l.* from u left join latest l on l.u = u.id and l.total > 40 where u.org = 6;
select u.id, l.* from u join latest l on l.id = u.id where u.org = 6;
select u.id, f.* from u left join feed f on f.u = u.id where u.org = 5;
select u.id, t.* from u left join totals t on t.u = any (u.ids) where u.id in (4, 1199);
select u.id, t.* from u join totals t on t.u between u.id and u.id + 2 where u.id in (4, 1199);
select u.id, x.* from u join (select u from o except select u from o where org = 1) x on x.u = u.id where u.id < 9;
select u.id, x.* from u left join (select u, count(*) from o group by u order by u limit 3) x on x.u = u.id where u.id in (1, 9);
select u.id, x.* from u left join (select u, count(*) from empty group by u) x on x.u = u.id where u.id < 3;
select e.id, t.* from empty e left join totals t on t.u = e.u;
select id from u where org = 5 and exists (select from totals t where t.u = u.id and t.c > 3);
select id from u where org = 5 and not exists (select from feed f where f.u = u.id);
select * from totals where u in (select small from u where org = 5);
select * from totals where u = (select id from u where name = 'n77') and c > 0;
select * from totals where u = (select id from u where name = 'none');
select * from totals where u = (select id from u where id < 3);
select id, (select c from totals t where t.u = (select max(x.id) from u x where x.id < u.id)) from u where id < 8;
select u.id, x.c from u left join (select name, count(*) c from o group by 1) x using (name) where u.org = 5;
select u.id, x.c from u left join (select nick, count(*) c from o group by 1) x using (nick) where u.org = 5;
select u.id, x.c from u join (select name, count(*) c from o group by 1) x on x.name = u.nick collate ci where u.org = 5;
select u.id, x.c from u left join (select n, count(*) c from o group by 1) x using (n) where u.org = 5;
select u.id, x.c from u left join (select name, count(*) c from o group by 1) x on x.name = lower(u.nick collate "C") where u.org = 5;
select * from (select name, count(*) from o group by 1) x where name = (select name from u where id = 77);
select id, (select c from (select name, count(*) c from o group by 1) x where name = (select max(y.name) from u y where y.id < u.id)) from u where id < 5;
select u.id, c.c from u left join counted c on c.id = u.small where u.org = 5;
select u.id, x.* from u left join (with w as materialized (select 2 k) select u, sum(k) from o, w group by u) x on x.u = u.id where u.org = 5;
select u.id, o.id, i.id from u left join (o join i on i.o = o.id) on o.u = u.id where u.org = 5;
select u.id, o.id, i.id from u left join (o left join i on i.o = o.id) on coalesce(i.o, 9) = u.id and o.id < 20 where u.id in (8, 9);
select u.id, t.c, l.id from u left join (totals t join latest l on l.u = t.u) on t.u = u.id where u.org = 6;
select u.id from u where org = 6 and exists (select from o join i on i.o = o.id where o.u = u.id and i.qty = 2);
select u.id, t.c from u left join totals t on t.u = u.id where u.org = 5 for update of u;
update u set n = t.total from totals t where t.u = u.id and u.org = 8 returning u.id, u.n;

-- A volatile view runs once, and a security barrier lets no failing condition in.
create sequence s;
select u.id, x.c from u left join (select u, count(nextval('s')) c from o group by u) x on x.u = u.id where u.org = 5;
select nextval('s');
create view shown with (security_barrier) as select id, u, org from o where u > 3 and org <> 0;
select u.id, s.id from u join shown s on s.u = u.id where u.id < 9;
select u.id, s.id from u join shown s on s.u + 0 / s.org = u.id where u.id < 9;

-- Unused outer joins.
create table keyed (a int, b int, part int, late int unique deferrable initially deferred, t text, c text collate ci, unique (a, b));
create unique index on keyed (part) where b = 1;
create unique index on keyed (t);
create unique index on keyed (c collate "C");
begin;
insert into keyed values (1, 1, 1, 1, 'n1', 'n1'), (1, 2, 1, 1, 'N1', 'N1'), (null, 1, 2, 2, 'n1 ', 'x'), (null, 1, 3, 3, null, null);
select count(*) from u left join keyed k on k.a = u.id and k.b = u.small;
select count(*) from u left join keyed k on k.a = u.id and k.b = 2;
select count(*) from u left join keyed k on k.a = u.id;
select count(*) from u left join keyed k on k.a = u.id and k.b = k.b;
select count(*) from u left join keyed k on k.a is not distinct from u.org and k.b = 1;
select count(*) from u left join keyed k on k.part = u.id;
select count(*) from u left join keyed k on k.late = u.id;
select count(*) from u left join keyed k on k.t = u.name;
select count(*) from u left join keyed k on k.t = u.name collate ci;
select count(*) from u left join keyed k on k.t::bpchar = u.name::bpchar;
select count(*) from u left join keyed k on k.c = u.nick;
select count(*) from keyed k right join u on k.t = u.name;
select count(*) from keyed k full join u on k.t = u.name;
select count(k) from u left join keyed k on k.t = u.name;
select count(*) from u left join keyed k on k.t = u.name where k.a is null;
select count(*) from u left join keyed k on k.t = u.name left join o on o.u = k.a;
select count(*) from u left join keyed k on k.t = u.name, lateral (select k.a offset 0) x where x.a = 1;
rollback;
select count(*) from u left join totals t on t.u = u.id left join latest l on l.u = t.u left join o on o.id = l.id;
select count(*) from u left join (select u, total from o group by u, total) x on x.u = u.id;
select count(*) from u left join (select u from o group by u, total) x on x.u = u.id;
select count(*) from u left join (select u from o group by grouping sets ((u), (u))) x on x.u = u.id;
select count(*) from u left join (select u, generate_series(1, 2) from o group by u) x on x.u = u.id;
select count(*) from u left join (select distinct u, total from o) x on x.u = u.id;
select count(*) from u left join (select distinct u from o) x on x.u = u.id;
select count(*) from u left join (select distinct on (total) u from o order by total, id) x on x.u = u.id;
select count(*) from u left join (select u from o union select org from u) x on x.u = u.id;
select count(*) from u left join (select u from o union all select org from u) x on x.u = u.id;
select count(*) from u left join (select id, total + 1 from o where org = 1) x on x.id = u.id;
select count(*) from u left join (o join i on i.id = o.id) on o.id = u.id;
select count(*) from u left join (o join i on i.o = o.id) on o.id = u.id;
select count(*) from u left join (o left join i on i.o = o.id) on o.id = u.id;
select count(*) from u left join lateral (select id from o where o.u = u.id limit 1) x on true;
select count(*) from u left join lateral (select id from o where o.u = u.id order by org fetch first row with ties) x on true;
create table parted (id int primary key, k int) partition by hash (id);
create table parted0 partition of parted for values with (modulus 2, remainder 0);
create table parted1 partition of parted for values with (modulus 2, remainder 1);
insert into parted select id, u from o;
select count(*) from u left join parted using (id);
select u.id, x.* from u left join (select id, max(k) from parted group by id) x using (id) where u.org = 5;
select u.id, p.k, i.id from u left join (parted p join i on i.o = p.id) on p.id = u.id where u.org = 5;
create table parent (id int primary key);
create table child () inherits (parent);
insert into parent values (1);
insert into child values (1);
select count(*) from u left join parent using (id);
select count(*) from u left join only parent using (id);
merge into empty e using (values (1), (2)) v (id) on e.id = v.id when not matched then insert values (v.id);
merge into empty e using (values (1), (2)) v (id) on e.id = v.id when matched then delete;
create table once (id int constraint once_key unique);
prepare joined as select count(*) from u left join once using (id);
execute joined;
alter table once drop constraint once_key;
insert into once values (1), (1);
execute joined;

-- Left joins move among the inner ones.
select o.id, u.name, i.id from o left join u on u.id = o.u join i on i.o = o.id where i.id between 8 and 13;
select o.id, i.id from o left join u on u.id = o.u join i on i.o = o.id where i.id < 30 and u.org is null;
select o.id, i.id from o left join u on u.id = o.u join i on i.o = o.id and i.qty >= coalesce(u.small, 0) where i.id < 30;
select o.id, i.id, t.c from o left join u on u.id = o.u left join totals t on t.u = coalesce(u.org, 1) join i on i.o = o.id where i.id < 20;
select o.id, u.name from o left join u on u.id = o.u where o.id in (select o from i where id < 13) and u.name is distinct from 'n2';

-- Subqueries in the output of a view.
select c.c + 1, o.id from counted c join o on o.u = c.id where o.id < 8;
select * from counted order by org desc, id limit 5 offset 3;
select c, c * 2 from counted order by c, id limit 3;
select distinct c from counted;
select id, rank() over (order by c) from counted where org = 5;
select c from counted c where id < 3;
select x from counted x where id < 3;
select x.r from (select id, 1 / (select id - 2) r from u) x join o on o.u = x.id where o.id = 3;
select u, count(*), (select name from u x where x.id = o.u) from o group by u order by 2 desc, 1 limit 3;
select (select small from u x where x.id = o.u) k, count(*) from o group by 1 order by 2 desc, 1 limit 3;
select u, (select name from u x where x.id = o.u), (select sum(o.total)) from o group by rollup (u) order by count(*) desc, 1 limit 3;
select distinct on (org) id, (select count(*) from o where o.u = u.id) from u order by org, id limit 3;

-- EXISTS and IN under OR, in CASE and in ON.
select count(*) from u where org = 3 or exists (select from o where o.org = u.org and o.total > 95);
select count(*) from u where org = 3 or not exists (select from o where o.u = u.org and o.total > 90);
select sum(case when exists (select from i where i.o = o.u and i.qty = o.org) then 1 end) from o;
select count(*) from u where small = 1 or exists (select from i where i.qty = u.id);
select count(*) from u where small = 1 or exists (select from o where o.n = u.n and o.total < 9);
select count(*) from u where small = 1 or exists (select from o where o.nick = u.nick and o.total < 9);
select count(*) from u where small = 1 or exists (select from empty where empty.id = u.id);
select count(*) from u where small = 1 or exists (select count(*) from o where o.u = u.id and false);
select count(*) from u where small = 1 or exists (select from o where o.u = u.id offset 3);
select count(*) from u where org in (select u from o where o.total = u.small);
select count(*) from u where small = 1 or (org, id) in (select u, u from o where o.total = u.small);
select count(*) from u where id < 200 and (small = 1 or org not in (select u from o where o.total = u.small));
select count(*) from u where id < 200 and (org in (select u from o where o.total = u.small)) is null;
select count(*) from u where id < 200 and org in (select distinct on (org) u from o where o.total = u.small order by org, id);
select count(*) from u where id < 200 and small in (select 50 / total from o where total <> 0 and o.u = u.id);
select count(*) from u join o on o.u = u.id and o.id in (select o from i where i.qty = u.small) where u.id < 60;
select count(*), count(o.id) from u left join o on o.u = u.id and o.id in (select o from i where i.qty = u.small) where u.id < 60;
select count(*), count(o.id) from u left join (o join i on i.o = o.id and exists (select from empty where id = i.id)) on o.u = u.id;
select count(*) from u join o on o.u = u.id and not exists (select from i where i.o = o.id and qty = 1);

-- LATERAL and FULL JOIN ... USING.
select count(*), sum(x.id) from u, lateral (select o.id, u.small from o where o.total = u.id) x where u.id < 200;
select u.id, x.id from u left join lateral (select id from o where o.u = u.id and u.small <> 6) x on x.id > 2000 where u.id between 4 and 7;
select u.id, x.* from u left join lateral (select o.id, u.small from o where o.u = u.id) x on true where u.id between 4 and 6;
select u.id, x.id from u, i left join lateral (select id from o where o.u = u.id and o.id = i.id) x on true where u.id < 3 and i.id < 3;
select u.id, x.*, x is null from u left join lateral (select u.small + o.id s, 1 one, coalesce(o.u, u.org), o.u from o) x on x.u = u.id where u.id between 4 and 6;
select count(*) from u left join lateral (select u.small s, o.u from o) x on x.u = u.id where s is null;
select count(*), count(s) from u left join lateral (select u.id + o.id s from o where o.u = u.id) x on s % 2 = 0 left join i on i.id = s;
select count(distinct k), count(*) from (select k from u left join lateral (select o.nick || u.small % 2 k from o where o.u = u.id) x on true group by k) g;
select k from u left join lateral (select (o.nick || u.org) collate "C" k from o where o.u = u.id) x on true where u.id < 7 order by k;
select i.id, s, one from i left join (u left join lateral (select u.small s, 1 one from o where o.u = u.id) x on true) on u.id = i.id * 300 where i.id < 8;
select s, count(*) from u left join lateral (select u.small / 20 s from o where o.u = u.id) x on true group by rollup (s);
select s, (select count(*) from i where i.o = s) from u left join lateral (select u.small s from o where o.u = u.id) x on true group by s;
select s, (select s + 1) from u left join lateral (select u.small / 20 s from o where o.u = u.id) x on true group by s;
select id, o.u, i.o from o full join i using (id) where id in (7, 5000, null);
select id, o.u, i.o from o full join i using (id) where 5998 < id;
select id, u.org, i.o from u full join i using (id) where id = 5000;
select count(*) from o full join totals using (u) where u is null;
select u, count(*) from o full join totals using (u) full join empty using (u) where u between 4 and 6 group by u;

-- OIDs under OR are looked up in system tables.
select t.typname from (values (23::oid, '{25, 23, null}'::oid[]), (null, null), (16, '{{20}, {21}}')) v (a, b)
  join pg_type t on t.oid = v.a or (v.b is not null and t.oid = any (v.b));
select typname from pg_type where oid = 23 or oid = 23 or (oid = 25 and typlen > 0);

-- A view that takes a join key may also have a plan for the query's order.
select u.id, t.u, t.c from u join totals t on t.u = u.id where u.id in (3, 900, 77) order by t.u limit 2;
select u.id, f.id from u join feed f on f.u = u.id where u.id in (3, 900) order by f.id desc, u.id limit 3;
select f.id from feed f where f.u = (select max(id) from u where id < 900) order by f.id limit 2;
select l.* from u join latest l on l.u = u.id where u.name = 'n900' order by l.u limit 1;

-- An equivalence class that begins after two others have merged has none of their members.
create table pairs as select 1 as id, 7 as d;
select count(*) from pairs a, pairs b, pairs c, pairs e where a.id = b.id and c.id = e.id and a.id = c.id and b.d = c.d;

-- NOT IN on several columns, with nulls on either side.
select x, y, (x, y) not in (values (1, 1), (null, 2), (3, 3), (4, null), (5, 5))
  from (values (1), (3), (4), (9), (null)) a (x), (values (1), (2), (9), (null::int)) b (y);

-- ANY of an empty array is false for a null too.
select count(*) from (values (1), (2)) l (id) left join pairs r using (id) where not (r.d = any ('{}'));
select count(*) from (values (1), (2)) l (id) full join pairs r using (id) where (r.d = any (array(select 1 where false))) = false;
-- A side that takes keys, and contains another such side.
create table na (id int primary key, x int, k int);
create table nb (id int primary key, k int, c int, v int);
create table few (id int, x int);
insert into na select g, g % 1500, g % 2000 from generate_series(1, 3000) g;
insert into nb select g, g % 2000, 1 + g % 3000, g from generate_series(1, 8000) g;
insert into few values (1, 5), (2, 9), (3, -1);
create index on na (x);
create index on nb (k);
analyze na, nb, few;
select * from few f left join (na left join (select k, sum(v) s from nb group by k) g on g.k = na.k) on na.x = f.x;
select * from few f left join (na left join (nb join na c on c.id = nb.c) on nb.k = na.k) on na.id = f.id;
select * from few f left join ((select * from na where id < 200) a left join (nb join na c on c.id = nb.c) on nb.k = a.k) on a.id = f.id;
