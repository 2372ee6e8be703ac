/* What is run is known by its text while it runs, for the report of a crash; and a statement
 * that has crashed a node is refused (lib/control/refusals.h). */
#include <string.h>

#include "env/env.h"
#include "sql/parse/respell.h"
#include "sql/session/session_internal.h"

status statement_admit(struct sql_session *s, slice text)
{
    const struct sql_server *server = s->server;

    (void)env_set_task(server->env, text);
    return server->guard.refuses != NULL ? server->guard.refuses(server->guard.ctx, text)
                                         : STATUS_OK;
}

status text_admit(struct sql_session *s, slice text)
{
    const char *end = text.size > 0 ? memchr(text.data, ';', text.size) : NULL;
    size_t      behind = end != NULL ? (size_t)(text.data + text.size - end) - 1 : 0;

    /* Which of several it is becomes known when they are parsed. */
    for (size_t i = 0; i < behind; i++) {
        if (strchr(" \t\r\n;", end[1 + i]) == NULL)
            return STATUS_OK;
    }
    return statement_admit(s, text);
}

static void warn_of_backslash(void *session, status warning)
{
    struct sql_session *s = session;

    s->context.notice(&s->context, "WARNING", warning);
}

status text_respell(struct sql_session *s, slice text, slice *out)
{
    bool warns;

    *out = text;
    if (LIKELY(s->context.settings.standard_conforming_strings))
        return STATUS_OK;
    warns = settings_get_int(s->settings, SETTING_ESCAPE_STRING_WARNING) != 0;
    return respell_strings(s->scratch, text, warns ? warn_of_backslash : NULL, s, out);
}

void sql_server_set_guard(struct sql_server *s, const struct statement_guard *guard)
{
    s->guard = *guard;
}

size_t sql_server_heaviest(const struct sql_server *s, slice *text)
{
    size_t most = 0;

    LIST_FOR_EACH (it, &s->sessions) {
        const struct sql_session *x = CONTAINER_OF(it, struct sql_session, link);

        if (x->running && x->account.used > most) {
            most = x->account.used;
            *text = slice_cstr(x->query_text);
        }
    }
    return most;
}
