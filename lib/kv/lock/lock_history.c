#include "kv/lock/lock_history.h"

#include "base/assert.h"
#include "kv/lock/advisory_key.h"
#include "kv/util/keymap.h"
#include "range/keys.h"

enum { SPANS_MAX = 1024 }; /* they are searched one by one */

#define SEVERAL UINT64_MAX

/* For each strength, the holder that got it; 0: none; or SEVERAL. */
struct holders {
    uint64_t of[LOCK_UPDATE];
};

struct past_span {
    slice    start, end;
    uint64_t holder;
};

struct lock_history {
    struct keymap     rows, groups; /* struct holders, by key and by key_group() */
    struct past_span *spans;
    size_t            span_count, span_capacity;
};

struct lock_history *lock_history_new(struct arena *a)
{
    struct lock_history *h = ARENA_NEW(a, struct lock_history);

    *h = (struct lock_history){0};
    keymap_init(&h->rows, a);
    keymap_init(&h->groups, a);
    return h;
}

static uint64_t holder_of(const struct lock_owner *o, slice key)
{
    if (o->process_id != 0 && advisory_key_take(key, NULL))
        return SEVERAL - o->process_id;
    return o->id != 0 ? o->id : SEVERAL;
}

static bool is_other(uint64_t past, uint64_t holder)
{
    return past != 0 && (past != holder || past == SEVERAL);
}

/* ---- adding ---- */

/* The last span is widened if there are too many. */
static void add_span(struct lock_history *h, uint64_t holder, const struct span_lock *lock)
{
    struct arena     *a = h->rows.arena;
    struct past_span *s;
    size_t            at = 0;

    while (at < h->span_count &&
           (h->spans[at].holder != holder || slice_cmp(h->spans[at].start, lock->end) > 0 ||
            slice_cmp(lock->start, h->spans[at].end) > 0))
        at++;
    if (at == h->span_count && at < SPANS_MAX) {
        ARENA_GROW(a, h->spans, h->span_count, h->span_capacity);
        h->spans[h->span_count++] =
            (struct past_span){arena_copy(a, lock->start), arena_copy(a, lock->end), holder};
        return;
    }
    s = &h->spans[MIN(at, h->span_count - 1)];
    if (s->holder != holder)
        s->holder = SEVERAL;
    if (slice_cmp(lock->start, s->start) < 0)
        s->start = arena_copy(a, lock->start);
    if (slice_cmp(lock->end, s->end) > 0)
        s->end = arena_copy(a, lock->end);
}

void lock_history_add(struct lock_history *h, const struct lock_owner *o,
                      const struct span_lock *lock, bool is_coarse)
{
    uint64_t            holder = holder_of(o, lock->start), *past;
    struct keymap_node *n;

    ASSERT(lock->strength != LOCK_NONE);
    if (lock->end.size > 0) {
        add_span(h, holder, lock);
        return;
    }
    n = is_coarse ? keymap_find(&h->rows, lock->start) : keymap_add(&h->rows, lock->start);
    if (n == NULL)
        n = keymap_add(&h->groups, key_group(lock->start));
    if (n->value.ptr == NULL) {
        n->value.ptr = ARENA_NEW(h->rows.arena, struct holders);
        *(struct holders *)n->value.ptr = (struct holders){0};
    }
    past = &((struct holders *)n->value.ptr)->of[lock->strength - 1];
    *past = is_other(*past, holder) ? SEVERAL : holder;
}

/* ---- searching ---- */

/* Accepts NULL. */
static bool node_conflicts(const struct keymap_node *n, uint64_t holder,
                           enum lock_strength strength)
{
    for (int s = LOCK_KEY_SHARE; n != NULL && s < LOCK_STRENGTH_COUNT; s++) {
        if (is_other(((const struct holders *)n->value.ptr)->of[s - 1], holder) &&
            lock_conflicts((enum lock_strength)s, strength))
            return true;
    }
    return false;
}

static bool rows_conflict_in(const struct lock_history *h, uint64_t holder, slice start, slice end)
{
    const struct keymap_node *n;

    for (n = keymap_seek(&h->rows, start); n != NULL && slice_cmp(keymap_key(n), end) < 0;
         n = keymap_next(n)) {
        if (node_conflicts(n, holder, LOCK_UPDATE))
            return true;
    }
    for (n = keymap_first(&h->groups); n != NULL && slice_cmp(keymap_key(n), end) < 0;
         n = keymap_next(n)) {
        slice group = keymap_key(n);

        if (slice_cmp(slice_make(start.data, MIN(start.size, group.size)), group) <= 0 &&
            node_conflicts(n, holder, LOCK_UPDATE))
            return true;
    }
    return false;
}

bool lock_history_conflicts(const struct lock_history *h, const struct lock_owner *o,
                            const struct span_lock *lock)
{
    uint64_t holder = holder_of(o, lock->start);
    bool     is_span = lock->end.size > 0;

    for (size_t i = 0; i < h->span_count; i++) {
        const struct past_span *s = &h->spans[i];

        if (is_other(s->holder, holder) && slice_cmp(lock->start, s->end) < 0 &&
            (is_span ? slice_cmp(s->start, lock->end) < 0 : slice_cmp(s->start, lock->start) <= 0))
            return true;
    }
    if (is_span)
        return rows_conflict_in(h, holder, lock->start, lock->end);
    return node_conflicts(keymap_find(&h->rows, lock->start), holder, lock->strength) ||
           node_conflicts(keymap_find(&h->groups, key_group(lock->start)), holder, lock->strength);
}
