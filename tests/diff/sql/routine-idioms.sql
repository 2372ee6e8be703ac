-- What the functions and triggers of applications do, beyond the manual's examples.

-- A body finds the types of its variables with the routine's own role and search path.
CREATE ROLE idioms_guest;
CREATE SCHEMA vault;
CREATE TABLE vault.secret (id int, word text);
INSERT INTO vault.secret VALUES (1, 'open');
CREATE DOMAIN vault.label AS text;
CREATE FUNCTION peek() RETURNS text SECURITY DEFINER LANGUAGE plpgsql AS $$
DECLARE a vault.secret; b vault.secret%ROWTYPE; c vault.secret.word%TYPE;
BEGIN SELECT * INTO a FROM vault.secret; b := a; c := b.word; RETURN c; END $$;
CREATE FUNCTION labelled() RETURNS text SECURITY DEFINER SET search_path = vault, pg_temp LANGUAGE plpgsql AS $$
DECLARE l label := 'x'; s secret; BEGIN RETURN l; END $$;
SET check_function_bodies = off;
CREATE FUNCTION as_caller() RETURNS int LANGUAGE plpgsql AS $$ DECLARE a vault.secret; BEGIN RETURN 1; END $$;
RESET check_function_bodies;
SET ROLE idioms_guest;
SELECT peek();
CREATE DOMAIN pg_temp.label AS text CHECK (false);
SELECT labelled();
SELECT as_caller();
SELECT as_caller();
CREATE FUNCTION pg_temp.native(text) RETURNS text LANGUAGE internal AS 'lower';
DROP DOMAIN pg_temp.label;
RESET ROLE;
SELECT as_caller();
DROP ROLE idioms_guest;

-- A star among the VALUES of an INSERT.
CREATE TABLE item (id int PRIMARY KEY, gone int, name text);
ALTER TABLE item DROP gone;
CREATE TABLE item_log (n serial, what text DEFAULT 'none', id int, name varchar(20));
CREATE FUNCTION log_item() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO item_log VALUES (DEFAULT, TG_OP, NEW.*); RETURN NULL; END $$;
CREATE TRIGGER log_item AFTER INSERT ON item FOR EACH ROW EXECUTE FUNCTION log_item();
INSERT INTO item SELECT g, 'n' || g FROM generate_series(1, 4) g;
DO $$ DECLARE r item := (7, 'seven'); BEGIN
    INSERT INTO item_log (id, name) VALUES (r.*), (8, 'eight'), ((r).*);
    INSERT INTO item_log VALUES (DEFAULT, DEFAULT, r.*), (DEFAULT, 'two', r.*);
    INSERT INTO item_log (what, id, name) VALUES (unnest('{a,b}'::text[]), r.*);
    EXECUTE 'INSERT INTO item_log (id, name) VALUES ($1.*)' USING r;
    MERGE INTO item_log USING item ON false WHEN NOT MATCHED AND item.id = 2 THEN INSERT (id, name) VALUES (item.*);
END $$;
INSERT INTO item_log (id, name) VALUES (('(9,nine)'::item).*);
INSERT INTO item_log (id) VALUES (('(9,nine)'::item).*);
INSERT INTO item_log (what, id, name) VALUES (('(9,nine)'::item).*);
INSERT INTO item_log (id, name) VALUES (('(9,nine)'::item).*), (1);
INSERT INTO item_log (id, name) VALUES (nobody.*);
SELECT what, id, name FROM item_log ORDER BY n;

-- A composite type before %ROWTYPE and %TYPE. Without a row, no domain of a field is checked.
CREATE DOMAIN needed AS text NOT NULL;
CREATE TYPE pair AS (k needed, v numeric(4, 1));
CREATE FUNCTION first_pair(least_id pair.v%TYPE) RETURNS text LANGUAGE plpgsql AS $$
DECLARE p pair%ROWTYPE; v pair.v%TYPE := 1.26;
BEGIN SELECT name, id INTO p FROM item WHERE id >= least_id ORDER BY id; RETURN concat(p, v, FOUND); END $$;
SELECT first_pair(2), first_pair(99);

-- System columns of OLD and NEW.
CREATE TABLE page (title text, is_gone bool DEFAULT false);
CREATE TABLE page_past (title text, source text);
CREATE FUNCTION keep_page() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' THEN UPDATE page SET is_gone = true WHERE ctid = OLD.ctid AND xmin = OLD.xmin; RETURN NULL; END IF;
    IF OLD.xmin::text::bigint <> txid_current() % 4294967296 THEN INSERT INTO page_past VALUES (OLD.title, OLD.tableoid::regclass); END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER keep_page BEFORE UPDATE OR DELETE ON page FOR EACH ROW EXECUTE FUNCTION keep_page();
INSERT INTO page VALUES ('a'), ('b');
BEGIN;
UPDATE page SET title = 'a1' WHERE title = 'a';
UPDATE page SET title = 'a2' WHERE title = 'a1';
SAVEPOINT s;
UPDATE page SET title = 'lost' WHERE title = 'b';
ROLLBACK TO s;
UPDATE page SET title = 'b1' WHERE title = 'b';
COMMIT;
DELETE FROM page WHERE title = 'b1';
SELECT * FROM page ORDER BY title;
SELECT * FROM page_past ORDER BY title;
SELECT min(age(xmin)) FROM page WHERE title = 'none';
SELECT age(relfrozenxid) < 1000000, mxid_age(relminmxid) < 1000000 FROM pg_class WHERE oid = 'page'::regclass;

-- The action of a foreign key counts as a level of triggers.
CREATE TABLE thread (id int PRIMARY KEY);
CREATE TABLE reply (id int PRIMARY KEY, thread int REFERENCES thread ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE vote (reply int REFERENCES reply ON DELETE CASCADE);
CREATE TABLE depths (what text, depth int);
CREATE FUNCTION note_depth() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO depths VALUES (concat_ws(' ', TG_TABLE_NAME, TG_NAME, TG_OP), pg_trigger_depth()); RETURN coalesce(NEW, OLD); END $$;
CREATE TRIGGER before_all BEFORE UPDATE OR DELETE ON reply EXECUTE FUNCTION note_depth();
CREATE TRIGGER before_row BEFORE DELETE ON vote FOR EACH ROW EXECUTE FUNCTION note_depth();
CREATE TRIGGER after_row AFTER DELETE ON vote FOR EACH ROW EXECUTE FUNCTION note_depth();
CREATE TRIGGER direct_row AFTER DELETE ON reply FOR EACH ROW WHEN (pg_trigger_depth() = 0) EXECUTE FUNCTION note_depth();
CREATE TRIGGER direct_all AFTER DELETE ON vote WHEN (pg_trigger_depth() = 0) EXECUTE FUNCTION note_depth();
CREATE TRIGGER indirect BEFORE DELETE ON vote FOR EACH ROW WHEN (pg_trigger_depth() = 1) EXECUTE FUNCTION note_depth();
INSERT INTO thread VALUES (1), (2);
INSERT INTO reply VALUES (1, 1), (2, 2);
INSERT INTO vote VALUES (1), (2);
UPDATE thread SET id = 3 WHERE id = 2;
DELETE FROM thread WHERE id = 1;
SELECT * FROM depths;
DELETE FROM reply;
SELECT * FROM depths;

-- An index or a generated column may call a function whose one expression is immutable.
CREATE FUNCTION folded(text) RETURNS text LANGUAGE sql AS 'SELECT translate(upper($1), ''.'', '''')';
CREATE FUNCTION dated(text) RETURNS text LANGUAGE sql AS 'SELECT $1 || now()';
CREATE FUNCTION opaque(text) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
CREATE TABLE brand (name varchar, plain text GENERATED ALWAYS AS (folded(name)) STORED);
INSERT INTO brand SELECT 'b.' || g FROM generate_series(1, 50) g;
CREATE UNIQUE INDEX ON brand (folded(name));
CREATE INDEX ON brand (length(folded(name))) WHERE folded(name) > 'B4';
CREATE INDEX ON brand (dated(name));
CREATE INDEX ON brand (opaque(name));
CREATE INDEX ON brand (folded(opaque(name)));
INSERT INTO brand VALUES ('B7');
INSERT INTO brand VALUES ('B7') ON CONFLICT (folded(name)) DO NOTHING;
DO $$ DECLARE line text; BEGIN
    SET LOCAL enable_seqscan = off;
    FOR line IN EXPLAIN SELECT * FROM brand WHERE folded(name) = folded('b7') LOOP IF line ~ 'Index Cond' THEN RETURN; END IF; END LOOP;
    RAISE 'the index is not used';
END $$;
SELECT * FROM brand WHERE folded(name) = folded('b7');

-- t.f is f(t).
CREATE FUNCTION caption(item) RETURNS text STABLE LANGUAGE sql AS 'SELECT $1.id || $1.name';
CREATE VIEW captions AS SELECT i.caption FROM item i WHERE i.caption > '2';
SELECT * FROM captions ORDER BY 1;
SELECT (i).caption FROM item i WHERE id = 1;
SELECT page.caption FROM page;

-- A function that only selects a void returns that, not null.
CREATE FUNCTION ring() RETURNS void LANGUAGE sql AS $$ SELECT pg_notify('bell', '') $$;
CREATE FUNCTION idle() RETURNS void LANGUAGE sql AS $$ SELECT 1 $$;
SELECT ring() IS NULL, idle() IS NULL;

-- Another name for a built-in function.
CREATE SCHEMA extras;
CREATE EXTENSION unaccent SCHEMA extras;
CREATE FUNCTION bare(regdictionary, text) RETURNS text IMMUTABLE STRICT LANGUAGE c AS '$libdir/unaccent', 'unaccent_dict';
CREATE FUNCTION small(text) RETURNS text IMMUTABLE STRICT LANGUAGE internal AS 'lower';
CREATE INDEX ON item (bare('extras.unaccent', name));
SELECT small(bare('extras.unaccent', 'ÉCOLE'));

-- Names of types in signatures, and the domains of information_schema.
CREATE FUNCTION flags(c char(3), b bit(8)[]) RETURNS char LANGUAGE sql AS 'SELECT c';
SELECT oid::regprocedure::text, pg_get_function_arguments(oid), pg_get_function_result(oid) FROM pg_proc WHERE proname = 'flags';
SELECT 'item'::information_schema.sql_identifier = 'item', 3::information_schema.cardinal_number + 1;
CREATE AGGREGATE any_of (bool) (SFUNC = boolor_statefunc, STYPE = bool);
SELECT any_of(id = 2), booland_statefunc(true, false) FROM item;
create aggregate tally(*) (sfunc = int8inc, stype = int8, initcond = '0');
select tally(*) from generate_series(1, 3);
select int8inc(9223372036854775807);
