-- The inserts of several triggers, of BEFORE triggers and of partitions wait, and run together. That may not show.
CREATE TABLE item (id serial PRIMARY KEY, v int CHECK (v <> -7));
CREATE TABLE one (n serial PRIMARY KEY, line text, v int UNIQUE);
CREATE TABLE two (n serial, id int, line jsonb) PARTITION BY HASH (id);
CREATE TABLE two_0 PARTITION OF two FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE two_1 PARTITION OF two FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE FUNCTION to_one() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO one (line, v) VALUES (concat_ws(' ', TG_NAME, TG_OP, TG_TABLE_NAME, OLD.id, NEW.id), CASE WHEN NEW.v < 0 THEN NEW.v END);
    IF NEW.v = 1001 THEN RETURN NULL; END IF;
    IF NEW.v = 1002 THEN NEW.v := (SELECT count(*) FROM one) * 1000 + (SELECT count(*) FROM two); END IF;
    IF NEW.v = 1003 THEN NEW.v := 3; END IF;
    RETURN coalesce(NEW, OLD);
END $$;
CREATE FUNCTION to_two() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO two (id, line) VALUES (coalesce(NEW.id, OLD.id), to_jsonb(NEW));
    RETURN coalesce(NEW, OLD);
END $$;
CREATE VIEW digest (name, rows, sum) AS SELECT 'item', count(*), md5(string_agg(t::text, '' ORDER BY id)) FROM item t
    UNION ALL SELECT 'one', count(*), md5(string_agg(t::text, '' ORDER BY n)) FROM one t
    UNION ALL SELECT 'two', count(*), md5(string_agg(t::text, '' ORDER BY n)) FROM two t;

-- BEFORE triggers change and skip rows, and read what the earlier ones have inserted.
CREATE TRIGGER a BEFORE INSERT OR UPDATE OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION to_one();
CREATE TRIGGER b BEFORE INSERT OR UPDATE OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION to_two();
INSERT INTO item (v) SELECT CASE WHEN i % 10 = 0 THEN 1000 + i / 10 ELSE i END FROM generate_series(1, 60) i RETURNING *;
SELECT lastval();
UPDATE item SET v = v + 1;
DELETE FROM item WHERE id > 50;
INSERT INTO item (v) SELECT generate_series(2001, 3200);
TABLE digest;
INSERT INTO item SELECT i, CASE WHEN i IN (9006, 9008) THEN -1 WHEN i = 9009 THEN -7 END FROM generate_series(9001, 9020) i;
INSERT INTO item SELECT i, CASE WHEN i IN (9006, 9012) THEN -1 WHEN i = 9009 THEN -7 END FROM generate_series(9001, 9020) i;
TRUNCATE item, one, two RESTART IDENTITY;

-- The statement itself looks: by a function in a check or in WHEN, or by a sequence.
CREATE FUNCTION is_next(id int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RETURN id = (SELECT count(*) FROM one); END $$;
ALTER TABLE item ADD CONSTRAINT in_turn CHECK (id < 9 OR is_next(id));
INSERT INTO item (v) SELECT generate_series(1, 20);
ALTER TABLE item DROP CONSTRAINT in_turn;
CREATE TRIGGER c AFTER INSERT ON item FOR EACH ROW WHEN (is_next(NEW.id)) EXECUTE FUNCTION to_two();
INSERT INTO item (v) SELECT generate_series(1, 20);
DROP TRIGGER c ON item;
INSERT INTO item (id, v) SELECT 100 + i, nextval('one_n_seq') FROM generate_series(1, 20) i;
INSERT INTO item (id, v) SELECT 200 + i, currval('two_n_seq') FROM generate_series(1, 20) i;
ALTER TABLE item ALTER id SET DEFAULT 1000 + nextval('two_n_seq');
INSERT INTO item (v) SELECT generate_series(1, 20);
TABLE digest;

-- AFTER triggers: two tables, one table by one statement, and one table by two statements.
DROP TRIGGER a ON item;
DROP TRIGGER b ON item;
CREATE TABLE part (id int REFERENCES item ON DELETE CASCADE);
CREATE TRIGGER a AFTER INSERT OR UPDATE OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION to_one();
CREATE TRIGGER b AFTER INSERT OR UPDATE OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION to_two();
CREATE TRIGGER c AFTER UPDATE ON item FOR EACH ROW EXECUTE FUNCTION to_one();
INSERT INTO item SELECT i, CASE i WHEN 320 THEN 1002 END FROM generate_series(301, 340) i;
INSERT INTO part SELECT id FROM item;
UPDATE item SET v = 1 WHERE id BETWEEN 301 AND 340;
CREATE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO one (line) VALUES ('again'); RETURN NULL; END $$;
CREATE TRIGGER d AFTER DELETE ON item FOR EACH ROW WHEN (OLD.id > 320) EXECUTE FUNCTION again();
DELETE FROM item WHERE id BETWEEN 301 AND 340;
TABLE digest;

-- Foreign keys between the tables: a row needs what a trigger has inserted before it, and must not find what comes later.
CREATE TABLE source (id int, needs int);
CREATE TABLE given (id int PRIMARY KEY);
CREATE TABLE taken (id int REFERENCES given);
CREATE FUNCTION give() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO given VALUES (NEW.id); RETURN NEW; END $$;
CREATE FUNCTION take() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO taken VALUES (NEW.needs); RETURN NEW; END $$;
CREATE TRIGGER a AFTER INSERT ON source FOR EACH ROW EXECUTE FUNCTION give();
CREATE TRIGGER b AFTER INSERT ON source FOR EACH ROW EXECUTE FUNCTION take();
INSERT INTO source SELECT i, i FROM generate_series(1, 10) i;
INSERT INTO source SELECT i, CASE i WHEN 11 THEN 12 END FROM generate_series(11, 20) i;
DROP TRIGGER b ON source;
ALTER TABLE source ADD FOREIGN KEY (needs) REFERENCES given;
INSERT INTO source SELECT i, i - 1 FROM generate_series(11, 20) i;
INSERT INTO source SELECT i, CASE i WHEN 27 THEN 27 END FROM generate_series(21, 30) i;
CREATE TABLE gone (id int REFERENCES item ON DELETE CASCADE);
CREATE FUNCTION to_gone() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO gone VALUES (coalesce(OLD.id, NEW.id)); RETURN coalesce(NEW, OLD); END $$;
CREATE TRIGGER e BEFORE INSERT OR DELETE ON item FOR EACH ROW WHEN (pg_trigger_depth() = 0) EXECUTE FUNCTION to_gone();
DELETE FROM item WHERE id BETWEEN 101 AND 120;
SELECT count(*) FROM gone;

-- Partitions in turn, rows that move, a view, and deferred triggers.
CREATE TABLE spread (id int PRIMARY KEY, v int) PARTITION BY HASH (id);
CREATE TABLE spread_0 PARTITION OF spread FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE spread_1 PARTITION OF spread FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE TRIGGER a AFTER INSERT OR UPDATE OR DELETE ON spread FOR EACH ROW EXECUTE FUNCTION to_one();
CREATE TRIGGER b BEFORE INSERT OR UPDATE OR DELETE ON spread FOR EACH ROW EXECUTE FUNCTION to_two();
INSERT INTO spread SELECT generate_series(1, 40);
UPDATE spread SET id = id + 100;
CREATE TABLE typed (n serial, type regtype, line text);
CREATE FUNCTION to_typed() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO typed (type, line) VALUES (pg_typeof(NEW), NEW); RETURN NULL; END $$;
CREATE TRIGGER c AFTER INSERT ON spread FOR EACH ROW EXECUTE FUNCTION to_typed();
INSERT INTO spread SELECT generate_series(11, 20);
SELECT type::text, line FROM typed;
CREATE VIEW front AS SELECT id, v FROM spread;
CREATE TRIGGER a INSTEAD OF INSERT ON front FOR EACH ROW EXECUTE FUNCTION to_one();
INSERT INTO front SELECT i, 1000 + i % 8 FROM generate_series(4, 20) i RETURNING *;
CREATE TABLE late (id int, v int);
CREATE CONSTRAINT TRIGGER a AFTER INSERT ON late INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION to_one();
INSERT INTO late SELECT generate_series(1, 20);
TABLE digest;
INSERT INTO late SELECT generate_series(1, 20), -5;

-- A cascade runs as the owner of its table. What waits keeps the role of the statement.
CREATE ROLE batches_clerk;
CREATE TABLE head (id int PRIMARY KEY);
CREATE TABLE tail (id int REFERENCES head ON DELETE CASCADE);
CREATE TABLE who (name name DEFAULT current_user, of text);
CREATE FUNCTION who() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO who (of) VALUES (TG_TABLE_NAME); RETURN OLD; END $$;
CREATE TRIGGER who AFTER DELETE ON head FOR EACH ROW EXECUTE FUNCTION who();
CREATE TRIGGER who BEFORE DELETE ON tail FOR EACH ROW EXECUTE FUNCTION who();
INSERT INTO head SELECT generate_series(1, 20);
INSERT INTO tail VALUES (7), (15);
GRANT ALL ON head, who TO batches_clerk;
SET ROLE batches_clerk;
DELETE FROM head;
RESET ROLE;
SELECT of, name = 'batches_clerk', count(*) FROM who GROUP BY 1, 2;
DROP OWNED BY batches_clerk;
DROP ROLE batches_clerk;
