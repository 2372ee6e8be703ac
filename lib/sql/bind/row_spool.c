#include "sql/bind/row_spool.h"

#include "base/assert.h"
#include "sql/routine_calls.h"
#include "sql/types/type.h"

/* ---- images ---- */

void row_image_put(const uint32_t *types, size_t count, const datum *values, const bool *nulls,
                   struct buf *out)
{
    for (size_t i = 0; i < count; i++) {
        buf_put_u8(out, nulls[i]);
        if (!nulls[i])
            type_value_encode(type_by_oid(types[i]), values[i], out);
    }
}

status row_image_get(const uint32_t *types, size_t count, slice image, datum *values, bool *nulls)
{
    for (size_t i = 0; i < count; i++) {
        ASSERT(image.size > 0);
        nulls[i] = image.data[0] != 0;
        image = slice_from(image, 1);
        if (!nulls[i])
            TRY_RETURN(type_value_decode(type_by_oid(types[i]), &image, &values[i]));
    }
    return STATUS_OK;
}

void batch_read_row(const struct batch *b, size_t position, datum *values, bool *nulls)
{
    size_t at = batch_live_row(b, position);

    for (size_t i = 0; i < b->column_count; i++) {
        nulls[i] = b->columns[i].may_be_null && b->columns[i].nulls[at];
        values[i] = b->columns[i].values[at];
    }
}

/* ---- reading ---- */

/* Another run of the same plan may begin the set again. */
struct reading {
    struct cursor_rows *spool;
    uint64_t            position, count;
};

static status next_row(struct fn_call *call, void **cursor, UNUSED const datum *args,
                       UNUSED const bool *nulls, datum *out, bool *out_nulls)
{
    const struct row_spool *s =
        CONTAINER_OF((struct function *)(uintptr_t)call->fn, struct row_spool, reader);
    struct reading *r = *cursor;
    slice           image;

    if (r == NULL) {
        *cursor = r = ARENA_NEW(call->call_arena, struct reading);
        *r = (struct reading){.spool = s->spool, .count = s->count};
    }
    if (r->position == r->count)
        return STATUS_NO_DATA;
    TRY_RETURN(call->context->routines->spool_get(r->spool, r->position++, &image));
    TRY_RETURN(arena_try_copy(call->arena, image, &image));
    return row_image_get(s->types, s->column_count, image, out, out_nulls);
}

static void *copy_of(struct arena *a, const void *items, size_t count, size_t size)
{
    return memcpy(arena_zalloc(a, count + 1, size), items, count * size);
}

struct table_ref *row_spool_ref(struct arena *a, struct row_spool *s)
{
    struct table_ref     *t = ARENA_NEW(a, struct table_ref);
    struct function_item *item = ARENA_NEW(a, struct function_item);
    size_t                count = item->column_count = s->column_count;

    s->reader.column_count = count;
    *t = (struct table_ref){.kind = TABLE_REF_FUNCTION,
                            .alias = s->name,
                            .column_count = count,
                            .column_names = copy_of(a, s->names, count, sizeof *s->names),
                            .column_types = copy_of(a, s->types, count, sizeof *s->types),
                            .column_typmods = ARENA_ARRAY(a, int32_t, count + 1),
                            .column_collations =
                                copy_of(a, s->collations, count, sizeof *s->collations),
                            .function = expr_new(a, EXPR_SET_CALL, OID_RECORD, -1, -1),
                            .function_items = item,
                            .row_spool = s};
    for (size_t i = 0; i < count; i++)
        t->column_typmods[i] = -1;
    t->function->call.fn = &s->reader;
    return t;
}

/* ---- filling ---- */

struct row_spool *row_spool_new(struct arena *a, const char *name, size_t columns_max)
{
    struct row_spool *s = ARENA_NEW(a, struct row_spool);

    s->name = name;
    s->names = ARENA_ARRAY(a, const char *, columns_max + 1);
    s->types = ARENA_ARRAY(a, uint32_t, columns_max + 1);
    s->collations = ARENA_ARRAY(a, uint32_t, columns_max + 1);
    s->reader = (struct function){.name = name,
                                  .kind = FUNCTION_SCALAR,
                                  .volatility = VOLATILITY_STABLE,
                                  .returns_set = true,
                                  .result_type = OID_RECORD,
                                  .column_types = s->types,
                                  .column_names = s->names,
                                  .set = next_row};
    return s;
}

void row_spool_add_column(struct row_spool *s, const char *name, uint32_t type, uint32_t collation)
{
    s->names[s->column_count] = name;
    s->types[s->column_count] = type;
    s->collations[s->column_count++] = collation != 0 ? collation : type_by_oid(type)->collation;
}

void row_spool_begin(struct row_spool *s, struct sql_context *c, struct arena *owner)
{
    s->context = c;
    s->spool = c->routines->spool_new(c, owner);
    s->count = 0;
}

status row_spool_add(struct row_spool *s, const datum *values, const bool *nulls)
{
    SCOPED(buf) struct buf image = {0};

    row_image_put(s->types, s->column_count, values, nulls, &image);
    TRY_RETURN(s->context->routines->spool_add(s->spool, buf_slice(&image)));
    s->count++;
    return sql_maybe_yield(s->context);
}

status row_spool_take(void *set, const struct batch *b)
{
    struct row_spool           *s = set;
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    datum                      *values = ARENA_ARRAY(a, datum, b->column_count + 1);
    bool                       *nulls = ARENA_ARRAY(a, bool, b->column_count + 1);

    ASSERT(b->column_count == s->column_count);
    for (size_t i = 0; i < batch_live_count(b); i++) {
        batch_read_row(b, i, values, nulls);
        TRY_RETURN(row_spool_add(s, values, nulls));
    }
    return STATUS_OK;
}
