/* lib/backup/backup.h: the backup service of a node: full and incremental backups, the continuous
 * archive for point-in-time recovery, and restores (docs/design/20-backups.md).
 *
 * All three run as jobs. A function that starts one validates the request, and returns when the
 * job's record has committed. Callers check privileges. */
#ifndef LINERA_BACKUP_BACKUP_H
#define LINERA_BACKUP_BACKUP_H

#include "backup_format/reader.h"
#include "backup_format/repository.h"

#define BACKUP_JOB_KIND         "backup"
#define ARCHIVE_JOB_KIND        "archive"
#define BACKUP_RESTORE_JOB_KIND "restore from backup"

/* In the description of a restore job, this begins a comment with the time to restore. What comes
 * before it identifies the work. Descriptions are stored, so never change it. */
#define BACKUP_RESTORE_TIME_MARK " /* "

struct backups;
struct catalog;
struct cluster;
struct metrics;
struct ranges;
struct rpc;
struct sql_server;
struct txn;
struct txn_system;

/* Planted bugs. */
enum {
    BACKUP_BUG_LOST_INCREMENT = 1 << 0, /* incremental layers miss part of their interval */
};

/* Everything is borrowed until backups_close(). */
struct backups_options {
    struct txn_system     *txns;
    struct catalog        *catalog;
    struct sql_server     *sql;
    struct cluster        *cluster;
    struct ranges         *ranges;
    struct rpc            *rpc;
    struct metrics        *metrics;
    struct objstore_access access;
    bool                   is_encrypted; /* the store is encrypted, so backups must be too */
    bool                   tiny_chunks;  /* for simulations: a few keys per chunk or data segment */
    uint32_t               bugs;
};

/* Start running jobs, and writing data segments for other nodes. On success *out belongs to the
 * caller. */
status backups_open(struct env *env, const struct backups_options *options, struct backups **out)
    MUST_CHECK;
/* The jobs continue on another node or after the next start. Accepts NULL. */
void MAY_YIELD backups_close(struct backups *b);

/* The prefixes and credentials of this node. They are valid as long as `b`. */
const struct objstore_access *backups_access(const struct backups *b);

/* Open a backup location with this node's prefixes and credentials: see objstore_open(). */
status MAY_YIELD backups_open_store(struct backups *b, const char *url, enum objstore_role role,
                                    struct objstore **out) MUST_CHECK;

/* ---- backups ---- */

struct backup_request {
    const char *url;
    const char *database; /* NULL: the cluster */
    const char *table;    /* in SQL syntax, perhaps qualified; NULL: the database */
    /* Build on this cluster's last backup of that scope at the URL. The backup is full if there is
     * none, or if it has another key. */
    bool        is_incremental;
    bool        with_restricted; /* if false, a database with PLACEMENT RESTRICTED is WRONG_STATE */
    struct backup_public_key key;
    /* Pin the backup's timestamp for this long, for the schedule's next incremental backup; 0: no
     * pin. */
    uint64_t                 keep_history_us;
    const char              *schedule;
    /* May be NULL. Runs in the transaction that writes the job; backup_start() returns its
     * error. */
    status (*with_job)(void *arg, struct txn *t, uint64_t job_id, uint64_t backup_id);
    void *arg;
};

status MAY_YIELD backup_start(struct backups *b, const struct backup_request *request,
                              uint64_t *job_id, uint64_t *backup_id) MUST_CHECK;

/* ---- the archive: one job for each URL, until it is cancelled ---- */

struct archive_request {
    const char              *url;
    struct backup_public_key key;
    uint64_t                 interval_us; /* 0: the default */
    bool with_restricted; /* as for a backup; the archive stalls if such a database appears */
};

/* Also starts a backup of the cluster, if the URL has none that the archive can continue.
 * OBJECT_IN_USE: the URL already has an archive. */
status MAY_YIELD archive_start(struct backups *b, const struct archive_request *request,
                               uint64_t *job_id) MUST_CHECK;

/* ---- the cluster's record of each URL and scope ---- */

struct backup_location {
    const char         *url;
    struct layer_header last;            /* the newest complete backup; id 0: none */
    uint64_t            archive_job;     /* 0: none */
    hlc_ts              archived_to;     /* the newest time that can be restored from the archive */
    const char         *archive_error;   /* why it is stalled; NULL: it is not */
    bool                has_failed_step; /* if false, `archive_error` only reports lag */
    hlc_ts              gap_from, gap_to; /* its last gap */
    uint64_t            archive_interval_us;
    uint64_t            only_node; /* the node that wrote `last` to an unshared directory; else 0 */
};

status MAY_YIELD backup_list_locations(struct backups *b, struct arena *a,
                                       struct backup_location **out, size_t *count) MUST_CHECK;

/* Call it after repository_forget(), so that no forgotten backup counts as the last one. */
status MAY_YIELD backup_note_forgotten(struct backups *b, const char *url,
                                       const struct forget_decision *decisions, size_t count)
    MUST_CHECK;

/* ---- restore ---- */

struct backup_restore_request {
    const char                  *url;
    struct restore_point_request point; /* its database and table select what is restored */
    const char *into; /* new name for that database or table; NULL: keep the name */
    bool        is_isolated, is_linked; /* see struct catalog_restore_request */
    bool        without_placement;      /* omit regions, localities and zone rules */
    const char *role;                   /* the requester, for the DDL journal; may be NULL */
};

status MAY_YIELD backup_restore_start(struct backups                      *b,
                                      const struct backup_restore_request *request,
                                      uint64_t                            *job_id) MUST_CHECK;

#endif
