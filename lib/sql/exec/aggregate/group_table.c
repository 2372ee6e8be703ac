/* A group is a record in a page:
 *
 *     state      the caller's
 *     keys       8 bytes for an integer, else a datum
 *     nulls      a byte for each key
 *
 * Slots lead to the groups by open addressing with linear probing. A slot has 32 bits of the hash,
 * so a probe rarely reads another group's record, and growing reads none.
 *
 * With string or numeric keys, a batch first takes for each row the first group with its hash, and
 * then checks these groups one key at a time. So the cache misses of different rows overlap.
 *
 * Where the keys of a batch have few possible combinations (codes, integers with narrow bounds), an
 * array in front of the slots remembers the group of each combination. */
#include "sql/exec/aggregate/group_table.h"

#include <string.h>

#include "base/hmap.h"
#include "sql/eval/vector/kernels.h"
#include "sql/eval/vector/loops.h"
#include "sql/knobs.h"
#include "sql/types/number/numeric_small.h"
#include "sql/types/order.h"
#include "sql/types/text/string.h"

enum {
    SLOTS_FIRST = 16,
    SLOTS_IN_OWNER = 1024, /* more get their own arena, which is freed on growth */
    SLOTS_CACHED = 16384,  /* with more, records are prefetched */
    PAGE_SIZE_MAX = 2048,  /* unless one record is larger */
    GROUPS_MAX = 1 << 30,
    SHORT_SIZE_MAX = 64,        /* longer strings are hashed and compared by library functions */
    ARRAY_SIZE_SMALL = 1 << 14, /* allowed with any memory */
    ARRAY_MEMORY_PER_ENTRY = 16,
    ARRAY_SIZE_PER_ROW = 32, /* array entries that may be cleared per input row */
};

enum key_kind { KEY_WORD, KEY_BYTES, KEY_PADDED, KEY_NUMERIC, KEY_OTHER, KEY_CARRIED };

/* The values of a key that the array covers. The last of them is the null. */
struct key_domain {
    enum vector_form form;
    uint64_t         id; /* the dictionary's or the constant's, or the scale */
    int64_t          low;
    size_t           count;
};

struct key {
    enum key_kind      kind;
    const struct type *type;
    bool               is_slice;
    size_t             offset, null_offset;
    struct key_domain  domain, next_domain;
    char               constant[SHORT_SIZE_MAX]; /* the last constant string */
    size_t             constant_size;
    uint64_t           constant_id;
};

struct slot {
    uint32_t hash;
    uint32_t group; /* + 1; 0: empty */
};

struct group_table {
    struct arena *owner;
    struct key   *keys;
    size_t        key_count;
    bool          has_words_only, has_other_keys;
    size_t        record_size;
    unsigned      page_shift; /* a page has 2^page_shift records */
    char        **pages;
    size_t        page_count, page_capacity;
    size_t        count;
    struct slot  *slots;
    size_t        slot_count;     /* a power of two */
    struct arena *slot_arena;     /* NULL: the owner arena */
    size_t        array_size_max; /* 0: no array is used */
    size_t        rows_since_clear;
    uint32_t     *array; /* group + 1; 0: not known */
    size_t        array_capacity;
};

static enum key_kind kind_of(const struct type *t)
{
    switch (compare_kind_of(t)) {
    case COMPARE_INTS:
        return KEY_WORD;
    case COMPARE_BYTES:
        return KEY_BYTES;
    case COMPARE_PADDED:
        return KEY_PADDED;
    case COMPARE_NUMERICS:
        return KEY_NUMERIC;
    default:
        return KEY_OTHER;
    }
}

static void free_slots(void *table)
{
    arena_free(((struct group_table *)table)->slot_arena);
}

struct group_table *group_table_new(struct arena *owner, struct group_options options)
{
    struct group_table *t = ARENA_NEW(owner, struct group_table);
    size_t              size = options.state_size, alignment = size > 0 && size % 16 == 0 ? 16 : 8;

    t->owner = owner;
    t->key_count = options.keys->count;
    t->keys = ARENA_ARRAY(owner, struct key, t->key_count);
    t->has_words_only = true;
    if (options.array_memory > 0)
        t->array_size_max =
            MIN(MAX(options.array_memory / ARRAY_MEMORY_PER_ENTRY, (size_t)ARRAY_SIZE_SMALL),
                KNOB(GROUP_ARRAY_SIZE_MAX));
    for (size_t i = 0; i < t->key_count; i++) {
        struct key *k = &t->keys[i];

        k->type = options.keys->types[i];
        k->is_slice = options.keys->is_slice[i];
        k->kind = options.carried != NULL && options.carried[i] ? KEY_CARRIED : kind_of(k->type);
        k->offset = size;
        size += k->kind == KEY_WORD ? sizeof(int64_t) : sizeof(datum);
        t->has_words_only &= k->kind == KEY_WORD;
        t->has_other_keys |= k->kind == KEY_OTHER;
    }
    for (size_t i = 0; i < t->key_count; i++)
        t->keys[i].null_offset = size++;
    t->record_size = (MAX(size, 1) + alignment - 1) / alignment * alignment;
    while (t->record_size << (t->page_shift + 1) <= PAGE_SIZE_MAX)
        t->page_shift++;
    t->slot_count = SLOTS_FIRST;
    t->slots = ARENA_ARRAY(owner, struct slot, t->slot_count);
    return t;
}

/* ---- hashes ---- */

static inline uint64_t mix(uint64_t hash, uint64_t value)
{
    uint128_t product = (uint128_t)(hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);

    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

static inline uint64_t MAY_YIELD hash_of_bytes(const struct group_table *t, slice s)
{
    const uint8_t *p = (const uint8_t *)s.data;

    if (s.size >= VALUE_YIELDS_FROM)
        mem_account_yield(arena_account(t->owner));
    if (s.size > SHORT_SIZE_MAX)
        return hash_bytes(s.data, s.size, 0);
    if (s.size > 8) {
        uint64_t hash = mix(UINT64_C(0xc2b2ae3d27d4eb4f), s.size);

        for (size_t at = 0; at + 8 < s.size; at += 8)
            hash = mix(hash, get_u64le(s.data + at));
        return mix(hash, get_u64le(s.data + s.size - 8));
    }
    if (s.size >= 4)
        return get_u32le(s.data) + ((uint64_t)get_u32le(s.data + s.size - 4) << 32) + s.size;
    return s.size == 0 ? 0
                       : (uint64_t)(p[0] | p[s.size / 2] << 8 | p[s.size - 1] << 16) << 2 | s.size;
}

/* Trailing zeroes of the fraction are ignored, so that equal numbers have equal hashes. */
static uint64_t MAY_YIELD hash_of_numeric(const struct group_table *t, slice v, struct arena *a)
{
    int64_t  coefficient;
    unsigned scale;

    if (!numeric_get_small(v, &coefficient, &scale)) {
        v = numeric_class(v) > NUMERIC_NEGATIVE ? slice_make(v.data, 1) : numeric_trim_scale(a, v);
        mem_account_yield(arena_account(t->owner));
        if (!numeric_get_small(v, &coefficient, &scale))
            return hash_of_bytes(t, v);
    }
    if (coefficient == 0)
        return 0;
    for (; scale > 0 && coefficient % 10 == 0; scale--)
        coefficient /= 10;
    return (uint64_t)coefficient + ((uint64_t)scale << 48);
}

static inline uint64_t MAY_YIELD hash_of_datum(const struct group_table *t, const struct key *k,
                                               datum v, struct arena *a)
{
    if (k->kind == KEY_BYTES || k->kind == KEY_PADDED)
        return hash_of_bytes(t, k->kind == KEY_PADDED ? bpchar_trim(v.s) : v.s);
    return k->kind == KEY_NUMERIC ? hash_of_numeric(t, v.s, a)
                                  : value_hash(arena_account(t->owner), k->type, v);
}

/* The hashes of the entries of a small dictionary; else NULL. */
static uint64_t *hash_dictionary(const struct group_table *t, const struct key *k,
                                 const struct vector *v, struct live_rows live, struct arena *a)
{
    uint64_t *hashes;

    if (v->form != VECTOR_CODES || v->dictionary->count > live.count)
        return NULL;
    hashes = arena_alloc(a, v->dictionary->count * sizeof *hashes);
    for (size_t i = 0; i < v->dictionary->count; i++)
        hashes[i] = hash_of_datum(t, k, v->dictionary->values[i], a);
    return hashes;
}

#define HASH_ROW(value)                                                                            \
    hashes[row] = mix(hashes[row], nulls != NULL && nulls[row] ? null_hash : (value))
#define HASH_KEY(value) FOR_LIVE(live, row, HASH_ROW(value))

/* Leaves each compared key as integers or as datums. */
static uint64_t *hash_keys(const struct group_table *t, struct vector *keys, struct live_rows live,
                           struct arena *a)
{
    const uint64_t null_hash = UINT64_C(0xd6e8feb86659fd93);
    uint64_t      *hashes = VECTOR_ARRAY(a, uint64_t, live);

    FOR_LIVE(live, row, hashes[row] = UINT64_C(0xff51afd7ed558ccd));
    for (size_t i = 0; i < t->key_count; i++) {
        const struct key *k = &t->keys[i];
        struct vector    *v = &keys[i];
        const bool       *nulls = v->nulls;

        if (k->kind == KEY_WORD) {
            const int64_t *ints;

            v->type = k->type->oid;
            ints = vector_to_ints(v, live, a) ? v->ints : NULL;
            ASSERT(ints != NULL);
            HASH_KEY((uint64_t)ints[row]);
        } else if (k->kind != KEY_CARRIED) {
            const uint64_t *of_code = hash_dictionary(t, k, v, live, a);

            if (of_code != NULL)
                HASH_KEY(of_code[v->codes[row]]);
            vector_to_datums(v, live, a);
            if (of_code == NULL)
                FOR_LIVE_PREFETCHING(live, row, v->datums[row].s.data,
                                     HASH_ROW(hash_of_datum(t, k, v->datums[row], a)));
        }
    }
    return hashes;
}

/* ---- records and slots ---- */

static inline char *record_of(const struct group_table *t, uint32_t group)
{
    return t->pages[group >> t->page_shift] + (group & (BIT(t->page_shift) - 1)) * t->record_size;
}

static inline bool same_bytes(slice x, slice y)
{
    uint64_t differs = 0;

    if (x.size != y.size || x.size > SHORT_SIZE_MAX)
        return slice_eq(x, y);
    if (x.size < 8) {
        for (size_t at = 0; at < x.size; at++)
            differs |= (uint8_t)(x.data[at] ^ y.data[at]);
        return differs == 0;
    }
    for (size_t at = 0; at + 8 < x.size; at += 8)
        differs |= get_u64le(x.data + at) ^ get_u64le(y.data + at);
    return differs == 0 && get_u64le(x.data + x.size - 8) == get_u64le(y.data + x.size - 8);
}

static ALWAYS_INLINE bool has_keys(const struct group_table *t, const char *record,
                                   const struct vector *keys, size_t row, bool has_words_only)
{
    for (size_t i = 0; i < t->key_count; i++) {
        const struct key *k = &t->keys[i];
        const void       *stored = record + k->offset;

        if (!has_words_only && k->kind == KEY_CARRIED)
            continue;
        if (record[k->null_offset] != (char)vector_is_null(&keys[i], row))
            return false;
        if (record[k->null_offset])
            continue;
        if (has_words_only || k->kind == KEY_WORD) {
            if (*(const int64_t *)stored != keys[i].ints[row])
                return false;
        } else if ((k->kind == KEY_OTHER ||
                    !same_bytes(((const datum *)stored)->s, keys[i].datums[row].s)) &&
                   value_compare(arena_account(t->owner), k->type, *(const datum *)stored,
                                 keys[i].datums[row]) != 0) {
            return false;
        }
    }
    return true;
}

static NOINLINE void grow(struct group_table *t)
{
    size_t        count = t->slot_count * (t->slot_count < SLOTS_CACHED ? 4 : 2);
    struct arena *a =
        count > SLOTS_IN_OWNER ? arena_new(arena_heap(t->owner), arena_account(t->owner)) : NULL;
    struct slot *slots = ARENA_ARRAY(a != NULL ? a : t->owner, struct slot, count);

    for (size_t i = 0; i < t->slot_count; i++) {
        size_t at = t->slots[i].hash & (count - 1);

        mem_account_step(arena_account(t->owner), i);
        if (t->slots[i].group == 0)
            continue;
        while (slots[at].group != 0)
            at = (at + 1) & (count - 1);
        slots[at] = t->slots[i];
    }
    if (a != NULL && t->slot_arena == NULL)
        arena_on_end(t->owner, free_slots, t);
    arena_free(t->slot_arena);
    t->slot_arena = a;
    t->slots = slots;
    t->slot_count = count;
}

static uint32_t add_group(struct group_table *t, const struct vector *keys, size_t row,
                          struct arena *a)
{
    uint32_t group = (uint32_t)t->count++;
    char    *record;

    if (group >> t->page_shift == t->page_count) {
        ARENA_GROW(t->owner, t->pages, t->page_count, t->page_capacity);
        t->pages[t->page_count++] = arena_zalloc(t->owner, BIT(t->page_shift), t->record_size);
    }
    record = record_of(t, group);
    for (size_t i = 0; i < t->key_count; i++) {
        const struct key *k = &t->keys[i];
        void             *stored = record + k->offset;

        if (vector_is_null(&keys[i], row))
            record[k->null_offset] = true;
        else if (k->kind == KEY_WORD)
            *(int64_t *)stored = keys[i].ints[row];
        else if (k->is_slice)
            ((datum *)stored)->s = arena_copy(t->owner, vector_value(&keys[i], row, a).s);
        else
            *(datum *)stored = vector_value(&keys[i], row, a);
    }
    return group;
}

static ALWAYS_INLINE uint32_t find_row(struct group_table *t, const struct vector *keys, size_t row,
                                       uint32_t hash, struct arena *a, bool may_add,
                                       bool has_words_only)
{
    size_t   mask = t->slot_count - 1, at = hash & mask;
    uint32_t group;

    for (; t->slots[at].group != 0; at = (at + 1) & mask) {
        group = t->slots[at].group - 1;
        if (t->slots[at].hash == hash &&
            has_keys(t, record_of(t, group), keys, row, has_words_only))
            return group;
    }
    if (!may_add)
        return GROUP_NONE;
    group = add_group(t, keys, row, a);
    t->slots[at] = (struct slot){hash, group + 1};
    if (t->count * 2 > t->slot_count)
        grow(t);
    return group;
}

/* Prefetch the record of the first group with each row's hash. Its state and its keys are at
 * opposite ends. */
static void fetch_ahead(const struct group_table *table, const uint64_t *hashes,
                        struct live_rows live)
{
    const struct group_table t = *table;
    size_t                   mask = t.slot_count - 1;

    FOR_LIVE_PREFETCHING(live, row, &t.slots[hashes[row] & mask], {
        size_t      at = hashes[row] & mask;
        const char *record;

        while (t.slots[at].hash != (uint32_t)hashes[row] && t.slots[at].group != 0)
            at = (at + 1) & mask;
        if (t.slots[at].group == 0)
            continue;
        record = record_of(&t, t.slots[at].group - 1);
        PREFETCH_LATER(record);
        PREFETCH_LATER(record + t.record_size - 1);
    });
}

/* The rows that have a group with their hash. Sets groups[row] and records[row] to the first. */
static struct live_rows find_candidates(const struct group_table *table, const uint64_t *hashes,
                                        struct live_rows live, struct arena *a, uint32_t *groups,
                                        const char **records)
{
    const struct group_table t = *table;
    size_t                   mask = t.slot_count - 1;
    struct live_rows         found;

    FOR_LIVE_PREFETCHING(live, row, &t.slots[hashes[row] & mask], {
        size_t at = hashes[row] & mask;

        while (t.slots[at].hash != (uint32_t)hashes[row] && t.slots[at].group != 0)
            at = (at + 1) & mask;
        groups[row] = t.slots[at].group - 1;
    });
    SELECT_LIVE(found, live, a, row, groups[row] != GROUP_NONE);
    FOR_LIVE(found, row, records[row] = record_of(&t, groups[row]));
    return found;
}

#define CHECK_KEY(is_same)                                                                         \
    FOR_LIVE(found, row, {                                                                         \
        const void *stored = records[row] + offset;                                                \
        bool        null = nulls != NULL && nulls[row];                                            \
                                                                                                   \
        if (UNLIKELY(records[row][null_offset] != (char)null || (!null && !(is_same))))            \
            groups[row] = GROUP_NONE;                                                              \
    })

/* Withdraw the groups whose value of this key is not identical to the row's. */
static void check_key(const struct key *k, const struct vector *v, struct live_rows found,
                      const char *const *records, uint32_t *groups)
{
    const size_t offset = k->offset, null_offset = k->null_offset;
    const bool  *nulls = v->nulls;
    const datum *datums = v->datums;

    if (k->kind == KEY_WORD)
        CHECK_KEY(*(const int64_t *)stored == v->ints[row]);
    else if (k->kind != KEY_CARRIED)
        CHECK_KEY(same_bytes(((const datum *)stored)->s, datums[row].s));
}

static void prefetch_strings(const struct group_table *t, const char *record)
{
    for (const struct key *k = t->keys; k < t->keys + t->key_count; k++)
        if (k->is_slice && k->kind != KEY_CARRIED)
            PREFETCH_LATER(((const datum *)(const void *)(record + k->offset))->s.data);
}

/* Set groups[row] where that is quick, and return the other rows. */
static struct live_rows find_identical(const struct group_table *t, const struct vector *keys,
                                       const uint64_t *hashes, struct live_rows live,
                                       struct arena *a, uint32_t *groups)
{
    const char     **records = VECTOR_ARRAY(a, const char *, live);
    struct live_rows found = find_candidates(t, hashes, live, a, groups, records), rest;

    if (t->slot_count > SLOTS_CACHED)
        FOR_LIVE_PREFETCHING(found, row, records[row] + t->record_size - 1,
                             prefetch_strings(t, records[row]));
    for (size_t i = 0; i < t->key_count; i++)
        check_key(&t->keys[i], &keys[i], found, records, groups);
    SELECT_LIVE(rest, live, a, row, groups[row] == GROUP_NONE);
    return rest;
}

/* *previous is the row before, or the first row itself. */
static inline bool begins_run(const int64_t *ints, size_t row, size_t *previous)
{
    bool begins = (row == *previous) | (ints[row] != ints[*previous]);

    *previous = row;
    return begins;
}

/* For a single integer key without nulls. Adjacent rows often have the same value. */
static void find_words(struct group_table *t, const struct vector *key, const uint64_t *hashes,
                       struct live_rows live, struct arena *a, bool may_add, uint32_t *groups)
{
    const int64_t   *ints = key->ints;
    size_t           previous = live_row(live, 0);
    uint32_t         group = GROUP_NONE;
    struct live_rows firsts;

    SELECT_LIVE(firsts, live, a, row, begins_run(ints, row, &previous));
    if (t->slot_count > SLOTS_CACHED)
        fetch_ahead(t, hashes, firsts);
    FOR_LIVE(firsts, row,
             groups[row] = find_row(t, key, row, (uint32_t)hashes[row], a, may_add, true));
    if (firsts.count == live.count)
        return;
    previous = live_row(live, 0);
    FOR_LIVE(live, row,
             groups[row] = group = begins_run(ints, row, &previous) ? groups[row] : group);
}

static const uint64_t *find_by_hash(struct group_table *t, struct vector *keys,
                                    struct live_rows live, struct arena *a, bool may_add,
                                    uint32_t *groups)
{
    const uint64_t *hashes = hash_keys(t, keys, live, a);

    if (t->has_words_only && t->key_count == 1 && keys->nulls == NULL && live.count > 0) {
        find_words(t, keys, hashes, live, a, may_add, groups);
        return hashes;
    }
    if (!t->has_words_only && !t->has_other_keys)
        live = find_identical(t, keys, hashes, live, a, groups);
    else if (t->slot_count > SLOTS_CACHED)
        fetch_ahead(t, hashes, live);
    if (t->has_words_only)
        FOR_LIVE(live, row,
                 groups[row] = find_row(t, keys, row, (uint32_t)hashes[row], a, may_add, true));
    else
        FOR_LIVE(live, row,
                 groups[row] = find_row(t, keys, row, (uint32_t)hashes[row], a, may_add, false));
    return hashes;
}

/* ---- the array ---- */

/* The domain of a key that is constant, such as the label of an operand of UNION ALL. */
static bool find_constant_domain(struct key *k, slice value)
{
    if (value.size > sizeof k->constant)
        return false;
    if (!slice_eq(value, slice_make(k->constant, k->constant_size))) {
        if (value.size > 0)
            memcpy(k->constant, value.data, value.size);
        k->constant_size = value.size;
        k->constant_id++;
    }
    k->next_domain = (struct key_domain){VECTOR_CONSTANT, k->constant_id, 0, 2};
    return true;
}

/* With `widens`, integers keep the values of the old domain, so that it soon covers the column. */
static bool find_domain(struct key *k, struct vector *v, struct live_rows live, struct arena *a,
                        bool widens)
{
    const struct key_domain *old = &k->domain;
    int128_t                 low, high;

    if (v->form == VECTOR_CODES) {
        k->next_domain =
            (struct key_domain){VECTOR_CODES, v->dictionary->id, 0, v->dictionary->count + 1};
        return true;
    }
    if (v->form == VECTOR_CONSTANT && k->is_slice)
        return find_constant_domain(k, v->constant.s);
    if (v->form != VECTOR_INTS && (k->kind != KEY_WORD || !vector_to_ints(v, live, a)))
        return false;
    vector_find_bounds(v, live);
    low = v->low;
    high = v->high;
    if (widens && old->form == VECTOR_INTS && old->id == v->scale) {
        int128_t slack = old->count / 64, old_high = old->low + (int128_t)old->count - 2;

        low = low < old->low ? MAX(low - slack, INT64_MIN) : old->low;
        high = high > old_high ? high + slack : old_high;
    }
    if (KNOB_HIT(GROUP_ARRAY_SIZE_MAX, high - low >= KNOB(GROUP_ARRAY_SIZE_MAX)))
        return false;
    k->next_domain =
        (struct key_domain){VECTOR_INTS, v->scale, (int64_t)low, (size_t)(high - low) + 2};
    return true;
}

static bool prepare_array(struct group_table *t, struct vector *keys, struct live_rows live,
                          struct arena *a, bool widens)
{
    size_t size = 1;
    bool   is_same = t->array != NULL;

    for (size_t i = 0; i < t->key_count; i++) {
        struct key *k = &t->keys[i];

        if (k->kind == KEY_CARRIED)
            continue;
        if (!find_domain(k, &keys[i], live, a, widens) ||
            k->next_domain.count > t->array_size_max / size)
            return false;
        size *= k->next_domain.count;
        is_same &= k->domain.form == k->next_domain.form && k->domain.id == k->next_domain.id &&
                   k->domain.low == k->next_domain.low && k->domain.count == k->next_domain.count;
    }
    if (is_same || size > ARRAY_SIZE_PER_ROW * t->rows_since_clear)
        return is_same;
    t->rows_since_clear = 0;
    if (size > t->array_capacity) {
        t->array_capacity = MIN(2 * size, t->array_size_max);
        t->array = arena_alloc(t->owner, t->array_capacity * sizeof *t->array);
    }
    memset(t->array, 0, size * sizeof *t->array);
    for (size_t i = 0; i < t->key_count; i++)
        t->keys[i].domain = t->keys[i].next_domain;
    return true;
}

#define PLACE_KEY(value)                                                                           \
    do {                                                                                           \
        if (nulls == NULL)                                                                         \
            FOR_LIVE(live, row, places[row] += stride * (uint32_t)(value));                        \
        else                                                                                       \
            FOR_LIVE(live, row,                                                                    \
                     places[row] += stride * (nulls[row] ? count - 1 : (uint32_t)(value)));        \
    } while (0)

static uint32_t *places_in_array(const struct group_table *t, const struct vector *keys,
                                 struct live_rows live, struct arena *a)
{
    uint32_t *places = ARENA_ARRAY(a, uint32_t, live.size), stride = 1;

    for (size_t i = 0; i < t->key_count; i++) {
        const bool *nulls = keys[i].nulls;
        uint32_t    count = (uint32_t)t->keys[i].domain.count;

        if (t->keys[i].kind == KEY_CARRIED)
            continue;
        if (keys[i].form == VECTOR_CODES) {
            const uint32_t *codes = keys[i].codes;

            PLACE_KEY(codes[row]);
        } else if (keys[i].form == VECTOR_CONSTANT) {
            PLACE_KEY(0);
        } else {
            const int64_t *ints = keys[i].ints, low = t->keys[i].domain.low;

            PLACE_KEY(ints[row] - low);
        }
        stride *= count;
    }
    return places;
}

/* Only the first row of each unknown combination is hashed. */
static void add_by_array(struct group_table *t, const struct vector *keys, struct live_rows live,
                         struct arena *a, uint32_t *groups)
{
    const uint32_t  *places = places_in_array(t, keys, live, a);
    uint32_t        *array = t->array;
    uint16_t        *firsts = VECTOR_ARRAY(a, uint16_t, live);
    struct live_rows unknown = {.size = live.size, .selected = firsts};
    struct vector   *copies;

    FOR_LIVE(live, row, {
        groups[row] = array[places[row]] - 1;
        if (UNLIKELY(groups[row] == GROUP_NONE)) {
            firsts[unknown.count++] = (uint16_t)row;
            array[places[row]] = 1;
        }
    });
    if (unknown.count == 0)
        return;
    copies = memcpy(arena_alloc(a, t->key_count * sizeof *keys), keys, t->key_count * sizeof *keys);
    find_by_hash(t, copies, unknown, a, true, groups);
    FOR_LIVE(unknown, row, array[places[row]] = groups[row] + 1);
    FOR_LIVE(live, row, groups[row] = array[places[row]] - 1);
}

/* ---- the interface ---- */

status group_table_add(struct group_table *t, struct vector *keys, struct live_rows live,
                       struct arena *a, uint32_t *groups)
{
    if (t->count >= GROUPS_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "hash table has %zu groups, maximum is %d", t->count,
                          GROUPS_MAX);
    t->rows_since_clear += live.count;
    if (t->array_size_max > 0 && KNOB_REACHED(live.count, GROUP_ARRAY_ROWS_MIN) &&
        (prepare_array(t, keys, live, a, true) || prepare_array(t, keys, live, a, false)))
        add_by_array(t, keys, live, a, groups);
    else
        find_by_hash(t, keys, live, a, true, groups);
    return STATUS_OK;
}

const uint64_t *group_table_find(struct group_table *t, struct vector *keys, struct live_rows live,
                                 struct arena *a, uint32_t *groups)
{
    return find_by_hash(t, keys, live, a, false, groups);
}

char *group_table_state(const struct group_table *t, uint32_t group)
{
    return record_of(t, group);
}

void group_table_states(const struct group_table *t, const uint32_t *groups, struct live_rows live,
                        char **states)
{
    const struct group_table copy = *t; /* a local copy cannot alias the stores below */

    FOR_LIVE(live, row, states[row] = record_of(&copy, groups[row]));
}

datum group_table_key(const struct group_table *t, const char *state, size_t key, bool *null)
{
    const struct key *k = &t->keys[key];
    const void       *stored = state + k->offset;

    *null = state[k->null_offset];
    if (k->kind != KEY_WORD)
        return *(const datum *)stored;
    return k->type->datum_kind == DATUM_BOOL ? (datum){.b = *(const int64_t *)stored != 0}
                                             : (datum){.i = *(const int64_t *)stored};
}

size_t group_table_count(const struct group_table *t)
{
    return t->count;
}

size_t group_table_buckets(const struct group_table *t)
{
    return t->slot_count;
}

size_t group_table_extra_size(const struct group_table *t)
{
    return t->slot_arena != NULL ? arena_size(t->slot_arena) : 0;
}
