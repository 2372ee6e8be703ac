-- SQL of PostgreSQL 16 to 18. newer.out has the answers of PostgreSQL 18, in a database with the locale C.UTF-8 of the builtin provider.
\pset format unaligned
\pset tuples_only on
\pset null NULL
\set SHOW_CONTEXT never
create table t (k int primary key, v text);
insert into t values (1, 'one'), (2, 'two'), (3, null);

-- Subqueries without an alias.
select * from (select 1 as a);
select * from (values (1, 'x'), (2, 'y'))where column1 = 2;
select * from (select 1 as a), (select 2 as b), (table t) order by k;
select * from (select 1 as a) join (select 1 as a, 2 as b) using (a) left join (select 3 as c) on c in (a, (select 3));
select * from ((select 1 as a) cross join ((select 2 as b)));
select * from (((select 1) union (select 2)) order by 1 desc limit 1);
select * from (with w as (select * from (select 5)) select * from w);
select * from t, lateral (select k * 2 as double) order by k, (select 1);
select count(*) from (select from (select from (select)));
select * from (select 1 as a) first, (select 2 as b) "second", (select 3 as c) as third, (select 4 as d) int, (select 5);
select extract(year from (select date '2001-02-03')), substring('abc' from (select 2)), trim(from (select ' x ')) from (select);
select 1 is distinct from (select 2), 1 is not distinct from (select 2), 3 as from, (select 4) from (select);
select 1 as as from (select);
select a from (select 1 as a) group by a, (select 1) union select 2 from (select) order by 1;
select * from (select 1 as a) join (select 2 as b) on array[a, (select b)] = '{1,2}';
select * from (select 1 as a), t unnamed_subquery where unnamed_subquery.k = 1;
select * from (select k from t) order by k for update;
select 'é' from (select 1); select 'ü' from (select 2)\; select 3 from (select 3);
update t set v = w from (values (3, 'three')) as x (n, w), (select) where k = n returning k, (select v);
insert into t select * from (select 4, 'four') on conflict (k) do update set k = 5, (v) = (select 'five');
delete from t using (select 4 as gone) where k = gone returning v;
merge into t using (select 3 as n, null as w) on k = n when matched then update set v = w;
copy (select * from (table t) order by 1) to stdout;
create policy p on t for delete using ((select true from (select)));
prepare p as select * from (select $1::int + 1);
execute p(1);
\set VERBOSITY terse
select unnamed_subquery.a from (select 1 as a);
\set VERBOSITY default
select unnamed_subquery from (select 1 as a);
select a from (select 1 as a), (select 2 as a);
select 'é' from (select 'ü'), (select 2) where nope;
select 'é' from (select 'ü'), (select 2) where 1 2;
select * from (select 1) (a);
select * from (select 1) where
;
select 1 from (select)\; select nope from (select);
create view v as select * from (select k from t where k = 1), (values ('x'));
table v;
select regexp_matches(pg_get_viewdef('v'), '\) (unnamed\w+)', 'g');
create function in_string() returns bigint language sql as 'select 1 from (select); select count(*) from (table t)';
create function in_atomic(n int) returns int begin atomic select 1 from (select); select * from (select n + 1); end;
create function in_plpgsql(n int) returns int language plpgsql as $$
declare total int := (select * from (select n)); r record;
begin
    for r in select * from (values (1), (2)) loop total := total + r.column1; end loop;
    select total + a into total from (select 10 as a) where n > 0;
    execute 'select * from (select $1 * 2)' into total using total;
    return total;
end $$;
select in_string(), in_atomic(1), in_plpgsql(1);

-- Aggregates.
select any_value(v) in ('one', 'two'), any_value(k) filter (where k > 2), any_value(array[k]) filter (where k = 2) from t;
select any_value(v) from t where v is null;
select k, any_value(v) over (order by k rows between current row and 1 following) from t;
select any_value(generate_series(1, 2));
select any_value(row_number() over ());
create aggregate total(int8) (sfunc = int8pl, stype = int8);
select total(1 + row_number() over ());
select min(b), max(b) from (values ('\x02'::bytea), ('\x0100'), (null), ('')) x (b);
select min(t), max(t), max((v, k)), min((k % 2, v)) from t;
create table pairs (p t unique);
insert into pairs select t from t;
set enable_seqscan = off;
select min(p), max(p) from pairs;
reset enable_seqscan;
select max((v collate "en-x-icu", 1)), max((v collate "C", 1)) from (values ('a'), ('B')) x (v);
select max((k, '{}'::json)) from (values (1), (1)) x (k);
select json_agg_strict(v), jsonb_agg_strict(v), json_agg_strict(nullif(t, (1, 'one')::t)) from t;
select json_agg_strict(v), jsonb_agg_strict(v), json_object_agg_strict(k, v), jsonb_object_agg_unique_strict(k, v) from t where k = 3;
select json_agg_strict(v), jsonb_object_agg_strict(k, v), json_object_agg_unique(k, v) from t where false;
select jsonb_agg_strict(j) from (values ('null'::jsonb), (null)) x (j);
select json_object_agg_strict(k, v), json_object_agg_unique(k, v), json_object_agg_unique_strict(k, v) from t;
select jsonb_object_agg_strict(k % 2, v), jsonb_object_agg_unique(k, v), jsonb_object_agg_unique_strict(k, v) from t;
select jsonb_object_agg_unique_strict(k, v) over (order by k) from t;
select json_object_agg_unique(k % 2, v) from t;
select jsonb_object_agg_unique_strict(k % 2, v) from t;
\echo :LAST_ERROR_SQLSTATE

-- Arrays.
select array_sort('{3,null,1,2}'::int[]), array_sort('{3,null,1}'::int[], true), array_sort('{3,null,1}'::int[], true, false);
select array_sort('{b,null,A,a}'::text[], descending => false, nulls_first => true), array_sort('{}'::int[]), array_sort('[5:6]={2,1}'::int[]);
select array_sort('{{2,1},{null,0},{1,null},{1,9}}'::int[]), array_sort('{{2,1},{null,0},{1,null},{1,9}}'::int[], true, false);
select array_sort(array[(2, 'a'), (1, 'b')]), array_sort(array_agg(t), true), array_sort(array['{}'::json]) from t;
select array_sort('{b,B,a,A}'::text[] collate "en-x-icu"), array_sort('{b,B,a,A}'::text[] collate "C");
select array_sort(array['{}', '[]']::json[]);
select array_reverse('{1,null,3}'::int[]), array_reverse('[0:1][2:3]={{a,b},{c,d}}'::text[]), array_reverse('{}'::int[]);
select array_sort(array_shuffle('[2:5]={4,2,3,1}'::int[])), array_sort(array_shuffle('{{3,4},{1,2}}'::int[])), array_shuffle('{}'::int[]);
select array_dims(array_sample('[2:4][3:4]={{1,2},{3,4},{5,6}}'::int[], 2)), array_sample('{1,2}'::int[], 0), array_sample('{}'::int[], 0);
select count(distinct array_shuffle('{1,2,3}'::int[])), count(distinct array_sample('{1,2,3,4}'::int[], 2)) from generate_series(1, 1000);
select array_sample('{1,2}'::int[], 3);
select array_sample('{1,2}'::int[], -1);

-- Numbers.
select array_agg(distinct random(-1, 2)), array_agg(distinct random(0.98, 1.0)), array_agg(distinct random(-0.1, 0.1)) from generate_series(1, 1000);
select count(distinct random(0, 12.0)), count(distinct random(5000000000, 5000000004)) from generate_series(1, 10000);
select random(7, 7), random(1.50, 1.5), pg_typeof(random(1, 2)), pg_typeof(random(1, 2::int8)), random(min => 3, max => 3), random(1, null);
select count(distinct sign(random(-9223372036854775808, 9223372036854775807))), max(random(0, 1e40)) > 9e39 from generate_series(1, 1000);
select random(2, 1);
select random(2.0, 1);
select random('NaN'::numeric, 1);
select random(0, 'Infinity'::numeric);
select round(avg(x)), round(stddev(x)) from (select random_normal(10, 2) as x from generate_series(1, 10000));
select random_normal(3, 0), random_normal(stddev => 0), abs(random_normal()) < 10;
select x, erf(x)::numeric(20, 12), erfc(x)::numeric(20, 12) from unnest('{-Infinity,-1,0,0.5,30,Infinity,NaN}'::float8[]) x;
select x, gamma(x)::float4, lgamma(x)::float4 from unnest('{-0.5,0.5,1,6,Infinity,NaN}'::float8[]) x;
select lgamma('-Infinity');
select gamma(0);
select gamma(-1);
select gamma('-Infinity');
select gamma(1000);
select gamma(-1000.5);
select lgamma(-1);
select to_bin(0), to_bin(10), to_bin(-2), to_bin(-2::int8), to_oct(8), to_oct(-1), to_oct(-1::int8);

-- Strings.
select casefold('AbÇ ΣΑΣ ς ß'), casefold('AÇ' collate "C"), casefold('Maße I' collate "en-x-icu"), casefold('I' collate "tr-x-icu");
select crc32(''), crc32('123456789'), crc32c('123456789'), crc32(repeat('ab', 100000)::bytea), crc32c(repeat('ab', 100000)::bytea);
select reverse('\x0102ff'::bytea), reverse(''::bytea), reverse('añb');
select unicode_assigned('añ'), unicode_assigned(U&'a\0378'), unicode_version() ~ '^\d+\.\d+$', icu_unicode_version() ~ '^\d+\.\d+$';
select xmltext(E'<a b="c">&\'é\r');
select json_strip_nulls('[null,1,{"a":null,"b":[null]},null]', true), json_strip_nulls('[null]', false), json_strip_nulls('null', true);
select jsonb_strip_nulls('[null,1,{"a":null,"b":[null]},null]', strip_in_arrays => true), jsonb_strip_nulls('null', true);

-- Times.
select date_add('2021-10-31 00:00+02', '1 day'), date_add('2021-10-31 00:00+02', '1 day', 'Europe/Warsaw');
select date_subtract('2021-11-01 00:00+01', '1 day'), date_subtract('2021-11-01 00:00+01', '1 day', 'Europe/Warsaw');
select generate_series('2021-10-30 00:00+02', '2021-11-01 00:00+01', '1 day', 'Europe/Warsaw');
select date_add(now(), '1 day', 'Nowhere');

-- Input.
create type mood as enum ('ok');
create domain positive as int check (value > 0);
create domain broken as int check (1 / value > 0);
create function fails(n int) returns bool language plpgsql as 'begin return 1 / n > 0; end';
create domain calling as int check (fails(value));
select value, type, pg_input_is_valid(value, type), e.* from (values ('42', 'integer'), ('x', 'integer'), ('99999', 'int2'), ('abcd', 'varchar(3)'),
    ('1234.5', 'numeric(4,1)'), ('2001-02-30', 'date'), ('{1,x}', 'int[]'), ('sad', 'mood'), ('0', 'positive'), ('1', 'positive'), ('{1,0}', 'positive[]'),
    ('{"a"', 'jsonb'), ('(1', 't'), ('nope', 'regclass'), ('[2,1]', 'int4range'), (null, 'int')) x (value, type), pg_input_error_info(value, type) e;
select (pg_input_error_info('x', 'bool')).sql_error_code;
select pg_input_is_valid('1', 'nope');
select pg_input_is_valid('0', 'broken');
select pg_input_is_valid('{0}', 'calling[]');
select jsonb_populate_record_valid(null::t, '{"k": 1}'), jsonb_populate_record_valid(null::t, '{"k": "x"}'), jsonb_populate_record_valid(null::t, '[]');
select pg_basetype('positive'), pg_basetype('text'), pg_basetype(1), to_regtypemod('varchar(32)'), to_regtypemod('int'), to_regtypemod('nope');

-- Stored definitions.
create table stored (a int[], sorted int[] generated always as (array_sort(a)) stored, n int default random(4, 4) check (to_bin(n) <> ''));
create index on stored (array_reverse(a));
insert into stored values ('{2,1}') returning *;
create view summary as select any_value(n), random_normal(stddev => 0) from stored;
select any_value, random_normal from summary;
select 'erf'::regproc, 'random(int,int)'::regprocedure, pg_get_function_identity_arguments('random_normal'::regproc);
