-- Functions and triggers that run SQL in the middle of other work.

-- A volatile function sees the rows that its statement has written so far.
create schema earlier_rows;
set search_path = earlier_rows;
create table t(i int primary key, j int);
create table src as select g from generate_series(1,5) g;
create or replace function n() returns int language plpgsql as $$
    begin return (select count(*) from t); end $$;
create or replace function s() returns int language plpgsql as $$
    begin return (select sum(j) from t); end $$;
insert into t select g, n() from src;
select * from t;
truncate t;
insert into t select g, 1 from src where n()<3;
select * from t;
truncate t;
insert into t select g, n() from src on conflict do nothing;
select * from t;
truncate t;
insert into t select * from (select g, n() from src offset 0) s;
select * from t;
truncate t;
insert into t values (1,n()),(2,n()),(3,n());
select * from t;
update t set j=s();
select * from t;
update t set j=j+10 where s()<25;
select * from t;
delete from t where n()>1;
select count(*) from t;
truncate t;
alter table t alter j set default n();
insert into t(i) values (1),(2),(3);
select * from t;
insert into t(i) select g+10 from src;
select * from t;
truncate t;
merge into t using (select g, n() x from src) s on g=i when not matched then insert values (g,x);
select * from t;

-- Also in a large statement.
create schema many_rows;
set search_path = many_rows;
create table t(i int primary key, j int);
create index on t(j);
create or replace function cnt(k int) returns int language plpgsql as $$
    begin if k%700=0 then return (select count(*) from t where j>=0); end if; return 0; end $$;
insert into t select g, cnt(g) from generate_series(1,2800) g;
select * from t where j>0;
with d as (delete from t returning cnt(i) c) select * from d where c>0;
create or replace function ins(k int) returns int language plpgsql as $$
    begin if k%700=0 then begin insert into t values (k-1,5); exception when unique_violation then return 7; end; end if; return 0; end $$;
insert into t select g, ins(g) from generate_series(1,2800) g;
select * from t where j>0;
create or replace function upd(k int) returns bool language plpgsql as $$
    begin if k%700=0 then insert into t values (k-5,9); end if; return true; end $$;
delete from t where upd(i);
select * from t;
set enable_seqscan=off;
select * from t where j>=0;
reset enable_seqscan;

-- No DDL on a table that a cascade has yet to change.
create schema cascade;
set search_path = cascade;
create table p(i int primary key);
create table c(i int references p on update cascade, j int);
insert into p values (1),(2),(3);
insert into c values (1,1),(2,2),(3,3);
create or replace function g() returns trigger language plpgsql as $$
    begin if old.i=1 then create index ci on c(i); end if; return null; end $$;
create trigger z after update on p for each row execute function g();
update p set i=i+10;
create or replace function g() returns trigger language plpgsql as $$
    begin if old.i=1 then alter table c alter j type bigint; end if; return null; end $$;
update p set i=i+10;
select * from c;

-- Nor on one that is being filled.
create schema filled;
set search_path = filled;
create or replace function f() returns int language plpgsql as $$
    begin create index on n(f); return 1; end $$;
create table n as select f() from generate_series(1,1);
create or replace function f() returns int language plpgsql as $$
    begin drop table if exists n2; return 1; end $$;
create table n2 as select f() from generate_series(1,3);
create or replace function f() returns int language plpgsql as $$
    begin alter table n3 alter f type text; return 1; end $$;
create table n3 as select f() from generate_series(1,3);
create or replace function f() returns int language plpgsql as $$
    begin truncate n4; return 1; end $$;
create table n4 as select f() from generate_series(1,3);

-- Nor on one that is being written, also if it looks the same afterwards.
create schema written;
set search_path = written;
create table t(i int constraint k check (i>0));
create or replace function f(x int) returns int language plpgsql as $$
    begin if x=1 then alter table t drop constraint k, add constraint k check (i<2); end if; return x; end $$;
insert into t select f(g) from generate_series(1,3) g;
select * from t;
create temp table tt(i int);
insert into tt values (1),(2);
create or replace function d() returns int language plpgsql as $$
    begin discard temp; return 1; end $$;
update tt set i=i+d();
select * from tt;

-- A deferred trigger opens a cursor.
create schema at_commit;
set search_path = at_commit;
create table t(i int);
create table log(i int);
create or replace function g() returns trigger language plpgsql as $$
    begin if new.i<5 then insert into t values (new.i+1); else execute 'declare hh cursor with hold for select 5'; create temp table x(i
    int) on commit drop; create table y(i int primary key); insert into y values (1); end if; return null; end $$;
create constraint trigger g after insert on t initially deferred for each row execute function g();
insert into t values (1);
select * from t;
fetch hh;
select count(*) from pg_class where relname in ('x','y');
select * from y;
close hh;

-- So do the functions of a cursor that outlives its transaction.
create schema held;
set search_path = held;
create or replace function f(i int) returns int language plpgsql as $$
    begin execute format('declare c%s cursor for select 1',i); return i; end $$;
begin;
declare a cursor for select 1;
declare h cursor with hold for select f(g) from generate_series(1,200) g;
commit;
select name from pg_cursors;
close h;

-- FOR UPDATE leaves out a row that its own select list has changed. MERGE fails for one that its trigger has.
create table bumped (id int primary key, v int);
insert into bumped values (1, 1), (2, 2), (3, 3);
create function bump(i int) returns int language sql as $$ update bumped set v = v + 10 where id = i returning v $$;
select id, bump(id) from bumped for update;
select id, bump(id) from bumped order by id limit 1 for share;
select id, bump(case id when 2 then 2 end) from bumped order by id for update;
table bumped;
create function bump_next() returns trigger language plpgsql as $$ begin perform bump(2) where old.id = 1; return new; end $$;
create trigger bump_next before update on bumped for each row execute function bump_next();
merge into bumped using (values (1), (2)) s (id) on s.id = bumped.id when matched then update set v = 0;
