-- ON CONFLICT DO UPDATE through a view does not touch a row that the view hides.
create table t (k int primary key, v int);
insert into t values (1, -1), (2, 2);
create view plain as select v, k from t where v > 0;
create view checked as select * from plain where k < 9 with local check option;
/* since 15.20 */ insert into plain values (5, 1) on conflict (k) do update set v = 5;
/* since 15.20 */ insert into checked values (5, 1) on conflict (k) do update set v = 5 where false;
insert into checked values (5, 1) on conflict (k) do nothing;
insert into checked values (5, 2) on conflict (k) do update set v = excluded.v + checked.v returning *;
/* since 15.20 */ select * from t order by k;
