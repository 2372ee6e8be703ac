/* The log writer: the entries and hard states of all groups go to disk in one write with one sync
 * (group commit). The next write accumulates meanwhile. */
#include "range/replica/store_internal.h"

enum { RETRY_US = 20 * 1000 }; /* for a write that found the disk full */
enum { READ_BYTES = 256 << 10 };

static void add_item(struct store *s, struct log_write *w, const struct write_item *item)
{
    HEAP_GROW(s->heap, w->items, w->count, w->capacity);
    w->items[w->count++] = *item;
}

bool entry_has_batch(uint8_t type)
{
    return type == ENTRY_COMMAND || type == ENTRY_PACKED;
}

status store_entry_read(const struct raft_entry *e, uint64_t *txn_id, struct engine_batch *out)
{
    slice batch = e->data;

    if (!take_varint(&batch, txn_id))
        return status_new(ST_CORRUPT, "the command has no transaction id");
    return e->type == ENTRY_PACKED ? engine_batch_append_packed(out, batch)
                                   : engine_batch_append_encoded(out, batch);
}

status store_read_log(struct store *s, uint64_t range_id, uint64_t index, log_entry_fn *fn,
                      void *ctx)
{
    while ((index = MAX(index, raft_log_first(s->log, range_id) - 1)) <
           raft_log_last(s->log, range_id)) {
        SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
        struct raft_entry          *entries;
        size_t                      count = 0;
        status st = raft_log_read(s->log, range_id, index + 1, raft_log_last(s->log, range_id) + 1,
                                  READ_BYTES, a, &entries, &count);

        if (st == STATUS_NO_DATA) /* the log has changed meanwhile */
            continue;
        TRY_RETURN(st);
        for (size_t i = 0; i < count; i++)
            fn(ctx, &entries[i]);
        index += count;
    }
    return STATUS_OK;
}

/* A leader reserves log space before it proposes (lease.c). Entries of other leaders may use the
 * reserve of a full disk only if they free space. */
static bool may_use_reserve(const struct replica *r, const struct raft_entry *e)
{
    slice batch = e->data;

    if (r->role == RAFT_LEADER || (!entry_has_batch(e->type) && e->type != ENTRY_PART))
        return true;
    return e->type == ENTRY_COMMAND && take_varint(&batch, &(uint64_t){0}) &&
           store_takes_no_space(batch);
}

void store_add_write(struct replica *r, const struct raft_ready *ready)
{
    struct store     *s = r->s;
    struct log_write *w = &s->writes[s->write_next];
    status            st = STATUS_OK;

    if (w->count == 0)
        w->batch.may_use_reserve = true;
    for (uint64_t i = ready->append_first; st_ok(st) && i < ready->append_end; i++) {
        const struct raft_entry *e = raft_entry(r->raft, i);

        w->batch.may_use_reserve = w->batch.may_use_reserve && may_use_reserve(r, e);
        merge_note_entry(r, e);
        st = raft_batch_append(&w->batch, r->range_id, e);
    }
    if (!st_ok(st)) { /* cannot happen: entries are smaller than the limit */
        store_fail(s, st);
        return;
    }
    raft_batch_set_hard_state(&w->batch, r->range_id, &ready->hard_state);
    add_item(s, w,
             &(struct write_item){
                 .range_id = r->range_id, .replica_id = r->id, .write_id = ready->write_id});
    w->sync = w->sync || ready->sync;
    r->writes_pending++;
    env_signal(s->env, &s->write_wake);
}

static void note_written(struct store *s, struct log_write *w)
{
    for (size_t i = 0; i < w->count; i++) {
        struct replica *r = store_replica(s, w->items[i].range_id);

        ASSERT(r != NULL && r->id == w->items[i].replica_id); /* a removal waits for the write */
        r->writes_pending--;
        if (replica_is_halted(r) || s->applying_now == r)
            env_broadcast(s->env, &s->idle);
        raft_written(r->raft, w->items[i].write_id);
        replica_mark(r);
    }
    w->count = 0;
    w->sync = false;
    raft_batch_reset(&w->batch);
}

bool store_awaits_space(struct store *s, status *st)
{
    s->is_full = status_code(*st) == ST_DISK_FULL;
    if (!s->is_full || s->is_closing)
        return false;
    st_clear(*st);
    st_clear(env_sleep_us(s->env, RETRY_US));
    return true;
}

status store_checkpoint(struct store *s)
{
    status st;

    do
        st = engine_checkpoint(s->o.engine);
    while (store_awaits_space(s, &st));
    return st;
}

status store_write_log(struct store *s, const struct raft_batch *b, bool sync)
{
    status st;

    do
        st = raft_log_write(s->log, b, sync);
    while (store_awaits_space(s, &st));
    return st;
}

void store_writer(struct env *env, void *store)
{
    struct store *s = store;

    while (!s->is_closing) {
        struct log_write *w = &s->writes[s->write_next];
        status            st;

        if (w->count == 0) {
            env_wait_uncancelled(env, &s->write_wake);
            continue;
        }
        s->write_next ^= 1;
        s->write_from_us = env_mono_us(env);
        st = store_write_log(s, &w->batch, w->sync && !store_has_bug(s, STORE_BUG_NO_SYNC));
        s->write_from_us = 0;
        metric_add(&s->metrics.log_writes, 1);
        if (!st_ok(st)) {
            store_fail(s, status_wrap(st, "could not write to the log"));
            return;
        }
        note_written(s, w);
        store_process_ready(s);
    }
}
