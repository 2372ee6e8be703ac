-- Pages whose rows are fetched after the sort: by their primary keys, or by their ctids.
create view source as select i k, 'k' || i name, i * 7919 % 20011 n, nullif(i % 7, 3) few,
    i + 1 c1, i + 2 c2, i + 3 c3, i + 4 c4, i + 5 c5, i + 6 c6, i + 7 c7, i + 8 c8, i + 9 c9, i + 10 c10, i + 11 c11,
    i + 12 c12, i + 13 c13, i + 14 c14, i + 15 c15, i + 16 c16, i + 17 c17, i + 18 c18, i + 19 c19, i + 20 c20, i + 21 c21, i + 22 c22 from generate_series(1, 20000) i;
create table keyed as table source;
create table named as table source;
create table keyless as table source;
create table child () inherits (named);
alter table keyed add primary key (k);
alter table named add primary key (name);
insert into child select * from source where k % 100 = 0;
analyze;
select * from keyed where name like '%7%' order by n desc limit 5;
select * from only named where few = 2 order by n limit 5 offset 3;
select * from named order by n, tableoid limit 8;
select * from keyless order by few nulls first, n limit 5;
select k, name, c1 from keyless order by n offset 5000 limit 3;
select a.k, a.name, b.name from keyless a join only named b on b.k = a.n order by a.n offset 9000 limit 3;
begin;
update keyless set n = -k where k < 4;
delete from keyless where k = 2;
insert into keyless (k, n) values (0, -2);
select * from keyless order by n limit 4;
rollback;
select (select c22 from (select * from keyless where few = g order by n limit 2) p order by k limit 1) from generate_series(1, 4) g;
