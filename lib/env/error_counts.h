/* lib/env/error_counts.h: the errors that a thread has given its clients or met in background work,
 * counted by cause (docs/design/17-operations.md, "Errors").
 *
 * The table is bounded, and evicts the cause that was seen least recently. Its texts are shown to
 * monitoring roles, so none may contain a value from a row or a statement. Nothing here yields. */
#ifndef LINERA_ENV_ERROR_COUNTS_H
#define LINERA_ENV_ERROR_COUNTS_H

#include "base/arena.h"
#include "base/buf.h"
#include "env/env.h"

enum { ERRORS_RECENT_S = 120 };

/* Errors with equal fields are counted together. NULL stands for "". Long texts are cut. */
struct error_cause {
    const char *source; /* "statement", "session", "login", "job" or "link" */
    const char *sqlstate, *cause, *hint;
    const char *budget, *object; /* the name of a budget and its holder; or only a job or a node */
    const char *role, *database, *application;
    uint32_t    role_oid, database_oid;
    uint64_t    statement; /* the id of its statistics, or 0 */
};

/* X(name) for each text. */
#define ERROR_TEXTS(X)                                                                             \
    X(source) X(sqlstate) X(cause) X(hint) X(budget) X(object) X(role) X(database) X(application)

struct error_count {
    struct error_cause of;
    uint64_t           total, recent;
    uint64_t           first_us, last_us; /* since 1970 */
};

/* The fields that `st` declares: its SQLSTATE, hint and budget. They live as long as `st`. */
struct error_cause  error_cause_of(const char *source, status st);
/* Append the error's status_format(), with "..." for each value. */
void                error_put_cause(status st, struct buf *out);
void                env_count_error(struct env *env, const struct error_cause *x);
/* Copies, in `a`, which must have no account. */
struct error_count *env_list_errors(struct env *env, struct arena *a, size_t *count);
/* For env_deinit(). */
void                error_counts_free(struct env *env);

#endif
