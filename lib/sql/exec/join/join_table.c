#include "sql/exec/join/join_table.h"

#include <string.h>

#include "sql/eval/vector/loops.h"
#include "sql/types/order.h"

#define NO_CODE UINT64_MAX /* a key lies outside of its range */

enum {
    INDEX_BYTES_PER_ROW = 12,
    DIRECT_PER_ROW = 4, /* codes; the array is then no larger than slots would be */
    DIRECT_SMALL = 1 << 16,
    SLOTS_CACHED = 1 << 14, /* so many stay in the processor's cache */
};

bool join_key_is_int(const struct type *t)
{
    return t->datum_kind == DATUM_INT && t->compare == type_by_oid(OID_INT8)->compare;
}

struct join_table *join_table_new(struct arena *a, const uint32_t *types, size_t column_count,
                                  const struct join_key *keys, size_t key_count)
{
    struct join_table *t = ARENA_NEW(a, struct join_table);

    column_store_init(&t->rows, a, types, column_count);
    t->key_count = key_count;
    t->keys = ARENA_ARRAY(a, struct join_key, key_count);
    for (size_t i = 0; i < key_count; i++) {
        t->keys[i] = keys[i];
        if (!keys[i].is_int)
            t->rows.columns[keys[i].column].form = STORED_DATUMS;
    }
    return t;
}

size_t join_table_size(const struct join_table *t)
{
    return arena_size(t->rows.arena) + t->rows.rows * INDEX_BYTES_PER_ROW;
}

static const struct stored_column *key_column(const struct join_table *t, size_t key)
{
    return &t->rows.columns[t->keys[key].column];
}

void join_table_add_filters(struct join_table *t, size_t size_max)
{
    for (size_t i = 0; i < t->key_count; i++) {
        const struct stored_column *c = key_column(t, i);

        if (t->keys[i].is_int && c->low <= c->high)
            t->keys[i].filter =
                key_filter_new(t->rows.arena, c->low, c->high, t->rows.rows, size_max);
    }
}

/* ---- keys ---- */

struct live_rows rows_with_keys(const struct key_vectors *k, struct live_rows live)
{
    for (size_t i = 0; i < k->count; i++) {
        const bool *nulls = k->columns[i].nulls;
        uint16_t   *kept;
        size_t      count = 0;

        if (nulls == NULL)
            continue;
        kept = arena_alloc(k->arena, live.count * sizeof *kept);
        FOR_LIVE(live, row, {
            kept[count] = (uint16_t)row;
            count += !nulls[row];
        });
        live = (struct live_rows){live.size, count, kept};
    }
    return live;
}

uint64_t *hash_keys(const struct key_vectors *k, struct live_rows live)
{
    uint64_t           *hashes = ARENA_ARRAY(k->arena, uint64_t, live.size);
    struct mem_account *account = arena_account(k->arena);

    for (size_t i = 0; i < k->count; i++) {
        const struct vector *v = &k->columns[i];
        const struct type   *type = k->keys[i].type;

        if (k->keys[i].is_int)
            FOR_LIVE(live, row, hashes[row] = mix_bits(hashes[row] + (uint64_t)v->ints[row]));
        else
            FOR_LIVE(live, row,
                     hashes[row] =
                         mix_bits(hashes[row] + value_hash(account, type, v->datums[row])));
    }
    return hashes;
}

static uint64_t span_of(const struct stored_column *c)
{
    return c->low <= c->high ? (uint64_t)c->high - (uint64_t)c->low : 0;
}

static uint64_t *pack_keys(const struct join_table *t, const struct key_vectors *k,
                           struct live_rows live)
{
    uint64_t *codes = VECTOR_ARRAY(k->arena, uint64_t, live);

    if (t->key_count == 0)
        FOR_LIVE(live, row, codes[row] = 0);
    for (size_t i = 0; i < t->key_count; i++) {
        const int64_t *ints = k->columns[i].ints;
        uint64_t       low = (uint64_t)key_column(t, i)->low, span = span_of(key_column(t, i));
        uint64_t       stride = t->keys[i].stride;

        if (i == 0) {
            FOR_LIVE(live, row, {
                uint64_t step = (uint64_t)ints[row] - low;

                codes[row] = step <= span ? step : NO_CODE;
            });
            continue;
        }
        FOR_LIVE(live, row, {
            uint64_t step = (uint64_t)ints[row] - low;

            codes[row] =
                step <= span && codes[row] != NO_CODE ? codes[row] + step * stride : NO_CODE;
        });
    }
    return codes;
}

static bool has_keys(const struct join_table *t, uint32_t stored, const struct key_vectors *k,
                     size_t row)
{
    for (size_t i = 0; i < t->key_count; i++) {
        const struct stored_column *c = key_column(t, i);

        if (t->keys[i].is_int
                ? stored_int(c, stored) != k->columns[i].ints[row]
                : value_compare(arena_account(k->arena), t->keys[i].type,
                                STORED(datum, c->pages, stored), k->columns[i].datums[row]) != 0)
            return false;
    }
    return true;
}

/* ---- slots ---- */

/* All rows of a spill partition share the highest bits of their hashes. */
static inline uint32_t tag_of_hash(uint64_t hash)
{
    return (uint32_t)(hash >> 24);
}

/* The slot that has the row's keys, or the empty one in which they belong. `code` is the hash in a
 * table of INDEX_HASHED. */
static ALWAYS_INLINE struct join_slot *slot_of(const struct join_table *t, bool is_hashed,
                                               uint64_t code, const struct key_vectors *k,
                                               size_t row)
{
    uint32_t tag = is_hashed ? tag_of_hash(code) : (uint32_t)code;
    size_t   mask = t->size - 1;

    for (size_t at = is_hashed ? code : mix_bits(code);; at++) {
        struct join_slot *s = &t->slots[at & mask];

        if (s->row == NO_ROW || (s->tag == tag && (!is_hashed || has_keys(t, s->row, k, row))))
            return s;
    }
}

static uint64_t *codes_or_hashes(const struct join_table *t, const struct key_vectors *k,
                                 struct live_rows live)
{
    return t->index == INDEX_HASHED ? hash_keys(k, live) : pack_keys(t, k, live);
}

/* Where the search for a code begins. */
static inline const void *first_place(const struct join_table *t, uint64_t code)
{
    if (t->index == INDEX_DIRECT)
        return &t->firsts[code];
    return &t->slots[(t->index == INDEX_HASHED ? code : mix_bits(code)) & (t->size - 1)];
}

uint32_t *join_table_find(const struct join_table *t, const struct key_vectors *k,
                          struct live_rows live)
{
    struct live_rows whole = rows_with_keys(k, live);
    uint32_t        *found = VECTOR_ARRAY(k->arena, uint32_t, live);
    const uint64_t  *codes = codes_or_hashes(t, k, whole);
    const uint32_t  *firsts = t->firsts;
    uint64_t         size = t->size;

    if (whole.count < live.count)
        FOR_LIVE(live, row, found[row] = NO_ROW);
    if (t->index == INDEX_DIRECT)
        FOR_LIVE(whole, row, found[row] = firsts[MIN(codes[row], size)]);
    else if (t->index == INDEX_PACKED)
        FOR_LIVE_PREFETCHING(whole, row, first_place(t, codes[row]),
                             found[row] = codes[row] == NO_CODE
                                              ? NO_ROW
                                              : slot_of(t, false, codes[row], k, row)->row);
    else
        FOR_LIVE_PREFETCHING(whole, row, first_place(t, codes[row]),
                             found[row] = slot_of(t, true, codes[row], k, row)->row);
    return found;
}

/* ---- finishing ---- */

/* Set the strides, and return the number of codes. 0: they do not fit in a tag, or a key is not an
 * integer. */
static uint64_t count_codes(struct join_table *t)
{
    uint64_t count = 1;

    for (size_t i = 0; i < t->key_count; i++) {
        uint64_t span = span_of(key_column(t, i));

        if (!t->keys[i].is_int || span >= UINT32_MAX || count * (span + 1) > UINT32_MAX)
            return 0;
        t->keys[i].stride = count;
        count *= span + 1;
    }
    return count;
}

/* An array in which all rows are NO_ROW. */
static status new_links(struct join_table *t, size_t size, void **out)
{
    TRY_RETURN(arena_try_alloc(t->rows.arena, size, out));
    for (size_t at = 0; at < size; at += MEM_CHUNK_SIZE) {
        if (at > 0)
            mem_account_yield(arena_account(t->rows.arena));
        memset((char *)*out + at, 0xff, MIN(size - at, (size_t)MEM_CHUNK_SIZE));
    }
    return STATUS_OK;
}

static status new_index(struct join_table *t)
{
    uint64_t codes = count_codes(t), rows = t->rows.rows;
    void    *memory = NULL;

    if (codes > 0 && codes <= MAX(DIRECT_PER_ROW * rows, MIN(64 * rows, (uint64_t)DIRECT_SMALL))) {
        t->index = INDEX_DIRECT;
        t->size = codes;
        TRY_RETURN(new_links(t, (codes + 1) * sizeof *t->firsts, &memory));
        t->firsts = memory;
        return STATUS_OK;
    }
    t->index = codes > 0 ? INDEX_PACKED : INDEX_HASHED;
    /* A small table can afford a lower load factor, which shortens searches. */
    for (t->size = 4; t->size < (rows < SLOTS_CACHED / 4 ? 4 * rows : rows + rows / 2);)
        t->size *= 2;
    TRY_RETURN(new_links(t, t->size * sizeof *t->slots, &memory));
    t->slots = memory;
    return STATUS_OK;
}

/* The head of the chain of rows with these keys. */
static uint32_t *claim_place(struct join_table *t, uint64_t code, const struct key_vectors *k,
                             size_t row)
{
    struct join_slot *s;

    if (t->index == INDEX_DIRECT)
        return &t->firsts[code];
    s = slot_of(t, t->index == INDEX_HASHED, code, k, row);
    s->tag = t->index == INDEX_HASHED ? tag_of_hash(code) : (uint32_t)code;
    return &s->row;
}

static status index_page(struct join_table *t, size_t first, struct arena *scratch)
{
    struct live_rows   live = all_rows(MIN(t->rows.rows - first, (size_t)STORE_PAGE_ROWS));
    struct vector     *columns = ARENA_ARRAY(scratch, struct vector, t->key_count);
    uint32_t          *positions = VECTOR_ARRAY(scratch, uint32_t, live);
    struct key_vectors k = {t->keys, columns, t->key_count, scratch};
    const uint64_t    *codes;

    FOR_LIVE(live, row, positions[row] = (uint32_t)(first + row));
    for (size_t i = 0; i < t->key_count; i++) {
        columns[i] =
            column_store_gather(&t->rows, t->keys[i].column, positions, live, false, scratch);
        if (t->keys[i].filter != NULL)
            key_filter_add(t->keys[i].filter, &columns[i], live);
    }
    live = rows_with_keys(&k, live);
    codes = codes_or_hashes(t, &k, live);
    for (size_t i = live.count; i-- > 0;) {
        size_t    row = live_row(live, i);
        uint32_t *place = claim_place(t, codes[row], &k, row);

        if (i >= PREFETCH_DISTANCE)
            PREFETCH_WRITE(first_place(t, codes[live_row(live, i - PREFETCH_DISTANCE)]));
        if (*place != NO_ROW && t->next == NULL) {
            void *memory = NULL;

            TRY_RETURN(new_links(t, t->rows.rows * sizeof *t->next, &memory));
            t->next = memory;
        }
        if (t->next != NULL)
            t->next[positions[row]] = *place;
        *place = positions[row];
    }
    return STATUS_OK;
}

/* From the last row to the first, so that rows with equal keys are linked in their order. */
status join_table_finish(struct join_table *t, struct sql_context *c, struct arena *scratch)
{
    TRY_RETURN(new_index(t));
    for (size_t page = (t->rows.rows + STORE_PAGE_ROWS - 1) / STORE_PAGE_ROWS; page-- > 0;) {
        arena_reset(scratch);
        TRY_RETURN(index_page(t, page * STORE_PAGE_ROWS, scratch));
        TRY_RETURN(sql_check_interrupts(c));
    }
    return arena_check(t->rows.arena);
}
