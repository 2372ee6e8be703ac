/* The node's periodic fiber: watches disk space, descriptors, damage and the clock. */
#include "node/node.h"
#include "base/log.h"
#include "control/monitor/throughput.h"
#include "env/env.h"
#include "env/file.h"
#include "env/process.h"
#include "hlc/hlc.h"
#include "cluster/claim.h"
#include "cluster/health.h"
#include "node/crash_notes.h"
#include "node/node_internal.h"
#include "pgwire/server.h"
#include "rpc/distance.h"
#include "sql/session/session.h"

enum {
    CLOCK_UPKEEP_US = 100 * 1000,
    DISK_LOOK_TURNS = 20, /* upkeep iterations between two checks of free disk space */
    CONNECTIONS_SHED = 4, /* per iteration, ten times a second, while descriptors are short */
};

/* The engine logs a full disk only when a write fails, and its log may have space for a long
 * time. */
static void check_disk(struct node *n)
{
    bool   was_full = n->disk_size > 0 && n->disk_free == 0;
    status st;

    if (is_in_memory(n))
        return;
    st = env_disk_space(n->env, n->options.store, &n->disk_free, &n->disk_size);
    if (status_code(st) == ST_UNDEFINED_FILE && n->is_started)
        damage_on_removed(n, st);
    st_clear(st);
    if (was_full && n->disk_free > 0)
        log_info(env_log(n->env), "the disk has space again", kv_str("store", n->options.store));
    else if (!was_full && n->disk_size > 0 && n->disk_free == 0)
        log_error(env_log(n->env), "the disk has no space left", kv_str("store", n->options.store));
}

void node_on_cluster_change(void *ctx, uint64_t node_id, const char *setting)
{
    struct node *n = ctx;

    if (node_id == 0 && setting != NULL)
        lost_nodes_on_setting(n, setting);
    n->peers_are_stale = true;
    env_signal(n->env, &n->upkeep_wake);
}

/* The store needs more and more files, while clients keep their connections open. */
static void leave_descriptors(struct node *n)
{
    size_t ended;

    if (n->pgwire == NULL || !env_short_of_descriptors(n->env))
        return;
    ended = pgwire_server_shed(n->pgwire, CONNECTIONS_SHED);
    if (ended > 0)
        log_warn_limited(env_log(n->env), &n->shed_limit,
                         "few descriptors are left: idle connections were ended; raise the limit "
                         "of open files",
                         kv_u64("connections", ended));
}

/* New sessions are refused at their login. This ends those that were faster than the claim. */
static void obey_claim(struct node *n)
{
    status st;

    if (n->is_claimed || !n->is_started || n->sql == NULL ||
        st_ok(st = cluster_check_claim(n->cluster)))
        return;
    n->is_claimed = true;
    log_error(env_log(n->env), "the node refuses clients", kv_status(st),
              kv_str("hint", status_fields(st)->hint));
    st_clear(st);
    sql_server_drain(n->sql);
}

/* Only the control plane reports this. */
static void note_throughput(struct node *n)
{
    struct sql_counters  counters;
    struct process_usage process;
    uint64_t             wall_us;

    if (n->http == NULL || n->control.sql == NULL || n->control.is_stopping)
        return;
    wall_us = env_wall_us(n->env);
    if (!throughput_is_due(n->control.throughput, wall_us))
        return;
    sql_server_counters(n->sql, &counters);
    process = env_process_load(n->env);
    throughput_note(n->control.throughput, wall_us, &counters, &process,
                    (struct throughput_levels){n->disk_size - MIN(n->disk_size, n->disk_free),
                                               env_disk_sync_us(n->env),
                                               rpc_longest_round_trip_us(n->control.rpc)});
}

void node_upkeep(struct env *env, void *arg)
{
    struct node *n = arg;

    for (unsigned turn = 0;; turn++) {
        uint64_t deadline_us;
        status   st;

        if (turn % DISK_LOOK_TURNS == 0)
            check_disk(n);
        crashes_note_memory(env, n->sql);
        if (turn % DISK_LOOK_TURNS == 0 || n->peers_are_stale) {
            n->peers_are_stale = false;
            damage_keep_state(n);
            damage_note_peers(n);
            crashes_note_nodes(n->cluster);
        }
        damage_watch(n);
        obey_claim(n);
        leave_descriptors(n);
        note_throughput(n);
        deadline_us = env_deadline(env, CLOCK_UPKEEP_US);
        st = env_wait(env, &n->upkeep_wake, deadline_us);
        if (status_code(st) == ST_CANCELLED) { /* the node is stopping */
            st_clear(st);
            return;
        }
        if (!st_ok(st))
            health_note_timer(n->control.health, n->control.cluster, n->control.rpc, deadline_us);
        st_clear(st);
        st = hlc_maintain(n->clock);
        if (!st_ok(st))
            log_warn(env_log(env), "could not move the clock's bound ahead", kv_status(st));
        st_clear(st);
        node_clock_watch(n);
    }
}
