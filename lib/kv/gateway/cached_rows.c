#include "kv/gateway/cached_rows.h"

#include "base/assert.h"
#include "kv/knobs.h"
#include "range/keys.h"

enum { BLOCK_SIZE = 8 << 10 }; /* a write evicts one block */

/* Its value follows its key. */
struct cached_row {
    hlc_ts      ts;
    const char *key;
    uint32_t    key_size, value_size;
};

struct cached_block {
    slice             start; /* it ends where the next one starts */
    hlc_ts            ts;    /* 0: missing */
    size_t            size, count;
    struct cached_row rows[]; /* followed by their bytes, and by `start` */
};

static slice key_of(const struct cached_row *row)
{
    return slice_make(row->key, row->key_size);
}

static slice value_of(const struct cached_row *row)
{
    return slice_make(row->key + row->key_size, row->value_size);
}

static struct cached_block *block_new(struct cached_rows *r, slice start, hlc_ts ts,
                                      const struct kv_row *rows, size_t count)
{
    size_t               size = sizeof(struct cached_block) + start.size;
    struct cached_block *b;
    char                *bytes;

    for (size_t i = 0; i < count; i++)
        size += sizeof(struct cached_row) + rows[i].key.size + rows[i].value.size;
    b = heap_must_alloc(r->heap, 1, size);
    b->ts = ts;
    b->size = size;
    b->count = count;
    bytes = (char *)(b->rows + count);
    for (size_t i = 0; i < count; i++) {
        (void)kv_span_copy_to(bytes, rows[i].key, rows[i].value);
        b->rows[i] = (struct cached_row){rows[i].ts, bytes, (uint32_t)rows[i].key.size,
                                         (uint32_t)rows[i].value.size};
        bytes += rows[i].key.size + rows[i].value.size;
    }
    b->start = kv_span_copy_to(bytes, start, SLICE_EMPTY).start;
    r->size += size;
    return b;
}

static void block_free(struct cached_rows *r, struct cached_block *b)
{
    r->size -= b->size;
    heap_free(b);
}

void cached_rows_init(struct cached_rows *r, struct heap *heap, struct kv_span span)
{
    *r = (struct cached_rows){.heap = heap, .span = span, .count = 1};
    r->blocks = heap_must_alloc(heap, 1, sizeof *r->blocks);
    r->blocks[0] = block_new(r, span.start, 0, NULL, 0);
}

void cached_rows_deinit(struct cached_rows *r)
{
    for (size_t i = 0; i < r->count; i++)
        block_free(r, r->blocks[i]);
    ASSERT(r->size == 0);
    heap_free(r->blocks);
}

/* ---- searching ---- */

static slice end_of(const struct cached_rows *r, size_t at)
{
    return at + 1 < r->count ? r->blocks[at + 1]->start : r->span.end;
}

/* The position of the last block that starts at or below the key. */
static size_t block_of(const struct cached_rows *r, slice key)
{
    size_t low = 0, high = r->count;

    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;

        if (slice_cmp(r->blocks[middle]->start, key) <= 0)
            low = middle;
        else
            high = middle;
    }
    return low;
}

static size_t count_below(const struct cached_block *b, slice key)
{
    size_t low = 0, high = b->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (slice_cmp(key_of(&b->rows[middle]), key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- filling and evicting ---- */

bool cached_rows_find_missing(const struct cached_rows *r, struct kv_span *out)
{
    size_t first = 0, last;

    while (first < r->count && r->blocks[first]->ts != 0)
        first++;
    if (first == r->count)
        return false;
    for (last = first; last + 1 < r->count && r->blocks[last + 1]->ts == 0;)
        last++;
    *out = (struct kv_span){r->blocks[first]->start, end_of(r, last)};
    return true;
}

static size_t rows_of_next_block(const struct kv_row *rows, size_t count)
{
    size_t taken = 0, most = KNOB_CAP(count, CACHE_BLOCK_ROWS);

    for (size_t size = 0; taken < most && size < BLOCK_SIZE; taken++)
        size += rows[taken].key.size + rows[taken].value.size;
    return taken;
}

void cached_rows_fill(struct cached_rows *r, const struct kv_scan *scan, hlc_ts ts)
{
    struct cached_block **all =
        heap_must_alloc(r->heap, r->count + scan->row_count + 2, sizeof *all);
    size_t at = block_of(r, scan->start), count = at, done = 0;

    ASSERT(ts != 0 && scan->ended != KV_SCAN_UNCERTAIN);
    ASSERT(slice_eq(r->blocks[at]->start, scan->start) && r->blocks[at]->ts == 0);
    memcpy(all, r->blocks, at * sizeof *all);
    do {
        size_t taken = rows_of_next_block(scan->rows + done, scan->row_count - done);

        all[count++] = block_new(r, done == 0 ? scan->start : scan->rows[done].key, ts,
                                 scan->rows + done, taken);
        done += taken;
    } while (done < scan->row_count);
    if (scan->ended == KV_SCAN_LIMIT && slice_cmp(scan->resume, scan->end) < 0)
        all[count++] = block_new(r, scan->resume, 0, NULL, 0);
    for (; at < r->count; at++) {
        if (slice_cmp(r->blocks[at]->start, scan->end) < 0)
            block_free(r, r->blocks[at]);
        else
            all[count++] = r->blocks[at];
    }
    heap_free(r->blocks);
    r->blocks = all;
    r->count = count;
}

void cached_rows_evict(struct cached_rows *r, slice key)
{
    r->blocks[block_of(r, key)]->ts = 0;
}

void cached_rows_evict_all(struct cached_rows *r)
{
    for (size_t i = 0; i < r->count; i++)
        r->blocks[i]->ts = 0;
}

/* ---- reading ---- */

static bool serves(const struct cached_block *b, hlc_ts ts)
{
    return b->ts != 0 && b->ts <= ts;
}

bool cached_rows_get(const struct cached_rows *r, hlc_ts ts, slice key, struct engine_value *out)
{
    const struct cached_block *b = r->blocks[block_of(r, key)];
    size_t                     at = count_below(b, key);

    if (!serves(b, ts))
        return false;
    *out = (struct engine_value){0};
    if (at < b->count && slice_eq(key_of(&b->rows[at]), key))
        *out = (struct engine_value){
            .found = true, .ts = b->rows[at].ts, .value = value_of(&b->rows[at])};
    return true;
}

struct collection {
    struct kv_scan *scan;
    size_t          capacity, bytes;
};

/* Returns whether the scan is full. */
static bool collect(struct collection *c, const struct cached_block *b)
{
    struct kv_scan *scan = c->scan;
    size_t          first = count_below(b, scan->start), end = count_below(b, scan->end);

    for (size_t i = first; i < end; i++) {
        const struct cached_row *row = &b->rows[scan->reverse ? end - 1 - (i - first) : i];
        slice                    key = arena_copy(scan->arena, key_of(row));

        ARENA_GROW(scan->arena, scan->rows, scan->row_count, c->capacity);
        scan->rows[scan->row_count++] = (struct kv_row){
            .key = key, .value = arena_copy(scan->arena, value_of(row)), .ts = row->ts};
        c->bytes += row->key_size + row->value_size;
        if (scan->row_count >= scan->rows_max || c->bytes >= scan->bytes_max) {
            scan->resume = scan->reverse ? key : key_next(scan->arena, key);
            return true;
        }
    }
    return false;
}

bool cached_rows_scan(const struct cached_rows *r, hlc_ts ts, struct kv_scan *scan)
{
    struct collection c = {.scan = scan};
    size_t            at = block_of(r, scan->reverse ? scan->end : scan->start);

    at -= scan->reverse && slice_eq(r->blocks[at]->start, scan->end);
    scan->rows = NULL;
    scan->row_count = 0;
    scan->ended = KV_SCAN_LIMIT;
    for (; serves(r->blocks[at], ts); at = scan->reverse ? at - 1 : at + 1) {
        slice edge = scan->reverse ? r->blocks[at]->start : end_of(r, at);

        if (collect(&c, r->blocks[at]))
            return true;
        if (scan->reverse ? slice_cmp(edge, scan->start) <= 0 : slice_cmp(edge, scan->end) >= 0) {
            scan->ended = KV_SCAN_DONE;
            return true;
        }
        if (at == (scan->reverse ? 0 : r->count - 1)) {
            scan->resume = arena_copy(scan->arena, edge);
            return true;
        }
    }
    scan->row_count = 0;
    return false;
}

bool cached_rows_are_unchanged(const struct cached_rows *r, hlc_ts ts, struct kv_span span)
{
    for (size_t at = block_of(r, span.start); at < r->count && serves(r->blocks[at], ts); at++) {
        if (slice_cmp(span.end, end_of(r, at)) <= 0)
            return true;
    }
    return false;
}
