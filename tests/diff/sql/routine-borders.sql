-- Where routines meet locks, schema changes, the modes of a transaction, and the catalog's views.

-- FOR UPDATE passes over a row that a function of its own statement has changed or deleted.
CREATE TABLE job (id int PRIMARY KEY, n int);
INSERT INTO job VALUES (1, 0), (2, 0), (3, 0);
CREATE FUNCTION touch(which int) RETURNS bool LANGUAGE sql AS 'UPDATE job SET n = n + 1 WHERE id = which AND id = 2; SELECT true';
SELECT * FROM job WHERE touch(id) FOR UPDATE;
SELECT * FROM job WHERE touch(id) FOR SHARE;
SELECT * FROM job WHERE touch(id) FOR KEY SHARE;
SELECT id, n, touch(id + 1) FROM job FOR UPDATE;
WITH changed AS (UPDATE job SET n = 11 WHERE id = 3 RETURNING id) SELECT * FROM job FOR UPDATE;
DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM job FOR UPDATE LOOP UPDATE job SET n = 30 WHERE id = r.id; END LOOP; END $$;
SELECT * FROM job;

-- A variable keeps its fields when its type changes.
CREATE TYPE pair AS (a int, b text);
CREATE TABLE said (line text);
DO $$ DECLARE p pair := (1, 'x'); BEGIN ALTER TYPE pair ADD ATTRIBUTE c int; INSERT INTO said VALUES (p.a || p.b); END $$;
DO $$ DECLARE p pair := (1, 'x', 2); BEGIN ALTER TYPE pair DROP ATTRIBUTE b; INSERT INTO said VALUES (p.a), (p.c); END $$;
DO $$ DECLARE r record; BEGIN r := (5, 6)::pair; ALTER TYPE pair ADD ATTRIBUTE e int; INSERT INTO said VALUES (r.c); END $$;
DO $$ DECLARE p pair; BEGIN ALTER TYPE pair ADD ATTRIBUTE f int; p := (1, 2, 3, 4); p.f := 9; INSERT INTO said VALUES (p::text); END $$;
DO $$ DECLARE j job; BEGIN SELECT * INTO j FROM job WHERE id = 1; ALTER TABLE job ADD more int; INSERT INTO said VALUES (j.n); END $$;
DO $$ DECLARE j job; BEGIN SELECT * INTO j FROM job WHERE id = 1; ALTER TABLE job DROP more; INSERT INTO said VALUES (j::text); END $$;
DO $$ DECLARE j job; BEGIN j := (7, 7); ALTER TABLE job ADD more int; INSERT INTO job SELECT j.*; END $$;
DO $$ DECLARE p pair := (1, 2, 3, 4); BEGIN ALTER TYPE pair ALTER ATTRIBUTE f TYPE int8; INSERT INTO said VALUES (p.a); END $$;
DO $$ DECLARE p pair := (1, 2, 3, 4);
BEGIN
    BEGIN ALTER TYPE pair ADD ATTRIBUTE g int; RAISE 'back'; EXCEPTION WHEN raise_exception THEN INSERT INTO said VALUES (p::text); END;
END $$;
SELECT * FROM said;
SELECT * FROM job;

-- A stored body keeps the type of a column that it uses.
CREATE TABLE stock (id int, n int, other int);
CREATE SEQUENCE ticket;
CREATE FUNCTION total() RETURNS bigint BEGIN ATOMIC SELECT sum(n) FROM stock; END;
CREATE FUNCTION next_ticket(step bigint DEFAULT nextval('ticket'), OUT n bigint, label text DEFAULT 'a' || 'b') RETURN total() + step;
CREATE PROCEDURE put(x int) BEGIN ATOMIC INSERT INTO stock (id) VALUES (x + nextval('ticket')); END;
ALTER TABLE stock ALTER n TYPE bigint;
ALTER TABLE stock ALTER id TYPE text;
ALTER TABLE stock ALTER other TYPE bigint;

-- What routines use, and what uses them.
CREATE VIEW totals AS SELECT total(), total() + 1 AS more;
CREATE FUNCTION fits(int) RETURNS bool IMMUTABLE RETURN $1 > 0;
ALTER TABLE stock ADD CONSTRAINT fitting CHECK (fits(n) AND fits(id));
CREATE DOMAIN fit AS int CONSTRAINT fit CHECK (fits(VALUE));
SELECT rtrim(specific_name, '0123456789'), routine_schema, routine_name, table_schema, table_name FROM information_schema.routine_table_usage;
SELECT routine_name, table_name, column_name FROM information_schema.routine_column_usage;
SELECT routine_name, sequence_schema, sequence_name FROM information_schema.routine_sequence_usage;
SELECT rtrim(specific_name, '0123456789'), routine_schema, rtrim(routine_name, '0123456789') FROM information_schema.routine_routine_usage
    WHERE specific_schema = 'public';
SELECT table_name, rtrim(specific_name, '0123456789') FROM information_schema.view_routine_usage WHERE table_schema = 'public';
SELECT constraint_name, rtrim(specific_name, '0123456789') FROM information_schema.check_constraint_routine_usage;
SELECT i, pg_get_function_arg_default('next_ticket'::regproc, i) FROM generate_series(0, 4) i;
SELECT pg_get_function_arg_default(0, 1), pg_get_function_arg_default('total'::regproc, 1);
DROP SEQUENCE ticket;

-- A polymorphic input and a fixed state do not fit one polymorphic family.
CREATE FUNCTION gather(anyarray, anyelement) RETURNS anyarray LANGUAGE sql AS 'SELECT $1 || $2';
CREATE FUNCTION keep(int[], anyelement) RETURNS int[] LANGUAGE sql AS 'SELECT $1';
CREATE AGGREGATE wrong(anyelement) (SFUNC = gather, STYPE = int[], INITCOND = '{}');
CREATE AGGREGATE open(anyelement) (SFUNC = gather, STYPE = anyarray, INITCOND = '{}');
CREATE AGGREGATE fixed(int) (SFUNC = gather, STYPE = int[], INITCOND = '{}');
CREATE AGGREGATE half(anyelement) (SFUNC = keep, STYPE = int[], INITCOND = '{}');

-- The check of a domain changes the catalog.
CREATE FUNCTION logs(v int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN EXECUTE format('CREATE TABLE made_%s ()', v); RETURN v < 100; END $$;
CREATE DOMAIN logged AS int CHECK (logs(VALUE)) CHECK (VALUE > 0);
CREATE TABLE holder (v logged);
INSERT INTO holder VALUES (1), (2);
INSERT INTO holder SELECT generate_series(3, 5);
DO $$ BEGIN PERFORM 6::logged, '7'::logged; END $$;
DO $$ BEGIN PERFORM 100::logged; END $$;
SELECT count(*) FROM pg_class WHERE relname LIKE 'made\_%';
CREATE FUNCTION changes(v int) RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
    IF v = 1 THEN ALTER DOMAIN changing DROP CONSTRAINT b; END IF;
    IF v = 2 THEN DROP DOMAIN changing; END IF;
    IF v = 3 THEN ALTER TABLE changed ADD w int; END IF;
    IF v = 4 THEN BEGIN ALTER DOMAIN changing SET NOT NULL; PERFORM 5::changing; RAISE 'back'; EXCEPTION WHEN raise_exception THEN NULL; END; END IF;
    RETURN true;
END $$;
CREATE DOMAIN changing AS int CONSTRAINT a CHECK (changes(VALUE)) CONSTRAINT b CHECK (VALUE > 0);
DO $$ BEGIN PERFORM 4::changing; END $$;
CREATE TABLE changed (v changing);
INSERT INTO changed VALUES (3);
DROP TABLE changed;
DO $$ BEGIN PERFORM 1::changing; END $$;

-- It also checks another value of its own domain.
CREATE FUNCTION below(v int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN IF v > 0 THEN PERFORM (v - 1)::deep; END IF; RETURN v; END $$;
CREATE DOMAIN deep AS int CHECK (VALUE = below(VALUE));
SELECT 3::deep::int;

-- READ ONLY inside a function.
CREATE FUNCTION freeze_all() RETURNS int LANGUAGE plpgsql AS $$ BEGIN SET TRANSACTION READ ONLY; RETURN 50; END $$;
CREATE FUNCTION frozen() RETURNS text SET transaction_read_only = on LANGUAGE sql AS 'SELECT current_setting(''transaction_read_only'')';
INSERT INTO job VALUES (freeze_all());
UPDATE job SET n = freeze_all() WHERE id = 1;
BEGIN;
SELECT freeze_all();
SHOW transaction_read_only;
INSERT INTO job VALUES (51);
ROLLBACK;
BEGIN;
SELECT frozen();
INSERT INTO job VALUES (52);
COMMIT;
DO $$ BEGIN BEGIN SET TRANSACTION READ ONLY; EXCEPTION WHEN others THEN NULL; END; INSERT INTO job VALUES (53); END $$;
DO $$ BEGIN BEGIN SET TRANSACTION READ ONLY; INSERT INTO job VALUES (54); EXCEPTION WHEN others THEN INSERT INTO job VALUES (55); END; END $$;
DO $$ BEGIN SET TRANSACTION READ ONLY; INSERT INTO job VALUES (56); END $$;
DO $$ BEGIN SET TRANSACTION READ ONLY; SET TRANSACTION READ WRITE; END $$;
DO $$ BEGIN SET TRANSACTION READ ONLY; COMMIT; INSERT INTO job VALUES (57); END $$;
DO $$ BEGIN COMMIT; SET TRANSACTION READ ONLY; COMMIT AND CHAIN; INSERT INTO job VALUES (58); END $$;
DO $$ BEGIN COMMIT; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; INSERT INTO job VALUES (59); END $$;
DO $$ BEGIN SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; END $$;
BEGIN READ ONLY;
DO $$ BEGIN SET TRANSACTION READ WRITE; INSERT INTO job VALUES (60); END $$;
ROLLBACK;
SELECT id, n FROM job;

-- A set-returning function in SQL stands in the query, and keeps its rights, its locks and its type.
CREATE TABLE part (id int PRIMARY KEY, name text, owner name);
INSERT INTO part SELECT i, 'part ' || i, CASE WHEN i % 2 = 0 THEN 'borders_clerk' END FROM generate_series(1, 9) i;
CREATE FUNCTION parts(least_id int) RETURNS SETOF part STABLE LANGUAGE sql AS 'SELECT * FROM part WHERE id >= least_id ORDER BY id DESC';
CREATE FUNCTION inverses() RETURNS TABLE (id int, inverse int) STABLE BEGIN ATOMIC SELECT id, 100 / (id - 1) FROM part; END;
CREATE FUNCTION first_ids(n int) RETURNS SETOF int STABLE LANGUAGE sql AS 'SELECT (SELECT p.id + n - n) FROM parts(0) p ORDER BY id LIMIT n';
CREATE FUNCTION down(n int) RETURNS SETOF int STABLE LANGUAGE sql AS 'SELECT 1';
CREATE OR REPLACE FUNCTION down(n int) RETURNS SETOF int STABLE LANGUAGE sql AS 'SELECT n UNION ALL SELECT d FROM down(n - 1) d WHERE n > 0';
BEGIN;
SELECT * FROM inverses() WHERE id = 3;
COMMIT;
SELECT p, p.name, pg_typeof(p)::text, row_to_json(p)::text FROM parts(8) p;
CREATE VIEW whole_parts AS SELECT row_to_json(p)::text, (p).name, pg_typeof(p)::text FROM parts(8) p (a);
SELECT * FROM whole_parts;
DROP VIEW whole_parts;
SELECT array_agg(id) FROM parts(5);
SELECT a.id, f FROM part a, first_ids(a.id) f WHERE a.id < 4;
SELECT a.id, (SELECT count(*) FROM parts(a.id)), p FROM part a LEFT JOIN parts(a.id + 7) p ON true WHERE a.id < 4;
SELECT * FROM down(20);
SELECT a.id FROM part a, parts(9) p WHERE a.id = 1 FOR UPDATE;
PREPARE some_parts(int) AS SELECT name FROM parts($1) WHERE id < $1 + 2;
EXECUTE some_parts(3);
CREATE OR REPLACE FUNCTION parts(least_id int) RETURNS SETOF part STABLE LANGUAGE sql AS 'SELECT * FROM part WHERE id > least_id';
EXECUTE some_parts(3);
CREATE ROLE borders_clerk;
CREATE VIEW all_parts AS SELECT * FROM parts(0);
GRANT SELECT ON all_parts TO borders_clerk;
SET ROLE borders_clerk;
EXECUTE some_parts(3);
SELECT count(*) FROM all_parts;
RESET ROLE;
GRANT SELECT ON part TO borders_clerk;
ALTER TABLE part ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON part USING (owner = current_user);
SET ROLE borders_clerk;
SELECT (SELECT count(*) FROM parts(0)), count(*) FROM all_parts;
RESET ROLE;
REVOKE EXECUTE ON FUNCTION parts FROM PUBLIC;
SET ROLE borders_clerk;
EXECUTE some_parts(3);
RESET ROLE;
DROP OWNED BY borders_clerk;
DROP ROLE borders_clerk;
