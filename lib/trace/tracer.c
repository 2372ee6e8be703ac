#include "trace/tracer.h"

#include <stdatomic.h>

#include "base/assert.h"
#include "base/prng.h"
#include "base/sort.h"
#include "cluster/settings.h"
#include "env/worker.h"
#include "kv/util/fan_out.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "trace/exporter.h"

enum {
    MILLION = 1000 * 1000,
    TIMEOUT_US = 1000 * 1000,
};

#define TRACER_METRICS(X)                                                                          \
    X(COUNTER, kept, "linera_trace_kept_total", "Statements whose trace was kept.")                \
    X(COUNTER, slow, "linera_trace_slow_total", "Statements that took trace.slow_ms or longer.")   \
    X(COUNTER, limited, "linera_trace_limited_total",                                              \
      "Statements that were not sampled because of trace.per_second.")

struct tracer_metrics {
    TRACER_METRICS(METRIC_FIELD)
};

struct kept {
    struct trace_id   id;
    enum trace_reason reason;
    uint64_t          started_us, duration_us;
    size_t            size;
    uint8_t           packed[]; /* its trace_record */
};

/* A ring buffer for each reason, so that a flood of other traces does not evict these. */
struct trace_ring {
    struct kept     *traces[TRACES_KEPT];
    size_t           next;
    /* The rate limit is used up until this time. Workers raise it too; it needs no memory
     * ordering. */
    _Atomic uint64_t paid_until_us;
};

struct tracer {
    struct env           *env;
    struct tracer_options options;
    struct prng           rng;
    _Atomic bool          is_enabled; /* workers read these too */
    _Atomic uint64_t      sample_ppm, per_second, slow_us;
    struct trace_ring     shelves[TRACE_NOT_KEPT];
    struct exporter      *exporter; /* NULL: there is no collector */
    struct tracer_metrics metrics;
};

/* ---- sampling ---- */

static void follow_settings(void *tracer, uint64_t node_id, const char *setting)
{
    struct tracer        *t = tracer;
    const struct cluster *c = t->options.cluster;

    (void)node_id, (void)setting;
    t->is_enabled = cluster_setting_number(c, "trace.enabled") != 0;
    t->sample_ppm = cluster_setting_number(c, "trace.sample_ppm");
    t->per_second = cluster_setting_number(c, "trace.per_second");
    t->slow_us = cluster_setting_number(c, "trace.slow_ms") * 1000;
}

bool tracer_is_enabled(const struct tracer *t)
{
    return t->is_enabled;
}

/* A token bucket with the capacity for one second of traces. */
static enum trace_reason within_rate(struct tracer *t, enum trace_reason reason, uint64_t now_us)
{
    struct trace_ring *s = &t->shelves[reason];
    uint64_t           per_second = t->per_second;
    uint64_t           cost_us = per_second != 0 ? MILLION / per_second : MILLION + 1;
    uint64_t           paid_us = atomic_load(&s->paid_until_us);

    while (MAX(paid_us, now_us) + cost_us <= now_us + MILLION) {
        if (atomic_compare_exchange_weak(&s->paid_until_us, &paid_us,
                                         MAX(paid_us, now_us) + cost_us))
            return reason;
    }
    metric_add(&t->metrics.limited, 1);
    return TRACE_NOT_KEPT;
}

static uint64_t next_random(struct tracer *t)
{
    return on_worker() ? env_rand64(running_worker) : prng_next(&t->rng);
}

/* A client that traces has made the sampling decision for its whole trace. */
enum trace_reason tracer_sample(struct tracer *t, const struct trace_parent *parent,
                                uint64_t now_us)
{
    if (parent != NULL)
        return parent->is_sampled ? within_rate(t, TRACE_REQUESTED, now_us) : TRACE_NOT_KEPT;
    if (LIKELY((next_random(t) >> 32) * MILLION >> 32 >= t->sample_ppm))
        return TRACE_NOT_KEPT;
    return within_rate(t, TRACE_SAMPLED, now_us);
}

bool tracer_is_slow(const struct tracer *t, uint64_t elapsed_us)
{
    return t->slow_us != 0 && elapsed_us >= t->slow_us;
}

void tracer_new_id(struct tracer *t, struct trace_id *out)
{
    if (on_worker())
        env_random(running_worker, out->bytes, TRACE_ID_SIZE);
    else
        prng_bytes(&t->rng, out->bytes, TRACE_ID_SIZE);
}

/* ---- storing ---- */

static status unpack(const struct kept *k, struct arena *a, ProtobufCMessage **record)
{
    return message_from_row(&linera__trace__statement__descriptor, slice_make(k->packed, k->size),
                            "a trace", a, record);
}

static void export(const struct tracer *t, const struct kept *k)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->env), NULL);
    ProtobufCMessage           *record;
    status                      st = unpack(k, a, &record);

    if (st_ok(st))
        exporter_add(t->exporter, (const trace_record *)record);
    st_clear(st);
}

/* `data` is a struct kept. */
static void keep(void *tracer, slice data)
{
    struct tracer *t = tracer;
    struct kept *k = memcpy(heap_must_alloc(env_heap(t->env), 1, data.size), data.data, data.size);
    struct trace_ring *shelf = &t->shelves[k->reason];

    heap_free(shelf->traces[shelf->next]);
    shelf->traces[shelf->next] = k;
    shelf->next = (shelf->next + 1) % TRACES_KEPT;
    metric_add(&t->metrics.kept, 1);
    metric_add(&t->metrics.slow, k->reason == TRACE_SLOW);
    if (t->exporter != NULL)
        export(t, k);
}

/* A worker does not wait. The store thread handles the notification before any query that the
 * statement's client can cause. */
void tracer_keep(struct tracer *t, const struct traced_statement *s)
{
    struct env                 *env = on_worker() ? running_worker : t->env;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct trace_origin         origin = {.node = cluster_self(t->options.cluster),
                                          .seed = next_random(t),
                                          .mono_us = env_mono_us(env),
                                          .wall_us = env_wall_us(env)};
    const trace_record         *record = trace_record_of(a, s, &origin);
    size_t       size = sizeof(struct kept) + protobuf_c_message_get_packed_size(&record->base);
    struct kept *k = heap_must_alloc(env_heap(env), 1, size);

    k->id = s->trace;
    k->reason = s->reason;
    k->started_us = record->started_us;
    k->duration_us = record->duration_us;
    k->size = protobuf_c_message_pack(&record->base, k->packed);
    if (on_worker())
        env_notify(t->env, keep, t, slice_make(k, size));
    else
        keep(t, slice_make(k, size));
    heap_free(k);
}

/* ---- serving queries ---- */

static bool matches(const struct kept *k, const Linera__Trace__Query *q)
{
    return k != NULL && k->duration_us >= q->least_us &&
           (q->trace_id.len == 0 ||
            slice_eq(pb_slice(q->trace_id), slice_make(k->id.bytes, TRACE_ID_SIZE)));
}

static int newest_kept_first(const void *x, const void *y, void *ctx)
{
    const struct kept *a = *(const struct kept *const *)x, *b = *(const struct kept *const *)y;

    (void)ctx;
    return (a->started_us < b->started_us) - (a->started_us > b->started_us);
}

static status serve(void *tracer, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    const struct tracer        *t = tracer;
    const Linera__Trace__Query *q = (const Linera__Trace__Query *)request;
    const struct kept    **found = ARENA_ARRAY(a, const struct kept *, TRACE_NOT_KEPT *TRACES_KEPT);
    Linera__Trace__Answer *m = ARENA_NEW(a, Linera__Trace__Answer);
    size_t                 count = 0;

    (void)from;
    for (const struct trace_ring *s = t->shelves; s < t->shelves + TRACE_NOT_KEPT; s++)
        for (size_t i = 0; i < TRACES_KEPT; i++)
            if (matches(s->traces[i], q))
                found[count++] = s->traces[i];
    sort_stable(arena_heap(a), found, count, sizeof *found, newest_kept_first, NULL);
    linera__trace__answer__init(m);
    m->n_statements = MIN(count, (size_t)q->limit);
    m->statements = ARENA_ARRAY(a, trace_record *, m->n_statements + 1);
    for (size_t i = 0; i < m->n_statements; i++) {
        ProtobufCMessage *record;

        TRY_RETURN(unpack(found[i], a, &record));
        m->statements[i] = (trace_record *)record;
        if (q->trace_id.len == 0)
            m->statements[i]->n_spans = 0;
    }
    *answer = &m->base;
    return STATUS_OK;
}

/* ---- querying other nodes ---- */

struct question {
    struct tracer              *tracer;
    struct arena               *arena;
    const Linera__Trace__Query *query;
    uint64_t                    node_id;
    bool                        is_live;
    ProtobufCMessage           *answer; /* NULL: no response */
};

static void ask(struct env *env, void *question)
{
    struct question *q = question;
    struct rpc      *rpc = q->tracer->options.rpc;

    if (q->node_id == cluster_self(q->tracer->options.cluster))
        st_clear(serve(q->tracer, NULL, &q->query->base, q->arena, &q->answer));
    else if (q->is_live)
        st_clear(rpc_call(rpc, q->node_id, RPC_TRACES, &q->query->base,
                          env_deadline(env, TIMEOUT_US), q->arena,
                          &linera__trace__answer__descriptor, &q->answer));
}

static int newest_record_first(const void *x, const void *y, void *ctx)
{
    const trace_record *a = *(trace_record *const *)x, *b = *(trace_record *const *)y;

    (void)ctx;
    return (a->started_us < b->started_us) - (a->started_us > b->started_us);
}

static struct trace_survey join_answers(struct arena *a, const struct question *all, size_t count)
{
    struct trace_survey s = {.missing = ARENA_ARRAY(a, uint64_t, count + 1)};
    size_t              capacity = 0;

    for (const struct question *q = all; q < all + count; q++) {
        const Linera__Trace__Answer *m = (const Linera__Trace__Answer *)q->answer;

        if (m == NULL)
            s.missing[s.missing_count++] = q->node_id;
        for (size_t i = 0; m != NULL && i < m->n_statements; i++) {
            if (!trace_record_is_whole(m->statements[i]))
                continue;
            ARENA_GROW(a, s.records, s.count, capacity);
            s.records[s.count++] = m->statements[i];
        }
    }
    sort_stable(arena_heap(a), s.records, s.count, sizeof *s.records, newest_record_first, NULL);
    return s;
}

struct trace_survey tracer_survey(struct tracer *t, struct arena *a,
                                  const struct trace_query *query)
{
    const struct cluster *c = t->options.cluster;
    struct question      *all = ARENA_ARRAY(a, struct question, cluster_node_count(c) + 1);
    Linera__Trace__Query  m = LINERA__TRACE__QUERY__INIT;
    struct cluster_node   n;
    struct trace_survey   survey;
    size_t                count = 0;

    if (query->id != NULL)
        m.trace_id = pb_bytes(slice_make(query->id->bytes, TRACE_ID_SIZE));
    m.least_us = query->least_us;
    m.limit = (uint32_t)MIN(query->limit, (size_t)UINT32_MAX);
    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id)
        if (n.state < NODE_LOST)
            all[count++] = (struct question){t, a, &m, n.id, .is_live = n.live};
    fan_out(t->env, "traces", ask, all, count, sizeof *all);
    survey = join_answers(a, all, count);
    survey.count = MIN(survey.count, query->limit);
    return survey;
}

/* ---- lifecycle ---- */

status tracer_start(struct env *env, const struct tracer_options *options, struct tracer **out)
{
#define X(...) METRIC_DESC(struct tracer_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {TRACER_METRICS(X)};
#undef X
    struct exporter *exporter = NULL;
    struct tracer   *t;

    if (options->endpoint != NULL)
        TRY_RETURN(exporter_start(env, options->endpoint, options->metrics, &exporter));
    t = heap_must_alloc(env_heap(env), 1, sizeof *t);
    t->env = env;
    t->options = *options;
    t->exporter = exporter;
    env_random(env, &t->rng, sizeof t->rng);
    follow_settings(t, 0, NULL);
    cluster_on_change(options->cluster, follow_settings, t);
    rpc_on_call(options->rpc, RPC_TRACES, &linera__trace__query__descriptor, serve, t);
    metrics_add(options->metrics, descs, ARRAY_LEN(descs), &t->metrics, NULL);
    *out = t;
    return STATUS_OK;
}

void tracer_stop(struct tracer *t)
{
    if (t == NULL)
        return;
    rpc_off(t->options.rpc, RPC_TRACES);
    cluster_off_change(t->options.cluster, t);
    exporter_stop(t->exporter);
    metrics_remove(t->options.metrics, &t->metrics);
    for (struct trace_ring *s = t->shelves; s < t->shelves + TRACE_NOT_KEPT; s++)
        for (size_t i = 0; i < TRACES_KEPT; i++)
            heap_free(s->traces[i]);
    heap_free(t);
}
