/* What all backends share: name validation, retries, metrics, and idempotent puts. */
#include "objstore/objstore.h"

#include "env/store_thread.h"
#include "objstore/objstore_internal.h"

enum {
    RETRY_FOR_DEFAULT_US = 10 * 1000 * 1000,
    PAUSE_FIRST_US = 20 * 1000,
    PAUSE_MAX_US = 2 * 1000 * 1000,
    COMPARE_SIZE = 4 << 20,
};

void objstore_metrics_show(const struct objstore_metrics *m, struct metrics *in)
{
#define X(...) METRIC_DESC(struct objstore_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {OBJSTORE_METRICS(X)};
#undef X
    metrics_add(in, descs, ARRAY_LEN(descs), m, NULL);
}

status objstore_open(struct env *env, const struct objstore_access *access, const char *url,
                     const struct objstore_options *options, struct objstore **out)
{
    static const struct objstore_backend *const backends[] = {[SCHEME_DIRECTORY] =
                                                                  &objstore_directory_backend,
                                                              [SCHEME_S3] = &objstore_s3_backend,
                                                              [SCHEME_SIM] = &objstore_sim_backend};
    struct arena                               *a = arena_new(env_heap(env), NULL);
    struct objstore                            *s = ARENA_NEW(a, struct objstore);
    status                                      st;

    *s = (struct objstore){.env = env, .arena = a, .access = *access};
    if (options != NULL)
        s->options = *options;
    if (s->options.retry_for_us == 0)
        s->options.retry_for_us = RETRY_FOR_DEFAULT_US;
    if (s->access.metrics == NULL)
        s->access.metrics = ARENA_NEW(a, struct objstore_metrics);
    TRY(st, objstore_location_find(a, access, url, &s->location), fail);
    s->backend = backends[s->location.scheme];
    TRY(st, s->backend->open(s), fail);
    *out = s;
    return STATUS_OK;

fail:
    objstore_close(s);
    return st;
}

void objstore_close(struct objstore *s)
{
    if (s == NULL)
        return;
    if (s->state != NULL && s->backend->close != NULL)
        s->backend->close(s);
    arena_free(s->arena);
}

const char *objstore_url(const struct objstore *s)
{
    return s->location.url;
}

bool objstore_is_directory(const struct objstore *s)
{
    return s->location.scheme == SCHEME_DIRECTORY;
}

/* ---- retries ---- */

bool objstore_error_is_temporary(status st)
{
    switch (status_code(st)) {
    case ST_CONNECTION_FAILURE:
    case ST_CONNECTION_REFUSED:
    case ST_INSUFFICIENT_PRIVILEGE:
    case ST_INSUFFICIENT_RESOURCES:
    case ST_CONFIG_ERROR:
    case ST_IO_ERROR:
    case ST_WRONG_STATE:
        return true;
    default:
        return false;
    }
}

struct retry {
    uint64_t deadline_us, pause_us; /* 0 until an attempt has failed */
};

/* Consumes the outcome of an attempt. True: the backoff has elapsed, retry. Otherwise *st is the
 * result of the call. */
static bool MAY_YIELD retry(struct objstore *s, struct retry *r, status *st)
{
    uint64_t now_us, pause_us;

    metric_add(&s->access.metrics->requests, 1);
    if (status_code(*st) != ST_CONNECTION_FAILURE)
        return false;
    now_us = env_mono_us(s->env);
    if (r->pause_us == 0)
        *r = (struct retry){now_us + MIN(s->options.retry_for_us, UINT64_MAX - now_us),
                            PAUSE_FIRST_US};
    if (now_us >= r->deadline_us) {
        metric_add(&s->access.metrics->outages, 1);
        return false;
    }
    /* Jitter, so that the nodes do not all retry at the same time. */
    pause_us = r->pause_us / 2 + env_rand_below(s->env, r->pause_us / 2);
    r->pause_us = MIN(2 * r->pause_us, (uint64_t)PAUSE_MAX_US);
    metric_add(&s->access.metrics->retries, 1);
    st_clear(*st);
    *st = env_sleep_us(s->env, MIN(pause_us, r->deadline_us - now_us));
    return st_ok(*st);
}

status objstore_check_cancelled(const struct objstore *s)
{
    bool is_cancellable = env_set_cancellable(s->env, true);

    env_set_cancellable(s->env, is_cancellable);
    if (is_cancellable && env_cancelled(s->env))
        return status_new(ST_CANCELLED, "the call to \"%s\" was cancelled", s->location.url);
    return STATUS_OK;
}

static status check_name(const struct objstore *s, slice name)
{
    if (!objstore_name_is_valid(name))
        return status_new(
            ST_INVALID_PARAMETER_VALUE,
            "invalid name of an object in \"%s\": its parts may have only a-z, 0-9 and . _ -",
            s->location.url);
    return objstore_check_cancelled(s);
}

/* ---- calls ---- */

status objstore_get(struct objstore *s, const char *name, uint64_t offset, size_t size,
                    struct buf *out)
{
    struct retry r = {0};
    size_t       start = out->size;
    status       st;

    TRY_RETURN(check_name(s, slice_cstr(name)));
    /* One byte more than any put writes, so that a reader can detect a foreign object that is too
     * long. */
    size = MIN(size, (size_t)OBJSTORE_OBJECT_SIZE_MAX + 1);
    offset = MIN(offset, (uint64_t)INT64_MAX / 2);
    do {
        st = s->backend->get(s, name, offset, size, out);
        if (st_ok(st) && out->is_lossy)
            st = STATUS_OOM;
        if (!st_ok(st))
            buf_cut(out, start);
    } while (retry(s, &r, &st));
    metric_add(&s->access.metrics->read, out->size - start);
    return st;
}

static status compare(struct objstore *s, const char *name, slice data)
{
    SCOPED(buf) struct buf found = {0};

    buf_init(&found, env_heap(s->env));
    for (size_t offset = 0; offset <= data.size; offset += COMPARE_SIZE) {
        slice part = slice_from(data, offset);

        part.size = MIN(part.size, (size_t)COMPARE_SIZE);
        buf_reset(&found);
        TRY_RETURN(objstore_get(s, name, offset, COMPARE_SIZE, &found));
        if (!slice_eq(part, buf_slice(&found)))
            return status_new(ST_DUPLICATE_FILE,
                              "cannot write \"%s/%s\": it exists, with other content",
                              s->location.url, name);
    }
    return STATUS_OK;
}

STORE_THREAD_CALL(status, objstore_put, (struct objstore *, s), (const char *, name),
                  (slice, data));

status objstore_put(struct objstore *s, const char *name, slice data)
{
    struct retry r = {0};
    status       st;

    if (on_worker() && s->env != running_worker)
        return objstore_put_on_store_thread(s, name, data);
    TRY_RETURN(check_name(s, slice_cstr(name)));
    if (data.size > OBJSTORE_OBJECT_SIZE_MAX)
        return status_too_large("the object", data.size, OBJSTORE_OBJECT_SIZE_MAX);
    do
        st = s->backend->put(s, name, data);
    while (retry(s, &r, &st));
    if (status_code(st) == ST_DUPLICATE_FILE) {
        st_clear(st);
        st = compare(s, name, data);
    }
    if (st_ok(st))
        metric_add(&s->access.metrics->written, data.size);
    return st;
}

status objstore_remove(struct objstore *s, const char *name)
{
    struct retry r = {0};
    status       st;

    TRY_RETURN(check_name(s, slice_cstr(name)));
    if (s->options.role != OBJSTORE_RETENTION)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "cannot remove \"%s/%s\": only retention removes objects",
                          s->location.url, name);
    do
        st = s->backend->remove(s, name);
    while (retry(s, &r, &st));
    return st;
}

bool objstore_listing_add(struct objstore_listing *l, const struct objstore_entry *e)
{
    slice name = slice_cstr(e->name);

    if (!objstore_name_is_valid(name) || !slice_starts_with(name, slice_cstr(l->folder)) ||
        slice_cmp(name, buf_slice(&l->after)) <= 0)
        return true;
    buf_set(&l->after, name);
    l->count++;
    l->result = l->fn(l->arg, e);
    return st_ok(l->result);
}

status objstore_list(struct objstore *s, const char *folder, const char *after,
                     objstore_entry_fn *fn, void *arg)
{
    struct objstore_listing l = {.folder = folder, .fn = fn, .arg = arg};
    struct retry            r = {0};
    size_t                  size = strlen(folder);
    status                  st;

    if (size > 0 && folder[size - 1] != '/')
        return status_new(ST_INVALID_PARAMETER_VALUE, "the name of a folder must end with \"/\"");
    TRY_RETURN(size > 0 ? check_name(s, slice_make(folder, size - 1))
                        : objstore_check_cancelled(s));
    buf_init(&l.after, env_heap(s->env));
    buf_append_cstr(&l.after, after != NULL ? after : "");
    do {
        l.count = 0;
        st = s->backend->list(s, &l);
        if (l.count > 0)
            r = (struct retry){0};
    } while (retry(s, &r, &st));
    buf_deinit(&l.after);
    if (status_code(l.result) != ST_NO_DATA)
        return st_ok(st) ? l.result : st;
    st_clear(l.result);
    return st;
}
