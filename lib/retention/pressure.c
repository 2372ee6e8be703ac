/* The watcher fiber compares this store's history with its free space, and commits history bounds
 * and clears. The reclaimer fiber makes the engine compact away what these have freed, which may
 * take long. */
#include "retention/pressure.h"

#include "base/format.h"
#include "base/metrics.h"
#include "cluster/membership.h"
#include "env/file.h"
#include "env/request.h"
#include "env/fiber_stop.h"
#include "kv/util/hash.h"
#include "txn/pace.h"

enum {
    WATCH_US = HISTORY_TICK_US / 2,
    WATCH_CLOSELY_US = 100 * 1000, /* while the shortfall changes */
    RESERVE_PERCENT = 15,          /* of a disk is kept free */
    RESERVE_LEAST = 1 << 30,       /* bytes, or two thirds of a smaller disk, for compactions */
    CRITICAL_SHARE = 4,            /* critical when only 1/N of the reserve is free */
    MEMORY_SHARE = 16,             /* 1/N of memory for the history of an in-memory store */
    MEMORY_MOST = 256 << 20,       /* upper limit of that share, in bytes */
    MARGIN_SHARE = 4,              /* 1/N of the reserve, or of the memory share */
    REWRITE_SHARE = 16,            /* 1/N of a storage must be garbage to justify a rewrite */
    WASTE_LEAST = 256 << 10,       /* bytes of files; less is left to compactions */
    PACED_HISTORY = 16 << 20,      /* bytes; less history is no reason to throttle writers */
    MEMORY_SECONDS = 6,   /* from a write until the version that it shadows can be dropped */
    DISK_SECONDS = 20,    /* the same with compactions, and the space that they need */
    RATE_LEAST = 2 << 20, /* bytes a second */
    PAUSE_PER_WORK = 50,  /* between surveys that find nothing to do */
    PAUSE_MOST_US = 60 * 1000 * 1000,
    REPORT_US = 60 * 1000 * 1000, /* between two events, unless the window has halved */
    BLAME_US =
        10 * 1000 * 1000, /* a node reports the pins that break this soon after its cut or clear */
};

#define PRESSURE_METRICS(X)                                                                        \
    X(COUNTER, cuts, "linera_history_cuts_total",                                                  \
      "Times that this node has shortened a table's window for lack of space.")                    \
    X(COUNTER, clears, "linera_history_early_clears_total",                                        \
      "Dropped tables and indexes that this node has cleared early for lack of space.")            \
    X(COUNTER, broken_pins, "linera_history_broken_pins_total",                                    \
      "Pins that were broken because this node ran low on space.")                                 \
    X(GAUGE, slot_lag_us, "linera_replication_slot_lag_us",                                        \
      "Age of the oldest history that a replication slot retains; 0: no slot.")                    \
    X(GAUGE, rate, "linera_history_write_limit_bytes",                                             \
      "Bytes per second to which this node throttles writers for lack of space; 0 if it does "     \
      "not.")                                                                                      \
    X(GAUGE, window_us, "linera_history_shrunk_window_us",                                         \
      "The shortest window that a lack of space has left; 0 if none has shrunk.")

struct pressure_metrics {
    PRESSURE_METRICS(METRIC_FIELD)
};

#define X(...) METRIC_DESC(struct pressure_metrics, __VA_ARGS__)
static const struct metric_desc descs[] = {PRESSURE_METRICS(X)};
#undef X

struct pressure {
    struct fiber    *watcher, *reclaimer;
    struct env_cond  has_work;
    struct env_mutex collecting; /* readers_collect() */
    struct arena    *work;       /* not NULL: the reclaimer has `wastes` to rewrite */
    struct kv_span  *wastes;
    size_t           waste_count;
    bool             is_stuck;        /* its last rewrite ran out of space */
    bool             is_out_of_space; /* even if all windows were 0 */
    uint64_t survey_us; /* no survey before this, unless the shortfall passes `survey_shortfall` */
    uint64_t survey_shortfall;
    uint64_t last_shortfall;
    uint64_t paced_until_us;
    uint64_t report_us, reported_window_us;
    uint64_t blamed_until_us;
    struct umap             broken; /* a set: hashes of the holders of broken pins */
    struct pressure_metrics metrics;
};

static uint64_t above(uint64_t size, uint64_t limit)
{
    return size - MIN(size, limit);
}

/* ---- free space ---- */

static bool is_full(const struct history_node *h)
{
    return engine_state(h->o.engine) == ENGINE_READ_ONLY;
}

static uint64_t reserve_of(uint64_t disk)
{
    return MAX(disk / 100 * RESERVE_PERCENT, MIN(disk / 3 * 2, (uint64_t)RESERVE_LEAST));
}

/* The disk's size counts as the store's size plus the free space: other programs' files are
 * excluded. */
static status need_of_disk(const struct history_node *h, struct need *out)
{
    struct engine_stats stats;
    uint64_t            available = 0, reserve;

    if (!is_full(h))
        TRY_RETURN(env_disk_free(h->env, h->o.path, &available));
    engine_stats(h->o.engine, &stats);
    reserve = reserve_of(stats.disk_size + available);
    *out = (struct need){.shortfall = above(reserve, available),
                         .critical = above(reserve / CRITICAL_SHARE, available),
                         .rate = available / DISK_SECONDS,
                         .margin = reserve / MARGIN_SHARE,
                         .catalog_max = reserve / MARGIN_SHARE,
                         .is_stuck = h->pressure->is_stuck};
    return STATUS_OK;
}

/* Pages are not full, and statements need memory too. So history is limited to keep the store's
 * entries below half of the memory. */
static struct need need_of_memory(const struct history_node *h, uint64_t live, uint64_t history)
{
    uint64_t share = MIN(h->o.memory_size / MEMORY_SHARE, (uint64_t)MEMORY_MOST);
    uint64_t shortfall = above(history, MIN(share, above(h->o.memory_size / 2, live)));

    return (struct need){.shortfall = shortfall,
                         .critical = shortfall,
                         .rate = h->o.memory_size / MEMORY_SHARE / MEMORY_SECONDS,
                         .margin = share / MARGIN_SHARE,
                         .catalog_max = share / MARGIN_SHARE};
}

/* An estimate without a survey. For an in-memory store it is an upper bound. */
static status estimate_need(const struct history_node *h, struct need *out)
{
    struct engine_stats stats;

    if (h->o.path != NULL)
        return need_of_disk(h, out);
    engine_stats(h->o.engine, &stats);
    *out = need_of_memory(h, 0, stats.memory_size);
    return STATUS_OK;
}

bool pressure_is_out_of_space(const struct history_node *h)
{
    return h->pressure->is_out_of_space || is_full(h);
}

bool pressure_is_elsewhere(const struct history_node *h)
{
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(h->o.cluster, id, &n); id = n.id) {
        uint64_t reserve = reserve_of(n.load.capacity);

        if (n.live && n.id != cluster_self(h->o.cluster) &&
            n.load.available < reserve + reserve / MARGIN_SHARE)
            return true;
    }
    return false;
}

/* ---- reports ---- */

static void report(const struct history_node *h, const char *what)
{
    events_add(
        cluster_events(h->o.cluster), EVENT_HISTORY_SHRUNK, cluster_self(h->o.cluster), 0, "%s: %s",
        h->o.path != NULL ? "the disk is low on space" : "history has used its memory", what);
    log_info(env_log(h->env), "discarding history for lack of space", kv_str("what", what));
}

static uint64_t age_us(const struct history_node *h, hlc_ts ts)
{
    return above(hlc_wall_us(history_now(h)), hlc_wall_us(ts));
}

static void report_cuts(struct history_node *h, const struct plan *plan)
{
    SCOPED(buf) struct buf text = {.heap = env_heap(h->env)};
    struct pressure       *p = h->pressure;
    const struct cut      *first = &plan->cuts[0];
    uint64_t               window_us = age_us(h, first->bound);

    metric_add(&p->metrics.cuts, plan->cut_count);
    if (env_mono_us(h->env) < p->report_us && window_us > p->reported_window_us / 2)
        return;
    p->report_us = env_deadline(h->env, REPORT_US);
    p->reported_window_us = window_us;
    if (first->storage_id == HISTORY_CATALOG)
        buf_printf(&text, "the window of the catalog, and so of all tables,");
    else
        buf_printf(&text, "the window of storage %llu", (unsigned long long)first->storage_id);
    buf_printf(&text, " has shrunk to %llu s", (unsigned long long)(window_us / 1000 / 1000));
    if (plan->cut_count > 1)
        buf_printf(&text, "; other windows that have shrunk: %zu", plan->cut_count - 1);
    report(h, buf_cstr(&text));
}

static void report_clears(struct history_node *h, uint64_t storage_id, size_t count, uint64_t size)
{
    SCOPED(buf) struct buf text = {.heap = env_heap(h->env)};

    metric_add(&h->pressure->metrics.clears, count);
    buf_printf(&text, "what was dropped or truncated of storage %llu",
               (unsigned long long)storage_id);
    if (count > 1)
        buf_printf(&text, " and of %zu more", count - 1);
    buf_printf(&text, " is cleared before the end of its window (");
    format_size(&text, size);
    buf_printf(&text, ")");
    report(h, buf_cstr(&text));
}

void pressure_note_not_kept(struct history_node *h, uint64_t storage_id, uint64_t size)
{
    h->pressure->blamed_until_us = env_deadline(h->env, BLAME_US);
    report_clears(h, storage_id, 1, size);
}

static int64_t slot_lag_us(const struct history_node *h)
{
    hlc_ts oldest = pressure_slot_pin(h, 0);

    return oldest != HLC_TS_MAX ? (int64_t)hlc_wall_us(MAX(history_now(h), oldest) - oldest) : 0;
}

/* Finds broken pins in the rules. The plan would miss some: a pin may commit concurrently with the
 * cut that breaks it, the response to a cut may be lost, and a DROP clears without a plan. */
static void report_pins(struct history_node *h)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct pressure            *p = h->pressure;
    struct umap                 known = p->broken;

    umap_init(&p->broken, env_heap(h->env));
    for (const struct pin *x = h->rules->pins; x < h->rules->pins + h->rules->pin_count; x++) {
        uint64_t hash;

        if (!x->pin.is_broken || x->has_ended)
            continue;
        hash = key_hash(slice_cstr(x->pin.holder));
        umap_put(&p->broken, hash, p);
        if (umap_has(&known, hash) || env_mono_us(h->env) >= p->blamed_until_us)
            continue;
        metric_add(&p->metrics.broken_pins, 1);
        report(h, arena_printf(a, "the pin of %s was broken", x->pin.holder));
    }
    umap_deinit(&known);
}

uint64_t history_shrunk_window_us(struct txn_system *s)
{
    const struct history_node *h = txn_system_history(s);

    if (h == NULL)
        return 0;
    const struct rules *r = h->rules;
    hlc_ts              now = history_now(h), highest = 0;

    for (size_t i = 0; i < r->count; i++) {
        hlc_ts bound = rules_bound(r, r->sorted[i]->id, BOUND_PRESSURE);

        if (bound > highest && bound >= rules_oldest(r, r->sorted[i]->id, now))
            highest = bound;
    }
    return highest != 0 ? MAX(age_us(h, highest), (uint64_t)1) : 0;
}

/* ---- the reclaimer ---- */

static status reclaim(struct history_node *h)
{
    struct pressure *p = h->pressure;
    hlc_ts           threshold;

    /* On a full disk this may fail, but cleared keys need no GC threshold. */
    st_clear(kv_raise_thresholds(h->kv, p->wastes[0], &threshold));
    p->is_stuck = false;
    for (size_t i = 0; i < p->waste_count; i++) {
        status st = engine_reclaim(h->o.engine, p->wastes[i].start, p->wastes[i].end);

        if (status_code(st) != ST_DISK_FULL)
            TRY_RETURN(st);
        p->is_stuck = p->is_stuck || (i == 0 && !st_ok(st));
        st_clear(st);
    }
    return STATUS_OK;
}

static void reclaimer_main(struct env *env, void *history)
{
    struct history_node *h = history;
    struct pressure     *p = h->pressure;

    env_begin_request(env, 0, REQUEST_LOW);
    while (!h->is_stopping) {
        if (p->work == NULL) {
            st_clear(env_wait(env, &p->has_work, 0));
            continue;
        }
        st_clear(reclaim(h)); /* the engine reports damage; the next survey finds what is left */
        arena_free(p->work);
        p->work = NULL;
    }
}

static void wake_reclaimer(struct history_node *h, const struct survey *s, const struct need *need)
{
    struct pressure *p = h->pressure;
    struct arena    *a;

    if (p->work != NULL || need->shortfall == 0)
        return;
    a = arena_new(env_heap(h->env), NULL);
    p->wastes = ARENA_ARRAY(a, struct kv_span, s->waste_count);
    p->waste_count = 0;
    for (const struct waste *w = s->wastes; w < s->wastes + s->waste_count; w++)
        if (w->gain >= MIN(w->size / REWRITE_SHARE, need->margin) &&
            (h->o.path == NULL || w->gain >= WASTE_LEAST))
            p->wastes[p->waste_count++] =
                (struct kv_span){arena_copy(a, w->span.start), arena_copy(a, w->span.end)};
    if (p->waste_count == 0) {
        arena_free(a);
        return;
    }
    p->work = a;
    env_signal(h->env, &p->has_work);
}

/* ---- the watcher ---- */

static status put_bounds(struct history_node *h, struct txn *t, const void *arg)
{
    const struct plan *plan = arg;

    (void)h;
    for (const struct cut *c = plan->cuts; c < plan->cuts + plan->cut_count; c++)
        TRY_RETURN(records_put_bound(
            t, (struct new_bound){c->storage_id, plan->kind, c->bound, BOUND_FIXED}));
    /* A full log accepts only batches that delete something. No other transaction uses this key. */
    return records_remove_bound(t, &(struct history_bound){.txn_id = txn_id(t), .kind = BOUND_END});
}

/* Clears come first: they free space without needing any. */
static status carry_out(struct history_node *h, const struct plan *plan)
{
    status st;

    if (plan->cut_count == 0 && plan->clear_count == 0)
        return STATUS_OK;
    report_pins(h); /* those that other nodes have broken */
    TRY(st, retired_clear(h, plan->clears, plan->clear_count), out);
    if (plan->clear_count > 0)
        report_clears(h, plan->clears[0].storage_id, plan->clear_count, plan->cleared_size);
    if (plan->cut_count > 0) {
        TRY(st, history_transact(h, put_bounds, plan, NULL), out);
        report_cuts(h, plan);
    }
out:
    h->pressure->blamed_until_us = env_deadline(h->env, BLAME_US);
    report_pins(h);
    return st;
}

static status collect_readers(struct history_node *h)
{
    TRY_RETURN(env_mutex_lock(h->env, &h->pressure->collecting, 0));
    readers_collect(h);
    env_mutex_unlock(h->env, &h->pressure->collecting);
    return STATUS_OK;
}

/* A quota at work is no event: the node is not short of space. */
status pressure_cut_excess(struct history_node *h, const struct survey *s, uint64_t excess,
                           uint64_t margin)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct plan                 plan;

    TRY_RETURN(collect_readers(h));
    TRY_RETURN(pressure_plan_excess(h, s, excess, margin, a, &plan));
    if (plan.clear_count > 0)
        TRY_RETURN(retired_clear(h, plan.clears, plan.clear_count));
    return plan.cut_count > 0 ? history_transact(h, put_bounds, &plan, NULL) : STATUS_OK;
}

static status relieve(struct history_node *h, bool *is_calm)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct survey               s;
    struct need                 need;
    struct plan                 plan;

    TRY_RETURN(history_read_rules(h));
    TRY_RETURN(survey_take(h, a, &s));
    if (h->o.path != NULL) {
        TRY_RETURN(need_of_disk(h, &need));
        h->pressure->is_out_of_space = need.critical > s.history;
    } else {
        need = need_of_memory(h, s.live, s.history);
    }
    if (need.shortfall > 0 && s.history >= PACED_HISTORY)
        h->pressure->paced_until_us = env_deadline(h->env, RETENTION_GRACE_US);
    wake_reclaimer(h, &s, &need);
    TRY_RETURN(collect_readers(h));
    TRY_RETURN(pressure_plan(h, &s, &need, a, &plan));
    *is_calm = plan.cut_count == 0 && plan.clear_count == 0 && need.critical == 0 &&
               h->pressure->work == NULL;
    return carry_out(h, &plan);
}

static status relieve_if_due(struct history_node *h, const struct need *need)
{
    struct pressure *p = h->pressure;
    uint64_t         from_us = env_mono_us(h->env), pause_us;
    bool             is_calm = false;
    status           st;

    if (need->shortfall == 0 || (from_us < p->survey_us && need->shortfall < p->survey_shortfall))
        return STATUS_OK;
    st = relieve(h, &is_calm);
    pause_us = MIN((env_mono_us(h->env) - from_us) * PAUSE_PER_WORK, (uint64_t)PAUSE_MOST_US);
    p->survey_us = from_us + MAX(is_calm ? pause_us : 0, (uint64_t)WATCH_US);
    p->survey_shortfall = need->shortfall + need->margin / 2;
    return st;
}

static void pace_writers(struct history_node *h, const struct need *need)
{
    struct pressure *p = h->pressure;
    uint64_t         rate =
        env_mono_us(h->env) < p->paced_until_us ? MAX(need->rate, (uint64_t)RATE_LEAST) : 0;

    txn_system_limit_writes(h->o.txns, rate);
    metric_set(&p->metrics.rate, (int64_t)rate);
}

/* *pause_us: until the next round. */
static status watch(struct history_node *h, uint64_t *pause_us)
{
    struct pressure *p = h->pressure;
    struct need      need = {0};
    status           st;

    *pause_us = WATCH_US;
    metric_set(&p->metrics.window_us, (int64_t)history_shrunk_window_us(h->o.txns));
    metric_set(&p->metrics.slot_lag_us, slot_lag_us(h));
    report_pins(h);
    st = estimate_need(h, &need);
    if (need.shortfall != p->last_shortfall)
        *pause_us = WATCH_CLOSELY_US;
    p->last_shortfall = need.shortfall;
    if (need.critical == 0)
        p->is_out_of_space = p->is_stuck = false;
    if (st_ok(st))
        st = relieve_if_due(h, &need);
    pace_writers(h, &need);
    return st;
}

static void watcher_main(struct env *env, void *history)
{
    struct history_node *h = history;
    uint64_t             pause_us = WATCH_US;

    env_begin_request(env, 0, REQUEST_LOW);
    while (!h->is_stopping) {
        st_clear(env_sleep_us(env, pause_us));
        if (!h->is_stopping) /* it fails without a quorum, and then nothing is written */
            st_clear(watch(h, &pause_us));
    }
}

status pressure_start(struct history_node *h)
{
    struct pressure *p = heap_must_alloc(env_heap(h->env), 1, sizeof *p);

    h->pressure = p;
    env_cond_init(&p->has_work);
    env_mutex_init(&p->collecting);
    umap_init(&p->broken, env_heap(h->env));
    if (h->o.metrics != NULL)
        metrics_add(h->o.metrics, descs, ARRAY_LEN(descs), &p->metrics, NULL);
    TRY_RETURN(env_spawn(h->env, "history watcher", watcher_main, h, &p->watcher));
    return env_spawn(h->env, "history reclaimer", reclaimer_main, h, &p->reclaimer);
}

void pressure_stop(struct history_node *h)
{
    struct pressure *p = h->pressure;

    ASSERT(h->is_stopping);
    if (p == NULL)
        return;
    fiber_stop(p->watcher);
    fiber_stop(p->reclaimer);
    if (h->o.metrics != NULL)
        metrics_remove(h->o.metrics, &p->metrics);
    arena_free(p->work);
    env_cond_deinit(&p->has_work);
    env_mutex_deinit(&p->collecting);
    umap_deinit(&p->broken);
    heap_free(p);
    h->pressure = NULL;
}
