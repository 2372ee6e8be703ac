/* Everything that must be known before a transaction's first row is a record that sorts before the
 * rows: their number, and the unique keys that updates take. An update that changes a unique key is
 * stored in both forms, and the reader skips one. So one pass suffices. */
#include "sql/replication/reorder.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "env/env.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/exec/sorted_set.h"
#include "sql/knobs.h"
#include "sql/types/type.h"

/* The columns of a record. ORDER has the logical part of the timestamp, the part of the commit,
 * and then the step and the table, or the position in the log. SUBJECT is a position in `subjects`, or for STEP_COUNT the number of rows. */
enum { MICROSECOND, ORDER, SUBJECT, BEFORE, AFTER, KEYS, COLUMN_COUNT };
enum { STEP_BITS = 3, STEP_SHIFT = 32, PART_SHIFT = 48, LOGICAL_SHIFT = 50, RECORD_OVERHEAD = 64 };
enum { LONE_MESSAGE_ORDER = 1 }; /* after the counts, and before all rows */
enum step {
    STEP_COUNT,
    STEP_KEYS,
    STEP_TRUNCATE,
    STEP_DELETE,
    STEP_UPDATE,
    STEP_INSERT,
    STEP_MESSAGE,
    STEP_LONE_MESSAGE, /* not transactional */
};

struct subject {
    const struct stream_relation **relations;
    size_t                         count, capacity;
    uint8_t                        truncate_options;
};

struct reorder {
    struct sql_context *c;
    struct arena       *arena, *record_arena;
    struct sorted_set  *records;
    hlc_ts              end;
    size_t              size; /* since the end was last lowered */
    struct subject     *subjects;
    size_t              subject_count, subject_capacity;
    enum commit_part    part;
    uint64_t            position;
    hlc_ts              truncate_ts; /* of the latest TRUNCATE in this part and position */
    size_t              truncate_subject;
    /* While adding: rows that no record counts yet. While reading: those left in the transaction. */
    hlc_ts              ts;
    uint64_t            rows;
    bool                is_reading, has_record, is_at_end, is_in_transaction;
    datum               record[COLUMN_COUNT];
    hlc_ts              keys_ts;
    struct umap         taken_keys; /* by that commit's updates: hash -> how many */
};

struct reorder *reorder_new(struct sql_context *c, hlc_ts to)
{
    static const uint32_t types[COLUMN_COUNT] = {OID_INT8,  OID_INT8,  OID_INT8,
                                                 OID_BYTEA, OID_BYTEA, OID_BYTEA};
    struct arena         *a = arena_new(env_heap(c->env), c->account);
    struct reorder       *r = ARENA_NEW(a, struct reorder);

    *r = (struct reorder){.c = c,
                          .arena = a,
                          .record_arena = arena_new(arena_heap(a), c->account),
                          .records = sorted_set_open(c, types, COLUMN_COUNT, SUBJECT),
                          .end = to,
                          .part = PART_VERSIONS};
    umap_init(&r->taken_keys, arena_heap(a));
    return r;
}

void reorder_free(struct reorder *r)
{
    if (r == NULL)
        return;
    umap_deinit(&r->taken_keys);
    sorted_set_free(r->records);
    arena_free(r->record_arena);
    arena_free(r->arena);
}

hlc_ts reorder_end(const struct reorder *r)
{
    return r->end;
}

/* ---- adding ---- */

static status put_count(struct reorder *r)
{
    datum values[COLUMN_COUNT] = {{.i = (int64_t)hlc_wall_us(r->ts)},
                                  {.i = STEP_COUNT},
                                  {.i = (int64_t)r->rows},
                                  {.s = SLICE_EMPTY},
                                  {.s = SLICE_EMPTY},
                                  {.s = SLICE_EMPTY}};

    if (r->rows == 0)
        return STATUS_OK;
    r->rows = 0;
    return sorted_set_add(r->records, values, (bool[COLUMN_COUNT]){false});
}

void reorder_set_part(struct reorder *r, enum commit_part part, uint64_t position)
{
    ASSERT(position >> (PART_SHIFT - STEP_BITS) == 0);
    r->part = part;
    r->position = position;
    r->truncate_ts = 0;
}

static bool has_positions(enum commit_part part)
{
    return part == PART_SCHEMA || part == PART_LOG;
}

/* Older tables get their rows first and lose them last, which suits most foreign keys. */
static uint64_t order_of(const struct reorder *r, const struct row_change *c, enum step step)
{
    uint64_t part = hlc_logical(c->ts) << LOGICAL_SHIFT | (uint64_t)r->part << PART_SHIFT;

    if (step == STEP_LONE_MESSAGE)
        return LONE_MESSAGE_ORDER;
    if (has_positions(r->part))
        return part | r->position << STEP_BITS | step;
    return part | (uint64_t)step << STEP_SHIFT |
           (step == STEP_DELETE ? ~c->relation->oid : c->relation->oid);
}

static enum step step_of(uint64_t order)
{
    bool is_logged = has_positions(
        (enum commit_part)(order >> PART_SHIFT & ((1u << (LOGICAL_SHIFT - PART_SHIFT)) - 1)));

    if (order == LONE_MESSAGE_ORDER)
        return STEP_LONE_MESSAGE;
    return (enum step)((is_logged ? order : order >> STEP_SHIFT) & ((1u << STEP_BITS) - 1));
}

static status put(struct reorder *r, const struct row_change *c, enum step step, slice before,
                  slice after)
{
    uint64_t order = order_of(r, c, step);
    datum    values[COLUMN_COUNT] = {{.i = (int64_t)hlc_wall_us(c->ts)},
                                     {.i = (int64_t)order},
                                     {.i = (int64_t)r->subject_count - 1},
                                     {.s = before},
                                     {.s = after},
                                     {.s = c->keys}};

    ASSERT(!r->is_reading);
    if (microsecond_end(c->ts) != r->ts)
        TRY_RETURN(put_count(r));
    r->ts = microsecond_end(c->ts);
    r->rows += step != STEP_KEYS;
    r->size += RECORD_OVERHEAD + before.size + after.size;
    if (KNOB_REACHED(r->size, DECODE_INTERVAL_SIZE)) {
        r->end = MIN(r->end, r->ts);
        r->size = 0;
    }
    return sorted_set_add(r->records, values, (bool[COLUMN_COUNT]){false});
}

static void subject_add(struct reorder *r, struct subject *s,
                        const struct stream_relation *relation)
{
    ARENA_GROW(r->arena, s->relations, s->count, s->capacity);
    s->relations[s->count++] = relation;
}

static void begin_subject(struct reorder *r, const struct stream_relation *relation)
{
    ARENA_GROW(r->arena, r->subjects, r->subject_count, r->subject_capacity);
    r->subjects[r->subject_count] = (struct subject){0};
    subject_add(r, &r->subjects[r->subject_count++], relation);
}

status reorder_add(struct reorder *r, const struct row_change *c)
{
    bool may_split = c->keys.size > 0;

    ASSERT(!may_split || r->part != PART_LOG);
    if (r->subject_count == 0 || r->subjects[r->subject_count - 1].relations[0] != c->relation)
        begin_subject(r, c->relation);
    if (may_split)
        TRY_RETURN(put(r, c, STEP_KEYS, SLICE_EMPTY, SLICE_EMPTY));
    if (c->kind == CHANGE_DELETE || may_split)
        TRY_RETURN(put(r, c, STEP_DELETE, c->before, SLICE_EMPTY));
    if (c->kind == CHANGE_INSERT || may_split)
        TRY_RETURN(put(r, c, STEP_INSERT, SLICE_EMPTY, c->after));
    if (c->kind != CHANGE_UPDATE)
        return STATUS_OK;
    return put(r, c, STEP_UPDATE, c->omits_before ? SLICE_EMPTY : c->before, c->after);
}

status reorder_add_truncate(struct reorder *r, hlc_ts ts, const struct stream_relation *relation,
                            uint8_t options)
{
    struct subject *s;

    if (ts != r->truncate_ts) {
        r->truncate_ts = ts;
        r->truncate_subject = r->subject_count;
        begin_subject(r, relation);
        r->subjects[r->truncate_subject].truncate_options = options;
        return put(r, &(struct row_change){.ts = ts, .relation = relation}, STEP_TRUNCATE,
                   SLICE_EMPTY, SLICE_EMPTY);
    }
    s = &r->subjects[r->truncate_subject];
    s->truncate_options &= options;
    for (size_t i = s->count; i-- > 0;)
        if (s->relations[i]->oid == relation->oid)
            return STATUS_OK;
    subject_add(r, s, relation);
    return STATUS_OK;
}

status reorder_add_message(struct reorder *r, hlc_ts ts, slice prefix, slice content,
                           bool is_transactional)
{
    ASSERT(has_positions(r->part));
    return put(r, &(struct row_change){.ts = ts},
               is_transactional ? STEP_MESSAGE : STEP_LONE_MESSAGE, prefix, content);
}

/* ---- reading ---- */

static hlc_ts record_ts(const struct reorder *r)
{
    return hlc_make((uint64_t)r->record[MICROSECOND].i,
                    (uint64_t)r->record[ORDER].i >> LOGICAL_SHIFT);
}

static status peek(struct reorder *r)
{
    bool   nulls[COLUMN_COUNT];
    status st;

    if (r->has_record || r->is_at_end)
        return STATUS_OK;
    arena_reset(r->record_arena);
    st = sorted_set_next(r->records, r->record_arena, r->record, nulls);
    if (!st_ok(st) && st != STATUS_NO_DATA)
        return st;
    r->has_record = st_ok(st) && record_ts(r) <= r->end;
    r->is_at_end = !r->has_record;
    return sql_maybe_yield(r->c);
}

static bool take_key(slice *keys, struct key_change *out)
{
    return take_u64le(keys, &out->before) && take_u64le(keys, &out->after);
}

static uintptr_t takers_of(const struct reorder *r, uint64_t hash)
{
    return (uintptr_t)umap_get(&r->taken_keys, hash);
}

static bool has_too_many_keys(const struct reorder *r)
{
    return KNOB_REACHED(umap_count(&r->taken_keys), DECODE_KEYS_MAX);
}

static void note_keys(struct reorder *r)
{
    struct key_change k;

    if (record_ts(r) != r->keys_ts)
        umap_reset(&r->taken_keys);
    r->keys_ts = record_ts(r);
    for (slice keys = r->record[KEYS].s; take_key(&keys, &k) && !has_too_many_keys(r);)
        umap_put(&r->taken_keys, k.after, (void *)(takers_of(r, k.after) + 1));
}

static bool is_split(const struct reorder *r)
{
    struct key_change k;

    for (slice keys = r->record[KEYS].s; take_key(&keys, &k);)
        if (k.before != 0 &&
            (has_too_many_keys(r) || takers_of(r, k.before) > (k.before == k.after ? 1u : 0u)))
            return true;
    return false;
}

static struct stream_change event_of(const struct reorder *r, enum change_kind kind, uint64_t lsn)
{
    return (struct stream_change){kind, lsn, lsn_of_commit(r->ts), hlc_to_timestamptz(r->ts),
                                  .xid = xid_of_commit(r->ts)};
}

static void take_row(struct reorder *r, enum step step, struct stream_change *out)
{
    static const enum change_kind kinds[] = {
        [STEP_TRUNCATE] = CHANGE_TRUNCATE, [STEP_DELETE] = CHANGE_DELETE,
        [STEP_UPDATE] = CHANGE_UPDATE,     [STEP_INSERT] = CHANGE_INSERT,
        [STEP_MESSAGE] = CHANGE_MESSAGE,   [STEP_LONE_MESSAGE] = CHANGE_MESSAGE};

    ASSERT(r->rows > 0);
    *out = event_of(r, kinds[step], lsn_of_row(r->ts, --r->rows));
    out->is_transactional = step != STEP_LONE_MESSAGE;
    if (out->kind != CHANGE_MESSAGE) {
        const struct subject *s = &r->subjects[r->record[SUBJECT].i];

        out->relations = s->relations;
        out->relation_count = step == STEP_TRUNCATE ? s->count : 1;
        out->truncate_options = s->truncate_options;
    }
    out->before = r->record[BEFORE].s;
    out->after = r->record[AFTER].s;
    r->has_record = false;
}

status reorder_next(struct reorder *r, struct stream_change *out)
{
    if (!r->is_reading)
        TRY_RETURN(put_count(r));
    r->is_reading = true;
    for (;; r->has_record = false) {
        enum step step;

        TRY_RETURN(peek(r));
        if (r->is_in_transaction && (r->is_at_end || record_ts(r) > r->ts)) {
            ASSERT(r->rows == 0);
            *out = event_of(r, CHANGE_COMMIT, lsn_of_end(r->ts));
            r->is_in_transaction = false;
            return STATUS_OK;
        }
        if (r->is_at_end)
            return STATUS_NO_DATA;
        r->ts = microsecond_end(record_ts(r));
        step = step_of((uint64_t)r->record[ORDER].i);
        if (step == STEP_COUNT) {
            r->rows += (uint64_t)r->record[SUBJECT].i;
        } else if (step == STEP_KEYS) {
            note_keys(r);
        } else if (r->record[KEYS].s.size > 0 && is_split(r) == (step == STEP_UPDATE)) {
            r->rows--;
        } else if (r->is_in_transaction || step == STEP_LONE_MESSAGE) {
            take_row(r, step, out);
            return STATUS_OK;
        } else {
            *out = event_of(r, CHANGE_BEGIN, lsn_of_row(r->ts, r->rows - 1));
            r->is_in_transaction = true;
            return STATUS_OK;
        }
    }
}
