#include "kv/batch_codec.h"

#include "base/codec.h"

enum {
    KIND_MASK = 3,
    STRENGTH_SHIFT = 2,
    STRENGTH_MASK = 7,
    KEEP_SHIFT = 5,
    KEEP_MASK = 3,
    WITH_VALUE = 1 << 7,
    MAY_SKIP = 1 << 8,
    NOTE = 1 << 9,
    WAS_SEEN = 1 << 10,
    IS_REVERSE = 1 << 11,
    IS_LONG = 1 << 12,
    FLAGS_END = 1 << 13,
};

enum { VERSION_NONE, VERSION_TOMBSTONE, VERSION_VALUE };

/* ---- items ---- */

void batch_put_item(struct buf *out, const struct kv_item *item, uint32_t *stage)
{
    buf_put_varint(out, item->kind | item->strength << STRENGTH_SHIFT | item->keep << KEEP_SHIFT |
                            (item->with_value ? WITH_VALUE : 0) | (item->may_skip ? MAY_SKIP : 0) |
                            (item->note ? NOTE : 0) | (item->was_seen ? WAS_SEEN : 0) |
                            (item->is_reverse ? IS_REVERSE : 0) | (item->is_long ? IS_LONG : 0));
    buf_put_varint(out, item->stage - *stage);
    *stage = item->stage;
    buf_put_sized(out, item->key);
    if (item->kind == KV_ITEM_SCAN)
        buf_put_sized(out, item->end);
}

bool batch_take_item(slice *in, uint32_t *stage, struct kv_item *out)
{
    uint64_t flags, stages;

    if (!take_varint(in, &flags) || flags >= FLAGS_END || !take_varint(in, &stages) ||
        stages == 0 || stages > UINT32_MAX - *stage)
        return false;
    *stage += (uint32_t)stages;
    *out = (struct kv_item){
        .kind = (enum kv_item_kind)(flags & KIND_MASK),
        .strength = (enum lock_strength)(flags >> STRENGTH_SHIFT & STRENGTH_MASK),
        .keep = (enum lock_keep)(flags >> KEEP_SHIFT & KEEP_MASK),
        .with_value = (flags & WITH_VALUE) != 0,
        .may_skip = (flags & MAY_SKIP) != 0,
        .note = (flags & NOTE) != 0,
        .was_seen = (flags & WAS_SEEN) != 0,
        .is_reverse = (flags & IS_REVERSE) != 0,
        .is_long = (flags & IS_LONG) != 0,
        .stage = *stage,
    };
    if (!take_sized(in, &out->key) || out->key.size == 0)
        return false;
    if (out->kind == KV_ITEM_SCAN)
        return take_sized(in, &out->end) && key_is_below(out->key, out->end);
    return out->kind == KV_ITEM_GET ||
           (out->kind == KV_ITEM_LOCK && out->strength != LOCK_NONE &&
            out->strength < LOCK_STRENGTH_COUNT && out->keep <= LOCK_KEEP_IF_ABSENT);
}

/* ---- results ---- */

static void put_version(struct buf *out, const struct engine_value *v, bool with_value)
{
    buf_put_varint(out, !v->found      ? VERSION_NONE
                        : v->tombstone ? VERSION_TOMBSTONE
                                       : VERSION_VALUE);
    if (v->found)
        buf_put_varint(out, v->ts);
    if (v->found && !v->tombstone)
        buf_put_sized(out, with_value ? v->value : SLICE_EMPTY);
}

static bool take_version(slice *in, struct engine_value *out)
{
    uint64_t kind;

    if (!take_varint(in, &kind) || kind > VERSION_VALUE)
        return false;
    *out = (struct engine_value){.found = kind != VERSION_NONE,
                                 .tombstone = kind == VERSION_TOMBSTONE};
    return !out->found ||
           (take_varint(in, &out->ts) && (out->tombstone || take_sized(in, &out->value)));
}

static void put_rows(struct buf *out, const struct kv_scan *s)
{
    buf_put_varint(out, s->ended);
    buf_put_varint(out, s->uncertain_ts);
    buf_put_sized(out, s->ended == KV_SCAN_LIMIT ? s->resume : SLICE_EMPTY);
    buf_put_varint(out, s->row_count);
    for (size_t i = 0; i < s->row_count; i++) {
        buf_put_sized(out, s->rows[i].key);
        buf_put_sized(out, s->rows[i].value);
    }
}

static bool take_rows(slice *in, struct arena *a, struct kv_scan *s)
{
    uint64_t ended, count;

    if (!take_varint(in, &ended) || ended > KV_SCAN_UNCERTAIN ||
        !take_varint(in, &s->uncertain_ts) || !take_sized(in, &s->resume) ||
        !take_varint(in, &count) || count > KV_BATCH_SCAN_ROWS)
        return false;
    s->ended = (enum kv_scan_end)ended;
    s->row_count = count;
    s->rows = ARENA_ARRAY(a, struct kv_row, count + 1);
    for (size_t i = 0; i < count; i++) {
        if (!take_sized(in, &s->rows[i].key) || !take_sized(in, &s->rows[i].value))
            return false;
    }
    return true;
}

void batch_put_result(struct buf *out, const struct kv_item *item, size_t stamp)
{
    if (item->kind == KV_ITEM_SCAN) {
        put_rows(out, item->scan);
        return;
    }
    if (item->kind == KV_ITEM_LOCK) {
        buf_put_varint(out, item->outcome);
        buf_put_varint(out, stamp);
        if (item->note)
            buf_put_varint(out, item->noted_ts);
    }
    put_version(out, &item->version, item->with_value);
}

bool batch_take_result(slice *in, struct arena *a, struct kv_item *item, uint64_t *stamp)
{
    uint64_t outcome = KV_ITEM_SERVED;

    if (item->kind == KV_ITEM_LOCK &&
        (!take_varint(in, &outcome) || outcome == KV_ITEM_OPEN || outcome > KV_ITEM_SKIPPED ||
         !take_varint(in, stamp) || (item->note && !take_varint(in, &item->noted_ts))))
        return false;
    if (item->kind == KV_ITEM_SCAN)
        item->scan = ARENA_NEW(a, struct kv_scan);
    if (item->kind == KV_ITEM_SCAN ? !take_rows(in, a, item->scan)
                                   : !take_version(in, &item->version))
        return false;
    item->outcome = (enum kv_item_outcome)outcome;
    return true;
}

struct kv_scan *batch_item_scan(const struct kv_item *item, struct arena *a)
{
    enum { LONG_FACTOR = 16 };
    struct kv_scan *scan = ARENA_NEW(a, struct kv_scan);
    size_t          factor = item->is_long ? LONG_FACTOR : 1;

    *scan = (struct kv_scan){.start = item->key,
                             .end = item->end,
                             .reverse = item->is_reverse,
                             .rows_max = factor * KV_BATCH_SCAN_ROWS,
                             .bytes_max = factor * KV_BATCH_SCAN_SIZE,
                             .arena = a};
    return scan;
}
