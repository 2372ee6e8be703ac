-- Follows the same. The words of lib/migrate's step known_columns: for all columns if `first` is 0, or else for that one, also in partitions.
-- There is none if the table may have had other new columns since the last look. The stream may then have used a name for another column.
named AS (SELECT attname FROM given JOIN pg_class c ON c.oid = relid JOIN pg_attribute a ON attrelid = relid AND attnum >= greatest(first, 1)
    WHERE NOT attisdropped AND (first = 0 OR first = relnatts
        AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = relid AND attnum = first - 1 AND attisdropped)))
SELECT coalesce(string_agg(word, ''), '') FROM (
    SELECT format(' %s.%s.%s.%s', m.oid, relfilenode, min(attnum), max(attnum)) AS word
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid JOIN named USING (attname)
        JOIN pg_publication_rel m ON prrelid = c.oid AND prpubid = (SELECT oid FROM pg_publication WHERE pubname = 'linera_migrate')
    WHERE c.oid IN (SELECT relid FROM given UNION SELECT t.relid FROM given, pg_partition_tree(given.relid) t)
    GROUP BY m.oid, relfilenode) w
