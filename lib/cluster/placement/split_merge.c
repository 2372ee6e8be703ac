/* Automatic splitting and merging of ranges. */
#include "cluster/placement/placement_internal.h"
#include "cluster/placement/range_ids.h"
#include "base/keyenc.h"
#include "cluster/ranges.h"
#include "range/keys.h"
#include "range/region_partition.h"
#include "range/shard.h"
#include "range/system_keys.h"

enum {
    MEAN_PARTS = 4, /* an overloaded node splits ranges with more load than mean / MEAN_PARTS */
    WARN_WINDOWS = 6,
    MERGE_DOUBLINGS_MAX = 6,
    BELOW_SIZE = 16,
    BORDER_RETRY_US = 200 * 1000,
    ONE_CLIENT_PERCENT = 90, /* a range with this share from one node is not split by clients */
    COARSE_ROWS = 1024,      /* among which a split looks for a boundary that has no whole value */
    COARSE_PARTS = 8,        /* and at most this part of the range's bytes */
};

static bool exceeds(uint64_t size, uint64_t limit)
{
    return limit != 0 && size > limit;
}

static bool is_too_large(const struct placement_settings *s, uint64_t size)
{
    return exceeds(size, s->split_size) || exceeds(size, s->table_size);
}

/* At most half of the size at which the range would be split again. */
static uint64_t merge_limit(const struct placement_settings *s)
{
    uint64_t limit = s->merge_size;

    limit = s->split_size != 0 ? MIN(limit, s->split_size / 2) : limit;
    return s->table_size != 0 ? MIN(limit, s->table_size / 2) : limit;
}

/* ---- preconditions; each returns why the action does not apply, or NULL ---- */

static const char *why_no_load_split(struct placement *p, const struct tracked_range *n)
{
    const struct allocator_node   *self = placement_node(p, p->self);
    const struct allocator_policy *policy = &p->policy;

    if (!p->settings.split_by_load)
        return "it is not too large, and range.split_by_load is off";
    if (policy->pinned != 0)
        return "it is not too large, and leases are pinned";
    if (placement_is_manual(p, n))
        return "it is not too large, and was placed by hand";
    if (placement_is_paused(p))
        return "it is not too large, and spreading load has recently lowered throughput";
    if (self == NULL || !allocator_is_overloaded(policy, self))
        return "it is not too large, and its node is not overloaded";
    if (policy->follow_clients && n->load.client != 0)
        return "it is not too large, and its parts would all be at the node of their clients";
    if (n->load.lease_cpu_us <= MAX(policy->mean_cpu_us, policy->busy_cpu_us) / MEAN_PARTS)
        return "it is not too large, and its load is small enough to be moved whole";
    if (placement_is_resting(p, n) && n->load.lease_cpu_us <= policy->mean_cpu_us)
        return "it is not too large, and can be moved whole after its cool-down";
    return NULL;
}

/* New members may still be found, and would have to follow each range separately. */
static bool awaits_members(const struct placement *p, const struct range_desc *d)
{
    return env_mono_us(p->env) - p->families_changed_us < p->settings.window_us &&
           families_next_in(&p->families, d, NULL) != NULL;
}

/* If every node has every range, a split saves no follower any work, and a full host gains
 * nothing. */
static bool may_cut_families(const struct placement *p)
{
    return !p->is_one_host || !p->settings.heeds_host || p->advanced_us >= p->full_until_us ||
           p->node_count > p->settings.replicas;
}

static bool may_split_by_clients(const struct placement *p, const struct tracked_range *n,
                                 const struct range_desc *d)
{
    return p->settings.split_by_load && p->policy.follow_clients && p->policy.pinned == 0 &&
           placement_is_busy(p) && !placement_is_paused(p) && may_cut_families(p) &&
           !placement_is_manual(p, n) && n->sum.samples >= 2 * SPLITTER_CLIENT_SAMPLES &&
           n->sum.client_percent < ONE_CLIENT_PERCENT &&
           families_next_in(&p->families, d, NULL) != NULL;
}

/* Large ranges that nobody uses are not worth the copies. */
static bool may_align(const struct placement *p, const struct tracked_range *n)
{
    return !n->is_manual_split && !placement_is_manual(p, n) && p->settings.merge_size != 0 &&
           (n->sum.lasting_cpu_us > 0 || n->load.bytes < merge_limit(&p->settings));
}

static const char *why_no_merge(const struct placement *p, const struct tracked_range *n,
                                const struct range_desc *d)
{
    if (p->settings.merge_size == 0)
        return "range.merge_kib is 0";
    if (d->start.size == 0)
        return "it is the first range; the next one may merge into it";
    if (slice_eq(placement_spans(p, d->start, d->end, &(size_t){0})->start, d->start))
        return "its left neighbour has another zone rule";
    if (n->is_manual_split)
        return "an operator has split it off";
    if (n->load.bytes >= merge_limit(&p->settings))
        return "it is not small";
    if (placement_is_manual(p, n))
        return "it was placed by hand";
    return placement_is_quiet(p, n) ? NULL : "it has not been quiet for long enough";
}

enum split_merge_action split_merge_decide(struct placement *p, struct tracked_range *n,
                                           const struct range_desc *d)
{
    const struct placement_settings *s = &p->settings;
    uint64_t                         now_us = env_mono_us(p->env);
    bool                             is_large = is_too_large(s, n->load.bytes);
    bool                             is_hot = n->load.lease_cpu_us > p->policy.busy_cpu_us / 2;
    const char                      *no_halving, *no_merge;

    if (!p->is_active) {
        n->why_split = n->why_merge = "the cluster has only one node";
        return SPLIT_MERGE_NONE;
    }
    if (placement_find_border(p, d).size > 0)
        return now_us >= n->border_us ? SPLIT_BY_ZONE : SPLIT_MERGE_NONE;
    no_halving = why_no_load_split(p, n);
    no_merge = why_no_merge(p, n, d);
    if (no_halving != NULL && !is_large) {
        n->why_split = no_halving;
        n->was_small = true;
    }
    if (no_merge != NULL) {
        n->why_merge = no_merge;
        n->merge_us = n->merge_misses = 0; /* reset the backoff for the next quiet period */
    }
    if (!is_hot)
        placement_set_text(p, &n->advice, NULL);
    if (is_large && now_us >= n->size_split_us)
        return SPLIT_BY_SIZE;
    if (now_us >= n->align_us && may_align(p, n) && !family_is_aligned(p, n, d))
        return ALIGN_FAMILY;
    if (no_halving == NULL && now_us >= n->load_split_us && !awaits_members(p, d))
        return SPLIT_BY_LOAD;
    if (now_us >= n->client_split_us && may_split_by_clients(p, n, d) && !awaits_members(p, d))
        return SPLIT_BY_CLIENTS;
    if (is_hot && now_us >= n->warn_us)
        return WARN_ASCENDING;
    return no_merge == NULL && now_us >= n->merge_us ? MERGE_LEFT : SPLIT_MERGE_NONE;
}

const char *split_merge_why_split(const struct placement *p, const struct tracked_range *n,
                                  uint64_t size)
{
    if (n->was_small && is_too_large(&p->settings, size))
        return "it has become large since the last check, and waits for the next";
    return n->why_split;
}

/* ---- splits ---- */

static status find_row_in(const struct placement *p, struct arena *a, slice from, slice end,
                          slice *out)
{
    static const char          tables[] = {KEY_SPACE_TABLE};
    struct engine_iter_options o = {
        .mode = ENGINE_ITER_TOMBSTONES, .start = from, .end = end, .ts = HLC_TS_MAX};
    struct engine_iter *it;
    status              st;

    *out = SLICE_EMPTY;
    if (slice_cmp(from, slice_make(tables, sizeof tables)) < 0)
        o.start = slice_make(tables, sizeof tables);
    if (end.size > 0 && slice_cmp(o.start, end) >= 0)
        return STATUS_OK;
    TRY_RETURN(engine_iter_open(p->o.engine, &o, &it));
    st = engine_iter_first(it);
    if (st_ok(st) && it->valid && splitter_table_of(it->key).size > 0)
        *out = arena_copy(
            a, slice_make(it->key.data, MIN(it->key.size, (size_t)RANGE_BOUND_SIZE_MAX)));
    engine_iter_close(it);
    return st;
}

status split_merge_find_row(const struct range_check *l, slice from, slice *out)
{
    *out = SLICE_EMPTY;
    RANGE_FOR_EACH_SPAN (span, &l->d) {
        if (out->size == 0)
            TRY_RETURN(find_row_in(l->p, l->a, slice_cmp(from, span.start) > 0 ? from : span.start,
                                   span.end, out));
    }
    return STATUS_OK;
}

/* A row is one key, so every table key is a valid boundary between rows. */
static bool may_be_bound(const struct range_check *l, slice key)
{
    return (splitter_table_of(key).size > 0 || system_key_is_boundary(key)) &&
           slice_cmp(key, l->d.start) > 0 && range_desc_has(&l->d, key);
}

/* The offset of the first value in `key` that is longer than a tag and one byte. Shorter ones,
 * such as a shard or a small id, reveal no more than the first byte of a text. */
static size_t first_value_at(slice key)
{
    size_t at = key_head_size(key);

    for (slice rest = slice_from(key, at); keyenc_skip(&rest) && key.size - rest.size <= at + 2;)
        at = key.size - rest.size;
    return at;
}

/* The start of `key`, up to the end of that value. */
static slice with_first_value(slice key)
{
    slice rest = slice_from(key, first_value_at(key));

    return keyenc_skip(&rest) ? slice_make(key.data, key.size - rest.size) : key;
}

/* Whether the first `size` bytes of `key` contain that value, with or without its terminator. */
static bool has_whole_value(slice key, size_t size)
{
    size_t           at = first_value_at(key);
    enum keyenc_kind kind = keyenc_peek(slice_from(key, at));
    size_t           terminator = kind == KEYENC_BYTES ? 2 : kind == KEYENC_DECIMAL ? 1 : 0;

    return size > at && size + terminator >= with_first_value(key).size;
}

/* Set *key to a shortest prefix that separates a key from its predecessor, and has no whole value
 * of either. Keys with the same first value count as one row. `it` is at the first predecessor. */
static status find_separator(const struct range_check *l, struct engine_iter *it,
                             enum leeway leeway, slice *key)
{
    const bool             may_move = leeway != SEPARATE_HERE;
    SCOPED(buf) struct buf before = {.heap = env_heap(l->p->env)};
    size_t                 shortest = SIZE_MAX;
    uint64_t               passed = 0;

    for (size_t i = 0; i < (may_move ? COARSE_ROWS : 1); i++) {
        size_t size = 0;

        if (key->size > 0 &&
            (leeway != SEPARATE_SHORTEST || passed > l->n->load.bytes / COARSE_PARTS))
            break;
        buf_set(&before, it->key);
        TRY_RETURN(engine_iter_next(it));
        if (may_move && it->valid &&
            slice_starts_with(it->key, with_first_value(buf_slice(&before))))
            TRY_RETURN(engine_iter_seek(it, key_prefix_end(l->a, with_first_value(it->key))));
        if (!it->valid)
            break;
        while (size < MIN(before.size, it->key.size) && before.data[size] == it->key.data[size])
            size++;
        passed += it->key.size + it->value.size;
        if (has_whole_value(buf_slice(&before), size))
            continue;
        size = MAX(size + 1, key_head_size(it->key));
        if (size < shortest && size <= RANGE_BOUND_SIZE_MAX && !has_whole_value(it->key, size))
            *key = arena_copy(l->a, slice_make(it->key.data, shortest = size));
    }
    return STATUS_OK;
}

/* Whether the rule keeps all replicas in one region, as that of PLACEMENT RESTRICTED does. */
static bool confines_rows(const struct zone_rule *rule)
{
    return rule != NULL && rule->require.count == 1 &&
           slice_starts_with(slice_cstr(rule->require.items[0].tiers), SLICE_LIT("region="));
}

static status find_coarse(const struct range_check *l, struct kv_span span, enum leeway leeway,
                          slice key, slice *out)
{
    struct engine_iter_options o = {
        .mode = ENGINE_ITER_TOMBSTONES, .start = span.start, .end = span.end, .ts = HLC_TS_MAX};
    struct engine_iter *it;
    status              st;

    TRY_RETURN(engine_iter_open(l->p->o.engine, &o, &it));
    st = engine_iter_seek(it, key);
    if (st_ok(st) && it->valid)
        st = engine_iter_prev(it);
    if (st_ok(st) && it->valid)
        st = find_separator(l, it, leeway, out);
    engine_iter_close(it);
    return st;
}

status split_merge_coarsen(const struct range_check *l, enum leeway leeway, slice *key)
{
    slice          exact = *key;
    struct kv_span span;

    if (!confines_rows(placement_spans(l->p, exact, l->d.end, &(size_t){0})->rule) ||
        key_head_size(exact) == exact.size)
        return STATUS_OK;
    *key = SLICE_EMPTY;
    if (range_desc_span_at(&l->d, exact, &span))
        TRY_RETURN(find_coarse(l, span, leeway, exact, key));
    if (key->size == 0)
        l->n->why_split =
            "its rows must stay in one region, and a boundary would reveal a whole value";
    return STATUS_OK;
}

static void note_split(const struct range_check *l, uint64_t id, const char *reason)
{
    struct placement *p = l->p;
    const char       *text =
        arena_printf(l->a, "range %llu was split off: %s", (unsigned long long)id, reason);

    metric_add(&p->metrics.splits, 1);
    events_add(cluster_events(p->o.cluster), EVENT_RANGE_SPLIT, p->self, l->d.id, "%s", text);
    placement_set_text(p, &l->n->last, text);
    l->n->known_us = env_mono_us(p->env);
    l->n->size_split_us = l->n->client_split_us = l->n->align_us = 0;
    l->n->load_split_us = env_deadline(p->env, placement_tick_us(p));
    if (!l->is_for_load)
        return;
    p->split_us = env_mono_us(p->env);
    placement_note_step(p, &l->d);
}

/* The first key of the range's middle span. */
static slice middle_span_start(const struct range_desc *d)
{
    size_t before = range_desc_span_count(d) / 2;

    RANGE_FOR_EACH_SPAN (span, d) {
        if (before-- == 0)
            return span.start;
    }
    return SLICE_EMPTY;
}

/* A range from which many families were split has too many spans for another, and is halved. */
status split_merge_split(struct range_check *l, slice key, struct span_list spans,
                         const char *reason)
{
    struct placement *p = l->p;
    uint64_t          id = p->spare_id;
    struct range_info info;
    status            st;

    p->spare_id = 0;
    if (id == 0)
        TRY_RETURN(range_id_new(l->txns, l->is_for_load ? ORIGIN_LOAD : ORIGIN_AUTOMATIC, &id));
    if (key.size == 0 && range_desc_span_count(&l->d) + spans.count > RANGE_SPANS_MAX) {
        key = middle_span_start(&l->d);
        reason = "it has too many spans";
    }
    l->n->why_split = reason;
    st = key.size > 0 ? store_split(p->o.store, l->d.id, key, id)
                      : store_split_spans(p->o.store, l->d.id, spans.spans, spans.count, id);
    if (status_code(st) == ST_OBJECT_IN_USE) /* nothing was proposed */
        p->spare_id = id;
    TRY_RETURN(st);
    note_split(l, id, reason);
    if (store_range(p->o.store, l->d.id, &info))
        l->d = range_desc_copy_in(l->a, info.desc);
    return STATUS_OK;
}

static status split(struct range_check *l, slice key, enum leeway leeway, const char *reason)
{
    bool is_divided;

    TRY_RETURN(family_split_near(l, key, leeway, reason, &is_divided));
    if (is_divided)
        return STATUS_OK;
    TRY_RETURN(split_merge_coarsen(l, leeway, &key));
    if (key.size == 0)
        return STATUS_OK;
    ASSERT(slice_cmp(key, l->d.start) > 0);
    ASSERT(range_desc_has(&l->d, key));
    return split_merge_split(l, key, (struct span_list){0}, reason);
}

static status split_at_border(struct range_check *l)
{
    slice  border = arena_copy(l->a, placement_find_border(l->p, &l->d));
    status st = STATUS_OK;

    if (border.size > 0)
        st = split_merge_split(l, border, (struct span_list){0},
                               "its keys have different zone rules");
    if (!st_ok(st))
        l->n->border_us = env_deadline(l->p->env, BORDER_RETRY_US);
    return st;
}

/* Of the range's keys in [start, end); `end` is not empty. */
static uint64_t size_of(const struct range_check *l, slice start, slice end)
{
    uint64_t size = 0;

    RANGE_FOR_EACH_SPAN (span, &l->d) {
        if (key_is_below(start, span.end) && key_is_below(span.start, end))
            size += store_span_size(l->p->o.store,
                                    slice_cmp(start, span.start) > 0 ? start : span.start,
                                    key_is_below(end, span.end) ? end : span.end);
    }
    return size;
}

/* The middle row of the range's largest span. */
static status find_middle_row(const struct range_check *l, slice *row)
{
    SCOPED(buf) struct buf middle = {.heap = env_heap(l->p->env)};
    struct kv_span         largest = {0};
    uint64_t               most = 0;

    *row = SLICE_EMPTY;
    RANGE_FOR_EACH_SPAN (span, &l->d) {
        uint64_t size = store_span_size(l->p->o.store, span.start, span.end);

        if (size >= most) {
            largest = span;
            most = size;
        }
    }
    TRY_RETURN(engine_span_middle(l->p->o.engine, largest.start, largest.end, &middle));
    return middle.size > 0 ? split_merge_find_row(l, buf_slice(&middle), row) : STATUS_OK;
}

static bool is_straddled(const struct range_check *l, slice key)
{
    size_t first = 0; /* the system's keys are used with every table */

    while (first < l->count && splitter_table_of(load_key_slice(&l->samples[first].key)).size == 0)
        first++;
    return splitter_straddle_percent(l->samples + first, l->count - first, key) >
           l->p->settings.straddle_percent;
}

/* Find a boundary between the table and a neighbouring table in the range. *out is empty if the
 * table has the range to itself. */
static status find_table_bound(const struct range_check *l, slice table, slice *out)
{
    slice row;

    *out = table;
    if (may_be_bound(l, table))
        return STATUS_OK;
    TRY_RETURN(split_merge_find_row(l, key_prefix_end(l->a, table), &row));
    *out = splitter_table_of(row);
    return STATUS_OK;
}

/* A table that fills half of its range contains the middle key, so no other table is examined. */
static status split_by_size(struct range_check *l)
{
    const struct placement_settings *s = &l->p->settings;
    uint64_t                         size = l->n->load.bytes, left;
    slice                            row, table, bound = SLICE_EMPTY;

    l->n->was_small = false;
    l->n->why_split = "it is large, but has no second row to begin a range with";
    TRY_RETURN(find_middle_row(l, &row));
    if (!may_be_bound(l, row))
        return STATUS_OK;
    table = splitter_table_of(row);
    if (families_find(&l->p->families, row) == NULL)
        TRY_RETURN(find_table_bound(l, table, &bound));
    if (may_be_bound(l, bound) && !is_straddled(l, bound) &&
        exceeds(size_of(l, table, key_prefix_end(l->a, table)), s->table_size))
        return split(l, bound, SEPARATE_HERE, "a table has outgrown range.split_table_kib");
    l->n->why_split = "it is below range.split_kib, and no large table can be split from others";
    if (!exceeds(size, s->split_size))
        return STATUS_OK;
    left = may_be_bound(l, bound) ? size_of(l, l->d.start, bound) : 0;
    return split(l, left > size / 4 && left < size - size / 4 ? bound : row, SEPARATE_SHORTEST,
                 "it has outgrown range.split_kib");
}

static bool touches_shard(const struct range_check *l, slice key)
{
    for (size_t i = 1; i < l->count; i++) {
        slice before = load_key_slice(&l->samples[i - 1].key);
        slice at = load_key_slice(&l->samples[i].key);

        if (slice_cmp(at, key) >= 0)
            return shard_start(before).size > 0 || shard_start(at).size > 0;
    }
    return false;
}

/* Nodes on one host share its cores and disks, and one leader needs less of both than several: it
 * batches many requests per message, and many commits per write. Shards are exempt, since they
 * exist to be separated. Returns why not to split at `key`, or NULL. */
static const char *why_no_split_on_host(const struct range_check *l, slice key)
{
    const struct placement *p = l->p;

    if (!p->is_one_host || !p->settings.heeds_host || touches_shard(l, key))
        return NULL;
    if (p->advanced_us < p->full_until_us)
        return "it is busy, but all nodes share one host, which has no core to spare; "
               "range.split_by_load 2 splits regardless";
    if (!gauge_is_saturated(&p->gauge) && splitter_parts_commits(l->samples, l->count, key))
        return "it is busy with commits, which are faster together while all nodes share one host; "
               "range.split_by_load 2 splits regardless";
    return NULL;
}

/* The node limits the whole cluster, and has had time to split and shed whatever else it could. */
static bool is_bottleneck(const struct range_check *l)
{
    const struct placement *p = l->p;

    return l->n->load.is_dominant && p->policy.is_saturated && !allocator_is_full(&p->policy) &&
           !p->is_one_host && env_mono_us(p->env) - p->split_us >= p->settings.window_us;
}

static enum split_result choose_key(const struct range_check *l, slice *key)
{
    unsigned          percent = l->p->settings.straddle_percent;
    enum split_result result = splitter_choose(l->samples, l->count, l->d.start, percent, key);

    return result == SPLIT_STRADDLED && is_bottleneck(l)
               ? splitter_choose_across_reads(l->samples, l->count, l->d.start, percent, key)
               : result;
}

/* A sample may be of a row that has been erased since, so the boundary is the next stored key. */
static status split_at_sample(struct range_check *l, slice key)
{
    slice head = slice_make(key.data, key_head_size(key)), row = key;

    if (head.size < key.size)
        TRY_RETURN(split_merge_find_row(l, key, &row));
    l->n->why_split = "it is busy, but no row follows the key that would halve its work";
    return slice_starts_with(row, head)
               ? split(l, slice_starts_with(row, key) ? key : row, SEPARATE_NEAREST,
                       "it is busy, and its node is overloaded")
               : STATUS_OK;
}

static status split_busy_range(struct range_check *l)
{
    slice       key = SLICE_EMPTY;
    const char *why_not;
    bool        is_found = false;

    if (may_cut_families(l->p))
        TRY_RETURN(family_split_by_load(l, true, &is_found));
    if (is_found)
        return STATUS_OK;
    switch (choose_key(l, &key)) {
    case SPLIT_FOUND:
        if ((why_not = why_no_split_on_host(l, key)) != NULL) {
            l->n->why_split = why_not;
            break;
        }
        return may_be_bound(l, key) ? split_at_sample(l, key) : STATUS_OK;
    case SPLIT_FEW_SAMPLES:
        l->n->why_split = "it is busy, but too few of its requests were sampled";
        break;
    case SPLIT_ONE_PLACE:
        l->n->why_split = "it is busy, but nearly all work goes to one place";
        break;
    case SPLIT_STRADDLED:
        l->n->why_split =
            "it is busy, but more than range.straddle_percent of its work would use both parts";
        break;
    }
    if (splitter_find_ascending(l->samples, l->count).size > 0)
        l->n->why_split = "it is busy, but its keys ascend: the last part would get all work";
    return STATUS_OK;
}

static void warn(const struct range_check *l)
{
    struct placement *p = l->p;
    slice             key = splitter_find_ascending(l->samples, l->count);
    const char       *advice = key.size > 0 ? p->o.on_ascending(p->o.ctx, l->a, key) : NULL;

    if (advice != NULL && l->n->advice == NULL) {
        events_add(cluster_events(p->o.cluster), EVENT_PROBLEM, p->self, l->d.id, "%s", advice);
        log_warn(env_log(p->env), "a range takes all inserts of an index", kv_u64("range", l->d.id),
                 kv_str("advice", advice));
    }
    placement_set_text(p, &l->n->advice, advice);
    l->n->warn_us =
        env_deadline(p->env, (advice != NULL ? WARN_WINDOWS : 1) * p->settings.window_us);
}

/* ---- merges: the range merges into its left neighbour ---- */

/* A key a little below `key`, which is not empty. */
static slice key_just_below(struct arena *a, slice key)
{
    char *below;

    if (key.data[key.size - 1] == 0)
        return slice_make(key.data, key.size - 1);
    below = arena_alloc(a, key.size + BELOW_SIZE);
    memcpy(below, key.data, key.size);
    below[key.size - 1]--;
    memset(below + key.size, 0xff, BELOW_SIZE);
    return slice_make(below, key.size + BELOW_SIZE);
}

/* Each miss delays the next check further. But a neighbour that is not quiet may be so soon: after
 * a lease transfer it only needs to be observed for long enough. So that kind of miss does not
 * accumulate. */
static const char *why_not_with_neighbour(const struct range_check *l,
                                          const struct range_state *left)
{
    if (left == NULL)
        return "its left neighbour does not answer";
    if (!placement_is_same_rule(l->p, left->desc.start, l->d.start))
        return "its left neighbour has another zone rule";
    if (left->size + l->n->load.bytes >= merge_limit(&l->p->settings))
        return "together with its left neighbour it would not be small";
    if (l->n->load.is_tied && left->leaseholder != l->p->self)
        return "it is used with other ranges of this node, and its left neighbour is elsewhere";
    if (left->load->is_quiet)
        return NULL;
    l->n->merge_misses = MIN(l->n->merge_misses, (uint64_t)1);
    return "its left neighbour is not quiet, or was placed by hand";
}

status split_merge_find_range(const struct range_check *l, slice key, struct range_state **out)
{
    size_t count;

    TRY_RETURN(ranges_list(l->ranges, l->a, key, key_next(l->a, key), 1, out, &count));
    if (count == 0 || !range_desc_has(&(*out)->desc, key) || (*out)->load == NULL)
        *out = NULL;
    return STATUS_OK;
}

/* Unless the range continues a family, the ranges of families are skipped. */
static status find_neighbour(const struct range_check *l, bool continues, struct range_state **out)
{
    for (slice key = l->d.start;;) {
        const struct family_member *m;

        key = key_just_below(l->a, key);
        TRY_RETURN(split_merge_find_range(l, key, out));
        if (*out == NULL || continues ||
            families_find(&l->p->families, (*out)->desc.start) == NULL ||
            (m = families_find(&l->p->families, key)) == NULL)
            return STATUS_OK;
        key = family_key(l->a, m, SLICE_EMPTY);
    }
}

/* Load tends to return, and spreading it again would take minutes. */
static status is_kept(const struct range_check *l, bool *out)
{
    slice row;

    *out = false;
    if (env_mono_us(l->p->env) - l->n->used_us >= l->p->settings.keep_splits_us)
        return STATUS_OK;
    TRY_RETURN(split_merge_find_row(l, l->d.start, &row));
    *out = row.size > 0;
    return STATUS_OK;
}

status split_merge_into(const struct range_check *l, uint64_t left_id)
{
    TRY_RETURN(ranges_merge(l->ranges, left_id, l->d.id));
    metric_add(&l->p->metrics.merges, 1);
    return range_id_forget(l->txns, l->d.id);
}

static status merge(const struct range_check *l)
{
    struct range_state *left;
    enum range_origin   origin;
    bool                stays = false, continues = false;
    const char         *no_merge;

    TRY_RETURN(range_id_origin(l->txns, l->d.id, &origin));
    l->n->is_manual_split = !range_origin_is_automatic(origin);
    if (l->n->is_manual_split)
        return STATUS_OK;
    if (origin == ORIGIN_LOAD)
        TRY_RETURN(is_kept(l, &stays));
    no_merge = stays ? "load has split it off, and it has not been quiet for range.keep_splits_ms"
                     : family_why_no_merge(l, &continues);
    if (no_merge != NULL) {
        l->n->why_merge = no_merge;
        return STATUS_OK;
    }
    TRY_RETURN(find_neighbour(l, continues, &left));
    no_merge = why_not_with_neighbour(l, left);
    l->n->why_merge =
        no_merge != NULL ? no_merge : "it is small and quiet, as its left neighbour is";
    return no_merge == NULL ? split_merge_into(l, left->desc.id) : STATUS_OK;
}

/* ---- dispatch ---- */

static status run_action(struct range_check *l, enum split_merge_action what)
{
    struct env *env = l->p->env;
    uint64_t    window_us = l->p->settings.window_us;

    switch (what) {
    case SPLIT_BY_ZONE:
        return split_at_border(l);
    case SPLIT_BY_SIZE:
        l->n->size_split_us = env_deadline(env, window_us);
        TRY_RETURN(family_record_refresh(l->p, l->txns));
        return split_by_size(l);
    case SPLIT_BY_LOAD:
        l->n->load_split_us = env_deadline(env, window_us / 4);
        l->is_for_load = true;
        return split_busy_range(l);
    case SPLIT_BY_CLIENTS:
        l->n->client_split_us = env_deadline(env, window_us / 4);
        l->is_for_load = true;
        return family_split_by_load(l, false, &(bool){false});
    case ALIGN_FAMILY:
        l->n->align_us = env_deadline(env, window_us / 4);
        TRY_RETURN(family_record_refresh(l->p, l->txns));
        return family_align(l);
    case WARN_ASCENDING:
        warn(l);
        return STATUS_OK;
    default: /* finding the neighbour takes calls, so back off */
        l->n->merge_us =
            env_deadline(env, window_us << MIN(l->n->merge_misses, (uint64_t)MERGE_DOUBLINGS_MAX));
        l->n->merge_misses++;
        TRY_RETURN(family_record_refresh(l->p, l->txns));
        return merge(l);
    }
}

bool split_merge_run(struct placement *p, struct ranges *ranges, struct txn_system *txns,
                     struct tracked_range *n, enum split_merge_action what)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    struct range_check          l = {.p = p, .ranges = ranges, .txns = txns, .a = a, .n = n};
    struct range_info           info;
    uint64_t                    generation;
    status                      st;

    if (!store_range(p->o.store, n->id, &info) || !info.leaseholder ||
        (info.desc->generation != n->generation && what != SPLIT_BY_ZONE))
        return false;
    l.d = range_desc_copy_in(a, info.desc);
    generation = l.d.generation;
    l.samples = placement_samples(p, a, &l.d, &l.count);
    st = run_action(&l, what);
    if (!st_ok(st))
        log_info(env_log(p->env), "could not split or merge a range; trying again later",
                 kv_u64("range", n->id), kv_status(st));
    st_clear(st);
    return !store_range(p->o.store, n->id, &info) || info.desc->generation != generation;
}
