-- Follows "WITH given (relid, first) AS (...),". The statements that add the table's columns from that number on. One is null if the stream
-- cannot tell the values of the existing rows.
added AS (
    SELECT attnum, attnotnull, attrelid::regclass AS name, quote_ident(attname) AS col, format_type(atttypid, atttypmod) AS type,
        (SELECT ' COLLATE ' || attcollation::regcollation WHERE attcollation NOT IN (0, t.typcollation)) AS collated,
        pg_get_expr(adbin, adrelid) AS expression, attidentity = '' AND attgenerated = '' AND typdefault IS NULL AS is_plain,
        col_description(attrelid, attnum) AS comment,
        -- Only the leaves of a partitioned table have the value.
        (SELECT min((m.attmissingval::text::text[])[1]) FROM pg_attribute m WHERE m.attname = a.attname AND m.atthasmissing
            AND m.attrelid IN (SELECT g.relid UNION ALL SELECT p.relid::oid FROM pg_partition_tree(g.relid) p)) AS missing
    FROM given g JOIN pg_attribute a ON attrelid = g.relid AND attnum >= first AND NOT attisdropped JOIN pg_type t ON t.oid = atttypid
        LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum)
SELECT CASE WHEN is_plain AND (missing IS NOT NULL OR NOT attnotnull AND coalesce(expression ~ '^(''([^'']|'''')*''::[^()]+|[\w.]+)$', true)) THEN
    concat(format('ALTER TABLE %s ADD %s %s', name, col, type), collated, ' DEFAULT ' || quote_literal(missing), CASE WHEN attnotnull THEN ' NOT NULL' END,
        format('; ALTER TABLE %s ALTER %s %s', name, col, coalesce('SET DEFAULT ' || expression, 'DROP DEFAULT')),
        format('; COMMENT ON COLUMN %s.%s IS ', name, col) || quote_literal(comment)) END
FROM added ORDER BY attnum
