#include "trace/exporter.h"

#include <inttypes.h>
#include <string.h>

#include "base/log.h"
#include "env/fiber_stop.h"
#include "env/http_client.h"
#include "env/request.h"
#include "trace/otlp.h"

enum {
    BATCH_SIZE = 1 << 20, /* collectors accept at least 4 MiB by default */
    BATCH_US = 500 * 1000,
    PAUSE_MAX_US = 16 * 1000 * 1000,
    RETRY_AFTER_MAX_S = 3600,
    STALL_S = 10,
    ANSWER_SIZE_MAX = 64 << 10,
    LOG_INTERVAL_US = 60 * 1000 * 1000,
};

#define PATH "/v1/traces"

#define EXPORTER_METRICS(X)                                                                        \
    X(COUNTER, exported, "linera_trace_exported_total", "Traces that the collector has accepted.") \
    X(COUNTER, dropped, "linera_trace_dropped_total",                                              \
      "Traces that the collector has refused, or that found the queue full.")                      \
    X(COUNTER, failures, "linera_trace_export_failures_total",                                     \
      "Requests to the collector that have failed.")

struct exporter_metrics {
    EXPORTER_METRICS(METRIC_FIELD)
};

/* The body of one request. */
struct export_batch {
    struct buf body;
    size_t     count;
};

struct exporter {
    struct env             *env;
    struct metrics         *registry;
    struct buf              url;
    struct export_batch     filling, sending;
    uint64_t                retry_after_us; /* requested by the last response */
    struct env_cond         has_work;
    struct fiber           *fiber;
    struct log_limit        limit;
    struct exporter_metrics metrics;
};

status exporter_check_endpoint(const char *endpoint)
{
    slice  url = slice_cstr(endpoint);
    size_t host = slice_starts_with(url, SLICE_LIT("http://"))    ? strlen("http://")
                  : slice_starts_with(url, SLICE_LIT("https://")) ? strlen("https://")
                                                                  : url.size;

    if (endpoint[host] == '\0' || endpoint[host] == '/' || strpbrk(endpoint, "@?# \t\r\n") != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "the address of the collector must be a URL such as "
                          "http://127.0.0.1:4318, without a password or a query");
    return STATUS_OK;
}

void exporter_add(struct exporter *x, const trace_record *r)
{
    if (x->filling.body.size >= BATCH_SIZE) {
        metric_add(&x->metrics.dropped, 1);
        return;
    }
    otlp_put_trace(&x->filling.body, r);
    if (x->filling.count++ == 0)
        env_signal(x->env, &x->has_work);
}

/* CONNECTION_FAILURE: a retry may succeed. OTLP/HTTP lists the retryable responses. */
static status MAY_YIELD post(struct exporter *x)
{
    static const char *const headers[] = {"Content-Type: application/x-protobuf", "Expect:", NULL};
    struct env_http_request  request = {.method = "POST",
                                        .url = buf_cstr(&x->url),
                                        .headers = headers,
                                        .body = buf_slice(&x->sending.body),
                                        .answer_size_max = ANSWER_SIZE_MAX,
                                        .stall_s = STALL_S};
    struct env_http_answer   answer;
    status                   st = env_http(x->env, &request, &answer);
    int                      code = answer.code;

    x->retry_after_us = MIN(answer.retry_after_s, (uint64_t)RETRY_AFTER_MAX_S) * 1000 * 1000;
    /* OTLP forbids a retry after a partial success, and does not say which spans are lost. So the
     * whole batch counts as dropped. */
    if (st_ok(st) && code / 100 == 2)
        st = otlp_check_response(buf_slice(&answer.body));
    buf_deinit(&answer.body);
    if (!st_ok(st) || code / 100 == 2)
        return st;
    return status_new(code == 429 || (code >= 502 && code <= 504) ? ST_CONNECTION_FAILURE
                                                                  : ST_PROTOCOL_VIOLATION,
                      "the collector has answered %d", code);
}

/* False: the batch must be sent again. */
static bool MAY_YIELD send_batch(struct exporter *x)
{
    status st = post(x);
    bool   is_done = status_code(st) != ST_CONNECTION_FAILURE;

    if (!st_ok(st) && status_code(st) != ST_CANCELLED) {
        metric_add(&x->metrics.failures, 1);
        log_warn_limited(env_log(x->env), &x->limit, "could not export traces", kv_status(st));
    }
    if (is_done) {
        metric_add(st_ok(st) ? &x->metrics.exported : &x->metrics.dropped, x->sending.count);
        buf_deinit(&x->sending.body);
        x->sending.count = 0;
    }
    st_clear(st);
    return is_done;
}

/* Wait for the queue to fill for a while, then take it as a batch. */
static status MAY_YIELD await_batch(struct exporter *x)
{
    struct export_batch empty = x->sending;

    while (x->filling.count == 0)
        TRY_RETURN(env_wait(x->env, &x->has_work, 0));
    if (x->filling.body.size < BATCH_SIZE / 4)
        TRY_RETURN(env_sleep_us(x->env, BATCH_US));
    x->sending = x->filling;
    x->filling = empty;
    return STATUS_OK;
}

static status MAY_YIELD export_batch(struct exporter *x)
{
    TRY_RETURN(await_batch(x));
    for (uint64_t us = 2 * BATCH_US; !send_batch(x); us = MIN(2 * us, (uint64_t)PAUSE_MAX_US))
        TRY_RETURN(
            env_sleep_us(x->env, MAX(us / 2, x->retry_after_us) + env_rand_below(x->env, us / 2)));
    return STATUS_OK;
}

static void exporter_main(struct env *env, void *exporter)
{
    while (!env_cancelled(env))
        st_clear(export_batch(exporter));
}

static void set_url(struct buf *url, slice endpoint)
{
    while (endpoint.data[endpoint.size - 1] == '/')
        endpoint.size--;
    buf_append_slice(url, endpoint);
    if (endpoint.size < strlen(PATH) ||
        !slice_eq_cstr(slice_from(endpoint, endpoint.size - strlen(PATH)), PATH))
        buf_append_cstr(url, PATH);
}

status exporter_start(struct env *env, const char *endpoint, struct metrics *metrics,
                      struct exporter **out)
{
#define X(...) METRIC_DESC(struct exporter_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {EXPORTER_METRICS(X)};
#undef X
    struct heap     *heap = env_heap(env);
    struct exporter *x;
    status           st;

    TRY_RETURN(exporter_check_endpoint(endpoint));
    x = heap_must_alloc(heap, 1, sizeof *x);
    x->env = env;
    x->registry = metrics;
    x->limit.interval_us = LOG_INTERVAL_US;
    buf_init(&x->url, heap);
    buf_init(&x->filling.body, heap);
    buf_init(&x->sending.body, heap);
    set_url(&x->url, slice_cstr(endpoint));
    env_cond_init(&x->has_work);
    metrics_add(metrics, descs, ARRAY_LEN(descs), &x->metrics, NULL);
    st = env_spawn_service(env, "trace exporter", exporter_main, x, &x->fiber);
    if (st_ok(st))
        *out = x;
    else
        exporter_stop(x);
    return st;
}

void exporter_stop(struct exporter *x)
{
    if (x == NULL)
        return;
    fiber_stop(x->fiber);
    metrics_remove(x->registry, &x->metrics);
    env_cond_deinit(&x->has_work);
    buf_deinit(&x->url);
    buf_deinit(&x->filling.body);
    buf_deinit(&x->sending.body);
    heap_free(x);
}
