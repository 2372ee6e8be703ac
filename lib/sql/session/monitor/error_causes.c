/* Counts a client's error (env/error_counts.h). */
#include "env/error_counts.h"
#include "sql/session/session_internal.h"

/* Other lines of a context may quote a statement or a row. */
static void put_routine(status st, struct buf *out)
{
    static const char prefix[] = "PL/pgSQL function ";
    const char       *context = status_fields(st)->context;

    if (context != NULL && strncmp(context, prefix, sizeof prefix - 1) == 0)
        buf_printf(out, ", in %.*s", (int)strcspn(context, "\n"), context);
}

void session_count_error(struct sql_session *s, const char *source, status st)
{
    SCOPED(buf) struct buf cause = {.heap = s->heap};
    struct error_cause     x = error_cause_of(source, st);

    error_put_cause(st, &cause);
    put_routine(st, &cause);
    x.cause = buf_cstr(&cause);
    x.role = s->user;
    x.database = s->database;
    x.application = settings_get(s->settings, SETTING_APPLICATION_NAME);
    x.role_oid = s->identity.login_oid;
    x.database_oid = s->context.database_oid;
    x.statement = s->log.failed_id;
    s->log.failed_id = 0;
    env_count_error(s->server->env, &x);
}
