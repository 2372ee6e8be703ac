/* lib/rpc/frame.h: the wire format: encodes and decodes frames (docs/reference/formats.md,
 * "Protocol between nodes"). No I/O.
 *
 *      0  checksum  u32, over bytes 4 to 32
 *      4  checksum  u32, over the payload
 *      8  size      u32, of the payload
 *     12  version   u8, of the protocol, as agreed in the handshake; 1 in a hello
 *     13  kind      u8
 *     14  method    u16; 0 where the kind needs none
 *     16  call      u64
 *     24  clock     u64, the newest timestamp that the sender knows of
 *     32  payload   a protobuf message; that of a request may begin with the context (below)
 *
 * Integers are little-endian, and checksums are CRC-32C. The header has its own checksum, so that a
 * corrupt size is never trusted. */
#ifndef LINERA_RPC_FRAME_H
#define LINERA_RPC_FRAME_H

#include <protobuf-c/protobuf-c.h>

#include "base/buf.h"
#include "base/status.h"
#include "env/request.h"
#include "hlc/hlc.h"

enum { FRAME_HEADER_SIZE = 32, FRAME_CONTEXT_SIZE_MAX = 40 };

/* The call id of a hello: "LINRPC\r\n". A peer that sends anything else first is not a node. */
#define FRAME_MAGIC UINT64_C(0x0a0d4350524e494c)
/* That of the empty hello with which a worker asks for a worker (worker.h): "LINWRK\r\n". */
#define FRAME_WORKER_MAGIC UINT64_C(0x0a0d4b52574e494c)

/*  name     number  what the payload is, and what `call` means */
#define FRAME_KINDS(X)                                                                             \
    X(HELLO, 1)   /* Hello; FRAME_MAGIC */                                                         \
    X(MESSAGE, 2) /* of a SEND method; 0 */                                                        \
    X(REQUEST, 3) /* of a CALL method; a number that the caller uses once per connection */        \
    X(ANSWER, 4)  /* the call's answer */                                                          \
    X(ERROR, 5)   /* Error: the call has failed; 0: the connection ends for this reason */         \
    X(CANCEL, 6)  /* nothing: the caller has stopped waiting */                                    \
    X(PING, 7)    /* nothing; any number */                                                        \
    X(PONG, 8)    /* Clock; the number of the ping */                                              \
    X(PACKED, 9)  /* other frames, compressed (pack.h); 0 */                                       \
    X(SPANS, 10)  /* a report of env/spans.h, before the response to a call that requested it */   \
    X(PIGGYBACK, 11) /* as MESSAGE, in either direction and on any connection (piggyback.h) */

enum frame_kind {
#define X(name, number) FRAME_##name = (number),
    FRAME_KINDS(X)
#undef X
};

struct frame {
    enum frame_kind kind;
    uint8_t         version;
    uint16_t        method;
    uint32_t        size; /* of the payload; frame_put() computes it */
    uint64_t        call;
    hlc_ts          clock;
};

/* Append the frame with `message`, or with an empty payload when it is NULL. */
void frame_put(struct buf *out, const struct frame *f, const ProtobufCMessage *message);

/* Write the header at `p`, before the f->size bytes of its payload. */
void frame_put_header(char *p, const struct frame *f);

/* As frame_put(), for a request. Its payload begins with the request context, unless that has
 * neither a trace nor a client. The context is encoded as field 2047 of the message, so older nodes
 * skip it.
 *
 *     fa 7f     the field's tag
 *     size      u8, below 128, of the rest; a reader skips what follows `weight`
 *     trace     u64
 *     client    varint; 0: the sender
 *     role      varint
 *     priority  varint; an unknown value counts as low
 *     spans     varint, omitted if 0 and last; an unknown value counts as all
 *     group     varint; this and the next are omitted if the weight is 0
 *     weight    varint */
void   frame_put_request(struct buf *out, const struct frame *f,
                         const struct request_context *context, const ProtobufCMessage *message);
/* Take the context off the payload of a request; zeroes if it has none. PROTOCOL_VIOLATION. */
status frame_take_context(slice *payload, struct request_context *out) MUST_CHECK;

/* Whether these bytes are the header of a hello, by its call id alone. */
bool frame_has_magic(const char header[FRAME_HEADER_SIZE]);
bool frame_has_worker_magic(const char header[FRAME_HEADER_SIZE]);

/* Splits a byte stream into frames. Memory grows with the bytes received, never with the size that
 * a header claims. */
struct frame_reader {
    struct heap *heap;
    size_t       payload_max;
    char        *data;
    size_t       capacity, size, at; /* the bytes between `at` and `size` are not consumed yet */
};

void frame_reader_init(struct frame_reader *r, struct heap *heap, size_t payload_max);
void frame_reader_deinit(struct frame_reader *r);

/* Return a buffer of at least one byte for the next read. Invalidates the results of
 * frame_reader_next(). May fail with OUT_OF_MEMORY. */
status frame_reader_reserve(struct frame_reader *r, char **to, size_t *size) MUST_CHECK;
void   frame_reader_advance(struct frame_reader *r, size_t size);

/* Take the next frame. *payload is valid until frame_reader_reserve(). NO_DATA: the frame is
 * incomplete. CORRUPT, PROTOCOL_VIOLATION, LIMIT_EXCEEDED: the rest of the stream is unreadable. */
status frame_reader_next(struct frame_reader *r, struct frame *out, slice *payload) MUST_CHECK;

#endif
