#include "range/replica/gc_threshold.h"

#include "range/keys.h"
#include "range/region_partition.h"
#include "range/replica/store_internal.h"
#include "storage/history.h"

/* Each kind has a timestamp and a map. Formats: docs/reference/formats.md. */
enum record { OWN, OWN_MAP, RECEIVED, RECEIVED_MAP };

static slice key_of(struct buf *key, enum record record)
{
    buf_reset(key);
    if (record >= RECEIVED) {
        store_own_key(key, record == RECEIVED ? "threshold" : "thresholds", 0);
    } else {
        buf_put_u8(key, KEY_SPACE_LOCAL);
        buf_put_ordered_u64(key, 1);
        buf_append_cstr(key, record == OWN ? "gc" : "gc-spans");
    }
    return buf_slice(key);
}

static status damaged(void)
{
    return status_new(ST_CORRUPT, "the garbage collection threshold is damaged");
}

/* Read the timestamp and the map from one engine snapshot. */
static status load(struct engine *e, struct heap *heap, enum record record, hlc_ts *ts,
                   struct threshold_map *map)
{
    SCOPED(buf) struct buf  key = {.heap = heap};
    struct engine_snapshot *state = engine_snapshot_take(e);
    struct engine_value     v;
    status                  st;

    threshold_map_init(map, heap);
    TRY(st, engine_get_meta(e, state, key_of(&key, record), &v), done);
    TRY(st, v.found && v.value.size != sizeof *ts ? damaged() : STATUS_OK, done);
    *ts = v.found ? get_u64le(v.value.data) : 0;
    TRY(st, engine_get_meta(e, state, key_of(&key, record + 1), &v), done);
    if (v.found && !threshold_map_decode(map, v.value))
        st = damaged();
done:
    engine_snapshot_release(e, state);
    return st;
}

/* ---- the store's own thresholds ---- */

status threshold_load_own(struct engine *e, struct heap *heap, struct own_thresholds *out)
{
    TRY_RETURN(load(e, heap, OWN, &out->newest, &out->kept));
    if (out->kept.count == 0)
        threshold_map_add(&out->kept, SLICE_EMPTY, HLC_TS_MAX);
    return STATUS_OK;
}

status threshold_save_own(struct engine *e, struct heap *heap, hlc_ts newest,
                          const struct threshold_map *kept, bool frees_space)
{
    SCOPED(buf) struct buf key = {.heap = heap}, value = {.heap = heap};
    struct engine_batch    batch;
    status                 st;

    engine_batch_init(&batch, heap);
    buf_put_u64le(&value, newest);
    st = engine_batch_put_meta(&batch, key_of(&key, OWN), buf_slice(&value));
    if (st_ok(st) && kept != NULL) {
        buf_reset(&value);
        threshold_map_encode(kept, &value);
        st = engine_batch_put_meta(&batch, key_of(&key, OWN_MAP), buf_slice(&value));
    }
    if (st_ok(st))
        st = frees_space ? engine_commit_to_reclaim(e, &batch) : engine_commit(e, &batch, true);
    engine_batch_deinit(&batch);
    /* cppcheck-suppress returnDanglingLifetime ; a status is no part of the batch */
    return st;
}

/* ---- with snapshots ---- */

status threshold_load_received(struct engine *e, struct heap *heap, struct received_thresholds *out)
{
    return load(e, heap, RECEIVED, &out->all, &out->spans);
}

/* Lower `m` to `ts` inside the spans, and to 0 outside. */
static void limit(struct threshold_map *m, struct heap *heap, struct span_list keys, hlc_ts ts)
{
    struct threshold_map bound;

    threshold_map_init(&bound, heap);
    for (size_t i = 0; i < keys.count; i++) {
        threshold_map_add(&bound, keys.spans[i].start, ts);
        if (keys.spans[i].end.size > 0)
            threshold_map_add(&bound, keys.spans[i].end, 0);
    }
    threshold_map_merge(m, &bound, threshold_lower, NULL);
    threshold_map_deinit(&bound);
}

static hlc_ts highest_of_three(void *all, hlc_ts own, hlc_ts other)
{
    return MAX(*(const hlc_ts *)all, MAX(own, other));
}

status threshold_of_snapshot(struct engine *e, struct heap *heap, struct span_list keys,
                             hlc_ts *highest, struct buf *spans)
{
    struct own_thresholds      own = {0};
    struct received_thresholds received = {0};
    status                     st;

    TRY(st, threshold_load_own(e, heap, &own), done);
    TRY(st, threshold_load_received(e, heap, &received), done);
    received.all = MAX(received.all, (hlc_ts)1); /* 0 would mean that none is sent */
    *highest = MAX(MAX(own.newest, received.all),
                   threshold_map_highest(&received.spans, (struct kv_span){0}));
    if (own.kept.count > 1 || received.spans.count > 0) {
        limit(&own.kept, heap, keys, own.newest);
        threshold_map_merge(&own.kept, &received.spans, highest_of_three, &received.all);
        limit(&own.kept, heap, keys, HLC_TS_MAX);
        threshold_map_encode(&own.kept, spans);
    }
done:
    threshold_map_deinit(&own.kept);
    threshold_map_deinit(&received.spans);
    return st;
}

bool threshold_hide_values(struct threshold_map *m, struct heap *heap)
{
    struct threshold_map whole;
    slice                end = SLICE_EMPTY;

    threshold_map_init(&whole, heap);
    for (const struct threshold_step *s = m->steps; s < m->steps + m->count; s++) {
        slice head = slice_make(s->start.data, key_head_size(s->start));

        if (head.size == s->start.size || slice_cmp(head, end) < 0)
            continue;
        end = key_prefix_end(whole.arena, head);
        threshold_map_add(&whole, head, threshold_map_highest(m, (struct kv_span){head, end}));
        threshold_map_add(&whole, end, 0);
    }
    threshold_map_merge(m, &whole, threshold_higher, NULL);
    threshold_map_deinit(&whole);
    return end.size > 0;
}

/* Drop the entries that the store's own thresholds have passed, or the map would grow with each
 * range. */
static hlc_ts unless_passed(void *newest, hlc_ts received, hlc_ts kept)
{
    return received > MIN(kept, *(const hlc_ts *)newest) ? received : 0;
}

status threshold_receive(struct engine *e, struct heap *heap, hlc_ts highest, slice spans,
                         hlc_ts now, struct received_thresholds *out)
{
    struct own_thresholds own = {0};
    const struct kv_span  all_keys = {0};
    struct threshold_map  sent;
    status                st;

    TRY_RETURN(threshold_load_received(e, heap, out));
    if (spans.size == 0) {
        out->all = MAX(out->all, MIN(highest, now));
        return STATUS_OK;
    }
    threshold_map_init(&sent, heap);
    st = threshold_map_decode(&sent, spans)
             ? threshold_load_own(e, heap, &own)
             : status_new(ST_PROTOCOL_VIOLATION, "the thresholds of a snapshot cannot be read");
    if (st_ok(st)) {
        limit(&sent, heap, (struct span_list){&all_keys, 1}, now);
        threshold_map_merge(&out->spans, &own.kept, unless_passed, &own.newest);
        threshold_map_merge(&out->spans, &sent, threshold_higher, NULL);
        (void)threshold_hide_values(&out->spans, heap);
    }
    threshold_map_deinit(&own.kept);
    threshold_map_deinit(&sent);
    return st;
}

status threshold_put_received(struct engine_batch *b, struct heap *heap,
                              const struct received_thresholds *r)
{
    SCOPED(buf) struct buf key = {.heap = heap}, value = {.heap = heap};

    buf_put_u64le(&value, r->all);
    TRY_RETURN(engine_batch_put_meta(b, key_of(&key, RECEIVED), buf_slice(&value)));
    if (r->spans.count == 0)
        return STATUS_OK;
    buf_reset(&value);
    threshold_map_encode(&r->spans, &value);
    return engine_batch_put_meta(b, key_of(&key, RECEIVED_MAP), buf_slice(&value));
}
