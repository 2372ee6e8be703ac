/* lib/kv/options.h: what kv_open() is given. The store and the gateway each keep a copy. */
#ifndef LINERA_KV_OPTIONS_H
#define LINERA_KV_OPTIONS_H

#include "base/planted.h"
#include "range/replicator.h"
#include "rpc/rpc.h"
#include "storage/engine.h"

enum { KV_NODES_MAX = 1024 };

/* Lists the nodes to ask for a key that has no replica here, in order, and returns their number.
 * Must not yield. */
typedef size_t kv_nodes_fn(void *ctx, uint64_t *nodes, size_t max);

/* Planted bugs, for simulations that must notice them; above those of store.h. Only where
 * LINERA_DEBUG is. */
enum kv_bug {
    KV_BUG_SILENT_LOSS = 1 << 20,     /* a transaction continues without a lock that it has lost */
    KV_BUG_COVERS_DROPPED = 1 << 21,  /* a lease's lock goes, and its transactions get none */
    KV_BUG_BATCH_UNCLAIMED = 1 << 26, /* a gateway does not record the locks of a batch */
    KV_BUG_BATCH_UNNOTED = 1 << 27,   /* a store does not record what a batch reads with a lock */
    KV_BUG_BATCH_STALE = 1 << 28,     /* answers that were fetched ahead outlive their snapshot */
    KV_BUG_BATCH_UNSETTLED = 1 << 29, /* deferred writes get no locks */
    KV_BUG_FORMER_LEASES = 1 << 9,    /* a new leaseholder ignores earlier leases on the catalog */
};

/* The same for reads at followers (loan.h). */
enum loan_bug {
    LOAN_BUG_NO_BLOCK = 1 << 0,     /* a borrower reads keys of which it was warned */
    LOAN_BUG_NO_PUSH = 1 << 1,      /* it does not tell a writer of its reads */
    LOAN_BUG_UNSETTLED = 1 << 2,    /* it reads before the writes that preceded the loan are done */
    LOAN_BUG_NOT_APPLIED = 1 << 3,  /* it does not wait for its own replica */
    LOAN_BUG_NO_WAIT = 1 << 4,      /* a writer ignores a borrower that does not answer */
    LOAN_BUG_NO_LIMIT = 1 << 5,     /* it may write below the reads of a loan that has run out */
    LOAN_BUG_NOT_PRESUMED = 1 << 6, /* a new lease ignores the loans of the former one */
    LOAN_BUG_NO_GAP = 1 << 7,       /* a loan continues after a write without a warning */
    LOAN_BUG_EARLY_GLOBAL = 1 << 8, /* a new lease acknowledges a global write beside long loans */
};

/* The same for parallel commits (store/stage.h). Each leaves out a step. */
enum stage_bug {
    STAGE_BUG_NO_PROOF = 1 << 0,     /* a part that was pushed does not prove the reads */
    STAGE_BUG_NO_CONFIRM = 1 << 1,   /* the locks are not confirmed */
    STAGE_BUG_OWN_TS = 1 << 2,       /* a part commits at its own timestamp */
    STAGE_BUG_NO_VALUES = 1 << 3,    /* reads pass an open latch without its values */
    STAGE_BUG_NO_RESTORE = 1 << 4,   /* a new leaseholder does not latch staged parts */
    STAGE_BUG_NO_REFUSAL = 1 << 5,   /* a part that was found missing is staged later */
    STAGE_BUG_NO_MARKER = 1 << 6,    /* a resolved part leaves no marker */
    STAGE_BUG_EARLY_FORGET = 1 << 7, /* markers go before all parts are resolved */
    STAGE_BUG_NO_FOLLOW = 1 << 8,    /* recovery looks at one part only */
    STAGE_BUG_NO_PROBE = 1 << 9,     /* a lost answer counts as "not committed" */
    STAGE_BUG_NO_ORDER = 1 << 10,    /* a write that has passed a latch goes before its versions */
};

/* The same for large transactions: see bulk_plant(). */
enum bulk_bug {
    BULK_BUG_NONE,
    BULK_BUG_NO_LOCK,        /* the transaction does not lock its record */
    BULK_BUG_NO_TICKETS,     /* a store takes pieces and raises fences whenever they arrive */
    BULK_BUG_NO_FLOOR,       /* the decision ignores the timestamps of the fences */
    BULK_BUG_NO_SWEEP,       /* nobody finishes for a gateway that is gone */
    BULK_BUG_EARLY_LIFT,     /* a fence is lifted before its keys are written */
    BULK_BUG_NOT_CLOSED,     /* the decision ignores what was closed before the pieces came */
    BULK_BUG_NO_SPAN_CLAIMS, /* a gateway does not claim the locks on spans of other stores */
};

struct tscache_options {
    uint32_t point_slots; /* a power of two; 0: 65,536 slots of 16 bytes */
    uint32_t page_spans;  /* boundaries in one page; 0: 8,192 */
};

/* Of the store's evaluator. */
struct eval_options {
    uint64_t               gc_retention_us; /* old versions are kept this long; 0: 4,000,000 */
    uint64_t               gc_interval_us;  /* 0: 500,000 */
    struct tscache_options tscache;
    uint32_t               bugs; /* enum stage_bug */
};

/* Zeroes mean the default. Pointers are borrowed. */
struct kv_options {
    struct hlc         *clock;
    struct engine      *engine;
    struct replicator  *replicator;
    struct rpc         *rpc; /* NULL: this node is alone */
    uint64_t            node_id;
    kv_nodes_fn        *nodes;
    void               *nodes_ctx;
    struct eval_options eval;
    uint64_t            patience_us; /* (10 s) */
    /* A new lease grants no lock for so long, so a confirmed lock is safe for as long. The same on
     * all nodes (10 ms). */
    uint64_t            promise_us;
    /* A round closes the timestamps that are so old (400 ms), and so much time lies between two rounds
     * (125 ms). The same on all nodes. */
    uint64_t            closed_lag_us, closed_round_us;
    /* Called when a read has found damage in this store. True: the range's lease goes to
     * another store, which has a copy of the data, so repeat the read there. NULL: always false. */
    bool (*MAY_YIELD damaged)(void *ctx, uint64_t range_id);
    void    *damaged_ctx;
    bool     eager_loans; /* for simulations: borrow at the first read, whatever it costs */
    uint32_t bugs;        /* enum kv_bug */
    uint32_t loan_bugs;   /* enum loan_bug */
};

/* As kv_nodes(). */
static inline size_t options_nodes(const struct kv_options *o, uint64_t *nodes, size_t max)
{
    size_t count = o->nodes != NULL ? o->nodes(o->nodes_ctx, nodes, max) : 0;

    return MIN(count, max);
}

static inline bool kv_has_bug(const struct kv_options *o, enum kv_bug bug)
{
    return PLANTED((o->bugs & bug) != 0);
}

static inline bool loan_has_bug(const struct kv_options *o, enum loan_bug bug)
{
    return PLANTED((o->loan_bugs & bug) != 0);
}

static inline bool kv_has_stage_bug(const struct kv_options *o, enum stage_bug bug)
{
    return PLANTED((o->eval.bugs & bug) != 0);
}

#endif
