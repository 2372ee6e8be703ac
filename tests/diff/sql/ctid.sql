-- ctid and xmin, as applications use them. Their values differ between the servers, so none is shown.
CREATE TABLE twins (a int, b text);
INSERT INTO twins SELECT n % 4, 'x' FROM generate_series(1, 12) n;
SELECT count(DISTINCT ctid), count(DISTINCT ctid::text), bool_and(ctid::text::tid = ctid), bool_and(ctid > '(0,0)'), pg_typeof(min(ctid)) FROM twins;
DELETE FROM twins WHERE a = 0 AND ctid NOT IN (SELECT min(ctid) FROM twins GROUP BY a, b);
DELETE FROM twins x USING twins y WHERE x.a = 1 AND x.a = y.a AND x.ctid < y.ctid;
DELETE FROM twins x WHERE a = 2 AND ctid <> (SELECT max(ctid) FROM twins y WHERE y.a = x.a);
DELETE FROM twins WHERE ctid IN (SELECT ctid FROM (SELECT ctid, row_number() OVER (PARTITION BY a) AS n FROM twins) s WHERE n > 1);
SELECT * FROM twins;
SELECT ctid FROM twins GROUP BY a;
SELECT count(*) FROM twins GROUP BY ctid;
SELECT x.a, y.ctid IS NULL, y.xmin IS NULL FROM twins x LEFT JOIN twins y ON y.a = x.a + 2;
SELECT x.a, y.a FROM twins x JOIN twins y ON x.ctid = y.ctid;

-- batches
CREATE TABLE jobs (kind text, n numeric, state int DEFAULT 0, PRIMARY KEY (kind, n));
CREATE INDEX ON jobs (state);
INSERT INTO jobs SELECT 'k', n FROM generate_series(1, 50) n;
UPDATE jobs SET state = 1 WHERE ctid IN (SELECT ctid FROM jobs WHERE state = 0 ORDER BY n LIMIT 5 FOR UPDATE SKIP LOCKED) RETURNING n;
DELETE FROM jobs WHERE ctid = ANY (ARRAY(SELECT ctid FROM jobs WHERE state = 1 ORDER BY n LIMIT 2)) RETURNING n, ctid IS NULL;
WITH batch AS (SELECT ctid FROM jobs ORDER BY n DESC LIMIT 3 FOR UPDATE) DELETE FROM jobs USING batch WHERE jobs.ctid = batch.ctid RETURNING n;
DELETE FROM jobs WHERE ctid IN (SELECT ctid FROM jobs LIMIT 0);
SELECT n FROM jobs WHERE ctid = (SELECT ctid FROM jobs WHERE n = 9) OR ctid = (SELECT ctid FROM jobs WHERE n = 8) ORDER BY n DESC FOR UPDATE;
SELECT n FROM jobs WHERE ctid IN (NULL, '(999,1)', (SELECT ctid FROM jobs WHERE n = 7), (SELECT ctid FROM jobs WHERE n = 7));
MERGE INTO jobs j USING (SELECT ctid AS at FROM jobs WHERE n = 20) s ON j.ctid = s.at WHEN MATCHED THEN UPDATE SET state = 7;
SELECT state, count(*) FROM jobs GROUP BY 1;

-- What RETURNING gives, finds the row again.
CREATE TABLE seen (at tid PRIMARY KEY, version xid, list tid[]);
WITH r AS (INSERT INTO jobs VALUES ('new', 1.50) RETURNING ctid, xmin) INSERT INTO seen SELECT ctid, xmin, ARRAY[ctid, '(1,2)'] FROM r;
WITH r AS (UPDATE jobs SET kind = 'moved' WHERE n = 30 RETURNING ctid, xmin) INSERT INTO seen SELECT ctid, xmin, ARRAY[ctid, '(1,2)'] FROM r;
WITH r AS (INSERT INTO jobs VALUES ('k', 31), ('k', 99) ON CONFLICT (kind, n) DO UPDATE SET state = 5 WHERE jobs.ctid IS NOT NULL RETURNING ctid, xmin) INSERT INTO seen SELECT ctid, xmin, ARRAY[ctid, '(1,2)'] FROM r;
INSERT INTO seen VALUES ('(4000,1)', NULL, NULL), ('(4294967295,65535)', NULL, NULL);
CREATE INDEX ON seen (at DESC, list);
SELECT j.*, j.xmin = s.version, s.list[1] = j.ctid, s.list[2] FROM seen s JOIN jobs j ON j.ctid = s.at;
SELECT at FROM seen WHERE version IS NULL ORDER BY at DESC;

-- an optimistic lock
UPDATE jobs SET state = 8 WHERE n = 99 AND xmin = (SELECT version FROM seen s WHERE s.at = jobs.ctid);
UPDATE jobs SET state = 9 WHERE n = 99 AND xmin::text IN (SELECT version::text FROM seen);
DELETE FROM jobs WHERE n = 1.5 AND xmin::text IN (SELECT version::text FROM seen);
SELECT count(xmin) FROM pg_class WHERE relname = 'jobs';

-- partitions
CREATE TABLE parts (a int, b int) PARTITION BY LIST (a);
CREATE TABLE part1 PARTITION OF parts FOR VALUES IN (1);
CREATE TABLE part2 PARTITION OF parts FOR VALUES IN (2);
INSERT INTO parts SELECT 1 + n % 2, n % 3 FROM generate_series(1, 12) n RETURNING ctid IS NULL;
DELETE FROM parts WHERE (tableoid, ctid) NOT IN (SELECT tableoid, min(ctid) FROM parts GROUP BY tableoid, b);
UPDATE parts SET a = 2, b = 9 WHERE a = 1 AND ctid IN (SELECT ctid FROM parts WHERE a = 1 ORDER BY b LIMIT 1 FOR UPDATE) RETURNING a, ctid IS NULL;
SELECT * FROM parts;
DROP TABLE parts;

-- definitions
CREATE VIEW addressed AS SELECT ctid AS at, t.xmin AS version, a FROM twins t WHERE EXISTS (SELECT FROM twins u WHERE u.ctid = t.ctid);
SELECT pg_get_viewdef('addressed');
DELETE FROM addressed WHERE at = (SELECT at FROM addressed WHERE a = 3) RETURNING a, at IS NULL;
SELECT ctid FROM addressed;
CREATE INDEX ON twins (ctid);
CREATE INDEX ON twins ((xmin::text));
CREATE FUNCTION bump() RETURNS int LANGUAGE plpgsql AS $$
DECLARE r record; total int := 0;
BEGIN
    FOR r IN SELECT ctid, a FROM twins LOOP
        UPDATE twins SET a = r.a + 10 WHERE ctid = r.ctid;
        total := total + 1;
    END LOOP;
    RETURN total;
END $$;
SELECT bump();
SELECT * FROM twins;
