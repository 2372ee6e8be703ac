#include "sql/catalog/replication/log_sweeper.h"

#include "env/request.h"
#include "env/store_thread.h"
#include "kv/feed.h"
#include "range/keys.h"
#include "range/region_partition.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/knobs.h"
#include "txn/historical.h"

enum {
    ROUND_US = 1000 * 1000,
    SLOTS_CHECK_S = 30,
    LOCK_TIMEOUT_US = 1000 * 1000,
};

struct pending_storage {
    uint32_t database_oid;
    hlc_ts   noted;
};

STORE_THREAD_CALL(status, kv_feed_choose_ts, (struct kv *, kv), (uint64_t, lag_us),
                  (hlc_ts *, out));

void log_sweeper_init(struct log_sweeper *s, struct heap *heap)
{
    umap_init(&s->pending, heap);
    umap_init(&s->checked, heap);
    env_cond_init(&s->wake);
}

void log_sweeper_deinit(struct log_sweeper *s)
{
    uint64_t id;
    void    *pending;

    for (size_t at = 0; umap_next(&s->pending, &at, &id, &pending);)
        heap_free(pending);
    umap_deinit(&s->pending);
    umap_deinit(&s->checked);
    env_cond_deinit(&s->wake);
}

void log_sweeper_note(struct catalog *c, uint32_t database_oid, uint64_t storage_id)
{
    struct pending_storage *p = umap_get(&c->log_sweeper.pending, storage_id);

    if (p == NULL) {
        umap_put(&c->log_sweeper.pending, storage_id, p = heap_must_alloc(c->heap, 1, sizeof *p));
        env_signal(c->env, &c->log_sweeper.wake);
    }
    *p = (struct pending_storage){database_oid, hlc_peek(txn_system_clock(c->txns))};
}

/* ---- deleting ---- */

struct batch_of_keys {
    slice *items;
    size_t count;
};

/* A job's checkpoint has the same prefix, and ends with the label. */
static bool is_record(slice key)
{
    if (!key_take_index(&key, &(uint64_t){0}, &(uint64_t){0}))
        return false;
    (void)region_label_take(&key);
    return key.size > 0;
}

static status read_keys(struct txn *t, const struct txn_scan *scan, struct arena *a,
                        struct batch_of_keys *out)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st = STATUS_OK;

    *out = (struct batch_of_keys){.items = ARENA_ARRAY(a, slice, KNOB(LOG_SWEEP_KEYS))};
    TRY_RETURN(txn_scan_open(t, scan, &cursor));
    while (out->count < KNOB(LOG_SWEEP_KEYS) && st_ok(st = txn_cursor_next(cursor, &key, &value)))
        if (is_record(key))
            out->items[out->count++] = arena_copy(a, key);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* All that delete a storage's records lock one key, which has no value. */
static status delete_keys(struct txn *t, slice prefix, struct arena *a, struct batch_of_keys keys)
{
    TRY_RETURN(txn_lock(t, key_next(a, prefix), LOCK_UPDATE, LOCK_WAIT, NULL));
    for (size_t i = 0; i < keys.count; i++)
        TRY_RETURN(txn_write_covered(t, keys.items[i], SLICE_EMPTY));
    return txn_commit_after_now(t);
}

static status delete_and_commit(struct catalog *c, slice prefix, struct arena *a,
                                struct batch_of_keys keys)
{
    struct txn_options options = {TXN_READ_COMMITTED, .lock_timeout_us = LOCK_TIMEOUT_US};
    struct txn        *t;
    status             st;

    TRY_RETURN(txn_begin(c->txns, &options, &t));
    st = delete_keys(t, prefix, a, keys);
    if (st_ok(st))
        st = txn_commit(t);
    txn_free(t);
    return st;
}

/* A historical `reader` cannot write, so each batch then has a transaction of its own. */
static status clear(struct catalog *c, struct txn *reader, bool is_historical, uint64_t storage_id)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL), *scratch = arena_new(c->heap, NULL);
    struct kv_span              span = inline_log_span(a, storage_id);
    struct txn_scan             scan = {span.start, span.end, .is_current = !is_historical};
    struct batch_of_keys        keys;

    do {
        arena_reset(scratch);
        TRY_RETURN(read_keys(reader, &scan, scratch, &keys));
        if (keys.count == 0)
            break;
        TRY_RETURN(is_historical ? delete_and_commit(c, span.start, scratch, keys)
                                 : delete_keys(reader, span.start, scratch, keys));
        scan.start = key_next(a, keys.items[keys.count - 1]);
        env_yield(c->env);
    } while (KNOB_REACHED(keys.count, LOG_SWEEP_KEYS));
    return STATUS_OK;
}

status log_sweeper_clear(struct catalog *c, struct txn *t, uint64_t storage_id)
{
    return clear(c, t, false, storage_id);
}

/* ---- the fiber ---- */

/* Dropping a slot does not clear the flag, because a slot also ends with its lease. A failure is
 * left to the next check. */
static void check_slots(struct catalog *c, uint32_t database_oid)
{
    uintptr_t now_s = (uintptr_t)(env_mono_us(c->env) / 1000000) + 1;
    uintptr_t checked_s = (uintptr_t)umap_get(&c->log_sweeper.checked, database_oid);

    if (checked_s != 0 && now_s < checked_s + SLOTS_CHECK_S)
        return;
    umap_put(&c->log_sweeper.checked, database_oid, (void *)now_s);
    st_clear(inline_log_follow_slots(c, database_oid, LOCK_TIMEOUT_US));
}

/* After a failure, the storage stays pending. */
static status sweep_storage(struct catalog *c, uint64_t storage_id, hlc_ts ts)
{
    struct pending_storage *p = umap_get(&c->log_sweeper.pending, storage_id);
    struct txn             *reader;
    status                  st;

    check_slots(c, p->database_oid);
    TRY_RETURN(txn_begin(c->txns, &(struct txn_options){.as_of = ts}, &reader));
    st = clear(c, reader, true, storage_id);
    txn_free(reader);
    if (st_ok(st) && p->noted <= ts) {
        umap_remove(&c->log_sweeper.pending, storage_id);
        heap_free(p);
    }
    return st;
}

/* It reads in the past, as decoders do. A read of the present would push the commits of transactions
 * that are logging. */
static status sweep(struct catalog *c)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    uint64_t *ids = ARENA_ARRAY(a, uint64_t, umap_count(&c->log_sweeper.pending) + 1);
    size_t    count = 0;
    hlc_ts    ts;

    for (size_t at = 0; umap_next(&c->log_sweeper.pending, &at, &ids[count], &(void *){NULL});)
        count++;
    for (size_t i = 0; i < count && !env_cancelled(c->env); i++) {
        TRY_RETURN(VIA_STORE_THREAD(kv_feed_choose_ts)(txn_system_kv(c->txns), ROUND_US / 2, &ts));
        st_clear(sweep_storage(c, ids[i], ts));
    }
    return STATUS_OK;
}

void log_sweeper_main(struct env *env, void *catalog)
{
    struct catalog *c = catalog;

    while (!env_cancelled(env)) {
        if (umap_count(&c->log_sweeper.pending) == 0) {
            st_clear(env_wait(env, &c->log_sweeper.wake, 0));
            continue;
        }
        st_clear(env_sleep_us(env, ROUND_US));
        env_begin_request(env, 0, REQUEST_LOW);
        st_clear(sweep(c));
    }
}
