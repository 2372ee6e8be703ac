#include "kv/feed_protocol.h"

#include "range/pb.h"

void feed_map_append(struct threshold_map *m, struct kv_span span, uint64_t value)
{
    threshold_map_add(m, span.start, value);
    if (span.end.size > 0)
        threshold_map_add(m, span.end, 0);
}

bool feed_map_find(const struct threshold_map *m, struct kv_span within, struct kv_span *out)
{
    size_t next = threshold_map_behind(m, within.start);

    if (next == 0 || m->steps[next - 1].ts == 0) {
        if (next == m->count)
            return false;
        within.start = m->steps[next++].start;
    }
    for (; next < m->count && key_is_below(m->steps[next].start, within.end); next++) {
        if (m->steps[next].ts == 0)
            within.end = m->steps[next].start;
    }
    *out = within;
    return key_is_below(within.start, within.end);
}

ProtobufCBinaryData feed_map_pack(const struct threshold_map *m, struct arena *a)
{
    SCOPED(buf) struct buf encoded = {.heap = arena_heap(a)};

    threshold_map_encode(m, &encoded);
    return pb_bytes(arena_copy(a, buf_slice(&encoded)));
}

status feed_map_unpack(ProtobufCBinaryData packed, struct arena *a, struct threshold_map *out)
{
    *out = (struct threshold_map){.arena = a};
    return threshold_map_decode(out, pb_slice(packed))
               ? STATUS_OK
               : status_new(ST_PROTOCOL_VIOLATION, "a range feed message has malformed key spans");
}
