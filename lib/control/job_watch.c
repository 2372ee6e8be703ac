#include "control/job_watch.h"

#include "control/patience.h"

enum { SECOND_US = 1000 * 1000, FAILURE_SHOWN_S = 3600 };

struct reading {
    struct txn_system *txns;
    struct arena      *a;
    job_record       **jobs;
    size_t             count;
};

static status read_jobs(void *arg)
{
    struct reading *r = arg;

    return job_list(r->txns, true, r->a, &r->jobs, &r->count);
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

    *count = 0;
    if (!patience_run(env, read_jobs, &r))
        return NULL;
    found = ARENA_ARRAY(a, job_record *, r.count + 1);
    for (size_t i = 0; i < r.count; i++) {
        if (r.jobs[i]->state == JOB_PAUSED || is_open_failure(&r, r.jobs[i], now_us))
            found[(*count)++] = r.jobs[i];
    }
    return found;
}
