#include "control/monitor/job_watch.h"

#include "backup/backup.h"
#include "control/timeout.h"
#include "retention/erasure.h"
#include "sql/ddl/ddl.h"
#include "sql/catalog/replication/subscription.h"

enum {
    SECOND_US = 1000 * 1000,
    FAILURE_SHOWN_S = 3600,
    CANCEL_SHOWN_S = 24 * 3600,
    SLOW_ERASURE_S = 60
};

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

static bool is_older(uint64_t time_us, uint64_t seconds, uint64_t now_us)
{
    return time_us + seconds * SECOND_US < now_us;
}

static bool is_erasure(const job_record *j)
{
    return strcmp(j->kind, ERASURE_JOB_KIND) == 0;
}

/* Any erasure of a table covers what an earlier one left. The description of a restore ends with
 * its time in a comment, and the next attempt may choose another time. */
static bool is_same_work(const job_record *a, const job_record *b)
{
    const char *time = strstr(a->description, BACKUP_RESTORE_TIME_MARK);

    if (strcmp(a->kind, b->kind) != 0)
        return false;
    if ((is_erasure(a) || strcmp(a->kind, RESTORE_JOB_KIND) == 0) && a->table_oid != 0)
        return a->table_oid == b->table_oid;
    if (strcmp(a->kind, BACKUP_RESTORE_JOB_KIND) == 0 && time != NULL)
        return strncmp(a->description, b->description,
                       (size_t)(time - a->description) + strlen(BACKUP_RESTORE_TIME_MARK)) == 0;
    return strcmp(a->description, b->description) == 0;
}

static bool was_repeated(const struct reading *r, const job_record *j)
{
    for (size_t i = 0; i < r->count; i++) {
        if (r->jobs[i]->id > j->id && is_same_work(j, r->jobs[i]))
            return true;
    }
    return false;
}

static bool may_need_operator(const struct reading *r, const job_record *j, uint64_t now_us)
{
    if (strcmp(j->kind, ARCHIVE_JOB_KIND) == 0 && !job_has_ended(j))
        return false;
    switch (j->state) {
    case JOB_PAUSED:
        return true;
    case JOB_RUNNING:
        return j->is_stalled || strcmp(j->kind, SUBSCRIPTION_JOB_KIND) == 0 ||
               (is_erasure(j) && is_older(j->created_us, SLOW_ERASURE_S, now_us));
    case JOB_FAILED:
        return !is_older(j->updated_us, FAILURE_SHOWN_S, now_us) && !was_repeated(r, j);
    case JOB_CANCELLED:
        return is_erasure(j) && !is_older(j->updated_us, CANCEL_SHOWN_S, now_us) &&
               !was_repeated(r, j);
    default:
        return false;
    }
}

job_record **job_watch_list(struct env *env, struct txn_system *txns, struct arena *a,
                            size_t *count)
{
    struct reading r = {.txns = txns, .a = a};
    uint64_t       now_us = env_wall_us(env);
    job_record   **found;

    *count = 0;
    if (!timeout_run(env, read_jobs, &r))
        return NULL;
    found = ARENA_ARRAY(a, job_record *, r.count + 1);
    for (size_t i = 0; i < r.count; i++) {
        if (may_need_operator(&r, r.jobs[i], now_us))
            found[(*count)++] = r.jobs[i];
    }
    return found;
}
