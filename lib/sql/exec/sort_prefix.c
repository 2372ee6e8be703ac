/* In-memory sort: a radix sort on the prefixes of the first key, then on those of the next key
 * wherever these are equal. A text key continues with its next eight bytes. Comparison sorting does
 * the rest. Every step is stable. */
#include "sql/exec/sort_prefix.h"

#include <math.h>
#include <string.h>

#include "base/sort.h"
#include "sql/exec/sort_runs.h"
#include "sql/knobs.h"
#include "sql/types/number/numeric.h"
#include "sql/types/order.h"
#include "sql/types/text/string.h"

enum {
    RADIX_KEYS_MAX = 4,
    RADIX_BYTES_MAX = 64, /* of a text */
    STEPS_PER_CHECK = 1 << 14,
    COMPARISONS_PER_CHECK = 512, /* comparing 1 kB takes microseconds, and never yields */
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
           : compares_like(k, OID_BPCHAR)  ? PREFIX_PADDED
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

static uint64_t bytes_at(slice s, size_t start)
{
    uint64_t bits = 0;

    if (s.size >= start + sizeof bits)
        return get_u64be(s.data + start);
    for (size_t i = start; i < start + sizeof bits; i++)
        bits = bits << 8 | (i < s.size ? (uint8_t)s.data[i] : 0);
    return bits;
}

/* Of a text, the bytes from `start` on. */
static struct sort_prefix prefix_at(const struct plan_key *k, enum prefix_kind kind,
                                    const struct kept_row *row, size_t start)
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
        bits = bytes_at(v.s, start);
    else if (kind == PREFIX_PADDED)
        bits = bytes_at(bpchar_trim(v.s), start);
    else if (kind == PREFIX_NUMERIC)
        bits = numeric_bits(v.s);
    return (struct sort_prefix){.bits = k->descending ? ~bits : bits, .rank = 1};
}

struct sort_prefix prefix_of(const struct plan_key *k, enum prefix_kind kind,
                             const struct kept_row *row)
{
    return prefix_at(k, kind, row, 0);
}

/* ---- sorting ---- */

struct sorting {
    struct op             *op;
    struct heap           *heap;
    const struct plan_key *keys;
    size_t                 key_count;
    size_t                 first_key; /* comparisons start here; earlier keys are equal */
    enum prefix_kind       kinds[RADIX_KEYS_MAX];
    void                  *spare; /* scratch: a prefix or a kept_row per row */
    size_t                 steps;
    status                 st; /* after an error all rows compare equal */
};

_Static_assert(sizeof(struct sort_prefix) >= sizeof(struct kept_row), "both use the spare buffer");

static void take_step(struct sorting *s)
{
    if (++s->steps % STEPS_PER_CHECK == 0 && st_ok(s->st))
        s->st = sql_maybe_yield(s->op->x->c);
}

static int compare_yielding(const void *x, const void *y, void *ctx)
{
    struct sorting *s = ctx;

    if (++s->steps % COMPARISONS_PER_CHECK == 0 && st_ok(s->st))
        s->st = sql_maybe_yield(s->op->x->c);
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
        s->st = sql_maybe_yield(s->op->x->c);
    }
}

/* Put the rows, and their prefixes, in the order of the prefixes of one key. */
static void sort_by_prefix(struct sorting *s, struct kept_row *rows, struct sort_prefix *prefixes,
                           size_t count, size_t key, size_t start)
{
    struct sort_prefix *from = prefixes, *to = s->spare, varies = {0};
    struct kept_row    *unsorted = s->spare;

    for (size_t i = 0; i < count; i++) {
        rows_prefetch(rows, count, i);
        prefixes[i] = prefix_at(&s->keys[key], s->kinds[key], &rows[i], start);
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

/* Whether all rows have the same short value in this key, which is a slice. */
static bool are_identical(struct sorting *s, const struct kept_row *rows, size_t count, size_t key)
{
    int   position = s->keys[key].position;
    slice first = rows[0].values[position].s;

    for (size_t i = 1; i < count; i++) {
        if (first.size >= VALUE_YIELDS_FROM || !slice_eq(rows[i].values[position].s, first))
            return false;
        take_step(s);
    }
    return true;
}

/* The rows are equal in the keys before `key`, and in `known` bytes of that one. */
static void sort_from_key(struct sorting *s, struct kept_row *rows, struct sort_prefix *prefixes,
                          size_t count, size_t key, size_t known)
{
    if (count < 2 || key == s->key_count)
        return;
    if (!KNOB_REACHED(count, RADIX_SORT_ROWS_MIN) || key >= RADIX_KEYS_MAX ||
        s->kinds[key] == PREFIX_NONE ||
        known >= (s->kinds[key] == PREFIX_NUMERIC ? 1 : RADIX_BYTES_MAX)) {
        s->first_key = key;
        sort_stable(s->heap, rows, count, sizeof *rows, compare_yielding, s);
        return;
    }
    sort_by_prefix(s, rows, prefixes, count, key, known);
    for (size_t start = 0, end = 0; start < count && st_ok(s->st); start = end) {
        while (end < count && prefix_compare(prefixes[start], prefixes[end]) == 0)
            end++;
        take_step(s);
        if (end - start < 2)
            continue;
        if (prefix_is_exact(s->kinds[key]) || prefixes[start].rank != 1 ||
            are_identical(s, rows + start, end - start, key))
            sort_from_key(s, rows + start, prefixes + start, end - start, key + 1, 0);
        else
            sort_from_key(s, rows + start, prefixes + start, end - start, key, known + 8);
    }
}

status rows_sort(struct op *op, const struct plan_key *keys, size_t key_count,
                 struct kept_row *rows, size_t count)
{
    struct sorting s = {
        .op = op, .heap = arena_heap(op->arena), .keys = keys, .key_count = key_count};
    struct sort_prefix *prefixes = NULL;

    if (KNOB_REACHED(count, RADIX_SORT_ROWS_MIN) && count <= UINT32_MAX && key_count > 0 &&
        prefix_kind_of(keys) != PREFIX_NONE)
        prefixes = heap_alloc(s.heap, 2 * count * sizeof *prefixes);
    for (size_t i = 0; prefixes != NULL && i < MIN(key_count, (size_t)RADIX_KEYS_MAX); i++)
        s.kinds[i] = prefix_kind_of(&keys[i]);
    s.spare = prefixes != NULL ? prefixes + count : NULL;
    sort_from_key(&s, rows, prefixes, count, 0, 0);
    heap_free(prefixes);
    return s.st;
}
