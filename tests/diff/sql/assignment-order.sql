-- Assigned values are computed in the order of the table's columns.
create sequence s;
create table t (id int primary key, a int default nextval('s'), b int, c int, l int[]);
insert into t (c, b, id) values (nextval('s'), nextval('s'), 1) returning *;
insert into t (c, b, id) values (nextval('s'), nextval('s'), 2), (nextval('s'), nextval('s'), 3) returning *;
insert into t (c, b, id) select nextval('s'), nextval('s'), g from generate_series(4, 5) g returning *;
delete from t where id > 1;
update t set b = currval('s'), a = nextval('s') returning *;
update t set l[2] = nextval('s'), c = nextval('s'), l[1] = nextval('s'), a = default returning *;
update t set (c, a) = (nextval('s'), nextval('s')) returning *;
update t set (c, a) = (select nextval('s'), nextval('s')), b = nextval('s') returning *;
update t set (c, b) = (select nextval('s'), nextval('s') + id), a = nextval('s') returning *;
update t set b = 1 / (id - 1), a = (id || 'x')::int;
insert into t (id) values (1) on conflict (id) do update set c = nextval('s'), b = currval('s'), a = nextval('s') returning *;
merge into t using (values (1), (2)) v (n) on id = n
    when matched then update set c = nextval('s'), a = nextval('s')
    when not matched then insert (c, b, id) values (nextval('s'), nextval('s'), n);
table t;
create view reversed as select c, b, a, id from t;
update reversed set c = nextval('s'), a = nextval('s') where id = 1 returning *;
create table source (n int);
create rule forward as on insert to source do instead update t set (c, a) = (select 1, 2), b = 3;
select pg_get_ruledef(oid) from pg_rewrite where rulename = 'forward';
create procedure reset() begin atomic update t set c = 1, a = 2; end;
select pg_get_functiondef('reset'::regproc) ~* 'c = 1, a = 2';
