/* The extension pg_cron: its functions, and what the scheduler reads and writes in its tables. Users
 * cannot write those tables. So the SQL here runs as the bootstrap role, after its own checks. */
#include "sql/session/scheduler/internal.h"

#include <stdlib.h>

#include "sql/access/access.h"
#include "sql/bind/row_spool.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/tenant.h"
#include "sql/catalog/trigger.h"
#include "sql/extension/members.h"
#include "sql/func/implement.h"
#include "sql/statement/inner_query.h"
#include "sql/types/container/record.h"
#include "sql/write/trigger.h"
#include "txn/nest.h"

enum { PARAMS_MAX = 6 };

#define HISTORY_KEPT "7 days"

/* ---- SQL ---- */

/* The cells of a query's rows, which are all texts. */
struct cells {
    struct arena *a;
    const char  **items;
    size_t        count, capacity;
};

static status take_cells(void *cells, const struct batch *b)
{
    struct cells *out = cells;

    for (size_t row = 0; row < batch_live_count(b); row++) {
        datum values[JOB_FIELDS];
        bool  nulls[JOB_FIELDS];

        batch_read_row(b, row, values, nulls);
        for (size_t i = 0; i < b->column_count; i++) {
            ARENA_GROW(out->a, out->items, out->count, out->capacity);
            out->items[out->count++] = nulls[i] ? "" : arena_cstr(out->a, values[i].s);
        }
    }
    return arena_check(out->a);
}

/* $1 ... are texts, or NULL. */
static status run(struct sql_context *c, struct cells *out, const char *sql,
                  const char *const params[PARAMS_MAX])
{
    uint32_t        types[PARAMS_MAX], user = c->user_oid;
    datum           values[PARAMS_MAX];
    bool            nulls[PARAMS_MAX];
    struct txn_nest nest;

    for (size_t i = 0; i < PARAMS_MAX; i++) {
        types[i] = OID_TEXT;
        nulls[i] = params[i] == NULL;
        values[i].s = nulls[i] ? SLICE_EMPTY : slice_cstr(params[i]);
    }
    TRY_RETURN(txn_nest_begin(c->txn, false, &nest));
    txn_step(c->txn);
    c->user_oid = OID_ROLE_BOOTSTRAP;
    status st =
        inner_query_run(c, &(struct inner_query){.text = slice_cstr(sql),
                                                 .params = {PARAMS_MAX, types, values, nulls},
                                                 .sink = take_cells,
                                                 .sink_arg = out,
                                                 .is_builtin = true});

    c->user_oid = user;
    txn_nest_end(c->txn, &nest);
    return st;
}

#define RUN(c, out, sql, ...) run(c, out, sql, (const char *[PARAMS_MAX]){__VA_ARGS__})

static const char *number(struct arena *a, uint64_t n)
{
    return arena_printf(a, "%lld", (long long)n);
}

/* 0: the extension is missing, or a superuser has renamed or dropped its table. */
static uint32_t job_table(struct sql_context *c)
{
    uint32_t                 user = c->user_oid;
    const struct named_desc *extension = catalog_peek_extension(c->catalog, EXTENSION_CRON);
    uint32_t                 oid = extension != NULL ? get_u32le(extension->data.data) : 0;

    c->user_oid = OID_ROLE_BOOTSTRAP;
    oid = oid != 0 && catalog_relation_oid(c->catalog, "cron", "job") == oid ? oid : 0;
    c->user_oid = user;
    return oid;
}

/* ---- for the scheduler ---- */

status cron_read_job(struct sql_context *c, struct arena *a, struct upkeep_id id,
                     const char *fields[JOB_FIELDS], bool *found)
{
    struct cells row = {.a = a};

    if (id.relation != 0 && job_table(c) == id.relation)
        TRY_RETURN(RUN(c, &row,
                       "SELECT schedule, command, database, username, active::text, "
                       "(nodename ~ '^(localhost|127\\.0\\.0\\.1|::1|/.*|)$')::text "
                       "FROM cron.job WHERE jobid = $1::bigint",
                       number(a, id.job)));
    if ((*found = row.count > 0))
        memcpy(fields, row.items, JOB_FIELDS * sizeof *fields);
    return STATUS_OK;
}

status cron_log_start(struct sql_context *c, const struct scheduled_run *r, uint64_t *id)
{
    struct cells row = {.a = r->a};

    /* A restore may have left the sequence behind the rows. */
    while (row.count == 0)
        TRY_RETURN(
            RUN(c, &row,
                "INSERT INTO cron.job_run_details (jobid, database, username, command, status, "
                "start_time) VALUES ($1::bigint, $2, $3, $4, 'running', now()) "
                "ON CONFLICT DO NOTHING RETURNING runid::text",
                number(r->a, r->id.job), r->database, r->role, r->command));
    *id = strtoull(row.items[0], NULL, 10);
    return STATUS_OK;
}

/* Each run removes up to two old ones, so the history needs no schedule of its own. */
status cron_log_end(struct sql_context *c, uint64_t id, uint32_t process_id, bool has_succeeded,
                    const char *message)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct cells                none = {.a = a};

    if (c->database_oid == 0 || job_table(c) == 0)
        return STATUS_OK;
    TRY_RETURN(RUN(c, &none,
                   "UPDATE cron.job_run_details SET job_pid = nullif($2::integer, 0), status = $3, "
                   "return_message = $4, end_time = now() WHERE runid = $1::bigint",
                   number(a, id), number(a, process_id), has_succeeded ? "succeeded" : "failed",
                   message));
    return RUN(
        c, &none,
        "DELETE FROM cron.job_run_details WHERE start_time < now() - $1::interval AND runid = "
        "ANY (ARRAY(SELECT runid FROM cron.job_run_details ORDER BY runid LIMIT 2))",
        HISTORY_KEPT);
}

/* 0: there is none. */
static status find_database(struct sql_context *c, const char *name, uint32_t *oid)
{
    const struct database_desc *found;

    TRY_RETURN(catalog_database_by_name(c->catalog, name, &found));
    *oid = found != NULL && !catalog_hides_database(c->catalog, found->oid) ? found->oid : 0;
    return STATUS_OK;
}

status cron_list_own(struct sql_context *c, struct arena *a, bool in_others, started_schedule **out,
                     size_t *count)
{
    struct cells rows = {.a = a};
    uint32_t     table = job_table(c);

    if (table != 0)
        TRY_RETURN(RUN(c, &rows,
                       "SELECT jobid::text, username, database FROM cron.job WHERE jobid > 0",
                       NULL));
    *out = ARENA_ARRAY(a, started_schedule, rows.count / 3 + 1);
    *count = 0;
    for (size_t i = 0; i < rows.count; i += 3) {
        const struct role_desc *role;
        uint32_t                target;

        TRY_RETURN(find_database(c, rows.items[i + 2], &target));
        TRY_RETURN(catalog_role_by_name(c->catalog, rows.items[i + 1], &role));
        if (role == NULL || !access_may_become(c->catalog, c->user_oid, role->oid))
            continue;
        if (!in_others && target != c->database_oid)
            c->notice(
                c, "WARNING",
                status_hint(
                    status_new(ST_WRONG_STATE, "job %s runs in database \"%s\", and is skipped",
                               rows.items[i], rows.items[i + 2]),
                    "Change that with cron.alter_job(), or call linera_start_schedules(true)."));
        else
            (*out)[(*count)++] = (started_schedule){.relation = table,
                                                    .job = strtoull(rows.items[i], NULL, 10),
                                                    .database = c->database_oid,
                                                    .role = role->oid,
                                                    .target = target};
    }
    return STATUS_OK;
}

/* ---- checks ---- */

static const char *text_of(const struct fn_call *call, const datum *args, const bool *nulls,
                           size_t i)
{
    return i >= call->arg_count || nulls[i] ? NULL
           : call->arg_types[i] == OID_BOOL ? (args[i].b ? "true" : "false")
           : call->arg_types[i] == OID_INT8 ? number(call->arena, (uint64_t)args[i].i)
                                            : arena_cstr(call->arena, args[i].s);
}

#define ARG(i) text_of(call, args, nulls, i)

static status check_schedule(struct sql_context *c, const char *schedule)
{
    struct timetable unused;

    return schedule != NULL ? timetable_parse(c->time_zones, schedule, &unused) : STATUS_OK;
}

/* Sets the role and the target of `s`. */
static status check_login(struct sql_context *c, const char *user, const char *database,
                          started_schedule *s)
{
    const struct role_desc *role;

    TRY_RETURN(catalog_role_by_name(c->catalog, user, &role));
    if (role == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", user);
    if (!role->can_login)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "role \"%s\" is not permitted to log in",
                          user);
    s->role = role->oid;
    TRY_RETURN(find_database(c, database, &s->target));
    if (s->target == 0)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist", database);
    if (access_has(c->catalog, s->role, ACL_ON_DATABASE, s->target, ACL_CONNECT))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "role \"%s\" may not connect to database \"%s\"",
                      user, database);
}

static status check_user(const struct sql_context *c, const char *user)
{
    if (user == NULL || strcmp(user, c->user) == 0 || access_is_superuser(c->catalog, c->user_oid))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "only a superuser may give a job to another role");
}

static status no_such_job(const char *job)
{
    return status_new(ST_UNDEFINED_OBJECT, "could not find valid entry for job %s", job);
}

/* Another role's job counts as missing. */
static status read_own_job(struct fn_call *call, uint64_t id, const char *fields[JOB_FIELDS])
{
    struct sql_context *c = call->context;
    struct cells        none = {.a = call->arena};
    bool                found;

    TRY_RETURN(RUN(
        c, &none,
        "SELECT FROM cron.job WHERE jobid = $1::bigint AND (username = $2 OR $3 = 't') FOR UPDATE",
        number(call->arena, id), c->user,
        access_is_superuser(c->catalog, c->user_oid) ? "t" : "f"));
    TRY_RETURN(cron_read_job(c, call->arena, (struct upkeep_id){job_table(c), id}, fields, &found));
    return found && (strcmp(fields[JOB_USER], c->user) == 0 ||
                     access_is_superuser(c->catalog, c->user_oid))
               ? STATUS_OK
               : no_such_job(number(call->arena, id));
}

/* ---- the functions ---- */

/* A name that the user has already replaces that job. Its due times stay, unless they change. */
static status add_job(struct fn_call *call, const char *const job[PARAMS_MAX], datum *out)
{
    enum { NAME, SCHEDULE, COMMAND, DATABASE, USER, IS_ACTIVE };
    struct sql_context *c = call->context;
    struct cells        row = {.a = call->arena};
    started_schedule    s = {.relation = job_table(c), .database = c->database_oid}, *started;
    const char         *user = job[USER] != NULL ? job[USER] : c->user;

    if (job[SCHEDULE] == NULL || job[COMMAND] == NULL || job[DATABASE] == NULL)
        return status_new(ST_NULL_NOT_ALLOWED, "a job needs a schedule, a command and a database");
    if (s.relation == 0)
        return status_new(ST_UNDEFINED_TABLE, "relation \"cron.job\" does not exist");
    TRY_RETURN(check_schedule(c, job[SCHEDULE]));
    TRY_RETURN(check_user(c, user));
    TRY_RETURN(check_login(c, user, job[DATABASE], &s));
    TRY_RETURN(
        RUN(c, &row,
            "INSERT INTO cron.job AS j (jobname, schedule, command, database, username, active) "
            "VALUES ($1, $2, $3, $4, $5, coalesce($6::boolean, true)) "
            "ON CONFLICT (jobname, username) DO UPDATE SET schedule = $2, command = $3, "
            "database = $4, active = coalesce($6::boolean, j.active) RETURNING jobid::text",
            job[NAME], job[SCHEDULE], job[COMMAND], job[DATABASE], user, job[IS_ACTIVE]));
    out->i = strtoll(row.items[0], NULL, 10);
    s.job = (uint64_t)out->i;
    TRY_RETURN(upkeep_get(c->txn, call->arena, UPKEEP_SCHEDULE, upkeep_id_of(&s), &started));
    return started->role == s.role && started->target == s.target
               ? STATUS_OK
               : schedule_start(c->txn, call->arena, s);
}

FN(cron_schedule)
{
    size_t first = call->arg_count - 2;

    return add_job(call,
                   (const char *[PARAMS_MAX]){first > 0 ? ARG(0) : NULL, ARG(first), ARG(first + 1),
                                              call->context->database},
                   out);
}

FN(cron_schedule_in_database)
{
    return add_job(call, (const char *[]){ARG(0), ARG(1), ARG(2), ARG(3), ARG(4), ARG(5)}, out);
}

FN(cron_alter_job)
{
    enum { ID, SCHEDULE, COMMAND, DATABASE, USER, IS_ACTIVE };
    struct sql_context *c = call->context;
    struct cells        none = {.a = call->arena};
    const char         *job[JOB_FIELDS];

    if (nulls[ID] || memchr(nulls + SCHEDULE, 0, IS_ACTIVE) == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "cron.alter_job() needs a job and a change");
    TRY_RETURN(check_schedule(c, ARG(SCHEDULE)));
    TRY_RETURN(check_user(c, ARG(USER)));
    TRY_RETURN(read_own_job(call, (uint64_t)args[ID].i, job));
    if (!nulls[USER] || !nulls[DATABASE])
        TRY_RETURN(check_login(c, nulls[USER] ? job[JOB_USER] : ARG(USER),
                               nulls[DATABASE] ? job[JOB_DATABASE] : ARG(DATABASE),
                               &(started_schedule){0}));
    out->s = SLICE_EMPTY;
    return RUN(
        c, &none,
        "UPDATE cron.job SET schedule = coalesce($2, schedule), command = coalesce($3, command), "
        "database = coalesce($4, database), username = coalesce($5, username), "
        "active = coalesce($6::boolean, active) WHERE jobid = $1::bigint",
        ARG(ID), ARG(SCHEDULE), ARG(COMMAND), ARG(DATABASE), ARG(USER), ARG(IS_ACTIVE));
}

FN(cron_unschedule)
{
    struct sql_context *c = call->context;
    struct cells        row = {.a = call->arena};
    const char         *job[JOB_FIELDS];
    uint64_t            id = (uint64_t)args[0].i;

    if (call->arg_types[0] != OID_INT8) {
        TRY_RETURN(RUN(c, &row,
                       "SELECT jobid::text FROM cron.job WHERE jobname = $1 AND username = $2",
                       ARG(0), c->user));
        if (row.count == 0)
            return no_such_job(arena_printf(call->arena, "'%s'", ARG(0)));
        id = strtoull(row.items[0], NULL, 10);
    }
    out->b = true;
    TRY_RETURN(read_own_job(call, id, job));
    return RUN(c, &row, "DELETE FROM cron.job WHERE jobid = $1::bigint", number(call->arena, id));
}

enum { ID_COLUMN, DATABASE_COLUMN = 5, USER_COLUMN, FIRST_COLUMNS };

static status read_first_columns(slice record, datum values[FIRST_COLUMNS])
{
    const struct type *type;
    struct record_view row;
    bool               is_null;

    TRY_RETURN(record_open(record, &row));
    for (size_t i = 0; i < FIRST_COLUMNS; i++)
        if (!record_next(&row, &type, &values[i], &is_null) || is_null)
            return status_new(ST_WRONG_STATE, "the columns of cron.job have been changed");
    return STATUS_OK;
}

/* The trigger of cron.job, so that a superuser can change its rows directly too. An inserted row
 * starts nothing, because a restore inserts rows. An unchanged name keeps its meaning. */
FN(cron_job_changed)
{
    struct sql_context        *c = call->context;
    const struct trigger_call *g = c->trigger;
    const struct role_desc    *role;
    started_schedule          *s;
    datum                      old[FIRST_COLUMNS], now[FIRST_COLUMNS];

    if (g == NULL || g->table->oid != job_table(c) || g->old_row.size == 0)
        return status_new(ST_TRIGGER_PROTOCOL, "this function is the trigger of cron.job");
    *null = true;
    TRY_RETURN(read_first_columns(g->old_row, old));
    struct upkeep_id id = {g->table->oid, (uint64_t)old[ID_COLUMN].i};

    if (g->new_row.size == 0)
        return schedule_stop(c->txn, call->arena, id);
    TRY_RETURN(read_first_columns(g->new_row, now));
    TRY_RETURN(upkeep_get(c->txn, call->arena, UPKEEP_SCHEDULE, id, &s));
    if (!slice_eq(old[DATABASE_COLUMN].s, now[DATABASE_COLUMN].s))
        TRY_RETURN(find_database(c, arena_cstr(call->arena, now[DATABASE_COLUMN].s), &s->target));
    if (!slice_eq(old[USER_COLUMN].s, now[USER_COLUMN].s)) {
        TRY_RETURN(
            catalog_role_by_name(c->catalog, arena_cstr(call->arena, now[USER_COLUMN].s), &role));
        s->role = role != NULL ? role->oid : 0;
    }
    s->since_us = 0;
    return s->relation != 0 ? schedule_start(c->txn, call->arena, *s) : STATUS_OK;
}
