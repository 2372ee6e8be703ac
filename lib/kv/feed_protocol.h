/* lib/kv/feed_protocol.h: definitions that gateway and store share for range feeds (feed.h). */
#ifndef LINERA_KV_FEED_PROTOCOL_H
#define LINERA_KV_FEED_PROTOCOL_H

#include "base/status.h"
#include "kv/feed.pb-c.h"
#include "range/replica/threshold_map.h"

typedef Linera__Feed__Request feed_request;
typedef Linera__Feed__Answer  feed_answer;

enum { FEED_WAIT_US = 60 * 1000 * 1000 }; /* after which a store answers an idle wait */

/* Map the span to `value`. It must not begin below the end of the last one. */
void feed_map_append(struct threshold_map *m, struct kv_span span, uint64_t value);
/* Find the first run of keys in `within` that do not map to 0. *out borrows from both. */
bool feed_map_find(const struct threshold_map *m, struct kv_span within, struct kv_span *out);

/* The result is in `a`. */
ProtobufCBinaryData feed_map_pack(const struct threshold_map *m, struct arena *a);
/* *out is in `a`, and must not be merged into or freed. PROTOCOL_VIOLATION. */
status feed_map_unpack(ProtobufCBinaryData packed, struct arena *a, struct threshold_map *out)
    MUST_CHECK;

#endif
