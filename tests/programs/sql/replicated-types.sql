-- For subscriptions.bats: a sample of each type. The table `kinds` has a column of each, and one of its array type.
create extension hstore;
create extension citext;
create extension ltree;
create extension cube;
create type mood as enum ('sad', 'a "b"');
create type pair as (n int, m mood);
create type floatrange as range (subtype = float8);
create domain positive as int check (value > 0);
create view samples (type, value) as values
    ('bool', 't'), ('bytea', '\x00ff5c'), ('"char"', 'x'), ('name', 'é'), ('int2', '-32768'), ('int4', '0'), ('int8', '9223372036854775807'),
    ('text', e'a\tb\n\\N "é" 😀'), ('varchar(5)', ''), ('char(3)', 'a'), ('oid', '4294967295'), ('tid', '(1,2)'), ('xid', '7'), ('cid', '8'), ('xid8', '9'),
    ('float4', '1.17549435e-38'), ('float8', '0.30000000000000004'), ('numeric', '-1.500'), ('money', '12.34'), ('pg_lsn', 'FF/1'),
    ('date', '0044-03-15 BC'), ('time', '24:00'), ('timetz', '01:02:03.5+05:30'), ('timestamp', '-infinity'), ('timestamptz', '2024-02-29 01:02:03.000004+01'),
    ('interval', '-1 year 2 days -00:00:01'), ('uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'), ('bit(3)', '101'), ('varbit', '1'),
    ('json', e'{"b": 1,\n "b": 1e2}'), ('jsonb', '{"a": [1.50, null]}'), ('jsonpath', '$.a[*] ? (@ > 1)'), ('xml', '<a b="c">d</a>'),
    ('inet', '::1/64'), ('cidr', '10/8'), ('macaddr', '08:00:2b:01:02:03'), ('macaddr8', '08:00:2b:01:02:03:04:05'),
    ('point', '(1,0.1)'), ('lseg', '((1,2),(3,4))'), ('path', '[(1,2),(3,4)]'), ('box', '((1,2),(3,4))'), ('polygon', '((1,2),(3,4),(5,0))'),
    ('line', '{1,2,3}'), ('circle', '<(1,2),3>'), ('tsvector', 'a:1A b'), ('tsquery', 'a & !b:*'), ('txid_snapshot', '1:5:3'), ('pg_snapshot', '1:5:3'),
    ('int4range', 'empty'), ('int8range', '(,5]'), ('numrange', '(1.50,2]'), ('daterange', '[2024-01-01,infinity]'), ('tsrange', '[2024-01-01,)'),
    ('tstzrange', '[2024-01-01 00:00+05,)'), ('int4multirange', '{[1,3),[7,9]}'), ('int8multirange', '{}'), ('nummultirange', '{(,)}'),
    ('datemultirange', '{[2024-01-01,)}'), ('tsmultirange', '{[2024-01-01,)}'), ('tstzmultirange', '{[2024-01-01 00:00+05,)}'),
    ('regclass', 'pg_class'), ('regtype', 'int4'), ('regproc', 'now'), ('regprocedure', 'abs(int)'), ('regoper', '||/'), ('regoperator', '+(int,int)'),
    ('regconfig', 'simple'), ('regdictionary', 'simple'), ('regnamespace', 'pg_catalog'), ('regrole', 'postgres'), ('regcollation', '"C"'),
    ('refcursor', 'c'), ('aclitem', 'postgres=r/postgres'), ('int2vector', '1 2'), ('oidvector', '1 2'),
    ('hstore', 'a=>NULL, "b c"=>1'), ('citext', 'Ab'), ('ltree', 'a.b'), ('lquery', 'a.*'), ('ltxtquery', 'a & b'), ('cube', '(1,2),(3,4)'),
    ('mood', 'a "b"'), ('pair', '(,sad)'), ('floatrange', '[0.1,2)'), ('floatmultirange', '{[0.1,2)}'), ('positive', '1');
-- PostgreSQL has no binary form for an array of aclitem. The vectors are arrays themselves.
create view sample_columns as select type, format('%L::%s', value, type) as value from samples
    union all select type || '[]', format('array[%L::%s, null]', value, type) from samples where type not in ('aclitem', 'int2vector', 'oidvector');
select format('create table kinds (k int primary key, n int, large text, %s)', string_agg(format('%I %s', type, type), ', ')) from sample_columns \gexec
create function add_samples(k int) returns void language plpgsql as $$ begin
    execute (select format('insert into kinds values (%s, 0, (select string_agg(md5(i::text), '''') from generate_series(1, 3000) i), %s)', k,
        string_agg(value, ', ')) from sample_columns);
    insert into kinds values (-k);
end $$;
create publication p for table kinds;
