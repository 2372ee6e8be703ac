/* Splits a survey of the store by quota, and plans for each part as for a disk of its own. */
#include "retention/quota.h"

#include "retention/pressure.h"

enum { MARGIN_SHARE = 4 }; /* of a limit is freed in addition, so that cuts are rare */

uint64_t history_store_size(struct txn_system *s)
{
    struct engine_stats stats = {0};

    if (txn_system_history(s) != NULL)
        engine_stats(txn_system_history(s)->o.engine, &stats);
    return stats.memory_size + stats.disk_size;
}

static void add_holder(struct arena *a, struct survey *s, const struct holder *x)
{
    ARENA_GROW(a, s->holders, s->holder_count, s->holder_capacity);
    s->holders[s->holder_count++] = *x;
    s->live += x->bytes.live;
    s->history += x->bytes.history - MIN(x->bytes.history, x->bytes.expired);
}

static void add_dropped(struct arena *a, struct survey *s, const struct dropped *d)
{
    ARENA_GROW(a, s->dropped, s->dropped_count, s->dropped_capacity);
    s->dropped[s->dropped_count++] = *d;
    s->history += d->size;
    if (d->retired.key_id != 0)
        s->live -= MIN(s->live, d->size);
}

status history_enforce_quotas(struct txn_system *s, struct history_quota *quotas, size_t count,
                              history_quota_fn *quota_of, void *ctx)
{
    struct history_node *h = txn_system_history(s);

    if (h == NULL)
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct survey               all, *parts = ARENA_ARRAY(a, struct survey, count);
    size_t                      at;

    TRY_RETURN(history_read_rules(h));
    TRY_RETURN(survey_take(h, a, &all));
    for (size_t i = 0; i < all.holder_count; i++) {
        if ((at = quota_of(ctx, all.holders[i].storage_id, NULL)) < count)
            add_holder(a, &parts[at], &all.holders[i]);
        if (env_yield_due(h->env))
            env_yield(h->env);
    }
    for (size_t i = 0; i < all.dropped_count; i++)
        if ((at = quota_of(ctx, all.dropped[i].retired.storage_id, &all.dropped[i].retired)) <
            count)
            add_dropped(a, &parts[at], &all.dropped[i]);
    for (size_t i = 0; i < count; i++) {
        struct history_quota *q = &quotas[i];

        q->live = parts[i].live;
        q->history = parts[i].history;
        parts[i].limit = all.limit;
        if (q->limit != 0 && q->history > q->limit)
            TRY_RETURN(
                pressure_cut_excess(h, &parts[i], q->history - q->limit, q->limit / MARGIN_SHARE));
    }
    return STATUS_OK;
}
