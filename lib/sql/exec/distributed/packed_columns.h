/* lib/sql/exec/distributed/packed_columns.h: the columnar wire format of a task's rows. Numbers
 * stay in typed vectors from the leaseholder's scan to the gateway's operators, which costs a
 * fraction of the row format (row_source.h).
 *
 *     batches = batch batch ...          the types are known from elsewhere
 *     batch   = rows varint | column ...
 *     column  = 0 | nulls | type_value_encode() of each row that is not null
 *               1 | nulls | scale u8 | lowest value, zigzag varint | width u8 | planes
 *     nulls   = 0 | 1, a byte for each row
 *
 * Plane i has byte i of each row's distance from the lowest value. There are `width` planes. */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_PACKED_COLUMNS_H
#define LINERA_SQL_EXEC_DISTRIBUTED_PACKED_COLUMNS_H

#include "sql/eval/vector/vector.h"
#include "sql/exec/distributed/row_source.h"

/* Append the live rows, of which there must be some. It loads the columns, and may change their
 * forms. `scratch` is for one batch. */
status columns_pack(const struct row_shape *shape, struct vector_batch *b, struct arena *scratch,
                    struct buf *out) MUST_CHECK;
/* Decode the next batch into `a`. Its values may point into the bytes. PROTOCOL_VIOLATION, CORRUPT:
 * the bytes are malformed, or the batch has more than `rows_max` rows. */
status columns_unpack(struct packed_rows *rows, const struct row_shape *shape, size_t rows_max,
                      struct arena *a, const struct vector_batch **out) MUST_CHECK;

#endif
