/* lib/sql/ddl/ddl.h: statements that change the catalog.
 *
 * Everything happens in the session's transaction: descriptors are written and rows are moved
 * through it, so DDL commits, rolls back and rolls back to savepoints with everything else. What a
 * change needs of rows (index entries, checks of constraints, rewrites) it does before it
 * returns, unless the caller allows it to leave that to a job. */
#ifndef LINERA_SQL_DDL_DDL_H
#define LINERA_SQL_DDL_DDL_H

#include "sql/context.h"
#include "sql/parse/parse.h"

struct planned;
struct runner;

struct ddl_hooks {
    /* The statement's text if it is all of its transaction, else empty. It may then leave a job:
     * the caller commits, and waits for result.job. */
    slice                job_text;
    const struct runner *outer; /* has the values of $1 ... for CREATE TABLE AS; NULL: none */
    /* CREATE TABLE AS is about to run this plan; an error ends it. May be NULL. */
    status (*MAY_YIELD before_filling)(struct sql_context *c, const struct planned *p);
    /* It counts rows and time, and shows its runner here before and after the run. May be NULL. */
    status (*measured)(void *arg, const struct runner *r, bool has_run);
    void *measured_arg;
    bool  tiny_jobs; /* for tests: a job for a table of any size, and a few rows a step */
};

struct ddl_result {
    const char *tag;      /* command tag, a constant: "CREATE TABLE" */
    bool        has_rows; /* the tag is followed by a row count: "SELECT 12" */
    uint64_t    rows;
    uint64_t    job;                  /* finishes the change; 0: none */
    uint32_t    table_with_new_terms; /* CREATE INDEX has given it an inverted index; 0: none */
    /* Storages between these may have other zone rules: see placement_await(). 0: none has. */
    uint64_t    first_moved, last_moved;
};

/* Run one statement of FAMILY_DDL (statement/kind.h) in c->txn.
 * `text` is the text that was parsed, for positions; `hooks` may be NULL.
 * Notices go through c->notice. After an error the caller rolls the transaction back, or back to a
 * savepoint. Everything is refused with READ_ONLY_TRANSACTION in a read-only transaction.
 * MAY_YIELD. */
status ddl_execute(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                   const char *text, const struct ddl_hooks *hooks, struct ddl_result *out)
    MUST_CHECK;

#define DDL_JOB_KIND     "schema change"
#define RESTORE_JOB_KIND "restore"
struct job_step;
/* The work of one step of such a job (jobs/runner.h), at READ COMMITTED. */
status MAY_YIELD ddl_job_step(struct sql_context *c, struct arena *a, struct job_step *step)
    MUST_CHECK;

struct table_desc;
/* Take statistics of a stored table's rows and store them (catalog/statistics.h) in c->txn; other
 * relations have none, which is no error. `a` holds the sample meanwhile: ten thousand rows, values
 * of up to a kilobyte. MAY_YIELD. */
status ddl_analyze(struct sql_context *c, struct arena *a, const struct table_desc *t) MUST_CHECK;

#endif
