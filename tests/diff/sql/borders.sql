-- Values at the borders of their types.
select i, (2::float8 ^ i)::text, (-(2::float8 ^ i))::text from generate_series(-1074, 1023) i;
select i, (2::float8 ^ i)::float4::text from generate_series(-149, 127) i;
-- OIDs have no sign.
select (-2)::oid, (-2)::int2::oid, (-2)::regclass, (-2)::regdictionary, (-2)::int2::regtype, '4294967294'::oid::int4, '4294967294'::regclass::int4;
select '{-2,3}'::int4[]::oid[], '{-2}'::int2[]::oid[], '{4294967294}'::oid[]::int4[];
create table o (id oid primary key, i int);
insert into o values (-2, -2), (7, 7);
select id, id = i, id::int4, i::oid::int8 from o where id > 8;
select i from o where id = -2;
select a.id from o a join o b on a.id = b.i;
-- Bounds of arrays.
select array_prepend(0, '[-2147483648:-2147483647]={1,2}'::int[]);
select array_prepend(0, '[-2147483647:-2147483647]={1}'::int[]);
select array_append('[2147483646:2147483646]={1}'::int[], 2);
select '[2147483646:2147483646]={1}'::int[] || '{2,3}'::int[];
select array_fill(1, '{2}', '{2147483647}');
-- Each byte of an encoding stands for one character.
select e, i, convert_from(set_byte('a?', 1, i), e) from unnest('{WIN1255,WIN1258,LATIN2,KOI8R}'::text[]) e, generate_series(224, 250) i;
select convert_from('\xf9d1e1cc', 'WIN1255')::bytea, convert_to(U&'e\0323\20AC', 'WIN1258');
select convert_to(U&'\1EB9', 'WIN1258');
select convert_to(U&'\FB2A', 'WIN1255');
select convert_from('\x81', 'WIN1252');
select convert_to(U&'x\+0E0020', 'LATIN9');
select convert_to(U&'x\+0E0020y', 'EUC_KR');
select convert_to(U&'x\+0E0020y', 'GB18030');
create extension citext;
select i, split_part('aXbxc'::citext, 'x'::citext, i), split_part(''::citext, 'x'::citext, i) from generate_series(-1, 4) i;
select '::1'::inet::citext, '10.0.0.0/8'::inet::citext;
-- Values with many elements are searched through sets and marks.
create table many (id int, a int[], t text[], n numeric[]);
insert into many select k, array_agg(nullif(i * k % 1000, 7) order by i), array_agg(repeat('x', i % 5) || i * k order by i), array_agg(i * 1.0 order by i) from generate_series(1, 4) k, generate_series(1, 300) i group by k;
select id, i, a[i], t[301 - i], case when i % 2 = 0 then (t || t)[i + 200] end from many, generate_series(1, 301, 3) i;
select id, (select string_agg(t[i], '' order by i) from generate_series(60, 300) i) from many;
select x.id, y.id, x.a @> y.a, x.t @> y.t[:140], x.t[200:] && y.t, x.n @> array(select generate_series(1, 75 * y.id + 1)::numeric) from many x, many y;
select x.id, y.id, to_jsonb(x.a) @> to_jsonb(y.a[:99]), to_jsonb(x.t) ?& y.t[:60], to_jsonb(x.t[250:]) ?| y.t, to_jsonb(x.t) - y.t from many x, many y;
select jsonb_agg(jsonb_build_object('a', i, 'b', 1)) @> jsonb_agg(jsonb_build_object('a', i * 1.0)), jsonb_agg(i) @> jsonb_agg(i * 1.0) from generate_series(1, 50) i;
create extension hstore;
select x.id, y.id, hstore(x.t, x.t) @> hstore(y.t, y.t), hstore(x.t, x.t) -> y.t, cardinality(akeys(hstore(x.t, x.t) - y.t)), hstore(x.t, x.t) ?& y.t from many x, many y;
-- An aggregate may have more keys than a function has arguments.
select array_agg(i order by i%2,i%3,i%4,i%5,i%6,i%7,i%8,i%9,i%10,i%11,i%12,i%13,i%14,i%15,i%16,i%17,i%18,i%19,i%20,i%21,i%22,i%23,i%24,i%25,i%26,i%27,i%28,i%29,i%30,i%31,i%32,i%33,i%34,i%35,i%36,i%37,i%38,i%39,i%40,i%41,i%42,i%43,i%44,i%45,i%46,i%47,i%48,i%49,i%50,i%51,i%52,i%53,i%54,i%55,i%56,i%57,i%58,i%59,i%60,i%61,i%62,i%63,i%64,i%65,i%66,i%67,i%68,i%69,i%70,i%71,i%72,i%73,i%74,i%75,i%76,i%77,i%78,i%79,i%80,i%81,i%82,i%83,i%84,i%85,i%86,i%87,i%88,i%89,i%90,i%91,i%92,i%93,i%94,i%95,i%96,i%97,i%98,i%99,i%100,i%101,i%102,i%103,i%104,i%105,i%106,i%107,i%108,i%109,i%110,i%111) from generate_series(1, 9) i;
-- One removal of duplicates serves a chain of UNIONs.
select 1 union select 2 union (select 1 union select 3) union all select 1 union select 2.5 union (select 3 except select 2);
select 1 union select 1 union all (select 1 union select 2 union select 2);
-- A short text may lie very close to the middle of two floats, or exactly there.
select 0.002877::float8, 2.273075234::float8, 1e23::float8, 9007199254740993::float8, 7.038531e-26::real, 16777217::real, 5e-324::float8;
select md5(string_agg((i / 1e6)::float8::text || (i / 1e6)::real::text, ',' order by i)) from generate_series(1, 20000) i;
select * from (values (1::real), (0.1), ('NaN'), (0)) a(x) full join (values (1::float8), (0.1), ('NaN'), ('-0')) b(y) on x = y order by 1, 2;
select * from (values (1::real), (0.1)) a(x) full join (values (1::float8), (0.1)) b(y) on y = x order by 1, 2;
