/* tests/common/lease_world.h: a cluster with fake replication. There is one log in the test's
 * memory, which every store applies at its own pace, and leases move when the test moves them. As
 * with Raft, a proposal that is pending when its leader loses the lease may or may not enter the
 * log, and its result may be ambiguous.
 *
 * Real transactions run on top, and communicate through rpc.h over the simulated network. */
#ifndef LINERA_TESTS_COMMON_LEASE_WORLD_H
#define LINERA_TESTS_COMMON_LEASE_WORLD_H

#include "env/sim/sim.h"
#include "kv/store/inspect.h"
#include "rpc/rpc.h"
#include "tests/common/test.h"
#include "txn/txn.h"

enum { LEASE_NODES_MAX = 6, LEASE_RANGES_MAX = 8 };

struct lease_world;

struct lease_range {
    slice    start, end; /* of static texts */
    uint64_t term;
    uint64_t begun_term; /* of the last lease that has begun */
    uint64_t leader;     /* node; 0: none now */
    hlc_ts   floor;      /* what an earlier leader may have served */
    uint64_t last_leader, ended_us;
};

/* A proposal; the world keeps it until its end. */
struct lease_entry {
    size_t   range;
    uint64_t term, txn_id, node;
    bool     in_log, dropped;
    size_t   position; /* in the log */
    size_t   size;
    char     bytes[];
};

struct lease_node {
    struct lease_world *w;
    struct sim_node    *machine;
    uint64_t            id, incarnation;
    bool                has_replicas;
    void (*serve)(struct lease_node *n); /* what it does once it is open; in a fiber */
    void                           *arg;
    /* While it is up. */
    struct env                     *env;
    struct hlc                     *clock;
    struct engine                  *engine;
    struct rpc                     *rpc;
    struct kv                      *kv;
    struct txn_system              *txns;
    struct replicator               replicator;
    const struct replicator_events *events;
    size_t                          applied;
    uint64_t                        begun[LEASE_RANGES_MAX]; /* the term; 0: no lease */
    struct env_cond                 changed;
    bool                            is_open;
    uint64_t                        lapsed_until_us;
    uint64_t deaf_until_us; /* until then its store is not told of lease moves */
    hlc_ts   clock_last;    /* of the previous incarnation */
};

/* Planted replication bugs. */
enum lease_bug {
    LEASE_BUG_NONE,
    LEASE_BUG_STALE,       /* a store serves for some time after its lease has ended */
    LEASE_BUG_SILENT,      /* evaluators are not told of leases */
    LEASE_BUG_DENIES,      /* every store reports that nothing was committed */
    LEASE_BUG_LOSES_LOCKS, /* KV_BUG_SILENT_LOSS */
    LEASE_BUG_COUNT
};

struct lease_world {
    struct sim         *sim;
    enum lease_bug      bug;
    uint32_t            kv_bugs; /* enum kv_bug */
    struct eval_options eval;
    uint32_t            lost_answers; /* one in N proposals has an unknown result; 0: none */
    uint64_t            memory_us;    /* for how long stores remember commits; UINT64_MAX */
    uint64_t            grace_us;     /* of struct kv_options */
    uint64_t            quorum_us;    /* extra time that a proposal waits for its quorum */
    size_t abandons; /* the number, from 1, of a proposal that its proposer leaves in the log */
    size_t lapses;   /* the same, of one after which the lease lapses briefly */
    /* Prepared parts, decisions and span latches are stored as before cluster version 3. */
    bool   writes_old_records;
    size_t node_count, range_count;
    struct lease_node    nodes[LEASE_NODES_MAX + 1]; /* from 1, by id */
    struct lease_range   ranges[LEASE_RANGES_MAX];
    struct lease_entry **log, **proposed;
    size_t               log_size, proposed_count, log_capacity, proposed_capacity;
    uint64_t             moves;
};

/* `bounds` are the keys at which ranges end, in order; node 1 has the leases. */
void lease_world_init(struct lease_world *w, struct sim *sim, const char *const *bounds,
                      size_t count);
void lease_world_free(struct lease_world *w);
struct lease_node *lease_world_add(struct lease_world *w, bool                has_replicas,
                                   void (*serve)(struct lease_node *n), void *arg);

/* Call these outside fibers. While a lease moves, there is a short time in which no node holds
 * it. */
void lease_world_move(struct lease_world *w, size_t range, uint64_t to_node);
void lease_world_crash(struct lease_world *w, uint64_t node);
void lease_world_restart(struct lease_world *w, uint64_t node);

/* Whether the log has the versions of each key in the order of their timestamps. Otherwise garbage
 * collection may drop a tombstone before an older version arrives. */
bool lease_world_is_in_order(const struct lease_world *w);

#endif
