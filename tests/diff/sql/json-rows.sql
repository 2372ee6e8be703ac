-- JSON from SQL values, SQL rows from JSON, and subscripts.
set timezone = 'Asia/Kolkata';
set datestyle = 'German';
create type mood as enum ('sad', 'glad');
create domain positive as int not null check (value > 0);
create type pair as (l text, r numeric(4, 1));
create table things (id int primary key, b bool, f float8, n numeric, t varchar(20), c char(3), d date, ts timestamp, tz timestamptz, i interval,
    u uuid, y bytea, m mood, a int[], p pair, j json, jb jsonb);
insert into things values
    (1, true, 1e100, 1.50, E'a"b\\c\n', 'x', '2020-02-29', '2020-02-29 10:00:00.5', '1850-01-01 00:00+00', '1 day 2 hours',
     'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '\x00ff', 'glad', '{{1,2},{3,NULL}}', '(left,2.25)', '{"b": 1,  "a": 2, "b": 3}', '[1.0, {}]'),
    (2, false, 'NaN', '-Infinity', '', '', '0044-03-15 BC', '0044-03-15 12:00 BC', '0044-03-15 12:00+00 BC', '0', null, '', 'sad', '{}', '(,)', 'null', '"s"'),
    (3, null, '-0', 0, null, null, 'infinity', '-infinity', '2020-06-01 00:00+00', null, null, null, null, null, null, null, null);
select to_json(x), to_jsonb(x), row_to_json(x, true) from things x order by id;
select json_agg(x order by id), jsonb_agg(x order by id), json_agg(a order by id), json_agg(t order by id), json_agg(j order by id) from things x;
select json_object_agg(id, p order by id), jsonb_object_agg(id % 2, n order by id) from things;
select json_agg(id), jsonb_object_agg(id, id) from things where false;
select id, json_agg(id) over w, jsonb_object_agg(id % 2, id) over w from things window w as (order by id) order by id;
select json_build_object('k', t, id, a, 2.50, null, true, j, d, m), jsonb_build_object(ts, f, 'k', 1, 'k', jb), json_build_array(f, n, y, 'u', null),
    jsonb_build_array(f, p, tz, i) from things order by id;
select json_build_array(), jsonb_build_object(), json_build_array(variadic '{1,2}'::int[]), jsonb_build_object(variadic null::text[]);
select json_object('{a,1,b,NULL}'), jsonb_object('{{b,1},{a,2}}'), json_object('{a,b}', '{1,2}'), jsonb_object('{}');
select array_to_json('{{1,2},{3,4}}'::int[], true), to_json(row(1, row('a'))), to_jsonb(7::positive), to_json(time '10:00'), to_json(timetz '10:00+02');
-- The nested form that ORMs send.
select coalesce(json_agg(o), '[]') from (select id as "Id", (select json_agg(k) from (select id, m from things i where i.id <= x.id order by id) k) as kin
    from things x order by id) o;
with s as (select id, t from things) select json_agg(z.r order by z.id) from (select s as r, id from s order by id offset 1) z;
select to_jsonb(r) from things x left join lateral (select x.id + 1 as next where x.id < 2) r on true order by x.id;
select to_json(jsonb_each('{"a": 1}'));
select json_agg(x.*) from (values (1, 'a')) x(one, "two words");
update things set b = b where id = 3 returning to_jsonb(things) - 'tz';
select json_build_object('a');
select jsonb_build_object(null, 1);
select json_build_object(null, 1);
select json_build_object('{1}'::int[], 1);
select jsonb_object_agg(t, 1) from things;
select json_object('{a}');
select jsonb_object('{NULL}', '{1}');
select to_json('a');

select * from things x, json_populate_record(null::things, to_json(x)) r order by x.id;
select r.* from jsonb_populate_recordset(null::things, (select jsonb_agg(x) from things x)) r order by id;
select json_populate_record('(old,1)'::pair, '{"r": "2.26", "other": []}'), jsonb_populate_record('(old,1)'::pair, '{"l": null}'),
    jsonb_populate_record('(old,1)'::pair, null), json_populate_record(row(1, 'a'::text), '{"f2": {"x":  1}}');
select * from json_to_record('{"a": 1, "a": 2, "j": "\u0041", "p": {"l": 1}, "ps": [{"r": 1}, "(x,2)", null], "m": [[1], [2]], "s": "{1,2}"}')
    x(a positive, j json, p pair, ps pair[], m int[], s int[], missing text);
select * from jsonb_to_recordset('[{"a": true, "b": [1, "x"]}, {"b": "s"}]') x(a text, b jsonb);
select * from json_to_recordset('[]') x(a int);
select * from jsonb_to_record('{}') x(a positive);
select * from jsonb_to_record('{"a": 0}') x(a positive);
select * from json_to_record('{"a": "long"}') x(a varchar(2));
select * from json_to_record('{"a": [[1], 2]}') x(a int[]);
select * from jsonb_to_record('{"a": [[1], [2, 3]]}') x(a int[]);
select * from jsonb_to_record('{"a": [[[[[[[1]]]]]]]}') x(a int[]);
select * from jsonb_to_record('[]') x(a int);
select * from json_to_recordset('[1]') x(a int);
select json_populate_record(1, '{}');
select jsonb_to_record('{}');

create table docs (id int primary key, d jsonb);
insert into docs values (1, '{"a": {"b": [1, 2]}}'), (2, '{}'), (3, null);
select d['a'], d['a']['b'][1], d['a']['b'][-2], d['a']['b']['0'], d[null], d[0] from docs order by id;
update docs set d['a']['b'][4] = '"far"', d['n'] = null returning d;
update docs set d['x'][1]['y'] = to_jsonb(id) returning d;
update docs set d['a']['b'][-1] = '0' returning d;
update docs set d['a']['b'][-9] = '0';
update docs set d['n']['deeper'] = '0';
update docs set d[null] = '0';
insert into docs (id, d[2]) values (4, '1') returning d;
select d[1:2] from docs;
select d[1.5] from docs;
create view parts as select d['a'] as a, d #>> '{a,b}' as b, jsonb_set(d, '{z}', '1') as c, jsonb_path_exists(d, '$.a') as e from docs where d ? 'a';
select pg_get_viewdef('parts');

-- Rows with a json field cannot be told apart.
create table unequal (a int, j json);
insert into unequal values (1, '1'), (1, '2');
select distinct u from unequal u;
select distinct s from (select * from unequal) s;
select distinct row(a, j) from unequal;
select count(distinct u) from unequal u;
select count(*) from unequal u group by u;
select distinct row(a, j::jsonb) from unequal order by 1;
