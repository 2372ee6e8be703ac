-- icu-locale: en_US.UTF-8
-- A database whose default collation is an ICU locale.
create extension citext;
create extension pg_trgm;
create table w (id int primary key, s text, v varchar(20), b char(8), c text collate "C", p text collate "POSIX", n name);
insert into w select i, s, s, s, s, s, s from unnest(array['apple', 'Apple', 'Banana', 'banana', 'cherry', 'Éclair', 'eclair', 'Zebra', '_x', 'a b',
    'ab', 'a-c', '10', '9', '', 'ΟΔΟΣ', 'ßeta', 'İz', 'apple ', null]) with ordinality u (s, i);

-- Comparisons and sorts.
select 'a' < 'B', 'a' collate "C" < 'B', 'a'::name < 'B', 'a'::varchar < 'B', 'a'::char(3) < 'B', 'a' ~<~ 'B', 'a' between 'A' and 'B';
select s from w order by s;
select v from w order by v desc nulls last;
select b from w order by b, id;
select c from w order by c;
select c from w order by c collate "default";
select n from w order by n;
select x from (select coalesce(p, 'x') from w) q (x) order by x;
select x from (select coalesce(c, 'x') from w offset 0) q (x) order by x;
select x from (select case when id > 0 then c end from w union all select 'q') q (x) order by x;
select x from (select n::text from w offset 0) q (x) order by x;
select x from (select min(c) from w group by id) q (x) order by x;
select x from (select c || s from w offset 0) q (x) order by x;
select x from w, unnest(array[c]) x order by x;
select min(s), max(s), min(v), max(b), min(c), max(c), max(n), greatest('a', 'B'), least('a', 'B') from w;
select distinct s from w order by s;
select distinct on (lower(s)) lower(s), s from w order by lower(s), s desc;
select upper(s), count(*) from w group by upper(s) having upper(s) > 'b' order by 1;
select left(s, 1), count(*) from w group by rollup (1) order by 1, 2;
select s from w union select 'Mango' except select 'ab' order by 1;
select string_agg(s, ',' order by s desc), string_agg(distinct s, ','), array_agg(distinct v), jsonb_agg(distinct s) from w;
select string_agg(distinct s, ',' order by s desc), count(distinct s) from w;
select percentile_disc(0.3) within group (order by s), mode() within group (order by s), rank('b') within group (order by s) from w;
select percentile_disc(array[0.2, 0.7]) within group (order by s desc) from w;
select s, rank() over (order by s), max(s) over (order by id rows 2 preceding) from w order by id;
select id from w where s > any (select 'c') and s < all (array['Z', 'f']) and (s, id) > ('cherry', 0) order by id;
select a.id, count(*) from w a join w z on a.s < z.v group by a.id order by 1;
select text_lt('a', 'B'), bttextcmp('a', 'B'), bpcharge('a', 'B'), width_bucket('b'::text, array['A', 'C']);
select text_larger('a', 'B'), text_smaller('a', 'B'), bpchar_larger('a', 'B');
select s::citext from w order by 1, id;
with recursive r (s) as (select 'a'::text union select s || 'B' from r where s < 'abbb' and length(s) < 9) select s from r order by s;
select collation for (s), collation for (n), collation for (c) from w where id = 1;

-- Case and character classes.
select upper(s), lower(s), initcap(s), upper(c), upper(n::text) from w order by id;
select id from w where s ilike 'é%' or s ilike '%οσ' or s ilike any (array['ZEB%']) order by id;
select id from w where s ~ '^[[:upper:]]' order by id;
select id from w where s ~* '^éC' or s similar to '\w\d' order by id;
select regexp_replace(s, '\W', '.', 'g') from w order by id;
create function my_regex(a text, z text) returns text language plpgsql as $$ begin return a || z; end $$;
create function public.lower(a text, z int) returns text language plpgsql as $$ begin return a || z; end $$;
select my_regex(s, v), lower(s, 1) from w order by id;

-- Arrays, rows and jsonb.
create type pair as (s text, c text collate "C");
select array[s, 'x'] from w order by 1;
select max(array[s]), array['a'] < array['B'], row('a'::text, 1) < row('B'::text, 1) from w;
select (s, c)::pair from w order by 1;
select ('a', c)::pair from w order by 1;
select q from (select s, id from w) q order by q;
select w from w order by w desc limit 2;
select to_jsonb(s) from w order by 1;
select j from (select jsonb_build_object(coalesce(s, 'k'), id) from w union all
    values ('[]'::jsonb), ('null'), ('1.0'), ('["a"]'), ('["B"]')) q (j) order by j;
select '"a"'::jsonb < '"B"', '{"k": "a"}'::jsonb >= '{"k": "B"}', greatest('"a"'::jsonb, '"B"'), '[1.0]'::jsonb <= '[1]', jsonb_cmp('"a"', '"B"');
select array[to_jsonb(s)], row(to_jsonb(s), 1) from w where s is not null order by 1;
select row(to_jsonb(s), 1) from w where s is not null order by 1;
select array_agg(distinct to_jsonb(s)), max(array[to_jsonb(s)]) from w where s is not null;

-- Routines, and expressions outside of queries.
create function is_early(x text) returns bool language sql immutable as $$ select x < 'C' $$;
create function late() returns setof text language sql stable as $$ select s from w where s > 'C' order by s $$;
create function compared(x text) returns text language plpgsql as $$
declare r record; q record; y text := 'B';
begin select x as f into r; select y as f into q; return (x < y)::text || (r.f < y) || (r < q) || upper(x); end $$;
select is_early(s), is_early(c), compared(s) from w order by id;
create sequence calls;
create function counted(x text) returns text language plpgsql as $$ begin perform nextval('calls'); return x; end $$;
create aggregate joined(text) (sfunc = textcat, stype = text);
select string_agg(counted(s), ',' order by counted(s)), array_agg(distinct counted(s)::varchar), joined(counted(s) order by counted(s) desc),
    mode() within group (order by counted(s)), json_agg(array[counted(s)] order by array[counted(s)]),
    jsonb_agg(distinct (counted(s), c)::pair), json_object_agg(distinct counted(s), counted(v)) filter (where s is not null) from w;
select currval('calls');
explain (costs off) /* default knobs */ select upper(s) from w where lower(s) > 'b' and to_jsonb(s) < '"c"' order by s;
select array(select late());
select array(select * from late());
prepare early (bool, text) as select $1, $2 < 'B';
execute early ('a' < 'B', 'a');
create domain early as text check (value < 'C');
select 'b'::early, 'a'::early < 'B';
select 'd'::early;
create table made (s text check (s < 'C'), g bool generated always as (s < 'B') stored, d bool default 'a' < 'B');
insert into made (s) values ('a'), ('b');
insert into made (s) values ('d');
alter table made add e text default upper('ß');
select * from made order by s;
create view sorted as select s, lower(s) from w where s < 'C' order by s;
select array(select s from sorted);

-- Indexes.
create index on w (s);
create unique index on w (v desc);
create index on w (b, id);
create index on w (lower(s)) where s > 'b';
create index on w (c collate "default");
create index on w using gin (s gin_trgm_ops);
set enable_seqscan = off;
set enable_sort = off;
select s from w order by s;
select s from w order by s collate "C";
select v from w where v > 'Apple' and v <= 'eclair' order by v desc;
select b, id from w where b >= 'apple' and (b, id) < ('banana', 100) order by b, id;
select b, id from w where b = 'apple' order by b, id;
select lower(s) from w where s > 'b' and lower(s) < 'f' order by lower(s);
select id from w where s > 'B' collate "C" order by id;
select id from w where c < 'B' order by id;
select id from w where c collate "default" < 'B' order by id;
select id from w where s in ('ab', 'Zebra', '') or v = any (array['9']) order by id;
select id from w where s like 'a%' order by id;
select id from w where s ilike '%ΟΔΟΣ' or s ilike '%BANA%' or s ilike 'İZ' order by id;
select min(s), max(s), max(v) from w;
select count(*) from w where s = repeat('x', 20000) or s > repeat('x', 20000);
select count(*) from w where s = 'a' || repeat(chr(769), 300);
insert into w (id, v) values (100, 'ab');
create index on w (s text_pattern_ops);
select id from w where s like 'a%' order by id;
alter table w alter s type text collate "C";
select s from w where s > 'B' order by s;
alter table w alter s type text collate "default";
select s from w where s > 'B' order by s;

-- Keys.
create table parent (k text primary key, u text unique deferrable);
create table child (id int primary key, k text references parent on update cascade on delete cascade);
create index on child (k);
insert into parent select s, s from w where s is not null;
insert into child select id, s from w;
insert into child values (100, 'APPLE');
insert into parent values ('ab', 'new');
insert into parent values ('new', 'ab');
insert into parent values ('ab') on conflict (k) do update set u = 'changed' returning *;
update parent set k = 'Mango' where k = 'cherry';
delete from parent where k < 'B';
select k, u from parent order by k;
select child.* from child join parent using (k) order by k, id;
alter table child alter id type text;
select id from child where id > '2' order by id;
create table alike (like parent including all);
insert into alike table parent;
select k from alike where k > 'c' order by k;
select indisprimary, indcollation from pg_index where indrelid = 'parent'::regclass order by 1;
create materialized view kept as select k from parent;
create unique index on kept (k);
insert into parent values ('later');
refresh materialized view concurrently kept;
select k from kept order by k;
reset all;

-- Partitions.
create table r (s text primary key) partition by range (s);
create table r1 partition of r for values from (minvalue) to ('b');
create table r2 partition of r for values from ('b') to ('E');
create table r3 partition of r for values from ('e') to ('Z');
create table r3 (s text not null check (s >= 'E'));
alter table r attach partition r3 for values from ('E') to (maxvalue);
insert into r select s from w where s is not null;
select tableoid::regclass, s from r order by s;
select s from r where s > 'Apple' and s < 'Cherry' order by s;
select s from r where s < 'a' collate "C" order by s;
select s from r where s = 'Banana' and s > 'b' or s >= 'z' order by s;
insert into r1 values ('B');
create table bytes (s text) partition by range (s collate "C");
create table bytes1 partition of bytes for values from ('B') to ('a');
insert into bytes1 values ('Z');
insert into bytes1 values ('b');
select s from bytes where s > 'b';
create table l (s text) partition by list (s);
create table l1 partition of l for values in ('a', 'B');
create table l2 partition of l default;
insert into l values ('a'), ('B'), ('c'), ('A');
select tableoid::regclass, s from l where s < 'B' order by s;
create type byte_range as range (subtype = text, collation = "C");
select byte_range('B', 'a') @> 'Z'::text;

select datlocprovider, daticulocale, datcollversion = pg_database_collation_actual_version(oid) from pg_database where datname = current_database();
select relname from pg_class where relname in ('r1', 'w') union all select 'Z' order by 1;

-- A JSON path in a parameter or a constant, and a row comparison by bytes, find the same rows through an index.
create table documents (id int primary key, d jsonb, s text);
insert into documents values (1, '{"a": "²", "k": 1}', 'a'), (2, '{"a": "x", "k": 1}', 'B'), (3, '{"a": "x", "k": 2}', 'c');
create index on documents using gin (d);
create index on documents (s, (s || ''));
set enable_seqscan = off;
prepare by_path(jsonpath) as select id from documents where d @? $1 order by id;
execute by_path('$ ? (@.k == 1 && @.a like_regex "\\w")');
select id from documents where d @@ '$.k == 1 && $.a like_regex "^[[:alnum:]]"' or d @@ any (array['$.a like_regex "\\d"'::jsonpath]) order by id;
select id from documents where d @? '$ ? (@.k == 1 && @.a like_regex "\\W")' order by id;
select id from documents where (s, s || '') ~>~ ('B', 'B') order by id;
select id from documents where s ilike any ('{b,A,NULL}') order by id;
