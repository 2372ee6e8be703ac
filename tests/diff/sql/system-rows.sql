-- The extension tsm_system_rows.
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t SELECT i, i FROM generate_series(1, 100) i;
CREATE TABLE no_key AS SELECT * FROM t;
CREATE TABLE empty (a int);
SELECT count(*) FROM t TABLESAMPLE system_rows(5);
CREATE EXTENSION tsm_system_rows;
SELECT count(*), count(DISTINCT id) FROM t TABLESAMPLE system_rows(5);
SELECT count(*), count(DISTINCT v) FROM no_key AS x TABLESAMPLE public.system_rows(2 + 5);
SELECT count(*) FROM t TABLESAMPLE system_rows(0);
SELECT count(*), sum(id) FROM t TABLESAMPLE system_rows(1000);
SELECT count(*) FROM t TABLESAMPLE system_rows((SELECT count(*) / 10 FROM t));
SELECT count(*) FROM empty TABLESAMPLE system_rows(3);
SELECT count(*) FROM empty TABLESAMPLE system_rows(-1);
SELECT count(*) FROM t TABLESAMPLE system_rows(NULL);
SELECT count(*) FROM t TABLESAMPLE system_rows(1, 2);
SELECT count(*) FROM t TABLESAMPLE system_rows(1) REPEATABLE (1);
SELECT count(*) FROM t TABLESAMPLE pg_catalog.system_rows(1);
PREPARE draw(int) AS SELECT count(*) FROM t TABLESAMPLE system_rows($1);
EXECUTE draw(3);
EXECUTE draw(4);

-- The sample is drawn before conditions and joins, and stays the same when the scan is repeated.
SELECT count(*) < 50 FROM t TABLESAMPLE system_rows(50) WHERE id % 10 = 0;
SELECT id FROM t TABLESAMPLE system_rows(100) WHERE id = 7;
SELECT count(*), count(s.id) FROM no_key n LEFT JOIN t s TABLESAMPLE system_rows(9) ON s.id = n.id;
SELECT count(*) FROM no_key n WHERE EXISTS (SELECT FROM t TABLESAMPLE system_rows(9) WHERE id = n.id OFFSET 0);
SELECT n, (SELECT count(*) FROM t TABLESAMPLE system_rows(n)) FROM generate_series(1, 3) n;
SELECT n, count(*) FROM generate_series(1, 3) n, LATERAL (SELECT * FROM t TABLESAMPLE system_rows(n)) s GROUP BY n;
WITH n AS (SELECT 4 AS n) SELECT count(*) FROM t TABLESAMPLE system_rows((SELECT n FROM n));
SELECT count(*) FROM (SELECT * FROM t TABLESAMPLE system_rows(3) FOR UPDATE) s;
DELETE FROM no_key WHERE id IN (SELECT id FROM no_key TABLESAMPLE system_rows(10));
CREATE TABLE parted (id int) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (50);
CREATE TABLE high PARTITION OF parted DEFAULT;
INSERT INTO parted SELECT id FROM t;
SELECT count(*), sum(id) FROM parted TABLESAMPLE system_rows(100);
SELECT count(*) FROM low TABLESAMPLE system_rows(6);

-- Privileges and row security.
CREATE ROLE system_rows_reader;
GRANT SELECT (id) ON t TO system_rows_reader;
GRANT SELECT ON no_key, empty TO system_rows_reader;
CREATE POLICY few ON t USING (id <= 3 AND NOT EXISTS (SELECT FROM empty WHERE a = id));
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
SET ROLE system_rows_reader;
SELECT t.id FROM (SELECT FROM no_key LIMIT 1) one, t TABLESAMPLE system_rows(100);
RESET ROLE;

-- A view depends on the extension, and follows it to another schema.
CREATE VIEW some_rows AS SELECT * FROM t TABLESAMPLE system_rows(8);
CREATE SCHEMA extras;
ALTER EXTENSION tsm_system_rows SET SCHEMA extras;
SELECT count(*) FROM some_rows;
SELECT pg_get_viewdef('some_rows');
SELECT count(*) FROM t TABLESAMPLE system_rows(1);
DROP EXTENSION tsm_system_rows;
