/* The in-memory state of a store's Raft logs, built by applying each batch of changes.
 *
 * The same function applies a batch after it is written and during recovery. Recovery starts at the
 * oldest remaining segment, so it may see only the end of a range's history. After each batch its
 * state is a subset of the original state, and at the end it has everything that is still live.
 * This holds because a change that discards an entry always follows that entry in the log. */
#include "base/assert.h"

#include "base/search.h"
#include "storage/wal/durable_internal.h"

enum { STATE_SIZE = 48 }; /* approximate log bytes of a hard state and a truncation */

void raft_log_init(struct raft_log *l, struct durable *d, struct heap *heap)
{
    *l = (struct raft_log){.d = d, .heap = heap};
    umap_init(&l->ranges, heap);
}

static void free_range(struct raft_range *r)
{
    heap_free(r->runs);
    heap_free(r);
}

void raft_log_deinit(struct raft_log *l)
{
    size_t   pos = 0;
    uint64_t id;
    void    *r;

    while (umap_next(&l->ranges, &pos, &id, &r))
        free_range(r);
    umap_deinit(&l->ranges);
    for (size_t i = l->cache_first; i < l->cache_end; i++)
        heap_free(l->cache[i].data);
    heap_free(l->cache);
    heap_free(l->last_read.data);
}

/* ---- runs ---- */

struct raft_range *raft_range_of(const struct raft_log *l, uint64_t range_id)
{
    return umap_get(&l->ranges, range_id);
}

static struct raft_range *range_to_change(struct raft_log *l, uint64_t range_id)
{
    struct raft_range *r = raft_range_of(l, range_id);

    if (r == NULL) {
        r = heap_must_alloc(l->heap, 1, sizeof *r);
        *r = (struct raft_range){.id = range_id, .cut = ++l->cuts};
        umap_put(&l->ranges, range_id, r);
        l->stats.live_size += STATE_SIZE;
    }
    return r;
}

static bool has_runs(const struct raft_range *r)
{
    return r->run_first < r->run_end;
}

static uint64_t run_end(const struct raft_run *run)
{
    return run->index + run->count;
}

uint64_t raft_range_last(const struct raft_range *r)
{
    return has_runs(r) ? run_end(&r->runs[r->run_end - 1]) - 1 : r->truncated;
}

/* Returns the position of the first run that ends after `index`, or run_end if there is none. */
static size_t position_of(const struct raft_range *r, uint64_t index)
{
    size_t at;

    LOWER_BOUND(at, r->run_end, at < r->run_first || run_end(&r->runs[at]) <= index);
    return at;
}

struct raft_run *raft_range_run(const struct raft_range *r, uint64_t index)
{
    size_t at = position_of(r, index);

    return at < r->run_end && r->runs[at].index <= index ? &r->runs[at] : NULL;
}

/* Moves the runs to the front of their array, or into a larger array. */
static void grow_runs(struct raft_log *l, struct raft_range *r)
{
    size_t           count = r->run_end - r->run_first;
    struct raft_run *to = r->runs;

    if (count + count / 4 >= r->run_capacity) {
        r->run_capacity = count * 2 + 4;
        to = heap_must_alloc(l->heap, r->run_capacity, sizeof *to);
    }
    if (count > 0)
        memmove(to, r->runs + r->run_first, count * sizeof *to);
    if (to != r->runs)
        heap_free(r->runs);
    r->runs = to;
    r->run_first = 0;
    r->run_end = count;
}

/* `at` must be the first or the last run. */
static void remove_run(struct raft_log *l, struct raft_range *r, size_t at)
{
    l->stats.live_size -= r->runs[at].size;
    if (at == r->run_first)
        r->run_first++;
    else
        r->run_end--;
}

/* Shrinks a run to the `count` entries from `index` on. */
static void shrink_run(struct raft_log *l, struct raft_run *run, uint64_t index, uint64_t count)
{
    uint32_t size = (uint32_t)((uint64_t)run->size * count / run->count);

    l->stats.live_size -= run->size - size;
    run->index = index;
    run->count = (uint32_t)count;
    run->size = size;
}

static void drop_from(struct raft_log *l, struct raft_range *r, uint64_t index)
{
    while (has_runs(r) && run_end(&r->runs[r->run_end - 1]) > index) {
        struct raft_run *run = &r->runs[r->run_end - 1];

        r->cut = ++l->cuts;
        if (run->index < index)
            shrink_run(l, run, run->index, index - run->index);
        else
            remove_run(l, r, r->run_end - 1);
    }
}

static void drop_through(struct raft_log *l, struct raft_range *r, uint64_t index)
{
    while (has_runs(r) && r->runs[r->run_first].index <= index) {
        struct raft_run *run = &r->runs[r->run_first];

        if (run_end(run) > index + 1)
            shrink_run(l, run, index + 1, run_end(run) - index - 1);
        else
            remove_run(l, r, r->run_first);
    }
}

/* Returns whether the single-entry run `one` can be merged into the run before it. */
static bool may_join(const struct raft_run *before, const struct raft_run *one)
{
    return run_end(before) == one->index && before->sequence == one->sequence &&
           before->term == one->term && before->origin == one->origin &&
           before->count < UINT32_MAX && before->size <= UINT32_MAX - one->size;
}

/* Appends one entry, extending the last run if possible. */
static void append_entry(struct raft_log *l, struct raft_range *r, const struct raft_run *one)
{
    struct raft_run *last = has_runs(r) ? &r->runs[r->run_end - 1] : NULL;

    l->stats.live_size += one->size;
    if (last != NULL && may_join(last, one)) {
        last->count++;
        last->size += one->size;
        return;
    }
    if (r->run_end == r->run_capacity)
        grow_runs(l, r);
    r->runs[r->run_end++] = *one;
}

/* ---- relocated entries ----
 *
 * These are the oldest entries of their range, and a hundred thousand runs may follow them. So the
 * relocations of one batch are spliced in together. */

struct run_list {
    struct heap     *heap;
    struct raft_run *items;
    size_t           count, capacity;
};

static void list_push(struct run_list *list, const struct raft_run *run)
{
    HEAP_GROW(list->heap, list->items, list->count, list->capacity);
    list->items[list->count++] = *run;
}

/* Appends the entries [index, end) of a run, if there are any. */
static void list_push_part(struct run_list *list, struct raft_run run, uint64_t index, uint64_t end)
{
    uint64_t first = MAX(run.index, index), last = MIN(run_end(&run), end);

    if (first >= last)
        return;
    run.size = (uint32_t)((uint64_t)run.size * (last - first) / run.count);
    run.index = first;
    run.count = (uint32_t)(last - first);
    list_push(list, &run);
}

/* Merges `old` and `moved`, both sorted by index, into *out. `moved` takes precedence. */
static status merge_runs(const struct raft_run *old, size_t count, const struct run_list *moved,
                         struct run_list *out)
{
    uint64_t from = 0; /* *out is complete up to here */
    size_t   i = 0;

    for (size_t k = 0; k < moved->count; k++) {
        const struct raft_run *m = &moved->items[k];

        for (; i < count && old[i].index < run_end(m); i++) {
            list_push_part(out, old[i], from, m->index);
            if (run_end(&old[i]) > m->index && old[i].term != m->term)
                return status_new(ST_CORRUPT, "the log has two entries %llu",
                                  (unsigned long long)MAX(m->index, old[i].index));
            if (run_end(&old[i]) > run_end(m))
                break;
        }
        list_push(out, m);
        from = run_end(m);
    }
    for (; i < count; i++)
        list_push_part(out, old[i], from, UINT64_MAX);
    return STATUS_OK;
}

static uint64_t size_of(const struct raft_run *runs, size_t count)
{
    uint64_t size = 0;

    for (size_t i = 0; i < count; i++)
        size += runs[i].size;
    return size;
}

/* Replaces the `count` runs from `at` on with those of the list. */
static void replace_runs(struct raft_log *l, struct raft_range *r, size_t at, size_t count,
                         const struct run_list *list)
{
    size_t           behind = r->run_end - at - count, before = at - r->run_first;
    size_t           needed = before + list->count + behind;
    struct raft_run *runs = heap_must_alloc(l->heap, needed + needed / 4 + 4, sizeof *runs);

    l->stats.live_size -= size_of(r->runs + at, count);
    l->stats.live_size += size_of(list->items, list->count);
    if (before > 0)
        memcpy(runs, r->runs + r->run_first, before * sizeof *runs);
    memcpy(runs + before, list->items, list->count * sizeof *runs);
    if (behind > 0)
        memcpy(runs + before + list->count, r->runs + at + count, behind * sizeof *runs);
    heap_free(r->runs);
    r->runs = runs;
    r->run_first = 0;
    r->run_end = needed;
    r->run_capacity = needed + needed / 4 + 4;
}

/* Empties the list. */
static status move_runs(struct raft_log *l, uint64_t range_id, struct run_list *moved)
{
    struct raft_range *r;
    struct run_list    merged = {.heap = l->heap};
    size_t             from, to;
    status             st;

    if (moved->count == 0)
        return STATUS_OK;
    r = range_to_change(l, range_id);
    from = position_of(r, moved->items[0].index);
    to = position_of(r, run_end(&moved->items[moved->count - 1]) - 1);
    to += to < r->run_end && r->runs[to].index < run_end(&moved->items[moved->count - 1]);
    st = merge_runs(r->runs + from, to - from, moved, &merged);
    if (st_ok(st))
        replace_runs(l, r, from, to - from, &merged);
    heap_free(merged.items);
    moved->count = 0;
    return st_ok(st) ? st : status_wrap(st, "range %llu", (unsigned long long)range_id);
}

/* Appends the entry to the preceding ones. Returns false if it does not continue them. */
static bool list_join(struct run_list *moved, const struct raft_run *one)
{
    struct raft_run *last = moved->count > 0 ? &moved->items[moved->count - 1] : NULL;

    if (last != NULL && run_end(last) > one->index)
        return false;
    if (last == NULL || !may_join(last, one)) {
        list_push(moved, one);
        return true;
    }
    last->count++;
    last->size += one->size;
    return true;
}

/* ---- changes ---- */

static void truncate_range(struct raft_range *r, const struct raft_op *op, uint64_t sequence)
{
    r->truncated = op->entry.index;
    r->truncated_term = op->entry.term;
    r->truncated_sequence = sequence;
}

static void remove_range(struct raft_log *l, uint64_t range_id)
{
    struct raft_range *r = umap_remove(&l->ranges, range_id);

    if (r == NULL)
        return;
    drop_from(l, r, 0);
    l->stats.live_size -= STATE_SIZE;
    free_range(r);
}

static status apply_op(struct raft_log *l, const struct raft_op *op, const struct raft_run *one)
{
    struct raft_range *r;

    if (op->kind == RAFT_START) {
        l->start_segment = MAX(l->start_segment, op->segment);
        return STATUS_OK;
    }
    if (op->kind == RAFT_REMOVE) {
        remove_range(l, op->range_id);
        return STATUS_OK;
    }
    r = range_to_change(l, op->range_id);
    switch (op->kind) {
    case RAFT_HARD_STATE:
        r->hard_state = op->hard_state;
        r->hard_state_sequence = one->sequence;
        break;
    case RAFT_TRUNCATE:
        drop_through(l, r, op->entry.index);
        truncate_range(r, op, one->sequence);
        break;
    case RAFT_RESET:
        drop_from(l, r, 0);
        truncate_range(r, op, one->sequence);
        break;
    case RAFT_ENTRY: /* discards entries even if it is not needed itself */
        drop_from(l, r, op->entry.index);
        if (op->entry.index > r->truncated)
            append_entry(l, r, one);
        break;
    case RAFT_MOVED:
    case RAFT_REMOVE:
    case RAFT_START:
        break;
    }
    return STATUS_OK;
}

/* `moved` holds the directly preceding relocations, which belong to the range `*moved_id`. */
static status apply_next(struct raft_log *l, const struct raft_op *op, const struct raft_run *one,
                         struct run_list *moved, uint64_t *moved_id)
{
    if (op->kind == RAFT_MOVED && op->range_id == *moved_id && list_join(moved, one))
        return STATUS_OK;
    TRY_RETURN(move_runs(l, *moved_id, moved));
    if (op->kind != RAFT_MOVED)
        return apply_op(l, op, one);
    *moved_id = op->range_id;
    list_push(moved, one);
    return STATUS_OK;
}

status raft_log_apply(struct raft_log *l, slice ops, struct log_location place)
{
    const size_t    size = ops.size;
    struct run_list moved = {.heap = l->heap};
    uint64_t        moved_id = 0;
    struct raft_op  op;
    status          st = STATUS_OK;

    ASSERT(place.offset <= UINT32_MAX && ops.size <= UINT32_MAX);
    l->is_used = true;
    for (size_t left = size; st_ok(st) && raft_op_take(&ops, &op); left = ops.size) {
        struct raft_run one = {.index = op.entry.index,
                               .term = op.entry.term,
                               .origin = op.kind == RAFT_MOVED ? op.origin : place.sequence,
                               .sequence = place.sequence,
                               .offset = (uint32_t)place.offset,
                               .op = (uint32_t)(size - left),
                               .count = 1,
                               .size = (uint32_t)(left - ops.size)};

        st = apply_next(l, &op, &one, &moved, &moved_id);
    }
    if (st_ok(st))
        st = move_runs(l, moved_id, &moved);
    heap_free(moved.items);
    if (!st_ok(st))
        return st;
    return ops.size == 0 ? STATUS_OK : status_new(ST_CORRUPT, "a change to a log is malformed");
}

/* ---- checks ---- */

/* The projected state of a range's log after the changes of a batch so far. */
struct projection {
    uint64_t range_id, truncated, last, last_term;
    bool     has_own; /* the last entry comes from the batch */
};

static struct projection look_at(const struct raft_log *l, uint64_t range_id)
{
    const struct raft_range *r = raft_range_of(l, range_id);
    struct projection        o = {.range_id = range_id};

    if (r != NULL) {
        o.truncated = r->truncated;
        o.last = raft_range_last(r);
        o.last_term = has_runs(r) ? r->runs[r->run_end - 1].term : r->truncated_term;
    }
    return o;
}

static status wrong(const struct raft_op *op, const char *why)
{
    return status_new(ST_WRONG_STATE, "cannot write entry %llu of range %llu: %s",
                      (unsigned long long)op->entry.index, (unsigned long long)op->range_id, why);
}

static status foresee_entry(const struct raft_log *l, struct projection *o,
                            const struct raft_op *op)
{
    uint64_t before = o->last_term;

    if (op->entry.index <= o->truncated)
        return wrong(op, "it was compacted");
    if (op->entry.index > o->last + 1)
        return wrong(op, "the one before it is missing");
    if (op->entry.index <= o->last &&
        (o->has_own || !raft_log_term(l, op->range_id, op->entry.index - 1, &before)))
        before = 0;
    if (op->entry.term < before)
        return wrong(op, "its term is below that of the one before");
    o->last = op->entry.index;
    o->last_term = op->entry.term;
    o->has_own = true;
    return STATUS_OK;
}

static uint64_t reset_index_max(const struct raft_log *l, uint64_t range_id)
{
    uint64_t flushed = raft_log_flushed(l, range_id);

    return flushed > 0 ? flushed : engine_applied_durable(l->d->e, range_id);
}

status raft_log_check_batch(const struct raft_log *l, slice ops)
{
    struct projection o = {0};
    struct raft_op    op;
    bool              has_projection = false;

    while (raft_op_take(&ops, &op)) {
        if (!has_projection || o.range_id != op.range_id)
            o = look_at(l, op.range_id);
        has_projection = true;
        if (op.kind == RAFT_ENTRY) {
            TRY_RETURN(foresee_entry(l, &o, &op));
        } else if (op.kind == RAFT_REMOVE) {
            o = (struct projection){.range_id = op.range_id};
        } else if (op.kind == RAFT_RESET) {
            if (op.entry.index > reset_index_max(l, op.range_id))
                return wrong(&op, "the engine has not flushed the state before it");
            o = (struct projection){.range_id = op.range_id,
                                    .truncated = op.entry.index,
                                    .last = op.entry.index,
                                    .last_term = op.entry.term};
        }
    }
    ASSERT(ops.size == 0);
    return STATUS_OK;
}

/* Describes a violated invariant, or returns NULL. If the engine has no applied index for the
 * range, the replica was removed and its log is about to be removed too. */
static const char *fault_of(const struct raft_log *l, const struct raft_range *r)
{
    uint64_t next = r->truncated + 1, term = r->truncated_term;
    uint64_t flushed = raft_log_flushed(l, r->id);

    if (flushed > 0 && flushed < r->truncated)
        return "entries were truncated before the engine had flushed them";
    for (size_t i = r->run_first; i < r->run_end; i++) {
        const struct raft_run *run = &r->runs[i];

        if (run->index != next)
            return "entries are missing";
        if (run->term < term)
            return "terms decrease";
        next = run_end(run);
        term = run->term;
    }
    return NULL;
}

status raft_log_check_whole(const struct raft_log *l)
{
    size_t   pos = 0;
    uint64_t id;
    void    *value;

    while (umap_next(&l->ranges, &pos, &id, &value)) {
        const struct raft_range *r = value;
        const char              *fault = fault_of(l, r);

        if (fault != NULL)
            return status_new(ST_CORRUPT, "the log of range %llu: %s (compacted up to %llu)",
                              (unsigned long long)id, fault, (unsigned long long)r->truncated);
    }
    return STATUS_OK;
}

void raft_log_check_changed(const struct raft_log *l, slice ops)
{
    struct raft_op op;

    while (raft_op_take(&ops, &op)) {
        const struct raft_range *r = raft_range_of(l, op.range_id);

        ASSERT(r == NULL || fault_of(l, r) == NULL);
    }
}

void raft_log_check(const struct raft_log *l)
{
    size_t   pos = 0;
    uint64_t id, live = 0;
    void    *value;

    while (umap_next(&l->ranges, &pos, &id, &value)) {
        const struct raft_range *r = value;

        ASSERT(fault_of(l, r) == NULL);
        live += STATE_SIZE;
        for (size_t i = r->run_first; i < r->run_end; i++)
            live += r->runs[i].size;
    }
    ASSERT(live == l->stats.live_size);
}

static uint64_t oldest_of(const struct raft_range *r)
{
    uint64_t oldest = UINT64_MAX;

    if (r->hard_state_sequence > 0)
        oldest = r->hard_state_sequence;
    if (r->truncated_sequence > 0)
        oldest = MIN(oldest, r->truncated_sequence);
    for (size_t i = r->run_first; i < r->run_end; i++)
        oldest = MIN(oldest, r->runs[i].sequence);
    return oldest;
}

uint64_t raft_log_oldest(const struct raft_log *l)
{
    size_t   pos = 0;
    uint64_t id, oldest = UINT64_MAX;
    void    *r;

    while (umap_next(&l->ranges, &pos, &id, &r))
        oldest = MIN(oldest, oldest_of(r));
    return oldest;
}
