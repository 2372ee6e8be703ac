/* lib/sql/extension/vector/vector_internal.h: the checks and constructors that the three types
 * share. `type` is the OID of one of them. Errors have pgvector's SQLSTATE and text. */
#ifndef LINERA_SQL_EXTENSION_VECTOR_VECTOR_INTERNAL_H
#define LINERA_SQL_EXTENSION_VECTOR_VECTOR_INTERNAL_H

#include <math.h>

#include "sql/extension/vector/vector.h"

/* ---- checks.c ---- */

/* Fail unless the type allows this number of dimensions. */
status vector_check_dimensions(uint32_t type, int64_t dimensions) MUST_CHECK;
/* Fail unless `typmod` is -1 or the number of dimensions. */
status vector_check_typmod(int64_t typmod, size_t dimensions) MUST_CHECK;
/* Fail for NaN and infinities. */
status vector_check_element(uint32_t type, float element) MUST_CHECK;
/* Fail unless the reserved field of a binary value is 0. */
status vector_check_reserved(int32_t field) MUST_CHECK;
/* Fail unless a sparsevec may have this number of nonzero elements. */
status sparse_check_count(int64_t count) MUST_CHECK;

/* The operands of a function have `a` and `b` dimensions, which differ. */
status vector_mismatch_error(uint32_t type, size_t a, size_t b) MUST_CHECK;
/* The number `text` does not fit into an element. */
status vector_range_error(uint32_t type, slice text) MUST_CHECK;
/* A computed element is too large. */
status vector_overflow_error(void) MUST_CHECK;

static inline size_t vector_dimensions(uint32_t type, slice v)
{
    return type == OID_SPARSEVEC ? sparse_dimensions(v) : dense_dimensions(type, v);
}

/* ---- element_text.c ---- */

/* Consume white space and a number in the syntax of strtof(), which must be a valid element of `t`.
 * `whole` is the text that a syntax error shows. */
status vector_read_element(struct arena *a, const struct type *t, slice whole, slice *text,
                           float *out) MUST_CHECK;
/* The shortest text that reads back as the same float, whatever extra_float_digits is. */
void   vector_format_element(float element, struct buf *out);

/* ---- dense.c ---- */

/* Check the number of dimensions, then allocate a value in `a`. The caller fills in *bytes. */
status dense_new(struct arena *a, uint32_t type, int64_t dimensions, int32_t typmod, char **bytes,
                 datum *out) MUST_CHECK;
/* dense_put() for a number that comes from another type. Fails unless it is a valid element. */
status dense_put_checked(uint32_t type, char *bytes, size_t position, float element) MUST_CHECK;

/* Map the bits of an IEEE number to an unsigned integer with the same order, and back. `sign` is
 * the sign bit. Both zeros have the same image. Bits above the sign are undefined. */
static inline uint32_t element_to_order(uint32_t bits, uint32_t sign)
{
    return bits > sign ? ~bits : bits | sign;
}

static inline uint32_t element_from_order(uint32_t order, uint32_t sign)
{
    return (order & sign) != 0 ? order & ~sign : ~order;
}

/* ---- sparse.c ---- */

struct sparse_element {
    uint32_t index;
    float    value;
};

/* Allocate space for `count` elements in `a`. */
status sparse_elements_new(struct arena *a, size_t count, struct sparse_element **out) MUST_CHECK;
/* Build a sparsevec in `a`. The elements must be sorted and nonzero. */
status sparse_pack(struct arena *a, size_t dimensions, const struct sparse_element *elements,
                   size_t count, datum *out) MUST_CHECK;

#endif
