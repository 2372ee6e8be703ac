/* Checks before a statement runs. They record its text for crash reports, and reject a statement
 * that has crashed a node (lib/control/refusals.h). */
#include <string.h>

#include "env/crash.h"
#include "env/env.h"
#include "sql/parse/respell.h"
#include "sql/session/session_internal.h"
#include "sql/session/server/workers_internal.h"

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

    /* Several statements are admitted one by one, after parsing. */
    for (size_t i = 0; i < behind; i++) {
        if (strchr(" \t\r\n;", end[1 + i]) == NULL)
            return STATUS_OK;
    }
    return statement_admit(s, text);
}

/* restrict_nonsystem_relation_kind: keeps pg_dump from running code that a view's owner wrote. */
static status refuse_views(const struct query_access *access)
{
    for (size_t i = 0; i < access->count; i++) {
        const struct relation_access *r = &access->relations[i];

        if (r->kind == RELATION_VIEW && r->oid >= OID_FIRST_USER)
            return status_new(ST_WRONG_STATE, "access to non-system view \"%s\" is restricted",
                              r->name);
    }
    return STATUS_OK;
}

static bool has_writing_with(const struct query *q)
{
    for (size_t i = 0; i < q->cte_count; i++)
        if (q->ctes[i].query->kind != QUERY_SELECT && q->ctes[i].query->kind != QUERY_DELETE)
            return true;
    return false;
}

/* The parse tree decides, because views and policies add conditions to the query. */
static status need_where(const PgQuery__Node *n)
{
    const PgQuery__WithClause *with = NULL;
    bool                       lacks_where = false;

    if (n->node_case == PG_QUERY__NODE__NODE_UPDATE_STMT) {
        with = n->update_stmt->with_clause;
        lacks_where = n->update_stmt->where_clause == NULL;
    } else if (n->node_case == PG_QUERY__NODE__NODE_DELETE_STMT) {
        with = n->delete_stmt->with_clause;
        lacks_where = n->delete_stmt->where_clause == NULL;
    } else {
        with = n->node_case == PG_QUERY__NODE__NODE_SELECT_STMT   ? n->select_stmt->with_clause
               : n->node_case == PG_QUERY__NODE__NODE_INSERT_STMT ? n->insert_stmt->with_clause
               : n->node_case == PG_QUERY__NODE__NODE_MERGE_STMT  ? n->merge_stmt->with_clause
                                                                  : NULL;
    }
    for (size_t i = 0; with != NULL && i < with->n_ctes; i++)
        TRY_RETURN(need_where(with->ctes[i]->common_table_expr->ctequery));
    if (!lacks_where)
        return STATUS_OK;
    return status_hint(
        status_new(ST_CARDINALITY_VIOLATION, "%s requires a WHERE clause", statement_kind(n)->tag),
        "linera.require_where is on. To change all rows, write WHERE true.");
}

status plan_admit(struct sql_context *c, const struct prepared *p, const struct planned *planned)
{
    const struct statement_guard *guard = &c->session->server->guard;
    const struct crash_shape shape = {.form = planned != NULL ? planned->shape : p->syntax.tree,
                                      .tables = p->syntax.tables,
                                      .role = c->user_oid};

    crash_note_shape(c->env, &shape);
    if (UNLIKELY(c->session->weight != 0) && c->frame == NULL)
        c->session->is_deleting = planned != NULL && planned->query->kind == QUERY_DELETE &&
                                  planned->query->rule_action_count == 0 &&
                                  !has_writing_with(planned->query);
    if (UNLIKELY(c->settings.requires_where) && planned != NULL && c->frame == NULL)
        TRY_RETURN(need_where(p->node));
    if (UNLIKELY(c->session->refuses_views) && planned != NULL)
        TRY_RETURN(refuse_views(planned->query->access));
    return guard->refuses_shape != NULL ? guard->refuses_shape(guard->ctx, &shape) : STATUS_OK;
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
    if (UNLIKELY(strcmp(settings_get(s->settings, SETTING_BACKSLASH_QUOTE), "off") == 0))
        TRY_RETURN(refuse_backslash_quotes(s->scratch, text,
                                           s->context.settings.standard_conforming_strings));
    if (LIKELY(s->context.settings.standard_conforming_strings))
        return STATUS_OK;
    warns = settings_get_int(s->settings, SETTING_ESCAPE_STRING_WARNING) != 0;
    return respell_strings(s->scratch, text, warns ? warn_of_backslash : NULL, s, out);
}

void sql_server_set_guard(struct sql_server *s, const struct statement_guard *guard)
{
    s->guard = *guard;
    workers_tell_state(s);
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
    workers_heaviest(s, &most, text);
    return most;
}
