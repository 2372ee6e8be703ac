/* lib/sql/notify/feed.h: notifications on one node: it appends to the log (lanes.h) for its
 * transactions, and follows the log for its listeners. Its fiber runs only while there is work.
 *
 *     entry = database:varint process:varint (channel:sized payload:sized)...
 *
 * Invariant: a subscriber gets every entry from its feed_sync() on that it wants, in the order of
 * the log, or is dropped. */
#ifndef LINERA_SQL_NOTIFY_FEED_H
#define LINERA_SQL_NOTIFY_FEED_H

#include "base/list.h"
#include "sql/notify/census.h"

struct feed;
struct feed_entry;

struct notification {
    uint32_t database_oid, process_id;
    slice    channel, payload;
};

/* Zeroed and given its functions by the owner. None of them may yield. */
struct subscriber {
    bool (*wants)(struct subscriber *x, const struct notification *n);
    /* Add its channels, and those that its transaction may add. */
    void (*list)(struct subscriber *x, struct channel_set *out);
    void (*wake)(struct subscriber *x);
    /* It has missed notifications and is no longer subscribed; `why` is taken over. */
    void (*dropped)(struct subscriber *x, status why);

    struct feed        *feed; /* NULL: not subscribed */
    struct list         link;
    struct feed_entry **queue;
    size_t              first, count, capacity; /* queue[first..count) waits */
    size_t              offset;                 /* of the next notification in the first */
    size_t              backlog;                /* bytes of these entries */
};

/* `account` pays for the entries that wait for subscribers. On a worker (env/worker.h), `home` is the
 * feed that passes news to and from all others; else it is NULL. */
struct feed   *feed_new(struct env *env, struct txn_system *txns, struct mem_account *account,
                        struct feed *home);
/* No subscriber may be left. Accepts NULL. */
void MAY_YIELD feed_free(struct feed *f);

/* Append the notifications to the transaction, which commits next. feed_appended() must follow its
 * end, with *lane, also after an error. */
status MAY_YIELD feed_append(struct feed *f, struct txn *t, const struct notification *list,
                             size_t count, unsigned *lane) MUST_CHECK;
/* Tell all nodes. If it has committed, wait a moment until this node's subscribers have it. Where
 * nodes are far apart, only a sender that `listens` waits. */
void MAY_YIELD   feed_appended(struct feed *f, unsigned lane, bool has_committed, bool listens);
struct census   *feed_census(const struct feed *f);

/* Also true if another worker of the node may have some. */
bool             feed_has_subscribers(const struct feed *f);
/* Subscribing twice, and leaving twice, do nothing. */
status           feed_subscribe(struct feed *f, struct subscriber *x) MUST_CHECK;
void             feed_leave(struct subscriber *x);
/* For a subscriber: wait until the feed has passed all that was acknowledged before the call.
 * CONNECTION_FAILURE: the log is out of reach. CANCELLED. */
status MAY_YIELD feed_sync(struct feed *f) MUST_CHECK;
/* Take the next notification that it still wants. *out is borrowed until the next call or yield. */
bool             feed_take(struct subscriber *x, struct notification *out);
/* The used fraction of the memory for waiting entries. */
double           feed_usage(const struct feed *f);

#endif
