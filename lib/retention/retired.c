/* Retired storage, from the commit that drops it to the commit that clears it.
 *
 * A clear leaves no versions. So it commits together with a history bound, which makes stores
 * refuse the reads that would need them (kv/store/eval/history_check.c). */
#include "retention/history_internal.h"

#include "cluster/lost_keys.h"
#include "env/store_thread.h"
#include "retention/pressure.h"
#include "retention/windows.h"
#include "range/keys.h"

enum {
    CLEARS_MAX = 64,        /* per transaction */
    SWEEP_US_PER_ROW = 500, /* between two sweeps of a long list */
    SWEEP_US_MAX = 60 * 1000 * 1000,
};

struct kv_span retired_span(struct arena *a, const struct history_retired *r)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    if (r->key_id == 0)
        key_append_table(&key, r->storage_id);
    else
        key_append_index(&key, r->storage_id, r->key_id);
    return (struct kv_span){arena_copy(a, buf_slice(&key)), key_prefix_end(a, buf_slice(&key))};
}

/* ---- retiring ---- */

/* `ts` 0: the commit of `t` retires it. */
static status clear(struct history_node *h, struct txn *t, const struct history_retired *r,
                    hlc_ts ts, const struct lost_keys *lost)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    const struct storage_rules *own = rules_of(h->rules, r->storage_id);
    struct kv_span              span = retired_span(a, r), part;

    if (r->key_id == 0 && own != NULL && own->has_window)
        TRY_RETURN(records_put_window(t, r->storage_id, HISTORY_CLUSTER_WINDOW));
    TRY_RETURN(records_put_bound(
        t, (struct new_bound){r->storage_id, BOUND_CLEARED, ts, ts != 0 ? BOUND_FIXED : 0}));
    while (lost_keys_take_part(lost, &span, &part))
        TRY_RETURN(txn_delete_range(t, part.start, part.end));
    return STATUS_OK;
}

/* The size of the span if the store lacks the space to keep it, which is then reported; else 0.
 * A clear would invalidate every slot, so the span stays until current slots have passed it. */
static status size_if_no_space(struct history_node *h, uint64_t storage_id, struct kv_span span,
                               uint64_t *size)
{
    if (pressure_is_out_of_space(h) && pressure_spared_pin(h) == HLC_TS_MAX)
        TRY_RETURN(engine_span_size(h->o.engine, span.start, span.end, size));
    if (*size > 0)
        pressure_note_not_kept(h, storage_id, *size);
    return STATUS_OK;
}

STORE_THREAD_CALL(status, size_if_no_space, (struct history_node *, h), (uint64_t, storage_id),
                  (struct kv_span, span), (uint64_t *, size));

status history_retire(struct txn *t, const struct history_retired *r)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct history_node        *h = txn_system_history(txn_system_of(t));
    struct kv_span              span = retired_span(a, r);
    uint64_t                    size = 0;

    if (h == NULL || txn_is_new_key(t, span.start))
        return txn_delete_range(t, span.start, span.end);
    TRY_RETURN(h->primary != NULL
                   ? size_if_no_space_on_store_thread(h->primary, r->storage_id, span, &size)
                   : size_if_no_space(h, r->storage_id, span, &size));
    if (size == 0)
        return records_put_retired(t, r);
    return clear(h, t, r, 0, &(struct lost_keys){0});
}

/* The lock keeps a window from outliving its storage. */
status history_set_retired_window(struct txn *t, uint64_t storage_id, uint64_t window_us)
{
    status st =
        records_lock_retired(t, &(struct history_retired){.storage_id = storage_id}, LOCK_WAIT);

    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    TRY_RETURN(st);
    return history_set_window(t, storage_id, window_us);
}

/* ---- unretiring ---- */

hlc_ts history_kept_until(struct txn_system *s, const struct history_retired *r)
{
    if (history_oldest(s, r->storage_id) >= r->ts)
        return 0;
    return r->ts + hlc_make(history_window_us(s, r->storage_id), 0);
}

status history_unretire(struct txn *t, uint64_t storage_id)
{
    struct txn_system     *s = txn_system_of(t);
    struct history_retired r = {.storage_id = storage_id};

    if (txn_system_history(s) == NULL)
        return STATUS_NO_DATA;
    TRY_RETURN(records_lock_retired(t, &r, LOCK_WAIT));
    TRY_RETURN(history_refresh(s));
    if (r.ts != HLC_TS_MAX && history_kept_until(s, &r) == 0)
        return STATUS_NO_DATA;
    return records_remove_retired(t, &r);
}

status history_cancel_retirement(struct txn *t, struct history_retired r)
{
    status st = records_lock_retired(t, &r, LOCK_WAIT);

    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    TRY_RETURN(st);
    return records_remove_retired(t, &r);
}

status history_list_retired(struct txn_system *s, struct arena *a, struct history_retired **out,
                            size_t *count)
{
    struct history_node *h = txn_system_history(s);

    *out = NULL;
    *count = 0;
    if (h == NULL)
        return STATUS_OK;
    TRY_RETURN(records_read_retired(h, a, out, count));
    return history_read_rules(h); /* for history_kept_until() */
}

/* ---- clearing ---- */

struct batch {
    const struct history_retired *all;
    size_t                        count;
    const struct lost_keys       *lost;
};

/* A transaction writes one bound per storage, so it must be the highest. */
static hlc_ts newest_of_storage(const struct batch *b, uint64_t storage_id)
{
    hlc_ts newest = 0;

    for (size_t i = 0; i < b->count; i++)
        if (b->all[i].storage_id == storage_id)
            newest = MAX(newest, b->all[i].ts);
    return newest;
}

static status clear_batch(struct history_node *h, struct txn *t, const void *batch)
{
    const struct batch *b = batch;

    for (size_t i = 0; i < b->count; i++) {
        struct history_retired r = b->all[i];
        status                 st = records_lock_retired(t, &r, LOCK_SKIP);
        bool                   is_used = false;

        if (st == STATUS_NO_DATA)
            continue;
        TRY_RETURN(st);
        TRY_RETURN(records_remove_retired(t, &r));
        if (r.key_id == 0 && h->o.check_storage != NULL)
            TRY_RETURN(h->o.check_storage(h->o.ctx, r.storage_id, &is_used));
        if (!is_used)
            TRY_RETURN(clear(h, t, &r, newest_of_storage(b, r.storage_id), b->lost));
    }
    return STATUS_OK;
}

status retired_clear(struct history_node *h, const struct history_retired *all, size_t count)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct lost_keys            lost = {0};
    status st = count > 0 ? lost_keys_list(h->env, h->o.rpc, h->o.cluster, a, &lost) : STATUS_OK;

    if (!st_ok(st)) /* storage whose ranges respond can be cleared regardless */
        lost.count = 0;
    st_clear(st);
    for (size_t i = 0; i < count; i += CLEARS_MAX) {
        struct batch b = {all + i, MIN(count - i, (size_t)CLEARS_MAX), &lost};

        TRY_RETURN(history_transact(h, clear_batch, &b, NULL));
    }
    return STATUS_OK;
}

status retired_sweep(struct history_node *h)
{
    enum { DUE_MAX = 16 * CLEARS_MAX }; /* the retention worker has other duties */
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct history_retired     *all;
    size_t                      count, due = 0;

    if (env_mono_us(h->env) < h->sweep_us &&
        h->rules->changed < ts_before(h->read_ts, 2 * RETENTION_GRACE_US))
        return STATUS_OK;
    TRY_RETURN(records_read_retired(h, a, &all, &count));
    for (size_t i = 0; i < count && due < DUE_MAX; i++)
        if (all[i].ts <= rules_threshold(h->rules, all[i].storage_id, h->read_ts))
            all[due++] = all[i];
    h->sweep_us =
        due < DUE_MAX
            ? env_deadline(h->env, MIN(count * SWEEP_US_PER_ROW + 1, (uint64_t)SWEEP_US_MAX))
            : 0;
    return retired_clear(h, all, due);
}
