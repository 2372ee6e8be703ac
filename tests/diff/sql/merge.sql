-- MERGE: actions, errors, privileges and row security.
create table t (id int primary key, v int not null default 7, twice int generated always as (v * 2) stored, n int generated always as identity);
create table s (id int, d int);
insert into t (id, v) select i, i from generate_series(1, 3000) i;
insert into s select i, i % 5 from generate_series(2500, 3500) i;
merge into t using s on t.id = s.id
  when matched and d = 0 then delete
  when matched and t.v % 7 = 0 then do nothing
  when matched then update set v = v + d
  when not matched and d > 2 then insert (id, v) values (s.id, d)
  when not matched and d = 1 then insert values (id, default);
select count(*), sum(v), sum(twice), max(n) from t;
merge into t x using (values (1, 5), (4000, 6)) y (id, v) on x.id = y.id when matched then update set v = y.v when not matched then insert values (id, v);
merge into t using (select 2 as id) y on t.id = y.id when matched then update set (v, id) = (select t.v + 100, -y.id);
merge into t using (select 4001 as id) y on t.id = y.id when not matched then insert (id, n) overriding system value values (id, 0);
with w as (select 3 as id) merge into t using w on t.id = w.id when matched and exists (select from s where d = t.id) then update set v = default;
merge into t using (select 4 as id) y on t.id = y.id when matched and t is not null then update set v = length(t::text) when not matched then do nothing;
merge into t using s join (values (2600)) k (id) using (id) on t.id = s.id when not matched then insert (id) values (s.id);
select id, v, twice from t where id < 5 or id >= 4000 or id = 2600 order by id;
prepare m (int, int) as merge into t using (select $1 as id) y on t.id = y.id when matched then update set v = v + $2 when not matched then insert values (id, $2);
execute m (5000, 1);
execute m (5000, 2);
select v from t where id = 5000;

merge into t using (values (1), (1)) y (id) on t.id = y.id when matched then update set v = 0;
merge into t using (values (1), (1)) y (id) on t.id = y.id when matched then delete;
merge into t using (values (1, 1), (1, 2)) y (id, k) on t.id = y.id when matched and k = 1 then update set v = 0;
merge into t using (values (6000), (6000)) y (id) on t.id = y.id when not matched then insert values (id);
merge into t using s on t.id = s.id when matched then update set v = null;
merge into t using s on t.id = s.id when not matched then insert values (t.id);
merge into t using s on t.id = s.id when not matched then insert values (generate_series(1, 2));
merge into t using s on t.id = s.id when matched then delete when matched and d = 1 then do nothing;
merge into t using s on t.id = s.id when matched and sum(d) > 0 then delete;
merge into t using t on true when matched then delete;
merge into t using (select t.id) y on true when matched then delete;
with m as (merge into t using s on true when matched then delete) select 1;
create view v as select * from t;
merge into v using s on true when matched then delete;
create table child (id int references t);
insert into child values (1);
merge into t using (select 1 as id) y on t.id = y.id when matched then delete;

create role merge_user;
create table r (id int, v int);
insert into r values (1, 1), (2, 2), (3, 3);
grant insert, update on r to merge_user;
set role merge_user;
merge into r using (select 1 as id) y on r.id = y.id when matched then update set v = 0;
merge into r using (select 1) y on true when matched then do nothing;
merge into r using (select 1) y on true when matched then delete;
merge into r using s on false when not matched then insert values (9);
reset role;
grant select, delete on r to merge_user;
alter table r enable row level security;
create policy reads on r for select using (id <> 3);
create policy updates on r for update using (id = 1) with check (v < 10);
create policy deletes on r for delete using (id = 2);
create policy inserts on r for insert with check (v > 0);
set role merge_user;
merge into r using (select 1 as id) y on r.id = y.id when matched then update set v = 5;
merge into r using (select 1 as id) y on r.id = y.id when matched then update set v = 50;
merge into r using (select 1 as id) y on r.id = y.id when matched then update set id = 3;
merge into r using (select 2 as id) y on r.id = y.id when matched then update set v = 5;
merge into r using (select 1 as id) y on r.id = y.id when matched then delete;
merge into r using (select 2 as id) y on r.id = y.id when matched then delete;
merge into r using (select 3 as id) y on r.id = y.id when matched and 1 / (v - 3) = 0 then delete when not matched then insert values (4, 4);
merge into r using (select 5 as id) y on r.id = y.id when not matched then insert values (5, 0);
reset role;
select * from r order by id;
drop owned by merge_user;
drop role merge_user;

-- Elements in the actions, and through a view.
create table e (id int primary key, a int[]);
merge into e using (values (1), (2)) y (id) on e.id = y.id when not matched then insert (id, a[1], a[2]) values (y.id, 1, '2');
merge into e using (values (1)) y (id) on e.id = y.id when matched then update set a[2] = 20, a[3] = a[2];
create view ev as select a as list, id from e;
insert into ev (list[2], id, list[1]) values (5, 3, 4), ('7', 4, 6);
insert into ev (list[1], id) select '8', 4 on conflict (id) do update set list[1] = excluded.list[1];
update ev set list[1] = 0, list = null;
insert into ev (list[1], id) values (default, 5);
select * from e order by id;
