-- Expressions that look alike to the planner, and are not.
create table t (a int, b bool);
insert into t values (1, true), (2, false);
create function itself(x int) returns int immutable language sql as $$ select x $$;
select grouping(itself(a)), grouping(a), count(*) from t group by grouping sets ((itself(a)), (a));
select itself(a), a, grouping(itself(a), a) from t group by cube (itself(a), a);
select a, grouping(a) from t group by grouping sets ((itself(a)), (a)) having grouping(itself(a)) = 1;
select grouping(coalesce(a), a, case when true then a end) from t group by rollup (coalesce(a), a, case when true then a end);
select grouping(b and true, b), grouping(a + 2, a + (1 + 1)) from t group by grouping sets (b and true, b, a + 2, a + (1 + 1));
select grouping((select a), a) from t group by rollup ((select a), a);
-- Field names.
select min((select row_to_json(r)::text from (select a as one) r)), min((select row_to_json(r)::text from (select a as two) r)) from t;
select json_agg(x), json_agg(y) from t, lateral (select a as one) x, lateral (select a as two) y;
select a, (select to_jsonb(r) from (values (a)) r (one)), (select to_jsonb(r) from (values (a)) r (two)) from t group by a;
select distinct (select to_jsonb(r) from (select a) r (one)), (select to_jsonb(r) from (select a) r (two)) from t;
-- ONLY.
create table child () inherits (t);
insert into child values (3);
select a, (select count(*) from t), (select count(*) from only t) from t group by a;
