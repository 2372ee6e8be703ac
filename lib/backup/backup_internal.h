/* lib/backup/backup_internal.h: for lib/backup only. */
#ifndef LINERA_BACKUP_BACKUP_INTERNAL_H
#define LINERA_BACKUP_BACKUP_INTERNAL_H

#include "backup/backup.h"
#include "base/hmap.h"
#include "jobs/runner.h"
#include "sql/statement/background.h"

/* The options that backups_open() was given, and what it has started. */
struct backups {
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
    bool                     tiny_pieces;
    uint32_t                 bugs;
    struct capture          *capture;
    struct scheduler        *scheduler;
    struct umap recover_sources; /* job id -> struct recover_source *, between two steps */
};

/* Steps of jobs, for the table in backups.c. `ctx` is the struct backups. */
status MAY_YIELD backup_step(void *ctx, struct job_step *s) MUST_CHECK;
status MAY_YIELD archive_step(void *ctx, struct job_step *s) MUST_CHECK;
status MAY_YIELD recover_step(void *ctx, struct job_step *step) MUST_CHECK;

/* The writing side (capture.h). Close it also after an error, and when no step runs. */
status         capture_open(struct backups *b) MUST_CHECK;
void MAY_YIELD capture_close(struct backups *b);

/* Write a paused archive for an entry of Extras.archives, unless its URL has one. */
status MAY_YIELD archive_restore(struct backups *b, struct txn *t, struct arena *a, slice request)
    MUST_CHECK;

/* When no step of a restore runs. */
void MAY_YIELD recover_close(struct backups *b);

#endif
