/* lib/http/wire.h: requests and replies as bytes on a connection (RFC 9112).
 *
 * The reader is strict. It refuses whatever two parsers could frame differently, so a proxy in front
 * of the node cannot be made to pass on a hidden request. */
#ifndef LINERA_HTTP_WIRE_H
#define LINERA_HTTP_WIRE_H

#include "base/arena.h"
#include "env/net.h"
#include "http/http.h"

struct http_wire {
    struct env  *env;
    struct conn *conn;
    struct buf   in; /* received; the first `taken` bytes are parsed */
    size_t       taken;
    bool         is_streaming, has_sent_head; /* the last reply goes out in parts */
    /* Of the last request. */
    bool         wants_no_body, is_last;
    bool         is_from_script; /* of a page that asks for passwords by itself */
};

/* Read the next request into *out, whose body is empty; its texts are in `a`. PROTOCOL_VIOLATION:
 * *problem says what is wrong, and must be the last reply. Other errors: no reply is due. */
status MAY_YIELD http_wire_read(struct http_wire *w, struct arena *a, uint64_t deadline_us,
                                struct http_request *out, struct http_reply *problem) MUST_CHECK;

/* Append the headers that every reply has for browsers: no cache, no frame, no foreign code. */
void http_wire_put_guards(struct buf *head);

status MAY_YIELD http_wire_write(struct http_wire *w, const struct http_reply *reply,
                                 uint64_t deadline_us) MUST_CHECK;

#endif
