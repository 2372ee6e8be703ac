/* lib/range/reshape.h: what splits and merges do to descriptors, and what a later descriptor proves
 * about a merge (docs/design/05-replication.md). These functions are pure. Their results borrow
 * from their arguments and from `a`.
 *
 * tests/models/merge.pml is a model of the proofs. */
#ifndef LINERA_RANGE_RESHAPE_H
#define LINERA_RANGE_RESHAPE_H

#include "range/descriptor.h"

/* ---- splits ---- */

struct range_split {
    struct range_desc left;  /* has the first key, and the id */
    struct range_desc right; /* id 0: there is none */
};

/* Give the keys `moved` to the new range `new_id`, and take the keys `dropped` away. Both are keys
 * of `d`, but not its first. `moved` may be empty. */
struct range_split range_divide(struct arena *a, const struct range_desc *d, struct span_list moved,
                                struct span_list dropped, uint64_t new_id);
/* The content of a split's Raft entry. */
void               range_split_encode(const struct range_split *s, struct buf *out);
/* False: the entry is damaged, or is no split of `d`. */
bool               range_split_take(struct arena *a, const struct range_desc *d, slice data,
                                    struct range_split *out);

/* ---- merges ---- */

/* Whether `frozen` waits for a merge into this generation of `left`. */
bool range_awaits_merge(const struct range_desc *frozen, const struct range_desc *left);
struct range_desc range_merged(struct arena *a, const struct range_desc *left,
                               const struct range_desc *frozen);

/* Whether `left` ends at the start of `right`, and not of an earlier or later range that begins at
 * the same key. For merges that do not name their left range. */
bool range_precedes(const struct range_desc *left, const struct range_desc *right);
/* Whether `d` has the range among its recent merges. */
bool range_has_merged(const struct range_desc *d, uint64_t range_id);
/* Whether `d` proves that the range which had the descriptor `old` was merged away. */
bool range_supersedes(const struct range_desc *d, const struct range_desc *old);
/* Whether `d` proves that the merge for which `frozen` was frozen will never commit. */
bool range_unfreezes(const struct range_desc *d, const struct range_desc *frozen);

#endif
