/* lib/client/control.h: HTTP client for the control plane (docs/openapi.yaml).
 *
 * The address comes from --http, then LINERA_HTTP, and defaults to this machine. It may be a
 * comma-separated list; the first address that responds is used.
 *
 * Credentials come from the environment: the certificates in LINERA_CERTS, LINERA_USER with
 * LINERA_PASSWORD, or LINERA_API_TOKEN (credentials.h). Secrets are sent only over TLS or
 * loopback. */
#ifndef LINERA_CLIENT_CONTROL_H
#define LINERA_CLIENT_CONTROL_H

#include <cjson/cJSON.h>

#include "base/buf.h"
#include "base/status.h"

struct control;

/* `flag` is the value of --http, or NULL; it is copied. The connection is opened on first use. On
 * success the caller owns *out. */
status control_open(const char *flag, struct control **out) MUST_CHECK;
void   control_close(struct control *c); /* Accepts NULL. */

/* Send one request and wait for at most `timeout_us` (0: no limit). `body` and `out` may be NULL;
 * the caller must cJSON_Delete() *out. A problem document is returned as an error with its code,
 * detail and hint.
 * - CONNECTION_REFUSED: no node responded, and the request had no effect.
 * - TIMED_OUT, CONNECTION_FAILURE: a write may or may not have taken effect.
 * - INSUFFICIENT_PRIVILEGE, INVALID_AUTHORIZATION: the credentials or a certificate were
 *   rejected. */
status control_call(struct control *c, const char *method, const char *path, const cJSON *body,
                    uint64_t timeout_us, cJSON **out) MUST_CHECK;

/* Present this bearer token from now on, instead of other credentials. It is copied. */
void control_use_token(struct control *c, const char *token);

/* Start the next request at the next address, because the current node hangs or is shutting
 * down. */
void control_try_another(struct control *c);

/* Copy the host of the address that responded last, without brackets. */
void control_current_host(const struct control *c, char *out, size_t size);

/* Receives each chunk of a response as it arrives. Returning false ends the request. */
typedef bool control_part_fn(void *ctx, slice part);
/* GET a long-lived streaming response. Errors as for control_call(). */
status control_stream(struct control *c, const char *path, uint64_t timeout_us, control_part_fn *fn,
                      void *ctx) MUST_CHECK;

/* GET a text response from the node at "HOST:PORT". */
status control_text(struct control *c, const char *address, const char *path, uint64_t timeout_us,
                    struct buf *out) MUST_CHECK;

struct control_reply {
    const char *address; /* set by the caller, which later frees `st` and `text` */
    status      st;
    struct buf  text;
};

/* Like control_text() for each address, but concurrently, so unresponsive nodes cost `timeout_us`
 * only once. TIMED_OUT means that the connection was accepted, even if the TLS handshake did not
 * complete. */
void control_get_each(const struct control *c, const char *path, uint64_t timeout_us,
                      struct control_reply *replies, size_t count);

#endif
