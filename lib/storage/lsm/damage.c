/* Damaged tables: see storage/damage.h. */
#include "storage/damage.h"

#include "base/assert.h"
#include "base/log.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_walk.h"

enum {
    FAILURES_MAX = 3, /* of a table's compactions or verifications, before the store is given up */
    REVERIFY_US = 10 * 1000 * 1000, /* a damaged table in which reads keep failing */
    LOCK_WAIT_US = 100 * 1000,
};

struct damaged_table {
    struct clear_set *lost;    /* NULL if only filters or column chunks are damaged */
    uint64_t         *offsets; /* of the blocks that a compaction must skip */
    size_t            count, capacity;
    uint64_t          verified_us;
    bool              is_unusable; /* no part of it can be kept */
    bool              is_replaced; /* all lost keys are, so compactions skip the blocks */
};

static void damaged_table_free(struct damaged_table *d)
{
    if (d == NULL)
        return;
    clear_set_unref(d->lost);
    heap_free(d->offsets);
    heap_free(d);
}

void lsm_forget_damage(struct version_file *f)
{
    damaged_table_free(f->damage);
    f->damage = NULL;
}

static void add_span(struct heap *heap, struct clear_set **set, struct lsm_clear span)
{
    struct clear_set *both =
        clear_set_union(heap, *set, &(struct clear_set){.items = &span, .count = 1});

    clear_set_unref(*set);
    *set = both;
}

/* ---- locating ---- */

struct verification {
    struct lsm           *lsm;
    struct lsm_table     *table;
    struct lsm_span       bounds; /* of the table */
    struct damaged_table *found;
    bool                  is_damaged, has_fault; /* has_fault: it awaits its block */
    uint64_t              fault_offset;
    uint64_t              offset;     /* of the last data or index block, ... */
    struct buf            start, end; /* ... and its keys */
};

/* An unreadable block is shown right after its fault. Any other fault is an inconsistency, which
 * discredits the index too. */
static status on_fault(void *ctx, const struct table_fault *f)
{
    struct verification *v = ctx;

    if (!v->is_damaged)
        log_error(env_log(v->lsm->base.env), "a table is damaged", kv_status(f->error));
    v->found->is_unusable |= v->has_fault;
    v->is_damaged = v->has_fault = true;
    v->fault_offset = f->offset;
    return STATUS_OK;
}

static void note_bounds(struct verification *v, const struct table_block *b)
{
    static const char first_data[] = {LSM_SPACE_DATA};
    slice             start = key_max(b->least, v->bounds.start);

    if (b->part == TABLE_HISTORY) /* meta keys have none */
        start = key_max(start, slice_make(first_data, sizeof first_data));
    v->offset = b->handle.offset;
    buf_set(&v->start, start);
    buf_set(&v->end, b->greatest);
    buf_put_u8(&v->end, 0);
    if (b->greatest.size == 0 || slice_cmp(buf_slice(&v->end), v->bounds.end) > 0)
        buf_set(&v->end, v->bounds.end);
}

/* A value block is skipped together with its data block. The index root cannot be skipped. */
static bool can_skip(const struct verification *v, const struct table_block *b)
{
    const struct table_footer *f = lsm_table_footer(v->table);

    if (b->kind == TABLE_BLOCK_INDEX)
        return b->level < (b->part == TABLE_NEWEST ? f->index_level : f->history_level);
    return b->kind == TABLE_BLOCK_DATA || b->kind == TABLE_BLOCK_VALUE;
}

static void lose_block(struct verification *v, const struct table_block *b)
{
    struct damaged_table *d = v->found;
    struct lsm_clear      keys = {.start = buf_slice(&v->start), .end = buf_slice(&v->end)};

    if (b->handle.offset == v->fault_offset &&
        (b->kind == TABLE_BLOCK_FILTER || b->kind == TABLE_BLOCK_COLUMN))
        return; /* a rewrite builds new ones */
    if (b->handle.offset != v->fault_offset || !can_skip(v, b) ||
        slice_cmp(keys.start, keys.end) >= 0) {
        d->is_unusable = true;
        return;
    }
    add_span(v->lsm->heap, &d->lost, keys);
    HEAP_GROW(v->lsm->heap, d->offsets, d->count, d->capacity);
    d->offsets[d->count++] = v->offset;
}

static status on_block(void *ctx, const struct table_block *b)
{
    struct verification *v = ctx;

    if (b->kind == TABLE_BLOCK_DATA || b->kind == TABLE_BLOCK_INDEX)
        note_bounds(v, b);
    if (v->has_fault)
        lose_block(v, b);
    v->has_fault = false;
    if (env_yield_due(v->lsm->base.env))
        env_yield(v->lsm->base.env);
    return STATUS_OK;
}

static bool is_same_damage(const struct damaged_table *a, const struct damaged_table *b)
{
    return a != NULL && a->is_unusable == b->is_unusable && a->count == b->count &&
           (a->count == 0 || memcmp(a->offsets, b->offsets, a->count * sizeof *a->offsets) == 0);
}

/* New damage may be the cause of any compaction that has failed so far. */
static void forget_failed_compactions(const struct version *v)
{
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++)
            v->levels[level].tables[i]->file->failed_compactions = 0;
    }
}

/* Takes ownership of `found`, which is NULL for a sound table. */
static void note_verified(struct lsm *l, struct version_file *f, struct damaged_table *found)
{
    if (found != NULL && is_same_damage(f->damage, found))
        found->is_replaced = f->damage->is_replaced;
    else if (found != NULL)
        forget_failed_compactions(l->set.current);
    lsm_forget_damage(f);
    f->damage = found;
    f->damage_changed = ++l->damage_changes;
    f->is_unverified = false;
}

static status verify(struct lsm *l, const struct version_table *vt)
{
    SCOPED(buf) struct buf scratch = {.heap = l->heap};
    struct verification    v = {.lsm = l,
                                .bounds = {vt->meta.least, lsm_meta_end(&vt->meta, &scratch)},
                                .found = heap_must_alloc(l->heap, 1, sizeof *v.found),
                                .start.heap = l->heap,
                                .end.heap = l->heap};
    status                 st = lsm_table_of(l, vt, &v.table);

    if (st_ok(st))
        st = lsm_table_walk(v.table,
                            &(struct table_walk){.ctx = &v, .fault = on_fault, .block = on_block});
    if (status_code(st) == ST_CORRUPT) { /* it cannot even be opened */
        status error = st;

        st = on_fault(&v, &(struct table_fault){.error = error});
        st_clear(error);
    }
    v.found->is_unusable |= v.has_fault;
    if (v.found->is_unusable)
        add_span(l->heap, &v.found->lost,
                 (struct lsm_clear){.start = v.bounds.start, .end = v.bounds.end});
    v.found->verified_us = env_mono_us(l->base.env);
    vt->file->failed_verifications = st_ok(st) ? 0 : vt->file->failed_verifications + 1;
    if (st_ok(st))
        note_verified(l, vt->file, v.is_damaged ? v.found : NULL);
    if (!st_ok(st) || !v.is_damaged)
        damaged_table_free(v.found);
    atomic_store(&vt->file->is_suspect, !st_ok(st));
    buf_deinit(&v.start);
    buf_deinit(&v.end);
    return st;
}

/* Further blocks may fail while the known ones wait for an intact copy. After that wait, a failing
 * compaction reports them. */
static bool needs_verifying(const struct lsm *l, const struct version_file *f)
{
    const struct damaged_table *d = f->damage;

    return f->is_unverified ||
           (d == NULL ? atomic_load(&f->is_suspect)
                      : !d->is_replaced && atomic_load(&f->is_suspect) &&
                            env_mono_us(l->base.env) - d->verified_us >= REVERIFY_US);
}

/* ---- compactions ---- */

static struct version_file *input_of(const struct pick *p, size_t i)
{
    return (i < p->input_count ? p->inputs[i] : p->below[i - p->input_count])->file;
}

/* Whether the table may have failed the compaction for a reason that a review knows or is about to
 * find. A compaction that began before the last change may have read a block that is skipped now. */
static bool may_explain_failure(const struct version_file *f, uint64_t began)
{
    const struct damaged_table *d = f->damage;

    return f->is_unverified || f->damage_changed > began ||
           (d != NULL && (!d->is_replaced || d->is_unusable));
}

void lsm_suspect_inputs(struct lsm *l, const struct pick *p, uint64_t began)
{
    size_t count = p->input_count + p->below_count;

    metric_add(&l->metrics.corrupt_reads, 1);
    for (size_t i = 0; i < count; i++) {
        if (may_explain_failure(input_of(p, i), began))
            return;
    }
    for (size_t i = 0; i < count; i++) {
        input_of(p, i)->is_unverified =
            true; /* also if it has known damage, which may have grown */
        input_of(p, i)->failed_compactions++;
    }
}

void lsm_skip_replaced_blocks(const struct version_file *f, struct lsm_table_scan *scan)
{
    if (f->damage != NULL && f->damage->is_replaced)
        lsm_table_scan_skip(scan, f->damage->offsets, f->damage->count);
}

/* ---- removing ---- */

/* An unreadable table hides nothing here; it gets its own review. */
static void add_clears(struct lsm *l, const struct version_table *vt, struct clear_set **set)
{
    const struct lsm_clear *clears = NULL;
    struct lsm_table       *t;
    size_t                  count = 0;
    status                  st = lsm_table_of(l, vt, &t);

    if (st_ok(st))
        clears = lsm_table_clears(t, &count);
    st_clear(st);
    for (size_t i = 0; i < count; i++)
        add_span(l->heap, set, clears[i]);
}

/* Returns a reference to the range tombstones of the tables above `vt`, or NULL. */
static struct clear_set *MAY_YIELD clears_above(struct lsm *l, const struct version *v,
                                                const struct version_table *vt)
{
    SCOPED(buf) struct buf scratch = {.heap = l->heap};
    slice                  end = lsm_meta_end(&vt->meta, &scratch);
    struct clear_set      *set = NULL;

    for (unsigned level = 0; level <= vt->meta.level; level++) {
        struct version_table **tables = v->levels[level].tables;
        size_t first, count = version_overlaps(v, level, vt->meta.least, end, &first);

        for (size_t i = first; i < first + count && tables[i] != vt; i++) {
            if (tables[i]->meta.clears > 0)
                add_clears(l, tables[i], &set);
        }
    }
    return set;
}

static void report_span(struct arena *a, slice start, slice end, struct damage_report *out)
{
    if (start.data[0] == LSM_SPACE_META) {
        out->affects_store = true;
        return;
    }
    ARENA_GROW(a, out->spans, out->count, out->capacity);
    out->spans[out->count++] =
        (struct lost_span){arena_copy(a, slice_from(start, 1)), arena_copy(a, slice_from(end, 1))};
}

/* Reports the parts of the span that are not hidden, and returns their number. */
static size_t report_exposed(struct arena *a, struct lsm_clear span, const struct clear_set *hidden,
                             struct damage_report *out)
{
    size_t count = hidden != NULL ? hidden->count : 0, exposed = 0;
    size_t at = count > 0 ? lsm_clears_find(hidden->items, count, span.start) : 0;

    for (; slice_cmp(span.start, span.end) < 0; at++) {
        struct lsm_clear next = {.start = span.end, .end = span.end};

        if (at < count && slice_cmp(hidden->items[at].start, span.end) < 0)
            next = hidden->items[at];
        if (slice_cmp(span.start, next.start) < 0) {
            report_span(a, span.start, next.start, out);
            exposed++;
        }
        span.start = next.end;
    }
    return exposed;
}

static status drop(struct lsm *l, const struct version_table *t)
{
    struct manifest_edit e;
    status               st;

    manifest_edit_init(&e, l->heap);
    manifest_edit_remove(&e, t->meta.level, t->meta.number);
    st = lsm_edit_freeing(l, &e);
    l->drops++;
    manifest_edit_deinit(&e);
    lsm_start_compaction(l);
    return st;
}

/* Does nothing if other compactions are in the way. They or the next review rewrite the table. An
 * erasure may hold the lock while it waits for a compaction that fails until the next review. */
static status rewrite(struct lsm *l, const struct version_file *f)
{
    struct pick *p = NULL;
    status st = env_mutex_lock(l->base.env, &l->trim.lock, env_deadline(l->base.env, LOCK_WAIT_US));

    if (status_code(st) == ST_TIMED_OUT) {
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    if (f->current != NULL && !l->is_write_blocked && l->pick_count < l->compactions_max)
        p = picker_pick_in_place(&l->picker, l->set.current, f->current, l->picks, l->pick_count);
    st = p != NULL ? lsm_compact(l, p) : STATUS_OK;
    env_mutex_unlock(l->base.env, &l->trim.lock);
    return st;
}

static status review_table(struct lsm *l, const struct version *v, const struct version_table *vt,
                           struct arena *a, struct damage_report *out)
{
    struct version_file  *f = vt->file;
    struct clear_set     *hidden = clears_above(l, v, vt);
    status                st = needs_verifying(l, f) ? verify(l, vt) : STATUS_OK;
    struct damaged_table *d = f->current != NULL ? f->damage : NULL;
    size_t                exposed = 0;

    for (size_t i = 0; d != NULL && d->lost != NULL && i < d->lost->count; i++)
        exposed += report_exposed(a, d->lost->items[i], hidden, out);
    clear_set_unref(hidden);
    out->affects_store |= f->failed_verifications >= FAILURES_MAX;
    if (d == NULL || exposed > 0 || !st_ok(st))
        return st;
    if (!d->is_replaced)
        f->damage_changed = ++l->damage_changes;
    d->is_replaced = true;
    return d->is_unusable ? drop(l, f->current) : rewrite(l, f);
}

static bool needs_review(const struct version_file *f)
{
    return f->current != NULL &&
           (f->damage != NULL || f->is_unverified || atomic_load(&f->is_suspect));
}

/* Whether compactions keep failing on tables in which verification finds nothing new. */
static bool has_unexplained_damage(const struct version *v)
{
    bool has_failures = false;

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++) {
            const struct version_file *f = v->levels[level].tables[i]->file;

            if (f->is_unverified)
                return false;
            has_failures |= f->failed_compactions >= FAILURES_MAX;
        }
    }
    return has_failures;
}

uint64_t lsm_damage_count(const struct lsm *l)
{
    return metric_get(&l->metrics.corrupt_reads) + metric_get(&l->metrics.scrub_faults) -
           l->damage_resolved;
}

status lsm_review_damage(struct engine *e, struct arena *a, struct damage_report *out)
{
    struct lsm     *l = lsm_of(e);
    struct version *v = version_ref(l->set.current);
    uint64_t        count = lsm_damage_count(l);
    bool            is_sound = true;
    status          st = STATUS_OK;

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count && st_ok(st); i++) {
            const struct version_table *vt = v->levels[level].tables[i];

            if (needs_review(vt->file))
                st = review_table(l, v, vt, a, out);
            is_sound &= !needs_review(vt->file);
        }
    }
    version_unref(v);
    out->affects_store |= has_unexplained_damage(l->set.current);
    if (st_ok(st) && is_sound && !out->affects_store)
        l->damage_resolved += count;
    return st;
}
