/* The verdict of a parallel commit, from its parts.
 *
 * A marker means "committed". A part that is missing is refused by the question itself, so it means
 * "not committed" for ever. If all parts are staged, the transaction has committed at the highest
 * of their timestamps. Any number of nodes may ask at the same time, and all get one verdict.
 *
 * A marker that was forgotten looks like a missing part. By then all parts are resolved and ignore
 * the wrong verdict, and the coordinator does not ask any more. */
#include "kv/gateway/kv_parallel.h"

/* ---- one part ---- */

static status local_probe(struct kv *kv, uint64_t txn_id, slice key, struct arena *a,
                          struct stage_probe *out, bool *moved)
{
    struct range_lease lease;
    uint64_t           leader;
    status             st;

    *moved = replicator_find(kv->replicator, key, &lease, &leader) != RANGE_HERE;
    if (*moved)
        return STATUS_OK;
    st = stage_probe(kv->evaluator, txn_id, key, a, out);
    *moved = status_code(st) == ST_SERIALIZATION || status_code(st) == ST_OUTCOME_UNKNOWN ||
             !replicator_holds(kv->replicator, &lease);
    if (!*moved)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status serve_probe(struct kv *kv, uint64_t txn_id, const Kv__Probe *m, struct arena *a,
                   Kv__Answer *answer)
{
    struct stage_probe found;
    Kv__Probed        *out = ARENA_NEW(a, Kv__Probed);
    bool               moved;

    if (m->key.len == 0)
        return status_new(ST_PROTOCOL_VIOLATION, "a request for a key has no key");
    TRY_RETURN(local_probe(kv, txn_id, pb_slice(m->key), a, &found, &moved));
    answer->moved = moved;
    if (moved)
        return STATUS_OK;
    kv__probed__init(out);
    out->finding = found.finding;
    out->ts = found.ts;
    out->others = put_keys(a, found.others, found.other_count);
    out->n_others = found.other_count;
    answer->of_case = KV__ANSWER__OF_PROBED;
    answer->probed = out;
    return STATUS_OK;
}

static status probe_elsewhere(struct kv *kv, uint64_t txn_id, slice key, struct arena *a,
                              struct stage_probe *out, bool *moved)
{
    Kv__Probe         m = KV__PROBE__INIT;
    const Kv__Probed *got;
    struct ask        q;

    ask_init(&q, key, a);
    m.key = pb_bytes(key);
    q.request.txn_id = txn_id;
    q.request.of_case = KV__REQUEST__OF_PROBE;
    q.request.probe = &m;
    TRY_RETURN(ask(kv, NULL, &q));
    *moved = q.answer == NULL;
    if (*moved)
        return STATUS_OK;
    got = q.answer->probed;
    if (q.answer->of_case != KV__ANSWER__OF_PROBED || got->finding > STAGE_IS_COMMITTED)
        return ask_malformed(&q);
    *out = (struct stage_probe){(enum stage_finding)got->finding, got->ts,
                                take_keys(a, got->others, got->n_others), got->n_others};
    return STATUS_OK;
}

static status probe(struct kv *kv, uint64_t txn_id, slice key, struct arena *a,
                    struct stage_probe *out)
{
    struct attempts tries = {0};
    bool            moved;

    for (;;) {
        TRY_RETURN(local_probe(kv, txn_id, key, a, out, &moved));
        if (moved)
            TRY_RETURN(probe_elsewhere(kv, txn_id, key, a, out, &moved));
        if (!moved)
            return STATUS_OK;
        TRY_RETURN(attempt_pause(kv, &tries, key));
    }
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

status find_verdict(struct kv *kv, uint64_t txn_id, struct arena *a, struct part_keys *known,
                    hlc_ts *ts)
{
    bool has_marker = false;

    *ts = 0;
    for (size_t i = 0; i < known->count; i++) {
        struct stage_probe found;

        TRY_RETURN(probe(kv, txn_id, known->keys[i], a, &found));
        if (found.finding == STAGE_IS_MISSING) {
            *ts = has_marker ? *ts : 0;
            return STATUS_OK;
        }
        has_marker |= found.finding == STAGE_IS_COMMITTED;
        *ts = MAX(*ts, found.ts);
        if (!kv_has_stage_bug(kv, STAGE_BUG_NO_FOLLOW))
            add_new_keys(known, a, &found);
    }
    return STATUS_OK;
}

static status recover(struct kv *kv, const struct stage_leftover *l)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct part_keys            known = {0};
    hlc_ts                      ts;

    part_keys_add(&known, a, l->key);
    TRY_RETURN(find_verdict(kv, l->txn_id, a, &known, &ts));
    finish_later(kv, l->txn_id, ts, &known, false);
    return stage_decide(kv->evaluator, l->txn_id, ts);
}

struct recovery {
    struct kv            *kv;
    struct stage_leftover leftover;
    struct fiber         *fiber;
};

static void recovery_main(struct env *env, void *arg)
{
    struct recovery *r = arg;

    (void)env;
    st_clear(recover(r->kv, &r->leftover)); /* a failed attempt is repeated later */
}

/* Several at once, since their rows are blocked, and one may wait for a range without a leader. */
static void recover_some(struct kv *kv, const struct stage_leftover *leftovers, size_t count,
                         struct arena *a)
{
    struct recovery *all = ARENA_ARRAY(a, struct recovery, count);

    for (size_t i = 0; i < count; i++) {
        all[i] = (struct recovery){kv, leftovers[i], NULL};
        st_clear(env_spawn(kv->env, "kv verdict", recovery_main, &all[i], &all[i].fiber));
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].fiber != NULL)
            fiber_join(all[i].fiber);
    }
}

void recover_staged(struct kv *kv, uint64_t min_age_us)
{
    enum { AT_ONCE = 32 };
    SCOPED(arena) struct arena  *a = arena_new(env_heap(kv->env), NULL);
    size_t                       count;
    const struct stage_leftover *all = stage_leftovers(kv->evaluator, min_age_us, a, &count);

    for (size_t at = 0; at < count && !kv->stopping; at += AT_ONCE)
        recover_some(kv, &all[at], MIN(count - at, (size_t)AT_ONCE), a);
    stage_write_pending(kv->evaluator);
}
