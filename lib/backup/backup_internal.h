/* lib/backup/backup_internal.h: the state of the backup service. Private to lib/backup. */
#ifndef LINERA_BACKUP_BACKUP_INTERNAL_H
#define LINERA_BACKUP_BACKUP_INTERNAL_H

#include "backup/backup.h"
#include "base/hmap.h"
#include "jobs/runner.h"
#include "sql/session/server/worker_jobs.h"
#include "sql/statement/background.h"

/* The options of backups_open(), and the components that it started. */
struct backups {
    struct backups          *root; /* itself, except in a view: see backups_run_on() */
    struct env              *env;
    struct txn_system       *txns;
    struct catalog          *catalog;
    struct sql_server       *sql;
    const struct background *background;
    struct job_runner       *jobs;
    struct cluster          *cluster;
    struct ranges           *ranges;
    struct rpc              *rpc;
    struct metrics          *metrics;
    struct objstore_access   access;
    bool                     is_encrypted;
    bool                     tiny_chunks;
    uint32_t                 bugs;
    struct capture          *capture;
    struct scheduler        *scheduler;
    struct umap              backup_sources; /* job id -> struct backup_source *, between steps */
};

typedef status MAY_YIELD backups_work_fn(struct backups *view, void *arg);

/* Like workers_run(). `view` lives during the call, and has that thread's env, transactions and
 * catalog. The components that belong to the store thread are NULL in it: reach them through
 * view->root, with env/store_thread.h. */
status MAY_YIELD backups_run_on(struct backups *b, struct env *thread, backups_work_fn *fn,
                                void *arg) MUST_CHECK;

/* The step functions of the jobs, for the table in backups.c. `ctx` is the struct backups. */
status MAY_YIELD backup_step(void *ctx, struct job_step *s) MUST_CHECK;
status MAY_YIELD archive_step(void *ctx, struct job_step *s) MUST_CHECK;
status MAY_YIELD backup_restore_step(void *ctx, struct job_step *step) MUST_CHECK;

/* The writing side (capture.h). Close it even if opening failed, and only when no step is
 * running. */
status         capture_open(struct backups *b) MUST_CHECK;
void MAY_YIELD capture_close(struct backups *b);

/* Create a paused archive job from an entry of Extras.archives, unless its URL already has an
 * archive. */
status MAY_YIELD archive_restore(struct backups *b, struct txn *t, struct arena *a, slice request)
    MUST_CHECK;

/* No restore step may be running. */
void MAY_YIELD backup_restore_close(struct backups *b);

#endif
