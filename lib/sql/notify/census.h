/* lib/sql/notify/census.h: the channels on which nobody listens (docs/design/23-far-reads.md). Where
 * nodes are far apart, a notification to such a channel is not stored, and costs no message.
 *
 * A *census* asks all nodes for their channels. It belongs to a *generation*, a stored counter that is
 * read before the questions. A shared lock, which the lease on the catalog covers, keeps it current.
 *
 *     04 10 00     never stored: that lock
 *     04 35        i64: the generation; missing until the first census
 *
 * Invariants:
 * 1. A node *denies* each channel that its answer lacks, and at its start all of them.
 * 2. Before a session listens on a denied channel, its node names that channel in all answers, raises
 *    the generation, and then takes the lock alone.
 * 3. A commit leaves its notifications out only while it holds the lock, and only if a census of the
 *    generation that it has seen under that lock lacks their channels. */
#ifndef LINERA_SQL_NOTIFY_CENSUS_H
#define LINERA_SQL_NOTIFY_CENSUS_H

#include "sql/notify/notify.pb-c.h"
#include "txn/txn.h"

struct census;

/* Channels may share a bit. That only makes a notification be stored. */
enum { CHANNEL_BITS = 1 << 15 };

struct channel_set {
    uint8_t bits[CHANNEL_BITS / 8];
};

void channel_set_add(struct channel_set *s, uint32_t database_oid, slice channel);

/* Add the channels on which sessions of this node listen, or are about to. Must not yield. */
typedef void census_list_fn(void *ctx, struct channel_set *out);

struct census *census_new(struct env *env, struct txn_system *txns, census_list_fn *list,
                          void *ctx);
/* Accepts NULL. */
void MAY_YIELD census_free(struct census *c);

/* Whether this node takes censuses. */
bool census_is_used(const struct census *c);
/* Take a question or an answer of another node. False: the message is neither. */
bool census_hear(struct census *c, uint64_t node_id, const Notify__News *m);

/* Invariant 2, for channels that the list function has already. Errors as of txn_lock(). */
status MAY_YIELD census_admit(struct census *c, const struct channel_set *channels) MUST_CHECK;
/* Invariant 3, directly before the commit of `t`. It waits for no census, but may start one. */
status MAY_YIELD census_is_unheard(struct census *c, struct txn *t,
                                   const struct channel_set *channels, bool *out) MUST_CHECK;

#endif
