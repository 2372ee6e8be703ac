/* Finds the decision of a parallel commit by probing its parts.
 *
 * A commit marker means "committed". The probe itself refuses a missing part, so a missing part
 * permanently means "aborted". If all parts are staged, the transaction has committed at the
 * highest of their timestamps. Any number of nodes may probe concurrently, and all reach the same
 * decision.
 *
 * A deleted marker looks like a missing part. But by then all parts are resolved and ignore the
 * wrong decision, and the coordinator no longer probes. */
#include "kv/gateway/kv_parallel.h"

/* ---- one part ---- */

static status probe(struct kv *kv, uint64_t txn_id, slice key, struct arena *a,
                    struct stage_probe *out)
{
    Kv__Probe         m = KV__PROBE__INIT;
    const Kv__Probed *got;
    struct ask        q;

    ask_init(&q, key, a);
    m.key = pb_bytes(key);
    q.request.txn_id = txn_id;
    q.request.of_case = KV__REQUEST__OF_PROBE;
    q.request.probe = &m;
    q.pauses = true;
    TRY_RETURN(ask_anywhere(kv, &q));
    got = q.answer->probed;
    if (q.answer->of_case != KV__ANSWER__OF_PROBED || got->finding > STAGE_IS_COMMITTED)
        return ask_malformed(&q);
    *out = (struct stage_probe){(enum stage_finding)got->finding, got->ts,
                                take_keys(a, got->others, got->n_others), got->n_others};
    return STATUS_OK;
}

/* ---- all parts ---- */

static void add_new_keys(struct part_keys *known, struct arena *a, const struct stage_probe *found)
{
    for (size_t i = 0; i < found->other_count; i++) {
        size_t at = 0;

        while (at < known->count && !slice_eq(known->keys[at], found->others[i]))
            at++;
        if (at == known->count)
            part_keys_add(known, a, found->others[i]);
    }
}

status find_parallel_decision(struct kv *kv, uint64_t txn_id, struct arena *a,
                              struct part_keys *known, hlc_ts *ts)
{
    bool has_marker = false;

    *ts = 0;
    for (size_t i = 0; i < known->count; i++) {
        struct stage_probe found = {0};

        TRY_RETURN(probe(kv, txn_id, known->keys[i], a, &found));
        if (found.finding == STAGE_IS_MISSING) {
            *ts = has_marker ? *ts : 0;
            return STATUS_OK;
        }
        has_marker |= found.finding == STAGE_IS_COMMITTED;
        *ts = MAX(*ts, found.ts);
        if (!kv_has_stage_bug(&kv->options, STAGE_BUG_NO_FOLLOW))
            add_new_keys(known, a, &found);
    }
    return STATUS_OK;
}

status gateway_recover(struct kv *kv, uint64_t txn_id, slice key, hlc_ts *ts)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct part_keys            known = {0};

    part_keys_add(&known, a, key);
    TRY_RETURN(find_parallel_decision(kv, txn_id, a, &known, ts));
    finish_later(kv, txn_id, *ts, &known, FINISH_RECOVERED);
    return STATUS_OK;
}
