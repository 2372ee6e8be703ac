/* The node's copy of the retention rules, and the background fibers. */
#include "retention/history_internal.h"

#include "base/format.h"
#include "cluster/settings.h"
#include "env/request.h"
#include "kv/leaseholder.h"
#include "kv/watch.h"
#include "retention/pressure.h"
#include "retention/windows.h"

enum {
    ATTEMPTS_MAX = 10,
    RETRY_US = 100 * 1000,
    WARNING_US = 60 * 1000 * 1000,
    IDLE_RENEWAL_US = 30 * 1000 * 1000, /* an idle store collects expired history this late */
};

hlc_ts history_now(const struct history_node *h)
{
    return hlc_peek(txn_system_clock(h->o.txns));
}

/* ---- refreshing ---- */

/* A worker's own read and an update from the store thread may arrive in either order. */
static void adopt_if_newer(struct history_node *h, struct rules *rules, hlc_ts read_ts)
{
    if (read_ts < h->read_ts) {
        rules_free(rules);
        return;
    }
    rules_free(h->rules);
    h->rules = rules;
    h->read_ts = read_ts;
}

/* An update from the store thread. The packed rules follow, unless they are unchanged since
 * `same_since`. */
struct rules_update {
    hlc_ts read_ts, same_since;
};

static void receive_rules(void *subscriber, slice data)
{
    struct history_node *h = CONTAINER_OF(subscriber, struct history_node, subscriber);
    struct rules_update  n;

    memcpy(&n, data.data, sizeof n);
    if (data.size > sizeof n)
        adopt_if_newer(h, rules_unpack(env_heap(h->env), slice_from(data, sizeof n)), n.read_ts);
    else if (h->read_ts >= n.same_since)
        h->read_ts = MAX(h->read_ts, n.read_ts);
}

/* Pushing the rules keeps sessions in step with the node's events and settings, and saves each
 * worker a read from the leaseholder. */
static void broadcast_rules(struct history_node *h, hlc_ts before, bool has_changed)
{
    SCOPED(buf) struct buf data = {.heap = env_heap(h->env)};
    struct rules_update    n = {h->read_ts, before};

    h->broadcast_ts = h->read_ts;
    if (list_empty(&h->workers))
        return;
    buf_append(&data, &n, sizeof n);
    if (has_changed)
        rules_pack(h->rules, &data);
    subscribers_hint(&h->workers, receive_rules, buf_slice(&data));
}

static status renew_copy(struct history_node *h)
{
    struct kv_span   span = records_of_rules();
    struct retention retention;
    bool             has_changed = true;
    hlc_ts           before = h->read_ts, now;

    TRY_RETURN(hlc_now(txn_system_clock(h->o.txns), &now));
    if (before != 0)
        TRY_RETURN(
            kv_refresh(h->kv, txn_system_next_id(h->o.txns), &span, 1, before, now, &has_changed));
    if (has_changed) {
        struct rules *rules;

        TRY_RETURN(records_read_rules(h, &now, &rules));
        adopt_if_newer(h, rules, now);
    }
    h->read_ts = MAX(h->read_ts, now);
    if (h->primary != NULL)
        return STATUS_OK;
    broadcast_rules(h, before, has_changed);
    rules_retention(h->rules, now, &retention);
    kv_set_retention(h->kv, &retention);
    return STATUS_OK;
}

status history_read_rules(struct history_node *h)
{
    hlc_ts asked = hlc_last(txn_system_clock(h->o.txns));
    status st;

    TRY_RETURN(env_mutex_lock(h->env, &h->refreshing, 0));
    st = h->read_ts > asked ? STATUS_OK : renew_copy(h);
    env_mutex_unlock(h->env, &h->refreshing);
    return st;
}

status history_refresh(struct txn_system *s)
{
    struct history_node *h = txn_system_history(s);

    if (h == NULL)
        return STATUS_OK;
    /* The first response advances this node's clock above all that the leaseholder has
     * committed. */
    TRY_RETURN(history_read_rules(h));
    return kv_is_alone(h->kv) ? STATUS_OK : history_read_rules(h);
}

status history_refresh_if_old(struct txn_system *s)
{
    const struct history_node *h = txn_system_history(s);

    return h != NULL && h->rules->cluster->has_window &&
                   h->read_ts > ts_before(history_now(h), RETENTION_GRACE_US / 2)
               ? STATUS_OK
               : history_refresh(s);
}

status history_follow(struct txn_system *s, uint64_t catalog_version)
{
    struct history_node *h = txn_system_history(s);

    if (h == NULL || (h->catalog_version == catalog_version && h->rules->cluster->has_window))
        return STATUS_OK;
    TRY_RETURN(history_read_rules(h));
    h->catalog_version = catalog_version;
    return STATUS_OK;
}

status history_transact(struct history_node *h, history_work_fn *fn, const void *arg,
                        hlc_ts *commit_ts)
{
    const struct txn_options options = {.isolation = TXN_READ_COMMITTED,
                                        .lock_timeout_us = 2 * HISTORY_TICK_US};

    for (int attempt = 1;; attempt++) {
        struct txn *t;
        hlc_ts      ts;
        status      st;

        TRY_RETURN(txn_begin(h->o.txns, &options, &t));
        st = fn(h, t, arg);
        if (st_ok(st) && txn_has_writes(t))
            st = txn_commit(t);
        ts = txn_commit_ts(t);
        txn_free(t);
        if (commit_ts != NULL)
            *commit_ts = ts;
        if (st_ok(st))
            return ts != 0 ? history_read_rules(h) : STATUS_OK;
        if ((status_code(st) != ST_SERIALIZATION && status_code(st) != ST_DEADLOCK) ||
            attempt == ATTEMPTS_MAX)
            return st;
        st_clear(st);
    }
}

/* ---- queries of the copy ---- */

hlc_ts history_oldest(struct txn_system *s, uint64_t storage_id)
{
    const struct history_node *h = txn_system_history(s);
    hlc_ts                     now = hlc_peek(txn_system_clock(s));

    return h != NULL ? rules_oldest(h->rules, storage_id, now) : now;
}

bool history_is_short(struct txn_system *s, hlc_ts ts)
{
    const struct history_node *h = txn_system_history(s);

    for (size_t i = 1; h != NULL && i < h->rules->count; i++)
        if (history_oldest(s, h->rules->sorted[i]->id) > ts)
            return true;
    return false;
}

static status before_beginning(hlc_ts oldest)
{
    SCOPED(buf) struct buf text = {0};

    format_time_us(&text, hlc_wall_us(oldest) + (hlc_logical(oldest) != 0));
    return status_detail(
        status_with_cause(
            status_new(
                ST_INVALID_PARAMETER_VALUE,
                "the cluster has no history yet at that time: the oldest readable time is %s",
                buf_cstr(&text)),
            CAUSE_HISTORY_LOST),
        "The cluster was bootstrapped then, or its upgrade was finalized, or all history was "
        "erased.");
}

status history_check(struct txn_system *s, uint64_t storage_id, hlc_ts ts)
{
    hlc_ts oldest;

    /* Fast path that avoids checking every window. */
    if (storage_id == HISTORY_CATALOG && ts >= history_oldest(s, HISTORY_ALL_TABLES))
        return STATUS_OK;
    oldest = history_oldest(s, storage_id);
    if (ts >= oldest)
        return STATUS_OK;
    if (txn_system_history(s) != NULL &&
        oldest == rules_bound(txn_system_history(s)->rules, HISTORY_CATALOG, BOUND_END))
        return before_beginning(oldest);
    if (history_has_shrunk(s, storage_id))
        return status_detail(retention_refusal(oldest),
                             "The window has shrunk, because a node ran low on space.");
    return retention_refusal(oldest);
}

uint64_t history_window_us(struct txn_system *s, uint64_t storage_id)
{
    const struct history_node *h = txn_system_history(s);

    return h != NULL ? rules_window_us(h->rules, storage_id) : 0;
}

hlc_ts history_windows_begin(struct txn_system *s)
{
    const struct history_node *h = txn_system_history(s);
    hlc_ts                     now = hlc_peek(txn_system_clock(s));

    return h != NULL ? rules_windows_begin(h->rules, now) : now;
}

bool history_has_shrunk(struct txn_system *s, uint64_t storage_id)
{
    const struct history_node *h = txn_system_history(s);

    return h != NULL &&
           rules_bound(h->rules, storage_id, BOUND_PRESSURE) >= history_oldest(s, storage_id);
}

/* ---- changing the rules ---- */

status history_set_window(struct txn *t, uint64_t storage_id, uint64_t window_us)
{
    struct history_node        *h = txn_system_history(txn_system_of(t));
    const struct storage_rules *own = h != NULL ? rules_of(h->rules, storage_id) : NULL;
    struct new_bound            reached = {storage_id, BOUND_WINDOW, 0, 0};

    if (h == NULL ||
        window_us == (own != NULL && own->has_window ? own->window_us : HISTORY_CLUSTER_WINDOW))
        return STATUS_OK;
    reached.at_least = rules_oldest(h->rules, storage_id, history_now(h));
    reached.lag_us = rules_window_us(h->rules, storage_id);
    TRY_RETURN(records_put_bound(t, reached));
    return records_put_window(t, storage_id, window_us);
}

status history_truncate(struct txn *t, uint64_t storage_id)
{
    return records_put_bound(t, (struct new_bound){storage_id, BOUND_END, 0, 0});
}

/* ---- the fibers ---- */

static void run_rounds(struct history_node *h, int fiber, status (*round)(struct history_node *))
{
    env_begin_request(h->env, 0, REQUEST_LOW);
    while (!h->is_stopping) {
        status st = round(h);
        bool   hurries = !st_ok(st) && h->read_ts == 0;

        /* Without a quorum, all that can be done is to retry. */
        if (status_code(st) == ST_CORRUPT)
            log_warn_limited(env_log(h->env), &h->warnings, "could not maintain history",
                             kv_status(st));
        st_clear(st);
        if (!h->is_stopping)
            st_clear(env_wait(h->env, &h->wakes[fiber],
                              env_deadline(h->env, hurries ? RETRY_US : HISTORY_TICK_US)));
    }
}

/* A worker reads the rules itself only if it has missed the store thread's updates. */
static status catch_up_with_primary(struct history_node *h)
{
    bool has_missed = h->read_ts == 0 || h->read_ts < h->expected_ts;

    h->expected_ts = h->primary->broadcast_ts;
    return has_missed ? history_read_rules(h) : STATUS_OK;
}

/* A watch is only a hint. Removing history needs the proof that no rule has committed up to a
 * recent time, which takes a read. The leaseholder of the rules removes retired storage. */
static bool needs_recent_rules(const struct history_node *h)
{
    return kv_wants_retention(h->kv) || leaseholder_range(h->kv, records_of_rules().start) != 0 ||
           h->read_ts < ts_before(history_now(h), IDLE_RENEWAL_US);
}

static status refresh_round(struct history_node *h)
{
    status st;

    if (h->primary != NULL)
        return catch_up_with_primary(h);
    if (h->read_ts != 0 && !kv_watch_take(h->watch) && !needs_recent_rules(h))
        return STATUS_OK;
    st = history_read_rules(h);
    if (!st_ok(st))
        kv_watch_note_read(h->watch, status_copy(st));
    return st;
}

static void refresher_main(struct env *env, void *h)
{
    (void)env;
    run_rounds(h, HISTORY_REFRESHER, refresh_round);
}

static void retention_worker_main(struct env *env, void *h)
{
    (void)env;
    run_rounds(h, HISTORY_RETENTION_WORKER, retention_worker_run);
}

static void on_cluster_change(void *ctx, uint64_t node_id, const char *setting)
{
    struct history_node *h = ctx;

    if (node_id == 0 && strcmp(setting, WINDOW_SETTING) == 0)
        env_signal(h->env, &h->wakes[HISTORY_RETENTION_WORKER]);
}

static status open_node(struct env *env, const struct history_options *options,
                        struct history_node *primary, struct history_node **out)
{
    struct history_node *h = heap_must_alloc(env_heap(env), 1, sizeof *h);
    status               st;

    *h = (struct history_node){.env = env,
                               .o = *options,
                               .kv = txn_system_kv(options->txns),
                               .primary = primary,
                               .rules = rules_new(env_heap(env)),
                               .warnings.interval_us = WARNING_US};
    env_mutex_init(&h->refreshing);
    umap_init(&h->readers, env_heap(env));
    for (int i = 0; i < HISTORY_FIBERS; i++)
        env_cond_init(&h->wakes[i]);
    txn_system_set_history(options->txns, h);
    list_init(&h->workers);
    buf_init(&h->workers_reads, env_heap(env));
    env_cond_init(&h->answered);
    if (primary != NULL) {
        subscriber_add(&h->subscriber, &primary->workers);
    } else {
        kv_await_retention(h->kv, &h->wakes[HISTORY_REFRESHER]);
        cluster_on_change(options->cluster, on_cluster_change, h);
        TRY(st, kv_watch_start(h->kv, records_of_rules(), &h->wakes[HISTORY_REFRESHER], &h->watch),
            fail);
    }
    TRY(st, env_spawn(env, "history rules", refresher_main, h, &h->fibers[HISTORY_REFRESHER]),
        fail);
    TRY(st,
        env_spawn(env, "retention worker", retention_worker_main, h,
                  &h->fibers[HISTORY_RETENTION_WORKER]),
        fail);
    if (primary == NULL)
        TRY(st, pressure_start(h), fail);
    *out = h;
    return STATUS_OK;

fail:
    history_close(h);
    return st;
}

status history_open(struct env *env, const struct history_options *options,
                    struct history_node **out)
{
    return open_node(env, options, NULL, out);
}

status history_open_for_worker(struct env *env, struct txn_system *txns,
                               struct history_node *primary, struct history_node **out)
{
    struct history_options o = primary->o;

    o.txns = txns;
    TRY_RETURN(open_node(env, &o, primary, out));
    st_clear(history_read_rules(*out)); /* its fiber retries */
    return STATUS_OK;
}

void history_close(struct history_node *h)
{
    if (h == NULL)
        return;
    h->is_stopping = true;
    if (h->primary == NULL)
        pressure_stop(h);
    else
        subscriber_remove(&h->subscriber);
    for (int i = 0; i < HISTORY_FIBERS; i++)
        if (h->fibers[i] != NULL)
            fiber_cancel(h->fibers[i]);
    for (int i = 0; i < HISTORY_FIBERS; i++)
        if (h->fibers[i] != NULL)
            fiber_join(h->fibers[i]);
    kv_watch_stop(h->watch);
    txn_system_set_history(h->o.txns, NULL);
    if (h->primary == NULL) {
        cluster_off_change(h->o.cluster, h);
        kv_await_retention(h->kv, NULL);
    }
    readers_free(h);
    buf_deinit(&h->workers_reads);
    env_cond_deinit(&h->answered);
    rules_free(h->rules);
    for (int i = 0; i < HISTORY_FIBERS; i++)
        env_cond_deinit(&h->wakes[i]);
    env_mutex_deinit(&h->refreshing);
    heap_free(h);
}
