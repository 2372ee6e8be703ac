-- moddatetime, intarray and fuzzystrmatch.
SELECT icount('{1}'::int[]);
CREATE SCHEMA extras;
CREATE EXTENSION moddatetime SCHEMA extras;
CREATE EXTENSION intarray;
CREATE EXTENSION fuzzystrmatch;

CREATE TABLE note (id int PRIMARY KEY, zoned timestamptz, plain timestamp);
CREATE TRIGGER zoned BEFORE UPDATE ON note FOR EACH ROW EXECUTE FUNCTION moddatetime(zoned);
CREATE TRIGGER zoned BEFORE UPDATE ON note FOR EACH ROW EXECUTE FUNCTION extras.moddatetime(zoned);
CREATE TRIGGER plain BEFORE UPDATE ON note FOR EACH ROW EXECUTE FUNCTION extras.moddatetime(plain);
INSERT INTO note VALUES (1);
BEGIN;
SET LOCAL TimeZone = 'Asia/Tokyo';
UPDATE note SET id = 2 RETURNING zoned = now(), plain = localtimestamp;
ROLLBACK;
SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = 'note'::regclass;
DROP EXTENSION moddatetime;

CREATE TABLE tagged (id int PRIMARY KEY, tags int[]);
INSERT INTO tagged VALUES (1, '{3,1,3,3,2}'), (2, '{}'), (3, '{-5}'), (4, NULL), (5, '{9,2,-2147483648,2147483647}');
SELECT id, icount(tags), # tags, sort(tags), sort(tags, 'DESC'), sort_asc(tags), sort_desc(tags), uniq(tags), idx(tags, 2), tags # 3 FROM tagged;
SELECT id, tags + 3, tags - 3, tags | 2, intset(id) FROM tagged;
SELECT a.id, b.id, a.tags + b.tags, a.tags - b.tags, a.tags | b.tags, a.tags & b.tags, a.tags && b.tags FROM tagged a, tagged b;
SELECT s, n, subarray('{1,2,3,4,5}', s, n), subarray('{1,2,3,4,5}', s) FROM generate_series(-7, 7) s, generate_series(-6, 6, 2) n;
SELECT sort('{1,NULL}'::int[]);
SELECT a.id, b.id, a.tags @> b.tags, a.tags <@ b.tags FROM tagged a, tagged b;
SELECT '{1,NULL}'::int[] @> '{1}';
SELECT '{1}'::int[] <@ '{1,NULL}';
SELECT '{}'::int[] && '{NULL}';
SELECT '{1,NULL}'::bigint[] @> '{1}'::bigint[], '{a,NULL}'::text[] && '{a}';
SELECT sort('{1,2}'::int[], 'up');
SELECT 1 + '2', '3' - 1, 5 # '1', 1 | '2', '7' & 2;
CREATE INDEX ON tagged USING gin (tags gin__int_ops);
CREATE INDEX ON tagged USING gist (tags);
CREATE INDEX ON tagged USING gist (tags gist__intbig_ops);
SET enable_seqscan = off;
SELECT id FROM tagged WHERE tags @> '{2}';
SELECT id FROM tagged WHERE tags && ARRAY[-5, 9];
RESET enable_seqscan;
SELECT indexdef FROM pg_indexes WHERE tablename = 'tagged';

CREATE TABLE word (w text);
INSERT INTO word VALUES (''), ('kitten'), ('sitting'), ('Ashcraft'), ('Pfister'), ('-O''Hara 2b'), ('Tymczak'), ('größe'), ('grosse');
SELECT a.w, b.w, levenshtein(a.w, b.w), levenshtein(a.w, b.w, 2, 3, 4), least(levenshtein_less_equal(a.w, b.w, 3), 4),
    least(levenshtein_less_equal(a.w, b.w, 2, 1, 1, 5), 6) FROM word a, word b;
SELECT w, soundex(w), text_soundex(w) FROM word;
SELECT a.w, b.w, difference(a.w, b.w) FROM word a, word b WHERE a.w <> '' AND b.w <> '';
SELECT levenshtein(repeat('a', 256), 'b');
