/* A remote leaf (delegate.h): reads batches of stored rows at the leaseholder and merges them with
 * the root's writes. */
#include "env/env.h"
#include "kv/remote_read.h"
#include "range/span.h"
#include "txn/leaf_internal.h"
#include "txn/stored_rows.h"

enum { BATCH_ROWS_MAX = 1024, BATCH_BYTES_MAX = 256 << 10 };

struct remote_leaf {
    struct kv            *kv;
    struct leaf_state     state; /* its writes are those not yet consumed */
    struct arena         *rows;  /* of `scan` */
    struct kv_scan        scan;
    struct kv_row         point; /* its only row, if the span is a point */
    size_t                at, rows_max;
    struct buf            covered; /* all keys below this one have been fetched */
    bool                  has_moved;
    hlc_ts                uncertain_ts;
    size_t                block_rows; /* rows that the next batch may return in block slices */
    struct chunk_chooser *chooser;
    struct engine_pins    pins; /* of `scan` */
};

static bool is_sound(const struct leaf_state *w)
{
    struct leaf_write each;

    for (slice in = w->writes; in.size > 0;)
        if (!leaf_take_write(&in, &each))
            return false;
    return slice_cmp(w->span.start, w->span.end) < 0;
}

status remote_leaf_open(struct env *env, struct kv *kv, const struct leaf_state *w,
                        struct remote_leaf **out)
{
    struct heap      *heap = env_heap(env);
    struct leaf_state admitted = *w;

    if (!is_sound(w))
        return status_new(ST_PROTOCOL_VIOLATION, "malformed read request from another node");
    TRY_RETURN(kv_admit_read(kv, &admitted.read));
    *out = heap_must_alloc(heap, 1, sizeof **out);
    **out = (struct remote_leaf){.kv = kv,
                                 .state = admitted,
                                 .rows_max = BATCH_ROWS_MAX,
                                 .rows = arena_new(heap, NULL),
                                 .covered = {.heap = heap}};
    buf_set(&(*out)->covered, w->span.start);
    return STATUS_OK;
}

void remote_leaf_close(struct remote_leaf *d)
{
    if (d == NULL)
        return;
    engine_unpin(&d->pins);
    arena_free(d->rows);
    buf_deinit(&d->covered);
    heap_free(d);
}

void remote_leaf_seek(struct remote_leaf *d, struct kv_span span, size_t rows_max)
{
    ASSERT(d->state.writes.size == 0);
    d->state.span = span;
    d->rows_max = MIN(rows_max, (size_t)BATCH_ROWS_MAX);
    d->at = d->scan.row_count = 0;
    d->has_moved = false;
    buf_set(&d->covered, span.start);
}

/* The root advances past the whole uncertainty interval of this node, so that the task is repeated
 * once and not for each uncertain version. This node's clock has already passed that time. */
static hlc_ts certain_ts(const struct kv_read *read, hlc_ts version)
{
    return MAX(version, MIN(read->limit, read->observed));
}

/* Equivalent to a scan of the single key, but cheaper. */
static status get_point(struct remote_leaf *d)
{
    struct engine_value v = {0};

    TRY_RETURN(kv_get_here(d->kv, &d->state.read, d->scan.start, d->rows, &v, &d->has_moved));
    d->scan.ended = v.found && v.ts > d->state.read.ts ? KV_SCAN_UNCERTAIN : KV_SCAN_DONE;
    d->scan.uncertain_ts = v.ts;
    d->scan.rows = &d->point;
    d->scan.row_count = v.found && !v.tombstone;
    d->point = (struct kv_row){.key = d->scan.start, .value = v.value};
    return STATUS_OK;
}

static status fetch(struct remote_leaf *d)
{
    if (d->has_moved || d->uncertain_ts != 0 ||
        slice_cmp(buf_slice(&d->covered), d->state.span.end) >= 0)
        return STATUS_NO_DATA;
    engine_unpin(&d->pins);
    arena_reset(d->rows);
    d->at = 0;
    d->scan = (struct kv_scan){.start = arena_copy(d->rows, buf_slice(&d->covered)),
                               .end = d->state.span.end,
                               .rows_max = d->rows_max,
                               .bytes_max = BATCH_BYTES_MAX,
                               .pins = d->block_rows > 0 ? &d->pins : NULL,
                               .block_rows_max = d->block_rows,
                               .chooser = d->chooser,
                               .arena = d->rows};
    TRY_RETURN(kv_span_is_point(&d->state.span)
                   ? get_point(d)
                   : kv_scan_here(d->kv, &d->state.read, &d->scan, &d->has_moved));
    d->block_rows = block_rows_after(d->block_rows);
    if (!d->has_moved && d->scan.ended == KV_SCAN_UNCERTAIN)
        d->uncertain_ts = certain_ts(&d->state.read, d->scan.uncertain_ts);
    if (d->has_moved || d->uncertain_ts != 0) {
        d->scan.row_count = 0;
        return STATUS_NO_DATA;
    }
    buf_set(&d->covered, d->scan.ended == KV_SCAN_DONE ? d->state.span.end : d->scan.resume);
    return STATUS_OK;
}

static status next_merged(struct remote_leaf *d, bool keeps, struct txn_found *out)
{
    for (;;) {
        const struct kv_row *stored = d->at < d->scan.row_count ? &d->scan.rows[d->at] : NULL;
        slice                writes = d->state.writes;
        struct leaf_write    own = {0};
        bool                 has_own =
            leaf_take_write(&writes, &own) && slice_cmp(own.key, buf_slice(&d->covered)) < 0;

        if (stored == NULL && !has_own) {
            TRY_RETURN(keeps ? STATUS_NO_DATA : fetch(d));
            continue;
        }
        if (stored != NULL && take_stored(stored, has_own ? &own.key : NULL, false, &d->at, out))
            return STATUS_OK;
        d->state.writes = writes;
        *out = (struct txn_found){.key = own.key, .value = own.value};
        if (!own.is_deletion)
            return STATUS_OK;
    }
}

status remote_leaf_next(struct remote_leaf *d, slice *key, slice *value)
{
    struct txn_found found;

    ASSERT(d->block_rows == 0);
    TRY_RETURN(next_merged(d, false, &found));
    *key = found.key;
    *value = found.value;
    return STATUS_OK;
}

status remote_leaf_next_block_slice(struct remote_leaf *d, struct chunk_chooser *chooser,
                                    bool keeps, struct txn_found *out)
{
    d->chooser = chooser;
    d->block_rows = MAX(d->block_rows, (size_t)BATCH_ROWS_MAX);
    return next_merged(d, keeps, out);
}

slice remote_leaf_moved_at(const struct remote_leaf *d)
{
    return d->has_moved ? buf_slice(&d->covered) : SLICE_EMPTY;
}

hlc_ts remote_leaf_uncertain_ts(const struct remote_leaf *d)
{
    return d->uncertain_ts;
}

hlc_ts remote_leaf_observed(const struct remote_leaf *d)
{
    return d->state.read.observed;
}
