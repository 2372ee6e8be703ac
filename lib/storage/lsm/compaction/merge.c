#include "storage/lsm/compaction/merge.h"

#include "base/assert.h"
#include "base/heap.h"
#include "env/job_pace.h"
#include "storage/knobs.h"
#include "storage/lsm/sstable/row_group.h"

enum { OUTPUT_SIZE = 1 << 20 }; /* output to accumulate for one write */

/* Bytes of a table with some of its data blocks. */
struct chunk {
    struct list          link;
    struct table_seal    seal;
    uint64_t             offset;
    struct buf           bytes;
    struct block_handle *blocks;
    size_t               count;
};

struct source {
    struct list         chunks; /* the first is being read */
    size_t              block_next;
    bool                has_ended;
    struct block       *block;
    struct block_cursor at;
    struct block       *value; /* the value block or row chunk of the entry at the cursor */
    struct chunk_place  rows;  /* of that row chunk */
    struct lsm_entry    entry;
    bool                is_shown; /* `entry` is the source's next entry */

    struct lsm_clear *clears;
    size_t clear_count, clear_at; /* those before clear_at end at or before all remaining keys */
    struct buf clear_keys;
};

struct merge {
    struct merge_options options;
    struct source       *sources;
    size_t              *order; /* sources that have an entry, least entry first */
    size_t               order_count;
    size_t               loading; /* at the start: sources before it are loaded or ended */
    struct block_codec  *codec;
    struct source        newer; /* only range tombstones, from sources outside the merge */

    struct gc_threshold *gc;
    size_t               gc_at;
    struct buf           gc_keys;

    /* the key being merged */
    struct buf key;
    bool       any_key;
    hlc_ts     last_ts; /* of the last entry that was not shadowed */
    bool       any_version;
    hlc_ts     threshold;
    bool       has_kept;    /* its newest version at or below the threshold was seen */
    int        older_holds; /* -1: not computed yet */
    bool       is_waiting;  /* the least entry is kept, and waits for an output table */

    struct buf               grouped_upto; /* the last key of the row groups that have begun */
    struct pick_older_cursor older;
    struct pick_cutter       cutter;
    size_t                   cut_at; /* the next of options.cuts */

    /* the union of all sources' range tombstones, split where outputs end */
    struct lsm_clear *clears;
    size_t            clear_count, clear_at;
    struct buf        clear_from; /* start of the unwritten part of clears[clear_at], or empty */

    struct table_writer *writer;
    struct table_options table;
    bool                 table_is_given;
    bool                 is_finished; /* the writer is finished; the caller takes its last bytes */
    struct table_properties properties;
    struct buf              bound; /* the next output begins here */
};

/* ---- creating and freeing ---- */

static slice copy_key(struct buf *keys, slice key)
{
    size_t at = keys->size;

    ASSERT(keys->capacity - at >= key.size); /* reserved, so that pointers into it stay valid */
    buf_append_slice(keys, key);
    return slice_make(keys->data + at, key.size);
}

static void copy_thresholds(struct merge *m, const struct gc_threshold *gc, size_t count)
{
    size_t size = 1;

    for (size_t i = 0; i < count; i++)
        size += gc[i].start.size + gc[i].end.size;
    buf_init(&m->gc_keys, NULL);
    (void)buf_reserve(&m->gc_keys, size);
    m->gc = heap_must_alloc(NULL, count + 1, sizeof *m->gc);
    for (size_t i = 0; i < count; i++)
        m->gc[i] = (struct gc_threshold){.start = copy_key(&m->gc_keys, gc[i].start),
                                         .end = copy_key(&m->gc_keys, gc[i].end),
                                         .ts = gc[i].ts};
}

static void copy_clears(struct source *s, const struct lsm_clear *clears, size_t count)
{
    size_t size = 1;

    ASSERT(s->clears == NULL);
    for (size_t i = 0; i < count; i++)
        size += clears[i].start.size + clears[i].end.size;
    (void)buf_reserve(&s->clear_keys, size);
    s->clears = heap_must_alloc(NULL, count + 1, sizeof *s->clears);
    for (size_t i = 0; i < count; i++)
        s->clears[i] = (struct lsm_clear){.start = copy_key(&s->clear_keys, clears[i].start),
                                          .end = copy_key(&s->clear_keys, clears[i].end)};
    s->clear_count = count;
}

struct merge *merge_new(const struct merge_options *options)
{
    struct merge *m = heap_must_alloc(NULL, 1, sizeof *m);

    m->options = *options;
    m->sources = heap_must_alloc(NULL, options->source_count, sizeof *m->sources);
    m->order = heap_must_alloc(NULL, options->source_count, sizeof *m->order);
    for (size_t i = 0; i < options->source_count; i++) {
        list_init(&m->sources[i].chunks);
        block_cursor_init(&m->sources[i].at, NULL);
        buf_init(&m->sources[i].clear_keys, NULL);
    }
    m->codec = block_codec_new(NULL);
    copy_clears(&m->newer, options->pick->hidden, options->pick->hidden_count);
    copy_thresholds(m, options->gc, options->gc_count);
    buf_init(&m->key, NULL);
    buf_init(&m->clear_from, NULL);
    buf_init(&m->bound, NULL);
    buf_init(&m->grouped_upto, NULL);
    return m;
}

static void chunk_free(struct chunk *c)
{
    list_remove(&c->link);
    buf_deinit(&c->bytes);
    heap_free(c->blocks);
    heap_free(c);
}

static void source_free(struct source *s)
{
    while (!list_empty(&s->chunks))
        chunk_free(CONTAINER_OF(s->chunks.next, struct chunk, link));
    block_cursor_deinit(&s->at);
    heap_free(s->block);
    heap_free(s->value);
    heap_free(s->clears);
    buf_deinit(&s->clear_keys);
}

void merge_free(struct merge *m)
{
    if (m == NULL)
        return;
    for (size_t i = 0; i < m->options.source_count; i++)
        source_free(&m->sources[i]);
    table_writer_free(m->writer);
    block_codec_free(m->codec);
    heap_free(m->sources);
    heap_free(m->order);
    heap_free(m->gc);
    heap_free(m->clears);
    heap_free(m->newer.clears);
    buf_deinit(&m->newer.clear_keys);
    buf_deinit(&m->gc_keys);
    buf_deinit(&m->key);
    buf_deinit(&m->clear_from);
    buf_deinit(&m->bound);
    buf_deinit(&m->grouped_upto);
    heap_free(m);
}

/* ---- inputs ---- */

/* Adds a range tombstone to the union, which stays sorted and disjoint. */
static void unite(struct merge *m, const struct lsm_clear *c)
{
    struct lsm_clear *all = heap_must_alloc(NULL, m->clear_count + 1, sizeof *all);
    struct lsm_clear  wide = *c;
    size_t            n = 0, i = 0;

    for (; i < m->clear_count && slice_cmp(m->clears[i].end, wide.start) < 0; i++)
        all[n++] = m->clears[i];
    for (; i < m->clear_count && slice_cmp(m->clears[i].start, wide.end) <= 0; i++) {
        if (slice_cmp(m->clears[i].start, wide.start) < 0)
            wide.start = m->clears[i].start;
        if (slice_cmp(m->clears[i].end, wide.end) > 0)
            wide.end = m->clears[i].end;
    }
    all[n++] = wide;
    for (; i < m->clear_count; i++)
        all[n++] = m->clears[i];
    heap_free(m->clears);
    m->clears = all;
    m->clear_count = n;
}

void merge_add_clears(struct merge *m, size_t source, const struct lsm_clear *clears, size_t count)
{
    struct source *s = &m->sources[source];

    copy_clears(s, clears, count);
    for (size_t i = 0; i < count; i++)
        unite(m, &s->clears[i]);
}

void merge_feed(struct merge *m, size_t source, const struct table_seal *seal, uint64_t offset,
                struct buf *bytes, const struct block_handle *blocks, size_t count)
{
    struct chunk *c = heap_must_alloc(NULL, 1, sizeof *c);

    ASSERT(count > 0);
    ASSERT(!m->sources[source].has_ended);
    c->seal = *seal;
    c->offset = offset;
    c->bytes = *bytes;
    buf_init(bytes, NULL);
    c->blocks = heap_must_alloc(NULL, count, sizeof *c->blocks);
    memcpy(c->blocks, blocks, count * sizeof *blocks);
    c->count = count;
    list_push_back(&m->sources[source].chunks, &c->link);
}

void merge_end_source(struct merge *m, size_t source)
{
    m->sources[source].has_ended = true;
}

/* Open a block of the chunk; *out is the caller's to free. */
static status open_block(struct merge *m, const struct chunk *c, const struct block_handle *h,
                         struct block **out)
{
    struct block *b;
    status        st;

    if (h->offset < c->offset || h->offset + h->size > c->offset + c->bytes.size)
        return status_new(ST_CORRUPT,
                          "table %llu references a block outside the expected byte range",
                          (unsigned long long)c->seal.number);
    job_pace();
    b = block_new(NULL, h->raw_size);
    if (b == NULL)
        return STATUS_OOM;
    st = block_open(m->codec, &c->seal, h,
                    slice_make(c->bytes.data + (h->offset - c->offset), h->size), b);
    if (!st_ok(st)) {
        heap_free(b);
        return status_wrap(st, "table %llu, block at %llu", (unsigned long long)c->seal.number,
                           (unsigned long long)h->offset);
    }
    *out = b;
    return STATUS_OK;
}

static status load_from_group(struct merge *m, const struct chunk *c, struct source *s)
{
    if (s->at.pos == 0 || s->at.pos == s->rows.to) {
        s->rows = row_group_find_row(block_columns(s->block), s->at.pos);
        heap_free(s->value);
        s->value = NULL;
        TRY_RETURN(open_block(m, c, &s->rows.handle, &s->value));
        TRY_RETURN(block_load_chunk(s->value));
        TRY_RETURN(chunk_check_place(s->value, &s->rows));
    }
    s->entry.value = chunk_value(s->value, &s->rows, s->at.pos);
    return STATUS_OK;
}

/* Makes the cursor's entry the source's next entry. */
static status show(struct merge *m, struct source *s)
{
    const struct chunk *c = CONTAINER_OF(s->chunks.next, struct chunk, link);

    block_cursor_load(&s->at);
    s->entry = s->at.entry;
    if (c->seal.global_ts != 0)
        s->entry.ts = c->seal.global_ts;
    s->is_shown = true;
    if (s->block->is_group)
        return load_from_group(m, c, s);
    if (!s->at.is_out_of_line)
        return STATUS_OK;
    heap_free(s->value);
    s->value = NULL;
    TRY_RETURN(open_block(m, c, &s->at.value_handle, &s->value));
    TRY_RETURN(block_check_whole(s->value));
    s->entry.value = block_raw(s->value);
    return STATUS_OK;
}

/* Advances the source. If it has no entry afterwards, it has ended or *needs_input is set. */
static status advance(struct merge *m, struct source *s, bool *needs_input)
{
    *needs_input = s->is_shown = false;
    if (s->at.valid)
        block_cursor_next(&s->at);
    while (!s->at.valid) {
        struct chunk *c;

        if (list_empty(&s->chunks)) {
            *needs_input = !s->has_ended;
            return STATUS_OK;
        }
        c = CONTAINER_OF(s->chunks.next, struct chunk, link);
        if (s->block_next == c->count) {
            block_cursor_set(&s->at, NULL);
            chunk_free(c);
            s->block_next = 0;
            continue;
        }
        block_cursor_set(&s->at, NULL);
        heap_free(s->block);
        s->block = NULL;
        TRY_RETURN(open_block(m, c, &c->blocks[s->block_next++], &s->block));
        TRY_RETURN(block_load(s->block, 0));
        block_cursor_set(&s->at, s->block);
        block_cursor_first(&s->at);
    }
    return show(m, s);
}

/* For equal entries the newer source sorts first, so that it wins. */
static bool is_before(const struct merge *m, size_t a, size_t b)
{
    const struct lsm_entry *x = &m->sources[a].entry, *y = &m->sources[b].entry;
    int                     c = lsm_entry_cmp(x->key, x->ts, y->key, y->ts);

    return c != 0 ? c < 0 : a < b;
}

/* Inserts `source` into order[from ...], which is otherwise sorted. */
static void place(struct merge *m, size_t from, size_t source)
{
    while (from + 1 < m->order_count && is_before(m, m->order[from + 1], source)) {
        m->order[from] = m->order[from + 1];
        from++;
    }
    m->order[from] = source;
}

/* Loads the first entry of each source that has not started. */
static status load_sources(struct merge *m, bool *needs_input, size_t *source)
{
    for (; m->loading < m->options.source_count; m->loading++) {
        struct source *s = &m->sources[m->loading];

        TRY_RETURN(advance(m, s, needs_input));
        *source = m->loading;
        if (*needs_input)
            return STATUS_OK;
        if (!s->is_shown)
            continue;
        memmove(m->order + 1, m->order, m->order_count * sizeof *m->order);
        m->order_count++;
        place(m, 0, m->loading);
    }
    return STATUS_OK;
}

/* ---- dropping entries ---- */

static bool is_cleared_by(struct source *s, slice key)
{
    while (s->clear_at < s->clear_count && slice_cmp(s->clears[s->clear_at].end, key) <= 0)
        s->clear_at++;
    return s->clear_at < s->clear_count && slice_cmp(s->clears[s->clear_at].start, key) <= 0;
}

static bool is_cleared(struct merge *m, size_t source, slice key)
{
    if (is_cleared_by(&m->newer, key))
        return true;
    if (m->clear_count == 0)
        return false;
    for (size_t i = 0; i < source; i++) {
        if (is_cleared_by(&m->sources[i], key))
            return true;
    }
    return false;
}

static hlc_ts threshold_at(struct merge *m, slice key)
{
    while (m->gc_at < m->options.gc_count && slice_cmp(m->gc[m->gc_at].end, key) <= 0)
        m->gc_at++;
    if (m->gc_at == m->options.gc_count || slice_cmp(m->gc[m->gc_at].start, key) > 0 ||
        key.data[0] != LSM_SPACE_DATA)
        return 0;
    return m->options.gc_max > 0 ? m->gc[m->gc_at].ts : 0;
}

static void begin_key(struct merge *m, slice key)
{
    buf_set(&m->key, key);
    m->any_key = true;
    m->any_version = m->has_kept = false;
    m->threshold = threshold_at(m, key);
    m->older_holds = -1;
}

static bool older_holds(struct merge *m)
{
    if (m->older_holds < 0)
        m->older_holds = pick_older_holds(m->options.pick, &m->older, buf_slice(&m->key));
    return m->older_holds;
}

/* Returns whether a version at or below the threshold is invisible to all readers. */
static bool is_garbage(struct merge *m, const struct lsm_entry *e)
{
    if (e->ts > m->threshold)
        return false;
    if (m->has_kept)
        return true;
    m->has_kept = true;
    return e->kind == LSM_TOMBSTONE && e->ts <= m->options.gc_max && !older_holds(m);
}

/* Whether the entry goes into the output; begin_key() was called for its key. */
static bool is_wanted(struct merge *m, size_t source)
{
    const struct lsm_entry *e = &m->sources[source].entry;

    if ((m->any_version && m->last_ts == e->ts) || is_cleared(m, source, e->key))
        return false;
    m->any_version = true;
    m->last_ts = e->ts;
    if (e->kind == LSM_CLEARED)
        return older_holds(m);
    if (m->threshold != 0 && is_garbage(m, e))
        return false;
    return true;
}

/* ---- outputs ---- */

/* Finds the next part of a range tombstone before `end` (empty: unbounded) that may hide older
 * data, and stores it in *out. Skips those that hide nothing. Returns false if there is none. */
static bool next_clear(struct merge *m, slice end, struct lsm_clear *out)
{
    for (; m->clear_at < m->clear_count; m->clear_at++, buf_reset(&m->clear_from)) {
        const struct lsm_clear *c = &m->clears[m->clear_at];

        out->start = m->clear_from.size > 0 ? buf_slice(&m->clear_from) : c->start;
        out->end = c->end;
        if (end.size > 0 && slice_cmp(out->start, end) >= 0)
            return false;
        if (end.size > 0 && slice_cmp(out->end, end) > 0)
            out->end = end;
        if (pick_older_overlaps(m->options.pick, out->start, out->end))
            return true;
        if (out->end.size != c->end.size || slice_cmp(out->end, c->end) != 0) {
            buf_set(&m->clear_from, out->end);
            return false;
        }
    }
    return false;
}

static void clear_taken(struct merge *m, const struct lsm_clear *part)
{
    const struct lsm_clear *c = &m->clears[m->clear_at];

    if (slice_cmp(part->end, c->end) < 0) {
        struct buf from;

        buf_init(&from, NULL);
        buf_append_slice(&from, part->end);
        buf_deinit(&m->clear_from);
        m->clear_from = from;
    } else {
        m->clear_at++;
        buf_reset(&m->clear_from);
    }
}

/* Writes the range tombstones before `end` (empty: all) to the output. Returns true if one needs an
 * output table and none is open. */
static bool write_clears(struct merge *m, slice end)
{
    struct lsm_clear part;

    while (next_clear(m, end, &part)) {
        if (m->writer == NULL)
            return true;
        table_writer_add_clear(m->writer, &part);
        clear_taken(m, &part);
    }
    return false;
}

static bool open_table(struct merge *m)
{
    if (m->writer != NULL)
        return true;
    if (!m->table_is_given)
        return false;
    m->table_is_given = false;
    m->writer = table_writer_new(&m->table);
    return true;
}

/* Row groups are kept, and include the new rows that fall into them. */
static void note_group(struct merge *m, const struct source *s)
{
    const struct column_block *g = block_columns(s->block);
    SCOPED(buf) struct buf     last = {0};

    buf_set(&last, column_block_prefix(g));
    buf_append_slice(&last, column_string(g, &g->keys, g->count - 1u));
    if (slice_cmp(buf_slice(&last), buf_slice(&m->grouped_upto)) > 0)
        buf_set(&m->grouped_upto, buf_slice(&last));
}

static void write_entry(struct merge *m, const struct lsm_entry *e)
{
    if (m->options.pick->makes_groups || m->grouped_upto.size > 0)
        table_writer_expect_scans(m->writer,
                                  m->options.pick->makes_groups ||
                                      slice_cmp(e->key, buf_slice(&m->grouped_upto)) <= 0);
    if (e->kind == LSM_TOMBSTONE && !older_holds(m))
        table_writer_bury(m->writer, e);
    else
        table_writer_add(m->writer, e);
}

static void finish_table(struct merge *m)
{
    table_writer_finish(m->writer, &m->properties);
    m->is_finished = true;
}

void merge_begin_table(struct merge *m, const struct table_options *table)
{
    m->table = *table;
    m->table_is_given = true;
}

struct buf *merge_output(struct merge *m)
{
    return m->writer != NULL ? table_writer_output(m->writer) : NULL;
}

const struct table_properties *merge_table(const struct merge *m)
{
    ASSERT(m->is_finished);
    return &m->properties;
}

/* Whether the output must end before the entry, which begins another key. */
static bool is_cut_due(struct merge *m, slice key)
{
    uint64_t size = m->writer == NULL ? 0 : table_writer_size(m->writer);
    bool     overlaps = pick_cutter_before(m->options.pick, &m->cutter, key, size);

    if (m->writer == NULL)
        return false;
    if (!overlaps && !KNOB_HIT(TABLE_SIZE, size >= m->options.table_size))
        return false;
    if (!overlaps)
        pick_cutter_restart(m->options.pick, &m->cutter, key);
    return true;
}

/* ---- the step ---- */

/* Writes the range tombstones before `end` (empty: all), and finishes the output. MERGE_DONE: nothing
 * was left. */
static enum merge_state finish_before(struct merge *m, slice end)
{
    if (write_clears(m, end)) {
        if (!open_table(m))
            return MERGE_NEED_TABLE;
        (void)write_clears(m, end);
    }
    if (m->writer == NULL)
        return MERGE_DONE;
    finish_table(m);
    return MERGE_TABLE_DONE;
}

/* Ends the outputs at the cuts up to `key` (empty: all). If false, the step must return *state. */
static bool pass_cuts(struct merge *m, slice key, enum merge_state *state)
{
    for (; m->cut_at < m->options.cut_count; m->cut_at++) {
        slice cut = m->options.cuts[m->cut_at];

        if (key.size > 0 && slice_cmp(key, cut) < 0)
            break;
        *state = finish_before(m, cut);
        if (*state != MERGE_DONE)
            return false;
    }
    return true;
}

/* Prepares the output for the least entry. Returns false if a table ended before that entry. */
static bool reach_least(struct merge *m, enum merge_state *state)
{
    const struct lsm_entry *e = &m->sources[m->order[0]].entry;

    if (!m->any_key || !slice_eq(buf_slice(&m->key), e->key)) {
        if (!pass_cuts(m, e->key, state))
            return false;
        if (is_cut_due(m, e->key)) {
            (void)write_clears(m, e->key);
            finish_table(m);
            *state = MERGE_TABLE_DONE;
            return false;
        }
        begin_key(m, e->key);
    }
    return true;
}

static status step_on(struct merge *m, bool *needs_input)
{
    size_t source = m->order[0];

    TRY_RETURN(advance(m, &m->sources[source], needs_input));
    if (m->sources[source].is_shown) {
        place(m, 0, source);
    } else if (!*needs_input) {
        m->order_count--;
        memmove(m->order, m->order + 1, m->order_count * sizeof *m->order);
    }
    return STATUS_OK;
}

/* The caller has taken the table that the previous step finished. */
static void drop_finished(struct merge *m)
{
    if (!m->is_finished)
        return;
    ASSERT(table_writer_output(m->writer)->size == 0);
    table_writer_free(m->writer);
    m->writer = NULL;
    m->is_finished = false;
}

status merge_step(struct merge *m, enum merge_state *state, size_t *source)
{
    bool needs_input = false;

    drop_finished(m);
    TRY_RETURN(load_sources(m, &needs_input, source));
    while (!needs_input && m->order_count > 0) {
        if (!m->sources[m->order[0]].is_shown) { /* it needed input, and has been fed */
            *source = m->order[0];
            TRY_RETURN(step_on(m, &needs_input));
            continue;
        }
        if (!reach_least(m, state))
            return STATUS_OK;
        *source = m->order[0];
        if (m->sources[*source].at.pos == 0 && m->sources[*source].block->is_group)
            note_group(m, &m->sources[*source]);
        if (m->is_waiting || is_wanted(m, *source)) {
            m->is_waiting = !open_table(m);
            if (m->is_waiting) {
                *state = MERGE_NEED_TABLE;
                return STATUS_OK;
            }
            write_entry(m, &m->sources[*source].entry);
        }
        TRY_RETURN(step_on(m, &needs_input));
        if (m->writer != NULL && table_writer_output(m->writer)->size >= OUTPUT_SIZE) {
            *state = MERGE_OUTPUT;
            return STATUS_OK;
        }
    }
    if (needs_input)
        *state = MERGE_NEED_INPUT;
    else if (pass_cuts(m, SLICE_EMPTY, state))
        *state = finish_before(m, SLICE_EMPTY);
    return STATUS_OK;
}
