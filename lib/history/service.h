/* lib/history/service.h: the life of the layer on one node. */
#ifndef LINERA_HISTORY_SERVICE_H
#define LINERA_HISTORY_SERVICE_H

#include "cluster/membership.h"
#include "txn/txn.h"

struct history_node;

/* Pointers are borrowed until history_close(). */
struct history_options {
    struct txn_system *txns;
    struct cluster    *cluster;
    struct rpc        *rpc; /* may be NULL where no node can be given up */
    struct engine     *engine;
    const char        *path;         /* of the store; NULL: it is in memory */
    uint64_t           memory_size;  /* bytes that the process may use */
    struct metrics    *metrics;      /* may be NULL */
    bool               ignores_pins; /* a planted bug */
};

/* Right after txn_system_new(), without a yield between the two. On success *out belongs to the
 * caller, and the functions of history.h find it through `txns`. */
status           history_open(struct env *env, const struct history_options *options,
                              struct history_node **out) MUST_CHECK;
/* On a worker (env/worker.h) whose transactions are `txns`: its own copy of the rules, and the pins
 * of its readers. Close it before `home`. */
status MAY_YIELD history_open_for_worker(struct env *env, struct txn_system *txns,
                                         struct history_node *home, struct history_node **out)
    MUST_CHECK;
/* No transaction that has used the layer may be left. Accepts NULL. */
void MAY_YIELD history_close(struct history_node *h);

/* Begin the history if the gate is open, and follow the cluster's setting. Every node does so by
 * itself within a second; this call is for an answer that must not come earlier. */
status MAY_YIELD history_settle(struct txn_system *s) MUST_CHECK;
/* When the history began, which is when the cluster reached version 3; 0: it has not. */
hlc_ts           history_beginning(const struct txn_system *s);

#endif
