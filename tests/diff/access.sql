-- Played by `access`, a line at a time: PostgreSQL 15 must give the same rows, errors and notices.
create role keeper; create role u1; create role u2; create schema s; grant all on schema s, public to keeper
set role keeper
create table t (id int primary key, a int, b text); create table s.members (who name, a int); create view v as select * from t
insert into t values (1, 1, 'x'), (2, 2, 'y'), (3, 3, 'z'); insert into s.members values ('u1', 1), ('u2', 2)
grant all on t, s.members to public; alter table t enable row level security

-- What a policy may be.
create policy p on t for select with check (true)
create policy p on t for insert using (true)
create policy p on t using (a)
create policy p on t using (max(a) > 1)
create policy p on t using (rank() over () > 1)
create policy p on t using (generate_series(1, 2) > 1)
create policy p on t using (nothing)
create policy p on t using (a = $1)
create policy p on t to nobody using (true)
create policy p on v using (true)
create policy p on nothing using (true)
alter table v enable row level security
create policy open on t for delete to u1, public using (null)
create policy p on t to u2, u1, u1 using (a in (select a from s.members m where m.who = current_user and m.a = t.a)) with check (b <> '')
create policy p on t using (true)
create policy whole on t as restrictive for update to current_user using (t is not null and exists (select from t x where x.id = t.id))
alter policy nothing on t using (true)
alter policy open on t with check (true)
alter policy open on t rename to p
alter policy open on t rename to closed
comment on policy p on public.t is 'members only'
comment on policy nothing on t is 'x'
select obj_description(oid, 'pg_policy'), polname, polcmd, polpermissive, cardinality(polroles), pg_get_expr(polqual, polrelid, true) from pg_policy
select * from pg_policies
select relname, relrowsecurity, relforcerowsecurity from pg_class where relname in ('t', 'members')
select rowsecurity from pg_tables where tablename = 't'
select polname, refobjid::regclass, refobjsubid, deptype from pg_depend join pg_policy p on objid = p.oid where classid = 'pg_policy'::regclass and polname <> 'whole' group by 1, 2, 3, 4

-- Only the owner changes policies. Their readers need no USAGE on schemas.
set role u1
select * from s.members
select * from t
select policyname, qual from pg_policies
create policy q on t using (true)
alter policy p on t using (true)
alter table t disable row level security
set role keeper

-- Policies follow renames, and keep what they read from being dropped.
alter table t rename a to who; alter table s.members rename a to id; alter table s.members rename to people; alter table t rename to m
alter table m add a int; create table s.members (who name, a int)
select policyname, qual, with_check from pg_policies
set role u2; select * from m; set role keeper
drop view v
alter table m alter b type varchar
alter table s.people alter id type bigint
alter table m drop b
drop table s.people
alter table s.people drop who cascade
select policyname from pg_policies
set role u2; select * from m; set role keeper
create table liked (like m including all); select relrowsecurity from pg_class where relname = 'liked'
truncate m; alter table m drop constraint t_pkey; select policyname from pg_policies
drop policy nothing on m
drop policy if exists nothing on m
drop policy if exists p on nothing
drop policy closed on m
drop table m, liked; select count(*) from pg_policy

-- A statement is prepared without privileges, and checked for the role that runs it.
create table t (id int primary key, a int, b text); insert into t values (1, 1, 'x'), (2, 2, 'y')
set role u1
prepare q as select id from t
execute q
set role keeper; grant select on t to u1, u2; alter table t enable row level security; create policy p1 on t to u1 using (a = 1); create policy p2 on t to u2 using (a = 2)
set role u1; execute q; set role u2; execute q; set role u1; execute q; set role keeper; execute q
set role u2; set row_security = off; execute q
set role u2; execute q; set role keeper; alter policy p2 on t using (true); set role u2; execute q
reset role; alter role u1 bypassrls; set role u1; execute q
reset role; alter role u1 nobypassrls; grant u2 to u1; set role u1; execute q
reset role; alter role u1 noinherit; set role u1; select id from t
reset role; revoke select on t from u1; set role u1; execute q

-- Functions and system tables.
reset role; create view shouts as select upper(b) from t; grant select on shouts to u2; revoke execute on function upper(text), int4mul, int8(int) from public
set role u2
select upper('a')
select * from shouts
select id * id from t
select '{1}'::int[]::bigint[]
select count(*) from pg_authid
select count(*) from pg_statistic
select count(*) > 0 from pg_class
reset role; grant execute on function upper(text), int4mul, int8(int) to public

-- Options of views.
set role keeper
create view w with (security_barrier, security_invoker = false) as select id, a, a + 1 as next from t where a < 10
create view bad with (security_invoker = 7) as select 1
create view bad with (security_barrier, security_barrier) as select 1
create view bad with (check_option = sometimes) as select * from t
create view bad as select count(*) from t with check option
alter view w set (check_option = local); alter view w reset (security_invoker); select reloptions from pg_class where relname = 'w'
grant select (id) on w to u2
create or replace view w as select id, a, a + 1 as next from t where a < 10; select reloptions from pg_class where relname = 'w'
set role u2; select id from w; set role keeper

-- Writing through views.
alter table t disable row level security; alter table t alter a set default 5
create view w2 as select a as x, id, next, id as again, (select count(*) from t i where i.id <= w.id) as rank from w where id > 0 with local check option
insert into w (id) values (3), (4) returning *
insert into w values (5, 20) returning w
insert into w values (6, 1, 2)
insert into w2 (id, again) values (7, 7)
insert into w2 values (30, 7) returning x, next
insert into w2 values (1, -1)
insert into w2 select a, id + 10 from t where id < 3 returning id
update w2 set next = 1
update w2 set id = 1, again = 2
update w2 o set x = default where rank = 2 and exists (select from t where t.id = o.rank) returning o.*
update w2 set x = t.id from t where t.id = w2.id + 10 returning w2.x, t.id
alter view w2 set (check_option = cascaded); update w2 set x = 11 where id = 1
delete from w2 where rank > 3 returning id
table t
create view grouped as select a from t group by a; create view joined as select t.id from t, w; create view computed as select id + 1 n from t
insert into grouped values (1)
update joined set id = 1
update computed set n = 1
delete from computed where n = 2
select table_name, check_option, is_updatable, is_insertable_into from information_schema.views where table_schema = 'public' and table_name <> 'shouts'
select table_name, column_name, is_updatable from information_schema.columns where table_name in ('w2', 'computed')

-- Names that need USAGE; arrays of OIDs as names.
reset role; create schema closed; create table closed.t (id serial); set role u1
select pg_get_serial_sequence('closed.t', 'id')
reset role
select x::regtype[], array_to_string(x::regtype[], ','), x::regtype[]::oid[], '{23}'::int[]::regtype[] from (values (array[23::oid])) v (x)
create policy named on t to u1, u2 using (true); select polroles::regrole[] from pg_policy where polname = 'named'
