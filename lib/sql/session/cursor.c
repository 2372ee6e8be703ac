/* Cursors: DECLARE, FETCH, MOVE and CLOSE. A cursor is a portal (portal.c). */
#include "sql/session/session_internal.h"

const int16_t *utility_formats(const struct sql_session *s, size_t count)
{
    size_t own_count;

    if (s->utility == NULL)
        return NULL;
    portal_columns(s->utility, &own_count);
    return own_count == count ? s->utility->formats : NULL;
}

enum { CURSOR_BINARY = 1 << 0, CURSOR_SCROLL = 1 << 1, CURSOR_HOLD = 1 << 5 };

static void make_binary(struct portal *x)
{
    size_t   count;
    int16_t *formats;

    portal_columns(x, &count);
    formats = ARENA_ARRAY(x->run.arena, int16_t, count);
    for (size_t i = 0; i < count; i++)
        formats[i] = 1;
    x->formats = formats;
    x->binary = true;
}

status cursor_declare(struct sql_session *s, const PgQuery__DeclareCursorStmt *stmt, slice text)
{
    struct prepared *p;
    struct portal   *x;
    status           st;

    if (stmt->query->node_case == PG_QUERY__NODE__NODE_SELECT_STMT &&
        stmt->query->select_stmt->into_clause != NULL)
        return status_at(
            status_new(ST_SYNTAX_ERROR, "SELECT ... INTO is not allowed here"),
            parse_position(text, stmt->query->select_stmt->into_clause->rel->location));
    if (stmt->options & CURSOR_HOLD)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "DECLARE CURSOR ... WITH HOLD is not supported");
    if (stmt->options & CURSOR_SCROLL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "DECLARE SCROLL CURSOR is not supported");
    if (!transaction_is_block(s))
        return status_new(ST_NO_ACTIVE_TRANSACTION,
                          "DECLARE CURSOR can only be used in transaction blocks");
    if (portal_find(s, stmt->portalname) != NULL)
        return status_new(ST_DUPLICATE_CURSOR, "cursor \"%s\" already exists", stmt->portalname);
    p = prepared_new(&s->context, "");
    TRY(st, prepared_parse(&s->context, p, text), out);
    p->node = p->node->declare_cursor_stmt->query;
    prepared_inherit_params(s, p);
    TRY(st, prepared_plan(&s->context, p, NULL), out);
    if (p->planned->query->access->writes) {
        st = status_new(ST_FEATURE_NOT_SUPPORTED,
                        "DECLARE CURSOR must not contain data-modifying statements in WITH");
        goto out;
    }
    audit_plan(s, p);
    x = portal_new(s, stmt->portalname, p);
    session_inherit_params(s, &x->run);
    st = runner_open(&x->run);
    if (st_ok(st))
        st = execution_keep_view(x->run.execution);
    if (st_ok(st) && (stmt->options & CURSOR_BINARY))
        make_binary(x);
    if (!st_ok(st))
        portal_free(s, x);
    else
        hmap_put(&s->portals, slice_cstr(x->name), x);

out:
    prepared_unref(p);
    return st;
}

static status cursor_missing(const char *name)
{
    return status_new(ST_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name);
}

static status fetch_rows(struct portal *x, uint64_t wanted, bool silent, const int16_t *formats,
                         bool *suspended)
{
    const int16_t *own = x->formats;
    status         st;

    x->silent = silent;
    x->formats = formats;
    st = portal_send_rows(x, wanted, suspended);
    x->silent = false;
    x->formats = own;
    if (!st_ok(st)) {
        portal_stop(x);
        x->failed = true;
    }
    return st;
}

/* FETCH [FORWARD] n | ALL; MOVE likewise, without sending. */
status cursor_fetch(struct sql_session *s, const PgQuery__FetchStmt *stmt, bool describe,
                    const char **tag)
{
    struct portal              *x = portal_find(s, stmt->portalname);
    const struct result_column *columns;
    size_t                      count;
    bool                        suspended = false, silent;
    const int16_t              *formats;

    if (x == NULL)
        return cursor_missing(stmt->portalname);
    if (stmt->direction != PG_QUERY__FETCH_DIRECTION__FETCH_FORWARD || stmt->how_many < 0)
        return status_hint(status_new(ST_WRONG_STATE, "cursor can only scan forward"),
                           "Declare it with SCROLL option to enable backward scan.");
    if (x->failed || x->run.statement->node == NULL ||
        !statement_is_plannable(x->run.statement->node))
        return portal_cannot_run(x);
    TRY_RETURN(statement_admit(s, x->run.statement->text));
    if (x->run.execution == NULL) /* else it was recorded when it was opened */
        audit_plan(s, x->run.statement);
    TRY_RETURN(runner_open(&x->run)); /* one of the protocol may not have run yet */
    columns = portal_columns(x, &count);
    formats = x->binary && describe ? x->formats : utility_formats(s, count);
    if (describe && !stmt->ismove)
        TRY_RETURN(s->sink->describe(s->sink, columns, count, formats));
    silent = stmt->ismove || (s->utility != NULL && !s->utility->has_rows);
    x->run.drained = 0;
    if (!x->done && stmt->how_many > 0) {
        uint64_t wanted = stmt->how_many >= INT32_MAX
                              ? 0
                              : (uint64_t)stmt->how_many; /* FETCH ALL is the largest number */

        TRY_RETURN(fetch_rows(x, wanted, silent, formats, &suspended));
        x->row_count = execution_row_count(x->run.execution);
        x->done = !suspended;
    }
    *tag = arena_printf(s->scratch, "%s %llu", stmt->ismove ? "MOVE" : "FETCH",
                        (unsigned long long)x->run.drained);
    return STATUS_OK;
}

status cursor_close(struct sql_session *s, const PgQuery__ClosePortalStmt *stmt, const char **tag)
{
    bool all = stmt->portalname == NULL || stmt->portalname[0] == '\0';

    *tag = all ? "CLOSE CURSOR ALL" : "CLOSE CURSOR";
    if (all) {
        portals_close_others(s);
        return STATUS_OK;
    }
    if (portal_find(s, stmt->portalname) == NULL)
        return cursor_missing(stmt->portalname);
    if (portal_find(s, stmt->portalname) == s->utility)
        return status_new(ST_INVALID_CURSOR_STATE, "cannot drop active portal \"%s\"",
                          stmt->portalname);
    session_close_portal(s, stmt->portalname);
    return STATUS_OK;
}
