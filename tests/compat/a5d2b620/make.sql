-- What a5d2b620 stores and 494ce092 did not, as far as PostgreSQL 17 with pgvector has it too. Run once, by that version.
-- For PostgreSQL, the variables `dialect` and `exact` are empty.
\set ON_ERROR_STOP on
create database modern template template0 encoding 'UTF8' locale 'C' :dialect;
create database ascii_case template template0 encoding 'UTF8' locale 'C' :exact;
create database german template template0 locale_provider icu icu_locale 'de';
create database papers; create database watched; create database nearby;
create role keeper; create role helper; create role deputy; create role founder createrole; create role author; create role visitor;

-- The dialect 17
\connect modern
create table documents (id int primary key, body jsonb check (json_exists(body, '$.n')), raw text check (raw is json object with unique keys),
    head int generated always as (json_value(body, '$.n[0]' returning int default -1 on empty)) stored, mask int default 0xff + 1_000 + 0b11 + 0o17);
create index documents_name on documents ((json_value(body, '$.name')));
insert into documents (id, body, raw) select i, json_object('name': 'doc' || i, 'n': json_array(i, i * 2), 'parts': json_array(json_object('tags': json_array('a', 'b')))
    returning jsonb), json_object('k' value i)::text from generate_series(1, 60) i;
insert into documents (id, body) values (0, '{"n": [], "when": "2020-02-29", "count": "12"}');
create view numbers as select id, t.* from documents, json_table(body, '$' columns (name text path '$.name' default 'none' on empty, has_parts bool exists path '$.parts',
    nested path '$.n[*]' columns (place for ordinality, n int path '$'), nested path '$.parts[*]' columns (tags jsonb path '$.tags[*]' with wrapper))) t;
create materialized view summary as select json_objectagg(id: head returning jsonb) heads, json_arrayagg(head order by id desc returning jsonb) list from documents where id < 4;
create table paths (p jsonpath);
insert into paths values ('$.count.integer()'), ('$.when.date().string()'), ('$.count.decimal(4, 1)');
create table lives (span interval primary key, name text collate pg_c_utf8, other text collate unicode, spans interval[] default '{infinity}');
create index on lives (span desc, name);
insert into lives values ('infinity', 'é', 'b'), ('-infinity', 'z', 'A'), ('178000000 years', 'É', 'a'), ('0', 'a', 'B');
create table stock (k int primary key, n int);
insert into stock values (1, 1), (2, 2), (3, 3);
create view stocked as select * from stock;
create function restock(int) returns table (action text, k int) language sql as $$
    merge into stocked s using (values (1), ($1)) v (k) on s.k = v.k when matched then update set n = n + 10 when not matched by target then insert values (v.k, 0)
        when not matched by source and s.k = 2 then delete returning merge_action(), s.k $$;
create function first_number(jsonb) returns int language sql as $$ select json_value($1, '$.n[0]' returning int) + 1_000 $$;
create function cursor_name() returns text language plpgsql as $$ declare c cursor for select 1; begin return coalesce(c::text, 'no name'); end $$;
create table tickets (id int generated always as identity, kind int) partition by list (kind);
create table tickets_1 partition of tickets for values in (1);
insert into tickets_1 (kind) values (1), (1);
create domain present as int; alter domain present add not null;
grant maintain on documents to keeper;
grant all on stock to deputy;
grant keeper to helper with inherit false, set false;
grant keeper to deputy with admin true;
grant keeper to helper with set true, inherit false granted by deputy;
set role founder; create role founded; reset role;

-- The locale C in the dialect 15, and the records of ICU's behavior
\connect ascii_case
create table words (k text primary key, shout text generated always as (upper(k)) stored, check (k !~ '^\w+$' or k !~ 'é'));
create unique index words_lower on words (lower(k));
create index words_search on words using gin (to_tsvector('simple', k));
insert into words values ('École'), ('école'), ('Plain'), ('ßeta');
\connect german
create table words (k text primary key, v text);
create index words_upper on words (upper(v));
insert into words values ('Äpfel', 'straße'), ('Apfel', 'é'), ('Zebra', 'z'), ('birne', 'b');

-- Large objects: empty, at the edges of a page, sparse, cut, overwritten and deleted
\connect papers
create function text_of(n int) returns bytea return (select convert_to(left(string_agg(lpad(i::text, 8), '' order by i), n), 'UTF8') from generate_series(0, n / 8) i);
select lo_create(900000);
select lo_from_bytea(900000 + n, text_of(n)) from unnest('{1,2047,2048,2049,10000,70000,400000}'::int[]) n;
select lo_create(4000000000); select lo_put(4000000000, 5000000000, 'far'); select lo_put(4000000000, 3, 'near');
select lo_put(910000, 2040, decode(repeat('00ff', 20), 'hex'));
begin; select lo_truncate(lo_open(970000, 131072), 3000); select lo_truncate(lo_open(900001, 131072), 5000); commit;
select lo_unlink(lo_from_bytea(800000, text_of(9000)));
alter large object 902048 owner to author;
grant select on large object 902048 to visitor with grant option;
grant update on large object 902049 to public;
comment on large object 902048 is 'one page';
create table attachments (name text primary key, content oid);
insert into attachments values ('drawn', lo_from_bytea(0, text_of(5000)));

-- Event triggers of each event and state
\connect watched
create table seen (n serial, what text);
create function note() returns event_trigger language plpgsql as $$ begin
    if tg_event = 'ddl_command_end' then insert into seen (what) select 'end ' || command_tag || ' ' || object_identity from pg_event_trigger_ddl_commands();
    elsif tg_event = 'sql_drop' then insert into seen (what) select 'drop ' || object_identity from pg_event_trigger_dropped_objects() where original;
    elsif tg_event = 'table_rewrite' then insert into seen (what) values ('rewrite ' || pg_event_trigger_table_rewrite_oid()::regclass);
    else insert into seen (what) values ('start ' || tg_tag); end if; end $$;
create function refuse() returns event_trigger language plpgsql as $$ begin raise insufficient_privilege; end $$;
create event trigger starts on ddl_command_start when tag in ('CREATE TABLE', 'DROP TABLE') execute function note();
create event trigger ends on ddl_command_end when tag in ('CREATE TABLE', 'CREATE VIEW') execute function note();
create event trigger drops on sql_drop execute function note();
create event trigger rewrites on table_rewrite execute function note();
create event trigger disabled on ddl_command_start execute function refuse(); alter event trigger disabled disable;
create event trigger replica on ddl_command_start when tag in ('CREATE SEQUENCE') execute function refuse(); alter event trigger replica enable replica;
create event trigger first_name on ddl_command_start when tag in ('CREATE SCHEMA') execute function refuse(); alter event trigger first_name enable always;
alter event trigger first_name rename to always;
comment on event trigger always is 'no schemas';
create table early (n int);

-- Vectors as values and keys, and indexes of each class. `grown` was indexed while empty, and has lost and changed rows since.
\connect nearby
create extension vector; create extension amcheck;
create function place(id int, dimensions int) returns real[] immutable
    return (select array_agg((('x' || left(md5(id || ' ' || d), 2))::bit(8)::int - 128) / 16.0 order by d) from generate_series(1, dimensions) d);
create table points (id int primary key, v vector(8), h halfvec(8), s sparsevec(8), b bit(64));
insert into points select i, v, v, v, ('x' || left(md5(i::text), 16))::bit(64) from generate_series(1, 500) i, cast(place(i, 8) as vector) v;
insert into points (id) values (0);
create index points_v_l2 on points using hnsw (v vector_l2_ops) with (m = 8, ef_construction = 32);
create index points_v_cosine on points using ivfflat (v vector_cosine_ops) with (lists = 4);
create index points_v_ip on points using hnsw (v vector_ip_ops);
create index points_v_l1 on points using hnsw (v vector_l1_ops);
create index points_h_l2 on points using ivfflat (h halfvec_l2_ops) with (lists = 4);
create index points_h_cosine on points using hnsw (h halfvec_cosine_ops);
create index points_s_l2 on points using hnsw (s sparsevec_l2_ops);
create index points_b_hamming on points using hnsw (b bit_hamming_ops);
create index points_b_jaccard on points using hnsw (b bit_jaccard_ops);
create index points_part on points using hnsw ((subvector(v, 1, 4)::vector(4)) vector_l2_ops) where id % 2 = 0;
create table grown (id int primary key, v vector(8));
create index grown_v on grown using hnsw (v vector_l2_ops);
insert into grown select i, place(i, 8) from generate_series(1, 2000) i;
delete from grown where id % 4 = 0;
update grown set v = place(-id, 8) where id % 10 = 1;
-- The size of a code depends on the dimensions, and long sparse vectors are hashed.
create table wide (id int primary key, medium vector(300), long halfvec(1536), hashed sparsevec(100000));
insert into wide select i, place(i, 300), place(i, 1536), format('{%s:1,%s:-2,99999:%s}/100000', i, i * 1000 + 500, i)::sparsevec from generate_series(1, 20) i;
create index wide_medium on wide using hnsw (medium vector_l2_ops);
create index wide_long on wide using hnsw (long halfvec_cosine_ops);
create index wide_hashed on wide using hnsw (hashed sparsevec_l2_ops);
create table keyed (v vector primary key, h halfvec unique, s sparsevec unique, list vector[]);
insert into keyed values ('[-0,1]', '[-0,1]', '{2:1}/2', '{"[1]","[2,3]"}'), ('[-1.5,3e38]', '[-1.5,65504]', '{1:-1.5}/2', null), ('[0,1,-1]', '[0.1]', '{}/1000000000', '{}');
analyze points, grown, wide;
