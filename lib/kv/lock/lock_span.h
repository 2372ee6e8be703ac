/* lib/kv/lock/lock_span.h: span locks: lock escalation for transactions with very many row locks,
 * and the transfer of span locks when a lease moves. */
#ifndef LINERA_KV_LOCK_LOCK_SPAN_H
#define LINERA_KV_LOCK_LOCK_SPAN_H

#include "kv/lock/lock_table.h"

/* Replace the row locks of `o` in [start, end) by a few span locks. These cover all keys from the
 * first to the last locked key of each group, except keys on which other owners hold locks or
 * spans. One call does one round of that work, without yielding. Returns whether another round is
 * useful. */
bool lock_table_condense_some(struct lock_table *t, struct lock_owner *o, slice start, slice end,
                              slice (*group)(slice key));

/* Iterate over the span locks of `o`; returns false at the end. Start with *at = NULL, and do not
 * yield between calls. *out is borrowed from the table. */
bool lock_span_next(const struct lock_table *t, const struct lock_owner *o, const struct list **at,
                    struct span_lock *out);

bool lock_table_has_spans(const struct lock_table *t);

/* Give `o` a span lock that it held in another table. The keys are copied. */
void lock_span_restore(struct lock_table *t, struct lock_owner *o, const struct span_lock *lock);

/* As lock_keep_fn. */
typedef void lock_keep_span_fn(void *ctx, struct lock_owner *o, const struct span_lock *lock);
/* Drop the span locks within [start, end). Call before lock_table_drop(). If `keep` is NULL, their
 * owners become `lost`. */
void         lock_spans_take(struct lock_table *t, slice start, slice end, lock_keep_span_fn *keep,
                             void *ctx);

#endif
