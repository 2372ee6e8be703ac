-- Triggers: when they fire and in which order, under each way of writing; their catalog; what depends on them.
CREATE TABLE log (n int, what text);
CREATE FUNCTION say(what text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN INSERT INTO log SELECT count(*), what FROM log; END $$;
CREATE FUNCTION heard() RETURNS text[] LANGUAGE plpgsql AS $$
DECLARE lines text[] := ARRAY(SELECT what FROM log ORDER BY n); BEGIN DELETE FROM log; RETURN lines; END $$;
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM say(concat_ws(' ', TG_NAME, TG_WHEN, TG_OP, TG_TABLE_NAME, OLD, NEW, TG_ARGV));
    RETURN CASE WHEN TG_OP = 'DELETE' THEN OLD ELSE NEW END;
END $$;

-- Order.
CREATE TABLE t (id int PRIMARY KEY, gone int, v text, twice int GENERATED ALWAYS AS (id * 2) STORED);
ALTER TABLE t DROP gone;
CREATE TRIGGER bs BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON t EXECUTE FUNCTION tell();
CREATE TRIGGER br BEFORE INSERT OR UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION tell('it''s', 2, '');
CREATE TRIGGER ar AFTER INSERT OR UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER "as" AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON t EXECUTE FUNCTION tell();
CREATE TRIGGER of_v AFTER UPDATE OF v ON t FOR EACH ROW WHEN (OLD.* IS DISTINCT FROM NEW.* AND NEW.v <> 'quiet') EXECUTE FUNCTION tell();
INSERT INTO t VALUES (1, 'a'), (2, 'b');
SELECT heard();
UPDATE t SET v = 'a';
SELECT heard();
UPDATE t SET id = 3 WHERE id = 2 RETURNING *;
DELETE FROM t WHERE false;
SELECT heard();
INSERT INTO t VALUES (1, 'x'), (4, 'y') ON CONFLICT (id) DO UPDATE SET v = excluded.v;
SELECT heard();
MERGE INTO t USING (VALUES (1), (3), (5)) s (id) ON s.id = t.id
    WHEN MATCHED AND t.id = 1 THEN DELETE WHEN MATCHED THEN UPDATE SET v = 'm' WHEN NOT MATCHED THEN INSERT VALUES (s.id);
SELECT array_agg(l ORDER BY l COLLATE "C") FROM unnest(heard()) l;
WITH gone AS (DELETE FROM t WHERE id = 5 RETURNING id) INSERT INTO t SELECT id + 1 FROM gone;
SELECT heard();
TRUNCATE t;
SELECT heard();

-- The catalog.
SELECT tgname, tgtype, tgenabled, tgnargs, tgattr, tgargs, pg_get_triggerdef(oid), pg_get_triggerdef(oid, true) FROM pg_trigger
    WHERE NOT tgisinternal ORDER BY 1;
SELECT trigger_name, event_manipulation, action_order, action_condition, action_statement, action_orientation, action_timing
    FROM information_schema.triggers ORDER BY 1, 2;
SELECT trigger_name, event_object_column FROM information_schema.triggered_update_columns;
ALTER TABLE t RENAME v TO w;
ALTER TRIGGER of_v ON t RENAME TO of_w;
ALTER TRIGGER of_w ON t RENAME TO br;
COMMENT ON TRIGGER of_w ON t IS 'watches w';
SELECT pg_get_triggerdef(oid), obj_description(oid, 'pg_trigger') FROM pg_trigger WHERE tgname = 'of_w';
ALTER TABLE t ALTER w TYPE varchar;
ALTER TABLE t DROP w;
DROP FUNCTION tell();
ALTER TABLE t DROP w CASCADE;
ALTER TABLE t DISABLE TRIGGER USER, ENABLE ALWAYS TRIGGER br, ENABLE REPLICA TRIGGER ar;
INSERT INTO t VALUES (1);
SELECT heard();
DROP TRIGGER br ON t;
DROP TRIGGER br ON t;
DROP TRIGGER IF EXISTS br ON t;
CREATE OR REPLACE TRIGGER ar AFTER DELETE ON t FOR EACH ROW EXECUTE FUNCTION tell();
SELECT tgname, tgtype, tgenabled FROM pg_trigger WHERE NOT tgisinternal ORDER BY 1;
CREATE TRIGGER ar AFTER DELETE ON t EXECUTE FUNCTION tell();
CREATE TRIGGER bad INSTEAD OF INSERT ON t FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER bad BEFORE TRUNCATE ON t FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER bad BEFORE INSERT ON t FOR EACH ROW WHEN (OLD.id = 1) EXECUTE FUNCTION tell();
CREATE TRIGGER bad BEFORE INSERT ON t FOR EACH ROW WHEN (NEW.twice = 1) EXECUTE FUNCTION tell();
CREATE TRIGGER bad BEFORE INSERT ON t FOR EACH ROW WHEN ((SELECT true)) EXECUTE FUNCTION tell();
CREATE TRIGGER bad BEFORE INSERT ON t REFERENCING NEW TABLE n EXECUTE FUNCTION tell();
CREATE TRIGGER bad BEFORE INSERT ON t EXECUTE FUNCTION heard();
CREATE TRIGGER bad BEFORE INSERT ON t EXECUTE FUNCTION nobody();
SELECT tell();
DROP TABLE t;

-- The row of a BEFORE trigger is the one that counts.
CREATE TABLE shifted (id serial PRIMARY KEY, v int NOT NULL CHECK (v < 100), seen int, plus int GENERATED ALWAYS AS (v + 1) STORED);
CREATE FUNCTION shift() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.v = 0 THEN RETURN NULL; END IF;
    NEW.id := NEW.id + 10; NEW.v := coalesce(NEW.v, 7) * 2; NEW.seen := (SELECT count(*) FROM shifted);
    RETURN NEW;
END $$;
CREATE TRIGGER shift BEFORE INSERT OR UPDATE ON shifted FOR EACH ROW EXECUTE FUNCTION shift();
INSERT INTO shifted (v) VALUES (1), (0), (NULL) RETURNING *;
INSERT INTO shifted (v) VALUES (50);
INSERT INTO shifted VALUES (1, 1);
INSERT INTO shifted VALUES (1, 3) ON CONFLICT (id) DO UPDATE SET v = excluded.v RETURNING *;
UPDATE shifted SET v = 0;
SELECT * FROM shifted ORDER BY 1;
CREATE FUNCTION meddle() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN IF pg_trigger_depth() = 1 THEN UPDATE shifted SET v = 1 WHERE id >= OLD.id + TG_ARGV[0]::int; END IF; RETURN OLD; END $$;
DROP TRIGGER shift ON shifted;
CREATE TRIGGER meddle BEFORE DELETE ON shifted FOR EACH ROW EXECUTE FUNCTION meddle(0);
DELETE FROM shifted;
CREATE OR REPLACE TRIGGER meddle BEFORE DELETE ON shifted FOR EACH ROW EXECUTE FUNCTION meddle(1);
DELETE FROM shifted;
CREATE OR REPLACE TRIGGER meddle AFTER DELETE ON shifted FOR EACH ROW EXECUTE FUNCTION meddle(0);
DELETE FROM shifted WHERE id = 13;
SELECT * FROM shifted ORDER BY 1;
CREATE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO shifted (id, v) VALUES (NEW.id + 1, 1); RETURN NEW; END $$;
CREATE TRIGGER again AFTER INSERT ON shifted FOR EACH ROW EXECUTE FUNCTION again();
INSERT INTO shifted VALUES (100, 1);
CREATE OR REPLACE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN TRUNCATE shifted; RETURN NEW; END $$;
INSERT INTO shifted VALUES (100, 1);
CREATE OR REPLACE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN (1, 2); END $$;
CREATE OR REPLACE TRIGGER again BEFORE INSERT ON shifted FOR EACH ROW EXECUTE FUNCTION again();
INSERT INTO shifted VALUES (100, 1);
DROP FUNCTION again() CASCADE;
INSERT INTO shifted VALUES (100, 1);

-- Foreign keys share the queue, and transition tables see their actions.
CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE, up int REFERENCES child ON DELETE CASCADE);
INSERT INTO parent VALUES (1), (2), (3);
INSERT INTO child VALUES (1, 1, NULL), (2, 2, NULL), (3, 3, 1), (4, 3, 3);
CREATE FUNCTION tell_tables() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE line text;
BEGIN
    IF TG_OP = 'DELETE' THEN
        SELECT string_agg(o::text, '' ORDER BY id) INTO line FROM before o;
    ELSE
        EXECUTE 'SELECT string_agg(o.parent || ''>'' || n.parent, '','' ORDER BY id) FROM before o JOIN after n USING (id)' INTO line;
    END IF;
    PERFORM say(concat(TG_NAME, ' ', line));
    RETURN NULL;
END $$;
CREATE TRIGGER "A" AFTER DELETE ON parent FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER z AFTER DELETE ON parent FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER bs BEFORE UPDATE OR DELETE ON child EXECUTE FUNCTION tell();
CREATE TRIGGER br BEFORE UPDATE OF parent OR DELETE ON child FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER ar AFTER DELETE ON child FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER deleted AFTER DELETE ON child REFERENCING OLD TABLE before EXECUTE FUNCTION tell_tables();
CREATE TRIGGER updated AFTER UPDATE ON child REFERENCING OLD TABLE before NEW TABLE after EXECUTE FUNCTION tell_tables();
UPDATE parent SET id = id + 10 WHERE id < 3;
SELECT heard();
DELETE FROM parent WHERE id > 10;
SELECT heard();
CREATE FUNCTION adopt() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO parent VALUES (NEW.parent); RETURN NULL; END $$;
CREATE TRIGGER "Adopt" AFTER INSERT ON child FOR EACH ROW EXECUTE FUNCTION adopt();
INSERT INTO child VALUES (5, 5), (6, 6);
ALTER TRIGGER "Adopt" ON child RENAME TO too_late;
INSERT INTO child VALUES (7, 7);
CREATE OR REPLACE FUNCTION adopt() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN UPDATE child SET id = -id WHERE id = NEW.id; RETURN NULL; END $$;
ALTER TRIGGER too_late ON child RENAME TO "Escape";
INSERT INTO child VALUES (8, 8);
SELECT * FROM child ORDER BY 1;

-- Constraint triggers.
CREATE TABLE entry (amount int);
CREATE FUNCTION balanced() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM say(NEW.amount::text);
    IF (SELECT sum(amount) FROM entry) <> 0 THEN RAISE check_violation; END IF;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER balanced AFTER INSERT ON entry FROM parent INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION balanced();
SELECT conname, contype, condeferred, pg_get_constraintdef(c.oid), pg_get_triggerdef(g.oid) FROM pg_constraint c
    JOIN pg_trigger g ON tgconstraint = c.oid WHERE conrelid = 'entry'::regclass;
INSERT INTO entry VALUES (1);
BEGIN;
INSERT INTO entry VALUES (1);
SAVEPOINT s;
INSERT INTO entry VALUES (5);
TRUNCATE entry;
ROLLBACK TO s;
INSERT INTO entry VALUES (-1);
SAVEPOINT s;
SET CONSTRAINTS balanced IMMEDIATE;
SELECT heard();
INSERT INTO entry VALUES (2);
ROLLBACK TO s;
COMMIT;
SELECT heard();
DROP TABLE parent CASCADE;
INSERT INTO entry VALUES (1);

-- Views.
CREATE TABLE person (id int PRIMARY KEY, name text);
CREATE VIEW loud AS SELECT id, upper(name) AS name, count(*) OVER () AS total FROM person;
CREATE VIEW some_loud AS SELECT id, name FROM loud WHERE id < 10 WITH CHECK OPTION;
CREATE FUNCTION write_loud() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP <> 'INSERT' THEN DELETE FROM person WHERE id = OLD.id; END IF;
    IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;
    IF NEW.name = 'skip' THEN RETURN NULL; END IF;
    INSERT INTO person VALUES (NEW.id, lower(NEW.name));
    NEW.total := -1;
    RETURN NEW;
END $$;
CREATE TRIGGER write INSTEAD OF INSERT OR UPDATE OR DELETE ON loud FOR EACH ROW EXECUTE FUNCTION write_loud();
CREATE TRIGGER told INSTEAD OF UPDATE ON loud FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER after AFTER UPDATE OF name ON loud EXECUTE FUNCTION tell();
CREATE TRIGGER bad BEFORE UPDATE ON loud FOR EACH ROW EXECUTE FUNCTION tell();
INSERT INTO loud VALUES (1, 'Ann'), (2, 'skip'), (3, 'Bob') RETURNING *;
UPDATE loud l SET name = name || s.x FROM (VALUES (3, '!')) s (id, x) WHERE s.id = l.id RETURNING l.*, s.x;
UPDATE some_loud SET id = id + 1 WHERE name = 'ANN' RETURNING *;
UPDATE some_loud SET id = id + 10;
WITH gone AS (DELETE FROM loud WHERE id IN (SELECT max(id) FROM person) RETURNING loud) SELECT * FROM gone;
SELECT heard(), * FROM person;
CREATE OR REPLACE VIEW loud AS SELECT id, upper(name) AS name, 0::bigint AS total FROM person;
DELETE FROM loud RETURNING *;
SELECT is_trigger_updatable, pg_relation_is_updatable('loud', true) FROM information_schema.views WHERE table_name = 'loud';

-- The functions that are built in.
CREATE TABLE page (title text, body varchar, words tsvector);
CREATE TRIGGER words BEFORE INSERT OR UPDATE ON page FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger(words, 'pg_catalog.english', title, body);
CREATE TRIGGER zz BEFORE UPDATE ON page FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
INSERT INTO page VALUES ('Fat cats', 'sat on mats'), (NULL, 'dogs') RETURNING words;
UPDATE page SET body = 'dogs' RETURNING words;
SELECT suppress_redundant_updates_trigger();

-- A view with an INSTEAD OF trigger asks for the privileges that a table would.
CREATE ROLE triggers_clerk;
GRANT UPDATE (name), SELECT (id) ON loud TO triggers_clerk;
GRANT ALL ON person, log TO triggers_clerk;
INSERT INTO person VALUES (1, 'eve');
SET ROLE triggers_clerk;
UPDATE loud SET name = 'a' WHERE id = 1;
UPDATE loud SET name = 'b' WHERE name = 'A';
UPDATE loud SET name = name;
UPDATE loud SET name = 'c' RETURNING name;
UPDATE loud SET id = 2;
DELETE FROM loud;
RESET ROLE;
DROP OWNED BY triggers_clerk;
DROP ROLE triggers_clerk;

-- Many rows: more than a batch, a checked key and a bulk delete.
CREATE TABLE many (id int PRIMARY KEY, up int REFERENCES many ON DELETE SET NULL, v int);
CREATE INDEX ON many (up);
CREATE TABLE tally (n bigint);
CREATE FUNCTION count_rows() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO tally SELECT count(*) FROM changed; RETURN NULL; END $$;
CREATE FUNCTION count_row() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO tally VALUES (1); RETURN OLD; END $$;
CREATE TRIGGER inserted AFTER INSERT ON many REFERENCING NEW TABLE changed EXECUTE FUNCTION count_rows();
CREATE TRIGGER updated AFTER UPDATE ON many REFERENCING OLD TABLE changed EXECUTE FUNCTION count_rows();
CREATE TRIGGER deleted BEFORE DELETE ON many FOR EACH ROW EXECUTE FUNCTION count_row();
INSERT INTO many SELECT g, 1 + g % 3 FROM generate_series(1, 1300) g;
DELETE FROM many WHERE id <= 1100;
SELECT n, count(*) FROM tally GROUP BY 1 ORDER BY 1;
-- With a BEFORE UPDATE trigger, each update counts as one of all generated columns.
create table priced (net int, remark text, gross int generated always as (net + 1) stored);
insert into priced values (1);
create function refuse_gross() returns trigger language plpgsql as $$ begin raise 'gross'; end $$;
create function raise_net() returns trigger language plpgsql as $$ begin new.net := 2; return new; end $$;
create trigger refuse_gross after update of gross on priced for each row execute function refuse_gross();
update priced set remark = 'a';
create trigger raise_net before update on priced for each row execute function raise_net();
update priced set remark = 'b';
alter table priced disable trigger raise_net;
update priced set remark = 'c';
