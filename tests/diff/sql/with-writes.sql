-- INSERT, UPDATE and DELETE in WITH.
create table t (id int primary key, v int);
create table log (id int, note text);
insert into t select i, i * 10 from generate_series(1, 2000) i;
with moved as (delete from t where id > 1500 returning *) insert into log select id, 'moved' from moved;
with u as (update t set v = 0 where id < 4 returning *) select * from u join t using (id) order by id;
with u as (update t set v = v + 1 returning id) select count(*) from (select from u limit 1) s;
with unread as (insert into log values (0, 'unread')) select 1 limit 0;
with unread as (insert into log values (0, 'again')) select count(*) from log;
select count(*), sum(v), (select count(*) from log) from t;
with a as (insert into t values (9001, 1) returning id), b as (insert into log select id, 'b' from a returning *)
  select * from a, b, (select count(*) from a) c;
with d as (delete from t where id = 1) update t set v = -1 where id <= 2 returning *;
select * from t where id <= 2 order by id;
with i as (insert into t values (9002, 1) returning *) insert into t select id, 2 from i on conflict (id) do update set v = 3;
with i as (insert into t values (9002, 1)) insert into t values (9002, 2);
with recursive n (i) as (select 5 union all select i + 1 from n where i < 7), d as (delete from t using n where id = i returning id)
  select * from d union all select 0 order by 1;
create index on t (v);
with u as (update t set v = -5 where id = 50 returning v) update t set v = (select v - 1 from u) where id = 50 returning v;
select id, v from t where v in (-5, -6);
with d as (delete from t) select * from d;
select * from (with d as (delete from t returning *) select * from d) s;
create view v as with d as (delete from t returning *) select * from d;
with recursive d as (delete from t returning (select 1 from d)) select 1;
with t as (select 1) delete from t where id = 9001;
create table kept as with d as (delete from log where id = 0 returning *) select * from d;
prepare p (int) as with d as (delete from t where id = $1 returning v) select * from d;
execute p (100);
execute p (100);
begin;
declare c cursor for with d as (delete from t returning *) select * from d;
rollback;
begin read only;
execute p (101);
rollback;

-- Foreign keys are checked when the whole statement has run.
create table child (id int references t);
with c as (insert into child values (7000) returning id) insert into t select id, 0 from c;
with p as (insert into t values (7001, 0)) insert into child values (7001);
with c as (insert into child values (7002)) select 1;
with p as (delete from t where id = 7000 returning id), c as (delete from child where id = 7000) select *, (select count(*) from child) from p;

create role with_user;
grant select on t to with_user;
set role with_user;
with unread as (delete from t where id = 10) select 1;
reset role;
drop owned by with_user;
drop role with_user;

-- xmax tells an inserted row from an updated one.
create table upserted (id int primary key, note text, at date);
insert into upserted values (1, 'a') returning xmax, xmax = 0;
insert into upserted values (1, 'b'), (2, 'b') on conflict (id) do update set note = excluded.note returning *, (xmax = 0) as inserted;
insert into upserted values (1, 'b') on conflict (id) do update set note = excluded.note returning xmax = pg_current_xact_id()::xid;
insert into upserted as u values (3, 'c'), (2, 'c'), (4, 'c') on conflict (id) do update set note = 'd'
returning id, u.xmax <> 0, case when xmax::text::bigint > 0 then 'updated' else 'inserted' end, xmax::text in (select '0');
insert into upserted values (4), (5) on conflict do nothing returning id, xmax;
with w as (insert into upserted select generate_series(1, 3000) on conflict (id) do update set note = 'e' returning xmax)
select count(*) filter (where xmax = 0), count(*) from w;
with w as (insert into upserted values (1), (0) on conflict (id) do update set note = 'f' returning id, xmax = 0 as inserted)
select id from w where inserted;
-- RETURNING computes an expression again that VALUES has too.
create sequence upsert_numbers;
insert into upserted (note, id) values (current_setting('port') || '', 1) on conflict (id) do update set at = null
returning (current_setting('port') || '') = current_setting('port');
insert into upserted (id) values (nextval('upsert_numbers') + 5000) returning id, nextval('upsert_numbers') + 5000;
create table no_columns ();
insert into no_columns default values on conflict do nothing returning xmax;
