/* Erasure in SSTables.
 *
 * After a flush, all data to erase is in tables. Level by level, each table that overlaps the spans
 * is compacted downwards. Data never moves up, so a finished level stays clean despite concurrent
 * compactions. In the last level every shadowed version has met the version that shadows it, and
 * the tables that still have garbage are rewritten.
 *
 * The meta keys count as one more span, because commit records contain keys and values of rows. So
 * does each remaining range tombstone, because nothing else records where the rows of an old
 * TRUNCATE are. */
#include "storage/erase.h"

#include "base/budget.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/store_files.h"

enum { LAST_LEVEL = LSM_LEVELS - 1, LOOK_US = 100 * 1000 };

struct erasure {
    struct lsm   *lsm;
    struct gc_map spans;
    struct buf    from; /* the current level is done below this key */
};

static void add_span(struct erasure *x, enum lsm_space space, const struct erased_span *span)
{
    SCOPED(buf) struct buf keys = {0};
    struct lsm_span        s;

    buf_init(&keys, x->lsm->heap);
    s = lsm_span_of(&keys, space, span->start, span->end);
    gc_map_raise(&x->spans, &(struct gc_threshold){.start = s.start, .end = s.end, .ts = span->ts});
}

static status add_clears_of(struct erasure *x, const struct version_table *vt)
{
    const struct lsm_clear *clears;
    struct lsm_table       *t;
    size_t                  count;

    if (vt->meta.clears == 0)
        return STATUS_OK;
    TRY_RETURN(lsm_table_of(x->lsm, vt, &t));
    clears = lsm_table_clears(t, &count);
    for (size_t i = 0; i < count; i++)
        gc_map_raise(&x->spans, &(struct gc_threshold){
                                    .start = clears[i].start, .end = clears[i].end, .ts = 1});
    return STATUS_OK;
}

static status add_clears(struct erasure *x)
{
    struct version *v = version_ref(x->lsm->set.current);
    status          st = STATUS_OK;

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count && st_ok(st); i++)
            st = add_clears_of(x, v->levels[level].tables[i]);
    }
    version_unref(v);
    return st;
}

/* Returns the number of spans that overlap the table, starting at *first. */
static size_t spans_in(const struct erasure *x, const struct table_meta *t,
                       const struct gc_threshold **first)
{
    SCOPED(buf) struct buf end = {0};

    buf_init(&end, x->lsm->heap);
    return gc_map_spans(&x->spans, t->least, lsm_meta_end(t, &end), first);
}

/* Waits for some background work to finish. */
static status pause_a_while(struct lsm *l)
{
    st_clear(env_wait(l->base.env, &l->idle, env_deadline(l->base.env, LOOK_US)));
    return erase_check(&l->base);
}

/* Compacts a table of the current version. If *is_done is false, the table was busy, and the
 * version may have changed. */
static status compact_table(struct erasure *x, unsigned level, struct version_table *t,
                            bool *is_done)
{
    struct lsm  *l = x->lsm;
    struct pick *p = l->is_write_blocked ? NULL
                                         : picker_pick_table(&l->picker, l->set.current, level, t,
                                                             l->picks, l->pick_count);
    status       st;

    *is_done = false;
    if (p == NULL)
        return pause_a_while(l);
    if (level == LAST_LEVEL)
        p->erased_count = spans_in(x, &t->meta, &p->erased);
    st = lsm_compact(l, p);
    *is_done = st_ok(st);
    if (status_code(st) == ST_CANCELLED) { /* perhaps because an input was dropped */
        st_clear(st);
        st = STATUS_OK;
    }
    TRY_RETURN(st);
    return erase_check(&l->base);
}

/* ---- level 0 ---- */

static struct version_table *oldest_of_level0(const struct erasure *x, uint64_t bound)
{
    const struct version_level *level = &x->lsm->set.current->levels[0];
    const struct gc_threshold  *first;

    for (size_t i = level->count; i-- > 0;) {
        struct version_table *t = level->tables[i];

        if (t->meta.number < bound && spans_in(x, &t->meta, &first) > 0)
            return t;
    }
    return NULL;
}

static status pass_level0(struct erasure *x)
{
    struct lsm           *l = x->lsm;
    struct version_table *t;
    uint64_t              bound;
    bool                  is_done;
    status                st = STATUS_OK;

    TRY_RETURN(env_mutex_lock(l->base.env, &l->trim.lock, 0));
    bound = l->set.next_file_number;
    while (st_ok(st) && (t = oldest_of_level0(x, bound)) != NULL)
        st = compact_table(x, 0, t, &is_done);
    env_mutex_unlock(l->base.env, &l->trim.lock);
    return st;
}

/* ---- the other levels ---- */

static status scan_span(struct lsm *l, struct lsm_cursor *c, const struct gc_threshold *span,
                        bool *found)
{
    SCOPED(buf) struct buf kept = {0}; /* the last key with a version at or below the time */

    buf_init(&kept, l->heap);
    TRY_RETURN(c->ops->seek(c, span->start, HLC_TS_MAX));
    while (c->valid && slice_cmp(c->entry.key, span->end) < 0) {
        if (c->entry.ts <= span->ts) {
            *found = c->entry.kind != LSM_VALUE || slice_eq(c->entry.key, buf_slice(&kept));
            if (*found)
                break;
            buf_set(&kept, c->entry.key);
        }
        if (env_yield_due(l->base.env)) {
            env_yield(l->base.env);
            TRY_RETURN(erase_check(&l->base));
        }
        TRY_RETURN(c->ops->next(c));
    }
    return STATUS_OK;
}

/* For a table of the last level, in a pinned version. */
static status has_garbage(struct erasure *x, struct version_table *vt, bool *found)
{
    const struct table_meta   *m = &vt->meta;
    const struct gc_threshold *spans;
    size_t                     count = spans_in(x, m, &spans);
    struct lsm_table          *t;
    struct lsm_cursor         *c;
    status                     st = STATUS_OK;

    *found = m->cleared + m->clears > 0;
    if (*found || (m->entries == m->keys && m->tombstones == 0))
        return STATUS_OK;
    TRY_RETURN(lsm_table_of(x->lsm, vt, &t));
    c = lsm_table_cursor(t, false);
    for (size_t i = 0; i < count && st_ok(st) && !*found; i++)
        st = scan_span(x->lsm, c, &spans[i], found);
    c->ops->close(c);
    return st;
}

/* For a table of a pinned version. */
static status pass_table(struct erasure *x, unsigned level, struct version_table *t)
{
    SCOPED(buf) struct buf end = {0};
    bool                   is_wanted = true, is_done = true;

    if (level == LAST_LEVEL)
        TRY_RETURN(has_garbage(x, t, &is_wanted));
    if (is_wanted && !version_has(x->lsm->set.current, level, t->meta.number))
        return STATUS_OK;
    if (is_wanted)
        TRY_RETURN(compact_table(x, level, t, &is_done));
    buf_init(&end, x->lsm->heap);
    if (is_done)
        buf_set(&x->from, lsm_meta_end(&t->meta, &end));
    return STATUS_OK;
}

static struct version_table *next_of_level(const struct erasure *x, unsigned level)
{
    const struct version       *v = x->lsm->set.current;
    const struct version_level *tables = &v->levels[level];
    const struct gc_threshold  *first;

    for (size_t i = version_seek(v, level, buf_slice(&x->from)); i < tables->count; i++) {
        if (spans_in(x, &tables->tables[i]->meta, &first) > 0)
            return tables->tables[i];
    }
    return NULL;
}

static status pass_level(struct erasure *x, unsigned level)
{
    struct version_table *t;
    status                st = STATUS_OK;

    buf_reset(&x->from);
    while (st_ok(st) && (t = next_of_level(x, level)) != NULL) {
        struct version *v = version_ref(x->lsm->set.current);

        st = pass_table(x, level, t);
        version_unref(v);
    }
    return st;
}

/* ---- remaining files ---- */

static bool is_current(const struct lsm *l, uint64_t number)
{
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        if (version_has(l->set.current, level, number))
            return true;
    }
    return false;
}

static void list_current(const struct lsm *l, struct umap *out)
{
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        const struct version_level *tables = &l->set.current->levels[level];

        for (size_t i = 0; i < tables->count; i++)
            umap_put(out, tables->tables[i]->meta.number, out);
    }
}

/* Such a table is pinned by a reader, is still being written, or could not be deleted. */
static status await_table(struct lsm *l, const char *path, uint64_t number)
{
    while (env_file_exists(l->base.env, path) && !is_current(l, number)) {
        if (umap_has(&l->orphans, number))
            return env_unlink(l->base.env, path);
        TRY_RETURN(pause_a_while(l));
    }
    return STATUS_OK;
}

static status await_files(struct lsm *l)
{
    SCOPED(arena) struct arena *a = arena_new(l->heap, NULL);
    struct umap                 current;
    const char                **names;
    size_t                      count;
    status                      st = STATUS_OK;

    TRY_RETURN(env_list_dir(l->base.env, l->path, a, &names, &count));
    umap_init(&current, l->heap);
    list_current(l, &current);
    for (size_t i = 0; i < count && st_ok(st); i++) {
        uint64_t             number;
        enum store_file_kind kind = store_file_kind(names[i], &number);
        const char          *path = arena_printf(a, "%s/%s", l->path, names[i]);

        if (kind == STORE_FILE_TABLE && !umap_has(&current, number))
            st = await_table(l, path, number);
        else if (kind == STORE_FILE_MANIFEST && number < manifest_number(l->manifest) &&
                 env_file_exists(l->base.env, path))
            st = env_unlink(l->base.env, path);
    }
    umap_deinit(&current);
    TRY_RETURN(st);
    return env_sync_dir(l->base.env, l->path, ENV_POOL_WRITE);
}

/* Old edits contain the first and last keys of deleted tables. */
static status replace_manifest(struct lsm *l)
{
    uint64_t bound = l->set.next_file_number;

    TRY_RETURN(lsm_replace_manifest(l, bound));
    if (manifest_number(l->manifest) < bound)
        return budget_error(BUDGET_DISK, NULL, "not enough disk space for a new manifest");
    return STATUS_OK;
}

static status erase(struct erasure *x, const char **step)
{
    struct lsm *l = x->lsm;

    *step = "rewriting the log";
    TRY_RETURN(erase_check(&l->base));
    TRY_RETURN(lsm_flush(l));
    TRY_RETURN(durable_erase(l->log));
    *step = "rewriting tables";
    TRY_RETURN(add_clears(x));
    TRY_RETURN(pass_level0(x));
    for (unsigned level = 1; level < LSM_LEVELS; level++)
        TRY_RETURN(pass_level(x, level));
    TRY_RETURN(replace_manifest(l));
    *step = "waiting for files that are in use";
    return await_files(l);
}

status lsm_erase(struct engine *e, const struct erased_span *spans, size_t count, const char **step)
{
    struct erasure x = {.lsm = lsm_of(e)};
    status         st;

    x.spans.heap = x.lsm->heap;
    buf_init(&x.from, x.lsm->heap);
    add_span(&x, LSM_SPACE_META, &(struct erased_span){.ts = 1});
    for (size_t i = 0; i < count; i++) {
        add_span(&x, LSM_SPACE_DATA, &spans[i]);
        if (env_yield_due(e->env))
            env_yield(e->env);
    }
    st = erase(&x, step);
    buf_deinit(&x.from);
    gc_map_deinit(&x.spans);
    return st;
}
