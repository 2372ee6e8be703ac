/* lib/kv/load.h: samples the load of a store by key, for load-based splitting and placement
 * (docs/design/08-cluster.md).
 *
 * Each request has an estimated cost, in microseconds of CPU. One request per sampling period of
 * such cost becomes a sample. Samples are kept by key and not by range, so splits and merges do not
 * affect them. They count as "recent" for one window, and as "lasting" for LOAD_WINDOWS windows.
 *
 * Nothing here yields. */
#ifndef LINERA_KV_LOAD_H
#define LINERA_KV_LOAD_H

#include "env/env.h"

struct kv;
struct kv_scan;
struct latch;
struct load;
struct load_links;
struct range_desc;

enum { LOAD_WINDOWS = 18, LOAD_KEY_SIZE_MAX = 95 };

/* A truncated key. */
struct load_key {
    uint8_t size;
    char    data[LOAD_KEY_SIZE_MAX];
};

static inline slice load_key_slice(const struct load_key *k)
{
    return slice_make(k->data, k->size);
}

void load_key_set(struct load_key *k, slice key);

/* Flags for what else a sample's transaction accessed afterwards. */
enum load_coaccess {
    LOAD_OTHER_VALUE = BIT(0), /* another value of the first column, in the sample's index */
    LOAD_WRITES_LOW = BIT(1),  /* it also writes to the index of `low` */
};

struct load_sample {
    struct load_key key;
    struct load_key low, high; /* bounds of the rows that its transaction accessed */
    struct load_key next;      /* its next local row in another table; empty: none */
    uint64_t        age_us;
    uint64_t        client;    /* the node that the client is connected to; 0: a bulk read */
    uint64_t        weight_us; /* the work that the sample represents */
    uint64_t        cost_us;   /* of the request itself; not 0 */
    uint64_t        bytes;     /* written by the request; 0: it is a read */
    unsigned        coaccess;  /* enum load_coaccess */
};

/* Takes no samples before load_advance(). Never NULL. */
struct load *load_new(struct env *env, uint64_t node_id);
/* Accepts NULL. */
void         load_free(struct load *l);
/* Count this store's requests in `l`, which is borrowed. NULL stops counting. */
void         kv_set_load(struct kv *kv, struct load *l);

/* ---- requests, for the client of env_request(); these accept NULL ---- */

void load_note_read(struct load *l, uint64_t txn_id, slice key);
void load_note_scan(struct load *l, uint64_t txn_id, const struct kv_scan *scan);
void load_note_write(struct load *l, uint64_t txn_id, const struct latch *keys, size_t bytes);
/* The transaction also writes `key`, at any store. Call after load_note_write(). */
void load_note_other_write(struct load *l, uint64_t txn_id, slice key);

/* A read or a lock that a worker has served, and reports later. */
struct load_request {
    uint64_t txn_id, client;
    bool     is_upkeep; /* background work: no client waits for it */
    slice    key;       /* for a scan that returned rows: one of them */
    size_t   rows;
};
void load_note_served(struct load *l, const struct load_request *r);

/* ---- totals ---- */

/* Merge the new samples, and age the others. Call about ten times per window. Returns the cost of
 * all requests since the last call. */
uint64_t load_advance(struct load *l, uint64_t window_us);

/* Rates are per second. */
struct load_sum {
    uint64_t cpu_us, reads, writes, bytes; /* recent */
    uint64_t samples;                      /* recent; not a rate */
    uint64_t lasting_cpu_us;
    uint64_t young_samples; /* of clients, in the last quarter of the window */
    /* Apart from bulk reads: the node that caused most of the recent work, or else of the lasting
     * work; 0: there is little such work. Then its percentage of both, the age of its oldest
     * sample, and a lower bound of its recent transactions, up to 64. */
    uint64_t client;
    unsigned client_percent, lasting_percent, client_txns;
    uint64_t client_us;
    /* The node that made nearly all requests between the last two calls of load_advance(), or 0.
     * Then the least that so many requests cost. */
    uint64_t latest_client, latest_requests_us;
};
void load_sum(const struct load *l, const struct range_desc *d, struct load_sum *out);

/* The links that the sampled transactions have shown (load_links.h). Borrowed. */
struct load_links *load_links_of(struct load *l);

/* The first key at or after `from` that has a recent sample; NULL: none. Borrowed until the samples
 * change. */
const struct load_key *load_next_key(const struct load *l, slice from);
/* Pick up to `max` of the recent samples, or of the older ones, in key order. Their weights add up
 * to the total weight. Returns their number. */
size_t                 load_pick(const struct load *l, const struct range_desc *d, bool recent,
                                 struct load_sample *out, size_t max);
/* Replace the samples of the range by those that another store has picked. `d` is NULL if the
 * range has no replica here. */
void load_replace(struct load *l, const struct range_desc *d, const struct load_sample *samples,
                  size_t count);

#endif
