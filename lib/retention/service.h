/* lib/retention/service.h: starts and stops the retention layer on a node. */
#ifndef LINERA_RETENTION_SERVICE_H
#define LINERA_RETENTION_SERVICE_H

#include "cluster/membership.h"
#include "txn/txn.h"

struct history_node;

/* Pointers are borrowed until history_close(). */
struct history_options {
    struct txn_system *txns;
    struct cluster    *cluster;
    struct rpc        *rpc; /* may be NULL where no node can be declared lost */
    struct engine     *engine;
    const char        *path;         /* of the store; NULL: it is in memory */
    uint64_t           memory_size;  /* bytes that the process may use */
    struct metrics    *metrics;      /* may be NULL */
    bool               ignores_pins; /* a planted bug */
    /* Whether a table uses retired storage after all, so that it must not be cleared. A recovered
     * range may have lost the UNDROP. May be NULL. */
    status MAY_YIELD (*check_storage)(void *ctx, uint64_t storage_id, bool *is_used);
    void *ctx;
};

/* Call it right after txn_system_new(), without a yield in between. On success *out belongs to the
 * caller, and the functions of history.h find it through `txns`. */
status           history_open(struct env *env, const struct history_options *options,
                              struct history_node **out) MUST_CHECK;
/* Open the layer on a worker thread (env/worker.h) whose transactions are `txns`. It has its own
 * copy of the rules, and pins for its own readers. Close it before `primary`, the store thread's
 * instance. */
status MAY_YIELD history_open_for_worker(struct env *env, struct txn_system *txns,
                                         struct history_node *primary, struct history_node **out)
    MUST_CHECK;
/* No transaction that has used the layer may still be open. Accepts NULL. */
void MAY_YIELD history_close(struct history_node *h);

/* Begin retaining history unless that has begun, and apply the cluster's setting. Every node
 * does so automatically within a second; call this when a response must not be sent before then. */
status MAY_YIELD history_settle(struct txn_system *s) MUST_CHECK;
/* When history began, which is when the cluster reached version 3; 0: it has not. */
hlc_ts           history_beginning(const struct txn_system *s);

#endif
