/* A store's part in the row caches of gateways (kv/row_cache.h), except for the leases themselves,
 * which read_lease_grant.c grants. */
#include "base/codec.h"
#include "kv/row_cache.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/kv_store.h"
#include "kv/util/hash.h"

enum {
    SECOND_US = 1000 * 1000,
    ENTRY_US = 15 * SECOND_US,
    /* An entry counts for this long after its time. A poll may have missed its extension, a lease
     * may have begun just before, and clocks differ. */
    MARGIN_US = CACHE_LIST_DELAY_US + 3 * SECOND_US,
    KEPT_US = MARGIN_US + 2 * SECOND_US,
    ENTRIES_MAX = 256,
    WRITE_COUNTERS = 4096,
};

/* The cache leases that earlier leaseholders may have granted. */
struct presumed_cache {
    struct list    link;
    struct kv_span span; /* stored after the struct */
    uint64_t       begun_us;
    hlc_ts         begun_ts;
    bool           is_listed; /* false: the span is a whole range, for lack of a recent poll */
};

struct cache_grants {
    struct buf      list;      /* from the last poll, ... */
    uint64_t        polled_us; /* ... which began then */
    bool            has_polled;
    bool            has_followed; /* it has applied another store's write to a table */
    struct list     presumed;
    struct env_cond narrowed;
    uint32_t       *writes; /* by index; NULL: no gateway has asked yet */
};

/* ---- presumed cache leases ---- */

static bool take_entry(slice *list, slice *index, uint64_t *until_us)
{
    return take_sized(list, index) && take_varint(list, until_us);
}

static struct presumed_cache *presume(struct kv_store *store, slice start, slice end,
                                      uint64_t begun_us, hlc_ts begun_ts)
{
    struct presumed_cache *p =
        heap_must_alloc(env_heap(store->env), 1, sizeof *p + start.size + end.size);

    p->span = kv_span_copy_to((char *)(p + 1), start, end);
    p->begun_us = begun_us;
    p->begun_ts = begun_ts;
    list_push_back(&store->caches->presumed, &p->link);
    return p;
}

static void presumed_free(struct presumed_cache *p)
{
    list_remove(&p->link);
    heap_free(p);
}

/* Replace the presumption of a whole range by those of its listed indexes, if the list is recent
 * enough. */
static void narrow(struct kv_store *store, struct presumed_cache *p)
{
    const struct cache_grants *g = store->caches;
    SCOPED(buf) struct buf     end = {.heap = env_heap(store->env)};
    slice                      list = buf_slice(&g->list), index;
    uint64_t                   until_us;

    if (p->is_listed || !g->has_polled ||
        p->begun_us > g->polled_us + on_any_clock(CACHE_LIST_DELAY_US))
        return;
    while (take_entry(&list, &index, &until_us)) {
        slice first = key_max(index, p->span.start), behind;

        buf_reset(&end);
        key_append_prefix_end(&end, index);
        behind = key_min(buf_slice(&end), p->span.end);
        if (until_us + MARGIN_US > hlc_wall_us(p->begun_ts) && slice_cmp(first, behind) < 0)
            presume(store, first, behind, p->begun_us, p->begun_ts)->is_listed = true;
    }
    presumed_free(p);
}

/* A gateway may have read all keys of an expired lease, up to its limit. */
static void end_expired(struct kv_store *store)
{
    uint64_t now_us = env_mono_us(store->env), lease_us = cache_lease_us(&store->options);

    LIST_FOR_EACH (it, &store->caches->presumed) {
        struct presumed_cache *p = CONTAINER_OF(it, struct presumed_cache, link);

        if (now_us < p->begun_us + lease_us)
            continue;
        tscache_add_span(store->evaluator->tscache, p->span.start, p->span.end,
                         hlc_make(hlc_wall_us(p->begun_ts) + lease_us, 0), 0);
        presumed_free(p);
    }
}

void caches_presume(struct kv_store *store, slice start, slice end)
{
    static const char first[] = {KEY_SPACE_TABLE}, behind[] = {KEY_SPACE_END};

    start = key_max(start, slice_make(first, sizeof first));
    if (end.size == 0)
        end = slice_make(behind, sizeof behind);
    if (store->caches == NULL || slice_cmp(start, end) >= 0 ||
        row_cache_has_bug(&store->options, ROW_CACHE_BUG_NOT_PRESUMED))
        return;
    narrow(store,
           presume(store, start, end, env_mono_us(store->env), hlc_last(store->options.clock)));
    if (local_awaits_cache_list(store))
        gateway_poll_cache_list(store->gateway);
}

bool local_awaits_cache_list(const struct kv_store *store)
{
    uint64_t now_us = env_mono_us(store->env);

    LIST_FOR_EACH (it, &store->caches->presumed) {
        const struct presumed_cache *p = CONTAINER_OF(it, struct presumed_cache, link);

        if (!p->is_listed && now_us < p->begun_us + cache_lease_us(&store->options))
            return true;
    }
    return false;
}

void local_set_cache_list(struct kv_store *store, slice list, uint64_t polled_us)
{
    struct cache_grants *g = store->caches;

    end_expired(store); /* the list may have lost their entries */
    buf_set(&g->list, list);
    g->polled_us = polled_us;
    g->has_polled = true;
    LIST_FOR_EACH (it, &g->presumed)
        narrow(store, CONTAINER_OF(it, struct presumed_cache, link));
    env_broadcast(store->env, &g->narrowed);
}

/* When the last presumed lease on the latch's keys expires; 0: there is none. */
static uint64_t presumed_until_us(struct kv_store *store, const struct latch *latch)
{
    uint64_t until_us = 0;

    end_expired(store);
    LIST_FOR_EACH (it, &store->caches->presumed) {
        const struct presumed_cache *p = CONTAINER_OF(it, struct presumed_cache, link);

        if (latch_covers(latch, p->span.start, p->span.end))
            until_us = MAX(until_us, p->begun_us + cache_lease_us(&store->options));
    }
    return until_us;
}

/* ---- writes ---- */

void caches_note_applied(struct kv_store *store, slice encoded_batch)
{
    struct cache_grants *g = store->caches;
    struct batch_op      op;

    while (g != NULL && !g->has_followed && batch_take_op(&encoded_batch, &op))
        g->has_followed = op.key.size > 0 && op.key.data[0] == KEY_SPACE_TABLE;
}

bool local_has_followed_writes(struct kv_store *store)
{
    bool has_followed = store->caches->has_followed;

    store->caches->has_followed = false;
    return has_followed;
}

/* Ids are dense, so few indexes share a counter. NULL: the key is in no index. */
static uint32_t *writes_of(const struct cache_grants *g, slice key)
{
    uint64_t storage_id, index_id;

    return key_take_index(&key, &storage_id, &index_id)
               ? &g->writes[(storage_id * 13 + index_id) % WRITE_COUNTERS]
               : NULL;
}

static void count_write(const struct cache_grants *g, const struct latch *latch)
{
    const uint32_t *last = NULL;

    for (size_t i = 0; i < latch->point_count + latch->span_count; i++) {
        uint32_t *writes =
            writes_of(g, i < latch->point_count ? latch->points[i].key
                                                : latch->spans[i - latch->point_count].start);

        if (writes != NULL && writes != last)
            ++*writes;
        last = writes;
    }
}

uint32_t caches_count_writes(struct kv_store *store, slice key)
{
    struct cache_grants *g = store->caches;
    const uint32_t      *writes;

    if (g->writes == NULL)
        g->writes = heap_must_alloc(env_heap(store->env), WRITE_COUNTERS, sizeof *g->writes);
    writes = writes_of(g, key);
    return writes != NULL ? *writes : 0;
}

status caches_admit_write(struct kv_store *store, const struct latch *latch)
{
    struct cache_grants *g = store->caches;
    bool                 has_waited = false;
    uint64_t             until_us;

    if (g->writes != NULL)
        count_write(g, latch);
    while (UNLIKELY(!list_empty(&g->presumed)) &&
           (until_us = presumed_until_us(store, latch)) != 0) {
        status st = env_wait(store->env, &g->narrowed, until_us);

        if (status_code(st) == ST_CANCELLED)
            return st;
        has_waited |= !st_ok(st);
        st_clear(st);
    }
    if (UNLIKELY(has_waited))
        metric_add(&store->metrics.waits, 1);
    return STATUS_OK;
}

/* ---- the list, at its leaseholder ---- */

struct listing {
    struct kv_store *store;
    slice            index;
    uint64_t         until_us; /* of its entry; 0: it has none */
};

/* Find the index's entry, and append the others that are still needed to `others`. */
static size_t read_list(struct listing *l, const struct engine_value *v, uint64_t now_us,
                        struct buf *others)
{
    slice    list = v->found && !v->tombstone ? v->value : SLICE_EMPTY, index;
    uint64_t until_us;
    size_t   count = 0;

    l->until_us = 0;
    while (take_entry(&list, &index, &until_us)) {
        if (slice_eq(index, l->index)) {
            l->until_us = until_us;
        } else if (until_us + KEPT_US > now_us) {
            buf_put_sized(others, index);
            buf_put_varint(others, until_us);
            count++;
        }
    }
    return count;
}

/* Reads the list again, because only the latch excludes other writers. */
static status encode_list(void *arg, hlc_ts ts, struct engine_batch *out)
{
    struct listing        *l = arg;
    SCOPED(buf) struct buf list = {.heap = env_heap(l->store->env)};
    struct engine_value    v;

    TRY_RETURN(engine_get(l->store->options.engine, NULL, CACHE_LIST_KEY, HLC_TS_MAX, &v));
    if (read_list(l, &v, hlc_wall_us(ts), &list) >= ENTRIES_MAX)
        return status_new(ST_WRONG_STATE, "the cache list is full");
    l->until_us = MAX(l->until_us, hlc_wall_us(ts) + ENTRY_US);
    buf_put_sized(&list, l->index);
    buf_put_varint(&list, l->until_us);
    return engine_batch_put(out, CACHE_LIST_KEY, ts, buf_slice(&list));
}

status caches_list_index(struct kv_store *store, slice index, uint64_t *until_us)
{
    SCOPED(buf) struct buf others = {.heap = env_heap(store->env)};
    struct listing         l = {store, index, 0};
    struct latch_point     point = {.key = CACHE_LIST_KEY, .hash = key_hash(CACHE_LIST_KEY)};
    struct engine_batch    batch;
    struct eval_commit     c = {.latch = {.points = &point, .point_count = 1},
                                .check_versions = true,
                                .encode = encode_list,
                                .encode_arg = &l,
                                .batch = &batch};
    struct engine_value    v;
    uint64_t               now_us = hlc_wall_us(hlc_peek(store->options.clock));
    status                 st = STATUS_OK;

    *until_us = 0;
    if (!find_here(store, point.key, &c.lease))
        return STATUS_OK;
    TRY_RETURN(eval_get_newest(store->evaluator, point.key, point.hash, &v));
    (void)read_list(&l, &v, now_us, &others);
    if (!replicator_holds(store->replicator, &c.lease))
        return STATUS_OK;
    if (l.until_us < now_us + CACHE_LIST_RENEW_US + SECOND_US) {
        engine_batch_init(&batch, env_heap(store->env));
        st = eval_commit(store->evaluator, &c);
        engine_batch_deinit(&batch);
    }
    if (st_ok(st))
        *until_us = l.until_us;
    return st;
}

/* ---- lifecycle ---- */

void local_start_caches(struct kv_store *store)
{
    struct cache_grants *g = store->caches = heap_must_alloc(env_heap(store->env), 1, sizeof *g);

    buf_init(&g->list, env_heap(store->env));
    list_init(&g->presumed);
    env_cond_init(&g->narrowed);
    caches_presume(store, SLICE_EMPTY, SLICE_EMPTY); /* leases begin while the store opens */
}

void caches_free(struct kv_store *store)
{
    struct cache_grants *g = store->caches;

    if (g == NULL)
        return;
    LIST_FOR_EACH (it, &g->presumed)
        presumed_free(CONTAINER_OF(it, struct presumed_cache, link));
    env_cond_deinit(&g->narrowed);
    buf_deinit(&g->list);
    heap_free(g->writes);
    heap_free(g);
}
