/* Spill runs: the writes of a transaction that is larger than memory, stored as private tables.
 *
 * The runs form their own version set. As in the engine, each table is placed as deep as possible
 * above all older tables that it overlaps, so the engine's read paths work here too. The revision
 * takes the place of the timestamp.
 *
 * For ingestion each table must have one entry per key, and only entries that the filter selects.
 * Most tables already qualify and are ingested unchanged. Among the rest, overlapping tables are
 * merged. */
#include "storage/spill_runs.h"

#include "base/assert.h"
#include "base/sort.h"
#include "env/store_thread.h"
#include "storage/lsm/sstable/bloom.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sorted_file_table.h"

enum {
    OUTPUT_SIZE = 1 << 20,
    EXPORT_SIZE = 64 << 10, /* bytes between two yields */
    LAYERS_MAX = 3,         /* overlapping tables left for the engine to compact */
    YIELD_EVERY = 1024,
};

struct engine_runs {
    struct lsm        *lsm;
    struct lsm        *reader; /* for an owner on a worker; NULL before its first read */
    struct version_set set;
    uint64_t           size;
    struct buf gap_start, gap_end; /* no table has a key in [start, end); empty end: unbounded */
    struct lsm_table_value pinned; /* holds the result of the last get, ... */
    struct buf             value;  /* ... or this does */
    struct buf             key;    /* the lookup key, with its key space byte */
    struct lsm_ingestion   ingestion;
    bool                   is_settled, is_ingested, has_ephemeral_key;
};

static struct engine_run_entry entry_of(const struct lsm_entry *e)
{
    return (struct engine_run_entry){.key = slice_from(e->key, 1),
                                     .revision = e->ts,
                                     .tombstone = e->kind == LSM_TOMBSTONE,
                                     .value = e->value};
}

/* ---- opening and closing ---- */

static void file_gone(void *ctx, struct version_file *f)
{
    struct engine_runs *r = ctx;

    if (lsm_is_orphan(r->lsm, f->number, r->is_ingested))
        lsm_delete_table(r->lsm, f);
    else
        lsm_table_close(f->handle);
}

status lsm_runs_open(struct engine *e, struct engine_runs **out)
{
    struct lsm         *l = lsm_of(e);
    struct engine_runs *r = heap_must_alloc(l->heap, 1, sizeof *r);

    r->lsm = r->ingestion.lsm = l;
    version_set_init(&r->set, l->heap, file_gone, r);
    buf_init(&r->key, l->heap);
    buf_init(&r->value, l->heap);
    buf_init(&r->gap_start, l->heap);
    buf_init(&r->gap_end, l->heap);
    *out = r;
    return STATUS_OK;
}

/* Returns the engine or reader for the current thread. A worker's usual reader would keep its table
 * clones past the ingestion, which changes their timestamps. */
static struct lsm *reader_of(struct engine_runs *r)
{
    if (!on_worker())
        return r->lsm;
    if (r->reader == NULL) {
        r->reader = lsm_of(lsm_reader_new(running_worker, &r->lsm->base));
        r->reader->base.env = running_worker;
        r->reader->base.parent = &r->lsm->base;
        ASSERT(r->key.size == 0);
        buf_init(&r->key, r->reader->heap);
        buf_init(&r->value, r->reader->heap);
    }
    return r->reader;
}

static void free_runs(struct engine_runs *r)
{
    version_set_deinit(&r->set, file_gone);
    lsm_ingestion_deinit(&r->ingestion);
    buf_deinit(&r->gap_start);
    buf_deinit(&r->gap_end);
    heap_free(r);
}

STORE_THREAD_CALL_SYNC_VOID(free_runs, (struct engine_runs *, r));

void engine_runs_close(struct engine_runs *r)
{
    if (r == NULL)
        return;
    lsm_table_value_release(&r->pinned);
    buf_deinit(&r->key);
    buf_deinit(&r->value);
    if (r->reader != NULL)
        lsm_reader_free(&r->reader->base);
    VIA_STORE_THREAD(free_runs)(r);
}

void engine_runs_use_ephemeral_key(struct engine_runs *r)
{
    r->has_ephemeral_key = true;
}

/* ---- writing ---- */

/* Encodes entries as tables. Its steps run on another thread, or on this one when the entries are
 * read from tables. Allocated in the engine's heap, which frees the malloc memory if the node is
 * destroyed first. */
struct engine_run_writer {
    struct heap_foreign     foreign; /* the writer */
    struct engine_runs     *runs;
    struct table_file       file;    /* of `writer` */
    struct lsm_ingestion    tables;  /* finished, and not yet handed over */
    bool                    is_last; /* no entries follow those of `next` */
    engine_run_fn          *next;
    void                   *ctx;
    struct engine_run_entry entry;
    bool                    has_entry; /* an entry was fetched and waits for the next table */
    uint64_t                table_size;
    struct table_writer    *writer;     /* NULL between tables */
    struct table_properties properties; /* once the table is finished */
    bool                    is_finished, is_done;
    struct buf              last; /* the last key, once the table is full; uses malloc */
    char                    key[ENGINE_KEY_SIZE_MAX + 1];
};

static void free_writer(struct heap_foreign *f)
{
    struct engine_run_writer *w = CONTAINER_OF(f, struct engine_run_writer, foreign);

    table_writer_free(w->writer);
    buf_deinit(&w->last);
    buf_deinit(&w->file.behind);
}

static void write_entry(struct engine_run_writer *w)
{
    const struct engine_run_entry *from = &w->entry;
    struct lsm_entry               e = {.key = slice_make(w->key, from->key.size + 1),
                                        .ts = from->revision,
                                        .kind = from->tombstone ? LSM_TOMBSTONE : LSM_VALUE,
                                        .value = from->value};

    memcpy(w->key + 1, from->key.data, from->key.size);
    table_writer_add(w->writer, &e);
    w->has_entry = false;
    if (table_writer_size(w->writer) >= w->table_size)
        buf_set(&w->last, from->key);
}

/* Tables end only between different keys. */
static bool ends_before_entry(const struct engine_run_writer *w)
{
    return !table_writer_is_empty(w->writer) &&
           (w->entry.begins_table ||
            (w->last.size > 0 && !slice_eq(buf_slice(&w->last), w->entry.key)));
}

static void writing_step(void *arg)
{
    struct engine_run_writer *w = arg;

    while (table_writer_output(w->writer)->size < OUTPUT_SIZE) {
        if (!w->has_entry)
            w->has_entry = w->next(w->ctx, &w->entry);
        if (!w->has_entry || ends_before_entry(w)) {
            w->is_done = !w->has_entry;
            w->is_finished = (w->has_entry || w->is_last) && !table_writer_is_empty(w->writer);
            if (w->is_finished)
                table_writer_finish(w->writer, &w->properties);
            return;
        }
        write_entry(w);
    }
}

static status begin_table(struct engine_run_writer *w)
{
    struct table_options o;

    TRY_RETURN(table_file_open(w->runs->lsm, TABLE_ADDS_DATA, &w->file));
    if (w->runs->has_ephemeral_key)
        TRY_RETURN(table_file_use_ephemeral_key(&w->file));
    o = table_file_options(&w->file);
    w->writer = table_writer_new(&o);
    buf_reset(&w->last);
    return STATUS_OK;
}

/* Keeps the table if it is finished. */
static void end_table(struct engine_run_writer *w)
{
    if (w->is_finished) {
        struct table_meta meta;

        w->properties.file_size = w->file.offset;
        meta = lsm_meta_of(&w->file, 0, &w->properties);
        lsm_ingestion_add(&w->tables, &meta);
        table_file_close(&w->file);
    }
    table_writer_free(w->writer);
    table_file_abandon(&w->file);
    w->writer = NULL;
    w->file = (struct table_file){0};
    w->is_finished = false;
}

/* Writes all entries of `next`. Unless they are the last, the last table stays open. */
static status write_entries(struct engine_run_writer *w, engine_run_fn *next, void *ctx,
                            bool is_last, bool offload)
{
    w->next = next;
    w->ctx = ctx;
    w->is_last = is_last;
    for (w->is_done = false; !w->is_done;) {
        status st;

        if (w->writer == NULL)
            TRY_RETURN(begin_table(w));
        if (offload)
            env_offload(w->runs->lsm->base.env, ENV_POOL_CPU, writing_step, w);
        else
            writing_step(w);
        st = (w->is_finished ? table_file_write
                             : table_file_write_behind)(&w->file, table_writer_output(w->writer));
        w->is_finished &= st_ok(st);
        TRY_RETURN(st);
        if (w->is_finished)
            end_table(w);
    }
    return STATUS_OK;
}

static void delete_table(struct engine_runs *r, uint64_t number)
{
    lsm_unlink_table(r->lsm, number, ENV_INLINE);
}

struct engine_run_writer *engine_run_writer_open(struct engine_runs *r)
{
    struct engine_run_writer *w = heap_must_alloc(r->lsm->heap, 1, sizeof *w);

    ASSERT(!r->is_settled);
    w->foreign.close = free_writer;
    heap_attach(r->lsm->heap, &w->foreign);
    buf_init(&w->last, NULL);
    w->runs = r;
    w->tables.lsm = r->lsm;
    w->table_size = r->lsm->picker.options.table_size;
    w->key[0] = LSM_SPACE_DATA;
    return w;
}

/* The tables have a new owner. */
static void forget_tables(struct engine_run_writer *w)
{
    lsm_ingestion_deinit(&w->tables);
    w->tables = (struct lsm_ingestion){.lsm = w->runs->lsm};
}

void engine_run_writer_close(struct engine_run_writer *w)
{
    end_table(w);
    for (size_t i = 0; i < w->tables.table_count; i++)
        delete_table(w->runs, w->tables.tables[i].number);
    lsm_ingestion_deinit(&w->tables);
    heap_foreign_close(&w->foreign);
    heap_free(w);
}

/* The tables are newer than all earlier ones, and are disjoint. */
static void add_run(struct engine_runs *r, const struct lsm_ingestion *metas)
{
    struct manifest_edit e;
    struct buf           scratch;

    manifest_edit_init(&e, r->lsm->heap);
    buf_init(&scratch, r->lsm->heap);
    for (size_t i = 0; i < metas->table_count; i++) {
        struct table_meta meta = metas->tables[i];

        meta.level = picker_ingest_level(r->set.current, meta.least, lsm_meta_end(&meta, &scratch),
                                         NULL, NULL, NULL, 0);
        manifest_edit_add(&e, &meta);
        r->size += meta.size;
    }
    version_set_apply(&r->set, &e);
    manifest_edit_deinit(&e);
    buf_deinit(&scratch);
}

/* A load in key order continues after the tables that it wrote last. Remember how far that span is
 * empty, so that its inserts need not search the tables. */
static void find_gap(struct engine_runs *r, slice after)
{
    const struct version *v = r->set.current;

    buf_set(&r->gap_start, slice_from(after, 1));
    buf_put_u8(&r->gap_start, 0);
    buf_reset(&r->gap_end);
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++) {
            const struct table_meta *t = &v->levels[level].tables[i]->meta;
            slice                    least = slice_from(t->least, 1);

            if (slice_cmp(t->greatest, after) > 0 &&
                (r->gap_end.size == 0 || slice_cmp(least, buf_slice(&r->gap_end)) < 0))
                buf_set(&r->gap_end, least);
        }
    }
}

static bool is_in_gap(const struct engine_runs *r, slice key)
{
    return slice_cmp(key, buf_slice(&r->gap_start)) >= 0 &&
           (r->gap_end.size == 0 || slice_cmp(key, buf_slice(&r->gap_end)) < 0);
}

status engine_run_writer_add(struct engine_run_writer *w, engine_run_fn *next, void *ctx,
                             bool is_last)
{
    TRY_RETURN(write_entries(w, next, ctx, is_last, true));
    if (!is_last)
        return STATUS_OK;
    add_run(w->runs, &w->tables);
    if (w->tables.table_count > 0)
        find_gap(w->runs, w->tables.tables[w->tables.table_count - 1].greatest);
    forget_tables(w);
    return STATUS_OK;
}

status engine_runs_write(struct engine_runs *r, engine_run_fn *next, void *ctx)
{
    struct engine_run_writer *w = engine_run_writer_open(r);
    status                    st = engine_run_writer_add(w, next, ctx, true);

    engine_run_writer_close(w);
    return st;
}

/* ---- point lookups ---- */

bool engine_runs_overlap(const struct engine_runs *r, slice start, slice end)
{
    const struct version *v = r->set.current;

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++) {
            const struct table_meta *t = &v->levels[level].tables[i]->meta;

            if (slice_cmp(slice_from(t->greatest, 1), start) >= 0 &&
                key_is_below(slice_from(t->least, 1), end))
                return true;
        }
    }
    return false;
}

static status look_in(struct engine_runs *r, struct lsm *l, struct version_table *vt, uint64_t hash,
                      uint64_t revision)
{
    struct lsm_table *t;

    if (vt->meta.ts_min > revision || !table_meta_covers(&vt->meta, buf_slice(&r->key)))
        return STATUS_OK;
    TRY_RETURN(lsm_table_of(l, vt, &t));
    return lsm_table_get(t, buf_slice(&r->key), hash, revision, &r->pinned);
}

/* The first match is the newest, because revisions never decrease from run to run. */
static status look(struct engine_runs *r, struct lsm *l, uint64_t revision)
{
    const struct version *v = r->set.current;
    uint64_t              hash = bloom_hash(buf_slice(&r->key));

    for (size_t i = 0; i < v->levels[0].count && !r->pinned.found; i++)
        TRY_RETURN(look_in(r, l, v->levels[0].tables[i], hash, revision));
    for (unsigned level = 1; level < LSM_LEVELS && !r->pinned.found; level++) {
        struct version_table *vt = version_find(v, level, buf_slice(&r->key));

        if (vt != NULL)
            TRY_RETURN(look_in(r, l, vt, hash, revision));
    }
    return STATUS_OK;
}

status engine_runs_get(struct engine_runs *r, slice key, uint64_t revision, bool *found,
                       struct engine_run_entry *out)
{
    struct lsm *l = reader_of(r);

    lsm_table_value_release(&r->pinned);
    *found = r->pinned.found = false;
    if (is_in_gap(r, key))
        return STATUS_OK;
    buf_reset(&r->key);
    buf_put_u8(&r->key, LSM_SPACE_DATA);
    buf_append_slice(&r->key, key);
    TRY_RETURN(look(r, l, revision));
    *found = r->pinned.found;
    if (*found) {
        TRY_RETURN(lsm_table_value_load(&r->pinned, &r->value));
        *out = entry_of(&r->pinned.entry);
        out->key = key;
    }
    return STATUS_OK;
}

/* ---- iteration ---- */

struct engine_runs_iter {
    struct engine_runs     *runs;
    struct lsm             *reader;
    struct lsm_state        state;
    struct lsm_cursor      *cursor;
    struct buf              bounds, key;
    struct lsm_span         span;
    struct engine_run_entry entry;
};

status engine_runs_iter_open(struct engine_runs *r, slice start, slice end,
                             struct engine_runs_iter **out)
{
    struct lsm              *l = reader_of(r);
    struct engine_runs_iter *it = heap_must_alloc(l->heap, 1, sizeof *it);
    struct lsm_read_bounds   wanted = {.ts_max = HLC_TS_MAX};
    status                   st;

    it->runs = r;
    it->reader = l;
    it->state.version = version_ref(r->set.current);
    buf_init(&it->bounds, l->heap);
    buf_init(&it->key, l->heap);
    it->span = lsm_span_of(&it->bounds, LSM_SPACE_DATA, start, end);
    wanted.start = it->span.start;
    wanted.end = it->span.end;
    l->readers++;
    st = lsm_state_cursor(l, &it->state, &wanted, &it->cursor);
    if (st_ok(st))
        *out = it;
    else
        engine_runs_iter_close(it);
    return st;
}

STORE_THREAD_CALL_SYNC_VOID(version_unref, (struct version *, v));

void engine_runs_iter_close(struct engine_runs_iter *it)
{
    if (it == NULL)
        return;
    if (it->cursor != NULL)
        it->cursor->ops->close(it->cursor);
    it->reader->readers--;
    if (it->state.version == it->runs->set.current)
        version_unref(it->state.version);
    else /* the last reference may delete files */
        VIA_STORE_THREAD(version_unref)(it->state.version);
    buf_deinit(&it->bounds);
    buf_deinit(&it->key);
    heap_free(it);
}

static status show(struct engine_runs_iter *it, const struct engine_run_entry **out)
{
    const struct lsm_cursor *c = it->cursor;

    *out = NULL;
    if (!c->valid || slice_cmp(c->entry.key, it->span.start) < 0 ||
        slice_cmp(c->entry.key, it->span.end) >= 0)
        return STATUS_OK;
    it->entry = entry_of(&c->entry);
    *out = &it->entry;
    return STATUS_OK;
}

static slice with_space(struct engine_runs_iter *it, slice key)
{
    buf_reset(&it->key);
    buf_put_u8(&it->key, LSM_SPACE_DATA);
    buf_append_slice(&it->key, key);
    return buf_slice(&it->key);
}

status engine_runs_seek(struct engine_runs_iter *it, slice key, const struct engine_run_entry **out)
{
    slice from = with_space(it, key);

    if (slice_cmp(from, it->span.start) < 0)
        from = it->span.start;
    TRY_RETURN(it->cursor->ops->seek(it->cursor, from, HLC_TS_MAX));
    return show(it, out);
}

status engine_runs_seek_before(struct engine_runs_iter *it, slice key,
                               const struct engine_run_entry **out)
{
    slice to = with_space(it, key);

    if (slice_cmp(to, it->span.end) > 0)
        to = it->span.end;
    TRY_RETURN(it->cursor->ops->seek_before(it->cursor, to, HLC_TS_MAX));
    return show(it, out);
}

status engine_runs_next(struct engine_runs_iter *it, const struct engine_run_entry **out)
{
    TRY_RETURN(it->cursor->ops->next(it->cursor));
    return show(it, out);
}

/* ---- finalizing ---- */

/* A maximal group of transitively overlapping tables. */
struct overlap_group {
    const struct table_meta **tables; /* by least key */
    size_t                    count;
    slice                     greatest; /* over all of them */
};

static const struct table_meta **sorted_tables(const struct engine_runs *r, size_t *count)
{
    const struct version     *v = r->set.current;
    const struct table_meta **tables =
        heap_must_alloc(r->lsm->heap, version_table_count(v) + 1, sizeof(struct table_meta *));

    *count = 0;
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++)
            tables[(*count)++] = &v->levels[level].tables[i]->meta;
    }
    sort_stable(r->lsm->heap, tables, *count, sizeof *tables, table_meta_compare, NULL);
    return tables;
}

static struct overlap_group next_group(const struct table_meta **tables, size_t count)
{
    struct overlap_group c = {.tables = tables, .count = 1, .greatest = tables[0]->greatest};

    for (; c.count < count && slice_cmp(tables[c.count]->least, c.greatest) <= 0; c.count++) {
        if (slice_cmp(tables[c.count]->greatest, c.greatest) > 0)
            c.greatest = tables[c.count]->greatest;
    }
    return c;
}

/* Returns whether the tables can be ingested unchanged. */
static bool is_ready(const struct overlap_group *p, const struct engine_runs_filter *f)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct table_meta *t = p->tables[i];

        if (t->keys != t->entries || (p->count > 1 && t->level < LSM_LEVELS - LAYERS_MAX) ||
            !f->all_count(f->ctx, slice_from(t->least, 1), slice_from(t->greatest, 1), t->ts_min,
                          t->ts_max))
            return false;
    }
    return true;
}

/* Produces the surviving entries of a group. */
struct merging {
    struct env                      *env;
    const struct engine_runs_filter *filter;
    struct engine_runs_iter         *it;
    const struct engine_run_entry   *at;       /* NULL: none is left */
    bool                             is_given; /* returned or skipped */
    struct buf                       key;      /* the key returned last */
    size_t                           count;
    status                           st;
};

static bool is_wanted(struct merging *m)
{
    return !slice_eq(m->at->key, buf_slice(&m->key)) &&
           m->filter->counts(m->filter->ctx, m->at->key, m->at->revision);
}

static bool next_merged(void *ctx, struct engine_run_entry *out)
{
    struct merging *m = ctx;

    for (;;) {
        if (m->is_given) /* the previous entry had to stay valid until now */
            m->st = engine_runs_next(m->it, &m->at);
        if (!st_ok(m->st) || m->at == NULL)
            return false;
        if (++m->count % YIELD_EVERY == 0)
            env_yield(m->env);
        m->is_given = true;
        if (is_wanted(m))
            break;
    }
    buf_set(&m->key, m->at->key);
    *out = *m->at;
    return true;
}

/* merging_close() must follow, also after an error. */
static status merging_open(struct merging *m, struct engine_runs *r, const struct overlap_group *p,
                           const struct engine_runs_filter *f)
{
    SCOPED(buf) struct buf end = {.heap = r->lsm->heap};
    slice                  start = slice_from(p->tables[0]->least, 1);

    *m = (struct merging){.env = r->lsm->base.env, .filter = f, .key.heap = r->lsm->heap};
    buf_set(&end, slice_from(p->greatest, 1));
    buf_put_u8(&end, 0);
    TRY_RETURN(engine_runs_iter_open(r, start, buf_slice(&end), &m->it));
    return engine_runs_seek(m->it, start, &m->at);
}

static void merging_close(struct merging *m)
{
    engine_runs_iter_close(m->it);
    buf_deinit(&m->key);
}

static status merge_group(struct engine_runs *r, const struct overlap_group *p,
                          const struct engine_runs_filter *f)
{
    struct engine_run_writer *w = engine_run_writer_open(r);
    struct merging            m;
    status                    st;

    TRY(st, merging_open(&m, r, p, f), out);
    TRY(st, write_entries(w, next_merged, &m, true, false), out);
    TRY(st, m.st, out);
    for (size_t i = 0; i < w->tables.table_count; i++)
        lsm_ingestion_add(&r->ingestion, &w->tables.tables[i]);
    forget_tables(w);
out:
    engine_run_writer_close(w);
    merging_close(&m);
    return st;
}

/* Adds the tables from oldest to newest, which is from the deepest level up. */
static void take_as_is(struct engine_runs *r, const struct overlap_group *p)
{
    for (unsigned level = LSM_LEVELS; level-- > 0;) {
        for (size_t i = 0; i < p->count; i++) {
            if (p->tables[i]->level == level)
                lsm_ingestion_add(&r->ingestion, p->tables[i]);
        }
    }
}

static status sync_table(struct engine_runs *r, uint64_t number)
{
    struct env      *env = r->lsm->base.env;
    char            *path = lsm_table_path(r->lsm, number);
    struct env_file *f = NULL;
    status           st = env_file_open(env, path, ENV_WRITE, &f);

    if (st_ok(st))
        st = env_file_sync(f, ENV_POOL_WRITE);
    env_file_close(f);
    heap_free(path);
    return st;
}

/* The merged tables enter the set too, so that they are deleted with it if the ingestion never
 * happens. */
static void replace_tables(struct engine_runs *r)
{
    struct manifest_edit  e;
    const struct version *v = r->set.current;

    manifest_edit_init(&e, r->lsm->heap);
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++)
            manifest_edit_remove(&e, level, v->levels[level].tables[i]->meta.number);
    }
    for (size_t i = 0; i < r->ingestion.table_count; i++) {
        struct table_meta meta = r->ingestion.tables[i];

        meta.level = 0;
        manifest_edit_add(&e, &meta);
    }
    version_set_apply(&r->set, &e);
    manifest_edit_deinit(&e);
}

status engine_runs_finalize(struct engine_runs *r, const struct engine_runs_filter *f)
{
    size_t                    count;
    const struct table_meta **tables = sorted_tables(r, &count);
    status                    st = STATUS_OK;

    ASSERT(!r->is_settled);
    for (size_t at = 0; st_ok(st) && at < count;) {
        struct overlap_group c = next_group(tables + at, count - at);

        at += c.count;
        if (is_ready(&c, f))
            take_as_is(r, &c);
        else
            st = merge_group(r, &c, f);
    }
    heap_free(tables);
    replace_tables(r);
    r->is_settled = true;
    for (size_t i = 0; st_ok(st) && i < r->ingestion.table_count; i++)
        st = sync_table(r, r->ingestion.tables[i].number);
    return st_ok(st) ? env_sync_dir(r->lsm->base.env, r->lsm->path, ENV_POOL_WRITE) : st;
}

bool engine_runs_span(const struct engine_runs *r, size_t *position, slice *least, slice *greatest)
{
    const struct table_meta *t;

    ASSERT(r->is_settled);
    if (*position == r->ingestion.table_count)
        return false;
    t = &r->ingestion.tables[(*position)++];
    *least = slice_from(t->least, 1);
    *greatest = slice_from(t->greatest, 1);
    return true;
}

/* ---- exporting ---- */

/* Allocated in the engine's heap, which frees the chunk if the node is destroyed first. */
struct exporter {
    struct heap_foreign    foreign;
    struct lsm_table_chunk chunk;
    struct engine_runs    *runs;
    struct buf             items;
    engine_export_fn      *fn;
    void                  *ctx;
};

static void free_chunk(struct heap_foreign *f)
{
    lsm_table_chunk_free(&CONTAINER_OF(f, struct exporter, foreign)->chunk);
}

static status deliver_items(struct exporter *x)
{
    TRY_RETURN(x->fn(x->ctx, buf_slice(&x->items)));
    buf_reset(&x->items);
    env_yield(x->runs->lsm->base.env);
    return STATUS_OK;
}

static status export_blocks(struct exporter *x, struct lsm_table *t)
{
    struct lsm_table_scan *scan = lsm_table_scan_open(t, TABLE_NEWEST);
    status                 st;

    while (st_ok(st = lsm_table_scan_next(scan, EXPORT_SIZE, &x->chunk)) && x->chunk.count > 0) {
        TRY(st, sorted_file_put_chunk(&x->items, lsm_table_seal(t), &x->chunk), out);
        lsm_table_chunk_free(&x->chunk);
        TRY(st, deliver_items(x), out);
    }
out:
    lsm_table_chunk_free(&x->chunk);
    lsm_table_scan_close(scan);
    return st;
}

static status export_entries(struct exporter *x, const struct overlap_group *p,
                             const struct engine_runs_filter *f)
{
    struct engine_run_entry e;
    struct merging          m;
    status                  st;

    TRY(st, merging_open(&m, x->runs, p, f), out);
    while (next_merged(&m, &e)) {
        TRY(st, sorted_file_put(&x->items, e.key, e.tombstone, e.value), out);
        if (x->items.size >= EXPORT_SIZE)
            TRY(st, deliver_items(x), out);
    }
    st = st_ok(m.st) ? deliver_items(x) : m.st;
out:
    merging_close(&m);
    return st;
}

/* A block that points to value blocks is valid only in its own table. */
static status export_group(struct exporter *x, const struct overlap_group *p,
                           const struct engine_runs_filter *f)
{
    const struct table_meta *only = p->tables[0];
    struct lsm_table        *t;

    if (p->count > 1 || !is_ready(p, f))
        return export_entries(x, p, f);
    TRY_RETURN(lsm_table_of(x->runs->lsm,
                            version_find(x->runs->set.current, only->level, only->least), &t));
    return lsm_table_properties(t)->value_blocks > 0 ? export_entries(x, p, f)
                                                     : export_blocks(x, t);
}

status engine_runs_export(struct engine_runs *r, const struct engine_runs_filter *f,
                          engine_export_fn *fn, void *ctx)
{
    struct exporter          *x = heap_must_alloc(r->lsm->heap, 1, sizeof *x);
    size_t                    count;
    const struct table_meta **tables = sorted_tables(r, &count);
    status                    st = STATUS_OK;

    ASSERT(!r->is_settled);
    *x = (struct exporter){
        .foreign.close = free_chunk, .runs = r, .items.heap = r->lsm->heap, .fn = fn, .ctx = ctx};
    heap_attach(r->lsm->heap, &x->foreign);
    for (size_t at = 0; st_ok(st) && at < count;) {
        struct overlap_group group = next_group(tables + at, count - at);

        at += group.count;
        st = export_group(x, &group, f);
    }
    heap_free(tables);
    heap_foreign_close(&x->foreign);
    buf_deinit(&x->items);
    heap_free(x);
    return st;
}

/* ---- the ingestion ---- */

/* Writes a table that has only the range tombstones. */
static status write_clears(struct engine_runs *r, const struct lsm_clear *clears, size_t count,
                           struct table_meta *meta, struct lsm_ingestion *ingestion)
{
    struct table_file       f = {0};
    struct table_writer    *w = NULL;
    struct table_properties p;
    struct table_options    o;
    status                  st = table_file_open(r->lsm, TABLE_ADDS_DATA, &f);

    if (!st_ok(st))
        goto out;
    o = table_file_options(&f);
    w = table_writer_new(&o);
    for (size_t i = 0; i < count; i++)
        table_writer_add_clear(w, &clears[i]);
    table_writer_finish(w, &p);
    TRY(st, table_file_write(&f, table_writer_output(w)), out);
    p.file_size = f.offset;
    *meta = lsm_meta_of(&f, 0, &p);
    lsm_ingestion_add(ingestion, meta);
    st = table_file_finish(&f);
out:
    table_writer_free(w);
    table_file_abandon(&f);
    return st;
}

static status join(struct engine_runs *r, struct lsm_clear *clears, size_t count, hlc_ts ts)
{
    struct lsm_ingestion all = {.lsm = r->lsm, .clears = clears, .clear_count = count};
    struct table_meta    cleared;
    status               st = STATUS_OK;

    if (count > 0) {
        st = write_clears(r, clears, count, &cleared, &all);
        if (st_ok(st))
            st = env_sync_dir(r->lsm->base.env, r->lsm->path, ENV_POOL_WRITE);
    }
    for (size_t i = 0; i < r->ingestion.table_count; i++) {
        struct table_meta meta = r->ingestion.tables[i];

        meta.global_ts = meta.ts_min = meta.ts_max = ts;
        lsm_ingestion_add(&all, &meta);
    }
    if (st_ok(st))
        st = lsm_ingest_tables(&all, 0, 0);
    r->is_ingested = st_ok(st);
    if (count > 0 && all.table_count > 0 &&
        lsm_is_orphan(r->lsm, all.tables[0].number, r->is_ingested))
        delete_table(r, all.tables[0].number);
    lsm_ingestion_deinit(&all);
    return st;
}

status engine_runs_ingest(struct engine_runs *r, const struct engine_runs_clear *clears,
                          size_t clear_count, hlc_ts ts)
{
    struct engine    *e = &r->lsm->base;
    struct lsm_clear *all = heap_must_alloc(r->lsm->heap, clear_count + 1, sizeof *all);
    struct buf       *buffers = heap_must_alloc(r->lsm->heap, clear_count + 1, sizeof *buffers);
    status            st = STATUS_OK;

    ASSERT(r->is_settled && !r->is_ingested);
    if (e->state == ENGINE_STOPPED)
        st = status_new(ST_IO_ERROR, "the store has stopped");
    for (size_t i = 0; i < clear_count; i++) {
        struct lsm_span s;

        buf_init(&buffers[i], r->lsm->heap);
        s = lsm_span_of(&buffers[i], LSM_SPACE_DATA, clears[i].start, clears[i].end);
        all[i] = (struct lsm_clear){.start = s.start, .end = s.end};
    }
    if (st_ok(st))
        st = join(r, all, clear_count, ts);
    for (size_t i = 0; i < clear_count; i++)
        buf_deinit(&buffers[i]);
    heap_free(buffers);
    heap_free(all);
    if (st_ok(st)) {
        metric_add(&e->metrics.ingests, 1);
        metric_add(&e->metrics.ingest_bytes, r->size);
    }
    return st;
}
