-- Names that mean two things: a type and a function, a view and its row type, a column and the whole row.
CREATE SCHEMA aside;
CREATE DOMAIN d AS int CHECK (VALUE > 0);
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE span AS RANGE (subtype = float8);
CREATE FUNCTION aside.d(int) RETURNS text LANGUAGE sql RETURN 'function';
CREATE FUNCTION aside.mood(text) RETURNS text LANGUAGE sql RETURN 'function';
CREATE FUNCTION aside.span(int, int) RETURNS text LANGUAGE sql RETURN 'function';
SELECT d(1), pg_typeof(d(1 + 1))::text, public.d('3'), aside.d(4), mood('sad'), span(1, 2), d(d(d(5)));
SELECT d(-1);
SELECT d(1, 2);
CREATE FUNCTION d(bigint) RETURNS text LANGUAGE sql RETURN 'bigint';
SELECT d(1), d(1::bigint), d('2');
CREATE VIEW called AS SELECT d(1) AS a, d(1::bigint) AS b, span(1, 2) AS c;
TABLE called;
SET search_path = public, aside;
SELECT d(1), mood('sad'), mood('sad'::text);
RESET search_path;

CREATE VIEW v AS SELECT 1 AS a, 'x'::text AS b;
CREATE FUNCTION rows_of_v() RETURNS SETOF v LANGUAGE sql AS $$ SELECT 2, 'y' $$;
CREATE FUNCTION b_of(v) RETURNS text LANGUAGE sql AS $$ SELECT $1.b || '!' $$;
CREATE OR REPLACE VIEW v AS SELECT 3 AS a, b_of(ROW(3, 'z')::v) AS b;
TABLE v;
CREATE OR REPLACE VIEW v AS SELECT 'v'::regclass::oid::int * 0 AS a, (rows_of_v()).b;
TABLE v;
CREATE OR REPLACE VIEW v AS SELECT a, b_of(r) AS b FROM rows_of_v() r;
TABLE v;
ALTER VIEW v RENAME a TO c;
ALTER VIEW v RENAME TO w;
TABLE w;
DROP FUNCTION rows_of_v;
DROP VIEW w;
DROP VIEW w CASCADE;
SELECT count(*) FROM pg_proc WHERE proname IN ('rows_of_v', 'b_of');

CREATE TABLE one (a int, CHECK (one IS NOT NULL), CHECK (a > 0 AND a < 9), CHECK (tableoid <> 0), CHECK (one.* IS NOT NULL OR a > 0));
CREATE TABLE two (a int CHECK (two IS NOT NULL), b int, CHECK (a > 0 OR tableoid <> 0), CHECK ((two).b > 0), CHECK (true));
SELECT conname FROM pg_constraint WHERE conrelid IN ('one'::regclass, 'two'::regclass) ORDER BY 1;

-- The domains of information_schema.
SELECT (-1)::information_schema.cardinal_number;
SELECT 'no'::information_schema.yes_or_no;
SELECT '{1,-1}'::information_schema.cardinal_number[];
SELECT 'a'::sql_identifier;
SELECT 'YESS'::information_schema.yes_or_no, '2030-01-01 10:00:00.126+00'::information_schema.time_stamp, information_schema.cardinal_number(3),
    pg_typeof('a'::information_schema.sql_identifier)::text, pg_collation_for('a'::information_schema.character_data);
CREATE DOMAIN few AS information_schema.cardinal_number CHECK (VALUE < 9);
CREATE TABLE standard (n information_schema.cardinal_number PRIMARY KEY, i information_schema.sql_identifier UNIQUE, f few,
    t information_schema.time_stamp, y information_schema.yes_or_no DEFAULT 'NO', l information_schema.character_data[]);
INSERT INTO standard (n, i, f, l) VALUES (1, 'a', 2, '{x,y}'), (2, 'b', NULL, NULL);
INSERT INTO standard (n) VALUES (-1);
INSERT INTO standard (n, f) VALUES (3, -1);
UPDATE standard SET y = 'NOPE';
SELECT n + 1, i || '!', f, t IS NULL, y, l[2], to_json(n), upper(i) FROM standard WHERE n = 1 OR i LIKE 'b%' ORDER BY i;
SELECT max(n), min(i), array_agg(y ORDER BY n)::text FROM standard
    JOIN information_schema.columns ON ordinal_position = n AND table_name = 'standard';
CREATE VIEW over_standard AS SELECT i, 'k'::information_schema.sql_identifier AS k FROM standard;
TABLE over_standard;
SELECT pg_get_viewdef('over_standard');
SELECT attname, format_type(atttypid, atttypmod), attcollation FROM pg_attribute WHERE attrelid = 'standard'::regclass AND attnum > 0;
SELECT column_name, data_type, udt_name, domain_schema, domain_name FROM information_schema.columns WHERE table_name = 'standard';
SELECT typname, typtype, typbasetype, typtypmod, typdefault, typcollation, typinput::text FROM pg_type
    WHERE typnamespace = 'information_schema'::regnamespace AND typtype = 'd';
SELECT domain_name, data_type, character_maximum_length, domain_default FROM information_schema.domains WHERE domain_schema = 'information_schema';
SET search_path = information_schema;
SELECT pg_typeof('a'::sql_identifier)::text;
RESET search_path;

-- Casts of users, where a built-in function converts a value.
CREATE FUNCTION mood_json(mood) RETURNS json LANGUAGE sql RETURN json_build_object('is_glad', $1 = 'glad');
CREATE FUNCTION mood_text(mood) RETURNS text LANGUAGE sql RETURN CASE $1 WHEN 'glad' THEN ':-)' ELSE ':-(' END;
CREATE CAST (mood AS json) WITH FUNCTION mood_json;
CREATE CAST (mood AS text) WITH FUNCTION mood_text;
SELECT to_json(m), to_jsonb(ARRAY[m]), row_to_json(r), 'is ' || m, m || '!'::text, quote_literal(m), concat(m) FROM (VALUES ('glad'::mood)) r (m);
SELECT json_build_object('sad'::mood, 1);
