-- Making and changing partitions and children, and what the catalogs say of them.
CREATE VIEW parts AS SELECT c.relname, relkind, pg_get_expr(relpartbound, c.oid) AS bound, pg_get_partkeydef(c.oid) AS key,
    pg_get_partition_constraintdef(c.oid) AS condition, inhparent::regclass::text AS parent
    FROM pg_class c LEFT JOIN pg_inherits ON inhrelid = c.oid AND relkind <> 'I' WHERE relkind IN ('r', 'p') AND c.oid >= 16384 AND relname !~ '^sql_';
CREATE VIEW cols AS SELECT attrelid::regclass::text AS t, attname, atttypid::regtype, attnotnull, attinhcount, attislocal
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE relkind IN ('r', 'p') AND c.oid >= 16384 AND attnum > 0 AND NOT attisdropped;
CREATE VIEW cons AS SELECT conrelid::regclass::text AS t, conname, contype, convalidated, coninhcount, conislocal, conparentid <> 0 AS is_copy
    FROM pg_constraint WHERE conrelid >= 16384;
CREATE VIEW idx AS SELECT indexrelid::regclass::text AS name, indisvalid, inhparent::regclass::text AS parent, pg_get_indexdef(indexrelid) AS def
    FROM pg_index LEFT JOIN pg_inherits ON inhrelid = indexrelid WHERE indrelid >= 16384 AND indexrelid::regclass::text !~ 'toast';

-- Keys and bounds.
CREATE TABLE bad (a int, b int) PARTITION BY LIST (a, b);
CREATE TABLE bad (a int) PARTITION BY RANGE (nope);
CREATE TABLE bad (a int) PARTITION BY RANGE ((random()));
CREATE TABLE bad (a int, b int PRIMARY KEY) PARTITION BY RANGE (a);
CREATE TABLE r (a int, b text, c int CHECK (c > 0)) PARTITION BY RANGE (a, b);
CREATE TABLE r1 PARTITION OF r FOR VALUES FROM (-5, MINVALUE) TO (1, 'm');
CREATE TABLE r3 PARTITION OF r FOR VALUES FROM (5, 'a') TO (5, MAXVALUE);
CREATE TABLE r2 PARTITION OF r FOR VALUES FROM (1, 'l') TO (2, 'a');
CREATE TABLE r2 PARTITION OF r FOR VALUES FROM (2, 'a') TO (5, 'b');
CREATE TABLE r2 PARTITION OF r FOR VALUES FROM (2, 'a') TO (2, 'a');
CREATE TABLE r2 PARTITION OF r FOR VALUES IN (2);
CREATE TABLE r2 PARTITION OF r (c NOT NULL) FOR VALUES FROM (1, 'm') TO (2 + 3, 'a') PARTITION BY LIST (c);
CREATE TABLE r21 PARTITION OF r2 FOR VALUES IN (3, 1, 3);
CREATE TABLE r22 PARTITION OF r2 FOR VALUES IN (2, 1);
CREATE TABLE r22 PARTITION OF r2 FOR VALUES IN (2, NULL);
CREATE TABLE rd PARTITION OF r DEFAULT;
CREATE TABLE rd2 PARTITION OF r DEFAULT;
SELECT * FROM parts ORDER BY 1;
SELECT * FROM pg_partition_tree('r') ORDER BY relid::text;
SELECT pg_partition_root('r21'), ARRAY(SELECT pg_partition_ancestors('r21'));

-- ATTACH checks the rows, and gives indexes and triggers.
INSERT INTO rd VALUES (7, 'x', 1);
CREATE TABLE r4 PARTITION OF r FOR VALUES FROM (6, '') TO (8, '');
CREATE INDEX ON r (c);
ALTER TABLE r ADD UNIQUE (a, b);
ALTER TABLE r ADD UNIQUE (a, b, c);
CREATE TRIGGER same BEFORE UPDATE OF c ON r FOR EACH ROW WHEN (new.a > 0) EXECUTE FUNCTION suppress_redundant_updates_trigger();
CREATE TABLE r4 (c int, b text, a int);
INSERT INTO r4 VALUES (1, 'x', 20);
CREATE INDEX own ON r4 (c);
ALTER TABLE r ATTACH PARTITION r4 FOR VALUES FROM (10, '') TO (30, '');
ALTER TABLE r4 ADD CONSTRAINT r_c_check CHECK (c > 0);
ALTER TABLE r ATTACH PARTITION r4 FOR VALUES FROM (10, '') TO (20, '');
ALTER TABLE r ATTACH PARTITION r4 FOR VALUES FROM (10, '') TO (30, '');
SELECT * FROM idx ORDER BY 1;
SELECT pg_get_triggerdef(oid), tgparentid <> 0 FROM pg_trigger WHERE NOT tgisinternal ORDER BY 1;
DROP INDEX own;
DROP TRIGGER same ON r4;
ALTER TABLE r4 DROP CONSTRAINT r_c_check;
ALTER TABLE r4 ADD d int;
ALTER TABLE r DROP a;
ALTER TABLE r ADD d int DEFAULT 4 NOT NULL, ADD CHECK (d < 5);
ALTER TABLE r ALTER d TYPE bigint USING d - 1;
ALTER TABLE r RENAME b TO bb;
SELECT * FROM r4;
ALTER TABLE r DETACH PARTITION r4;
SELECT * FROM cols ORDER BY 1, 2;
SELECT * FROM cons ORDER BY 1, 2;
SELECT tgrelid::regclass::text FROM pg_trigger ORDER BY 1;

-- An index becomes valid with its last partition.
CREATE INDEX only_d ON ONLY r2 (d);
CREATE INDEX d1 ON r21 (d);
CREATE INDEX d2 ON r22 (d);
ALTER INDEX only_d ATTACH PARTITION d1;
SELECT indisvalid FROM idx WHERE name = 'only_d';
ALTER INDEX only_d ATTACH PARTITION d2;
SELECT indisvalid FROM idx WHERE name = 'only_d';
DROP INDEX only_d;
TRUNCATE ONLY r;
TRUNCATE r;
SELECT count(*) FROM rd;
DROP TABLE r, r4;

-- Foreign keys both ways.
CREATE TABLE pk (k int PRIMARY KEY) PARTITION BY HASH (k);
CREATE TABLE pk0 PARTITION OF pk FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE pk1 PARTITION OF pk FOR VALUES WITH (MODULUS 3, REMAINDER 1);
CREATE TABLE pk1 PARTITION OF pk FOR VALUES WITH (MODULUS 4, REMAINDER 2);
CREATE TABLE pk1 PARTITION OF pk FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO pk0 VALUES (1);
INSERT INTO pk1 VALUES (3);
CREATE TABLE fk (k bigint) PARTITION BY LIST (k);
CREATE TABLE fk1 PARTITION OF fk FOR VALUES IN (1, 2);
INSERT INTO fk1 VALUES (1), (2);
ALTER TABLE fk ADD FOREIGN KEY (k) REFERENCES pk;
DELETE FROM fk1 WHERE k = 2;
ALTER TABLE fk ADD FOREIGN KEY (k) REFERENCES pk;
CREATE TABLE fk2 AS SELECT 4::bigint AS k;
ALTER TABLE fk ATTACH PARTITION fk2 DEFAULT;
ALTER TABLE pk DETACH PARTITION pk0;
TRUNCATE pk0;
DROP TABLE pk1;
ALTER TABLE pk DETACH PARTITION pk1;
ALTER TABLE fk DETACH PARTITION fk1;
ALTER TABLE pk DETACH PARTITION pk0;
DROP TABLE fk, fk1, fk2, pk, pk1;

-- Inheritance.
CREATE TABLE a (x int DEFAULT 1, CONSTRAINT pos CHECK (x > 0));
CREATE TABLE b (y text) INHERITS (a);
CREATE TABLE c (x int NOT NULL DEFAULT 2) INHERITS (a);
CREATE TABLE d () INHERITS (b, c);
CREATE TABLE d (x text) INHERITS (b, c);
CREATE TABLE d (x int DEFAULT 3) INHERITS (b, c);
ALTER TABLE a INHERIT d;
INSERT INTO d VALUES (9);
ALTER TABLE a ADD z int DEFAULT 5, ADD CONSTRAINT small CHECK (x < 9);
ALTER TABLE a ADD z int DEFAULT 5, ADD CONSTRAINT small CHECK (x < 9) NOT VALID;
ALTER TABLE a VALIDATE CONSTRAINT small;
ALTER TABLE b RENAME x TO w;
ALTER TABLE a RENAME CONSTRAINT pos TO positive;
SELECT * FROM cols ORDER BY 1, 2;
SELECT * FROM cons ORDER BY 1, 2;
ALTER TABLE d NO INHERIT c;
ALTER TABLE ONLY a DROP CONSTRAINT small;
ALTER TABLE a DROP z;
SELECT * FROM cols ORDER BY 1, 2;
SELECT * FROM cons ORDER BY 1, 2;
DROP TABLE a;
DROP TABLE a CASCADE;
SELECT * FROM parts;

-- A statement keeps its own functions from truncating a partition that it has yet to read.
CREATE TABLE in_use (k int) PARTITION BY LIST (k);
CREATE TABLE in_use_1 PARTITION OF in_use FOR VALUES IN (1);
CREATE TABLE in_use_2 PARTITION OF in_use FOR VALUES IN (2);
INSERT INTO in_use VALUES (1), (2);
CREATE FUNCTION empty_second() RETURNS int LANGUAGE plpgsql AS $$ BEGIN TRUNCATE in_use_2; RETURN 1; END $$;
SELECT k, empty_second() FROM in_use;
SELECT k, empty_second() FROM in_use WHERE k = 1;

-- SET CONSTRAINTS reaches partitions at any depth, and in other schemas.
CREATE SCHEMA far_away;
CREATE TABLE later (a int, b int, CONSTRAINT later_key UNIQUE (a, b) DEFERRABLE) PARTITION BY LIST (a);
CREATE TABLE later_middle PARTITION OF later DEFAULT PARTITION BY LIST (b);
CREATE TABLE far_away.later_leaf PARTITION OF later_middle DEFAULT;
BEGIN;
SET CONSTRAINTS later_key DEFERRED;
INSERT INTO later VALUES (1, 1), (1, 1);
SET CONSTRAINTS later_key IMMEDIATE;
ROLLBACK;
