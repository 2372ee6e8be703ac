/* lib/kv/protocol.h: encoding helpers for kv.proto that gateway and store share. */
#ifndef LINERA_KV_PROTOCOL_H
#define LINERA_KV_PROTOCOL_H

#include "kv/kv.pb-c.h"
#include "kv/request.h"
#include "range/pb.h"

void                 put_span(Kv__Span *out, slice start, slice end);
Kv__Span           **put_spans(struct arena *a, const struct kv_span *spans, size_t count);
ProtobufCBinaryData *put_keys(struct arena *a, const slice *keys, size_t count);
/* The keys are borrowed. */
slice               *take_keys(struct arena *a, const ProtobufCBinaryData *keys, size_t count);

/* A key that most likely lies in the range just below `end`. Reverse scans are routed by it. */
slice key_below(struct arena *a, slice end);

/* The id under which an attempt of a commit latches, stores records, and is remembered. To all of
 * these a later attempt is another transaction, so it cannot meet what an earlier one has left. */
uint64_t commit_id(uint64_t txn_id, uint32_t attempt);

/* The error for a request whose locks are not at the store where it expected them. */
status locks_have_moved(void) MUST_CHECK;

#endif
