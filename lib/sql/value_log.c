#include "sql/value_log.h"

#include <string.h>

#include "base/assert.h"
#include "env/env.h"

enum {
    VALUES_MAX = 16384, /* later calls are not logged */
    VALUES_KEPT = 16,   /* capacity that a session keeps between transactions */
    SOURCES_MAX = 64,   /* whose values one attempt can reuse */
    REWOUND = 0,        /* as a source; no storage has this id */
};

struct values {
    struct logged_value *items;
    size_t               count, capacity;
};

/* How far a replay has got among the values of one source. */
struct source_cursor {
    uint64_t source;
    size_t   at; /* SIZE_MAX: closed */
    bool     has_reused;
    uint32_t epoch; /* with has_reused */
};

struct value_log {
    struct heap          *heap;
    struct values         now;    /* of the running attempt */
    struct values         before; /* in a replay: of the last complete attempt */
    struct source_cursor *cursors;
    size_t                cursor_count, cursor_capacity;
    uint32_t              step, routine;
    enum prior_lock       lock;
    uint64_t              old_rows;
    bool                  is_replaying;
    bool                  has_withheld, reuses_more;
};

/* ---- for the session ---- */

struct value_log *value_log_new(struct heap *heap)
{
    struct value_log *l = heap_must_alloc(heap, 1, sizeof *l);

    l->heap = heap;
    return l;
}

static void values_free(struct values *v)
{
    heap_free(v->items);
    *v = (struct values){0};
}

void value_log_free(struct value_log *l)
{
    if (l == NULL)
        return;
    ASSERT(!l->is_replaying);
    values_free(&l->now);
    heap_free(l);
}

void value_log_reset(struct value_log *l)
{
    ASSERT(!l->is_replaying);
    if (UNLIKELY(l->now.capacity > VALUES_KEPT))
        values_free(&l->now);
    l->now.count = l->step = 0;
    l->lock = PRIOR_NONE;
    l->old_rows = 0;
    l->reuses_more = false;
}

void value_log_set_step(struct value_log *l, size_t step)
{
    l->step = (uint32_t)step;
    l->routine = 0;
}

void value_log_begin_replay(struct value_log *l)
{
    ASSERT(!l->is_replaying);
    l->before = l->now;
    l->now = (struct values){0};
    l->lock = PRIOR_NONE;
    l->old_rows = 0;
    l->is_replaying = true;
    l->has_withheld = false;
}

void value_log_end_replay(struct value_log *l, bool has_succeeded)
{
    ASSERT(l->is_replaying);
    if (has_succeeded) {
        values_free(&l->before);
    } else {
        values_free(&l->now);
        l->now = l->before;
        l->before = (struct values){0};
    }
    heap_free(l->cursors);
    l->cursors = NULL;
    l->cursor_count = l->cursor_capacity = 0;
    l->is_replaying = false;
}

bool value_log_reuse_more(struct value_log *l)
{
    l->reuses_more |= l->has_withheld;
    return l->has_withheld;
}

/* ---- for statements ---- */

void value_log_cancel(const struct sql_context *c)
{
    if (c->values == NULL)
        return;
    c->values->now.count = c->values->before.count = 0;
    c->values->lock = PRIOR_EXPLICIT;
}

void value_log_note_lock(const struct sql_context *c, enum prior_lock lock)
{
    if (c->values != NULL)
        c->values->lock = MAX(c->values->lock, lock);
}

void value_log_note_old_row(struct value_log *l, uint64_t hash)
{
    l->old_rows += hash;
}

uint32_t value_log_set_routine(const struct sql_context *c, uint32_t oid)
{
    uint32_t previous;

    if (c->values == NULL)
        return 0;
    previous = c->values->routine;
    c->values->routine = oid;
    return previous;
}

void value_log_add(const struct sql_context *c, uint64_t source, uint64_t bits, uint32_t epoch)
{
    struct value_log *l = c->values;

    if (l == NULL || l->now.count == VALUES_MAX)
        return;
    HEAP_GROW(l->heap, l->now.items, l->now.count, l->now.capacity);
    l->now.items[l->now.count++] =
        (struct logged_value){source, bits, l->old_rows, epoch, l->step, l->routine, l->lock};
}

/* If the log is full, this also forgets calls that were not rewound, which only prevents their
 * reuse. */
void value_log_rewind(struct value_log *l, uint64_t source, uint64_t count)
{
    if (l == NULL)
        return;
    for (size_t i = l->now.count; i > 0 && count > 0; i--) {
        if (l->now.items[i - 1].source == source) {
            l->now.items[i - 1].source = REWOUND;
            count--;
        }
    }
    while (l->now.count > 0 && l->now.items[l->now.count - 1].source == REWOUND)
        l->now.count--;
}

/* ---- reuse ---- */

/* NULL: there are too many sources. */
static struct source_cursor *cursor_of(struct value_log *l, uint64_t source)
{
    for (size_t i = 0; i < l->cursor_count; i++)
        if (l->cursors[i].source == source)
            return &l->cursors[i];
    if (l->cursor_count == SOURCES_MAX)
        return NULL;
    HEAP_GROW(l->heap, l->cursors, l->cursor_count, l->cursor_capacity);
    l->cursors[l->cursor_count] = (struct source_cursor){.source = source};
    return &l->cursors[l->cursor_count++];
}

/* The source's next value in the running step; values that earlier steps have left are skipped. */
static const struct logged_value *next_value(const struct value_log *l, struct source_cursor *x)
{
    for (; x->at < l->before.count; x->at++) {
        const struct logged_value *v = &l->before.items[x->at];

        if (v->source == x->source && v->step >= l->step)
            return v->step == l->step ? v : NULL;
    }
    return NULL;
}

static bool is_unordered(uint64_t source)
{
    return source == SOURCE_RANDOM || source == SOURCE_FRACTION || source == SOURCE_SAMPLE;
}

static bool may_reuse(struct value_log *l, const struct source_cursor *x,
                      const struct logged_value *v)
{
    enum prior_lock lock = MAX(v->lock, l->lock);

    if (v->routine != l->routine || lock == PRIOR_EXPLICIT ||
        (x->has_reused && v->epoch != x->epoch))
        return false;
    if (lock == PRIOR_NONE || is_unordered(v->source))
        return true;
    if (v->old_rows != l->old_rows) /* another transaction has held one of the locks */
        return false;
    l->has_withheld |= !l->reuses_more;
    return l->reuses_more;
}

const struct logged_value *value_log_take(const struct sql_context *c, uint64_t source,
                                          bool *is_first)
{
    struct value_log          *l = c->values;
    struct source_cursor      *x;
    const struct logged_value *v;

    if (LIKELY(l == NULL || !l->is_replaying) || (x = cursor_of(l, source)) == NULL)
        return NULL;
    v = next_value(l, x);
    if (v == NULL || !may_reuse(l, x, v)) {
        if (!is_unordered(source))
            x->at = SIZE_MAX;
        return NULL;
    }
    *is_first = !x->has_reused;
    x->has_reused = true;
    x->epoch = v->epoch;
    x->at++;
    return v;
}

void value_log_close(const struct sql_context *c, uint64_t source)
{
    struct source_cursor *x = cursor_of(c->values, source);

    ASSERT(c->values->is_replaying && x != NULL);
    x->at = SIZE_MAX;
}

uint64_t value_log_exchange(const struct sql_context *c, uint64_t source, uint64_t bits)
{
    bool                       is_first;
    const struct logged_value *v = value_log_take(c, source, &is_first);

    if (v != NULL)
        bits = v->bits;
    value_log_add(c, source, bits, 0);
    return bits;
}

void value_log_random(struct sql_context *c, void *out, size_t size)
{
    sql_record_effects(c, EFFECT_RANDOM);
    env_random(c->env, out, size);
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        size_t   part = MIN(size - at, sizeof(uint64_t));
        uint64_t bits;

        if (part < sizeof bits) /* a replay may use all of the logged bits */
            env_random(c->env, &bits, sizeof bits);
        memcpy(&bits, (char *)out + at, part);
        bits = value_log_exchange(c, SOURCE_RANDOM, bits);
        memcpy((char *)out + at, &bits, part);
    }
}
