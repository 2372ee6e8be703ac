/* lib/range/keys.h: the layout of the key space, and the encoding of the ids in it.
 *
 *     01 28 <key> ...                        meta keys replicated with the range that has <key>
 *     01 ...                                 meta keys of the store itself, not replicated
 *     02 ..., 03 ...                         reserved and unused
 *     04 ...                                 /system: settings, descriptors, users, jobs
 *     05 <storage id> <index id> <columns>   /table
 *
 * Meta keys have no versions. Unlike in CockroachDB, no ranges store a range directory: each range
 * keeps its own descriptor in a meta key (descriptor.h), and an in-memory index finds leaseholders
 * (meta_index.h). KEY_SPACE_META1 and KEY_SPACE_META2 only give the reserved prefixes a name in
 * key_print() and key_parse().
 *
 * Ids are ordered numbers: a length byte, followed by the number in big-endian order without
 * leading zero bytes. So they sort numerically, and small ones take two bytes. */
#ifndef LINERA_RANGE_KEYS_H
#define LINERA_RANGE_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"
#include "base/status.h"

enum key_space {
    KEY_SPACE_LOCAL = 0x01,
    KEY_SPACE_META1 = 0x02,
    KEY_SPACE_META2 = 0x03,
    KEY_SPACE_SYSTEM = 0x04,
    KEY_SPACE_TABLE = 0x05,
    KEY_SPACE_END = 0x06, /* every key is below this byte */
};

enum { KEY_ORDERED_U64_SIZE_MAX = 9 };

/* In place of an index id: the values that a table stores apart from its rows. */
enum { KEY_ID_LARGE_VALUES = INT32_MAX };

/* Write `v` as an ordered number at `p`, which has KEY_ORDERED_U64_SIZE_MAX bytes. Returns the size
 * written. */
size_t key_put_ordered_u64(void *p, uint64_t v);
/* Decode an ordered number from the front of *s. False, with *s unchanged, if there is none. */
bool   key_take_ordered_u64(slice *s, uint64_t *out);
void   buf_put_ordered_u64(struct buf *b, uint64_t v);

/* Append the prefix of /system keys, of a table's storage, or of one of its indexes. */
void key_append_system(struct buf *b);
bool key_is_system(slice key);
void key_append_table(struct buf *b, uint64_t storage_id);
void key_append_index(struct buf *b, uint64_t storage_id, uint64_t index_id);

/* Append the prefix of the meta keys that belong to `key`. They are part of the replicated state of
 * the range that contains `key`, across splits, and sort by `key`. CockroachDB calls these
 * range-local keys. */
void key_append_local(struct buf *b, slice key);
/* Append the end of the meta keys that belong to keys below `end`; for an empty `end`, to all
 * keys. */
void key_append_local_end(struct buf *b, slice end);
/* Strip that prefix from *key; false if it is not such a key. */
bool key_take_local(slice *key);

/* Strip the index prefix from *key, leaving the columns; false if it is not a table key. */
bool  key_take_index(slice *key, uint64_t *storage_id, uint64_t *index_id);
/* The prefix of the key's group: the index prefix of a table key, otherwise the key-space byte. */
slice key_group(slice key);

/* What a key belongs to, in 48 bits and without any value of a user. */
struct key_summary {
    uint64_t storage_id;     /* of a table key; else 0 */
    uint8_t  subspace, kind; /* of a system key: its second and third byte, ... */
    uint32_t number;         /* ... and the ordered number that ends it. Without one, both are 0 */
};

uint64_t           key_summary(slice key);
struct key_summary key_summary_unpack(uint64_t summary);

/* Append the first key after all keys that begin with `prefix`. If the prefix is empty or consists
 * of 0xff bytes, there is no such key, and nothing is appended (unbounded). */
void  key_append_prefix_end(struct buf *b, slice prefix);
slice key_prefix_end(struct arena *a, slice prefix);
/* The immediate successor of `key`: `key` followed by a zero byte. */
slice key_next(struct arena *a, slice key);

/* Format a key, in `a`: /table/52/1/<hex>, /table/52 for the first key of a table, or
 * /system/<hex>. With a shard (shard.h): /table/52/1/shard3/<hex>. */
const char *key_print(struct arena *a, slice key);
/* Parse the output of key_print(), or a prefix of it: /table/52/1, /table/52, /table, /system. The
 * result is in `a`. The INVALID_PARAMETER_VALUE error lists the valid forms. */
status      key_parse(struct arena *a, const char *text, slice *out) MUST_CHECK;

#endif
