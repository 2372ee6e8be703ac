/* Iterators of the LSM engine: a merging cursor over all sources, filtered by the iterator's mode
 * and timestamps. This corresponds to LevelDB's DBIter. */
#include "base/assert.h"
#include "env/request.h"
#include "storage/knobs.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/merge_cursor.h"
#include "storage/lsm/open_group.h"

struct lsm_iter {
    struct engine_iter         base;
    struct lsm                *lsm;
    struct lsm_state           state;
    struct lsm_cursor         *at; /* NULL until the first move */
    struct engine_iter_options options;
    slice                      start, end; /* with the key space byte */
    struct buf                 bounds;
    struct buf                 key;   /* being skipped, or returned while the cursor is before it */
    struct buf                 value; /* a copy of the value in that case */
    bool                       is_before; /* the cursor is before the returned key */
    hlc_ts                     after;     /* as in struct lsm_read_bounds */
    /* By level: an entry below this timestamp may be hidden by a buried tombstone in a deeper
     * level. */
    hlc_ts                     buried_ts[LSM_LEVELS];
    struct gap_reader          gaps;
    struct buf                 jump;         /* where a gap ends, as an internal key */
    uint64_t                   moves, shown; /* cursor moves, and entries returned */
    uint64_t single_rows; /* returned singly although a block slice was requested */
    uint64_t wide_rows;   /* likewise, but row groups would serve them; weighted by their size */
    struct open_group *group;      /* the last one that a slice was requested from */
    uint64_t           slice_rows; /* returned in block slices */
    unsigned           rounds;     /* since the last yield */
};

enum {
    YIELD_EVERY = 4096,
    WIDE_ROW_UNIT = 256, /* bytes of a value that cost a scan as much as a narrow row */
    PRESENT_US = 1000 * 1000,
};

static struct lsm_iter *iter_of(struct engine_iter *it)
{
    return CONTAINER_OF(it, struct lsm_iter, base);
}

static struct lsm_metrics *metrics_of(const struct lsm_iter *it)
{
    return &(it->lsm->base.parent != NULL ? lsm_of(it->lsm->base.parent) : it->lsm)->metrics;
}

static void make_bounds(struct lsm_iter *it)
{
    const struct engine_iter_options *o = &it->options;
    uint8_t space = o->mode == ENGINE_ITER_META ? LSM_SPACE_META : LSM_SPACE_DATA;

    buf_put_u8(&it->bounds, space);
    buf_append_slice(&it->bounds, o->start);
    buf_put_u8(&it->bounds, o->end.size > 0 ? space : (uint8_t)(space + 1));
    buf_append_slice(&it->bounds, o->end);
    it->start = slice_make(it->bounds.data, o->start.size + 1);
    it->end = slice_from(buf_slice(&it->bounds), o->start.size + 1);
}

status lsm_iter_open(struct engine *e, const struct engine_iter_options *options,
                     struct engine_iter **out)
{
    struct lsm      *l = lsm_of(e);
    struct lsm_iter *it = heap_must_alloc(l->heap, 1, sizeof *it);

    it->base.ops = e->ops;
    it->lsm = l;
    it->options = *options;
    buf_init(&it->bounds, l->heap);
    buf_init(&it->key, l->heap);
    buf_init(&it->value, l->heap);
    buf_init(&it->jump, l->heap);
    make_bounds(it);
    it->options.start = slice_from(it->start, 1);
    it->options.end = slice_from(it->end, 1);
    it->after = engine_iter_after(e, options);
    engine_iter_open_gaps(e, &it->options, &it->gaps);
    if (options->snapshot != NULL)
        lsm_state_copy(l, (struct lsm_state *)(void *)options->snapshot, &it->state);
    else
        lsm_state_take(l, &it->state);
    *out = &it->base;
    return STATUS_OK;
}

/* Returns whether this is a user's read at about the current time. The engine's own reads use
 * HLC_TS_MAX. */
static bool reads_present(const struct lsm_iter *it)
{
    hlc_ts latest = it->lsm->base.history.gaps.latest;

    return it->after > 0 && it->after < HLC_TS_MAX && it->options.mode != ENGINE_ITER_VERSIONS &&
           latest - MIN(latest, it->after) < hlc_make(PRESENT_US, 0);
}

void lsm_iter_close(struct engine_iter *base)
{
    struct lsm_iter *it = iter_of(base);

    metric_add(&it->lsm->base.history.entries_passed, it->moves - MIN(it->moves, it->shown));
    if (it->moves > it->shown && reads_present(it))
        lsm_note_scan(it->lsm, (struct lsm_span){it->start, it->end}, it->shown,
                      it->moves - it->shown);
    if (it->slice_rows > 0)
        metric_add(&metrics_of(it)->column_rows, it->slice_rows);
    /* A job's scan, such as an automatic ANALYZE, does not show how clients read the table. */
    if (it->single_rows + it->wide_rows > 0 &&
        KNOB_REACHED(it->shown + it->wide_rows, COLUMN_SCAN_ROWS_MIN) && reads_present(it) &&
        env_request(it->lsm->base.env).priority != REQUEST_LOW)
        lsm_note_single_rows(it->lsm, (struct lsm_span){it->start, it->end},
                             it->single_rows + it->wide_rows, it->wide_rows);
    open_group_release(it->group);
    gap_reader_close(&it->gaps);
    buf_deinit(&it->jump);
    if (it->at != NULL)
        it->at->ops->close(it->at);
    lsm_state_release(&it->state);
    it->lsm->readers--;
    buf_deinit(&it->bounds);
    buf_deinit(&it->key);
    buf_deinit(&it->value);
    heap_free(it);
}

static void unpin(void *block)
{
    cache_release(block);
}

static bool is_pinned(const struct engine_pins *pins, const void *block)
{
    return pins->count > 0 && pins->blocks[pins->count - 1].block == block;
}

static void add_pin(struct engine_pins *pins, void *block, void (*release)(void *block))
{
    pins->blocks[pins->count].block = block;
    pins->blocks[pins->count++].release = release;
}

static bool pin(struct engine_pins *pins, struct cached *block)
{
    if (block == NULL || (!is_pinned(pins, block) && pins->count == ARRAY_LEN(pins->blocks)))
        return false;
    if (!is_pinned(pins, block))
        add_pin(pins, cache_pin(block), unpin);
    return true;
}

bool lsm_iter_pin(struct engine_iter *base, struct engine_pins *pins)
{
    const struct lsm_iter *it = iter_of(base);

    return pin(pins, it->is_before ? NULL : lsm_cursor_block(it->at));
}

/* ---- the first move ---- */

static bool one_per_key(const struct lsm_iter *it)
{
    return it->options.mode == ENGINE_ITER_VISIBLE || it->options.mode == ENGINE_ITER_TOMBSTONES;
}

static struct lsm_read_bounds read_bounds_of(const struct lsm_iter *it)
{
    struct lsm_read_bounds i = {
        .start = it->start, .end = it->end, .ts_max = it->options.ts, .after = it->after};

    if (it->options.mode == ENGINE_ITER_META)
        i.ts_max = HLC_TS_MAX; /* meta entries have no timestamp, but their tables do */
    if (it->options.mode == ENGINE_ITER_VERSIONS)
        i.ts_min = it->options.newer_than + (it->options.newer_than < HLC_TS_MAX);
    return i;
}

/* Returns the time up to which the table may have buried tombstones. */
static hlc_ts MAY_YIELD examine_table(struct lsm_iter *it, const struct version_table *t)
{
    if (!table_meta_overlaps(&t->meta, it->start, it->end))
        return 0;
    if (t->meta.ts_min > it->options.ts) /* it is not read, so its keys are not visited */
        gap_reader_stop_learning(&it->gaps);
    if (it->after > 0 && lsm_clears_versions(it->lsm, t))
        it->after = 0;
    return t->meta.level > 0 && t->meta.tombstones > 0 ? t->meta.ts_max : 0;
}

/* Determines which history the iterator may skip in this span. It skips none if a source clears a
 * version, which may be the one that shadows its key's history. */
static void MAY_YIELD examine_sources(struct lsm_iter *it)
{
    const struct version *v = it->state.version;
    hlc_ts                buried = 0;

    for (size_t i = 0; i < it->state.view_count; i++) {
        if (it->state.views[i].memtable->has_cleared)
            it->after = 0;
    }
    for (unsigned level = LSM_LEVELS; level-- > 0;) {
        size_t first = 0, count = v->levels[level].count;

        it->buried_ts[level] = MIN(buried, it->after);
        if (level > 0 && count > 0)
            count = version_overlaps(v, level, it->start, it->end, &first);
        for (size_t i = first; i < first + count; i++) {
            hlc_ts ts = examine_table(it, v->levels[level].tables[i]);

            buried = MAX(buried, ts);
        }
    }
    it->gaps.unseen = it->buried_ts[0];
}

/* Tables are opened at the first move, which may wait. Opening the iterator must not wait. */
static status begin_move(struct lsm_iter *it)
{
    struct lsm_read_bounds wanted;

    it->base.valid = false;
    if (it->at != NULL)
        return STATUS_OK;
    if (one_per_key(it))
        examine_sources(it);
    wanted = read_bounds_of(it);
    TRY_RETURN(lsm_state_cursor(it->lsm, &it->state, &wanted, &it->at));
    if (it->options.defers_values)
        merge_cursor_defer_values(it->at);
    return STATUS_OK;
}

/* ---- moving the cursor ---- */

static status step(struct lsm_iter *it, bool backward)
{
    it->moves++;
    return (backward ? it->at->ops->prev : it->at->ops->next)(it->at);
}

static status seek(struct lsm_iter *it, slice key, hlc_ts ts, bool backward)
{
    it->moves++;
    return (backward ? it->at->ops->seek_before : it->at->ops->seek)(it->at, key, ts);
}

static slice with_space(const struct lsm_iter *it, struct buf *scratch, slice key)
{
    buf_reset(scratch);
    buf_put_u8(scratch, (uint8_t)it->start.data[0]);
    buf_append_slice(scratch, key);
    return buf_slice(scratch);
}

/* Seeks to the end of a gap. */
static status jump(struct lsm_iter *it, slice bound, bool backward)
{
    return seek(it, with_space(it, &it->jump, bound), HLC_TS_MAX, backward);
}

static void note_key(struct lsm_iter *it)
{
    buf_set(&it->key, it->at->entry.key);
}

static bool is_at_key(const struct lsm_iter *it)
{
    return it->at->valid && slice_eq(it->at->entry.key, buf_slice(&it->key));
}

/* Skips the versions of it->key above `ts`, or all of them if `ts` is 0. */
static status skip_versions(struct lsm_iter *it, hlc_ts ts)
{
    unsigned steps = 0;

    do
        TRY_RETURN(KNOB_HIT(VERSION_STEPS_MAX, ++steps == KNOB(VERSION_STEPS_MAX))
                       ? seek(it, buf_slice(&it->key), ts, false)
                       : step(it, false));
    while (is_at_key(it) && (ts == 0 || it->at->entry.ts > ts));
    return STATUS_OK;
}

/* Yields now and then, because a run of deleted rows may be long. */
static void pass_over(struct lsm_iter *it)
{
    if (++it->rounds % YIELD_EVERY == 0)
        env_yield(it->lsm->base.env);
}

/* ---- visibility ---- */

static bool is_young(const struct lsm_iter *it, hlc_ts ts)
{
    return ts > it->options.ts && it->options.mode != ENGINE_ITER_META;
}

static void show(struct lsm_iter *it, const struct lsm_entry *e)
{
    it->base.key = slice_from(e->key, 1);
    it->base.ts = e->ts;
    it->base.value = e->value;
    it->base.tombstone = e->kind == LSM_TOMBSTONE;
    it->base.valid = true;
    it->is_before = false;
    it->shown++;
}

/* A newer source may hold a version that is older than a buried tombstone: a large transaction's
 * tables are placed below the memtable, and the entries of a new index have an old timestamp. */
static status is_under_buried(struct lsm_iter *it, const struct lsm_entry *e, unsigned level,
                              bool *is_under)
{
    hlc_ts newest = 0;

    for (level++; level < LSM_LEVELS && newest == 0; level++) {
        const struct version_table *vt = version_find(it->state.version, level, e->key);
        struct lsm_table           *t;

        if (vt == NULL || vt->meta.tombstones == 0 || vt->meta.ts_max <= e->ts)
            continue;
        TRY_RETURN(lsm_table_of(it->lsm, vt, &t));
        if (lsm_table_properties(t)->buried_max > e->ts)
            TRY_RETURN(lsm_newest_ts(it->lsm, &it->state, e->key, it->options.ts, &newest));
    }
    *is_under = newest > e->ts;
    return STATUS_OK;
}

/* `e` is the key's newest version at the read timestamp, from a source of `level`. */
static ALWAYS_INLINE status is_deleted(struct lsm_iter *it, const struct lsm_entry *e,
                                       unsigned level, bool *deleted)
{
    *deleted = e->kind == LSM_TOMBSTONE && engine_iter_hides(&it->options, e->ts);
    if (LIKELY(*deleted || e->ts >= it->buried_ts[level]))
        return STATUS_OK;
    return is_under_buried(it, e, level, deleted);
}

/* Returns the level of the cursor's entry, where is_deleted() needs it. */
static unsigned level_at(const struct lsm_iter *it)
{
    return it->at->entry.ts < it->buried_ts[0] ? merge_cursor_level(it->at) : 0;
}

/* ---- forward ---- */

/* Returns the cursor's version, which is its key's newest at the read timestamp, or moves past the
 * key. */
static ALWAYS_INLINE status take_key_forward(struct lsm_iter *it, bool is_newest)
{
    const struct lsm_entry *e = &it->at->entry;
    bool                    deleted;
    slice                   bound;

    TRY_RETURN(is_deleted(it, e, level_at(it), &deleted));
    if (LIKELY(!deleted)) {
        show(it, e);
        return STATUS_OK;
    }
    if (is_newest && gap_reader_pass(&it->gaps, slice_from(e->key, 1), e->ts, false, &bound))
        return jump(it, bound, false);
    note_key(it);
    return skip_versions(it, 0);
}

/* Returns the cursor's version, or moves on. */
static status take_version(struct lsm_iter *it, bool backward)
{
    const struct lsm_entry *e = &it->at->entry;
    slice                   bound;

    if (e->ts > it->options.newer_than && e->ts <= it->options.ts) {
        show(it, e);
        return STATUS_OK;
    }
    if (gap_reader_jump(&it->gaps, slice_from(e->key, 1), backward, &bound))
        return jump(it, bound, backward);
    if (backward)
        return step(it, true);
    note_key(it);
    return skip_versions(it, 0);
}

static ALWAYS_INLINE status take_forward(struct lsm_iter *it)
{
    bool is_newest = !is_young(it, it->at->entry.ts);

    if (UNLIKELY(!is_newest)) {
        gap_reader_halt(&it->gaps);
        note_key(it);
        TRY_RETURN(skip_versions(it, it->options.ts));
        if (!is_at_key(it))
            return STATUS_OK;
    }
    if (UNLIKELY(it->options.mode == ENGINE_ITER_VERSIONS))
        return take_version(it, false);
    return take_key_forward(it, is_newest);
}

/* Moves forward from the cursor to the first visible entry. */
static status settle_forward(struct lsm_iter *it)
{
    status st = STATUS_OK;

    while (it->at->valid && slice_cmp(it->at->entry.key, it->end) < 0) {
        st = take_forward(it);
        if (LIKELY(it->base.valid) || !st_ok(st))
            break;
        pass_over(it);
    }
    gap_reader_halt(&it->gaps);
    return st;
}

status lsm_iter_seek(struct engine_iter *base, slice key)
{
    struct lsm_iter *it = iter_of(base);
    slice            from = with_space(it, &it->jump, key);

    TRY_RETURN(begin_move(it));
    TRY_RETURN(seek(it, slice_cmp(from, it->start) < 0 ? it->start : from, HLC_TS_MAX, false));
    return settle_forward(it);
}

status lsm_iter_first(struct engine_iter *base)
{
    return lsm_iter_seek(base, iter_of(base)->options.start);
}

status lsm_iter_next(struct engine_iter *base)
{
    struct lsm_iter *it = iter_of(base);

    it->base.valid = false;
    if (it->is_before) {
        TRY_RETURN(seek(it, buf_slice(&it->key), 0, false));
        if (is_at_key(it))
            TRY_RETURN(step(it, false));
    } else if (one_per_key(it)) {
        note_key(it);
        TRY_RETURN(skip_versions(it, 0));
    } else {
        TRY_RETURN(step(it, false));
    }
    return settle_forward(it);
}

/* ---- block slices ---- */

/* Limits the block slice to rows that is_under_buried() would accept without a lookup. In each
 * deeper level only the table that covers the first key matters, if there is one. */
static status MAY_YIELD avoid_buried(struct lsm_iter *it, struct block_slice_request *r)
{
    const struct version *v = it->state.version;
    slice                 key = it->at->entry.key;

    for (unsigned level = merge_cursor_level(it->at) + 1; level < LSM_LEVELS; level++) {
        size_t                      at = version_seek(v, level, key);
        const struct version_table *vt =
            at < v->levels[level].count ? v->levels[level].tables[at] : NULL;
        struct lsm_table *t;

        if (vt == NULL)
            continue;
        if (slice_cmp(key, vt->meta.least) < 0) {
            block_slice_request_end_at(r, vt->meta.least);
            continue;
        }
        block_slice_request_end_at(r, vt->meta.greatest);
        if (vt->meta.tombstones == 0)
            continue;
        TRY_RETURN(lsm_table_of(it->lsm, vt, &t));
        r->ts_min = MAX(r->ts_min, lsm_table_properties(t)->buried_max);
    }
    return STATUS_OK;
}

/* Opens a row group when the cursor reaches it. */
static status take_slice(struct lsm_iter *it, struct chunk_chooser *chooser,
                         struct block_slice_request *r)
{
    r->open_group = it->group != NULL && it->group->gives_slices ? it->group->header : NULL;
    lsm_cursor_take(it->at, r);
    if (r->why.group == NULL || chooser == NULL ||
        (it->group != NULL && it->group->header == block_columns(r->why.group->block)))
        return STATUS_OK;
    open_group_release(it->group);
    it->group = NULL;
    TRY_RETURN(open_group_new(r->why.table, r->why.group, chooser, &it->group));
    metric_add(&metrics_of(it)->chunk_bytes, it->group->chunks.size);
    r->why = (struct no_slice){0};
    return take_slice(it, chooser, r);
}

static void keep_slice(struct lsm_iter *it, const struct block_slice_request *r,
                       struct engine_pins *pins, struct block_slice *out)
{
    *out = r->block_slice;
    if (is_row_group(out->block)) {
        out->chunks = &it->group->chunks;
        if (!is_pinned(pins, it->group))
            add_pin(pins, open_group_ref(it->group), open_group_release);
    } else {
        (void)pin(pins, r->pinned);
    }
    it->slice_rows += block_slice_count(out);
    it->moves += block_slice_count(out) - 1 + r->shadowed;
    it->shown += block_slice_count(out) - 1;
}

static void note_single_row(struct lsm_iter *it, const struct chunk_chooser *c, struct no_slice why)
{
    size_t size = it->at->entry.value.size;

    if (c != NULL && c->is_selective && !why.is_grouped &&
        (c->has_many_columns || size > KNOB(WIDE_ROW_SIZE)))
        it->wide_rows += MAX(size / WIDE_ROW_UNIT, (size_t)1);
    else
        it->single_rows += !why.has_columns;
}

status lsm_iter_take(struct engine_iter *base, const struct block_slice_limits *limits,
                     struct engine_pins *pins, struct block_slice *out)
{
    struct lsm_iter           *it = iter_of(base);
    struct block_slice_request r = {.end = it->end,
                                    .ts_max = MIN(limits->ts, it->options.ts),
                                    .count_max = MIN(limits->count, (size_t)COLUMN_BLOCK_ROWS_MAX)};

    ASSERT(one_per_key(it) && !it->is_before);
    merge_cursor_defer_values(it->at);
    if (limits->end.size > 0)
        block_slice_request_end_at(&r, with_space(it, &it->jump, limits->end));
    if (it->buried_ts[merge_cursor_level(it->at)] > 0)
        TRY_RETURN(avoid_buried(it, &r));
    base->valid = false;
    if (pins->count < ARRAY_LEN(pins->blocks))
        TRY_RETURN(take_slice(it, limits->chooser, &r));
    if (r.pinned != NULL) {
        keep_slice(it, &r, pins, out);
    } else {
        TRY_RETURN(lsm_cursor_load(it->at));
        note_single_row(it, limits->chooser, r.why);
    }
    base->valid = true;
    base->key = slice_from(it->at->entry.key, 1);
    base->ts = it->at->entry.ts;
    base->value = it->at->entry.value;
    return STATUS_OK;
}

/* ---- backward ---- */

/* The newest version of it->key at the read timestamp. Its value is in it->value. */
struct best {
    struct lsm_entry entry;
    unsigned         level;
    bool             found;
    bool             may_have_newer;
};

static void consider(struct lsm_iter *it, struct best *best)
{
    const struct lsm_entry *e = &it->at->entry;

    if (is_young(it, e->ts)) {
        best->may_have_newer = true;
        return;
    }
    buf_set(&it->value, e->value);
    best->entry = (struct lsm_entry){buf_slice(&it->key), e->ts, e->kind, buf_slice(&it->value)};
    best->level = level_at(it);
    best->found = true;
}

/* Moves from the oldest version of a key to the entry before that key. */
static status find_best(struct lsm_iter *it, struct best *best)
{
    note_key(it);
    for (unsigned steps = 0; !KNOB_REACHED(steps, VERSION_STEPS_MAX); steps++) {
        consider(it, best);
        TRY_RETURN(step(it, true));
        if (!is_at_key(it))
            return STATUS_OK;
    }
    best->may_have_newer = true;
    TRY_RETURN(seek(it, buf_slice(&it->key), it->options.ts, false));
    if (is_at_key(it))
        consider(it, best);
    return seek(it, buf_slice(&it->key), HLC_TS_MAX, true);
}

/* Returns a copy of the key's version if it is visible. Leaves the cursor before the key. */
static status take_key_backward(struct lsm_iter *it)
{
    struct best best = {.found = false};
    bool        deleted;
    slice       bound;

    TRY_RETURN(find_best(it, &best));
    if (best.may_have_newer)
        gap_reader_halt(&it->gaps);
    if (!best.found)
        return STATUS_OK;
    TRY_RETURN(is_deleted(it, &best.entry, best.level, &deleted));
    if (!deleted) {
        show(it, &best.entry);
        it->is_before = true;
    } else if (!best.may_have_newer && gap_reader_pass(&it->gaps, slice_from(best.entry.key, 1),
                                                       best.entry.ts, true, &bound)) {
        return jump(it, bound, true);
    }
    return STATUS_OK;
}

/* Moves backward from the cursor to the first visible entry. */
static status settle_backward(struct lsm_iter *it)
{
    status st = STATUS_OK;

    while (it->at->valid && slice_cmp(it->at->entry.key, it->start) >= 0) {
        if (it->options.mode == ENGINE_ITER_META)
            show(it, &it->at->entry);
        else
            st = one_per_key(it) ? take_key_backward(it) : take_version(it, true);
        if (it->base.valid || !st_ok(st))
            break;
        pass_over(it);
    }
    gap_reader_halt(&it->gaps);
    return st;
}

status lsm_iter_last(struct engine_iter *base)
{
    struct lsm_iter *it = iter_of(base);

    TRY_RETURN(begin_move(it));
    TRY_RETURN(seek(it, it->end, HLC_TS_MAX, true));
    return settle_backward(it);
}

status lsm_iter_prev(struct engine_iter *base)
{
    struct lsm_iter *it = iter_of(base);

    it->base.valid = false;
    if (!it->is_before && one_per_key(it)) { /* reversing: skip the newer versions too */
        note_key(it);
        TRY_RETURN(seek(it, buf_slice(&it->key), HLC_TS_MAX, true));
    } else if (!it->is_before) {
        TRY_RETURN(step(it, true));
    }
    return settle_backward(it);
}
