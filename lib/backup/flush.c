/* The archive's job may run on any node, and ignores its interval while a node is stopping. So the
 * stopping node only waits, and keeps its votes for the job's commits. */
#include "backup/flush.h"

#include "backup/capture.h"
#include "cluster/stopping.h"
#include "env/stop.h"
#include "hlc/time_text.h"

enum {
    FLUSH_US = 15 * 1000 * 1000,
    STALLED_US = 3 * 1000 * 1000, /* for an archive whose steps fail */
    LOOKUP_US = 1000 * 1000,      /* while this node knows of no archive */
    LINGER_US = 1000 * 1000,
    POLL_US = 50 * 1000,
};

struct flush {
    struct backups *b;
    uint64_t        began_us;
    hlc_ts          target; /* 0: not known yet */
    struct arena   *arena;  /* of the last records that could be read; NULL: none */
    place_record  **places;
    size_t          count;
    struct env_cond ended;
    bool            has_ended;
};

/* A restored archive has no chain until it is resumed. */
static bool is_behind(const struct flush *f, const place_record *p)
{
    return p->archive_job != 0 && p->chain != NULL &&
           (f->target == 0 || p->archived_to < f->target);
}

static status read_places(struct flush *f)
{
    struct arena *a = arena_new(env_heap(f->b->env), NULL);
    status        st = places_read(f->b, a, &f->places, &f->count);

    arena_free(st_ok(st) ? f->arena : a);
    if (st_ok(st))
        f->arena = a;
    return st;
}

/* NO_DATA: an archive is still catching up. */
static status check_archives(struct flush *f)
{
    TRY_RETURN(read_places(f));
    for (size_t i = 0; i < f->count; i++) {
        const place_record *p = f->places[i];
        job_record         *j;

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

/* A fiber of its own, because reads block without a quorum. */
static void await_archives(struct env *env, void *flush)
{
    struct flush *f = flush;
    status        st;

    while (!env_cancelled(env) && !st_ok(st = check_archives(f))) {
        st_clear(st);
        st_clear(env_sleep_us(env, POLL_US));
    }
    /* Nodes that stop together need each other until the last one has seen its target archived. */
    if (f->target != 0 && cluster_take_census(f->b->cluster).stopping > 1)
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

    if (f->arena == NULL && f->b->capture->has_archive)
        log_warn(env_log(env), "the archive may lack the last commits",
                 kv_str("cause", "its state cannot be read without a quorum"));
    for (size_t i = 0; i < f->count; i++) {
        const place_record *p = f->places[i];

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
    warn_of_missing_commits(&f);
    env_cond_deinit(&f.ended);
    arena_free(f.arena);
}
