/* lib/sql/session/monitor/wait_history.h: where the statements of one thread have spent their time in
 * the last hour (docs/design/17-operations.md, "Waits").
 *
 * A sample is charged to a statement, a *class* and a *culprit*. The class is a phase of
 * env/spans.h, or "cpu" for all other time. Each step of the history keeps its largest entries, and
 * sums the others by class. Nothing here yields. */
#ifndef LINERA_SQL_SESSION_MONITOR_WAIT_HISTORY_H
#define LINERA_SQL_SESSION_MONITOR_WAIT_HISTORY_H

#include "env/spans.h"
#include "sql/facts.h"

struct sql_server;
struct sql_session;
struct wait_history;

struct wait_sample {
    enum phase     phase; /* PHASE_NONE: the CPU */
    struct culprit culprit;
    uint64_t       us;
    double         calls;
};

struct wait_owner {
    uint64_t    statement; /* 0: the work is no statement */
    uint32_t    role_oid, database_oid;
    const char *application;
};

/* The session, with the statement that it runs or has just run, if any. */
struct wait_owner wait_owner_of(struct sql_session *s);
void              wait_history_add(struct sql_server *server, struct wait_owner owner,
                                   const struct wait_sample *samples, size_t count);
/* `a` must have no account. */
struct time_fact *wait_history_list(struct sql_server *server, struct arena *a,
                                    const struct time_query *q, size_t *count);
/* Accepts NULL. */
void              wait_history_free(struct wait_history *h);

/* wait_culprits.c: "a row of db.public.t", "node 2"; "" if the class says all that is known. */
const char *culprit_text(struct catalog_view *v, struct arena *a, struct culprit x);

#endif
