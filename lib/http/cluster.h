/* lib/http/cluster.h: what the control plane asks of the cluster, and what it has done there.
 *
 * A table of functions that lib/node fills. Each is called in a fiber of the node's worker and may
 * yield; any node can be asked for anything, so what concerns another one is passed on to it. What
 * they give lies in the arena, or lives as long as the cluster. One that is NULL is answered with
 * "not supported". Without a table the node stands for itself (alone.c). */
#ifndef LINERA_HTTP_CLUSTER_H
#define LINERA_HTTP_CLUSTER_H

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"
#include "kv/store_compare.h"

/* Of numbers that this node does not know: null in JSON. */
#define HTTP_UNKNOWN     UINT64_MAX
#define HTTP_UNKNOWN_INT INT64_MIN

struct http_cluster_info {
    const char *id;                  /* NULL: not founded yet, the nodes wait for POST /cluster */
    uint64_t    node_id;             /* of the node that answers; 0 while it waits */
    uint64_t    replicas_wanted;     /* of each range */
    uint64_t    max_clock_offset_us; /* what the nodes' clocks may differ by */
    uint64_t    foreign_caller; /* a node of another cluster that expects a peer here; 0: none */
};

enum http_store_state { HTTP_STORE_RUNNING, HTTP_STORE_READ_ONLY, HTTP_STORE_STOPPED };

struct http_store {
    uint64_t              id;
    const char           *path; /* NULL: not known */
    enum http_store_state state;
    uint64_t              used, available; /* bytes; available: for this store, on its disk */
    bool                  cannot_flush;    /* its last attempt to write a table has failed */
};

enum http_node_state {
    HTTP_NODE_ACTIVE,
    HTTP_NODE_DRAINING,        /* gives its leases away and takes no clients */
    HTTP_NODE_DECOMMISSIONING, /* gives its replicas away too */
    HTTP_NODE_LOST,            /* given up, with its disk: ranges do without it */
    HTTP_NODE_DECOMMISSIONED,  /* has none, and never comes back */
    HTTP_NODE_WAITING,         /* for the cluster to be founded, or to be let in */
};

struct http_node {
    uint64_t                 id;               /* 0 while it waits */
    const char              *sql, *rpc, *http; /* HOST:PORT; NULL: not known */
    const char              *locality;         /* "region=eu-west-1,zone=a"; NULL: none */
    const char              *version;          /* of its program; NULL: not known */
    enum http_node_state     state;
    bool                     live;
    uint64_t                 silence_us;      /* since it was heard last; 0 while it is live */
    int64_t                  clock_offset_us; /* how far its clock is ahead of the asked node's */
    uint64_t                 round_trip_us;
    uint64_t                 ranges, leases; /* replicas it has, and leases among them */
    uint64_t                 started_wall_us;
    const struct http_store *stores;
    size_t                   store_count;
    bool                     copy_was_accepted; /* an old copy of its store has taken part */
};

struct http_range {
    struct range_desc desc;
    struct http_replica {
        uint64_t match; /* the index up to which its log is the leader's */
        bool     live;
    } replicas[REPLICAS_MAX]; /* as desc.replicas */
    uint64_t leaseholder;     /* a node; 0: none is known */
    uint64_t term, commit, applied, last;
    uint64_t size; /* bytes, about */
    uint64_t reads_per_s, writes_per_s;
};

struct http_event {
    uint64_t    id; /* grows; of the node that is asked */
    uint64_t    wall_us;
    uint64_t    node_id, range_id; /* whom it concerns; 0: nobody */
    const char *type;              /* one of few: "node-down" */
    const char *text;              /* a line for people */
};

struct http_setting {
    const char *name, *value, *default_value;
    const char *text; /* what it is for */
};

/* Of a node that is silent. */
enum http_presence {
    HTTP_ABSENT,  /* nothing listens where it was */
    HTTP_PRESENT, /* something does: it may be cut off, or stand still */
    HTTP_FOREIGN, /* a node of another cluster does */
};

enum http_node_action {
    HTTP_NODE_DRAIN,
    HTTP_NODE_UNDRAIN,
    HTTP_NODE_DECOMMISSION,
    HTTP_NODE_RECOMMISSION,
    HTTP_NODE_GIVE_UP,
};

/* Errors become HTTP's (actions.c): UNDEFINED_OBJECT there is no such node, range or setting;
 * INVALID_PARAMETER_VALUE the request is wrong; WRONG_STATE it cannot be done now, with a hint what
 * to do about it; TIMED_OUT nobody knows whether it will be. */
struct http_cluster {
    void *ctx;

    status (*info)(void *ctx, struct arena *a, struct http_cluster_info *out);
    /* All that are known, in order of id. */
    status (*nodes)(void *ctx, struct arena *a, struct http_node **out, size_t *count);
    /* Ask at the address of a node that is silent. NULL: all are absent. */
    enum http_presence (*look_for)(void *ctx, uint64_t node_id);
    /* Those that have keys in [start, end), an empty `end` being the end of all, in order of key;
     * the first `limit` of them. As far as it is known here, and without waiting for ranges that
     * have no leader. */
    status (*ranges)(void *ctx, struct arena *a, slice start, slice end, size_t limit,
                     struct http_range **out, size_t *count);
    status (*range)(void *ctx, struct arena *a, uint64_t range_id, struct http_range *out);
    /* Whether every range has the replicas that so many nodes allow, or those that there are.
     * WRONG_STATE: it has not; the message says which. */
    status (*copies)(void *ctx, size_t nodes);
    /* As ranges_compare(). NULL: there are no replicas. */
    status (*compare)(void *ctx, struct arena *a, slice start, slice end, struct comparison *out);
    /* The first `limit` whose id is above `after`. */
    status (*events)(void *ctx, struct arena *a, uint64_t after, size_t limit,
                     struct http_event **out, size_t *count);
    /* In order of name. */
    status (*settings)(void *ctx, struct arena *a, struct http_setting **out, size_t *count);

    /* Begin a cluster with the nodes that wait and see each other. */
    status (*found)(void *ctx);
    /* `value` NULL: its default. */
    status (*set_setting)(void *ctx, const char *name, const char *value);
    /* Returns when the node's new state is known everywhere; what follows from it goes on.
     * `underreplicated`: although ranges will have fewer replicas than they should. */
    status (*change_node)(void *ctx, uint64_t node_id, enum http_node_action action,
                          bool underreplicated);
    /* These return when it is done. */
    status (*split)(void *ctx, uint64_t range_id, slice key, uint64_t *new_id);
    status (*move)(void *ctx, uint64_t range_id, uint64_t from, uint64_t to);
    status (*transfer_lease)(void *ctx, uint64_t range_id, uint64_t to);
    /* Strew the replicas and leases of the ranges in [start, end) over the nodes. *moves: how many
     * changes that takes; they are done in the background. */
    status (*scatter)(void *ctx, slice start, slice end, uint64_t *moves);
};

#endif
