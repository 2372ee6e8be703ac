-- encoding: SQL_ASCII
-- A database in which each byte is a character. This file is UTF-8, so é is two characters.
create extension citext;
create extension pg_trgm;
create extension pgcrypto;
create extension hstore;
create extension fuzzystrmatch;
create extension "uuid-ossp";
select getdatabaseencoding(), pg_client_encoding(), current_setting('server_encoding'), current_setting('lc_ctype');
select encoding, datcollate, datctype from pg_database where datname = current_database();
select character_set_name, character_repertoire, form_of_use from information_schema.character_sets;

-- Any byte but zero is stored and returned.
create table b (n int primary key, s text unique);
insert into b select n, chr(n) from generate_series(1, 255) n;
select n, s, ascii(s), length(s), octet_length(s), bit_length(s), upper(s), lower(s), initcap(s || 'a'), md5(s), quote_ident(s) from b order by s;
select chr(256);
select E'\000';
select convert_from('\x00', 'sql_ascii');
create table f (id int primary key, s text, v varchar(8), c char(8));
insert into f select i, s, s, s from unnest(array['résumé', 'RÉSUMÉ', E'r\xe9sum\xe9', E'R\311SUM\311', E'\xff\xfe', E'\xc3', 'z', '', E'\x7f', '€',
    E'\xef\x9e\x80']) with ordinality u (s, i);
select *, length(s), octet_length(v), octet_length(c), octet_length(s::bytea), md5(s::bytea) from f order by s;
select substr(s, 2, 1), left(s, 2), right(s, 1), reverse(s), lpad(s, 9, 'é'), strpos(s, 's'), translate(s, 'é', 'ab'), btrim(s, 'é'),
    format('%9s', s), string_to_array(s, null), s::varchar(2), s::"char", s::name, quote_literal(s) from f order by id;
insert into f (id, v) values (20, 'ééééé');
select min(s), max(s), string_agg(s, E'\x80' order by s desc) from f;
select 1 as "é", 2 as É, '\xc3'::bytea, 'é\351'::bytea, pg_column_size('é'::text);

-- Escapes.
select E'\xe9', E'\351', E'\\xe9', E'\\\xe9', E'\xe', E'\751', E'\é', E'\u0041', U&'\0041', U&'\00e9' uescape '!', '\xe9', $$\xe9$$;
select E'\xe9' -- it's continued
    '\xe9';
select E'\u00e9';
select E'\U000000e9';
select U&'\00e9';
select U&'!+0000e9' uescape '!';
select unistr('\0041é');
select unistr('\00e9');
prepare p(text) as select $1 || E'\xe9';
execute p(E'\xff');
create function in_sql() returns text language sql as $$ select E'\xe9' $$;
create function in_pl() returns text language plpgsql as $$
declare t text := E'\xfe';
begin execute 'select $1 || E''\xff''' into t using t; return t || E'\xc3\xa9'; end $$;
create view escaped as select E'\xe9' as e;
select in_sql(), in_pl(), length(in_pl()), e, pg_get_viewdef('escaped') from escaped;
set standard_conforming_strings = off;
select '\xe9', length('\303\251');
reset standard_conforming_strings;

-- Case and classes are those of ASCII.
select id, s like 'r__sum__', s like 'r_sum_', s ilike 'résumé', s ilike E'r\xe9sum\xe9', s ~* E'\xe9', s::citext = E'R\xe9SUM\xe9' from f order by id;
select n from b where s ~ '[[:alpha:][:space:][:punct:]]' or s ~ '\w' or s ~ '[[:print:]]' order by n;
select n from b where s ~ '[\x80-\x85]' or s ~ '\xe9' or s ~ '\377' or s ~ '\u00c0' or s ~ '[\u0100-\uffff]' order by n;
select regexp_replace(s, '[^\x01-\x7f]', '?', 'g'), regexp_instr(s, 's'), regexp_split_to_array(s, '\W'), s similar to '_' from f order by id;
select show_trgm(s), similarity(s, 'résumé'), levenshtein(s, 'resume'), soundex(s), to_tsvector('english', s || ' cats') from f order by id;
select ts_headline('english', 'the résumé of cats', 'cat'), 'é:1 a:2'::tsvector, plainto_tsquery('english', 'résumé');
select 'a' collate "en-x-icu";
create collation german (provider = icu, locale = 'de');
select normalize('a');
select 'a' is normalized;

-- Functions that expose bytes.
select convert_to(s, 'sql_ascii'), convert_to(s, 'latin1'), textsend(s), decode(s, 'escape'), encode(s::bytea, 'escape'), digest(s, 'sha1'),
    hmac(s, s, 'md5'), digest(s::bytea, 'md5'), crypt(s, '$1$salt'), uuid_generate_v5(uuid_nil(), s), hashtext(s), hashbpchar(c),
    array_send(array[s]), hstore_send(hstore(s, s)), jsonb_send(to_jsonb(s)) from f order by id;
select convert_from('\xe9', 'latin1'), convert_from('\xe9', 'sql_ascii'), convert_from('\xc3a9', 'utf8'), convert_to('é', 'utf8');
select convert('\xe9', 'latin1', 'utf8'), convert('\xe9', 'sql_ascii', 'latin1');
select length('\xc3a9'::bytea, 'utf8'), length('\xc3a9'::bytea, 'sql_ascii');
select convert_from('\xe9', 'utf8');
select convert_to(E'\xe9', 'utf8');

-- JSON.
select to_json(s), to_jsonb(s), jsonb_build_object(s, s) ->> s, row(s), array[s],
    to_jsonb(s) @? '$ ? (@ like_regex "^r\\xe9")' from f where id <> 9 order by id;
select '"\u00e9"'::json, '"\u0041"'::jsonb;
select '"\u00e9"'::jsonb;
select '{"a": "\u00e9"}'::json ->> 'a';
select '$."\u00e9"'::jsonpath;
select json_strip_nulls('{"a": "\u00e9"}');
select json_object_keys('{"\u00e9": 1}');
select json_array_elements_text('["\u00e9"]');
select * from json_to_record('{"a": "\u00e9"}') as r (a text);
select to_jsonb('"\u00e9"'::json);
select jsonb_build_array('"\u00e9"'::json);

-- Indexes, generated columns and partitions.
create index on f (md5(s));
create index concurrently on f (octet_length(s), upper(s));
create index on f using gin (s gin_trgm_ops);
alter table f add size int generated always as (octet_length(s)) stored, add check (octet_length(s) <= 8);
set enable_seqscan = off;
select id, size from f where md5(s) = md5('résumé');
select id from f where octet_length(s) = 6 order by id;
select id from f where s ~ 'r\xe9sum' or s like E'%SUM\311' order by id;
select n from b where s like E'\xff%' or s between E'\x7e' and E'\x81' order by s;
reset enable_seqscan;
create table h (s text primary key) partition by hash (s);
create table h0 partition of h for values with (modulus 2, remainder 0);
create table h1 partition of h for values with (modulus 2, remainder 1);
insert into h select s from b;
select s, tableoid::regclass, satisfies_hash_partition('h'::regclass, 2, 0, s) from h order by s;
select count(*) from b where exists (select from h where h.s = b.s offset 0);
select * from h where s in (E'\xe9', E'\xea', E'\xeb', E'\xec');
alter table b add foreign key (s) references h;

-- A client's encoding only validates.
copy (select * from f order by id) to stdout;
copy (select * from f order by id) to stdout (format csv, encoding 'latin1');
set client_encoding = latin1;
select 'é', length('é'), E'\xff';
set client_encoding = utf8;
select 'é', length('é'), length(E'\xff');
select E'\xff';
reset client_encoding;
select pg_client_encoding(), E'\xff';
