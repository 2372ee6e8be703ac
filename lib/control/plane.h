/* lib/control/plane.h: the control plane of one node, its HTTP API for operators. This header has
 * the state that operations work on, and the entry point for every request. It belongs to the store
 * thread. */
#ifndef LINERA_CONTROL_PLANE_H
#define LINERA_CONTROL_PLANE_H

#include "auth/digest.h"
#include "cluster/bootstrap.h"
#include "http/http.h"

/* A worker thread that runs SQL over HTTP. */
struct sql_worker {
    struct env        *env;
    struct sql_server *sql;
    size_t             request_count; /* in progress */
};

/* The node sets each field once it has started that component. Everything is borrowed. */
struct control_plane {
    struct env        *env;
    struct metrics    *metrics;
    struct hlc        *clock;
    struct engine     *engine;
    struct refusals   *refusals;
    struct certs      *certs; /* NULL: no TLS */
    struct tls        *tls;
    struct login      *login;
    const char        *path;  /* of the store */
    const char *const *names; /* of the node, for the header Host */
    size_t             name_count;

    /* NEEDS_CLUSTER: NULL while the node waits for a cluster. */
    struct rpc        *rpc;
    struct cluster    *cluster;
    struct ranges     *ranges;
    struct txn_system *txns;
    struct store_keys *keys;
    struct audit      *audit;
    struct tracer     *tracer;    /* stays NULL on a node that does not trace */
    struct store      *store;     /* stays NULL for a store in memory, which has no Raft groups */
    struct faults     *faults;    /* stays NULL without --chaos */
    struct placement  *placement; /* stays NULL for a store in memory */

    /* NEEDS_SQL: NULL until the node has read the catalog, which takes a quorum. */
    struct catalog    *catalog;
    struct sql_server *sql;
    struct backups    *backups;
    struct sql_worker *workers; /* none: sessions run on the store thread */
    size_t             worker_count;

    bool             is_stopping;    /* /ready returns 503, so that load balancers go elsewhere */
    uint64_t         store_waits_us; /* since when the clock waits for a commit; 0: it does not */
    bool             had_copies;     /* every range has been fully replicated once */
    struct bootstrap bootstrap;      /* while the node waits for a cluster */
    uint64_t         ddl_position;   /* of the last DDL record among the events */
    size_t           stream_count;   /* clients that follow the events */
    /* The last cluster restore that this node has started. It may replace the credentials of its
     * caller, who gets a token that can only read the job. */
    struct {
        uint64_t      job; /* 0: none */
        struct digest token_hash;
    } restore;
    struct idempotency     *done;              /* owned */
    struct throughput      *throughput;        /* owned */
    struct lags            *lags;              /* owned */
    struct sizes           *sizes;             /* owned */
    struct health          *health;            /* owned */
    struct trends          *trends;            /* owned */
    struct findings_metric *findings;          /* owned */
    size_t                  sql_request_count; /* in progress */
};

void control_plane_init(struct control_plane *p, struct env *env);
/* No request may be in progress. */
void control_plane_deinit(struct control_plane *p);

/* Handle a request; `ctx` is the plane. Needs no socket, so simulations can call it too. */
http_serve_fn control_plane_serve;

#endif
