#include "sql/exec/distributed/packed_columns.h"

enum { AS_VALUES = 0, AS_INTEGERS = 1 };

/* ---- packing ---- */

static void pack_nulls(const struct vector *v, struct live_rows live, struct buf *out)
{
    buf_put_u8(out, v->nulls != NULL);
    for (size_t i = 0; v->nulls != NULL && i < live.count; i++)
        buf_put_u8(out, v->nulls[live_row(live, i)]);
}

static void pack_integers(struct vector *v, struct live_rows live, struct arena *a, struct buf *out)
{
    uint64_t *distances = arena_alloc(a, live.count * sizeof *distances), bits = 0;
    uint8_t  *plane = arena_alloc(a, live.count), width = 0;

    vector_find_bounds(v, live);
    for (size_t i = 0; i < live.count; i++) {
        size_t row = live_row(live, i);

        distances[i] = vector_is_null(v, row) ? 0 : (uint64_t)v->ints[row] - (uint64_t)v->low;
        bits |= distances[i];
    }
    for (; bits != 0; bits >>= 8)
        width++;
    buf_put_u8(out, v->scale);
    buf_put_varint(out, zigzag(v->low));
    buf_put_u8(out, width);
    for (unsigned shift = 0; shift < 8U * width; shift += 8) {
        for (size_t i = 0; i < live.count; i++)
            plane[i] = (uint8_t)(distances[i] >> shift);
        buf_append(out, plane, live.count);
    }
}

/* Numerics that are datums already may never be needed as integers. */
static void pack_column(const struct type *t, struct vector *v, struct live_rows live,
                        struct arena *a, struct buf *out)
{
    bool is_integer =
        (v->form != VECTOR_DATUMS || t->oid != OID_NUMERIC) && vector_to_ints(v, live, a);

    buf_put_u8(out, is_integer ? AS_INTEGERS : AS_VALUES);
    pack_nulls(v, live, out);
    if (is_integer)
        pack_integers(v, live, a, out);
    for (size_t i = 0; !is_integer && i < live.count; i++)
        if (!vector_is_null(v, live_row(live, i)))
            type_value_encode(t, vector_value(v, live_row(live, i), a), out);
}

status columns_pack(const struct row_shape *shape, struct vector_batch *b, struct arena *scratch,
                    struct buf *out)
{
    ASSERT(b->live.count > 0);
    buf_put_varint(out, b->live.count);
    for (size_t i = 0; i < shape->count; i++) {
        TRY_RETURN(vector_load(&b->columns[i], b->live));
        pack_column(shape->types[i], &b->columns[i], b->live, scratch, out);
    }
    return STATUS_OK;
}

/* ---- unpacking ---- */

static status malformed(void)
{
    return status_new(ST_PROTOCOL_VIOLATION, "malformed rows from another node");
}

static bool unpack_nulls(slice *in, size_t count, struct arena *a, struct vector *v)
{
    bool *nulls = arena_alloc(a, count * sizeof *nulls);
    slice bytes;

    if (!take_bytes(in, count, &bytes))
        return false;
    for (size_t i = 0; i < count; i++)
        nulls[i] = bytes.data[i] != 0;
    v->nulls = nulls;
    return true;
}

static bool has_sound_bounds(const struct type *t, const struct vector *v)
{
    if (t->oid == OID_NUMERIC)
        return v->scale <= VECTOR_SCALE_MAX;
    if (t->datum_kind == DATUM_BOOL)
        return v->scale == 0 && v->low >= 0 && v->high <= 1;
    return t->datum_kind == DATUM_INT && v->scale == 0 &&
           type_value_is_sound(t, (datum){.i = v->low}) &&
           type_value_is_sound(t, (datum){.i = v->high});
}

static bool unpack_integers(slice *in, const struct type *t, size_t count, struct arena *a,
                            struct vector *v)
{
    uint64_t *words = arena_alloc(a, count * sizeof *words), low;
    slice     scale, width, plane;

    if (!take_bytes(in, 1, &scale) || !take_varint(in, &low) || !take_bytes(in, 1, &width) ||
        (uint8_t)width.data[0] > sizeof *words)
        return false;
    low = (uint64_t)unzigzag(low);
    for (size_t i = 0; i < count; i++)
        words[i] = low;
    for (unsigned shift = 0; shift < 8U * (uint8_t)width.data[0]; shift += 8) {
        if (!take_bytes(in, count, &plane))
            return false;
        for (size_t i = 0; i < count; i++)
            words[i] += (uint64_t)(uint8_t)plane.data[i] << shift;
    }
    v->form = VECTOR_INTS;
    v->ints = (const int64_t *)words;
    v->scale = (uint8_t)scale.data[0];
    vector_find_bounds(v, all_rows(count));
    return has_sound_bounds(t, v);
}

static status unpack_column(slice *in, const struct type *t, size_t count, struct arena *a,
                            struct vector *v)
{
    slice  head;
    datum *values;

    v->type = t->oid;
    if (!take_bytes(in, 2, &head) || (head.data[1] != 0 && !unpack_nulls(in, count, a, v)))
        return malformed();
    if (head.data[0] != AS_VALUES)
        return head.data[0] == AS_INTEGERS && unpack_integers(in, t, count, a, v) ? STATUS_OK
                                                                                  : malformed();
    v->form = VECTOR_DATUMS;
    v->datums = values = ARENA_ARRAY(a, datum, count);
    for (size_t i = 0; i < count; i++)
        if (!vector_is_null(v, i))
            TRY_RETURN(type_value_decode(t, in, &values[i]));
    return STATUS_OK;
}

status columns_unpack(struct packed_rows *rows, const struct row_shape *shape, size_t rows_max,
                      struct arena *a, const struct vector_batch **out)
{
    struct vector_batch *b = ARENA_NEW(a, struct vector_batch);
    uint64_t             count;

    if (!take_varint(&rows->bytes, &count) || count == 0 || count > rows->count || count > rows_max)
        return malformed();
    rows->count -= count;
    *b = (struct vector_batch){all_rows((size_t)count), shape->count,
                               ARENA_ARRAY(a, struct vector, shape->count)};
    for (size_t i = 0; i < shape->count; i++)
        TRY_RETURN(unpack_column(&rows->bytes, shape->types[i], b->live.count, a, &b->columns[i]));
    *out = b;
    return STATUS_OK;
}
