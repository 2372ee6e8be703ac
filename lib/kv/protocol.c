#include "kv/protocol.h"

void put_span(Kv__Span *out, slice start, slice end)
{
    kv__span__init(out);
    out->start = pb_bytes(start);
    out->end = pb_bytes(end);
}

Kv__Span **put_spans(struct arena *a, const struct kv_span *spans, size_t count)
{
    Kv__Span **out = ARENA_ARRAY(a, Kv__Span *, count + 1);
    Kv__Span  *each = ARENA_ARRAY(a, Kv__Span, count + 1);

    for (size_t i = 0; i < count; i++) {
        put_span(&each[i], spans[i].start, spans[i].end);
        out[i] = &each[i];
    }
    return out;
}

ProtobufCBinaryData *put_keys(struct arena *a, const slice *keys, size_t count)
{
    ProtobufCBinaryData *out = ARENA_ARRAY(a, ProtobufCBinaryData, count + 1);

    for (size_t i = 0; i < count; i++)
        out[i] = pb_bytes(keys[i]);
    return out;
}

slice *take_keys(struct arena *a, const ProtobufCBinaryData *keys, size_t count)
{
    slice *out = ARENA_ARRAY(a, slice, count + 1);

    for (size_t i = 0; i < count; i++)
        out[i] = pb_slice(keys[i]);
    return out;
}

/* Returns the predecessor of `end`, ignoring keys that end in a long run of 0xff. */
slice key_below(struct arena *a, slice end)
{
    enum { TAIL = 32 };
    char *key;

    if (end.size == 0)
        return SLICE_LIT("\xff");
    if (end.data[end.size - 1] == 0)
        return slice_make(end.data, end.size - 1);
    key = arena_alloc(a, end.size + TAIL);
    memcpy(key, end.data, end.size);
    key[end.size - 1]--;
    memset(key + end.size, 0xff, TAIL);
    return slice_make(key, end.size + TAIL);
}

uint64_t commit_id(uint64_t txn_id, uint32_t attempt)
{
    /* Ids of one node differ in their low bits, and the factor scatters them. */
    return attempt <= 1 ? txn_id : (txn_id * UINT64_C(0x9e3779b97f4a7c15) + 2 * attempt) | 1;
}

status locks_have_moved(void)
{
    return status_new(ST_SERIALIZATION,
                      "could not serialize access: locks were lost when their data moved");
}
