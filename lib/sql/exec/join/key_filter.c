/* The Bloom filter sets three bits of one word for each key, so that a test reads one cache
 * line. */
#include "sql/exec/join/key_filter.h"

#include <string.h>

#include "sql/eval/vector/loops.h"

enum {
    KEYS_PER_WORD = 4,     /* of the Bloom filter, at most: 1 % of other keys then pass */
    SEARCHED_WORDS = 1024, /* a longer bitmap range is assumed to have a key */
};

struct key_filter {
    int64_t   low, high;
    bool      is_exact; /* bit i says whether it has low + i */
    size_t    word_count;
    uint64_t *words;
};

static uint64_t span_of(const struct key_filter *f)
{
    return (uint64_t)f->high - (uint64_t)f->low;
}

struct key_filter *key_filter_new(struct arena *a, int64_t low, int64_t high, size_t count,
                                  size_t size_max)
{
    struct key_filter *f = ARENA_NEW(a, struct key_filter);

    ASSERT(low <= high);
    *f = (struct key_filter){.low = low, .high = high, .word_count = 8};
    while (f->word_count * KEYS_PER_WORD < count)
        f->word_count *= 2;
    f->is_exact = span_of(f) / 64 < MAX(f->word_count, size_max / sizeof *f->words);
    if (f->is_exact)
        f->word_count = span_of(f) / 64 + 1;
    f->words = ARENA_ARRAY(a, uint64_t, f->word_count);
    return f;
}

size_t key_filter_size(const struct key_filter *f)
{
    return f->word_count * sizeof *f->words;
}

struct key_filter *key_filter_copy(struct arena *a, const struct key_filter *f)
{
    struct key_filter *copy = ARENA_NEW(a, struct key_filter);
    size_t             size = key_filter_size(f);

    *copy = *f;
    copy->words = memcpy(arena_alloc(a, size), f->words, size);
    return copy;
}

void key_filter_encode(const struct key_filter *f, struct buf *out)
{
    buf_put_u64le(out, (uint64_t)f->low);
    buf_put_u64le(out, (uint64_t)f->high);
    buf_put_u8(out, f->is_exact);
    buf_put_varint(out, key_filter_size(f));
    for (size_t i = 0; i < f->word_count; i++)
        buf_put_u64le(out, f->words[i]);
}

struct key_filter *key_filter_decode(struct arena *a, slice *in)
{
    struct key_filter *f = ARENA_NEW(a, struct key_filter);
    slice              head, words;

    if (!take_bytes(in, 17, &head) || !take_sized(in, &words))
        return NULL;
    *f = (struct key_filter){.low = (int64_t)get_u64le(head.data),
                             .high = (int64_t)get_u64le(head.data + 8),
                             .is_exact = head.data[16] != 0,
                             .word_count = words.size / sizeof *f->words};
    if (f->low > f->high || f->word_count == 0 ||
        (f->is_exact && f->word_count != span_of(f) / 64 + 1))
        return NULL;
    f->words = ARENA_ARRAY(a, uint64_t, f->word_count);
    for (size_t i = 0; i < f->word_count; i++)
        f->words[i] = get_u64le(words.data + i * sizeof *f->words);
    return f;
}

static inline uint64_t bloom_bits(uint64_t hash)
{
    return UINT64_C(1) << (hash >> 58) | UINT64_C(1) << (hash >> 52 & 63) |
           UINT64_C(1) << (hash >> 46 & 63);
}

void key_filter_add(struct key_filter *f, const struct vector *v, struct live_rows live)
{
    FOR_LIVE(live, row, {
        uint64_t at;

        if (vector_is_null(v, row))
            continue;
        at = (uint64_t)v->ints[row] - (uint64_t)f->low;
        DASSERT(at <= span_of(f));
        if (f->is_exact)
            f->words[at / 64] |= UINT64_C(1) << at % 64;
        else
            f->words[mix_bits(at) & (f->word_count - 1)] |= bloom_bits(mix_bits(at));
    });
}

bool key_filter_is_full(const struct key_filter *f)
{
    for (size_t i = 0; f->is_exact && i + 1 < f->word_count; i++)
        if (f->words[i] != UINT64_MAX)
            return false;
    return f->is_exact && f->words[f->word_count - 1] == UINT64_MAX >> (63 - span_of(f) % 64);
}

struct live_rows key_filter_select(const struct key_filter *f, const struct vector *v,
                                   struct live_rows live, struct arena *a)
{
    uint16_t       *kept = arena_alloc(a, live.count * sizeof *kept);
    const int64_t  *ints = v->ints;
    const uint64_t *words = f->words, low = (uint64_t)f->low, span = span_of(f);
    size_t          count = 0, mask = f->word_count - 1;

    if (f->is_exact) {
        FOR_LIVE(live, row, {
            uint64_t at = (uint64_t)ints[row] - low, within = MIN(at, span);

            kept[count] = (uint16_t)row;
            count += (at <= span) & (words[within / 64] >> within % 64);
        });
    } else {
        FOR_LIVE(live, row, {
            uint64_t at = (uint64_t)ints[row] - low, hash = mix_bits(at);

            kept[count] = (uint16_t)row;
            count += (at <= span) & ((~words[hash & mask] & bloom_bits(hash)) == 0);
        });
    }
    live = (struct live_rows){live.size, count, kept};
    if (v->nulls == NULL)
        return live;
    live.count = 0;
    for (size_t i = 0; i < count; i++)
        if (!v->nulls[kept[i]])
            kept[live.count++] = kept[i];
    return live;
}

bool key_filter_may_have(const struct key_filter *f, int64_t low, int64_t high)
{
    uint64_t first, last;

    if (high < f->low || low > f->high || low > high)
        return false;
    first = (uint64_t)MAX(low, f->low) - (uint64_t)f->low;
    last = (uint64_t)MIN(high, f->high) - (uint64_t)f->low;
    if (!f->is_exact || last / 64 - first / 64 > SEARCHED_WORDS)
        return true;
    for (uint64_t i = first / 64; i <= last / 64; i++) {
        uint64_t word = f->words[i];

        word &= i == first / 64 ? UINT64_MAX << first % 64 : UINT64_MAX;
        word &= i == last / 64 ? UINT64_MAX >> (63 - last % 64) : UINT64_MAX;
        if (word != 0)
            return true;
    }
    return false;
}
