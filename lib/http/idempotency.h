/* lib/http/idempotency.h: answers for writes that arrive twice. */
#ifndef LINERA_HTTP_IDEMPOTENCY_H
#define LINERA_HTTP_IDEMPOTENCY_H

#include "http/http.h"

/* What was done lately under which Idempotency-Key. */
struct idempotency *idempotency_new(struct heap *heap);
void                idempotency_free(struct idempotency *d); /* Accepts NULL. */
/* True: go on, and call the end when it is done. False: `out` is the answer. Only the same
 * `caller` gets an answer again. */
bool idempotency_begin(struct idempotency *d, const struct http_request *r, const char *caller,
                       struct http_reply *out);
void idempotency_end(struct idempotency *d, const struct http_request *r, const char *caller,
                     const struct http_reply *reply);

#endif
