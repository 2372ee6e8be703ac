/* lib/txn/shadow.h: reads that another worker makes for a transaction
 * (docs/design/33-parallel-queries.md).
 *
 * A *shadow* is a read-only transaction of that worker. It reads at the time of the original, and has a
 * copy of the original's writes. So all code that reads through a transaction works under it.
 *
 * Invariants:
 * 1. A shadow borrows nothing from the original, and may outlive it.
 * 2. What a shadow has read is used only after txn_adopt_reads() has said that it counts. */
#ifndef LINERA_TXN_SHADOW_H
#define LINERA_TXN_SHADOW_H

#include "kv/write_set.h"
#include "txn/txn.h"

struct shadow_write;

/* Zeroes: there are none. */
struct shadow_writes {
    struct shadow_write *first;
    size_t               count, size;
};

struct shadow_time {
    hlc_ts ts, limit;
    bool   is_past, tracks_reads, records_limit;
};

struct shadow_reads {
    hlc_ts          ts; /* 0: the shadow has moved, so they are void */
    struct kv_span *spans;
    size_t          count;
    uint64_t        size; /* bytes */
};

/* ---- the original ---- */

/* Add copies, in `a`, of the writes in the span that the running statement sees. False: no shadow can
 * read the span, because the transaction has written too much or owns the keys. */
bool txn_share_writes(const struct txn *t, struct kv_span span, struct arena *a,
                      struct shadow_writes *writes);

/* Take the snapshot of the running statement, if it has none yet. */
status MAY_YIELD   txn_prepare_shadows(struct txn *t) MUST_CHECK;
struct shadow_time txn_shadow_time(const struct txn *t);

/* Count the reads as the transaction's own. *counts is false if it reads at another time by now. */
status MAY_YIELD txn_adopt_reads(struct txn *t, const struct shadow_reads *reads, bool *counts)
    MUST_CHECK;

/* ---- the shadow ---- */

/* The writes are copied. On success *out belongs to the caller, who ends it with shadow_free(). */
status              shadow_begin(struct txn_system *s, const struct shadow_time *time,
                                 const struct shadow_writes *writes, struct txn **out) MUST_CHECK;
void MAY_YIELD      shadow_free(struct txn *shadow); /* Accepts NULL. */
/* What it has read since the last call, in `a`. `ts` is the time at which it began. */
struct shadow_reads shadow_take_reads(struct txn *shadow, hlc_ts ts, struct arena *a);

#endif
