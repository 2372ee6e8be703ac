/* The archive job may run on any node, and ignores its interval while a node is stopping. So the
 * stopping node only waits, and keeps voting so that the job can commit.
 *
 * Nothing is archived once the quorum is gone. So the node whose stop ends the quorum first makes
 * all nodes pause their writes. Those nodes watch the archive too, and so know at their own
 * shutdown whether it is complete. */
#include "backup/flush.h"

#include "backup/capture.h"
#include "cluster/shutdown.h"
#include "env/fiber_stop.h"
#include "hlc/time_text.h"
#include "sql/session/server/write_pause.h"

enum {
    FLUSH_US = 15 * 1000 * 1000,
    STALLED_US = 3 * 1000 * 1000, /* for an archive whose steps fail */
    LOOKUP_US = 5 * 1000 * 1000,  /* while this node knows of no archive; outlasts a failover */
    CONFIRM_US = 3 * 1000 * 1000, /* for all nodes to pause */
    LINGER_US = 1000 * 1000,
    POLL_US = 50 * 1000,
};

struct flush {
    struct backups   *b;
    uint64_t          began_us;
    hlc_ts            target; /* 0: not known yet */
    struct arena     *arena;  /* of the last records that could be read; NULL: none */
    location_record **locations;
    size_t            count;
    struct env_cond   ended;
    bool              has_ended;
    bool              has_requested_pause, has_other_writers;
};

static bool is_quorum_ending(const struct backups *b)
{
    struct cluster_census census = cluster_take_census(b->cluster);

    return 2 * (census.live - census.stopping) <= census.members;
}

/* False: some node has not paused by the deadline. */
static bool await_all_paused(struct backups *b, uint64_t deadline_us)
{
    while (!env_cancelled(b->env) && env_mono_us(b->env) < deadline_us) {
        struct cluster_census census = cluster_take_census(b->cluster);

        if (census.paused == census.live)
            return true;
        st_clear(env_sleep_us(b->env, POLL_US));
    }
    return false;
}

/* A restored archive has no chain until it is resumed. */
static bool is_behind(const struct flush *f, const location_record *p)
{
    return p->archive_job != 0 && p->chain != NULL &&
           (f->target == 0 || p->archived_to < f->target);
}

static status read_locations(struct flush *f)
{
    struct arena *a = arena_new(env_heap(f->b->env), NULL);
    status        st = locations_read(f->b, a, &f->locations, &f->count);

    arena_free(st_ok(st) ? f->arena : a);
    if (st_ok(st))
        f->arena = a;
    return st;
}

/* NO_DATA: an archive is still catching up. */
static status check_archives(struct flush *f)
{
    for (size_t i = 0; i < f->count; i++) {
        const location_record *p = f->locations[i];
        job_record            *j;

        if (!is_behind(f, p))
            continue;
        if (f->target == 0)
            TRY_RETURN(capture_now(f->b, &f->target));
        TRY_RETURN(job_get(f->b->txns, p->archive_job, f->arena, &j));
        if (j->state == JOB_RUNNING &&
            (p->archive_error[0] == '\0' || env_mono_us(f->b->env) < f->began_us + STALLED_US))
            return STATUS_NO_DATA;
    }
    return STATUS_OK;
}

/* ---- on the stopping node ---- */

/* Other nodes may begin to stop at any time, and leave this one to end the quorum. */
static status flush_step(struct flush *f)
{
    struct backups *b = f->b;

    TRY_RETURN(read_locations(f));
    if (!b->capture->has_archive)
        return STATUS_OK;
    cluster_set_paused(b->cluster, true);
    if (!f->has_requested_pause && is_quorum_ending(b)) {
        f->has_requested_pause = true;
        f->target = 0;
        cluster_request_pause(b->cluster);
        f->has_other_writers = !await_all_paused(b, env_deadline(b->env, CONFIRM_US));
    }
    return check_archives(f);
}

/* Runs in its own fiber, because reads block without a quorum. */
static void await_archives(struct env *env, void *flush)
{
    struct flush *f = flush;
    status        st;

    while (!env_cancelled(env) && !st_ok(st = flush_step(f))) {
        st_clear(st);
        st_clear(env_sleep_us(env, POLL_US));
    }
    struct cluster_census census = cluster_take_census(f->b->cluster);

    /* Nodes that stop or pause together need each other until the last one has seen its target
     * archived. */
    if (f->target != 0 && (census.stopping > 1 || census.paused > 1))
        st_clear(env_sleep_us(env, LINGER_US));
    f->has_ended = true;
    env_signal(env, &f->ended);
}

static bool is_worth_waiting(const struct flush *f)
{
    struct cluster_census census = cluster_take_census(f->b->cluster);

    return 2 * census.live > census.members &&
           env_mono_us(f->b->env) <
               f->began_us + (f->b->capture->has_archive ? FLUSH_US : LOOKUP_US);
}

static void warn_of_missing_commits(const struct flush *f)
{
    struct env *env = f->b->env;

    if (f->has_other_writers)
        log_warn(env_log(env), "the archive may lack the last commits",
                 kv_str("cause", "the quorum ends, and another node has not paused its writes"));
    if (f->arena == NULL && f->b->capture->has_archive)
        log_warn(env_log(env), "the archive may lack the last commits",
                 kv_str("cause", "its state cannot be read without a quorum"));
    for (size_t i = 0; i < f->count; i++) {
        const location_record *p = f->locations[i];

        if (is_behind(f, p))
            log_warn(env_log(env), "the archive may lack the last commits", kv_str("url", p->url),
                     kv_str("archived_to", p->archived_to != 0
                                               ? hlc_to_text(f->arena, p->archived_to)
                                               : "nothing"),
                     kv_str("cause", p->archive_error[0] != '\0'
                                         ? p->archive_error
                                         : "it is paused, or did not catch up in time"));
    }
}

void backups_flush_archives(struct backups *b)
{
    struct flush  f = {.b = b};
    struct fiber *fiber = NULL;

    if (b == NULL || (b->access.prefix_count == 0 && !b->access.allows_all))
        return;
    f.began_us = env_mono_us(b->env);
    env_cond_init(&f.ended);
    st_clear(env_spawn(b->env, "archive-flush", await_archives, &f, &fiber));
    while (fiber != NULL && !f.has_ended && !env_cancelled(b->env) && is_worth_waiting(&f))
        st_clear(env_wait(b->env, &f.ended, env_deadline(b->env, POLL_US)));
    fiber_stop(fiber);
    if (!b->capture->is_archive_complete || write_pause_has_later_commits(b->sql))
        warn_of_missing_commits(&f);
    env_cond_deinit(&f.ended);
    arena_free(f.arena);
}

/* ---- on the remaining nodes ---- */

static bool has_caught_up(struct flush *f)
{
    status st = read_locations(f);
    bool   is_complete;

    if (st_ok(st))
        st = check_archives(f);
    is_complete = st_ok(st);
    st_clear(st);
    for (size_t i = 0; i < f->count; i++)
        is_complete &= !is_behind(f, f->locations[i]);
    return is_complete;
}

static void follow_archives(struct env *env, void *backups)
{
    struct flush f = {.b = backups};

    if (!await_all_paused(f.b, UINT64_MAX))
        return;
    while (!env_cancelled(env) && !has_caught_up(&f))
        st_clear(env_sleep_us(env, POLL_US));
    f.b->capture->is_archive_complete = !env_cancelled(env) && is_quorum_ending(f.b);
    arena_free(f.arena);
}

static bool is_pause_requested(const struct backups *b)
{
    return cluster_take_census(b->cluster).is_pause_requested;
}

static void pause_writes(struct backups *b)
{
    struct fiber *follower = NULL;

    b->capture->is_archive_complete = false;
    while (!env_cancelled(b->env) && is_pause_requested(b)) {
        if (follower == NULL && write_pause_begin(b->sql)) {
            cluster_set_paused(b->cluster, true);
            st_clear(env_spawn(b->env, "archive-follow", follow_archives, b, &follower));
        }
        st_clear(env_sleep_us(b->env, POLL_US));
    }
    cluster_set_paused(b->cluster, false);
    write_pause_end(b->sql);
    fiber_stop(follower);
}

/* A node that is already stopping lets its clients finish, and confirms in flush_step(). */
static bool must_pause(const struct backups *b)
{
    return !cluster_is_stopping(b->cluster) && is_pause_requested(b);
}

static void serve_pauses(struct env *env, void *backups)
{
    struct backups *b = backups;

    while (!env_cancelled(env)) {
        if (must_pause(b))
            pause_writes(b);
        else
            st_clear(env_wait(env, &b->capture->pause_requested, 0));
    }
}

static void on_cluster_change(void *backups, uint64_t node_id, UNUSED const char *setting)
{
    struct backups *b = backups;
    struct capture *c = b->capture;

    if (node_id == 0)
        return;
    if (!is_quorum_ending(b))
        c->is_archive_complete = false;
    if (!must_pause(b))
        return;
    if (c->pauser == NULL)
        st_clear(env_spawn_service(b->env, "write-pause", serve_pauses, b, &c->pauser));
    env_signal(b->env, &c->pause_requested);
}

void flush_open(struct backups *b)
{
    env_cond_init(&b->capture->pause_requested);
    cluster_on_change(b->cluster, on_cluster_change, b);
}

void flush_close(struct backups *b)
{
    cluster_off_change(b->cluster, b);
    fiber_stop(b->capture->pauser);
    env_cond_deinit(&b->capture->pause_requested);
}
