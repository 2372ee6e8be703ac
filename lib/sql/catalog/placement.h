/* lib/sql/catalog/placement.h: from descriptors to zone rules (docs/design/22-placement.md).
 *
 * Descriptors have what users have said. cluster/zones.h has the same by span. Each commit of
 * descriptors keeps the two in step, so a statement only has to put its descriptor. */
#ifndef LINERA_SQL_CATALOG_PLACEMENT_H
#define LINERA_SQL_CATALOG_PLACEMENT_H

#include "cluster/zones.h"
#include "sql/catalog/catalog.h"

/* ---- the regions of a database ---- */

enum { DATABASE_REGIONS_MAX = 32 };

struct region_list {
    size_t      count;
    const char *names[DATABASE_REGIONS_MAX]; /* sorted */
};

/* In `a`. A database that is NULL has none. */
struct region_list database_regions(struct arena *a, const struct database_desc *d);
bool               region_list_has(const struct region_list *l, const char *name);

/* Whether PLACEMENT RESTRICTED keeps rows of the database, or of that table, in their regions. Both
 * may be NULL. */
bool placement_pins(const struct database_desc *d, const struct table_desc *t);

/* ---- rules; the database may be NULL, and all results are in `a` ---- */

/* The rule of keys whose home is `region`; NULL: the primary region. With `t` they are that table's,
 * with `x` too that index's. It lacks what the cluster's rule adds. */
const char          *placement_rule(struct arena *a, const struct database_desc *d,
                                    const struct table_desc *t, const struct index_desc *x,
                                    const char *region);
/* The rules of all keys of the table. A locality that divides an index adds its spans here. */
struct storage_zones placement_of_table(struct arena *a, const struct database_desc *d,
                                        const struct table_desc *t);

/* zones_check_rule() for all rules of the table; with `t` NULL, for that of the database. */
status placement_check(const struct catalog_view *v, const struct database_desc *d,
                       const struct table_desc *t) MUST_CHECK;

/* ---- for people and dumps ---- */

/* What follows the word LOCALITY in SQL; NULL: the table has the default. */
const char *placement_locality_text(struct arena *a, const struct table_desc *t);

/* A database, a table of it, or an index of that. */
struct placed {
    const struct database_desc *database;
    const struct table_desc    *table;
    const struct index_desc    *index;
};

/* All that have regions, a locality or a zone rule of their own, in `a`. */
status MAY_YIELD catalog_list_placed(struct catalog_view *v, struct arena *a, struct placed **out,
                                     size_t *count) MUST_CHECK;
const char      *placed_kind(const struct placed *p); /* "database", "table" or "index" */
const char      *placed_zone(const struct placed *p); /* its own; NULL: none */
const char      *placed_rule(struct arena *a, const struct placed *p); /* placement_rule() */

/* ---- new storage ---- */

/* Before rows are written to storage, or to an index, that no committed descriptor has: give it its
 * rules, and wait until it is in its place. catalog_put_table() does this. Other relations, and
 * storage that is not new, are left alone. The errors are those of zones_await(). */
status MAY_YIELD catalog_place(struct catalog_view *v, const struct table_desc *const *tables,
                               size_t count) MUST_CHECK;

/* Where a job stores a checkpoint that has keys of the storage (job_move_checkpoint()): before its
 * first index, under the same musts as `position`, which is a key without its index's prefix. In `a`;
 * empty if there is no must. */
slice placement_checkpoint_key(const struct catalog_view *v, struct arena *a, uint64_t storage_id,
                               slice position);

/* For a table that is REGIONAL BY ROW, and held exclusively or new. If it lacks regions of its
 * database, replace *t by a copy in `a` that has them, and place their keys as catalog_place() does. */
status MAY_YIELD placement_add_regions(struct catalog_view *v, struct arena *a,
                                       const struct table_desc **t) MUST_CHECK;

/* After the commit of other rules for the storages from `first` to `last`: wait some seconds until
 * they are met. TIMED_OUT, WRONG_STATE: a must is still broken. */
status MAY_YIELD placement_await(struct env *env, struct txn_system *txns, uint64_t first,
                                 uint64_t last) MUST_CHECK;

/* For the commit of descriptors, under the lock of the catalog's head. */
status MAY_YIELD placement_follow_changes(struct catalog_view *v) MUST_CHECK;

#endif
