/* The jobs of pg_cron belong to an extension, so neither the schema nor the stream has them. They are
 * copied into LineraDB, where schedules run only at the primary. PostgreSQL's are never changed. */
#include "migrate/migrate_internal.h"

struct jobs {
    const char *json; /* NULL: the server has no table of jobs */
    bool        is_partial;
};

static status read_table(struct migration_side *s, const char *database, struct jobs *out)
{
    TRY_RETURN(RUN(s, "job_access"));
    out->is_partial = side_is_true(s, 0) && !side_is_true(s, 1);
    if (!side_is_true(s, 1))
        return STATUS_OK;
    status st = RUN(s, "jobs", database);

    if (st_ok(st))
        *out = (struct jobs){side_copy_cell(s, 0), side_is_true(s, 1)};
    side_roll_back(s);
    return st;
}

static status read_jobs(struct migration_side *s, struct jobs *out)
{
    *out = (struct jobs){0};
    TRY_RETURN(RUN(s, "job_database"));
    const char *own = side_copy_cell(s, 0), *home = side_copy_cell(s, 1);

    if (home[0] == '\0')
        return STATUS_OK;
    if (strcmp(own, home) == 0)
        return read_table(s, own, out);
    struct migration_side other = {s->migration, s->name, .url = s->url};
    status                st = side_open(&other, home);

    if (st_ok(st))
        st = read_table(&other, own, out);
    side_close(&other);
    out->is_partial |= !st_ok(st) && has_state(st, "08001 08006 28000 42501");
    if (out->is_partial)
        st_clear(st);
    return out->is_partial ? STATUS_OK : st;
}

status schedules_check(struct migration *m)
{
    struct jobs jobs;

    TRY_RETURN(read_jobs(&m->source, &jobs));
    return findings_add(&m->source, STEP("job_findings", jobs.json != NULL ? jobs.json : "[]",
                                         jobs.is_partial ? "true" : "false"));
}

status schedules_copy(struct migration *m)
{
    struct jobs jobs;

    if (m->follows_schema || !m->replica->is_linera)
        return STATUS_OK;
    TRY_RETURN(read_jobs(m->primary, &jobs));
    if (jobs.json == NULL)
        return STATUS_OK;
    TRY_RETURN(RUN(m->replica, "has_jobs"));
    if (!side_is_true(m->replica, 0) && strcmp(jobs.json, "[]") == 0)
        return STATUS_OK;
    return status_wrap(RUN(m->replica, "put_jobs", jobs.json),
                       "could not copy the jobs of pg_cron");
}

static status has_schedules(struct migration_side *s, bool *out)
{
    TRY_RETURN(RUN(s, "has_schedules"));
    *out = s->is_linera && side_is_true(s, 0);
    return STATUS_OK;
}

/* Both sides store it, because a cutover may be killed, or come back from PostgreSQL. */
status schedules_note_stopped(struct migration *m)
{
    bool has;

    TRY_RETURN(has_schedules(m->primary, &has));
    if (!has)
        return STATUS_OK;
    TRY_RETURN(RUN(m->primary, "stopped_schedules"));
    const char *statements = side_copy_cell(m->primary, 0);

    TRY_RETURN(side_set_in_state(m->primary, "stopped_schedules", statements));
    return side_set_in_state(m->replica, "stopped_schedules", statements);
}

status schedules_hand_over(struct migration *m)
{
    bool has;

    TRY_RETURN(has_schedules(m->replica, &has));
    if (has)
        TRY_RETURN(RUN(m->replica, "stop_schedules"));
    TRY_RETURN(has_schedules(m->primary, &has));
    if (!has)
        return STATUS_OK;
    TRY_RETURN(RUN(m->primary, "has_jobs"));
    if (m->follows_schema && side_is_true(m->primary, 0))
        TRY_RETURN(RUN(m->primary, "rename_in_jobs", PQdb(m->replica->conn)));
    TRY_RETURN(RUN(m->primary, "from_state", "stopped_schedules"));
    return GENERATE(m->primary, "start_schedules", m->fenced_at != NULL ? m->fenced_at : "",
                    side_copy_cell(m->primary, 0));
}

status schedules_start_own(struct migration_side *s)
{
    bool has;

    TRY_RETURN(has_schedules(s, &has));
    if (!has)
        return STATUS_OK;
    TRY_RETURN(RUN(s, "start_own_schedules"));
    TRY_RETURN(RUN(s, "has_jobs"));
    return side_is_true(s, 0) ? side_print_warnings(s, STEP("stopped_jobs")) : STATUS_OK;
}
