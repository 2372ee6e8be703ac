/* lib/rpc/message.h: payloads of frames to messages, and errors to payloads and back. */
#ifndef LINERA_RPC_MESSAGE_H
#define LINERA_RPC_MESSAGE_H

#include <protobuf-c/protobuf-c.h>

#include "base/arena.h"
#include "base/hmap.h"
#include "base/status.h"
#include "rpc/frame.h"

enum { MESSAGE_NESTING_MAX = 100 };

/* Remembers which types contain themselves. */
struct message_types {
    struct umap recursive;
};

void message_types_init(struct message_types *t, struct heap *heap);
void message_types_deinit(struct message_types *t);

/* Unpack into `arena`. The library recurses without a limit and allocates what small input asks
 * for, so both are bounded here. PROTOCOL_VIOLATION: these bytes are not a
 * message of the type, or it is nested deeper than MESSAGE_NESTING_MAX. OUT_OF_MEMORY. */
status message_unpack(struct message_types *t, const ProtobufCMessageDescriptor *type, slice packed,
                      struct arena *arena, ProtobufCMessage **out) MUST_CHECK;

/* The same for the value of a row. CORRUPT: "<what> is damaged". */
status message_from_row(const ProtobufCMessageDescriptor *type, slice value, const char *what,
                        struct arena *arena, ProtobufCMessage **out) MUST_CHECK;
/* The packed form, in `arena`. */
slice  message_pack(const ProtobufCMessage *m, struct arena *arena);

/* Append an ERROR frame that says `st`. */
void   error_put(struct buf *out, const struct frame *f, status st);
/* The payload of such a frame, in `arena`. */
slice  error_pack(status st, struct arena *arena);
/* The status that error_put() was given; PROTOCOL_VIOLATION when the payload is none. Never OK. */
status error_get(struct heap *heap, slice payload) MUST_CHECK;

#endif
