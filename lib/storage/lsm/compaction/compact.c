/* Runs compactions: each fiber feeds a merge (merge.h), writes its output and installs the
 * result. */
#include "base/assert.h"
#include "base/log.h"
#include "env/request.h"
#include "storage/knobs.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/compaction/merge.h"

enum {
    RETRY_US = 1000 * 1000,
    IDLE_STEP_US = 250 * 1000,
    IDLE_TABLES = 2, /* tables in level 0 that an idle store compacts */
};

/* A source of the merge: one part (newest or history) of a series of consecutive tables. */
struct input {
    struct version_table   **tables;
    size_t                   count, next; /* `next`: the table after the one being read */
    enum table_part          part;
    struct lsm_table_scan   *scan;
    const struct table_seal *seal; /* of the table being read */
};

/* Allocated in the engine's heap, which frees the malloc memory if the node is destroyed first. */
struct compaction {
    struct heap_foreign    foreign; /* the merge and the chunk */
    struct lsm            *lsm;
    struct pick           *pick;
    struct merge          *merge;
    struct lsm_table_chunk chunk; /* being read */
    struct input          *inputs;
    size_t                 input_count;
    struct table_file      file;
    struct manifest_edit   edit;
    hlc_ts                 gc_ts;   /* the GC threshold of the merge */
    uint64_t               drops;   /* lsm.drops when the inputs were last verified */
    uint64_t              *outputs; /* numbers of finished files, to delete on failure */
    size_t                 output_count;
    slice                 *cuts; /* for the merge */
    size_t                 cut_count;
    struct buf             loaded_end; /* backs the last of them */

    /* results of the step that runs as a job */
    enum merge_state state;
    size_t           source;
    status           st;
};

/* ---- inputs ---- */

static bool MAY_YIELD must_rewrite(const struct compaction *c, const struct table_meta *below)
{
    const struct pick *p = c->pick;
    bool               must =
        KNOB_HIT(KEPT_TABLE_DIVISOR, below->size < p->table_size / KNOB(KEPT_TABLE_DIVISOR));

    for (size_t i = 0; i < p->input_count && !must; i++)
        must = lsm_table_touches(c->lsm, p->inputs[i], below);
    return must;
}

/* Tables of the output level stay if the inputs have nothing within their bounds, and the outputs go
 * around them. An output also ends after an ingested table, so that the next files of that load
 * overlap nothing. */
static void MAY_YIELD plan_cuts(struct compaction *c)
{
    struct pick             *p = c->pick;
    const struct table_meta *newest = &p->inputs[0]->meta;

    if (p->below_count == 0 || p->reason == PICK_SPAN || p->reason == PICK_OLD_KEY)
        return;
    c->cuts = heap_must_alloc(c->lsm->heap, p->below_count + 1, sizeof *c->cuts);
    for (size_t i = 0; i < p->below_count;) {
        if (must_rewrite(c, &p->below[i]->meta)) {
            i++;
            continue;
        }
        c->cuts[c->cut_count++] = p->below[i]->meta.least; /* the pick's version pins it */
        p->below_count--;
        memmove(p->below + i, p->below + i + 1,
                (p->below_count - i) * sizeof(struct version_table *));
    }
    if (p->input_count == 1 && newest->global_ts != 0)
        c->cuts[c->cut_count++] = lsm_meta_end(newest, &c->loaded_end);
}

/* The history part comes first, because the range tombstones belong to the newest part and hide
 * only later sources. */
static void add_input(struct compaction *c, struct version_table **tables, size_t count)
{
    c->inputs[c->input_count++] =
        (struct input){.tables = tables, .count = count, .part = TABLE_HISTORY};
    c->inputs[c->input_count++] =
        (struct input){.tables = tables, .count = count, .part = TABLE_NEWEST};
}

/* Each table of level 0 is a separate input. The tables of any other level form one input. */
static void make_inputs(struct compaction *c)
{
    const struct pick *p = c->pick;
    size_t             together = p->level == 0 ? 1 : p->input_count;

    c->inputs =
        heap_must_alloc(c->lsm->heap, TABLE_PARTS * (p->input_count + 1), sizeof *c->inputs);
    for (size_t i = 0; i < p->input_count; i += together)
        add_input(c, p->inputs + i, together);
    if (p->below_count > 0)
        add_input(c, p->below, p->below_count);
}

/* Passes a source's range tombstones to the merge. Its tables are disjoint; adjacent range
 * tombstones are coalesced. */
static status add_clears(struct compaction *c, size_t source)
{
    struct input     *in = &c->inputs[source];
    struct lsm_clear *all = NULL;
    size_t            total = 0;
    status            st = STATUS_OK;

    for (size_t i = 0; i < in->count && in->part == TABLE_NEWEST; i++) {
        const struct lsm_clear *clears;
        struct lsm_table       *t;
        size_t                  count;

        TRY(st, lsm_table_of(c->lsm, in->tables[i], &t), out);
        clears = lsm_table_clears(t, &count);
        if (count == 0)
            continue;
        all = heap_realloc(c->lsm->heap, all, (total + count) * sizeof *all);
        if (all == NULL)
            return STATUS_OOM;
        for (size_t k = 0; k < count; k++) {
            if (total > 0 && slice_eq(all[total - 1].end, clears[k].start))
                all[total - 1].end = clears[k].end;
            else
                all[total++] = clears[k];
        }
    }
    if (total > 0)
        merge_add_clears(c->merge, source, all, total);
out:
    heap_free(all);
    return st;
}

/* A compaction may start before the node has told the engine which formats are allowed. A table
 * with column blocks proves that they are allowed, and must not lose them at each restart. */
static void learn_format(struct lsm *l, const struct lsm_table *t)
{
    if (!lsm_table_footer(t)->has_columns)
        return;
    engine_separate_history(&l->base);
    engine_allow_columns(&l->base);
    if (lsm_table_footer(t)->has_groups)
        engine_allow_row_groups(&l->base);
}

static status next_chunk(struct compaction *c, struct input *in, struct lsm_table_chunk *out)
{
    for (;;) {
        struct lsm_table *t;

        if (in->scan == NULL) {
            out->count = 0;
            if (in->next == in->count)
                return STATUS_OK;
            TRY_RETURN(lsm_table_of(c->lsm, in->tables[in->next++], &t));
            learn_format(c->lsm, t);
            in->seal = lsm_table_seal(t);
            in->scan = lsm_table_scan_open(t, in->part);
        }
        /* A repair may finish during the scan. */
        lsm_skip_replaced_blocks(in->tables[in->next - 1]->file, in->scan);
        TRY_RETURN(lsm_table_scan_next(in->scan, (uint32_t)KNOB(COMPACTION_READ_SIZE), out));
        if (KNOB_HIT(COMPACTION_READ_SIZE, out->count > 0))
            return STATUS_OK;
        lsm_table_chunk_free(out);
        lsm_table_scan_close(in->scan);
        in->scan = NULL;
    }
}

static status feed(struct compaction *c, size_t source)
{
    struct lsm_table_chunk *p = &c->chunk;

    TRY_RETURN(next_chunk(c, &c->inputs[source], p));
    if (p->count == 0) {
        merge_end_source(c->merge, source);
        return STATUS_OK;
    }
    metric_add(&c->lsm->metrics.compaction_read_bytes, p->bytes.size);
    merge_feed(c->merge, source, c->inputs[source].seal, p->offset, &p->bytes, p->blocks, p->count);
    lsm_table_chunk_free(p);
    return STATUS_OK;
}

/* ---- outputs ---- */

static status write_output(struct compaction *c)
{
    lsm_pace_compaction(c->lsm, c->pick->reason, merge_output(c->merge)->size);
    return table_file_write(&c->file, merge_output(c->merge));
}

static status begin_output(struct compaction *c)
{
    struct table_options o;

    TRY_RETURN(table_file_open(
        c->lsm, c->pick->may_use_ballast ? TABLE_FREES_SPACE : TABLE_MOVES_DATA, &c->file));
    o = table_file_options(&c->file);
    merge_begin_table(c->merge, &o);
    return STATUS_OK;
}

static status end_output(struct compaction *c)
{
    struct table_properties p = *merge_table(c->merge);
    struct table_meta       meta;

    TRY_RETURN(write_output(c));
    p.file_size = c->file.offset;
    metric_add(&c->lsm->base.metrics.compaction_bytes, p.file_size);
    meta = lsm_meta_of(&c->file, c->pick->output_level, &p);
    meta.gc_ts = c->gc_ts;
    manifest_edit_add(&c->edit, &meta);
    c->outputs = heap_realloc(c->lsm->heap, c->outputs, (c->output_count + 1) * sizeof *c->outputs);
    if (c->outputs == NULL)
        return STATUS_OOM;
    c->outputs[c->output_count++] = c->file.number;
    return table_file_finish(&c->file);
}

static void delete_outputs(struct compaction *c)
{
    table_file_abandon(&c->file);
    for (size_t i = 0; i < c->output_count; i++)
        lsm_unlink_table(c->lsm, c->outputs[i], ENV_INLINE);
}

/* ---- the merge ---- */

static void step(void *arg)
{
    struct compaction *c = arg;

    c->st = merge_step(c->merge, &c->state, &c->source);
}

static bool inputs_are_there(const struct compaction *c)
{
    const struct pick    *p = c->pick;
    const struct version *now = c->lsm->set.current;
    bool                  are_there = true;

    for (size_t i = 0; i < p->input_count && are_there; i++)
        are_there = version_has(now, p->level, p->inputs[i]->meta.number);
    for (size_t i = 0; i < p->below_count && are_there; i++)
        are_there = version_has(now, p->output_level, p->below[i]->meta.number);
    return are_there;
}

static status dropped(void)
{
    return status_new(ST_CANCELLED, "an input of the compaction was dropped");
}

/* Returns CANCELLED if an input was dropped meanwhile, because the outputs would resurrect its
 * data. */
static status check_inputs(struct compaction *c)
{
    if (c->drops == c->lsm->drops)
        return STATUS_OK;
    c->drops = c->lsm->drops;
    return inputs_are_there(c) ? STATUS_OK : dropped();
}

static status run_merge(struct compaction *c)
{
    for (;;) {
        env_offload(c->lsm->base.env, ENV_POOL_CPU, step, c);
        TRY_RETURN(c->st);
        if (c->lsm->is_closing || env_cancelled(c->lsm->base.env))
            return status_new(ST_CANCELLED, "the compaction was interrupted");
        TRY_RETURN(check_inputs(c));
        switch (c->state) {
        case MERGE_NEED_INPUT:
            TRY_RETURN(feed(c, c->source));
            break;
        case MERGE_NEED_TABLE:
            TRY_RETURN(begin_output(c));
            break;
        case MERGE_OUTPUT:
            TRY_RETURN(write_output(c));
            break;
        case MERGE_TABLE_DONE:
            TRY_RETURN(end_output(c));
            break;
        case MERGE_DONE:
            return STATUS_OK;
        }
    }
}

static bool is_input(const struct pick *p, const struct version_table *t)
{
    for (size_t i = 0; i < p->input_count; i++) {
        if (p->inputs[i] == t)
            return true;
    }
    return false;
}

static bool is_newer_source(const struct pick *p, const struct version_table *t)
{
    return table_meta_overlaps(&t->meta, p->start, p->end) && !is_input(p, t) && t->meta.ts_max > 0;
}

static status count_cleared_meta(struct lsm *l, const struct version_table *vt)
{
    struct lsm_table  *t;
    struct lsm_cursor *c;
    uint64_t           count = 0;
    status             st;

    TRY_RETURN(lsm_table_of(l, vt, &t));
    if (lsm_table_footer(t)->has_parts) {
        vt->file->cleared_meta =
            vt->meta.cleared - MIN(vt->meta.cleared, lsm_table_properties(t)->cleared_versions);
        vt->file->is_counted = true;
        return STATUS_OK;
    }
    c = lsm_table_cursor(t, false);
    for (st = c->ops->first(c); st_ok(st) && c->valid && c->entry.key.data[0] == LSM_SPACE_META;
         st = c->ops->next(c))
        count += c->entry.kind == LSM_CLEARED;
    c->ops->close(c);
    vt->file->cleared_meta = count;
    vt->file->is_counted = true;
    return st;
}

/* A deleted meta key is a CLEARED entry too, and nearly every flush has some, but they do not
 * affect versions. An unreadable table only prevents garbage collection; other readers report its
 * damage. */
bool lsm_clears_versions(struct lsm *l, const struct version_table *t)
{
    if (l->base.parent != NULL)
        return lsm_clone_clears_versions(l, t);
    if (t->meta.cleared > 0 && !t->file->is_counted)
        st_clear(count_cleared_meta(l, t));
    return t->meta.cleared > t->file->cleared_meta;
}

static void MAY_YIELD count_in_newer_sources(struct lsm *l, const struct pick *p)
{
    struct version *v = version_ref(l->set.current);

    for (unsigned level = 0; level < p->output_level; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++) {
            const struct version_table *t = v->levels[level].tables[i];

            if (is_newer_source(p, t))
                (void)lsm_clears_versions(l, t);
        }
    }
    version_unref(v);
}

/* Lowers `max` below the timestamps of a source that is not older than the inputs. */
static hlc_ts garbage_below(hlc_ts max, hlc_ts ts_min, bool has_cleared)
{
    if (has_cleared || ts_min == 0)
        return 0;
    return MIN(max, ts_min - 1);
}

/* The merge sees only its inputs. A newer source may hold an older version that a tombstone in the
 * inputs hides, or may clear the version that makes others garbage. Usually all timestamps in newer
 * sources are later, so this limit costs nothing. */
hlc_ts lsm_garbage_max(struct lsm *l, const struct pick *p)
{
    hlc_ts max;

    count_in_newer_sources(l, p);
    max = garbage_below(HLC_TS_MAX, l->memtable->ts_min, l->memtable->has_cleared);
    LIST_FOR_EACH (it, &l->waiting) {
        const struct memtable *m = CONTAINER_OF(it, struct memtable, link);

        max = garbage_below(max, m->ts_min, m->has_cleared);
    }
    for (unsigned level = 0; level < p->output_level; level++) {
        const struct version_level *tables = &l->set.current->levels[level];

        for (size_t i = 0; i < tables->count; i++) {
            const struct version_table *t = tables->tables[i];

            if (is_newer_source(p, t))
                max = garbage_below(max, t->meta.ts_min, t->meta.cleared > t->file->cleared_meta);
        }
    }
    return max;
}

static status merge_tables(struct compaction *c)
{
    struct merge_options o = {.pick = c->pick,
                              .table_size = c->pick->table_size,
                              .cuts = c->cuts,
                              .cut_count = c->cut_count,
                              .gc_max = lsm_garbage_max(c->lsm, c->pick)};

    o.gc_count = gc_map_spans(&c->lsm->set.gc, c->pick->start, c->pick->end, &o.gc);
    c->gc_ts = version_set_gc_least(&c->lsm->set, c->pick->start, c->pick->end);
    if (c->pick->erased != NULL) {
        o.gc = c->pick->erased;
        o.gc_count = c->pick->erased_count;
        o.gc_max = HLC_TS_MAX;
        c->gc_ts = c->pick->inputs[0]->meta.gc_ts;
    }
    if (c->pick->output_level == 0) { /* newer tables of level 0 were not checked */
        o.gc_max = 0;
        c->gc_ts = c->pick->inputs[0]->meta.gc_ts;
    }
    make_inputs(c);
    o.source_count = c->input_count;
    c->merge = merge_new(&o);
    for (size_t i = 0; i < c->input_count; i++)
        TRY_RETURN(add_clears(c, i));
    TRY_RETURN(run_merge(c));
    return env_sync_dir(c->lsm->base.env, c->lsm->path, ENV_POOL_WRITE);
}

/* If an earlier edit drops an input, this edit is rejected, like any edit that removes a missing
 * table. */
static status install(struct compaction *c)
{
    status st = lsm_edit_freeing(c->lsm, &c->edit);

    if (status_code(st) != ST_CORRUPT || inputs_are_there(c))
        return st;
    st_clear(st);
    return dropped();
}

static void free_parts(struct heap_foreign *f)
{
    struct compaction *c = CONTAINER_OF(f, struct compaction, foreign);

    lsm_table_chunk_free(&c->chunk);
    merge_free(c->merge);
}

static struct compaction *compaction_new(struct lsm *l, struct pick *p, uint64_t drops)
{
    struct compaction *c = heap_must_alloc(l->heap, 1, sizeof *c);

    *c = (struct compaction){.foreign.close = free_parts, .lsm = l, .pick = p, .drops = drops};
    heap_attach(l->heap, &c->foreign);
    buf_init(&c->loaded_end, l->heap);
    manifest_edit_init(&c->edit, l->heap);
    return c;
}

static void compaction_free(struct compaction *c)
{
    for (size_t i = 0; i < c->input_count; i++)
        lsm_table_scan_close(c->inputs[i].scan);
    heap_foreign_close(&c->foreign);
    manifest_edit_deinit(&c->edit);
    buf_deinit(&c->loaded_end);
    heap_free(c->cuts);
    heap_free(c->inputs);
    heap_free(c->outputs);
    heap_free(c);
}

static void log_start(const struct lsm *l, const struct pick *p)
{
    static const char *const reasons[] = {
        [PICK_LEVEL0] = "level 0",     [PICK_SIZE] = "size", [PICK_GARBAGE] = "garbage",
        [PICK_SMALL] = "small tables", [PICK_SPAN] = "span", [PICK_OLD_KEY] = "old key"};

    log_debug(env_log(l->base.env), p->is_move ? "moving tables" : "compacting tables",
              kv_str("reason", reasons[p->reason]), kv_u64("level", p->level),
              kv_u64("tables", p->input_count), kv_u64("output_level", p->output_level),
              kv_u64("output_level_tables", p->below_count));
}

static status compact(struct lsm *l, struct pick *p, uint64_t drops)
{
    struct compaction *c = compaction_new(l, p, drops);
    uint64_t           damage_changes = l->damage_changes;
    status             st = STATUS_OK;

    plan_cuts(c);
    log_start(l, p);
    pick_edit(p, &c->edit);
    if (p->may_use_ballast)
        durable_begin_ballast_use(l->log);
    if (!p->is_move)
        st = merge_tables(c);
    if (st_ok(st))
        st = install(c);
    if (status_code(st) == ST_CORRUPT)
        lsm_suspect_inputs(l, p, damage_changes);
    if (!st_ok(st) &&
        !manifest_has_failed(l->manifest)) /* otherwise the edit may have taken effect */
        delete_outputs(c);
    if (p->may_use_ballast)
        durable_end_ballast_use(l->log);
    if (p->may_use_ballast && !st_ok(st)) /* on success: when the inputs are deleted */
        st_clear(durable_fill_ballast(l->log, ENV_POOL_WRITE));
    compaction_free(c);
    return st;
}

/* ---- the fibers ---- */

/* The arguments of a compaction fiber. */
struct task {
    struct lsm  *lsm;
    struct pick *pick;
    uint64_t     drops; /* lsm.drops when the pick was made */
};

/* Compactions for garbage, small tables and old keys have low priority: they run one at a time, and
 * only when no other is running. */
static struct pick *next_pick(struct lsm *l)
{
    struct pick *p = picker_pick(&l->picker, l->set.current, l->picks, l->pick_count);

    if (p != NULL || l->pick_count > 0)
        return p;
    p = picker_pick_garbage(&l->picker, l->set.current, NULL, 0);
    if (p != NULL || l->new_key_from == 0 || l->base.state != ENGINE_RUNNING)
        return p;
    return picker_pick_older(&l->picker, l->set.current, l->new_key_from, NULL, 0);
}

static void add_pick(struct lsm *l, struct pick *p)
{
    ASSERT(l->pick_count <= l->compactions_max);
    for (size_t i = 0; i < l->pick_count; i++)
        ASSERT(picks_are_disjoint(l->picks[i], p));
    l->picks[l->pick_count++] = p;
    metric_set(&l->base.metrics.compactions_running, (int64_t)l->pick_count);
}

static void remove_pick(struct lsm *l, struct pick *p)
{
    size_t i = 0;

    while (i < l->pick_count && l->picks[i] != p)
        i++;
    ASSERT(i < l->pick_count);
    for (l->pick_count--; i < l->pick_count; i++)
        l->picks[i] = l->picks[i + 1];
    metric_set(&l->base.metrics.compactions_running, (int64_t)l->pick_count);
    pick_free(p);
}

void lsm_pause(struct lsm *l, uint64_t us)
{
    struct env *env = l->base.env;
    uint64_t    until_us = env_mono_us(env) + us;
    status      st = STATUS_OK;

    while (st_ok(st) && !l->is_closing && l->base.state != ENGINE_STOPPED)
        st = env_wait(env, &l->idle, until_us);
    st_clear(st);
}

static void compaction_fiber(struct env *env, void *arg)
{
    struct task task = *(struct task *)arg;
    struct lsm *l = task.lsm;
    status      st = compact(l, task.pick, task.drops);

    heap_free(arg);
    l->compact_fails = !st_ok(st);
    if (st_ok(st))
        metric_add(&l->base.metrics.compactions, 1);
    else if (status_code(st) != ST_CANCELLED && !l->is_closing) {
        metric_add(&l->base.metrics.compaction_failures, 1);
        if (status_code(st) == ST_DISK_FULL)
            lsm_start_trim(l);
        env_broadcast(env, &l->idle);
        log_error(env_log(env), "a compaction failed", kv_status(st));
        /* A retry would fail again immediately. The pick keeps its tables, so other compactions get
         * a turn. */
        lsm_pause(l, RETRY_US);
    }
    st_clear(st);
    remove_pick(l, task.pick);
    env_broadcast(env, &l->idle);
    lsm_start_compaction(l);
}

static status start(struct lsm *l, struct pick *p)
{
    struct task *task = heap_must_alloc(l->heap, 1, sizeof *task);
    status       st;

    *task = (struct task){.lsm = l, .pick = p, .drops = l->drops};
    add_pick(l, p);
    st = env_spawn_service(l->base.env, "compaction", compaction_fiber, task, NULL);
    if (!st_ok(st)) {
        remove_pick(l, p);
        heap_free(task);
    }
    return st;
}

status lsm_compact(struct lsm *l, struct pick *p)
{
    status st;

    add_pick(l, p);
    st = compact(l, p, l->drops);
    metric_add(&l->base.metrics.compactions, st_ok(st));
    remove_pick(l, p);
    env_broadcast(l->base.env, &l->idle);
    lsm_start_compaction(l);
    return st;
}

/* ---- idle compaction ---- */

static size_t level0_tables(const struct lsm *l)
{
    return l->set.current->levels[0].count;
}

static bool is_busy(const struct lsm *l)
{
    return l->pick_count > 0 || l->waiting_count > 0 || l->is_write_blocked || l->trim.is_running ||
           l->base.state != ENGINE_RUNNING;
}

/* Each table of level 0 adds to read amplification. While writes continue, it is cheaper to
 * accumulate several tables before merging them into the next level. Once writes have stopped,
 * waiting gains nothing. */
static void idle_fiber(struct env *env, void *arg)
{
    struct lsm  *l = arg;
    struct pick *p = NULL;

    lsm_note_writes(l);
    while (p == NULL && !l->is_closing && l->base.state != ENGINE_STOPPED &&
           level0_tables(l) >= IDLE_TABLES) {
        st_clear(env_wait(env, &l->idle, env_mono_us(env) + IDLE_STEP_US));
        if (lsm_has_written(l) || is_busy(l))
            lsm_note_writes(l);
        else if (lsm_is_idle(l))
            p = picker_pick_level0(&l->picker, l->set.current, NULL, 0);
    }
    l->is_watching_idle = false;
    if (p != NULL)
        st_clear(start(l, p)); /* the next one tries again */
    env_broadcast(env, &l->idle);
}

static void start_idle_watch(struct lsm *l)
{
    status st;

    if (l->is_watching_idle || l->is_closing || level0_tables(l) < IDLE_TABLES)
        return;
    l->is_watching_idle = true;
    st = env_spawn_service(l->base.env, "idle compaction", idle_fiber, l, NULL);
    if (!st_ok(st)) {
        l->is_watching_idle = false;
        st_clear(st);
    }
}

/* A compaction that lacks disk space would keep its tables away from the work that frees space. */
static bool must_defer(const struct lsm *l)
{
    return l->is_write_blocked || l->trim.is_running || lsm_is_freeing(l);
}

void lsm_start_compaction(struct lsm *l)
{
    struct pick *p;
    status       st = STATUS_OK;

    while (st_ok(st) && l->pick_count < l->compactions_max && !l->is_closing && !must_defer(l) &&
           l->base.state != ENGINE_STOPPED && (p = next_pick(l)) != NULL)
        st = start(l, p);
    st_clear(st); /* the next flush tries again */
    start_idle_watch(l);
}
