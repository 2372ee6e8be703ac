-- Statements that change many rows at once, with and without indexes.
create table t (id int primary key, a int, b text);
create index on t (a);
insert into t select i, i % 7, 'row ' || i from generate_series(1, 5000) i;
delete from t where id % 2 = 0;
update t set a = a + 1
  where id % 3 = 0;
select a, count(*), min(b) from t group by a order by a;
select count(*) from t where a = 3;
update t set id = 1 where id = 3;
