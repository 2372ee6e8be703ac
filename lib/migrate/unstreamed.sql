-- What logical replication does not carry, in the form of steps.sql: unlogged tables and large objects.

--@ large_objects: a subquery; those that move
(SELECT * FROM pg_largeobject_metadata WHERE 'large objects' <> ALL ({choice}))

--@ has_unstreamed: whether there are large objects, and unlogged tables
SELECT EXISTS {large_objects}, EXISTS (SELECT FROM {relations} r WHERE relkind = 'r' AND relpersistence = 'u')

--@ pause_findings: the rates are cautious ones for a local network
SELECT 'warning', 'pause', format('%s unlogged tables (%s) and %s large objects (%s) are not streamed, but compared and completed while writes are '
        'paused, which may take about %s s more; raise --max-pause if necessary, or leave them out',
    tables, pg_size_pretty(table_bytes), objects, pg_size_pretty(object_bytes), ceil(table_bytes / 2e6 + object_bytes / 5e7 + objects / 5e3 + 0.1))
FROM (SELECT count(*) AS tables, coalesce(sum(pg_table_size(oid)), 0) AS table_bytes FROM {relations} r WHERE relkind = 'r' AND relpersistence = 'u') t,
    (SELECT count(*) AS objects, CASE WHEN count(*) > 0 THEN coalesce(pg_table_size('pg_largeobject'), 0) ELSE 0 END AS object_bytes FROM {large_objects} l) o
WHERE tables + objects > 0

--@ use_encoding: in a transaction, given the target's. SQL_ASCII may have any bytes.
SET LOCAL client_encoding = {1}

--@ unlogged_copy: given a table; a statement that empties it, the beginning of an INSERT, and a query for the rows of its VALUES
SELECT format('SET LOCAL session_replication_role = replica; DELETE FROM ONLY %s', {1}),
    format('INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE VALUES ', {1}, string_agg(quote_ident(attname), ', ' ORDER BY attnum)),
    format($$SELECT pg_catalog.concat('(', pg_catalog.array_to_string(ARRAY[%s], ','), ')') FROM ONLY %s$$,
        string_agg(format('pg_catalog.quote_nullable(%I)', attname), ', ' ORDER BY attnum), {1})
FROM pg_attribute WHERE attrelid = {1}::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = ''

--@ piece_size: of a large object
262144

--@ large_object_properties: an expression over pg_largeobject_metadata; the statements that give a new one its owner, privileges and comment
concat(format('ALTER LARGE OBJECT %s OWNER TO %s; ', oid, lomowner::regrole),
    CASE WHEN lomacl IS NOT NULL THEN (SELECT string_agg(statement, '' ORDER BY statement COLLATE "C")
        FROM aclexplode(lomacl), format('GRANT %s ON LARGE OBJECT %s TO %s%s; ', privilege_type, oid, {grantee}, {grant_option}) statement
        WHERE grantee <> lomowner AND grantee NOT IN ({neighbours} EXCEPT {bare_roles})) END,
    format('COMMENT ON LARGE OBJECT %s IS ', oid) || quote_literal(description) || '; ')

--@ described_large_objects: a subquery
(SELECT l.*, description FROM {large_objects} l LEFT JOIN pg_description ON classoid = 'pg_largeobject'::regclass AND objoid = oid)

--@ large_object_hashes: for each, its OID, and a text that begins with the number of its pieces
WITH RECURSIVE read (oid, pieces, size, hash) AS (
    SELECT oid, 0::bigint, {piece_size}, '' FROM {large_objects} l
    UNION ALL SELECT oid, pieces + 1, length(piece), md5(hash || md5(piece))
        FROM (SELECT *, lo_get(oid, pieces * {piece_size}, {piece_size}) AS piece FROM read WHERE size = {piece_size} OFFSET 0) r)
SELECT oid, concat(pieces, ' ', hash, md5(convert_to({large_object_properties}, 'UTF8')))
FROM read JOIN {described_large_objects} l USING (oid) WHERE size < {piece_size}

--@ unlink_large_objects: given their OIDs
SELECT count(lo_unlink(oid)) FROM unnest({1}::oid[]) oid

--@ declare_large_objects: given OIDs and their numbers of pieces; a cursor for the statements that replace them, in a transaction block.
-- It commits now and then, because PostgreSQL locks each object.
DECLARE statements NO SCROLL CURSOR FOR SELECT concat(CASE n WHEN 0 THEN format(
        'SELECT pg_catalog.lo_unlink(oid) FROM pg_catalog.pg_largeobject_metadata WHERE oid = %L; SELECT pg_catalog.lo_create(%1$L); ', oid) END,
    format('SELECT pg_catalog.lo_put(%L, %s, %L); ', oid, n * {piece_size}, lo_get(oid, n * {piece_size}, {piece_size})),
    CASE n WHEN pieces - 1 THEN {large_object_properties} || CASE place % 100 WHEN 0 THEN 'COMMIT; BEGIN; ' ELSE '' END END)
FROM (SELECT * FROM unnest({1}::oid[], {2}::bigint[]) WITH ORDINALITY o (oid, pieces, place) JOIN {described_large_objects} l USING (oid),
    generate_series(0, pieces - 1) n ORDER BY oid, n OFFSET 0) p
