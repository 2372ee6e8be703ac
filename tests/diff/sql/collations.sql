-- Collations of ICU.
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create collation natural_order (provider = icu, locale = 'en-u-kn');
create collation plain from "C";
create collation ci from "C";
create collation x (provider = icu);
create collation x (locale = 'C', deterministic = false);
select collname, collprovider, collisdeterministic, collcollate, colliculocale, collversion = pg_collation_actual_version(oid)
from pg_collation where collnamespace = 'public'::regnamespace;
select 'ci'::regcollation, '"de-x-icu"'::regcollation;
select 'a' collate nosuch;

create table word (id int primary key, de text collate "de-x-icu" check (de < 'Zz'), sv varchar(9) collate "sv-x-icu", any_case text collate ci, pad char(4) collate "en-x-icu");
insert into word select n, w, w, w, w from unnest('{a,B,ä,A,z,b,Äb,a10,a2,NULL}'::text[]) with ordinality u (w, n);
insert into word (id, de) values (20, 'Zzz');
select de from word order by de;
select sv from word order by 1 desc nulls last limit 4;
select pad from word where pad >= 'A' order by pad;
select de from word order by de collate "C";
select de from word order by de collate natural_order;
select id from word where de between 'a' and 'b' and (sv, id) < ('z', 0);
select de < sv from word;
select min(de), max(de), max(sv), max(sv collate plain), string_agg(sv, ',' order by sv), array_agg(distinct de order by de) from word;
select greatest(de, 'b'), least(sv, 'b'), rank() over (order by de), max(sv) over (order by id) from word;
select distinct left(de, 1) from word order by 1;
select distinct on (de) de, id from word order by de desc, id;
select de from word union select de || '!' from word order by 1 limit 5;
select de, count(*) from word group by de having de > 'b' order by de;
select id from word where de > all (select de from word where id < 3) and sv < any (array['c']);
select upper('straße' collate "de-x-icu"), lower('I' collate "tr-x-icu"), initcap('ijs vrij' collate "nl-x-icu");
create view late as select de from word where de > 'b' collate natural_order order by de;
select * from late;
select pg_get_viewdef('late');
select hashtext('A' collate ci), hashtext('a' collate ci), hashtextextended('Ab' collate ci, 7), hashbpchar('a '::bpchar collate ci), hashtext('A');
drop collation natural_order;

select id from word where any_case = 'a' or any_case in ('b', 'ÄB');
select id, any_case is distinct from 'A', nullif(any_case, 'b'), case any_case when 'A' then 1 end from word;
select a.id, b.id from word a join word b using (any_case);
select id from word where any_case in (select upper(any_case) from word where id = 1);
select lower(any_case), count(*), count(distinct any_case) from word group by any_case order by any_case;
select count(*) from (select distinct any_case from word) s;
select count(*) over (partition by any_case), id from word;
select id from word where any_case like 'a%';
create unique index on word (any_case);

create table member (id int primary key, mail text collate ci unique, name text);
create index by_name on member (name collate natural_order);
insert into member values (1, 'Ann@x', 'n10'), (2, 'bob@x', 'n9');
insert into member values (3, 'ANN@X', '');
insert into member values (3, 'BOB@X', 'n09') on conflict (mail) do update set name = excluded.name;
update member set mail = 'ann@x' where mail = 'ANN@x';
set enable_seqscan = off;
select * from member where mail = 'Bob@X';
select mail from member where mail > 'ANN@X';
select name from member where name > 'n9' collate natural_order order by name collate natural_order;
select pg_get_indexdef('by_name'::regclass);
alter table member alter mail type text collate "C";
insert into member values (3, 'ANN@X', '');
select id from member where mail = 'ann@x';
alter table member alter mail type text collate ci;
alter collation natural_order rename to numbers;
select pg_get_indexdef('by_name'::regclass), * from late;
alter collation numbers refresh version;
drop collation numbers cascade;
select count(*) from pg_class where relname in ('late', 'by_name');

select count(*) from (select any_case from word union select 'ZZ' union select distinct 'zz') s;
select lower(x) from (select any_case x from word intersect select 'äB' except select 'q') s where x > 'b' collate "C";
select id from word where any_case in (select 'B' collate ci union select 'b' order by 1);
select id from word where array[any_case] = array['A'] or array[de] > array['y'];
select array[sv] from word order by 1;
select 'bıt' ilike 'BIT' collate "tr-x-icu", collation for (de || 'x'), collation for ('x'::text), collation for ('x') from word where id = 1;
select column_name, collation_schema, collation_name from information_schema.columns where table_name = 'word';
create table late_key (id int primary key, x text collate ci);
insert into late_key values (1, 'a');
create unique index concurrently on late_key (x);
insert into late_key values (2, 'A');
create domain loose as text collate ci check (value <> 'no');
select 'NO'::loose;
create view of_collation as select text 'x' collate ci as x;
create type with_collation as (x text collate ci);
create index on late_key ((id::text) collate ci);
drop collation ci;
drop collation ci cascade;
select * from late_key;

-- A collation reaches the columns of a subquery through each kind of expression.
create table carrier (t text collate "de-x-icu", a text[] collate "de-x-icu", v varchar collate "de-x-icu");
insert into carrier values ('x', '{x}', 'x');
select collation for (c1), collation for (c2), collation for (c3), collation for (c4), collation for (c5), collation for (c6), collation for (c7),
       collation for (c8), collation for (c9), collation for (c10), collation for (c11), collation for (c12), collation for (c13)
from (select (select t from carrier), case when t = '' then 'a' else t end, coalesce(null, t), a[1], array[t], v::varchar(3), nullif(t, ''), max(t) over (),
             unnest(a), array(select t from carrier), t::char(2), concat('a', t), greatest('a', t) from carrier) s (c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13);
select collation for (u) from carrier, unnest(a) u;

-- Searches in arrays.
create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table tagged (a text[] collate any_case, v varchar[] collate any_case);
insert into tagged values ('{x,Ab,null,aB}', '{x,Ab}'), (null, null), ('{}', '{}');
select array_position(a, 'ab'), array_position(a, 'ab', 3), array_position(a, null), array_positions(a, 'AB'), array_position(v, 'X') from tagged;
select array_remove(a, 'ab'), array_remove(a, null), array_replace(a, 'ab', 'Q'), array_replace(a, 'X', null), array_remove(v, 'X') || v from tagged;
select a @> '{AB}', '{X}' <@ a, a && '{X,y}', v @> '{AB}', 'AB' = any (a), array_remove(a, 'X') @> '{AB}' from tagged;
select array_position('{a,B}'::text[], 'b' collate any_case), array_position(array_remove('{a,B}'::text[], 'A' collate any_case), 'b');
select width_bucket('b'::text, '{A,C}'::text[] collate "und-x-icu"), width_bucket(5, 0, 10, 2);
-- A literal under COLLATE has no type yet.
create table padded (a char(4), r text[], n int);
insert into padded values ('a', '{a}' collate "C", '7' collate "C");
select a = 'a ' collate "C", r = '{a}' collate "C", n = '7' collate "C", a in ('a ' collate "C", 'b') from padded;
select 'a' collate "C", ('a' collate "POSIX") collate "C" < 'B', null collate "C", concat('a' collate "C", 1), row('a' collate "C");
select pg_collation_for('a' collate "C"), concat('a' collate "en-x-icu") < 'B', ('12' collate "C")::int, ('abc' collate "C")::varchar(2);
select coalesce('a' collate "C", 'b'), array['a' collate "C"], case when true then 'a' collate "C" end < 'B', greatest('a' collate "C", 'B');
select x < 'B' from (select 'a' collate "C" union select 'b') s (x) order by x;
select x < 'B', pg_collation_for(x) from (values ('a' collate "en-x-icu")) s (x);
select x < 'B', pg_collation_for(x) from (select 'a' collate "en-x-icu" group by 1 order by 1) s (x);
select format('%s', 'a' collate "C"), json_build_object('a' collate "C", 'b' collate "C"), upper('a' collate "C"), 'a' collate "C" is null;
select 'a' collate "C" < 'b' collate "POSIX";
select row('a' collate "en-x-icu") < row('B'), ('a' collate "en-x-icu", 1) < ('B', 1), 'a' collate "en-x-icu" between 'a' and 'B';
select min('a' collate "en-x-icu") < 'B', nullif('a' collate "en-x-icu", 'b') < 'B', 'a' collate "en-x-icu" < any (select 'B');
select to_json('a' collate "C");
create view collated as select 'a' collate "en-x-icu" < 'B' as less, 'a' collate "C" as letter, concat('a' collate "C") as joined;
select * from collated;
prepare collated_param as select $1 collate "en-x-icu" < 'B', $2 collate "C" from padded where a = $3 collate "C";
execute collated_param ('a', 'b', 'a ');

-- A key of GROUP BY that has a COLLATE, below a function or a comparison.
create collation blind_key (provider = icu, locale = '@colStrength=secondary', deterministic = false);
create table grouped_blindly (c text collate "C", v varchar(9));
insert into grouped_blindly values ('a', 'x'), ('A', 'X'), ('b', 'y');
select upper(c collate blind_key), count(c) from grouped_blindly group by c collate blind_key order by 1;
select count(*) from grouped_blindly group by c collate blind_key having c collate blind_key = 'A';
select lower(v::text collate blind_key), count(*) from grouped_blindly group by v::text collate blind_key order by 1;
select c, upper(c collate blind_key) from grouped_blindly group by c collate blind_key, c order by c;

-- A set operation below IN returns text, whatever conditions and orders reach it.
create table member (id int primary key, mail text collate ci);
create table author (mail text collate ci);
create table reader (mail text);
insert into member values (1, 'bo@x'), (2, 'CY@x'), (3, 'di@x');
insert into author values ('BO@x'), ('di@x');
insert into reader values ('cy@x'), ('Cy@x'), ('bo@x');
select id from member where mail = 'bo@X' and mail in (select mail from author union all select mail from author);
select id from member where mail = 'cy@X' and mail in (select mail from reader union select mail from reader);
select id from member where mail in (select mail from reader union select 'DI@x');
select id from member where mail = 'DI@x' and mail in (select mail from author except select 'bo@x');
select id from member m where mail in (with w as (table author) select mail from w where m.id = 1 intersect table w order by 1 limit 1);
select id from member where mail > any (select mail from reader union all select 'zz' order by 1 desc limit 2);
select lower(mail) from (with w as (table author) table w union select mail from member order by 1 limit 2) s where mail = 'CY@X';
update member set id = 4 where mail = 'BO@X' and mail in (select mail from author union all select mail from author) returning id;
