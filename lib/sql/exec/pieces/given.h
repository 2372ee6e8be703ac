/* lib/sql/exec/pieces/given.h: operators whose rows are handed in, and rows as they travel.
 *
 *     rows  = row row ...          their number and types are known from elsewhere
 *     row   = value value ...
 *     value = 0 | 1, type_value_encode() */
#ifndef LINERA_SQL_EXEC_PIECES_GIVEN_H
#define LINERA_SQL_EXEC_PIECES_GIVEN_H

#include "sql/exec/op.h"

/* The source of a PLAN_GIVEN. It is read once: a rewind does not begin it again. */
struct row_giver {
    /* Fill the columns of `b`, which have room for a batch, and set its `rows`. Values may lie in
     * op->rows. NO_DATA: there are no more. */
    status (*MAY_YIELD next)(struct row_giver *g, struct op *op, const struct row_shape *shape,
                             struct batch *b);
    /* `next` may set it, and then gives these rows in place of `b`. */
    const struct vector_batch *vectors;
};

extern const struct op_class op_given;

/* A node that hands the giver's rows on as they are. The giver and the types are borrowed. */
struct plan_node *given_node(struct arena *a, struct row_giver *g, uint32_t *types, size_t count);
/* A reference to a raw column. */
struct expr      *slot_of_type(struct arena *a, uint32_t type, size_t position);

struct packed_rows {
    slice    bytes;
    uint64_t count;
};

static inline void value_pack(const struct type *t, datum v, bool null, struct buf *out)
{
    buf_put_u8(out, !null);
    if (!null)
        type_value_encode(t, v, out);
}

void   row_pack(const struct row_shape *shape, const struct column *columns, size_t row,
                struct buf *out);
/* Take one row off the front. Errors as rows_unpack(). */
status row_unpack(slice *in, const struct row_shape *shape, struct column *columns, size_t row)
    MUST_CHECK;

/* Append the live rows of the batch. */
void   rows_pack(const struct row_shape *shape, const struct batch *b, struct buf *out);
/* Take up to `rows_max` rows off the front, into `b`; values point into the bytes. NO_DATA: none are
 * left. PROTOCOL_VIOLATION, CORRUPT: the bytes are malformed. */
status rows_unpack(struct packed_rows *rows, const struct row_shape *shape, size_t rows_max,
                   struct batch *b) MUST_CHECK;

/* A giver of these rows, in `a`. Their bytes are borrowed. */
struct row_giver *packed_giver(struct arena *a, struct packed_rows rows);

#endif
