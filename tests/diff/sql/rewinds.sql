-- An operator can be rewound from any state: after a LIMIT has stopped it, after it has spilled, and after a cache has given up.
create table sale (id int primary key, shop int, amount int, remark text);
insert into sale select i, i % 7, i % 101, repeat(md5(i::text), 4) from generate_series(1, 2100) i;
create table sale_part (like sale) partition by hash (id);
create table sale_part_0 partition of sale_part for values with (modulus 2, remainder 0);
create table sale_part_1 partition of sale_part for values with (modulus 2, remainder 1);
insert into sale_part table sale;
create table shop (id int primary key, sales bigint);
insert into shop select generate_series(0, 6);
set work_mem = '64kB';

-- The cache of a repeated scan does not fit.
update shop set sales = (select count(remark) from sale where shop = shop.id);
table shop;
select id, (select count(remark) from sale_part where shop = shop.id) from shop;
select id, (select count(remark) from sale where shop = shop.id and id between 10 and 2000) from shop;
select id, cardinality(array(select remark from sale where shop = shop.id order by id desc)) from shop;
select shop.id, count(remark) from shop, lateral (select remark from sale where shop = shop.id offset 0) s group by 1;
with s as materialized (table sale) select id, (select count(remark) from s where shop = shop.id) from shop;

-- Even outer rows stop after a few inner rows, and odd ones read to the end.
create view pass as select id, case id % 2 when 0 then 3 + 20 * id else 20000 end n from shop;
select id, (select count(*) from (select remark from sale where amount > p.id limit n) s) from pass p;
select id, (select count(*) from (select remark from sale_part where amount > p.id limit n) s) from pass p;
select id, (select sum(id) from (select id from sale where amount > p.id order by remark collate "C" offset 1 limit n) s) from pass p;
select id, (select count(*) from (select distinct remark from sale where amount > p.id limit n) s) from pass p;
select id, (select count(c) from (select count(distinct shop) c from sale where amount > p.id group by remark limit n) s) from pass p;
select id, (select count(*) from (select 1 from sale where amount > p.id group by rollup (shop, remark) limit n) s) from pass p;
select id, (select count(*) from (select 1 from sale a join sale_part b using (remark) where a.amount > p.id limit n) s) from pass p;
select id, (select count(*) from (select 1 from sale a full join sale b on a.remark = b.remark and a.amount > p.id limit n) s) from pass p;
select id, (select count(*) from (select 1 from sale a join sale b using (id) where a.amount > p.id order by id limit n) s) from pass p;
select id, (select count(*) from (select 1 from shop a join sale b on b.shop < a.id - p.id limit n) s) from pass p;
select id, (select count(r) from (select max(remark) over (order by id rows 2 preceding) r from sale where amount > p.id limit n) s) from pass p;
select id, (select count(*) from (select remark from sale except select remark from sale where amount < p.id limit n) s) from pass p;
select id, (select count(*) from (select remark from sale intersect all select remark from sale where amount > p.id limit n) s) from pass p;
select id, (select count(*) from (select id from shop union all select id from sale where amount > p.id limit n) s) from pass p;
select id, (select count(*) from (select generate_series(p.id, shop) from sale limit n) s) from pass p;
select id, (select count(*) from (select from generate_series(p.id, 3000) limit n) s) from pass p;
select id, (with recursive r(i) as (select p.id union select i + 1 from r where i < 300) select count(*) from (table r limit n) s) from pass p;
select id, (with c as materialized (select remark from sale where amount > p.id) select count(*) from (table c limit n) s) from pass p;
