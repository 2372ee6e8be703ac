-- Follows the same. The words of lib/migrate's step known_columns, for the columns from `first` on, also in partitions.
named AS (SELECT attname FROM given JOIN pg_attribute ON attrelid = relid AND attnum >= greatest(first, 1) AND NOT attisdropped)
SELECT coalesce(string_agg(word, ''), '') FROM (
    SELECT format(' %s.%s.%s.%s', c.oid, relfilenode, min(attnum), max(attnum)) AS word
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid JOIN named USING (attname)
    WHERE relkind = 'r' AND c.oid IN (SELECT relid FROM given UNION SELECT t.relid FROM given, pg_partition_tree(given.relid) t)
    GROUP BY c.oid, relfilenode) w
