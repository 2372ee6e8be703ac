/* Sums, averages and statistical aggregates. Integers and NUMERIC are summed exactly. Floats use
 * the Youngs-Cramer algorithm, as in PostgreSQL, which keeps the sum of squared deviations small
 * (Youngs and Cramer, "Some Results Relevant to Choice of Sum and Sum-of-Product Algorithms",
 * Technometrics 13, 1971). */
#include <math.h>

#include "sql/func/aggregate/aggregate_split.h"
#include "sql/func/aggregate/aggregate_states.h"
#include "sql/func/implement.h"
#include "sql/types/number/numeric_small.h"

/* ---- exact totals ---- */

enum { SCALE_GAP_MAX = 24 }; /* a value further from the total's scale would soon overflow it */

static slice big_of(const struct total *t)
{
    return t->big != NULL ? slice_make(t->big, t->big_size) : SLICE_EMPTY;
}

static void set_big(struct total *t, slice v)
{
    t->big = v.size > 0 ? v.data : NULL;
    t->big_size = (uint32_t)v.size;
}

static status add_exactly(struct arena *a, slice x, slice y, slice *out)
{
    static const char one[] = {NUMERIC_POSITIVE, 0, 0, 1};

    return numeric_add_product(a, x, y, slice_make(one, sizeof one), out);
}

static status total_add_big(struct arena *a, struct total *t, slice v)
{
    if (t->big != NULL)
        TRY_RETURN(add_exactly(a, big_of(t), v, &v));
    else
        v = arena_copy(a, v);
    set_big(t, v);
    return STATUS_OK;
}

static status total_spill(struct arena *a, struct total *t)
{
    slice v = numeric_from_scaled(a, t->sum, t->scale);

    t->sum = 0;
    return total_add_big(a, t, v);
}

static status total_add_scaled(struct arena *a, struct total *t, int128_t v, unsigned scale)
{
    int128_t sum = t->sum;

    if (scale > t->scale) {
        if (!numeric_scale_up(&sum, scale - t->scale)) {
            TRY_RETURN(total_spill(a, t));
            sum = 0;
        }
        t->scale = scale;
        t->sum = sum;
    } else if (!numeric_scale_up(&v, t->scale - scale)) {
        return total_add_big(a, t, numeric_from_scaled(a, v, scale));
    }
    if (__builtin_add_overflow(t->sum, v, &sum)) {
        TRY_RETURN(total_spill(a, t));
        sum = v;
    }
    t->sum = sum;
    return STATUS_OK;
}

static status total_add(struct arena *a, struct total *t, slice v)
{
    int128_t coefficient;
    unsigned scale;

    if (numeric_get_wide(v, &coefficient, &scale) && scale <= t->scale + SCALE_GAP_MAX &&
        t->scale <= scale + SCALE_GAP_MAX)
        return total_add_scaled(a, t, coefficient, scale);
    return total_add_big(a, t, v);
}

static status total_add_square(struct arena *a, struct total *t, slice v)
{
    int128_t coefficient, square;
    unsigned scale;

    if (numeric_is_small(v, &coefficient, &scale) && scale <= 18 &&
        !__builtin_mul_overflow(coefficient, coefficient, &square))
        return total_add_scaled(a, t, square, 2 * scale);
    if (t->big == NULL)
        TRY_RETURN(total_spill(a, t));
    TRY_RETURN(numeric_add_product(a, big_of(t), v, v, &v));
    set_big(t, v);
    return STATUS_OK;
}

static status total_merge(struct arena *a, struct total *t, const struct total *other)
{
    if (other->big != NULL)
        TRY_RETURN(total_add_big(a, t, big_of(other)));
    if (t->scale > other->scale + SCALE_GAP_MAX || other->scale > t->scale + SCALE_GAP_MAX)
        return total_add_big(a, t, numeric_from_scaled(a, other->sum, other->scale));
    return total_add_scaled(a, t, other->sum, other->scale);
}

static status total_value(struct arena *a, const struct total *t, slice *out)
{
    *out = numeric_from_scaled(a, t->sum, t->scale);
    return t->big != NULL ? add_exactly(a, big_of(t), *out, out) : STATUS_OK;
}

/* ---- sum, avg, variance of integers and numeric ---- */

static bool has_squares(const struct fn_call *call)
{
    return call->fn->aggregate->state_size == sizeof(struct moments);
}

static status int_moments_update(struct fn_call *call, void *state, const datum *args,
                                 const bool *nulls)
{
    struct exact_sum *m = state;

    (void)nulls;
    m->count++;
    return total_add_scaled(call->arena, &m->x, args[0].i, 0);
}

static status int_square_update(struct fn_call *call, void *state, const datum *args,
                                const bool *nulls)
{
    struct moments *m = state;

    TRY_RETURN(int_moments_update(call, state, args, nulls));
    return total_add_scaled(call->arena, &m->xx, (int128_t)args[0].i * args[0].i, 0);
}

static status numeric_moments_update(struct fn_call *call, void *state, const datum *args,
                                     const bool *nulls)
{
    struct exact_sum *m = state;

    (void)nulls;
    m->count++;
    return total_add(call->arena, &m->x, args[0].s);
}

static status numeric_square_update(struct fn_call *call, void *state, const datum *args,
                                    const bool *nulls)
{
    struct moments *m = state;

    TRY_RETURN(numeric_moments_update(call, state, args, nulls));
    return total_add_square(call->arena, &m->xx, args[0].s);
}

static status moments_combine(struct fn_call *call, void *state, const void *other)
{
    struct exact_sum       *m = state;
    const struct exact_sum *o = other;

    m->count += o->count;
    TRY_RETURN(total_merge(call->arena, &m->x, &o->x));
    if (!has_squares(call))
        return STATUS_OK;
    return total_merge(call->arena, &((struct moments *)state)->xx,
                       &((const struct moments *)other)->xx);
}

static char *total_pack(const struct total *t, char *out)
{
    out += put_varint(out, (uint64_t)t->sum);
    out += put_varint(out, zigzag((int64_t)(t->sum >> 64)));
    out += put_varint(out, t->scale);
    out += put_varint(out, t->big_size);
    if (t->big != NULL)
        memcpy(out, t->big, t->big_size);
    return out + t->big_size;
}

static bool total_take(slice *in, struct total *t)
{
    uint64_t low, high, scale;
    slice    big;

    if (!take_varint(in, &low) || !take_varint(in, &high) || !take_varint(in, &scale) ||
        !take_sized(in, &big) || scale > 2 * NUMERIC_SCALE_MAX)
        return false;
    t->sum = (int128_t)unzigzag(high) * ((int128_t)1 << 64) + low;
    t->scale = (unsigned)scale;
    set_big(t, big);
    return true;
}

static status moments_pack(struct fn_call *call, void *state, datum *out, bool *null)
{
    enum { NUMBERS_SIZE_MAX = 80 }; /* of the varints */
    const struct exact_sum *m = state;
    const struct total     *xx = has_squares(call) ? &((const struct moments *)state)->xx : NULL;
    char                   *start, *end;

    start = arena_alloc(call->arena,
                        NUMBERS_SIZE_MAX + m->x.big_size + (xx != NULL ? xx->big_size : 0));
    end = total_pack(&m->x, start + put_varint(start, (uint64_t)m->count));
    if (xx != NULL)
        end = total_pack(xx, end);
    *null = m->count == 0;
    out->s = slice_make(start, (size_t)(end - start));
    return STATUS_OK;
}

static status moments_merge(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    struct moments other = {0};
    slice          in = args[0].s;
    uint64_t       count;

    (void)nulls;
    if (!take_varint(&in, &count) || !total_take(&in, &other.sum.x) ||
        (has_squares(call) && !total_take(&in, &other.xx)))
        return status_new(ST_PROTOCOL_VIOLATION, "a partial sum is malformed");
    other.sum.count = (int64_t)count;
    return moments_combine(call, state, &other);
}

static status sum_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct exact_sum *m = state;

    *null = m->count == 0;
    if (*null)
        return STATUS_OK;
    out->s = numeric_from_scaled(call->arena, m->x.sum, m->x.scale);
    return m->x.big != NULL ? numeric_add(call->arena, big_of(&m->x), out->s, &out->s) : STATUS_OK;
}

static status avg_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct exact_sum *m = state;

    TRY_RETURN(sum_finish(call, state, out, null));
    if (*null)
        return STATUS_OK;
    return numeric_div(call->arena, out->s, numeric_from_int64(call->arena, m->count), &out->s);
}

/* n * sum(x^2) - sum(x)^2 */
static status spread(struct arena *a, const struct moments *m, slice n, slice *out)
{
    int128_t squares, square;
    slice    x, xx;

    if (m->sum.x.big == NULL && m->xx.big == NULL && m->xx.scale == 2 * m->sum.x.scale &&
        !__builtin_mul_overflow(m->xx.sum, m->sum.count, &squares) &&
        !__builtin_mul_overflow(m->sum.x.sum, m->sum.x.sum, &square) &&
        !__builtin_sub_overflow(squares, square, &squares)) {
        *out = numeric_from_scaled(a, squares, m->xx.scale);
        return STATUS_OK;
    }
    TRY_RETURN(total_value(a, &m->sum.x, &x));
    TRY_RETURN(total_value(a, &m->xx, &xx));
    TRY_RETURN(numeric_add_product(a, numeric_from_int64(a, 0), xx, n, &xx));
    return numeric_add_product(a, xx, numeric_negate(a, x), x, out);
}

/* spread() / (n * (n - 1)), or / n^2 for the whole population. */
static status variance(struct arena *a, const struct moments *m, bool sample, bool root, slice *out)
{
    slice x, n = numeric_from_int64(a, m->sum.count);

    TRY_RETURN(spread(a, m, n, &x));
    if (numeric_class(x) > NUMERIC_NEGATIVE) {
        *out = numeric_special(a, NUMERIC_NAN);
        return STATUS_OK;
    }
    if (numeric_is_zero(x)) {
        *out = numeric_from_int64(a, 0);
        return STATUS_OK;
    }
    TRY_RETURN(numeric_mul(a, n, numeric_from_int64(a, m->sum.count - sample), &n));
    TRY_RETURN(numeric_div(a, x, n, out));
    return root ? numeric_sqrt_to_scale(a, *out, (int)numeric_scale(*out), out) : STATUS_OK;
}

#define VARIANCE(name, sample, root)                                                               \
    static status name##_finish(struct fn_call *call, void *state, datum *out, bool *null)         \
    {                                                                                              \
        struct moments *m = state;                                                                 \
        *null = m->sum.count <= (sample ? 1 : 0);                                                  \
        return *null ? STATUS_OK : variance(call->arena, m, sample, root, &out->s);                \
    }

VARIANCE(var_samp, true, false)
VARIANCE(var_pop, false, false)
VARIANCE(stddev_samp, true, true)
VARIANCE(stddev_pop, false, true)

#define MOMENTS(name, state, update_fn, finish_fn)                                                 \
    AGGREGATE(name) = {                                                                            \
        .state_size = sizeof(struct state),                                                        \
        .update = update_fn,                                                                       \
        .combine = moments_combine,                                                                \
        .pack = moments_pack,                                                                      \
        .merge = moments_merge,                                                                    \
        .is_compact = true,                                                                        \
        .finish = finish_fn,                                                                       \
    };

MOMENTS(sum_int8, exact_sum, int_moments_update, sum_finish)
MOMENTS(avg_int, exact_sum, int_moments_update, avg_finish)
MOMENTS(var_samp_int, moments, int_square_update, var_samp_finish)
MOMENTS(var_pop_int, moments, int_square_update, var_pop_finish)
MOMENTS(stddev_samp_int, moments, int_square_update, stddev_samp_finish)
MOMENTS(stddev_pop_int, moments, int_square_update, stddev_pop_finish)
MOMENTS(sum_numeric, exact_sum, numeric_moments_update, sum_finish)
MOMENTS(avg_numeric, exact_sum, numeric_moments_update, avg_finish)
MOMENTS(var_samp_numeric, moments, numeric_square_update, var_samp_finish)
MOMENTS(var_pop_numeric, moments, numeric_square_update, var_pop_finish)
MOMENTS(stddev_samp_numeric, moments, numeric_square_update, stddev_samp_finish)
MOMENTS(stddev_pop_numeric, moments, numeric_square_update, stddev_pop_finish)

/* ---- floats ---- */

static status float_overflow(void)
{
    return status_new(ST_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
}

static status add_float(struct float_moments *m, double x)
{
    double n = m->n + 1, sum = m->x + x;

    if (m->n > 0) {
        double deviation = x * n - sum;

        m->xx += deviation * deviation / (n * m->n);
        if (isinf(sum) || isinf(m->xx)) {
            if (!isinf(m->x) && !isinf(x))
                return float_overflow();
            m->xx = NAN;
        }
    } else if (isnan(x) || isinf(x)) {
        m->xx = NAN;
    }
    m->n = n;
    m->x = sum;
    return STATUS_OK;
}

static status float_update(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    (void)call, (void)nulls;
    return add_float(state, args[0].f);
}

/* sum() checks only the sum for overflow. The squares are allowed to overflow. */
static status float_sum_update(struct fn_call *call, void *state, const datum *args,
                               const bool *nulls)
{
    struct float_moments *m = state;
    double                sum = m->n > 0 ? m->x + args[0].f : args[0].f;

    (void)call, (void)nulls;
    if (isinf(sum) && !isinf(m->x) && !isinf(args[0].f))
        return float_overflow();
    m->n++;
    m->x = sum;
    return STATUS_OK;
}

static status float4_sum_update(struct fn_call *call, void *state, const datum *args,
                                const bool *nulls)
{
    struct float_moments *m = state;
    double                before = m->x;

    TRY_RETURN(float_sum_update(call, state, args, nulls));
    m->x = (double)(float)m->x;
    return isinf(m->x) && !isinf(before) && !isinf(args[0].f) ? float_overflow() : STATUS_OK;
}

static status float_combine(struct fn_call *call, void *state, const void *other)
{
    struct float_moments       *m = state;
    const struct float_moments *o = other;
    double                      dx, dy, weight;

    (void)call;
    if (o->n == 0)
        return STATUS_OK;
    if (m->n == 0) {
        *m = *o;
        return STATUS_OK;
    }
    dx = m->x / m->n - o->x / o->n;
    dy = m->y / m->n - o->y / o->n;
    weight = m->n * o->n / (m->n + o->n);
    m->xx += o->xx + weight * dx * dx;
    m->yy += o->yy + weight * dy * dy;
    m->xy += o->xy + weight * dx * dy;
    if (isinf(m->x + o->x) && !isinf(m->x) && !isinf(o->x))
        return float_overflow();
    m->n += o->n;
    m->x += o->x;
    m->y += o->y;
    return STATUS_OK;
}

static status float4_sum_combine(struct fn_call *call, void *state, const void *other)
{
    struct float_moments *m = state;
    bool                  was_infinite;

    TRY_RETURN(float_combine(call, state, other));
    was_infinite = isinf(m->x);
    m->x = (double)(float)m->x;
    return isinf(m->x) && !was_infinite ? float_overflow() : STATUS_OK;
}

#define FLOAT_FINISH(name, is_null, expression)                                                    \
    static status name##_finish(struct fn_call *call, void *state, datum *out, bool *null)         \
    {                                                                                              \
        const struct float_moments *m = state;                                                     \
        (void)call;                                                                                \
        *null = (is_null);                                                                         \
        out->f = *null ? 0 : (expression);                                                         \
        return STATUS_OK;                                                                          \
    }

FLOAT_FINISH(float_sum, m->n == 0, m->x)
FLOAT_FINISH(float_avg, m->n == 0, m->x / m->n)
FLOAT_FINISH(float_var_pop, m->n == 0, m->xx / m->n)
FLOAT_FINISH(float_var_samp, m->n <= 1, m->xx / (m->n - 1))
FLOAT_FINISH(float_stddev_pop, m->n == 0, sqrt(m->xx / m->n))
FLOAT_FINISH(float_stddev_samp, m->n <= 1, sqrt(m->xx / (m->n - 1)))

#define FLOAT_AGGREGATE(name, update_fn)                                                           \
    AGGREGATE(name) = {                                                                            \
        .state_size = sizeof(struct float_moments),                                                \
        .update = update_fn,                                                                       \
        .combine = float_combine,                                                                  \
        .is_compact = true,                                                                        \
        .finish = name##_finish,                                                                   \
    };

FLOAT_AGGREGATE(float_sum, float_sum_update)
FLOAT_AGGREGATE(float_avg, float_update)
FLOAT_AGGREGATE(float_var_pop, float_update)
FLOAT_AGGREGATE(float_var_samp, float_update)
FLOAT_AGGREGATE(float_stddev_pop, float_update)
FLOAT_AGGREGATE(float_stddev_samp, float_update)

AGGREGATE(float4_sum) = {
    .state_size = sizeof(struct float_moments),
    .update = float4_sum_update,
    .combine = float4_sum_combine,
    .is_compact = true,
    .finish = float_sum_finish,
};

/* ---- two variables: f(y, x) ---- */

static status regression_update(struct fn_call *call, void *state, const datum *args,
                                const bool *nulls)
{
    struct float_moments *m = state;
    double                y = args[0].f, x = args[1].f, n = m->n + 1;
    double                sum_x = m->x + x, sum_y = m->y + y;

    (void)call, (void)nulls;
    if (m->n > 0) {
        double dx = x * n - sum_x, dy = y * n - sum_y, scale = 1 / (n * m->n);

        m->xx += dx * dx * scale;
        m->yy += dy * dy * scale;
        m->xy += dx * dy * scale;
        if ((isinf(sum_x) || isinf(m->xx)) && !isinf(m->x) && !isinf(x))
            return float_overflow();
        if ((isinf(sum_y) || isinf(m->yy)) && !isinf(m->y) && !isinf(y))
            return float_overflow();
        m->xx = isinf(m->xx) ? (double)NAN : m->xx;
        m->yy = isinf(m->yy) ? (double)NAN : m->yy;
        m->xy = isinf(m->xy) ? (double)NAN : m->xy;
    } else {
        m->xx = isfinite(x) ? 0 : (double)NAN;
        m->yy = isfinite(y) ? 0 : (double)NAN;
        m->xy = isfinite(x) && isfinite(y) ? 0 : (double)NAN;
    }
    m->n = n;
    m->x = sum_x;
    m->y = sum_y;
    return STATUS_OK;
}

FLOAT_FINISH(regr_sxx, m->n < 1, m->xx)
FLOAT_FINISH(regr_syy, m->n < 1, m->yy)
FLOAT_FINISH(regr_sxy, m->n < 1, m->xy)
FLOAT_FINISH(regr_avgx, m->n < 1, m->x / m->n)
FLOAT_FINISH(regr_avgy, m->n < 1, m->y / m->n)
FLOAT_FINISH(covar_pop, m->n < 1, m->xy / m->n)
FLOAT_FINISH(covar_samp, m->n < 2, m->xy / (m->n - 1))
FLOAT_FINISH(corr, m->n < 1 || m->xx == 0 || m->yy == 0, m->xy / sqrt(m->xx * m->yy))
FLOAT_FINISH(regr_r2, m->n < 1 || m->xx == 0, m->yy == 0 ? 1 : (m->xy * m->xy) / (m->xx * m->yy))
FLOAT_FINISH(regr_slope, m->n < 1 || m->xx == 0, m->xy / m->xx)
FLOAT_FINISH(regr_intercept, m->n < 1 || m->xx == 0, (m->y - m->x * m->xy / m->xx) / m->n)

FLOAT_AGGREGATE(regr_sxx, regression_update)
FLOAT_AGGREGATE(regr_syy, regression_update)
FLOAT_AGGREGATE(regr_sxy, regression_update)
FLOAT_AGGREGATE(regr_avgx, regression_update)
FLOAT_AGGREGATE(regr_avgy, regression_update)
FLOAT_AGGREGATE(covar_pop, regression_update)
FLOAT_AGGREGATE(covar_samp, regression_update)
FLOAT_AGGREGATE(corr, regression_update)
FLOAT_AGGREGATE(regr_r2, regression_update)
FLOAT_AGGREGATE(regr_slope, regression_update)
FLOAT_AGGREGATE(regr_intercept, regression_update)
