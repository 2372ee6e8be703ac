/* lib/sql/catalog/partition_change.h: partitions that are attached or detached while other
 * transactions use their parent (docs/design/11-catalog.md, "Attaching and detaching online").
 *
 * A partition that is *pending detach* is still a child of its parent, and its bound is still
 * taken. But its entries have the OID 0, so pruning and routing do not find it. All other children
 * are *visible*. A parent has at most one partition that is pending detach. */
#ifndef LINERA_SQL_CATALOG_PARTITION_CHANGE_H
#define LINERA_SQL_CATALOG_PARTITION_CHANGE_H

#include "sql/catalog/object.h"
#include "sql/catalog/partition.h"

/* ---- pending detach ---- */

/* The partition of `parent` that is pending detach; 0: none. Takes linear time. */
uint32_t partition_pending(const struct table_desc *parent);
/* Replace the OID `from` by `to` in the entries of a draft. The new array is in `a`. */
void partition_entries_relabel(struct arena *a, struct partitioning *p, uint32_t from, uint32_t to);
/* WRONG_STATE, with a hint to finalize. */
status partition_pending_error(const struct catalog_view *v, const struct table_desc *parent)
    MUST_CHECK;

/* ---- transactions that have locked an earlier version of the parent ---- */

/* Whether the transaction may continue to use `locked`, although `now` has been committed. */
bool partitions_may_stay(const struct catalog_view *v, const struct object *locked,
                         const struct object *now, bool writes);
/* Whether `after` differs from `before` only in a partition that is pending detach. */
bool partitions_only_hidden(const struct table_desc *before, const struct table_desc *after);
/* Call after locking *parent. If the snapshot predates its pending detach, replace it with a
 * private version in which that partition is visible. */
status MAY_YIELD partitions_show_pending(struct catalog_view *v, struct object **parent) MUST_CHECK;
/* Whether a pending detach hides `t` from its ancestor `top`, although the transaction's versions
 * have routed a row to it. A foreign key must not find that row. */
bool partitions_hide(const struct catalog_view *v, const struct table_desc *t, uint32_t top);
/* Lock the parent of `t` for reading, for a statement that writes to `t`. *out has every partition
 * that was attached before `t` was locked. */
status MAY_YIELD partition_lock_parent(struct catalog_view *v, const struct table_desc *t,
                                       const struct table_desc **out) MUST_CHECK;
/* Call after routing a row to the default partition of `parent`, and locking that partition.
 * SERIALIZATION: a partition that `parent` lacks has been attached. */
status partitions_confirm_default(const struct catalog_view *v, const struct table_desc *parent)
    MUST_CHECK;

/* Whether the view has the newest committed descriptors and no others. Unlike
 * catalog_version_is_common(), this also notices a detached partition that an old snapshot still
 * sees. Call catalog_version() first. */
bool catalog_view_is_newest(const struct catalog_view *v);

/* Note that `execution` reads rows of `parent` that a further partition could have. */
status           partitions_watch(struct catalog_view *v, const void *execution,
                                  const struct table_desc *parent) MUST_CHECK;
/* Call after reading, and before the results are used. SERIALIZATION: the snapshot includes the
 * ATTACH of a partition that a watched parent lacks. */
status MAY_YIELD partitions_confirm(struct catalog_view *v, const void *execution) MUST_CHECK;
/* Call when the execution ends. */
void             partitions_unwatch(struct catalog_view *v, const void *execution);
/* For change.c: order the commit with the commits that attach partitions. */
status MAY_YIELD partitions_before_commit(struct catalog_view *v) MUST_CHECK;

#endif
