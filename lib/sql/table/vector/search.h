/* lib/sql/table/vector/search.h: finds rows that are probably the nearest to a value.
 *
 * A search scans the leaves around the value, and keeps the entries whose codes are nearest. Then
 * it reads their rows, and ranks these by their true distance. The rows are ordinary reads of the
 * transaction. Reads of the index are not validated, so a search does not exclude phantoms. */
#ifndef LINERA_SQL_TABLE_VECTOR_SEARCH_H
#define LINERA_SQL_TABLE_VECTOR_SEARCH_H

#include "sql/eval/eval.h"
#include "sql/table/table.h"

struct vector_search {
    const struct index_layout *index;
    struct region_partitions   region_partitions;
    datum                      value;
    struct eval               *distance; /* of the slots 0, a row's value, and 1, `value` */
    size_t                     wanted;   /* rows; at least 1 */
    /* Results. */
    slice                     *row_keys; /* nearest first */
    size_t                     count;    /* may be less than `wanted`, even if there are more */
    double                     farthest; /* the distance of the last one */
    /* The index has no other rows, or cannot be searched for the value. The table may have others:
     * nulls, and vectors without a cosine. */
    bool                       is_complete;
    /* There is no result: the settings ask for exact search, or the codes are too imprecise. */
    bool                       needs_table_scan;
    uint64_t                   entries_read;
};

/* The keys are in `a`. The settings hnsw.ef_search and ivfflat.probes determine the effort. */
status MAY_YIELD vector_search_run(struct table *t, struct vector_search *s, struct arena *a)
    MUST_CHECK;

#endif
