#include "sql/table/vector/space.h"

#include <math.h>

#include "sql/catalog/builtin/index_class.h"
#include "sql/extension/vector/kernels.h"
#include "sql/extension/vector/vector.h"
#include "sql/types/text/bits.h"

enum { SPARSE_SEARCHED_MAX = 256 }; /* dimensions; shorter vectors cluster like dense ones */
enum { HASHED_SIZE = 2048, ROTATION_ROUNDS = 3, ROTATION_SEED = 0x4c696e65 };

/* Larger elements are clamped, so that no sum of squares overflows. */
#define ELEMENT_MAX 1e15F

static int32_t declared_dimensions(const struct table_desc *t, const struct layout_part *p)
{
    int32_t typmod = p->column != 0 ? t->columns[p->column - 1].typmod : p->expression->typmod;

    return typmod < 0 && p->type->base_oid != 0 ? p->type->base_typmod : typmod;
}

status vector_space_of(const struct table_desc *t, const struct index_layout *ix,
                       struct vector_space *out)
{
    const struct layout_part *p = ix->parts;
    int32_t                   dimensions = declared_dimensions(t, p);
    uint32_t                  type = type_base(p->type)->oid;
    bool                      is_hashed = dimensions > INDEXED_DIMENSIONS_MAX;
    size_t                    size;

    if (type == OID_VARBIT)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "type not supported for %s index",
                          index_method_def(ix->desc->method)->name);
    if (dimensions <= 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "column does not have dimensions");
    if (is_hashed && (type == OID_VECTOR || type == OID_HALFVEC))
        return status_new(ST_LIMIT_EXCEEDED,
                          "column cannot have more than %d dimensions for %s index",
                          INDEXED_DIMENSIONS_MAX, index_method_def(ix->desc->method)->name);
    size = is_hashed ? HASHED_SIZE
                     : (size_t)(dimensions + POINT_BLOCK - 1) / POINT_BLOCK * POINT_BLOCK;
    *out = (struct vector_space){.type = type,
                                 .dimensions = (size_t)dimensions,
                                 .size = size,
                                 .bits = size <= 256    ? 4
                                         : size <= 1024 ? 2
                                                        : 1,
                                 .is_product = p->terms == TERMS_VECTOR_PRODUCT,
                                 .is_spherical = p->terms == TERMS_VECTOR_COSINE,
                                 .is_loose = is_hashed || p->terms == TERMS_VECTOR_L1 ||
                                             (type == OID_BIT && p->terms == TERMS_VECTOR_COSINE),
                                 .is_unsearchable =
                                     is_hashed ||
                                     (type == OID_SPARSEVEC && dimensions > SPARSE_SEARCHED_MAX)};
    return STATUS_OK;
}

const char *vector_operator_name(const struct layout_part *p)
{
    bool is_bit = type_base(p->type)->oid == OID_BIT;

    switch (p->terms) {
    case TERMS_VECTOR_L2:
        return is_bit ? "<~>" : "<->";
    case TERMS_VECTOR_COSINE:
        return is_bit ? "<%>" : "<=>";
    case TERMS_VECTOR_PRODUCT:
        return "<#>";
    default:
        ASSERT(p->terms == TERMS_VECTOR_L1);
        return "<+>";
    }
}

/* ---- from values to floats ---- */

/* SplitMix64. */
static uint64_t random_bits(uint64_t counter)
{
    uint64_t z = ROTATION_SEED + counter * UINT64_C(0x9e3779b97f4a7c15);

    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return z ^ z >> 31;
}

static float clamped(float x)
{
    x = x > -ELEMENT_MAX ? x : -ELEMENT_MAX;
    return x < ELEMENT_MAX ? x : ELEMENT_MAX;
}

/* Too many dimensions are reduced by a count sketch, which preserves distances on average. */
static void add_element(const struct vector_space *s, size_t index, float x, float *out)
{
    if (s->dimensions <= s->size) {
        out[index % s->size] = clamped(x);
        return;
    }
    uint64_t hash = random_bits(~(uint64_t)index);
    float   *sum = &out[hash % s->size];

    *sum = clamped(*sum + (hash >> 63 != 0 ? -x : x));
}

static bool to_floats(const struct vector_space *s, datum value, float *out)
{
    slice  v = value.s;
    size_t dimensions = s->type == OID_BIT         ? bits_count(value)
                        : s->type == OID_SPARSEVEC ? sparse_dimensions(v)
                                                   : dense_dimensions(s->type, v);

    if (dimensions != s->dimensions)
        return false;
    memset(out, 0, s->size * sizeof *out);
    if (s->type == OID_SPARSEVEC) {
        for (size_t i = 0; i < sparse_count(v); i++)
            add_element(s, sparse_index(v, i), sparse_value(v, i), out);
    } else if (s->type == OID_BIT) {
        for (size_t i = 0; i < dimensions; i++)
            if (bits_get(value, i))
                add_element(s, i, 1, out);
    } else {
        for (size_t i = 0; i < dimensions; i++)
            out[i] = clamped(dense_get(s->type, v, i));
    }
    return true;
}

/* ---- the rotation ---- */

static ALWAYS_INLINE void add_and_subtract(float *restrict x, float *restrict y, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        float sum = x[i] + y[i];

        y[i] = x[i] - y[i];
        x[i] = sum;
    }
}

/* The constant counts let the compiler vectorize the loops. */
static void butterflies(float *x, size_t size, size_t half)
{
    for (size_t at = 0; at < size; at += 2 * half)
        for (size_t i = at; i < at + half; i += 4)
            add_and_subtract(x + i, x + i + half, 4);
}

static void scale(float *x, size_t size, float factor)
{
    for (size_t at = 0; at < size; at += POINT_BLOCK)
        for (size_t i = 0; i < POINT_BLOCK; i++)
            x[at + i] *= factor;
}

static void hadamard(float *x, size_t size)
{
    for (size_t at = 0; at < size; at += 4) {
        add_and_subtract(x + at, x + at + 1, 1);
        add_and_subtract(x + at + 2, x + at + 3, 1);
        add_and_subtract(x + at, x + at + 2, 2);
    }
    for (size_t half = 4; half < size; half *= 2)
        butterflies(x, size, half);
    scale(x, size, 1 / sqrtf((float)size));
}

static void flip_signs(float *x, size_t size, size_t round)
{
    static const float signs[] = {1, -1};

    for (size_t at = 0; at < size; at += POINT_BLOCK) {
        uint64_t bits = random_bits(round * INDEXED_DIMENSIONS_MAX + at);

        for (size_t i = 0; i < POINT_BLOCK; i++)
            x[at + i] *= signs[bits >> i & 1];
    }
}

/* A randomized Hadamard transform. It needs a power of two, so other sizes transform their first
 * and their last coordinates in turn, and mix the two halves. */
static void rotate(float *x, size_t size)
{
    size_t window = POINT_BLOCK;

    while (2 * window <= size)
        window *= 2;
    for (size_t round = 0; round < ROTATION_ROUNDS; round++) {
        flip_signs(x, size, round);
        hadamard(round % 2 == 0 ? x : x + size - window, window);
        if (window == size)
            continue;
        butterflies(x, size, size / 2);
        scale(x, size, (float)M_SQRT1_2);
    }
}

bool point_normalize(float *point, size_t size)
{
    float squared = vector_kernel_dot(point, point, size);

    if (!(squared > 0))
        return false;
    scale(point, size, 1 / sqrtf(squared));
    return true;
}

bool vector_to_point(const struct vector_space *s, datum value, float *out)
{
    if (!to_floats(s, value, out) || (s->is_spherical && !point_normalize(out, s->size)))
        return false;
    rotate(out, s->size);
    return true;
}
