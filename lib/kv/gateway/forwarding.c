#include "kv/forwarding.h"

#include "env/store_thread.h"
#include "kv/gateway/gateway.h"
#include "kv/gateway/dispatch.h"
#include "kv/gateway/kv_route.h"
#include "rpc/distance.h"

struct kv_traffic kv_traffic(const struct kv_txn *t)
{
    struct kv_traffic traffic = {.reads = t->reads - MIN(t->reads, t->leasable_reads)};
    uint64_t          spared = t->leasable_reads + t->coverable;

    if (on_worker())
        return dispatch_traffic(t);
    for (const struct kv_participant *c = t->participants; c != NULL; c = c->next) {
        traffic.requests += c->requests;
        if (c->requests > traffic.busiest_requests) {
            traffic.busiest_node = c->node;
            traffic.busiest_requests = c->requests;
        }
    }
    traffic.requests -= MIN(traffic.requests, spared);
    traffic.busiest_requests -= MIN(traffic.busiest_requests, spared);
    return traffic;
}

struct first_key kv_first_key_at(const struct kv_txn *t, uint64_t node)
{
    const struct kv_participant *c;
    struct first_key             key = {0};

    if (on_worker())
        return dispatch_first_key_at(t, node);
    c = participant_get(t, node);
    if (c != NULL) {
        key.size = MIN(c->key.size, sizeof key.bytes);
        memcpy(key.bytes, c->key.data, key.size);
    }
    return key;
}

STORE_THREAD_CALL(uint64_t, kv_leaseholder_of, (struct kv *, kv), (slice, key));

uint64_t kv_leaseholder_of(struct kv *kv, slice key)
{
    struct attempts tries = {0};
    uint64_t        node;

    if (on_worker())
        return kv_leaseholder_of_on_store_thread(kv, key);
    node = attempt_guess(kv, key, &tries);
    return tries.here ? kv->options.node_id : node;
}

enum peer_health kv_health(const struct kv *kv, uint64_t node_id)
{
    enum peer_health health = local_health(kv->store, node_id);

    return health == PEER_UNKNOWN && rpc_is_distant_and_silent(kv->options.rpc, node_id)
               ? PEER_SILENT
               : health;
}

bool kv_is_planted(const struct kv *kv, uint32_t bug)
{
    return kv_has_bug(&kv->options, (enum kv_bug)bug);
}

STORE_THREAD_CALL(status, kv_find_outcome, (struct kv *, kv), (uint64_t, txn_id), (slice, key),
                  (struct commit_outcome *, out));
STORE_THREAD_CALL(status, kv_find_outcome_in_span, (struct kv *, kv), (uint64_t, txn_id),
                  (struct kv_span, span), (struct commit_outcome *, out));

status kv_find_outcome(struct kv *kv, uint64_t txn_id, slice key, struct commit_outcome *out)
{
    if (on_worker())
        return kv_find_outcome_on_store_thread(kv, txn_id, key, out);

    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct ask                  q;
    Kv__Outcome                 m = KV__OUTCOME__INIT;

    m.key = pb_bytes(key);
    ask_init(&q, key, a);
    q.request.txn_id = txn_id;
    q.request.of_case = KV__REQUEST__OF_OUTCOME;
    q.request.outcome = &m;
    while (q.answer == NULL) {
        bool moved;

        TRY_RETURN(local_outcome(kv->store, key, txn_id, out, &moved));
        if (!moved)
            return STATUS_OK;
        TRY_RETURN(ask(kv, NULL, &q));
    }
    if (q.answer->of_case != KV__ANSWER__OF_COMMITTED)
        return ask_malformed(&q);
    *out = (struct commit_outcome){q.answer->committed->committed, q.answer->committed->memory_us};
    return STATUS_OK;
}

/* Each store's memory_us counts back from its response, so the shortest one applies. */
status kv_find_outcome_in_span(struct kv *kv, uint64_t txn_id, struct kv_span span,
                               struct commit_outcome *out)
{
    if (on_worker())
        return kv_find_outcome_in_span_on_store_thread(kv, txn_id, span, out);

    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);

    *out = (struct commit_outcome){.memory_us = UINT64_MAX};
    while (span.start.size > 0 && !out->committed) {
        Kv__Outcome          m = KV__OUTCOME__INIT;
        const Kv__Committed *got;
        struct ask           q;

        m.key = pb_bytes(span.start);
        m.end = pb_bytes(span.end);
        ask_init(&q, span.start, a);
        q.pauses = true;
        q.request.txn_id = txn_id;
        q.request.of_case = KV__REQUEST__OF_OUTCOME;
        q.request.outcome = &m;
        TRY_RETURN(ask_anywhere(kv, &q));
        if (q.answer->of_case != KV__ANSWER__OF_COMMITTED)
            return ask_malformed(&q);
        got = q.answer->committed;
        if (got->resume.len > 0 && slice_cmp(pb_slice(got->resume), span.start) <= 0)
            return ask_malformed(&q);
        out->committed = got->committed;
        out->memory_us = MIN(out->memory_us, got->memory_us);
        span.start = pb_slice(got->resume);
    }
    return STATUS_OK;
}
