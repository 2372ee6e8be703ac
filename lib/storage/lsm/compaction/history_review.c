/* The history review: a fiber that finds expired history, and spans in which history slows down
 * scans. It resembles Pebble's table stats collector and read-triggered compactions.
 *
 * The picker cannot read tables, so the review stores its counts in struct version_file. They come
 * from the timestamps in the index, span by span. A rewritten table has no history below its GC
 * thresholds, so it is not picked again. */
#include "base/log.h"
#include "env/request.h"
#include "storage/knobs.h"
#include "storage/lsm/lsm_internal.h"

enum {
    PAUSE_LEAST_US = 250 * 1000,
    PAUSE_MOST_US = 60 * 1000 * 1000,
    PAUSE_PER_WORK = 50,
    BLOCKED_DIVISOR = 4, /* compact newer sources that block GC of 1/4 of a table */
    /* Entries that may be rewritten for each entry that scans have skipped. */
    REWRITES_WHEN_IDLE = 64,
    REWRITES_UNDER_LOAD = 1,
    WASTE_DIVISOR = 1024, /* fewer entries than memtable size / this are ignored */
    SCAN_WASTE_LEAST = 32,
    SCAN_WASTE_SHARE = 5,
    ROW_SCAN_DIVISOR = 8192, /* likewise for single rows */
    TOMBSTONES_PER_SEED = 1024,
    SEEDS_MAX = 64, /* per table */
};

static uint64_t unburied_of(const struct lsm_table *t)
{
    const struct block_summary *newest = lsm_table_summary(t, TABLE_NEWEST);

    return newest != NULL ? newest->tombstones : lsm_table_properties(t)->tombstones;
}

/* ---- expired history ---- */

/* Thresholds may change while the index is read. */
static status tally_expired(struct lsm *l, struct lsm_table *t, struct lsm_span s,
                            struct table_tally *sum)
{
    hlc_ts                     least = version_set_gc_least(&l->set, s.start, s.end);
    SCOPED(buf) struct buf     from = {0};
    SCOPED(buf) struct buf     to = {0};
    const struct gc_threshold *g;

    buf_init(&from, l->heap);
    buf_init(&to, l->heap);
    buf_set(&to, s.start);
    while ((g = gc_map_next(&l->set.gc, buf_slice(&to))) != NULL &&
           slice_cmp(g->start, s.end) < 0) {
        buf_set(&from, slice_cmp(g->start, buf_slice(&to)) > 0 ? g->start : buf_slice(&to));
        buf_set(&to, g->end);
        TRY_RETURN(lsm_table_tally(t, buf_slice(&from), buf_slice(&to), g->ts, least, sum));
    }
    return STATUS_OK;
}

/* Returns whether newer sources would force a rewrite to keep garbage. */
static bool MAY_YIELD is_blocked(struct lsm *l, const struct version_table *vt, struct lsm_span s,
                                 hlc_ts buried_max)
{
    struct pick in_place = {.output_level = vt->meta.level, .start = s.start, .end = s.end};
    hlc_ts      max = lsm_garbage_max(l, &in_place);

    return max == 0 || max < MIN(buried_max, gc_map_most(&l->set.gc, s.start, s.end));
}

static status review_parts(struct lsm *l, const struct version_table *vt, struct lsm_table *t)
{
    const struct table_properties *p = lsm_table_properties(t);
    struct version_file           *f = vt->file;
    SCOPED(buf) struct buf         scratch = {0};
    struct table_tally             tally = {0};
    struct lsm_span                s = {.start = vt->meta.least};
    uint64_t                       expired;

    buf_init(&scratch, l->heap);
    s.end = lsm_meta_end(&vt->meta, &scratch);
    if (vt->meta.global_ts == 0)
        TRY_RETURN(tally_expired(l, t, s, &tally));
    else if (vt->meta.global_ts <= version_set_gc_least(&l->set, s.start, s.end))
        tally.expired_tombstones = (double)p->tombstones;
    expired =
        (uint64_t)(tally.expired /
                   (double)MAX(p->data_size - MIN(vt->meta.copy_size, p->data_size), UINT64_C(1)) *
                   (double)p->entries);
    f->review.expired_tombstones = (uint64_t)tally.expired_tombstones;
    if (expired == 0 || vt->meta.level == 0 || !is_blocked(l, vt, s, p->buried_max)) {
        f->review.expired = expired;
        return STATUS_OK;
    }
    f->review.expired = 0;
    if (f->review.is_settled || expired < p->entries / BLOCKED_DIVISOR || l->review.blocked_ts != 0)
        return STATUS_OK;
    f->review.is_settled = true;
    l->review.blocked_ts = gc_map_most(&l->set.gc, s.start, s.end);
    buf_set(&l->review.blocked_start, s.start);
    buf_set(&l->review.blocked_end, s.end);
    return STATUS_OK;
}

static status review_table(struct lsm *l, const struct version_table *vt)
{
    struct version_file *f = vt->file;
    struct lsm_table    *t;

    if (vt->meta.entries > vt->meta.keys || vt->meta.tombstones > 0) {
        TRY_RETURN(lsm_table_of(l, vt, &t));
        if (lsm_table_footer(t)->has_parts)
            TRY_RETURN(review_parts(l, vt, t));
        f->review.has_parts = lsm_table_footer(t)->has_parts;
        f->review.unburied = l->base.history.is_separate ? unburied_of(t) : 0;
    }
    f->review.is_done = true;
    return STATUS_OK;
}

/* An unreadable table only prevents garbage collection; other readers report its damage. */
static void MAY_YIELD review_tables(struct lsm *l)
{
    struct version *v = version_ref(l->set.current);

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count && !l->is_closing; i++) {
            const struct version_table *vt = v->levels[level].tables[i];
            status st = vt->file->review.is_damaged ? STATUS_OK : review_table(l, vt);

            vt->file->review.is_damaged =
                vt->file->review.is_damaged || status_code(st) == ST_CORRUPT;
            st_clear(st);
            if (env_yield_due(l->base.env))
                env_yield(l->base.env);
        }
    }
    version_unref(v);
}

/* ---- entries that scans skip ----
 *
 * Each source that has a version of a key costs a scan one step. */

static bool is_wasteful(const struct lsm *l)
{
    return l->review.waste > l->memtable_size / WASTE_DIVISOR;
}

/* Consecutive batches of one scan share a bound. Among unrelated spans, the one with the most
 * skipped entries wins. */
void lsm_note_scan(struct lsm *l, struct lsm_span s, uint64_t shown, uint64_t passed)
{
    struct lsm_review *r = &l->review;

    if (passed < SCAN_WASTE_LEAST || passed < shown / SCAN_WASTE_SHARE ||
        !l->base.history.is_separate)
        return;
    if (l->base.parent != NULL) {
        lsm_report_to_parent(l, lsm_note_scan, s, shown, passed);
        return;
    }
    if (slice_cmp(s.start, buf_slice(&r->end)) <= 0 &&
        slice_cmp(buf_slice(&r->start), s.end) <= 0) {
        if (slice_cmp(s.start, buf_slice(&r->start)) < 0)
            buf_set(&r->start, s.start);
        if (slice_cmp(s.end, buf_slice(&r->end)) > 0)
            buf_set(&r->end, s.end);
        r->waste += passed;
    } else if (passed > r->waste) {
        buf_set(&r->start, s.start);
        buf_set(&r->end, s.end);
        r->waste = passed;
    } else {
        r->waste -= passed;
    }
    if (is_wasteful(l))
        lsm_review_soon(l);
}

/* Estimates the entries to rewrite to compact the span into one level. Level 0 is compacted as a
 * whole, together with the whole base level. */
static uint64_t entries_to_compact(const struct lsm *l, struct lsm_span s)
{
    const struct version *v = l->set.current;
    uint64_t              targets[LSM_LEVELS], entries = versions_count(&l->memtable->versions);
    unsigned              base = picker_targets(&l->picker, v, targets);

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++) {
            const struct table_meta *t = &v->levels[level].tables[i]->meta;

            if (level <= base || table_meta_overlaps(t, s.start, s.end))
                entries += t->entries;
        }
    }
    return entries;
}

static void MAY_YIELD compact_span(struct lsm *l, const struct buf *start, const struct buf *end,
                                   hlc_ts ts, const struct row_scan_span *scanned)
{
    SCOPED(buf) struct buf scratch = {0};
    struct lsm_span        s;
    bool   makes_groups = scanned != NULL && scanned->wide_rows >= scanned->rows / 2;
    status st;

    buf_init(&scratch, l->heap);
    buf_append_slice(&scratch, buf_slice(start));
    buf_append_slice(&scratch, buf_slice(end));
    s = (struct lsm_span){slice_make(scratch.data, start->size),
                          slice_from(buf_slice(&scratch), start->size)};
    st = lsm_compact_span(l, s, ts);
    if (st_ok(st) && scanned != NULL)
        st = lsm_convert_to_columns(l, s, makes_groups);
    if (!st_ok(st) && status_code(st) != ST_CANCELLED)
        log_warn(env_log(l->base.env), "could not compact a span", kv_status(st));
    st_clear(st);
}

static bool is_worth_compacting(struct lsm *l, const struct buf *start, const struct buf *end,
                                uint64_t waste)
{
    uint64_t cost = entries_to_compact(l, (struct lsm_span){buf_slice(start), buf_slice(end)});

    if (lsm_has_written(l))
        lsm_note_writes(l);
    return waste * (lsm_is_idle(l) ? REWRITES_WHEN_IDLE : REWRITES_UNDER_LOAD) >= cost ||
           KNOB_CHANCE(EARLY_COMPACTION_CHANCE);
}

/* Waste that does not justify a compaction decays. The store may become idle meanwhile, which
 * lowers the bar. */
static void MAY_YIELD review_waste(struct lsm *l)
{
    struct lsm_review *r = &l->review;

    if (!is_wasteful(l) || l->base.state != ENGINE_RUNNING)
        return;
    if (is_worth_compacting(l, &r->start, &r->end, r->waste)) {
        compact_span(l, &r->start, &r->end, HLC_TS_MAX, NULL);
        r->waste = 0;
    }
    r->waste -= r->waste / 16;
    r->is_wanted = r->is_wanted || is_wasteful(l);
}

/* ---- rows that scans get one by one ----
 *
 * Such rows are in a memtable or in a table without column blocks, or they shadow a row of another
 * source. A query reads several SQL tables, so several spans are tracked. */

static bool has_many_single_rows(const struct lsm *l, const struct row_scan_span *s)
{
    return s->rows > l->memtable_size / ROW_SCAN_DIVISOR;
}

static void forget_row_scan(struct row_scan_span *s)
{
    buf_deinit(&s->start);
    buf_deinit(&s->end);
    s->rows = s->wide_rows = 0;
}

void lsm_forget_row_scans(struct lsm *l)
{
    for (size_t i = 0; i < ROW_SCANS_MAX; i++)
        forget_row_scan(&l->review.row_scans[i]);
}

/* Returns the slot whose span touches `s`. If there is none, evicts the least important one. */
static struct row_scan_span *row_scan_slot(struct lsm *l, struct lsm_span s)
{
    struct row_scan_span *least = &l->review.row_scans[0];

    for (size_t i = 0; i < ROW_SCANS_MAX; i++) {
        struct row_scan_span *place = &l->review.row_scans[i];

        if (place->rows > 0 && slice_cmp(s.start, buf_slice(&place->end)) <= 0 &&
            slice_cmp(buf_slice(&place->start), s.end) <= 0)
            return place;
        least = place->rows < least->rows ? place : least;
    }
    forget_row_scan(least);
    buf_init(&least->start, l->heap);
    buf_init(&least->end, l->heap);
    buf_set(&least->start, s.start);
    return least;
}

void lsm_note_single_rows(struct lsm *l, struct lsm_span s, uint64_t rows, uint64_t wide_rows)
{
    struct row_scan_span *place;

    if (l->base.parent != NULL) {
        lsm_report_to_parent(l, lsm_note_single_rows, s, rows, wide_rows);
        return;
    }
    if (!l->base.columns.allows_groups)
        rows -= wide_rows;
    if (lsm_column_rows_least(l) == 0 || l->is_closing || rows == 0)
        return;
    place = row_scan_slot(l, s);
    if (slice_cmp(s.start, buf_slice(&place->start)) < 0)
        buf_set(&place->start, s.start);
    if (slice_cmp(s.end, buf_slice(&place->end)) > 0)
        buf_set(&place->end, s.end);
    place->rows += rows;
    place->wide_rows += wide_rows;
    if (has_many_single_rows(l, place))
        lsm_review_soon(l);
}

static void MAY_YIELD review_row_scans(struct lsm *l)
{
    for (size_t i = 0; i < ROW_SCANS_MAX && l->base.state == ENGINE_RUNNING; i++) {
        struct row_scan_span *s = &l->review.row_scans[i];

        if (!has_many_single_rows(l, s) || l->is_closing)
            continue;
        if (lsm_column_rows_least(l) > 0 && is_worth_compacting(l, &s->start, &s->end, s->rows)) {
            compact_span(l, &s->start, &s->end, HLC_TS_MAX, s);
            s->rows = s->wide_rows = 0;
        }
        s->rows -= (s->rows + 15) / 16;
        s->wide_rows -= (s->wide_rows + 15) / 16;
        l->review.is_wanted = l->review.is_wanted || has_many_single_rows(l, s);
    }
}

/* ---- the fiber ---- */

static bool is_open(const struct lsm *l)
{
    return !l->is_closing && l->base.state != ENGINE_STOPPED;
}

static void MAY_YIELD review(struct lsm *l)
{
    struct lsm_review *r = &l->review;
    uint64_t           from_us = env_mono_us(l->base.env), pause_us;

    r->is_wanted = false;
    review_tables(l);
    pause_us = (env_mono_us(l->base.env) - from_us) * PAUSE_PER_WORK;
    r->next_us = from_us + MIN(MAX(pause_us, (uint64_t)PAUSE_LEAST_US), (uint64_t)PAUSE_MOST_US);
    lsm_start_compaction(l);
    if (r->blocked_ts != 0 && l->base.state == ENGINE_RUNNING)
        compact_span(l, &r->blocked_start, &r->blocked_end, r->blocked_ts, NULL);
    r->blocked_ts = 0;
    review_waste(l);
    review_row_scans(l);
}

static void review_fiber(struct env *env, void *arg)
{
    struct lsm *l = arg;

    while (l->review.is_wanted && is_open(l)) {
        if (l->review.next_us > env_mono_us(env))
            lsm_pause(l, l->review.next_us - env_mono_us(env));
        if (is_open(l))
            review(l);
    }
    l->review.is_running = false;
    env_broadcast(env, &l->idle);
}

void lsm_review_soon(struct lsm *l)
{
    status st;

    l->review.is_wanted = true;
    if (l->review.is_running || !is_open(l))
        return;
    st = env_spawn_service(l->base.env, "history review", review_fiber, l, NULL);
    l->review.is_running = st_ok(st);
    st_clear(st); /* the next threshold tries again */
}

/* ---- seeds for gap surveys ---- */

static status seed_table(struct lsm *l, const struct version_table *vt)
{
    static const char      first[] = {LSM_SPACE_DATA}, end[] = {LSM_SPACE_END};
    SCOPED(buf) struct buf key = {0};
    struct lsm_table      *t;
    uint64_t               count;

    TRY_RETURN(lsm_table_of(l, vt, &t));
    count = MIN(unburied_of(t) / TOMBSTONES_PER_SEED, (uint64_t)SEEDS_MAX);
    buf_init(&key, l->heap);
    for (uint64_t i = 0; i < count; i++) {
        buf_reset(&key);
        TRY_RETURN(lsm_table_sample(t, slice_make(first, 1), slice_make(end, 1),
                                    (uint32_t)((i << 32) / count), &key));
        if (key.size > 0 && key.data[0] == LSM_SPACE_DATA)
            engine_add_seed(&l->base, slice_from(buf_slice(&key), 1));
    }
    return STATUS_OK;
}

void lsm_seed(struct engine *e)
{
    struct lsm     *l = lsm_of(e);
    struct version *v = version_ref(l->set.current);

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count && is_open(l); i++) {
            const struct version_table *vt = v->levels[level].tables[i];

            if (!vt->file->is_surveyed && vt->meta.tombstones >= TOMBSTONES_PER_SEED)
                st_clear(seed_table(l, vt));
            vt->file->is_surveyed = true;
        }
    }
    version_unref(v);
}
