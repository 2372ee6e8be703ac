/* lib/sql/types/tid.h: the type tid. A value is either a row address, as the column ctid returns
 * it, or a PostgreSQL page address (block, offset), which identifies no row in LineraDB. The
 * datum's bytes are also the stored format:
 *
 *     page address:  block << 16 | offset, as a zigzag varint
 *     row address:   negated size of the rest, as a zigzag varint | table OID u32be | row key
 *
 * The ctid of a row also names its version: xmin u32be and a mark of eight bytes follow the key. An
 * address without a version equals every version of its row.
 *
 * Page addresses sort first. No function yields. */
#ifndef LINERA_SQL_TYPES_TID_H
#define LINERA_SQL_TYPES_TID_H

#include "sql/types/ops.h"

TYPE_ORDER_DECLARE(tid);
bool tid_is_sound(slice v);

#define OPS_tid TYPE_IO(tid), TYPE_ORDER(tid), .is_sound = tid_is_sound

struct row_address {
    uint32_t table;
    slice    key;
    uint32_t xmin; /* 0: any version */
};

slice   tid_of_row(struct arena *a, struct row_address row);
/* Whether it is the address of a row. out->key points into `v`. */
bool    tid_open(slice v, struct row_address *out);
/* block << 16 | offset; -1 for the address of a row. */
int64_t tid_in_page(slice v);

/* Consume a stored value from `in`. Returns false if it is corrupt. */
bool tid_take(slice *in, slice *out);

static inline bool type_is_tid(const struct type *t)
{
    return t->compare == tid_compare;
}

#endif
