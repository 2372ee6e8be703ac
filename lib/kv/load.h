/* lib/kv/load.h: where in the key space a store's work goes (docs/design/08-cluster.md).
 *
 * Each request has an estimated cost, in microseconds of CPU. One request in so many microseconds
 * becomes a sample. Samples are kept by key and not by range, so a split or a merge has nothing to
 * divide or to add up. They are "recent" for one window, and "lasting" for LOAD_WINDOWS of them.
 *
 * Nothing here yields. */
#ifndef LINERA_KV_LOAD_H
#define LINERA_KV_LOAD_H

#include "env/env.h"

struct kv;
struct kv_scan;
struct latch;
struct load;

enum { LOAD_WINDOWS = 18, LOAD_KEY_SIZE_MAX = 95 };

/* The first bytes of a key. */
struct load_key {
    uint8_t size;
    char    data[LOAD_KEY_SIZE_MAX];
};

static inline slice load_key_slice(const struct load_key *k)
{
    return slice_make(k->data, k->size);
}

void load_key_set(struct load_key *k, slice key);

/* The value of the first column in the key of a row or an index entry: a part of `key`. Empty: it
 * has none, or a shard stands before it. */
slice load_tenant_of(slice key);

/* What a sample's transaction was seen to use afterwards. */
enum load_company {
    LOAD_OTHER_TABLE = BIT(0),
    LOAD_SAME_TENANT = BIT(1),  /* in another table */
    LOAD_OTHER_TENANT = BIT(2), /* in the sample's index */
    LOAD_WRITES_LOW = BIT(3),   /* it writes to the index of `low`, and does not only read it */
};

struct load_sample {
    struct load_key key;
    struct load_key low, high; /* of the rows that its transaction was seen to use */
    struct load_key next;      /* the next row of another table that it used here; empty: none */
    uint64_t        age_us;
    uint64_t        client;    /* the node that the client is connected to */
    uint64_t        weight_us; /* the work that the sample stands for */
    uint64_t        cost_us;   /* of the request itself; not 0 */
    uint64_t        bytes;     /* that the request wrote; 0: it is a read */
    unsigned        company;   /* enum load_company */
};

/* Takes no samples before load_advance(). Never NULL. */
struct load *load_new(struct env *env, uint64_t node_id);
/* Accepts NULL. */
void         load_free(struct load *l);
/* Count what this store serves in `l`, which is borrowed; NULL ends that. */
void         kv_set_load(struct kv *kv, struct load *l);

/* ---- requests, for the client of env_request(); these accept NULL ---- */

void load_note_read(struct load *l, uint64_t txn_id, slice key);
void load_note_scan(struct load *l, uint64_t txn_id, const struct kv_scan *scan);
void load_note_write(struct load *l, uint64_t txn_id, const struct latch *keys, size_t bytes);
/* The transaction also writes `key`, whichever store has it. Follows load_note_write(). */
void load_note_partner(struct load *l, uint64_t txn_id, slice key);

/* A read or a lock that a worker has served, and tells of later. */
struct load_request {
    uint64_t txn_id, client;
    bool     is_upkeep; /* no client waits for it */
    slice    key;       /* of a scan with rows: one of them */
    size_t   rows;
};
void load_note_served(struct load *l, const struct load_request *r);

/* ---- what they add up to; an empty `end` is no upper end ---- */

/* Take in the samples since the last call, and let the others age. To be called about ten times a
 * window. Returns the cost of all requests since the last call. */
uint64_t load_advance(struct load *l, uint64_t window_us);

/* Rates are by the second. */
struct load_sum {
    uint64_t cpu_us, reads, writes, bytes; /* recent */
    uint64_t lasting_cpu_us;
    uint64_t idle_us; /* the age of the newest sample */
    /* The node that has asked for most of the recent work, or else of the lasting work; 0: there is
     * no work. Its shares of both, and since when it has asked. */
    uint64_t client;
    unsigned client_percent, lasting_percent;
    uint64_t client_us;
};
void load_sum(const struct load *l, slice start, slice end, struct load_sum *out);

/* Up to `max` of the recent samples, or of the older ones, in order of key. Their weights add up to
 * those of all. Returns their number. */
size_t load_pick(const struct load *l, slice start, slice end, bool recent, struct load_sample *out,
                 size_t max);
/* Replace the samples of the span by those that another store has picked. */
void   load_replace(struct load *l, slice start, slice end, const struct load_sample *samples,
                    size_t count);

#endif
