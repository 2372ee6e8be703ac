/* lib/sql/catalog/uses.h: which parts of descriptors use which types and named objects. Holds, DROP and
 * pg_depend all go by this. Nothing is stored for it, and no text is bound. */
#ifndef LINERA_SQL_CATALOG_USES_H
#define LINERA_SQL_CATALOG_USES_H

#include "sql/catalog/named.h"

enum use_part {
    USE_WHOLE,      /* the text of a view, the type of a typed table, a named object as such */
    USE_COLUMN,     /* its type, collation or generation expression */
    USE_DEFAULT,    /* of a column */
    USE_CONSTRAINT, /* of a table or a domain */
    USE_INDEX,
    USE_POLICY,
    USE_RULE,
    USE_TRIGGER,
};

struct use {
    enum use_part part;
    uint32_t      sub;   /* the number of the column; the OID of the constraint, index or policy */
    uint32_t      used;  /* a named object or a row type; for a built-in type its extension */
    int16_t       field; /* of that row type, which a text selects; 0: none */
};

struct uses {
    size_t      count, capacity;
    struct use *items;
};

/* In `a`. The same use may be listed more than once. Of the needs of a named object, only those that
 * are no parts and no relations. */
struct uses table_uses(const struct catalog_view *v, struct arena *a, const struct table_desc *t);
struct uses named_uses(const struct catalog_view *v, struct arena *a, const struct named_desc *n);

#endif
