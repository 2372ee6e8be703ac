/* lib/control/tables.h: maps between keys and the tables that own them.
 *
 * It uses the catalog cache and needs no transaction, so it works even when the catalog's ranges
 * have no leader. */
#ifndef LINERA_CONTROL_TABLES_H
#define LINERA_CONTROL_TABLES_H

#include "base/arena.h"
#include "base/slice.h"
#include "range/shard.h"

struct catalog;
struct env;
struct table_desc;
struct tables;

/* The tables in the cache, which may lack one just created on another node. Never yields; `c` NULL:
 * no tables. In `a`, but tables_close() must follow. */
struct tables *tables_open(struct catalog *c, struct arena *a);
/* The current tables; this contacts other nodes. On success as above; on error there is nothing to
 * close. */
status tables_open_newest(struct catalog *c, struct arena *a, struct tables **out) MUST_CHECK;
void   tables_close(struct tables *t);

/* "database.schema.table" of the table that the key belongs to; NULL: none. */
const char *tables_name_at(const struct tables *t, struct arena *a, slice key);

/* The OID of that table; 0: none. */
uint32_t                 tables_oid_at(const struct tables *t, slice key);
/* The name of the table with that OID; NULL: none. */
const char              *tables_name_of(const struct tables *t, struct arena *a, uint32_t oid);
/* The table with that OID; NULL: none. Descriptors are valid until tables_close(). */
const struct table_desc *tables_with_oid(const struct tables *t, uint32_t oid);
/* Relations of all kinds. */
const struct table_desc *const *tables_relations(const struct tables *t, size_t *count);
/* "database.schema.relation", and "schema.relation" quoted for SQL. */
const char *tables_full_name(const struct tables *t, struct arena *a, const struct table_desc *d);
const char *tables_sql_name(const struct tables *t, struct arena *a, const struct table_desc *d);
/* "id = 7, kind = a": the values in the key of a row or an index entry. Falls back to key_print()
 * if the values cannot be decoded from the key. */
const char *tables_print_key(const struct tables *t, struct env *env, struct arena *a, slice key);

/* The name of the first table that has keys in [start, end); an empty `end` is the end of all. */
const char *tables_name_in(const struct tables *t, struct arena *a, slice start, slice end);
/* The names of the first few of them, with commas, and how many more there are. */
const char *tables_names_in(const struct tables *t, struct arena *a, slice start, slice end);

/* The keys of a table or index, named "t", "schema.t", "database.schema.t" or by its OID in
 * pg_class. UNDEFINED_TABLE; AMBIGUOUS_ALIAS when the name fits several. */
status tables_find(const struct tables *t, struct arena *a, const char *name, slice *start,
                   slice *end) MUST_CHECK;
/* The same for the current tables. */
status MAY_YIELD tables_find_newest(struct catalog *c, struct arena *a, const char *name,
                                    slice *start, slice *end) MUST_CHECK;

struct indexed_table {
    uint32_t    oid, database_oid;
    uint32_t    index_oid; /* of the index that was named; else 0 */
    const char *name;      /* "database.schema.table" */
};
/* The table with secondary indexes that has the lowest OID from `oid_min` on; out->oid is 0 if none
 * is left. With a `name`: that table, or that index's; errors as tables_find(). */
status tables_next_indexed(const struct tables *t, struct arena *a, const char *name,
                           uint64_t oid_min, struct indexed_table *out) MUST_CHECK;

struct sharded_table {
    uint64_t storage_id;
    uint32_t oid;
};
/* The tables with this number of shards, in `a`. */
struct sharded_table *tables_list_sharded(const struct tables *t, struct arena *a, uint64_t shards,
                                          size_t *count);

/* The first key of the rows, or of an index's entries, whose key begins with these values, as
 * texts; without values that of the table or index. An index has one such key in each shard, and in
 * each region that the values allow if the table is REGIONAL BY ROW. *keys is sorted, and in `a`.
 * Errors as tables_find(), and those of the values' types. SYNTAX_ERROR: there are more values than
 * the key has columns. INVALID_PARAMETER_VALUE: the table lacks the region that a value names. */
status tables_find_row(const struct tables *t, struct env *env, struct arena *a, const char *name,
                       const char *const *values, size_t count, slice **keys, size_t *key_count)
    MUST_CHECK;

#endif
