/* lib/sql/catalog/payer.h: which resource group (tenant.h) pays for what, and what a schema change
 * does to that (docs/design/22-tenants.md). Results are valid as long as the view. */
#ifndef LINERA_SQL_CATALOG_PAYER_H
#define LINERA_SQL_CATALOG_PAYER_H

#include "sql/catalog/tenant.h"

/* The group that pays for a schema with this owner, or for the schema of a table: the database's
 * tenant, or else the owner's group. NULL if that group has no limits. */
const struct role_desc *catalog_payer(const struct catalog_view *v, uint32_t database,
                                      uint32_t owner);
const struct role_desc *catalog_payer_of_table(const struct catalog_view *v,
                                               const struct table_desc   *t);

struct group_contents {
    const struct table_desc **tables; /* those that store rows */
    size_t                    table_count;
    uint64_t                  definition_size; /* the memory of its descriptors */
};

/* What a group pays for, in `a`. */
struct group_contents catalog_group_contents(struct catalog_view *v, struct arena *a,
                                             uint32_t group);

/* Add an estimate of the table's committed, live bytes to *size. A dropped index does not count,
 * although its entries stay in the table's storage for the retention window. */
status MAY_YIELD catalog_add_table_size(const struct catalog_view *v, const struct table_desc *t,
                                        uint64_t *size) MUST_CHECK;
/* Whether the table was committed before the view's transaction. */
bool             catalog_table_is_committed(const struct catalog_view *v, uint32_t oid);

/* One descriptor before or after a change; all zero if it does not exist. */
struct paid_version {
    const struct role_desc  *payer;
    uint64_t                 size, stored_size; /* in memory, and encoded */
    const struct table_desc *table;             /* NULL unless it stores rows */
};

struct paid_change {
    struct paid_version before, after;
    bool                brings_rows;     /* after.table may have rows that were committed before */
    bool                brings_contents; /* a schema or database has another payer */
};

/* The net changes of descriptors since catalog_change_mark() `mark`, in `a`. */
struct paid_change *catalog_paid_changes(struct catalog_view *v, struct arena *a, size_t mark,
                                         size_t *count);

#endif
