/* lib/sql/table/partition_key.h: routes rows to partitions (docs/design/11-catalog.md). All
 * objects here live in the arena that they were created in, for one statement. */
#ifndef LINERA_SQL_TABLE_PARTITION_KEY_H
#define LINERA_SQL_TABLE_PARTITION_KEY_H

#include "sql/catalog/partition.h"
#include "sql/table/table.h"

/* The compiled partition key of a partitioned table. */
struct partition_key;

/* Compile the key for rows of `over`, which is any table in the same inheritance tree. Both
 * descriptors are borrowed. */
status MAY_YIELD partition_key_new(struct sql_context *c, struct arena *a,
                                   const struct table_desc *parent, const struct table_desc *over,
                                   struct partition_key **out) MUST_CHECK;
/* The parent's direct partition for the row; 0: it has none. */
status MAY_YIELD partition_key_find(struct partition_key *k, const struct table_row *row,
                                    struct arena *scratch, uint32_t *oid) MUST_CHECK;
/* The same for a new row, so a partition that is pending detach counts as none. */
status MAY_YIELD partition_key_route(struct partition_key *k, const struct table_row *row,
                                     struct arena *scratch, uint32_t *oid) MUST_CHECK;
/* The error for the last row for which no partition was found. */
status           partition_key_missing(const struct partition_key *k) MUST_CHECK;

/* The bounds of a partition and of its ancestors. */
struct partition_bounds;

/* Locks the ancestors for reading. *out is NULL if `t` is not a partition. */
status MAY_YIELD partition_bounds_new(struct sql_context *c, struct arena *a,
                                      const struct table_desc *t, struct partition_bounds **out)
    MUST_CHECK;
/* Whether a row of that table is within the bounds. Accepts NULL. */
status MAY_YIELD partition_bounds_admit(struct partition_bounds *f, const struct table_row *row,
                                        struct arena *scratch, bool *out) MUST_CHECK;

/* Verify that the bounds of `parent` are in order on this node, and that each row is in its
 * partition. Locks the partitions for reading. CHECK_VIOLATION names a partition that fails. */
status MAY_YIELD partitions_verify(struct sql_context *c, struct arena *a,
                                   const struct table_desc *parent) MUST_CHECK;

/* ---- rows of parents and children ---- */

/* Mark the row that was just deleted as moved to another partition. A writer that has waited for it
 * must not treat it as deleted: at READ COMMITTED, that writer fails with SERIALIZATION. */
status MAY_YIELD table_leave_for_other(struct table *t, slice row_key) MUST_CHECK;

/* `columns` is hierarchy_column_map() from an ancestor with `count` columns to a table below it. */
static inline void row_to_ancestor(const int16_t *columns, size_t count,
                                   const struct table_row *row, struct table_row *out)
{
    for (size_t i = 0; i < count; i++) {
        out->nulls[i] = columns[i] == 0 || row->nulls[columns[i] - 1];
        if (columns[i] != 0)
            out->values[i] = row->values[columns[i] - 1];
    }
    out->key = row->key;
    out->writer = row->writer;
}

/* Columns that the ancestor lacks keep their values. */
static inline void row_from_ancestor(const int16_t *columns, size_t count,
                                     const struct table_row *row, struct table_row *out)
{
    for (size_t i = 0; i < count; i++) {
        if (columns[i] == 0)
            continue;
        out->values[columns[i] - 1] = row->values[i];
        out->nulls[columns[i] - 1] = row->nulls[i];
    }
}

/* hierarchy_column_map() for tables that were locked at different times. SERIALIZATION: `member`
 * lacks a column of `ancestor`, or has another type for it. */
status member_columns(struct arena *a, const struct table_desc *ancestor,
                      const struct table_desc *member, const int16_t **out) MUST_CHECK;

#endif
