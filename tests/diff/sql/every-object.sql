-- Every kind of object, with comments and privileges. tests/diff/catalog-keys checks the catalogs of this database.
CREATE SCHEMA app;
CREATE SCHEMA extras;
CREATE EXTENSION btree_gin SCHEMA extras;
CREATE EXTENSION btree_gist SCHEMA extras;
CREATE EXTENSION citext;
CREATE EXTENSION earthdistance CASCADE;
CREATE EXTENSION fuzzystrmatch SCHEMA extras;
CREATE EXTENSION hstore;
CREATE EXTENSION intarray SCHEMA extras;
CREATE EXTENSION ltree;
CREATE EXTENSION moddatetime;
CREATE EXTENSION pg_stat_statements SCHEMA extras;
CREATE EXTENSION pg_trgm;
CREATE EXTENSION pgcrypto SCHEMA extras;
CREATE EXTENSION tablefunc SCHEMA extras;
CREATE EXTENSION tsm_system_rows SCHEMA extras;
CREATE EXTENSION unaccent;
CREATE EXTENSION "uuid-ossp" SCHEMA extras;

-- Types.
CREATE COLLATION app.german (provider = icu, locale = 'de');
CREATE TYPE app.mood AS ENUM ('glad', 'sad');
CREATE TYPE app.pair AS (a int, gone int, b text COLLATE app.german, m app.mood[]);
ALTER TYPE app.pair DROP ATTRIBUTE gone;
CREATE TYPE app.span AS RANGE (subtype = float8, subtype_diff = float8mi);
CREATE TYPE app.words AS RANGE (subtype = text, collation = "C");
CREATE SEQUENCE app.counter;
CREATE DOMAIN app.positive AS int DEFAULT nextval('app.counter') CONSTRAINT above CHECK (VALUE > 0);
CREATE DOMAIN app.small AS app.positive NOT NULL;
CREATE DOMAIN app.label AS text COLLATE app.german;

-- Routines, operators and casts.
CREATE FUNCTION app.add(a int, b int DEFAULT 1) RETURNS int IMMUTABLE LANGUAGE sql RETURN a + b;
CREATE FUNCTION app.split(p app.pair, OUT a int, OUT m app.mood[]) LANGUAGE sql AS 'SELECT p.a, p.m';
CREATE FUNCTION app.first(VARIADIC app.mood[]) RETURNS app.mood LANGUAGE sql RETURN $1[1];
CREATE FUNCTION app.relations() RETURNS SETOF pg_class LANGUAGE sql AS 'SELECT * FROM pg_class';
CREATE FUNCTION app.rank(app.mood) RETURNS int IMMUTABLE LANGUAGE sql RETURN ($1 = 'sad')::int;
CREATE FUNCTION app.alike(app.mood, int) RETURNS bool IMMUTABLE LANGUAGE sql RETURN app.rank($1) = $2;
CREATE FUNCTION app.pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE PROCEDURE app.nothing(INOUT n int) LANGUAGE plpgsql AS 'BEGIN END';
CREATE AGGREGATE app.total(int) (sfunc = app.add, stype = int, initcond = 0, finalfunc = abs);
CREATE OPERATOR app.=== (leftarg = app.mood, rightarg = int, function = app.alike);
CREATE OPERATOR app.!! (rightarg = app.mood, function = app.rank);
CREATE CAST (app.mood AS int) WITH FUNCTION app.rank;
CREATE CAST (app.pair AS bytea) WITH INOUT;
CREATE TEXT SEARCH DICTIONARY app.stems (template = snowball, language = english);
CREATE TEXT SEARCH CONFIGURATION app.prose (copy = english);
ALTER TEXT SEARCH CONFIGURATION app.prose ALTER MAPPING FOR word WITH unaccent, app.stems;

-- Tables, with their indexes and constraints.
CREATE TABLE app.author (id serial PRIMARY KEY, gone int DEFAULT 1, name varchar(20) UNIQUE, mail citext UNIQUE, mood app.mood UNIQUE);
COMMENT ON COLUMN app.author.gone IS 'dropped';
ALTER TABLE app.author DROP gone;
CREATE TABLE app.post (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, author int REFERENCES app.author, name varchar(20) REFERENCES app.author (name),
    mail citext REFERENCES app.author (mail), mood app.mood REFERENCES app.author (mood), size app.small CHECK (app.add(size) < 9),
    next int GENERATED ALWAYS AS (app.add(author)) STORED, title app.label DEFAULT 'none', pair app.pair, during app.span, tags int[],
    terms tsvector, data jsonb, attributes hstore, path ltree, place point, changed timestamp, EXCLUDE USING gist (author WITH =, during WITH &&));
CREATE INDEX post_partial ON app.post (app.add(author), title COLLATE "C" DESC) INCLUDE (size) WHERE mood = 'glad';
CREATE INDEX ON app.post (name text_pattern_ops, pair, tags, during, path);
CREATE INDEX ON app.post USING hash (name);
CREATE INDEX ON app.post USING gin (tags, terms, data jsonb_path_ops, attributes, name gin_trgm_ops, author);
CREATE INDEX ON app.post USING gist (path);
CREATE INDEX ON app.post USING spgist (place);
CREATE INDEX ON app.post USING brin (changed);
CREATE STATISTICS app.related ON author, name FROM app.post;
CREATE TABLE app.heap (a int DEFAULT nextval('app.counter') CHECK (a > 0), b text, CHECK (b <> 'app.heap'::regclass::text));
CREATE TABLE app.child (c int) INHERITS (app.heap);
CREATE TABLE app.typed OF app.pair;
CREATE TABLE app.event (id int PRIMARY KEY, author int REFERENCES app.author, note text) PARTITION BY RANGE (id);
CREATE TABLE app.event_low PARTITION OF app.event FOR VALUES FROM (0) TO (10);
CREATE TABLE app.event_rest PARTITION OF app.event DEFAULT PARTITION BY HASH (id);
CREATE TABLE app.event_all PARTITION OF app.event_rest FOR VALUES WITH (modulus 1, remainder 0);
CREATE INDEX ON app.event (note);
CREATE TABLE app.by_text (t text) PARTITION BY LIST (lower(t) COLLATE "C");
CREATE TABLE app.remark (event int REFERENCES app.event DEFERRABLE);
CREATE TEMPORARY TABLE scratch (id serial PRIMARY KEY);
INSERT INTO app.heap SELECT i % 5 + 1, i FROM generate_series(1, 20) i;
ANALYZE app.heap;

-- Objects that belong to a relation.
CREATE VIEW app.names AS SELECT id, name, app.rank(mood), 'app.post'::regclass FROM app.author GROUP BY id;
ALTER VIEW app.names ALTER name SET DEFAULT app.add(1);
CREATE VIEW app.catalog AS SELECT c.relname, t.table_name FROM pg_class c, information_schema.tables t;
CREATE MATERIALIZED VIEW app.totals AS SELECT app.total(a) FROM app.heap;
CREATE UNIQUE INDEX ON app.totals (total);
CREATE RULE keep AS ON DELETE TO app.heap DO INSTEAD UPDATE app.author SET name = old.b WHERE id = app.add(old.a);
CREATE TRIGGER pass BEFORE UPDATE OF note ON app.event FOR EACH ROW WHEN (app.add(new.id) > 0) EXECUTE FUNCTION app.pass();
CREATE TRIGGER stamp BEFORE UPDATE ON app.post FOR EACH ROW EXECUTE FUNCTION moddatetime(changed);
CREATE TRIGGER same BEFORE UPDATE ON app.heap FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
CREATE CONSTRAINT TRIGGER late AFTER INSERT ON app.post FROM app.author DEFERRABLE FOR EACH ROW EXECUTE FUNCTION app.pass();
CREATE POLICY everyone ON app.post USING (author IN (SELECT id FROM app.author));
CREATE POLICY monitors ON app.post TO pg_monitor USING (app.add(author) > 0);
CREATE FUNCTION app.authors() RETURNS bigint LANGUAGE sql RETURN (SELECT count(name) FROM app.author);

-- Privileges and comments.
CREATE ROLE every_object IN ROLE pg_monitor;
ALTER ROLE every_object SET work_mem = '1MB';
ALTER TABLE app.heap OWNER TO every_object;
ALTER TYPE app.pair OWNER TO every_object;
ALTER TYPE app.span OWNER TO every_object;
ALTER FUNCTION app.add OWNER TO every_object;
ALTER OPERATOR app.!! (NONE, app.mood) OWNER TO every_object;
ALTER COLLATION app.german OWNER TO every_object;
ALTER STATISTICS app.related OWNER TO every_object;
ALTER TEXT SEARCH DICTIONARY app.stems OWNER TO every_object;
ALTER POLICY monitors ON app.post TO every_object;
GRANT USAGE ON SCHEMA app TO every_object;
GRANT SELECT, UPDATE (name) ON app.author TO every_object;
GRANT SELECT ON pg_authid TO every_object;
GRANT USAGE ON TYPE app.mood, app.author TO every_object;
GRANT USAGE ON SEQUENCE app.counter TO every_object;
GRANT USAGE ON LANGUAGE plpgsql TO every_object;
GRANT EXECUTE ON FUNCTION app.rank, abs(int) TO every_object;
GRANT SET ON PARAMETER log_min_duration_statement TO every_object;
ALTER DEFAULT PRIVILEGES IN SCHEMA app GRANT SELECT ON TABLES TO every_object;
ALTER DEFAULT PRIVILEGES FOR ROLE every_object REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
COMMENT ON ROLE every_object IS 'role';
COMMENT ON SCHEMA app IS 'schema';
COMMENT ON TYPE app.pair IS 'composite';
COMMENT ON COLUMN app.pair.a IS 'attribute';
COMMENT ON TYPE app.mood IS 'enum';
COMMENT ON CONSTRAINT above ON DOMAIN app.positive IS 'domain constraint';
COMMENT ON FUNCTION app.add IS 'function';
COMMENT ON OPERATOR app.!! (NONE, app.mood) IS 'operator';
COMMENT ON CAST (app.mood AS int) IS 'cast';
COMMENT ON COLLATION app.german IS 'collation';
COMMENT ON TEXT SEARCH CONFIGURATION app.prose IS 'configuration';
COMMENT ON STATISTICS app.related IS 'statistics';
COMMENT ON TABLE app.post IS 'table';
COMMENT ON COLUMN app.post.title IS 'column';
COMMENT ON INDEX app.post_partial IS 'index';
COMMENT ON CONSTRAINT post_pkey ON app.post IS 'constraint';
COMMENT ON RULE keep ON app.heap IS 'rule';
COMMENT ON TRIGGER late ON app.post IS 'trigger';
COMMENT ON POLICY everyone ON app.post IS 'policy';

-- System relations have row types.
SELECT relname, typname, typtype, typnamespace::regnamespace, typarray::regtype FROM pg_class c JOIN pg_type t ON t.oid = reltype AND typrelid = c.oid
    WHERE relname IN ('pg_class', 'pg_roles', 'tables');
SELECT typname, typtype FROM pg_type WHERE oid IN ('pg_class'::regtype, 'pg_class[]'::regtype);
SELECT typname, typtype FROM pg_type WHERE oid = 'pg_class'::regtype;

-- The catalogs name the functions of types, access methods and the text search parser.
SELECT typname, typinput, typoutput, typreceive, typsend FROM pg_type
    WHERE typname IN ('jsonpath', 'citext', 'hstore', 'ltree', 'lquery', 'ltxtquery', 'cube', 'unknown', 'anyarray', 'trigger', 'any');
SELECT amname, amhandler FROM pg_am;
SELECT prsstart, prstoken, prsend, prsheadline, prslextype FROM pg_ts_parser;
SELECT jsonpath_out(jsonpath_in('$.a')), hstore_out(hstore_in('a=>1')), citextsend('A'), anyarray_out(ARRAY[1]), anyenum_out('sad'::app.mood);
SELECT any_in('a');
SELECT trigger_in(NULL);
SELECT internal_in('a');
