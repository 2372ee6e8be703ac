-- Functions and procedures in the language SQL, and aggregates.
CREATE TABLE items (id int PRIMARY KEY, name text, price numeric(8, 2));
INSERT INTO items VALUES (1, 'one', 1.5), (2, 'two', 2.5), (3, 'three', NULL);
CREATE TABLE log (n serial PRIMARY KEY, what text);

-- scalars, names of arguments, overloads
CREATE FUNCTION add(a int, b int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT a + b';
CREATE FUNCTION add(a text, b text) RETURNS text LANGUAGE sql AS 'SELECT $1 || add.b';
CREATE FUNCTION add(a int, b int) RETURNS int LANGUAGE sql AS 'SELECT 0';
SELECT add(1, 2), add('a', 'b'), add(b => 1, a => 5), add(NULL, 1), public.add(2, 2);
SELECT id, add(id, id), add(name, '!') FROM items ORDER BY add(id, 1) DESC;
SELECT add(id, 1), count(*) FROM items GROUP BY add(id, 1) ORDER BY 1;
SELECT add(1);
SELECT add(1.5, 2);
SELECT add(2147483647, 1);
CREATE FUNCTION name_of(id int) RETURNS text LANGUAGE sql STABLE STRICT AS 'SELECT name FROM items WHERE id = name_of.id';
SELECT name_of(2), name_of(9), name_of(NULL);
CREATE FUNCTION shadowed(id int) RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM items WHERE id = id';
SELECT shadowed(1);
CREATE FUNCTION lower(int) RETURNS int LANGUAGE sql AS 'SELECT $1 - 1';
SELECT lower(5), lower('AB');
CREATE FUNCTION random() RETURNS float8 LANGUAGE sql AS 'SELECT 7::float8';
SELECT random() < 2, public.random();
CREATE FUNCTION narrow() RETURNS smallint LANGUAGE sql AS 'SELECT 70000';
SELECT narrow();

-- what CREATE refuses
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT ''a''::text';
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT 1, 2';
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'DELETE FROM log';
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS '';
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT nothing';
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELEC 1';
CREATE FUNCTION bad(int) RETURNS int LANGUAGE sql AS 'SELECT $2';
CREATE FUNCTION bad() RETURNS items LANGUAGE sql AS 'SELECT 1, ''a''::text';
CREATE FUNCTION bad(a int, a int) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION bad(a int DEFAULT 1, b int) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION bad(VARIADIC a int) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION bad(int) RETURNS anyelement LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION bad(OUT a int) RETURNS text LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION bad(internal) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION bad() RETURNS int LANGUAGE cobol AS 'SELECT 1';
CREATE FUNCTION bad() RETURNS int AS 'SELECT 1';
CREATE FUNCTION bad() RETURNS int LANGUAGE sql ROWS 5 AS 'SELECT 1';
CREATE FUNCTION bad() RETURNS int LANGUAGE sql STABLE VOLATILE AS 'SELECT 1';
CREATE OR REPLACE FUNCTION add(a int, b int) RETURNS text LANGUAGE sql AS 'SELECT ''''';
CREATE OR REPLACE FUNCTION add(x int, b int) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE OR REPLACE PROCEDURE add(a int, b int) LANGUAGE sql AS 'SELECT 1';
SET check_function_bodies = off;
CREATE FUNCTION later() RETURNS int LANGUAGE sql AS 'SELECT x FROM not_yet';
RESET check_function_bodies;
SELECT later();
CREATE TABLE not_yet AS SELECT 4 AS x;
SELECT later();

-- defaults, variadic and polymorphic arguments
CREATE FUNCTION greet(who text DEFAULT 'you', times int DEFAULT 1 + 1) RETURNS text LANGUAGE sql AS 'SELECT repeat(who, times)';
SELECT greet(), greet('a'), greet(times => 3), greet('b', times := 1);
CREATE FUNCTION greet(who text) RETURNS text LANGUAGE sql AS 'SELECT who';
SELECT greet('a');
DROP FUNCTION greet;
DROP FUNCTION greet(text);
CREATE FUNCTION total(VARIADIC n numeric[]) RETURNS numeric LANGUAGE sql AS 'SELECT sum(x) FROM unnest(n) x';
SELECT total(1, 2.5), total(VARIADIC ARRAY[1, 2]), total(1);
SELECT total();
SELECT total(ARRAY[1.0]);
CREATE FUNCTION twice(x anyelement) RETURNS anyarray LANGUAGE sql AS 'SELECT ARRAY[x, x]';
SELECT twice(1), twice('a'::text), twice(i) FROM items i WHERE id = 1;
SELECT twice('a');
CREATE FUNCTION larger(anycompatible, anycompatible DEFAULT 3) RETURNS anycompatible LANGUAGE sql AS 'SELECT greatest($1, $2)';
SELECT larger(1, 2.5), larger(1), larger(7.5);

-- rows and sets
CREATE FUNCTION split(x anyelement, OUT one anyelement, OUT many anyarray) LANGUAGE sql AS 'SELECT x, ARRAY[x]';
SELECT split(1), (split('a'::text)).many;
SELECT * FROM split(2.5);
CREATE FUNCTION cheap(below numeric) RETURNS SETOF items LANGUAGE sql AS 'SELECT * FROM items WHERE price < below ORDER BY id';
SELECT * FROM cheap(3);
SELECT cheap(2), (cheap(3)).name;
SELECT i.id, c.id FROM items i, cheap(i.price) c ORDER BY 1, 2;
CREATE FUNCTION pairs(n int) RETURNS TABLE (i int, square bigint) LANGUAGE sql AS 'SELECT x, x * x FROM generate_series(1, n) x';
SELECT * FROM pairs(3) WITH ORDINALITY;
SELECT pairs(2);
SELECT count(*), sum(square) FROM pairs(5000);
CREATE FUNCTION ids() RETURNS TABLE (found int) LANGUAGE sql AS 'SELECT id FROM items ORDER BY 1';
SELECT found FROM ids();
CREATE FUNCTION anything() RETURNS SETOF record LANGUAGE sql AS 'SELECT id, name FROM items ORDER BY 1';
SELECT * FROM anything() AS t (a bigint, b text);
SELECT * FROM anything() AS t (a int);
SELECT anything();
CREATE FUNCTION label(i items) RETURNS text LANGUAGE sql AS 'SELECT i.name || ($1).id';
SELECT label(i) FROM items i ORDER BY id;
CREATE FUNCTION same(i items) RETURNS items LANGUAGE sql AS 'SELECT i.*';
SELECT same(i) FROM items i ORDER BY id;
CREATE FUNCTION typed(n items.name%TYPE) RETURNS items.id%TYPE LANGUAGE sql AS 'SELECT length(n)';
SELECT typed('abc');

-- writes, and what statements see of each other
CREATE FUNCTION note(w text) RETURNS int LANGUAGE sql AS 'INSERT INTO log (what) VALUES (w) RETURNING n';
CREATE FUNCTION count_volatile() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM log';
CREATE FUNCTION count_stable() RETURNS bigint LANGUAGE sql STABLE AS 'SELECT count(*) FROM log';
SELECT note(name), count_volatile(), count_stable(), (SELECT count(*) FROM log WHERE n > id - id) FROM items ORDER BY id;
SELECT count(note(what)) FROM log;
INSERT INTO log (what) SELECT count_volatile() || '/' || count_stable() FROM generate_series(1, 3);
SELECT * FROM log ORDER BY n;
CREATE FUNCTION sneaky() RETURNS int LANGUAGE sql STABLE AS 'DELETE FROM log RETURNING n';
SELECT sneaky();
CREATE FUNCTION touch(k int) RETURNS text LANGUAGE sql AS 'UPDATE items SET price = 0 WHERE id = k RETURNING name';
UPDATE items SET name = touch(id) WHERE id = 1;
UPDATE items SET name = touch(id + 1) WHERE id < 3;
UPDATE items SET name = touch(2) WHERE id = 3;
SELECT * FROM items ORDER BY id;
CREATE FUNCTION ruin() RETURNS int LANGUAGE sql AS 'TRUNCATE items; SELECT 1';
SELECT ruin() FROM items;
CREATE FUNCTION build() RETURNS void LANGUAGE sql AS 'CREATE TABLE built (x int); COMMENT ON TABLE built IS ''made''; NOTIFY nobody';
SELECT build();
SELECT obj_description('built'::regclass, 'pg_class');
CREATE FUNCTION ends() RETURNS void LANGUAGE sql AS 'COMMIT';
SELECT ends();
CREATE FUNCTION forever(n int) RETURNS int LANGUAGE sql AS 'SELECT forever(n + 1)';
SELECT forever(0);
CREATE FUNCTION factorial_of(n int) RETURNS numeric LANGUAGE sql AS 'SELECT CASE WHEN n < 2 THEN 1 ELSE n * factorial_of(n - 1) END';
SELECT factorial_of(25);
BEGIN;
CREATE OR REPLACE FUNCTION later() RETURNS int LANGUAGE sql AS 'SELECT 5';
SELECT later();
ROLLBACK;
SELECT later();

-- settings of a function
CREATE SCHEMA other;
CREATE TABLE other.items AS SELECT 42 AS id;
CREATE FUNCTION first_id() RETURNS int LANGUAGE sql SET search_path = other AS 'SELECT min(id) FROM items';
SELECT first_id(), first_id(), (SELECT min(id) FROM items), current_setting('search_path');
ALTER FUNCTION first_id() RESET ALL;
SELECT first_id();
CREATE FUNCTION in_tokyo() RETURNS text LANGUAGE sql SET timezone = 'Asia/Tokyo' AS 'SELECT to_timestamp(0)::text';
SET timezone = 'UTC';
SELECT in_tokyo(), to_timestamp(0)::text;
CREATE FUNCTION other.add(a int, b int) RETURNS int LANGUAGE sql AS 'SELECT -1';
SET search_path = other, public;
SELECT add(1, 1), public.add(1, 1), add('a', 'b');
RESET search_path;
CREATE FUNCTION pg_temp.mine() RETURNS int LANGUAGE sql AS 'SELECT 1';
SELECT mine();
SELECT pg_temp.mine();

-- in defaults, checks, indexes and views
CREATE FUNCTION is_even(int) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT $1 % 2 = 0';
CREATE FUNCTION folded(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower($1)';
CREATE TABLE uses (a int DEFAULT add(1, 1) CHECK (is_even(a)), b text, c int GENERATED ALWAYS AS (add(a, 1)) STORED);
INSERT INTO uses (b) VALUES ('Ab');
CREATE UNIQUE INDEX uses_b ON uses (folded(b));
INSERT INTO uses VALUES (3, 'x');
INSERT INTO uses VALUES (4, 'aB');
SELECT * FROM uses WHERE folded(b) = 'ab';
CREATE VIEW sums AS SELECT add(id, 10) AS s, greet(times => id) AS g, total(id, 1) AS t FROM items;
CREATE MATERIALIZED VIEW names AS SELECT name_of(id) FROM items;
REFRESH MATERIALIZED VIEW names;
ALTER FUNCTION add(int, int) RENAME TO plus;
ALTER FUNCTION plus SET SCHEMA other;
SELECT * FROM sums ORDER BY 1;
SELECT pg_get_viewdef('sums'), pg_get_indexdef('uses_b'::regclass);
DROP FUNCTION other.plus;
DROP FUNCTION is_even CASCADE;
DROP TABLE items;
DROP FUNCTION IF EXISTS nothing(), folded(text) CASCADE;
INSERT INTO uses VALUES (3, 'ab');

-- bodies that are bound when the function is made
CREATE TABLE kept (k int PRIMARY KEY, v text);
CREATE FUNCTION next_of(n int) RETURNS int RETURN n + 1;
CREATE FUNCTION keep(k int, v text) RETURNS bigint BEGIN ATOMIC INSERT INTO kept VALUES (next_of(k), v); UPDATE kept SET v = upper(kept.v) WHERE kept.k > keep.k; SELECT count(*) FROM kept; END;
ALTER TABLE kept RENAME v TO value;
ALTER TABLE kept RENAME TO stored;
SELECT keep(1, 'a'), keep(2, 'b');
SELECT * FROM stored ORDER BY 1;
DROP FUNCTION next_of;
DROP TABLE stored;
ALTER TABLE stored DROP value;

-- procedures
CREATE PROCEDURE remember(w text) LANGUAGE sql AS 'INSERT INTO log (what) VALUES (w)';
CALL remember('called');
CREATE PROCEDURE swap(INOUT a int, b int, OUT c text) LANGUAGE sql AS 'CALL remember(''swap '' || a); SELECT b, a::text';
CALL swap(1, 2, NULL);
CALL swap(b => 4, c => NULL, a => 3);
SELECT what FROM log WHERE n > 9 ORDER BY n;
SELECT remember('x');
CALL greet();
CALL nothing();
CALL remember((SELECT 'x'));
DROP FUNCTION remember(text);
ALTER PROCEDURE remember STRICT;
DROP PROCEDURE swap(int, int, text);
DO LANGUAGE sql 'SELECT 1';

-- aggregates
CREATE FUNCTION join_two(text, text) RETURNS text LANGUAGE sql STRICT AS 'SELECT $1 || ''+'' || $2';
CREATE AGGREGATE joined(text) (SFUNC = join_two, STYPE = text);
CREATE AGGREGATE collect(anycompatible) (SFUNC = array_append, STYPE = anycompatiblearray, INITCOND = '{}');
CREATE AGGREGATE product (BASETYPE = numeric, SFUNC = numeric_mul, STYPE = numeric, INITCOND = 1, FINALFUNC = numeric_uminus);
SELECT joined(name ORDER BY id DESC), collect(id), product(id), collect(DISTINCT 1) FILTER (WHERE id > 1) FROM items;
SELECT joined(name), collect(name), product(price) FROM items WHERE false;
SELECT id, joined(name) OVER (ORDER BY id), product(id) OVER (ORDER BY id ROWS 1 PRECEDING) FROM items ORDER BY 1;
SELECT x % 3, cardinality(collect(x)) FROM generate_series(1, 1000) x GROUP BY 1 ORDER BY 1;
CREATE AGGREGATE wrong(int) (SFUNC = join_two, STYPE = text);
DROP FUNCTION join_two;
DROP FUNCTION joined(text);

-- what the catalog shows
COMMENT ON FUNCTION greet IS 'says hello';
COMMENT ON AGGREGATE joined(text) IS 'with plus signs';
ALTER FUNCTION first_id() STABLE STRICT SECURITY DEFINER COST 7 PARALLEL SAFE SET search_path = other, "My schema" SET work_mem = '8MB';
CREATE PROCEDURE both_ways(INOUT a int, c int, OUT b text) BEGIN ATOMIC SELECT a + c, 'x'; END;
REVOKE ALL ON FUNCTION twice FROM PUBLIC;
SELECT oid::regprocedure::text, oid::regproc::text, prokind, provolatile, proisstrict, proretset, prosecdef, procost, prorows, pronargs, pronargdefaults, provariadic, proargmodes, proargnames, proconfig, proacl IS NULL, prorettype::regtype::text, obj_description(oid, 'pg_proc'), pg_function_is_visible(oid), pg_get_expr(proargdefaults, 0) FROM pg_proc WHERE pronamespace IN ('public'::regnamespace, 'other'::regnamespace);
SELECT pg_get_function_arguments(oid), pg_get_function_identity_arguments(oid), pg_get_function_result(oid) FROM pg_proc WHERE pronamespace = 'public'::regnamespace;
SELECT pg_get_functiondef(oid) FROM pg_proc WHERE proname IN ('first_id', 'greet', 'pairs', 'remember', 'next_of', 'split');
SELECT pg_get_functiondef('both_ways'::regproc);
SELECT pg_get_functiondef('keep(int, text)'::regprocedure);
SELECT aggfnoid::text, aggtransfn::text, aggfinalfn::text, aggtranstype::regtype::text, agginitval FROM pg_aggregate WHERE aggfnoid::oid > 16383;
SELECT routine_name, routine_type, data_type, type_udt_name, external_language, security_type, is_deterministic FROM information_schema.routines WHERE routine_schema = 'public';
SELECT ordinal_position, parameter_mode, parameter_name, data_type, udt_name, parameter_default FROM information_schema.parameters WHERE specific_schema = 'public';
SELECT lanname, lanispl, lanpltrusted FROM pg_language;
SELECT has_function_privilege('twice(anyelement)', 'execute'), to_regproc('nothing'), to_regprocedure('other.add(int, int)')::text;
