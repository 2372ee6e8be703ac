-- Foreign keys without an index on the referencing columns: one scan serves many parents.
create table p (id int primary key, a int, b text, unique (a, b));
create table gone (id int primary key, p int references p on delete cascade on update cascade);
create table nulled (id int primary key, a bigint, b varchar(5), foreign key (a, b) references p (a, b) on delete set null on update cascade);
create table held (id int primary key, p smallint references p);
create table late (id int primary key, p int references p on update cascade deferrable initially deferred);
insert into p select i, i % 7, 'b' || i from generate_series(1, 3000) i;
insert into gone select i, nullif(i % 2500, 0) from generate_series(1, 6000) i;
insert into nulled select i, i % 7, case when i % 5 > 0 then 'b' || i end from generate_series(1, 3000, 3) i;
insert into held values (1, 2900), (2, 2900), (3, null), (4, 2950);
insert into late values (1, 1500), (2, 2700);
delete from p where id between 2800 and 2920;
update p set id = -id where id > 2940;
delete from p where id <= 1200 and id % 2 = 0;
update p set id = id + 10000, a = a + 1 where id <= 1600;
select count(*), sum(p), sum(id::bigint * p) from gone;
select count(a), count(b), sum(id * a) from nulled;
begin;
delete from p where id > 10000;
commit;
begin;
delete from p where id between 1601 and 2800;
insert into p values (2700, 0, 'back');
commit;
select count(*), sum(id) from p;
select * from late order by id;
-- A key that a later row of the statement takes again.
with d as (delete from p where id between 2890 and 2910 returning *) insert into p select id, a, b from d where id = 2900;
select * from held order by id;
-- Children of one round are parents of the next.
create table tree (id int primary key, up int references tree on delete cascade on update cascade);
insert into tree select i, nullif(i / 3, 0) from generate_series(1, 2000) i;
update tree set id = -id where id % 4 = 0;
delete from tree where id in (5, -8, 19, 700);
select count(*), sum(id), sum(id::bigint * up) from tree;
-- Equal values that are stored differently.
create table n (k numeric primary key, c char(4) unique, f float8 unique);
create table m (id int primary key, k numeric references n on delete cascade, c text references n (c) on delete set null, f bigint references n (f) on delete set null);
insert into n select i, i, i from generate_series(0, 50) i;
insert into m select i, (i % 50)::numeric(8, 3), (i + 7) % 50 || repeat(' ', i % 3), (i + 11) % 50 from generate_series(1, 200) i;
delete from n where k < 20;
select count(*), sum(k), count(c), count(f) from m;
-- Two actions move one row, and a third table follows it.
create table person (id int primary key);
create table knows (a int references person on update cascade, b int references person on update cascade, primary key (a, b));
create table since (a int, b int, year int, foreign key (a, b) references knows on update cascade);
insert into person select generate_series(1, 50);
insert into knows select i, i * 7 % 50 + 1 from generate_series(1, 50) i;
insert into since select a, b, a + 1970 from knows;
update person set id = id + 100;
select sum(a), sum(b), sum(a * b) from knows;
select sum(a), sum(b), sum(a * year) from since;
