/* A node's handler for the erasure job's requests. The first request that finds the store's GC
 * thresholds high enough starts the local erasure. */
#include "cluster/membership.h"
#include "retention/erasure_internal.h"
#include "retention/rules.h"
#include "range/replica/erase.h"
#include "range/keys.h"
#include "range/pb.h"
#include "storage/erase.h"

uint64_t *erasures_list_nodes(const struct erasures *e, struct arena *a, size_t *count)
{
    uint64_t           *ids = ARENA_ARRAY(a, uint64_t, cluster_node_count(e->o.cluster) + 1);
    struct cluster_node n;

    *count = 0;
    for (uint64_t id = 0; cluster_next_node(e->o.cluster, id, &n); id = n.id) {
        if (n.state < NODE_LOST)
            ids[(*count)++] = n.id;
    }
    return ids;
}

/* Each returns the number of spans that it has written. */
static size_t put_storages(const Linera__Erasure__Order *o, struct arena *a, struct kv_span *spans)
{
    for (size_t i = 0; i < o->n_storage_ids; i++)
        spans[i] = rules_span(a, o->storage_ids[i]);
    return o->n_storage_ids;
}

static size_t put_gaps(const Linera__Erasure__Order *o, struct arena *a, struct kv_span *spans)
{
    struct kv_span rest = rules_span(a, HISTORY_ALL_TABLES);
    size_t         count = 0;

    for (size_t i = 0; i < o->n_kept_ids; i++) {
        struct kv_span kept = rules_span(a, o->kept_ids[i]);

        if (slice_cmp(rest.start, kept.start) < 0)
            spans[count++] = (struct kv_span){rest.start, kept.start};
        rest.start = kept.end;
    }
    spans[count++] = rest;
    return count;
}

struct kv_span *erasure_spans(const Linera__Erasure__Order *o, struct arena *a, size_t *count)
{
    struct kv_span *spans =
        ARENA_ARRAY(a, struct kv_span, o->n_storage_ids + o->n_kept_ids + o->n_keys);

    *count = erases_all_tables(o) ? put_gaps(o, a, spans) : put_storages(o, a, spans);
    return spans;
}

static status check_thresholds(struct erasures *e, const struct erase_order *o, bool *pass)
{
    TRY_RETURN(history_refresh(e->o.txns));
    *pass = true;
    for (size_t i = 0; i < o->count && *pass; i++) {
        hlc_ts threshold;

        TRY_RETURN(kv_raise_thresholds(txn_system_kv(e->o.txns), o->spans[i], &threshold));
        *pass = threshold >= o->ts;
    }
    return STATUS_OK;
}

static status erase_in_memory(struct erasures *e, const struct erase_order *o, struct arena *a,
                              struct erase_report *out)
{
    struct erased_span *spans = ARENA_ARRAY(a, struct erased_span, o->count);

    for (size_t i = 0; i < o->count; i++)
        spans[i] = (struct erased_span){o->spans[i].start, o->spans[i].end, o->ts};
    TRY_RETURN(engine_erase(e->o.engine, spans, o->count, &out->step));
    *out = (struct erase_report){.has_settled = true, .is_done = true};
    return STATUS_OK;
}

static status report_on(struct erasures *e, const Linera__Erasure__Question *q, struct arena *a,
                        struct erase_report *out)
{
    const Linera__Erasure__Order *o = q->order;
    struct erase_order            order = {
                   .id = q->job_id, .ts = q->ts, .all_have_settled = q->all_have_settled};
    struct kv_span *spans = erasure_spans(o, a, &order.count);
    bool            may_begin = e->eraser != NULL && eraser_knows(e->eraser, q->job_id);

    order.spans = spans;
    *out = (struct erase_report){.step = "waiting for older transactions"};
    if (!may_begin)
        TRY_RETURN(check_thresholds(e, &order, &may_begin));
    if (!may_begin)
        return STATUS_OK;
    /* No transaction reads below a storage's GC threshold, so that threshold also applies to the
     * order's keys. */
    for (size_t i = 0; i < o->n_keys; i++)
        spans[order.count++] =
            (struct kv_span){pb_slice(o->keys[i]), key_next(a, pb_slice(o->keys[i]))};
    if (e->eraser == NULL)
        return erase_in_memory(e, &order, a, out);
    eraser_ask(e->eraser, &order, a, out);
    return STATUS_OK;
}

static status serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    const Linera__Erasure__Question *q = (const Linera__Erasure__Question *)request;
    Linera__Erasure__Answer         *m = ARENA_NEW(a, Linera__Erasure__Answer);
    struct erase_report              report;

    (void)from;
    if (q->order == NULL || q->order->n_storage_ids == 0)
        return status_new(ST_PROTOCOL_VIOLATION, "an erasure names no storage");
    TRY_RETURN(report_on(ctx, q, a, &report));
    linera__erasure__answer__init(m);
    m->has_settled = report.has_settled;
    m->is_done = report.is_done;
    m->is_failing = report.is_failing;
    m->epoch = report.epoch;
    m->step = arena_strdup(a, report.step != NULL ? report.step : "");
    m->nodes = erasures_list_nodes(ctx, a, &m->n_nodes);
    *answer = &m->base;
    return STATUS_OK;
}

status erasures_start(struct env *env, const struct erasures_options *options,
                      struct erasures **out)
{
    struct eraser *eraser = NULL;

    if (options->store != NULL)
        TRY_RETURN(eraser_start(options->store, &eraser));
    *out = heap_must_alloc(env_heap(env), 1, sizeof **out);
    **out = (struct erasures){.env = env, .o = *options, .eraser = eraser};
    rpc_on_call(options->rpc, RPC_ERASE, &linera__erasure__question__descriptor, serve, *out);
    return STATUS_OK;
}

void erasures_stop(struct erasures *e)
{
    if (e == NULL)
        return;
    rpc_off(e->o.rpc, RPC_ERASE);
    eraser_stop(e->eraser);
    heap_free(e);
}
