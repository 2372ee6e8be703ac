/* lib/node/node_internal.h: for lib/node only. */
#ifndef LINERA_NODE_NODE_INTERNAL_H
#define LINERA_NODE_NODE_INTERNAL_H

#include "base/log.h"
#include "control/plane.h"
#include "env/crash.h"
#include "node/node.h"
#include "objstore/metrics.h"
#include "node/rebuild.h"

enum { LOG_INTERVAL_US = 10 * 1000 * 1000 }; /* between repetitions of a message */

/* The layers in the order in which they start; they stop in reverse. */
struct node {
    struct env             *env;
    struct node_options     options;
    struct metrics         *metrics;
    struct objstore_metrics objstore_metrics;
    struct listener        *held_sql, *held_http, *held_rpc; /* during the first start */
    struct engine          *engine;
    struct hlc             *clock;
    struct fiber           *upkeep;
    uint64_t                disk_free;     /* bytes, at the last check */
    uint64_t                disk_size;     /* of the file system */
    uint64_t             clock_stopped_us; /* when the clock was first seen stopped; 0: it runs */
    struct buf           peers;            /* the saved list of peers */
    bool                 peers_are_stale;
    struct log_limit     shed_limit;
    struct env_cond      upkeep_wake;
    bool                 is_started;
    bool                 is_damaged;              /* and this was reported */
    uint64_t             corrupt_us;              /* when damage stopped the store; 0: it runs */
    uint64_t             passed_range, passed_us; /* the last lease transferred because of damage */
    unsigned             passes;                  /* of that lease in quick succession */
    bool                 is_repairing;            /* and this was reported */
    bool                 is_claimed;              /* it has ended its sessions: cluster/claim.h */
    struct former        former;                  /* the node that it replaces; in `texts` */
    struct arena        *texts;
    struct fiber        *successor; /* announces the replacement */
    struct fiber        *index_watcher;
    hlc_ts               clock_bound_found;   /* of the node's previous incarnation */
    hlc_ts               clock_bound;         /* the largest requested */
    hlc_ts               clock_bound_durable; /* the largest written */
    unsigned             clock_writers;       /* fibers waiting for that write */
    struct fiber        *clock_keeper;        /* renews the bound on a slow disk */
    struct env_cond      clock_keeper_wake;
    struct tls          *tls; /* of all three ports; NULL: the node has no certificates */
    struct certs        *certs;
    struct rpc          *rpc; /* does not listen for a store in memory */
    struct cluster      *cluster;
    struct store        *store;
    struct replicator   *local; /* instead of `store`, in memory */
    struct kv           *kv;
    struct txn_system   *txns;
    struct history_node *history;
    struct zones        *zones;
    struct erasures     *erasures;
    struct placement    *placement;
    struct repair       *repair;
    struct recovery     *recovery;
    struct ranges       *ranges;
    struct store_keys   *keys;
    struct login        *login;
    struct audit        *audit;
    struct tracer       *tracer; /* NULL without options.traces */
    struct control_plane control;
    struct faults       *faults; /* NULL: fault injection is disabled */
    struct refusals     *refusals;
    struct crash_record  previous_process; /* its crash record */
    struct catalog      *catalog;
    struct env_mutex     catalog_use; /* by the retention layer, which stops after the catalog */
    struct spreader     *spreader;    /* NULL in memory */
    struct fiber        *rebuilder;   /* of indexes; NULL in memory */
    struct autoscaler   *autoscaler;  /* NULL in memory */
    struct copier       *copier;      /* NULL in memory, and without a control plane */
    struct sql_server   *sql;
    struct backups      *backups;
    struct recovery_jobs   *recovery_jobs;
    struct subscriber_node *subscriber;
    struct forwarder       *forwarder;   /* NULL: the node is standalone */
    struct task_server     *task_server; /* likewise */
    struct pgwire_server   *pgwire;
    struct http_server     *http;
    struct node_worker     *workers; /* workers.h; NULL: there are none */
    unsigned                worker_count;
    struct fiber           *worker_news; /* workers.c */
};

static inline bool is_in_memory(const struct node *n)
{
    return strcmp(n->options.store, "mem:") == 0;
}

/* ---- start.c ---- */

/* Start all layers in order. After an error the caller must stop the node. */
status MAY_YIELD node_start_layers(struct node *n) MUST_CHECK;

/* Close the listeners that reserve the ports during the first start, if any are left. */
void node_release_ports(struct node *n);

/* Whether the error means that this node's store is damaged. CORRUPT may also come from another
 * node. */
bool node_is_own_damage(const struct node *n, status st);

/* Open the catalog of the store thread or of a worker, waiting for other nodes if necessary. */
status MAY_YIELD node_open_catalog(const struct node *n, struct env *env, struct txn_system *txns,
                                   struct catalog **out) MUST_CHECK;

/* ---- upkeep.c ---- */

/* A fiber that runs until it is cancelled; `arg` is the node. */
void node_upkeep(struct env *env, void *arg);

/* A listener of the cluster: makes that fiber save the list of peers; `ctx` is the node. */
void node_on_cluster_change(void *ctx, uint64_t node_id, const char *setting);

/* ---- clock.c ---- */

/* Returns when the clock has passed every timestamp that the previous incarnation may have
 * issued. */
status MAY_YIELD node_clock_start(struct node *n) MUST_CHECK;
/* After a crash, wait until the wall clock has reached the hybrid clock. Until then a commit would be
 * later than the now() that follows it, and a read as of that time would miss it. */
status MAY_YIELD node_clock_catch_up(const struct node *n) MUST_CHECK;
void MAY_YIELD   node_clock_stop(struct node *n);
/* Resume a clock that has stopped after a jump, once most nodes agree with it. */
void             node_clock_watch(struct node *n);

/* ---- damage.c ---- */

/* Save what a start with a damaged store would need. */
void MAY_YIELD damage_note_peers(struct node *n);
void MAY_YIELD damage_keep_state(struct node *n);
/* How many times the engine has encountered damaged data since it was last sound. */
uint64_t       damage_count(const struct node *n);
/* Have a damaged store replaced or reopened, when that is due. */
void MAY_YIELD damage_watch(struct node *n);

/* Callbacks of the engine, of kv and of the cluster, and a fiber; `ctx` is the node. */
void damage_on_store_stopped(void *ctx, status reason);
bool damage_on_read(void *ctx, uint64_t range_id);
void damage_on_expelled(void *ctx, status reason);
void damage_on_removed(struct node *n, status reason);
void damage_retire_former(struct env *env, void *arg);

/* ---- first_start.c ---- */

/* Log the options for a new cluster that differ from what this cluster has. */
status first_start_report_options(const struct node *n) MUST_CHECK;

/* ---- lost_nodes.c ---- */

/* Call it once the SQL server runs. */
status           lost_nodes_start(struct node *n) MUST_CHECK;
void MAY_YIELD   lost_nodes_stop(struct node *n);
void             lost_nodes_on_setting(struct node *n, const char *setting);
/* For history_options.check_storage. */
status MAY_YIELD lost_nodes_check_storage(void *node, uint64_t storage_id, bool *is_used)
    MUST_CHECK;

#endif
