/* lib/env/http_client.h: an HTTP client for servers outside the cluster, based on libcurl. For real
 * workers only.
 *
 * A request goes only to its URL: the client allows only http and https, and uses no proxy,
 * redirect or .netrc. Requests run on a dedicated thread pool. The worker keeps connections open
 * for reuse. */
#ifndef LINERA_ENV_HTTP_CLIENT_H
#define LINERA_ENV_HTTP_CLIENT_H

#include "base/buf.h"
#include "env/env.h"

/* All fields are borrowed until the call returns. */
struct env_http_request {
    const char        *method, *url; /* a PUT or a POST has `body` */
    const char *const *headers;      /* "Name: value"; NULL-terminated */
    slice              body;
    const char        *ca_file; /* the only trusted CAs; NULL: the system's */
    size_t             answer_size_max;
    unsigned           stall_s;     /* timeout for connecting, and for a stalled transfer */
    uint64_t           deadline_us; /* for the whole request; 0: none */
};

struct env_http_answer {
    int        code;
    struct buf body;
    bool       has_length;        /* if false, the body may have been truncated undetected */
    char       content_range[80]; /* the header's value, or empty */
    uint64_t   retry_after_s;     /* from the Retry-After header; 0: none */
};

/* Returns OK for any complete response. The caller must call buf_deinit() on out->body, even after
 * an error. CONNECTION_FAILURE: a retry may succeed. CONFIG_ERROR: the certificate is not trusted,
 * or libcurl is missing. LIMIT_EXCEEDED: the response is too long. TIMED_OUT, CANCELLED. */
status MAY_YIELD env_http(struct env *env, const struct env_http_request *request,
                          struct env_http_answer *out) MUST_CHECK;

#endif
