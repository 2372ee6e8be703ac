/* lib/sql/ddl/history/drift.h: whether an expression must be evaluated again on rows that were
 * stored under an older catalog (docs/design/19-history.md, "Derived data"). Used by
 * rederive.c. */
#ifndef LINERA_SQL_DDL_HISTORY_DRIFT_H
#define LINERA_SQL_DDL_HISTORY_DRIFT_H

#include "sql/catalog/history/lookups.h"
#include "sql/ddl/history/rederive.h"

/* In ascending order of concern. The body of a routine may use any object by name. */
enum drift {
    DRIFT_IMPOSSIBLE, /* it uses only built-in objects and unchanged types */
    DRIFT_NONE,       /* it runs user-defined code, and the catalog is unchanged */
    DRIFT_POSSIBLE,   /* some object has been created, dropped or changed */
    DRIFT_USED,       /* one that it uses has changed */
    DRIFT_FOUND,      /* code that it calls has been replaced */
};

struct drift_survey {
    const struct ddl  *d;
    struct old_catalog old;
    /* Computed on first use. The caller initializes and frees the maps. */
    bool               is_compared;
    enum drift         of_code; /* of any call of a routine: DRIFT_NONE or DRIFT_POSSIBLE */
    bool               has_casts;

    struct umap unchanged;   /* the set of kind << 32 | OID */
    struct umap renamed;     /* likewise: only the name or the schema differs */
    struct umap other_paths; /* the roles and the database whose stored search paths differ */
    struct umap findings;    /* OID -> 1 + its drift */
};

/* Both functions can only increase *drift. The first examines a current type or named object with
 * all its dependencies. The second examines a stored expression over `t`; `text` may be NULL. */
status MAY_YIELD drift_of_object(struct drift_survey *s, uint32_t oid, enum drift *drift)
    MUST_CHECK;
status MAY_YIELD drift_of_text(struct drift_survey *s, const struct table_desc *t, const char *text,
                               enum drift *drift) MUST_CHECK;
/* Increase *drift if an evaluation has looked up something that differs between the catalogs.
 * `effects` are those of the evaluation. */
status MAY_YIELD drift_of_lookups(struct drift_survey *s, const struct catalog_lookups *lookups,
                                  effect_set effects, enum drift *drift) MUST_CHECK;

/* Set *may_read if a stored expression may read tables. It searches the bodies of routines, and so
 * may set it needlessly. `text` may be NULL. */
status MAY_YIELD text_may_read_tables(const struct ddl *d, const char *text, bool *may_read)
    MUST_CHECK;

#endif
