-- ORDER BY ... USING the operators of text_pattern_ops and similar classes, which ignore collations.
CREATE EXTENSION citext;
CREATE DOMAIN word AS text;
CREATE TABLE r (zone int, name varchar(20), code char(2), german text COLLATE "de-x-icu", folded citext, w word);
CREATE INDEX ON r (zone, name text_pattern_ops);
CREATE INDEX ON r (german text_pattern_ops);
INSERT INTO r SELECT 1, v, v, v, v, v FROM unnest(ARRAY['a', 'B', 'c', 'ä', 'Z', NULL]) v;
SELECT name FROM r WHERE zone = 1 AND name ~>~ 'a' ORDER BY 1 USING ~<~ LIMIT 1;
SELECT name FROM r WHERE zone = 1 AND name ~<=~ 'b' ORDER BY 1 USING ~>~ LIMIT 1;
SELECT german FROM r WHERE 'B' ~<~ german AND german ~<=~ 'c' ORDER BY 1 USING ~<~;
SELECT german FROM r ORDER BY german USING ~>~;
SELECT german FROM r ORDER BY german USING OPERATOR(pg_catalog.~<~) NULLS FIRST;
SELECT DISTINCT german FROM r ORDER BY german USING ~<~;
SELECT DISTINCT ON (german) german FROM r ORDER BY german USING ~>~ NULLS LAST;
SELECT german FROM r UNION SELECT german FROM r ORDER BY 1 USING ~<~;
SELECT german, count(*) FROM r GROUP BY german ORDER BY german USING ~<~;
SELECT folded FROM r WHERE folded ~>=~ 'b' ORDER BY folded USING ~<~;
SELECT w FROM r ORDER BY w USING ~<~;
SELECT string_agg(code, '' ORDER BY code USING ~>~), string_agg(german, '' ORDER BY german), string_agg(german, '' ORDER BY german USING ~<~),
    array_agg(DISTINCT german ORDER BY german USING ~>~) FROM r;
SELECT percentile_disc(0) WITHIN GROUP (ORDER BY german USING ~<~), rank('b') WITHIN GROUP (ORDER BY german USING ~<~) FROM r;
SELECT german, rank() OVER (ORDER BY german USING ~>~), rank() OVER (ORDER BY german) FROM r;
SELECT german ~<~ other FROM r, (SELECT 'a' COLLATE "POSIX") o (other);
CREATE VIEW sorted AS SELECT german, rank() OVER (ORDER BY german USING ~<~) FROM r ORDER BY german USING ~>~ NULLS LAST LIMIT 2;
SELECT * FROM sorted;
CREATE VIEW listed AS SELECT string_agg(german, '' ORDER BY german USING ~<~) FROM r;
SELECT * FROM listed;
SELECT pg_get_viewdef('listed');
SELECT zone FROM r ORDER BY zone USING ~<~;
SELECT name FROM r ORDER BY name USING ~<=~;

-- The index serves both the condition and the order. The scan reads one row, or two when distribution is forced.
INSERT INTO r (zone, name) SELECT 2, 'host' || i FROM generate_series(1, 1000) i;
ANALYZE r;
CREATE FUNCTION rows_read(query text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    plan jsonb;
BEGIN
    EXECUTE 'EXPLAIN (ANALYZE, FORMAT JSON) ' || query INTO plan;
    RETURN (SELECT max((node->>'Actual Rows')::bigint + coalesce((node->>'Rows Removed by Filter')::bigint, 0))
        FROM jsonb_path_query(plan, 'strict $.** ? (exists(@."Relation Name"))') node);
END $$;
SELECT rows_read($$SELECT name FROM r WHERE zone = 2 AND name ~>~ 'host5' ORDER BY 1 USING ~<~ LIMIT 1$$) <= 2 /* default knobs */;
SELECT rows_read($$SELECT name FROM r WHERE zone = 2 AND name ~<=~ 'host5' ORDER BY 1 USING ~>~ LIMIT 1$$) <= 2 /* default knobs */;

-- Row comparisons take these operators too.
CREATE TABLE pairs (a text COLLATE "de-x-icu", b text);
INSERT INTO pairs SELECT a, b FROM unnest(ARRAY['a', 'B', 'b', 'ä', NULL]) a, unnest(ARRAY['a', 'B', 'c', NULL]) b;
CREATE INDEX ON pairs (a text_pattern_ops, b text_pattern_ops);
SET enable_seqscan = off;
SELECT a, b FROM pairs WHERE (a, b) ~>~ ('a', 'a') ORDER BY a USING ~<~, b USING ~<~;
SELECT a, b, (a, b) ~<=~ ('a', 'a'), (a, b) ~<~ (SELECT 'b', 'a'), (a, b) ~>=~ ANY (VALUES ('a', 'c'), ('ä', 'B')) FROM pairs;
SELECT (name, code) ~<~ ('c', 'c'), (folded, folded) ~>=~ ('b', 'b') FROM r;
SELECT (ROW(1.0), ROW(2)) *= (ROW(1.00), ROW(2)), (ROW(1.0), ROW(2)) *<> (ROW(1.00), ROW(2));
SELECT (a, b) ~~ ('a', 'a') FROM pairs;
CREATE VIEW later_pairs AS SELECT a FROM pairs WHERE (a, b) ~>~ ('b', 'a');
SELECT pg_get_viewdef('later_pairs'), count(*) FROM later_pairs;
