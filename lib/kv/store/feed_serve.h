/* lib/kv/store/feed_serve.h: a store's subscriptions of range feeds (kv/feed.h). No function here
 * yields. */
#ifndef LINERA_KV_STORE_FEED_SERVE_H
#define LINERA_KV_STORE_FEED_SERVE_H

#include "base/hmap.h"
#include "base/metrics.h"
#include "range/replica/threshold_map.h"
#include "range/replicator.h"

struct kv_store;

#define FEED_METRICS(X)                                                                            \
    X(GAUGE, subscriptions, "linera_feed_subscriptions",                                           \
      "Range feeds that follow keys of this store.")                                               \
    X(COUNTER, requests, "linera_feed_requests_total",                                             \
      "Polls and waits of range feeds at this store.")

struct feed_metrics {
    FEED_METRICS(METRIC_FIELD)
};

struct subscriptions {
    struct umap          by_id;
    struct list          all;  /* those with table keys come first */
    struct threshold_map keys; /* the union of their keys */
    struct buf           scratch;
    size_t               remote_waits; /* requests of other nodes that wait for a change */
    bool                 is_stopping;
    uint32_t             bugs;
    struct feed_metrics  metrics;
};

void subscriptions_init(struct kv_store *store);
/* End all waits, and refuse further requests. */
void subscriptions_stop(struct kv_store *store);
void subscriptions_deinit(struct kv_store *store);

void subscriptions_end_lease(struct kv_store *store, const struct lease_event *e);
/* Remove unused subscriptions, and wake the subscribers of keys whose lease has expired. */
void subscriptions_upkeep(struct kv_store *store);
void subscriptions_register_metrics(struct kv_store *store, struct metrics *m);

#endif
