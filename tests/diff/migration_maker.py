"""For tests/diff/migrations: random source databases. `@` in a text stands for a suffix that makes the names of roles unique."""
import dataclasses
import re

# The encoding, the locale, and a word that the encoding has.
LOCALES = [("UTF8", "C.UTF-8", "Grüße 世界")] * 4 + [
    ("UTF8", "C", "Grüße"), ("LATIN1", "C", "Grüße"), ("WIN1252", "C", "5 € – ü"), ("SQL_ASCII", "C", "Grüße"), ("EUC_JP", "C", "世界"),
    ("WIN1251", "C", "привет"), ("UTF8", "en_US.UTF-8", "Grüße"), ("LATIN1", "de_DE.ISO-8859-1", "Grüße"), ("UTF8", "icu", "Grüße"),
    ("UTF8", "builtin", "Grüße")]
# The first version that has the provider, and its options.
PROVIDERS = {"icu": (15, "icu_locale 'sv-SE' locale 'C'"), "builtin": (17, "builtin_locale 'C' locale 'C.UTF-8'")}
SETTINGS = {
    "timezone": ["'Europe/Berlin'", "'America/Sao_Paulo'", "'Asia/Kathmandu'"], "datestyle": ["'ISO, DMY'", "'German'", "'SQL, DMY'", "'Postgres, YMD'"],
    "intervalstyle": ["iso_8601", "sql_standard", "postgres_verbose"], "search_path": ["app, public", "public, app", '"$user", "odd ""one", app, public'],
    "default_text_search_config": ["'pg_catalog.german'", "'pg_catalog.simple'"], "extra_float_digits": ["0", "-3", "3"], "bytea_output": ["escape"],
    "default_transaction_isolation": ["'repeatable read'", "serializable"], "xmlbinary": ["hex"], "statement_timeout": ["'45s'"],
    "idle_in_transaction_session_timeout": ["'20s'"], "standard_conforming_strings": ["off"], "lock_timeout": ["'30s'"], "app.mode": ["'strict'"],
    "plpgsql.variable_conflict": ["use_column"]}
# A type, and its value for the integer g. WORD is a word of the encoding.
TYPES = [
    ("int", "g * 7"), ("bigint", "g * 10000000000"), ("numeric(12, 3)", "g / 7.0"), ("float8", "g / 3.0::float8"), ("real", "g / 9.0"),
    ("boolean", "g % 2 = 0"), ("text", "WORD || g"), ("varchar(40)", "g || WORD"), ("char(6)", "g::text"), ("bytea", "decode(md5(g::text), 'hex')"),
    ("date", "make_date(2020, 1, 2) + g * 20"), ("timestamp", "make_timestamp(2021, 3, 4, 5, 6, 7.5) + make_interval(days => g)"),
    ("timestamptz", "to_timestamp(1600000000 + g * 1000000.0)"), ("interval", "make_interval(months => -g, days => g, secs => -g)"),
    ("time", "make_time(g % 24, 1, 2)"), ("uuid", "md5(g::text)::uuid"), ("jsonb", "jsonb_build_object('n', g, 'w', WORD)"),
    ("int[]", "array[g, null]"), ("text[]", "array[WORD, 'NULL', '']"), ("inet", "'10.0.0.1'::inet + g"), ("int4range", "int4range(g, g + 5)"),
    ("tsvector", "to_tsvector('simple', 'word ' || g)"), ("xml", "xmlparse(content 'text <a>' || g || '</a>')"), ("bit(4)", "g::bit(4)"),
    ("money", "(g * 1234.5)::money"), ("app.mood", "(enum_range(null::app.mood))[g % 2 + 1]"), ("app.positive", "g + 1"),
    ("app.pair", "row(g, WORD)::app.pair"), ("app.mood[]", "enum_range(null::app.mood)"), ("regclass", "'app.numbers'::regclass")]
BASE = """create schema app; create schema "odd ""one"; create type app.mood as enum ('sad', 'happy'); create type app.pair as (n int, word text);
    create domain app.positive as int check (value > 0) default 1; create sequence app.numbers increment 3;
    create function app.zeta(int) returns int immutable language sql as 'select $1 * 2';
    create function app.mode() returns text stable language sql as $$ select coalesce(current_setting('app.mode', true), '') $$;
    create table app.plain (id int primary key, v text); insert into app.plain values (1, 'a');
    create function app.ambiguous(id int) returns int language plpgsql as 'begin return (select min(id) from app.plain); end';
    create materialized view app.shown as select to_timestamp(id)::text as at, make_interval(1, id)::text as span, app.mode() from app.plain where id = 1;
    create materialized view app.share as select 100 / count(*) from app.plain;"""
# The name, its first version, its definitions, and a query.
FEATURES = [
    ("partitions", 13, """create table app.event (id int, day date, primary key (id, day)) partition by range (day);
        create table app.early partition of app.event for values from (minvalue) to ('2021-01-01');
        create table public.late partition of app.event default partition by hash (id);
        create table app.late0 partition of public.late for values with (modulus 2, remainder 0);
        create table app.late1 partition of public.late for values with (modulus 2, remainder 1); create index on app.event (day);
        insert into app.event select g, make_date(2020, 6, 1) + g * 30 from generate_series(1, 20) g""",
     "select tableoid::regclass, * from app.event order by id"),
    ("generated", 13, """create table app.article (id int generated always as identity primary key, n int, twice int generated always as (app.zeta(n))
        stored); insert into app.article (n) values (1), (2)""", "begin; insert into app.article (n) values (5) returning twice; rollback"),
    ("virtual", 18, "create table app.v (id int primary key, n int generated always as (id + 1)); insert into app.v values (1)", "table app.v"),
    ("trigger", 13, """create table app.audit (id serial primary key, n int); create table app.watched (n int primary key);
        create function app.note() returns trigger language plpgsql as 'begin insert into app.audit (n) values (new.n); return new; end';
        create trigger note after insert on app.watched for each row execute function app.note(); insert into app.watched values (1), (2)""",
     "select n from app.audit order by id"),
    ("views", 13, """create view app.names as select upper(v) as name from app.plain; create materialized view app.total as select count(*) from app.names
        where name = 'A'""", "table app.total"),
    ("not valid", 13, """create table app.old (id int primary key, n int); insert into app.old values (1, -1), (2, 2);
        alter table app.old add constraint positive check (n > 0) not valid""", "insert into app.old values (3, -3)"),
    ("inheritance", 13, """create table app.base (id int primary key); create table app.child (extra text, primary key (id)) inherits (app.base);
        insert into app.base values (1); insert into app.child values (2, 'x')""", "select * from app.base order by id"),
    ("keyless", 13, "create table app.log (n int); alter table app.log replica identity full; insert into app.log values (1), (1)", "table app.log"),
    ("policy", 13, """create table app.secret (id int primary key); insert into app.secret values (1), (2); alter table app.secret enable row level security;
        create policy one on app.secret to reader@ using (id = 1)""", "set role reader@; table app.secret"),
    ("privileges", 13, """grant all on app.plain to reader@; revoke delete on app.plain from reader@;
        alter default privileges in schema app grant select on tables to reader@""",
     "select has_table_privilege('reader@', 'app.plain', 'update'), has_table_privilege('reader@', 'app.plain', 'delete')"),
    ("wrapper", 13, """create function public.inner_f(int) returns int immutable language sql as 'select $1 + 1'; set search_path = public;
        create function app.outer_f(int) returns int immutable language sql as 'select inner_f($1)'; create table app.wrapped (id int primary key);
        create index on app.wrapped (app.outer_f(id)); insert into app.wrapped values (1)""", "table app.wrapped"),
    ("atomic", 14, "create function app.first() returns text language sql begin atomic select v from app.plain where id = 1; end", "select app.first()"),
    ("later", 16, "create function app.later() returns boolean language sql as $$ select '1' is json $$", "select app.later()"),
    ("infinite", 17, "create table app.spans (id int primary key, i interval); insert into app.spans values (1, 'infinity')", "table app.spans"),
    ("unlogged", 13, "create unlogged table app.cache (n int); insert into app.cache values (1), (1)", "table app.cache"),
    ("large objects", 13, "select lo_from_bytea(77, 'large'); grant select on large object 77 to reader@", "select lo_get(77)"),
    ("odd names", 13, 'create table "odd ""one"."a.b" ("it\'s" int primary key); insert into "odd ""one"."a.b" values (1)', 'table "odd ""one"."a.b"')]
# Schema changes during the move: what they need, their transactions, and a query. T is a name of their own, for a table with these rows.
CHANGED_TABLE = "create table T (id int primary key, n int, v text); insert into T select g, g, 'v' || g from generate_series(1, 5) g"
ROW = "insert into T values (6, 6, 'new')"
CHANGES = [
    ("", ["alter table T add w text", "insert into T values (6, 6, 'new', 'w')"], ""),
    ("", ["alter table T add w int not null default 3", ROW], ""),
    ("", ["alter table T add w float8 default random()"], ""),
    ("", ["alter table T add w serial", ROW], ""),
    ("", ["alter table T add w int generated always as (n * 2) stored", ROW], ""),
    ("", [ROW, "alter table T drop n", "update T set v = 'u'"], ""),
    ("", [ROW, "alter table T rename n to m", "update T set m = 0"], ""),
    ("", ["alter table T drop v; alter table T add v text"], ""),
    ("", ["alter table T alter v type text using upper(v)"], ""),
    ("create view T_v as select id from T", ["alter table T alter n type numeric using n / 2.0", ROW], "select * from T_v order by 1"),
    ("", [ROW, "alter table T rename to T_new", "delete from T_new where id = 1"], "select * from T_new order by 1"),
    ("", [ROW, "drop table T"], "select to_regclass('T')"),
    ("", [ROW, f"drop table T; {CHANGED_TABLE}"], ""),
    ("", [ROW, "update T set n = -1", "update T set n = id", "alter table T add check (n > 0), add unique (n), alter v set not null"],
     "insert into T values (9, 1, 'v')"),
    ("", ["create table T_child (id int primary key references T); insert into T_child values (1)"], "delete from T"),
    ("", ["alter table T drop constraint PKEY, add primary key (n)", "update T set id = 0"], "select * from T order by n"),
    ("", ["alter table T enable row level security; create policy one on T to reader@ using (id = 1)"], "set role reader@; select * from T order by 1"),
    ("", ["revoke select on T from reader@; grant select (id) on T to reader@"], "set role reader@; table T"),
    ("create function T_f(int) returns int language sql as 'select 1'; create view T_v as select T_f(1)",
     ["drop function T_f cascade; create function T_f(int) returns text language sql as 'select 2::text'; create view T_v as select T_f(1)"], "table T_v"),
    ("", ["create function T_f() returns trigger language plpgsql as 'begin new.n = 0; return new; end';"
          "create trigger zero before insert on T for each row execute function T_f()", ROW], "begin; insert into T values (7) returning n; rollback"),
    ("create type T_e as enum ('a', 'c'); alter table T add e T_e default 'a'", ["alter type T_e add value 'b' before 'c'", "update T set e = 'b'"], ""),
    ("create type T_e as enum ('a', 'c'); alter table T add e T_e default 'a'", ["alter type T_e rename value 'a' to 'b'", ROW], ""),
    ("create table T_p (like T including all) partition by range (id); create table T_1 partition of T_p for values from (0) to (10)",
     ["insert into T_p values (1)", "drop table T_1; create table T_2 partition of T_p for values from (0) to (20); insert into T_p values (11)",
      "alter table T_p add w int default 1"], "select * from T_p order by 1"),
    ("create table T_p (like T including all) partition by range (id)", ["alter table T_p attach partition T for values from (0) to (10)", ROW],
     "select * from T_p order by 1"),
    ("alter table T set unlogged", ["alter table T set logged", ROW], ""),
    ("", ["create materialized view T_m as select count(*) from T; create index on T (lower(v)); comment on column T.v is 'v'"], "table T_m")]
# The word that the error must have, its first version, and what a superuser does to cause it.
OBSTACLES = [
    ("replica identity", 13, "create table app.nokey (n int); alter table app.nokey owner to owner@"),
    ("pageinspect", 13, "create extension pageinspect"),
    ("transform_null_equals", 13, "alter database db@ set transform_null_equals = on"),
    ("8 KiB", 13, "create index on app.plain (v); insert into app.plain select g, case g when 200 then repeat('a', 9000) end from generate_series(2, 200) g"),
    ("index app.wide", 13, """create table app.pairs (id int primary key, a text); alter table app.pairs owner to owner@;
        create index wide on app.pairs (a, lower(a)); insert into app.pairs select g, repeat('a', g / 200 * 5000) from generate_series(1, 200) g"""),
    ("no longer satisfies", 13, """create table app.due (id int primary key, at timestamptz check (at >= now())); alter table app.due owner to owner@;
        insert into app.due select g, case g when 200 then now() end from generate_series(1, 200) g""")]
PROBES = [
    "select '01.02.2003'::date, '2024-03-01 00:30'::timestamptz, make_interval(1, 2, 0, -3, 4), 1 / 3.0::float8, decode('00ff41', 'hex')",
    "select to_tsvector('Hauser running'), current_schemas(false), current_setting('transaction_isolation'), length('a\\tb'), app.mode()",
    "select xmlelement(name a, decode('00ff', 'hex')), current_setting('statement_timeout'), current_setting('lock_timeout')",
    "select has_schema_privilege('reader@', 'public', 'create'), pg_has_role('reader@', 'member'), last_value, is_called from app.numbers",
    "select nspname, nspowner::regrole, array(select a::text from unnest(coalesce(nspacl, acldefault('n', nspowner))) a order by a::text collate \"C\") "
    "from pg_namespace where nspname in ('app', 'public') order by 1",
    "table app.shown", "select app.ambiguous(5)"]

# For the schemas of other projects.
USER_TABLES = "from pg_class c where relkind = 'r' and oid >= 16384 and relnamespace::regnamespace::text <> 'linera_migrate'"
ADD_IDENTITIES = f"""do $$ declare t regclass; begin for t in select oid {USER_TABLES} and not exists (
    select from pg_index where indrelid = c.oid and indisprimary) loop execute format('alter table %s replica identity full', t); end loop; end $$"""
# Foreign keys and triggers are off. A table whose other constraints refuse the rows keeps those that it has.
ADD_ROWS = f"""set session_replication_role = replica; do $$ declare t regclass; names text; cells text; begin for t in select oid {USER_TABLES} loop
    select string_agg(quote_ident(attname), ', ' order by attnum), string_agg(format('(%s)::%s', case
        when typname in ('json', 'jsonb') then 'to_json(g)' when typname = 'uuid' then 'md5(g::text)' when typname = 'bytea' then 'g::text'
        when typname = 'inet' then $v$'10.0.0.0'::inet + g$v$ when typcategory = 'N' then 'g' when typcategory = 'B' then 'g % 2 = 0'
        when typcategory = 'S' or typname = 'tsvector' then 'g || chr(233)' when typcategory = 'D' then 'to_timestamp(1650000000 + g)'
        when typcategory = 'A' then 'array[]' when typcategory = 'E' then format('enum_last(null::%s)', atttypid::regtype) else 'null' end,
        format_type(atttypid, atttypmod)), ', ' order by attnum) into names, cells
    from pg_attribute join pg_type y on y.oid = atttypid where attrelid = t and attnum > 0 and not attisdropped and attgenerated = '';
    begin
        execute format('insert into %s (%s) overriding system value select %s from generate_series(FIRST, FIRST + 19) g on conflict do nothing',
                       t, names, cells);
    exception when data_exception or integrity_constraint_violation then
    end;
    end loop; end $$"""
COUNT_ROWS = f"""do $$ declare t regclass; n bigint; total bigint = 0; begin for t in select oid {USER_TABLES} loop
    execute format('select count(*) from only %s', t) into n; total = total + n; end loop; perform set_config('app.total', total::text, false); end $$;
    show app.total"""


@dataclasses.dataclass
class Source:
    encoding: str = ""
    locale: str = ""
    create: str = ""                                               # the options of CREATE DATABASE
    settings: list = dataclasses.field(default_factory=list)       # statements of a superuser
    schema: list = dataclasses.field(default_factory=list)         # statements of the owner
    obstacles: dict = dataclasses.field(default_factory=dict)      # a word of its error -> the statement
    changes: list = dataclasses.field(default_factory=list)        # transactions of the owner during the move
    probes: list = dataclasses.field(default_factory=list)
    tables: list = dataclasses.field(default_factory=list)         # the name, and the values of a row


def add_table(r, source, number, word):
    name, columns = f"{r.choice(['app', 'public'])}.t{number}", r.sample(TYPES, r.randint(1, 6))
    values = ", ".join(f"case when g % 5 <> {i} then {value.replace('WORD', repr(word))} end" for i, (_, value) in enumerate(columns))
    source.schema.append(f"create table {name} (id int primary key, {', '.join(f'c{i} {kind}' for i, (kind, _) in enumerate(columns))});"
                         f"insert into {name} select g, {values} from generate_series(1, {r.choice([0, 5, 150])}) g")
    source.tables.append((name, values))
    # Money is printed as in the locale C, which check says.
    shown = ", ".join(f"c{i}::numeric" if kind == "money" else f"c{i}" for i, (kind, _) in enumerate(columns))
    source.probes.append(f"select id, {shown} from {name} order by id")


def add_changes(r, source):
    """The transactions of the chosen changes are interleaved."""
    queues = []
    for number, (needs, transactions, probe) in enumerate(r.sample(CHANGES, r.choice([0, 1, 1, 2, 4]))):
        def named(sql, name=f"changed{number}"):
            return re.sub(r"(?<!rename to )\bT(?=\b|_)", f"app.{name}", sql).replace("to T_", f"to {name}_").replace("PKEY", f"{name}_pkey")
        source.schema.append(named(f"{CHANGED_TABLE}; {needs}"))
        source.probes.append(named(probe or "select * from T order by 1"))
        queues.append([named(sql) for sql in transactions])
    while queues := [queue for queue in queues if queue]:
        source.changes.append(r.choice(queues).pop(0))


def add_settings(r, source, version, locales):
    choices = dict(SETTINGS, **{"idle_session_timeout": ["'2s'"]} if version >= 14 else {})
    if source.encoding in ("WIN1251", "EUC_JP"):  # PostgreSQL cannot load its German stop words there
        choices["default_text_search_config"] = ["'pg_catalog.simple'"]
    if money := [repr(name) for name in ("es_AR.UTF-8", "de_DE.UTF-8", "ja_JP.UTF-8") if name in locales and source.encoding == "UTF8"]:
        choices["lc_monetary"] = money
    for name in r.sample(sorted(choices), r.randint(0, 6)):
        places = ["system", "system", "database db@", "role app@", "role app@ in database db@", "role all"]
        for place in r.sample(places[2:] if name == "app.mode" else places[:2] if name == "lc_monetary" else places, r.choice([1, 1, 2])):
            source.settings.append(f"alter {place} set {name} = {r.choice(choices[name])}")


def make(r, version, locales):
    """`locales` are those of libc that the server has."""
    usable = [x for x in LOCALES if x[1].startswith("C") or x[1] in locales or (x[1] in PROVIDERS and version >= PROVIDERS[x[1]][0])]
    encoding, locale, word = r.choice(usable)
    source = Source(encoding, locale, f"template template0 encoding '{encoding}' " + (
        f"locale_provider {locale} {PROVIDERS[locale][1]}" if locale in PROVIDERS else f"locale '{locale}'"), schema=[BASE], probes=list(PROBES))
    for number in range(r.randint(1, 4)):
        add_table(r, source, number, word)
    for name, since, sql, probe in FEATURES:
        if r.random() < 0.4 and version >= since and (name != "wrapper" or version < 17):  # which builds indexes without a search path
            source.schema.append(sql)
            source.probes.append(probe)
    add_changes(r, source)
    source.schema.append("grant usage on schema app to reader@; grant select on all tables in schema app to reader@")
    add_settings(r, source, version, locales)
    source.settings += r.sample(["revoke create on schema public from public", "alter schema public owner to owner@", "grant all on schema public to reader@"],
                                r.randint(0, 2))
    if r.random() < 0.2:
        source.obstacles = {word: sql for word, since, sql in r.sample(OBSTACLES, r.randint(1, 3)) if version >= since}
    if encoding == "WIN1252" and r.random() < 0.3:
        source.obstacles["no equivalent"] = """create table app.bytes (id int primary key, v text); alter table app.bytes owner to owner@;
            insert into app.bytes select g, case g when 200 then convert_from(decode('81', 'hex'), 'WIN1252') end from generate_series(1, 200) g"""
    return source
