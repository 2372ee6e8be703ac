#include "storage/batch.h"

#include "base/assert.h"

enum {
    RESERVE_VALUE_BYTES_MAX = 16 << 10, /* in a batch that frees space; mostly descriptors */
    OP_OVERHEAD = 64, /* upper bound on an operation's bytes besides key and value */
};

void engine_batch_init(struct engine_batch *b, struct heap *heap)
{
    buf_init(&b->ops, heap);
    b->count = 0;
}

void engine_batch_deinit(struct engine_batch *b)
{
    buf_deinit(&b->ops);
    b->count = 0;
}

void engine_batch_reset(struct engine_batch *b)
{
    buf_reset(&b->ops);
    b->count = 0;
}

bool engine_batch_is_empty(const struct engine_batch *b)
{
    return b->count == 0;
}

size_t engine_batch_size(const struct engine_batch *b)
{
    return b->ops.size;
}

static status check_sizes(const struct engine_batch *b, slice key, slice value)
{
    size_t size = b->ops.size + key.size + value.size + OP_OVERHEAD;

    if (key.size > ENGINE_KEY_SIZE_MAX)
        return status_too_large("key", key.size, ENGINE_KEY_SIZE_MAX);
    if (value.size > ENGINE_VALUE_SIZE_MAX)
        return status_too_large("value", value.size, ENGINE_VALUE_SIZE_MAX);
    if (size > ENGINE_BATCH_SIZE_MAX)
        return status_hint(status_too_large("write batch", size, ENGINE_BATCH_SIZE_MAX),
                           "Split the change into smaller transactions.");
    return STATUS_OK;
}

static void put_op(struct engine_batch *b, enum batch_op_kind kind, slice first)
{
    buf_put_u8(&b->ops, (uint8_t)kind);
    buf_put_sized(&b->ops, first);
    b->count++;
}

status engine_batch_put(struct engine_batch *b, slice key, hlc_ts ts, slice value)
{
    ASSERT(key.size > 0);
    TRY_RETURN(check_sizes(b, key, value));
    put_op(b, BATCH_PUT, key);
    buf_put_u64be(&b->ops, ts);
    buf_put_sized(&b->ops, value);
    return STATUS_OK;
}

static status put_version_op(struct engine_batch *b, enum batch_op_kind kind, slice key, hlc_ts ts)
{
    ASSERT(key.size > 0);
    TRY_RETURN(check_sizes(b, key, SLICE_EMPTY));
    put_op(b, kind, key);
    buf_put_u64be(&b->ops, ts);
    return STATUS_OK;
}

status engine_batch_delete(struct engine_batch *b, slice key, hlc_ts ts)
{
    return put_version_op(b, BATCH_DELETE, key, ts);
}

status engine_batch_clear_version(struct engine_batch *b, slice key, hlc_ts ts)
{
    return put_version_op(b, BATCH_CLEAR_VERSION, key, ts);
}

static status put_range_op(struct engine_batch *b, enum batch_op_kind kind, slice start, slice end)
{
    TRY_RETURN(check_sizes(b, start, SLICE_EMPTY));
    TRY_RETURN(check_sizes(b, end, SLICE_EMPTY));
    put_op(b, kind, start);
    buf_put_sized(&b->ops, end);
    return STATUS_OK;
}

status engine_batch_clear_range(struct engine_batch *b, slice start, slice end)
{
    return put_range_op(b, BATCH_CLEAR_RANGE, start, end);
}

status engine_batch_clear_meta(struct engine_batch *b, slice start, slice end)
{
    return put_range_op(b, BATCH_CLEAR_META, start, end);
}

status engine_batch_put_meta(struct engine_batch *b, slice key, slice value)
{
    ASSERT(key.size > 0);
    TRY_RETURN(check_sizes(b, key, value));
    put_op(b, BATCH_PUT_META, key);
    buf_put_sized(&b->ops, value);
    return STATUS_OK;
}

status engine_batch_delete_meta(struct engine_batch *b, slice key)
{
    ASSERT(key.size > 0);
    TRY_RETURN(check_sizes(b, key, SLICE_EMPTY));
    put_op(b, BATCH_DELETE_META, key);
    return STATUS_OK;
}

status engine_batch_set_applied(struct engine_batch *b, uint64_t range_id, uint64_t index)
{
    TRY_RETURN(check_sizes(b, SLICE_EMPTY, SLICE_EMPTY));
    buf_put_u8(&b->ops, BATCH_APPLIED);
    buf_put_varint(&b->ops, range_id);
    buf_put_varint(&b->ops, index);
    b->count++;
    return STATUS_OK;
}

status engine_batch_append_encoded(struct engine_batch *b, slice encoded)
{
    struct batch_op op;
    slice           rest = encoded;
    size_t          count = 0;

    for (; rest.size > 0; count++)
        if (!batch_take_op(&rest, &op))
            return status_new(ST_CORRUPT, "malformed write batch at byte %zu",
                              encoded.size - rest.size);
    if (encoded.size > ENGINE_BATCH_SIZE_MAX - b->ops.size)
        return status_too_large("write batch", b->ops.size + encoded.size, ENGINE_BATCH_SIZE_MAX);
    buf_append_slice(&b->ops, encoded);
    b->count += count;
    return STATUS_OK;
}

static bool take_key(slice *s, slice *out)
{
    return take_sized(s, out) && out->size > 0 && out->size <= ENGINE_KEY_SIZE_MAX;
}

static bool take_range(slice *s, struct batch_op *out)
{
    return take_sized(s, &out->key) && take_sized(s, &out->end) &&
           out->key.size <= ENGINE_KEY_SIZE_MAX && out->end.size <= ENGINE_KEY_SIZE_MAX;
}

static bool take_ts(slice *s, hlc_ts *out)
{
    slice bytes;

    if (!take_bytes(s, sizeof *out, &bytes))
        return false;
    *out = get_u64be(bytes.data);
    return true;
}

static bool take_value(slice *s, slice *out)
{
    return take_sized(s, out) && out->size <= ENGINE_VALUE_SIZE_MAX;
}

static bool take_body(slice *s, struct batch_op *out)
{
    switch (out->kind) {
    case BATCH_PUT:
        return take_key(s, &out->key) && take_ts(s, &out->ts) && take_value(s, &out->value);
    case BATCH_DELETE:
    case BATCH_CLEAR_VERSION:
        return take_key(s, &out->key) && take_ts(s, &out->ts);
    case BATCH_CLEAR_RANGE:
    case BATCH_CLEAR_META:
        return take_range(s, out);
    case BATCH_PUT_META:
        return take_key(s, &out->key) && take_value(s, &out->value);
    case BATCH_DELETE_META:
        return take_key(s, &out->key);
    case BATCH_APPLIED:
        return take_varint(s, &out->range_id) && take_varint(s, &out->index);
    }
    return false;
}

bool batch_take_op(slice *encoded, struct batch_op *out)
{
    slice rest = *encoded;

    if (rest.size == 0)
        return false;
    *out = (struct batch_op){.kind = (enum batch_op_kind)(uint8_t)rest.data[0]};
    rest = slice_from(rest, 1);
    if (!take_body(&rest, out))
        return false;
    *encoded = rest;
    return true;
}

slice batch_take_size(slice *encoded, size_t size)
{
    slice           all = *encoded;
    struct batch_op op;

    while (all.size - encoded->size < size && batch_take_op(encoded, &op))
        ;
    return slice_make(all.data, all.size - encoded->size);
}

bool batch_may_use_reserve(slice encoded)
{
    struct batch_op op;
    size_t          bytes = 0;
    bool            puts = false, frees = false;

    while (bytes <= RESERVE_VALUE_BYTES_MAX && batch_take_op(&encoded, &op)) {
        puts = puts || op.kind == BATCH_PUT;
        frees = frees || op.kind == BATCH_DELETE || op.kind == BATCH_DELETE_META ||
                op.kind == BATCH_CLEAR_RANGE || op.kind == BATCH_CLEAR_VERSION;
        bytes += op.value.size;
    }
    return (frees || !puts) && bytes <= RESERVE_VALUE_BYTES_MAX;
}

bool batch_is_valid(slice encoded)
{
    struct batch_op op;

    while (batch_take_op(&encoded, &op))
        ;
    return encoded.size == 0;
}

static bool is_version(enum batch_op_kind kind)
{
    return kind == BATCH_PUT || kind == BATCH_DELETE || kind == BATCH_CLEAR_VERSION;
}

void engine_batch_restamp(struct engine_batch *b, hlc_ts ts)
{
    slice           rest = engine_batch_encoded(b);
    struct batch_op op;

    while (batch_take_op(&rest, &op)) {
        if (is_version(op.kind))
            put_u64be(b->ops.data + (op.key.data + op.key.size - b->ops.data), ts);
    }
}

bool batch_pack(slice encoded, struct buf *out)
{
    char           *head = buf_reserve(out, sizeof(hlc_ts) + encoded.size);
    char           *to = head + sizeof(hlc_ts);
    const char     *from = encoded.data; /* the first byte that is not copied yet */
    const char     *end = encoded.data + encoded.size;
    size_t          versions = 0;
    struct batch_op op;

    while (batch_take_op(&encoded, &op)) {
        if (!is_version(op.kind))
            continue;
        const char *ts = op.key.data + op.key.size;

        if (versions++ == 0)
            put_u64be(head, op.ts);
        if (op.ts != get_u64be(head))
            return false;
        to = mempcpy(to, from, (size_t)(ts - from));
        from = ts + sizeof(hlc_ts);
    }
    if (versions < 2 || encoded.size > 0)
        return false;
    to = mempcpy(to, from, (size_t)(end - from));
    buf_advance(out, (size_t)(to - head));
    return true;
}

/* *from: the first byte that is not copied yet. */
static bool unpack_op(struct buf *out, hlc_ts ts, const char **from, slice *rest)
{
    struct batch_op op = {.kind = (enum batch_op_kind)(uint8_t)rest->data[0]};

    if (!is_version(op.kind))
        return batch_take_op(rest, &op);
    *rest = slice_from(*rest, 1);
    if (!take_key(rest, &op.key))
        return false;
    const char *key_end = op.key.data + op.key.size;

    buf_append(out, *from, (size_t)(key_end - *from));
    buf_put_u64be(out, ts);
    *from = key_end;
    return op.kind != BATCH_PUT || take_value(rest, &op.value);
}

status engine_batch_append_packed(struct engine_batch *b, slice packed)
{
    size_t      size = b->ops.size, count = 0;
    hlc_ts      ts = 0;
    bool        is_sound = take_ts(&packed, &ts);
    const char *from = packed.data, *end = from + packed.size;

    for (; is_sound && packed.size > 0; count++)
        is_sound = unpack_op(&b->ops, ts, &from, &packed) && b->ops.size <= ENGINE_BATCH_SIZE_MAX;
    if (!is_sound) {
        b->ops.size = size;
        return status_new(ST_CORRUPT, "malformed packed write batch");
    }
    buf_append(&b->ops, from, (size_t)(end - from));
    b->count += count;
    return STATUS_OK;
}
