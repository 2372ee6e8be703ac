/* lib/sql/table/entry_batch.h: an in-memory batch of key-value pairs of one index, which can be
 * sorted by key. */
#ifndef LINERA_SQL_TABLE_ENTRY_BATCH_H
#define LINERA_SQL_TABLE_ENTRY_BATCH_H

#include "base/arena.h"
#include "env/env.h"

/* Zero it, then set the first two fields. */
struct entry_batch {
    struct arena      *arena;
    size_t             prefix_size; /* the length of the common prefix of all keys */
    struct batch_item *items;
    size_t             count, capacity;
};

/* The slices are copied. Returns the approximate memory use of the entry. */
size_t         entry_batch_add(struct entry_batch *b, slice key, slice value, bool is_unique);
/* A stable sort. A large batch is sorted on another thread. */
void MAY_YIELD entry_batch_sort(struct entry_batch *b, struct env *env);
/* The slices point into the arena. Returns the entry's `is_unique`. */
bool     entry_batch_get(const struct entry_batch *b, size_t position, slice *key, slice *value);
/* A number that sorts like the key, but may be equal for different keys (base/tournament.h). */
uint64_t entry_batch_lead(const struct entry_batch *b, slice key);

#endif
