#include "txn/workers.h"

#include "base/heap_sparse.h"
#include "kv/fast_path.h"
#include "txn/snapshots.h"
#include "txn/txn_internal.h"

/* ---- on the store thread ---- */

static void add_stats(struct txn_stats *sum, const struct txn_stats *x)
{
    sum->begun += x->begun;
    sum->committed += x->committed;
    sum->rolled_back += x->rolled_back;
    sum->active += x->active;
    sum->serialization += x->serialization;
    sum->deadlocks += x->deadlocks;
    sum->refreshes += x->refreshes;
    sum->refresh_failures += x->refresh_failures;
    sum->commit_pushes += x->commit_pushes;
    sum->lock_waits += x->lock_waits;
    sum->guard_waits += x->guard_waits;
    sum->guard_timeouts += x->guard_timeouts;
}

struct txn_report workers_sum(const struct txn_system *s)
{
    struct txn_report sum = {
        .oldest_read = HLC_TS_MAX, .lowest_commit = HLC_TS_MAX, .stats = s->stats};

    for (struct list *it = s->workers.next; it != &s->workers; it = it->next) {
        const struct txn_report *r = &CONTAINER_OF(it, struct txn_system, follower.link)->heard;

        sum.oldest_read = MIN(sum.oldest_read, r->oldest_read);
        sum.lowest_commit = MIN(sum.lowest_commit, r->lowest_commit);
        add_stats(&sum.stats, &r->stats);
    }
    return sum;
}

static void on_worker_report(void *worker, slice data)
{
    memcpy(&((struct txn_system *)worker)->heard, data.data, sizeof(struct txn_report));
}

static void on_primary_contention(void *follower, slice update)
{
    struct txn_system *s = CONTAINER_OF(follower, struct txn_system, follower);

    contention_merge(&s->contention, s->env, update);
}

void workers_pass_contention(struct txn_system *s, slice update)
{
    subscribers_hint(&s->workers, on_primary_contention, update);
}

/* The sender has already applied the update. */
static void on_worker_contention(void *worker, slice update)
{
    struct txn_system *from = worker, *primary = from->primary;

    kv_send_hint(primary->kv, update);
    contention_store_add(primary, update);
    contention_merge(&primary->contention, primary->env, update);
    subscribers_hint_others(&primary->workers, &from->follower, on_primary_contention, update);
}

void workers_share_contention(struct txn_system *s, slice update)
{
    if (update.size == 0)
        return;
    if (s->primary != NULL) {
        env_notify(s->primary->env, on_worker_contention, s, update);
        return;
    }
    kv_send_hint(s->kv, update);
    contention_store_add(s, update);
    workers_pass_contention(s, update);
}

/* The worker's thread is blocked meanwhile. */
static void copy_levels(struct env *env, void *worker)
{
    struct txn_system     *s = worker;
    SCOPED(buf) struct buf levels = {0};

    contention_put_levels(&s->primary->contention, &levels);
    contention_merge(&s->contention, env, buf_slice(&levels));
}

static void count_timeout(struct txn_system *s, slice data)
{
    uint64_t shape;

    memcpy(&shape, data.data, sizeof shape);
    contention_count_timeout(&s->contention, s->env, shape);
}

static void on_primary_timeout(void *follower, slice shape)
{
    count_timeout(CONTAINER_OF(follower, struct txn_system, follower), shape);
}

static void on_worker_timeout(void *worker, slice shape)
{
    struct txn_system *from = worker;

    count_timeout(from->primary, shape);
    subscribers_hint_others(&from->primary->workers, &from->follower, on_primary_timeout, shape);
}

void txn_system_share_timeout(struct txn_system *s, uint64_t shape)
{
    if (s->primary != NULL)
        env_notify(s->primary->env, on_worker_timeout, s, slice_make(&shape, sizeof shape));
    else
        subscribers_hint(&s->workers, on_primary_timeout, slice_make(&shape, sizeof shape));
}

/* ---- on a worker ---- */

/* A snapshot that is taken later is not below the clock, unless it is historical. */
static struct txn_report make_report(struct txn_system *s)
{
    hlc_ts now = hlc_peek(s->clock), oldest = txn_oldest_snapshot(s);

    s->reported_read = MIN(now, oldest);
    s->reported_begun = s->stats.begun;
    return (struct txn_report){s->reported_read, txn_lowest_commit(s), s->stats};
}

void txn_system_report(struct txn_system *s)
{
    struct txn_report r = make_report(s);

    env_notify(s->primary->env, on_worker_report, s, slice_make(&r, sizeof r));
    kv_worker_upkeep(s->kv);
}

bool txn_system_is_in_use(const struct txn_system *s)
{
    return !list_empty(&s->active) || s->stats.begun != s->reported_begun;
}

status txn_system_await_use(struct txn_system *s, uint64_t deadline_us)
{
    return env_wait(s->env, &s->has_begun, deadline_us);
}

struct txn_system *txn_system_for_worker(struct env *env, struct txn_system *primary)
{
    struct txn_system *s = heap_must_alloc_sparse(env_heap(env), 1, sizeof *s);

    s->env = env;
    s->primary = primary;
    s->clock = primary->clock;
    s->kv = primary->kv;
    s->bulk = primary->bulk;
    s->uncertainty = primary->uncertainty;
    list_init(&s->active);
    list_init(&s->pool);
    list_init(&s->cursors);
    list_init(&s->workers);
    env_cond_init(&s->has_begun);
    s->heard = make_report(s);
    subscriber_add(&s->follower, &primary->workers);
    env_call_store_thread_sync(copy_levels, s);
    kv_worker_open(s->kv);
    return s;
}
