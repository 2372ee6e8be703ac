/* The limits, type modifiers and errors of the three types. */
#include "sql/extension/vector/vector_internal.h"

static const char *name_of(uint32_t type)
{
    return type_by_oid(type)->name;
}

static int dimensions_max(uint32_t type)
{
    return type == OID_SPARSEVEC ? SPARSE_DIMENSIONS_MAX : DENSE_DIMENSIONS_MAX;
}

status vector_check_dimensions(uint32_t type, int64_t dimensions)
{
    if (dimensions < 1)
        return status_new(ST_DATA_EXCEPTION, "%s must have at least 1 dimension", name_of(type));
    if (dimensions > dimensions_max(type))
        return status_new(ST_LIMIT_EXCEEDED, "%s cannot have more than %d dimensions",
                          name_of(type), dimensions_max(type));
    return STATUS_OK;
}

status vector_check_typmod(int64_t typmod, size_t dimensions)
{
    if (typmod == -1 || typmod == (int64_t)dimensions)
        return STATUS_OK;
    return status_new(ST_DATA_EXCEPTION, "expected %d dimensions, not %zu", (int)typmod,
                      dimensions);
}

status vector_check_element(uint32_t type, float element)
{
    if (LIKELY(isfinite(element)))
        return STATUS_OK;
    return status_new(ST_DATA_EXCEPTION, "%s not allowed in %s",
                      isnan(element) ? "NaN" : "infinite value", name_of(type));
}

status vector_check_reserved(int32_t field)
{
    return field == 0 ? STATUS_OK
                      : status_new(ST_DATA_EXCEPTION, "expected unused to be 0, not %d", field);
}

status sparse_check_count(int64_t count)
{
    if (count < 0)
        return status_new(ST_DATA_EXCEPTION, "sparsevec cannot have negative number of elements");
    if (count > SPARSE_ELEMENTS_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "sparsevec cannot have more than %d non-zero elements",
                          SPARSE_ELEMENTS_MAX);
    return STATUS_OK;
}

status vector_mismatch_error(uint32_t type, size_t a, size_t b)
{
    return status_new(ST_DATA_EXCEPTION, "different %s dimensions %zu and %zu", name_of(type), a,
                      b);
}

status vector_range_error(uint32_t type, slice text)
{
    return status_new(ST_NUMERIC_OUT_OF_RANGE, "\"%.*s\" is out of range for type %s",
                      SLICE_FMT(text), name_of(type));
}

status vector_overflow_error(void)
{
    return status_new(ST_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
}

/* ---- type modifiers ---- */

static status read_typmod(uint32_t type, const int32_t *args, size_t count, int32_t *out)
{
    if (count != 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid type modifier");
    if (args[0] < 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "dimensions for type %s must be at least 1",
                          name_of(type));
    if (args[0] > dimensions_max(type))
        return status_new(ST_INVALID_PARAMETER_VALUE, "dimensions for type %s cannot exceed %d",
                          name_of(type), dimensions_max(type));
    *out = args[0];
    return STATUS_OK;
}

status floatvec_typmod_input(const int32_t *args, size_t count, int32_t *out)
{
    return read_typmod(OID_VECTOR, args, count, out);
}

status halfvec_typmod_input(const int32_t *args, size_t count, int32_t *out)
{
    return read_typmod(OID_HALFVEC, args, count, out);
}

status sparsevec_typmod_input(const int32_t *args, size_t count, int32_t *out)
{
    return read_typmod(OID_SPARSEVEC, args, count, out);
}

void dimensions_typmod_output(int32_t typmod, struct buf *out)
{
    buf_printf(out, "(%d)", typmod);
}
