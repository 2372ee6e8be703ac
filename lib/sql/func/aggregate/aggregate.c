/* Aggregates that need no type-specific arithmetic: count, min and max, sums of small integers, and
 * the boolean and bitwise aggregates. */
#include "sql/func/aggregate/aggregate_states.h"
#include "sql/func/implement.h"
#include "sql/types/container/record.h"
#include "sql/types/order.h"
#include "sql/types/type.h"

/* ---- count ---- */

static status count_update(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    (void)call, (void)args, (void)nulls;
    ++*(int64_t *)state;
    return STATUS_OK;
}

static status int_sum_combine(struct fn_call *call, void *state, const void *other)
{
    (void)call;
    *(int64_t *)state += *(const int64_t *)other;
    return STATUS_OK;
}

static status count_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    (void)call, (void)null;
    out->i = *(int64_t *)state;
    return STATUS_OK;
}

const struct aggregate agg_count = {
    .state_size = sizeof(int64_t),
    .update = count_update,
    .combine = int_sum_combine,
    .is_compact = true,
    .finish = count_finish,
};

/* ---- sum(int2), sum(int4) ---- */

static status sum_int_add(struct int_sum *s, int64_t v)
{
    s->any = true;
    if (__builtin_add_overflow(s->sum, v, &s->sum))
        return status_new(ST_NUMERIC_OUT_OF_RANGE, "bigint out of range");
    return STATUS_OK;
}

static status sum_int_update(struct fn_call *call, void *state, const datum *args,
                             const bool *nulls)
{
    (void)call, (void)nulls;
    return sum_int_add(state, args[0].i);
}

static status sum_int_combine(struct fn_call *call, void *state, const void *other)
{
    const struct int_sum *o = other;

    (void)call;
    return o->any ? sum_int_add(state, o->sum) : STATUS_OK;
}

static status sum_int_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    struct int_sum *s = state;

    (void)call;
    out->i = s->sum;
    *null = !s->any;
    return STATUS_OK;
}

const struct aggregate agg_sum_int = {
    .state_size = sizeof(struct int_sum),
    .update = sum_int_update,
    .combine = sum_int_combine,
    .is_compact = true,
    .finish = sum_int_finish,
};

/* ---- min and max ---- */

static const struct type *extreme_type(struct fn_call *call)
{
    if (call->state == NULL)
        call->state = (void *)(uintptr_t)type_by_oid(call->arg_types[0]);
    return call->state;
}

static status extreme_keep(struct fn_call *call, const struct type *t, struct extreme *e, datum v)
{
    e->any = true;
    e->value = v;
    if (t->datum_kind != DATUM_SLICE)
        return STATUS_OK;
    if (v.s.size > e->buffer_size) {
        size_t size = MAX(v.s.size, 2 * e->buffer_size);

        TRY_RETURN(arena_try_alloc(call->arena, size, (void **)&e->buffer));
        e->buffer_size = size;
    }
    if (v.s.size > 0)
        memcpy(e->buffer, v.s.data, v.s.size);
    e->value.s = slice_make(e->buffer, v.s.size);
    return STATUS_OK;
}

static status extreme_consider(struct fn_call *call, void *state, datum v, int sign)
{
    const struct type *t = extreme_type(call);
    struct extreme    *e = state;
    int order = e->any ? sign * value_compare(arena_account(call->arena), t, v, e->value) : 1;

    /* Among equal values with different representations (1.0 and 1.00), PostgreSQL returns the
     * last. For character(n) it returns the first. */
    if (order < 0 || (order == 0 && t->oid == OID_BPCHAR))
        return STATUS_OK;
    return extreme_keep(call, t, e, v);
}

static status max_update(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    (void)nulls;
    return extreme_consider(call, state, args[0], 1);
}

static status min_update(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    (void)nulls;
    return extreme_consider(call, state, args[0], -1);
}

static status max_combine(struct fn_call *call, void *state, const void *other)
{
    const struct extreme *o = other;

    return o->any ? extreme_consider(call, state, o->value, 1) : STATUS_OK;
}

static status min_combine(struct fn_call *call, void *state, const void *other)
{
    const struct extreme *o = other;

    return o->any ? extreme_consider(call, state, o->value, -1) : STATUS_OK;
}

static status extreme_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    struct extreme *e = state;

    (void)call;
    *out = e->value;
    *null = !e->any;
    return STATUS_OK;
}

const struct aggregate agg_max = {
    .state_size = sizeof(struct extreme),
    .update = max_update,
    .combine = max_combine,
    .is_compact = true,
    .finish = extreme_finish,
};
const struct aggregate agg_min = {
    .state_size = sizeof(struct extreme),
    .update = min_update,
    .combine = min_combine,
    .is_compact = true,
    .finish = extreme_finish,
};

/* Unlike other values, two records may turn out not to be comparable. */
static status record_consider(struct fn_call *call, struct extreme *e, datum v, int sign)
{
    int order = sign;

    if (e->any)
        TRY_RETURN(record_compare_alike(arena_account(call->arena), v, e->value, &order));
    return sign * order < 0 ? STATUS_OK : extreme_keep(call, extreme_type(call), e, v);
}

static status max_record_update(struct fn_call *call, void *state, const datum *args,
                                UNUSED const bool *nulls)
{
    return record_consider(call, state, args[0], 1);
}

static status min_record_update(struct fn_call *call, void *state, const datum *args,
                                UNUSED const bool *nulls)
{
    return record_consider(call, state, args[0], -1);
}

AGGREGATE(max_record) = {
    .state_size = sizeof(struct extreme),
    .update = max_record_update,
    .finish = extreme_finish,
};

AGGREGATE(min_record) = {
    .state_size = sizeof(struct extreme),
    .update = min_record_update,
    .finish = extreme_finish,
};

/* ---- any_value: the first value that is not null ---- */

static status any_value_update(struct fn_call *call, void *state, const datum *args,
                               UNUSED const bool *nulls)
{
    struct extreme *e = state;

    return e->any ? STATUS_OK : extreme_keep(call, extreme_type(call), e, args[0]);
}

static status any_value_combine(struct fn_call *call, void *state, const void *other)
{
    const struct extreme *o = other;

    return o->any ? any_value_update(call, state, &o->value, NULL) : STATUS_OK;
}

AGGREGATE(any_value) = {
    .state_size = sizeof(struct extreme),
    .update = any_value_update,
    .combine = any_value_combine,
    .is_compact = true,
    .finish = extreme_finish,
};

/* ---- bool_and, bool_or, bit_and, bit_or, bit_xor ---- */

struct folded {
    bool  any;
    datum value;
};

#define FOLD(name, expression)                                                                     \
    static status name##_fold(struct folded *f, datum v)                                           \
    {                                                                                              \
        if (!f->any)                                                                               \
            f->value = v;                                                                          \
        else                                                                                       \
            expression;                                                                            \
        f->any = true;                                                                             \
        return STATUS_OK;                                                                          \
    }                                                                                              \
    static status name##_update(struct fn_call *call, void *state, const datum *args,              \
                                const bool *nulls)                                                 \
    {                                                                                              \
        (void)call, (void)nulls;                                                                   \
        return name##_fold(state, args[0]);                                                        \
    }                                                                                              \
    static status name##_combine(struct fn_call *call, void *state, const void *other)             \
    {                                                                                              \
        const struct folded *o = other;                                                            \
        (void)call;                                                                                \
        return o->any ? name##_fold(state, o->value) : STATUS_OK;                                  \
    }                                                                                              \
    extern const struct aggregate agg_##name;                                                      \
    const struct aggregate        agg_##name = {                                                   \
               .state_size = sizeof(struct folded),                                                \
               .update = name##_update,                                                            \
               .combine = name##_combine,                                                          \
               .is_compact = true,                                                                 \
               .finish = folded_finish,                                                            \
    };

static status folded_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    struct folded *f = state;

    (void)call;
    *out = f->value;
    *null = !f->any;
    return STATUS_OK;
}

FOLD(bool_and, f->value.b = f->value.b && v.b)
FOLD(bool_or, f->value.b = f->value.b || v.b)
FOLD(bit_and, f->value.i &= v.i)
FOLD(bit_or, f->value.i |= v.i)
FOLD(bit_xor, f->value.i ^= v.i)
