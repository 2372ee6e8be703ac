/* The HTTP client of the real backend. libcurl performs each request on a thread. */
#include <fcntl.h>
#include <stdio.h>
#include <strings.h>

#include "base/ascii.h"
#include "env/http_client.h"
#include "env/libcurl.h"
#include "env/real/real_internal.h"

enum { POLL_MS = 200, STALL_BYTES_PER_S = 100, TRANSFER_BUFFER_SIZE = 256 << 10 };

/* One request that a thread is performing. */
struct transfer {
    struct real_env               *env;
    struct http_handle            *handle;
    const struct env_http_request *request;
    struct env_http_answer        *answer;
    size_t                         sent;
    _Atomic bool                   is_cancelled; /* relaxed */
    bool                           is_too_long, lacks_memory;
    CURLcode                       result;
    char                           error[CURL_ERROR_SIZE];
    /* Accessed only by the worker: */
    struct env_cond                ended;
    bool                           has_ended;
};

/* ---- the thread's side ---- */

static size_t on_send(char *to, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    size_t           n = MIN(size * count, t->request->body.size - t->sent);

    if (n > 0)
        memcpy(to, t->request->body.data + t->sent, n);
    t->sent += n;
    return n;
}

/* libcurl resends the body when it finds that a reused connection was closed. */
static int on_seek(void *arg, curl_off_t offset, int origin)
{
    struct transfer *t = arg;

    if (origin != SEEK_SET || offset < 0 || (size_t)offset > t->request->body.size)
        return CURL_SEEKFUNC_FAIL;
    t->sent = (size_t)offset;
    return CURL_SEEKFUNC_OK;
}

static curl_off_t announced_size(const struct transfer *t)
{
    curl_off_t size = -1;

    (void)libcurl.easy_getinfo(t->handle->easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &size);
    return size;
}

static size_t on_receive(char *data, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    struct buf      *body = &t->answer->body;
    size_t           n = size * count, available = t->request->answer_size_max - body->size;

    t->is_too_long = n > available;
    if (!t->is_too_long && body->capacity - body->size < n) {
        size_t expected = MAX((size_t)MAX(announced_size(t), (curl_off_t)0), body->size);

        t->lacks_memory = !buf_try_reserve(body, MIN(MAX(expected, n), available));
    }
    if (t->is_too_long || t->lacks_memory)
        return 0;
    buf_append(body, data, n);
    return n;
}

static size_t on_header(char *data, size_t size, size_t count, void *arg)
{
    static const char       name[] = "content-range:";
    struct env_http_answer *answer = arg;
    slice                   line = slice_make(data, size * count);

    if (line.size >= sizeof name && strncasecmp(data, name, sizeof name - 1) == 0) {
        slice value = ascii_trim(slice_from(line, sizeof name - 1));

        snprintf(answer->content_range, sizeof answer->content_range, "%.*s", SLICE_FMT(value));
    }
    return line.size;
}

/* Key commands must not inherit a connection. */
static int on_socket(void *arg, curl_socket_t fd, curlsocktype purpose)
{
    (void)arg, (void)purpose;
    return fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? CURL_SOCKOPT_OK : CURL_SOCKOPT_ERROR;
}

/* An option that this libcurl lacks fails the request, because some options are security
 * measures. */
#define SET(option, value)                                                                         \
    (t->result = t->result != CURLE_OK                                                             \
                     ? t->result                                                                   \
                     : libcurl.easy_setopt(t->handle->easy, CURLOPT_##option, value))

static void set_guards(struct transfer *t)
{
    const struct env_http_request *r = t->request;

#if LIBCURL_VERSION_NUM >= 0x075500
    SET(PROTOCOLS_STR, "http,https");
#else
    SET(PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
#endif
    SET(PROXY, "");
    SET(FOLLOWLOCATION, 0L);
    SET(NETRC, (long)CURL_NETRC_IGNORED);
    SET(SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    SET(NOSIGNAL, 1L);
    SET(SOCKOPTFUNCTION, on_socket);
    SET(CONNECTTIMEOUT, (long)r->stall_s);
    SET(LOW_SPEED_TIME, (long)r->stall_s);
    SET(LOW_SPEED_LIMIT, (long)STALL_BYTES_PER_S);
    if (r->ca_file != NULL) {
        SET(CAINFO, r->ca_file);
        SET(CAPATH, (const char *)NULL);
    }
}

static void set_request(struct transfer *t, struct curl_slist *headers)
{
    const struct env_http_request *r = t->request;

    SET(ERRORBUFFER, t->error);
    SET(URL, r->url);
    SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(CUSTOMREQUEST, r->method);
    SET(HTTPHEADER, headers);
    SET(BUFFERSIZE, (long)TRANSFER_BUFFER_SIZE);
    SET(WRITEFUNCTION, on_receive);
    SET(WRITEDATA, t);
    SET(HEADERFUNCTION, on_header);
    SET(HEADERDATA, t->answer);
    if (strcmp(r->method, "PUT") == 0 || strcmp(r->method, "POST") == 0) {
        SET(UPLOAD, 1L);
        SET(INFILESIZE_LARGE, (curl_off_t)r->body.size);
        SET(READFUNCTION, on_send);
        SET(READDATA, t);
        SET(SEEKFUNCTION, on_seek);
        SET(SEEKDATA, t);
    }
}

static bool is_wanted(struct transfer *t)
{
    return !atomic_load(&t->is_cancelled) && !real_pool_is_stopping(t->env, POOL_HTTP);
}

/* Uses the multi interface, which lets the thread check for cancellation while it waits. */
static CURLcode perform(struct transfer *t)
{
    CURLM         *multi = t->handle->multi;
    const CURLMsg *message;
    CURLcode       result;
    int            running, left;

    if (libcurl.multi_add_handle(multi, t->handle->easy) != CURLM_OK)
        return CURLE_OUT_OF_MEMORY;
    while (is_wanted(t) && libcurl.multi_perform(multi, &running) == CURLM_OK && running > 0)
        if (libcurl.multi_poll(multi, NULL, 0, POLL_MS, NULL) != CURLM_OK)
            break;
    message = libcurl.multi_info_read(multi, &left);
    result = message != NULL ? message->data.result : CURLE_ABORTED_BY_CALLBACK;
    (void)libcurl.multi_remove_handle(multi, t->handle->easy);
    return result;
}

static void transfer_job(void *arg)
{
    struct transfer    *t = arg;
    struct http_handle *h = t->handle;
    struct curl_slist  *headers = NULL;
    long                code = 0;
    curl_off_t          retry_after = 0;

    if (!libcurl_load())
        return;
    h->multi = h->multi != NULL ? h->multi : libcurl.multi_init();
    h->easy = h->easy != NULL ? h->easy : libcurl.easy_init();
    if (h->multi == NULL || h->easy == NULL) {
        t->result = CURLE_OUT_OF_MEMORY;
        return;
    }
    for (const char *const *line = t->request->headers; line != NULL && *line != NULL; line++) {
        struct curl_slist *longer = libcurl.slist_append(headers, *line);

        if (longer == NULL)
            t->result = CURLE_OUT_OF_MEMORY;
        else
            headers = longer;
    }
    set_guards(t);
    set_request(t, headers);
    if (t->result == CURLE_OK)
        t->result = perform(t);
    (void)libcurl.easy_getinfo(h->easy, CURLINFO_RESPONSE_CODE, &code);
    t->answer->code = (int)code;
    t->answer->has_length = announced_size(t) >= 0;
    (void)libcurl.easy_getinfo(h->easy, CURLINFO_RETRY_AFTER, &retry_after);
    t->answer->retry_after_s = (uint64_t)MAX(retry_after, (curl_off_t)0);
    libcurl.easy_reset(h->easy);
    libcurl.slist_free_all(headers);
}

/* ---- the worker's side ---- */

static status outcome(const struct transfer *t)
{
    const char *why = t->error;

    if (!libcurl_load())
        return libcurl_missing();
    if (t->is_too_long)
        return status_new(ST_LIMIT_EXCEEDED, "the answer has more than %zu bytes",
                          t->request->answer_size_max);
    if (t->lacks_memory)
        return STATUS_OOM;
    if (why[0] == '\0')
        why = libcurl.easy_strerror(t->result);
    switch (t->result) {
    case CURLE_OK:
        return STATUS_OK;
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_URL_MALFORMAT:
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_UNKNOWN_OPTION:
    case CURLE_NOT_BUILT_IN:
        return status_new(ST_CONFIG_ERROR, "%s", why);
    default:
        return status_new(ST_CONNECTION_FAILURE, "%s", why);
    }
}

static void offload_transfer(struct env *env, void *arg)
{
    struct transfer *t = arg;

    real_offload(env, POOL_HTTP, transfer_job, t);
    t->has_ended = true;
    env_signal(env, &t->ended);
}

/* An offload cannot be cancelled, so another fiber waits for it. */
static status MAY_YIELD run_transfer(struct env *env, struct transfer *t)
{
    struct fiber *f;
    status        st = STATUS_OK;

    env_cond_init(&t->ended);
    TRY_RETURN(env_spawn(env, "http-request", offload_transfer, t, &f));
    while (st_ok(st) && !t->has_ended)
        st = env_wait(env, &t->ended, t->request->deadline_us);
    atomic_store(&t->is_cancelled, true);
    fiber_join(f);
    env_cond_deinit(&t->ended);
    return st_ok(st) ? outcome(t) : st;
}

status real_http(struct env *env, const struct env_http_request *request,
                 struct env_http_answer *out)
{
    struct real_env *r = real_env(env);
    struct transfer  t = {.env = r, .handle = r->http_handles, .request = request, .answer = out};
    status           st;

    TRY_RETURN(env_sem_acquire(env, &r->http_slots, 1, request->deadline_us));
    while (t.handle->is_taken)
        t.handle++;
    t.handle->is_taken = true;
    st = run_transfer(env, &t);
    t.handle->is_taken = false;
    env_sem_release(env, &r->http_slots, 1);
    return st;
}

void real_http_deinit(struct real_env *r)
{
    for (size_t i = 0; i < ARRAY_LEN(r->http_handles); i++) {
        if (r->http_handles[i].easy != NULL)
            libcurl.easy_cleanup(r->http_handles[i].easy);
        if (r->http_handles[i].multi != NULL)
            (void)libcurl.multi_cleanup(r->http_handles[i].multi);
    }
}

status env_http(struct env *env, const struct env_http_request *request,
                struct env_http_answer *out)
{
    *out = (struct env_http_answer){0};
    if (env->ops->http == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "a simulation has no external servers");
    return env->ops->http(env, request, out);
}
