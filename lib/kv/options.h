/* lib/kv/options.h: the options of kv_open(). The store and the gateway each keep a copy. */
#ifndef LINERA_KV_OPTIONS_H
#define LINERA_KV_OPTIONS_H

#include "base/planted.h"
#include "range/replicator.h"
#include "rpc/rpc.h"
#include "storage/engine.h"

enum { KV_NODES_MAX = 1024 };

/* Lists, in order, the nodes to query for a key that has no local replica, and returns their
 * number. Must not yield. */
typedef size_t kv_nodes_fn(void *ctx, uint64_t *nodes, size_t max);

/* Planted bugs, which simulations must detect. The bits are above those of store.h. Only in builds
 * with LINERA_DEBUG. */
enum kv_bug {
    KV_BUG_SILENT_LOSS = 1 << 20,     /* a transaction continues after it lost a lock */
    KV_BUG_COVERS_DROPPED = 1 << 21,  /* covered transactions get no lock at a recall */
    KV_BUG_BATCH_UNCLAIMED = 1 << 26, /* a gateway does not record the locks of a batch */
    KV_BUG_BATCH_UNNOTED = 1 << 27,   /* a store does not record a batch's locking reads */
    KV_BUG_BATCH_STALE = 1 << 28,     /* prefetched results outlive their snapshot */
    KV_BUG_BATCH_UNSETTLED = 1 << 29, /* deferred writes get no locks */
    KV_BUG_FORMER_LEASES = 1 << 9,    /* a new leaseholder ignores earlier catalog leases */
    KV_BUG_NO_HISTORY = 1 << 8,       /* a late claim ignores the locks that were released */
    KV_BUG_ANY_STAMP = 1 << 22,       /* a late claim may skip a lease */
};

/* The same for read leases (kv/read_lease.h). */
enum read_lease_bug {
    READ_LEASE_BUG_NO_BLOCK = 1 << 0,     /* a follower reads invalidated keys */
    READ_LEASE_BUG_NO_PUSH = 1 << 1,      /* it does not report its reads to a writer */
    READ_LEASE_BUG_UNSETTLED = 1 << 2,    /* it reads before earlier writes are done */
    READ_LEASE_BUG_NOT_APPLIED = 1 << 3,  /* it does not wait for its own replica */
    READ_LEASE_BUG_NO_WAIT = 1 << 4,      /* a writer ignores an unreachable follower */
    READ_LEASE_BUG_NO_LIMIT = 1 << 5,     /* it may write below an expired lease's reads */
    READ_LEASE_BUG_NOT_PRESUMED = 1 << 6, /* a new leaseholder ignores earlier read leases */
    READ_LEASE_BUG_NO_GAP = 1 << 7,       /* a lease continues after a missed invalidation */
    READ_LEASE_BUG_EARLY_GLOBAL = 1 << 8, /* a new leaseholder ignores long read leases */
};

/* The same for parallel commits (store/durable/stage.h). Each omits a step. */
enum stage_bug {
    STAGE_BUG_NO_VALIDATION = 1 << 0, /* a pushed part does not validate the reads */
    STAGE_BUG_NO_CONFIRM = 1 << 1,    /* the locks are not confirmed */
    STAGE_BUG_OWN_TS = 1 << 2,        /* a part commits at its own timestamp */
    STAGE_BUG_NO_VALUES = 1 << 3,     /* reads pass an open latch without its values */
    STAGE_BUG_NO_RESTORE = 1 << 4,    /* a new leaseholder does not latch staged parts */
    STAGE_BUG_NO_REFUSAL = 1 << 5,    /* a part that was found missing is staged later */
    STAGE_BUG_NO_MARKER = 1 << 6,     /* a resolved part leaves no commit marker */
    STAGE_BUG_EARLY_FORGET = 1 << 7,  /* markers are deleted before all parts are resolved */
    STAGE_BUG_NO_FOLLOW = 1 << 8,     /* recovery probes only one part */
    STAGE_BUG_NO_PROBE = 1 << 9,      /* a lost response counts as "not committed" */
    STAGE_BUG_NO_ORDER = 1 << 10,     /* a write overtakes the open latch that it passed */
};

/* The same for large transactions: see bulk_plant(). */
enum bulk_bug {
    BULK_BUG_NONE,
    BULK_BUG_NO_LOCK,        /* the transaction does not lock its record */
    BULK_BUG_NO_PERMITS,     /* a store accepts chunks and latches without a permit */
    BULK_BUG_NO_LATCH_TS,    /* the decision ignores the span latches' timestamps */
    BULK_BUG_NO_SWEEP,       /* nobody finishes for a failed gateway */
    BULK_BUG_EARLY_RELEASE,  /* a span latch is released before its keys are written */
    BULK_BUG_NOT_CLOSED,     /* the decision ignores what was closed before the chunks */
    BULK_BUG_NO_SPAN_CLAIMS, /* a gateway does not claim remote span locks */
};

struct tscache_options {
    uint32_t point_slots; /* a power of two; 0: 65,536 slots of 16 bytes */
    uint32_t page_spans;  /* boundaries in one page; 0: 8,192 */
};

/* Options of the store's evaluator. */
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
    struct rpc         *rpc; /* NULL: a single-node deployment */
    uint64_t            node_id;
    kv_nodes_fn        *nodes;
    void               *nodes_ctx;
    struct eval_options eval;
    uint64_t            retry_timeout_us; /* how long a request waits for a leaseholder (10 s) */
    /* The grace period: a new lease grants no lock for this long, so a confirmed lock is safe for
     * as long. It is also the duration of read leases and worker leases. The same on all nodes (10
     * ms). */
    uint64_t            grace_us;
    /* The lag of closed timestamps (400 ms), and the interval between closing rounds (125 ms). The
     * same on all nodes. */
    uint64_t            closed_lag_us, closed_round_us;
    /* Called when a read finds corruption in this store. True: the range's lease moves to another
     * store that has a copy of the data, so retry the read there. NULL: always false. */
    bool (*MAY_YIELD damaged)(void *ctx, uint64_t range_id);
    void    *damaged_ctx;
    bool     eager_read_leases; /* for simulations: acquire at the first read */
    uint32_t bugs;              /* enum kv_bug */
    uint32_t read_lease_bugs;   /* enum read_lease_bug */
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

static inline bool read_lease_has_bug(const struct kv_options *o, enum read_lease_bug bug)
{
    return PLANTED((o->read_lease_bugs & bug) != 0);
}

static inline bool kv_has_stage_bug(const struct kv_options *o, enum stage_bug bug)
{
    return PLANTED((o->eval.bugs & bug) != 0);
}

#endif
