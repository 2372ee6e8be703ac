-- One of every place where an object holds the id of another: in descriptors, in stored SQL and in values.
create schema ids;
create extension hstore schema ids;
create extension pg_trgm schema ids;
create extension pg_stat_statements schema ids;
create type ids.mood as enum ('sad', 'fine', 'glad');
alter type ids.mood add value 'calm' before 'glad';
create collation ids.german (provider = icu, locale = 'de');
create domain ids.cheer as ids.mood default 'fine' check (value <> 'sad');
create domain ids.relation as regclass;
create domain ids.word as text collate ids.german;
create type ids.moods as range (subtype = ids.mood);
create table ids.target (id serial primary key, mood ids.mood);
create type ids.pair as (gone int, count int, mood ids.mood, relation regclass, moods ids.mood[]);
alter type ids.pair drop attribute gone;
create table ids.typed of ids.pair;
create text search dictionary ids.stems (template = snowball, language = german);
create text search configuration ids.de (copy = german);
alter text search configuration ids.de alter mapping for asciiword with ids.stems;
create table ids.holder (
    key ids.pair primary key,
    mood ids.mood default 'glad' check (mood = any ('{calm,glad,fine}'::ids.mood[])),
    moods ids.mood[] default '{sad,NULL}' unique,
    cheer ids.cheer,
    span ids.moods default '[sad,calm)',
    spans ids.moods_multirange default '{[sad,fine),[glad,)}',
    pairs ids.pair[] default '{"(16400,calm,ids.target,\"{sad,glad}\")"}',
    whole ids.target default '(7,calm)',
    relation ids.relation default 'ids.target',
    relations regclass[] default '{ids.target,pg_class}',
    type regtype default 'ids.mood[]',
    schemas regnamespace[] default '{ids,public}',
    config regconfig default 'ids.de',
    dictionary regdictionary default 'ids.stems',
    "collation" regcollation default 'ids.german',
    word ids.word default 'Äpfel',
    tags ids.hstore default 'a=>1',
    lookalike text default '"........object.16400" ''16400''::regclass'
);
create index on ids.holder (relation, word);
create index on ids.holder (((key).mood)) where mood <> 'calm';
create index on ids.holder using gin (moods);
create index on ids.holder using gin (to_tsvector('ids.de', word));
create index on ids.holder using gin (lookalike ids.gin_trgm_ops);
insert into ids.holder (key) values ('(1,sad,ids.target,{})');
insert into ids.holder (key, moods, span, relations) values ('(2,glad,ids.holder,"{{sad},{calm}}")', '[3:3]={calm}', 'empty', '{}');
alter table ids.holder add later ids.mood[] default '{glad}', add later_relation regclass default 'ids.holder';
-- Its values hold no ids, so its keys are copied as they are.
create table ids.simple (mood ids.mood primary key, word text collate ids.german unique, target int references ids.target);
insert into ids.target (mood) values ('sad'), ('glad');
insert into ids.simple values ('calm', 'ärger', 1), ('sad', 'Zorn', 2);
alter table ids.simple add later ids.mood default 'fine';
alter table ids.simple replica identity using index simple_pkey, cluster on simple_word_key;
create table ids.booking (during int4range, exclude using gist (during with &&));
insert into ids.booking values ('[1,5)');
create statistics ids.together on mood, (target + 1) from ids.simple;
create view ids.glad as select (h.key).count, s, 'ids.target'::regclass as relation from ids.holder h, ids.simple s where h.mood = 'glad';
create materialized view ids.kept as select key, relation from ids.holder;
create unique index on ids.kept (key);
create table ids.log (mood ids.mood);
create rule logged as on insert to ids.target do also insert into ids.log values (coalesce(new.mood, 'calm'));
alter table ids.simple enable row level security;
create policy known on ids.simple to pg_monitor using (mood <> 'sad' and target in (select id from ids.target));
alter default privileges in schema ids grant select on tables to pg_monitor;
grant select (word) on ids.simple to pg_monitor;
revoke usage on type ids.mood from public;
comment on type ids.mood is 'how it is';
analyze ids.holder, ids.simple;
create trigger unchanged before update of mood on ids.simple for each row when (new.mood <> 'sad' and new.word <> 'ids.target'::regclass::text)
    execute function suppress_redundant_updates_trigger();
comment on trigger unchanged on ids.simple is 'saves writes';
