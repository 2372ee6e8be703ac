/* lib/sql/extension/vector/vector.h: the types of the extension `vector`. Each datum is a slice,
 * which need not be aligned:
 *
 *     vector      per dimension: float32, little-endian
 *     halfvec     per dimension: IEEE half, little-endian
 *     sparsevec   dimensions u32le | per nonzero element: index u32le | per such element: float32
 *
 * vector and halfvec are the *dense* types. The indexes of a sparsevec ascend, and count from 0. A
 * value has at least one dimension, and no element is NaN or infinite. The type modifier is the
 * number of dimensions.
 *
 * The is_sound functions check sizes only. So a corrupt value may have any elements and indexes. */
#ifndef LINERA_SQL_EXTENSION_VECTOR_VECTOR_H
#define LINERA_SQL_EXTENSION_VECTOR_VECTOR_H

#include "sql/extension/vector/half.h"
#include "sql/types/ops.h"

enum {
    OID_VECTOR = OID_FIRST_EXTENSION + 19000,
    OID_HALFVEC = OID_FIRST_EXTENSION + 19002,
    OID_SPARSEVEC = OID_FIRST_EXTENSION + 19004,

    DENSE_DIMENSIONS_MAX = 16000,
    SPARSE_DIMENSIONS_MAX = 1000000000,
    SPARSE_ELEMENTS_MAX = 16000,
};

/* ---- dense values; `type` is OID_VECTOR or OID_HALFVEC ---- */

static inline size_t dense_element_size(uint32_t type)
{
    return type == OID_HALFVEC ? 2 : 4;
}

static inline size_t dense_dimensions(uint32_t type, slice v)
{
    return type == OID_HALFVEC ? v.size / 2 : v.size / 4;
}

static inline float dense_get(uint32_t type, slice v, size_t position)
{
    return type == OID_HALFVEC ? half_to_float(get_u16le(v.data + 2 * position))
                               : float_from_bits(get_u32le(v.data + 4 * position));
}

/* Store an element, and return it as it was stored: a halfvec rounds it, possibly to infinity. */
static inline float dense_put(uint32_t type, char *bytes, size_t position, float element)
{
    if (type != OID_HALFVEC) {
        put_u32le(bytes + 4 * position, float_to_bits(element));
        return element;
    }
    put_u16le(bytes + 2 * position, half_from_float(element));
    return half_to_float(get_u16le(bytes + 2 * position));
}

/* ---- sparse values; `position` counts the nonzero elements ---- */

static inline size_t sparse_dimensions(slice v)
{
    return get_u32le(v.data);
}

static inline size_t sparse_count(slice v)
{
    return (v.size - 4) / 8;
}

static inline uint32_t sparse_index(slice v, size_t position)
{
    return get_u32le(v.data + 4 + 4 * position);
}

/* The nonzero elements, in the format of a `vector`. There may be none. */
static inline slice sparse_values(slice v)
{
    return slice_from(v, 4 + 4 * sparse_count(v));
}

static inline float sparse_value(slice v, size_t position)
{
    return dense_get(OID_VECTOR, sparse_values(v), position);
}

/* ---- the entries of the type table ---- */

TYPE_IO_DECLARE(dense);
TYPE_IO_DECLARE(sparsevec);
TYPE_ORDER_DECLARE(floatvec); /* the type `vector`; int2vector has that prefix */
TYPE_ORDER_DECLARE(halfvec);
TYPE_ORDER_DECLARE(sparsevec);
bool   floatvec_is_sound(slice v);
bool   halfvec_is_sound(slice v);
bool   sparsevec_is_sound(slice v);
status floatvec_typmod_input(const int32_t *args, size_t count, int32_t *out);
status halfvec_typmod_input(const int32_t *args, size_t count, int32_t *out);
status sparsevec_typmod_input(const int32_t *args, size_t count, int32_t *out);
void   dimensions_typmod_output(int32_t typmod, struct buf *out);

#define VECTOR_TYPE_OPS(io, p)                                                                     \
    TYPE_IO(io), TYPE_ORDER(p), .is_sound = p##_is_sound, .typmod_input = p##_typmod_input,        \
                                .typmod_output = dimensions_typmod_output
#define OPS_floatvec  VECTOR_TYPE_OPS(dense, floatvec)
#define OPS_halfvec   VECTOR_TYPE_OPS(dense, halfvec)
#define OPS_sparsevec VECTOR_TYPE_OPS(sparsevec, sparsevec)

#endif
