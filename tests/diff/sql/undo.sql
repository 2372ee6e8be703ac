-- ROLLBACK TO and an error behind a savepoint take back the same things.
create table parent (k int primary key);
create table child (k int references parent deferrable initially deferred);
create view state as select current_setting('work_mem') as work_mem, (select count(*) from pg_cursors where name = 'newer') as cursors,
    (select count(*) from pg_locks where locktype = 'advisory') as locks, to_regclass('made') is not null as has_table;
begin;
declare older cursor for select generate_series(1, 3);
savepoint s;
set work_mem = '9MB'; declare newer cursor for select 1; create table made (); insert into child values (1); listen heard; move older;
select pg_advisory_xact_lock(1);
table state;
rollback to s;
table state;
set work_mem = '9MB'; declare newer cursor for select 1; create table made (); insert into child values (1); listen heard; move older;
select pg_advisory_xact_lock(1);
select 1 / 0;
rollback to s;
table state;
fetch older;
commit;
select pg_listening_channels();

-- What a released savepoint has made belongs to the one around it.
begin;
savepoint a; savepoint b; declare newer cursor for select 1; release b; savepoint c; rollback to c;
table state;
rollback to a;
table state;
rollback;

-- The role that an error brings back is the one that the savepoint knew.
begin;
create role undo_plain;
set role undo_plain;
savepoint s;
reset role;
alter role undo_plain superuser;
select 1 / 0;
rollback to s;
show is_superuser;
rollback;
