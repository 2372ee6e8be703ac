/* Applies ENTRY_FILE, whose parts (parts.c) form a sorted file (storage/sorted_file.h).
 *
 * A fiber of its own ingests the file, so that only this range waits while the table is written.
 * The applier then meets the entry again, deletes the parts, and advances the applied index. After a
 * crash or a halt in between, the file is ingested again, which changes nothing.
 *
 * If no SSTable can be written, the entries go to the memtable. Otherwise a full disk would keep the
 * range from applying the deletion that frees it.
 *
 * Invariant: a range ingests one file at a time, and applies nothing meanwhile. */
#include "range/knobs.h"
#include "range/replica/store_internal.h"
#include "storage/sorted_file.h"

enum {
    PAUSE_US = 10 * 1000,
    BACKLOG_US = 1000 * 1000,     /* the longest wait of one file for compactions */
    FULL_US = 1000 * 1000,        /* how long a full disk is remembered */
    RESERVED_SIZE_MAX = 16 << 20, /* allocated for a file before its parts are read */
};

struct ingestion {
    struct replica  *r;
    uint64_t         index, term;
    struct multipart parts;
    bool             may_wait; /* it has a fiber of its own */
};

bool store_is_backlogged(struct store *s)
{
    return engine_is_backlogged(s->o.engine) || KNOB_CHANCE(FILE_PAUSE_CHANCE);
}

void file_await_compactions(struct store *s)
{
    uint64_t until_us = env_deadline(s->env, BACKLOG_US);

    while (store_is_backlogged(s) && env_mono_us(s->env) < until_us && !store_is_ending(s) &&
           !env_cancelled(s->env))
        st_clear(env_sleep_us(s->env, PAUSE_US));
}

/* INVALID_PARAMETER_VALUE: all replicas must skip the entry. */
static status read_file(struct ingestion *g, struct buf *file)
{
    const struct replica *r = g->r;
    struct sorted_summary all;
    struct kv_span        span;
    bool                  is_whole = true;

    ASSERT(file->size == 0);
    for (uint64_t i = 0; i < g->parts.count; i++) {
        TRY_RETURN(parts_read(r, &g->parts, i, file, &is_whole));
        if (i == 0) /* parts have one size; the count is not validated yet */
            (void)buf_reserve(file, MIN(file->size * MIN(g->parts.count - 1, (uint64_t)UINT16_MAX),
                                        (uint64_t)RESERVED_SIZE_MAX));
        if (!is_whole)
            g->parts.count = i; /* delete only the parts that exist */
        env_yield(r->s->env);
    }
    if (!is_whole || file->size == 0 || g->parts.subject == 0 ||
        !sorted_file_summarize(buf_slice(file), &all))
        return status_new(ST_INVALID_PARAMETER_VALUE, "a sorted file is damaged");
    if ((range_desc_span_at(r->desc, all.first, &span) && key_is_below(all.last, span.end)) ||
        store_has_bug(r->s, STORE_BUG_FILE_NO_BOUNDS))
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE, "a sorted file has keys outside its range");
}

static status write_to_memtable(struct store *s, slice file, hlc_ts ts)
{
    struct engine_batch b;
    status              st = STATUS_OK;

    engine_batch_init(&b, s->heap);
    for (; file.size > 0; env_yield(s->env)) {
        TRY(st, store_check_running(s), out);
        TRY(st, sorted_file_take_batch(&file, KNOB(APPLY_BATCH_SIZE), ts, &b), out);
        TRY(st, store_admit(s, (struct arrival){.batch = &b, .is_logged = true}), out);
        s->expanded_size += engine_batch_size(&b);
    }
out:
    engine_batch_deinit(&b);
    return st;
}

/* DISK_FULL: try again later. */
static status write_file(const struct ingestion *g, slice file)
{
    struct store *s = g->r->s;
    hlc_ts        ts = g->parts.subject;
    bool          may_wait = g->may_wait && g->r->role != RAFT_LEADER;
    status        st;

    ASSERT(file.size > 0);
    ASSERT(ts != 0);
    if (!s->is_open && engine_has_file(s->o.engine, file, ts))
        return STATUS_OK;
    if (may_wait) /* a leader has waited before proposing */
        file_await_compactions(s);
    st = store_admit(s, (struct arrival){.file = file, .ts = ts});
    if (st_ok(st))
        s->expanded_size = 0;
    if (st_ok(st) || status_code(st) == ST_INVALID_PARAMETER_VALUE)
        return st;
    if (status_code(st) == ST_DISK_FULL) {
        s->no_tables_until_us = env_deadline(s->env, FULL_US);
        if (may_wait && KNOB_REACHED(s->expanded_size, EXPANDED_SIZE_MAX))
            return st;
    }
    log_warn(env_log(s->env), "could not ingest a sorted file; writing it to the memtable",
             kv_u64("range", g->r->range_id), kv_status(st));
    st_clear(st);
    return write_to_memtable(s, file, ts);
}

static status ingest(struct ingestion *g)
{
    struct store          *s = g->r->s;
    SCOPED(buf) struct buf file = {.heap = s->heap};
    status                 st;

    s->files_open++;
    st = read_file(g, &file);
    if (st_ok(st))
        st = write_file(g, buf_slice(&file));
    ASSERT(s->files_open > 0);
    s->files_open--;
    if (status_code(st) != ST_INVALID_PARAMETER_VALUE)
        return st;
    log_error(env_log(s->env), "skipping a Raft entry that cannot be applied",
              kv_u64("range", g->r->range_id), kv_u64("index", g->index), kv_status(st));
    proposals_refuse(g->r, g->index, g->term, st);
    return STATUS_OK;
}

/* Returns whether the file is ingested or skipped. */
static bool ingest_unless_halted(struct ingestion *g)
{
    struct store *s = g->r->s;

    for (; !replica_is_halted(g->r) && !store_is_ending(s);
         st_clear(env_sleep_us(s->env, store_lacks_table_space(s) ? FULL_US / 2 : PAUSE_US))) {
        status st;

        if (KNOB_REACHED(s->files_open, INGESTED_FILES_MAX))
            continue;
        st = ingest(g);
        if (st_ok(st))
            return !replica_is_halted(g->r);
        if (status_code(st) == ST_DISK_FULL || store_is_ending(s))
            st_clear(st);
        else
            store_fail(s, status_wrap(st, "could not apply to range %llu",
                                      (unsigned long long)g->r->range_id));
    }
    return false;
}

static void ingestion_main(UNUSED struct env *env, void *arg)
{
    struct ingestion *g = arg;
    struct replica   *r = g->r;

    ASSERT(r->is_ingesting);
    if (ingest_unless_halted(g)) {
        ASSERT(g->index == r->applied + 1);
        r->ingested_index = g->index;
        r->ingested_parts = g->parts.count;
    }
    r->is_ingesting = false;
    replica_want_apply(r);
    heap_free(g);
    store_background_ended(r->s);
}

static bool begin_in_background(const struct ingestion *g)
{
    struct replica   *r = g->r;
    struct ingestion *copy = heap_must_alloc(r->s->heap, 1, sizeof *copy);
    status            st;

    *copy = *g;
    copy->may_wait = true;
    st = store_spawn(r->s, "file ingestion", ingestion_main, copy);
    r->is_ingesting = st_ok(st);
    if (!r->is_ingesting)
        heap_free(copy);
    st_clear(st);
    return r->is_ingesting;
}

status file_apply(struct replica *r, const struct raft_entry *e)
{
    const struct replicator_events *events;
    struct ingestion                g = {.r = r, .index = e->index, .term = e->term};

    ASSERT(!r->is_ingesting);
    ASSERT(e->type == ENTRY_FILE);
    ASSERT(e->index == r->applied + 1);
    (void)parts_take(e->data, &g.parts);
    if (r->ingested_index == e->index)
        g.parts.count = r->ingested_parts;
    else if (!replica_is_halted(r) && begin_in_background(&g))
        return STATUS_OK;
    else
        TRY_RETURN(ingest(&g));
    TRY_RETURN(parts_finish(r, &g.parts, e->index));
    metric_add(&r->s->metrics.files, 1);
    events = r->s->events;
    if (events != NULL && events->applied != NULL)
        events->applied(events->ctx, SLICE_EMPTY); /* older versions may be garbage now */
    return STATUS_OK;
}
