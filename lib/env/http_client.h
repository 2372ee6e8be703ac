/* lib/env/http_client.h: requests to servers outside the cluster, by libcurl; real workers only.
 *
 * A request goes to its URL and nowhere else: only http and https, no proxy, no redirect, no .netrc.
 * It runs on a thread that nothing else uses. The worker keeps connections for later requests. */
#ifndef LINERA_ENV_HTTP_CLIENT_H
#define LINERA_ENV_HTTP_CLIENT_H

#include "base/buf.h"
#include "env/env.h"

/* All is borrowed until the call returns. */
struct env_http_request {
    const char        *method, *url; /* a PUT or a POST has `body` */
    const char *const *headers;      /* "Name: value", ended by NULL */
    slice              body;
    const char        *ca_file; /* the only authorities to trust; NULL: the system's */
    size_t             answer_size_max;
    unsigned           stall_s; /* without a connection, or with next to no progress */
};

struct env_http_answer {
    int        code;
    struct buf body;
    bool       has_length;        /* else a broken connection may have cut the body unseen */
    char       content_range[80]; /* the header's value, or empty */
    uint64_t   retry_after_s;     /* of the header Retry-After; 0: none */
};

/* OK for any complete answer. The caller ends out->body with buf_deinit(), also after an error.
 * CONNECTION_FAILURE: another try may work. CONFIG_ERROR: the certificate is not trusted, or libcurl
 * is missing. LIMIT_EXCEEDED: the answer is too long. CANCELLED. */
status MAY_YIELD env_http(struct env *env, const struct env_http_request *request,
                          struct env_http_answer *out) MUST_CHECK;

#endif
