-- Deletes that are large enough to sort the removals of their entries, and to commit as tables.
create table stock (id int primary key, bin int, code text, tags int[]);
insert into stock select n, nullif(n * 37 % 5003, 0), 'c' || n, array[n % 7] from generate_series(1, 45000) n;
create index on stock (bin desc) include (code);
create unique index on stock (code) where id % 5 <> 0;
create index on stock using gin (tags);
set enable_seqscan = off;
begin;
savepoint whole;
delete from stock where id > 5000;
select count(*), sum(bin) from stock where bin > 0;
rollback to whole;
select count(*), sum(bin) from stock where bin > 0;
-- The same statement writes the entries again.
with gone as (delete from stock where id <= 3000 returning *) insert into stock select * from gone;
select count(*), sum(bin) from stock where bin > 0;
delete from stock where id % 5 <> 1 and id > 0;
insert into stock values (2, 74, 'c2', '{2}');
commit;
select count(*), sum(bin) from stock where bin > 0;
select count(*) from stock where bin is null;
select count(*) from stock where code > '' and id % 5 <> 0;
select count(*) from stock where tags @> '{2}';
delete from stock where id > 0 and 1 / (id - 40001) <= 1;
select count(*), sum(bin) from stock where bin > 0;
