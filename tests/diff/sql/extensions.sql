-- Extensions: what their members do.
create extension "uuid-ossp";
create extension pgcrypto;
create extension pg_trgm;
create extension citext;
create extension hstore;
create extension unaccent;

select uuid_nil(), uuid_ns_x500(), uuid_generate_v3(uuid_ns_dns(), 'example.org'), uuid_generate_v5(uuid_ns_url(), 'é');
select substr(uuid_generate_v1()::text, 15, 1), substr(uuid_generate_v4()::text, 15, 1), uuid_generate_v1mc() = uuid_generate_v1mc();

select h, digest('abc', h), hmac('abc', 'key', h), hmac('', '', h) from unnest('{md5,sha1,SHA256,sha512}'::text[]) h;
select digest('abc', 'nope');
select s, crypt('secret', s) from unnest('{ab,$1$saltsalt,$2a$04$abcdefghijklmnopqrstuu,_J9..salt}'::text[]) s;
select m, length(gen_salt(m)), crypt('x', h) = h, crypt('y', h) = h from unnest('{des,md5,xdes,bf}'::text[]) m, crypt('x', gen_salt(m)) h;
select gen_salt('bf', 3);
select crypt('x', '');
select length(gen_random_bytes(20)), pg_typeof(gen_random_uuid()), pg_typeof(public.gen_random_uuid());
select gen_random_bytes(0);
select c, encrypt('sixteen bytes...', 'key', c), decrypt_iv(encrypt_iv('sixteen bytes...', 'a key of twenty bytes', 'iv', c), 'a key of twenty bytes', 'iv', c)
from unnest('{aes,aes-ecb,aes-cbc/pad:none,3des}'::text[]) c;
select decrypt('not a block', 'key', 'aes');

select show_trgm('Two, wörds'), show_trgm(''), show_limit();
select a, b, similarity(a, b), word_similarity(a, b), strict_word_similarity(a, b), a % b, a <% b, a %>> b, a <-> b, a <<-> b, a <->>> b
from unnest('{word,"two words",row,"",Küste}'::text[]) a, unnest('{"two words",sword,"word of the world, in words","die küsten",-}'::text[]) b;
select set_limit(0.1);
select 'word' % 'world of words', current_setting('pg_trgm.similarity_threshold');

create table account (mail citext primary key, nick citext unique);
insert into account values ('Ann@Example.org', 'ÄNN'), ('bob@example.org', 'Bob'), ('CY@example.org', null);
insert into account values ('ANN@example.ORG', 'x');
insert into account values ('d@example.org', 'änn');
select * from account where mail = 'ann@example.org' or nick like 'B_B' order by mail;
select nick from account where nick = 'BOB';
select mail from account where mail = 'ann@example.org'::text;
select mail from account where mail in ('cy@EXAMPLE.org', 'x') and mail ~ '^cy';
select min(mail), max(mail), count(distinct x) from account, unnest('{a,A,b}'::citext[]) x;
select replace(x, 'B.', '-'), strpos(x, 'C'), split_part(x, 'b', 2), translate(x, 'A', 'z'), regexp_replace(x, 'B', '_', 'g'), regexp_match(x, 'A(.)', 'c'),
       regexp_split_to_array(x, 'B'), lower(x), x || 'y' from (select 'ab.cAB.'::citext x) s;
select regexp_matches('aAb'::citext, 'a', 'g');

select ' b=>1, "a a" => NULL,ccc=>"NULL", b=>2, \"=>"x\\y"'::hstore, ''::hstore;
create table item (id int primary key, h hstore);
insert into item values (1, 'a=>1, b=>NULL, cc=>t'), (2, hstore('a', '2')), (3, hstore('{x,y}', '{1,NULL}')), (4, '');
select id, h -> 'a', h -> '{cc,a,z}'::text[], h ? 'b', h ?| '{x,b}', h ?& '{a,b}', h @> 'a=>1', h <@ 'a=>2,z=>1', defined(h, 'b'), h = 'a=>2' from item;
select id, h || 'a=>9', h - 'a'::text, h - '{a,b}'::text[], h - 'a=>1'::hstore, slice(h, '{a,x}'), akeys(h), avals(h), %% h, %# h from item;
select id, h::json::text, h::jsonb, hstore_to_json_loose(h)::text, to_json(h)::text from item;
select id, e.* from item, each(h) e;
select skeys(h), svals(h) from item;
select hstore(row(1, 'x', null::int)), hstore(i), i #= 'id=>7', populate_record(null::item, 'id=>5') from item i where id = 2;
select hstore('{a,b,c}'::text[]);
update item set h['k'] = 'v' where id = 4 returning h, h['k'];

select unaccent('Hôtel Æsir Straße Łódź ½ plain'), unaccent('unaccent', 'é'), ts_lexize('unaccent', 'e'), ts_lexize('unaccent', 'É');

select d from (select pg_describe_object(classid, objid, 0) d from pg_depend where deptype = 'e') s
where d ~ 'unaccent\(text|(dictionary|template) unaccent|type hstore$|to jsonb|->\(hstore,text\)|(class|family) gin_trgm';

-- Text search objects.
create text search dictionary keep (template = simple, stopwords = english, accept = false);
create text search dictionary stems (template = snowball, language = french);
create text search dictionary x (template = snowball);
create text search configuration fr (copy = french);
alter text search configuration fr alter mapping for word, asciiword with unaccent, keep, french_stem;
alter text search configuration fr alter mapping replace french_stem with stems;
alter text search configuration fr drop mapping for uint;
alter text search configuration fr drop mapping for uint;
alter text search configuration fr add mapping for word with simple;
select to_tsvector('fr', 'the Hôtels 12 de la mer'), ts_headline('fr', 'Hôtel de la mer', to_tsquery('fr', 'hotels'));
select * from ts_debug('fr', 'the Hôtels');
alter text search dictionary keep (stopwords);
select dictname, dictinitoption from pg_ts_dict where dictnamespace = 'public'::regnamespace;
create table page (body text, words tsvector generated always as (to_tsvector('fr', body)) stored);
alter text search configuration fr rename to francais;
insert into page values ('the Hôtels') returning words;
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'page'::regclass;
drop text search dictionary stems;
drop text search configuration francais;
drop extension unaccent;
drop extension unaccent cascade;
select * from page;

-- Extensions as objects.
create extension hstore;
create extension if not exists plpgsql with schema pg_catalog;
create extension nosuch;
create extension btree_gin version '0.1';
select extname, extversion, extnamespace::regnamespace, extrelocatable from pg_extension;
select name, installed_version from pg_available_extensions where name in ('citext', 'unaccent');
create schema ext;
create table keyed (id uuid default uuid_generate_v5(uuid_nil(), 'x'), c citext check (c <> 'no'));
alter extension "uuid-ossp" set schema ext;
alter extension citext set schema ext;
alter extension citext update;
select uuid_nil();
insert into keyed (c) values ('Yes') returning id, c = 'yes', c operator(ext.=) 'yes', ext.uuid_nil(), pg_typeof(c)::text;
insert into keyed (c) values ('NO');
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'keyed'::regclass;
drop extension "uuid-ossp";
drop schema ext cascade;
insert into keyed default values returning *;
select 'a'::citext;
begin;
create extension citext;
select 'a'::citext = 'A';
rollback;
select 'a'::citext;
create role extension_user;
set role extension_user;
create extension citext;
drop extension hstore;
reset role;
drop role extension_user;
create extension pg_stat_statements;
select count(*) from pg_attribute where attrelid = 'pg_stat_statements'::regclass;
drop extension pg_stat_statements;
select to_regclass('pg_stat_statements');
