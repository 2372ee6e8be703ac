#include "client/control.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/credentials.h"
#include "env/libcurl.h"
#include "env/net.h"

#define ADDRESS_DEFAULT "127.0.0.1:8432"

enum { NODE_PORT = 8432, ADDRESSES_MAX = 32, CONNECT_TIMEOUT_MS = 3000, PROBE_US = 2000 * 1000 };

struct control {
    CURL                    *curl; /* shared by all requests, to reuse the connection */
    char                    *text; /* what `addresses` point into */
    char                    *addresses[ADDRESSES_MAX];
    size_t                   address_count;
    size_t                   current; /* the address that responded last */
    bool                     has_probed;
    struct certificate_files files;
    const char              *user; /* NULL: the certificate or the address must suffice */
    char                     system_user[64]; /* set once it has been tried as `user` */
    struct buf               password, token;
    char                     error[CURL_ERROR_SIZE];
};

static status find_credentials(struct control *c)
{
    const char *user = getenv(USER_VARIABLE);

    c->user = cstr_or_null(user);
    credentials_find(c->user, &c->files);
    TRY_RETURN(credentials_get_secret("LINERA_API_TOKEN", &c->token));
    TRY_RETURN(credentials_get_secret(PASSWORD_VARIABLE, &c->password));
    if (c->password.size > 0 && c->user == NULL && c->token.size == 0)
        return status_hint(
            status_new(ST_INVALID_AUTHORIZATION, "a password was specified without a role"),
            "Set " USER_VARIABLE ".");
    return STATUS_OK;
}

status control_open(const char *flag, struct control **out)
{
    if (!libcurl_load())
        return libcurl_missing();

    const char     *given = flag != NULL ? flag : getenv("LINERA_HTTP");
    struct control *c = heap_must_alloc(NULL, 1, sizeof *c);
    char           *rest, *address;
    status          st;

    *c = (struct control){.curl = libcurl.easy_init(),
                          .text = heap_strdup(NULL, given != NULL ? given : ADDRESS_DEFAULT)};
    for (address = strtok_r(c->text, ", ", &rest);
         address != NULL && c->address_count < ADDRESSES_MAX; address = strtok_r(NULL, ", ", &rest))
        c->addresses[c->address_count++] = address;
    st = c->curl != NULL && c->address_count > 0
             ? find_credentials(c)
             : status_new(ST_CONFIG_ERROR, "no control plane address specified");
    if (st_ok(st))
        *out = c;
    else
        control_close(c);
    return st;
}

void control_close(struct control *c)
{
    if (c == NULL)
        return;
    libcurl.easy_cleanup(c->curl);
    buf_deinit(&c->password);
    buf_deinit(&c->token);
    heap_free(c->text);
    heap_free(c);
}

/* ---- one request to one address ---- */

struct exchange {
    const char        *method, *address, *path;
    const char        *body; /* NULL: none */
    struct curl_slist *headers;
    long               port; /* 0: use the port in the address */
    uint64_t           timeout_us;
    struct buf         answer;
    long               code;
    control_part_fn   *on_part; /* NULL: buffer in `answer`, as errors always are */
    void              *ctx;
    CURL              *curl;
};

static size_t keep(char *data, size_t size, size_t count, void *ctx)
{
    struct exchange *x = ctx;

    libcurl.easy_getinfo(x->curl, CURLINFO_RESPONSE_CODE, &x->code);
    if (x->on_part != NULL && x->code == 200)
        return x->on_part(x->ctx, slice_make(data, size * count)) ? size * count : 0;
    buf_append(&x->answer, data, size * count);
    return size * count;
}

static bool is_https(const char *url)
{
    return strncasecmp(url, "https:", strlen("https:")) == 0;
}

/* An address without a scheme inherits the scheme of the current address, or else uses TLS if there
 * are certificates. */
static const char *scheme_for(const struct control *c, const char *address)
{
    const char *used = c->addresses[c->current];

    if (strstr(address, "://") != NULL)
        return "";
    if (strstr(used, "://") != NULL)
        return is_https(used) ? "https://" : "http://";
    return c->files.authority[0] != '\0' ? "https://" : "http://";
}

/* For messages: a URL may have USER:PASSWORD@ before its host. */
static const char *without_password(const char *address)
{
    const char *at = strrchr(address, '@');

    return at != NULL ? at + 1 : address;
}

/* Whether others on the network could read a request. */
static bool is_exposed(const char *url)
{
    CURLU *parts = libcurl.url();
    char  *host = NULL;
    bool   is_safe = is_https(url);

    if (!is_safe && libcurl.url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
        libcurl.url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK)
        is_safe = host_is_loopback(host) || strcmp(host, "[::1]") == 0;
    libcurl.free(host);
    libcurl.url_cleanup(parts);
    return !is_safe;
}

/* Secrets are not sent if the request could be intercepted. An insecure node needs none, and any
 * other node reports the problem. */
static void present_credentials(struct control *c, const char *url)
{
    /* If a user name were sent with an administrator's certificate, authentication would have to
     * read the ranges. */
    bool certificate_suffices =
        is_https(url) && c->files.certificate[0] != '\0' && c->password.size == 0;

    if (c->files.authority[0] != '\0') {
        libcurl.easy_setopt(c->curl, CURLOPT_CAINFO, c->files.authority);
        libcurl.easy_setopt(c->curl, CURLOPT_CAPATH, NULL);
    }
    if (c->files.certificate[0] != '\0') {
        libcurl.easy_setopt(c->curl, CURLOPT_SSLCERT, c->files.certificate);
        libcurl.easy_setopt(c->curl, CURLOPT_SSLKEY, c->files.key);
    }
    if (c->token.size > 0) {
        libcurl.easy_setopt(c->curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        libcurl.easy_setopt(c->curl, CURLOPT_XOAUTH2_BEARER,
                            is_exposed(url) ? "-" : buf_cstr(&c->token));
    } else if (c->user != NULL && !certificate_suffices) {
        libcurl.easy_setopt(c->curl, CURLOPT_USERNAME, c->user);
        libcurl.easy_setopt(c->curl, CURLOPT_PASSWORD,
                            is_exposed(url) ? "" : buf_cstr(&c->password));
    }
}

static void prepare(struct control *c, struct exchange *x)
{
    SCOPED(buf) struct buf url = {0};

    buf_printf(&url, "%s%s%s", scheme_for(c, x->address), x->address, x->path);
    buf_reset(&x->answer);
    x->curl = c->curl;
    libcurl.easy_reset(c->curl);
    libcurl.easy_setopt(c->curl, CURLOPT_URL, buf_cstr(&url));
    libcurl.easy_setopt(c->curl, CURLOPT_PORT, x->port);
    libcurl.easy_setopt(c->curl, CURLOPT_CUSTOMREQUEST, x->method);
    libcurl.easy_setopt(c->curl, CURLOPT_HTTPHEADER, x->headers);
    if (x->body != NULL)
        libcurl.easy_setopt(c->curl, CURLOPT_POSTFIELDS, x->body);
    libcurl.easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, keep);
    libcurl.easy_setopt(c->curl, CURLOPT_WRITEDATA, x);
    libcurl.easy_setopt(c->curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_TIMEOUT_MS);
    libcurl.easy_setopt(c->curl, CURLOPT_TIMEOUT_MS, (long)(x->timeout_us / 1000));
    libcurl.easy_setopt(c->curl, CURLOPT_TCP_KEEPALIVE, 1L); /* some responses take hours */
    libcurl.easy_setopt(c->curl, CURLOPT_NOSIGNAL, 1L);
    libcurl.easy_setopt(c->curl, CURLOPT_PROXY,
                        ""); /* nodes are local; a proxy cannot reach them */
    libcurl.easy_setopt(c->curl, CURLOPT_ERRORBUFFER, c->error);
    present_credentials(c, buf_cstr(&url));
}

static CURLcode perform(struct control *c, struct exchange *x)
{
    CURLcode code;

    prepare(c, x);
    code = libcurl.easy_perform(c->curl);
    libcurl.easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, &x->code);
    return code;
}

/* Whether the request cannot have arrived. */
static bool was_not_sent(struct control *c, CURLcode code)
{
    long sent = 0;

    if (code != CURLE_OPERATION_TIMEDOUT)
        return code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST ||
               code == CURLE_URL_MALFORMAT || code == CURLE_UNSUPPORTED_PROTOCOL;
    libcurl.easy_getinfo(c->curl, CURLINFO_REQUEST_SIZE, &sent);
    return sent == 0;
}

/* Whether a read has timed out on a node that responded earlier. Only reads may be retried. */
static bool has_stopped_responding(struct control *c, const struct exchange *x, CURLcode code)
{
    long new_connections = 1;

    libcurl.easy_getinfo(c->curl, CURLINFO_NUM_CONNECTS, &new_connections);
    return code == CURLE_OPERATION_TIMEDOUT && new_connections == 0 && !was_not_sent(c, code) &&
           x->on_part == NULL && strcmp(x->method, "GET") == 0;
}

/* In TLS 1.3 the node's alert arrives instead of the response. */
static bool is_about_certificates(const struct control *c, CURLcode code)
{
    return code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CERTPROBLEM ||
           code == CURLE_SSL_CACERT_BADFILE || strstr(c->error, " alert ") != NULL;
}

static bool uses_tls(const struct control *c, const struct exchange *x)
{
    return is_https(x->address) || is_https(scheme_for(c, x->address));
}

static status no_answer(const struct exchange *x)
{
    return status_new(ST_TIMED_OUT, "%s did not respond within %" PRIu64 " ms",
                      without_password(x->address), x->timeout_us / 1000);
}

static status failure(struct control *c, const struct exchange *x, CURLcode code)
{
    const char *address = without_password(x->address);

    /* A reset can arrive before the node's alert, so the error text may not name the certificate. */
    if (code != CURLE_PEER_FAILED_VERIFICATION && code != CURLE_OPERATION_TIMEDOUT &&
        !was_not_sent(c, code) && uses_tls(c, x))
        TRY_RETURN(credentials_check_expiry(c->files.certificate));
    if (is_about_certificates(c, code))
        return status_hint(status_new(ST_INVALID_AUTHORIZATION, "%s: %s", address, c->error),
                           "set --certs or " CERTS_VARIABLE
                           " to the directory that contains the cluster's ca.crt");
    if (code == CURLE_SSL_CONNECT_ERROR)
        return status_new(ST_CONNECTION_REFUSED, "%s does not support TLS", address);
    if (was_not_sent(c, code))
        return status_new(ST_CONNECTION_REFUSED, "%s: %s", address, libcurl.easy_strerror(code));
    if (code == CURLE_OPERATION_TIMEDOUT)
        return no_answer(x);
    return status_new(ST_CONNECTION_FAILURE, "connection to %s was lost: %s", address,
                      libcurl.easy_strerror(code));
}

/* ---- documents ---- */

static const char *member(const cJSON *o, const char *name)
{
    return cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(o, name));
}

/* Convert a problem document to a status, or report that the document is missing. */
static status read_problem(const struct exchange *x, const cJSON *problem)
{
    const char *detail = member(problem, "detail"), *sqlstate = member(problem, "sqlstate"),
               *hint = member(problem, "hint");
    enum status_code code = x->code == 401 || x->code == 403 || x->code == 429
                                ? ST_INSUFFICIENT_PRIVILEGE
                            : sqlstate != NULL ? status_code_from_sqlstate(sqlstate)
                            : x->code == 404   ? ST_UNDEFINED_OBJECT
                                               : ST_WRONG_STATE;
    status           st;

    if (detail == NULL)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "%s%s returned HTTP status %ld without a JSON document",
                          without_password(x->address), x->path, x->code);
    st = status_new(code, "%s", detail);
    return hint != NULL ? status_hint(st, "%s", hint) : st;
}

static status read_answer(struct exchange *x, cJSON **out)
{
    cJSON *document = cJSON_Parse(x->code == 204 ? "{}" : buf_cstr(&x->answer));
    status st = STATUS_OK;

    if (document == NULL || x->code >= 300)
        st = read_problem(x, document);
    if (st_ok(st) && out != NULL)
        *out = document;
    else
        cJSON_Delete(document);
    return st;
}

/* ---- requests ---- */

static const char *from_host_on(const char *address)
{
    return without_password(strstr(address, "://") != NULL ? strstr(address, "://") + 3 : address);
}

void control_current_host(const struct control *c, char *out, size_t size)
{
    const char *host = from_host_on(c->addresses[c->current]);
    bool        has_brackets = host[0] == '[';

    host += has_brackets;
    snprintf(out, size, "%.*s", (int)strcspn(host, has_brackets ? "]" : ":/"), host);
}

/* A URL has the default port of its scheme, and a bare host that of a node. */
static CURLcode perform_at_current(struct control *c, struct exchange *x)
{
    const char *address = x->address = c->addresses[c->current];
    bool is_bare = strchr(address + (address[0] == '[' ? strcspn(address, "]") : 0), ':') == NULL;

    x->port = is_bare ? NODE_PORT : 0;
    return perform(c, x);
}

void control_use_token(struct control *c, const char *token)
{
    buf_set(&c->token, slice_cstr(token));
}

void control_try_another(struct control *c)
{
    c->current = (c->current + 1) % c->address_count;
}

/* A frozen node accepts connections, so a request would wait for its whole timeout there. Start at
 * the first address that responds quickly, or at the first of all if none does. */
static void skip_silent_addresses(struct control *c, uint64_t timeout_us)
{
    struct exchange x = {.method = "GET", .path = "/health", .timeout_us = PROBE_US};

    if (timeout_us != 0)
        x.timeout_us = MIN(x.timeout_us, timeout_us);
    for (size_t i = 0; i < c->address_count; i++) {
        CURLcode code = perform_at_current(c, &x);

        if (code != CURLE_OPERATION_TIMEDOUT && !was_not_sent(c, code))
            break;
        control_try_another(c);
    }
    buf_deinit(&x.answer);
}

/* Try the addresses in order, starting with the one that responded last. Returns the error of the
 * last node that was reached, or else of the last address. */
static status try_all_addresses(struct control *c, struct exchange *x)
{
    status st = STATUS_OK;

    if (c->address_count > 1 && !c->has_probed)
        skip_silent_addresses(c, x->timeout_us);
    c->has_probed = true;
    for (size_t i = 0; i < c->address_count; i++) {
        CURLcode code = perform_at_current(c, x);
        status   now = code != CURLE_OK ? failure(c, x, code) : STATUS_OK;
        bool     is_refused = status_code(now) == ST_CONNECTION_REFUSED;

        if (is_refused && status_code(st) == ST_TIMED_OUT) {
            st_clear(now);
        } else {
            st_clear(st);
            st = now;
        }
        if (!is_refused && !has_stopped_responding(c, x, code))
            return st;
        control_try_another(c);
    }
    if (status_code(st) == ST_TIMED_OUT)
        return st;
    return status_hint(status_wrap(st, "could not connect to the control plane"),
                       "is a node running there? Use --http or LINERA_HTTP to specify the address");
}

/* The rules may trust a role but not every role. So a client without any credentials that is refused
 * tries the name of the operating system user, as SQL clients do. If that does not help, the first
 * refusal stands. */
static status send_exchange(struct control *c, struct exchange *x)
{
    struct exchange again = *x;
    struct passwd   entry, *me = NULL;
    char            texts[4096];
    status          st;

    TRY_RETURN(try_all_addresses(c, x));
    if (x->code != 401 || c->user != NULL || c->token.size > 0 || c->files.certificate[0] != '\0' ||
        c->system_user[0] != '\0' || getpwuid_r(geteuid(), &entry, texts, sizeof texts, &me) != 0 ||
        me == NULL)
        return STATUS_OK;
    snprintf(c->system_user, sizeof c->system_user, "%s", me->pw_name);
    c->user = c->system_user;
    st = try_all_addresses(c, &again);
    if (st_ok(st) && (again.code == 401 || again.code == 403 || again.code == 429)) {
        c->user = NULL;
        buf_deinit(&again.answer);
        return STATUS_OK;
    }
    buf_deinit(&x->answer);
    *x = again;
    return st;
}

/* If a proxy or another intermediary resends a write, it must not be executed twice. */
static struct curl_slist *make_headers(const char *method)
{
    uint64_t key[2] = {0};
    char     text[80];

    if (strcmp(method, "GET") == 0)
        return NULL;
    (void)!getrandom(key, sizeof key, 0);
    snprintf(text, sizeof text, "Idempotency-Key: %016" PRIx64 "%016" PRIx64, key[0], key[1]);
    return libcurl.slist_append(libcurl.slist_append(NULL, "Content-Type: application/json"), text);
}

status control_call(struct control *c, const char *method, const char *path, const cJSON *body,
                    uint64_t timeout_us, cJSON **out)
{
    char           *text = body != NULL ? cJSON_PrintUnformatted(body) : NULL;
    struct exchange x = {.method = method,
                         .path = path,
                         .body = text,
                         .headers = make_headers(method),
                         .timeout_us = timeout_us};
    status          st = send_exchange(c, &x);

    if (st_ok(st))
        st = read_answer(&x, out);
    libcurl.slist_free_all(x.headers);
    cJSON_free(text);
    buf_deinit(&x.answer);
    return st;
}

status control_stream(struct control *c, const char *path, uint64_t timeout_us, control_part_fn *fn,
                      void *ctx)
{
    struct exchange x = {
        .method = "GET", .path = path, .timeout_us = timeout_us, .on_part = fn, .ctx = ctx};
    status st = send_exchange(c, &x);

    if (st_ok(st) && x.code >= 300)
        st = read_answer(&x, NULL);
    buf_deinit(&x.answer);
    return st;
}

/* ---- one request to each of several nodes ---- */

struct transfer {
    struct control  control; /* borrows everything except `curl` and `error` */
    struct exchange exchange;
    CURLcode        code;
};

static void run_transfers(CURLM *multi)
{
    int            running = 1, left;
    const CURLMsg *m;

    while (libcurl.multi_perform(multi, &running) == CURLM_OK && running > 0)
        libcurl.multi_poll(multi, NULL, 0, CONNECT_TIMEOUT_MS, NULL);
    while ((m = libcurl.multi_info_read(multi, &left)) != NULL) {
        char *t;

        libcurl.easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &t);
        ((struct transfer *)(void *)t)->code = m->data.result;
    }
}

static void finish_transfer(struct transfer *t, struct control_reply *out)
{
    struct exchange *x = &t->exchange;
    long             connections = 0;

    libcurl.easy_getinfo(t->control.curl, CURLINFO_RESPONSE_CODE, &x->code);
    libcurl.easy_getinfo(t->control.curl, CURLINFO_NUM_CONNECTS, &connections);
    if (t->code == CURLE_OPERATION_TIMEDOUT && connections > 0)
        out->st = no_answer(x);
    else if (t->code != CURLE_OK)
        out->st = failure(&t->control, x, t->code);
    else
        out->st = x->code >= 300 ? read_answer(x, NULL) : STATUS_OK;
    out->text = x->answer;
}

void control_get_each(const struct control *c, const char *path, uint64_t timeout_us,
                      struct control_reply *replies, size_t count)
{
    struct transfer *all = heap_must_alloc(NULL, count + 1, sizeof *all);
    CURLM           *multi = libcurl.multi_init();

    for (size_t i = 0; i < count; i++) {
        struct transfer *t = &all[i];

        *t = (struct transfer){
            *c, {"GET", replies[i].address, path, .timeout_us = timeout_us}, CURLE_FAILED_INIT};
        t->control.curl = libcurl.easy_init();
        prepare(&t->control, &t->exchange);
        libcurl.easy_setopt(t->control.curl, CURLOPT_PRIVATE, t);
        libcurl.multi_add_handle(multi, t->control.curl);
    }
    run_transfers(multi);
    for (size_t i = 0; i < count; i++) {
        finish_transfer(&all[i], &replies[i]);
        libcurl.multi_remove_handle(multi, all[i].control.curl);
        libcurl.easy_cleanup(all[i].control.curl);
    }
    libcurl.multi_cleanup(multi);
    heap_free(all);
}

static status get_from(struct control *c, struct exchange *x)
{
    CURLcode code = perform(c, x);

    if (code != CURLE_OK)
        return failure(c, x, code);
    return x->code >= 300 ? read_answer(x, NULL) : STATUS_OK;
}

status control_text(struct control *c, const char *address, const char *path, uint64_t timeout_us,
                    struct buf *out)
{
    struct exchange x = {
        .method = "GET", .address = address, .path = path, .timeout_us = timeout_us};
    status st = get_from(c, &x);

    if (st_ok(st))
        buf_set(out, buf_slice(&x.answer));
    buf_deinit(&x.answer);
    return st;
}
