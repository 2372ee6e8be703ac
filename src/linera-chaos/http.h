/* src/linera-chaos/http.h: one question to a node's control plane. */
#ifndef LINERA_CHAOS_HTTP_H
#define LINERA_CHAOS_HTTP_H

#include <cjson/cJSON.h>

#include "base/status.h"

/* Send `method` for `path` to "HOST:PORT" or a URL, with a JSON body or NULL, and wait for
 * `timeout_ms` at the most. Credentials and *answer are those of control_call().
 * CONNECTION_REFUSED: nobody answers. UNDEFINED_OBJECT: there is no such page.
 * INSUFFICIENT_PRIVILEGE: the credentials are refused. SYSTEM_ERROR: any other error. */
status http_ask(const char *address, const char *method, const char *path, const char *body,
                long timeout_ms, cJSON **answer) MUST_CHECK;

#endif
