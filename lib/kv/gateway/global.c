#include "kv/global.h"

#include "env/store_thread.h"
#include "kv/gateway/kv_route.h"
#include "kv/gateway/dispatch.h"
#include "range/keys.h"
#include "env/spans.h"

void kv_mark_global(struct kv *kv, struct kv_txn *t, uint64_t storage_id, bool is_global)
{
    struct global_set *m = &t->global;
    size_t             at = 0;

    if (on_worker()) {
        dispatch_mark_global(kv, t, storage_id, is_global);
        return;
    }
    while (at < m->count && m->ids[at] != storage_id)
        at++;
    if (at < m->count && !is_global)
        m->ids[at] = m->ids[--m->count];
    if (at < m->count || !is_global || kv_is_alone(kv))
        return;
    HEAP_GROW(env_heap(kv->env), m->ids, m->count, t->global_capacity);
    m->ids[m->count++] = storage_id;
}

uint64_t route_to_global_follower(struct kv *kv, const struct kv_txn *t, slice key)
{
    return global_set_has_key(t->global, key) && !kv->switches.no_read_leases
               ? route_to_follower(kv, key, 0)
               : 0;
}

STORE_THREAD_CALL(status, kv_begin_global, (struct kv *, kv));

status kv_begin_global(struct kv *kv)
{
    if (on_worker())
        return kv_begin_global_on_store_thread(kv);
    return kv_is_alone(kv)
               ? STATUS_OK
               : env_pause_us(kv->env, SPAN_EXPIRY, long_read_lease_max_us(&kv->options));
}

/* The leaseholders may not know of reads under read leases that their predecessors granted. */
status kv_end_global(struct kv *kv, uint64_t storage_id)
{
    SCOPED(arena) struct arena *a = arena_new(heap_current(), NULL);
    SCOPED(buf) struct buf      start = {.heap = arena_heap(a)};
    struct kv_span              all;
    hlc_ts                      now;
    bool                        changed;

    key_append_table(&start, storage_id);
    all = (struct kv_span){buf_slice(&start), key_prefix_end(a, buf_slice(&start))};
    TRY_RETURN(hlc_now(kv->options.clock, &now));
    TRY_RETURN(kv_refresh(kv, 0, &all, 1, now, now, &changed));
    return changed ? status_new(ST_SERIALIZATION, "could not reach all ranges of a table in time")
                   : STATUS_OK;
}
