create extension citext;
create type word as (s text collate "en-x-icu");
create table t (id int primary key, ip inet, mail citext, x float8, s text, w word, doc jsonb);
insert into t select i, '10.0.0.0'::inet + i, 'u' || i || case when i > 2 then '@d' else '' end, 2 ^ (-24)::float8 * i, 'ab' || i,
    row(chr(65 + i % 2 * 32 + i))::word, '{"a": 1}' from generate_series(1, 9) i;
create unique index changed_inet on t ((ip::citext));
create unique index changed_float on t ((x::text));
create index changed_part on t (split_part(mail, '@'::citext, 2));
create index changed_group on t (substring(s from '(?:(a)|b)+'));
create index changed_oid on t (((-id)::oid));
create index changed_row on t (id) where w < row('D')::word;
create index changed_reference on t (id) where s ~ '(a)\1';
create index kept_lower on t (lower(s));
create index kept_number on t ((id::text), (x * 2));
create index kept_digits on t (regexp_replace(s, '\D', '', 'g'));
create index kept_match on t (x) where s ~ '^(a|b)+' and doc @? '$.a';
create table paths (doc jsonb);
create index changed_variable on paths ((doc @? '$ ? (@ == $x)'));
-- In later releases the key of the first row is that of the second.
create table hosts (id int primary key, ip inet, name citext);
create unique index changed_either on hosts (coalesce(name, ip::citext));
insert into hosts values (1, '10.0.0.1', null), (2, null, '10.0.0.1/32');
