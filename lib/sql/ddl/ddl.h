/* lib/sql/ddl/ddl.h: the entry point for executing DDL, the statements that change the catalog.
 *
 * DDL is transactional: descriptors and rows are written through the session's transaction, so they
 * commit, abort and roll back to savepoints with it. A statement finishes its work on rows (index
 * backfills, constraint checks, table rewrites) before it returns, unless the caller allows it to
 * leave that to a background job. */
#ifndef LINERA_SQL_DDL_DDL_H
#define LINERA_SQL_DDL_DDL_H

#include "sql/context.h"
#include "sql/parse/parse.h"

struct planned;
struct runner;

struct ddl_hooks {
    /* The statement's text if it is the only statement of its transaction, otherwise empty. Only
     * such a statement may start a job. The caller then commits, and waits for result.job. */
    slice                job_text;
    const struct runner *outer; /* has the values of $1 ... for CREATE TABLE AS; NULL: none */
    /* Called before CREATE TABLE AS runs this plan; an error aborts the statement. May be NULL. */
    status (*MAY_YIELD before_filling)(struct sql_context *c, const struct planned *p);
    /* If set, CREATE TABLE AS measures rows and time, and passes its runner here before and after
     * the run. */
    status (*measured)(void *arg, const struct runner *r, bool has_run);
    void              *measured_arg;
    /* events/firing.h; NULL: no event trigger waits for the end of the statement. One that does can
     * still reject it, so only CONCURRENTLY then starts a job. */
    struct ddl_events *events;
    bool     is_upkeep; /* the scheduler runs it: REFRESH blocks readers only if it must */
    bool     tiny_jobs; /* for tests: always use a job, with a few rows per step */
    uint32_t resume;    /* ddl_result.resume of the previous transaction; 0: this is the first */
};

struct ddl_result {
    const char *tag;      /* command tag, a constant: "CREATE TABLE" */
    bool        has_rows; /* the tag is followed by a row count: "SELECT 12" */
    uint64_t    rows;
    uint64_t    job;                  /* the job that finishes the change; 0: none */
    uint32_t    table_grown_by_job;   /* the table to which it may add data; 0: none */
    uint32_t    table_with_new_terms; /* the table that got an inverted index; 0: none */
    /* The zone rules of the storages in this interval may have changed: see placement_await(). 0:
     * none. */
    uint64_t    first_moved, last_moved;
    /* Not 0: after the commit and the job, run the statement again with this as ddl_hooks.resume.
     * Only a statement that may start a job sets it. */
    uint32_t    resume;
};

/* Run one statement of CATEGORY_DDL (statement/kind.h) in c->txn. `text` is the parsed source text,
 * for error positions; `hooks` may be NULL. Notices are sent through c->notice. After an error the
 * caller must roll back the transaction, or roll back to a savepoint. In a read-only transaction,
 * every statement fails with READ_ONLY_TRANSACTION. MAY_YIELD. */
status ddl_execute(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                   const char *text, const struct ddl_hooks *hooks, struct ddl_result *out)
    MUST_CHECK;

/* Rewrite a table that has dropped columns, so that its rows lose their values. OBJECT_IN_USE: the
 * session is using the table. */
status MAY_YIELD ddl_remove_dropped_values(struct sql_context *c, struct arena *a, uint32_t table)
    MUST_CHECK;

/* Store the texts of the current database again whose format relies on names. */
status MAY_YIELD ddl_renew_old_texts(struct sql_context *c, struct arena *a) MUST_CHECK;

/* REINDEX INDEX CONCURRENTLY, for background work. *job finishes it after the commit; 0: it is
 * done, or the index is gone. */
status MAY_YIELD ddl_rebuild_index(struct sql_context *c, struct arena *a, uint32_t table_oid,
                                   uint32_t index_oid, uint64_t *job) MUST_CHECK;

#define DDL_JOB_KIND     "schema change"
#define RESTORE_JOB_KIND "restore"
struct job_step;
/* Run one step of such a job (jobs/runner.h), at READ COMMITTED. */
status MAY_YIELD ddl_job_step(struct sql_context *c, struct arena *a, struct job_step *step)
    MUST_CHECK;

struct table_desc;
/* Collect and store the statistics of a stored table (catalog/statistics.h) in c->txn. Does nothing
 * for other relations. The sample is allocated in `a`: ten thousand rows, with values of up to a
 * kilobyte. MAY_YIELD. */
status ddl_analyze(struct sql_context *c, struct arena *a, const struct table_desc *t) MUST_CHECK;

/* ALTER ROLE ... SET, for a caller that has checked the setting and the privilege. */
status MAY_YIELD ddl_store_role_setting(struct sql_context *c, struct arena *a, uint32_t role,
                                        const char *name, const char *value) MUST_CHECK;

#endif
