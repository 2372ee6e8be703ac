/* Trimming: rewrites tables in place, without the keys that newer range tombstones hide.
 *
 * A compaction would drop these keys too, but it needs space for all its outputs before it frees an
 * input. A trim needs space only for the remainder of one table, which the ballast provides. */
#include "base/log.h"
#include "base/sort.h"
#include "env/request.h"
#include "storage/lsm/lsm_internal.h"

enum {
    GAIN_SHARE = 64, /* 1/64 of a table must be hidden to justify a rewrite */
    LOOK_US = 100 * 1000,
};

struct candidate {
    uint64_t          number, size;
    uint64_t          rest; /* estimated remaining bytes */
    unsigned          level;
    struct clear_set *hidden;
};

struct pass {
    struct lsm       *lsm;
    struct clear_set *clears; /* of the sources visited so far */
    struct candidate *all;
    size_t            count, capacity;
};

/* ---- the search ---- */

static void add_clears(struct pass *p, const struct lsm_clear *clears, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct lsm_clear  one = clears[i];
        struct clear_set *both;

        if (one.start.data[0] != LSM_SPACE_DATA) /* the replay of Raft entries reads meta keys */
            continue;
        both = clear_set_union(p->lsm->heap, p->clears,
                               &(struct clear_set){.items = &one, .count = 1});
        clear_set_unref(p->clears);
        p->clears = both;
    }
}

static status hidden_size(const struct pass *p, const struct version_table *vt, uint64_t *size)
{
    struct table_tally tally = {0};
    struct lsm_table  *t;

    *size = vt->meta.size;
    for (size_t i = 0; p->clears != NULL && i < p->clears->count; i++) {
        const struct lsm_clear *c = &p->clears->items[i];

        if (table_meta_is_inside(&vt->meta, c->start, c->end))
            return STATUS_OK;
        if (!table_meta_overlaps(&vt->meta, c->start, c->end))
            continue;
        TRY_RETURN(lsm_table_of(p->lsm, vt, &t));
        TRY_RETURN(lsm_table_tally(t, c->start, c->end, 0, 0, &tally));
    }
    *size = MIN(*size, tally.size);
    return STATUS_OK;
}

static status weigh(struct pass *p, const struct version_table *vt)
{
    const struct table_meta *meta = &vt->meta;
    const struct lsm_clear  *clears;
    struct lsm_table        *t;
    uint64_t                 gain;
    size_t                   count;

    TRY_RETURN(hidden_size(p, vt, &gain));
    if (gain > meta->size / GAIN_SHARE) {
        HEAP_GROW(p->lsm->heap, p->all, p->count, p->capacity);
        p->all[p->count++] =
            (struct candidate){meta->number, meta->size, meta->size - gain, meta->level,
                               clear_set_union(p->lsm->heap, p->clears, NULL)};
    }
    if (meta->clears == 0)
        return STATUS_OK;
    TRY_RETURN(lsm_table_of(p->lsm, vt, &t));
    clears = lsm_table_clears(t, &count);
    add_clears(p, clears, count);
    return STATUS_OK;
}

static int by_rest(const void *a, const void *b, void *ctx)
{
    return sort_compare_u64(&((const struct candidate *)a)->rest,
                            &((const struct candidate *)b)->rest, ctx);
}

/* Visits the sources from newest to oldest. The result is sorted by the space that each rewrite
 * needs. */
static status search(struct pass *p)
{
    struct lsm       *l = p->lsm;
    struct version   *v = version_ref(l->set.current);
    struct clear_set *in_memory = lsm_clears_in_memory(l);
    status            st = STATUS_OK;

    if (in_memory != NULL) {
        add_clears(p, in_memory->items, in_memory->count);
        st = durable_commit(l->log, SLICE_EMPTY, true);
    }
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count && st_ok(st); i++) {
            st = weigh(p, v->levels[level].tables[i]);
            if (status_code(st) == ST_CORRUPT) { /* readers report it */
                st_clear(st);
                st = STATUS_OK;
            }
            if (env_yield_due(l->base.env))
                env_yield(l->base.env);
        }
    }
    clear_set_unref(in_memory);
    version_unref(v);
    sort_stable(l->heap, p->all, p->count, sizeof *p->all, by_rest, NULL);
    return st;
}

/* ---- the rewrites ---- */

static struct version_table *find(const struct lsm *l, const struct candidate *c)
{
    struct version_table *t = version_set_table(&l->set, c->number);

    return t != NULL && t->meta.level == c->level ? t : NULL;
}

/* CANCELLED: the table was removed meanwhile, or the store is closing. */
static status rewrite(struct lsm *l, const struct candidate *c)
{
    struct env           *env = l->base.env;
    struct version_table *t;

    while ((t = find(l, c)) != NULL && !l->is_closing) {
        struct pick *pick = NULL;

        TRY_RETURN(engine_check_running(&l->base));
        if (!l->is_write_blocked && l->pick_count < l->compactions_max)
            pick = picker_pick_in_place(&l->picker, l->set.current, t, l->picks, l->pick_count);
        if (pick != NULL) {
            pick->hidden = c->hidden->items;
            pick->hidden_count = c->hidden->count;
            pick->may_use_ballast = true;
            return lsm_compact(l, pick);
        }
        st_clear(env_wait(env, &l->idle, env_deadline(env, LOOK_US)));
    }
    return status_new(ST_CANCELLED, "the table was removed");
}

/* Other compactions wait meanwhile, so a pass reads no more than the largest compaction would.
 * Returns false if work remains. */
static bool MAY_YIELD rewrite_all(struct pass *p)
{
    struct lsm *l = p->lsm;
    uint64_t    size = 0;
    bool        is_done = true;

    for (size_t i = 0; i < p->count; i++) {
        status           st;
        enum status_code code;

        if (size >= l->picker.options.input_size_max)
            return false;
        size += p->all[i].size;
        st = rewrite(l, &p->all[i]);
        code = status_code(st);
        if (!st_ok(st) && code != ST_CANCELLED && code != ST_DISK_FULL)
            log_warn(env_log(l->base.env), "could not trim a table", kv_status(st));
        st_clear(st);
        if (code == ST_DISK_FULL || l->is_closing || l->base.state == ENGINE_STOPPED)
            return false;
        is_done = is_done && (code == ST_SUCCESS || code == ST_CORRUPT);
        while (l->is_deleting)
            env_wait_uncancelled(l->base.env, &l->idle);
    }
    return is_done;
}

static bool MAY_YIELD run_pass(struct lsm *l)
{
    SCOPED(buf) struct buf scratch = {.heap = l->heap};
    struct pass            p = {.lsm = l};
    status st = lsm_drop_hidden(l, lsm_span_of(&scratch, LSM_SPACE_DATA, SLICE_EMPTY, SLICE_EMPTY));
    bool   is_done;

    if (st_ok(st))
        st = search(&p);
    is_done = st_ok(st) && rewrite_all(&p);
    st_clear(st); /* retried when space runs low again */
    for (size_t i = 0; i < p.count; i++)
        clear_set_unref(p.all[i].hidden);
    clear_set_unref(p.clears);
    heap_free(p.all);
    return is_done;
}

static void trim_fiber(struct env *env, void *arg)
{
    struct lsm *l = arg;
    status      st = env_mutex_lock(env, &l->trim.lock, 0);

    if (st_ok(st)) {
        l->trim.is_wanted = false;
        if (!run_pass(l))
            l->trim.is_wanted = true;
        env_mutex_unlock(env, &l->trim.lock);
    }
    st_clear(st);
    l->trim.is_running = false;
    env_broadcast(env, &l->idle);
    lsm_start_compaction(l);
}

void lsm_start_trim(struct lsm *l)
{
    status st;

    if (!l->trim.is_wanted || l->trim.is_running || l->is_closing)
        return;
    l->trim.is_running = true;
    st = env_spawn_service(l->base.env, "trim", trim_fiber, l, NULL);
    if (!st_ok(st)) {
        l->trim.is_running = false;
        st_clear(st);
    }
}
