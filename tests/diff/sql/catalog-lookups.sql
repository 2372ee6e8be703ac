-- Scans of system tables by key: in joins, in correlated subqueries, and for lists of OIDs.
DO $$ BEGIN
    FOR i IN 1..30 LOOP
        EXECUTE format('CREATE TABLE t%s (id int PRIMARY KEY, v text DEFAULT %L, n int CHECK (n > 0)); COMMENT ON TABLE t%1$s IS %2$L', i, i);
    END LOOP;
END $$;
CREATE DOMAIN positive AS int CONSTRAINT above CHECK (VALUE > 0);
CREATE VIEW own AS SELECT * FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relname <> 'own';
SELECT relname, (SELECT count(*) FROM pg_attribute WHERE attrelid = own.oid AND attnum > 0),
    (SELECT indrelid::regclass FROM pg_index WHERE indexrelid = own.oid),
    (SELECT c.relname FROM pg_class c WHERE c.reltype = nullif(own.reltype, 0)), (SELECT typname FROM pg_type WHERE oid = own.reltype),
    (SELECT description FROM pg_description WHERE classoid = 'pg_class'::regclass AND objoid = own.oid),
    (SELECT count(*) FROM information_schema.columns WHERE table_name = own.relname::text) FROM own;
SELECT conname, (SELECT count(*) FROM pg_constraint x WHERE x.oid = c.oid) FROM pg_constraint c WHERE connamespace = 'public'::regnamespace;
SELECT count(*) FROM pg_class WHERE reltype = 0 AND relnamespace = 'public'::regnamespace;
SELECT relname FROM pg_class WHERE reltype = 't1[]'::regtype;
SELECT relname FROM pg_class WHERE oid = ANY (ARRAY['t2'::regclass, 't1_pkey', NULL, 't1', 't2', 1]::oid[]);
SELECT relname FROM pg_class WHERE oid = ANY (NULL::oid[]);
SELECT relname FROM pg_class WHERE oid = ANY ('{}'::oid[]);
SELECT typname FROM pg_type WHERE oid = ANY (ARRAY['t1'::regtype, 't1[]', 'positive', 'positive[]', 'int']::oid[]);
SELECT conname FROM pg_constraint WHERE conrelid IN (0, 't1'::regclass) AND connamespace = 'public'::regnamespace;
SELECT p.proname, t.typname FROM pg_proc p JOIN pg_type t ON t.oid = ANY (p.proargtypes::oid[]) WHERE p.proname = 'repeat';
SELECT relname FROM pg_class WHERE oid = 't1'::regclass OR (relkind = 'i' AND oid = ANY (ARRAY['t1'::regclass, 't2', 't2_pkey']::oid[]));
SELECT relname FROM pg_class WHERE oid = 't1'::regclass OR reltype = 't2'::regtype;
SELECT v.n, t.typname FROM (VALUES (1, 'int'::regtype::oid, '{23,25}'::oid[]), (2, NULL, '{16}'), (3, 20, NULL), (4, NULL, NULL)) v (n, one, many)
    LEFT JOIN pg_type t ON (v.one IS NOT NULL AND t.oid = v.one) OR t.oid = ANY (v.many);
SELECT attname, pg_get_expr(adbin, adrelid) FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid
    LEFT JOIN pg_attrdef ON (adrelid, adnum) = (c.oid, attnum)
    WHERE relname = 't7' AND attnum > 0;

-- The rows that all nodes of a plan handle grow with the size of the catalog, not with its square.
CREATE FUNCTION rows_handled(query text) RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE
    plan jsonb;
BEGIN
    EXECUTE 'EXPLAIN (ANALYZE, TIMING OFF, FORMAT JSON) ' || query INTO plan;
    RETURN (SELECT sum((node->>'Actual Rows')::numeric * (node->>'Actual Loops')::numeric + coalesce((node->>'Rows Removed by Filter')::numeric, 0))
        FROM jsonb_path_query(plan, 'strict $.** ? (exists(@."Node Type"))') node);
END $$;
SELECT rows_handled($$SELECT (SELECT count(*) FROM pg_proc q WHERE q.pronamespace = p.pronamespace AND q.proname = p.proname)
    FROM (SELECT * FROM pg_proc LIMIT 100) p$$) < 10000 /* default knobs */;
SELECT rows_handled($$SELECT (SELECT array_agg(attname) FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE c.reltype = own.reltype)
    FROM own WHERE relkind = 'r'$$) < 10000 /* default knobs */;
SELECT rows_handled($$SELECT description FROM pg_attribute LEFT JOIN pg_description ON objoid = attrelid AND objsubid = attnum
    AND classoid = 'pg_class'::regclass WHERE attnum > 0 AND NOT attisdropped$$) < 30000 /* default knobs */;
SELECT rows_handled($$SELECT names FROM (SELECT oid, ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid) AS names FROM pg_class c) c,
    (VALUES ('t1'::regclass), ('t2')) v (x) WHERE c.oid = x OR c.oid::int = -x::int$$) < 3000 /* default knobs */;
