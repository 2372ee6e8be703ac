#include "tests/common/txn_worker.h"

#include "env/worker.h"
#include "kv/gateway/gateway.h"
#include "kv/store/kv_store.h"
#include "tests/common/test.h"
#include "txn/workers.h"

enum { WORKER_REPORT_US = 100 * 1000 };

struct client {
    struct txn_system *txns;
    txn_worker_fn     *fn;
    void              *arg;
};

static void client_main(struct env *env, void *arg)
{
    const struct client *c = arg;

    c->fn(env, c->txns, c->arg);
}

static void reporter_main(struct env *env, void *txns)
{
    for (;; st_clear(env_sleep_us(env, WORKER_REPORT_US)))
        txn_system_report(txns);
}

static void open_main(struct env *env, void *arg)
{
    struct client *c = heap_must_alloc(env_heap(env), 1, sizeof *c);

    *c = *(const struct client *)arg;
    c->txns = txn_system_for_worker(env, c->txns);
    assert_st_ok(env_spawn(env, "reporter", reporter_main, c->txns, NULL));
    assert_st_ok(env_spawn(env, "client", client_main, c, NULL));
}

void txn_worker_start(struct env *store_env, struct txn_system *txns, txn_worker_fn *fn, void *arg)
{
    struct env *worker;

    assert_st_ok(worker_start(store_env, &worker));
    env_call(worker, open_main, &(struct client){txns, fn, arg});
}

uint64_t txn_worker_reads(const struct kv *kv)
{
    return metric_get(&kv->store->fast_settings.metrics.reads);
}

uint64_t txn_worker_locks(const struct kv *kv)
{
    return metric_get(&kv->store->fast_settings.metrics.locks);
}

uint64_t txn_worker_direct_reads(const struct kv *kv)
{
    return metric_get(&kv->follower_metrics.direct_reads);
}
