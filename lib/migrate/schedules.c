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

status schedules_hand_over(struct migration *m)
{
    if (m->replica->is_linera)
        TRY_RETURN(GENERATE(m->replica, "set_schedules", "stop"));
    if (!m->primary->is_linera)
        return STATUS_OK;
    TRY_RETURN(RUN(m->primary, "has_jobs"));
    if (m->follows_schema && side_is_true(m->primary, 0))
        TRY_RETURN(RUN(m->primary, "rename_in_jobs", PQdb(m->replica->conn)));
    return GENERATE(m->primary, "set_schedules", "start");
}

status schedules_start_own(struct migration_side *s)
{
    if (!s->is_linera)
        return STATUS_OK;
    TRY_RETURN(GENERATE(s, "start_own_schedules"));
    TRY_RETURN(RUN(s, "has_jobs"));
    return side_is_true(s, 0) ? side_print_warnings(s, STEP("stopped_jobs")) : STATUS_OK;
}
