/* lib/sql/ddl/online/online.h: online schema changes, which run as jobs while the table is in use.
 * As in F1 and CockroachDB, the table goes through intermediate descriptor versions.
 *
 * The statement makes its change as usual, but puts it in an unfinished state and leaves the work
 * on rows to a job (online_begin.c). The job goes through these stages (online_job.c,
 * online_rows.c):
 *
 *     index:        | FILL -> OPEN | APPLY_LOG [-> COUNT [-> REPAIR]] -> PUBLISH
 *     constraint:   | VALIDATE -> PUBLISH
 *     type, shards: | FILL -> CATCH_UP <-> SWAP
 *     reindex:      as for an index, but PUBLISH swaps the two copies; then as for a drop
 *     drop index:   || ABANDON | REMOVE
 *     reverting:    undo | remove the garbage
 *
 * At each "|", the job waits for the writers that may still use the previous version. So writers
 * use at most two versions of a table, and these are adjacent. At "||" it waits for readers too. */
#ifndef LINERA_SQL_DDL_ONLINE_ONLINE_H
#define LINERA_SQL_DDL_ONLINE_ONLINE_H

#include "jobs/runner.h"
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/online/online.pb-c.h"

typedef Linera__Online__Change online_change;

/* The numbers are stored. */
enum online_stage {
    STAGE_FILL,
    STAGE_OPEN,
    STAGE_APPLY_LOG,
    STAGE_COUNT,
    STAGE_REPAIR,
    STAGE_VALIDATE,
    STAGE_PUBLISH,
    STAGE_CATCH_UP,
    STAGE_SWAP,
    STAGE_ABANDON,
    STAGE_REMOVE,
};

/* ---- online_begin.c; NO_DATA: this change must be made within the transaction ---- */

/* Run the statement with `run`, so that it leaves a job in d->result. NO_DATA leaves no changes
 * behind. */
status MAY_YIELD online_try(const struct ddl *d, const PgQuery__Node *node,
                            status (*run)(const struct ddl *, const PgQuery__Node *)) MUST_CHECK;
/* If d->job is set, these replace the work on rows: for the table's last index, or for an
 * alteration. */
status MAY_YIELD online_begin_index(const struct ddl *d, const struct table_desc *t) MUST_CHECK;
status MAY_YIELD online_begin_alteration(const struct ddl *d, const struct table_desc *t)
    MUST_CHECK;

/* The same for DROP INDEX CONCURRENTLY, with a draft. */
status MAY_YIELD online_begin_drop(const struct ddl *d, struct table_desc *t, size_t position)
    MUST_CHECK;
/* Whether DETACH, DROP INDEX and REINDEX can honour CONCURRENTLY. If not, they block. */
bool             online_may_start_job(const struct ddl *d);
/* Create a job that rebuilds an index of the draft. */
status MAY_YIELD online_begin_rebuild(const struct ddl *d, struct table_desc *t, size_t position)
    MUST_CHECK;

/* ---- online_reindex.c ---- */

/* The indexes that a REINDEX covers; all zero: those of the database. */
struct reindex_scope {
    uint32_t                 schema_oid;
    const struct table_desc *table; /* locked; its partitions are included */
    uint32_t                 index_oid;
};

/* Handle the next index of the scope. The caller has let writers in (catalog/change.h). */
status MAY_YIELD online_reindex(const struct ddl *d, const struct reindex_scope *scope) MUST_CHECK;

/* ---- one step of the job ---- */

struct online {
    struct ddl               d;
    struct job_step         *step;
    job_record              *job;
    online_change           *change;
    const struct table_desc *table;
    uint64_t                 storage_id; /* of the table when the step began; 0: not locked */
    size_t                   index;      /* position of the job's index; 0: it has none */
    const struct table_desc *copy;       /* NULL: the table is not rewritten */
};

/* online_job.c */
void  online_enter(struct online *o, enum online_stage stage);
/* The prefix of one index, or of all storage with `key_id` 0. */
slice online_prefix(struct arena *a, uint64_t storage_id, uint32_t key_id);

/* online_rows.c: do one chunk of the stage's work on rows, and enter the next stage after the last
 * chunk. In STAGE_SWAP, apply all the rest of the change log. */
status MAY_YIELD online_work(struct online *o) MUST_CHECK;

#endif
