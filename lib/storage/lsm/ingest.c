/* Ingestion: one manifest edit adds the tables that a builder has written to the store's directory.
 *
 * Tables are older than any memtable. So memtables that overlap the new tables, or that set the
 * range's applied index, must be flushed before the edit. Otherwise a later flush or log replay
 * would override the ingested data. Commits continue during these flushes, and are blocked only for
 * the last check of the memtable and the edit. No compaction starts during that time, because its
 * output could overlap the new tables. */
#include "base/assert.h"
#include "base/log.h"
#include "env/request.h"
#include "storage/ingest_internal.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_writer.h"

enum {
    OUTPUT_SIZE = 1 << 20,
    OUTPUTS_MIN = 4, /* per table */
    TRIES = 8,       /* attempts before commits are blocked for the flush too */
};

struct lsm_builder {
    struct engine_builder base;
    struct heap_foreign   foreign; /* the writer, which uses malloc */
    struct lsm           *lsm;
    struct arena         *arena; /* backs the range tombstones */
    struct lsm_clear     *clears;
    struct engine_gaps    gaps, meta_gaps; /* that no entry has passed yet */
    struct buf            cut;    /* first key of the current table; clears below it are written */
    struct table_writer  *writer; /* NULL: no table is being written */
    struct table_file     file;
    uint64_t              table_size;
    struct lsm_ingestion  ingestion;   /* the finished tables, by key */
    bool                  is_finished; /* the last table is finished */
};

static struct lsm_builder *builder_of(struct engine_builder *b)
{
    return CONTAINER_OF(b, struct lsm_builder, base);
}

/* ---- tables ---- */

static void free_writer(struct heap_foreign *f)
{
    table_writer_free(CONTAINER_OF(f, struct lsm_builder, foreign)->writer);
    buf_deinit(&CONTAINER_OF(f, struct lsm_builder, foreign)->file.behind);
}

static status begin_table(struct lsm_builder *b)
{
    struct table_options o;

    TRY_RETURN(table_file_open(b->lsm, TABLE_ADDS_DATA, &b->file));
    o = table_file_options(&b->file);
    b->writer = table_writer_new(&o);
    return STATUS_OK;
}

/* Adds the range tombstones between the previous cut and this one (empty: unbounded) to the current
 * table. */
static void add_clears(struct lsm_builder *b, slice cut)
{
    for (size_t i = 0; i < b->ingestion.clear_count; i++) {
        struct lsm_clear c = b->clears[i];

        if (slice_cmp(c.start, buf_slice(&b->cut)) < 0)
            c.start = buf_slice(&b->cut);
        if (cut.size > 0 && slice_cmp(cut, c.end) < 0)
            c.end = cut;
        if (slice_cmp(c.start, c.end) < 0)
            table_writer_add_clear(b->writer, &c);
    }
}

static status note_table(struct lsm_builder *b, const struct table_properties *p)
{
    struct table_meta meta = lsm_meta_of(&b->file, 0, p);

    lsm_ingestion_add(&b->ingestion, &meta);
    b->base.size += meta.size;
    return STATUS_OK;
}

/* Ends the current table before `cut`, which is empty for the last table. */
static status end_table(struct lsm_builder *b, slice cut)
{
    struct table_properties p;
    status                  st;

    add_clears(b, cut);
    if (table_writer_is_empty(b->writer)) {
        table_file_abandon(&b->file);
        st = STATUS_OK;
    } else {
        table_writer_finish(b->writer, &p);
        TRY(st, table_file_write(&b->file, table_writer_output(b->writer)), out);
        p.file_size = b->file.offset;
        TRY(st, note_table(b, &p), out);
        st = table_file_finish(&b->file);
    }
    buf_set(&b->cut, cut);
out:
    table_writer_free(b->writer);
    b->writer = NULL;
    return st;
}

/* A table with both meta keys and versioned keys would overlap all ranges before its own. It would
 * then force a flush, and be compacted with their tables. */
static status end_meta_keys(struct lsm_builder *b)
{
    static const char first_data[] = {LSM_SPACE_DATA};

    if (b->writer == NULL || b->base.last_space != BUILDER_META)
        return STATUS_OK;
    return end_table(b, slice_make(first_data, sizeof first_data));
}

/* A table that extended over a gap would overlap the memtable and the tables of other ranges. */
static status pass_gaps(struct lsm_builder *b, enum lsm_space space, slice key)
{
    struct engine_gaps *gaps = space == LSM_SPACE_META ? &b->meta_gaps : &b->gaps;

    for (; gaps->count > 0 && slice_cmp(key, gaps->bounds[0]) >= 0;
         gaps->bounds += 2, gaps->count--) {
        SCOPED(buf) struct buf cut = {.heap = b->lsm->heap};

        if (b->writer == NULL)
            continue;
        buf_put_u8(&cut, (uint8_t)space);
        buf_append_slice(&cut, gaps->bounds[0]);
        TRY_RETURN(end_table(b, buf_slice(&cut)));
    }
    return STATUS_OK;
}

/* Tables end only between different keys. */
static status ensure_table(struct lsm_builder *b, slice key)
{
    if (b->writer != NULL && table_writer_size(b->writer) >= b->table_size &&
        !slice_eq(slice_from(key, 1), buf_slice(&b->base.last_key)))
        TRY_RETURN(end_table(b, key));
    return b->writer == NULL ? begin_table(b) : STATUS_OK;
}

static status add(struct engine_builder *base, const struct builder_entry *entry)
{
    struct lsm_builder *b = builder_of(base);
    char                scratch[ENGINE_KEY_SIZE_MAX + 1];
    struct lsm_entry    e = {.key = slice_make(scratch, entry->key.size + 1),
                             .ts = entry->ts,
                             .kind = entry->is_tombstone ? LSM_TOMBSTONE : LSM_VALUE,
                             .value = entry->value};

    ASSERT(!b->is_finished);
    scratch[0] = (char)(entry->space == BUILDER_META ? LSM_SPACE_META : LSM_SPACE_DATA);
    memcpy(scratch + 1, entry->key.data, entry->key.size);
    if (entry->space == BUILDER_DATA)
        TRY_RETURN(end_meta_keys(b));
    TRY_RETURN(pass_gaps(b, (enum lsm_space)scratch[0], entry->key));
    TRY_RETURN(ensure_table(b, e.key));
    table_writer_add(b->writer, &e);
    if (table_writer_output(b->writer)->size <=
        MIN((uint64_t)OUTPUT_SIZE, b->table_size / OUTPUTS_MIN))
        return STATUS_OK;
    return table_file_write_behind(&b->file, table_writer_output(b->writer));
}

/* Finishes the last table, which may have only range tombstones, and syncs the directory. */
static status finish(struct lsm_builder *b)
{
    if (b->is_finished)
        return STATUS_OK;
    TRY_RETURN(end_meta_keys(b));
    if (b->writer == NULL)
        TRY_RETURN(begin_table(b));
    TRY_RETURN(end_table(b, SLICE_EMPTY));
    b->is_finished = true;
    return env_sync_dir(b->lsm->base.env, b->lsm->path, ENV_POOL_IO);
}

/* ---- overlap with memtables ---- */

static bool tree_overlaps(const struct page *root, const struct table_meta *t)
{
    const struct page *p;
    struct buf         key;
    unsigned           pos;
    bool               overlaps;

    if (!tree_find(root, t->least, HLC_TS_MAX, &p, &pos))
        return false;
    buf_init(&key, NULL);
    buf_append_slice(&key, page_prefix(p));
    buf_append_slice(&key, page_suffix(p, pos));
    overlaps = table_meta_covers(t, buf_slice(&key));
    buf_deinit(&key);
    return overlaps;
}

static bool clears_overlap(const struct clear_set *c, const struct table_meta *t)
{
    for (size_t i = 0; c != NULL && i < c->count; i++)
        if (table_meta_overlaps(t, c->items[i].start, c->items[i].end))
            return true;
    return false;
}

/* A table with a global timestamp needs no flush: its versions have their own timestamp, so the
 * order of sources does not matter. */
static bool tree_is_in_the_way(const struct page *root, const struct table_meta *t)
{
    return t->global_ts == 0 && tree_overlaps(root, t);
}

/* Returns whether the memtable must be flushed first. `range_id` matters only if `index` is not
 * 0. */
static bool is_in_the_way(const struct lsm_ingestion *j, const struct memtable *m,
                          uint64_t range_id, uint64_t index)
{
    if (index != 0 && umap_has(&m->applied, range_id))
        return true;
    for (size_t i = 0; i < j->table_count; i++) {
        if (tree_is_in_the_way(m->versions.newest.root, &j->tables[i]) ||
            clears_overlap(m->clears, &j->tables[i]))
            return true;
    }
    return false;
}

static bool waiting_is_in_the_way(const struct lsm_ingestion *j, uint64_t range_id, uint64_t index)
{
    LIST_FOR_EACH (it, &j->lsm->waiting) {
        if (is_in_the_way(j, CONTAINER_OF(it, struct memtable, link), range_id, index))
            return true;
    }
    return false;
}

/* Flushes overlapping memtables. Commits may add more meanwhile. Returns after the first failed
 * flush, because on a full disk none may ever succeed. */
static status flush_overlaps(struct lsm_ingestion *j, uint64_t range_id, uint64_t index)
{
    struct lsm *l = j->lsm;
    uint64_t    failures = l->flush_failures, end;

    if (is_in_the_way(j, l->memtable, range_id, index))
        lsm_rotate(l);
    end = l->flushes + l->waiting_count;
    while (l->flushes < end && waiting_is_in_the_way(j, range_id, index)) {
        if (l->base.state == ENGINE_STOPPED)
            return status_new(ST_IO_ERROR, "the store has stopped");
        if (l->flush_failures != failures && !st_ok(l->flush_error))
            return status_wrap(status_copy(l->flush_error),
                               "could not flush the memtables that overlap the ingested tables");
        lsm_start_flush(l);
        env_wait_uncancelled(l->base.env, &l->idle);
    }
    return STATUS_OK;
}

/* ---- the edit ---- */

slice lsm_meta_end(const struct table_meta *t, struct buf *scratch)
{
    if (t->greatest_open)
        return t->greatest;
    buf_set(scratch, t->greatest);
    buf_put_u8(scratch, 0);
    return buf_slice(scratch);
}

/* A table that has only range tombstones, and nothing to hide, is not needed. */
static bool is_needed(const struct version *v, const struct table_meta *t,
                      const struct manifest_edit *e)
{
    if (t->entries > 0)
        return true;
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        size_t first, count = version_overlaps(v, level, t->least, t->greatest, &first);

        for (size_t i = first; i < first + count; i++) {
            const struct table_meta *other = &v->levels[level].tables[i]->meta;

            if (table_meta_overlaps(other, t->least, t->greatest) &&
                !manifest_edit_removes(e, other))
                return true;
        }
    }
    return false;
}

/* Where ingested tables overlap, the later one is newer and must be placed higher. */
static void put_above_earlier(struct table_meta *t, const struct manifest_edit *e)
{
    for (size_t i = 0; i < e->added_count && t->level > 0; i++) {
        const struct table_meta *earlier = &e->added[i];

        if (earlier->level <= t->level && !table_meta_is_before(earlier, t) &&
            !table_meta_is_before(t, earlier))
            t->level = earlier->level > 0 ? earlier->level - 1 : 0;
    }
}

/* Removes the tables that the range tombstones cover completely, and places each new table as deep
 * as possible. */
static void make_edit(struct lsm_ingestion *j, struct manifest_edit *e)
{
    struct lsm           *l = j->lsm;
    const struct version *v = l->set.current;
    struct buf            scratch;

    buf_init(&scratch, l->heap);
    for (size_t i = 0; i < j->clear_count; i++) {
        struct lsm_span s = {.start = j->clears[i].start, .end = j->clears[i].end};

        lsm_remove_inside(v, v, &s, e);
    }
    for (size_t i = 0; i < j->table_count; i++) {
        struct table_meta *t = &j->tables[i];

        t->level = picker_ingest_level(v, t->least, lsm_meta_end(t, &scratch), e, j->passable,
                                       l->picks, l->pick_count);
        put_above_earlier(t, e);
        if (is_needed(v, t, e))
            manifest_edit_add(e, t);
    }
    buf_deinit(&scratch);
}

/* From here until the edit is applied, iterators may or may not see the tables. */
static void freeze_gaps(const struct lsm_ingestion *j)
{
    struct gaps           *gaps = &j->lsm->base.history.gaps;
    SCOPED(buf) struct buf scratch = {0};

    buf_init(&scratch, j->lsm->heap);
    gaps->is_frozen = true;
    for (size_t i = 0; i < j->table_count; i++) {
        const struct table_meta *t = &j->tables[i];
        slice                    end = lsm_meta_end(t, &scratch);

        gaps->latest = MAX(gaps->latest, t->ts_max);
        if (end.data[0] != LSM_SPACE_META)
            gaps_note_span(
                gaps, t->least.data[0] == LSM_SPACE_META ? SLICE_EMPTY : slice_from(t->least, 1),
                slice_from(end, 1));
    }
}

/* An edit that was queued after one of a compaction or a drop may be rejected. On the retry no edit
 * is ahead of it. */
static status install(struct lsm_ingestion *j, uint64_t range_id, uint64_t index)
{
    struct lsm          *l = j->lsm;
    struct manifest_edit e;
    struct version      *v;
    bool                 again;
    status               st;

    freeze_gaps(j);
    do {
        manifest_edit_init(&e, l->heap);
        v = version_ref(l->set.current);
        make_edit(j, &e);
        if (index != 0)
            manifest_edit_set_applied(&e, range_id, index);
        st = lsm_edit(l, &e);
        again = status_code(st) == ST_CORRUPT && v != l->set.current;
        l->drops += e.removed_count;
        version_unref(v);
        manifest_edit_deinit(&e);
        if (again)
            st_clear(st);
    } while (again);
    l->base.history.gaps.is_frozen = false;
    engine_note_span(&l->base, SLICE_EMPTY, SLICE_EMPTY);
    engine_survey_tables(&l->base);
    return st;
}

/* ---- the ingestion ---- */

void lsm_await_writes(struct lsm *l)
{
    while (l->is_write_blocked)
        env_wait_uncancelled(l->base.env, &l->idle);
}

static void block_writes(struct lsm *l)
{
    l->is_write_blocked = true;
}

static void unblock_writes(struct lsm *l)
{
    l->is_write_blocked = false;
    env_broadcast(l->base.env, &l->idle);
    lsm_start_compaction(l);
}

/* Blocks new writes and waits for those in flight. Sets *again if some of them overlap. */
static status try_ingest(struct lsm_ingestion *j, uint64_t range_id, uint64_t index, bool is_last,
                         bool *again)
{
    struct lsm *l = j->lsm;

    *again = false;
    TRY_RETURN(durable_commit(l->log, SLICE_EMPTY, true));
    if (is_in_the_way(j, l->memtable, range_id, index) ||
        waiting_is_in_the_way(j, range_id, index)) {
        *again = !is_last;
        if (*again)
            return STATUS_OK;
        TRY_RETURN(flush_overlaps(j, range_id, index));
    }
    return install(j, range_id, index);
}

static status ingest_locked(struct lsm_ingestion *j, uint64_t range_id, uint64_t index)
{
    struct lsm *l = j->lsm;
    status      st;
    bool        again = true;

    for (unsigned tries = 1; again; tries++) {
        TRY_RETURN(flush_overlaps(j, range_id, index));
        block_writes(l);
        st = try_ingest(j, range_id, index, tries == TRIES, &again);
        if (st_ok(st) && !again && index != 0)
            applied_set(applied_of(&l->applied, range_id, index), index, APPLY_SYNCED);
        unblock_writes(l);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

status lsm_ingest_tables(struct lsm_ingestion *j, uint64_t range_id, uint64_t index)
{
    struct env *env = j->lsm->base.env;
    bool        cancellable = env_set_cancellable(env, false);
    status      st = env_mutex_lock(env, &j->lsm->ingest_lock, 0);

    if (st_ok(st)) {
        st = ingest_locked(j, range_id, index);
        env_mutex_unlock(env, &j->lsm->ingest_lock);
        j->lsm->trim.is_wanted = j->lsm->trim.is_wanted || j->clear_count > 0;
        st_clear(durable_fill_ballast(j->lsm->log, ENV_POOL_WRITE)); /* the store has grown */
    }
    env_set_cancellable(env, cancellable);
    return st;
}

void lsm_ingestion_add(struct lsm_ingestion *j, const struct table_meta *t)
{
    HEAP_GROW(j->lsm->heap, j->tables, j->table_count, j->table_capacity);
    table_meta_copy(j->lsm->heap, t, &j->tables[j->table_count++]);
}

void lsm_ingestion_deinit(struct lsm_ingestion *j)
{
    for (size_t i = 0; i < j->table_count; i++)
        table_meta_free(&j->tables[i]);
    heap_free(j->tables);
    j->tables = NULL;
    j->table_count = j->table_capacity = 0;
}

static status ingest(struct engine_builder *base, uint64_t range_id, uint64_t index)
{
    struct lsm_builder *b = builder_of(base);
    struct env         *env = b->lsm->base.env;
    bool                cancellable = env_set_cancellable(env, false);
    status              st = finish(b);

    env_set_cancellable(env, cancellable);
    return st_ok(st) ? lsm_ingest_tables(&b->ingestion, range_id, index) : st;
}

/* ---- opening and closing ---- */

bool lsm_is_orphan(const struct lsm *l, uint64_t number, bool is_ingested)
{
    return !umap_has(&l->set.files, number) && (is_ingested || !manifest_has_failed(l->manifest));
}

static void close(struct engine_builder *base)
{
    struct lsm_builder *b = builder_of(base);

    table_file_abandon(&b->file);
    heap_foreign_close(&b->foreign);
    for (size_t i = 0; i < b->ingestion.table_count; i++) {
        uint64_t number = b->ingestion.tables[i].number;

        if (lsm_is_orphan(b->lsm, number, b->base.is_ingested))
            lsm_unlink_table(b->lsm, number, ENV_INLINE);
    }
    lsm_ingestion_deinit(&b->ingestion);
    arena_free(b->arena);
    buf_deinit(&b->cut);
    heap_free(b);
}

static const struct builder_ops ops = {.add = add, .ingest = ingest, .close = close};

/* Appends a range tombstone, or extends the last one if they are adjacent. */
static void append_clear(struct lsm_builder *b, enum lsm_space space, slice start, slice end)
{
    SCOPED(buf) struct buf keys = {.heap = b->lsm->heap};
    struct lsm_span        s = lsm_span_of(&keys, space, start, end);
    size_t                *count = &b->ingestion.clear_count;

    if (*count == 0 || !slice_eq(b->clears[*count - 1].end, s.start))
        b->clears[(*count)++] = (struct lsm_clear){.start = arena_copy(b->arena, s.start)};
    b->clears[*count - 1].end = arena_copy(b->arena, s.end);
}

static void set_clears(struct lsm_builder *b, const struct engine_builder_options *o)
{
    b->clears = ARENA_ARRAY(b->arena, struct lsm_clear, o->meta_gaps.count + o->gaps.count + 2);
    b->ingestion.clears = b->clears;
    for (size_t i = 0; o->replaces_meta && i <= o->meta_gaps.count; i++)
        append_clear(b, LSM_SPACE_META, gaps_span_start(o->meta_gaps, i, o->meta_start),
                     gaps_span_end(o->meta_gaps, i, o->meta_end));
    for (size_t i = 0; o->replaces && i <= o->gaps.count; i++)
        append_clear(b, LSM_SPACE_DATA, gaps_span_start(o->gaps, i, o->start),
                     gaps_span_end(o->gaps, i, o->end));
}

status lsm_builder_open(struct engine *e, const struct engine_builder_options *o,
                        struct engine_builder **out)
{
    struct lsm         *l = lsm_of(e);
    struct lsm_builder *b = heap_must_alloc(l->heap, 1, sizeof *b);

    b->base.ops = &ops;
    b->foreign.close = free_writer;
    heap_attach(l->heap, &b->foreign);
    b->lsm = b->ingestion.lsm = l;
    b->table_size = picker_table_size(&l->picker, l->set.current->levels[LSM_LEVELS - 1].size);
    b->arena = arena_new(l->heap, NULL);
    b->gaps = o->gaps;
    b->meta_gaps = o->meta_gaps;
    buf_init(&b->cut, l->heap);
    set_clears(b, o);
    *out = &b->base;
    return STATUS_OK;
}
