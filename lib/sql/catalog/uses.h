/* lib/sql/catalog/uses.h: the edges of a descriptor to types and named objects, resolved in a view:
 * a member of an extension stands for the extension. Locking, DROP and pg_depend use these. */
#ifndef LINERA_SQL_CATALOG_USES_H
#define LINERA_SQL_CATALOG_USES_H

#include "sql/catalog/dependencies/edges.h"

struct use {
    enum use_part part;
    uint32_t      sub;   /* the number of the column; the OID of the constraint, index or policy */
    uint32_t      used;  /* a named object or a row type; for a built-in type its extension */
    int16_t       field; /* the selected field of that row type; 0: none */
};

struct uses {
    size_t      count, capacity;
    struct use *items;
};

/* The result is in `a`, and may contain duplicates. For a named object, it omits the needs that are
 * parts or relations. */
struct uses table_uses(const struct catalog_view *v, struct arena *a, const struct table_desc *t);
struct uses named_uses(const struct catalog_view *v, struct arena *a, const struct named_desc *n);

#endif
