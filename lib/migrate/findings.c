/* The findings of check and start. */
#include "migrate/migrate_internal.h"

void finding_add(struct migration *m, const char *severity, const char *object, const char *message)
{
    cJSON *o = cJSON_CreateObject();

    if (strcmp(severity, "change") == 0 && migration_accepts(m, object)) {
        severity = "warning";
    } else if (strcmp(severity, "change") == 0) {
        severity = "error";
        message = arena_printf(m->arena, "%s, or give this name to --accept", message);
    }
    cJSON_AddStringToObject(o, "severity", severity);
    cJSON_AddStringToObject(o, "object", object);
    cJSON_AddStringToObject(o, "message", message);
    cJSON_AddItemToArray(cJSON_GetObjectItem(m->report, "findings"), o);
    m->has_errors |= strcmp(severity, "error") == 0;
}

void finding_add_status(struct migration *m, const char *severity, const char *object, status st,
                        const char *remedy)
{
    const char *hint = status_fields(st)->hint != NULL ? status_fields(st)->hint : remedy;

    finding_add(m, severity, object,
                hint != NULL ? arena_printf(m->arena, "%s; %s", status_message(st), hint)
                             : status_message(st));
    st_clear(st);
}

status findings_add(struct migration_side *s, const char *const *step)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        finding_add(s->migration, PQgetvalue(s->result, i, 0), PQgetvalue(s->result, i, 1),
                    PQgetvalue(s->result, i, 2));
    return STATUS_OK;
}

status findings_need_no_errors(const struct migration *m)
{
    if (!m->has_errors)
        return STATUS_OK;
    return status_new(m->lacks_privileges ? ST_INSUFFICIENT_PRIVILEGE : ST_WRONG_STATE,
                      "cannot start: the checks found errors");
}

status attempts_begin(struct migration_side *s)
{
    return side_query(s, "BEGIN; SAVEPOINT attempt");
}

status attempt_end(struct migration_side *s, status *st)
{
    status result;

    if (st_ok(*st))
        return side_query(s, "RELEASE attempt; SAVEPOINT attempt");
    if (!side_is_open(s) || status_code(*st) == ST_SERIALIZATION) {
        result = *st;
    } else {
        result = side_query(s, "ROLLBACK TO attempt");
        if (st_ok(result))
            return result;
        st_clear(*st);
    }
    *st = STATUS_OK;
    return result;
}
