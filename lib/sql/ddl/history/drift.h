/* lib/sql/ddl/history/drift.h: whether an expression must be evaluated again on rows that were
 * stored under an older catalog (docs/design/19-history.md, "Derived data"). It compares
 * descriptors, and never reads the body of a routine. Used by rederive.c. */
#ifndef LINERA_SQL_DDL_HISTORY_DRIFT_H
#define LINERA_SQL_DDL_HISTORY_DRIFT_H

#include "sql/ddl/history/rederive.h"

/* In ascending order of concern. The body of a routine may use any object by name. */
enum drift {
    DRIFT_IMPOSSIBLE, /* it uses only built-in objects and unchanged types */
    DRIFT_NONE,       /* it runs user-defined code, and the catalog is unchanged */
    DRIFT_NAMES,      /* only the set of tables, sequences, schemas or roles has changed */
    DRIFT_POSSIBLE,   /* some definition has changed */
    DRIFT_FOUND,      /* code that it is recorded to call has been replaced */
};

struct drift_survey {
    const struct ddl  *d;
    struct old_catalog old;
    /* Computed on first use. The caller initializes and frees the maps. */
    bool               is_compared;
    enum drift         of_code; /* of any call of a routine: DRIFT_NONE to DRIFT_POSSIBLE */
    bool               has_casts;
    struct umap        unchanged; /* the set of kind << 32 | OID */
    struct umap        renamed;   /* likewise: only the name or the schema differs */
    struct umap        findings;  /* OID -> 1 + its drift */
};

/* Both functions can only increase *drift. The first examines a current type or named object with
 * all its dependencies. The second examines a stored expression over `t`; `text` may be NULL. */
status MAY_YIELD drift_of_object(struct drift_survey *s, uint32_t oid, enum drift *drift)
    MUST_CHECK;
status MAY_YIELD drift_of_text(struct drift_survey *s, const struct table_desc *t, const char *text,
                               enum drift *drift) MUST_CHECK;

#endif
