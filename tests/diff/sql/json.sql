-- json and jsonb: input, output, order, parts, containment and changes.
create table texts (n serial primary key, t text);
insert into texts (t) values ('null'), ('true'), ('false'), ('0'), ('-0'), ('1'), ('1.0'), ('1.50'), ('-7'), ('1e2'), ('25E-3'),
    ('123456789012345678901234567890.5'), ('""'), ('"a"'), ('"b"'), ('"ab"'), ('"\u00e9\ud83d\ude00 \" \\ \/ \b\f\n\r\t\u001f"'), ('[]'), ('{}'),
    ('[[]]'), ('[{}]'), ('[null]'), ('[1]'), ('[1.00]'), ('["a"]'), ('[1, 2]'), ('[2, 1, 1]'), ('[[1, 2], "a", {"a": 1}]'), ('[[1], [2]]'),
    ('{"a": null}'), ('{"a": 1}'), ('{"a": 1.0}'), ('{"b": 1}'), ('{"aa": 1}'), ('{"a": []}'), ('{"a": {}}'), ('{"a": [1, 2]}'), ('{"": 0}'),
    ('{"a": 1, "a": 2}'), (' { "b" : "x" , "a" : { "b" : [ 0, null , { "c" : null } ] } } '), ('{"aa": 1, "b": 1}'), ('{"c": 1, "ab": 1}'),
    ('{"a": {"b": 1}, "a": {"c": 2}}'), ('{"\u0061": "\u0062", "0": "zero"}');
-- The three widths of offsets, on both sides of each border.
insert into texts (t) select '{"a": ["' || repeat('x', g) || '", 1], "b": 2}' from generate_series(228, 252, 3) g;
insert into texts (t) select '["' || repeat('y', g) || '", "a"]' from generate_series(65522, 65528) g;
create table docs as select n, t::json j, t::jsonb b from texts;
create view small as select * from docs where n <= 44;
select n, j, b, j::jsonb, b::json, json_typeof(j), jsonb_typeof(b), jsonb_pretty(b), json_strip_nulls(j), jsonb_strip_nulls(b) from docs;
select n from docs order by b, n;
select array_agg(n order by n) from docs group by b;
select x.n, y.n from docs x join docs y on x.b = y.b;
select x.n, array_agg(jsonb_cmp(x.b, y.b) < 0 order by y.n), array_agg(x.b @> y.b order by y.n), array_agg(x.b <@ y.b order by y.n)
    from docs x, docs y group by x.n;
select x.n, y.n, x.b || y.b from small x, small y;
select n, k, j -> k, j ->> k, b -> k, b ->> k, b ? k from small, unnest('{a,b,"",0,zz}'::text[]) k;
select jsonb_array_elements_text('[0, 0.0, -0.05, 10, 18446744073709551615, -18446744073709551616, 1e-20, -1e-21, 1.8446744073709551615]');
select n, b -> 'b', b #> '{a,1}', b -> 1, j -> -1 from docs where n > 44;
select n, i, j -> i, j ->> i, b -> i, b ->> i from small, generate_series(-4, 3) i;
create table paths as select p::text[] from unnest(array['{}', '{a}', '{0}', '{-1}', '{5}', '{-5}', '{a,b}', '{a,b,2,c}', '{a,-1}', '{0,1}', '{2,a}',
    '{" 0"}', '{z,z}', '{a,NULL}']) p;
select n, p, j #> p, j #>> p, b #> p, b #>> p, b ?| p, b ?& p from small, paths;
select n, p, jsonb_set(b, p, '"new"'), jsonb_set(b, p, '[]', false), b #- p, b - p from small, paths
    where jsonb_typeof(b) = 'object' and p::text not like '%NULL%' and (jsonb_typeof(b -> 'a') is distinct from 'array' or p[2] is null);
select n, p, jsonb_set(b, p, '9'), jsonb_insert(b, p, '9'), jsonb_insert(b, p, '9', true), b #- p, b - p[1], b - 1, b - -1 from small, paths
    where jsonb_typeof(b) = 'array' and p::text ~ '^{[-0-9, "]*}$';
select n, e.* from small, json_each(j) e where json_typeof(j) = 'object';
select n, json_each_text(j), jsonb_each(b), jsonb_each_text(b), json_object_keys(j), jsonb_object_keys(b) from small where jsonb_typeof(b) = 'object';
select n, json_array_length(j), jsonb_array_length(b), json_array_elements(j), json_array_elements_text(j), jsonb_array_elements(b),
    jsonb_array_elements_text(b) from small where jsonb_typeof(b) = 'array';
select * from jsonb_array_elements('[1, "a"]');
select e, e.value from jsonb_array_elements_text('[1, "a"]') e;
select jsonb_extract_path_text('{"a": [1, {"b": true}]}', 'a', '1', 'b'), json_extract_path('{"a": [1, {"b": true}]}', 'a', '1');
select '1.5'::jsonb::int2, '2.5'::jsonb::int4, '-1e10'::jsonb::int8, '0.1'::jsonb::float4, '0.1'::jsonb::float8, '1.10'::jsonb::numeric, 'true'::jsonb::bool;
select t, jsonb_set_lax('{"a": 1, "b": 2}', '{b}', nullif(t, t)::jsonb, true, t) from unnest('{use_json_null,delete_key,return_target}'::text[]) t;
select array['{"a": "x y"}', null, '1']::jsonb[], array['[1, 2]']::json[]::jsonb[], row('{"a": 1}'::jsonb, '"b"'::json);

-- Keys keep the order, and the row keeps the scale of numbers.
create table keyed (b jsonb primary key, n int);
insert into keyed select distinct on (b) b, n from small order by b, n;
insert into keyed values ('{"a": 1.000}', 0);
select * from keyed order by b;
select * from keyed where b > 'null' and b <= '[2]' order by b desc;
create index on docs (n, (b ->> 'a'));
create index on keyed (n, b desc);
select b from keyed where n = 8;
create table unordered (j json primary key);
select distinct j from docs;

-- Errors.
select ''::json;
select '[1,]'::jsonb;
select '[1 2]'::json;
select '{"a" 1}'::jsonb;
select '{"a": 1,}'::json;
select '{"a": 1]'::json;
select '{a: 1}'::json;
select '1 1'::jsonb;
select '-'::json;
select '01'::jsonb;
select '1.e3'::json;
select 'nul'::json;
select '"a'::json;
select E'"a\tb"'::json;
select '"\x"'::json;
select '"\u12"'::json;
select '"\u0000"'::json, '"\ud800"'::json;
select '"\u0000"'::jsonb;
select '"\ud800"'::jsonb;
select '["\udc00", 1]'::json -> 1;
select '1e200000'::jsonb;
select repeat('[', 1000000)::json;
select repeat('{"a":', 1000000)::jsonb;
select length((repeat('[', 3000) || repeat(']', 3000))::jsonb::text);
select json_array_length('{}');
select jsonb_array_length('1');
select json_each('[]');
select jsonb_each('1');
select json_array_elements('{}');
select jsonb_array_elements('"a"');
select jsonb_object_keys('[]');
select '1'::jsonb - 'a';
select '{}'::jsonb - 0;
select '[1]'::jsonb #- '{a}';
select jsonb_set('{"a": {}}', '{a,NULL}', '1');
select jsonb_set('1', '{a}', '1');
select jsonb_set('{}', '{{a},{b}}', '1');
select jsonb_insert('{"a": 1}', '{a}', '1');
select jsonb_set_lax('{}', '{a}', null, true, 'raise_exception');
select jsonb_set_lax('{}', '{a}', null, true, 'other');
select 'null'::jsonb::int;
select '1'::jsonb::bool;
select '40000'::jsonb::int2;
