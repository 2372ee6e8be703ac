/* lib/kv/lock/lock_span.h: locks on spans, for the code by which they follow a lease. */
#ifndef LINERA_KV_LOCK_LOCK_SPAN_H
#define LINERA_KV_LOCK_LOCK_SPAN_H

#include "kv/lock/lock_table.h"

/* Make few locks on spans of the many that `o` has on keys of [start, end), which then have all
 * keys between the first and the last of a group, but for those on which others hold locks or
 * spans. This is one round of that work, without a yield. True: another round is worth it. */
bool lock_table_condense_some(struct lock_table *t, struct lock_owner *o, slice start, slice end,
                              slice (*group)(slice key));

/* The spans of `o`, one after the other; false at the end. Start with *at = NULL, and do not yield
 * in between. *out is borrowed from the table. */
bool lock_span_next(const struct lock_table *t, const struct lock_owner *o, const struct list **at,
                    struct span_lock *out);

bool lock_table_has_spans(const struct lock_table *t);

/* Give `o` a span that it has held in another table. The keys are copied. */
void lock_span_restore(struct lock_table *t, struct lock_owner *o, const struct span_lock *lock);

/* As lock_keep_fn. */
typedef bool lock_keep_span_fn(void *ctx, struct lock_owner *o, const struct span_lock *lock);
/* Drop what the spans have of [start, end), before lock_table_drop(). Owners of what `keep` (may be
 * NULL) does not keep become `lost`. */
void         lock_spans_take(struct lock_table *t, slice start, slice end, lock_keep_span_fn *keep,
                             void *ctx);

#endif
