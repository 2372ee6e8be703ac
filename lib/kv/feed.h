/* lib/kv/feed.h: range feeds. A subscriber on any node names key spans and a timestamp, and
 * receives all later versions, one interval after another. The end of each interval is a *resolved
 * timestamp*: no further version appears at or below it (docs/design/19-history.md).
 *
 * The feed has a *subscription* at each store that holds a lease of its keys. That store *covers*
 * those keys, and records which of them are written. The feed polls each store once per interval,
 * and scans the versions of only the changed spans and the uncovered keys.
 *
 * - gateway/feed.c: the subscriber's side
 * - store/feed_serve.c: the subscriptions
 * - watch.h: notifications of changes, without versions or resolved timestamps
 *
 * Invariants. check() in gateway/feed.c asserts 1. lib/simulation/feed.c checks the effect of all.
 * 1. Each key of the feed is covered by one store, or is in a gap. Gaps count as changed.
 * 2. A store covers a key only while it has held the key's lease without interruption, and the feed
 *    has received all its responses.
 * 3. A store that answers a poll up to a timestamp has reported each write to its covered keys that
 *    may commit at or below it. All other writes commit above it.
 *
 * Storage that a transaction or a job creates (txn/fresh.h) may get versions below the commit that
 * publishes it, and a feed may omit those. DROP and TRUNCATE write no tombstones. A subscriber
 * learns of both from the descriptors, and reads new storage as of its commit, as
 * backup/capture_plan.c does.
 *
 * A feed does not protect history from garbage collection; a pin does (retention/history.h). Use a
 * feed on the store thread, from one fiber at a time. */
#ifndef LINERA_KV_FEED_H
#define LINERA_KV_FEED_H

#include "kv/versions.h"

struct kv_feed;

/* A feed of the versions above `from`. The spans are sorted and disjoint, and are copied. Sends
 * nothing. The caller closes the feed before `kv`. */
struct kv_feed *kv_feed_open(struct kv *kv, const struct kv_span *spans, size_t count, hlc_ts from);
/* The subscriptions expire within a minute. Accepts NULL. */
void            kv_feed_close(struct kv_feed *f);

/* The subscriber has received all versions up to here. */
hlc_ts kv_feed_resolved(const struct kv_feed *f);

/* Choose the end of an interval: `lag_us` ago, and not after the time that stores close. Resolving
 * acts like a read of the feed's keys, which can abort a SERIALIZABLE transaction that writes them.
 * So *out stays below such transactions for up to five seconds. Errors as hlc_now(). */
status MAY_YIELD kv_feed_choose_ts(struct kv *kv, uint64_t lag_us, hlc_ts *out) MUST_CHECK;

/* Pass the versions in (resolved, to] to `fn` in the order of kv_scan_versions(), with the previous
 * value of each key, and resolve `to`. `to` must not be above this node's clock. All versions of a
 * transaction have one timestamp, so an interval has whole transactions.
 *
 * After an error the resolved timestamp is unchanged, and the next call repeats the interval's
 * versions. Errors are those of kv_scan_versions(), for example if history is gone. */
status MAY_YIELD kv_feed_read(struct kv_feed *f, hlc_ts to, kv_version_fn *fn, void *ctx)
    MUST_CHECK;

/* ---- the three steps of kv_feed_read(), for a subscriber that distributes its scans ---- */

/* Ask the stores which keys have changed. The keys of a store that fails to respond count as
 * changed. With `to` 0, nothing is resolved, and no writer is affected. */
void MAY_YIELD kv_feed_poll(struct kv_feed *f, hlc_ts to);
/* Find the first part of `within` that may have versions above the resolved timestamp, up to the
 * `to` of the last poll. *out borrows from `within`, and from the feed until its next poll or
 * advance. Until then, workers may call it too. */
bool kv_feed_find_changed(const struct kv_feed *f, struct kv_span within, struct kv_span *out);
/* The subscriber needs no more versions at or below `ts`. */
void kv_feed_advance(struct kv_feed *f, hlc_ts ts);

/* Wait until a poll may find a change. Returns immediately if some keys are uncovered, and when the
 * fiber is cancelled. */
void MAY_YIELD kv_feed_await(struct kv_feed *f);

/* ---- for tests ---- */

struct kv_feed_stats {
    uint64_t polls;  /* requests to stores */
    uint64_t scans;  /* changed spans that kv_feed_read() has scanned */
    uint64_t losses; /* polls after which a store covered fewer keys */
};
struct kv_feed_stats kv_feed_stats(const struct kv_feed *f);

/* Planted bugs, each of which resolves a timestamp too early. Only with LINERA_DEBUG. */
enum kv_feed_bug {
    FEED_BUG_NO_LATCHES = 1 << 0,    /* writes in flight are not reported */
    FEED_BUG_NO_PROTECTION = 1 << 1, /* later writes are not pushed */
    FEED_BUG_NO_LEASE = 1 << 2,      /* a store covers keys whose lease it has lost */
};
/* Plant them in this node's store. */
void kv_feed_plant(struct kv *kv, uint32_t bugs);

#endif
