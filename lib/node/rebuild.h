/* lib/node/rebuild.h: a node of a cluster whose store is damaged begins again, as a new node with
 * an empty store, which the others fill.
 *
 * What it had cannot be mended in place: a replica that has forgotten something must not vote.
 * The damaged store is set aside, not deleted. For that a node writes down, beside its data, who it
 * is and where the others are (the file "peers"). */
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

/* Write down what is known of the cluster, if that has changed since `written`, which is updated.
 */
status       rebuild_note_peers(struct env *env, const char *path, const struct cluster *c,
                                struct buf *written) MUST_CHECK;
/* The addresses that were written down, as for --join; NULL: none. */
const char  *rebuild_peers(struct env *env, const char *path, struct arena *a);
/* Whether every range here has a quorum of replicas on other nodes that answer. */
bool         rebuild_is_safe(struct store *s, uint64_t self);
/* The same for one range. */
typedef bool rebuild_answers_fn(void *ctx, uint64_t node_id);
bool rebuild_can_miss(const struct range_desc *d, uint64_t self, rebuild_answers_fn *answers,
                      void *ctx);
/* Hand the lease of a range to a node that serves clients. False: none has taken it. */
bool MAY_YIELD rebuild_pass_lease(struct store *s, const struct rpc *r, const struct cluster *c,
                                  uint64_t range_id);
/* Have the next start begin anew. */
status         rebuild_mark(struct env *env, const char *path) MUST_CHECK;
/* Whether that was asked for. */
bool           rebuild_is_marked(struct env *env, const char *path);

/* Who the node was, and whom it joins now. */
struct former {
    uint64_t    node_id; /* 0: it is no rebuilt one */
    const char *join;
    const char *aside; /* where rebuild_begin() has put the old store */
};

/* Set the store aside, as PATH.WHY-ID, and begin a new one in its place. If the directory cannot
 * be renamed, the files move to PATH/WHY-ID. `why` is "damaged" or "lost". UNDEFINED_FILE: the
 * node was alone, or one of two, so that nobody could replace it; nothing was done. */
status rebuild_begin(struct env *env, const char *path, const char *why, struct arena *a,
                     struct former *out) MUST_CHECK;
/* At each start, before the store is opened: whether a rebuild was cut short. It goes on then, with
 * *out as it was; else *out stays as it is. */
status rebuild_go_on(struct env *env, const char *path, struct arena *a, struct former *out)
    MUST_CHECK;
/* Tell the cluster that the former node is none any more, so that its replicas are made anew at
 * once. Returns when that is known, or the fiber is cancelled. MAY_YIELD. */
void rebuild_succeed(struct env *env, const char *path, struct cluster *c, struct txn_system *txns,
                     const struct former *former);

/* If an old copy of a node was accepted, this store may have commits that the leaders lack. Keep
 * its present state as PATH/kept-ID, unless that exists; for one such node a call. MAY_YIELD. */
status rebuild_keep_state(struct env *env, const char *path, const struct cluster *c,
                          struct engine *e) MUST_CHECK;

#endif
