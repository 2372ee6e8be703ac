/* Estimates how much of a span is live data, and how much is history.
 *
 * Each source knows its own newest entries, but not whether a newer source shadows them. If the
 * newer sources are large enough to matter, a sample of keys estimates that. */
#include "storage/lsm/lsm_internal.h"

enum {
    PLACES_LEAST = 16,
    PLACES_MOST = 64,
    PLACE_SIZE = 4096, /* live bytes per additional sample point */
    PLACE_ENTRIES = 2,
    NEGLIGIBLE_SHARE = 32,
};

/* A memtable or a table, and the bytes of its newest values in the span. */
struct component {
    const struct memtable_view *view;
    const struct version_table *table;
    double                      live;
};

struct estimate {
    struct lsm       *lsm;
    struct lsm_state  state;
    struct lsm_span   span;
    hlc_ts            threshold;
    struct component *components;
    size_t            count, capacity;
    uint64_t          size;
    double            live, expired;
    double            keys, oldest_keys; /* in all sources, and in the oldest non-empty one */
    unsigned          sampled, covered, covered_expired;
};

static void add_component(struct estimate *k, struct component component)
{
    HEAP_GROW(k->lsm->heap, k->components, k->count, k->capacity);
    k->components[k->count++] = component;
    k->live += component.live;
}

/* ---- each source separately ---- */

static void add_memtable(struct estimate *k, const struct memtable_view *v)
{
    struct versions_tally t =
        versions_tally(v->root, k->span.start, k->span.end, k->threshold, k->lsm->heap);

    k->size += versions_span_size(v->root, k->span.start, k->span.end);
    k->expired += t.expired;
    k->keys += t.values + t.tombstones;
    add_component(k, (struct component){.view = v, .live = t.live});
}

/* Without summaries, assume that all entries have the same size and are spread evenly over keys and
 * time. */
static void add_by_counts(struct estimate *k, const struct version_table *vt, uint64_t size)
{
    const struct table_meta *t = &vt->meta;
    double                   keys = (double)(t->keys > 0 ? t->keys : t->entries),
           dead = (double)(t->tombstones + t->cleared);
    double live = keys > dead ? (double)size * (keys - dead) / (double)t->entries : 0;
    double share = k->threshold >= t->ts_max ? 1
                   : k->threshold <= t->ts_min
                       ? 0
                       : (double)(k->threshold - t->ts_min) / (double)(t->ts_max - t->ts_min);

    k->expired += ((double)size - live) * share;
    k->keys += keys * (double)size / (double)t->size;
    add_component(k, (struct component){.table = vt, .live = live});
}

static void add_by_summaries(struct estimate *k, const struct version_table *vt,
                             const struct table_tally *t, uint64_t size)
{
    double scale = (double)size / (double)t->size, keys = (double)(t->values + t->tombstones);
    double entry_size = keys > 0 ? scale * (double)t->newest_size / keys : 0;

    k->expired += scale * t->expired + entry_size * t->expired_tombstones;
    k->keys += keys;
    add_component(k, (struct component){.table = vt, .live = entry_size * (double)t->values});
}

static status add_table(struct estimate *k, const struct version_table *vt)
{
    const struct table_meta *meta = &vt->meta;
    bool                     is_inside = table_meta_is_inside(meta, k->span.start, k->span.end);
    struct table_tally       tally = {0};
    struct lsm_table        *t = NULL;
    uint64_t                 size;

    if (!table_meta_overlaps(meta, k->span.start, k->span.end))
        return STATUS_OK;
    if (!is_inside || meta->entries > meta->keys || meta->tombstones > 0) {
        /* With a global timestamp, the times in the table's index are not those of its entries. */
        hlc_ts threshold = meta->global_ts == 0              ? k->threshold
                           : meta->global_ts <= k->threshold ? HLC_TS_MAX
                                                             : 0;

        TRY_RETURN(lsm_table_of(k->lsm, vt, &t));
        TRY_RETURN(lsm_table_measure(t, k->span.start, k->span.end, threshold, &tally));
    }
    size = is_inside ? meta->size - meta->copy_size : tally.size;
    k->size += size;
    if (tally.size > 0 && lsm_table_footer(t)->has_parts)
        add_by_summaries(k, vt, &tally, size);
    else
        add_by_counts(k, vt, size);
    return STATUS_OK;
}

static void end_source(struct estimate *k)
{
    if (k->oldest_keys == 0)
        k->oldest_keys = k->keys;
}

/* From the oldest to the newest. */
static status add_sources(struct estimate *k)
{
    const struct version *v = k->state.version;
    size_t                view_count = lsm_unflushed_views(k->lsm, &k->state);

    for (unsigned level = LSM_LEVELS - 1; level > 0; level--) {
        size_t first, count = version_overlaps(v, level, k->span.start, k->span.end, &first);

        for (size_t i = first; i < first + count; i++)
            TRY_RETURN(add_table(k, v->levels[level].tables[i]));
        end_source(k);
    }
    for (size_t i = v->levels[0].count; i-- > 0; end_source(k))
        TRY_RETURN(add_table(k, v->levels[0].tables[i]));
    for (size_t i = view_count; i-- > 0; end_source(k))
        add_memtable(k, &k->state.views[i]);
    return STATUS_OK;
}

/* ---- the sample ---- */

static status sample_entries(struct estimate *k, struct lsm_cursor *c, slice key)
{
    bool is_inside = slice_cmp(key, k->span.start) >= 0 && slice_cmp(key, k->span.end) < 0;

    TRY_RETURN(c->ops->seek(c, is_inside ? key : k->span.start, HLC_TS_MAX));
    if (!c->valid || slice_cmp(c->entry.key, k->span.end) >= 0)
        TRY_RETURN(c->ops->seek(c, k->span.start, HLC_TS_MAX));
    for (unsigned i = 0; i < PLACE_ENTRIES && c->valid && slice_cmp(c->entry.key, k->span.end) < 0;
         i++) {
        hlc_ts newest;

        if (c->entry.kind == LSM_VALUE) {
            TRY_RETURN(lsm_newest_ts(k->lsm, &k->state, c->entry.key, HLC_TS_MAX, &newest));
            k->sampled++;
            k->covered += newest != c->entry.ts;
            k->covered_expired += newest != c->entry.ts && newest <= k->threshold;
        }
        TRY_RETURN(c->ops->next(c));
    }
    return STATUS_OK;
}

static status sample_component(struct estimate *k, const struct component *p, double fraction)
{
    uint32_t               where = (uint32_t)(MIN(fraction, 1.0) * UINT32_MAX);
    SCOPED(buf) struct buf key = {0};
    struct lsm_cursor     *c;
    struct lsm_table      *t;
    status                 st;

    buf_init(&key, k->lsm->heap);
    if (p->view != NULL) {
        tree_sample(p->view->root.newest, k->span.start, k->span.end, where, &key);
        c = memtable_cursor_open(p->view, HLC_TS_MAX, k->lsm->heap);
    } else {
        TRY_RETURN(lsm_table_of(k->lsm, p->table, &t));
        TRY_RETURN(lsm_table_sample(t, k->span.start, k->span.end, where, &key));
        c = lsm_table_cursor_after(t, true, HLC_TS_MAX, 0);
    }
    st = sample_entries(k, c, buf_slice(&key));
    c->ops->close(c);
    return st;
}

/* Samples at evenly spaced points in the live bytes of all components. */
static status sample(struct estimate *k)
{
    unsigned places =
        (unsigned)MIN(MAX(k->live / PLACE_SIZE, (double)PLACES_LEAST), (double)PLACES_MOST);
    double   before = 0;
    unsigned place = 0;

    for (size_t i = 0; i < k->count; before += k->components[i++].live) {
        const struct component *p = &k->components[i];
        double                  at;

        for (; place < places && (at = k->live * (place + 0.5) / places - before) < p->live;
             place++)
            TRY_RETURN(sample_component(k, p, at / p->live));
    }
    return STATUS_OK;
}

static status estimate(struct estimate *k, struct engine_span_bytes *out)
{
    TRY_RETURN(add_sources(k));
    if ((k->keys - k->oldest_keys) * NEGLIGIBLE_SHARE > k->oldest_keys)
        TRY_RETURN(sample(k));
    if (k->sampled > 0) {
        k->expired += k->live * k->covered_expired / k->sampled;
        k->live -= k->live * k->covered / k->sampled;
    }
    out->live = MIN(k->size, (uint64_t)(k->live + 0.5));
    out->history = k->size - out->live;
    out->expired = MIN(out->history, (uint64_t)(k->expired + 0.5));
    return STATUS_OK;
}

status lsm_span_bytes(struct engine *e, slice start, slice end, hlc_ts threshold,
                      struct engine_span_bytes *out)
{
    struct estimate        k = {.lsm = lsm_of(e), .threshold = threshold};
    SCOPED(buf) struct buf scratch = {0};
    status                 st;

    buf_init(&scratch, k.lsm->heap);
    k.span = lsm_span_of(&scratch, LSM_SPACE_DATA, start, end);
    lsm_state_take(k.lsm, &k.state);
    st = estimate(&k, out);
    lsm_state_release(&k.state);
    k.lsm->readers--;
    heap_free(k.components);
    return st;
}
