-- A column that a grouped primary key determines is carried, and may have any type.
create type note as (body json, n int);
create table post (id int primary key, meta json, spot point, source xml, notes note[], last note);
create table reply (post int);
insert into post select i, json_build_array(i), point(i, 1), '<p/>', array[('{}', i)::note], ('[]', i)::note from generate_series(1, 3000) i;
insert into reply select i % 2000 from generate_series(1, 9000) i;
analyze post, reply;
select p.*, count(r.post) from post p left join reply r on r.post = p.id group by p.id;
select p.*, count(r.post) from post p left join reply r on r.post = p.id group by p.id order by p.id limit 5;
select p.meta ->> 0, count(*) from reply r left join post p on r.post = p.id group by p.id having p.spot is null or p.id < 4;
select p, r.post, count(*) from post p join reply r on r.post < 3 where p.id < 3 group by p.id, cube (r.post);
create view counted as select p.*, count(r.post) from post p left join reply r on r.post = p.id group by p.id;
select * from counted where meta::text = '[7]';
set work_mem = 64;
select p.id, p.meta, p.last, count(*) from post p, generate_series(1, 2) group by p.id;
-- A row fails inside a group of a sorted aggregation.
create table vote (post int, n int, weight int, primary key (post, n));
insert into vote select i / 2, i % 2, 5 - i from generate_series(2, 6000) i;
analyze vote;
set enable_hashjoin = off;
select p.id, p.meta, sum(1 / v.weight) from post p join vote v on v.post = p.id group by p.id order by p.id limit 3;
reset enable_hashjoin;

-- Types that have equality, but no order.
create domain transaction_id as xid;
create table seen (id int, x transaction_id);
insert into seen values (1, '5'), (2, '5'), (3, '6');
select x, count(*) from seen group by x;
select a.id, b.id from seen a full join seen b on a.x = b.x and b.id > 2;
select proargtypes from pg_proc where proname = 'int4pl' order by proargtypes;

-- The key of a field may have several items.
create type shift as (starts timetz, n int);
create table rota (s shift, id int, primary key (s, id));
insert into rota values (('08:00+01', 1), 1), (('09:00+01', 1), 2);
select * from rota order by s;
