/* lib/sql/types/tid.h: the type tid. A value is the address of a row, as the column ctid gives it, or
 * one of PostgreSQL's addresses in a page, which names no row here. Its bytes are also its stored form:
 *
 *     in a page:  block << 16 | offset, as a zigzag varint
 *     of a row:   minus the size of the rest, as a zigzag varint | the table's OID u32be | the row's key
 *
 * Addresses in pages sort first. No call yields. */
#ifndef LINERA_SQL_TYPES_TID_H
#define LINERA_SQL_TYPES_TID_H

#include "sql/types/ops.h"

TYPE_ORDER_DECLARE(tid);
bool tid_is_sound(slice v);

#define OPS_tid TYPE_IO(tid), TYPE_ORDER(tid), .is_sound = tid_is_sound

slice   tid_of_row(struct arena *a, uint32_t table, slice key);
/* Whether it is the address of a row of that table. *key points into `v`. */
bool    tid_row_key(slice v, uint32_t table, slice *key);
/* block << 16 | offset; -1 for the address of a row. */
int64_t tid_in_page(slice v);

/* Take a stored value off `in`. False: it is damaged. */
bool tid_take(slice *in, slice *out);

static inline bool type_is_tid(const struct type *t)
{
    return t->compare == tid_compare;
}

#endif
