#include "storage/lsm/sstable/table_writer.h"

#include "storage/knobs.h"
#include "storage/lsm/sstable/column_builder.h"

enum {
    BLOCK_SIZE_LEAST = 1024,
    PROPERTIES_SIZE_USUAL = 256,
    COLUMN_BLOCK_FACTOR = 4,
    SPLITS_MAX = 3, /* recursion depth when splitting buffered entries */
    GROUP_SPLITS_MAX = 12,
    WIDE_RUNS = 15, /* of rows, that are assumed to be too wide after one that was */
};

/* A finished index block of level 1, waiting for the end of the table: its content is in
 * `partitions`, its filter's in `filters`, its last separator in `separators`, in order. */
struct partition {
    hlc_ts               ts; /* of the separator */
    uint32_t             separator_size;
    uint32_t             index_size;
    uint32_t             filter_size;
    struct block_summary summary;
};

/* The blocks, filters and index of one part of the table. */
struct part {
    /* The open block of each level, from the data level up. Initialized on first use. */
    struct block_builder blocks[BLOCK_LEVEL_MAX + 1];
    struct block_summary summaries[BLOCK_LEVEL_MAX + 1];
    unsigned             level_max; /* highest initialized level */
    uint64_t            *hashes;    /* of keys; those of finished data blocks first */
    size_t               hashes_count, hashes_capacity;
    size_t               hashes_finished; /* those, which belong to the partition */
    struct buf           partitions, filters, separators;
    struct partition    *waiting;
    size_t               waiting_count, waiting_capacity;
};

/* An entry in the history stripe. Its key (omitted if unchanged) and its value follow. */
struct striped {
    hlc_ts        ts, covered;
    uint32_t      key_size, value_size;
    enum lsm_kind kind;
    bool          is_under_buried;
};

struct table_writer {
    struct table_options    options;
    struct table_seal       seal;
    struct block_codec     *codec;
    struct buf              out;
    uint64_t                offset; /* file offset of the next block */
    struct part             parts[TABLE_PARTS];
    struct column_builder  *gathered; /* buffered for a column block; NULL: no columns */
    struct chunk_sink       sink;
    bool                    are_scanned;      /* the next entries */
    bool                    may_group;        /* a buffered entry is scanned */
    bool                    has_ungrouped;    /* wide rows that were not scanned */
    unsigned                wide_runs;        /* that are left */
    struct buf              stripe;           /* history that is in no block yet */
    bool                    is_key_in_stripe; /* the last key has an entry there */
    bool                    is_key_buried;
    bool                    has_orphans; /* the history block starts under a buried tombstone */
    struct buf              raw;         /* content of the block being sealed */
    struct buf              columns;     /* the same for a column block */
    struct buf              key, child;
    struct buf              first_key, last_key; /* of all entries */
    hlc_ts                  first_ts, last_ts;
    struct buf              clears;
    struct buf              first_start, last_end; /* of the clears */
    struct table_properties properties;
    bool                    finished;
};

static bool has_parts(const struct table_writer *w)
{
    return w->options.stripe_size > 0;
}

/* Summaries double the size of an index entry. Larger blocks keep the index as shallow as without
 * them. */
static void begin_level(const struct table_writer *w, struct part *p, unsigned level)
{
    size_t size = w->options.block_size;

    ASSERT(level <= BLOCK_LEVEL_MAX);
    if (level > 0 && has_parts(w))
        size = MIN(2 * size, (size_t)BLOCK_SIZE_TARGET_MAX);
    block_builder_init(&p->blocks[level], NULL, level, size);
    p->summaries[level] = BLOCK_SUMMARY_EMPTY;
    p->level_max = level;
}

static void part_init(const struct table_writer *w, struct part *p)
{
    begin_level(w, p, 0);
    begin_level(w, p, 1);
    buf_init(&p->partitions, NULL);
    buf_init(&p->filters, NULL);
    buf_init(&p->separators, NULL);
}

static void part_deinit(struct part *p)
{
    for (unsigned level = 0; level <= p->level_max; level++)
        block_builder_deinit(&p->blocks[level]);
    buf_deinit(&p->partitions);
    buf_deinit(&p->filters);
    buf_deinit(&p->separators);
    heap_free(p->hashes);
    heap_free(p->waiting);
}

/* All buffers of a writer, for initializing and freeing them. */
#define WRITER_BUFS(X)                                                                             \
    X(out)                                                                                         \
    X(columns)                                                                                     \
    X(stripe) X(raw) X(key) X(child) X(first_key) X(last_key) X(clears) X(first_start) X(last_end)

static struct block_handle put_chunk(struct chunk_sink *sink, slice content, bool is_column);

struct table_writer *table_writer_new(const struct table_options *options)
{
    struct table_writer *w = heap_must_alloc(NULL, 1, sizeof *w);

    w->options = *options;
    if (w->options.block_size == 0)
        w->options.block_size = (uint32_t)KNOB_CAP((size_t)BLOCK_SIZE_USUAL, DATA_BLOCK_SIZE);
    if (w->options.bits_per_key == 0)
        w->options.bits_per_key = BLOOM_BITS_USUAL;
    ASSERT(w->options.block_size >= BLOCK_SIZE_LEAST);
    ASSERT(w->options.block_size <= BLOCK_SIZE_TARGET_MAX);
    ASSERT(w->options.bits_per_key <= BLOOM_BITS_MAX);
    w->seal = (struct table_seal){.number = options->number, .cipher = options->cipher};
    w->codec = block_codec_new(NULL);
    ASSERT(options->column_rows_least == 0 || has_parts(w));
    if (options->column_rows_least > 0)
        w->gathered = column_builder_new(
            MIN(COLUMN_BLOCK_FACTOR * w->options.block_size, (uint32_t)BLOCK_SIZE_TARGET_MAX));
    w->sink = (struct chunk_sink){put_chunk, w->options.block_size};
    w->properties =
        (struct table_properties){.ts_min = UINT64_MAX, .created_us = options->created_us};
#define INIT(name) buf_init(&w->name, NULL);
    WRITER_BUFS(INIT)
#undef INIT
    for (unsigned i = 0; i < TABLE_PARTS; i++)
        part_init(w, &w->parts[i]);
    return w;
}

void table_writer_free(struct table_writer *w)
{
    if (w == NULL)
        return;
    for (unsigned i = 0; i < TABLE_PARTS; i++)
        part_deinit(&w->parts[i]);
#define DEINIT(name) buf_deinit(&w->name);
    WRITER_BUFS(DEINIT)
#undef DEINIT
    column_builder_free(w->gathered);
    block_codec_free(w->codec);
    heap_free(w);
}

static void seal_as(struct table_writer *w, slice content, uint32_t raw_size,
                    struct block_handle *out)
{
    block_seal(w->codec, &w->seal, w->options.compression, w->offset, content, raw_size, &w->out,
               out);
    w->offset += out->size;
}

static void seal(struct table_writer *w, slice content, struct block_handle *out)
{
    seal_as(w, content, (uint32_t)content.size, out);
}

/* Writes a data or index block. */
static void seal_entries(struct table_writer *w, slice content, struct block_handle *out)
{
    seal_as(w, content, block_image_size(content), out);
}

/* Writes the open block of `level`. */
static void seal_level(struct table_writer *w, struct part *p, unsigned level,
                       struct block_handle *out)
{
    buf_reset(&w->raw);
    block_builder_finish(&p->blocks[level], &w->raw);
    seal_entries(w, buf_slice(&w->raw), out);
}

/* Returns and resets the summary of the finished block of `level`. */
static struct block_summary take_summary(struct part *p, unsigned level)
{
    struct block_summary s = p->summaries[level];

    p->summaries[level] = BLOCK_SUMMARY_EMPTY;
    return s;
}

static bool child_fits(const struct table_writer *w, const struct part *p, unsigned level,
                       slice key)
{
    return block_builder_fits(&p->blocks[level], key,
                              block_child_size(level) + (has_parts(w) ? BLOCK_SUMMARY_SIZE : 0));
}

static void add_child(struct table_writer *w, struct part *p, unsigned level, slice key, hlc_ts ts,
                      const struct block_child *child, const struct block_summary *summary)
{
    buf_reset(&w->child);
    block_child_put(&w->child, level, child);
    if (has_parts(w))
        block_summary_put(&w->child, summary);
    block_builder_add(&p->blocks[level], key, ts, (uint32_t)w->child.size, buf_slice(&w->child));
    block_summary_add(&p->summaries[level], summary);
}

/* ---- data blocks and partitions ---- */

/* End the partition before the data block that was finished last. */
static void finish_partition(struct table_writer *w, struct part *p)
{
    struct partition *done;
    size_t            left = p->hashes_count - p->hashes_finished;
    slice             separator;

    HEAP_GROW(NULL, p->waiting, p->waiting_count, p->waiting_capacity);
    done = &p->waiting[p->waiting_count++];
    separator = block_builder_last_key(&p->blocks[1], &done->ts);
    done->separator_size = (uint32_t)separator.size;
    buf_append_slice(&p->separators, separator);
    done->index_size = (uint32_t)block_builder_finish(&p->blocks[1], &p->partitions);
    done->filter_size =
        (uint32_t)bloom_build(&p->filters, p->hashes, p->hashes_finished, w->options.bits_per_key);
    done->summary = take_summary(p, 1);
    memmove(p->hashes, p->hashes + p->hashes_finished, left * sizeof *p->hashes);
    p->hashes_count = left;
    p->hashes_finished = 0;
}

/* Stores the separator between a data block's last entry and `next` in w->key, and returns its
 * timestamp. Without `next`, or between versions of one key, the separator is the last entry
 * itself. */
static hlc_ts separate(struct table_writer *w, slice last, hlc_ts ts, const slice *next)
{
    if (next == NULL || slice_eq(last, *next)) {
        buf_set(&w->key, last);
        return ts;
    }
    block_separator(&w->key, last, *next);
    return 0;
}

/* Put the data block that was just written into the index, with the separator of w->key and
 * `ts`. */
static void index_data_block(struct table_writer *w, struct part *p, struct block_handle block,
                             hlc_ts ts)
{
    struct block_child   child = {.block = block};
    struct block_summary summary = take_summary(p, 0);

    summary.size += child.block.size;
    w->properties.data_blocks++;
    if (!child_fits(w, p, 1, buf_slice(&w->key)) ||
        p->hashes_finished >= bloom_keys_max(w->options.bits_per_key))
        finish_partition(w, p);
    add_child(w, p, 1, buf_slice(&w->key), ts, &child, &summary);
    p->hashes_finished = p->hashes_count;
}

static void write_data_block(struct table_writer *w, struct part *p, slice content, hlc_ts ts)
{
    struct block_handle block;

    seal_entries(w, content, &block);
    index_data_block(w, p, block, ts);
}

/* Writes the open data block. `next` is the following key, or NULL if it is unknown. */
static void finish_data_block(struct table_writer *w, struct part *p, const slice *next)
{
    hlc_ts ts;
    slice  last = block_builder_last_key(&p->blocks[0], &ts);

    ts = separate(w, last, ts, next);
    buf_reset(&w->raw);
    block_builder_finish(&p->blocks[0], &w->raw);
    write_data_block(w, p, buf_slice(&w->raw), ts);
}

static uint32_t info_of(const struct lsm_entry *e)
{
    switch (e->kind) {
    case LSM_TOMBSTONE:
        return PAGE_TOMBSTONE;
    case LSM_CLEARED:
        return PAGE_CLEARED;
    case LSM_VALUE:
        break;
    }
    return (uint32_t)e->value.size | (e->value.size > BLOCK_INLINE_MAX ? PAGE_OUT_OF_LINE : 0);
}

static struct block_handle write_value_block(struct table_writer *w, struct part *p, slice content)
{
    struct block_handle h;

    seal(w, content, &h);
    p->summaries[0].size += h.size;
    w->properties.value_blocks++;
    return h;
}

/* Writes an out-of-line value, and leaves its handle, the entry's payload, in w->child. */
static slice write_value(struct table_writer *w, struct part *p, slice value)
{
    struct block_handle h = write_value_block(w, p, value);

    buf_reset(&w->child);
    block_handle_put(&w->child, &h);
    return buf_slice(&w->child);
}

static void note_entry(struct part *p, const struct lsm_entry *e, bool needs_hash, hlc_ts time)
{
    struct block_summary *summary = &p->summaries[0];

    if (needs_hash) {
        HEAP_GROW(NULL, p->hashes, p->hashes_count, p->hashes_capacity);
        p->hashes[p->hashes_count++] = bloom_hash(e->key);
    }
    summary->values += e->kind == LSM_VALUE;
    summary->tombstones += e->kind == LSM_TOMBSTONE;
    summary->earliest = MIN(summary->earliest, time);
    summary->latest = MAX(summary->latest, time);
}

/* `is_new` means that the key differs from the part's last key. A key is added to the filter once
 * per data block that has it, because a block's partition is unknown until the block ends. */
static void part_add(struct table_writer *w, struct part *p, const struct lsm_entry *e, bool is_new,
                     hlc_ts time)
{
    uint32_t info = info_of(e);
    bool     is_large = (info & PAGE_OUT_OF_LINE) != 0;

    if (!block_builder_fits(&p->blocks[0], e->key, is_large ? BLOCK_HANDLE_SIZE : e->value.size))
        finish_data_block(w, p, &e->key);
    note_entry(p, e, is_new || p->blocks[0].count == 0, time);
    block_builder_add(&p->blocks[0], e->key, e->ts, info,
                      is_large ? write_value(w, p, e->value) : e->value);
}

/* ---- column blocks and row groups ---- */

static struct block_handle put_chunk(struct chunk_sink *sink, slice content, bool is_column)
{
    struct table_writer *w = CONTAINER_OF(sink, struct table_writer, sink);
    struct part         *p = &w->parts[TABLE_NEWEST];
    struct block_handle  h = {.size = 0};

    if (p->blocks[0].count > 0) /* nothing may come between a data block and its value blocks */
        finish_data_block(w, p, NULL);
    h.offset = w->offset;
    if (content.size > 0)
        h = write_value_block(w, p, content);
    if (is_column) {
        p->summaries[0].size -= h.size;
        w->properties.copy_size += h.size;
    }
    return h;
}

/* Encoding wide rows only to discard the result would take much of the time of a load. */
static enum column_outcome encode_block(struct table_writer *w, size_t from, size_t to,
                                        bool is_wide)
{
    enum column_outcome outcome;

    if (is_wide && (w->may_group || w->wide_runs > 0)) {
        w->wide_runs -= w->wide_runs > 0;
        return COLUMNS_WIDE;
    }
    outcome = column_builder_write(w->gathered, from, to, &w->columns);
    w->wide_runs = outcome == COLUMNS_WIDE ? WIDE_RUNS : 0;
    if (outcome == COLUMNS_WRITTEN && w->options.bars_field_zero &&
        column_block_field_zero((void *)w->columns.data) != NULL)
        return COLUMNS_MIXED;
    return outcome;
}

/* Encodes the buffered entries [from, to) in w->columns. A few entries are worth a row group if
 * they are large. */
static enum column_outcome encode_gathered(struct table_writer *w, size_t from, size_t to)
{
    bool                is_wide = column_builder_is_wide(w->gathered, from, to);
    enum column_outcome outcome = COLUMNS_WIDE;

    buf_reset(&w->columns);
    if (to - from >= w->options.column_rows_least)
        outcome = encode_block(w, from, to, is_wide);
    else if (!is_wide)
        return COLUMNS_FEW;
    if (outcome != COLUMNS_WIDE || !w->may_group)
        return outcome;
    buf_reset(&w->columns);
    return column_builder_write_group(w->gathered, from, to, &w->sink, &w->columns)
               ? COLUMNS_WRITTEN
               : COLUMNS_MIXED;
}

/* Writes the block in w->columns, which has the buffered entries [from, to). */
static void write_columns(struct table_writer *w, size_t from, size_t to, const slice *next)
{
    struct part     *p = &w->parts[TABLE_NEWEST];
    struct lsm_entry e = column_builder_entry(w->gathered, from);

    if (p->blocks[0].count > 0)
        finish_data_block(w, p, &e.key);
    for (size_t pos = from; pos < to; pos++) {
        e = column_builder_entry(w->gathered, pos);
        note_entry(p, &e, true, e.ts);
    }
    write_data_block(w, p, buf_slice(&w->columns), separate(w, e.key, e.ts, next));
}

/* Entries that cannot share a column block may belong to two SQL tables, so they are split. What
 * still does not fit is written as rows. `next` is the following key, or NULL if it is unknown. */
static void write_gathered(struct table_writer *w, size_t from, size_t to, const slice *next,
                           unsigned splits)
{
    enum column_outcome outcome = encode_gathered(w, from, to);

    if (outcome == COLUMNS_WRITTEN) {
        write_columns(w, from, to, next);
        return;
    }
    if (outcome == COLUMNS_MIXED && to - from > 1 &&
        splits < (w->may_group ? GROUP_SPLITS_MAX : SPLITS_MAX)) {
        size_t seam = column_builder_seam(w->gathered, from, to);
        slice  key = column_builder_entry(w->gathered, seam).key;

        write_gathered(w, from, seam, &key, splits + 1);
        write_gathered(w, seam, to, next, splits + 1);
        return;
    }
    for (size_t pos = from; pos < to; pos++) {
        struct lsm_entry e = column_builder_entry(w->gathered, pos);

        part_add(w, &w->parts[TABLE_NEWEST], &e, true, e.ts);
        w->has_ungrouped |=
            !w->may_group && (outcome == COLUMNS_WIDE || e.value.size > KNOB(WIDE_ROW_SIZE));
    }
}

static void finish_gathered(struct table_writer *w, const slice *next)
{
    write_gathered(w, 0, column_builder_count(w->gathered), next, 0);
    column_builder_reset(w->gathered);
    w->may_group = false;
}

/* Buffers the first entry of a key, from version 4 on. */
static void gather(struct table_writer *w, const struct lsm_entry *e)
{
    bool is_taken = column_builder_takes(e, w->are_scanned);

    if (!is_taken || column_builder_is_full(w->gathered, w->may_group))
        finish_gathered(w, &e->key);
    if (is_taken) {
        column_builder_add(w->gathered, e);
        w->may_group |= w->are_scanned;
    } else {
        part_add(w, &w->parts[TABLE_NEWEST], e, true, e->ts);
        w->has_ungrouped |= column_builder_takes(e, true);
    }
}

void table_writer_expect_scans(struct table_writer *w, bool are_scanned)
{
    w->are_scanned = are_scanned && w->options.has_groups;
}

/* ---- history ---- */

/* Called before the other part writes, because nothing may come between a data block and its value
 * blocks. */
static void end_block_with_values(struct table_writer *w, struct part *p)
{
    if (p->summaries[0].size > 0)
        finish_data_block(w, p, NULL);
}

/* A reader that skips the block of a buried tombstone must skip the versions under it too. So
 * versions that overflow that block share their blocks with no other key. To make that rare, a
 * buried tombstone is not added to a nearly full block. */
static void add_striped(struct table_writer *w, const struct striped *s, const struct lsm_entry *e)
{
    struct part *p = &w->parts[TABLE_HISTORY];
    bool         is_buried = s->covered == s->ts;

    if (!s->is_under_buried && p->blocks[0].count > 0 &&
        (w->has_orphans ||
         (is_buried && !block_builder_fits(&p->blocks[0], e->key, w->options.block_size / 8))))
        finish_data_block(w, p, &e->key);
    part_add(w, p, e, s->key_size > 0, s->covered);
    if (p->blocks[0].count == 1)
        w->has_orphans = s->is_under_buried;
}

static void write_stripe(struct table_writer *w)
{
    struct part *history = &w->parts[TABLE_HISTORY];
    slice        rest = buf_slice(&w->stripe), key = SLICE_EMPTY;

    if (rest.size == 0)
        return;
    end_block_with_values(w, &w->parts[TABLE_NEWEST]);
    while (rest.size > 0) {
        struct striped   s;
        struct lsm_entry e;

        memcpy(&s, rest.data, sizeof s);
        if (s.key_size > 0)
            key = slice_make(rest.data + sizeof s, s.key_size);
        rest = slice_from(rest, sizeof s + s.key_size);
        e = (struct lsm_entry){key, s.ts, s.kind, slice_make(rest.data, s.value_size)};
        add_striped(w, &s, &e);
        rest = slice_from(rest, s.value_size);
    }
    end_block_with_values(w, history);
    buf_reset(&w->stripe);
}

/* Consecutive versions in a stripe store their key only once. */
static void add_history(struct table_writer *w, const struct lsm_entry *e, hlc_ts covered)
{
    bool           has_key = w->stripe.size == 0 || !w->is_key_in_stripe;
    struct striped s = {.ts = e->ts,
                        .covered = covered,
                        .key_size = has_key ? (uint32_t)e->key.size : 0,
                        .value_size = (uint32_t)e->value.size,
                        .kind = e->kind,
                        .is_under_buried = w->is_key_buried && covered != e->ts};

    buf_append(&w->stripe, &s, sizeof s);
    buf_append(&w->stripe, e->key.data, s.key_size);
    buf_append_slice(&w->stripe, e->value);
    w->is_key_in_stripe = true;
    if (w->stripe.size >= w->options.stripe_size)
        write_stripe(w);
}

/* ---- entries ---- */

static void count_entry(struct table_properties *p, const struct lsm_entry *e)
{
    p->entries++;
    p->tombstones += e->kind == LSM_TOMBSTONE;
    p->cleared += e->kind == LSM_CLEARED;
    p->raw_key_size += e->key.size;
    p->raw_value_size += e->value.size;
    if (e->key.data[0] == LSM_SPACE_META)
        return; /* meta keys have no timestamp */
    p->ts_min = MIN(p->ts_min, e->ts);
    p->ts_max = MAX(p->ts_max, e->ts);
}

static void check_entry(const struct table_writer *w, const struct lsm_entry *e)
{
    ASSERT(!w->finished);
    ASSERT(e->key.size > 0 && e->key.size <= BLOCK_KEY_SIZE_MAX);
    ASSERT((uint8_t)e->key.data[0] < LSM_SPACE_END);
    ASSERT(e->value.size <= BLOCK_VALUE_SIZE_MAX);
    ASSERT(e->kind == LSM_VALUE || e->value.size == 0);
}

/* Returns whether the entry is the first of its key. */
static bool note_key(struct table_writer *w, const struct lsm_entry *e)
{
    int order = w->properties.entries > 0 ? slice_cmp(buf_slice(&w->last_key), e->key) : -1;

    ASSERT(order < 0 || (order == 0 && w->last_ts > e->ts));
    if (order == 0)
        return false;
    if (w->properties.entries == 0) {
        buf_set(&w->first_key, e->key);
        w->first_ts = e->ts;
    }
    buf_set(&w->last_key, e->key);
    w->is_key_in_stripe = false;
    w->properties.keys++;
    return true;
}

static void add(struct table_writer *w, const struct lsm_entry *e, bool may_bury)
{
    struct table_properties *p = &w->properties;
    bool                     is_new;

    check_entry(w, e);
    is_new = note_key(w, e);
    if (is_new)
        w->is_key_buried = may_bury;
    if (w->gathered != NULL && is_new && !may_bury) {
        gather(w, e);
    } else if (!has_parts(w) || (is_new && !may_bury)) {
        part_add(w, &w->parts[TABLE_NEWEST], e, is_new, e->ts);
    } else if (is_new) {
        add_history(w, e, e->ts);
        p->buried++;
        p->buried_max = MAX(p->buried_max, e->ts);
    } else {
        add_history(w, e, w->last_ts);
    }
    w->last_ts = e->ts;
    count_entry(p, e);
    p->cleared_versions +=
        has_parts(w) && e->kind == LSM_CLEARED && e->key.data[0] != LSM_SPACE_META;
}

void table_writer_add(struct table_writer *w, const struct lsm_entry *e)
{
    add(w, e, false);
}

/* Only the first and the last key of a valid block have to be compared with others. */
static void count_block(struct table_writer *w, struct block_cursor *c)
{
    struct table_properties *p = &w->properties;
    uint64_t                 key_size = p->raw_key_size;
    bool                     is_new = note_key(w, &c->entry);

    ASSERT(is_new);
    for (; c->valid; block_cursor_next(c)) {
        note_entry(&w->parts[TABLE_NEWEST], &c->entry, true, c->entry.ts);
        count_entry(p, &c->entry);
    }
    if (c->block->has_columns) /* its values were not loaded */
        p->raw_value_size += block_columns(c->block)->entry_bytes - (p->raw_key_size - key_size);
    p->keys += block_count(c->block) - 1;
    block_cursor_last(c);
    buf_set(&w->last_key, c->entry.key);
    w->last_ts = c->entry.ts;
}

void table_writer_add_block(struct table_writer *w, struct block_cursor *c, slice compressed)
{
    struct part        *p = &w->parts[TABLE_NEWEST];
    struct block_handle block;

    block_cursor_first(c);
    if (c->block->has_columns && w->gathered == NULL) {
        for (; c->valid; block_cursor_next(c)) {
            block_cursor_load(c);
            table_writer_add(w, &c->entry);
        }
        return;
    }
    if (w->gathered != NULL)
        finish_gathered(w, &c->entry.key);
    if (p->blocks[0].count > 0)
        finish_data_block(w, p, &c->entry.key);
    count_block(w, c);
    w->has_ungrouped |= !c->block->has_columns;
    block_reseal(&w->seal, w->offset, compressed, c->block->raw_size, &w->out, &block);
    w->offset += block.size;
    buf_set(&w->key, buf_slice(&w->last_key));
    index_data_block(w, p, block, 0);
}

void table_writer_bury(struct table_writer *w, const struct lsm_entry *e)
{
    ASSERT(e->kind == LSM_TOMBSTONE);
    add(w, e, true);
}

void table_writer_add_clear(struct table_writer *w, const struct lsm_clear *clear)
{
    ASSERT(!w->finished);
    ASSERT(clear->start.size > 0 && clear->start.size <= TABLE_BOUND_SIZE_MAX);
    ASSERT(clear->end.size <= TABLE_BOUND_SIZE_MAX);
    ASSERT(slice_cmp(clear->start, clear->end) < 0);
    if (w->clears.size == 0)
        buf_set(&w->first_start, clear->start);
    else
        ASSERT(slice_cmp(buf_slice(&w->last_end), clear->start) < 0);
    buf_set(&w->last_end, clear->end);
    table_clear_put(&w->clears, clear);
    w->properties.clears++;
}

bool table_writer_is_empty(const struct table_writer *w)
{
    return w->properties.entries == 0 && w->clears.size == 0;
}

static uint64_t part_pending(const struct table_writer *w, const struct part *p)
{
    return block_builder_size(&p->blocks[0]) + p->partitions.size + p->filters.size +
           block_builder_size(&p->blocks[1]) + p->hashes_count * w->options.bits_per_key / 8;
}

/* The stripe and a row group are deliberately underestimated. A table that ends too early would
 * be merged with its neighbours, and then end too early again. */
uint64_t table_writer_size(const struct table_writer *w)
{
    if (w->finished)
        return w->offset;
    return w->offset + part_pending(w, &w->parts[TABLE_NEWEST]) +
           (has_parts(w) ? part_pending(w, &w->parts[TABLE_HISTORY]) + w->stripe.size / 8 : 0) +
           (w->gathered != NULL && !w->may_group ? column_builder_size(w->gathered) : 0) +
           w->clears.size + PROPERTIES_SIZE_USUAL + TABLE_FOOTER_SIZE_MAX;
}

struct buf *table_writer_output(struct table_writer *w)
{
    return &w->out;
}

/* ---- the end of the table ---- */

static void index_add(struct table_writer *w, struct part *p, unsigned level, slice key, hlc_ts ts,
                      const struct block_child *child, const struct block_summary *summary);

/* Write the full index block of `level` and put it into the level above. */
static void finish_index(struct table_writer *w, struct part *p, unsigned level)
{
    struct block_child   child = {.filter = {.offset = 0}};
    struct block_summary summary = take_summary(p, level);
    struct buf           key;
    hlc_ts               ts;

    buf_init(&key, NULL);
    buf_append_slice(&key, block_builder_last_key(&p->blocks[level], &ts));
    seal_level(w, p, level, &child.block);
    index_add(w, p, level + 1, buf_slice(&key), ts, &child, &summary);
    buf_deinit(&key);
}

/* Recursion ends at BLOCK_LEVEL_MAX: each block below has at least BLOCK_INDEX_FANOUT_MIN entries.
 */
static void index_add(struct table_writer *w, struct part *p, unsigned level, slice key, hlc_ts ts,
                      const struct block_child *child, const struct block_summary *summary)
{
    if (level > p->level_max)
        begin_level(w, p, level);
    if (!child_fits(w, p, level, key))
        finish_index(w, p, level);
    add_child(w, p, level, key, ts, child, summary);
}

/* Takes the next `size` bytes of `b`, of which *at are already consumed. */
static slice take_part(const struct buf *b, size_t *at, uint32_t size)
{
    slice part = slice_make(b->data + *at, size);

    *at += size;
    ASSERT(*at <= b->size);
    return part;
}

/* Writes all filters together, then the partitions, and the higher index blocks as they fill. */
static void write_partitions(struct table_writer *w, struct part *p)
{
    struct block_handle *filters = heap_must_alloc(NULL, p->waiting_count, sizeof *filters);
    size_t               filter_at = 0, index_at = 0, separator_at = 0;

    for (size_t i = 0; i < p->waiting_count; i++)
        seal(w, take_part(&p->filters, &filter_at, p->waiting[i].filter_size), &filters[i]);
    for (size_t i = 0; i < p->waiting_count; i++) {
        const struct partition *next = &p->waiting[i];
        struct block_child      child = {.filter = filters[i]};

        seal_entries(w, take_part(&p->partitions, &index_at, next->index_size), &child.block);
        index_add(w, p, 2, take_part(&p->separators, &separator_at, next->separator_size), next->ts,
                  &child, &next->summary);
    }
    heap_free(filters);
}

/* Writes the filters and the index of a part. Returns the level of the root, or 0 if the part has
 * no entries. */
static uint32_t write_index(struct table_writer *w, struct part *p, struct block_handle *root)
{
    unsigned level = 2;

    if (p->blocks[1].count == 0)
        return 0;
    finish_partition(w, p);
    write_partitions(w, p);
    while (level < p->level_max) /* level_max grows if a level has several blocks */
        finish_index(w, p, level++);
    seal_level(w, p, level, root);
    return level;
}

static void finish_data(struct table_writer *w)
{
    if (w->gathered != NULL)
        finish_gathered(w, NULL);
    write_stripe(w);
    for (unsigned i = 0; i < TABLE_PARTS; i++) {
        if (w->parts[i].blocks[0].count > 0)
            finish_data_block(w, &w->parts[i], NULL);
    }
    w->properties.data_size = w->offset;
}

static void set_bounds(struct table_writer *w)
{
    struct table_properties *p = &w->properties;
    slice                    start = buf_slice(&w->first_start), end = buf_slice(&w->last_end);

    p->least_key = buf_slice(&w->first_key);
    p->least_ts = w->first_ts;
    p->greatest_key = buf_slice(&w->last_key);
    p->greatest_ts = w->last_ts;
    if (p->clears == 0)
        return;
    if (p->entries == 0 || lsm_entry_cmp(start, UINT64_MAX, p->least_key, p->least_ts) < 0) {
        p->least_key = start;
        p->least_ts = UINT64_MAX;
    }
    if (p->entries == 0 || lsm_entry_cmp(end, UINT64_MAX, p->greatest_key, p->greatest_ts) > 0) {
        p->greatest_key = end;
        p->greatest_ts = UINT64_MAX;
    }
}

static void write_properties(struct table_writer *w, struct block_handle *out)
{
    w->properties.ts_min =
        MIN(w->properties.ts_min, w->properties.ts_max); /* 0 if there are no versions */
    set_bounds(w);
    buf_reset(&w->raw);
    table_properties_put(&w->raw, &w->properties);
    if (has_parts(w))
        table_properties_put_parts(&w->raw, &w->properties);
    seal(w, buf_slice(&w->raw), out);
}

void table_writer_finish(struct table_writer *w, struct table_properties *out)
{
    struct table_footer footer = {.number = w->options.number,
                                  .has_parts = has_parts(w),
                                  .has_columns = w->gathered != NULL,
                                  .has_groups = w->gathered != NULL && w->options.has_groups,
                                  .seal = w->options.key};

    ASSERT(!w->finished);
    ASSERT(!table_writer_is_empty(w));
    finish_data(w);
    footer.is_grouped = footer.has_groups && !w->has_ungrouped;
    footer.index_level = write_index(w, &w->parts[TABLE_NEWEST], &footer.index);
    footer.history_level = write_index(w, &w->parts[TABLE_HISTORY], &footer.history);
    if (w->properties.clears > 0)
        seal(w, buf_slice(&w->clears), &footer.clears);
    write_properties(w, &footer.properties);
    table_footer_put(&w->out, &footer, w->options.cipher);
    w->offset += table_footer_size(&footer);
    w->properties.file_size = w->offset;
    w->finished = true;
    *out = w->properties;
}
