/* lib/control/monitor/library_versions.h: the doctor's checks of the library versions that index
 * keys depend on (sql/table/index_versions.h). Everything is compared with this node. Results are
 * in `a`. */
#ifndef LINERA_CONTROL_MONITOR_LIBRARY_VERSIONS_H
#define LINERA_CONTROL_MONITOR_LIBRARY_VERSIONS_H

#include "control/plane.h"

/* How a node's libraries differ; NULL: they do not, or the node does not report them. */
const char *MAY_YIELD libraries_of_node(const struct control_plane *p, struct arena *a,
                                        uint64_t node_id);

struct changed_index {
    const char *name, *database; /* the name has its schema, and is quoted for SQL */
    const char *changes;
    bool        is_unused; /* by queries */
    bool        has_stale_collator;
    bool        is_unwritable;    /* by this node */
    bool        is_partition_key; /* not an index; the name is that of the table */
};

/* The indexes that were built with other library versions, according to the catalog cache. Those
 * built by an older program or with a stored collation are checked in transactions, and only if
 * `ranges_answer`. */
struct changed_index *MAY_YIELD libraries_changed_indexes(const struct control_plane *p,
                                                          struct arena *a, bool ranges_answer,
                                                          size_t *count);

#endif
