/* The kernels of one instruction set. kernels.c includes this file once per variant, after it has
 * defined:
 *
 *     V(name)      the name with the variant's prefix
 *     V_NAME       the variant's name, as a string
 *     V_TARGET     the attribute that enables its instructions
 *     V_WIDE       the type of its widest register, which has 4, 8 or 16 floats
 *     V(load)      load such a register from floats or halves
 *     V(abs)       the absolute values of such a register
 *     V(narrow)    halve such a register until it is a `quad`, as step 2 of kernels.h says
 *
 * The type `quad` and its functions are the same for all variants of an architecture. */

#define V_WIDTH (sizeof(V_WIDE) / sizeof(float))
#define V_COUNT (LANES / V_WIDTH)

/* Steps 1 and 2, over a multiple of LANES elements. */
V_TARGET static ALWAYS_INLINE void V(sum_blocks)(enum term term, bool is_half, const char *a,
                                                 const char *b, size_t n, quad out[SUMS_MAX])
{
    V_WIDE sums[SUMS_MAX][V_COUNT];

    UNROLLED
    for (size_t k = 0; k < V_COUNT; k++)
        sums[0][k] = sums[1][k] = sums[2][k] = (V_WIDE){0};
    for (size_t i = 0; i < n; i += LANES) {
        UNROLLED
        for (size_t k = 0; k < V_COUNT; k++) {
            V_WIDE x = V(load)(is_half, a, i + k * V_WIDTH);
            V_WIDE y = V(load)(is_half, b, i + k * V_WIDTH);

            ADD_TERMS(term, V(abs), x, y, sums[0][k], sums[1][k], sums[2][k]);
        }
    }
    UNROLLED
    for (size_t s = 0; s < SUMS_MAX; s++) {
        UNROLLED
        for (size_t k = V_COUNT - 1; k > 0; k--)
            sums[s][k - highest_bit(k)] += sums[s][k];
        out[s] = V(narrow)(sums[s][0]);
    }
}

V_TARGET static ALWAYS_INLINE struct cosine_sums V(sum)(enum term term, bool is_half, const char *a,
                                                        const char *b, size_t n)
{
    quad   sums[SUMS_MAX];
    size_t i = n - n % LANES;

    V(sum_blocks)(term, is_half, a, b, i, sums);
    for (; i + 4 <= n; i += 4) {
        quad x = quad_load(is_half, a, i), y = quad_load(is_half, b, i);

        ADD_TERMS(term, quad_abs, x, y, sums[0], sums[1], sums[2]);
    }
    struct cosine_sums totals = {quad_total(sums[0]), quad_total(sums[1]), quad_total(sums[2])};

    return add_last_terms(term, is_half, a, b, i, n, totals);
}

DEFINE_KERNELS(V_TARGET, V, V_NAME);

#undef V
#undef V_NAME
#undef V_TARGET
#undef V_WIDE
#undef V_WIDTH
#undef V_COUNT
