/* The distance functions. The three types share them, and differ in how the sums are computed. */
#include "sql/extension/vector/kernels.h"
#include "sql/extension/vector/vector_internal.h"
#include "sql/func/implement.h"
#include "sql/types/text/bits.h"

/* A kernel needs about as long for this many bytes as other functions need for one unit of work. */
enum { BYTES_PER_UNIT = 32 };

enum sum { SUM_DOT, SUM_L2_SQUARED, SUM_L1, SUM_COSINE };

static float add_sparse_term(enum sum sum, float total, float x, float y)
{
    if (sum == SUM_L2_SQUARED)
        return total + (x - y) * (x - y);
    return total + (sum == SUM_L1 ? fabsf(x - y) : x * y);
}

/* Add the terms in the order of the indexes. */
static float merge_sparse(enum sum sum, slice a, slice b)
{
    size_t a_count = sparse_count(a), b_count = sparse_count(b);
    float  total = 0;

    for (size_t i = 0, k = 0; i < a_count || k < b_count;) {
        uint64_t in_a = i < a_count ? sparse_index(a, i) : UINT64_MAX;
        uint64_t in_b = k < b_count ? sparse_index(b, k) : UINT64_MAX;
        float    x = in_a <= in_b ? sparse_value(a, i++) : 0;
        float    y = in_b <= in_a ? sparse_value(b, k++) : 0;

        total = add_sparse_term(sum, total, x, y);
    }
    return total;
}

/* The same order as in merge_sparse(), so that a vector has the cosine 1 with itself. */
static float sparse_square(slice v)
{
    float total = 0;

    for (size_t i = 0; i < sparse_count(v); i++)
        total += sparse_value(v, i) * sparse_value(v, i);
    return total;
}

static double cosine_of(struct cosine_sums sums)
{
    return (double)sums.ab / sqrt((double)sums.aa * (double)sums.bb);
}

static double sparse_sum(enum sum sum, slice a, slice b)
{
    float total = merge_sparse(sum, a, b);

    return sum == SUM_COSINE
               ? cosine_of((struct cosine_sums){total, sparse_square(a), sparse_square(b)})
               : (double)total;
}

static ALWAYS_INLINE double dense_sum(enum sum sum, uint32_t type, slice a, slice b)
{
    const struct vector_kernels *all = vector_kernels_best();
    const struct dense_kernels  *k = type == OID_HALFVEC ? &all->halves : &all->floats;
    size_t                       n = dense_dimensions(type, a);

    if (sum == SUM_COSINE)
        return cosine_of(k->cosine(a.data, b.data, n));
    return (double)(sum == SUM_DOT  ? k->dot
                    : sum == SUM_L1 ? k->l1
                                    : k->l2_squared)(a.data, b.data, n);
}

static ALWAYS_INLINE status sum_of(struct fn_call *call, enum sum sum, const datum *args,
                                   double *out)
{
    uint32_t type = call->fn->arg_types[0];
    slice    a = args[0].s, b = args[1].s;

    if (UNLIKELY(vector_dimensions(type, a) != vector_dimensions(type, b)))
        return vector_mismatch_error(type, vector_dimensions(type, a), vector_dimensions(type, b));
    *out = type == OID_SPARSEVEC ? sparse_sum(sum, a, b) : dense_sum(sum, type, a, b);
    return fn_work(call, type == OID_SPARSEVEC ? (a.size + b.size) / 8 : a.size / BYTES_PER_UNIT);
}

/* Rounding can move a cosine out of its range. A NaN stays. */
static double clamp_cosine(double cosine)
{
    return cosine > 1 ? 1 : cosine < -1 ? -1 : cosine;
}

/* `result` is an expression of the sum `s`. The sign of a computed NaN depends on the CPU, and
 * would be visible in the binary form. */
#define FN_DISTANCE(name, sum, result)                                                             \
    FN(name)                                                                                       \
    {                                                                                              \
        double s = 0;                                                                              \
                                                                                                   \
        TRY_RETURN(sum_of(call, sum, args, &s));                                                   \
        out->f = isnan(s) ? (double)NAN : (result);                                                \
        return STATUS_OK;                                                                          \
    }

FN_DISTANCE(l2_distance, SUM_L2_SQUARED, sqrt(s))
FN_DISTANCE(vector_l2_squared_distance, SUM_L2_SQUARED, s)
FN_DISTANCE(inner_product, SUM_DOT, s)
FN_DISTANCE(vector_negative_inner_product, SUM_DOT, -s)
FN_DISTANCE(cosine_distance, SUM_COSINE, 1 - clamp_cosine(s))
FN_DISTANCE(vector_spherical_distance, SUM_DOT, acos(clamp_cosine(s)) / M_PI)
FN_DISTANCE(l1_distance, SUM_L1, s)

/* ---- bit strings ---- */

static status compare_bits(struct fn_call *call, const datum *args, struct bit_counts *out)
{
    enum { CHUNK_SIZE = 65536 };
    slice a = bits_bytes(args[0]), b = bits_bytes(args[1]);

    if (bits_count(args[0]) != bits_count(args[1]))
        return status_new(ST_DATA_EXCEPTION, "different bit lengths %zu and %zu",
                          bits_count(args[0]), bits_count(args[1]));
    for (size_t at = 0; at < a.size; at += CHUNK_SIZE) {
        size_t            size = MIN(a.size - at, CHUNK_SIZE);
        struct bit_counts chunk = vector_kernels_best()->bits(a.data + at, b.data + at, size);

        out->common += chunk.common;
        out->different += chunk.different;
        TRY_RETURN(fn_work(call, size / 8));
    }
    return STATUS_OK;
}

FN(hamming_distance)
{
    struct bit_counts counts = {0};

    TRY_RETURN(compare_bits(call, args, &counts));
    out->f = (double)counts.different;
    return STATUS_OK;
}

FN(jaccard_distance)
{
    struct bit_counts counts = {0};

    TRY_RETURN(compare_bits(call, args, &counts));
    out->f = 1 - (double)counts.common / (double)MAX(counts.common + counts.different, 1);
    return STATUS_OK;
}
