/* Garbage collection of log segments. It truncates entries that are no longer needed, relocates the
 * few live ones from the oldest segment to the end of the log, records where the log now starts,
 * and frees the segments before that.
 *
 * One fiber does this, after each flush and whenever a segment is started. Its batches depend on
 * the state of the log, so they are composed while no other batch is in flight
 * (durable_write_raft()). */
#include "base/assert.h"
#include "base/log.h"
#include "base/sort.h"

#include "env/request.h"
#include "storage/wal/durable_internal.h"
#include "storage/erase.h"

enum {
    SEGMENTS_KEPT = 8,  /* a log up to this length is left alone */
    SEGMENTS_LONG = 16, /* more unflushed segments than this trigger a flush */
    MOVE_BYTES = 1 << 20,
    YIELD_EVERY = 16, /* runs; each reads a whole record, usually cached */
};

/* ---- truncation ---- */

static void compose_truncations(void *ctx, struct buf *ops)
{
    struct raft_log *l = ctx;
    size_t           pos = 0;
    uint64_t         id;
    void            *value;

    while (umap_next(&l->ranges, &pos, &id, &value)) {
        const struct raft_range *r = value;
        struct raft_op           op = {.kind = RAFT_TRUNCATE, .range_id = id};

        op.entry.index = MIN(MIN(r->compact_index, raft_range_last(r)), raft_log_flushed(l, id));
        if (op.entry.index <= r->truncated)
            continue;
        op.entry.term = raft_range_run(r, op.entry.index)->term;
        raft_op_put(ops, &op);
    }
}

status raft_log_truncate(struct raft_log *l)
{
    return durable_write_raft(l->d, compose_truncations, l, false);
}

/* ---- relocation ---- */

/* A live item in the segment that is to be freed. */
struct move_item {
    enum raft_op_kind kind; /* ENTRY: a run; HARD_STATE, TRUNCATE: the range's state */
    uint64_t          range_id;
    struct raft_run   run;
};

/* An entry that was read, in mover.bytes. */
struct move_entry {
    uint64_t range_id, index, sequence;
    size_t   begin, end;
};

struct mover {
    struct raft_log   *l;
    uint64_t           limit; /* data in records below this is relocated */
    struct arena      *arena;
    struct move_item  *items;
    size_t             count, capacity;
    size_t             from, to; /* items that are relocated together */
    struct buf         bytes;    /* encoded MOVED changes */
    struct move_entry *entries;
    size_t             entry_count, entry_capacity;
    struct buf         batch;
};

static void add_item(struct mover *m, struct move_item item)
{
    ARENA_GROW(m->arena, m->items, m->count, m->capacity);
    m->items[m->count++] = item;
}

static void list_range(struct mover *m, const struct raft_range *r)
{
    if (r->hard_state_sequence > 0 && r->hard_state_sequence < m->limit)
        add_item(m, (struct move_item){.kind = RAFT_HARD_STATE, .range_id = r->id});
    if (r->truncated_sequence > 0 && r->truncated_sequence < m->limit)
        add_item(m, (struct move_item){.kind = RAFT_TRUNCATE, .range_id = r->id});
    for (size_t i = r->run_first; i < r->run_end; i++)
        if (r->runs[i].sequence < m->limit)
            add_item(m,
                     (struct move_item){.kind = RAFT_ENTRY, .range_id = r->id, .run = r->runs[i]});
}

static int compare_places(const void *a, const void *b, void *ctx)
{
    const struct move_item *x = a, *y = b;

    if (x->run.sequence != y->run.sequence)
        return sort_compare_u64(&x->run.sequence, &y->run.sequence, ctx);
    return sort_compare_u64(&x->run.origin, &y->run.origin, ctx);
}

/* In the order of the log, so that each batch is read once, both now and in a replay. */
static void list_items(struct mover *m)
{
    size_t   pos = 0;
    uint64_t id;
    void    *r;

    while (umap_next(&m->l->ranges, &pos, &id, &r))
        list_range(m, r);
    sort_stable(m->l->heap, m->items, m->count, sizeof *m->items, compare_places, NULL);
}

static bool is_there(const struct raft_log *l, uint64_t range_id, uint64_t index, uint64_t sequence)
{
    const struct raft_range *r = raft_range_of(l, range_id);
    const struct raft_run   *run = r != NULL ? raft_range_run(r, index) : NULL;

    return run != NULL && run->sequence == sequence;
}

static status read_entry(struct mover *m, const struct move_item *item, uint64_t index, slice *ops)
{
    struct raft_op op;
    size_t         begin = m->bytes.size;

    if (!raft_entry_find(ops, item->range_id, index, &op))
        return status_new(ST_CORRUPT, "the log has lost entry %llu of range %llu",
                          (unsigned long long)index, (unsigned long long)item->range_id);
    op.kind = RAFT_MOVED;
    op.origin = item->run.origin;
    raft_op_put(&m->bytes, &op);
    ARENA_GROW(m->arena, m->entries, m->entry_count, m->entry_capacity);
    m->entries[m->entry_count++] = (struct move_entry){.range_id = item->range_id,
                                                       .index = index,
                                                       .sequence = item->run.sequence,
                                                       .begin = begin,
                                                       .end = m->bytes.size};
    return STATUS_OK;
}

/* Reads the entries of a run, ignoring those that are removed meanwhile. */
static status read_run(struct mover *m, const struct move_item *item)
{
    const struct raft_run *run = &item->run;
    struct log_location    place = {.sequence = run->sequence, .offset = run->offset};
    slice                  ops;
    status                 st = raft_batch_fetch(m->l, place, &m->batch, &ops);

    if (!st_ok(st)) {
        for (uint64_t i = run->index; i < run->index + run->count; i++)
            if (is_there(m->l, item->range_id, i, run->sequence))
                return st;
        st_clear(st);
        return STATUS_OK;
    }
    ops = slice_from(ops, MIN(run->op, ops.size));
    for (uint64_t i = run->index; i < run->index + run->count; i++)
        if (is_there(m->l, item->range_id, i, run->sequence))
            TRY_RETURN(read_entry(m, item, i, &ops));
    return STATUS_OK;
}

static void put_state(const struct mover *m, const struct move_item *item, struct buf *ops)
{
    const struct raft_range *r = raft_range_of(m->l, item->range_id);
    struct raft_op           op = {.kind = item->kind, .range_id = item->range_id};
    uint64_t                 sequence;

    if (r == NULL)
        return;
    sequence = item->kind == RAFT_HARD_STATE ? r->hard_state_sequence : r->truncated_sequence;
    if (sequence == 0 || sequence >= m->limit)
        return;
    op.hard_state = r->hard_state;
    op.entry = (struct raft_entry){.index = r->truncated, .term = r->truncated_term};
    raft_op_put(ops, &op);
}

static void compose_moves(void *ctx, struct buf *ops)
{
    struct mover *m = ctx;

    for (size_t i = m->from; i < m->to; i++)
        if (m->items[i].kind != RAFT_ENTRY)
            put_state(m, &m->items[i], ops);
    for (size_t i = 0; i < m->entry_count; i++) {
        const struct move_entry *e = &m->entries[i];

        if (is_there(m->l, e->range_id, e->index, e->sequence))
            buf_append(ops, m->bytes.data + e->begin, e->end - e->begin);
    }
    m->l->stats.moved_size += ops->size;
}

static status move_items(struct mover *m)
{
    while (m->to < m->count) {
        m->from = m->to;
        m->entry_count = 0;
        buf_reset(&m->bytes);
        while (m->to < m->count && m->bytes.size < MOVE_BYTES &&
               m->to - m->from < MOVE_BYTES / 64) {
            const struct move_item *item = &m->items[m->to++];

            if (item->kind == RAFT_ENTRY)
                TRY_RETURN(read_run(m, item));
            if (m->to % YIELD_EVERY == 0)
                env_yield(m->l->d->env);
        }
        TRY_RETURN(durable_write_raft(m->l->d, compose_moves, m, false));
        env_yield(m->l->d->env);
    }
    return STATUS_OK;
}

/* Rewrites the live data of the oldest segment at the end of the log. */
static status move_segment(struct raft_log *l)
{
    struct mover m = {
        .l = l, .limit = l->d->old[1].first_sequence, .arena = arena_new(l->heap, NULL)};
    status st;

    buf_init(&m.bytes, l->heap);
    buf_init(&m.batch, l->heap);
    list_items(&m);
    st = move_items(&m);
    buf_deinit(&m.bytes);
    buf_deinit(&m.batch);
    arena_free(m.arena);
    return st;
}

/* Returns whether less than half is live in some prefix of the flushed segments. */
static bool begins_sparse(const struct raft_log *l)
{
    const struct durable *d = l->d;
    uint64_t             *live = heap_must_alloc(l->heap, d->old_count + 1, sizeof *live);
    uint64_t              id, size = 0, live_size = 0;
    size_t                pos = 0;
    void                 *value;

    while (umap_next(&l->ranges, &pos, &id, &value)) {
        const struct raft_range *r = value;

        for (size_t i = r->run_first; i < r->run_end; i++)
            live[log_segment_of(d, r->runs[i].sequence) - d->old] += r->runs[i].size;
    }
    for (size_t i = 0; live_size >= size / 2 && i + 1 < d->old_count &&
                       d->old[i + 1].first_sequence <= l->engine_start;
         i++) {
        size += d->old[i].size;
        live_size += live[i];
    }
    heap_free(live);
    return live_size < size / 2;
}

/* Returns whether less than half of the log is live, so that relocation frees more than it writes.
 * On a full disk every segment that can be freed is needed, for the next flush. */
static bool is_sparse(const struct raft_log *l)
{
    const struct durable *d = l->d;

    if (d->e->state == ENGINE_READ_ONLY)
        return begins_sparse(l);
    return d->old_count > SEGMENTS_KEPT &&
           l->stats.live_size < (d->old_count - 1) * d->segment_size / 2;
}

/* Relocation helps if only Raft data retains the oldest segment. A stale segment is freed
 * regardless of cost. */
static bool is_worth_moving(const struct raft_log *l)
{
    const struct durable *d = l->d;
    bool                  is_stale = d->old_count > 1 && d->old[0].number < d->stale_below;

    return (is_stale || is_sparse(l)) && l->engine_start >= d->old[1].first_sequence &&
           raft_log_oldest(l) < d->old[1].first_sequence;
}

/* ---- freeing ---- */

/* Returns the oldest segment that may hold live Raft data. An unapplied record may be such data. */
static const struct old_segment *first_needed(const struct raft_log *l)
{
    return log_segment_of(l->d, MIN(raft_log_oldest(l), l->d->applied));
}

static void compose_start(void *ctx, struct buf *ops)
{
    const struct raft_log    *l = ctx;
    const struct old_segment *s = first_needed(l);
    struct raft_op            op = {.kind = RAFT_START};

    if (s == NULL || s->number <= l->start_segment || s->number == l->d->old[0].number ||
        l->engine_start < l->d->old[1].first_sequence)
        return;
    op.segment = s->number;
    raft_op_put(ops, &op);
}

static status free_segments(struct raft_log *l)
{
    struct durable *d = l->d;
    uint64_t        keep = l->engine_start;

    TRY_RETURN(durable_write_raft(d, compose_start, l, true));
    for (size_t i = 0; i < d->old_count; i++) {
        if (d->old[i].number >= l->start_segment) {
            keep = MIN(keep, d->old[i].first_sequence);
            break;
        }
    }
    log_free_before(d, keep);
    return STATUS_OK;
}

static status collect_segments(struct raft_log *l)
{
    TRY_RETURN(raft_log_truncate(l));
    TRY_RETURN(free_segments(l));
    while (is_worth_moving(l) && !l->d->is_closing) {
        TRY_RETURN(move_segment(l));
        TRY_RETURN(free_segments(l));
    }
    return STATUS_OK;
}

static void gc_fiber(struct env *env, void *arg)
{
    struct raft_log *l = arg;
    status           st = STATUS_OK;

    while (st_ok(st) && l->gc_again && !l->d->is_closing) {
        l->gc_again = false;
        st = collect_segments(l);
        st_clear(durable_fill_ballast(l->d, ENV_POOL_WRITE));
    }
    if (!st_ok(st) && status_code(st) != ST_DISK_FULL)
        log_error(env_log(env), "could not free segments of the log", kv_status(st));
    st_clear(st); /* retried at the next segment */
    l->is_gc_running = false;
    env_broadcast(env, &l->d->idle);
}

static void start_gc(struct raft_log *l)
{
    status st;

    l->gc_again = true;
    if (l->is_gc_running || l->d->is_closing || l->d->e->state == ENGINE_STOPPED)
        return;
    l->is_gc_running = true;
    st = env_spawn_service(l->d->env, "log gc", gc_fiber, l, NULL);
    if (!st_ok(st)) {
        l->is_gc_running = false;
        st_clear(st);
    }
}

void raft_log_free_before(struct raft_log *l, uint64_t sequence)
{
    l->engine_start = MAX(l->engine_start, sequence);
    if (l->is_used)
        start_gc(l);
    else
        log_free_before(l->d, l->engine_start);
}

/* Returns the number of segments since the last flush. */
static size_t unflushed_segments(const struct raft_log *l)
{
    const struct durable     *d = l->d;
    const struct old_segment *s = log_segment_of(d, l->engine_start);

    return d->old_count - (s != NULL ? (size_t)(s - d->old) : 0);
}

void raft_log_note_segment(struct raft_log *l)
{
    struct durable *d = l->d;

    if (l->is_used)
        start_gc(l);
    /* Overwriting a few keys never fills a memtable, and unflushed entries cannot be truncated. */
    if (unflushed_segments(l) > SEGMENTS_LONG)
        d->owner->shorten_log(d->e);
}
