/* Counts a client's error (env/error_counts.h). */
#include "env/error_counts.h"
#include "sql/parse/fingerprint.h"
#include "sql/session/session_internal.h"

/* Messages get these words as arguments. */
static const char TERMS[] =
    "table view materialized sequence schema function procedure index type database "
    "smallint integer bigint numeric real double precision boolean text character varying bytea "
    "uuid date time timestamp with without zone interval json jsonb unknown";

/* Other lines of a context may quote a statement or a row. */
static void put_routine(status st, struct buf *out)
{
    static const char prefix[] = "PL/pgSQL function ";
    const char       *context = status_fields(st)->context;

    if (context != NULL && strncmp(context, prefix, sizeof prefix - 1) == 0)
        buf_printf(out, ", in %.*s", (int)strcspn(context, "\n"), context);
}

/* The words of a routine's statement are not known, since EXECUTE builds it from values. */
void session_count_error(struct sql_session *s, const char *source, status st)
{
    SCOPED(buf) struct buf known = {.heap = s->heap};
    SCOPED(buf) struct buf cause = {.heap = s->heap};
    struct error_cause     x = error_cause_of(source, st);

    fingerprint(slice_cstr(s->query_text), sizeof s->query_text, &known);
    buf_printf(&known, " %s %s %s %s", s->user, s->database, s->usage->name, TERMS);
    error_put_cause(st, buf_cstr(&known), &cause);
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
