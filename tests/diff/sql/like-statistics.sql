-- CREATE STATISTICS, and what LIKE copies.
create table t (gone int, a int primary key, b text, c int check (c > 0));
alter table t drop gone;
create statistics both_columns on c, a from t;
create statistics mixed (mcv, ndistinct) on (a + c), b, lower(b) from t;
create statistics single on (a * 2) from t;
create statistics single on a, b from t;
create statistics if not exists single on a, b from t;
create statistics s on a from t;
create statistics s on a, a from t;
create statistics s on a, missing from t;
create statistics s (unknown) on a, b from t;
create statistics s (mcv) on (a + 1) from t;
create statistics s on a, b from t, t as u;
alter statistics mixed set statistics 20;
alter statistics missing set statistics 20;
alter table t rename c to d;
insert into t select i, i % 3, i % 9 + 1 from generate_series(1, 100) i;
analyze t;
comment on constraint t_c_check on t is 'positive';
comment on index t_pkey is 'key';
create table everything (parent int references everything, like t including all);
create table silent (like t including all excluding comments excluding statistics);
select stxname, stxkeys::text, stxkind, stxstattarget, pg_get_statisticsobjdef(oid) from pg_statistic_ext order by 1;
select conname, obj_description(oid, 'pg_constraint'), obj_description(conindid, 'pg_class') from pg_constraint
  where conrelid in ('everything'::regclass, 'silent'::regclass) order by 1;
