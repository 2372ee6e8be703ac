/* lib/pgwire/wire.h: the framing and buffering of protocol 3.0 messages on a connection. Lengths
 * are validated before they are used or allocated.
 *
 *     type     1 byte; none in the startup phase
 *     length   4 bytes, big-endian; counts itself
 *     body */
#ifndef LINERA_PGWIRE_WIRE_H
#define LINERA_PGWIRE_WIRE_H

#include "base/buf.h"
#include "base/status.h"

struct conn;
struct heap;
struct recoder;

enum {
    WIRE_STARTUP_SIZE_MAX = 10000,       /* as PostgreSQL's MAX_STARTUP_PACKET_LENGTH */
    WIRE_MESSAGE_SIZE_MAX = 1 << 30,     /* as PostgreSQL's PQ_LARGE_MESSAGE_LIMIT */
    WIRE_SMALL_MESSAGE_SIZE_MAX = 10000, /* Sync, Flush, Close ... carry a name at the most */
};

/* A replacement for a socket. The calls behave like conn_read() and conn_write(). */
struct wire_port {
    status (*MAY_YIELD read)(struct wire_port *p, char *to, size_t size, size_t *count);
    status (*MAY_YIELD write)(struct wire_port *p, slice bytes);
};

struct wire {
    struct conn          *conn;
    struct wire_port     *port; /* may be NULL */
    struct env           *env;  /* for spans; may be NULL */
    struct buf            in;   /* in.data[in_at..in.size) has arrived and is not yet consumed */
    size_t                in_at;
    struct buf            out;          /* written and not yet sent */
    size_t                message_at;   /* where the message being built begins */
    uint64_t              sent;         /* bytes sent so far, for marks */
    size_t                notices_sent; /* the notices in this prefix of `out` were sent early */
    struct wire_digest   *digest;       /* digest.c; NULL before the first */
    struct mem_account   *account;      /* charged for large messages; NULL: none */
    size_t                in_paid;      /* bytes charged for the current incoming message */
    const struct recoder *recoder;      /* the session's; NULL before it is open */
    bool                  is_client;    /* it reads a server's messages, of any type */
};

/* Without `conn` and a port, output is discarded: only its digest is available. */
void wire_init(struct wire *w, struct conn *conn, struct heap *heap);
void wire_deinit(struct wire *w);
/* Set the memory account that is charged from now on; NULL: none. */
void wire_charge_to(struct wire *w, struct mem_account *account);

/* ---- in ---- */

/* The start-up packet: its body without the length. NO_DATA when the client left. MAY_YIELD. */
status wire_read_startup(struct wire *w, uint64_t deadline_us, slice *body) MUST_CHECK;
/* Read the next message; `body` is borrowed until the next read. NO_DATA: the client closed between
 * messages. PROTOCOL_VIOLATION: the frame is invalid, and the connection must end. TIMED_OUT: the
 * deadline (0: none) has passed. CANCELLED: nothing was consumed. OUT_OF_MEMORY: the message was
 * dropped, and the next one can be read. MAY_YIELD. */
status wire_read_message(struct wire *w, uint64_t deadline_us, char *type, slice *body) MUST_CHECK;
/* The same for a response during authentication. Any other message is refused before its body is
 * read, so an unauthenticated client cannot make the buffer grow. MAY_YIELD. */
status wire_read_password(struct wire *w, uint64_t deadline_us, slice *body) MUST_CHECK;
/* Whether unconsumed bytes are buffered. There must be none before a TLS handshake. */
bool   wire_has_input(const struct wire *w);
/* These bytes; borrowed until the next read. */
slice  wire_waiting(const struct wire *w);
/* Take a message off the front of such bytes. False: it is not complete. */
bool   wire_take_message(slice *rest, char *type, slice *body);

/* Take fields off the front of a body. PROTOCOL_VIOLATION (08P01), with PostgreSQL's message, if it
 * is too short. */
status wire_take_u8(slice *body, uint8_t *out) MUST_CHECK;
status wire_take_i16(slice *body, int16_t *out) MUST_CHECK;
status wire_take_i32(slice *body, int32_t *out) MUST_CHECK;
status wire_take_bytes(slice *body, size_t size, slice *out) MUST_CHECK;
status wire_take_cstr(slice *body, const char **out) MUST_CHECK;
status wire_take_end(slice body) MUST_CHECK; /* nothing may be left */

/* ---- out ---- */

void   wire_begin(struct wire *w, char type);
void   wire_end(struct wire *w);
/* Values of unknown size are written between these calls. The account is charged for them, and the
 * second call fails if they did not fit. */
void   wire_values_begin(struct wire *w);
status wire_values_end(struct wire *w) MUST_CHECK;
/* 54000 when the message being built is too large for any client. */
status wire_check_size(const struct wire *w) MUST_CHECK;
/* Drop the message being built, if any. */
void   wire_abandon(struct wire *w);

static inline void wire_put_i16(struct wire *w, int v)
{
    buf_put_u16be(&w->out, (uint16_t)v);
}

static inline void wire_put_i32(struct wire *w, int64_t v)
{
    buf_put_u32be(&w->out, (uint32_t)v);
}

/* A text in the client's encoding, and the zero byte that ends it. */
void wire_put_text(struct wire *w, slice text);

static inline void wire_put_cstr(struct wire *w, const char *text)
{
    wire_put_text(w, slice_cstr(text));
}

/* Discard all output that has not been sent yet. */
void   wire_forget(struct wire *w);
/* Send what was written. Blocks the fiber while the client does not read. MAY_YIELD. */
status wire_flush(struct wire *w) MUST_CHECK;
/* Send only the notices among the complete buffered messages. They stay in `out`, where marks and
 * digests count them, and wire_flush() skips them. Requires a `conn`. MAY_YIELD. */
status wire_send_notices(struct wire *w) MUST_CHECK;
/* Flush if the buffer has grown large. MAY_YIELD. */
status wire_flush_if_full(struct wire *w) MUST_CHECK;

/* A digest of the bytes written between begin and end, independent of flushes. wire_digest_flush()
 * is called before bytes are sent. */
void     wire_digest_begin(struct wire *w);
uint64_t wire_digest_end(struct wire *w);
void     wire_digest_flush(struct wire *w);

/* 'E' or 'N' with every field of the status. */
void wire_put_error(struct wire *w, char type, const char *severity, status st);

#endif
