/* The functions and operators of the three types, except distances, casts and aggregates. */
#include "sql/extension/vector/vector_internal.h"
#include "sql/func/comparisons.h"
#include "sql/types/container/array.h"
#include "sql/types/text/bits.h"

FN_ORDER_BY(vector, floatvec_compare(args[0], args[1]))
FN_ORDER(halfvec)
FN_ORDER(sparsevec)

FN(vector_dims)
{
    out->i = (int64_t)dense_dimensions(call->fn->arg_types[0], args[0].s);
    return STATUS_OK;
}

/* ---- norms ---- */

/* A sum of doubles cannot overflow here. */
static double norm_of(uint32_t type, slice v)
{
    double sum = 0;

    for (size_t i = 0; i < dense_dimensions(type, v); i++) {
        double element = (double)dense_get(type, v, i);

        sum += element * element;
    }
    return sqrt(sum);
}

FN(vector_norm)
{
    uint32_t type = call->fn->arg_types[0];

    out->f = type == OID_SPARSEVEC ? norm_of(OID_VECTOR, sparse_values(args[0].s))
                                   : norm_of(type, args[0].s);
    return fn_work(call, args[0].s.size / 4);
}

/* A vector of zeros stays as it is. */
FN(l2_normalize)
{
    uint32_t type = call->fn->result_type;
    size_t   n = dense_dimensions(type, args[0].s);
    double   norm = norm_of(type, args[0].s);
    char    *bytes;

    TRY_RETURN(dense_new(call->arena, type, (int64_t)n, -1, &bytes, out));
    for (size_t i = 0; i < n; i++)
        dense_put(type, bytes, i,
                  norm > 0 ? (float)((double)dense_get(type, args[0].s, i) / norm) : 0);
    return fn_work(call, n);
}

/* An element that underflows is dropped. */
FN(sparsevec_l2_normalize)
{
    slice                  v = args[0].s;
    double                 norm = norm_of(OID_VECTOR, sparse_values(v));
    struct sparse_element *elements;
    size_t                 count = 0;

    TRY_RETURN(sparse_elements_new(call->arena, sparse_count(v), &elements));
    for (size_t i = 0; i < sparse_count(v); i++) {
        elements[count].index = sparse_index(v, i);
        elements[count].value = (float)((double)sparse_value(v, i) / norm);
        count += elements[count].value != 0;
    }
    TRY_RETURN(sparse_pack(call->arena, sparse_dimensions(v), elements, count, out));
    return fn_work(call, sparse_count(v));
}

/* ---- arithmetic, element by element ---- */

static status calculate(struct fn_call *call, char op, const datum *args, datum *out)
{
    uint32_t type = call->fn->result_type;
    size_t   n = dense_dimensions(type, args[0].s);
    char    *bytes;

    if (args[0].s.size != args[1].s.size)
        return vector_mismatch_error(type, n, dense_dimensions(type, args[1].s));
    TRY_RETURN(dense_new(call->arena, type, (int64_t)n, -1, &bytes, out));
    for (size_t i = 0; i < n; i++) {
        float x = dense_get(type, args[0].s, i), y = dense_get(type, args[1].s, i);
        float result = dense_put(type, bytes, i, op == '+' ? x + y : op == '-' ? x - y : x * y);

        if (isinf(result))
            return vector_overflow_error();
        if (op == '*' && result == 0 && x != 0 && y != 0)
            return status_new(ST_NUMERIC_OUT_OF_RANGE, "value out of range: underflow");
    }
    return fn_work(call, n);
}

FN(vector_add)
{
    return calculate(call, '+', args, out);
}

FN(vector_sub)
{
    return calculate(call, '-', args, out);
}

FN(vector_mul)
{
    return calculate(call, '*', args, out);
}

/* ---- parts ---- */

FN(vector_concat)
{
    uint32_t type = call->fn->result_type;
    slice    a = args[0].s, b = args[1].s;
    size_t   n = dense_dimensions(type, a) + dense_dimensions(type, b);
    char    *bytes;

    TRY_RETURN(dense_new(call->arena, type, (int64_t)n, -1, &bytes, out));
    memcpy(bytes, a.data, a.size);
    memcpy(bytes + a.size, b.data, b.size);
    return STATUS_OK;
}

/* subvector(v, start, count) counts from 1, and ignores positions outside v, like substring(). */
FN(subvector)
{
    uint32_t type = call->fn->result_type;
    int64_t  n = (int64_t)dense_dimensions(type, args[0].s);
    int64_t  first = MAX(args[1].i - 1, 0), end = MIN(args[1].i - 1 + args[2].i, n);
    char    *bytes;

    TRY_RETURN(dense_new(call->arena, type, end - first, -1, &bytes, out));
    memcpy(bytes, args[0].s.data + (size_t)first * dense_element_size(type), out->s.size);
    return STATUS_OK;
}

FN(binary_quantize)
{
    uint32_t type = call->fn->arg_types[0];
    size_t   n = dense_dimensions(type, args[0].s);
    uint8_t *bytes;

    TRY_RETURN(bits_new(call->arena, n, &bytes, out));
    for (size_t i = 0; i < n; i++)
        bits_put(bytes, i, dense_get(type, args[0].s, i) > 0);
    return fn_work(call, n);
}

/* ---- type modifiers ---- */

/* The argument is an array of strings. The type is the first word of the function's name. */
FN(vector_typmod_in)
{
    const char        *name = call->fn->name;
    const struct type *t = type_by_name(slice_make(name, strcspn(name, "_")));
    const struct type *integer = type_by_oid(OID_INT4);
    struct array_view  v;
    datum              text, number = {0};
    bool               is_null;
    int32_t            typmod;

    TRY_RETURN(array_open(args[0].s, &v));
    if (array_next(&v, &text, &is_null)) {
        if (is_null)
            return status_new(ST_NULL_NOT_ALLOWED, "typmod array must not contain nulls");
        TRY_RETURN(integer->input(call->context, call->arena, integer, text.s, -1, &number));
    }
    TRY_RETURN(t->typmod_input((int32_t[]){(int32_t)number.i}, v.count, &typmod));
    out->i = typmod;
    return STATUS_OK;
}
