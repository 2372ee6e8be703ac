/* Writes to global storage under a new range lease: invariant 2 of global.h. The store remembers
 * which storage was recently marked as global, so that latches need not carry the mark. */
#include "kv/global.h"
#include "kv/store/kv_store.h"
#include "env/spans.h"

enum { MARK_US = 600 * 1000 * 1000 }; /* longer than any request waits for its timestamp */

void local_note_global(struct kv_store *store, struct global_set m)
{
    for (size_t i = 0; i < m.count; i++) {
        uint64_t *until_us = umap_get(&store->global, m.ids[i]);

        if (until_us == NULL) {
            until_us = heap_must_alloc(env_heap(store->env), 1, sizeof *until_us);
            umap_put(&store->global, m.ids[i], until_us);
        }
        *until_us = env_deadline(store->env, MARK_US);
    }
}

void global_forget(struct kv_store *store, uint64_t now_us)
{
    uint64_t id;
    void    *until_us;

    for (size_t at = 0; umap_next(&store->global, &at, &id, &until_us);) {
        if (*(uint64_t *)until_us <= now_us)
            heap_free(umap_remove(&store->global, id));
    }
}

static bool is_marked(const struct kv_store *store, slice key)
{
    uint64_t storage_id, index_id;

    return key_take_index(&key, &storage_id, &index_id) && umap_has(&store->global, storage_id);
}

static bool has_marked_keys(const struct kv_store *store, struct kv_span span)
{
    SCOPED(buf) struct buf start = {.heap = env_heap(store->env)};
    uint64_t               id;
    void                  *until_us;

    for (size_t at = 0; umap_next(&store->global, &at, &id, &until_us);) {
        buf_reset(&start);
        key_append_table(&start, id);
        if (slice_starts_with(span.start, buf_slice(&start)) ||
            (slice_cmp(span.start, buf_slice(&start)) < 0 &&
             key_is_below(buf_slice(&start), span.end)))
            return true;
    }
    return false;
}

status global_outlast_read_leases(struct kv_store *store, const struct latch *latch, hlc_ts *ts)
{
    struct tenure_start newest = {0};
    uint64_t            max_us = long_read_lease_max_us(&store->options), now_us;

    for (size_t i = 0; i < latch->point_count; i++) {
        if (is_marked(store, latch->points[i].key))
            tenure_note_start(store, latch->points[i].key, latch->points[i].key, &newest);
    }
    for (size_t i = 0; i < latch->span_count; i++) {
        if (has_marked_keys(store, latch->spans[i]))
            tenure_note_start(store, latch->spans[i].start, latch->spans[i].end, &newest);
    }
    if (newest.ts == 0 || read_lease_has_bug(&store->options, READ_LEASE_BUG_EARLY_GLOBAL))
        return STATUS_OK;
    metric_add(&store->metrics.waits, env_mono_us(store->env) < newest.us + max_us);
    while ((now_us = env_mono_us(store->env)) < newest.us + max_us)
        TRY_RETURN(env_pause_us(store->env, SPAN_EXPIRY, newest.us + max_us - now_us));
    *ts = MAX(*ts, hlc_make(hlc_wall_us(newest.ts) + max_us, 1));
    return STATUS_OK;
}
