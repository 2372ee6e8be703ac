-- WHERE CURRENT OF stays with its row when the row's key changes.
create table t (k int, s text, v int, primary key (k, s));
insert into t values (1, 'a', 10), (2, 'b', 20), (3, 'c', 30), (4, 'd', 40);
begin;
update t set k = 0 where k = 1;
update t set k = 1 where k = 0;
declare c cursor for select * from t order by v for update;
fetch c;
update t set k = 7 where current of c;
update t set v = 11 where current of c returning *;
update t set s = 'z' where v = 11;
insert into t values (1, 'a', 0), (7, 'a', 0);
update t set v = 12 where current of c returning *;
savepoint s;
update t set k = 8 where current of c returning *;
rollback to s;
update t set v = 13 where current of c returning *;
fetch c;
delete from t where current of c returning *;
insert into t values (2, 'b', 0);
update t set v = 21 where current of c;
commit;
select * from t;

-- A cursor without locks shows the old key of a row that has moved since its DECLARE.
begin;
declare c cursor for select * from t where v >= 30;
update t set k = k + 100 where v >= 30;
fetch c;
update t set k = k + 100 where current of c returning v > 0;
delete from t where current of c returning k > 200;
commit;
select count(*) from t;
