#include "control/job_watch.h"

#include "env/env.h"

enum { SECOND_US = 1000 * 1000, PATIENCE_US = SECOND_US, FAILURE_SHOWN_S = 3600 };

struct reading {
    struct txn_system *txns;
    struct arena      *a;
    job_record       **jobs;
    size_t             count;
    bool               is_done;
    struct env_cond    done;
};

static void read_main(struct env *env, void *arg)
{
    struct reading *r = arg;
    status          st = job_list(r->txns, true, r->a, &r->jobs, &r->count);

    if (!st_ok(st))
        r->count = 0;
    st_clear(st);
    r->is_done = true;
    env_signal(env, &r->done);
}

static void read_in_time(struct env *env, struct reading *r)
{
    struct fiber *reader;
    status        st;

    env_cond_init(&r->done);
    st = env_spawn(env, "job watch", read_main, r, &reader);
    if (st_ok(st)) {
        if (!r->is_done)
            st = env_wait(env, &r->done, env_deadline(env, PATIENCE_US));
        fiber_cancel(reader);
        fiber_join(reader);
    }
    st_clear(st);
    env_cond_deinit(&r->done);
}

static bool is_open_failure(const struct reading *r, const job_record *j, uint64_t now_us)
{
    if (j->state != JOB_FAILED || j->updated_us + (uint64_t)FAILURE_SHOWN_S * SECOND_US < now_us)
        return false;
    for (size_t i = 0; i < r->count; i++) {
        if (r->jobs[i]->id > j->id && strcmp(r->jobs[i]->description, j->description) == 0)
            return false;
    }
    return true;
}

job_record **job_watch_list(struct env *env, struct txn_system *txns, struct arena *a,
                            size_t *count)
{
    struct reading r = {.txns = txns, .a = a};
    uint64_t       now_us = env_wall_us(env);
    job_record   **found;

    read_in_time(env, &r);
    found = ARENA_ARRAY(a, job_record *, r.count + 1);
    *count = 0;
    for (size_t i = 0; i < r.count; i++) {
        if (r.jobs[i]->state == JOB_PAUSED || is_open_failure(&r, r.jobs[i], now_us))
            found[(*count)++] = r.jobs[i];
    }
    return found;
}
