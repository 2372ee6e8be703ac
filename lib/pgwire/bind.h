/* lib/pgwire/bind.h: parses the values of Bind messages: the current one, and pipelined ones that
 * are already buffered. */
#ifndef LINERA_PGWIRE_BIND_H
#define LINERA_PGWIRE_BIND_H

#include "pgwire/wire.h"
#include "sql/session/session.h"

/* `body`: all that follows the two names. *out is in `a`, and points into `body`. */
status bind_take_values(struct arena *a, slice body, struct bind_values *out) MUST_CHECK;
/* The same for the body of a FunctionCall. */
status bind_take_call(struct arena *a, slice body, uint32_t *function, struct bind_values *out)
    MUST_CHECK;

/* As result_sink.peek_execute. */
bool bind_peek_run(const struct wire *w, struct arena *a, size_t *offset,
                   struct pending_execute *out);
/* Whether the Execute for the Bind with this body has arrived, with at most a Describe in
 * between. */
bool bind_execute_follows(const struct wire *w, slice bind);

#endif
