-- Follows "WITH given (relid) AS (...),". The owner, and the statements that create the table outside its partitioned table. A later comparison of the
-- dumps finds what they omit. Privileges and policies are complete, because an omission there would grant access.
t AS (SELECT c.*, c.oid::regclass::text AS name FROM given JOIN pg_class c ON c.oid = relid),
sequences AS (
    SELECT seqrelid, seqrelid::regclass AS name, refobjsubid AS attnum, deptype, format('START %s INCREMENT %s MINVALUE %s MAXVALUE %s CACHE %s %s',
        seqstart, seqincrement, seqmin, seqmax, seqcache, CASE WHEN seqcycle THEN 'CYCLE' END) AS options, seqtypid::regtype AS type
    FROM t JOIN pg_depend ON classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = t.oid AND deptype IN ('a', 'i')
        JOIN pg_sequence ON seqrelid = objid),
columns AS (
    SELECT attnum, attname, attacl, concat_ws(' ', quote_ident(attname), format_type(atttypid, atttypmod),
        (SELECT 'COLLATE ' || attcollation::regcollation WHERE attcollation NOT IN (0, y.typcollation)), CASE WHEN attnotnull THEN 'NOT NULL' END,
        CASE WHEN attgenerated = '' THEN 'DEFAULT ' || pg_get_expr(adbin, adrelid) ELSE 'GENERATED ALWAYS AS (' || pg_get_expr(adbin, adrelid) || ') STORED' END,
        (SELECT format('GENERATED %s AS IDENTITY (SEQUENCE NAME %s %s)', CASE attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END, name, options)
            FROM sequences s WHERE s.attnum = a.attnum AND deptype = 'i')) AS definition
    FROM t JOIN pg_attribute a ON attrelid = t.oid AND attnum > 0 AND NOT attisdropped JOIN pg_type y ON y.oid = atttypid
        LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum),
securables (name, acl, kind) AS (
    SELECT name, coalesce(relacl, acldefault('r', relowner)), 'r' FROM t
    UNION ALL SELECT oid::regclass::text, coalesce(relacl, acldefault('s', relowner)), 'S' FROM pg_class WHERE oid IN (SELECT seqrelid FROM sequences)),
statements (place, sql) AS (
    SELECT 1, format('CREATE SEQUENCE %s AS %s %s', name, type, options) FROM sequences WHERE deptype = 'a'
    UNION ALL SELECT 2, concat(format('CREATE TABLE %s (%s)', name, (SELECT string_agg(definition, ', ' ORDER BY attnum) FROM columns)),
        ' PARTITION BY ' || pg_get_partkeydef(oid), ' WITH (' || array_to_string(reloptions, ', ') || ')') FROM t
    UNION ALL SELECT 3, format('ALTER SEQUENCE %s OWNED BY %s.%I', s.name, t.name, attname) FROM t, sequences s JOIN columns USING (attnum) WHERE deptype = 'a'
    UNION ALL SELECT CASE contype WHEN 'f' THEN 5 ELSE 3 END, format('ALTER TABLE %s ADD CONSTRAINT %I %s', name, conname, pg_get_constraintdef(k.oid))
        FROM t JOIN pg_constraint k ON conrelid = t.oid WHERE contype IN ('p', 'u', 'x') OR contype = 'c' AND convalidated OR contype = 'f' AND conparentid = 0
    UNION ALL SELECT 4, replace(pg_get_indexdef(indexrelid), ' ON ONLY ' || name, ' ON ' || name) FROM t JOIN pg_index ON indrelid = t.oid
        WHERE indisvalid AND indexrelid NOT IN (SELECT conindid FROM pg_constraint WHERE conrelid = t.oid AND contype <> 'f')
    UNION ALL SELECT 6, format('ALTER TABLE %s REPLICA IDENTITY %s', name, coalesce((SELECT 'USING INDEX ' || quote_ident(x.relname)
        FROM pg_index JOIN pg_class x ON x.oid = indexrelid WHERE indrelid = t.oid AND indisreplident), 'FULL')) FROM t WHERE relreplident IN ('f', 'i')
    UNION ALL SELECT 6, format('ALTER TABLE %s INHERIT %s', name, inhparent::regclass) FROM t JOIN pg_inherits ON inhrelid = t.oid WHERE NOT relispartition
    UNION ALL SELECT 6, pg_get_triggerdef(g.oid) FROM t JOIN pg_trigger g ON tgrelid = t.oid
        WHERE NOT tgisinternal AND tgparentid = 0 AND tgenabled = 'O' AND tgname <> 'linera_migrate'
    UNION ALL SELECT 6, format('COMMENT ON %s IS %L', coalesce('COLUMN ' || name || '.' || quote_ident(attname), 'TABLE ' || name), description)
        FROM t JOIN pg_description ON classoid = 'pg_class'::regclass AND objoid = t.oid LEFT JOIN columns ON attnum = objsubid
    UNION ALL SELECT 6, concat(format('CREATE POLICY %I ON %s AS %s FOR %s TO %s', polname, name, CASE WHEN polpermissive THEN 'PERMISSIVE' ELSE 'RESTRICTIVE' END,
            CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END,
            (SELECT string_agg(coalesce(nullif(r, 0)::regrole::text, 'PUBLIC'), ', ') FROM unnest(polroles) r)),
        ' USING (' || pg_get_expr(polqual, polrelid) || ')', ' WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')')
        FROM t JOIN pg_policy ON polrelid = t.oid
    UNION ALL SELECT 7, format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', name) FROM t WHERE relrowsecurity
    UNION ALL SELECT 7, format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', name) FROM t WHERE relforcerowsecurity
    -- The default privileges of the owner have applied here too.
    UNION ALL SELECT 8, format('REVOKE ALL ON %s FROM %s', s.name, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
        FROM t, securables s JOIN pg_default_acl ON defaclobjtype::text = kind, aclexplode(defaclacl)
        WHERE defaclrole = relowner AND grantee <> relowner GROUP BY s.name, grantee
    UNION ALL SELECT 9, format('GRANT %s %s ON %s TO %s %s', privilege_type, col, x.name, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'),
            CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END)
        FROM t, (SELECT name, acl, NULL AS col FROM securables UNION ALL SELECT name, attacl, format('(%I)', attname) FROM t, columns) x, aclexplode(acl)
        WHERE grantee <> relowner)
SELECT pg_get_userbyid(relowner), sql FROM t, statements ORDER BY place, sql
