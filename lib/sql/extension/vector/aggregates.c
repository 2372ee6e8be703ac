/* sum() and avg() of dense vectors.
 *
 * Each dimension has an exact sum, which is rounded once at the end. So the result is the same
 * however the rows are divided among workers and nodes. pgvector rounds after each row, so its last
 * digits can differ. */
#include "sql/extension/vector/float_sum.h"
#include "sql/extension/vector/vector_internal.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"

/* A sum is ten times as large as an element. So a group keeps its first rows instead, and never
 * needs much more memory than its rows. */
enum { KEPT_ROWS_MAX = 10 };

struct vector_sums {
    uint64_t          count;
    size_t            dimensions;
    slice             rows[KEPT_ROWS_MAX]; /* `count` of them, while `sums` is NULL */
    struct float_sum *sums;
};

static bool is_average(const struct fn_call *call)
{
    return strcmp(call->fn->name, "avg") == 0;
}

/* The first row determines the number of dimensions. */
static status check_dimensions(struct fn_call *call, struct vector_sums *s, size_t dimensions)
{
    if (s->count == 0)
        s->dimensions = dimensions;
    if (s->dimensions == dimensions)
        return STATUS_OK;
    return is_average(call)
               ? vector_check_typmod((int64_t)s->dimensions, dimensions)
               : vector_mismatch_error(call->fn->result_type, s->dimensions, dimensions);
}

static struct float_sum sum_at(uint32_t type, const struct vector_sums *s, size_t dimension)
{
    struct float_sum sum = {0};

    if (s->sums != NULL)
        return s->sums[dimension];
    for (size_t i = 0; i < s->count; i++)
        float_sum_add(&sum, dense_get(type, s->rows[i], dimension));
    return sum;
}

static status begin_sums(struct fn_call *call, struct vector_sums *s)
{
    void *memory;

    if (s->sums != NULL)
        return STATUS_OK;
    TRY_RETURN(arena_try_alloc(call->arena, s->dimensions * sizeof *s->sums, &memory));
    for (size_t i = 0; i < s->dimensions; i++)
        ((struct float_sum *)memory)[i] = sum_at(call->fn->result_type, s, i);
    s->sums = memory;
    return STATUS_OK;
}

static status add_row(struct fn_call *call, struct vector_sums *s, slice row)
{
    uint32_t type = call->fn->result_type;

    TRY_RETURN(check_dimensions(call, s, dense_dimensions(type, row)));
    if (s->sums == NULL && s->count < KEPT_ROWS_MAX) {
        TRY_RETURN(arena_try_copy(call->arena, row, &s->rows[s->count]));
    } else {
        TRY_RETURN(begin_sums(call, s));
        for (size_t i = 0; i < s->dimensions; i++)
            float_sum_add(&s->sums[i], dense_get(type, row, i));
    }
    s->count++;
    return fn_work(call, s->dimensions);
}

static status sums_update(struct fn_call *call, void *state, const datum *args,
                          UNUSED const bool *nulls)
{
    return add_row(call, state, args[0].s);
}

static status sums_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct vector_sums *s = state;
    uint32_t                  type = call->fn->result_type;
    double                    divisor = is_average(call) ? (double)s->count : 1;
    char                     *bytes;

    *null = s->count == 0;
    if (*null)
        return STATUS_OK;
    TRY_RETURN(dense_new(call->arena, type, (int64_t)s->dimensions, -1, &bytes, out));
    for (size_t i = 0; i < s->dimensions; i++) {
        struct float_sum sum = sum_at(type, s, i);

        if (isinf(dense_put(type, bytes, i, (float)(float_sum_value(&sum) / divisor))))
            return vector_overflow_error();
    }
    return fn_work(call, s->dimensions);
}

/* ---- a partial result ----
 *
 *     count u64le | the rows, up to KEPT_ROWS_MAX; else per dimension the words of its sum, u64le each */

enum { PACKED_SUM_SIZE = 8 * FLOAT_SUM_WORDS };

static status sums_pack(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct vector_sums *s = state;
    size_t                    row_size = s->dimensions * dense_element_size(call->fn->result_type);
    size_t size = 8 + (s->sums != NULL ? s->dimensions * PACKED_SUM_SIZE : s->count * row_size);
    void  *memory;

    TRY_RETURN(arena_try_alloc(call->arena, size, &memory));
    char *bytes = memory;

    put_u64le(bytes, s->count);
    for (size_t i = 0; s->sums == NULL && i < s->count; i++)
        memcpy(bytes + 8 + i * row_size, s->rows[i].data, row_size);
    for (size_t i = 0; s->sums != NULL && i < s->dimensions; i++)
        for (size_t k = 0; k < FLOAT_SUM_WORDS; k++)
            put_u64le(bytes + 8 + i * PACKED_SUM_SIZE + 8 * k, s->sums[i].words[k]);
    out->s = slice_make(bytes, size);
    *null = s->count == 0;
    return STATUS_OK;
}

static status sums_merge(struct fn_call *call, void *state, const datum *args,
                         UNUSED const bool *nulls)
{
    struct vector_sums *s = state;
    slice               in = args[0].s;
    uint64_t            count = 0;
    size_t              unit = PACKED_SUM_SIZE;

    if (take_u64le(&in, &count) && count <= KEPT_ROWS_MAX)
        unit = count * dense_element_size(call->fn->result_type);
    if (count == 0 || in.size == 0 || in.size % unit != 0)
        return status_new(ST_PROTOCOL_VIOLATION, "a partial sum is malformed");
    if (count <= KEPT_ROWS_MAX) {
        for (size_t at = 0; at < in.size; at += in.size / count)
            TRY_RETURN(add_row(call, s, slice_make(in.data + at, in.size / count)));
        return STATUS_OK;
    }
    TRY_RETURN(check_dimensions(call, s, in.size / PACKED_SUM_SIZE));
    TRY_RETURN(begin_sums(call, s));
    for (size_t i = 0; i < s->dimensions; i++) {
        struct float_sum other;

        for (size_t k = 0; k < FLOAT_SUM_WORDS; k++)
            other.words[k] = get_u64le(in.data + i * PACKED_SUM_SIZE + 8 * k);
        float_sum_merge(&s->sums[i], &other);
    }
    s->count += count;
    return fn_work(call, s->dimensions);
}

AGGREGATE(vector_sums) = {
    .state_size = sizeof(struct vector_sums),
    .update = sums_update,
    .finish = sums_finish,
    .pack = sums_pack,
    .merge = sums_merge,
};

/* ---- pgvector's support functions of avg(), for user-defined aggregates ----
 *
 * Their state is a float8[]: the number of rows, then the sum of each dimension. */

struct array_state {
    datum *values;
    size_t dimensions;
};

static status take_state(struct fn_call *call, slice array, struct array_state *out)
{
    struct array_view view;
    bool             *nulls;

    TRY_RETURN(array_unpack(call->arena, array, &view, &out->values, &nulls));
    bool is_valid = view.dimensions == 1 && view.count > 0;

    for (size_t i = 0; is_valid && view.has_nulls && i < view.count; i++)
        is_valid = !nulls[i];
    if (!is_valid)
        return status_new(ST_INTERNAL, "%s: expected state array", call->fn->name);
    out->dimensions = view.count - 1;
    return STATUS_OK;
}

static status return_state(struct fn_call *call, const struct array_state *s, datum *out)
{
    return array_build(call->arena, type_by_oid(OID_FLOAT8), s->values, NULL, s->dimensions + 1,
                       &out->s);
}

static status add_state(struct fn_call *call, struct array_state *s,
                        const struct array_state *other)
{
    TRY_RETURN(vector_check_typmod((int64_t)s->dimensions, other->dimensions));
    for (size_t i = 0; i <= s->dimensions; i++) {
        s->values[i].f += other->values[i].f;
        if (isinf(s->values[i].f))
            return vector_overflow_error();
        TRY_RETURN(fn_work(call, 1));
    }
    return STATUS_OK;
}

FN(vector_accum)
{
    uint32_t           type = call->fn->arg_types[1];
    struct array_state s = {0}, row = {.dimensions = dense_dimensions(type, args[1].s)};
    void              *memory;

    TRY_RETURN(take_state(call, args[0].s, &s));
    TRY_RETURN(arena_try_alloc(call->arena, (row.dimensions + 1) * sizeof(datum), &memory));
    row.values = memory;
    row.values[0].f = s.dimensions == 0 ? s.values[0].f + 1 : 1;
    for (size_t i = 0; i < row.dimensions; i++)
        row.values[i + 1].f = (double)dense_get(type, args[1].s, i);
    if (s.dimensions == 0)
        return return_state(call, &row, out);
    TRY_RETURN(add_state(call, &s, &row));
    return return_state(call, &s, out);
}

FN(vector_combine)
{
    struct array_state a = {0}, b = {0};

    TRY_RETURN(take_state(call, args[0].s, &a));
    TRY_RETURN(take_state(call, args[1].s, &b));
    if (a.values[0].f == 0 || b.values[0].f == 0)
        return return_state(call, a.values[0].f == 0 ? &b : &a, out);
    TRY_RETURN(add_state(call, &a, &b));
    return return_state(call, &a, out);
}

FN(vector_avg)
{
    uint32_t           type = call->fn->result_type;
    struct array_state s = {0};
    char              *bytes;

    TRY_RETURN(take_state(call, args[0].s, &s));
    *null = s.values[0].f == 0;
    if (*null)
        return STATUS_OK;
    TRY_RETURN(dense_new(call->arena, type, (int64_t)s.dimensions, -1, &bytes, out));
    for (size_t i = 0; i < s.dimensions; i++)
        TRY_RETURN(dense_put_checked(type, bytes, i, (float)(s.values[i + 1].f / s.values[0].f)));
    return STATUS_OK;
}
