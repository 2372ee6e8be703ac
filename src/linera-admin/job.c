/* The verbs for jobs. */
#include <inttypes.h>

#include "admin.h"

enum { LISTED_COLUMNS = 7 };

static const struct column columns[] = {
    {"Job", "id", COLUMN_NUMBER},
    {"State", "state", COLUMN_TEXT},
    {"Node", "node", COLUMN_NUMBER},
    {"Phase", "phase", COLUMN_TEXT},
    {"Rows", "rows_done", COLUMN_NUMBER},
    {"Of about", "rows_total", COLUMN_NUMBER},
    {"Statement", "statement", COLUMN_TEXT},
    {"Kind", "kind", COLUMN_TEXT},
    {"Created", "created", COLUMN_TEXT},
    {"Updated", "updated", COLUMN_TEXT},
    {"SQLSTATE", "sqlstate", COLUMN_TEXT},
    {"Error", "error", COLUMN_TEXT},
    {"Detail", "detail", COLUMN_TEXT},
};

status verb_job_list(struct admin *a, int *exit)
{
    cJSON *jobs;

    (void)exit;
    TRY_RETURN(ask(a, &jobs, "/api/v1/jobs"));
    print_list(a, jobs, "jobs", columns, LISTED_COLUMNS);
    cJSON_Delete(jobs);
    return STATUS_OK;
}

/* `order` NULL: only show the job. */
static status show_after(struct admin *a, const char *order)
{
    uint64_t id;
    cJSON   *job;

    TRY_RETURN(parse_id("job", a->words[0], &id));
    TRY_RETURN(order == NULL ? ask(a, &job, "/api/v1/jobs/%" PRIu64, id)
                             : ask_to(a, "POST", cJSON_CreateObject(), &job,
                                      "/api/v1/jobs/%" PRIu64 "/%s", id, order));
    print_object(a, job, "job", columns, order == NULL ? ARRAY_LEN(columns) : LISTED_COLUMNS);
    cJSON_Delete(job);
    return STATUS_OK;
}

status verb_job_show(struct admin *a, int *exit)
{
    (void)exit;
    return show_after(a, NULL);
}

status verb_job_pause(struct admin *a, int *exit)
{
    (void)exit;
    return show_after(a, "pause");
}

status verb_job_resume(struct admin *a, int *exit)
{
    (void)exit;
    return show_after(a, "resume");
}

status verb_job_cancel(struct admin *a, int *exit)
{
    (void)exit;
    return show_after(a, "cancel");
}
