/* CALL and DO, and the session services that statements inside routines use. */
#include <stdio.h>
#include <stdlib.h>

#include "sql/exec/cursor_rows.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/routine/host.h"
#include "sql/session/retry_locks.h"
#include "sql/session/routines.h"
#include "sql/session/commands/utility.h"
#include "sql/statement/retry.h"

static const struct language *find_language(uint32_t oid)
{
    return oid == OID_LANGUAGE_SQL       ? &sql_language
           : oid == OID_LANGUAGE_PLPGSQL ? &plpgsql_language
                                         : NULL;
}

const struct routine_calls session_routine_calls = {.language = find_language,
                                                    .find_cast = routine_find_cast,
                                                    .forget = routines_forget,
                                                    .call = routine_call,
                                                    .call_set = routine_call_set,
                                                    .call_trigger = routine_call_trigger,
                                                    .call_batched = routine_call_batched,
                                                    .run_batch = routine_run_batch,
                                                    .speculate = routine_speculate,
                                                    .spool_new = spool_new,
                                                    .spool_add = spool_add,
                                                    .spool_get = spool_get,
                                                    .spool_cut = cursor_rows_cut};

/* ---- CALL and DO ---- */

/* A transaction that a procedure has begun with COMMIT or ROLLBACK. */
struct later_txn {
    uint64_t         number; /* counts from 1 */
    struct txn_modes modes;
    bool             is_chained;
    size_t           mark; /* in the sink */
    struct retry     retry;
};

/* The whole statement can be retried only until one of its transactions has ended. */
static status end_routine(struct sql_session *s, status st)
{
    s->is_final |= s->later_txn != NULL;
    heap_free(s->later_txn);
    s->later_txn = NULL;
    return st;
}

/* If the session reads at a historical timestamp, so does the whole routine. */
static status begin_routine(struct sql_session *s, bool *may_commit)
{
    static PgQuery__SelectStmt select = PG_QUERY__SELECT_STMT__INIT;
    static const PgQuery__Node query = {.node_case = PG_QUERY__NODE__NODE_SELECT_STMT,
                                        .select_stmt = &select};

    *may_commit = !transaction_is_block(s) && !historical_is_default(&s->historical);
    return historical_is_default(&s->historical) ? historical_enter(s, &query, SLICE_LIT(""), NULL)
                                                 : STATUS_OK;
}

status utility_do(struct sql_session *s, struct utility_call *u)
{
    bool may_commit;

    TRY_RETURN(begin_routine(s, &may_commit));
    return end_routine(s, block_run(&s->context, u->node->do_stmt, may_commit));
}

/* `p` has the types of the parameters; NULL: there are none. */
static status bind_call(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                        slice text, const struct prepared *p, struct bind_params *params,
                        struct expr **out)
{
    *params = (struct bind_params){.count = p != NULL ? p->param_count : 0};
    params->types = ARENA_ARRAY(a, uint32_t, params->count + 1);
    for (size_t i = 0; i < params->count; i++)
        params->types[i] = p->param_types[i];
    return bind_procedure_call(&s->context, a, node->call_stmt, text.data,
                               p != NULL ? params : NULL, out);
}

status call_analyse(struct sql_session *s, struct prepared *p)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, &s->account);
    struct bind_params          params;
    struct expr                *call;
    struct call_result          result;

    TRY_RETURN(transaction_begin_statement(s));
    TRY_RETURN(bind_call(s, a, p->node, p->text, p, &params, &call));
    prepared_set_param_types(p, params.types, params.count);
    result = procedure_columns(p->arena, call);
    p->columns = result.columns;
    p->column_count = result.count;
    p->has_rows = result.count > 0;
    return STATUS_OK;
}

status call_find_columns(struct sql_session *s, struct portal *x)
{
    const struct prepared *p = x->run.statement;
    struct bind_params     params;
    struct expr           *call;
    struct call_result     result;

    TRY_RETURN(bind_call(s, x->run.arena, p->node, p->text, p, &params, &call));
    result = procedure_columns(x->run.arena, call);
    x->columns = result.columns;
    x->column_count = result.count;
    x->has_rows = result.count > 0;
    return STATUS_OK;
}

static status check_columns(const struct portal *x, const struct call_result *now)
{
    bool is_same = x->column_count == now->count;

    for (size_t i = 0; is_same && i < now->count; i++)
        is_same = x->columns[i].type == now->columns[i].type;
    return is_same
               ? STATUS_OK
               : status_new(ST_FEATURE_NOT_SUPPORTED, "cached plan must not change result type");
}

status utility_call_procedure(struct sql_session *s, struct utility_call *u)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, &s->account);
    const struct portal        *x = s->utility;
    struct plan_values          values = {0};
    struct bind_params          params;
    struct expr                *call;
    struct call_result          result;
    bool                        may_commit;

    TRY_RETURN(begin_routine(s, &may_commit));
    TRY_RETURN(
        bind_call(s, a, u->node, u->text, x != NULL ? x->run.statement : NULL, &params, &call));
    if (x != NULL) {
        values = (struct plan_values){x->run.params, x->run.param_nulls, x->run.param_count};
        result = procedure_columns(a, call);
        TRY_RETURN(check_columns(x, &result));
    }
    TRY_RETURN(end_routine(s, procedure_run(&s->context, a, call, &values, may_commit, &result)));
    if (result.count == 0)
        return STATUS_OK;
    if (u->describe)
        TRY_RETURN(s->sink->describe(s->sink, result.columns, result.count, NULL));
    return session_send_rows(s, &result.row, utility_formats(s, result.count));
}

/* ---- COMMIT and ROLLBACK ---- */

static status begin_later(struct sql_session *s)
{
    const struct later_txn *x = s->later_txn;
    int64_t                 start_us = s->context.statement_start_us;
    status                  st =
        x->is_chained ? transaction_open_block(s, &x->modes) : transaction_begin_statement(s);

    if (s->block != BLOCK_NONE)
        s->block = BLOCK_IMPLICIT;
    s->context.statement_start_us = start_us;
    replay_off(s);
    return st;
}

static status end_and_begin(struct sql_session *s, bool commits, bool chain)
{
    struct later_txn next = {.modes = transaction_modes(s), .is_chained = chain};
    status           st = STATUS_OK;

    s->cause.is_partial = true;
    if (commits)
        st = transaction_commit(s);
    else
        transaction_rollback(s);
    s->cause.is_partial = false;
    s->is_final |= status_code(st) == ST_OUTCOME_UNKNOWN;
    TRY_RETURN(st);
    if (s->later_txn == NULL)
        s->later_txn = heap_must_alloc(s->heap, 1, sizeof *s->later_txn);
    next.number = s->later_txn->number + 1;
    *s->later_txn = next;
    s->is_final = false;
    s->retry_until_us = 0;
    retry_locks_end(s);
    transaction_timer_stop(s);
    replay_reset(s);
    advisory_sweep(s);
    if (s->place.is_remote) /* the gateway must learn that the statement cannot restart */
        TRY_RETURN(s->server->hooks->between_statements(s));
    s->later_txn->mark = s->sink->mark(s->sink);
    return begin_later(s);
}

/* The portal of the CALL outlives the transaction. Returns it, or NULL. */
static struct portal *detach_own_portal(struct sql_session *s)
{
    struct portal *own = s->utility != NULL ? portal_find(s, s->utility->name) : NULL;

    if (own != NULL)
        hmap_remove(&s->portals, slice_cstr(own->name));
    return own;
}

static status attach_own_portal(struct sql_session *s, struct portal *own, status st)
{
    if (own != NULL)
        hmap_put(&s->portals, slice_cstr(own->name), own);
    return st;
}

static status end_transaction(struct sql_context *c, bool commits, bool chain)
{
    struct sql_session *s = c->session;

    if (replay_is_running(s))
        return session_diverged();
    struct portal *own = detach_own_portal(s);

    return attach_own_portal(s, own, end_and_begin(s, commits, chain));
}

static uint64_t transaction_number(struct sql_context *c)
{
    return c->session->later_txn != NULL ? c->session->later_txn->number : 0;
}

static bool commits_next(struct sql_context *c)
{
    return c->session->utility == NULL || sink_sync_follows(c->session->sink);
}

/* Beginning the transaction may hit a conflict too. */
static status restart_later(struct sql_session *s, status st)
{
    struct later_txn *x = s->later_txn;

    while (status_is_conflict(st) && !s->is_final) {
        TRY_RETURN(session_restart(s, st, &x->retry, x->mark));
        advisory_undo_statement(s);
        s->log.replays++;
        st = begin_later(s);
    }
    return st;
}

static status restart_transaction(struct sql_context *c, status st)
{
    struct portal *own = detach_own_portal(c->session);

    return attach_own_portal(c->session, own, restart_later(c->session, st));
}

/* ---- role and settings ---- */

static void follow_settings(struct sql_context *c)
{
    if (c->session->search_path_changed && c->session->view != NULL) {
        session_apply_search_path(c->session);
        if (c->catalog != c->session->view)
            historical_switch(c->session, c->session->historical.entered);
    }
}

static status begin_statement(struct sql_context *c)
{
    TRY_RETURN(advisory_confirm(c->session));
    return c->txn == c->session->txn ? advisory_catch_up(c->session) : STATUS_OK;
}

/* "$user" in the search path points to the name in the identity. */
static void follow_role(struct sql_context *c)
{
    struct sql_session     *s = c->session;
    const struct role_desc *role = s->view != NULL ? catalog_peek_role(s->view, c->user_oid) : NULL;

    if (role != NULL)
        snprintf(s->identity.user, sizeof s->identity.user, "%s", role->name);
    s->identity.is_superuser = role != NULL && role->superuser;
}

static void restore_settings(struct sql_context *c, const struct settings_before *before,
                             bool keeps_others)
{
    if (keeps_others)
        settings_end_scope(c->session->settings, before->mark, before->count);
    else
        settings_rollback_to(c->session->settings, before->mark);
    follow_settings(c);
}

/* A routine of an earlier release may set a value or a name that is refused. It must still run. */
static status assign_stored(struct sql_session *s, int id, const struct stored_setting *x)
{
    status st = session_assign(s, slice_cstr(x->name), x->value, SETTING_FOR_TRANSACTION);

    if (id < 0 ? status_code(st) != ST_UNDEFINED_OBJECT && status_code(st) != ST_INVALID_NAME
               : status_code(st) != ST_FEATURE_NOT_SUPPORTED ||
                     !(setting_def_at((size_t)id)->flags & SETTING_STRICT))
        return st;
    s->context.notice(&s->context, "WARNING",
                      status_hint(st, "Remove it with ALTER ROUTINE ... RESET %s.", x->name));
    return STATUS_OK;
}

static status set_settings(struct sql_context *c, const struct stored_setting *list, size_t count,
                           struct settings_before *out)
{
    struct sql_session *s = c->session;
    status              st = STATUS_OK;

    out->mark = settings_mark(s->settings);
    for (size_t i = 0; i < count && st_ok(st); i++) {
        int id = setting_find(slice_cstr(list[i].name));

        st = id >= 0 ? setting_check_privilege(s, (enum setting_id)id) : STATUS_OK;
        if (st_ok(st))
            st = assign_stored(s, id, &list[i]);
    }
    out->count = settings_mark(s->settings) - out->mark;
    if (!st_ok(st))
        settings_rollback_to(s->settings, out->mark);
    follow_settings(c);
    return st;
}

static void note_caught(struct sql_context *c, status st)
{
    if (status_code(st) == ST_INSUFFICIENT_PRIVILEGE)
        audited_note_skipped(c->session, st);
    advisory_release_unused(c->session);
}

const struct routine_host session_routine_host = {.begin_statement = begin_statement,
                                                  .follow_settings = follow_settings,
                                                  .follow_role = follow_role,
                                                  .set_settings = set_settings,
                                                  .restore_settings = restore_settings,
                                                  .run = nested_utility_run,
                                                  .has_cursor = nested_cursor_exists,
                                                  .hold_cursor = nested_cursor_hold,
                                                  .drop_cursor = nested_cursor_drop,
                                                  .open_cursor = nested_cursor_declare,
                                                  .note_caught = note_caught,
                                                  .end_transaction = end_transaction,
                                                  .transaction_number = transaction_number,
                                                  .commits_next = commits_next,
                                                  .restart_transaction = restart_transaction};
