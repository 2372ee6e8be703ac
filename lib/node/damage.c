/* How a running node reacts when its store is damaged or stops, or when the cluster refuses it. */
#include <unistd.h>

#include "cluster/membership.h"
#include "range/replica/replica_repair.h"
#include "range/replica/store.h"
#include "node/node_internal.h"

enum {
    PASS_AGAIN_US = 1000 * 1000,
    PASSES_MAX = 3,                        /* of one lease, each within that time of the last */
    DAMAGE_PATIENCE_US = 10 * 1000 * 1000, /* wait for nodes that could replace the store */
};

/* The next start may find the store damaged, and would have no other way to find the cluster. */
void damage_note_peers(struct node *n)
{
    status st = n->cluster != NULL && !is_in_memory(n)
                    ? rebuild_note_peers(n->env, n->options.store, n->cluster, &n->peers)
                    : STATUS_OK;

    if (!st_ok(st))
        log_warn(env_log(n->env), "could not save the list of peers", kv_status(st));
    st_clear(st);
}

void damage_keep_state(struct node *n)
{
    status st = n->cluster != NULL && !is_in_memory(n)
                    ? rebuild_keep_state(n->env, n->options.store, n->cluster, n->engine)
                    : STATUS_OK;

    if (!st_ok(st))
        log_error(env_log(n->env), "could not keep the state of the store", kv_status(st));
    st_clear(st);
}

uint64_t damage_count(const struct node *n)
{
    struct engine_stats stats;

    engine_stats(n->engine, &stats);
    return stats.damage;
}

/* Request a rebuild. Clients fail over to the other nodes, whose replicas are intact. Returns false
 * if the store is sound or can repair itself, or if the other nodes cannot do without this one. */
static bool request_rebuild(struct node *n)
{
    status st;

    if (n->is_damaged)
        return true;
    if (!n->is_started || n->store == NULL || n->options.on_damaged == NULL ||
        (store_repair_damage(n->store) != STORE_BEYOND_REPAIR && n->corrupt_us == 0) ||
        !rebuild_is_safe(n->store, cluster_self(n->cluster)))
        return false;
    n->is_damaged = true; /* before any yield, so that it is reported only once */
    store_abdicate(n->store);
    st = rebuild_mark(n->env, n->options.store);
    log_error(env_log(n->env), "the store is damaged; it is to be rebuilt from the other nodes",
              kv_u64("damage", damage_count(n)));
    if (!st_ok(st))
        log_error(env_log(n->env), "could not mark the damaged store", kv_status(st));
    n->is_damaged = st_ok(st); /* on failure, retry later */
    st_clear(st);
    if (n->is_damaged)
        n->options.on_damaged(n->options.on_store_stopped_ctx);
    return true;
}

/* The store has stopped permanently and can guarantee nothing, so the process exits; this is the
 * one place that does so deliberately. A restart reads back what is really on the disk. After
 * corruption, a restart would only hit the same damage, so damage_watch() has the other nodes
 * replace the store instead. */
void damage_on_store_stopped(void *ctx, status reason)
{
    struct node *n = ctx;

    if (status_code(reason) == ST_CORRUPT && n->options.on_damaged != NULL) {
        n->corrupt_us = env_mono_us(n->env);
        return;
    }
    log_error(env_log(n->env), "the store stopped; restart the node when the disk is sound",
              kv_status(reason));
    if (n->options.on_store_stopped == NULL)
        _exit(1);
    n->options.on_store_stopped(n->options.on_store_stopped_ctx, reason);
}

static void report_repair(struct node *n)
{
    if (!n->is_started || n->store == NULL || n->is_damaged ||
        n->is_repairing == (damage_count(n) > 0))
        return;
    n->is_repairing = !n->is_repairing;
    events_add(cluster_events(n->cluster), n->is_repairing ? EVENT_PROBLEM : EVENT_RANGE_REPAIRED,
               cluster_self(n->cluster), 0, "%s",
               n->is_repairing ? "an SSTable is corrupt; check the disk"
                               : "no corrupt SSTable is left");
}

/* A stopped store receives nothing from other nodes, because its clock has stopped too. So if the
 * others cannot do without this node, or appear not to, the store is reopened after a while. It can
 * serve until it hits the damage again, and the others may be back by then. There may be no
 * operator to restart it. */
void damage_watch(struct node *n)
{
    report_repair(n);
    if (request_rebuild(n) || n->corrupt_us == 0 ||
        env_mono_us(n->env) - n->corrupt_us < DAMAGE_PATIENCE_US)
        return;
    log_error(env_log(n->env), "the store is damaged, and too few other nodes are there to replace "
                               "it; opening it again");
    n->is_damaged = true; /* report it only once */
    n->options.on_damaged(n->options.on_store_stopped_ctx);
}

/* Until it is repaired or replaced, the store keeps voting, but transfers the range's lease to
 * another store. If the lease keeps returning, the others are damaged too, and the client gets the
 * error. */
bool damage_on_read(void *ctx, uint64_t range_id)
{
    struct node *n = ctx;
    unsigned     passes;

    if (request_rebuild(n))
        return true;
    if (!n->is_started || n->store == NULL || damage_count(n) == 0)
        return false;
    if (n->passed_range != range_id || env_mono_us(n->env) >= n->passed_us + PASS_AGAIN_US)
        n->passes = 0;
    passes = n->passes; /* concurrent readers count once */
    if (passes == PASSES_MAX || !rebuild_pass_lease(n->store, n->rpc, n->cluster, range_id))
        return false;
    n->passes = passes + 1;
    n->passed_range = range_id;
    n->passed_us = env_mono_us(n->env);
    return true;
}

void damage_retire_former(struct env *env, void *arg)
{
    struct node *n = arg;

    rebuild_retire_former(env, n->options.store, n->cluster, n->txns, &n->former);
}

static void end_for_good(struct node *n, status reason)
{
    if (n->options.on_expelled == NULL)
        _exit(1);
    n->options.on_expelled(n->options.on_store_stopped_ctx, reason);
}

/* The open log would keep accepting commits that no restart can read. And a restart would bootstrap
 * a new cluster in its place. */
void damage_on_removed(struct node *n, status reason)
{
    log_error(env_log(n->env), "the directory of the store is gone, so the node ends",
              kv_status(reason));
    end_for_good(n, reason);
}

void damage_on_expelled(void *ctx, status reason)
{
    struct node *n = ctx;

    log_error(env_log(n->env), "the cluster refuses this node", kv_status(reason));
    if (rpc_was_declared_lost(reason) && n->options.on_damaged != NULL && n->is_started) {
        n->is_damaged = true; /* report it only once */
        if (n->store != NULL)
            store_abdicate(n->store);
        n->options.on_damaged(n->options.on_store_stopped_ctx);
        return;
    }
    end_for_good(n, reason);
}
