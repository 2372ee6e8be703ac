/* The node's lease on the catalog head, which validates its cache without an RPC. See head.h.
 *
 * One fiber checks the head on behalf of all sessions, so cancelling a statement does not affect
 * the others. A check validates the cache for every caller that requested it before it began, even
 * if it obtains no lease. */
#include "env/store_thread.h"
#include "env/request.h"
#include "env/fiber_stop.h"
#include "kv/catalog_lease.h"
#include "kv/kv.h"
#include "rpc/distance.h"
#include "rpc/reachability.h"
#include "sql/catalog/cache/head.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/catalog/history/catalog_snapshot.h"
#include "env/spans.h"

enum {
    /* The duration of a lease without a watch. Part of the protocol between nodes. */
    LEASE_US = 300 * 1000,
    NEAR_REVIEW_US = 1000 * 1000,
    IDLE_US = 20 * 1000 * 1000, /* in a large cluster, renewals end this long after a request */
    FAILURE_SHARED_US = 5 * 1000 * 1000,
};

static struct kv *kv_of(const struct catalog *c)
{
    return txn_system_kv(c->txns);
}

/* ---- revoking leases ---- */

void lease_forget(struct catalog *c)
{
    c->lease.end_us = c->lease.renew_us = 0;
    c->lease.published_renew_us = 0;
}

static void give_up(struct catalog *c)
{
    lease_forget(c);
    c->lease.revocations++;
}

static void on_recall(void *ctx)
{
    struct catalog *c = ctx;

    if (!c->lease.ignores_revocations)
        give_up(c);
}

STORE_THREAD_CALL_VOID(give_up, (struct catalog *, c));

void head_lease_end(struct catalog *c)
{
    if (c->node_catalog != NULL)
        give_up_on_store_thread(c->node_catalog);
    else
        give_up(c);
}

/* ---- checking the head ---- */

/* *out is NULL when a change is about to commit. */
static status read_under_lock(struct catalog *c, struct arena *a, catalog_head **out)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_begin(c->txns, NULL, &t));
    st = head_lock(t, LOCK_SHARE, LOCK_SKIP, a, out);
    txn_free(t);
    if (status_code(st) != ST_SERIALIZATION)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status check_head(struct catalog *c)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    uint64_t                    began_us = env_mono_us(c->env), revocations = c->lease.revocations;
    uint64_t                    end_us = began_us + LEASE_US;
    bool                        watches = kv_has_catalog_leases(kv_of(c));
    catalog_head               *h = NULL;
    slice                       value;

    if (!watches)
        TRY_RETURN(read_under_lock(c, a, &h));
    else if ((end_us = kv_watch_head(kv_of(c), a, &value)) != 0)
        TRY_RETURN(head_decode(a, value, &h));
    if (h == NULL || h->version != c->head_version || c->noted != c->refreshed ||
        snapshots_are_in_use(c))
        TRY_RETURN(catalog_refresh(c));
    if (h == NULL)
        return STATUS_OK;
    /* Without peers, the only other caches are those of this node's workers, which revoke the lease
     * directly. */
    if (!watches && (kv_rpc(kv_of(c)) != NULL || !c->has_workers))
        return STATUS_OK;
    if (revocations == c->lease.revocations && c->noted == c->refreshed) {
        c->lease.end_us = end_us;
        c->lease.renew_us = began_us + (end_us - began_us) / 2;
        c->lease.published_version = c->version;
        c->lease.published_renew_us = c->lease.renew_us;
    }
    return STATUS_OK;
}

/* If nodes are far apart, an idle node renews its lease too, so that no statement waits for it.
 * Recent historical reads need a check that is newer than their timestamp. Without such renewals,
 * the returned time is never reached. */
static uint64_t next_check_us(const struct catalog *c, uint64_t last_us, uint64_t idle_from_us)
{
    const struct rpc *rpc = kv_rpc(kv_of(c));

    if (rpc_farthest_us(rpc) == 0 || !kv_has_catalog_leases(kv_of(c)) ||
        (!rpc_expects_reports(rpc) && last_us >= idle_from_us && !snapshots_are_in_use(c)))
        return env_deadline(c->env, NEAR_REVIEW_US);
    if (c->lease.end_us == 0 || snapshots_are_in_use(c))
        return last_us + LEASE_US;
    return last_us + kv_catalog_lease_us(kv_of(c)) / 3;
}

static void renewer_main(struct env *env, void *arg)
{
    struct catalog       *c = arg;
    struct catalog_lease *l = &c->lease;
    uint64_t              began_us = 0, idle_from_us = 0;

    while (!env_cancelled(env)) {
        uint64_t due_us = next_check_us(c, began_us, idle_from_us);

        if (l->begun >= l->wanted && env_mono_us(env) < due_us) {
            st_clear(env_wait(env, &l->wake, due_us));
            continue;
        }
        began_us = env_mono_us(env);
        if (l->begun < l->wanted)
            idle_from_us = began_us + IDLE_US;
        l->begun++;
        status st = check_head(c);

        st_clear(l->result);
        l->result = st;
        l->ended = l->begun;
        env_broadcast(env, &l->done);
    }
}

static status request_check(struct catalog *c, uint64_t number)
{
    struct catalog_lease *l = &c->lease;

    if (l->renewer == NULL) {
        TRY_RETURN(env_spawn_service(c->env, "catalog-lease", renewer_main, c, &l->renewer));
        fiber_set_priority(l->renewer, ENV_PRIORITY_IO);
    }
    l->wanted = MAX(l->wanted, number);
    env_signal(c->env, &l->wake);
    return STATUS_OK;
}

static status validate_for_worker(struct catalog *c, uint64_t deadline_us, uint64_t *version)
{
    TRY_RETURN(catalog_validate_until(c, deadline_us));
    *version = c->version;
    return STATUS_OK;
}

STORE_THREAD_CALL(status, validate_for_worker, (struct catalog *, c), (uint64_t, deadline_us),
                  (uint64_t *, version));

/* A refresh that begins after the store thread has reached a version finds everything in that
 * version. */
static status validate_on_worker(struct catalog *c, uint64_t deadline_us)
{
    const struct catalog_lease *l = &c->node_catalog->lease;
    uint64_t                    version = 0;

    if (LIKELY(env_mono_us(c->env) < l->published_renew_us &&
               l->published_version == c->node_catalog_version))
        return STATUS_OK;
    TRY_RETURN(validate_for_worker_on_store_thread(c->node_catalog, deadline_us, &version));
    if (version <= c->node_catalog_version)
        return STATUS_OK;
    while (c->recoveries < c->node_catalog->recoveries)
        catalog_note_recovery(c);
    TRY_RETURN(catalog_refresh(c));
    c->node_catalog_version = MAX(c->node_catalog_version, version);
    return STATUS_OK;
}

status catalog_validate_until(struct catalog *c, uint64_t deadline_us)
{
    struct catalog_lease *l = &c->lease;
    uint64_t              now, mine = l->begun + 1;

    if (!c->shared)
        return STATUS_OK;
    if (c->node_catalog != NULL)
        return validate_on_worker(c, deadline_us);
    now = env_mono_us(c->env);
    if (LIKELY(now < l->renew_us))
        return STATUS_OK;
    if (now < l->end_us)
        return request_check(c, l->ended + 1);
    do {
        TRY_RETURN(request_check(c, l->ended + 1));
        TRY_RETURN(env_wait_as(c->env, SPAN_SYSTEM_DATA, &l->done, deadline_us));
        /* After a wait, report the failure of an earlier check, or the statement would wait for two
         * checks. */
        if (!st_ok(l->result) &&
            (l->ended >= mine || env_mono_us(c->env) > now + FAILURE_SHARED_US))
            return status_copy(l->result);
    } while (l->ended < mine && now >= l->end_us);
    return STATUS_OK;
}

/* ---- lifecycle ---- */

void catalog_share(struct catalog *c)
{
    c->shared = true;
    hot_keys_listen(c);
    env_cond_init(&c->lease.wake);
    env_cond_init(&c->lease.done);
    kv_on_head_recall(kv_of(c), on_recall, c);
    if (kv_rpc(kv_of(c)) != NULL)
        st_clear(request_check(c, 0)); /* starts the renewer; else the first statement does */
}

void catalog_plant_stale_lease(struct catalog *c)
{
    c->lease.ignores_revocations = true;
}

void lease_close(struct catalog *c)
{
    if (!c->shared)
        return;
    fiber_stop(c->lease.renewer);
    kv_on_head_recall(kv_of(c), NULL, NULL);
    st_clear(c->lease.result);
    env_cond_deinit(&c->lease.wake);
    env_cond_deinit(&c->lease.done);
}
