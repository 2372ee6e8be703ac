/* Portals: statements with their parameters, ready to run or running (PostgreSQL 15, chapter
 * 55.2.3). Cursors are portals created by DECLARE.
 *
 * A portal ends with its transaction, unless it is WITH HOLD. An error stops portals but keeps
 * their names: a failed block still knows them, and a portal older than the savepoint continues
 * after ROLLBACK TO.
 *
 * Replayed statements do not touch portals: the existing ones were created after them, or survived
 * them. */
#include "sql/exec/running.h"
#include "sql/parse/own_syntax.h"
#include "sql/plan/node.h"
#include "sql/exec/cursor_rows.h"
#include "sql/session/buffered_rows.h"
#include "sql/session/routines.h"
#include "sql/session/session_internal.h"
#include "sql/session/monitor/timing.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"
#include "sql/types/user.h"
#include "sql/session/monitor/conflicts.h"

/* ---- lifecycle ---- */

/* A Bind message may choose a name of any length, which the map of portals copies. */
static size_t portal_cost(const char *name)
{
    return sizeof(struct portal) + 2 * strlen(name);
}

struct portal *portal_new(struct sql_session *s, const char *name, struct prepared *p)
{
    size_t         name_size = strlen(name) + 1;
    struct portal *x = heap_must_alloc(s->heap, 1, sizeof *x + name_size);

    mem_account_charge(&s->account, portal_cost(name));
    x->references = 1;
    memcpy(x->name, name, name_size);
    x->created_us = s->context.statement_start_us;
    x->depth = s->undo.depth;
    s->undo.portal_depth = MAX(s->undo.portal_depth, x->depth);
    x->has_rows = p->has_rows;
    runner_init(&x->run, &s->context, p, &s->account);
    return x;
}

struct portal *portal_find(struct sql_session *s, const char *name)
{
    return hmap_get(&s->portals, slice_cstr(name));
}

status portal_missing(const struct sql_session *s, const char *name)
{
    if (s->place.is_lost)
        return session_lost_error();
    return status_new(ST_INVALID_CURSOR_NAME, "portal \"%s\" does not exist", name);
}

status portal_open(struct portal *x)
{
    bool was_open = x->run.execution != NULL;

    TRY_RETURN(runner_open(&x->run));
    if (!x->run.is_lasting || was_open)
        return STATUS_OK;
    TRY_RETURN(execution_lock_members(x->run.execution));
    return current_row_begin(x);
}

void portal_stop(struct portal *x)
{
    cursor_stop(x);
    current_row_end(x);
    runner_stop(&x->run);
    buffered_rows_free(x->buffered);
    x->buffered = NULL;
}

void portal_free(struct sql_session *s, struct portal *x)
{
    if (x == NULL)
        return;
    portal_stop(x);
    if (--x->references > 0)
        return;
    runner_deinit(&x->run);
    historical_read_unref(x->historical);
    mem_account_release(&s->account, portal_cost(x->name));
    heap_free(x);
}

void portals_close_all(struct sql_session *s)
{
    if (hmap_count(&s->portals) == 0)
        return;
    portals_close_since(s, 0);
    if (hmap_count(&s->portals) == 0)
        hmap_reset(&s->portals);
}

/* *has_run: a cursor produced rows. Its functions may have opened other cursors, which this pass
 * can miss. */
static status hold_once(struct sql_session *s, bool *has_run)
{
    size_t at = 0;
    slice  name;
    void  *value;

    while (hmap_count(&s->portals) > 0 && hmap_next(&s->portals, &at, &name, &value)) {
        struct portal *x = value;

        if (x->is_held)
            continue;
        if (!x->is_holdable || x->failed) {
            hmap_remove(&s->portals, name);
            portal_free(s, x);
        } else if (x->run.planned != NULL) {
            *has_run = true;
            TRY_RETURN(cursor_hold(x));
        }
    }
    return STATUS_OK;
}

status portals_hold(struct sql_session *s)
{
    for (bool has_run = true; has_run;) {
        has_run = false;
        TRY_RETURN(hold_once(s, &has_run));
    }
    return STATUS_OK;
}

void portals_mark_held(struct sql_session *s)
{
    size_t at = 0;
    slice  name;
    void  *x;

    while (hmap_count(&s->portals) > 0 && hmap_next(&s->portals, &at, &name, &x))
        ((struct portal *)x)->is_held = true;
}

bool portal_is_active(const struct sql_session *s, const struct portal *x)
{
    return x == s->utility || x == s->calling_portal || execution_is_running(x->run.execution);
}

void portals_close_others(struct sql_session *s)
{
    size_t at = 0;
    slice  name;
    void  *x;

    while (hmap_next(&s->portals, &at, &name, &x)) {
        if (portal_is_active(s, x))
            continue;
        hmap_remove(&s->portals, name);
        portal_free(s, x);
    }
}

bool portals_await_execute(const struct sql_session *s)
{
    size_t at = 0;
    slice  name;
    void  *x;

    while (hmap_next(&s->portals, &at, &name, &x)) {
        if (((const struct portal *)x)->due_as != 0)
            return true;
    }
    return false;
}

void portals_close_since(struct sql_session *s, size_t depth)
{
    size_t at = 0;
    slice  name;
    void  *value;

    while (hmap_next(&s->portals, &at, &name, &value)) {
        struct portal *x = value;

        if (x->depth < depth || x->is_held)
            continue;
        hmap_remove(&s->portals, name);
        portal_free(s, x);
    }
}

void portals_fail_since(struct sql_session *s, size_t depth)
{
    size_t at = 0;
    slice  name;
    void  *value;

    while (hmap_next(&s->portals, &at, &name, &value)) {
        struct portal *x = value;

        if (x->depth < depth || x->is_held)
            continue;
        portal_stop(x);
        x->failed = true;
    }
}

void portals_release(struct sql_session *s, size_t depth)
{
    size_t at = 0;
    slice  name;
    void  *value;

    while (hmap_next(&s->portals, &at, &name, &value)) {
        struct portal *x = value;

        x->depth = MIN(x->depth, depth - 1);
    }
    s->undo.portal_depth = depth - 1;
}

void session_close_portal(struct sql_session *s, const char *name)
{
    if (hmap_count(&s->portals) > 0 && !replay_is_running(s))
        portal_free(s, hmap_remove(&s->portals, slice_cstr(name)));
}

bool portal_only_reads(const struct portal *x)
{
    const struct query_access *access =
        x->run.planned != NULL ? x->run.planned->plan->query->access : NULL;

    return access != NULL && !access->writes;
}

const struct result_column *portal_columns(const struct portal *x, size_t *count)
{
    if (x->run.planned != NULL && x->columns == NULL)
        return planned_columns(x->run.planned, count);
    *count = x->column_count;
    return x->columns;
}

/* ---- Bind ---- */

/* PostgreSQL shows the value only up to log_parameter_max_length_on_error, so by default not at
 * all. */
static status parameter_context(status st, const char *portal, size_t i, int16_t format)
{
    const char *value = format == 1 ? "" : " = '...'";

    if (portal[0] == '\0')
        return status_context(st, "unnamed portal parameter $%zu%s", i + 1, value);
    return status_context(st, "portal \"%s\" parameter $%zu%s", portal, i + 1, value);
}

static status unsupported_format(int format)
{
    return status_new(ST_INVALID_PARAMETER_VALUE, "unsupported format code: %d", format);
}

/* `type` is the type of a binary value, and 0 for text. */
static status copy_param(struct sql_session *s, struct portal *x, uint32_t type,
                         const struct bind_values *v, size_t i, slice *out)
{
    SCOPED(buf) struct buf text = {0};

    if (LIKELY(!recoder_is_on(&s->recoder)) || v->is_utf8)
        return arena_try_copy(x->run.arena, v->values[i], out);
    buf_init_in(&text, x->run.arena);
    TRY_RETURN(type != 0 ? recode_binary(&s->recoder, RECODE_IN, type, v->values[i], &text)
                         : recode(&s->recoder, RECODE_IN, v->values[i], &text));
    return arena_try_copy(x->run.arena, buf_slice(&text), out);
}

static status decode_param(struct sql_session *s, struct portal *x, const struct bind_values *v,
                           size_t i)
{
    const struct type *t = type_by_oid(x->run.statement->param_types[i]);
    int16_t            format = v->format_count == 0   ? 0
                                : v->format_count == 1 ? v->formats[0]
                                                       : v->formats[i];
    slice              value;
    status             st;

    if (format != 0 && format != 1)
        return parameter_context(unsupported_format(format), x->name, i, format);
    if (t == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "type with OID %u does not exist",
                          x->run.statement->param_types[i]);
    x->run.param_nulls[i] = v->nulls[i];
    if (v->nulls[i])
        return domain_check(&s->context, t, (datum){0}, true);
    /* Copy first: values may point into the message, which the portal outlives. */
    st = copy_param(s, x, format == 1 ? t->oid : 0, v, i, &value);
    if (!st_ok(st))
        return parameter_context(st, x->name, i, format);
    if (format == 1)
        st = t->receive(&s->context, x->run.arena, t, value, -1, &x->run.params[i]);
    else if (st_ok(st = string_check_offloaded(s->server->env, value)))
        st = t->input(&s->context, x->run.arena, t, value, -1, &x->run.params[i]);
    if (format == 1 && status_cause(st) == CAUSE_TRAILING_BYTES) {
        st_clear(st); /* PostgreSQL names the parameter that has trailing bytes */
        st = status_new(ST_INVALID_BINARY, "incorrect binary data format in bind parameter %zu",
                        i + 1);
    }
    return st_ok(st) ? st : parameter_context(st, x->name, i, format);
}

static status check_counts(const struct prepared *p, const struct bind_values *v)
{
    if (v->format_count > 1 && v->format_count != v->count)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "bind message has %zu parameter formats but %zu parameters",
                          v->format_count, v->count);
    if (v->count != p->param_count)
        return status_new(
            ST_PROTOCOL_VIOLATION,
            "bind message supplies %zu parameters, but prepared statement \"%s\" requires %zu",
            v->count, p->name, p->param_count);
    return STATUS_OK;
}

status portal_decode_params(struct sql_session *s, struct portal *x, const struct bind_values *v)
{
    TRY_RETURN(check_counts(x->run.statement, v));
    runner_alloc_params(&x->run, v->count);
    for (size_t i = 0; i < v->count; i++) {
        TRY_RETURN(decode_param(s, x, v, i));
        TRY_RETURN(sql_maybe_yield(&s->context));
    }
    return arena_check(x->run.arena);
}

/* Only these: the other parameters may have types that exist only in the historical catalog. */
static status decode_time_params(struct sql_session *s, struct portal *x,
                                 const struct own_syntax *own, const struct bind_values *v)
{
    TRY_RETURN(check_counts(x->run.statement, v));
    runner_alloc_params(&x->run, v->count);
    for (size_t i = 0; i < own->time_param_count; i++)
        if (own->time_params[i] <= v->count)
            TRY_RETURN(decode_param(s, x, v, own->time_params[i] - 1));
    return STATUS_OK;
}

status portal_enter_time(struct sql_session *s, struct prepared *p, const struct bind_values *v)
{
    struct portal *x;
    status         st;

    if (LIKELY(!historical_has_params(p->node)))
        return historical_enter(s, p->node, p->text, NULL);
    x = portal_new(s, "", p);
    st = decode_time_params(s, x, own_syntax_of(p->node), v);
    if (st_ok(st))
        st = historical_enter(s, p->node, p->text, &x->run);
    portal_free(s, x);
    return st;
}

void session_inherit_params(struct sql_session *s, struct runner *r)
{
    const struct portal *outer = s->utility;
    size_t               count = outer != NULL ? outer->run.param_count : 0;

    runner_alloc_params(r, count);
    for (size_t i = 0; i < count; i++) {
        r->param_nulls[i] = outer->run.param_nulls[i];
        if (!r->param_nulls[i])
            r->params[i] = datum_copy(r->arena, type_by_oid(outer->run.statement->param_types[i]),
                                      outer->run.params[i]);
    }
}

static status decode_formats(struct portal *x, const struct bind_values *v)
{
    size_t   count;
    int16_t *formats;

    if (!x->has_rows)
        return STATUS_OK;
    portal_columns(x, &count);
    if (v->result_format_count > 1 && v->result_format_count != count)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "bind message has %zu result formats but query has %zu columns",
                          v->result_format_count, count);
    formats = ARENA_ARRAY(x->run.arena, int16_t, count);
    for (size_t i = 0; i < count && v->result_format_count > 0; i++)
        formats[i] = v->result_formats[v->result_format_count == 1 ? 0 : i];
    x->formats = formats;
    return STATUS_OK;
}

/* Determine the portal's columns, and keep the plan that its formats belong to. What FETCH or
 * EXECUTE names may have changed or disappeared since Parse. */
static status find_columns(struct sql_session *s, struct portal *x)
{
    struct prepared *p = x->run.statement;

    if (p->node == NULL || statement_ends_transaction(p->node))
        return STATUS_OK;
    if (statement_is(p->node, STATEMENT_CALL))
        return call_find_columns(s, x);
    if (!statement_is_plannable(p->node))
        return utility_columns(s, x->run.arena, p->node, &x->columns, &x->column_count,
                               &x->has_rows);
    TRY_RETURN(runner_keep_plan(&x->run));
    x->has_rows = p->has_rows;
    return STATUS_OK;
}

static status fill_portal(struct sql_session *s, struct portal *x, const struct bind_values *v)
{
    const PgQuery__Node *node = x->run.statement->node;

    if (node != NULL && !statement_ends_transaction(node))
        TRY_RETURN(transaction_begin_statement(s));
    if (node != NULL && statement_is_plannable(node)) {
        TRY_RETURN(portal_enter_time(s, x->run.statement, v));
        x->historical = historical_read_ref(s->historical.entered);
        TRY_RETURN(historical_fix_columns(s, x->run.statement));
    }
    if (UNLIKELY(prepared_lacks_plan(x->run.statement))) /* this node may not know its types yet */
        TRY_RETURN(prepared_revalidate(&s->context, x->run.statement));
    TRY_RETURN(portal_decode_params(s, x, v));
    TRY_RETURN(find_columns(s, x));
    return decode_formats(x, v);
}

/* As in PostgreSQL, a query uses the privileges and the snapshot of its Bind. If Execute follows
 * immediately, the query starts there instead, so that it can be retried. */
static status start_query(struct portal *x, bool is_ahead)
{
    if (!is_ahead)
        return query_refusal(x->run.planned->plan->query);
    x->run.is_lasting = true;
    TRY_RETURN(portal_open(x));
    return execution_keep_view(x->run.execution);
}

/* A portal whose Bind fails still occupies its name until the transaction ends. */
static status bind(struct sql_session *s, const char *portal, struct prepared *p,
                   const struct bind_values *v)
{
    struct portal *x = portal_new(s, portal, p);
    status         st;

    x->has_rows = false;
    p->wants_keys |= portal[0] != '\0' && statement_is(p->node, STATEMENT_SELECT);
    hmap_put(&s->portals, slice_cstr(x->name), x);
    st = fill_portal(s, x, v);
    x->due_as = s->request_count + 1;
    x->unbound = !st_ok(st);
    if (st_ok(st) && portal_only_reads(x))
        st = start_query(x, v->is_ahead);
    x->failed = !st_ok(st);
    return st;
}

status session_bind(struct sql_session *s, const char *portal, const char *statement,
                    const struct bind_values *v)
{
    struct prepared *p;
    status           st;

    TRY_RETURN(prepared_find(s, statement, &p));
    if (p == NULL)
        return statement_missing(s, statement);
    TRY_RETURN(check_counts(p, v));
    if (s->block == BLOCK_FAILED &&
        (v->count > 0 || p->node == NULL || !statement_ends_transaction(p->node)))
        return in_failed_transaction();
    if (portal[0] != '\0' && portal_find(s, portal) != NULL)
        return status_new(ST_DUPLICATE_CURSOR, "cursor \"%s\" already exists", portal);
    session_close_portal(s, portal);
    interruptible_begin(s);
    st = statement_admit(s, p->text);
    if (st_ok(st) && portal[0] != '\0')
        st = mem_account_check_more(&s->account, portal_cost(portal));
    if (st_ok(st))
        st = bind(s, portal, p, v);
    if (!st_ok(st)) {
        audited_record_bind_error(s, p, st);
        timing_refuse(s, p->text, p->node, st);
        if (p->node != NULL)
            statement_log_refusal(s, p->node, p->text, st);
    }
    return interruptible_end(s, conflict_explain(s, s->context.user_oid, st));
}

/* ---- Describe ---- */

status session_describe_portal(struct sql_session *s, const char *name,
                               struct statement_description *out)
{
    struct portal *x = portal_find(s, name);

    if (x == NULL)
        return portal_missing(s, name);
    if (s->block == BLOCK_FAILED && x->has_rows)
        return in_failed_transaction();
    *out = (struct statement_description){.has_rows = x->has_rows, .formats = x->formats};
    out->columns = portal_columns(x, &out->column_count);
    return STATUS_OK;
}
