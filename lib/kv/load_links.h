/* lib/kv/load_links.h: finds pairs of indexes whose first key column has the same meaning: the
 * sampled transactions that use both nearly always use one value in both, and that value varies.
 * These *links* are the evidence for families (docs/design/08-cluster.md).
 *
 * The memory is fixed, and frequent pairs displace rare ones. Nothing here yields. */
#ifndef LINERA_KV_LOAD_LINKS_H
#define LINERA_KV_LOAD_LINKS_H

#include "range/keys.h"

enum {
    INDEX_HEAD_SIZE_MAX = 2 + 2 * KEY_ORDERED_U64_SIZE_MAX,
    LINK_INDEXES_MAX = 24, /* of one transaction */
    LINK_PAIRS = 1024,
    LINKS_MAX = 128,
};

/* The bytes of an index's keys before the value of their first column. */
struct index_head {
    uint8_t size;
    char    data[INDEX_HEAD_SIZE_MAX];
};

static inline slice index_head_slice(const struct index_head *h)
{
    return slice_make(h->data, h->size);
}

/* The value of the first column in the key of a row or an index entry, as a part of `key`. Empty if
 * there is none, or if a shard number or a region precedes it. */
slice key_first_value(slice key);

/* The indexes that one transaction has used. Initialise with zeroes. */
struct index_uses {
    size_t count;
    struct index_use {
        struct index_head head;
        bool              is_mixed; /* it has used several values */
        uint64_t          value;    /* a hash of the first one */
    } at[LINK_INDEXES_MAX];
};

void index_uses_add(struct index_uses *u, slice key);

struct load_link {
    struct index_head x, y;
};

/* Initialise with zeroes. The reader of `found` resets `count`. */
struct load_links {
    struct link_pair {
        uint64_t id;
        uint64_t values; /* a bit for each hash of a value that both indexes had */
        uint8_t  together, same, collisions;
    } pairs[LINK_PAIRS];
    struct load_link found[LINKS_MAX];
    size_t           count;
};

/* Count a transaction, and empty `u`. */
void load_links_add(struct load_links *l, struct index_uses *u);

#endif
