/* lib/kv/global.h: storage whose fresh reads every replica serves, however far its leaseholder is
 * (docs/design/23-far-reads.md). Its loans (loan.h) are *long*: they last several round trips, begin
 * with the first read, and are renewed in the background.
 *
 * Stores do not know tables, so transactions say which storage is global. Invariants, beside those of
 * loan.h:
 * 1. Only a transaction that has marked the storage reads under a long loan.
 * 2. A write of a transaction that has marked it waits until its lease is older than any long loan,
 *    and goes above their limits.
 * 3. While one transaction has marked a storage, all that write it have. The caller sees to that by a
 *    lock, and calls the two functions for a change while it holds that lock alone. */
#ifndef LINERA_KV_GLOBAL_H
#define LINERA_KV_GLOBAL_H

#include "kv/options.h"

struct kv;
struct kv_txn;

/* Say whether the storage is global, before the transaction reads or writes it. Does not yield. */
void kv_mark_global(struct kv *kv, struct kv_txn *t, uint64_t storage_id, bool is_global);

/* The storage becomes global: wait until no long loan is older than its last write. CANCELLED. */
status MAY_YIELD kv_begin_global(struct kv *kv) MUST_CHECK;
/* It is no longer global: have later writes go above all reads so far. Errors as kv_refresh(). */
status MAY_YIELD kv_end_global(struct kv *kv, uint64_t storage_id) MUST_CHECK;
/* The node has learned of that, or of the storage's end: stop renewing its long loans, whose borrowers
 * every write warns. Does not yield. */
void             kv_forget_global(struct kv *kv, uint64_t storage_id);

/* No long loan lasts longer: 1.2 s. */
static inline uint64_t long_loan_max_us(const struct kv_options *o)
{
    return 120 * o->promise_us;
}

/* The storage that a transaction has marked. */
struct global_marks {
    uint64_t *ids;
    size_t    count;
};

/* Whether the key lies in an index of such a storage. */
bool marks_have_key(struct global_marks m, slice key);

#endif
