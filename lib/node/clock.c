/* The node's clock: its persisted upper bound, and recovery after a clock jump. */
#include <inttypes.h>

#include "cluster/membership.h"
#include "env/clock_ahead.h"
#include "env/disk_stall.h"
#include "env/fiber_stop.h"
#include "env/file.h"
#include "env/store_thread.h"
#include "node/node_internal.h"
#include "rpc/reachability.h"

enum {
    CLOCK_PROOF_US = 2500 * 1000, /* within this, all nodes have reported their time again */
    SECOND_US = 1000 * 1000,
    WRONG_DATE_US = 60 * SECOND_US, /* a shorter wait needs no operator */
    CLOCK_BOUND_AHEAD_US = 500 * 1000,
    CLOCK_BOUND_FULL_AHEAD_US = 3 * 1000 * 1000, /* on a full disk, where log space is scarce */
    CLOCK_BOUND_SLOW_AHEAD_US = 25 * SECOND_US,  /* at most, on a slow disk */
};

/* ---- the clock's persisted bound lives in the engine, as an unversioned key ---- */

#define CLOCK_BOUND_KEY SLICE_LIT("clock-bound")

static uint64_t wall_us(void *ctx)
{
    return env_wall_us(ctx);
}

static uint64_t mono_us(void *ctx)
{
    return env_mono_us(ctx);
}

/* On a full disk the bound is written further ahead and less often, so that the remaining log space
 * lasts for hours. On a slow disk it must still be in the future when its sync ends, or the clock
 * would wait forever. After a crash, the next start waits correspondingly longer. */
static uint64_t further_ahead_us(const struct node *n)
{
    uint64_t us = SYNCS_PER_WRITE * env_disk_delay_us(n->env);
    /* A bound must last until the next one is durable: for two writes and the pause between them.
     * A start must not add that to the bound which it has found. */
    uint64_t sustained_us = n->clock_keeper != NULL
                                ? (2 * SYNCS_PER_WRITE + 1) * env_disk_sustained_delay_us(n->env)
                                : 0;

    if (engine_state(n->engine) == ENGINE_READ_ONLY || us > CLOCK_BOUND_FULL_AHEAD_US)
        us = CLOCK_BOUND_FULL_AHEAD_US;
    sustained_us = MIN(sustained_us, (uint64_t)CLOCK_BOUND_SLOW_AHEAD_US);
    return MAX(us, sustained_us);
}

/* The clock commits several times a second, so this is where /ready detects a stalled store. */
static status commit_bound(struct node *n, struct engine_batch *b)
{
    status st;

    if (n->clock_writers++ == 0)
        n->control.store_waits_us = env_mono_us(n->env);
    st = engine_commit(n->engine, b, true);
    n->control.store_waits_us = --n->clock_writers > 0 ? env_mono_us(n->env) : 0;
    return st;
}

/* Several fibers may run this concurrently. The written bound only increases. */
static status write_bound(struct node *n, hlc_ts bound)
{
    struct engine_batch b;
    char                value[8];
    uint64_t            ahead_us = further_ahead_us(n);
    status              st;

    bound = MAX(bound, hlc_make(hlc_wall_us(bound) + ahead_us, 0));
    n->clock_bound = MAX(n->clock_bound, bound);
    bound = n->clock_bound;
    put_u64le(value, bound);
    engine_batch_init(&b, env_heap(n->env));
    st = engine_batch_put_meta(&b, CLOCK_BOUND_KEY, slice_make(value, sizeof value));
    if (st_ok(st) && n->clock == NULL) /* the first bound of this start, from hlc_new() */
        st = cluster_keep_bound(n->env, n->engine, &n->clock_bound_found, &b);
    if (st_ok(st))
        st = commit_bound(n, &b);
    engine_batch_deinit(&b);
    if (st_ok(st))
        n->clock_bound_durable = MAX(n->clock_bound_durable, bound);
    return st;
}

/* The clock asks for a new bound shortly before it needs one, which is too late on a slow disk.
 * This fiber then renews the bound continuously. Its syncs also show when the disk recovers. */
static void keep_bound_ahead(struct env *env, void *arg)
{
    struct node *n = arg;

    while (!env_cancelled(env)) {
        if (env_disk_delay_us(env) == 0 || engine_state(n->engine) != ENGINE_RUNNING) {
            st_clear(env_wait(env, &n->clock_keeper_wake, 0));
            continue;
        }
        st_clear(
            write_bound(n, hlc_make(hlc_wall_us(hlc_peek(n->clock)) + CLOCK_BOUND_AHEAD_US, 0)));
        st_clear(env_sleep_us(env, DISK_DELAY_LEAST_US + env_disk_sustained_delay_us(env)));
    }
}

static status persist_bound(void *ctx, hlc_ts bound)
{
    struct node *n = ctx;

    if (n->clock_keeper != NULL && env_disk_delay_us(n->env) > 0)
        env_signal(n->env, &n->clock_keeper_wake);
    return bound <= n->clock_bound_durable ? STATUS_OK : write_bound(n, bound);
}

STORE_THREAD_CALL(status, persist_bound, (void *, ctx), (hlc_ts, bound));

/* All workers share one clock. */
static status persist_from_anywhere(void *ctx, hlc_ts bound)
{
    return VIA_STORE_THREAD(persist_bound)(ctx, bound);
}

/* ---- a store that is ahead of the wall clock ---- */

static uint64_t lead_us(hlc_ts bound, uint64_t now_us)
{
    return hlc_wall_us(bound) - MIN(hlc_wall_us(bound), now_us);
}

/* The option would harm a healthy store just as the wrong date did, so it must match the store. */
static status check_clock_ahead(const struct node *n, hlc_ts bound)
{
    uint64_t needed_us = lead_us(bound, env_machine_wall_us(n->env));

    if (env_clock_ahead_us() == 0)
        return STATUS_OK;
    if (needed_us <= CLOCK_BOUND_AHEAD_US + CLOCK_BOUND_FULL_AHEAD_US)
        return status_hint(status_new(ST_CONFIG_ERROR, "the store is not ahead of the clock"),
                           "Start without --clock-ahead.");
    if (env_clock_ahead_us() > 2 * needed_us + WRONG_DATE_US)
        return status_hint(
            status_new(ST_CONFIG_ERROR, "--clock-ahead is far more than the store needs"),
            "Use --clock-ahead %" PRIu64 "s.", needed_us / SECOND_US + 1);
    return STATUS_OK;
}

static void explain_wait(const struct node *n, hlc_ts bound)
{
    SCOPED(buf) struct buf hint = {0};

    buf_printf(&hint,
               "correct the machine's date; if it is right, restart with linera-node "
               "--clock-ahead %" PRIu64 "s and see 'A wrong date' in man linera-runbook",
               lead_us(bound, env_machine_wall_us(n->env)) / SECOND_US + 1);
    log_warn(env_log(n->env), "the wall clock is behind the store's newest data; waiting",
             kv_u64("wait_us", lead_us(bound, env_wall_us(n->env))),
             kv_str("hint", buf_cstr(&hint)));
}

/* The machine may have booted with an old date that its time service is about to correct. So this
 * polls. It runs before the hybrid clock exists, because that clock would stop at such a jump. */
static status await_date(const struct node *n, hlc_ts bound)
{
    if (lead_us(bound, env_wall_us(n->env)) <= WRONG_DATE_US)
        return STATUS_OK;
    explain_wait(n, bound);
    while (lead_us(bound, env_wall_us(n->env)) > 0)
        TRY_RETURN(env_sleep_us(n->env, SECOND_US / 4));
    return STATUS_OK;
}

/* ---- starting ---- */

status node_clock_start(struct node *n)
{
    bool                durable = strcmp(n->options.store, "mem:") != 0;
    struct engine_value v;
    struct hlc_options  o = {.wall_us = wall_us,
                             .mono_us = mono_us,
                             .source_ctx = n->env,
                             .max_offset_us = n->options.max_clock_offset_us,
                             .persist = durable ? persist_from_anywhere : NULL,
                             .persist_ctx = n,
                             .bound_ahead_us = CLOCK_BOUND_AHEAD_US,
                             .log = env_log(n->env)};

    TRY_RETURN(engine_get_meta(n->engine, NULL, CLOCK_BOUND_KEY, &v));
    if (v.found && v.value.size == 8)
        o.bound = n->clock_bound_found = n->clock_bound = n->clock_bound_durable =
            get_u64le(v.value.data);
    else if (v.found)
        return status_new(ST_CORRUPT, "the store's clock bound has %zu bytes instead of 8",
                          v.value.size);
    TRY_RETURN(check_clock_ahead(n, o.bound));
    TRY_RETURN(await_date(n, o.bound));
    TRY_RETURN(hlc_new(env_heap(n->env), &o, &n->clock));
    hlc_register_metrics(n->clock, n->metrics, NULL);
    /* After a crash the clock starts above any timestamp that it may have issued. That is ahead of
     * the wall clock by the remainder of the bound, so this waits for at most a quarter of a
     * second, unless the disk was slow or full. */
    for (uint64_t us; (us = hlc_ready_in_us(n->clock)) > 0;) {
        if (us > CLOCK_BOUND_AHEAD_US)
            log_warn(env_log(n->env), "the wall clock is behind the store's newest data; waiting",
                     kv_u64("wait_us", us));
        TRY_RETURN(env_sleep_us(n->env, us));
    }
    env_cond_init(&n->clock_keeper_wake);
    return durable ? env_spawn(n->env, "clock bound", keep_bound_ahead, n, &n->clock_keeper)
                   : STATUS_OK;
}

status node_clock_catch_up(const struct node *n)
{
    uint64_t us = lead_us(hlc_peek(n->clock), env_wall_us(n->env));

    return us > 0 ? env_sleep_us(n->env, MIN(us, (uint64_t)CLOCK_BOUND_AHEAD_US)) : STATUS_OK;
}

void node_clock_stop(struct node *n)
{
    if (n->clock_keeper == NULL)
        return;
    fiber_stop(n->clock_keeper);
    n->clock_keeper = NULL;
    env_cond_deinit(&n->clock_keeper_wake);
}

uint64_t node_clock_bound_us(const struct node *n)
{
    return hlc_wall_us(n->clock_bound);
}

/* ---- a clock that has jumped ---- */

/* Whether most nodes agree with this node's time. A single node has no way to confirm its time. An
 * operator must restart it, so that far-future timestamps never enter its store automatically. */
static bool agrees_with_others(const struct node *n)
{
    int64_t             limit_us = (int64_t)hlc_max_offset_us(n->clock) / 2;
    struct cluster_node other;
    size_t              count = 1, agree = 1;

    for (uint64_t id = 0; n->cluster != NULL && cluster_next_node(n->cluster, id, &other);
         id = other.id) {
        uint64_t round_trip_us;
        int64_t  off_us;

        if (other.id == cluster_self(n->cluster) || other.state >= NODE_LOST)
            continue;
        count++;
        agree += rpc_is_connected(n->rpc, other.id) &&
                 rpc_measured(n->rpc, other.id, &round_trip_us, &off_us) && off_us < limit_us &&
                 off_us > -limit_us;
    }
    return count > 1 && agree > count / 2;
}

/* The offsets of idle connections may have been measured before the jump. */
static void measure_offsets(const struct node *n)
{
    struct cluster_node other;

    for (uint64_t id = 0; n->cluster != NULL && cluster_next_node(n->cluster, id, &other);
         id = other.id)
        rpc_ping_soon(n->rpc, other.id);
}

/* A jump may also be a correction, when the time service fixes a clock that was behind. So the node
 * serves again once other nodes confirm its time. */
void node_clock_watch(struct node *n)
{
    uint64_t now_us = env_mono_us(n->env);

    if (!hlc_is_stopped(n->clock)) {
        n->clock_stopped_us = 0;
        return;
    }
    if (n->clock_stopped_us == 0)
        n->clock_stopped_us = now_us;
    measure_offsets(n);
    if (now_us - n->clock_stopped_us < CLOCK_PROOF_US || !agrees_with_others(n))
        return;
    log_warn(env_log(n->env), "the clock agrees with most nodes, and resumes");
    hlc_resume(n->clock);
}
