/* Casts between the three types, and from and to arrays. The second argument of each function is
 * the type modifier of the result. */
#include "sql/extension/vector/vector_internal.h"
#include "sql/func/cast_call.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"

FN(vector_fit)
{
    *out = args[0];
    return vector_check_typmod(args[1].i, vector_dimensions(call->fn->result_type, args[0].s));
}

FN(dense_to_dense)
{
    uint32_t from = call->fn->arg_types[0], to = call->fn->result_type;
    size_t   n = dense_dimensions(from, args[0].s);
    char    *bytes;

    TRY_RETURN(dense_new(call->arena, to, (int64_t)n, (int32_t)args[1].i, &bytes, out));
    for (size_t i = 0; i < n; i++)
        TRY_RETURN(dense_put_checked(to, bytes, i, dense_get(from, args[0].s, i)));
    return fn_work(call, n);
}

FN(dense_to_sparse)
{
    uint32_t               from = call->fn->arg_types[0];
    size_t                 n = dense_dimensions(from, args[0].s), count = 0;
    struct sparse_element *elements;

    TRY_RETURN(vector_check_typmod(args[1].i, n));
    TRY_RETURN(sparse_elements_new(call->arena, n, &elements));
    for (size_t i = 0; i < n; i++) {
        elements[count] = (struct sparse_element){(uint32_t)i, dense_get(from, args[0].s, i)};
        count += elements[count].value != 0;
    }
    TRY_RETURN(sparse_pack(call->arena, n, elements, count, out));
    return fn_work(call, n);
}

FN(sparse_to_dense)
{
    uint32_t to = call->fn->result_type;
    slice    v = args[0].s;
    size_t   n = sparse_dimensions(v);
    char    *bytes;

    TRY_RETURN(dense_new(call->arena, to, (int64_t)n, (int32_t)args[1].i, &bytes, out));
    memset(bytes, 0, out->s.size);
    for (size_t i = 0; i < sparse_count(v); i++) {
        if (sparse_index(v, i) >= n)
            return type_damaged_error(type_by_oid(OID_SPARSEVEC));
        TRY_RETURN(dense_put_checked(to, bytes, sparse_index(v, i), sparse_value(v, i)));
    }
    return fn_work(call, n);
}

/* ---- arrays ---- */

FN(dense_to_array)
{
    uint32_t from = call->fn->arg_types[0];
    size_t   n = dense_dimensions(from, args[0].s);
    void    *memory;

    TRY_RETURN(arena_try_alloc(call->arena, n * sizeof(datum), &memory));
    datum *values = memory;

    for (size_t i = 0; i < n; i++)
        values[i].f = (double)dense_get(from, args[0].s, i);
    TRY_RETURN(array_build(call->arena, type_by_oid(OID_FLOAT4), values, NULL, n, &out->s));
    return fn_work(call, n);
}

static status open_numbers(struct fn_call *call, slice array, struct array_view *out)
{
    datum value;
    bool  is_null;

    TRY_RETURN(array_open(array, out));
    if (out->dimensions > 1)
        return status_new(ST_DATA_EXCEPTION, "array must be 1-D");
    for (struct array_view v = *out; v.has_nulls && array_next(&v, &value, &is_null);) {
        if (is_null)
            return status_new(ST_NULL_NOT_ALLOWED, "array must not contain nulls");
        TRY_RETURN(fn_work(call, 1));
    }
    return STATUS_OK;
}

/* The result may be NaN or infinite. */
static status next_number(struct fn_call *call, struct array_view *v, float *out)
{
    uint32_t type = type_base(v->element)->oid;
    datum    value;
    bool     is_null;

    if (!array_next(v, &value, &is_null))
        return type_damaged_error(type_by_oid(call->fn->arg_types[0]));
    if (type == OID_NUMERIC)
        TRY_RETURN(cast_call(call, cast_find(type, OID_FLOAT4)->fn, type, value, &value, &is_null));
    *out = is_integer_type(type) ? (float)value.i : (float)value.f;
    return fn_work(call, 1);
}

FN(array_to_dense)
{
    uint32_t          to = call->fn->result_type;
    struct array_view v;
    char             *bytes;

    TRY_RETURN(open_numbers(call, args[0].s, &v));
    TRY_RETURN(dense_new(call->arena, to, (int64_t)v.count, (int32_t)args[1].i, &bytes, out));
    for (size_t i = 0; i < v.count; i++) {
        float element = 0;

        TRY_RETURN(next_number(call, &v, &element));
        TRY_RETURN(dense_put_checked(to, bytes, i, element));
    }
    return STATUS_OK;
}

FN(array_to_sparse)
{
    struct array_view      v;
    struct sparse_element *elements;
    size_t                 count = 0;

    TRY_RETURN(open_numbers(call, args[0].s, &v));
    TRY_RETURN(vector_check_dimensions(OID_SPARSEVEC, (int64_t)v.count));
    TRY_RETURN(vector_check_typmod(args[1].i, v.count));
    TRY_RETURN(sparse_elements_new(call->arena, MIN(v.count, SPARSE_ELEMENTS_MAX), &elements));
    for (size_t i = 0; i < v.count; i++) {
        float element = 0;

        TRY_RETURN(next_number(call, &v, &element));
        if (element == 0)
            continue;
        TRY_RETURN(vector_check_element(OID_SPARSEVEC, element));
        TRY_RETURN(sparse_check_count((int64_t)count + 1));
        elements[count++] = (struct sparse_element){(uint32_t)i, element};
    }
    return sparse_pack(call->arena, v.count, elements, count, out);
}
