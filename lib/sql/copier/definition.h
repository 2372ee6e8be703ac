/* lib/sql/copier/definition.h: compares an old definition with a current one, for data that was
 * stored under the old one. Both descriptors have the same kind, and use the current ids. */
#ifndef LINERA_SQL_COPIER_DEFINITION_H
#define LINERA_SQL_COPIER_DEFINITION_H

#include "sql/catalog/history/adopt.h"

/* In ascending order: each level has the guarantees of the previous one. */
enum column_fit {
    COLUMN_MISSING, /* one of the two lacks it, or its type differs */
    COLUMN_BINDS,   /* it has the same type, so stored SQL that reads it stays valid */
    COLUMN_HOLDS,   /* it also accepts the old values unchanged, and orders them alike */
    COLUMN_SAME,    /* it also has the same type modifier */
};

enum column_fit column_fit(const struct table_desc *then, const struct table_desc *now,
                           size_t position);

enum {
    FIT_BY_NAME = 1,   /* `now` is another object of the same name, as in a restore from a backup */
    FIT_NO_VALUES = 2, /* the dependent stores no values */
};

/* Whether the values and stored SQL that use `then` are valid with `now`. A relation stands for its
 * row type. If not, *why continues a sentence about the object. Derived data may still differ. */
bool definition_fits(struct descriptor then, struct descriptor now, unsigned flags,
                     const char **why);

/* For tests: "Message.field" of the first field that fields.def gives no meaning, in `a`; or
 * NULL. */
const char *definition_find_unmarked(struct arena *a);

#endif
