-- A WITH query that an inner query reads once is inlined, so it computes only the rows and columns that are asked for.
create table e as select g id, g % 500 k from generate_series(1, 2000) g;
create sequence s;
analyze;
with c as (select k, 100 / (k - 499) v from e) select (select sum(v) from c where k = 5) from e where id = 1;
with a as (select *, 1 / (k - 7) x from e), b as (select k % 3 m, count(*) n from a group by 1), c as (select m, sum(n) t from b group by 1) table c;
with a as (select *, 1 / (k - 7) x from e), b as (select id from e where id < 3) select k from a where id < 4 union all table b;
with a as (select * from e), b as (select k from a where id < 9), c as (select max(k) m from b) select (select (select m + o.id from c)) from e o where id < 3;
with a as (select * from e), b as (select k from a group by 1) select count(*) from b x join b y using (k);
with a as (select max(k) m from e) select count(*) from e where (table a) between k and id;
with a as (select max(k) m from e) select (table a) + k % 2, count(*) from e group by 1;
with recursive edges as (select id, k from e where id < 600), r as (select 520 n union select k - 1 from r join edges on id = n) select sum(n) from r;
with recursive later as (select count(*) c from early), early as (select k from e group by 1) select * from (select c from later limit 1) l;
select id, (with a as (select * from e where k = o.id) select (select count(*) from a)) from e o where id < 4;
select id, (with a as (select * from e where k = o.id), b as (select id from a) select (select sum(id) from b)) from e o where id < 4;
with n as (select nextval('s') v) select sum((select v from n where id > 0)) from e;
with gone as (delete from e where id > 1990 returning id), kept as (select id from gone) select count(*) from e where id in (select id + 0 from kept group by 1);
with top as (select max(id) m from e) update e set k = (select m from top where m > id) where id < 3 returning *;
with a as (select * from e) select * from e where id = (select min(id) from a where k = 9) for update;
