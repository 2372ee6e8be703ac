#include "http/http.h"

#include <arpa/inet.h>
#include <errno.h>
#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/env.h"
#include "base/list.h"
#include "http/reply.h"

struct http_server {
    struct env         *env;
    struct http_options options;
    struct MHD_Daemon  *daemon;
    uint16_t            port;
    struct list         running;  /* requests that fibers of the worker answer */
    _Atomic bool        stopping; /* http.c says what orders these three */
    _Atomic unsigned    suspended, open;
    struct list         silent; /* the HTTP thread's: connections without a request, oldest first */
    size_t              silent_count;
};

enum { REPLY_GRACE_US = 1000 * 1000, REPLY_POLL_US = 1000 };
enum { CONNECTIONS_MAX = 64, SILENT_MAX = CONNECTIONS_MAX / 2 };

/* One request between the two threads. The HTTP thread makes it and suspends the connection; the
 * worker fills `reply` and resumes. MHD's own lock orders the two: what was written before the
 * resume is seen after it.
 *
 * The end is ordered by counting. The HTTP thread counts a request in `suspended` before it looks
 * at `stopping`; the worker sets `stopping` before it looks at `suspended`. So either the HTTP
 * thread sees the end and answers by itself, or the worker sees the request and waits for it: MHD
 * must not be stopped while a connection is suspended. */
/* What the library reads of a request before it asks; what does not fit gets an error of its own,
 * which is no JSON. */
enum { LIBRARY_MEMORY = 256 << 10 };

struct request {
    struct http_server    *server;
    struct MHD_Connection *connection;
    struct http_request    asked;
    struct http_reply      reply;
    struct fiber          *fiber; /* that answers it */
    struct list            link;  /* in the server's list, meanwhile */
    bool                   handed_over, answered, too_large;
};

/* ---- on the worker ---- */

static void answer_on_worker(struct env *env, void *arg)
{
    struct request     *r = arg;
    struct http_server *s = r->server;

    r->fiber = fiber_self(env);
    list_push_back(&s->running, &r->link);
    if (s->stopping)
        http_problem(&r->reply, MHD_HTTP_SERVICE_UNAVAILABLE, "stopping", "the node is stopping");
    else
        s->options.serve(s->options.ctx, &r->asked, &r->reply);
    list_remove(&r->link);
    r->answered = true;
    MHD_resume_connection(r->connection); /* from here on the request is the HTTP thread's */
    s->suspended--;
}

/* ---- on the HTTP thread ---- */

static const struct {
    const char      *name;
    enum http_method method;
} methods[] = {
    {MHD_HTTP_METHOD_GET, HTTP_GET},       {MHD_HTTP_METHOD_HEAD, HTTP_GET},
    {MHD_HTTP_METHOD_POST, HTTP_POST},     {MHD_HTTP_METHOD_PUT, HTTP_PUT},
    {MHD_HTTP_METHOD_DELETE, HTTP_DELETE},
};

/* 0: one that no page has. */
static enum http_method find_method(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (strcmp(methods[i].name, name) == 0)
            return methods[i].method;
    }
    return 0;
}

static void add_allow(struct MHD_Response *response, unsigned allowed)
{
    char text[64] = "";

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if ((allowed & methods[i].method) != 0)
            snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s",
                     text[0] != '\0' ? ", " : "", methods[i].name);
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, text);
}

static enum MHD_Result send_reply(struct request *r)
{
    struct MHD_Response *response = MHD_create_response_from_buffer(
        r->reply.body.size, r->reply.body.data, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result;

    if (response == NULL)
        return MHD_NO;
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, r->reply.content_type);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    if (r->reply.code == MHD_HTTP_METHOD_NOT_ALLOWED)
        add_allow(response, r->reply.allowed);
    if (r->reply.replayed)
        MHD_add_response_header(response, "Idempotency-Replayed", "true");
    result = MHD_queue_response(r->connection, (unsigned)r->reply.code, response);
    MHD_destroy_response(response);
    return result;
}

/* Copied: the worker must not touch what belongs to the connection. */
static enum MHD_Result keep_argument(void *ctx, enum MHD_ValueKind kind, const char *name,
                                     const char *value)
{
    struct http_request *asked = ctx;
    struct http_argument a = {.name = strdup(name), .value = strdup(value != NULL ? value : "")};

    (void)kind;
    if (asked->argument_count == HTTP_ARGUMENTS_MAX || a.name == NULL || a.value == NULL) {
        free(a.name);
        free(a.value);
        return MHD_NO;
    }
    asked->arguments[asked->argument_count++] = a;
    return MHD_YES;
}

static struct request *request_new(struct http_server *s, struct MHD_Connection *connection,
                                   const char *path, const char *method)
{
    struct request *r = calloc(1, sizeof *r);
    const char     *key;

    if (r == NULL)
        return NULL;
    s->open++;
    r->server = s;
    r->connection = connection;
    r->asked.method = find_method(method);
    r->asked.path = strdup(path);
    MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, keep_argument, &r->asked);
    key = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Idempotency-Key");
    r->asked.idempotency_key = key != NULL ? strdup(key) : NULL;
    (void)getnameinfo(
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr,
        sizeof(struct sockaddr_in6), r->asked.peer, sizeof r->asked.peer, NULL, 0, NI_NUMERICHOST);
    buf_init(&r->asked.body, NULL);
    buf_init(&r->reply.body, NULL);
    return r;
}

static void request_free(struct request *r)
{
    for (size_t i = 0; i < r->asked.argument_count; i++) {
        free(r->asked.arguments[i].name);
        free(r->asked.arguments[i].value);
    }
    buf_deinit(&r->asked.body);
    buf_deinit(&r->reply.body);
    free(r->asked.idempotency_key);
    free(r->asked.path);
    r->server->open--;
    free(r);
}

static void take_body(struct request *r, const char *data, size_t size)
{
    if (size > HTTP_BODY_MAX - r->asked.body.size)
        r->too_large = true;
    else
        buf_append(&r->asked.body, data, size);
}

/* A browser says from which page a write comes: that of another site must not reach through it to
 * what this machine alone can reach. Programs say nothing. */
static bool is_from_elsewhere(const struct request *r)
{
    const char *origin = MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "Origin"),
               *host = MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "Host"), *at;

    if (r->asked.method == HTTP_GET || origin == NULL)
        return false;
    at = strstr(origin, "://");
    return at == NULL || host == NULL || strcmp(at + 3, host) != 0;
}

static enum MHD_Result add_size(void *ctx, enum MHD_ValueKind kind, const char *name,
                                const char *value)
{
    size_t *size = ctx;

    (void)kind;
    *size += strlen(name) + (value != NULL ? strlen(value) : 0);
    return MHD_YES;
}

static size_t headers_size(const struct request *r)
{
    size_t size = 0;

    MHD_get_connection_values(r->connection, MHD_HEADER_KIND, add_size, &size);
    return size;
}

/* What needs no worker. False: it does. */
static bool answer_here(struct request *r)
{
    if (strlen(r->asked.path) > HTTP_PATH_MAX)
        http_problem(&r->reply, MHD_HTTP_URI_TOO_LONG, "too long", "the path may have %d bytes",
                     HTTP_PATH_MAX);
    else if (headers_size(r) > HTTP_HEADERS_MAX)
        http_problem(&r->reply, MHD_HTTP_REQUEST_HEADER_FIELDS_TOO_LARGE, "too large",
                     "the headers may have %d bytes", HTTP_HEADERS_MAX);
    else if (r->too_large)
        http_problem(&r->reply, MHD_HTTP_CONTENT_TOO_LARGE, "too large",
                     "the body may have %d bytes", HTTP_BODY_MAX);
    else if (is_from_elsewhere(r))
        http_problem(&r->reply, MHD_HTTP_FORBIDDEN, "forbidden",
                     "pages of other sites may not change anything here");
    else
        return false;
    return true;
}

static enum MHD_Result hand_over(struct http_server *s, struct request *r)
{
    status st;

    s->suspended++;
    if (s->stopping) {
        s->suspended--;
        http_problem(&r->reply, MHD_HTTP_SERVICE_UNAVAILABLE, "stopping", "the node is stopping");
        return send_reply(r);
    }
    MHD_suspend_connection(r->connection);
    st = env_post(s->env, answer_on_worker, r);
    if (!st_ok(st)) { /* the worker's queue is full: the node is overloaded, and says so */
        st_clear(st);
        http_problem(&r->reply, MHD_HTTP_SERVICE_UNAVAILABLE, "overloaded",
                     "the node is too busy to answer");
        r->answered = true;
        MHD_resume_connection(r->connection);
        s->suspended--;
    }
    return MHD_YES;
}

/* A connection that has not sent its first request. */
struct newcomer {
    struct list link;
    int         fd;
    bool        is_listed;
};

static void newcomer_unlist(struct http_server *s, struct newcomer *n)
{
    if (n == NULL || !n->is_listed)
        return;
    list_remove(&n->link);
    n->is_listed = false;
    s->silent_count--;
}

/* Silent connections must not take all places, or /ready would not answer. */
static void end_oldest_silent(struct http_server *s)
{
    LIST_FOR_EACH (it, &s->silent) {
        struct newcomer *n = CONTAINER_OF(it, struct newcomer, link);
        char             byte;

        if (s->silent_count <= SILENT_MAX)
            return;
        if (recv(n->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0)
            (void)shutdown(n->fd, SHUT_RDWR);
        newcomer_unlist(s, n);
    }
}

static void on_connection(void *ctx, struct MHD_Connection *connection, void **state,
                          enum MHD_ConnectionNotificationCode what)
{
    struct http_server *s = ctx;
    struct newcomer    *n = *state;

    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
        newcomer_unlist(s, n);
        free(n);
        return;
    }
    *state = n = calloc(1, sizeof *n);
    if (n == NULL)
        return;
    n->fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    (void)setsockopt(n->fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    n->is_listed = true;
    list_push_back(&s->silent, &n->link);
    s->silent_count++;
    end_oldest_silent(s);
}

static enum MHD_Result on_request(void *ctx, struct MHD_Connection *connection, const char *path,
                                  const char *method, const char *version, const char *upload,
                                  size_t *upload_size, void **state)
{
    struct http_server *s = ctx;
    struct request     *r = *state;

    (void)version;
    if (r == NULL) { /* headers have arrived; a body, if any, comes with the next calls */
        newcomer_unlist(s, MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
                               ->socket_context);
        *state = r = request_new(s, connection, path, method);
        return r != NULL && r->asked.path != NULL ? MHD_YES : MHD_NO;
    }
    if (*upload_size > 0) {
        take_body(r, upload, *upload_size);
        *upload_size = 0;
        return MHD_YES;
    }
    if (r->answered)
        return send_reply(r);
    if (r->handed_over)
        return MHD_YES;
    if (answer_here(r))
        return send_reply(r);
    r->handed_over = true;
    return hand_over(s, r);
}

static void on_completed(void *ctx, struct MHD_Connection *connection, void **state,
                         enum MHD_RequestTerminationCode why)
{
    struct request *r = *state;

    (void)ctx, (void)connection, (void)why;
    if (r == NULL)
        return;
    request_free(r);
    *state = NULL;
}

/* ---- start and stop ---- */

static status parse_address(const struct http_options *o, struct sockaddr_storage *out, bool *v6)
{
    struct sockaddr_in  *in = (struct sockaddr_in *)out;
    struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)out;
    const char          *host = strcmp(o->host, "localhost") == 0 ? "127.0.0.1" : o->host;

    memset(out, 0, sizeof *out);
    *v6 = false;
    if (inet_pton(AF_INET, host, &in->sin_addr) == 1) {
        in->sin_family = AF_INET;
        in->sin_port = htons(o->port);
        return STATUS_OK;
    }
    if (inet_pton(AF_INET6, host, &in6->sin6_addr) == 1) {
        in6->sin6_family = AF_INET6;
        in6->sin6_port = htons(o->port);
        *v6 = true;
        return STATUS_OK;
    }
    return status_new(ST_CONFIG_ERROR, "--http takes a numeric address, not \"%s\"", o->host);
}

/* 0: the library gives no reason, which it does for an address in use. */
static status refused(const struct http_options *o, int error)
{
    status st =
        status_new(error == 0 || error == EADDRINUSE ? ST_OBJECT_IN_USE : ST_INSUFFICIENT_RESOURCES,
                   "could not listen on %s:%u for HTTP: %s", o->host, o->port,
                   error != 0 ? strerror(error) : "the HTTP server did not start");

    return error == 0 || error == EADDRINUSE
               ? status_hint(st, "is another node running there? choose another address with "
                                 "--http")
               : st;
}

status http_server_start(struct env *env, const struct http_options *options,
                         struct http_server **out)
{
    struct http_server         *s;
    struct sockaddr_storage     address;
    const union MHD_DaemonInfo *info;
    bool                        v6;
    int                         failed;

    TRY_RETURN(parse_address(options, &address, &v6));
    s = heap_must_alloc(env_heap(env), 1, sizeof *s);
    *s = (struct http_server){.env = env, .options = *options};
    list_init(&s->running);
    list_init(&s->silent);
    errno = 0;
    s->daemon = MHD_start_daemon(
        MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME |
            (v6 ? MHD_USE_IPv6 : 0),
        options->port, NULL, NULL, on_request, s, MHD_OPTION_SOCK_ADDR, (struct sockaddr *)&address,
        MHD_OPTION_NOTIFY_COMPLETED, on_completed, NULL, MHD_OPTION_NOTIFY_CONNECTION,
        on_connection, s, MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MAX,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)LIBRARY_MEMORY, MHD_OPTION_CONNECTION_TIMEOUT,
        30u, MHD_OPTION_THREAD_STACK_SIZE, (size_t)(128 * 1024), MHD_OPTION_END);
    failed = errno;
    if (s->daemon == NULL) {
        heap_free(s);
        return refused(options, failed);
    }
    info = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_BIND_PORT);
    s->port = info != NULL ? info->port : options->port;
    *out = s;
    return STATUS_OK;
}

uint16_t http_server_port(const struct http_server *s)
{
    return s->port;
}

static void stop_daemon(void *arg)
{
    MHD_stop_daemon(((struct http_server *)arg)->daemon);
}

/* What is suspended must be answered; what is answered gets a moment to be sent. */
static void finish_requests(struct http_server *s)
{
    uint64_t deadline = env_deadline(s->env, REPLY_GRACE_US);
    bool     cancellable = env_set_cancellable(s->env, false);

    s->stopping = true;
    LIST_FOR_EACH (it, &s->running)
        fiber_cancel(CONTAINER_OF(it, struct request, link)->fiber);
    while (s->suspended > 0 || (s->open > 0 && env_mono_us(s->env) < deadline))
        st_clear(env_sleep_us(s->env, REPLY_POLL_US));
    env_set_cancellable(s->env, cancellable);
}

void http_server_stop(struct http_server *s)
{
    MHD_socket listener;

    if (s == NULL)
        return;
    listener = MHD_quiesce_daemon(s->daemon);
    finish_requests(s);
    env_offload(s->env, ENV_LANE_CPU, stop_daemon, s);
    if (listener != MHD_INVALID_SOCKET)
        close(listener);
    heap_free(s);
}
