-- The steps of the rehearsal in a scratch database, in the form of steps.sql.

--@ routines: LineraDB only; those with a body as text
SELECT p.oid::regprocedure::text, pg_get_functiondef(p.oid), prosrc, prorettype = 'trigger'::regtype
FROM pg_proc p JOIN pg_language l ON l.oid = prolang
WHERE p.oid >= 16384 AND lanname IN ('sql', 'plpgsql') AND prosrc <> '' AND prokind <> 'a'
    AND p.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_proc'::regclass AND deptype = 'e') ORDER BY 1

--@ calls: a subquery, given a JSON array of what may be calls; whether a function of that name takes that many arguments
(SELECT c.*, EXISTS (SELECT FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace
    WHERE proname = c.plain_name AND nspname = coalesce(c.plain_schema, nspname)
        AND (prokind IN ('a', 'p') OR count >= pronargs - pronargdefaults AND (count <= pronargs OR provariadic <> 0))) AS is_resolved
FROM (SELECT DISTINCT *, (parse_ident(name))[1] AS plain_name, (parse_ident(schema))[1] AS plain_schema
    FROM json_to_recordset({1}::json) c (routine text, schema text, name text, count int) WHERE concat(schema, name) !~ '""|^.&') c)

--@ resolved_calls: given the same
SELECT coalesce(json_agg(c), '[]') FROM {calls} c WHERE is_resolved

--@ call_findings: given the source's resolved_calls. A type or a table can precede a parenthesis too.
SELECT 'change', routine, format('it calls %s, which the target lacks, so it would fail; rewrite it at the source',
    string_agg(DISTINCT format('%s(%s argument%s)', concat(schema || '.', name), count, CASE WHEN count <> 1 THEN 's' END), ', '))
FROM {calls} c WHERE NOT is_resolved AND plain_name NOT IN (SELECT typname FROM pg_type) GROUP BY routine ORDER BY routine

--@ check_bodies: among attempts, given function_path
SET check_function_bodies = on; {set_path}; SAVEPOINT attempt

--@ begin_trial_at_source: given function_path and the target's encoding
BEGIN READ ONLY; {set_path}; SET LOCAL TimeZone TO DEFAULT; SET LOCAL client_encoding = {2}; SET LOCAL statement_timeout = '10s'; SAVEPOINT attempt

--@ database_settings: a generator
SELECT {as_owner} FROM (SELECT 0::oid AS relowner) r

--@ begin_trial_at_target: among attempts, after database_settings, given its encoding. A subscription has these settings.
SET xmloption = content; SET standard_conforming_strings = on; SET row_security = off;
SET search_path = public; SET session_replication_role = replica; SET client_encoding = {1}; SAVEPOINT attempt

--@ value_checks: a subquery, given the target's encoding and dialect; conditions for rows that LineraDB cannot store
(SELECT attrelid, format('pg_catalog.%s(%I) > 67000000', CASE WHEN typcategory = 'S' OR typname = 'bytea' THEN 'octet_length' ELSE 'pg_column_size' END,
        attname) AS condition, format('a value of column %I exceeds the limit of 64 MiB for a row; shorten it', attname) AS problem
    FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN {relations} r ON r.oid = attrelid
    WHERE attnum > 0 AND attlen < 0 AND reltoastrelid <> 0 AND pg_relation_size(reltoastrelid) > 200000
UNION ALL SELECT indrelid, format('CASE WHEN %s THEN %s > 8100 END', coalesce(min(pg_get_expr(indpred, indrelid)), 'true'),
            string_agg(format('coalesce(pg_catalog.octet_length(%s), 0)', pg_get_indexdef(indexrelid, attnum, false)), ' + ')),
        format('a key of index %s exceeds the limit of 8 KiB; shorten it, or index a hash of it', indexrelid::regclass)
    FROM pg_index JOIN {relations} r ON r.oid = indexrelid JOIN pg_am a ON a.oid = relam
        JOIN pg_attribute ON attrelid = indexrelid AND attnum <= indnkeyatts JOIN pg_type t ON t.oid = atttypid
    WHERE amname = 'btree' AND indisvalid AND atttypmod NOT BETWEEN 0 AND 2000 AND (typcategory = 'S' OR typname = 'bytea')
    GROUP BY indrelid, indexrelid
-- Only the clock or a function can make a check fail for a row that it has accepted.
UNION ALL SELECT conrelid, format('NOT (%s)', pg_get_expr(conbin, conrelid)),
        format('a row no longer satisfies constraint %I; correct it, or make the constraint NOT VALID', conname)
    FROM pg_constraint k WHERE contype = 'c' AND convalidated AND conrelid <> 0 AND (pg_get_expr(conbin, conrelid) ~ 'now\(|CURRENT_|LOCALTIME|_timestamp\('
        OR oid IN (SELECT objid FROM pg_depend JOIN pg_proc p ON refclassid = 'pg_proc'::regclass AND p.oid = refobjid
            WHERE classid = 'pg_constraint'::regclass AND provolatile = 's'))
UNION ALL SELECT relid, format($$pg_catalog.convert_to(%I, 'UTF8') <> pg_catalog.convert_to(%1$I, %L)$$, attname, getdatabaseencoding()),
        format('in UTF8, a value of column %I may belong to another hash partition; move this database with pg_dump --load-via-partition-root', attname)
    FROM pg_partitioned_table JOIN pg_attribute ON attrelid = partrelid AND attnum = ANY (partattrs) JOIN pg_type t ON t.oid = atttypid,
        pg_partition_tree(partrelid)
    WHERE partstrat = 'h' AND typcategory = 'S' AND getdatabaseencoding() <> {1}
UNION ALL SELECT attrelid, format('NOT pg_catalog.isfinite(%I)', attname), format('column %I has an infinite interval; replace it', attname)
    FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
    WHERE 'interval'::regtype IN (t.oid, typbasetype) AND current_setting('server_version_num')::int >= 170000 AND {2}::int < 17
-- The conversion fails for a byte that is no character.
UNION ALL SELECT oid, format($$pg_catalog.convert_to(ROW(%I.*)::text, 'UTF8') IS NULL$$, relname), ''
    FROM {relations} r WHERE getdatabaseencoding() NOT IN ({1}, 'LATIN1'))

--@ search_samples: a subquery; for each tsvector column, an expression that stems some text with each configuration that may fill it
-- The words are some whose stems have changed between versions of the stemmers.
(SELECT a.attrelid, a.attname, format('pg_catalog.to_tsvector(%L::pg_catalog.regconfig, pg_catalog.concat_ws('' '', %L%s))', c.oid::regconfig,
    'adding added System Artikeln Lehrerin', (SELECT string_agg(format(', pg_catalog.left(%I, 1000)', attname), '' ORDER BY attnum) FROM pg_attribute t
        WHERE t.attrelid = a.attrelid AND t.atttypid IN ('text'::regtype, 'varchar'::regtype) AND t.attnum BETWEEN 1 AND 90)) AS expression
FROM (SELECT attrelid, attname, coalesce(pg_get_expr(adbin, adrelid), '') || CASE WHEN attgenerated = '' THEN concat(
            (SELECT string_agg(pg_get_triggerdef(oid), '') FROM pg_trigger WHERE tgrelid = attrelid AND NOT tgisinternal),
            (SELECT string_agg(prosrc, '') FROM pg_proc WHERE oid >= 16384 AND prosrc ~* 'tsvector')) ELSE '' END AS uses
        FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
        WHERE atttypid = 'tsvector'::regtype AND attrelid >= 16384) a
    JOIN pg_ts_config c ON CASE WHEN EXISTS (SELECT FROM pg_ts_config k WHERE strpos(uses, k.cfgname || '''') > 0) THEN strpos(uses, cfgname || '''') > 0
        ELSE c.oid = current_setting('default_text_search_config')::regconfig END)

--@ expressions: a subquery; what both sides must compute alike from a row. `value` is the source's result, and `place` its column in a sample.
(SELECT r.oid, name, relname, severity, coalesce(object, format('column %s.%I', name, attname)) AS object, remedy, expression,
    coalesce(value, expression) AS value, quote_ident('linera ' || row_number() OVER (PARTITION BY r.oid ORDER BY object, attname, expression)) AS place
FROM {relations} r JOIN (
    SELECT attrelid, attname, NULL, 'change', format('(%s)::%s', pg_get_expr(adbin, adrelid), format_type(atttypid, atttypmod)), quote_ident(attname),
            'to keep the stored values, run ALTER TABLE ... DROP EXPRESSION at the source and compute it in a trigger'
        FROM pg_attribute JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum) WHERE attgenerated <> ''
    UNION ALL SELECT attrelid, attname, NULL, 'change', expression, NULL, 'text search has other stems there, so searches would miss rows; '
            'use a configuration without stems, such as simple; if you accept this, compute a column that is not generated again after the cutover'
        FROM {search_samples} s
    UNION ALL SELECT indrelid, NULL, 'index ' || indexrelid::regclass, 'change', expression, NULL,
            'queries with that expression would find other rows; rewrite it and the queries'
        FROM pg_index, LATERAL (SELECT pg_get_expr(indpred, indrelid) UNION ALL
            SELECT format('CASE WHEN %s THEN %s END', coalesce(pg_get_expr(indpred, indrelid), 'true'), pg_get_indexdef(indexrelid, n::int, false))
            FROM unnest(indkey) WITH ORDINALITY k (attnum, n) WHERE attnum = 0) e (expression)
        WHERE indisvalid AND indexrelid >= 16384 AND indexrelid IN (SELECT oid FROM {relations} i) AND expression IS NOT NULL
    UNION ALL SELECT conrelid, NULL, format('constraint %s of %s', conname, conrelid::regclass), 'error',
            format('(%s) IS NOT FALSE', pg_get_expr(conbin, conrelid)), NULL,
            'the copy would pause at such a row; rewrite it at the source, or make it NOT VALID if it reads other tables'
        FROM pg_constraint WHERE contype = 'c' AND convalidated AND conrelid <> 0
) e (oid, attname, object, severity, expression, value, remedy) USING (oid)
WHERE relkind = 'r' AND expression !~ '\.\*|\mtableoid\M')

--@ comparisons: for each of those, a query for a row of the sample whose results differ
SELECT name, severity, object, remedy, format('SELECT %1$s::text, (%2$s)::text FROM pg_temp.linera_sample %3$I '
    'WHERE %1$s::text COLLATE "C" IS DISTINCT FROM (%2$s)::text COLLATE "C" LIMIT 1', place, expression, relname)
FROM {expressions} e ORDER BY name, object, place

--@ extremes: a subquery, for PostgreSQL; for each table, a query for the ctids of its first rows, and of each column's least, greatest and longest value
(SELECT attrelid, format('SELECT ARRAY(SELECT ctid FROM ONLY %s LIMIT 100) || ARRAY[%2$s] FROM ONLY %1$s, (SELECT %3$s FROM ONLY %1$s) "linera 0"',
    attrelid::regclass, string_agg(format('pg_catalog.min(ctid) FILTER (WHERE %s = %I)', measure, place), ', '),
    string_agg(format('pg_catalog.%s(%s) AS %I', aggregate, measure, place), ', ')) AS query
FROM pg_attribute JOIN pg_type t ON t.oid = atttypid, LATERAL (
        SELECT unnest(ARRAY['min', 'max']), quote_ident(attname), 'value' WHERE coalesce(nullif(typbasetype, 0), t.oid)::regtype::text
            ~ '^(smallint|integer|bigint|numeric|real|double precision|money|date|time(stamp)? with.*|interval|text|character( varying)?)$'
        UNION ALL SELECT 'max', format('pg_catalog.octet_length(%I%s)', attname, CASE WHEN typname <> 'bytea' THEN '::text' END), 'size' WHERE attlen < 0
    ) m (aggregate, measure, kind), concat_ws(' ', 'linera', aggregate, kind, attnum) place
WHERE attrelid >= 16384 AND attnum BETWEEN 1 AND 500 AND NOT attisdropped GROUP BY attrelid)

--@ trial_queries: given the target's encoding and dialect; the columns of enum trial_column. A table with expressions is loaded through a sample.
SELECT name, 'SELECT pg_catalog.min(CASE ' || cases || ' END) FROM ONLY ' || name, query,
    format('SELECT %s FROM ONLY %s', coalesce(all_columns || sample_values, columns), name), coalesce(all_columns || places, columns),
    'CREATE TEMPORARY TABLE linera_sample AS SELECT ' || all_columns || sample_expressions || ' FROM ONLY ' || name || ' WITH NO DATA',
    CASE WHEN places IS NULL THEN format('COPY %s (%s) FROM STDIN', name, columns) ELSE 'COPY pg_temp.linera_sample FROM STDIN' END,
    format('INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM pg_temp.linera_sample', name, columns)
FROM {relations} r
    JOIN (SELECT attrelid, string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE attgenerated = '') AS columns,
            string_agg(quote_ident(attname), ', ' ORDER BY attnum) AS all_columns
        FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped GROUP BY 1) c ON c.attrelid = r.oid AND columns IS NOT NULL
    LEFT JOIN (SELECT oid, string_agg(', ' || place, '' ORDER BY place) AS places,
            string_agg(format(', %s AS %s', value, place), '' ORDER BY place) AS sample_values,
            string_agg(format(', %s AS %s', expression, place), '' ORDER BY place) AS sample_expressions
        FROM {expressions} e GROUP BY 1) e USING (oid)
    LEFT JOIN {extremes} x ON x.attrelid = r.oid
    LEFT JOIN (SELECT attrelid, string_agg(format('WHEN %s THEN %L', condition, problem), ' ') AS cases FROM {value_checks} v GROUP BY 1) v
        ON v.attrelid = r.oid
WHERE relkind = 'r' ORDER BY name
