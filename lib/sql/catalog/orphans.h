/* lib/sql/catalog/orphans.h: objects whose schema, database or owner does not exist. No name finds
 * the first two kinds, so they can be neither read nor dropped. */
#ifndef LINERA_SQL_CATALOG_ORPHANS_H
#define LINERA_SQL_CATALOG_ORPHANS_H

#include "sql/catalog/change.h"

struct missing_parent {
    enum object_kind kind; /* schema, database or role */
    uint32_t         oid, database_oid;
    const char      *noun;
    const char      *name;    /* set by orphans_repair() */
    const char      *example; /* one of its orphans: table "t" */
    size_t           orphan_count;
};

struct missing_parents {
    struct missing_parent *items;
    size_t                 count, capacity;
};

/* Search all databases. The result is in `a`. */
status MAY_YIELD orphans_find(struct sql_context *c, struct arena *a, struct missing_parents *out)
    MUST_CHECK;
/* The same, and create each parent again as lost_found_OID. Only superusers can use these; a role cannot
 * log in. No orphan is changed. SERIALIZATION: a concurrent statement has brought a parent back. */
status MAY_YIELD orphans_repair(struct sql_context *c, struct arena *a, struct missing_parents *out)
    MUST_CHECK;

#endif
