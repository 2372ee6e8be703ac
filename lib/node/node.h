/* lib/node/node.h: one database node: assembles the layers over one store, starts and stops them.
 */
#ifndef LINERA_NODE_NODE_H
#define LINERA_NODE_NODE_H

#include <stdint.h>

#include "base/status.h"
#include "objstore/objstore.h"
#include "storage/engine.h"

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
    uint16_t    port; /* 0: any free one */
};

/* A planted bug, above those of kv/kv.h: see catalog_plant_stale_lease(). */
enum { NODE_BUG_STALE_CATALOG = 1 << 24 };

/* Texts are borrowed until node_stop(). */
struct node_options {
    const char *store;         /* directory, or "mem:" */
    const char *user;          /* first superuser of a new store */
    const char *password;      /* for it, unless it has one; may be NULL. For node_start() only. */
    bool        user_is_given; /* by the operator: warn if the first superuser has another name */
    const char *temp_dir;      /* of temporary files of a store in memory; NULL: "/tmp" */
    struct node_address sql, http; /* http.host NULL: no HTTP server */
    /* Of a store with a directory; a store in memory is a database of its own. */
    struct node_address rpc;          /* where other nodes reach this one; host NULL: 127.0.0.1 */
    bool                rpc_may_move; /* to a free port, when its own is taken */
    const char         *join;      /* "host:port,...": nodes of the cluster to join; NULL: none */
    unsigned            expect;    /* so many new stores found a cluster together; 0: none do */
    const char         *advertise; /* the name others reach this node by; NULL: rpc.host */
    const char         *locality;  /* "region=a,zone=b"; may be NULL */
    bool                insecure;  /* plain connections without passwords, from any address */
    bool admin_only; /* only an administrator's certificate gets in, whatever the rules say */
    bool needs_tls;  /* also without the next two */
    const char           *certs;         /* directory; NULL: STORE/certs */
    const char           *token;         /* a join token or "@FILE"; may be NULL */
    const char *const    *machine_names; /* further names for the node's certificate */
    size_t                machine_name_count;
    struct engine_options engine; /* its sizes (cache_size 0: an eighth of the machine's memory);
                                        the    rest is the node's to say */
    uint64_t sql_memory; /* bytes for statements of all sessions; 0: a quarter of the machine's */
    struct objstore_access backup;        /* where backups may be; the node sets `metrics` */
    bool                   traces;        /* time and trace statements */
    const char            *otlp_endpoint; /* of the collector for traces; NULL: none */
    uint64_t               max_clock_offset_us;
    size_t                 connections_max;
    unsigned
        workers; /* threads for SQL, up to WORKERS_MAX. 0 and 1: the caller's thread does it all */
    const struct rpc_distances *distances; /* for trials; borrowed, may be NULL */
    bool     chaos; /* take faults from whoever reaches the control plane; real workers only */
    uint32_t bugs;  /* planted ones, for simulations that must notice them; of all layers */
    bool     ignores_pins; /* a planted bug: history is collected under a pin */
    uint32_t backup_bugs;  /* planted ones of backup/backup.h */
    uint32_t loan_bugs;    /* planted ones of kv/options.h */
    bool     tiny_jobs;    /* for simulations: see sql_server_options */
    bool     eager_loans;  /* for simulations: see kv_options */
    /* For simulations: see store_options. */
    void (*on_apply)(void *ctx, const struct arrival *a);
    void *on_apply_ctx;
    /* Called when the store has stopped for good after a failed sync; NULL: the
     * process ends. `reason` is borrowed. */
    void (*on_store_stopped)(void *ctx, status reason);
    /* Called when the cluster refuses this node for good, or its directory is gone: it is to be
     * stopped at once; NULL: the process ends. `reason` is borrowed. Must not yield. */
    void (*on_expelled)(void *ctx, status reason);
    /* Called once when tables of the store are damaged: to be stopped, and started again. If the
     * other nodes have all that it has, that rebuilds it from them (rebuild.h). NULL: it goes on
     * with what can be read. Must not yield. */
    void (*on_damaged)(void *ctx);
    /* Read the 32 bytes of the store key from its source again. Runs on an offload thread. NULL: the
     * key cannot be rotated. */
    status (*read_store_key)(void *ctx, uint8_t *key);
    void *on_store_stopped_ctx; /* of all these */
};

/* Start everything; ready to serve when it returns. Call from a fiber. A store that another process
 * has, a port in use, a read-only directory: one clear error, and nothing is left behind. A store
 * that is damaged is set aside if other nodes can fill a new one.
 * MAY_YIELD. */
status node_start(struct env *env, const struct node_options *options, struct node **out)
    MUST_CHECK;

/* Take no new work, let statements end within `grace_us`, stop everything, free. Accepts NULL.
 * MAY_YIELD. */
void node_stop(struct node *n, uint64_t grace_us);

/* For counters and sessions; lives until node_stop(). */
struct sql_server *node_sql(const struct node *n);
/* The ports that are listened on; of HTTP 0 when there is none. */
uint16_t           node_sql_port(const struct node *n);
uint16_t           node_http_port(const struct node *n);
uint16_t           node_rpc_port(const struct node *n);
/* From 1; also of a node that is alone. */
uint64_t           node_id(const struct node *n);

/* For who looks inside, as simulations do; they live until node_stop(). A node in memory has
 * no store of replicas: NULL. */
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
/* The servers of its workers, from 0; NULL behind the last. Only a simulation may look at them. */
struct sql_server    *node_worker_sql(const struct node *n, unsigned position);
/* What operators can ask of the node over HTTP. */
struct control_plane *node_control(struct node *n);

/* The wall time up to which the store lets the clock run: half a second ahead, more on a full disk. */
uint64_t node_clock_bound_us(const struct node *n);

#endif
