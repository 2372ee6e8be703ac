/* lib/range/division.h: the label in the keys of a divided table (docs/design/22-placement.md).
 *
 *     05 <storage id> <index id> | 7d | name | 00 | shard, if any | columns
 *
 * No value of base/keyenc.h and no other entry begins with 7d, so a key shows its division without a
 * schema. Labels sort as their names do. key_print() writes /table/52/1/@name/<hex>. */
#ifndef LINERA_RANGE_DIVISION_H
#define LINERA_RANGE_DIVISION_H

#include "base/buf.h"
#include "base/slice.h"

/* Append the label. The name has no zero byte. */
void  division_append(struct buf *key, slice name);
/* Take the label off the front of what follows an index prefix. Empty: there is none. */
slice division_take(slice *rest);

/* The label at the front of what follows an index prefix, such as the key of a row. */
static inline slice division_of(slice rest)
{
    return division_take(&rest);
}

/* Points into the label, which is not empty. */
static inline slice division_name(slice label)
{
    return slice_make(label.data + 1, label.size - 2);
}

/* The first key of the division that a whole key lies in: a prefix of `key`. Empty if it has none. */
slice division_start(slice key);

#endif
