/* Commits over several ranges whose coordinator is gone. The store finds their records, and its
 * gateway asks the other parts. A staged part needs the verdict, a prepared part asks the anchor for
 * the decision, and the anchor tells the parts. */
#include "kv/store/kv_store.h"
#include "kv/store/stage.h"

enum { LEFT_BEHIND_US = 3 * 1000 * 1000 };

/* ---- staged parts ---- */

struct recovery {
    struct kv_store      *store;
    struct stage_leftover leftover;
    struct fiber         *fiber;
};

static void verdict_main(struct env *env, void *arg)
{
    const struct recovery *r = arg;
    hlc_ts                 ts;
    status st = gateway_recover(r->store->gateway, r->leftover.txn_id, r->leftover.key, &ts);

    (void)env;
    if (st_ok(st))
        st = stage_decide(r->store->evaluator, r->leftover.txn_id, ts);
    st_clear(st); /* a failed attempt is repeated later */
}

/* Several at once, since their rows are blocked, and one may wait for a range without a leader. */
static void recover_some(struct kv_store *store, const struct stage_leftover *leftovers,
                         size_t count, struct arena *a)
{
    struct recovery *all = ARENA_ARRAY(a, struct recovery, count);

    for (size_t i = 0; i < count; i++) {
        all[i] = (struct recovery){store, leftovers[i], NULL};
        st_clear(env_spawn(store->env, "kv verdict", verdict_main, &all[i], &all[i].fiber));
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].fiber != NULL)
            fiber_join(all[i].fiber);
    }
}

static void recover_staged(struct kv_store *store, uint64_t min_age_us)
{
    enum { AT_ONCE = 32 };
    SCOPED(arena) struct arena  *a = arena_new(env_heap(store->env), NULL);
    size_t                       count;
    const struct stage_leftover *all = stage_leftovers(store->evaluator, min_age_us, a, &count);

    for (size_t at = 0; at < count && !store->background.is_stopping; at += AT_ONCE)
        recover_some(store, &all[at], MIN(count - at, (size_t)AT_ONCE), a);
    stage_write_pending(store->evaluator);
}

/* ---- prepared parts and decisions ---- */

static status see_to(struct kv_store *store, const struct eval_leftover *l)
{
    bool   committed = false;
    hlc_ts ts = 0;

    if (l->part_count > 0) {
        TRY_RETURN(gateway_resolve(store->gateway, l->txn_id, l->ts, l->parts, l->part_count));
        eval_note_told(store->evaluator, l->anchor, l->txn_id);
        return STATUS_OK;
    }
    TRY_RETURN(gateway_find_decision(store->gateway, l->txn_id, l->anchor, &committed, &ts));
    return gateway_resolve(store->gateway, l->txn_id, committed ? ts : 0, &l->part, 1);
}

/* ---- the fiber ---- */

static void recovery_main(struct env *env, void *arg)
{
    struct kv_store     *store = arg;
    struct arena        *a = arena_new(env_heap(env), NULL);
    struct eval_leftover l;

    store->recovers_again = false;
    recover_staged(store, LEFT_BEHIND_US);
    /* A failed attempt is repeated later. */
    while (!store->background.is_stopping &&
           eval_next_leftover(store->evaluator, LEFT_BEHIND_US, a, &l)) {
        st_clear(see_to(store, &l));
        arena_reset(a);
    }
    if (!store->background.is_stopping)
        st_clear(eval_sweep_decisions(store->evaluator));
    arena_free(a);
    store->recovering = false;
    if (store->recovers_again)
        recover_leftovers(store);
    background_end(&store->background);
}

void recover_leftovers(struct kv_store *store)
{
    store->recovers_again = true;
    if (!store->recovering && !store->background.is_stopping && eval_has_records(store->evaluator))
        store->recovering =
            background_start(&store->background, "kv recovery", recovery_main, store);
}
