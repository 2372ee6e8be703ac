/* Turns a client's error into a cause that a monitoring role may read: it has names, but no
 * values. */
#include <strings.h>

#include "base/budget.h"
#include "env/error_counts.h"
#include "sql/parse/fingerprint.h"
#include "sql/session/session_internal.h"

enum { MESSAGE_SIZE_MAX = 1024 };

static bool is_of_class(const char *sqlstate, const char *classes)
{
    for (; *classes != '\0'; classes += 2 + (classes[2] == ' '))
        if (strncmp(sqlstate, classes, 2) == 0)
            return true;
    return false;
}

/* RAISE can choose any SQLSTATE, but not its code. */
static bool is_raised(status st)
{
    return status_code(st) == ST_RAISE_EXCEPTION || status_code(st) == ST_ASSERT_FAILURE;
}

/* Outside of quotes, the messages of these classes have only names and numbers. */
static bool has_fixed_text(status st)
{
    return !is_raised(st) && status_code(st) != ST_SYNTAX_ERROR &&
           is_of_class(status_sqlstate(st),
                       "08 0A 0L 23 25 26 28 2B 2D 34 3B 3D 3F 40 42 44 53 54 55 57");
}

/* A quoted name may come from a value, as in 'x'::regclass. Then the statement lacks it once its
 * literals are removed. */
static bool is_known_name(const struct sql_session *s, const char *shapes, slice name)
{
    if (slice_eq(name, slice_cstr(s->user)) || slice_eq(name, slice_cstr(s->database)) ||
        slice_eq(name, slice_cstr(s->usage->name)))
        return true;
    for (; *shapes != '\0'; shapes++)
        if (strncasecmp(shapes, name.data, name.size) == 0)
            return true;
    return false;
}

/* A value may contain quotes, so everything up to the last quote is left out with it. */
static void put_without_values(const struct sql_session *s, status st, struct buf *out)
{
    SCOPED(buf) struct buf shapes = {.heap = s->heap};
    const char            *rest = status_message(st), *open;

    fingerprint(slice_cstr(s->query_text), sizeof s->query_text, &shapes);
    if (status_fields(st)->query != NULL)
        fingerprint(slice_cstr(status_fields(st)->query), shapes.size + MESSAGE_SIZE_MAX, &shapes);
    while ((open = strchr(rest, '"')) != NULL) {
        const char *close = strchr(open + 1, '"');

        /* A name ends a word. Otherwise that quote is part of a value. */
        if (close == NULL || strchr(" ,.:)", close[1]) == NULL ||
            !is_known_name(s, buf_cstr(&shapes),
                           slice_make(open + 1, (size_t)(close - open - 1)))) {
            buf_printf(out, "%.*s\"...\"%s", (int)(open - rest), rest,
                       close != NULL ? strrchr(close, '"') + 1 : "");
            return;
        }
        buf_append(out, rest, (size_t)(close + 1 - rest));
        rest = close + 1;
    }
    buf_append_cstr(out, rest);
}

/* Other lines of a context may quote a statement or a row. */
static void put_routine(status st, struct buf *out)
{
    static const char prefix[] = "PL/pgSQL function ";
    const char       *context = status_fields(st)->context;

    if (context != NULL && strncmp(context, prefix, sizeof prefix - 1) == 0)
        buf_printf(out, ", in %.*s", (int)strcspn(context, "\n"), context);
}

static void put_cause(const struct sql_session *s, status st, struct buf *out)
{
    const char *holder, *message = status_message(st);

    if (status_budget(st, &holder) != BUDGET_NONE ||
        (has_fixed_text(st) && is_of_class(status_sqlstate(st), "23")))
        buf_append_cstr(out, message);
    else if (has_fixed_text(st) && strlen(message) <= MESSAGE_SIZE_MAX)
        put_without_values(s, st, out);
    else
        buf_append_cstr(out, sqlstate_meaning(is_raised(st) ? "P0001" : status_sqlstate(st)));
    put_routine(st, out);
}

void session_count_error(struct sql_session *s, const char *source, status st)
{
    SCOPED(buf) struct buf cause = {.heap = s->heap};
    struct error_cause     x = error_cause_of(source, st);

    put_cause(s, st, &cause);
    x.cause = buf_cstr(&cause);
    if (has_fixed_text(st) && is_of_class(x.sqlstate, "08 25 28 53 54 55 57"))
        x.hint = status_fields(st)->hint;
    x.role = s->user;
    x.database = s->database;
    x.application = settings_get(s->settings, SETTING_APPLICATION_NAME);
    x.role_oid = s->identity.login_oid;
    x.database_oid = s->context.database_oid;
    x.statement = s->log.failed_id;
    s->log.failed_id = 0;
    env_count_error(s->server->env, &x);
}
