/* tests/common/store_cluster.h: nodes in the simulator that each have an engine, a clock, RPC and a
 * replicated store, and nothing above. */
#ifndef LINERA_TESTS_COMMON_STORE_CLUSTER_H
#define LINERA_TESTS_COMMON_STORE_CLUSTER_H

#include "env/sim/sim.h"
#include "range/replica/store.h"
#include "tests/unit/env/sim_fixture.h"

enum { CLUSTER_NODES_MAX = 5, CLUSTER_PORT = 7432 };

struct cluster;

struct cluster_node {
    struct cluster  *c;
    struct sim_node *machine;
    uint64_t         id, incarnation;
    /* While it is up. */
    struct env      *env;
    struct engine   *engine;
    struct hlc      *clock;
    hlc_ts           bound;
    struct rpc      *rpc;
    struct store    *store;      /* not NULL: it serves */
    bool             is_ready;   /* it serves, and on_open has returned */
    bool             has_failed; /* the engine has stopped, or did not open */
    enum status_code open_code, stop_code;
};

struct cluster {
    struct sim          *sim;
    size_t               count;
    struct cluster_node  nodes[CLUSTER_NODES_MAX + 1]; /* from 1, by id */
    struct store_options options;                      /* what all stores have in common */
    bool                 rarely_flushes;               /* memtables have their default size */
    /* Called when a node's store has opened, before it is asked for anything. May be NULL. It may
     * yield, and a crash frees its objects: use them from outside only while `is_ready` is set. */
    void (*on_open)(struct cluster_node *n);
};

/* Nodes 1 to `count`; node 1 makes range 1. They start when the simulation runs. */
void stores_open(struct cluster *c, size_t count, uint64_t seed, const struct sim_options *options);
/* Closes the stores that are up in the orderly way, then ends the world. */
void stores_close(struct cluster *c);

void stores_crash(struct cluster_node *n, enum sim_crash how);
void stores_restart(struct cluster_node *n);
/* Run until all nodes that are up are ready; fails the test when that takes a minute. */
void stores_await_up(struct cluster *c);

/* The node whose store holds the lease of the range with that key now; NULL: none does. */
struct cluster_node *stores_leaseholder(struct cluster *c, slice key);
/* Run until there is one; fails the test when there is none after `us`. */
struct cluster_node *stores_await_lease(struct cluster *c, slice key, uint64_t us);

/* From a fiber of the node that holds the lease of `key`: one step towards merging its range with
 * the right neighbour. It moves the range's replicas or its lease to the neighbour's, or it tries
 * the merge, after calling `begins` (may be NULL). True: they have merged. */
bool MAY_YIELD stores_step_to_merge(struct cluster_node *n, slice key,
                                    void (*begins)(struct cluster_node *n));

/* From a fiber of the node: one key by the replicator, as the evaluator would. */
status MAY_YIELD stores_put(struct cluster_node *n, slice key, slice value, uint64_t txn_id)
    MUST_CHECK;
/* NO_DATA: there is none. SERIALIZATION: the lease is not here. */
status MAY_YIELD stores_get(struct cluster_node *n, slice key, struct buf *value) MUST_CHECK;

/* A hash over all that a range's replica on the node holds, at *applied. */
uint64_t MAY_YIELD stores_hash(struct cluster_node *n, uint64_t range_id, uint64_t *applied);

#endif
