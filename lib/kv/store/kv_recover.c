/* Recovers multi-range commits whose coordinator has failed. The store finds their records, and its
 * gateway contacts the other parts. A staged part probes for the decision, a prepared part queries
 * the anchor range, and an anchor range resolves its parts. */
#include "env/disk_stall.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/kv_store.h"

enum {
    LEFT_BEHIND_US = 3 * 1000 * 1000,
    RETRY_US = 1000 * 1000, /* between two attempts for one record */
    AT_ONCE = 32,           /* in parallel: their rows are blocked, and one may wait for a leader */
};

/* A copy, since the record may be freed at any yield. */
struct leftover {
    struct kv_store *store;
    int              kind; /* enum durable_latch_kind, or RECORD_DECISION */
    uint64_t         txn_id;
    slice            key;
    slice           *others; /* the anchor of a prepared part, or the parts of a decision */
    size_t           other_count;
    hlc_ts           ts;
    struct fiber    *fiber;
};

struct sweep {
    struct kv_store *store;
    struct arena    *arena;
    hlc_ts           now;
    uint64_t         now_us;
    struct leftover *all;
    size_t           count, capacity;
};

/* ---- finding ---- */

/* Uses timestamps, because the lease may have moved several times since the record was written. */
static bool is_older(const struct sweep *s, hlc_ts made, uint64_t age_us)
{
    return hlc_wall_us(s->now) >= hlc_wall_us(made) + age_us;
}

static bool is_left_behind(const struct sweep *s, hlc_ts made)
{
    return is_older(s, made, LEFT_BEHIND_US + env_commit_delay_us(s->store->env));
}

static void add(struct sweep *s, struct leftover l, uint64_t *looked_us)
{
    const slice *others = l.others;

    if (*looked_us != 0 && s->now_us - *looked_us < RETRY_US)
        return;
    *looked_us = s->now_us;
    l.key = arena_copy(s->arena, l.key);
    l.others = ARENA_ARRAY(s->arena, slice, l.other_count + 1);
    for (size_t i = 0; i < l.other_count; i++)
        l.others[i] = arena_copy(s->arena, others[i]);
    ARENA_GROW(s->arena, s->all, s->count, s->capacity);
    s->all[s->count++] = l;
}

/* A staged part that a new lease has restored may have committed long ago. A span latch is released
 * by the leaseholder of its transaction record (kv/bulk.h). */
static bool needs_recovery(const struct sweep *s, const struct durable_latch *p)
{
    if (p->is_busy || p->kind == DURABLE_SPAN)
        return false;
    if (p->state == PART_LATCHED || p->state == PART_STAGED || p->state == PART_DOUBTFUL)
        return (p->is_restored && p->kind == DURABLE_STAGED) || is_left_behind(s, p->made);
    return p->state == PART_COMMITTED && !p->is_resolved_everywhere && is_left_behind(s, p->made);
}

static void find_leftovers(struct sweep *s, struct evaluator *e)
{
    st_clear(hlc_now(e->clock, &s->now)); /* later clocks of the range's leaders are above it */
    s->now_us = env_mono_us(e->env);
    LIST_FOR_EACH (it, &e->durable.all) {
        struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, link);

        if (is_older(s, p->made, KV_DECISION_US))
            stage_expire(e, p);
        if (needs_recovery(s, p))
            add(s,
                (struct leftover){s->store, (int)p->kind, p->txn_id, p->key, p->others,
                                  p->other_count, 0, NULL},
                &p->looked_us);
    }
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (!d->done && !d->is_resolved_everywhere && d->ts != 0 && is_left_behind(s, d->made))
            add(s,
                (struct leftover){s->store, RECORD_DECISION, d->txn_id, d->anchor, d->parts,
                                  d->part_count, d->ts, NULL},
                &d->looked_us);
    }
}

bool eval_has_records(const struct evaluator *e)
{
    return !list_empty(&e->durable.all) || !list_empty(&e->decisions);
}

/* ---- finishing ---- */

static status finish(const struct leftover *l)
{
    struct kv_store *store = l->store;
    bool             committed = false;
    hlc_ts           ts = 0;

    if (l->kind == DURABLE_STAGED) {
        TRY_RETURN(gateway_recover(store->gateway, l->txn_id, l->key, &ts));
        return stage_decide(store->evaluator, l->txn_id, ts);
    }
    if (l->kind == DURABLE_PREPARED) {
        TRY_RETURN(gateway_find_decision(store->gateway, l->txn_id, l->others[0], &committed, &ts));
        return gateway_resolve(store->gateway, l->txn_id, committed ? ts : 0, &l->key, 1);
    }
    TRY_RETURN(gateway_resolve(store->gateway, l->txn_id, l->ts, l->others, l->other_count));
    eval_note_all_resolved(store->evaluator, l->key, l->txn_id);
    return STATUS_OK;
}

static void finish_main(struct env *env, void *leftover)
{
    (void)env;
    st_clear(finish(leftover)); /* a failed attempt is retried later */
}

static void finish_all(struct env *env, struct leftover *all, size_t count)
{
    for (size_t i = 0; i < count; i++)
        st_clear(env_spawn(env, "kv decision", finish_main, &all[i], &all[i].fiber));
    for (size_t i = 0; i < count; i++) {
        if (all[i].fiber != NULL)
            fiber_join(all[i].fiber);
    }
}

static void recovery_main(struct env *env, void *arg)
{
    struct kv_store *store = arg;
    struct sweep     s = {.store = store, .arena = arena_new(env_heap(env), NULL)};

    store->recovers_again = false;
    find_leftovers(&s, store->evaluator);
    for (size_t at = 0; at < s.count && !store->background.is_stopping; at += AT_ONCE)
        finish_all(env, &s.all[at], MIN(s.count - at, (size_t)AT_ONCE));
    stage_write_due(store->evaluator);
    if (!store->background.is_stopping)
        st_clear(eval_sweep_decisions(store->evaluator));
    arena_free(s.arena);
    store->recovering = false;
    if (store->recovers_again)
        recover_leftovers(store);
    background_end(&store->background);
}

void recover_leftovers(struct kv_store *store)
{
#ifdef LINERA_DEBUG
    durable_latch_check(store->evaluator);
#endif
    store->recovers_again = true;
    if (!store->recovering && !store->background.is_stopping && eval_has_records(store->evaluator))
        store->recovering =
            background_start(&store->background, "kv recovery", recovery_main, store);
}
