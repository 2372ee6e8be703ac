#include "kv/store/fast/conflict_filter.h"

#include "base/assert.h"
#include "base/planted.h"
#include "kv/lock/advisory_key.h"
#include "kv/util/hash.h"
#include "range/keys.h"

/* A write word: view << 24 | latches. A lock word: changes << 32 | worker << 24 | count. */
enum { COUNT_BITS = 24, COUNT_MASK = (1 << COUNT_BITS) - 1, WORKER_MASK = 0xff };
#define ONE_CHANGE (UINT64_C(1) << 32)

/* ---- groups ---- */

static size_t group_position(slice group)
{
    return key_hash(group) % FILTER_GROUPS;
}

/* Whether `end` is the first key after all that begin with `prefix`. */
static bool is_prefix_end(slice prefix, slice end)
{
    size_t last = end.size - 1;

    if (end.size > prefix.size || memcmp(prefix.data, end.data, last) != 0 ||
        (uint8_t)prefix.data[last] + 1 != (uint8_t)end.data[last])
        return false;
    for (size_t i = end.size; i < prefix.size; i++) {
        if ((uint8_t)prefix.data[i] != 0xff)
            return false;
    }
    return true;
}

/* The group of all keys of the span; empty: they may have several. */
static slice group_of_span(struct kv_span span)
{
    slice group = key_group(span.start);

    if (group.size == 0 || span.end.size == 0 ||
        (group.size == 1 && group.data[0] == KEY_SPACE_TABLE))
        return SLICE_EMPTY;
    return slice_starts_with(span.end, group) || is_prefix_end(group, span.end) ? group
                                                                                : SLICE_EMPTY;
}

/* ---- writes ---- */

/* `latches` is 1, -1 or 0. Only a new latch must be visible before the drain. */
static void change(const struct conflict_filter *m, filter_word *word, int latches)
{
    uint64_t was = atomic_load_explicit(word, memory_order_relaxed);
    uint64_t view = PLANTED(m->is_forgetful) ? 0 : m->view;
    uint64_t now = view << COUNT_BITS | ((was & COUNT_MASK) + (uint64_t)latches);

    DASSERT(latches >= 0 || (was & COUNT_MASK) > 0);
    if (latches > 0)
        atomic_store(word, now);
    else if (now != was)
        atomic_store_explicit(word, now, memory_order_release);
}

static void change_span(struct conflict_filter *m, struct kv_span span, int latches)
{
    slice group = group_of_span(span);

    change(m, group.size > 0 ? &m->whole[group_position(group)] : &m->all, latches);
}

static void change_latch(struct conflict_filter *m, const struct latch *latch, int latches)
{
    slice group = SLICE_EMPTY;

    for (size_t i = 0; i < latch->point_count; i++)
        PREFETCH_WRITE(&m->keys[latch->points[i].hash % FILTER_KEYS]);
    for (size_t i = 0; i < latch->point_count; i++) {
        const struct latch_point *p = &latch->points[i];
        slice                     own = key_group(p->key);

        change(m, &m->keys[p->hash % FILTER_KEYS].written, latches);
        if (latches > 0)
            recent_rows_remove(&m->recent, p->hash);
        if (!slice_eq(own, group))
            change(m, &m->some[group_position(own)], latches);
        group = own;
    }
    for (size_t i = 0; i < latch->span_count; i++)
        change_span(m, latch->spans[i], latches);
}

void filter_latch(struct conflict_filter *m, const struct latch *latch)
{
    change_latch(m, latch, 1);
}

void filter_unlatch(struct conflict_filter *m, const struct latch *latch)
{
    change_latch(m, latch, -1);
    m->changes++;
}

void filter_note_key(void *filter, slice key)
{
    struct conflict_filter *m = filter;
    uint64_t                hash = key_hash(key);

    change(m, &m->keys[hash % FILTER_KEYS].written, 0);
    recent_rows_remove(&m->recent, hash);
    change(m, &m->some[group_position(key_group(key))], 0);
    m->changes++;
}

void filter_note_span(void *filter, slice start, slice end)
{
    struct conflict_filter *m = filter;

    change_span(m, (struct kv_span){start, end}, 0);
    m->changes++;
}

static bool is_clean(const filter_word *word, uint64_t view)
{
    uint64_t value = atomic_load(word);

    return (value & COUNT_MASK) == 0 && value >> COUNT_BITS < view;
}

bool filter_key_is_outside_spans(const struct conflict_filter *m, slice key, uint64_t view)
{
    return is_clean(&m->all, view) && is_clean(&m->whole[group_position(key_group(key))], view);
}

bool filter_key_is_clean(const struct conflict_filter *m, slice key, uint64_t hash, uint64_t view)
{
    return is_clean(&m->keys[hash % FILTER_KEYS].written, view) &&
           filter_key_is_outside_spans(m, key, view);
}

bool filter_key_is_latched(const struct conflict_filter *m, uint64_t hash)
{
    return (atomic_load(&m->keys[hash % FILTER_KEYS].written) & COUNT_MASK) > 0;
}

bool filter_span_is_clean(const struct conflict_filter *m, struct kv_span span, uint64_t view)
{
    slice  group = group_of_span(span);
    size_t at = group_position(group);

    return group.size > 0 && is_clean(&m->some[at], view) && is_clean(&m->whole[at], view) &&
           is_clean(&m->all, view);
}

/* ---- locks ---- */

bool filter_locks_as_row(slice key)
{
    return key.data[0] == KEY_SPACE_TABLE || advisory_key_take(key, NULL);
}

filter_word *filter_lock_word(struct conflict_filter *m, slice key, uint64_t hash)
{
    return filter_locks_as_row(key) ? &m->keys[hash % FILTER_KEYS].locked
                                    : &m->descriptors[hash % FILTER_DESCRIPTORS];
}

void lock_word_enter(filter_word *word)
{
    atomic_fetch_add(word, 1);
}

void lock_word_leave(filter_word *word)
{
    uint64_t was = atomic_fetch_add(word, ONE_CHANGE - 1);

    ASSERT((was & COUNT_MASK) > 0);
}

unsigned lock_word_worker(uint64_t value)
{
    return value >> COUNT_BITS & WORKER_MASK;
}

bool lock_word_is_free(uint64_t value)
{
    return value % ONE_CHANGE == 0;
}

bool lock_word_reserve(filter_word *word, uint64_t seen, unsigned worker)
{
    return atomic_compare_exchange_strong(word, &seen, seen | (uint64_t)worker << COUNT_BITS);
}

/* A word repeats its value only after 2^32 changes, and a deferred lock is settled long before
 * that. */
bool lock_word_settle(filter_word *word, uint64_t seen, unsigned worker)
{
    uint64_t now = seen;

    if (atomic_compare_exchange_strong(word, &now, seen + ONE_CHANGE))
        return false;
    return now / ONE_CHANGE == seen / ONE_CHANGE && lock_word_worker(now) == worker;
}

void lock_word_redeem(filter_word *word, unsigned worker)
{
    atomic_fetch_add(word, ONE_CHANGE - ((uint64_t)worker << COUNT_BITS));
}
