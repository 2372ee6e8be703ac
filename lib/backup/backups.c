/* lib/backup/backups.c: starts and stops a node's backup service, and runs its work on workers. */
#include "backup/backup_internal.h"
#include "backup/schedule_internal.h"
#include "sql/session/session.h"

static const struct job_kind kinds[] = {
    {BACKUP_JOB_KIND, backup_step, NULL},
    {ARCHIVE_JOB_KIND, archive_step, NULL},
    {BACKUP_RESTORE_JOB_KIND, backup_restore_step, NULL},
    {NULL, NULL, NULL},
};

status backups_open(struct env *env, const struct backups_options *o, struct backups **out)
{
    struct backups *b = heap_must_alloc(env_heap(env), 1, sizeof *b);
    status          st;

    *b = (struct backups){.root = b,
                          .env = env,
                          .txns = o->txns,
                          .catalog = o->catalog,
                          .sql = o->sql,
                          .background = sql_server_background(o->sql),
                          .jobs = sql_server_jobs(o->sql),
                          .cluster = o->cluster,
                          .ranges = o->ranges,
                          .rpc = o->rpc,
                          .metrics = o->metrics,
                          .access = o->access,
                          .is_encrypted = o->is_encrypted,
                          .tiny_chunks = o->tiny_chunks,
                          .bugs = o->bugs};
    umap_init(&b->backup_sources, env_heap(env));
    for (const struct job_kind *k = kinds; k->name != NULL; k++)
        job_runner_add_kind(b->jobs, &(struct job_kind){k->name, k->step, b});
    st = capture_open(b);
    if (st_ok(st))
        st = scheduler_start(b, &b->scheduler);
    if (st_ok(st))
        *out = b;
    else
        backups_close(b);
    return st;
}

struct work {
    struct backups  *root;
    backups_work_fn *fn;
    void            *arg;
};

static status run_with_view(struct sql_server *server, void *arg)
{
    const struct work       *w = arg;
    const struct background *own = sql_server_background(server);
    struct backups           view = {.root = w->root,
                                     .env = own->env,
                                     .txns = own->txns,
                                     .catalog = own->catalog,
                                     .sql = server,
                                     .background = own,
                                     .access = w->root->access,
                                     .is_encrypted = w->root->is_encrypted,
                                     .tiny_chunks = w->root->tiny_chunks,
                                     .bugs = w->root->bugs};

    return w->fn(&view, w->arg);
}

status backups_run_on(struct backups *b, struct env *thread, backups_work_fn *fn, void *arg)
{
    return workers_run(b->sql, thread, run_with_view, &(struct work){b, fn, arg});
}

void backups_close(struct backups *b)
{
    if (b == NULL)
        return;
    scheduler_stop(b->scheduler);
    for (const struct job_kind *k = kinds; k->name != NULL; k++)
        job_runner_remove_kind(b->jobs, k->name);
    capture_close(b);
    backup_restore_close(b);
    heap_free(b);
}
