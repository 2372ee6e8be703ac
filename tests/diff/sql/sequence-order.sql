-- Statements of many rows take values of a sequence together. Each call gets the value that it would get row by row.
create sequence s;
create table t (k int primary key, id bigint default nextval('s'), n bigint);
insert into t (k) select i from generate_series(1, 300, 3) i;
insert into t (k) select i from generate_series(1, 200) i on conflict (k) do update set n = nextval('s');
select * from t order by k;
insert into t (k) select generate_series(101, 400) on conflict (k) do update set n = nextval('s') where t.k % 2 = 0;
select * from t order by k;
insert into t select i, nextval('s') from generate_series(301, 500) i on conflict (k) do update set id = default, n = excluded.id;
select * from t order by k;
insert into t (k) values (1), (501), (2), (502) on conflict (k) do update set n = currval('s');
insert into t (k) select generate_series(451, 700) on conflict do nothing;
select * from t order by k;

-- RETURNING and checks run between the rows too.
insert into t (k) select i from generate_series(701, 900) i returning k, id, currval('s');
insert into t (k) select generate_series(901, 1100) returning k, id, nextval('s');
insert into t (k) select i from generate_series(1101, 1300) i returning k, id, (select nextval('s') + k);
with w as (insert into t (k) select generate_series(1201, 1400) on conflict (k) do update set n = nextval('s') returning *) select * from w;
insert into t (k) select generate_series(1301, 1500) on conflict (k) do update set n = (select nextval('s') + excluded.k);
select * from t order by k;

update t set id = default, n = nextval('s') where k <= 200;
merge into t using generate_series(1401, 1600) i on k = i when matched then update set n = nextval('s') when not matched then insert (k) values (i);
select count(distinct id), count(distinct n), max(id), max(n) from t;
select nextval('s');

-- Two sequences.
create table u (k int primary key, id serial, n bigint);
insert into u (k) select generate_series(1, 300, 2);
insert into u (k) select generate_series(1, 300) on conflict (k) do update set n = nextval('s');
select * from u order by k;
select nextval('s'), nextval('u_id_seq');

-- Calls in subqueries.
create table v (k int primary key, id bigint default nextval('s'), n bigint);
insert into v (k) values (1), (3), (5) on conflict do nothing returning id, (select currval('s') + 0 * k);
insert into v (k) select generate_series(1, 6) on conflict (k) do update set n = (select nextval('s') + 0 * excluded.k);
select * from v order by k;
select nextval('s'), (select nextval('s') + 0 * i) from generate_series(1, 3) i;

-- A subquery sees the position that the calls before it have left.
create sequence seen;
select nextval('seen'), (select last_value from seen);
select nextval('seen'), (select last_value from seen), (select last_value + 0 * i from seen) from generate_series(1, 200) i;
select (select last_value from seen where i > 0), nextval('seen') from generate_series(1, 200) i;
select nextval('seen'), (select (select last_value + i % 2 from seen)) from generate_series(1, 200) i;
select nextval('seen'), (select last_value from pg_sequences where sequencename = 'seen' and i > 0) from generate_series(1, 70) i;
select setval('seen', 1000 * i), (select last_value + 0 * i from seen) from generate_series(1, 3) i;
create table shown (id bigint default nextval('seen'), n bigint);
insert into shown (n) select generate_series(1, 100) returning id, (select last_value + 0 * n from seen);
insert into shown values (default, (select last_value from seen)), (default, (select last_value from seen)) returning *;
update shown set id = default, n = (select last_value + 0 * id from seen) where n = 7 returning *;
