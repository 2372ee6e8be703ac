/* Span locks, which replace the row locks of a transaction that has very many.
 *
 * A span lock is equivalent to locks on all its keys. No request waits for it directly: a
 * conflicting request adds the equivalent row lock to the table, and then proceeds normally. So
 * wait queues and deadlock detection deal only with row locks. A span excludes every key on which
 * another owner held a lock when it was created, and spans never overlap. */
#include "base/assert.h"
#include "base/sort.h"
#include "kv/lock/lock_internal.h"

struct lock_span {
    struct list        link; /* of the table */
    struct lock_owner *owner;
    enum lock_strength strength;
    uint32_t           stage;      /* of its oldest lock */
    slice              start, end; /* stored after the struct */
};

static struct lock_span *span_of(struct list *link)
{
    return CONTAINER_OF(link, struct lock_span, link);
}

static bool span_has(const struct lock_span *s, slice key)
{
    return slice_cmp(key, s->start) >= 0 && slice_cmp(key, s->end) < 0;
}

static const struct lock_span *span_holding(const struct lock_table *t, const struct lock_owner *o,
                                            slice key, enum lock_strength strength)
{
    LIST_FOR_EACH (it, &t->spans) {
        const struct lock_span *s = span_of(it);

        if (s->owner == o && s->strength >= strength && span_has(s, key))
            return s;
    }
    return NULL;
}

bool lock_spans_hold(const struct lock_table *t, const struct lock_owner *o, slice key,
                     enum lock_strength strength)
{
    return span_holding(t, o, key, strength) != NULL;
}

bool lock_spans_conflict(const struct lock_table *t, const struct lock_owner *o, slice key,
                         enum lock_strength strength)
{
    LIST_FOR_EACH (it, &t->spans) {
        const struct lock_span *s = span_of(it);

        if (s->owner != o && lock_conflicts(s->strength, strength) && span_has(s, key))
            return true;
    }
    return false;
}

status lock_spans_materialize(struct lock_table *t, const struct lock_owner *o, slice key,
                              uint64_t hash, enum lock_strength strength)
{
    LIST_FOR_EACH (it, &t->spans) {
        struct lock_span *s = span_of(it);

        if (s->owner != o && lock_conflicts(s->strength, strength) && span_has(s, key))
            TRY_RETURN(lock_put(t, s->owner, key, hash, s->strength, s->stage));
    }
    return STATUS_OK;
}

static void span_free(struct lock_span *s)
{
    list_remove(&s->link);
    heap_free(s);
}

void lock_spans_release(struct lock_table *t, const struct lock_owner *o, uint32_t stage)
{
    LIST_FOR_EACH (it, &t->spans) {
        if (span_of(it)->owner == o && span_of(it)->stage >= stage)
            span_free(span_of(it));
    }
}

/* The span [start, end). A `_more` flag means that the bound is the successor of the given key. */
struct bounds {
    slice start, end;
    bool  start_more, end_more;
};

static void span_add(struct lock_table *t, struct lock_owner *o, const struct bounds *b,
                     enum lock_strength strength, uint32_t stage)
{
    size_t            start_size = b->start.size + b->start_more;
    size_t            end_size = b->end.size + b->end_more;
    struct lock_span *s = heap_must_alloc(env_heap(t->env), 1, sizeof *s + start_size + end_size);
    char             *at = (char *)(s + 1); /* zeroed: a key plus a zero byte is its successor */

    memcpy(at, b->start.data, b->start.size);
    memcpy(at + start_size, b->end.data, b->end.size);
    s->owner = o;
    s->strength = strength;
    s->stage = stage;
    s->start = slice_make(at, start_size);
    s->end = slice_make(at + start_size, end_size);
    list_push_front(&t->spans, &s->link);
    if (t->on_grant != NULL)
        t->on_grant(t->on_grant_ctx, o, &(struct span_lock){s->start, s->end, strength, stage});
}

/* ---- at lease boundaries ---- */

static struct span_lock lock_of(const struct lock_span *s)
{
    return (struct span_lock){s->start, s->end, s->strength, s->stage};
}

bool lock_table_has_spans(const struct lock_table *t)
{
    return !list_empty(&t->spans);
}

bool lock_span_next(const struct lock_table *t, const struct lock_owner *o, const struct list **at,
                    struct span_lock *out)
{
    for (struct list *it = *at != NULL ? (*at)->next : t->spans.next; it != &t->spans;
         it = it->next) {
        if (span_of(it)->owner == o) {
            *at = it;
            *out = lock_of(span_of(it));
            return true;
        }
    }
    return false;
}

static void notify_watcher(const struct lock_table *t)
{
    if (t->watcher != NULL)
        t->watcher->before_span(t->watcher->ctx);
}

void lock_span_restore(struct lock_table *t, struct lock_owner *o, const struct span_lock *lock)
{
    notify_watcher(t);
    span_add(t, o, &(struct bounds){.start = lock->start, .end = lock->end}, lock->strength,
             lock->stage);
}

/* Split each span that has keys on both sides of `key`. */
static void cut_spans(struct lock_table *t, slice key)
{
    LIST_FOR_EACH (it, &t->spans) {
        struct lock_span *s = span_of(it);

        if (slice_cmp(s->start, key) >= 0 || slice_cmp(key, s->end) >= 0)
            continue;
        span_add(t, s->owner, &(struct bounds){.start = s->start, .end = key}, s->strength,
                 s->stage);
        span_add(t, s->owner, &(struct bounds){.start = key, .end = s->end}, s->strength, s->stage);
        span_free(s);
    }
}

/* The span must already be split at both bounds. An empty `end` is unbounded. */
static bool is_between(const struct lock_span *s, slice start, slice end)
{
    return key_is_within(s->start, start, end);
}

void lock_spans_take(struct lock_table *t, slice start, slice end, lock_keep_span_fn *keep,
                     void *ctx)
{
    cut_spans(t, start);
    cut_spans(t, end);
    LIST_FOR_EACH (it, &t->spans) {
        struct lock_span *s = span_of(it);
        struct span_lock  lock = lock_of(s);

        if (!is_between(s, start, end))
            continue;
        if (keep != NULL)
            keep(ctx, s->owner, &lock);
        else
            s->owner->lost = true;
        span_free(s);
    }
}

void lock_spans_drop(struct lock_table *t, slice start, slice end)
{
    lock_spans_take(t, start, end, NULL, NULL);
}

/* ---- from locks to spans ---- */

enum {
    FOREIGN_MAX = 1000, /* more keys of other owners would need too many spans */
    ROUND_LOCKS = 8192, /* condensed between two yields */
};

/* A future span [start, last], both inclusive, before other owners' keys are cut out of it. */
struct cover {
    slice              group, start, last;
    enum lock_strength strength;
    uint32_t           stage;
};

struct condensing {
    struct lock_table *table;
    struct lock_owner *owner;
    slice              start, end;
    slice (*group)(slice key);
    struct cover  *covers;
    size_t         count, capacity, found; /* found: the cover of the last key */
    struct bounds *foreign;                /* locks and spans of other owners */
    size_t         foreign_count, foreign_capacity;
};

/* Whether no other owner holds or waits for the lock. */
static bool is_alone(const struct lock *l, const struct lock_owner *o)
{
    return l->waiters == NULL && l->holders->owner == o && l->holders->lock_next == NULL;
}

static bool is_condensed(const struct condensing *c, const struct lock *l)
{
    return is_alone(l, c->owner) && slice_cmp(lock_key(l), c->start) >= 0 &&
           slice_cmp(lock_key(l), c->end) < 0;
}

/* Find or create the cover of the key's group. */
static struct cover *cover_of(struct condensing *c, slice key)
{
    slice group = c->group(key);

    if (c->count > 0 && slice_eq(group, c->covers[c->found].group))
        return &c->covers[c->found];
    for (c->found = 0; c->found < c->count; c->found++) {
        if (slice_eq(group, c->covers[c->found].group))
            return &c->covers[c->found];
    }
    HEAP_GROW(env_heap(c->table->env), c->covers, c->count, c->capacity);
    c->covers[c->count++] =
        (struct cover){.group = group, .start = key, .last = key, .stage = UINT32_MAX};
    return &c->covers[c->found];
}

static void cover(struct condensing *c, slice start, slice last, enum lock_strength strength,
                  uint32_t stage)
{
    struct cover *v = cover_of(c, start);

    if (slice_cmp(start, v->start) < 0)
        v->start = start;
    if (slice_cmp(last, v->last) > 0)
        v->last = last;
    v->strength = MAX(v->strength, strength);
    v->stage = MIN(v->stage, stage);
}

static bool is_in_old_span(const struct condensing *c, slice key)
{
    return lock_spans_hold(c->table, c->owner, key, LOCK_KEY_SHARE);
}

static void add_foreign(struct condensing *c, struct bounds b)
{
    HEAP_GROW(env_heap(c->table->env), c->foreign, c->foreign_count, c->foreign_capacity);
    c->foreign[c->foreign_count++] = b;
}

static bool is_covered(const struct condensing *c, slice key)
{
    for (size_t i = 0; i < c->count; i++) {
        if (slice_cmp(key, c->covers[i].start) >= 0 && slice_cmp(key, c->covers[i].last) <= 0)
            return true;
    }
    return false;
}

/* Collect the locks of other owners to exclude, unless an existing span already includes them.
 * False: there are too many. */
static bool find_foreign(struct condensing *c)
{
    LIST_FOR_EACH (it, &c->table->owners) {
        struct lock_walk walk = {.owner = CONTAINER_OF(it, struct lock_owner, link)};
        slice            key;

        while (walk.owner != c->owner && lock_walk_next(&walk, &key)) {
            if (!is_covered(c, key) || is_in_old_span(c, key))
                continue;
            if (c->foreign_count == FOREIGN_MAX)
                return false;
            add_foreign(c, (struct bounds){.start = key, .end = key, .end_more = true});
        }
    }
    LIST_FOR_EACH (it, &c->table->spans) {
        if (span_of(it)->owner != c->owner)
            add_foreign(c, (struct bounds){.start = span_of(it)->start, .end = span_of(it)->end});
    }
    return true;
}

static int compare_starts(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return slice_cmp(((const struct bounds *)a)->start, ((const struct bounds *)b)->start);
}

static void make_spans(struct condensing *c, const struct cover *v)
{
    struct bounds b = {.start = v->start};

    for (size_t i = 0; i < c->foreign_count && slice_cmp(c->foreign[i].start, v->last) <= 0; i++) {
        const struct bounds *f = &c->foreign[i];
        int                  order = slice_cmp(f->end, b.start);

        if (order < 0 || (order == 0 && !f->end_more))
            continue;
        b.end = f->start;
        if (slice_cmp(b.start, b.end) < 0)
            span_add(c->table, c->owner, &b, v->strength, v->stage);
        b.start = f->end;
        b.start_more = f->end_more;
    }
    b.end = v->last;
    b.end_more = key_is_below(v->last, c->end); /* see last_key() */
    if (slice_cmp(b.start, b.end) < (b.start_more || !b.end_more ? 0 : 1))
        span_add(c->table, c->owner, &b, v->strength, v->stage);
}

static bool span_replaces(const struct lock_table *t, const struct lock_hold *h)
{
    const struct lock_span *s = span_holding(t, h->owner, lock_key(h->lock), h->strength);

    return s != NULL && s->stage <= h->stages[0];
}

/* Drop the row locks before `rest` that the spans replace, and return their number. Locks that
 * other owners hold or wait for stay. */
static size_t release_condensed(struct condensing *c, const struct lock_hold *rest)
{
    struct lock_hold **at = &c->owner->holds;
    size_t             before = c->owner->hold_count;

    while (*at != rest) {
        struct lock_hold *h = *at;

        if (!is_condensed(c, h->lock) || !span_replaces(c->table, h)) {
            at = &h->owner_next;
            continue;
        }
        *at = h->owner_next;
        c->owner->hold_count--;
        lock_forget_hold(c->table, h);
    }
    return before - c->owner->hold_count;
}

/* An end is usually the successor of a key. Otherwise it is another owner's key or a lease
 * boundary, which is excluded again later. */
static slice last_key(slice end)
{
    return end.data[end.size - 1] == 0 ? slice_make(end.data, end.size - 1) : end;
}

static bool is_replaced(const struct condensing *c, const struct lock_span *s)
{
    return s->owner == c->owner && is_between(s, c->start, c->end);
}

/* The new spans include the old ones, which are freed once their bounds are copied. */
static void replace_spans(struct condensing *c)
{
    struct list old;

    list_init(&old);
    LIST_FOR_EACH (it, &c->table->spans) {
        if (!is_replaced(c, span_of(it)))
            continue;
        list_remove(it);
        list_push_back(&old, it);
    }
    for (size_t i = 0; i < c->count; i++)
        make_spans(c, &c->covers[i]);
    LIST_FOR_EACH (it, &old)
        span_free(span_of(it));
}

/* Merge the covers with the owner's existing spans. False: other owners hold too many locks. */
static bool extend_spans(struct condensing *c)
{
    LIST_FOR_EACH (it, &c->table->spans) {
        const struct lock_span *s = span_of(it);

        if (is_replaced(c, s))
            cover(c, s->start, last_key(s->end), s->strength, s->stage);
    }
    if (!find_foreign(c))
        return false;
    sort_stable(env_heap(c->table->env), c->foreign, c->foreign_count, sizeof *c->foreign,
                compare_starts, NULL);
    replace_spans(c);
    return true;
}

/* Adds the newest row locks to the spans. */
bool lock_table_condense_some(struct lock_table *t, struct lock_owner *o, slice start, slice end,
                              slice (*group)(slice key))
{
    struct condensing c = {.table = t, .owner = o, .start = start, .end = end, .group = group};
    const struct lock_hold *h;
    bool                    more;

    notify_watcher(t);
    h = o->holds;
    cut_spans(t, start);
    cut_spans(t, end);
    for (size_t taken = 0; h != NULL && taken < ROUND_LOCKS; h = h->owner_next) {
        if (!is_condensed(&c, h->lock))
            continue;
        cover(&c, lock_key(h->lock), lock_key(h->lock), h->strength, h->stages[0]);
        taken++;
    }
    more = extend_spans(&c) && release_condensed(&c, h) > 0 && h != NULL;
    heap_free(c.covers);
    heap_free(c.foreign);
    return more;
}

/* ---- taking a span lock directly ---- */

/* Whether other owners have locks or spans in [first, last], or too many to check. */
static bool others_may_hold(const struct lock_table *t, const struct lock_owner *o, slice first,
                            slice last)
{
    size_t seen = 0;

    LIST_FOR_EACH (it, &t->owners) {
        struct lock_walk walk = {.owner = CONTAINER_OF(it, struct lock_owner, link)};
        slice            key;

        while (walk.owner != o && lock_walk_next(&walk, &key)) {
            if (++seen > FOREIGN_MAX || (slice_cmp(key, first) >= 0 && slice_cmp(key, last) <= 0))
                return true;
        }
    }
    LIST_FOR_EACH (it, &t->spans) {
        const struct lock_span *s = span_of(it);

        if (s->owner != o && slice_cmp(s->start, last) <= 0 && slice_cmp(first, s->end) < 0)
            return true;
    }
    return false;
}

bool lock_table_take_span(struct lock_table *t, struct lock_owner *o, slice first, slice last,
                          slice start, slice end, slice (*group)(slice key))
{
    struct condensing c = {.table = t, .owner = o, .start = start, .end = end, .group = group};
    bool              taken;

    ASSERT(slice_cmp(first, last) <= 0 && key_is_within(first, start, end));
    if (!key_is_below(last, end))
        last = end; /* make_spans() excludes it */
    notify_watcher(t);
    if (others_may_hold(t, o, first, last))
        return false;
    cut_spans(t, start);
    cut_spans(t, end);
    cover(&c, first, last, LOCK_UPDATE, o->stage);
    taken = extend_spans(&c);
    ASSERT(!taken || lock_spans_hold(t, o, first, LOCK_UPDATE));
    ASSERT(!taken || slice_eq(last, end) || lock_spans_hold(t, o, last, LOCK_UPDATE));
    heap_free(c.covers);
    heap_free(c.foreign);
    return taken;
}
