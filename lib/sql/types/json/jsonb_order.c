/* Order, hash and key encoding of jsonb (PostgreSQL 15, section 8.14.4).
 *
 * All three process the steps of a walk: a member's key, then the kind, then a scalar's content or
 * a container's count. As in PostgreSQL there is one exception: a top-level empty array sorts
 * before null. */
#include "base/keyenc.h"
#include "sql/types/json/json_ops.h"
#include "sql/types/json/jsonb.h"
#include "sql/types/order.h"
#include "sql/types/text/string.h"

int jsonb_scalar_compare(slice a, slice b)
{
    enum jsonb_kind kind = jsonb_kind(a);

    if (kind != jsonb_kind(b))
        return kind < jsonb_kind(b) ? -1 : 1;
    if (kind == JSONB_STRING)
        return slice_cmp(a, b);
    if (kind == JSONB_NUMBER)
        return numeric_compare((datum){.s = jsonb_number(a)}, (datum){.s = jsonb_number(b)});
    return jsonb_is_true(a) - jsonb_is_true(b);
}

uint64_t jsonb_scalar_hash(slice v)
{
    return jsonb_kind(v) == JSONB_NUMBER ? numeric_hash((datum){.s = jsonb_number(v)})
                                         : type_hash_bytes(v);
}

static bool is_least(slice v)
{
    return slice_eq(v, JSONB_EMPTY_ARRAY);
}

static int compare_steps(const struct jsonb_walk *a, const struct jsonb_walk *b)
{
    size_t count_a, count_b;
    int    c;

    if (a->closes || b->closes)
        return b->closes - a->closes;
    c = a->is_member ? slice_cmp(a->key, b->key) : 0;
    if (c == 0)
        c = jsonb_scalar_compare(a->value, b->value);
    if (c != 0 || jsonb_is_scalar(a->value))
        return c;
    count_a = jsonb_open(a->value).count;
    count_b = jsonb_open(b->value).count;
    return (count_a > count_b) - (count_a < count_b);
}

int jsonb_compare(datum a, datum b)
{
    return jsonb_compare_yielding(NULL, a, b);
}

int jsonb_compare_yielding(struct mem_account *account, datum a, datum b)
{
    struct jsonb_walk wa SCOPED(jsonb_walk), wb SCOPED(jsonb_walk);
    int c = is_least(b.s) - is_least(a.s);

    jsonb_walk_init(&wa, a.s);
    jsonb_walk_init(&wb, b.s);
    if (slice_eq(a.s, b.s))
        return 0;
    for (size_t i = 0; c == 0 && jsonb_walk_next(&wa) && jsonb_walk_next(&wb); i++) {
        c = compare_steps(&wa, &wb);
        value_step(account, i);
    }
    return c;
}

uint64_t jsonb_hash(datum v)
{
    return jsonb_hash_yielding(NULL, v);
}

uint64_t jsonb_hash_yielding(struct mem_account *account, datum v)
{
    struct jsonb_walk w SCOPED(jsonb_walk);
    uint64_t            h = 1;

    jsonb_walk_init(&w, v.s);
    for (size_t i = 0; jsonb_walk_next(&w); i++) {
        value_step(account, i);
        if (!w.closes && w.is_member)
            h = h * 31 + type_hash_bytes(w.key);
        h = h * 31 + (jsonb_is_scalar(w.value) ? jsonb_scalar_hash(w.value) : jsonb_kind(w.value));
    }
    return integer_hash((datum){.i = (int64_t)h});
}

static status encode_string(slice string, jsonb_string_fn *convert, void *ctx, struct buf *out)
{
    if (convert != NULL)
        TRY_RETURN(convert(ctx, &string));
    keyenc_put_bytes(out, string, KEY_ASC);
    return STATUS_OK;
}

static status encode_step(const struct jsonb_walk *w, jsonb_string_fn *convert, void *ctx,
                          struct buf *out)
{
    enum jsonb_kind kind = jsonb_kind(w->value);
    bool            exact;

    if (w->is_member)
        TRY_RETURN(encode_string(w->key, convert, ctx, out));
    buf_put_u8(out, (uint8_t)(1 + kind));
    if (kind == JSONB_STRING)
        return encode_string(jsonb_string(w->value), convert, ctx, out);
    if (kind == JSONB_NUMBER)
        numeric_key_encode((datum){.s = jsonb_number(w->value)}, out, &exact);
    else if (kind == JSONB_BOOL)
        keyenc_put_bool(out, jsonb_is_true(w->value), KEY_ASC);
    else if (kind != JSONB_NULL)
        keyenc_put_uint64(out, jsonb_open(w->value).count, KEY_ASC);
    return STATUS_OK;
}

status jsonb_order_key(slice v, jsonb_string_fn *convert, void *ctx, struct buf *out)
{
    struct jsonb_walk w SCOPED(jsonb_walk);

    jsonb_walk_init(&w, v);
    while (!is_least(v) && jsonb_walk_next(&w)) {
        if (!w.closes)
            TRY_RETURN(encode_step(&w, convert, ctx, out));
    }
    return STATUS_OK;
}

/* All steps are wrapped in one string, so that keyenc_skip() skips the whole value. */
void jsonb_key_encode(datum v, struct buf *out, bool *exact)
{
    struct buf steps SCOPED(buf);

    buf_init_like(&steps, out);
    st_clear(jsonb_order_key(v.s, NULL, NULL, &steps));
    keyenc_put_bytes(out, buf_slice(&steps), KEY_ASC);
    *exact = false;
}

/* Skips the key. It is never exact, so the value comes from the row. */
status jsonb_key_decode(struct arena *a, slice *key, datum *out)
{
    (void)a;
    out->s = JSONB_NULL_VALUE;
    return keyenc_peek(*key) == KEYENC_BYTES && keyenc_skip(key) ? STATUS_OK : key_corrupt("jsonb");
}
