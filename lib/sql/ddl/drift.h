/* lib/sql/ddl/drift.h: whether an expression still computes what it did when a table's rows were stored
 * (docs/design/19-history.md, "Derived data"). For rederive.c. */
#ifndef LINERA_SQL_DDL_DRIFT_H
#define LINERA_SQL_DDL_DRIFT_H

#include "sql/ddl/rederive.h"

/* In ascending order of concern. */
enum drift {
    DRIFT_IMPOSSIBLE, /* it uses no routine, operator or text search object of a user */
    DRIFT_NONE,       /* it does, and their definitions are the same */
    DRIFT_UNKNOWN,    /* likewise, but a routine reads relations or finds objects by name */
    DRIFT_FOUND,      /* a definition has changed */
};

struct drift_survey {
    const struct ddl  *d;
    struct old_catalog old;
    struct umap        verdicts; /* OID -> 1 + enum drift; the caller initializes and frees it */
    const struct named_desc **named; /* all of the database; NULL: not listed yet */
    size_t                    named_count;
};

/* Both raise *drift. The first takes a type or a named object of today, with all that it uses. The
 * second takes a stored expression (NULL: none) over `t`. */
status MAY_YIELD drift_of_object(struct drift_survey *s, uint32_t oid, enum drift *drift)
    MUST_CHECK;
status MAY_YIELD drift_of_text(struct drift_survey *s, const struct table_desc *t, const char *text,
                               enum drift *drift) MUST_CHECK;

#endif
