/* lib/sql/extension/hstore.h: a set of keys, each with a text or a null.
 *
 * The packed value is the pairs in PostgreSQL's order: shorter keys first, then by bytes.
 *
 *     size of the key varint | key | 0 for a null, else 1 + size of the value, varint | value
 *
 * Reading never trusts the bytes: a damaged value ends early. */
#ifndef LINERA_SQL_EXTENSION_HSTORE_H
#define LINERA_SQL_EXTENSION_HSTORE_H

#include "sql/context.h"

struct hstore_pair {
    slice key, value;
    bool  is_null;
};

/* Take the first pair off a packed value, into which it points. False behind the last. */
bool hstore_next(slice *packed, struct hstore_pair *out);
bool hstore_find(slice packed, slice key, struct hstore_pair *out);

/* Collects pairs in any order, and borrows their texts. Of two with one key the first counts. */
struct hstore_builder {
    struct arena       *arena;
    struct hstore_pair *pairs;
    size_t              count, capacity;
};

void   hstore_add(struct hstore_builder *b, struct hstore_pair pair);
status hstore_finish(struct hstore_builder *b, slice *out) MUST_CHECK;
/* Among pairs that were added in the order of a packed value. */
bool   hstore_search(const struct hstore_builder *b, slice key, struct hstore_pair *out);

#endif
