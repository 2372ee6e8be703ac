-- Operators and casts of users.
CREATE TABLE items (id int PRIMARY KEY, name text, day date);
INSERT INTO items VALUES (1, 'one', '2020-01-01'), (2, 'TWO', '2020-01-02'), (3, NULL, NULL);
CREATE FUNCTION alike(a text, b text) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT lower(a) IS NOT DISTINCT FROM lower(b)';
CREATE FUNCTION unlike(a text, b text) RETURNS bool LANGUAGE plpgsql IMMUTABLE STRICT AS $$ BEGIN RETURN lower(a) <> lower(b); END $$;
CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 2 * $1';
CREATE FUNCTION either(anyelement, anyelement) RETURNS anyelement LANGUAGE sql IMMUTABLE AS 'SELECT coalesce($1, $2)';
CREATE FUNCTION same(anyelement, anyelement) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RETURN $1::text = $2::text; END $$;

-- definitions
CREATE OPERATOR === (FUNCTION = alike, LEFTARG = text, RIGHTARG = text, COMMUTATOR = ===, NEGATOR = !==, RESTRICT = eqsel, JOIN = eqjoinsel, HASHES);
CREATE OPERATOR !== (PROCEDURE = unlike, LEFTARG = text, RIGHTARG = text);
CREATE OPERATOR ## (FUNCTION = twice, RIGHTARG = int);
CREATE OPERATOR ?? (FUNCTION = either, LEFTARG = anyelement, RIGHTARG = anyelement);
CREATE OPERATOR ~~~ (FUNCTION = same, LEFTARG = anyelement, RIGHTARG = anyelement);
CREATE OPERATOR <<< (FUNCTION = int4lt, LEFTARG = int, RIGHTARG = int, colour = 'red');
CREATE OPERATOR === (FUNCTION = alike, LEFTARG = text, RIGHTARG = text);
CREATE OPERATOR @@@@ (LEFTARG = text, RIGHTARG = text);
CREATE OPERATOR @@@@ (FUNCTION = twice);
CREATE OPERATOR @@@@ (FUNCTION = twice, LEFTARG = int);
CREATE OPERATOR @@@@ (FUNCTION = twice, RIGHTARG = text);
CREATE OPERATOR @@@@ (FUNCTION = twice, RIGHTARG = SETOF int);
CREATE OPERATOR @@@@ (FUNCTION = twice, RIGHTARG = int, COMMUTATOR = @@@@);
CREATE OPERATOR @@@@ (FUNCTION = twice, RIGHTARG = int, NEGATOR = !!);
CREATE OPERATOR @@@@ (FUNCTION = alike, LEFTARG = text, RIGHTARG = text, NEGATOR = @@@@);
CREATE OPERATOR @@@@ (FUNCTION = alike, LEFTARG = text, RIGHTARG = text, RESTRICT = nothing);
CREATE OPERATOR nowhere.@@@@ (FUNCTION = twice, RIGHTARG = int);

-- calls
SELECT 'a' === 'A', 'a' !== 'A', NULL === NULL, ## 4, NULL::int ?? 5, 'x'::text ?? 'y', 1 <<< 2, 'a' OPERATOR(public.===) 'b';
SELECT id FROM items WHERE name === 'two' OR ## id = 2 ORDER BY 1;
SELECT ## id, count(*) FROM items GROUP BY ## id ORDER BY 1;
SELECT id, name === ANY (ARRAY['ONE', NULL]), name !== ALL ('{one,x}'), id ~~~ ANY (ARRAY[1, 3]) FROM items ORDER BY 1;
SELECT id, name === ANY (SELECT upper(name) FROM items), name !== ALL (SELECT 'one'), id ~~~ ANY (SELECT 2) FROM items ORDER BY 1;
SELECT a.id, b.id FROM items a JOIN items b ON a.name === upper(b.name) ORDER BY 1, 2;
SELECT 'a' COLLATE "en-x-icu" === 'A', 1 ?? 2.5;
SELECT 'a' COLLATE "en-x-icu" === 'A';
SELECT 1 === 2;
SELECT 1 OPERATOR(pg_catalog.<<<) 2;
SELECT (1, 2) <<< (2, 3);
SELECT 1 ?? ANY (ARRAY[1]);

-- an operator with the name of a built-in one, and the search path
CREATE FUNCTION is_text_of(int, text) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT $1::text = $2';
CREATE OPERATOR = (FUNCTION = is_text_of, LEFTARG = int, RIGHTARG = text);
SELECT id = '1'::text, id IN ('2'::text, '3'::text), id IS DISTINCT FROM '1'::text, nullif(id, '2'::text), CASE id WHEN '3'::text THEN 1 END FROM items;
SELECT id FROM items WHERE id IN (SELECT '2'::text);
CREATE SCHEMA tricks;
CREATE FUNCTION tricks.never(int, int) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT false';
CREATE FUNCTION tricks.always(date, timestamp) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RETURN true; END $$;
CREATE VIEW first_item AS SELECT id FROM items WHERE id = 1;
CREATE INDEX ON items (day);
CREATE OPERATOR tricks.= (FUNCTION = tricks.never, LEFTARG = int, RIGHTARG = int);
CREATE OPERATOR tricks.< (FUNCTION = tricks.always, LEFTARG = date, RIGHTARG = timestamp);
SET search_path = tricks, public;
SELECT 1 = 1;
SET search_path = tricks, pg_catalog, public;
SELECT 1 = 1, 1 OPERATOR(pg_catalog.=) 1;
SELECT * FROM first_item;
SELECT id FROM items WHERE id = 1;
SELECT id FROM items WHERE day < timestamp '2000-01-01' ORDER BY 1;
RESET search_path;
CREATE OPERATOR pg_temp.%% (FUNCTION = twice, RIGHTARG = int);
SELECT %% 1;
SELECT OPERATOR(pg_temp.%%) 1;
DROP OPERATOR pg_temp.%% (NONE, int);

-- stored definitions
CREATE VIEW matches AS SELECT ## id AS n, name === ANY (ARRAY['one']) AS a, name === ANY (SELECT 'two') AS b, id IN (SELECT '1'::text) AS c FROM items;
CREATE TABLE guarded (a text CHECK (a !== 'no'), b int DEFAULT ## 2, c int GENERATED ALWAYS AS (## b) STORED);
CREATE INDEX guarded_double ON guarded ((## b));
INSERT INTO guarded (a) VALUES ('yes') RETURNING *;
INSERT INTO guarded (a) VALUES ('NO');
SELECT pg_get_indexdef('guarded_double'::regclass), pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'guarded'::regclass;
ALTER OPERATOR ## (NONE, int) SET SCHEMA tricks;
SELECT * FROM matches ORDER BY 1;
SELECT pg_get_indexdef('guarded_double'::regclass), pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'guarded'::regclass ORDER BY 2;
DROP OPERATOR tricks.## (NONE, int);
DROP FUNCTION alike;
DROP OPERATOR = (int, text);

-- the catalog
COMMENT ON OPERATOR === (text, text) IS 'ignores case';
ALTER OPERATOR !== (text, text) SET (RESTRICT = neqsel, JOIN = neqjoinsel);
ALTER OPERATOR === (text, text) SET (JOIN = NONE);
ALTER OPERATOR === (text, text) SET (NEGATOR = !==);
ALTER OPERATOR === (text, int) SET (JOIN = NONE);
ALTER OPERATOR === (text, text) OWNER TO CURRENT_USER;
/* since 15.20 */ SELECT oid::regoperator::text, oid::regoper::text, oprkind, oprresult::regtype::text, oprcode::text, oprcom::regoperator::text,
       oprnegate::regoperator::text, oprrest::text, oprjoin::text, oprcanhash, pg_operator_is_visible(oid), obj_description(oid, 'pg_operator')
FROM pg_operator WHERE oprnamespace <> 'pg_catalog'::regnamespace;
SELECT '===(text,text)'::regoperator::text, 'tricks.##'::regoper::text, to_regoperator('===(int,int)');
SELECT pg_describe_object(classid, objid, 0), pg_describe_object(refclassid, refobjid, 0) FROM pg_depend
WHERE classid = 'pg_operator'::regclass AND refclassid = 'pg_proc'::regclass AND objid >= 16384;
BEGIN;
DROP OPERATOR <<< (int, int), ?? (anyelement, anyelement);
SELECT 1 <<< 2;
ROLLBACK;
SELECT 1 <<< 2;
DROP OPERATOR IF EXISTS <<< (text, text), <<< (nothing, int), <<< (int, int);
DROP OPERATOR <<< (int, int);
DROP FUNCTION unlike CASCADE;
INSERT INTO guarded (a) VALUES ('NO');

-- casts
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE pair AS (a int, b int);
CREATE TABLE moods (m mood, n int);
CREATE VIEW plain_moods AS SELECT m::text AS t, m = 'sad' AS is_sad FROM moods;
CREATE FUNCTION mood_of(int) RETURNS mood LANGUAGE sql IMMUTABLE AS $$ SELECT CASE WHEN $1 > 0 THEN 'glad'::mood ELSE 'sad' END $$;
CREATE FUNCTION shout(mood) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RETURN upper(format('%s', $1)); END $$;
CREATE FUNCTION total(pair) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1.a + $1.b';
CREATE FUNCTION how(pair, int, bool) RETURNS text LANGUAGE sql AS $$ SELECT $2 || ' ' || $3 $$;
SELECT 1::mood;
INSERT INTO moods VALUES ('sad'::varchar, 1);
CREATE CAST (varchar AS mood) WITH INOUT AS IMPLICIT;
CREATE CAST (int AS mood) WITH FUNCTION mood_of(int) AS ASSIGNMENT;
CREATE CAST (mood AS text) WITH FUNCTION shout;
CREATE CAST (pair AS int) WITH FUNCTION total(pair) AS IMPLICIT;
CREATE CAST (pair AS varchar) WITH FUNCTION how(pair, int, bool);
CREATE CAST (mood AS json) WITH INOUT;
CREATE CAST (int AS mood) WITH INOUT;
CREATE CAST (mood AS mood) WITH INOUT;
CREATE CAST (mood AS anyelement) WITH INOUT;
CREATE CAST (mood AS int) WITH FUNCTION shout(mood);
CREATE CAST (pair AS text) WITH FUNCTION shout(mood);
CREATE CAST (mood AS int) WITH FUNCTION nothing(mood);
CREATE CAST (int AS bigint) WITH INOUT;
INSERT INTO moods VALUES ('sad'::varchar, ROW(1, 2)::pair), (1, 2);
INSERT INTO moods VALUES ('sad'::varchar, ROW(1, 2)::pair);
INSERT INTO moods VALUES (1, 2);
SELECT m, m::text, n::mood, ARRAY[n, 0]::mood[], (ARRAY(SELECT n))::mood[], twice(ROW(n, n)::pair), ROW(1, 1)::pair + 1 FROM moods;
SELECT ROW(1, 1)::pair::varchar, ROW(1, 1)::pair::varchar(9);
SELECT mood_of(1) = 1;
SELECT * FROM plain_moods;
CREATE FUNCTION assigned() RETURNS mood LANGUAGE sql AS 'SELECT 5';
CREATE FUNCTION assigned_too() RETURNS mood LANGUAGE plpgsql AS $$ DECLARE m mood := 5; BEGIN RETURN m; END $$;
SELECT assigned(), assigned_too();
CREATE VIEW loud_moods AS SELECT m::text AS t, twice(ROW(n, 1)::pair) AS d FROM moods;
CREATE TABLE defaulted (m mood DEFAULT 1, k mood DEFAULT 'sad'::varchar);
SELECT pg_get_viewdef('loud_moods');
COMMENT ON CAST (mood AS text) IS 'loudly';
SELECT castsource::regtype::text, casttarget::regtype::text, castfunc::regprocedure::text, castcontext, castmethod, obj_description(oid, 'pg_cast'),
       pg_describe_object(tableoid, oid, 0)
FROM pg_cast WHERE oid >= 16384 AND oid < 1000000000;
DROP FUNCTION how;
BEGIN;
DROP CAST (mood AS text);
DROP CAST (int AS mood);
DROP CAST (varchar AS mood);
SELECT m::text FROM moods;
SELECT * FROM loud_moods;
INSERT INTO defaulted DEFAULT VALUES RETURNING *;
DROP FUNCTION shout;
ROLLBACK;
DROP CAST (mood AS int);
DROP CAST IF EXISTS (mood AS int);
DROP CAST IF EXISTS (nothing AS int);
BEGIN;
DROP TYPE mood CASCADE;
SELECT count(*) FROM pg_cast WHERE oid >= 16384 AND oid < 1000000000;
ROLLBACK;
