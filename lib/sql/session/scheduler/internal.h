/* lib/sql/session/scheduler/internal.h: one run of a schedule. Its records are written on the store
 * thread, and its session is on a worker. Times are in microseconds since 1970. */
#ifndef LINERA_SQL_SESSION_SCHEDULER_INTERNAL_H
#define LINERA_SQL_SESSION_SCHEDULER_INTERNAL_H

#include "sql/catalog/upkeep/records.h"
#include "sql/session/scheduler/scheduler.h"
#include "sql/session/scheduler/timetable.h"
#include "sql/session/session_internal.h"

enum run_kind { RUN_JOB, RUN_REFRESH, RUN_EXPIRY };
enum { RUN_TAG_SIZE = 64 };

/* What an expiry deletes. The strings are SQL. */
struct expiry {
    const char *in_zone; /* SQL that follows a timestamptz, to make it a local time; may be empty */
    const char *schema, *name; /* not quoted */
    const char *table, *column, *type, *after;
    uint64_t    version; /* of the table's descriptor */
    uint64_t    poll_us;
};

struct scheduled_run {
    struct sql_server *root;
    struct arena      *a; /* belongs to the store thread */
    struct upkeep_id   id;
    uint32_t           database_oid; /* that has the relation */

    /* What to run. */
    enum run_kind    kind;
    uint32_t         role_oid;
    const char      *role, *database, *command;
    struct timetable timetable;
    struct expiry    expiry;
    status           obstacle; /* why it must fail; owned */

    /* This run. */
    bool     is_due;
    uint64_t now_us, due_us;
    uint64_t done_us, attempt; /* as in the record of its progress */
    uint64_t next_us;          /* when to look at the schedule again */

    /* What its session has returned and done. */
    uint32_t process_id;
    bool     was_interrupted; /* by a shutdown of the node */
    char     tag[RUN_TAG_SIZE];
    int64_t  number; /* the first value of the last row, if that is a bigint */
    uint64_t writes; /* of the last commit */
};

/* ---- run.c ---- */

/* Run the schedule if it is due. *next_us: when to call again, unless the schedule changes. */
void MAY_YIELD schedule_serve(struct sql_server *root, const started_schedule *s,
                              uint64_t *next_us);

/* ---- session.c: on any thread ---- */

/* Log in, and run the command or the expiry. */
status MAY_YIELD run_in_session(struct sql_server *server, void *run) MUST_CHECK;

/* ---- expiry.c ---- */

/* Fill in r->expiry, or else r->obstacle. */
void             expiry_describe(struct scheduled_run *r, const struct catalog_view *v,
                                 const struct table_desc *t, const started_schedule *s);
/* Delete the rows that are due, and set r->next_us. */
status MAY_YIELD expiry_run(struct scheduled_run *r, struct sql_session *s) MUST_CHECK;
/* WRONG_STATE: the expiry has been changed or stopped since it was described. */
status MAY_YIELD expiry_before_commit(struct scheduled_run *r, struct sql_session *s) MUST_CHECK;

/* ---- cron.c: the tables of pg_cron, in the context's database ---- */

enum { JOB_SCHEDULE, JOB_COMMAND, JOB_DATABASE, JOB_USER, JOB_IS_ACTIVE, JOB_IS_LOCAL, JOB_FIELDS };

/* *found is false if the extension has no such table or job. The fields are in `a`. */
status MAY_YIELD cron_read_job(struct sql_context *c, struct arena *a, struct upkeep_id id,
                               const char *fields[JOB_FIELDS], bool *found) MUST_CHECK;
status MAY_YIELD cron_log_start(struct sql_context *c, const struct scheduled_run *r, uint64_t *run)
    MUST_CHECK;
/* `process_id` may be 0. */
status MAY_YIELD cron_log_end(struct sql_context *c, uint64_t run, uint32_t process_id,
                              bool has_succeeded, const char *message) MUST_CHECK;
/* The schedules of the jobs whose role the current user can become, in `a`. */
status MAY_YIELD cron_list_own(struct sql_context *c, struct arena *a, bool in_others,
                               started_schedule **out, size_t *count) MUST_CHECK;

#endif
