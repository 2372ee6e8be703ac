/* lib/backup/backup.h: a node's part in backups (docs/design/20-backups.md).
 *
 * Backups, the archive and restores are jobs. A function that starts one first refuses what it can
 * see to be wrong, and returns when the job's record has committed. Callers check rights. All need
 * GATE_BACKUPS. */
#ifndef LINERA_BACKUP_BACKUP_H
#define LINERA_BACKUP_BACKUP_H

#include "repository/reader.h"
#include "repository/repository.h"

#define BACKUP_JOB_KIND  "backup"
#define ARCHIVE_JOB_KIND "archive"
#define RECOVER_JOB_KIND "restore from backup"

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
    BACKUP_BUG_LOST_INCREMENT = 1 << 0, /* increments and segments miss a part of their time */
};

/* All is borrowed until backups_close(). */
struct backups_options {
    struct txn_system     *txns;
    struct catalog        *catalog;
    struct sql_server     *sql;
    struct cluster        *cluster;
    struct ranges         *ranges;
    struct rpc            *rpc;
    struct metrics        *metrics;
    struct objstore_access access;
    bool                   is_encrypted; /* the store is, so backups must be */
    bool                   tiny_pieces;  /* for simulations: a few keys a piece */
    uint32_t               bugs;
};

/* Begin to run jobs, and to write pieces for other nodes. On success *out belongs to the caller. */
status backups_open(struct env *env, const struct backups_options *options, struct backups **out)
    MUST_CHECK;
/* The jobs stay, for another node or the next start. Accepts NULL. */
void MAY_YIELD backups_close(struct backups *b);

/* The prefixes and credentials of this node. They live as long as `b`. */
const struct objstore_access *backups_access(const struct backups *b);

/* Open a place with this node's prefixes and credentials: see objstore_open(). */
status MAY_YIELD backups_open_store(struct backups *b, const char *url, enum objstore_role role,
                                    struct objstore **out) MUST_CHECK;

/* ---- backups ---- */

struct backup_request {
    const char *url;
    const char *database; /* NULL: the cluster */
    const char *table;    /* as SQL writes it, perhaps with a schema; NULL: the database */
    /* On this cluster's last backup of that scope at the URL. Full if there is none, or it has another key. */
    bool        is_incremental;
    bool with_restricted; /* else WRONG_STATE if it has a database with PLACEMENT RESTRICTED */
    struct link_public_key key;
    /* Pin the backup's time for so long, for the next increment of that schedule; 0: do not. */
    uint64_t               keep_history_us;
    const char            *schedule;
    /* May be NULL. Runs in the transaction that writes the job; its error is backup_start()'s. */
    status (*with_job)(void *arg, struct txn *t, uint64_t job_id, uint64_t backup_id);
    void *arg;
};

status MAY_YIELD backup_start(struct backups *b, const struct backup_request *request,
                              uint64_t *job_id, uint64_t *backup_id) MUST_CHECK;

/* ---- the archive: one job for each URL, until it is cancelled ---- */

struct archive_request {
    const char            *url;
    struct link_public_key key;
    uint64_t               interval_us; /* 0: the default */
    bool with_restricted; /* as for a backup; the archive stalls if such a database comes later */
};

/* Starts a backup of the cluster too, if the URL has none that the archive can continue.
 * OBJECT_IN_USE: the URL has an archive. */
status MAY_YIELD archive_start(struct backups *b, const struct archive_request *request,
                               uint64_t *job_id) MUST_CHECK;

/* ---- what the cluster remembers of each URL and scope ---- */

struct backup_place {
    const char        *url;
    struct link_header last;             /* the newest complete backup; id 0: none */
    uint64_t           archive_job;      /* 0: none */
    hlc_ts             archived_to;      /* the newest time that can be restored from the archive */
    const char        *archive_error;    /* why it stalls; NULL: it does not */
    bool               has_failed_step;  /* else `archive_error` only says that it is behind */
    hlc_ts             gap_from, gap_to; /* its last gap */
    uint64_t           archive_interval_us;
    uint64_t           only_node; /* wrote `last` to a directory that not all nodes see; else 0 */
};

status MAY_YIELD backup_list_places(struct backups *b, struct arena *a, struct backup_place **out,
                                    size_t *count) MUST_CHECK;

/* Call it after repository_forget(), so that no forgotten backup counts as the last one. */
status MAY_YIELD backup_note_forgotten(struct backups *b, const char *url,
                                       const struct forget_decision *decisions, size_t count)
    MUST_CHECK;

/* ---- restore ---- */

struct recover_request {
    const char           *url;
    struct moment_request moment; /* its database and table say what is restored */
    const char           *into;   /* the new name of that database or table; NULL: the old one */
    bool                  is_isolated;       /* see struct recovery_request */
    bool                  without_placement; /* regions, localities and zone rules are left out */
    const char           *role;              /* who asks, for the record of DDL; may be NULL */
};

status MAY_YIELD recover_start(struct backups *b, const struct recover_request *request,
                               uint64_t *job_id) MUST_CHECK;

#endif
