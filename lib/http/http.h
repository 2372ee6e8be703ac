/* lib/http/http.h: an HTTP server. It knows the protocol; its user answers the requests. */
#ifndef LINERA_HTTP_HTTP_H
#define LINERA_HTTP_HTTP_H

#include <stdint.h>

#include "base/buf.h"
#include "base/status.h"
#include "http/method.h"

struct env;
struct http_server;

enum {
    HTTP_ARGUMENTS_MAX = 8,
    HTTP_BODY_MAX = 64 << 10,
    HTTP_KEY_MAX = 200,
    HTTP_PATH_MAX = 4 << 10,
    HTTP_HEADERS_MAX = 16 << 10
};

/* "/path?name=value", decoded. */
struct http_request {
    enum http_method method; /* 0: an unknown one */
    char            *path;
    size_t           argument_count;
    struct http_argument {
        char *name, *value;
    } arguments[HTTP_ARGUMENTS_MAX];
    struct buf body;
    char      *idempotency_key; /* NULL: none */
    char       peer[64];        /* the client's numeric address */
};

struct http_reply {
    int         code;
    const char *content_type;
    unsigned    allowed; /* methods, with 405 */
    bool        replayed;
    struct buf  body;
};

/* Answer a request, in a fiber of the worker. */
typedef void MAY_YIELD http_serve_fn(void *ctx, const struct http_request *r,
                                     struct http_reply *out);

struct http_options {
    const char    *host;
    uint16_t       port; /* 0: any free one */
    http_serve_fn *serve;
    void          *ctx;
};

/* Listen and serve. OBJECT_IN_USE: the port is taken. */
status         http_server_start(struct env *env, const struct http_options *options,
                                 struct http_server **out) MUST_CHECK;
uint16_t       http_server_port(const struct http_server *s);
/* Requests under way are cancelled, and their answers sent. Accepts NULL. */
void MAY_YIELD http_server_stop(struct http_server *s);

#endif
