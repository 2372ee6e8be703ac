#include "kv/store/eval/latch.h"

#include "base/assert.h"
#include "base/search.h"
#include "env/spans.h"
#include "kv/util/hash.h"
#include "kv/store/fast/conflict_filter.h"

enum { BUCKETS = 4096 }; /* more points in flight are rare: large batches latch spans */

/* How long a queued waiter holds back later writers while one transaction blocks it. That
 * transaction may be slow, or may wait at another store for one of those writers. */
enum { PRECEDENCE_US = 500 * 1000 };

struct waiter {
    struct list          link; /* in the queue, if it waits for spans */
    struct latch *const *wanted;
    size_t               count;
    uint64_t             arrival;
    uint64_t             behind_txn_id, until_us; /* until when it has precedence */
};

void latches_init(struct latches *l, struct env *env)
{
    *l = (struct latches){.env = env, .next_serial = 1, .bucket_count = BUCKETS};
    list_init(&l->held);
    list_init(&l->with_spans);
    list_init(&l->queue);
    env_cond_init(&l->dequeued);
    l->buckets = heap_must_alloc(env_heap(env), BUCKETS, sizeof(struct latch_point *));
}

void latches_deinit(struct latches *l)
{
    ASSERT(list_empty(&l->held));
    env_cond_deinit(&l->dequeued);
    heap_free(l->buckets);
    l->buckets = NULL;
}

void latches_set_filter(struct latches *l, struct conflict_filter *m)
{
    l->filter = m;
    LIST_FOR_EACH (it, &l->held)
        filter_latch(m, CONTAINER_OF(it, struct latch, link));
}

static bool span_contains(const struct kv_span *s, slice key)
{
    return key_is_within(key, s->start, s->end);
}

static bool spans_overlap(slice start1, slice end1, slice start2, slice end2)
{
    return key_is_below(start2, end1) && key_is_below(start1, end2);
}

/* The first point of the latch at or after `key`; point_count when there is none. */
static size_t point_seek(const struct latch *latch, slice key)
{
    size_t at;

    LOWER_BOUND(at, latch->point_count, slice_cmp(latch->points[at].key, key) < 0);
    return at;
}

slice latch_point_in(const struct latch *latch, slice start, slice end)
{
    size_t at = point_seek(latch, start);

    return at < latch->point_count && key_is_below(latch->points[at].key, end)
               ? latch->points[at].key
               : SLICE_EMPTY;
}

bool latch_covers(const struct latch *latch, slice start, slice end)
{
    if (latch_point_in(latch, start, end).size > 0)
        return true;
    for (size_t i = 0; i < latch->span_count; i++) {
        if (spans_overlap(latch->spans[i].start, latch->spans[i].end, start, end))
            return true;
    }
    return false;
}

/* Run `body` for each latch on the key. It is a macro because the path is hot and the tests
 * differ. */
#define FOR_EACH_LATCH_AT(l, latch_, key_, hash_, body)                                            \
    do {                                                                                           \
        for (const struct latch_point *p_ = (l)->buckets[(hash_) & ((l)->bucket_count - 1)];       \
             p_ != NULL; p_ = p_->bucket_next) {                                                   \
            if (p_->hash == (hash_) && slice_eq(p_->key, (key_))) {                                \
                struct latch *latch_ = p_->latch;                                                  \
                body                                                                               \
            }                                                                                      \
        }                                                                                          \
        LIST_FOR_EACH (it_, &(l)->with_spans) {                                                    \
            struct latch *latch_ = CONTAINER_OF(it_, struct latch, span_link);                     \
            for (size_t i_ = 0; i_ < latch_->span_count; i_++) {                                   \
                if (span_contains(&latch_->spans[i_], (key_))) {                                   \
                    body                                                                           \
                }                                                                                  \
            }                                                                                      \
        }                                                                                          \
    } while (0)

static bool blocks(const struct latch *latch, hlc_ts ts, bool passes)
{
    return latch->ts <= ts && !(passes && latch->state == LATCH_OPEN);
}

static struct latch *find_at(const struct latches *l, slice key, uint64_t hash, hlc_ts ts,
                             bool passes)
{
    if (list_empty(&l->held))
        return NULL;
    FOR_EACH_LATCH_AT(l, latch, key, hash, {
        if (blocks(latch, ts, passes))
            return latch;
    });
    return NULL;
}

static struct latch *find_over(const struct latches *l, slice start, slice end, hlc_ts ts,
                               bool passes)
{
    LIST_FOR_EACH (it, &l->held) {
        struct latch *latch = CONTAINER_OF(it, struct latch, link);

        if (blocks(latch, ts, passes) && latch_covers(latch, start, end))
            return latch;
    }
    return NULL;
}

uint64_t latches_oldest_serial(const struct latches *l, slice start, slice end)
{
    uint64_t oldest = l->next_serial;

    LIST_FOR_EACH (it, &l->held) {
        const struct latch *latch = CONTAINER_OF(it, struct latch, link);

        if (latch->serial < oldest && latch_covers(latch, start, end))
            oldest = latch->serial;
    }
    return oldest;
}

static struct latch *in_the_way_of(const struct latches *l, const struct latch *wanted)
{
    struct latch *found = NULL;

    for (size_t i = 0; i < wanted->point_count && found == NULL; i++)
        found =
            find_at(l, wanted->points[i].key, wanted->points[i].hash, UINT64_MAX, wanted->may_pass);
    for (size_t i = 0; i < wanted->span_count && found == NULL; i++)
        found = find_over(l, wanted->spans[i].start, wanted->spans[i].end, UINT64_MAX, false);
    return found;
}

status latches_await(struct latches *l, struct latch *latch)
{
    struct span_timer timer;
    status            st;

    span_begin(l->env, &timer, SPAN_LATCH);
    st = latch->state == LATCH_UNDECIDED ? env_wait(l->env, &latch->released, 0)
                                         : l->force_apply(l->force_apply_ctx, latch);
    return span_end_with(l->env, &timer, st);
}

/* ---- writers ---- */

static bool wants_spans(const struct waiter *w)
{
    for (size_t i = 0; i < w->count; i++) {
        if (w->wanted[i]->span_count > 0)
            return true;
    }
    return false;
}

static bool wants_key_in(const struct waiter *w, const struct latch *other)
{
    for (size_t i = 0; i < other->span_count; i++) {
        for (size_t k = 0; k < w->count; k++) {
            if (latch_covers(w->wanted[k], other->spans[i].start, other->spans[i].end))
                return true;
        }
    }
    return false;
}

static bool has_undecided_latch(const struct latches *l, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &l->held) {
        const struct latch *latch = CONTAINER_OF(it, struct latch, link);

        if (txn_id != 0 && latch->txn_id == txn_id && latch->state == LATCH_UNDECIDED)
            return true;
    }
    return false;
}

/* The earlier waiter that goes first; NULL: none. A transaction that already has a latch here
 * bypasses the queue, which may be waiting for that latch. */
static const struct waiter *queued_before(const struct latches *l, const struct waiter *w)
{
    LIST_FOR_EACH (it, &l->queue) {
        const struct waiter *other = CONTAINER_OF(it, struct waiter, link);

        if (other->arrival >= w->arrival || other->until_us <= env_mono_us(l->env))
            continue;
        for (size_t i = 0; i < other->count; i++) {
            if (wants_key_in(w, other->wanted[i]))
                return has_undecided_latch(l, w->wanted[0]->txn_id) ? NULL : other;
        }
    }
    return NULL;
}

static void enqueue_behind(struct latches *l, struct waiter *w, uint64_t txn_id)
{
    if (!wants_spans(w))
        return;
    if (list_empty(&w->link))
        list_push_back(&l->queue, &w->link);
    else if (txn_id == w->behind_txn_id)
        return;
    w->behind_txn_id = txn_id;
    w->until_us = env_deadline(l->env, PRECEDENCE_US);
}

static status await_waiter(struct latches *l, const struct waiter *other)
{
    status st = env_wait(l->env, &l->dequeued, other->until_us);

    if (status_code(st) != ST_TIMED_OUT)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status await_in_queue(struct latches *l, struct waiter *w, bool may_wait, bool *is_free)
{
    for (;;) {
        const struct waiter *first = queued_before(l, w);
        struct latch        *other = NULL;

        for (size_t i = 0; i < w->count && first == NULL && other == NULL; i++)
            other = in_the_way_of(l, w->wanted[i]);
        *is_free = first == NULL && other == NULL;
        if (*is_free || (!may_wait && (other == NULL || other->state == LATCH_UNDECIDED)))
            return STATUS_OK;
        enqueue_behind(l, w, other != NULL ? other->txn_id : first->wanted[0]->txn_id);
        TRY_RETURN(other != NULL ? latches_await(l, other) : await_waiter(l, first));
    }
}

status latches_await_free(struct latches *l, struct latch *const *wanted, size_t count,
                          bool may_wait, bool *is_free)
{
    struct waiter w = {.wanted = wanted, .count = count, .arrival = ++l->arrivals};
    status        st;

    list_init(&w.link);
    st = await_in_queue(l, &w, may_wait, is_free);
    if (!list_empty(&w.link)) {
        list_remove(&w.link);
        env_broadcast(l->env, &l->dequeued);
    }
    return st;
}

status latches_acquire(struct latches *l, struct latch *latch)
{
    bool is_free;

    latch->ts = 0;
    TRY_RETURN(latches_await_free(l, &latch, 1, true, &is_free));
    latches_force(l, latch);
    return STATUS_OK;
}

void latches_force(struct latches *l, struct latch *latch)
{
    env_cond_init(&latch->released);
    if (latch->ts == 0 || latch->serial == 0)
        latch->serial = l->next_serial++;
    latch->state = LATCH_UNDECIDED;
    latch->has_passed = false;
    list_push_back(&l->held, &latch->link);
    list_init(&latch->span_link);
    if (latch->span_count > 0)
        list_push_back(&l->with_spans, &latch->span_link);
    for (size_t i = 0; i < latch->point_count; i++) {
        struct latch_point  *p = &latch->points[i];
        struct latch_point **bucket = &l->buckets[p->hash & (l->bucket_count - 1)];

        DASSERT(i == 0 || slice_cmp(latch->points[i - 1].key, p->key) < 0);
        DASSERT(p->hash == key_hash(p->key));
        if (l->open_count > 0 && !latch->has_passed)
            latch->has_passed = latches_value_at(l, p->key, p->hash, UINT64_MAX) != NULL;
        p->latch = latch;
        p->bucket_next = *bucket;
        *bucket = p;
    }
    l->point_count += latch->point_count;
    l->restored_count += latch->is_restored;
    if (l->filter != NULL)
        filter_latch(l->filter, latch);
}

static bool is_observed(const struct latch_observer *o, const struct latch *latch)
{
    if (latch->span_count > 0 || latch->point_count == 0 || latch->points[0].key.size == 0)
        return o->below > 0;
    return (uint8_t)latch->points[0].key.data[0] < o->below;
}

void latches_release(struct latches *l, struct latch *latch)
{
    ASSERT(!list_empty(&latch->link) && l->point_count >= latch->point_count); /* it is held */
    if (UNLIKELY(is_observed(&l->observer, latch)))
        l->observer.on_release(l->observer.ctx, latch);
    list_remove(&latch->link);
    list_remove(&latch->span_link);
    l->open_count -= latch->state == LATCH_OPEN;
    for (size_t i = 0; i < latch->point_count; i++) {
        struct latch_point **at = &l->buckets[latch->points[i].hash & (l->bucket_count - 1)];

        while (*at != &latch->points[i])
            at = &(*at)->bucket_next;
        *at = latch->points[i].bucket_next;
    }
    l->point_count -= latch->point_count;
    l->restored_count -= latch->is_restored;
    if (l->filter != NULL)
        filter_unlatch(l->filter, latch);
    env_broadcast(l->env, &latch->released);
    env_cond_deinit(&latch->released);
}

/* ---- committed latches ---- */

void latches_commit(struct latches *l, struct latch *latch, hlc_ts ts)
{
    ASSERT(latch->state == LATCH_UNDECIDED);
    ASSERT(ts >= latch->ts);
    latch->ts = ts;
    latch->state = latch->span_count == 0 ? LATCH_OPEN : LATCH_CLOSED;
    l->open_count += latch->state == LATCH_OPEN;
    env_broadcast(l->env, &latch->released);
}

void latches_close(struct latches *l, struct latch *latch)
{
    ASSERT(latch->state != LATCH_UNDECIDED);
    l->open_count -= latch->state == LATCH_OPEN;
    latch->state = LATCH_CLOSED;
}

void latches_close_passed(struct latches *l, const struct latch *latch)
{
    for (size_t i = 0; i < latch->point_count; i++) {
        const struct latch_point *own = &latch->points[i], *other;

        while ((other = latches_value_at(l, own->key, own->hash, latch->ts)) != NULL)
            latches_close(l, other->latch);
    }
}

static bool has_values(const struct latch *latch, hlc_ts ts)
{
    return latch->state == LATCH_OPEN && latch->ts <= ts;
}

const struct latch_point *latches_value_at(const struct latches *l, slice key, uint64_t hash,
                                           hlc_ts ts)
{
    const struct latch_point *newest = NULL;

    if (l->open_count == 0)
        return NULL;
    for (const struct latch_point *p = l->buckets[hash & (l->bucket_count - 1)]; p != NULL;
         p = p->bucket_next) {
        if (p->hash == hash && has_values(p->latch, ts) && slice_eq(p->key, key) &&
            (newest == NULL || p->latch->ts > newest->latch->ts))
            newest = p;
    }
    return newest;
}

void latches_values_in(const struct latches *l, slice start, slice end, hlc_ts ts,
                       latch_value_fn *fn, void *ctx)
{
    if (l->open_count == 0)
        return;
    LIST_FOR_EACH (it, &l->held) {
        const struct latch *latch = CONTAINER_OF(it, struct latch, link);

        if (!has_values(latch, ts))
            continue;
        for (size_t i = point_seek(latch, start);
             i < latch->point_count && key_is_below(latch->points[i].key, end); i++)
            fn(ctx, &latch->points[i]);
    }
}

/* ---- readers ---- */

status latches_wait_point(struct latches *l, slice key, uint64_t hash, hlc_ts ts)
{
    struct latch *latch;

    while ((latch = find_at(l, key, hash, ts, true)) != NULL)
        TRY_RETURN(latches_await(l, latch));
    return STATUS_OK;
}

status latches_wait_span(struct latches *l, slice start, slice end, hlc_ts ts)
{
    struct latch *latch;

    while ((latch = find_over(l, start, end, ts, true)) != NULL)
        TRY_RETURN(latches_await(l, latch));
    return STATUS_OK;
}

static bool is_undecided(const struct latch *latch, uint64_t txn_id)
{
    return latch->state == LATCH_UNDECIDED && latch->txn_id != txn_id;
}

static struct latch *find_undecided_at(const struct latches *l, uint64_t txn_id, slice key,
                                       uint64_t hash)
{
    if (list_empty(&l->held))
        return NULL;
    FOR_EACH_LATCH_AT(l, latch, key, hash, {
        if (is_undecided(latch, txn_id))
            return latch;
    });
    return NULL;
}

static struct latch *find_undecided_over(const struct latches *l, uint64_t txn_id, slice start,
                                         slice end)
{
    LIST_FOR_EACH (it, &l->held) {
        struct latch *latch = CONTAINER_OF(it, struct latch, link);

        if (is_undecided(latch, txn_id) && latch_covers(latch, start, end))
            return latch;
    }
    return NULL;
}

status latches_wait_decided_point(struct latches *l, uint64_t txn_id, slice key, uint64_t hash)
{
    struct latch *latch;

    while ((latch = find_undecided_at(l, txn_id, key, hash)) != NULL)
        TRY_RETURN(latches_await(l, latch));
    return STATUS_OK;
}

status latches_wait_decided_span(struct latches *l, uint64_t txn_id, slice start, slice end)
{
    struct latch *latch;

    while ((latch = find_undecided_over(l, txn_id, start, end)) != NULL)
        TRY_RETURN(latches_await(l, latch));
    return STATUS_OK;
}

static struct latch *find_restored(const struct latches *l, uint64_t txn_id, slice start, slice end,
                                   hlc_ts ts)
{
    LIST_FOR_EACH (it, &l->held) {
        struct latch *latch = CONTAINER_OF(it, struct latch, link);

        if (latch->is_restored && latch->state == LATCH_UNDECIDED && latch->ts != 0 &&
            latch->ts <= ts && latch->txn_id != txn_id && latch_covers(latch, start, end))
            return latch;
    }
    return NULL;
}

status latches_wait_restored(struct latches *l, uint64_t txn_id, slice start, slice end, hlc_ts ts)
{
    struct latch *latch;

    while ((latch = find_restored(l, txn_id, start, end, ts)) != NULL)
        TRY_RETURN(latches_await(l, latch));
    return STATUS_OK;
}

static bool is_written(const struct latch *latch, uint64_t txn_id, hlc_ts from, hlc_ts to)
{
    return latch->ts > from && latch->ts <= to && (txn_id == 0 || latch->txn_id != txn_id);
}

const struct latch *latches_written_point(const struct latches *l, uint64_t txn_id, slice key,
                                          uint64_t hash, hlc_ts from, hlc_ts to)
{
    if (list_empty(&l->held))
        return NULL;
    FOR_EACH_LATCH_AT(l, latch, key, hash, {
        if (is_written(latch, txn_id, from, to))
            return latch;
    });
    return NULL;
}

const struct latch *latches_written_span(const struct latches *l, uint64_t txn_id, slice start,
                                         slice end, hlc_ts from, hlc_ts to)
{
    LIST_FOR_EACH (it, &l->held) {
        const struct latch *latch = CONTAINER_OF(it, struct latch, link);

        if (is_written(latch, txn_id, from, to) && latch_covers(latch, start, end))
            return latch;
    }
    return NULL;
}
