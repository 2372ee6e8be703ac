-- The tables that a migration streams, and their partitioned ancestors: a row for each column. catalog_follow.c names the result's columns.
SELECT c.oid, n.nspname, c.relname, c.oid::regclass, c.relkind, pn.nspname, p.relname, pg_get_expr(c.relpartbound, c.oid),
    c.oid IN (SELECT prrelid FROM pg_publication_rel JOIN pg_publication b ON b.oid = prpubid WHERE pubname = 'linera_migrate'),
    CASE c.relreplident WHEN 'f' THEN NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '')
        ELSE EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate
            AND CASE c.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END
            AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (indkey) AND attgenerated <> '')) END,
    attname, attnum, attinhcount > 0, c.oid < 'linera_migrate.state'::regclass, pg_current_wal_lsn() - '0/0'
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    LEFT JOIN pg_inherits ON inhrelid = c.oid AND c.relispartition
    LEFT JOIN pg_class p ON p.oid = inhparent LEFT JOIN pg_namespace pn ON pn.oid = p.relnamespace
    LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped
WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND c.oid IN (TABLE linera_migrate.relations)
ORDER BY c.oid, attnum
