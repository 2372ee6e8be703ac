/* lib/sql/extension/vector/kernels.h: the inner loops of the distance functions.
 *
 * Every variant returns the same bits for the same arguments, because all round each product, and
 * add the terms in float32 in this order:
 *
 *   1. Whole blocks of 32 terms are added to 32 sums: term i to sum i % 32.
 *   2. The upper half of the sums is added to the lower half, until 4 sums remain.
 *   3. The remaining whole groups of 4 terms are added to those.
 *   4. The sums are halved in the same way until one remains. The last terms are added in turn.
 *
 * Only the sign and payload of a NaN depend on the CPU. A sum that overflows is infinite or NaN.
 * Arguments need no alignment, and `n` may be 0. */
#ifndef LINERA_SQL_EXTENSION_VECTOR_KERNELS_H
#define LINERA_SQL_EXTENSION_VECTOR_KERNELS_H

#include <stddef.h>
#include <stdint.h>

/* The three dot products that a cosine needs. */
struct cosine_sums {
    float ab, aa, bb;
};

/* Over `n` little-endian elements at `a` and at `b`. */
struct dense_kernels {
    float (*dot)(const void *a, const void *b, size_t n);
    float (*l2_squared)(const void *a, const void *b, size_t n);
    float (*l1)(const void *a, const void *b, size_t n);
    struct cosine_sums (*cosine)(const void *a, const void *b, size_t n);
};

/* How many bits are set in both strings, and in exactly one. */
struct bit_counts {
    uint64_t common, different;
};

/* The kernels for one instruction set. */
struct vector_kernels {
    const char          *name;
    struct dense_kernels floats, halves;
    struct bit_counts (*bits)(const void *a, const void *b, size_t size);
};

/* The fastest variant that this CPU supports. */
const struct vector_kernels *vector_kernels_best(void);
/* All supported variants, for tests. Position 0 is the portable one. Returns NULL past the end. */
const struct vector_kernels *vector_kernels_at(size_t position);

/* Shorthands for the float32 kernels of the fastest variant. */
float vector_kernel_dot(const void *a, const void *b, size_t n);
float vector_kernel_l2_squared(const void *a, const void *b, size_t n);

#endif
