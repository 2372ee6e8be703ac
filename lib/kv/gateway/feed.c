/* The subscriber's side of a range feed: which store covers which keys, and which keys have
 * changed. */
#include "kv/feed.h"

#include "base/assert.h"
#include "env/fiber_stop.h"
#include "env/worker.h"
#include "kv/closed_read.h"
#include "kv/feed_protocol.h"
#include "kv/forwarding.h"
#include "kv/gateway/kv_route.h"
#include "kv/util/fan_out.h"

enum {
    POLL_US = 1000 * 1000,         /* a store does not wait for anything in a poll */
    PATIENCE_US = 5 * 1000 * 1000, /* with a running transaction */
    MISSES_MAX = 8,                /* gaps for which one poll looks for a store in vain */
};

/* In `coverage`, a key of the feed maps to this or to the `mark` of its source. */
#define UNCOVERED UINT64_MAX

/* A store with a subscription. */
struct source {
    struct kv_feed *feed;
    uint64_t        node;                        /* 0: this one */
    uint64_t        mark;                        /* node + 1 */
    uint64_t        answered;                    /* the number of its last poll; 0: that failed */
    bool            is_polled, was_offered_gaps; /* in this kv_feed_poll() */
    struct fiber   *waiter;
};

struct kv_feed {
    struct kv           *kv;
    struct heap         *heap;
    uint64_t             id;
    hlc_ts               resolved, to;
    struct threshold_map keys, coverage;
    struct threshold_map gaps;           /* the uncovered keys ... */
    bool                 has_stale_gaps; /* ... unless the coverage has changed since */
    struct threshold_map changed;        /* upper bounds for the timestamps of unread versions */
    struct source       *sources;
    size_t               source_count, source_capacity;
    bool                 has_news; /* in kv_feed_await() */
    struct env_cond      news;
    struct kv_feed_stats stats;
};

struct kv_feed *kv_feed_open(struct kv *kv, const struct kv_span *spans, size_t count, hlc_ts from)
{
    struct kv_feed *f;

    ASSERT(!on_worker());
    f = heap_must_alloc(env_heap(kv->env), 1, sizeof *f);
    *f = (struct kv_feed){.kv = kv,
                          .heap = env_heap(kv->env),
                          .id = env_rand64(kv->env),
                          .resolved = from,
                          .has_stale_gaps = true};
    threshold_map_init(&f->keys, f->heap);
    threshold_map_init(&f->coverage, f->heap);
    threshold_map_init(&f->changed, f->heap);
    env_cond_init(&f->news);
    for (size_t i = 0; i < count; i++) {
        feed_map_append(&f->keys, spans[i], HLC_TS_MAX);
        feed_map_append(&f->coverage, spans[i], UNCOVERED);
    }
    return f;
}

void kv_feed_close(struct kv_feed *f)
{
    if (f == NULL)
        return;
    threshold_map_deinit(&f->keys);
    threshold_map_deinit(&f->coverage);
    threshold_map_deinit(&f->gaps);
    threshold_map_deinit(&f->changed);
    env_cond_deinit(&f->news);
    heap_free(f->sources);
    heap_free(f);
}

/* ---- coverage ---- */

static hlc_ts without_lost(void *source, hlc_ts mark, hlc_ts lost)
{
    struct source *s = source;

    if (lost == 0 || mark != s->mark)
        return mark;
    s->feed->stats.losses += !s->feed->has_stale_gaps;
    s->feed->has_stale_gaps = true;
    return UNCOVERED;
}

static hlc_ts with_gained(void *source, hlc_ts mark, hlc_ts gained)
{
    struct source *s = source;

    if (gained == 0 || mark != UNCOVERED)
        return mark;
    s->feed->has_stale_gaps = true;
    return s->mark;
}

static void merge_if_any(struct threshold_map *m, const struct threshold_map *other,
                         threshold_merge_fn *fn, void *ctx)
{
    if (other->count > 0)
        threshold_map_merge(m, other, fn, ctx);
}

static void lose_all(struct source *s)
{
    if (s->answered != 0)
        threshold_map_merge(&s->feed->coverage, &s->feed->keys, without_lost, s);
    s->answered = 0;
}

static void update_gaps(struct kv_feed *f)
{
    if (!f->has_stale_gaps)
        return;
    f->has_stale_gaps = false;
    threshold_map_deinit(&f->gaps);
    threshold_map_init(&f->gaps, f->heap);
    for (size_t i = 0; i < f->coverage.count; i++)
        threshold_map_add(&f->gaps, f->coverage.steps[i].start,
                          f->coverage.steps[i].ts == UNCOVERED);
}

static struct source *find_source(const struct kv_feed *f, uint64_t node)
{
    for (size_t i = 0; i < f->source_count; i++)
        if (f->sources[i].node == node)
            return &f->sources[i];
    return NULL;
}

static void remove_unused_sources(struct kv_feed *f)
{
    struct umap used;
    size_t      kept = 0;

    umap_init(&used, f->heap);
    for (size_t i = 0; i < f->coverage.count; i++)
        umap_put(&used, f->coverage.steps[i].ts, f);
    for (size_t i = 0; i < f->source_count; i++)
        if (umap_has(&used, f->sources[i].mark))
            f->sources[kept++] = f->sources[i];
    f->source_count = kept;
    umap_deinit(&used);
}

static UNUSED void check(const struct kv_feed *f)
{
    for (size_t i = 0; i < f->coverage.count; i++) {
        struct kv_span       span = threshold_map_span(&f->coverage, i);
        uint64_t             mark = f->coverage.steps[i].ts;
        const struct source *s = find_source(f, mark - 1);

        if (mark == 0)
            ASSERT(threshold_map_highest(&f->keys, span) == 0);
        else if (mark == UNCOVERED)
            ASSERT(threshold_map_lowest(&f->changed, span) >= f->to);
        else
            ASSERT(s != NULL && s->answered != 0);
    }
}

/* ---- polls ---- */

static bool is_silent(void *source)
{
    const struct source *s = source;

    return kv_health(s->feed->kv, s->node) == PEER_SILENT;
}

static status call(struct source *s, feed_request *q, struct arena *a, const feed_answer **out)
{
    struct kv        *kv = s->feed->kv;
    struct rpc_watch  watch = {is_silent, s};
    ProtobufCMessage *answer;

    q->id = s->feed->id;
    q->previous = s->answered;
    if (s->node == 0)
        TRY_RETURN(local_serve_feed(kv->store, NULL, &q->base, a, &answer));
    else
        TRY_RETURN(rpc_call_watched(kv->options.rpc, s->node, RPC_FEED, &q->base,
                                    env_deadline(kv->env, POLL_US + (q->waits ? FEED_WAIT_US : 0)),
                                    q->waits ? NULL : &watch, a, &linera__feed__answer__descriptor,
                                    &answer));
    *out = (const feed_answer *)answer;
    return STATUS_OK;
}

static status try_poll(struct source *s)
{
    struct kv_feed             *f = s->feed;
    SCOPED(arena) struct arena *a = arena_new(f->heap, NULL);
    feed_request                q = LINERA__FEED__REQUEST__INIT;
    const feed_answer          *answer;
    struct threshold_map        lost, gained, changed;

    q.number = ++f->stats.polls;
    q.keys = feed_map_pack(&f->keys, a);
    q.to = f->to;
    if (s->was_offered_gaps)
        q.wanted = feed_map_pack(&f->gaps, a);
    TRY_RETURN(call(s, &q, a, &answer));
    TRY_RETURN(feed_map_unpack(answer->lost, a, &lost));
    TRY_RETURN(feed_map_unpack(answer->gained, a, &gained));
    TRY_RETURN(feed_map_unpack(answer->changed, a, &changed));
    if (answer->is_new)
        lose_all(s);
    s->answered = q.number;
    merge_if_any(&f->coverage, &lost, without_lost, s);
    merge_if_any(&f->coverage, &gained, with_gained, s);
    merge_if_any(&f->changed, &changed, threshold_higher, NULL);
    return STATUS_OK;
}

static void poll_source(UNUSED struct env *env, void *source)
{
    struct source *s = source;
    status         st = try_poll(s);

    if (!st_ok(st))
        lose_all(s);
    s->is_polled = true;
    st_clear(st);
}

/* Offer all gaps to the probable leaseholder of `key`. Returns whether it covers that key. */
static bool MAY_YIELD cover_key(struct kv_feed *f, slice key)
{
    struct attempts tries = {0};
    uint64_t        node = attempt_guess(f->kv, key, &tries);
    struct source  *s = find_source(f, node);

    if (node == 0 && !tries.here)
        return false;
    if (s == NULL) {
        HEAP_GROW(f->heap, f->sources, f->source_count, f->source_capacity);
        s = &f->sources[f->source_count++];
        *s = (struct source){.feed = f, .node = node, .mark = node + 1};
    }
    if (!s->was_offered_gaps && (!s->is_polled || s->answered != 0)) {
        s->was_offered_gaps = true;
        poll_source(f->kv->env, s);
        update_gaps(f);
    }
    if (threshold_map_at(&f->gaps, key) == 0)
        return true;
    route_forget(f->kv, key);
    return false;
}

static void MAY_YIELD cover_gaps(struct kv_feed *f)
{
    SCOPED(arena) struct arena *a = arena_new(f->heap, NULL);
    struct kv_span              rest = {0}, gap;

    for (int misses = 0; misses < MISSES_MAX && feed_map_find(&f->gaps, rest, &gap);) {
        slice end = arena_copy(a, gap.end);

        if (cover_key(f, arena_copy(a, gap.start)))
            continue;
        if (end.size == 0)
            break;
        rest.start = end;
        misses++;
    }
    remove_unused_sources(f);
}

static hlc_ts with_gap(void *feed, hlc_ts changed, hlc_ts is_gap)
{
    const struct kv_feed *f = feed;

    return is_gap ? MAX(changed, MAX(f->to, (hlc_ts)1)) : changed;
}

void kv_feed_poll(struct kv_feed *f, hlc_ts to)
{
    f->to = to;
    for (size_t i = 0; i < f->source_count; i++)
        f->sources[i].is_polled = f->sources[i].was_offered_gaps = false;
    fan_out(f->kv->env, "feed poll", poll_source, f->sources, f->source_count, sizeof *f->sources);
    for (size_t i = 0; i < f->source_count; i++)
        if (!f->sources[i].is_polled)
            lose_all(&f->sources[i]);
    update_gaps(f);
    if (f->gaps.count > 0)
        cover_gaps(f);
    merge_if_any(&f->changed, &f->gaps, with_gap, f);
    DCHECK(check(f));
}

/* ---- reading ---- */

hlc_ts kv_feed_resolved(const struct kv_feed *f)
{
    return f->resolved;
}

status kv_feed_choose_ts(struct kv *kv, uint64_t lag_us, hlc_ts *out)
{
    hlc_ts now;

    TRY_RETURN(hlc_now(kv->options.clock, &now));
    *out = MIN(now - hlc_make(MAX(lag_us, kv->options.closed_lag_us), 0),
               MAX(kv_closing_limit(kv) - 1, now - hlc_make(PATIENCE_US, 0)));
    return STATUS_OK;
}

bool kv_feed_find_changed(const struct kv_feed *f, struct kv_span within, struct kv_span *out)
{
    return feed_map_find(&f->changed, within, out);
}

static hlc_ts unless_resolved(void *feed, hlc_ts changed, UNUSED hlc_ts other)
{
    return changed > kv_feed_resolved(feed) ? changed : 0;
}

void kv_feed_advance(struct kv_feed *f, hlc_ts ts)
{
    f->resolved = MAX(f->resolved, ts);
    threshold_map_merge(&f->changed, &(struct threshold_map){0}, unless_resolved, f);
}

static status scan_changed(struct kv_feed *f, const struct kv_version_scan *scan)
{
    struct kv_span rest = {0}, span;

    for (; kv_feed_find_changed(f, rest, &span); rest.start = span.end) {
        f->stats.scans++;
        TRY_RETURN(kv_scan_versions(f->kv, scan, span));
        if (span.end.size == 0)
            break;
    }
    return STATUS_OK;
}

status kv_feed_read(struct kv_feed *f, hlc_ts to, kv_version_fn *fn, void *ctx)
{
    SCOPED(arena) struct arena *page = arena_new(f->heap, NULL);
    struct kv_txn               t = {.owner.id = env_rand64(f->kv->env) | 1};
    status                      st;

    if (to <= f->resolved)
        return STATUS_OK;
    kv_feed_poll(f, to);
    st = scan_changed(f, &(struct kv_version_scan){&t, f->resolved, to, page, fn, ctx});
    kv_end(f->kv, &t, false);
    if (st_ok(st))
        kv_feed_advance(f, to);
    return st;
}

/* ---- waiting ---- */

/* An error ends the wait too: the next poll deals with it. */
static void await_source(struct env *env, void *source)
{
    struct source *s = source;

    for (bool is_idle = true; is_idle;) {
        SCOPED(arena) struct arena *a = arena_new(s->feed->heap, NULL);
        feed_request                q = LINERA__FEED__REQUEST__INIT;
        const feed_answer          *answer = NULL;

        q.waits = true;
        st_clear(call(s, &q, a, &answer));
        is_idle = answer != NULL && answer->is_idle;
    }
    s->feed->has_news = true;
    env_signal(env, &s->feed->news);
}

void kv_feed_await(struct kv_feed *f)
{
    struct env *env = f->kv->env;
    status      st = STATUS_OK;

    if (f->has_stale_gaps || f->gaps.count > 0)
        return;
    if (f->source_count == 1) {
        await_source(env, f->sources);
        return;
    }
    f->has_news = false;
    for (size_t i = 0; i < f->source_count && st_ok(st); i++)
        st = env_spawn(env, "feed wait", await_source, &f->sources[i], &f->sources[i].waiter);
    while (st_ok(st) && !f->has_news)
        st = env_wait(env, &f->news, 0);
    st_clear(st);
    for (size_t i = 0; i < f->source_count; i++) {
        fiber_stop(f->sources[i].waiter);
        f->sources[i].waiter = NULL;
    }
}

/* ---- for tests ---- */

struct kv_feed_stats kv_feed_stats(const struct kv_feed *f)
{
    return f->stats;
}

void kv_feed_plant(struct kv *kv, uint32_t bugs)
{
    local_plant_feed_bugs(kv->store, bugs);
}
