-- ICU collations reach the fields of rows, functions in FROM, hypothetical rows and recursive queries.
create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create type tag as (rank int, word text collate "en-x-icu");
create type shelf as (tags tag[], best tag, names varchar(9)[] collate "en-x-icu");
create type blurred as (word text collate loose);
create table words (word text collate "en-x-icu", t tag unique, other text collate loose);
insert into words select w, row(1, w)::tag, w from unnest(array['z', 'Y', 'x', 'Z', 'y', 'X']) w;

select t from words order by t;
select t from words where t > row(1, 'x')::tag order by t desc;
select greatest(t, row(1, 'y')::tag), nullif(t, row(1, 'y')::tag) from words order by word;
select max(array[t]), array_agg(t order by t), array_agg(word order by t desc) from words;
select t, rank() over (order by t) from words order by 2;
select w from words w order by w;
select s from (select word, 1 from words) s order by s;
select r from (select row(0, upper(word) || word) as r from words) s order by r desc;
select row(array[t], null, null)::shelf as s from words order by s;
select row(null, t, null)::shelf as s from words order by s;
select row(null, null, array[word])::shelf as s from words order by s;
select word from words where t <= all (select t from words);
select count(distinct row(other)::blurred), count(*) filter (where row(other)::blurred = row('x')::blurred) from words;
select count(*) from (select row(other)::blurred from words group by 1) s;
select count(*) from (select row(other)::blurred from words union select row('q')::blurred) s;
select x from (select coalesce((t).word) as x from words) s order by x;

select part from words, unnest(array[word]) part order by part;
select part from words, regexp_split_to_table(coalesce(word), ',') part order by part;
select x from words, lateral (select coalesce(word) as x) s order by x;
select x from (select first_value(coalesce(word)) over (partition by word) as x from words) s order by x;
with gone as (update words set other = other returning coalesce(word) as x) select x from gone order by x;
select rank('y') within group (order by word), dense_rank('Z') within group (order by other), cume_dist('X', 1) within group (order by word desc, 1) from words;

with recursive r (w, n) as (select 'a' collate loose, 0 union select upper(w), n from r) select count(*) from r;
with recursive r (w) as (select other from words union select lower(w) from r) select count(*) from r;
with recursive r (w) as (select 'a'::text collate loose union all select upper(w) from r) cycle w set seen using path select w, seen from r;
with recursive r (w, n) as (select word, 0 from words union all select w, n + 1 from r where n < 1) search depth first by w set o select w, n from r order by o;
with recursive r (w) as (select 'k' union all select w from r where false) search breadth first by w set o select row_to_json(o) from r;

-- A volatile target is computed once, also where its sort key is needed.
create sequence letters;
with base as (select 64 as n) select chr((table base) + nextval('letters')::int % 2 * 32 + length(word) + ascii(word) % 8) collate "en-x-icu" from words order by 1 limit (select 5 from base);
select currval('letters');

-- An operator whose operands have no collation gives the default one.
create table firsts as select '["a"]'::jsonb ->> 0 as x, '{"k": 1}'::json #>> '{k}' as y;
select collation for (x), collation for ('[1]'::json ->> 0) from firsts;

-- A field of an anonymous row, and a column of NEW, keep their collation.
select (r).f1 from (select row(word) as r from words) s order by 1;
create rule spare as on update to words where new.word < 'B' do instead nothing;
update words set word = 'b';

-- DISTINCT is ordered by a subquery with a collation.
select distinct (select min(word) from words i where w.word not in (select i.word from words)) from words w order by 1;
select distinct (array(select t from words i where length(w.word) not in (select length(i.word) + 1 from words) order by 1))[2] from words w order by 1;

-- The merged column of a join has one collation wherever it stands, also in the operand of CASE.
create table plain_word (w text);
create table icu_word (w text collate "en-x-icu");
insert into plain_word values ('a'), ('B');
insert into icu_word values ('a'), ('c');
create type counted_word as (n int, w text);
select case row(0, w)::counted_word when row(0, 'a')::counted_word then 1 else 0 end from plain_word full join icu_word using (w) group by w;
select case w when 'a' then 1 else 0 end, w < 'b' from plain_word full join icu_word using (w) group by w;
select case w || '' when 'a' then 1 end from icu_word group by w || '' having case w || '' when 'c' then false else true end;
select distinct case lower(w) when 'a' then 1 end from plain_word full join icu_word using (w) group by rollup (lower(w));
select w, first_value(w) over (order by w), string_agg(w, w order by w) filter (where w > '') from plain_word full join icu_word using (w) group by w;

-- A unique index obeys the nondeterministic collation of a field.
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create type login as (site int, name text collate blind);
create type logins as (main login, others text[] collate blind);
create table account (id int primary key, l login unique, list login[] unique, nest logins, late login unique deferrable initially deferred);
create unique index on account (nest);
create unique index on account (((nest).main));
insert into account values (1, '(1,ann)', '{"(1,ann)"}', '("(1,ann)",{x})', '(1,ann)'), (2, '(2,ANN)', null, null, '(1,)');
insert into account (id, l) values (3, '(1,Ann)');
insert into account (id, list) values (3, '{"(1,Ann)"}');
insert into account (id, nest) values (3, '("(1,ANN)",{X})');
insert into account (id, nest) values (3, '("(1,ANN)",{y})');
insert into account (id, late) values (3, '(1,ANN)');
insert into account (id, late) values (3, '(1,)');
insert into account (id, l) values (3, '(1,ANN)') on conflict (l) do update set l = excluded.l returning id, l;
update account set l = '(2,Ann)' where id = 2;
set enable_seqscan = off;
select id, l from account where l = '(1,ann)'::login;
select id, l from account where l = row(2, 'ann')::login or list = array['(1,aNN)'::login];
select l from account where l > '(1,B)'::login order by l;
select a.id, b.id from account a join account b on a.l = b.late;
reset enable_seqscan;
alter type login add attribute note text;
insert into account (id, l) values (3, '(1,ann,)');
reindex table account;
insert into account (id, l) values (3, '(1,ann,)');
delete from account where id = 1;
insert into account (id, l) values (3, '(1,ann,)');
create table twice (l login);
insert into twice values ('(1,a,)'), ('(1,A,)');
alter table twice add unique (l);
create unique index concurrently on twice (l);
