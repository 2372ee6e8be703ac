/* lib/node/rebuild.h: rebuilds a node whose store is damaged beyond the repair of single replicas
 * (range/replica/replica_repair.h). The node rejoins its cluster as a new node with an empty store,
 * which the other nodes fill, because a replica that has lost its Raft state must not vote. The
 * damaged store is set aside, not deleted.
 *
 * To make this possible, each node saves its id and the other nodes' addresses in the file "peers",
 * next to its data. */
#ifndef LINERA_NODE_REBUILD_H
#define LINERA_NODE_REBUILD_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/status.h"

struct cluster;
struct engine;
struct env;
struct rpc;
struct range_desc;
struct store;
struct txn_system;

/* Save the list of peers if it differs from `written`, and update `written`. */
status       rebuild_note_peers(struct env *env, const char *path, const struct cluster *c,
                                struct buf *written) MUST_CHECK;
/* The saved addresses in the format of --join, or NULL. */
const char  *rebuild_peers(struct env *env, const char *path, struct arena *a);
/* Whether every local range has a quorum on other nodes that respond. */
bool         rebuild_is_safe(struct store *s, uint64_t self);
/* The same for one range. */
typedef bool rebuild_answers_fn(void *ctx, uint64_t node_id);
bool rebuild_can_miss(const struct range_desc *d, uint64_t self, rebuild_answers_fn *answers,
                      void *ctx);
/* Transfer a range's lease to a node that serves clients. Returns false if no node took it. */
bool MAY_YIELD rebuild_pass_lease(struct store *s, const struct rpc *r, const struct cluster *c,
                                  uint64_t range_id);
/* Mark the store so that the next start rebuilds it. */
status         rebuild_mark(struct env *env, const char *path) MUST_CHECK;
/* Whether the store has that mark. */
bool           rebuild_is_marked(struct env *env, const char *path);

/* The node's former id, and the addresses that it joins now. */
struct former {
    uint64_t    node_id; /* 0: the node was not rebuilt */
    const char *join;
    const char *aside; /* where rebuild_begin() has put the old store */
};

/* Set the store aside as PATH.WHY-ID, and create a new one in its place. If the directory cannot be
 * renamed, the files move to PATH/WHY-ID. `why` is "damaged" or "lost". UNDEFINED_FILE: the cluster
 * had only one or two nodes, so the store cannot be replaced; nothing was changed. */
status rebuild_begin(struct env *env, const char *path, const char *why, struct arena *a,
                     struct former *out) MUST_CHECK;
/* Call this at each start, before the store is opened. If a rebuild was interrupted, this resumes
 * it and restores *out. Otherwise *out is unchanged. */
status rebuild_resume(struct env *env, const char *path, struct arena *a, struct former *out)
    MUST_CHECK;
/* Tell the cluster that the former node is gone, so that its replicas are replaced immediately.
 * Returns when that is confirmed, or when the fiber is cancelled. */
void rebuild_retire_former(struct env *env, const char *path, struct cluster *c,
                           struct txn_system *txns, const struct former *former);

/* If an old copy of a node was accepted, this store may have commits that the leaders lack.
 * Preserve its current state as PATH/kept-ID, unless that exists. Each call handles one such
 * node. */
status rebuild_keep_state(struct env *env, const char *path, const struct cluster *c,
                          struct engine *e) MUST_CHECK;

#endif
