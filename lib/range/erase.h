/* lib/range/erase.h: one store's part in an erasure (docs/design/19-history.md).
 *
 *     settling    every replica catches up, and the records of earlier commits go
 *     settled     no entry or snapshot that this store sends has an erased version
 *     done        no file has one
 *
 * A snapshot from a store that has not settled makes its receiver begin again. Nothing is stored: the
 * job asks until all stores are done, and a store that has restarted begins again. */
#ifndef LINERA_RANGE_ERASE_H
#define LINERA_RANGE_ERASE_H

#include "range/store.h"

struct eraser;

/* On success *out belongs to the caller, who stops it before the store closes. */
status         eraser_start(struct store *s, struct eraser **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD eraser_stop(struct eraser *e);

/* Erase what no read at or above `ts` sees in the spans. All writes that matter have committed, and
 * this store refuses lower reads durably. */
struct erase_order {
    uint64_t              id; /* the same id always has the same spans and time */
    const struct kv_span *spans;
    size_t                count;
    hlc_ts                ts;
    /* Until all stores have settled, only the Raft logs of the spans are cut, and no store is done.
     * So an absent node needs no snapshots of other ranges. */
    bool                  all_have_settled;
};

struct erase_report {
    bool        has_settled, is_done, is_failing;
    uint64_t    epoch; /* equal in two reports: no erased version has arrived in between */
    const char *step;  /* for people, unless is_done; NULL: it waits only for other stores */
};

bool eraser_knows(const struct eraser *e, uint64_t id);
/* Begin the erasure unless it is known, and report on it; the text is in `a`. The order is copied,
 * and forgotten when nobody has asked for a minute. Never yields. */
void eraser_ask(struct eraser *e, const struct erase_order *order, struct arena *a,
                struct erase_report *out);

#endif
