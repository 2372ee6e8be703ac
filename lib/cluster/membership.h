/* lib/cluster/membership.h: cluster membership and gossip. A store bootstraps or joins a cluster
 * and so becomes a node. Nodes then gossip their addresses, states and load, and the cluster's
 * settings. docs/design/08-cluster.md has the protocol. All state belongs to the node's store
 * thread. */
#ifndef LINERA_CLUSTER_MEMBERSHIP_H
#define LINERA_CLUSTER_MEMBERSHIP_H

#include "cluster/events.h"
#include "cluster/health.h"
#include "hlc/hlc.h"
#include "rpc/rpc.h"
#include "storage/engine.h"

struct cluster;
struct bootstrap;

/* The statistics that a node gossips about once a second. */
struct cluster_load {
    uint64_t           capacity, used, available; /* bytes */
    uint64_t           ranges, leases;
    bool               cannot_flush; /* the last attempt to write an SSTable failed */
    /* Smoothed rates per second; see struct allocator_node. `work_us` is the estimate of
     * `cpu_us`. */
    uint64_t           cpu_us, lasting_cpu_us, work_us, writes;
    bool               strained;
    uint64_t           sync_us;       /* recent latency of log syncs; 0: unknown */
    bool               clock_stopped; /* after a forward jump */
    uint64_t           disk_size;     /* of the whole file system; 0: not known */
    struct node_health health;
};
typedef void cluster_load_fn(void *ctx, struct cluster_load *out);
/* Called when this process must stop acting as the node: another process has its identity, or its
 * store is an old copy. Stop the node immediately. `reason` is borrowed. Must not yield. */
typedef void cluster_expelled_fn(void *ctx, status reason);

/* Strings are borrowed until cluster_close(). */
struct cluster_options {
    struct rpc      *rpc; /* these two are borrowed; rpc has no identity yet */
    struct engine   *engine;
    /* "host:port,..." of nodes of the cluster to join. NULL: a new store bootstraps its own
     * cluster. */
    const char      *join;
    /* With `join`: the number of new stores, including this one, that bootstrap a cluster together.
     * 0 disables that. */
    unsigned         expect;
    const char      *host; /* where others reach this node, at the port of `rpc` */
    const char      *sql_address, *http_address, *locality, *version; /* gossiped; may be NULL */
    const char      *machine;                                         /* likewise */
    /* The stored clock bound, from cluster_keep_bound(). It shows other nodes that the store is not
     * an old copy. 0 for a store that is not persistent. */
    hlc_ts           clock_bound;
    cluster_load_fn *load;         /* must not yield; may be NULL */
    cluster_expelled_fn *expelled; /* may be NULL */
    /* Set both or neither. They let an operator bootstrap the cluster. `waiting` is called after
     * each round that leaves the store without a cluster, and an error from it ends the wait. */
    struct bootstrap    *bootstrap;
    status (*waiting)(void *ctx);
    void       *ctx;
    uint64_t    gossip_us;       /* gossip interval; 0: 1 s */
    uint32_t    program_version; /* for tests that emulate an older release; 0: the newest */
    bool        trusts_copy;     /* a copied store starts although some nodes do not respond */
    const char *without_nodes;   /* "id,..." for which an old store does not wait; may be NULL */
    uint64_t    wanted_id;       /* the node id that a new store asks for; 0: any */
};

/* At start-up a node raises its clock bound before it records its new incarnation. After a crash
 * between the two, an old copy would look new. So this adds the previous incarnation's final bound
 * to `b`, the batch that first raises the bound. On entry *bound is the stored bound; on return it
 * is the previous incarnation's. */
status MAY_YIELD cluster_keep_bound(struct env *env, struct engine *e, hlc_ts *bound,
                                    struct engine_batch *b) MUST_CHECK;

/* Make the store a node. Returns immediately if it already is one, or bootstraps its own cluster.
 * Otherwise waits until another node admits it, which may take forever; cancel the fiber to give
 * up. A store below CLUSTER_VERSION_OLDEST likewise waits until every member has this program, and
 * then raises the cluster's version to that one. On return, rpc has the identity and the addresses.
 *
 * INVALID_PARAMETER_VALUE: `join` has no address. CORRUPT: the stored identity cannot be read. Also
 * returns errors of the engine. */
status MAY_YIELD cluster_open(struct env *env, const struct cluster_options *options,
                              struct cluster **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD   cluster_close(struct cluster *c);

const uint8_t *cluster_id(const struct cluster *c); /* 16 bytes */
/* This node's id. Node 1 bootstrapped the cluster. */
uint64_t       cluster_self(const struct cluster *c);

/* Allocate a node id that was never used, from a replicated counter. */
typedef status MAY_YIELD cluster_allocate_fn(void *ctx, uint64_t *node_id);
/* Start admitting stores that request to join. NULL stops that permanently, and waits for running
 * calls of the previous `fn`. */
void MAY_YIELD cluster_accept_joins(struct cluster *c, cluster_allocate_fn *fn, void *ctx);

/* ---- nodes ---- */

/*  name                 text */
#define NODE_STATES(X)                                                                             \
    X(ACTIVE, "active")                                                                            \
    X(DRAINING, "draining")               /* transfers its leases and takes no new ones */         \
    X(DECOMMISSIONING, "decommissioning") /* also moves its replicas away */                       \
    X(LOST, "lost")                       /* declared lost by an operator, with its disk */        \
    X(DECOMMISSIONED, "decommissioned")   /* no longer a member, whatever it reports */

enum node_state {
#define X(name, text) NODE_##name,
    NODE_STATES(X)
#undef X
};

const char *node_state_name(enum node_state state);

/* Strings are never NULL, and are valid until the caller yields. */
struct cluster_node {
    uint64_t            id, incarnation;
    const char         *host, *sql_address, *http_address, *locality, *machine, *version;
    uint16_t            port;
    enum node_state     state;
    uint64_t            started_us; /* since 1970 */
    uint64_t            silence_us; /* since its record last changed; UINT64_MAX: never */
    bool                live; /* this node, or connected, or within cluster_silence_max_us() */
    struct cluster_load load;
};

/* False: there is no such node. */
bool     cluster_node(const struct cluster *c, uint64_t id, struct cluster_node *out);
/* Whether that node was decommissioned. Works even if nothing else is known about it: it may have
 * died before any node saved its record. */
bool     cluster_has_left(const struct cluster *c, uint64_t id);
/* Whether some node has accepted an old copy of that node's store, so that commits may be
 * missing. */
bool     cluster_has_accepted_copy(const struct cluster *c, uint64_t id);
/* Get the first node with an id above `after`. Includes this node and decommissioned ones. */
bool     cluster_next_node(const struct cluster *c, uint64_t after, struct cluster_node *out);
size_t   cluster_node_count(const struct cluster *c);
/* How long the record of a live node may stay unchanged: 3 s, and more in a large cluster, where it
 * passes through several nodes. */
uint64_t cluster_silence_max_us(const struct cluster *c);
/* Set the addresses for clients, if they were not known at cluster_open(). They are copied. */
void cluster_set_addresses(struct cluster *c, const char *sql_address, const char *http_address);
/* Probe an unresponsive node's address, to see whether its process may still exist. */
enum rpc_presence MAY_YIELD cluster_look_for(struct cluster *c, uint64_t node_id);
/* Declare a node permanently lost, with all its data. It is refused if it returns, and ranges
 * continue without it (quorum_recovery.h). This cannot be undone.
 *
 * UNDEFINED_OBJECT: there is no such node. WRONG_STATE: it was heard from in the last 10 seconds,
 * or this node has been up for less than that, or a process listens at its address. */
status MAY_YIELD            cluster_give_up_node(struct cluster *c, uint64_t node_id) MUST_CHECK;
/* Announce that this node is draining, or no longer is. */
void                        cluster_set_draining(struct cluster *c, bool draining);

/* ---- settings ----
 *
 * Every node has a gossiped copy of the settings that are stored in the ranges.
 *
 * The setting "node.N.state" makes node N draining, decommissioning or decommissioned. The presence
 * of "node.N.lost" means that the node was declared lost. That setting is not stored in a range,
 * because the range itself may be lost. Its version is the time of the declaration. */

bool cluster_setting_declares_loss(const char *name);
/* Gossip a setting. `version` increases with each change of the setting; an older version is
 * ignored. */
void cluster_put_setting(struct cluster *c, const char *name, const char *value, uint64_t version);
/* Returns NULL if the setting is not set. Valid until the caller yields. */
const char *cluster_setting(const struct cluster *c, const char *name, uint64_t *version);
/* The first setting name after `after`. Start with ""; returns NULL at the end. */
const char *cluster_next_setting(const struct cluster *c, const char *after);

/* ---- change notifications ---- */

/* Called when a node joins, restarts, or changes its address or state, and with node 0 when
 * `setting` changes. Not called for changes in load. Must not yield. There may be any number of
 * listeners. */
typedef void cluster_change_fn(void *ctx, uint64_t node_id, const char *setting);
void         cluster_on_change(struct cluster *c, cluster_change_fn *fn, void *ctx);

/* Remove the listeners with this `ctx`. */
void cluster_off_change(struct cluster *c, const void *ctx);

/* Valid for the cluster's lifetime. Any layer may add events. */
struct events *cluster_events(struct cluster *c);

#endif
