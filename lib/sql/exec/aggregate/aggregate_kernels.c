#include "sql/exec/aggregate/aggregate_kernels.h"

#include <math.h>

#include "sql/eval/vector/kernels.h"
#include "sql/eval/vector/loops.h"
#include "sql/eval/vector/simd.h"
#include "sql/func/aggregate/aggregate_states.h"
#include "sql/types/number/numeric_small.h"
#include "sql/types/order.h"

/* The partial and final halves of an aggregate are copies of it, so functions are recognized by
 * their update(). */
enum aggregate_kernel aggregate_kernel_of(const struct function *fn, size_t arg_count)
{
    static const struct {
        const struct aggregate *like;
        enum aggregate_kernel   kernel;
    } kernels[] = {{&agg_count, KERNEL_COUNT},
                   {&agg_sum_int, KERNEL_INT_SUM},
                   {&agg_sum_int8, KERNEL_EXACT_SUM},
                   {&agg_sum_numeric, KERNEL_EXACT_SUM},
                   {&agg_var_samp_int, KERNEL_MOMENTS},
                   {&agg_var_samp_numeric, KERNEL_MOMENTS},
                   {&agg_min, KERNEL_MIN},
                   {&agg_max, KERNEL_MAX},
                   {&agg_float_sum, KERNEL_FLOAT_SUM}};

    if (fn->user != NULL || fn->ordered_set || !fn->aggregate->is_compact || arg_count > 1 ||
        (arg_count == 1 && !fn->strict))
        return KERNEL_NONE;
    for (size_t i = 0; i < ARRAY_LEN(kernels); i++)
        if (fn->aggregate->update == kernels[i].like->update)
            return kernels[i].kernel;
    return arg_count == 1 ? KERNEL_UPDATE : KERNEL_NONE;
}

/* Whether the type's order is that of the integers of a vector. */
static bool orders_as_ints(const struct type *type)
{
    enum compare_kind kind = compare_kind_of(type);

    return kind == COMPARE_INTS || kind == COMPARE_NUMERICS;
}

struct live_rows aggregate_prepare(const struct aggregate_input *in, struct live_rows live,
                                   struct arena *a)
{
    struct vector   *v = in->values;
    struct live_rows rows = v != NULL ? rows_by_null(live, v->nulls, false, a) : live;
    bool             is_extreme = in->kernel == KERNEL_MIN || in->kernel == KERNEL_MAX;

    if (v == NULL || in->kernel == KERNEL_COUNT || rows.count == 0)
        return rows;
    if (in->kernel == KERNEL_FLOAT_SUM && vector_to_floats(v, rows, a))
        return rows;
    if (!kernel_is_orderless(in->kernel) || (is_extreme && !orders_as_ints(in->type)) ||
        !vector_to_ints(v, rows, a))
        vector_to_datums(v, rows, a);
    return rows;
}

static NOINLINE status update(const struct aggregate_input *in, void *state, size_t row,
                              struct arena *a)
{
    datum value = vector_value(in->values, row, a);

    if (value_is_large(in->type, value))
        TRY_RETURN(sql_maybe_yield(in->call->context));
    return in->call->fn->aggregate->update(in->call, state, &value, &(bool){false});
}

/* False: the sum has another scale, or would overflow. */
static inline bool add_exactly(struct exact_sum *s, int128_t value, unsigned scale, size_t count)
{
    if (UNLIKELY(s->x.scale != scale && s->count > 0) ||
        UNLIKELY(__builtin_add_overflow(s->x.sum, value, &value)))
        return false;
    s->x.sum = value;
    s->x.scale = scale;
    s->count += (int64_t)count;
    return true;
}

/* Add a packed numeric, where scales vary by row. False: its scale is larger than the sum's. */
static inline bool add_packed(struct exact_sum *s, slice v)
{
    int64_t  value;
    unsigned scale;

    return numeric_get_small(v, &value, &scale) && s->x.scale - scale <= POWER_OF_TEN_MAX &&
           add_exactly(s, (int128_t)value * powers_of_ten[s->x.scale - scale], s->x.scale, 1);
}

static inline bool add_moments(struct moments *m, int64_t value, unsigned scale)
{
    int128_t squares;

    if (UNLIKELY(m->xx.scale != 2 * scale && m->sum.count > 0) ||
        UNLIKELY(__builtin_add_overflow(m->xx.sum, (int128_t)value * value, &squares)) ||
        !add_exactly(&m->sum, value, scale, 1))
        return false;
    m->xx.sum = squares;
    m->xx.scale = 2 * scale;
    return true;
}

static inline bool add_int(struct int_sum *s, int128_t value)
{
    value += s->sum;
    if (UNLIKELY(value != (int64_t)value))
        return false;
    *s = (struct int_sum){.sum = (int64_t)value, .any = true};
    return true;
}

/* Integers always become VECTOR_INTS. */
static inline bool is_packed_sum(const struct aggregate_input *in)
{
    return in->kernel == KERNEL_EXACT_SUM && in->values->form == VECTOR_DATUMS;
}

void aggregate_add_zeros(const struct aggregate_input *in, char *states, size_t count)
{
    ((struct exact_sum *)(void *)(states + in->offset))->count += (int64_t)count;
}

/* ---- one group ---- */

static int128_t sum_of(const struct vector *v, struct live_rows rows)
{
    const int64_t *ints = v->ints, small = INT64_MAX / BATCH_ROWS_MAX;
    int128_t       sum = 0;
    int64_t        small_sum = 0;

    if (!v->has_bounds || v->low < -small || v->high > small) {
        FOR_LIVE(rows, row, sum += ints[row]);
        return sum;
    }
    if (rows.selected == NULL)
        return simd()->sum(ints, rows.count);
    FOR_LIVE(rows, row, small_sum += ints[row]);
    return small_sum;
}

/* Once a sum is infinite or NaN it stays so, and update() must handle that case. */
static bool add_floats(struct float_moments *m, const double *floats, struct live_rows rows)
{
    double sum = m->n > 0 ? m->x : -0.0; /* -0.0 is the additive identity */

    FOR_LIVE(rows, row, sum += floats[row]);
    if (!isfinite(sum))
        return false;
    m->x = sum;
    m->n += (double)rows.count;
    return true;
}

static size_t best_row(const int64_t *ints, bool is_max, struct live_rows rows)
{
    size_t  best = live_row(rows, 0);
    int64_t flip = is_max ? 0 : -1, most = ints[best] ^ flip;

    FOR_LIVE(rows, row, {
        if ((ints[row] ^ flip) > most) {
            most = ints[row] ^ flip;
            best = row;
        }
    });
    return best;
}

/* The vector's bounds often show that no row can improve the result. */
static status add_extreme(const struct aggregate_input *in, struct extreme *e,
                          struct live_rows rows, struct arena *a)
{
    const struct vector *v = in->values;
    bool                 is_max = in->kernel == KERNEL_MAX;

    if (v->has_bounds && e->any && in->type->datum_kind == DATUM_INT &&
        (is_max ? v->high <= e->value.i : v->low >= e->value.i))
        return STATUS_OK;
    return update(in, e, best_row(v->ints, is_max, rows), a);
}

status aggregate_add_to_one(const struct aggregate_input *in, char *states, struct live_rows rows,
                            struct arena *a)
{
    const struct vector *v = in->values;
    void                *state = states + in->offset;
    struct live_rows     all = rows;

    if (in->passes != NULL) {
        SELECT_LIVE(rows, all, a, row, in->passes[row]);
        aggregate_add_zeros(in, states, all.count - rows.count);
    }
    if (rows.count == 0)
        return STATUS_OK;
    if (in->kernel == KERNEL_COUNT) {
        *(int64_t *)state += (int64_t)rows.count;
        return STATUS_OK;
    }
    if (v->form == VECTOR_FLOATS && add_floats(state, v->floats, rows))
        return STATUS_OK;
    if (v->form == VECTOR_INTS && in->kernel == KERNEL_MOMENTS) {
        FOR_LIVE(rows, row, {
            if (!add_moments(state, v->ints[row], v->scale))
                TRY_RETURN(update(in, state, row, a));
        });
        return STATUS_OK;
    }
    if (v->form == VECTOR_INTS) {
        if (in->kernel == KERNEL_MIN || in->kernel == KERNEL_MAX)
            return add_extreme(in, state, rows, a);
        if (in->kernel == KERNEL_INT_SUM
                ? add_int(state, sum_of(v, rows))
                : add_exactly(state, sum_of(v, rows), v->scale, rows.count))
            return STATUS_OK;
    }
    FOR_LIVE(rows, row, {
        if (!is_packed_sum(in) || !add_packed(state, v->datums[row].s))
            TRY_RETURN(update(in, state, row, a));
    });
    return STATUS_OK;
}

/* ---- many groups ---- */

static inline bool add_float(struct float_moments *m, double value)
{
    value = m->n > 0 ? m->x + value : value;
    if (UNLIKELY(isinf(value)))
        return false;
    m->x = value;
    m->n++;
    return true;
}

static inline bool update_extreme(struct extreme *e, int64_t value, bool is_max)
{
    int64_t best = is_max ? MAX(e->value.i, value) : MIN(e->value.i, value);

    e->value.i = e->any ? best : value;
    e->any = true;
    return true;
}

/* Rows that `add` declines go to update(). */
#define ADD_EACH(add)                                                                              \
    FOR_LIVE(rows, row, {                                                                          \
        void *state = states[row] + offset;                                                        \
                                                                                                   \
        if (!(add))                                                                                \
            TRY_RETURN(update(in, state, row, a));                                                 \
    })

static status add_ints_to_each(const struct aggregate_input *in, char *const *states,
                               struct live_rows rows, struct arena *a)
{
    const int64_t *ints = in->values->ints;
    unsigned       scale = in->values->scale;
    size_t         offset = in->offset;
    bool           is_max = in->kernel == KERNEL_MAX;

    if (in->kernel == KERNEL_EXACT_SUM)
        ADD_EACH(add_exactly(state, ints[row], scale, 1));
    else if (in->kernel == KERNEL_MOMENTS)
        ADD_EACH(add_moments(state, ints[row], scale));
    else if (in->kernel == KERNEL_INT_SUM)
        ADD_EACH(add_int(state, ints[row]));
    else if (in->type->datum_kind == DATUM_INT)
        ADD_EACH(update_extreme(state, ints[row], is_max));
    else
        ADD_EACH(false);
    return STATUS_OK;
}

status aggregate_add_to_each(const struct aggregate_input *in, char *const *states,
                             struct live_rows rows, struct arena *a)
{
    size_t           offset = in->offset;
    struct live_rows all = rows;

    if (in->passes != NULL) {
        FOR_LIVE(all, row, aggregate_add_zeros(in, states[row], !in->passes[row]));
        SELECT_LIVE(rows, all, a, row, in->passes[row]);
    }
    if (rows.count == 0)
        return STATUS_OK;
    if (in->kernel == KERNEL_COUNT)
        FOR_LIVE(rows, row, ++*(int64_t *)(void *)(states[row] + offset));
    else if (in->values->form == VECTOR_INTS)
        return add_ints_to_each(in, states, rows, a);
    else if (in->values->form == VECTOR_FLOATS)
        ADD_EACH(add_float(state, in->values->floats[row]));
    else if (is_packed_sum(in))
        ADD_EACH(add_packed(state, in->values->datums[row].s));
    else
        ADD_EACH(false);
    return STATUS_OK;
}
