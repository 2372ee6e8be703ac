/* lib/sql/table/entry_batch.h: key-values of one index, gathered in memory and sorted by key. */
#ifndef LINERA_SQL_TABLE_ENTRY_BATCH_H
#define LINERA_SQL_TABLE_ENTRY_BATCH_H

#include "base/arena.h"
#include "env/env.h"

/* Zero it, then set the first two fields. */
struct entry_batch {
    struct arena      *arena;
    size_t             prefix_size; /* so many bytes are the same in all keys */
    struct batch_item *items;
    size_t             count, capacity;
};

/* The slices are copied. Returns about how much memory the entry takes. */
size_t         entry_batch_add(struct entry_batch *b, slice key, slice value, bool is_unique);
/* Equal keys keep their order. A large batch is sorted on another thread. */
void MAY_YIELD entry_batch_sort(struct entry_batch *b, struct env *env);
/* The slices live in the arena. Returns what `is_unique` was. */
bool entry_batch_get(const struct entry_batch *b, size_t position, slice *key, slice *value);

#endif
