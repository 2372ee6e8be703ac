/* Cost estimates. A large write, or the first of many pipelined writes, is forwarded to its
 * leaseholder even without a hint (routing.c). Before the session receives the message, its
 * statement is planned in a separate transaction. That transaction waits for no lock and executes
 * nothing, so it has no effect on the session. */
#include "base/ascii.h"
#include "env/store_thread.h"
#include "pgwire/bind.h"
#include "range/keys.h"
#include "forward/knobs.h"
#include "forward/forward_internal.h"
#include "sql/access/access.h"
#include "sql/catalog/catalog.h"
#include "sql/parse/own_syntax.h"
#include "sql/plan/node.h"
#include "sql/session/monitor/timing.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"
#include "sql/types/user.h"

enum {
    MANY = 8,                /* statements in one query */
    INPUT_SIZE_MAX = 1 << 20 /* of a text or of values: more is too slow to parse twice */
};

struct estimate {
    struct sql_session           *session;
    const struct first_message   *message;
    const struct parse_statement *statement;
    const PgQuery__Node          *query; /* the statement, or the query that fills its new table */
    bool                          is_large; /* regardless of its plan */
    struct sql_services           services; /* of its context */
    uint64_t                      node_id;  /* the result */
};

/* ---- syntax checks ---- */

/* Whether this SET could change the estimate, or end it earlier. RESET ALL has no name. */
static bool is_decisive(const PgQuery__VariableSetStmt *set)
{
    static const char *const prefixes[] = {"linera.",          "role",        "session",
                                           "search_path",      "transaction", "default_transaction",
                                           "statement_timeout"};
    slice                    name = slice_cstr(set->name);

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (ascii_eq_any_case(slice_make(name.data, MIN(name.size, strlen(prefixes[i]))),
                              prefixes[i]))
            return true;
    return name.size == 0;
}

static bool is_begin(const PgQuery__Node *node)
{
    return node->node_case == PG_QUERY__NODE__NODE_TRANSACTION_STMT &&
           (node->transaction_stmt->kind == PG_QUERY__TRANSACTION_STMT_KIND__TRANS_STMT_BEGIN ||
            node->transaction_stmt->kind == PG_QUERY__TRANSACTION_STMT_KIND__TRANS_STMT_START);
}

/* Whether the statement may precede the write. A cautious remote session would decline a READ
 * COMMITTED block, but only after doing the work. */
static bool is_prelude(const struct sql_session *s, const struct parse_statement *stmt)
{
    if (stmt->node == NULL ||
        session_audit_classes(s) != 0) /* a remote session that declines would log it too */
        return false;
    if (stmt->node->node_case == PG_QUERY__NODE__NODE_VARIABLE_SET_STMT)
        return !is_decisive(stmt->node->variable_set_stmt);
    return is_begin(stmt->node) && !routing_needs_one_answer(s) &&
           !(forward_is_cautious(s) && strcasestr(stmt->text.data, "committed") != NULL);
}

/* Whether the statement may pin the remote session. A statement without a parse tree has the same
 * form as an earlier one. */
static bool may_pin(const struct parse_statement *stmt)
{
    const PgQuery__Node *node = stmt->node;

    if (node == NULL)
        return false;
    if (strcasestr(stmt->text.data, "advisory_lock") != NULL)
        return true;
    if (node->node_case == PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT)
        return strcmp(node->create_table_as_stmt->into->rel->relpersistence, "t") == 0;
    return !statement_is_plannable(node) &&
           node->node_case != PG_QUERY__NODE__NODE_TRANSACTION_STMT &&
           node->node_case != PG_QUERY__NODE__NODE_VARIABLE_SET_STMT;
}

static bool is_write(const PgQuery__Node *node)
{
    const PgQuery__WithClause *with;

    if (node->node_case != PG_QUERY__NODE__NODE_SELECT_STMT)
        return statement_is_plannable(node);
    with = node->select_stmt->with_clause;
    for (size_t i = 0; with != NULL && i < with->n_ctes; i++)
        if (with->ctes[i]->common_table_expr->ctequery->node_case !=
            PG_QUERY__NODE__NODE_SELECT_STMT)
            return true;
    return false;
}

/* Parsing INSERT ... VALUES costs more than writing its rows, and batching already handles it
 * well. */
static bool inserts_values(const PgQuery__Node *node)
{
    const PgQuery__InsertStmt *insert = node->insert_stmt;

    return node->node_case == PG_QUERY__NODE__NODE_INSERT_STMT && insert->with_clause == NULL &&
           (insert->select_stmt == NULL || insert->select_stmt->select_stmt->n_values_lists > 0);
}

/* The query to plan for the statement; NULL if it writes no rows. */
static const PgQuery__Node *query_of(const PgQuery__Node *node)
{
    const PgQuery__CreateTableAsStmt *create = node->create_table_as_stmt;

    if (node->node_case != PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT)
        return is_write(node) ? node : NULL;
    return !create->into->skip_data && statement_is_plannable(create->query) ? create->query : NULL;
}

/* Whether the query begins with a write that may be worth forwarding. */
static bool find_write(struct estimate *e, const struct parse_result *parsed)
{
    const struct sql_session *s = e->session;
    size_t                    at = 0;

    while (at < parsed->count && is_prelude(s, &parsed->statements[at]))
        at++;
    if (at == parsed->count || parsed->statements[at].node == NULL)
        return false;
    for (size_t i = at; i < parsed->count; i++)
        if (may_pin(&parsed->statements[i]))
            return false;
    e->statement = &parsed->statements[at];
    e->query = query_of(e->statement->node);
    /* A pipeline may be longer than what has arrived, and so need several responses. */
    e->is_large =
        !routing_has_hint(s) &&
        (parsed->count >= MANY || (e->message->leads_pipeline && !routing_needs_one_answer(s)));
    return e->query != NULL && (e->is_large || !inserts_values(e->query));
}

/* ---- plan checks ---- */

STORE_THREAD_CALL(uint64_t, kv_leader_of_prefix, (struct kv *, kv), (slice, prefix));

/* The node that leads the table. For a table with children, the node that leads both the first and
 * the last child. 0: there is none. Takes no lock: the result is a hint. */
static uint64_t MAY_YIELD leader_of(const struct sql_context *c, struct kv *kv,
                                    const struct table_desc *t)
{
    SCOPED(buf) struct buf prefix = {.heap = env_heap(c->env)};
    uint64_t               leaders[2];

    for (size_t end = 0; end < 2; end++) {
        const struct table_desc *at = t;

        while (at != NULL && at->hierarchy.child_count > 0)
            at = catalog_peek_table(c->catalog,
                                    at->hierarchy.children[end * (at->hierarchy.child_count - 1)]);
        if (at == NULL)
            return 0;
        buf_reset(&prefix);
        key_append_table(&prefix, at->storage_id);
        leaders[end] = VIA_STORE_THREAD(kv_leader_of_prefix)(kv, buf_slice(&prefix));
        if (t->hierarchy.child_count == 0)
            return leaders[0];
    }
    return leaders[0] == leaders[1] ? leaders[0] : 0;
}

/* Set the result if one other node leads all tables of the statement. */
static status MAY_YIELD find_leader(struct estimate *e, const struct sql_context *c,
                                    const struct planned *p)
{
    uint64_t leader = 0;

    for (size_t i = 0; i < p->table_count; i++) {
        const struct table_desc *t;
        uint64_t                 node;

        TRY_RETURN(catalog_lock_by_oid(c->catalog, p->table_oids[i], TABLE_LOCK_READ, &t));
        if (t == NULL || t->virtual_table != NULL)
            return STATUS_OK;
        if (t->kind != RELATION_TABLE)
            continue;
        if (t->regions != NULL && strchr(t->regions, ',') != NULL)
            return STATUS_OK; /* each region leads its own rows, and the lookup would be slow */
        node = leader_of(c, sql_server_kv(e->session->server), t);
        if (node == 0 || (leader != 0 && node != leader))
            return STATUS_OK;
        leader = node;
    }
    e->node_id = leader;
    return STATUS_OK;
}

/* Read the parameter values. NO_DATA: plan the statement without them, for example because a
 * domain's check may have side effects. */
static status MAY_YIELD read_values(const struct estimate *e, struct runner *r)
{
    const struct prepared *p = r->statement;
    struct bind_values     v;

    if (p->param_count == 0 || e->message->values.size > INPUT_SIZE_MAX ||
        recoder_is_on(&e->session->recoder))
        return STATUS_NO_DATA;
    TRY_RETURN(bind_take_values(r->arena, e->message->values, &v));
    if (v.count != p->param_count || (v.format_count > 1 && v.format_count != v.count))
        return STATUS_NO_DATA;
    runner_alloc_params(r, v.count);
    for (size_t i = 0; i < v.count; i++) {
        const struct type *t = type_by_oid(p->param_types[i]);
        slice              value;

        if (t == NULL || type_oid_is_user(t->oid))
            return STATUS_NO_DATA;
        r->param_nulls[i] = v.nulls[i];
        if (v.nulls[i])
            continue;
        TRY_RETURN(arena_try_copy(r->arena, v.values[i], &value));
        if (v.format_count > 0 && v.formats[v.format_count == 1 ? 0 : i] == 1) {
            TRY_RETURN(t->receive(r->context, r->arena, t, value, -1, &r->params[i]));
        } else {
            TRY_RETURN(string_check(value));
            TRY_RETURN(t->input(r->context, r->arena, t, value, -1, &r->params[i]));
        }
        TRY_RETURN(sql_maybe_yield(r->context));
    }
    return STATUS_OK;
}

/* The planner does not know how many rows a function returns. */
static bool is_large(const struct plan_node *root)
{
    return !plan_is_fed_by(root, PLAN_VALUES_SCAN) &&
           (KNOB_HIT(FORWARD_COST_MIN, root->total >= (double)KNOB(FORWARD_COST_MIN)) ||
            plan_is_fed_by(root, PLAN_PROJECT_SET));
}

static status MAY_YIELD weigh(struct estimate *e, struct runner *r)
{
    struct prepared *p = r->statement;
    status           st;

    p->syntax = syntax_shape_of(p->node);
    TRY_RETURN(prepared_admit(&e->session->context, p, NULL));
    TRY_RETURN(prepared_bind(r->context, p));
    if (e->is_large)
        return find_leader(e, r->context, p->bound);
    st = read_values(e, r);
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    TRY_RETURN(st_ok(st) ? runner_plan(r) : prepared_plan(r->context, p, NULL));
    return is_large(p->planned->plan->root) ? find_leader(e, r->context, p->planned) : STATUS_OK;
}

/* Resolve names and functions as the session would, with the privileges of its role. */
static void take_after(struct sql_context *c, struct sql_session *s)
{
    c->settings = s->context.settings;
    c->user = s->context.user;
    c->user_oid = s->context.user_oid;
    c->session_user = s->context.session_user;
    c->session_user_oid = s->context.session_user_oid;
    access_look_up_as(c->catalog, &c->user_oid);
    session_share_search_path(s, c->catalog);
}

/* A literal or a cast would run the domain's check, which may call any function. The statement runs
 * the check later. */
static status skip_check(UNUSED struct sql_context *c, UNUSED const struct type *t, UNUSED datum v,
                         UNUSED bool null)
{
    return STATUS_OK;
}

static status MAY_YIELD attempt(struct sql_context *c, UNUSED struct arena *a, void *estimate)
{
    struct estimate       *e = estimate;
    const struct prepared *bound = e->message->statement;
    struct prepared       *p = prepared_new(c, "");
    struct runner          r;
    status                 st;

    e->node_id = 0;
    e->services = *c->services;
    e->services.check_domain = skip_check;
    c->services = &e->services;
    take_after(c, e->session);
    p->text = e->statement->text;
    p->node = e->query;
    p->forbids_params = bound == NULL;
    if (bound != NULL)
        prepared_set_param_types(p, bound->param_types, bound->param_count);
    runner_init(&r, c, p, c->account);
    st = weigh(e, &r);
    runner_deinit(&r);
    prepared_unref(p);
    return st;
}

/* ---- before the message runs ---- */

static status MAY_YIELD estimate(struct estimate *e, struct arena *a)
{
    struct sql_session *s = e->session;
    slice               text = e->message->text;
    struct parse_result parsed;

    TRY_RETURN(string_check_offloaded(s->server->env, text));
    TRY_RETURN(text_admit(s, text));
    TRY_RETURN(parse_query_in(&s->context, a, text, &parsed));
    if (!find_write(e, &parsed))
        return STATUS_OK;
    TRY_RETURN(statement_admit(s, e->statement->text));
    return background_run(&s->server->background,
                          &(struct background_options){.database_oid = s->context.database_oid,
                                                       .read_only = true,
                                                       .lock_timeout_us = TXN_NO_WAIT_US},
                          attempt, e);
}

/* Keep only interrupts and connection failures, which the statement would miss or wait for a second
 * time. It will report other errors itself. */
static status keep_interrupt(struct sql_session *s, status st)
{
    if (status_code(st) == ST_CONNECTION_FAILURE)
        return st;
    st_clear(st);
    return sql_check_interrupts(&s->context);
}

status forward_estimate(struct sql_session *s, const struct first_message *m, uint64_t *node_id)
{
    SCOPED(arena) struct arena *a = NULL;
    struct estimate             e = {.session = s, .message = m};
    status                      st;

    *node_id = 0;
    if (m->text.size > INPUT_SIZE_MAX || !routing_take_estimate(s, m->text) ||
        own_syntax_mentions_time(m->text))
        return STATUS_OK;
    a = arena_new(s->heap, &s->account);
    session_show_text(s, m->text);
    s->query_start_us = s->state_change_us = sql_now_us(s->server->env);
    interruptible_begin(s);
    st = interruptible_end(s, keep_interrupt(s, estimate(&e, a)));
    if (!st_ok(st)) {
        timing_refuse(s, m->text, NULL, st);
        statement_log_refusal(s, NULL, m->text, st);
        return st;
    }
    if (e.node_id == 0 || peers_facts(s->forward->peers, e.node_id).may_be_older)
        return STATUS_OK;
    timing_leave(s); /* the remote session traces the statement */
    if (forward_start_over(s)) {
        routing_note_large(s, m->text, e.node_id);
        *node_id = e.node_id;
    }
    return STATUS_OK;
}
