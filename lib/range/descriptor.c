#include "range/descriptor.h"

#include "base/assert.h"
#include "base/codec.h"
#include "range/keys.h"

/* A descriptor has the first format that can hold it. */
enum { FORMAT_PLAIN = 1, FORMAT_MERGES = 2, FORMAT_SPANS = 3 };

static const char KEY_SUFFIX[] = "range";

/* ---- encoding ---- */

static uint8_t format_of(const struct range_desc *d)
{
    if (d->gaps.size > 0 || d->left_id != 0 || d->merge_count > 0)
        return FORMAT_SPANS;
    return d->has_merged || d->frozen_for != 0 ? FORMAT_MERGES : FORMAT_PLAIN;
}

void range_desc_encode(const struct range_desc *d, struct buf *out)
{
    uint8_t format = format_of(d);

    ASSERT(d->replica_count <= REPLICAS_MAX && d->merge_count <= RANGE_MERGES_KEPT);
    buf_put_u8(out, format);
    buf_put_varint(out, d->id);
    buf_put_varint(out, d->generation);
    buf_put_sized(out, d->start);
    buf_put_sized(out, d->end);
    buf_put_varint(out, d->next_replica_id);
    buf_put_varint(out, d->replica_count);
    for (size_t i = 0; i < d->replica_count; i++) {
        buf_put_varint(out, d->replicas[i].node_id);
        buf_put_varint(out, d->replicas[i].replica_id);
        buf_put_u8(out, (uint8_t)d->replicas[i].type);
    }
    if (format == FORMAT_PLAIN)
        return;
    buf_put_varint(out, d->has_merged);
    buf_put_varint(out, d->right_id);
    buf_put_varint(out, d->frozen_for);
    if (format == FORMAT_MERGES)
        return;
    buf_put_sized(out, d->gaps);
    buf_put_varint(out, d->left_id);
    buf_put_varint(out, d->frozen_ts);
    buf_put_varint(out, d->forgotten_ts);
    buf_put_varint(out, d->merge_count);
    for (size_t i = 0; i < d->merge_count; i++) {
        buf_put_varint(out, d->merges[i].range_id);
        buf_put_varint(out, d->merges[i].frozen_ts);
    }
}

static bool take_merges(slice *bytes, struct range_desc *d)
{
    uint64_t has_merged;

    if (!take_varint(bytes, &has_merged) || !take_varint(bytes, &d->right_id) ||
        !take_varint(bytes, &d->frozen_for))
        return false;
    d->has_merged = has_merged == 1;
    return d->has_merged || (has_merged == 0 && d->right_id == 0);
}

/* The bounds come in pairs, and ascend. */
static bool has_valid_gaps(const struct range_desc *d)
{
    slice  rest = d->gaps, last = d->start, bound;
    size_t count = 0;

    for (; take_sized(&rest, &bound); last = bound, count++) {
        if (bound.size > RANGE_BOUND_SIZE_MAX || slice_cmp(last, bound) >= 0)
            return false;
    }
    return rest.size == 0 && count % 2 == 0 && key_is_below(last, d->end);
}

static bool take_spans(slice *bytes, struct range_desc *d)
{
    uint64_t count;

    if (!take_sized(bytes, &d->gaps) || !has_valid_gaps(d) || !take_varint(bytes, &d->left_id) ||
        !take_varint(bytes, &d->frozen_ts) || !take_varint(bytes, &d->forgotten_ts) ||
        !take_varint(bytes, &count) || count > RANGE_MERGES_KEPT)
        return false;
    for (struct past_merge *m = d->merges; d->merge_count < count; d->merge_count++, m++) {
        if (!take_varint(bytes, &m->range_id) || !take_varint(bytes, &m->frozen_ts))
            return false;
    }
    return format_of(d) == FORMAT_SPANS && (d->left_id == 0 || d->frozen_for != 0);
}

static bool take_replica(slice *bytes, const struct range_desc *d, struct replica_desc *out)
{
    slice type;

    if (!take_varint(bytes, &out->node_id) || !take_varint(bytes, &out->replica_id) ||
        !take_bytes(bytes, 1, &type) || (uint8_t)type.data[0] > REPLICA_NON_VOTER)
        return false;
    out->type = (enum replica_type)type.data[0];
    return out->node_id != 0 && out->replica_id != 0 && out->replica_id < d->next_replica_id;
}

bool range_desc_take(slice *bytes, struct range_desc *out)
{
    struct range_desc d = {0};
    slice             rest = *bytes, version;
    uint64_t          count;

    if (!take_bytes(&rest, 1, &version) || version.data[0] < FORMAT_PLAIN ||
        version.data[0] > FORMAT_SPANS || !take_varint(&rest, &d.id) ||
        !take_varint(&rest, &d.generation) || !take_sized(&rest, &d.start) ||
        !take_sized(&rest, &d.end) || !take_varint(&rest, &d.next_replica_id) ||
        !take_varint(&rest, &count) || count > REPLICAS_MAX || d.id == 0 ||
        d.start.size > RANGE_BOUND_SIZE_MAX || d.end.size > RANGE_BOUND_SIZE_MAX ||
        (d.end.size > 0 && slice_cmp(d.start, d.end) >= 0))
        return false;
    for (d.replica_count = 0; d.replica_count < count; d.replica_count++) {
        if (!take_replica(&rest, &d, &d.replicas[d.replica_count]))
            return false;
    }
    if ((version.data[0] >= FORMAT_MERGES && !take_merges(&rest, &d)) ||
        (version.data[0] == FORMAT_SPANS && !take_spans(&rest, &d)))
        return false;
    *out = d;
    *bytes = rest;
    return true;
}

bool range_desc_take_next(const struct range_desc *d, slice *bytes, struct range_desc *out)
{
    return range_desc_take(bytes, out) && out->id == d->id &&
           out->generation == d->generation + 1 && slice_eq(out->start, d->start);
}

static size_t keys_size(const struct range_desc *d)
{
    return d->start.size + d->end.size + d->gaps.size + 1;
}

static struct range_desc copy_to(char *bytes, const struct range_desc *d)
{
    struct range_desc copy = *d;
    struct kv_span    hull = kv_span_copy_to(bytes, d->start, d->end);

    copy.start = hull.start;
    copy.end = hull.end;
    copy.gaps = kv_span_copy_to(bytes + d->start.size + d->end.size, d->gaps, SLICE_EMPTY).start;
    return copy;
}

struct range_desc *range_desc_copy(struct heap *heap, const struct range_desc *d)
{
    struct range_desc *copy = heap_must_alloc(heap, 1, sizeof *copy + keys_size(d));

    *copy = copy_to((char *)(copy + 1), d);
    return copy;
}

struct range_desc range_desc_copy_in(struct arena *a, const struct range_desc *d)
{
    return copy_to(arena_alloc(a, keys_size(d)), d);
}

/* ---- keys ---- */

/* The span that begins at `start`, whose end is the first bound of `gaps`. */
static struct kv_span span_from(const struct range_desc *d, slice start, slice gaps)
{
    slice end;

    return (struct kv_span){start, take_sized(&gaps, &end) ? end : d->end};
}

struct kv_span range_desc_first_span(const struct range_desc *d)
{
    return span_from(d, d->start, d->gaps);
}

/* The end of any span but the last points into `gaps`, so it also is the position there. */
struct kv_span range_desc_span_after(const struct range_desc *d, struct kv_span span)
{
    slice rest, start;

    if (span.end.data == d->end.data && span.end.size == d->end.size)
        return (struct kv_span){.start.size = SIZE_MAX};
    rest = slice_from(d->gaps, (size_t)(span.end.data - d->gaps.data) + span.end.size);
    if (!take_sized(&rest, &start))
        UNREACHABLE();
    return span_from(d, start, rest);
}

size_t range_desc_span_count(const struct range_desc *d)
{
    size_t count = 0;

    RANGE_FOR_EACH_SPAN (span, d)
        count++;
    return count;
}

/* Find the first span that ends after the key. */
static bool find_span(const struct range_desc *d, slice key, struct kv_span *out)
{
    RANGE_FOR_EACH_SPAN (span, d) {
        *out = span;
        if (key_is_below(key, span.end))
            return true;
    }
    return false;
}

bool range_desc_span_at(const struct range_desc *d, slice key, struct kv_span *out)
{
    return find_span(d, key, out) && slice_cmp(out->start, key) <= 0;
}

struct span_list range_desc_spans(struct arena *a, const struct range_desc *d)
{
    struct kv_span *all = ARENA_ARRAY(a, struct kv_span, range_desc_span_count(d));
    size_t          count = 0;

    RANGE_FOR_EACH_SPAN (span, d)
        all[count++] = span;
    return (struct span_list){all, count};
}

void range_desc_set_spans(struct arena *a, struct range_desc *d, struct span_list keys)
{
    SCOPED(buf) struct buf gaps = {.heap = arena_heap(a)};

    ASSERT(keys.count > 0);
    for (size_t i = 1; i < keys.count; i++) {
        buf_put_sized(&gaps, keys.spans[i - 1].end);
        buf_put_sized(&gaps, keys.spans[i].start);
    }
    d->start = keys.spans[0].start;
    d->end = keys.spans[keys.count - 1].end;
    d->gaps = arena_copy(a, buf_slice(&gaps));
    ASSERT(has_valid_gaps(d));
}

bool range_desc_has(const struct range_desc *d, slice key)
{
    return range_desc_span_at(d, key, &(struct kv_span){0});
}

bool range_desc_overlaps(const struct range_desc *d, slice start, slice end)
{
    struct kv_span span;

    return find_span(d, start, &span) && key_is_below(span.start, end);
}

bool range_desc_covers(const struct range_desc *d, slice start, slice end)
{
    struct kv_span span;

    return range_desc_span_at(d, start, &span) && !span_ends_before(span.end, end);
}

bool range_desc_has_same_keys(const struct range_desc *d, const struct range_desc *other)
{
    return slice_eq(d->start, other->start) && slice_eq(d->end, other->end) &&
           slice_eq(d->gaps, other->gaps);
}

/* ---- replicas ---- */

const struct replica_desc *range_desc_on_node(const struct range_desc *d, uint64_t node_id)
{
    for (size_t i = 0; i < d->replica_count; i++) {
        if (d->replicas[i].node_id == node_id)
            return &d->replicas[i];
    }
    return NULL;
}

const struct replica_desc *range_desc_replica(const struct range_desc *d, uint64_t replica_id)
{
    for (size_t i = 0; i < d->replica_count; i++) {
        if (d->replicas[i].replica_id == replica_id)
            return &d->replicas[i];
    }
    return NULL;
}

bool range_desc_is_joint(const struct range_desc *d)
{
    for (size_t i = 0; i < d->replica_count; i++) {
        if (d->replicas[i].type == REPLICA_INCOMING || d->replicas[i].type == REPLICA_OUTGOING)
            return true;
    }
    return false;
}

void range_desc_conf(const struct range_desc *d, struct raft_conf *out)
{
    bool is_joint = range_desc_is_joint(d);

    *out = (struct raft_conf){0};
    for (size_t i = 0; i < d->replica_count; i++) {
        const struct replica_desc *r = &d->replicas[i];

        if (r->type == REPLICA_VOTER || r->type == REPLICA_INCOMING)
            out->voters[out->voter_count++] = r->replica_id;
        if (is_joint && (r->type == REPLICA_VOTER || r->type == REPLICA_OUTGOING))
            out->outgoing[out->outgoing_count++] = r->replica_id;
        if (r->type == REPLICA_NON_VOTER)
            out->learners[out->learner_count++] = r->replica_id;
    }
    out->standby_count = out->learner_count;
    for (size_t i = 0; i < d->replica_count; i++) {
        if (d->replicas[i].type == REPLICA_LEARNER)
            out->learners[out->learner_count++] = d->replicas[i].replica_id;
    }
}

void range_desc_key(struct buf *out, slice start)
{
    key_append_local(out, start);
    buf_append_cstr(out, KEY_SUFFIX);
}

status range_desc_put(struct engine_batch *b, const struct range_desc *d)
{
    struct buf key, value;
    status     st;

    buf_init(&key, b->ops.heap);
    buf_init(&value, b->ops.heap);
    range_desc_key(&key, d->start);
    range_desc_encode(d, &value);
    st = engine_batch_put_meta(b, buf_slice(&key), buf_slice(&value));
    buf_deinit(&key);
    buf_deinit(&value);
    return st;
}

bool range_desc_is_key(slice meta_key)
{
    return key_take_local(&meta_key) && slice_eq_cstr(meta_key, KEY_SUFFIX);
}
