-- JSON paths in the dialect 17. json-paths.out is the output of PostgreSQL 17 for "psql -X -q -e -At -v VERBOSITY=sqlstate".
set timezone = 'Europe/Berlin';
create table moment (t jsonb);
insert into moment select to_jsonb(d || t || z) from unnest('{"", "2021-03-28 ", 2012-07-01T}'::text[]) d, unnest('{02:30:00, 23:59:59.678}'::text[]) t,
    unnest('{"", Z, z, +02, -0330, -03:30, " UTC", EST, MSK, nowhere}'::text[]) z;
select t, jsonb_path_query_first(t, '$.datetime()', silent => true), json_query(t, '$.timestamp()'), json_query(t, '$.timestamp_tz(1)'),
    json_query(t, '$.date()'), json_value(t, '$.timestamp_tz()' returning timestamptz),
    t @? '$ ? (@.datetime().type() like_regex "with time")' from moment where t #>> '{}' like '2%' order by t #>> '{}' collate "C";
select t, json_query(t, '$.datetime()'), json_query(t, '$.time(0)') from moment where t #>> '{}' !~ '^20|MSK' order by t #>> '{}' collate "C";
select json_query('"2021-07-01"', '$.timestamp_tz()'), json_query('"2021-07-01 01:00:00+05"', '$.timestamp().string()'),
    json_query('"2021-07-01 01:00:00+05"', '$.time()'), json_query('"2021-07-01 01:00:00+05"', '$.time_tz()');

-- An unknown variable is an error of the statement, whatever ON ERROR says.
select json_exists('1', '$ ? (@ > $minTotal)' passing 10 as minTotal);
select json_value('1', '$x' default 5 on error);
select json_query('1', '$x' empty array on error);
select * from json_table('[1]', '$[*] ? (@ > $x)' columns (a int path '$'));
select * from json_table('[1]', '$[*]' columns (a int path '$x'));
select * from json_table('[1]', '$[*]' columns (a bool exists path '$x'));
select * from json_table('[1]', '$[*]' columns (nested path '$x' columns (a int)));
select json_exists('[]', '$[*] ? (@ > $x)'), json_value('"x"', '$' returning regclass default 'pg_class' on error);

-- A default is computed when it is needed, and each time.
create sequence s;
create table doc (id int primary key, d jsonb);
insert into doc values (1, '{"a": 1}'), (2, '{}'), (3, '{"a": "x"}'), (4, '{}');
select json_value(d, '$.a' returning int default current_setting('app.none')::int on empty default current_setting('app.none')::int on error),
    json_query(d, '$.a' default current_setting('app.none')::jsonb on empty) from doc where id = 1;
select json_value(d, '$.a' returning int default current_setting('app.none')::int on empty) from doc;
select id, json_value(d, '$.a' returning int default nextval('s') on empty default -nextval('s') on error) from doc order by id;
select json_value('{}', '$.a' returning int default nextval('s') on empty) from doc;
select * from json_table('[1, 2]', '$[*]' passing 1 as x columns (a int path '$' default current_setting('app.none')::int on empty,
    b int default nextval('s') on empty, nested '$' columns (c text default current_setting('timezone') on empty)));
prepare p (text) as select json_value(d, '$.a' returning int default current_setting($1)::int on empty) from doc where id = 1;
execute p ('app.none');
create function with_fallback(d jsonb, n int) returns int language sql as $$ select json_value(d, '$.a' returning int default n * 10 on empty) $$;
select with_fallback(d, id) from doc order by id;
select x.* from doc, xmltable('/r/v' passing '<r><v><a>1</a></v><v><a>2</a><b>0</b></v></r>'
    columns a int default 1 / (id - 1), b int default nextval('s') + id) x where id = 1;

-- A jsonb default is converted like an item, and no default is cut.
select json_query('1', '$.a' returning text omit quotes default '"b"'::jsonb on empty), json_query('1', '$.a' returning text default '"b"'::jsonb on empty),
    json_value('1', '$.a' default to_jsonb(current_setting('timezone')) on empty), json_query('1', '$.a' returning int[] default '[1, 2]'::jsonb on empty),
    json_value('1', '$.a' returning int default '7'::jsonb on empty), json_value('1', '$.a' returning int default 'null'::jsonb on empty),
    json_query('1', '$.a' returning json default '"b"'::jsonb on empty), json_query('1', '$.a' omit quotes default '"b"'::jsonb on empty);
select json_value('1', '$.a' returning bit(3) default '1111' on empty);

-- An index matches a path however it is written.
create unique index on doc (json_value(d, 'lax $.ref'));
create unique index on doc (id, (d -> 'a')) where d @? '$.a?(@>0)';
insert into doc values (5, '{"ref": "r"}');
insert into doc values (6, '{"ref": "r", "a": 6}') on conflict (json_value(d, '$."ref"')) do update set d = excluded.d returning *;
insert into doc values (1, '{"a": 1}') on conflict (id, (d -> 'a')) where d @? '$.a ? (@ > 0)' do nothing;
select json_value(d, '$.a'), count(*) from doc group by json_value(d, '$ . "a"') order by 1;
create function plan_of(q text) returns setof text language plpgsql as $$ begin return query execute 'explain ' || q; end $$;
set enable_seqscan = off;
select count(*) from plan_of($$ select * from doc where json_value(d, '$.ref') = 'r' $$) line where line ~ 'Index Cond';

-- like_regex has the classes of the default collation.
select '"a.b"'::jsonb @@ '$ like_regex "a.b" flag "qm"', json_exists('"٣"', '$ ? (@ like_regex "\\d")');
create database icu template template0 locale_provider icu icu_locale 'en-US';
\c icu
select '"٣"'::jsonb @@ '$ like_regex "\\d"', json_exists('"٣"', '$ ? (@ like_regex "\\d")'), t.*
    from json_table('["٣", "a"]', '$[*] ? (@ like_regex "\\d")' columns (a text path '$ ? (@ like_regex "[[:digit:]]")')) t;
