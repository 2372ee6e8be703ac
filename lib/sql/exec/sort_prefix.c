/* Sorting rows in memory: a radix sort by the prefixes of the first key, then the same by the next key
 * wherever these are equal. Comparisons do the rest. Every step is stable. */
#include "sql/exec/sort_prefix.h"

#include <math.h>
#include <string.h>

#include "base/sort.h"
#include "sql/exec/sort_runs.h"
#include "sql/types/numeric.h"

enum {
    RADIX_ROWS_MIN = 48, /* fewer are compared */
    RADIX_KEYS_MAX = 4,
    STEPS_PER_CHECK = 1 << 14,
    COMPARISONS_PER_CHECK = 512, /* values of a kilobyte take microseconds, and do not pause */
};

#define SIGN_BIT (UINT64_C(1) << 63)

/* ---- prefixes ---- */

static bool compares_like(const struct plan_key *k, uint32_t type)
{
    return k->type->compare == type_by_oid(type)->compare;
}

enum prefix_kind prefix_kind_of(const struct plan_key *k)
{
    return compares_like(k, OID_INT8)      ? PREFIX_INTEGER
           : compares_like(k, OID_FLOAT8)  ? PREFIX_FLOAT
           : compares_like(k, OID_BYTEA)   ? PREFIX_BYTES
           : compares_like(k, OID_NUMERIC) ? PREFIX_NUMERIC
                                           : PREFIX_NONE;
}

/* NaN is the greatest, and the two zeros are equal. */
static uint64_t float_bits(double f)
{
    uint64_t bits;

    if (isnan(f))
        return UINT64_MAX;
    f = f == 0 ? 0 : f;
    memcpy(&bits, &f, sizeof bits);
    return (bits & SIGN_BIT) != 0 ? ~bits : bits | SIGN_BIT;
}

/* Rounding to the nearest double keeps the order. */
static uint64_t numeric_bits(slice v)
{
    double  f;
    int64_t integer;
    status  st = numeric_to_double(v, &f);

    if (st_ok(st))
        return float_bits(f);
    st_clear(st);
    st = numeric_to_int64(v, "bigint", &integer); /* too small for a double, or too large? */
    f = st_ok(st) ? 0 : numeric_class(v) == NUMERIC_NEGATIVE ? -HUGE_VAL : HUGE_VAL;
    st_clear(st);
    return float_bits(f);
}

static uint64_t leading_bytes(slice s)
{
    uint64_t bits = 0;

    for (size_t i = 0; i < sizeof bits; i++)
        bits = bits << 8 | (i < s.size ? (uint8_t)s.data[i] : 0);
    return bits;
}

struct sort_prefix prefix_of(const struct plan_key *k, enum prefix_kind kind,
                             const struct kept_row *row)
{
    datum    v = row->values[k->position];
    uint64_t bits = 0;

    if (row->nulls[k->position])
        return (struct sort_prefix){.rank = k->nulls_first ? 0 : 2};
    if (kind == PREFIX_INTEGER)
        bits = (uint64_t)v.i ^ SIGN_BIT;
    else if (kind == PREFIX_FLOAT)
        bits = float_bits(v.f);
    else if (kind == PREFIX_BYTES)
        bits = leading_bytes(v.s);
    else if (kind == PREFIX_NUMERIC)
        bits = numeric_bits(v.s);
    return (struct sort_prefix){.bits = k->descending ? ~bits : bits, .rank = 1};
}

/* ---- sorting ---- */

struct sorting {
    struct op             *op;
    struct heap           *heap;
    const struct plan_key *keys;
    size_t                 key_count;
    size_t                 first_key; /* of comparisons: those before it are equal */
    enum prefix_kind       kinds[RADIX_KEYS_MAX];
    void                  *spare; /* room for a prefix or a kept_row for each row */
    size_t                 steps;
    status                 st; /* not OK: the sort runs out with all rows equal */
};

_Static_assert(sizeof(struct sort_prefix) >= sizeof(struct kept_row), "both use the spare room");

static void take_step(struct sorting *s)
{
    if (++s->steps % STEPS_PER_CHECK == 0 && st_ok(s->st))
        s->st = sql_turn(s->op->x->c);
}

static int compare_in_turns(const void *x, const void *y, void *ctx)
{
    struct sorting *s = ctx;

    if (++s->steps % COMPARISONS_PER_CHECK == 0 && st_ok(s->st))
        s->st = sql_turn(s->op->x->c);
    return st_ok(s->st)
               ? row_compare(s->op, s->keys + s->first_key, s->key_count - s->first_key, x, y)
               : 0;
}

/* Digit 8 is the rank. */
static size_t digit_of(struct sort_prefix p, int digit)
{
    return digit < 8 ? (uint8_t)(p.bits >> 8 * digit) : p.rank;
}

static void sort_by_digit(struct sorting *s, const struct sort_prefix *from, struct sort_prefix *to,
                          size_t count, int digit)
{
    uint32_t places[256] = {0};

    for (size_t i = 0; i < count; i++)
        places[digit_of(from[i], digit)]++;
    for (uint32_t i = 0, sum = 0; i < ARRAY_LEN(places); i++) {
        sum += places[i];
        places[i] = sum - places[i];
    }
    for (size_t done = 0; done < count && st_ok(s->st); done += STEPS_PER_CHECK) {
        for (size_t i = done; i < MIN(count, done + STEPS_PER_CHECK); i++)
            to[places[digit_of(from[i], digit)]++] = from[i];
        s->st = sql_turn(s->op->x->c);
    }
}

/* Put the rows, and their prefixes, in the order of the prefixes of one key. */
static void sort_by_prefix(struct sorting *s, struct kept_row *rows, struct sort_prefix *prefixes,
                           size_t count, size_t key)
{
    struct sort_prefix *from = prefixes, *to = s->spare, varies = {0};
    struct kept_row    *unsorted = s->spare;

    for (size_t i = 0; i < count; i++) {
        prefixes[i] = prefix_of(&s->keys[key], s->kinds[key], &rows[i]);
        prefixes[i].row = (uint32_t)i;
        varies.bits |= prefixes[i].bits ^ prefixes[0].bits;
        varies.rank |= prefixes[i].rank ^ prefixes[0].rank;
        take_step(s);
    }
    for (int digit = 0; digit <= 8 && st_ok(s->st); digit++) {
        struct sort_prefix *sorted = to;

        if (digit_of(varies, digit) == 0)
            continue;
        sort_by_digit(s, from, to, count, digit);
        to = from;
        from = sorted;
    }
    if (!st_ok(s->st))
        return;
    memmove(prefixes, from, count * sizeof *prefixes);
    memcpy(unsorted, rows, count * sizeof *rows);
    for (size_t i = 0; i < count; i++) {
        rows[i] = unsorted[prefixes[i].row];
        take_step(s);
    }
}

static void sort_from_key(struct sorting *s, struct kept_row *rows, struct sort_prefix *prefixes,
                          size_t count, size_t key)
{
    if (count < 2 || key == s->key_count)
        return;
    if (count < RADIX_ROWS_MIN || key >= RADIX_KEYS_MAX || s->kinds[key] == PREFIX_NONE) {
        s->first_key = key;
        sort_stable(s->heap, rows, count, sizeof *rows, compare_in_turns, s);
        return;
    }
    sort_by_prefix(s, rows, prefixes, count, key);
    for (size_t start = 0, end = 0; start < count && st_ok(s->st); start = end) {
        while (end < count && prefix_compare(prefixes[start], prefixes[end]) == 0)
            end++;
        take_step(s);
        if (prefix_is_exact(s->kinds[key]) || prefixes[start].rank != 1) {
            sort_from_key(s, rows + start, prefixes + start, end - start, key + 1);
        } else if (end - start > 1) {
            s->first_key = key;
            sort_stable(s->heap, rows + start, end - start, sizeof *rows, compare_in_turns, s);
        }
    }
}

status rows_sort(struct op *op, const struct plan_key *keys, size_t key_count,
                 struct kept_row *rows, size_t count)
{
    struct sorting s = {
        .op = op, .heap = arena_heap(op->arena), .keys = keys, .key_count = key_count};
    struct sort_prefix *prefixes = NULL;

    if (count >= RADIX_ROWS_MIN && count <= UINT32_MAX && key_count > 0 &&
        prefix_kind_of(keys) != PREFIX_NONE)
        prefixes = heap_alloc(s.heap, 2 * count * sizeof *prefixes);
    for (size_t i = 0; prefixes != NULL && i < MIN(key_count, (size_t)RADIX_KEYS_MAX); i++)
        s.kinds[i] = prefix_kind_of(&keys[i]);
    s.spare = prefixes != NULL ? prefixes + count : NULL;
    sort_from_key(&s, rows, prefixes, count, 0);
    heap_free(prefixes);
    return s.st;
}
