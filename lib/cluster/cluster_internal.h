/* lib/cluster/cluster_internal.h: definitions shared by the files that implement membership. */
#ifndef LINERA_CLUSTER_CLUSTER_INTERNAL_H
#define LINERA_CLUSTER_CLUSTER_INTERNAL_H

#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/log.h"
#include "cluster/address.h"
#include "cluster/cluster.pb-c.h"
#include "cluster/membership.h"

enum { CLUSTER_ID_SIZE = 16 };

/* The latest known state of a node. */
struct member {
    uint64_t        id;
    Cluster__Node  *record;   /* owned; preserves fields that this version does not know */
    uint64_t        heard_us; /* env_mono_us(); 0: not since this process started */
    bool            is_news;  /* not gossiped yet */
    bool            connected;
    enum node_state declared; /* by the settings; NODE_ACTIVE: the record decides */
};

struct setting {
    char    *name, *value;
    uint64_t version;
    bool     is_news;
};

struct change_listener {
    struct list        link;
    cluster_change_fn *fn;
    void              *ctx;
};

/* The versions as stored in the identity. They take effect in rpc once they are durable. */
struct upgrade {
    uint32_t         fence, active;
    struct env_mutex lock; /* one step at a time */
};

struct cluster {
    struct hmap            lasting_texts; /* stable copies of nodes' strings, for workers */
    struct env            *env;
    struct cluster_options options;
    ProtobufCAllocator     allocator; /* of the node's heap */
    uint8_t                store_id[CLUSTER_ID_SIZE];

    /* The stored identity (identity.c). */
    uint8_t                cluster_id[CLUSTER_ID_SIZE];
    uint64_t               node_id; /* 0: not in a cluster yet */
    uint64_t               incarnations;
    struct rpc_incarnation past[RPC_INCARNATIONS_MAX]; /* the latest of them, in order */
    size_t                 past_count;
    char                  *former_host; /* where the last admitted incarnation listened; or NULL */
    uint16_t               former_port;
    char    *refused;     /* why the cluster has permanently refused this store; or NULL */
    bool     is_given_up; /* the reason is that the node was declared lost */
    uint64_t claimed_by;  /* see cluster_claimant() */
    bool     is_claim_unsaved;
    uint64_t view;    /* hash of the new stores that it sees; 0: not all are visible (join.c) */
    bool     is_node; /* rpc has the identity */
    char    *own_sql_address, *own_http_address; /* from cluster_set_addresses(), or NULL */

    struct upgrade upgrade;

    uint64_t             incarnation, sequence;
    bool                 draining;
    bool                 requests_pause, has_paused; /* shutdown.h */
    cluster_allocate_fn *allocate;
    void                *allocate_ctx;

    struct member         **members; /* by id */
    size_t                  member_count;
    struct setting        **settings; /* by name */
    size_t                  setting_count;
    uint64_t                settings_serial;
    bool                    recalling; /* merging stored state, which is not news */
    bool                    unsaved;
    bool                    has_met;      /* has seen an incarnation that is not saved yet */
    hlc_ts                  saved_clocks; /* the sum of the other nodes' clocks, as last saved */
    bool                    has_news;
    struct env_cond         news;
    struct fiber           *gossip_fiber;
    struct fiber           *refuser; /* saves the store's refusal; otherwise NULL */
    struct list             listeners;
    struct events          *events;
    struct events_exchange *exchange;
    struct log_limit        waiting_limit;
};

/* ---- identity.c: persistent state ---- */

status MAY_YIELD       identity_load(struct cluster *c) MUST_CHECK;
/* Durable when it returns. */
status MAY_YIELD       identity_save(struct cluster *c) MUST_CHECK;
/* The latest `count` incarnations of this node, in order, in `a`. */
Cluster__Incarnation **identity_pack_past(const struct cluster *c, size_t count, struct arena *a);
/* The incarnations of other nodes that this node has seen. With `sync`, durable on return. */
status MAY_YIELD       witness_load(struct cluster *c) MUST_CHECK;
status MAY_YIELD       witness_save(struct cluster *c, bool sync) MUST_CHECK;
/* The known nodes and settings, so that a restarted node can find the others. */
status MAY_YIELD       knowledge_load(struct cluster *c) MUST_CHECK;
status MAY_YIELD       knowledge_save(struct cluster *c, bool sync) MUST_CHECK;

/* ---- incarnation.c: at most one process per node ---- */

/* Begin the next incarnation, unless a reachable node objects. OBJECT_IN_USE: the store is
 * permanently refused. */
status MAY_YIELD incarnation_begin(struct cluster *c) MUST_CHECK;
/* Save a claim that cluster_claimant() has found. */
void MAY_YIELD   incarnation_keep_claim(struct cluster *c);
/* For rpc_on_refused(). */
rpc_refused_fn   incarnation_refused;

/* ---- upgrade.c: the version of the cluster ---- */

/* Pass the stored versions to rpc. */
void             upgrade_apply(struct cluster *c);
/* Open the version gates if the cluster is new, or if another node has opened its gates. */
status MAY_YIELD upgrade_follow(struct cluster *c) MUST_CHECK;
/* Wait until the cluster has a version at which this program can run. Fails only if cancelled. */
status MAY_YIELD upgrade_old_store(struct cluster *c) MUST_CHECK;
void             upgrade_announce(const struct cluster *c, Cluster__Node *self);
/* Serves RPC_UPGRADE. */
rpc_call_fn      upgrade_serve;

/* ---- join.c: joining or bootstrapping a cluster ---- */

/* Returns when the store has an identity. */
status MAY_YIELD join_or_bootstrap(struct cluster *c) MUST_CHECK;
/* Announce this node's address to the addresses of `join`, and learn those of the other nodes. */
void MAY_YIELD   join_ask_again(struct cluster *c);
/* Serves RPC_JOIN. */
rpc_call_fn      join_serve;

/* ---- gossip.c: node records and settings ---- */

/* NULL: the node is not known. */
struct member *member_get(const struct cluster *c, uint64_t id);

/* Fill *out with all records, or only with those not gossiped yet. The arrays are in `arena`. Their
 * elements belong to the cluster, and are valid until the caller yields. */
void             gossip_fill(const struct cluster *c, bool news_only, struct arena *arena,
                             Cluster__Gossip *out);
/* A deep copy of all records, in `arena`. */
Cluster__Gossip *gossip_copy(const struct cluster *c, struct arena *arena);
/* Adopt the records that are newer than the known ones. */
void             gossip_merge(struct cluster *c, const Cluster__Gossip *g);
/* Refresh this node's own record. */
void             gossip_put_self(struct cluster *c);
void             gossip_free(struct cluster *c);
/* For rpc_on_state(). */
rpc_state_fn     gossip_note_connection;
/* The gossip fiber. */
void             gossip_main(struct env *env, void *arg);
rpc_message_fn   gossip_serve;

#endif
