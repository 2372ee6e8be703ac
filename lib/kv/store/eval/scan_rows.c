#include "kv/store/eval/scan_rows.h"

#include "kv/knobs.h"
#include "kv/util/borrowed_value.h"
#include "range/keys.h"
#include "storage/block_slice.h"

/* ---- rows ---- */

struct scan_state {
    struct kv_scan             *scan;
    size_t                      capacity, bytes;
    size_t                      block_rows; /* rows in block slices */
    size_t                      chunk_bytes;
    const struct chosen_chunks *chunks; /* of the last slice */
};

/* The row's slices are in the scan's arena, or pinned. */
static void scan_add(struct scan_state *s, struct kv_row row)
{
    struct kv_scan *scan = s->scan;

    if (scan->row_count == s->capacity) {
        size_t capacity = s->capacity == 0 ? MIN(scan->rows_max, (size_t)16) : 2 * s->capacity;

        scan->rows = arena_realloc(scan->arena, scan->rows, s->capacity * sizeof *scan->rows,
                                   capacity * sizeof *scan->rows);
        s->capacity = capacity;
    }
    scan->rows[scan->row_count++] = row;
    s->bytes += row.key.size + row.value.size;
}

static status add_stored(struct scan_state *s, struct engine_iter *it)
{
    enum { PIN_FROM = 256 }; /* bytes; copying a smaller value is as fast */
    const struct kv_scan *scan = s->scan;
    slice                 value = it->value;

    if (value.size < PIN_FROM || scan->pins == NULL || !engine_iter_pin(it, scan->pins))
        TRY_RETURN(borrowed_value_keep(scan->arena, &value));
    scan_add(
        s, (struct kv_row){.key = arena_copy(scan->arena, it->key), .value = value, .ts = it->ts});
    return STATUS_OK;
}

static bool takes_block_slices(const struct kv_scan *scan)
{
    return scan->block_rows_max > 0 && scan->pins != NULL && !scan->reverse;
}

/* A block slice ends before an uncertain or unwritten version, so the scan sees these as single
 * rows. */
static status add_block_or_stored(struct scan_state *s, struct engine_iter *it,
                                  const struct kv_read *read, const struct unwritten *u)
{
    const struct kv_scan     *scan = s->scan;
    struct block_slice_limits limits = {.ts = read->ts,
                                        .end = u->count > 0 ? u->versions->row.key : SLICE_EMPTY,
                                        .count = scan->block_rows_max - s->block_rows,
                                        .chooser = scan->chooser};
    struct block_slice        block_slice, *kept;

    TRY_RETURN(engine_iter_take(it, &limits, scan->pins, &block_slice));
    if (block_slice.block == NULL)
        return add_stored(s, it);
    kept = arena_alloc(scan->arena, sizeof *kept + it->key.size);
    *kept = block_slice;
    scan_add(s, (struct kv_row){
                    .key = slice_make(memcpy(kept + 1, it->key.data, it->key.size), it->key.size),
                    .block_slice = kept});
    s->block_rows += block_slice_count(&block_slice);
    if (block_slice.chunks != NULL && block_slice.chunks != s->chunks) {
        s->chunks = block_slice.chunks;
        s->chunk_bytes += s->chunks->size;
    }
    return STATUS_OK;
}

static bool scan_is_full(const struct scan_state *s)
{
    const struct kv_scan *scan = s->scan;

    if (s->block_rows > 0 &&
        (s->block_rows >= scan->block_rows_max || KNOB_REACHED(s->chunk_bytes, SCAN_CHUNK_BYTES) ||
         scan->pins->count == ARRAY_LEN(scan->pins->blocks)))
        return true;
    return scan->row_count >= scan->rows_max || s->bytes >= scan->bytes_max;
}

/* Where a scan that stops after `key` continues. */
static slice resume_behind(const struct kv_scan *scan, slice key)
{
    return scan->reverse ? arena_copy(scan->arena, key) : key_next(scan->arena, key);
}

static status scan_move(struct engine_iter *it, bool reverse, bool begin)
{
    if (begin)
        return reverse ? engine_iter_last(it) : engine_iter_first(it);
    return reverse ? engine_iter_prev(it) : engine_iter_next(it);
}

/* Whether the scan ends at a version with this timestamp. */
static bool is_uncertain(const struct kv_read *read, struct kv_scan *scan, hlc_ts ts)
{
    if (LIKELY(ts <= read->ts))
        return false;
    scan->ended = KV_SCAN_UNCERTAIN;
    scan->uncertain_ts = ts;
    return true;
}

/* Whether the scan ends after its last row. */
static bool is_at_limit(const struct scan_state *s)
{
    if (!scan_is_full(s))
        return false;
    s->scan->ended = KV_SCAN_LIMIT;
    s->scan->resume = resume_behind(s->scan, s->scan->rows[s->scan->row_count - 1].key);
    return true;
}

/* Take the first of the unwritten versions. Returns whether the scan ends there. */
static bool take_unwritten(struct scan_state *s, const struct kv_read *read, struct unwritten *u)
{
    const struct unwritten_version *v = u->versions++;

    u->count--;
    if (is_uncertain(read, s->scan, v->row.ts))
        return true;
    if (v->is_tombstone)
        return false;
    scan_add(s, v->row);
    return is_at_limit(s);
}

static status scan_rows(struct engine_iter *it, const struct kv_read *read, struct kv_scan *scan,
                        struct unwritten u)
{
    struct scan_state s = {.scan = scan};

    scan->ended = KV_SCAN_DONE;
    for (bool begin = true;; begin = false) {
        int order = 1;

        TRY_RETURN(scan_move(it, scan->reverse, begin));
        while (UNLIKELY(u.count > 0) && order != 0) {
            order = it->valid ? unwritten_order(&u, it->key) : -1;
            if (order > 0)
                break;
            if (take_unwritten(&s, read, &u))
                return STATUS_OK;
        }
        if (order == 0)
            continue;
        if (!it->valid || is_uncertain(read, scan, it->ts))
            return STATUS_OK;
        if (it->tombstone)
            continue;
        TRY_RETURN(takes_block_slices(scan) ? add_block_or_stored(&s, it, read, &u)
                                            : add_stored(&s, it));
        if (is_at_limit(&s))
            return STATUS_OK;
    }
}

status scan_source(const struct scan_source *from, const struct kv_read *read, struct kv_scan *scan)
{
    struct engine_iter_options options = {
        .snapshot = from->snapshot, .start = scan->start, .end = scan->end, .ts = from->limit};
    struct engine_iter *it = NULL;
    status              st;

    /* With an uncertainty interval, read the newest version up to its end, including tombstones
     * within it. */
    options.newer_than = read->ts;
    options.defers_values = takes_block_slices(scan);
    options.mode = from->limit > read->ts ? ENGINE_ITER_TOMBSTONES : ENGINE_ITER_VISIBLE;
    TRY_RETURN(engine_iter_open(from->engine, &options, &it));
    st = scan_rows(it, read, scan, from->unwritten);
    engine_iter_close(it);
    return st;
}

/* ---- sizes and bounds ---- */

size_t scan_rows_read(const struct kv_scan *scan)
{
    size_t count = scan->row_count;

    for (size_t i = 0; scan->block_rows_max > 0 && i < scan->row_count; i++)
        count += scan->rows[i].block_slice != NULL
                     ? block_slice_count(scan->rows[i].block_slice) - 1
                     : 0;
    return count;
}

struct kv_span scan_covered(const struct kv_scan *scan)
{
    if (scan->ended != KV_SCAN_LIMIT)
        return (struct kv_span){scan->start, scan->end};
    return scan->reverse ? (struct kv_span){scan->resume, scan->end}
                         : (struct kv_span){scan->start, scan->resume};
}

struct scan_cut scan_cut_to(struct kv_scan *scan, struct kv_span range)
{
    struct scan_cut cut = {.whole = {scan->start, scan->end}};

    if (scan->reverse && slice_cmp(range.start, scan->start) > 0)
        scan->start = cut.bound = arena_copy(scan->arena, range.start);
    else if (!scan->reverse && span_ends_before(range.end, scan->end))
        scan->end = cut.bound = arena_copy(scan->arena, range.end);
    return cut;
}

void scan_uncut(struct kv_scan *scan, const struct scan_cut *cut)
{
    scan->start = cut->whole.start;
    scan->end = cut->whole.end;
    if (cut->bound.size > 0 && scan->ended == KV_SCAN_DONE) {
        scan->ended = KV_SCAN_LIMIT;
        scan->resume = cut->bound;
    }
}
