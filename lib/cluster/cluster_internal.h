/* lib/cluster/cluster_internal.h: what the files of this folder share. */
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

/* A node as it was last heard of. */
struct member {
    uint64_t       id;
    Cluster__Node *record;   /* owned; with the fields that this version does not know */
    uint64_t       heard_us; /* env_mono_us(); 0: never in this life */
    bool           is_news;  /* not yet passed on */
    bool           connected;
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

/* The versions as the identity keeps them. They take effect in rpc once they are durable. */
struct upgrade {
    uint32_t         fence, active;
    struct env_mutex lock; /* one step at a time */
};

struct cluster {
    struct hmap lasting_texts; /* of nodes, as workers have seen them; each maps to its copy */
    struct env *env;
    struct cluster_options options;
    ProtobufCAllocator     allocator; /* of the node's heap */
    uint8_t                store_id[CLUSTER_ID_SIZE];

    /* The identity, as the store keeps it (identity.c). */
    uint8_t         cluster_id[CLUSTER_ID_SIZE];
    uint64_t        node_id; /* 0: it is in no cluster yet */
    uint64_t        lives;
    struct rpc_life past[RPC_LIVES_MAX]; /* the newest of them, in order */
    size_t          past_count;
    char           *former_host; /* where the last admitted life listened; NULL: not known */
    uint16_t        former_port;
    char           *refused; /* why the cluster will never take this store again; NULL: it will */
    bool            is_given_up; /* that is the reason */
    uint64_t view;    /* a hash over the new stores that it sees; 0: it does not see all (join.c) */
    bool     is_node; /* rpc has the identity */
    char    *own_sql_address, *own_http_address; /* NULL, or what cluster_set_addresses() said */

    struct upgrade upgrade;

    uint64_t             incarnation, sequence;
    bool                 draining;
    bool                 requests_pause, has_paused; /* stopping.h */
    cluster_allocate_fn *allocate;
    void                *allocate_ctx;

    struct member         **members; /* by id */
    size_t                  member_count;
    struct setting        **settings; /* by name */
    size_t                  setting_count;
    uint64_t                settings_serial;
    bool                    recalling; /* what is merged is no news, but what was known before */
    bool                    unsaved;
    bool                    has_met;      /* a life that is not written down yet */
    hlc_ts                  saved_clocks; /* the sum of the other nodes' clocks, as last saved */
    bool                    has_news;
    struct env_cond         news;
    struct fiber           *talker;
    struct fiber           *refuser; /* writes down that the store was refused; else NULL */
    struct list             listeners;
    struct events          *events;
    struct events_exchange *exchange;
    struct log_limit        waiting_limit;
};

/* ---- identity.c: what the store remembers ---- */

status MAY_YIELD identity_load(struct cluster *c) MUST_CHECK;
/* Durable when it returns. */
status MAY_YIELD identity_save(struct cluster *c) MUST_CHECK;
/* The newest `count` lives of this node, in order, in `a`. */
Cluster__Life  **identity_pack_past(const struct cluster *c, size_t count, struct arena *a);
/* Which lives of others this node has met. Durable when it returns, if it is to `sync`. */
status MAY_YIELD witness_load(struct cluster *c) MUST_CHECK;
status MAY_YIELD witness_save(struct cluster *c, bool sync) MUST_CHECK;
/* Nodes and settings, so that a restarted node finds the others. */
status MAY_YIELD knowledge_load(struct cluster *c) MUST_CHECK;
status MAY_YIELD knowledge_save(struct cluster *c, bool sync) MUST_CHECK;

/* ---- life.c: one process for each node ---- */

/* Begin the next life, if no node that can be reached objects. OBJECT_IN_USE: one does, for good. */
status MAY_YIELD life_begin(struct cluster *c) MUST_CHECK;
/* For rpc_on_refused(). */
rpc_refused_fn   life_refused;

/* ---- upgrade.c: the version of the cluster ---- */

/* Hand the stored versions to rpc. */
void             upgrade_apply(struct cluster *c);
/* Open the gates if the cluster is new, or another node has opened its own. */
status MAY_YIELD upgrade_follow(struct cluster *c) MUST_CHECK;
void             upgrade_announce(const struct cluster *c, Cluster__Node *self);
/* Serves RPC_UPGRADE. */
rpc_call_fn      upgrade_serve;

/* ---- join.c: from a store to a node ---- */

/* Returns when the store has an identity. */
status MAY_YIELD join_or_found(struct cluster *c) MUST_CHECK;
/* Tell the addresses of `join` where this node is, and learn where the others are. */
void MAY_YIELD   join_ask_again(struct cluster *c);
/* Serves RPC_JOIN. */
rpc_call_fn      join_serve;

/* ---- gossip.c: what nodes know of each other ---- */

/* NULL: the node is not known. */
struct member *member_get(const struct cluster *c, uint64_t id);

/* All that is known, or the news alone; the arrays are in `arena`, what they point at is the
 * cluster's until it yields. */
void             gossip_fill(const struct cluster *c, bool news_only, struct arena *arena,
                             Cluster__Gossip *out);
/* All that is known, in `arena`. */
Cluster__Gossip *gossip_copy(const struct cluster *c, struct arena *arena);
/* Take over what is newer than what is known. */
void             gossip_merge(struct cluster *c, const Cluster__Gossip *g);
/* Write down what this node says of itself now. */
void             gossip_put_self(struct cluster *c);
void             gossip_free(struct cluster *c);
/* For rpc_on_state(). */
rpc_state_fn     gossip_note_connection;
/* The fiber that talks. */
void             gossip_main(struct env *env, void *arg);
rpc_message_fn   gossip_serve;

#endif
