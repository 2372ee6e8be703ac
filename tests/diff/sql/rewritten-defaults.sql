-- A rewrite keeps the constant defaults of added columns, and evaluates a CHECK constraint only if it must.
create table t (k int, v text);
insert into t values (1, 'a'), (2, 'b'), (3, 'c');
alter table t add a int default 7, add b text, add c numeric default 1.0, add d uuid default 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
update t set c = 1.00 where k = 1;
update t set a = 8, d = null where k = 2;
alter table t alter a set default 9, add check (current_setting('application_name') <> 'late');
set application_name = 'late';
alter table t add primary key (a, k);
select * from t order by k;
select * from t where a = 7 and k = 3;
alter table t drop constraint t_pkey, drop b;
select * from t order by k;
alter table t add primary key (k), add check (a < 8);
reset application_name;
alter table t alter a type text using a || '!';
alter table t alter c type int, add e int default 5;
alter table t add primary key (k);
select * from t order by k;
