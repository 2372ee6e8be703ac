/* lib/sql/table/index_versions.h: tracks the versions of the libraries that index keys depend on:
 * time zones, ICU, the Unicode tables and the stemmers (docs/design/14-indexes.md). It generalizes
 * PostgreSQL's collation versions.
 *
 * index_desc.versions has a line "name=version" for each library. A library without a version
 * number is identified by a hash of its behaviour. The server's own functions count as a library
 * (corrected_exprs.h). ICU's lines are in func/text/icu_record.h. For a partitioned table,
 * indexes[0].versions has those on which its partition key depends. */
#ifndef LINERA_SQL_TABLE_INDEX_VERSIONS_H
#define LINERA_SQL_TABLE_INDEX_VERSIONS_H

#include "sql/table/table.h"

/* Call before an index of `t` is filled: sets x->versions to this node's versions, and x->locale
 * to that of the database, in `a`. Records x->context if it needs one and has none. */
status MAY_YIELD index_versions_record(struct sql_context *c, struct arena *a,
                                       const struct table_desc *t, struct index_desc *x) MUST_CHECK;

/* Call after the columns of `x` have changed their types: adds what it now depends on. */
status MAY_YIELD index_versions_extend(struct sql_context *c, struct arena *a,
                                       const struct table_desc *t, struct index_desc *x) MUST_CHECK;
/* Record this node's ICU and a context for the partition key of `t`, if it has one. The caller
 * knows or verifies that all rows are in the right partitions. */
status MAY_YIELD partition_versions_record(struct sql_context *c, struct arena *a,
                                           struct table_desc *t) MUST_CHECK;

/* Whether an index or the partition key of `t` may depend on ICU, and this node should verify
 * it. */
bool             index_versions_need_verification(const struct table_desc *t);
/* Record this node's ICU wherever `t` lacks a record, pending verification. */
status MAY_YIELD index_versions_propose(struct sql_context *c, struct arena *a,
                                        struct table_desc *t, bool *has_changed) MUST_CHECK;
/* Give the indexes, generated columns and partition key that an older release has defined for `t` a
 * context: the current settings, with the search path of maintenance. Marks the indexes and the key
 * as pending verification, and also indexes that may have older results. Does nothing before
 * cluster version 6, or the second time. The view must be in the table's database. */
status MAY_YIELD index_versions_adopt(struct sql_context *c, struct arena *a, struct table_desc *t,
                                      bool *has_changed) MUST_CHECK;
/* Whether the record of `x` is pending, and this node has that ICU. */
bool             index_versions_are_pending(const struct index_desc *x);
/* Replace a pending record with the result of its verification. */
status MAY_YIELD index_versions_conclude(struct sql_context *c, struct arena *a,
                                         const struct table_desc *t, struct index_desc *x,
                                         bool has_passed) MUST_CHECK;

/* If `x` was built with another ICU than this node's, record that its verification has failed. */
void index_versions_abandon_foreign(struct arena *a, struct index_desc *x);
/* Whether no node reads or writes its entries until REINDEX, whatever ICU it has. */
bool index_versions_are_abandoned(const struct index_desc *x);

/* Record that its entries may be wrong, so that it is outdated on every node. */
void           index_versions_distrust(struct arena *a, struct index_desc *x);
/* Whether it has failed a verification, or was built with other libraries than this node's. */
bool MAY_YIELD index_versions_need_rebuild(struct sql_context *c, struct arena *a,
                                           const struct index_desc *x);

/* Whether REINDEX must not change x->collates_fields, because foreign keys and exclusion
 * constraints search by bytes. */
bool index_must_keep_bytes(const struct catalog_view *v, const struct table_desc *t,
                           const struct index_desc *x);

/* Whether queries may ignore the index for a reason that x->versions does not show. */
bool index_versions_hide_reasons(const struct table_desc *t, const struct index_desc *x);

struct index_assessment {
    const char *versions;  /* x->versions, plus a line for an older release with other results */
    bool        is_unused; /* by queries */
    bool        has_stale_collator;
};

/* For the doctor: assess the index as the planner does. *out is in `a`, or borrows from `x`. */
status MAY_YIELD index_versions_examine(struct sql_context *c, struct arena *a,
                                        const struct table_desc *t, const struct index_desc *x,
                                        struct index_assessment *out) MUST_CHECK;

/* Set ix->may_be_stale, ix->is_outdated, ix->cannot_check and ix->has_other_icu. The expressions
 * are bound. */
void MAY_YIELD index_versions_judge(struct sql_context *c, struct arena *a,
                                    struct index_layout *ix);

/* Whether a search of this inverted index may omit the recheck. Its terms must depend only on
 * built-in text search configurations, and on libraries that have their recorded versions. */
bool MAY_YIELD index_terms_are_trusted(struct sql_context *c, struct arena *a,
                                       const struct index_layout *ix);

/* The versions of this node for all libraries, in the same form. */
const char *MAY_YIELD library_versions(struct sql_context *c, struct arena *a);

/* Describe how this node differs from `versions` (may be NULL): "ICU (72, not 76)". Returns
 * NULL if it does not differ. *matters: the keys of ordinary values may differ, not only those with
 * new characters. */
const char *MAY_YIELD library_changes(struct sql_context *c, struct arena *a, const char *versions,
                                      bool *matters);

#endif
