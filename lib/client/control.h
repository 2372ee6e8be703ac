/* lib/client/control.h: how programs reach the control plane (docs/openapi.yaml): the flag --http,
 * then LINERA_HTTP, then this machine. Several addresses may be named, divided by commas: the first
 * that answers serves.
 *
 * Credentials come from the environment: the certificates in LINERA_CERTS, LINERA_USER with
 * LINERA_PASSWORD, or LINERA_API_TOKEN (credentials.h). Secrets travel only over TLS or loopback. */
#ifndef LINERA_CLIENT_CONTROL_H
#define LINERA_CLIENT_CONTROL_H

#include <cjson/cJSON.h>

#include "base/buf.h"
#include "base/status.h"

struct control;

/* `flag` is the value of --http or NULL; copied. Connects when it is first needed. On success *out
 * belongs to the caller. */
status control_open(const char *flag, struct control **out) MUST_CHECK;
void   control_close(struct control *c); /* Accepts NULL. */

/* Send one request and wait for at most `timeout_us` (0: no limit). `body` NULL: none. *out (may be NULL) is then
 * the caller's, to cJSON_Delete(). A problem document comes back as an error with its code, detail
 * and hint. CONNECTION_REFUSED: nobody answers, nothing was done. TIMED_OUT, CONNECTION_FAILURE:
 * a write may have been done or not. INSUFFICIENT_PRIVILEGE, INVALID_AUTHORIZATION: credentials
 * or a certificate were refused. */
status control_call(struct control *c, const char *method, const char *path, const cJSON *body,
                    uint64_t timeout_us, cJSON **out) MUST_CHECK;

/* Let the next request begin at the next address: the node in use hangs, or stops. */
void control_try_another(struct control *c);

/* Gets each piece of an answer as it comes. False ends the request. */
typedef bool control_part_fn(void *ctx, slice part);
/* GET an answer that has no end for a while. Errors as control_call(). */
status control_stream(struct control *c, const char *path, uint64_t timeout_us, control_part_fn *fn,
                      void *ctx) MUST_CHECK;

/* GET a text from a node, "HOST:PORT". */
status control_text(struct control *c, const char *address, const char *path, uint64_t timeout_us,
                    struct buf *out) MUST_CHECK;

struct control_reply {
    const char *address; /* the caller sets it, and afterwards frees `st` and `text` */
    status      st;
    struct buf  text;
};

/* As control_text() for each, side by side: silent nodes cost `timeout_us` once. TIMED_OUT means that
 * something has taken the connection, also if it has left the handshake of TLS unanswered. */
void control_get_each(const struct control *c, const char *path, uint64_t timeout_us,
                      struct control_reply *replies, size_t count);

#endif
