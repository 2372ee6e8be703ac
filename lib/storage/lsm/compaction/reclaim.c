/* Manual compaction of one span: to free the space of its expired history, to merge it into one
 * level, or to convert it to column blocks. */
#include "storage/lsm/lsm_internal.h"

enum { LOOK_US = 100 * 1000 };

enum pass_kind {
    PASS_DOWN,
    PASS_EXPIRED, /* this pass and the following rewrite tables in place */
    PASS_TRANSPOSE,
    PASS_GROUP,
};

/* One pass over the tables that a level has when the pass begins. */
struct pass {
    struct lsm     *lsm;
    struct lsm_span span;
    hlc_ts          ts; /* skip tables whose entries are all above this */
    unsigned        level;
    enum pass_kind  kind;
    uint64_t        bound; /* tables from this number on are newer than the pass */
};

static bool may_have_expired(const struct pass *p, const struct version_table *vt)
{
    const struct table_meta    *t = &vt->meta;
    const struct block_summary *history =
        vt->file->handle != NULL ? lsm_table_summary(vt->file->handle, TABLE_HISTORY) : NULL;
    const struct gc_map *gc = &p->lsm->set.gc;
    hlc_ts               most =
        MIN(p->ts, MAX(gc_map_most(gc, t->least, t->greatest), gc_map_at(gc, t->greatest)));

    if (history != NULL && history->tombstones == t->tombstones)
        return history->earliest <= most;
    return t->ts_min <= most && (t->entries > t->keys || t->tombstones > 0);
}

static bool is_due(const struct pass *p, const struct version_table *vt)
{
    const struct table_meta *t = &vt->meta;

    if (t->number >= p->bound || !table_meta_overlaps(t, p->span.start, p->span.end))
        return false;
    if (p->kind == PASS_TRANSPOSE)
        return vt->file->handle != NULL && !lsm_table_footer(vt->file->handle)->has_columns;
    if (p->kind == PASS_GROUP)
        return vt->file->handle != NULL && !lsm_table_footer(vt->file->handle)->is_grouped;
    if (p->kind == PASS_EXPIRED)
        return may_have_expired(p, vt);
    return (t->ts_min <= p->ts || t->clears > 0) &&
           (p->level == 0 ||
            version_any_overlap(p->lsm->set.current, p->level + 1, p->span.start, p->span.end));
}

static struct version_table *next_table(const struct pass *p)
{
    const struct version_level *level = &p->lsm->set.current->levels[p->level];

    for (size_t i = 0; i < level->count; i++) {
        if (is_due(p, level->tables[i]))
            return level->tables[i];
    }
    return NULL;
}

/* Returns NULL if other work conflicts. */
static struct pick *pick_table(const struct pass *p, struct version_table *t)
{
    struct lsm *l = p->lsm;

    if (l->is_write_blocked || l->trim.is_running || l->pick_count >= l->compactions_max)
        return NULL;
    if (p->kind == PASS_DOWN)
        return picker_pick_table(&l->picker, l->set.current, p->level, t, l->picks, l->pick_count);
    return picker_pick_in_place(&l->picker, l->set.current, t, l->picks, l->pick_count);
}

/* Row groups are optional, so they must not fill the disk. */
static bool has_room_for_groups(const struct lsm *l)
{
    const uint64_t plenty = UINT64_C(16) << 30;
    uint64_t       available, size;

    st_clear(env_disk_space(l->base.env, l->path, &available, &size));
    return available > 0 && available >= MIN(size / 5, plenty);
}

static status run_pass(struct pass *p)
{
    struct lsm           *l = p->lsm;
    struct env           *env = l->base.env;
    struct version_table *t;

    while ((t = next_table(p)) != NULL) {
        struct pick *pick;
        status       st;

        TRY_RETURN(engine_check_running(&l->base));
        if (l->is_closing || env_cancelled(env))
            return status_new(ST_CANCELLED, "the collection of history was interrupted");
        if (p->kind == PASS_GROUP && !has_room_for_groups(l))
            break;
        pick = pick_table(p, t);
        if (pick != NULL) {
            pick->may_use_ballast = lsm_is_freeing(l);
            pick->makes_groups = p->kind == PASS_GROUP;
        }
        st = pick != NULL ? lsm_compact(l, pick)
                          : env_wait(env, &l->idle, env_deadline(env, LOOK_US));
        if (!st_ok(st) && status_code(st) != ST_CANCELLED && status_code(st) != ST_TIMED_OUT)
            return st;
        st_clear(st); /* an input may have been dropped */
    }
    return STATUS_OK;
}

static status rewrite_in_place(struct lsm *l, struct lsm_span s, hlc_ts ts)
{
    for (unsigned level = LSM_LEVELS - 1; level > 0; level--)
        TRY_RETURN(
            run_pass(&(struct pass){l, s, ts, level, PASS_EXPIRED, l->set.next_file_number}));
    return STATUS_OK;
}

static bool memtable_clears(const struct memtable *m, struct lsm_span s)
{
    for (size_t i = 0; m->clears != NULL && i < m->clears->count; i++) {
        const struct lsm_clear *c = &m->clears->items[i];

        if (slice_cmp(c->start, s.end) < 0 && slice_cmp(s.start, c->end) < 0)
            return true;
    }
    return false;
}

static bool memtable_is_due(const struct memtable *m, struct lsm_span s, hlc_ts ts)
{
    return memtable_clears(m, s) ||
           (m->ts_min <= ts &&
            versions_span_size(versions_borrow(&m->versions), s.start, s.end) > 0);
}

status lsm_compact_span(struct lsm *l, struct lsm_span s, hlc_ts ts)
{
    if (l->waiting_count > 0 || memtable_is_due(l->memtable, s, ts))
        TRY_RETURN(lsm_flush(l));
    for (unsigned level = 0; level < LSM_LEVELS - 1; level++)
        TRY_RETURN(run_pass(&(struct pass){l, s, ts, level, PASS_DOWN, l->set.next_file_number}));
    return STATUS_OK;
}

/* Only the footer has a table's format version, and a newly flushed table is not open yet. */
static status open_tables(struct lsm *l, struct lsm_span s)
{
    struct version *v = version_ref(l->set.current);
    status          st = STATUS_OK;

    for (unsigned level = 1; level < LSM_LEVELS; level++) {
        size_t            first = 0, count = version_overlaps(v, level, s.start, s.end, &first);
        struct lsm_table *t;

        for (size_t i = first; i < first + count && st_ok(st); i++)
            st = lsm_table_of(l, v->levels[level].tables[i], &t);
    }
    version_unref(v);
    return st;
}

status lsm_convert_to_columns(struct lsm *l, struct lsm_span s, bool makes_groups)
{
    enum pass_kind kind =
        makes_groups && l->base.columns.allows_groups ? PASS_GROUP : PASS_TRANSPOSE;

    TRY_RETURN(open_tables(l, s));
    for (unsigned level = LSM_LEVELS - 1; level > 0; level--)
        TRY_RETURN(
            run_pass(&(struct pass){l, s, HLC_TS_MAX, level, kind, l->set.next_file_number}));
    return STATUS_OK;
}

bool lsm_is_freeing(const struct lsm *l)
{
    return l->reclaims > 0 && l->base.state == ENGINE_READ_ONLY;
}

/* First an edit removes the tables that are cleared completely. Rewriting in place comes next,
 * because it needs space for only one table and frees space for the rest. It is repeated at the
 * end, for trivially moved tables and for tombstones that had to stay. */
static status reclaim(struct lsm *l, slice start, slice end)
{
    SCOPED(buf) struct buf scratch = {0};
    struct lsm_span        s;
    hlc_ts                 ts;

    buf_init(&scratch, l->heap);
    s = lsm_span_of(&scratch, LSM_SPACE_DATA, start, end);
    ts = gc_map_most(&l->set.gc, s.start, s.end);
    TRY_RETURN(lsm_drop_hidden(l, s));
    if (ts == 0)
        return STATUS_OK;
    TRY_RETURN(rewrite_in_place(l, s, ts));
    TRY_RETURN(lsm_compact_span(l, s, ts));
    return rewrite_in_place(l, s, ts);
}

status lsm_reclaim(struct engine *e, slice start, slice end)
{
    struct lsm *l = lsm_of(e);
    status      st;

    l->reclaims++;
    st = reclaim(l, start, end);
    l->reclaims--;
    lsm_start_compaction(l);
    return st;
}
