/* lib/backup/backup_internal.h: for lib/backup only. */
#ifndef LINERA_BACKUP_BACKUP_INTERNAL_H
#define LINERA_BACKUP_BACKUP_INTERNAL_H

#include "backup/backup.h"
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
    struct rpc              *rpc;
    struct metrics          *metrics;
    struct objstore_access   access;
    bool                     is_encrypted;
    bool                     tiny_pieces;
    uint32_t                 bugs;
    struct scheduler        *scheduler;
};

/* Steps of jobs, for the table in backups.c. `ctx` is the struct backups. */

#endif
