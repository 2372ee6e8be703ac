#include "node/workers.h"

#include <stdio.h>

#include "base/assert.h"
#include "cluster/zones/zones_worker.h"
#include "env/request.h"
#include "env/time_slices.h"
#include "env/fiber_stop.h"
#include "env/tls/tls_worker.h"
#include "env/worker.h"
#include "retention/service.h"
#include "pgwire/server.h"
#include "forward/forward.h"
#include "sql/catalog/cache/workers.h"
#include "sql/session/server/workers.h"
#include "txn/workers.h"

enum {
    REPORT_US = 100 * 1000, /* closed timestamps must learn of a transaction within 400 ms */
    /* A worker that has had no transaction for a while wakes less often. */
    IDLE_FROM_US = 1000 * 1000,
    IDLE_REPORT_US = 500 * 1000,
};

/* The layers in the order in which they start. The struct is on the store thread's heap, but only
 * the worker accesses the layers. */
struct node_worker {
    const struct node   *node;
    struct env          *env;
    status               failure; /* of the start */
    struct txn_system   *txns;
    struct history_node *history;
    struct zones        *zones;
    struct catalog      *catalog;
    struct sql_server   *sql;
    struct fiber        *reporter, *follower;
    struct env_cond      behind; /* wakes follower_main() */
    struct tls          *tls;
};

static status advise_fewer(status st)
{
    return status_hint(
        st, "Lower --workers, or raise the limits of threads, open files and address space.");
}

/* ---- on the worker ---- */

static void reporter_main(struct env *env, void *arg)
{
    struct node_worker *w = arg;
    uint64_t            idle_from_us = 0;

    while (!env_cancelled(env)) {
        uint64_t now_us = env_mono_us(env);

        txn_system_report(w->txns);
        sql_server_report(w->sql);
        if (catalog_has_invalidations(w->catalog))
            env_signal(env, &w->behind);
        st_clear(now_us < idle_from_us ? env_sleep_us(env, REPORT_US)
                                       : txn_system_await_use(w->txns, now_us + IDLE_REPORT_US));
        if (txn_system_is_in_use(w->txns))
            idle_from_us = env_mono_us(env) + IDLE_FROM_US;
    }
}

static void hear_of_news(void *worker, UNUSED slice data)
{
    struct node_worker *w = worker;

    env_signal(w->env, &w->behind);
}

/* With a stale cache, logins need a quorum, so an idle worker must catch up too. */
static void follower_main(struct env *env, void *arg)
{
    struct node_worker *w = arg;

    while (!env_cancelled(env)) {
        st_clear(catalog_follow_workers(w->catalog));
        st_clear(env_wait(env, &w->behind, 0));
    }
}

static status open_layers(struct env *env, struct node_worker *w)
{
    const struct node *n = w->node;
    struct router     *router = NULL;

    env_cond_init(&w->behind);
    TRY_RETURN(advise_fewer(env_reserve_big_stack(env)));
    w->txns = txn_system_for_worker(env, n->txns);
    TRY_RETURN(history_open_for_worker(env, w->txns, n->history, &w->history));
    TRY_RETURN(zones_open_for_worker(env, w->txns, n->zones, &w->zones));
    TRY_RETURN(node_open_catalog(n, env, w->txns, &w->catalog));
    TRY_RETURN(sql_server_for_worker(env, w->catalog, w->txns, n->sql, &w->sql));
    TRY_RETURN(env_spawn_service(env, "worker reports", reporter_main, w, &w->reporter));
    TRY_RETURN(env_spawn_service(env, "catalog follower", follower_main, w, &w->follower));
    if (n->tls != NULL)
        w->tls = tls_new_for_worker(env, n->tls);
    if (n->forwarder != NULL)
        TRY_RETURN(forwarder_add_worker(env, w->sql, n->forwarder, &router));
    return pgwire_server_add_worker(env, n->pgwire, w->sql, w->tls, router);
}

static void open_main(struct env *env, void *arg)
{
    struct node_worker *w = arg;

    w->failure = open_layers(env, w);
}

static void close_main(struct env *env, void *arg)
{
    struct node_worker *w = arg;

    (void)env;
    tls_free(w->tls);
    fiber_stop(w->follower);
    fiber_stop(w->reporter);
    sql_server_free(w->sql);
    catalog_close(w->catalog);
    zones_close(w->zones);
    history_close(w->history);
    txn_system_free(w->txns);
}

/* ---- on the store thread ---- */

static status start_worker(struct node *n, struct node_worker *w)
{
    char   labels[24];
    status st;

    w->node = n;
    TRY_RETURN(advise_fewer(worker_start(n->env, &w->env)));
    n->worker_count++;
    snprintf(labels, sizeof labels, "worker=\"%u\"", worker_number(w->env));
    env_register_metrics(w->env, n->metrics, labels);
    env_call(w->env, open_main, w);
    st =
        st_ok(w->failure) ? STATUS_OK : status_copy(w->failure); /* it outlives the worker's heap */
    st_clear(w->failure);
    return st;
}

/* Wake the workers after a catalog change. An idle worker polls too rarely. */
static void news_main(struct env *env, void *arg)
{
    struct node *n = arg;
    uint64_t     told = 0;

    while (!env_cancelled(env)) {
        uint64_t news = catalog_invalidations(n->catalog);

        for (unsigned i = 0; news != told && i < n->worker_count; i++)
            env_notify(n->workers[i].env, hear_of_news, &n->workers[i], SLICE_EMPTY);
        told = news;
        st_clear(catalog_follow_workers(n->catalog)); /* logins read this thread's cache too */
        st_clear(env_sleep_us(env, REPORT_US));
    }
}

status workers_start(struct node *n)
{
    if (n->options.workers <= 1)
        return STATUS_OK;
    n->workers = heap_must_alloc(env_heap(n->env), n->options.workers, sizeof *n->workers);
    n->control.workers =
        heap_must_alloc(env_heap(n->env), n->options.workers, sizeof *n->control.workers);
    for (struct node_worker *w = n->workers; w < n->workers + n->options.workers; w++) {
        TRY_RETURN(start_worker(n, w));
        n->control.workers[n->control.worker_count++] =
            (struct sql_worker){.env = w->env, .sql = w->sql};
    }
    return env_spawn_service(n->env, "worker wake-ups", news_main, n, &n->worker_news);
}

void workers_close(struct node *n)
{
    ASSERT(n->control.sql_request_count == 0);
    n->control.worker_count = 0;
    fiber_stop(n->worker_news);
    for (unsigned i = 0; i < n->worker_count; i++)
        env_call(n->workers[i].env, close_main, &n->workers[i]);
}

void workers_stop(struct node *n)
{
    while (n->worker_count > 0) {
        struct env *env = n->workers[--n->worker_count].env;

        metrics_remove(n->metrics, env_metrics(env));
        worker_stop(env);
    }
    heap_free(n->control.workers);
    heap_free(n->workers);
}

struct sql_server *node_worker_sql(const struct node *n, unsigned position)
{
    return position < n->worker_count ? n->workers[position].sql : NULL;
}
