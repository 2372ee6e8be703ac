/* The S3 backend: PutObject, GetObject, DeleteObject and ListObjectsV2. Each object is uploaded in
 * one request, so there are no multipart uploads to clean up. */
#include <inttypes.h>

#include <openssl/evp.h>

#include "base/ascii.h"
#include "env/clock_ahead.h"
#include "env/http_client.h"
#include "objstore/objstore_internal.h"
#include "objstore/s3_response.h"
#include "objstore/s3_signature.h"

enum {
    STALL_S = 20,
    ERROR_SIZE_MAX = 64 << 10,
    PAGE_SIZE_MAX = 8 << 20,
    HEADERS_MAX = 3,
    UNSORTED_LISTS_MAX = 3, /* a single one may be a damaged response */
};

struct s3 {
    struct s3_settings settings;         /* in the store's arena, like all strings here */
    const char        *bucket_url;       /* without a "/" at the end */
    const char        *key_prefix;       /* empty, or with a "/" at the end */
    bool               lacks_conditions; /* the server has refused If-None-Match */
    unsigned           unsorted_lists;   /* consecutive ones */
};

/* One request and its response. */
struct call {
    struct objstore        *s;
    struct arena           *a;
    const char             *verb, *name; /* for errors */
    const char             *headers[HEADERS_MAX];
    size_t                  header_count;
    const char             *secret; /* that signed the request */
    struct env_http_request request;
    struct env_http_answer  answer;
};

static struct call call_begin(struct objstore *s, const char *verb, const char *method,
                              const char *name)
{
    const struct s3 *s3 = s->state;
    struct call c = {.s = s, .a = arena_new(env_heap(s->env), NULL), .verb = verb, .name = name};

    c.request = (struct env_http_request){
        .method = method,
        .url = arena_printf(c.a, "%s/%s%s", s3->bucket_url, s3->key_prefix, name),
        .answer_size_max = ERROR_SIZE_MAX,
        .stall_s = STALL_S};
    return c;
}

static void call_scoped_end(struct call *c)
{
    buf_deinit(&c->answer.body);
    arena_free(c->a);
}

static void add_header(struct call *c, const char *line)
{
    ASSERT(c->header_count + 1 < HEADERS_MAX);
    c->headers[c->header_count++] = line;
}

/* ---- errors ---- */

#define HINT_REGION "Set the region and the endpoint of the bucket with the credentials."
#define HINT_KEYS                                                                                  \
    "Check the keys, and that they may put, get and list here; those of retention must also "      \
    "delete."

/* The first matching row applies. A row without a code matches any code in its range of HTTP
 * statuses. A code also matches its subcodes: KMS matches KMS.DisabledException. */
static const struct refusal {
    const char      *code;
    int              from, to;
    enum status_code meaning;
    const char      *hint;
} refusals[] = {
    {NULL, 300, 399, ST_CONFIG_ERROR, HINT_REGION},
    {"NoSuchKey", 404, 404, ST_UNDEFINED_FILE, NULL},
    {"NoSuchBucket", 404, 404, ST_CONFIG_ERROR, "Create the bucket first."},
    {"AuthorizationHeaderMalformed", 400, 400, ST_CONFIG_ERROR, HINT_REGION},
    {"RequestTimeTooSkewed", 403, 403, ST_CONFIG_ERROR, "Set the clock of this machine."},
    {"BadDigest", 400, 400, ST_CONNECTION_FAILURE, NULL},
    {"IncompleteBody", 400, 400, ST_CONNECTION_FAILURE, NULL},
    {"RequestTimeout", 400, 400, ST_CONNECTION_FAILURE, NULL},
    {"ConditionalRequestConflict", 409, 409, ST_CONNECTION_FAILURE, NULL},
    {"OperationAborted", 409, 409, ST_CONNECTION_FAILURE, NULL},
    {"QuotaExceeded", 400, 599, ST_DISK_FULL, NULL},
    {"XMinioAdminBucketQuotaExceeded", 400, 599, ST_DISK_FULL, NULL},
    {"ExpiredToken", 400, 403, ST_INSUFFICIENT_PRIVILEGE, "Renew the session token."},
    {"InvalidToken", 400, 403, ST_INSUFFICIENT_PRIVILEGE, HINT_KEYS},
    {"InvalidTokenId", 400, 403, ST_INSUFFICIENT_PRIVILEGE, HINT_KEYS},
    {"TokenRefreshRequired", 400, 403, ST_INSUFFICIENT_PRIVILEGE, "Renew the session token."},
    {"KMS.ThrottlingException", 400, 499, ST_CONNECTION_FAILURE, NULL},
    {"KMS", 400, 499, ST_IO_ERROR,
     "Check that the bucket's KMS key is enabled, and that the credentials have "
     "kms:GenerateDataKey and kms:Decrypt on it."},
    {"SecondLevelDomainForbidden", 403, 403, ST_CONFIG_ERROR,
     "Set addressing_style = virtual with the credentials."},
    {"InvalidObjectState", 403, 403, ST_WRONG_STATE,
     "Bring the object back from its archival storage class."},
    {NULL, 401, 401, ST_INSUFFICIENT_PRIVILEGE, HINT_KEYS},
    {NULL, 403, 403, ST_INSUFFICIENT_PRIVILEGE, HINT_KEYS},
    {NULL, 408, 408, ST_CONNECTION_FAILURE, NULL},
    {NULL, 412, 412, ST_DUPLICATE_FILE, NULL},
    {NULL, 429, 429, ST_CONNECTION_FAILURE, NULL},
    {NULL, 501, 501, ST_FEATURE_NOT_SUPPORTED, NULL},
    {NULL, 507, 507, ST_DISK_FULL, NULL},
    {NULL, 500, 599, ST_CONNECTION_FAILURE, NULL},
    {NULL, 200, 299, ST_CONNECTION_FAILURE, NULL}, /* a success status with an unexpected body */
};

static bool code_fits(slice code, const char *wanted)
{
    size_t size = strlen(wanted);

    return slice_starts_with(code, slice_cstr(wanted)) &&
           (code.size == size || code.data[size] == '.');
}

static status in_call(const struct call *c, status st)
{
    return status_wrap(st, "could not %s \"%s/%s\"", c->verb, c->s->location.url, c->name);
}

/* Temporary credentials expire while a store is open, so read the file again for new ones. */
static bool MAY_YIELD renew_keys(const struct call *c)
{
    struct objstore    *s = c->s;
    struct s3_settings *now = &((struct s3 *)s->state)->settings, found;
    status st = s3_settings_read(s->env, c->a, s->access.credentials_file, s->options.role, &found);

    if (!st_ok(st)) {
        st_clear(st);
        return false;
    }
    if (strcmp(found.key_id, now->key_id) != 0 || strcmp(found.secret, now->secret) != 0 ||
        strcmp(found.token != NULL ? found.token : "", now->token != NULL ? now->token : "") != 0) {
        now->key_id = arena_strdup(s->arena, found.key_id);
        now->secret = arena_strdup(s->arena, found.secret);
        now->token = arena_strdup(s->arena, found.token);
    }
    return now->secret != c->secret;
}

/* The error for a response that the caller cannot use. */
static status MAY_YIELD refused(const struct call *c)
{
    slice          code = s3_read_error_code(c->a, buf_slice(&c->answer.body));
    int            http = c->answer.code;
    struct refusal r = {.meaning = ST_IO_ERROR, .hint = "Check that the endpoint is an S3 server."};
    const char    *remark = http / 100 == 3   ? ", a redirect, which is never followed"
                            : http / 100 == 2 ? " with an incomplete or invalid body"
                                              : "";
    status         st;

    for (size_t i = ARRAY_LEN(refusals); i-- > 0;)
        if (http >= refusals[i].from && http <= refusals[i].to &&
            (refusals[i].code == NULL || code_fits(code, refusals[i].code)))
            r = refusals[i];
    if (r.meaning == ST_INSUFFICIENT_PRIVILEGE && renew_keys(c))
        r.meaning = ST_CONNECTION_FAILURE;
    st = status_new(r.meaning, "the server responded with %d%s%.*s%s", http,
                    code.size > 0 ? " " : "", SLICE_FMT(code), remark);
    return in_call(c, r.hint != NULL ? status_hint(st, "%s", r.hint) : st);
}

/* ---- requests ---- */

static status MAY_YIELD send_request(struct call *c)
{
    const struct s3_settings *settings = &((struct s3 *)c->s->state)->settings;

    /* The signature covers Content-MD5, and so the body. */
    c->request.headers =
        s3_sign(c->a, settings,
                &(struct s3_request){c->request.method, c->request.url, c->headers,
                                     "UNSIGNED-PAYLOAD", env_machine_wall_us(c->s->env)});
    c->request.ca_file = settings->ca_file;
    c->secret = settings->secret;
    return in_call(c, env_http(c->s->env, &c->request, &c->answer));
}

static status s3_get(struct objstore *s, const char *name, uint64_t offset, size_t size,
                     struct buf *out)
{
    SCOPED(call) struct call c = call_begin(s, "read", "GET", name);
    size_t                   asked = MAX(size, (size_t)1);
    slice                    body;

    add_header(&c,
               arena_printf(c.a, "range: bytes=%" PRIu64 "-%" PRIu64, offset, offset + asked - 1));
    c.request.answer_size_max += size;
    TRY_RETURN(send_request(&c));
    body = buf_slice(&c.answer.body);
    if (c.answer.code == 416) /* the offset is at or past the end */
        return STATUS_OK;
    if (c.answer.code == 200 && c.answer.has_length && c.answer.content_range[0] == '\0')
        body = slice_from(body, offset);
    else if (c.answer.code / 100 != 2 ||
             !s3_range_is_whole(slice_cstr(c.answer.content_range), offset, asked, body.size))
        return refused(&c);
    buf_append(out, body.data, MIN(body.size, size));
    return STATUS_OK;
}

struct digest {
    slice         data;
    unsigned char text[32]; /* in base 64; empty: this OpenSSL has no MD5 */
};

/* MD5 is the one checksum that all servers check, and that buckets with Object Lock accept. */
static void digest_job(void *arg)
{
    struct digest *d = arg;
    unsigned char  md5[16];

    if (EVP_Digest(d->data.data, d->data.size, md5, NULL, EVP_md5(), NULL) == 1)
        (void)EVP_EncodeBlock(d->text, md5, sizeof md5);
}

static status MAY_YIELD upload(struct objstore *s, const char *name, const struct digest *d,
                               bool if_missing)
{
    SCOPED(call) struct call c = call_begin(s, "write", "PUT", name);

    add_header(&c, arena_printf(c.a, "content-md5: %s", d->text));
    if (if_missing)
        add_header(&c, "if-none-match: *");
    c.request.body = d->data;
    TRY_RETURN(send_request(&c));
    return c.answer.code == 200 && ascii_trim(buf_slice(&c.answer.body)).size == 0 ? STATUS_OK
                                                                                   : refused(&c);
}

static status s3_put(struct objstore *s, const char *name, slice data)
{
    struct s3    *s3 = s->state;
    struct digest d = {.data = data};
    status        st;

    env_offload(s->env, ENV_POOL_CPU, digest_job, &d);
    if (d.text[0] == '\0')
        return status_new(ST_CONFIG_ERROR, "cannot write to S3: OpenSSL offers no MD5");
    if (!s3->lacks_conditions) {
        st = upload(s, name, &d, true);
        if (status_code(st) != ST_FEATURE_NOT_SUPPORTED)
            return st;
        st_clear(st);
        s3->lacks_conditions = true;
    }
    /* Check first. Only two writers of the same name could race here. */
    st = s3_get(s, name, 0, 0, &(struct buf){0});
    if (status_code(st) != ST_UNDEFINED_FILE)
        return st_ok(st) ? status_new(ST_DUPLICATE_FILE, "\"%s\" exists", name) : st;
    st_clear(st);
    return upload(s, name, &d, false);
}

static status s3_remove(struct objstore *s, const char *name)
{
    SCOPED(call) struct call c = call_begin(s, "remove", "DELETE", name);

    TRY_RETURN(send_request(&c));
    if (c.answer.code == 204 || (c.answer.code == 200 && c.answer.body.size == 0) ||
        slice_eq_cstr(s3_read_error_code(c.a, buf_slice(&c.answer.body)), "NoSuchKey"))
        return STATUS_OK;
    return refused(&c);
}

/* ---- lists ---- */

/* The parameters are in the order that the signature needs. */
static const char *page_url(const struct call *c, struct objstore_listing *l, struct buf *token)
{
    const struct s3       *s3 = c->s->state;
    SCOPED(buf) struct buf url = {.heap = arena_heap(c->a)};

    buf_printf(&url, "%s/?", s3->bucket_url);
    if (token->size > 0) {
        buf_append_cstr(&url, "continuation-token=");
        s3_append_escaped(&url, buf_slice(token));
        buf_put_u8(&url, '&');
    }
    buf_append_cstr(&url, "list-type=2&prefix=");
    s3_append_escaped(&url, slice_cstr(s3->key_prefix));
    s3_append_escaped(&url, slice_cstr(l->folder));
    /* Some servers refuse a start outside the prefix. */
    if (token->size == 0 && l->after.size > 0 &&
        slice_starts_with(buf_slice(&l->after), slice_cstr(l->folder))) {
        buf_append_cstr(&url, "&start-after=");
        s3_append_escaped(&url, slice_cstr(s3->key_prefix));
        s3_append_escaped(&url, buf_slice(&l->after));
    }
    return arena_cstr(c->a, buf_slice(&url));
}

/* Keep the entries whose names are valid object names of this store. False: they are out of order,
 * and objstore_listing_add() would drop some. */
static bool keep_own(const struct s3 *s3, struct s3_page *page, struct buf *last)
{
    size_t kept = 0;

    for (size_t i = 0; i < page->count; i++) {
        struct objstore_entry e = page->entries[i];

        if (!slice_starts_with(slice_cstr(e.name), slice_cstr(s3->key_prefix)))
            return false;
        e.name += strlen(s3->key_prefix);
        if (!objstore_name_is_valid(slice_cstr(e.name)))
            continue;
        if (slice_cmp(slice_cstr(e.name), buf_slice(last)) <= 0)
            return false;
        buf_set(last, slice_cstr(e.name));
        page->entries[kept++] = e;
    }
    page->count = kept;
    return true;
}

static status unsorted_list(struct s3 *s3)
{
    if (++s3->unsorted_lists < UNSORTED_LISTS_MAX)
        return status_new(ST_CONNECTION_FAILURE, "the server's list is not in order");
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED, "the server does not list objects in order"),
        "Use a server or a type of bucket that sorts its lists by key.");
}

static status s3_list(struct objstore *s, struct objstore_listing *l)
{
    struct s3             *s3 = s->state;
    SCOPED(buf) struct buf token = {.heap = env_heap(s->env)};
    SCOPED(buf) struct buf last = {.heap = env_heap(s->env)};

    do {
        SCOPED(call) struct call c = call_begin(s, "list", "GET", l->folder);
        struct s3_page           page;

        c.request.url = page_url(&c, l, &token);
        c.request.answer_size_max = PAGE_SIZE_MAX;
        TRY_RETURN(send_request(&c));
        if (c.answer.code != 200 || !s3_read_page(c.a, buf_slice(&c.answer.body), &page))
            return refused(&c);
        if (!keep_own(s3, &page, &last) ||
            (page.next != NULL && slice_eq_cstr(buf_slice(&token), page.next)))
            return in_call(&c, unsorted_list(s3));
        s3->unsorted_lists = 0;
        for (size_t i = 0; i < page.count; i++)
            if (!objstore_listing_add(l, &page.entries[i]))
                return STATUS_OK;
        buf_set(&token, slice_cstr(page.next != NULL ? page.next : ""));
    } while (token.size > 0);
    return STATUS_OK;
}

/* ---- opening ---- */

/* AWS prefers virtual-hosted URLs, but its certificates cover only bucket names without dots. */
static const char *bucket_url(struct arena *a, const struct s3_settings *settings,
                              const char *bucket)
{
    const char *domain =
        strncmp(settings->region, "cn-", 3) == 0 ? "amazonaws.com.cn" : "amazonaws.com";
    const char *endpoint = settings->endpoint != NULL
                               ? settings->endpoint
                               : arena_printf(a, "https://s3.%s.%s", settings->region, domain);
    slice       scheme = slice_make(endpoint, strcspn(endpoint, "/") + strlen("//"));
    slice       host = slice_cstr(endpoint + scheme.size);
    bool        is_virtual = strcmp(settings->addressing_style, "virtual") == 0;

    if (strcmp(settings->addressing_style, "auto") == 0 && settings->endpoint == NULL)
        is_virtual = bucket[strspn(bucket, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0';
    host.size -= host.data[host.size - 1] == '/';
    if (is_virtual)
        return arena_printf(a, "%.*s%s.%.*s", SLICE_FMT(scheme), bucket, SLICE_FMT(host));
    return arena_printf(a, "%.*s%.*s/%s", SLICE_FMT(scheme), SLICE_FMT(host), bucket);
}

static status s3_open(struct objstore *s)
{
    struct s3  *s3 = s->state = ARENA_NEW(s->arena, struct s3);
    const char *path = s->location.path;
    size_t      size = strcspn(path, "/");

    TRY_RETURN(s3_settings_read(s->env, s->arena, s->access.credentials_file, s->options.role,
                                &s3->settings));
    s3->bucket_url =
        bucket_url(s->arena, &s3->settings, arena_cstr(s->arena, slice_make(path, size)));
    s3->key_prefix = path[size] == '\0' ? "" : arena_printf(s->arena, "%s/", path + size + 1);
    return STATUS_OK;
}

const struct objstore_backend objstore_s3_backend = {s3_open, NULL,      s3_put,
                                                     s3_get,  s3_remove, s3_list};
