/* lib/range/meta_index.h: the meta index, which finds the leaseholder of any key in one RPC
 * (docs/design/05-replication.md). It takes the place of CockroachDB's meta ranges.
 *
 * The three responsive nodes with the lowest ids are the meta index servers. Each has the whole
 * index, in memory only. Every node reports the leases that it acquires to them, and all its leases
 * to a server that is new or has restarted. The results are only hints.
 *
 * A cluster with up to three nodes has no index. */
#ifndef LINERA_RANGE_META_INDEX_H
#define LINERA_RANGE_META_INDEX_H

#include "base/arena.h"
#include "range/route_map.h"
#include "rpc/rpc.h"

enum { META_INDEX_SERVERS = 3, META_INDEX_ANSWER_MAX = 16 };

struct meta_index;

/* Pointers are borrowed. */
struct meta_index_options {
    struct rpc *rpc;
    uint64_t    node_id;
    /* Lists the nodes in order of id, with or without this one, and returns their number. Must not
     * yield. */
    size_t (*nodes)(void *ctx, uint64_t *nodes, size_t max);
    void *nodes_ctx;
    /* All nodes report to this one twice a second, so rpc_is_distant_and_silent() is reliable. */
    bool  gets_reports;
};

/* Serve RPC_RANGE_INDEX, and start the fiber that reports to the servers. On success the caller
 * owns *out. */
status         meta_index_open(struct env *env, const struct meta_index_options *options,
                               struct meta_index **out) MUST_CHECK;
/* No lookup may be in progress. Accepts NULL. */
void MAY_YIELD meta_index_close(struct meta_index *x);

/* This node has begun to lead the range [start, end), or no longer leads it. They do not yield, and
 * accept NULL. */
void meta_index_lead(struct meta_index *x, slice start, slice end);
void meta_index_leave(struct meta_index *x, slice start, slice end);

/* Query a server for the route of `key` and the routes that follow it. Returns their number; 0: the
 * key's route is unknown, or no server responded. The bounds are in `a`. Accepts NULL. */
size_t MAY_YIELD meta_index_find(struct meta_index *x, slice key, struct arena *a,
                                 struct route out[META_INDEX_ANSWER_MAX]);
/* The same for up to `max` routes, of which a server returns 1,024 at most. *out is in `a`. */
size_t MAY_YIELD meta_index_list(struct meta_index *x, slice key, size_t max, struct arena *a,
                                 struct route **out);

#endif
