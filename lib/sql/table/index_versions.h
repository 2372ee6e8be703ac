/* lib/sql/table/index_versions.h: the libraries that the keys of an index depend on: time zones, ICU,
 * Unicode's tables, the stemmers (docs/design/14-indexes.md).
 *
 * index_desc.versions has a line "name=version" for each. A library without a version number has a
 * hash of its behaviour. The program's own functions count as a library (corrected.h). */
#ifndef LINERA_SQL_TABLE_INDEX_VERSIONS_H
#define LINERA_SQL_TABLE_INDEX_VERSIONS_H

#include "sql/table/table.h"

/* Before an index of `t` is filled: set x->versions, in `a`, to those of this node. */
status MAY_YIELD index_versions_record(struct sql_context *c, struct arena *a,
                                       const struct table_desc *t, struct index_desc *x) MUST_CHECK;

/* Whether REINDEX leaves x->collates_fields alone: foreign keys and exclusion constraints search by
 * bytes. */
bool index_must_keep_bytes(const struct catalog_view *v, const struct table_desc *t,
                           const struct index_desc *x);

/* Whether queries may do without the index for a reason that x->versions does not show. */
bool index_versions_hide_reasons(const struct table_desc *t, const struct index_desc *x);

struct index_verdict {
    const char *versions;  /* x->versions, and a line for an older program that had other results */
    bool        is_unused; /* by queries */
    bool        has_stale_collator;
};

/* For the doctor: judge the index as the planner does. *out lives in `a`, or borrows from `x`. */
status MAY_YIELD index_versions_examine(struct sql_context *c, struct arena *a,
                                        const struct table_desc *t, const struct index_desc *x,
                                        struct index_verdict *out) MUST_CHECK;

/* Set ix->may_be_stale and ix->is_outdated. The expressions are bound. */
void MAY_YIELD index_versions_judge(struct sql_context *c, struct arena *a,
                                    struct index_layout *ix);

/* The versions of this node for all libraries, in the same form. */
const char *MAY_YIELD library_versions(struct sql_context *c, struct arena *a);

/* How this node differs from `versions`, which may be NULL: "ICU (72 then, 76 here)". NULL: it does
 * not. *matters: the keys of ordinary values may differ, not only those with new characters. */
const char *MAY_YIELD library_changes(struct sql_context *c, struct arena *a, const char *versions,
                                      bool *matters);

#endif
