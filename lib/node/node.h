/* lib/node/node.h: one database node. It assembles all layers on top of one store, and starts and
 * stops them. */
#ifndef LINERA_NODE_NODE_H
#define LINERA_NODE_NODE_H

#include <stdint.h>

#include "base/status.h"
#include "objstore/objstore.h"
#include "storage/engine.h"
#include "subscriber/subscriber.h"

struct arrival;
struct backups;
struct catalog;
struct certs;
struct cluster;
struct control_plane;
struct env;
struct kv;
struct node;
struct rpc;
struct sql_server;
struct store;
struct txn_system;

struct node_address {
    const char *host;
    uint16_t    port; /* 0: any free port */
};

/* A planted bug, above those of kv/kv.h: see catalog_plant_stale_lease(). */
enum { NODE_BUG_STALE_CATALOG = 1 << 24 };

/* Strings are borrowed until node_stop(). */
struct node_options {
    const char *store;    /* directory, or "mem:" */
    const char *user;     /* first superuser of a new store */
    const char *password; /* for that user if it has none; may be NULL. Used only by node_start() */
    bool        user_is_given;   /* by the operator: warn if the first superuser has another name */
    const char *default_dialect; /* of the databases of a new cluster, such as "17"; may be NULL */
    const char *default_isolation; /* of a new cluster, such as "read committed"; may be NULL */
    const char *temp_dir;          /* for temporary files of an in-memory store; NULL: "/tmp" */
    struct node_address sql, http; /* http.host NULL: no HTTP server */
    /* For a store on disk. An in-memory store is always a standalone database. */
    struct node_address rpc;          /* where other nodes reach this one; host NULL: 127.0.0.1 */
    bool                rpc_may_move; /* use a free port if its own is taken */
    const char         *join;      /* "host:port,...": nodes of the cluster to join; NULL: none */
    unsigned            expect;    /* new stores that bootstrap a cluster together; 0: disabled */
    uint64_t            wanted_id; /* the node id that a new store asks for; 0: any */
    const char         *advertise; /* the name others reach this node by; NULL: rpc.host */
    const char         *locality;  /* "region=a,zone=b"; may be NULL */
    const char         *machine;  /* the name of its host, which is a failure domain; may be NULL */
    bool                insecure; /* plaintext connections without passwords, from any address */
    bool        admin_only;  /* admit only administrators' certificates, regardless of the rules */
    bool        trusts_copy; /* these two: see cluster_options */
    const char *without_nodes;
    bool        needs_tls;               /* even without the next two */
    const char *certs;                   /* directory; NULL: STORE/certs */
    const char *token;                   /* a join token or "@FILE"; may be NULL */
    const char *const    *machine_names; /* further names for the node's certificate */
    size_t                machine_name_count;
    /* only its sizes are used; cache_size 0: an eighth of the machine's memory */
    struct engine_options engine;
    uint64_t sql_memory; /* bytes for statements of all sessions; 0: a quarter of the machine's */
    struct objstore_access backup;  /* the allowed backup locations; the node sets `metrics` */
    struct allowed_sources sources; /* of subscriptions */
    bool                   traces;  /* time and trace statements */
    const char            *otlp_endpoint; /* of the collector for traces; NULL: none */
    uint64_t               max_clock_offset_us;
    size_t                 connections_max;
    unsigned
        workers; /* SQL threads, up to WORKERS_MAX. 0 or 1: the caller's thread does everything */
    const struct rpc_distances *distances; /* for tests; borrowed, may be NULL */
    bool     chaos; /* accept fault injection from any control plane client; not in simulations */
    uint32_t bugs;  /* planted bugs of all layers, which simulations must detect */
    bool     ignores_pins;      /* a planted bug: pinned history is garbage-collected */
    uint32_t backup_bugs;       /* planted bugs of backup/backup.h */
    uint32_t read_lease_bugs;   /* planted bugs of kv/options.h */
    bool     tiny_jobs;         /* for simulations: see sql_server_options */
    bool     eager_read_leases; /* for simulations: see kv_options */
    /* For tests and simulations: see store_options. */
    uint64_t support_us;
    void (*on_apply)(void *ctx, const struct arrival *a);
    void *on_apply_ctx;
    /* Called when the store has stopped permanently after a failed sync. If NULL, the process
     * exits. `reason` is borrowed. */
    void (*on_store_stopped)(void *ctx, status reason);
    /* Called when the cluster permanently refuses this node, or its directory is gone. The node
     * must be stopped immediately. If NULL, the process exits. `reason` is borrowed. Must not
     * yield. */
    void (*on_expelled)(void *ctx, status reason);
    /* Called once when SSTables of the store are damaged. The node should be stopped and restarted.
     * If the other nodes have all its data, the restart rebuilds it from them (rebuild.h). If NULL,
     * the node continues with the readable data. Must not yield. */
    void (*on_damaged)(void *ctx);
    /* Read the 32 bytes of the store key from its source again. Runs on an offload thread. NULL:
     * the key cannot be rotated. */
    status (*read_store_key)(void *ctx, uint8_t *key);
    void *on_store_stopped_ctx; /* for all these callbacks */
};

/* Start all layers; the node is ready to serve on return. Call from a fiber. A locked store, a port
 * in use or a read-only directory causes one clear error, and leaves nothing behind. A damaged
 * store is set aside if other nodes can fill a new one. */
status node_start(struct env *env, const struct node_options *options, struct node **out)
    MUST_CHECK;

/* Refuse new work, give statements `grace_us` to finish, then stop and free everything. Accepts
 * NULL. */
void node_stop(struct node *n, uint64_t grace_us);

/* For counters and sessions; lives until node_stop(). */
struct sql_server *node_sql(const struct node *n);
/* The listening ports. The HTTP port is 0 if there is no HTTP server. */
uint16_t           node_sql_port(const struct node *n);
uint16_t           node_http_port(const struct node *n);
uint16_t           node_rpc_port(const struct node *n);
/* Ids start at 1, also for a standalone node. */
uint64_t           node_id(const struct node *n);

/* Access to the layers, e.g. for simulations. They are valid until node_stop(). node_store()
 * returns NULL for an in-memory node. */
struct engine        *node_engine(const struct node *n);
struct store         *node_store(const struct node *n);
struct cluster       *node_cluster(const struct node *n);
struct placement     *node_placement(const struct node *n);
struct kv            *node_kv(const struct node *n);
struct catalog       *node_catalog(const struct node *n);
struct rpc           *node_rpc(const struct node *n);
struct certs         *node_certs(const struct node *n); /* NULL: no TLS */
struct backups       *node_backups(const struct node *n);
struct txn_system    *node_txns(const struct node *n);
/* The workers' SQL servers, from 0; NULL after the last. Only a simulation may inspect them. */
struct sql_server    *node_worker_sql(const struct node *n, unsigned position);
/* The operations that the node offers over HTTP. */
struct control_plane *node_control(struct node *n);

/* The wall time of the clock's persisted bound: half a second ahead, or more on a full disk. */
uint64_t node_clock_bound_us(const struct node *n);

#endif
