-- JSON paths: every path on every document in both modes, then syntax, errors, dates and times.
create table docs (n serial, d jsonb);
insert into docs (d) values ('null'), ('true'), ('-1.5'), ('"ab"'), ('"1e2"'), ('[]'), ('{}'), ('[1, "ab", null, 3]'), ('[[1, 2], [[3]]]'), ('{"a": 2}'),
    ('{"a": [1, 2, 3], "b": {"a": "x\ny"}}'), ('[{"a": 1, "b": 1}, {"a": [0, 5]}, {"b": null}, 4]');
create table texts (p text);
insert into texts values ('$'), ('$.a'), ('$.*'), ('$[*]'), ('$[0]'), ('$[last]'), ('$[1 to last, 0]'), ('$[0.9]'), ('$[2 to 1]'), ('$[$.a]'), ('$[*][*]'),
    ('$.a[last - 1]'), ('$.**'), ('$.**{1}'), ('$.**{2 to last}'), ('$.**{last}'), ('$.**.a'), ('$.**{0}.size()'), ('$.type()'), ('$.size()'),
    ('$[*].abs()'), ('$.floor()'), ('$.ceiling()'), ('$.double()'), ('$.keyvalue().key'), ('-$'), ('+$.a'), ('$.a * 2 + 1'), ('1 / ($.a - 2)'),
    ('$ % 1'), ('$ ? (@ > 1)'), ('$[*] ? (@ == null)'), ('$[*] ? (@ != null)'), ('$[*] ? (@.a > 0 && @.b == 1)'), ('$[*] ? (@.a > 4 || @ == 4)'),
    ('$[*] ? (!(@.a == 1))'), ('$[*] ? ((@ > 0) is unknown)'), ('$ ? (exists (@.b.a))'), ('$.** ? (@ starts with "a")'),
    ('$.** ? (@ like_regex "^Y" flag "im")'), ('$.** ? (@ like_regex "x.y")'), ('$.** ? (@ like_regex "x.y" flag "s")'), ('$[*] > 2'), ('$ == $'),
    ('$.a == $v'), ('$v[*] ? (@ > $.a)'), ('($.a > 1).type()'), ('$ < true'), ('exists ($[3])');
create table paths as select p, p::jsonpath as j from (select m || p as p from texts, unnest('{"","strict "}'::text[]) m) t;
select p, j, j::text::jsonpath from paths;
select p, array_agg(jsonb_path_query_array(d, j, '{"v": [2, 3]}', true)::text order by n) from paths, docs group by p;
select p, array_agg(d @? j order by n), array_agg(d @@ j order by n) from paths, docs where p !~ '\$v' group by p;
/* since 15.20 */ select '1'::jsonb @? '$ ? (@ == $v)';
/* since 15.20 */ select '1'::jsonb @@ '$ == $v';
select n, jsonb_path_query(d, '$.**{1}'), jsonb_path_query_first(d, '$[*].a'), jsonb_path_exists(d, '$.a'), jsonb_path_match(d, '$.a > 1') from docs;
select * from jsonb_path_query(target => '{"a": 1, "b": 2}', path => '$.keyvalue()');
select count(*), sum(v::int) from jsonb_path_query((select jsonb_agg(g) from generate_series(1, 3000) g), '$[*] ? (@ % 2 == 0).abs()') v;

select p::jsonpath from unnest(array['STRICT $ . a /* c */ [ 1 TO Last ]', '$.type.size.last.true', '$."a\u00e9\x41\u{1F600}"', '$"a b"', '1 - (2 - 3)',
    '(1 + 2) * -$', '1.e2 + .5', '(1).a', '$ <> 1', '!exists($)', '$ like_regex "a" flag "qi"', '$.datetime("HH24")', '($ > 1 || $ < 0) && $ == 2']) p;
select ''::jsonpath;
select '$.'::jsonpath;
select '$ ? (@)'::jsonpath;
select '$ > 1 > 2'::jsonpath;
select '$ && $'::jsonpath;
select '!$ > 1'::jsonpath;
select 'TRUE'::jsonpath;
select '1a'::jsonpath;
select '@'::jsonpath;
select 'last'::jsonpath;
select '"a'::jsonpath;
select '$ /* a'::jsonpath;
select '"\u0000"'::jsonpath;
select '"\ud800"'::jsonpath;
select '$ like_regex "("'::jsonpath;
select '$ like_regex "a" flag "x"'::jsonpath;
select '$.**{3000000000}'::jsonpath;
select jsonb_path_query('{}', 'strict $.a');
select jsonb_path_query('1', 'strict $.*');
select jsonb_path_query('1', 'strict $[0]');
select jsonb_path_query('[]', 'strict $[0]');
select jsonb_path_query('[]', '$[3000000000]');
select jsonb_path_query('"a"', '-$');
select jsonb_path_query('[1, 2]', '$ + 1');
select jsonb_path_query('"nan"', '$.double()');
select jsonb_path_query('1', '$ / 0');
select jsonb_path_query('1', '$ ? (@ == $v)', '{}', true);
select jsonb_path_query('1', '$', '[]');
select jsonb_path_match('1', '$');

set timezone = 'America/New_York';
create table moments (d jsonb);
insert into moments values ('"2021-03-14"'), ('"2021-03-14 00:00:00"'), ('"2021-03-14T05:00:00+00"'), ('"2021-03-14 03:30:00.25-04:00"'), ('"10:00:00"'),
    ('"10:00:00+05:30"'), ('"04:30:00.000+0"'), ('"2021-02-30"'), ('"2021-03-14 x"'), ('7');
select d, jsonb_path_query_array(d, '$.datetime()', silent => true), jsonb_path_query_array(d, '$.datetime().type()', silent => true) from moments;
select a.d, b.d, jsonb_path_match_tz(a.d, '$.datetime() < $b.datetime()', jsonb_build_object('b', b.d)),
    jsonb_path_match_tz(a.d, '$.datetime() == $b.datetime()', jsonb_build_object('b', b.d)) from moments a, moments b;
select jsonb_path_query('"14/Mar/21 at 3 PM"', '$.datetime("DD/Mon/YY \"at\" HH12 AM")');
select jsonb_path_query('"2021-03-14"', '$.datetime() < "2021-03-14 00:00:00+00".datetime()', silent => true);
select jsonb_path_query('"2021.03"', '$.datetime("YYYY-MM")');
select jsonb_path_query('"2021"', '$.datetime("YYYY-MM")');
select jsonb_path_query('"2021 +1"', '$.datetime("YYYY TZH")');
select jsonb_path_query('"2021_03"', '$.datetime("YYYY_MM")', silent => true);
select jsonb_path_query('"soon"', '$.datetime()');
