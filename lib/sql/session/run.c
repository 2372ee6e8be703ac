/* Running statements: simple queries, portals, and retries that the client does not see. */
#include "base/assert.h"
#include "env/env.h"
#include "env/spans.h"
#include "sql/parse/own_syntax.h"
#include "sql/parse/respell.h"
#include "sql/session/commands/slots.h"
#include "sql/session/portal_run.h"
#include "sql/session/copy_input.h"
#include "sql/session/retry_locks.h"
#include "sql/session/session_internal.h"
#include "sql/session/monitor/conflicts.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/workers_internal.h"
#include "sql/statement/retry.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"

enum {
    SHAPE_TEXT_MAX = 256 << 10, /* planning a longer text is faster than receiving it */
    STATS_TEXT_MAX = 1 << 20,   /* enough to tell statements apart */
};

/* ---- around each statement ---- */

void session_show_text(struct sql_session *s, slice text)
{
    size_t n = MIN(text.size, sizeof s->query_text - 1);

    timing_settle(s); /* it may need the earlier text */
    if (n > 0)
        memcpy(s->query_text, text.data, n);
    s->query_text[n] = '\0';
}

static void statement_started(struct sql_session *s, slice text)
{
    session_show_text(s, text);
    s->query_start_us = s->state_change_us = sql_now_us(s->server->env);
    s->statement_mono_us = env_mono_us(s->server->env);
    s->statement_rows = 0;
    statement_log_begin(s, text);
    audited_begin(s);
    interruptible_begin(s);
    timing_begin(s, text);
    (void)env_set_task(s->server->env, text); /* COPY may overwrite the message that had the text */
}

/* Measure the statement that has just run. `before_us` is a portal's time before it was
 * suspended. */
static struct statement_run measure(const struct sql_session *s, bool failed, uint64_t before_us)
{
    const struct recording *r = env_recording(s->server->env);

    return (struct statement_run){.elapsed_us = before_us + env_mono_us(s->server->env) -
                                                s->statement_mono_us,
                                  .rows = s->statement_rows,
                                  .remote_calls = r != NULL ? r->phases.count[PHASE_REMOTE] : 0,
                                  .started_us = s->query_start_us,
                                  .failed = failed};
}

/* Add to the statistics of `p`, or of `text` when that is NULL. */
static void note_statement(struct sql_session *s, struct prepared *p, slice text,
                           struct statement_run run)
{
    struct statement_stats *stats = s->server->stats;
    struct statement_entry *e = p != NULL ? p->entry : NULL;

    if (p != NULL) {
        run.plan_reused = p->plan_used && p->planned != NULL;
        p->plan_used = true;
        if (run.failed)
            plan_eviction_note_failure(s, p);
    }
    if (s->place.is_remote) { /* the gateway counts it */
        s->server->hooks->note_run(s, p, text, &run);
        return;
    }
    if (e == NULL)
        e = statement_stats_get(stats, s->database, s->user, s->group,
                                slice_make(text.data, MIN(text.size, (size_t)STATS_TEXT_MAX)));
    run.application = settings_get(s->settings, SETTING_APPLICATION_NAME);
    statement_stats_note(stats, &e, &run);
    metric_observe(&sql_server_of_node(s->server)->statement_us, run.elapsed_us);
    if (p == NULL) {
        statement_entry_unref(e);
        return;
    }
    p->entry = e;
}

/* For the node's log and for the audit log. */
static inline void audit_statement(struct sql_session *s, const PgQuery__Node *node, slice text,
                                   status st)
{
    statement_log_end(s, node, text, st);
    if (UNLIKELY(s->audit.classes != 0))
        audited_record(s, node, text, st);
}

/* `now_us`: as for timing_end(). */
static status statement_ended_at(struct sql_session *s, status st, uint64_t now_us)
{
    /* As in PostgreSQL, a block's first query takes the snapshot even if it reads no row. A
     * historical query does not, because the snapshot would delay garbage collection in all
     * tables. */
    if (s->txn != NULL && s->block != BLOCK_IMPLICIT && s->context.queried &&
        !s->historical.was_entered)
        (void)txn_read_ts(s->txn);
    advisory_sweep(s);
    st = interruptible_end(s, st);
    timing_end(s, st, now_us);
    s->log.text = (slice){0}; /* it is borrowed */
    s->state_change_us = sql_now_us(s->server->env);
    s->has_paid = false;
    if (s->place.is_remote)
        return st;
    s->server->statements_total++;
    if (!st_ok(st))
        s->server->errors_total++;
    return st;
}

static status statement_ended(struct sql_session *s, status st)
{
    return statement_ended_at(s, st, 0);
}

/* `st` is the result of the commit after the last statement. Clients take CommandComplete to mean
 * that the statement has committed, so retract it if the commit failed. */
static status committed(struct sql_session *s, status st)
{
    if (!st_ok(st))
        s->sink->retract_complete(s->sink);
    return st;
}

/* Commit an implicit transaction whose statements have written all their output. */
static status commit_answered(struct sql_session *s)
{
    status st;

    s->cause.is_answered = true;
    st = transaction_end_statement(s, false);
    s->cause.is_answered = false;
    return st;
}

/* The last check before a statement runs. It counts against the rate limit once, even if it starts
 * twice because its shape is unfit. */
static inline status pay(struct sql_session *s, const PgQuery__Node *node)
{
    if (UNLIKELY(s->audit.classes != 0))
        TRY_RETURN(audited_admit(s, node));
    if (LIKELY(s->usage->statements_per_second == 0) || s->has_paid)
        return STATUS_OK;
    s->has_paid = true;
    return limits_count_statement(s, node);
}

/* ---- attempts ---- */

/* A client's request: a statement in one of its forms, or the commit that follows. */
struct request {
    status (*attempt)(struct sql_session *s, struct request *q);
    const PgQuery__Node *node; /* NULL: known by its shape, empty, or the commit */
    slice                text;
    struct portal       *portal; /* this and the next two are for Execute */
    uint32_t             rows_max;
    bool                 suspended;
    struct prepared     *shape;       /* an owned reference: a replay may evict it from the cache */
    bool                 shape_unfit; /* nothing has run: the original text must be planned */
    bool                 is_alone;    /* the attempt is a whole transaction, commit included */
    bool                 is_retry;
};

status session_restart(struct sql_session *s, status st, struct retry *retry, size_t mark)
{
    st_clear(transaction_end_statement(s, true));
    if (!session_may_retry(s, retry, st) || !s->sink->rewind(s->sink, mark))
        return retry_explain(retry, st);
    retry_locks_note_loss(s, st, false);
    st_clear(st);
    return retry_pause(retry, s->server->env);
}

/* Attempt the request until it succeeds or its client must see the error. */
static inline status run_attempts(struct sql_session *s, struct request *q)
{
    struct retry retry = {0};
    uint32_t     role = s->context.user_oid; /* a rollback would undo SET LOCAL ROLE */

    s->is_final = false;
    s->is_alone = q->is_alone;
    s->request_count++;
    s->retry_until_us = 0;
    for (;; q->is_retry = true) {
        size_t mark = 0;
        status st;

        if (q->is_alone)
            mark = s->sink->mark(s->sink);
        else
            replay_begin(s);
        st = q->attempt(s, q);
        if (st_ok(st))
            return st;
        s->is_final |= s->copy_input != NULL && !copy_input_may_repeat(s->copy_input, &mark);
        if (UNLIKELY(s->is_final))
            replay_off(s);
        else
            st = q->is_alone ? session_restart(s, st, &retry, mark)
                             : replay_retry(s, st, q->node, q->portal);
        if (!st_ok(st)) {
            s->context.busy_table = 0; /* the client's next transaction may not use that table */
            return conflict_explain(s, role, st);
        }
        advisory_undo_statement(s);
        s->log.replays++;
    }
}

static inline status run_request(struct sql_session *s, struct request *q)
{
    status st = run_attempts(s, q);

    if (UNLIKELY(s->retry_locks != NULL))
        retry_locks_end(s);
    return st;
}

/* ---- the extended protocol ---- */

/* Bind began the statement. If other statements have run since, a write begins again, or it would
 * mistake their writes for its own. A query is ordered before them, as in PostgreSQL. A replay
 * would run it after them, so replay is disabled. */
static status attempt_portal(struct sql_session *s, struct request *q)
{
    bool is_overtaken = q->portal->due_as != 0 && q->portal->due_as != s->request_count;

    q->portal->due_as = 0;
    if (is_overtaken && portal_only_reads(q->portal)) {
        replay_off(s);
        is_overtaken = false;
    }
    if ((q->is_retry || is_overtaken) && q->node != NULL && !statement_ends_transaction(q->node))
        TRY_RETURN(transaction_begin_statement(s));
    return portal_run(s, q->portal, q->rows_max, &q->suspended);
}

static status run_in_transaction(struct sql_session *s, struct portal *x, uint32_t rows_max,
                                 bool *suspended)
{
    struct request q = {.attempt = attempt_portal,
                        .node = x->run.statement->node,
                        .portal = x,
                        .rows_max = rows_max};

    TRY_RETURN(pay(s, q.node));
    if (x->cursor != NULL && s->txn == NULL) /* WITH HOLD, and no Bind has begun a transaction */
        TRY_RETURN(transaction_begin_statement(s));
    if (x->cursor != NULL)
        replay_off(s);
    TRY_RETURN(run_request(s, &q));
    *suspended = q.suspended;
    if (q.suspended)
        replay_off(s);
    else
        replay_note(s, q.node, SLICE_EMPTY, x);
    return STATUS_OK;
}

status session_execute(struct sql_session *s, const char *portal, uint32_t rows_max,
                       bool *suspended)
{
    struct portal   *x = portal_find(s, portal);
    struct prepared *p;
    uint64_t         before_us, now_us = 0;
    status           st;

    if (x == NULL)
        return portal_missing(s, portal);
    if (x->unbound)
        return s->sink->empty(s->sink);
    p = x->run.statement;
    if (s->block == BLOCK_FAILED && p->node != NULL && !statement_ends_transaction(p->node))
        return in_failed_transaction();
    statement_started(s, p->text);
    timing_classify(s, p->node);
    s->client_query = p->text;
    s->is_multi = false;
    x->references++; /* COMMIT closes the portal that runs it */
    before_us = x->elapsed_us;
    *suspended = false;
    st = statement_admit(s, p->text);
    if (st_ok(st))
        st = run_in_transaction(s, x, rows_max, suspended);
    if (!st_ok(st)) {
        portal_stop(x);
        x->failed = true;
    } else if (s->block == BLOCK_IMPLICIT) {
        s->pipelined = true;
        if (s->commit_now)
            st = committed(s, commit_answered(s));
    }
    if (p->node != NULL && (!x->is_audited || !st_ok(st) || s->audit.of_effects != 0)) {
        x->is_audited = true;
        audit_statement(s, p->node, p->text, st);
    }
    if (*suspended) {
        x->elapsed_us = before_us + env_mono_us(s->server->env) - s->statement_mono_us;
    } else if (p->node != NULL) {
        struct statement_run run = measure(s, !st_ok(st), before_us);

        now_us = s->statement_mono_us + run.elapsed_us - before_us;
        note_statement(s, p, p->text, run);
    }
    s->client_query = (slice){0};
    if (*suspended || x->cursor != NULL)
        x->references--; /* it continues in the next call */
    else
        portal_free(s, x);
    arena_reset(s->scratch);
    return statement_ended_at(s, st, now_us);
}

void session_note_error(struct sql_session *s)
{
    st_clear(transaction_end_statement(s, true)); /* ending a failed statement cannot fail */
    if (s->block == BLOCK_NONE)
        portals_close_all(s);
    advisory_sweep(s);
}

static status attempt_commit(struct sql_session *s, struct request *q)
{
    (void)q;
    return commit_answered(s);
}

/* Commit. After a retry, the results that the client has seen must still be those of the committed
 * transaction. */
static status commit_implicit(struct sql_session *s)
{
    struct request q = {.attempt = attempt_commit};
    status         st = run_request(s, &q);

    if (!st_ok(st))
        st_clear(transaction_end_statement(s, true));
    else if (s->txn == NULL)
        replay_reset(s);
    return st;
}

/* The commit at Sync, or after the statements of a simple query. */
static status commit_message(struct sql_session *s, bool retracts_tag)
{
    status st;

    timing_begin_commit(s);
    interruptible_begin(s);
    st = commit_implicit(s);
    st = interruptible_end(s, retracts_tag ? committed(s, st) : st);
    timing_end_commit(s, st);
    statement_log_commit(s, st);
    return st;
}

status session_sync(struct sql_session *s, bool failed)
{
    if (s->block == BLOCK_NONE)
        portals_close_all(s); /* portals of COMMIT or empty statements have no transaction */
    if (failed || s->block != BLOCK_IMPLICIT)
        return STATUS_OK; /* session_note_error() has handled it; explicit blocks continue */
    return commit_message(s, false);
}

/* ---- simple queries ---- */

/* A query that fails within a block leaves its unnamed portal there, which nothing can run. */
static status leave_portal(struct sql_session *s, const PgQuery__Node *node, status st,
                           bool has_rows)
{
    if (!st_ok(st) && (s->block == BLOCK_EXPLICIT || s->block == BLOCK_FAILED) &&
        !replay_is_running(s))
        portal_leave_spent(s, node, has_rows);
    return st;
}

static status describe_rule_rows(struct sql_context *c, const struct plan *action)
{
    size_t                      count;
    const struct result_column *columns = plan_result_columns(action, &count);

    return c->session->sink->describe(c->session->sink, columns, count, NULL);
}

static status send_rule_rows(struct sql_context *c, const struct batch *b)
{
    return session_send_rows(c->session, b, NULL);
}

/* As in PostgreSQL, only a simple query without rows of its own returns those of its rules. */
static const struct rule_reader rule_reader = {describe_rule_rows, send_rule_rows};

static status run_described(struct sql_session *s, struct portal *x, uint32_t rows_max,
                            bool *suspended)
{
    const struct prepared *p = x->run.statement;
    status                 st;

    x->run.may_cache = true;
    st = runner_open(&x->run); /* an error must precede the row description */
    if (!st_ok(st))
        audit_plan(s, p);
    if (st_ok(st) && p->has_rows) {
        size_t                      count;
        const struct result_column *columns = planned_columns(x->run.planned, &count);

        st = s->sink->describe(s->sink, columns, count, NULL);
    } else if (st_ok(st) && UNLIKELY(x->run.planned->query->rule_action_count > 0)) {
        execution_read_rules(x->run.execution, &rule_reader);
    }
    return st_ok(st) ? portal_run_planned(s, x, rows_max, suspended) : st;
}

/* Send the columns, rows and tag of a simple query's portal. */
static status describe_and_run(struct sql_session *s, struct portal *x)
{
    const struct prepared *p = x->run.statement;
    size_t                 mark = s->sink->mark(s->sink);
    bool                   suspended;
    status                 st = statement_retry_run(s, x, run_described, 0, &suspended);

    if (st_ok(st))
        return st;
    if (p->node->node_case != PG_QUERY__NODE__NODE_SELECT_STMT)
        s->sink->retract_rows(s->sink, mark); /* a write returns rows only if it succeeds */
    return leave_portal(s, NULL, st, p->has_rows);
}

static status run_plannable(struct sql_session *s, const PgQuery__Node *node, slice text)
{
    struct prepared *p = prepared_new(&s->context, "");
    status           st;

    p->text = text;
    p->node = node;
    p->forbids_params = true;
    st = historical_enter(s, node, text, NULL);
    if (st_ok(st))
        st = prepared_plan(&s->context, p, NULL);
    if (st_ok(st)) {
        struct portal *x = portal_new(s, "", p);

        session_close_portal(s, ""); /* this one takes its place */
        st = describe_and_run(s, x);
        portal_free(s, x);
    }
    prepared_unref(p);
    return st;
}

static status run_one(struct sql_session *s, const PgQuery__Node *node, slice text)
{
    const char *tag = NULL;

    if (s->block == BLOCK_FAILED && !statement_ends_transaction(node))
        return in_failed_transaction();
    if (!statement_ends_transaction(node))
        TRY_RETURN(transaction_begin_statement(s));
    if (statement_is_plannable(node))
        return run_plannable(s, node, text);
    session_close_portal(s, "");
    TRY_RETURN(leave_portal(s, node, utility_run(s, node, text, true, &tag), false));
    return s->sink->complete(s->sink, tag);
}

/* The only statement of a query commits its implicit transaction as part of the attempt. */
static status commit_if_single(struct sql_session *s)
{
    if (s->is_multi || s->block != BLOCK_IMPLICIT)
        return STATUS_OK;
    return committed(s, commit_answered(s));
}

static status attempt_parsed(struct sql_session *s, struct request *q)
{
    TRY_RETURN(run_one(s, q->node, q->text));
    return commit_if_single(s);
}

static inline status run_simple(struct sql_session *s, struct request *q)
{
    status st = pay(s, q->node);

    if (st_ok(st))
        st = run_request(s, q);
    if (!st_ok(st))
        st_clear(transaction_end_statement(s, true));
    else if (!q->shape_unfit)
        replay_note(s, q->node, q->text, NULL);
    return st;
}

static status run_parsed(struct sql_session *s, const struct parse_statement *stmt)
{
    struct request q = {.attempt = attempt_parsed, .node = stmt->node, .text = stmt->text};
    bool           is_whole = !s->is_multi && s->block == BLOCK_NONE;
    status         st;

    if (is_whole && statement_is(stmt->node, STATEMENT_COPY_FROM))
        s->copy_input = copy_input_new(s);
    q.is_alone = s->copy_input != NULL ||
                 (is_whole && (statement_kind(stmt->node)->flags & KIND_RESTARTS) != 0);
    st = run_simple(s, &q);
    copy_input_free(s->copy_input);
    s->copy_input = NULL;
    return status_shift(st, stmt->characters_before);
}

/* ---- statements with a cached shape (normalised text) ---- */

struct bind_values literals_as_values(struct arena *a, const struct normalised *n)
{
    slice *values = ARENA_ARRAY(a, slice, n->literal_count);

    for (size_t i = 0; i < n->literal_count; i++)
        values[i] = n->literals[i].text;
    return (struct bind_values){.values = values,
                                .nulls = ARENA_ARRAY(a, bool, n->literal_count),
                                .count = n->literal_count,
                                .is_utf8 = true};
}

/* The literals of the normalised text become the parameters, of the types that the binder chose. */
static status portal_bind_literals(struct sql_session *s, struct portal *x)
{
    struct bind_values v = literals_as_values(x->run.arena, &s->normalised);

    return portal_decode_params(s, x, &v);
}

static status enter_time_of_shape(struct sql_session *s, struct prepared *p)
{
    struct bind_values v;

    if (LIKELY(own_syntax_of(p->node) == NULL))
        return historical_enter(s, p->node, p->text, NULL);
    v = literals_as_values(s->scratch, &s->normalised);
    return portal_enter_time(s, p, &v);
}

bool statement_error_is_final(status st)
{
    switch (status_code(st)) {
    case ST_SERIALIZATION:
    case ST_DEADLOCK:
    case ST_LOCK_NOT_AVAILABLE:
    case ST_CANCELLED:
    case ST_OUT_OF_MEMORY:
    case ST_CONNECTION_FAILURE: /* the catalog is unreachable */
        return true;
    default:
        return false;
    }
}

/* Parse and plan a new shape as a statement with parameters. *out gets a reference. It is NULL if
 * the shape cannot be planned, for example because a parameter's type cannot be inferred. The
 * original text is then planned, which also gives the right error. */
static status plan_shape(struct sql_session *s, struct prepared **out, struct portal **portal)
{
    const struct normalised *n = &s->normalised;
    struct prepared         *p = prepared_new(&s->context, "");
    struct portal           *x = NULL;
    status                   st;

    *out = NULL;
    p->is_shape = true;
    p->param_count = n->literal_count;
    p->param_types = ARENA_ARRAY(p->arena, uint32_t, n->literal_count + 1);
    for (size_t i = 0; i < n->literal_count; i++)
        p->param_types[i] = n->literals[i].type == OID_UNKNOWN ? 0 : n->literals[i].type;
    TRY(st, prepared_parse(&s->context, p, slice_make(n->key.data, n->sql_size)), fail);
    if (p->node == NULL || !statement_is_plannable(p->node))
        goto fail;
    x = portal_new(s, "", p);
    TRY(st, historical_find_params(s, p), fail);
    TRY(st, enter_time_of_shape(s, p), fail);
    TRY(st, prepared_bind(&s->context, p), fail);
    if (p->param_count > 0)
        TRY(st, portal_bind_literals(s, x), fail);
    TRY(st, runner_plan(&x->run), fail);
    shared_plans_add(s->server->plans, &s->context, buf_slice(&n->key), p);
    p->references++;
    plan_cache_add(s->plans, buf_slice(&n->key), p);
    *out = p;
    *portal = x;
    return STATUS_OK;

fail:
    portal_free(s, x);
    prepared_unref(p);
    if (statement_error_is_final(st))
        return st;
    st_clear(st);
    return STATUS_OK;
}

/* Drop the reference *p, and clear it, unless the statement's plan is current. */
static status check_shape(struct sql_session *s, struct prepared **p)
{
    bool   current = false;
    status st = enter_time_of_shape(s, *p);

    if (st_ok(st)) {
        st = prepared_lock_tables(&s->context, *p, &current);
    } else if (!statement_error_is_final(st)) { /* planning the text reports its position */
        st_clear(st);
        st = STATUS_OK;
    }
    if (!current) {
        prepared_unref(*p);
        *p = NULL;
    }
    return st;
}

/* *out gets a reference to a cached statement with a current plan, or is NULL. */
static status find_planned_shape(struct sql_session *s, struct prepared **out)
{
    *out = plan_cache_get(s->plans, buf_slice(&s->normalised.key));
    if (*out != NULL) {
        (*out)->references++; /* the cache may be cleared while this waits */
        TRY_RETURN(check_shape(s, out));
    }
    if (*out != NULL)
        return STATUS_OK;
    *out = shared_plans_open(s->server->plans, &s->context, buf_slice(&s->normalised.key), "");
    if (*out != NULL)
        TRY_RETURN(check_shape(s, out));
    if (*out != NULL) {
        (*out)->references++;
        plan_cache_add(s->plans, buf_slice(&s->normalised.key), *out);
    }
    return STATUS_OK;
}

/* *ran gets a reference to the statement, if one was found. *unknown: nothing has run. */
static status run_shape_once(struct sql_session *s, struct prepared **ran, bool *unknown)
{
    struct prepared *p;
    struct portal   *x = NULL;
    status           st;

    TRY_RETURN(transaction_begin_statement(s));
    TRY_RETURN(find_planned_shape(s, &p));
    if (p == NULL) /* also after a schema change: the literals may need other types */
        TRY_RETURN(plan_shape(s, &p, &x));
    *ran = p;
    *unknown = p == NULL;
    if (p == NULL)
        return STATUS_OK;
    session_close_portal(s, "");
    if (x == NULL)
        x = portal_new(s, "", p);
    st = x->run.params == NULL ? portal_bind_literals(s, x) : STATUS_OK;
    if (st_ok(st)) {
        st = describe_and_run(s, x);
    } else if (!statement_error_is_final(
                   st)) { /* plan the text itself, so that the error has the right position */
        *unknown = true;
        st_clear(st);
        st = STATUS_OK;
    }
    portal_free(s, x);
    return st;
}

/* Each role has its own entries in the cache, so that SET ROLE evicts nothing. */
bool statement_find_shape(const struct sql_session *s, struct normalised *n, slice text)
{
    if (text.size > SHAPE_TEXT_MAX || !normalise(n, text, true))
        return false;
    buf_put_u32le(&n->key, s->context.user_oid);
    return true;
}

static status attempt_shape(struct sql_session *s, struct request *q)
{
    if (q->is_retry) {
        (void)statement_find_shape(s, &s->normalised,
                                   q->text); /* a replay normalises other texts */
        prepared_unref(q->shape);
        q->shape = NULL;
    }
    TRY_RETURN(run_shape_once(s, &q->shape, &q->shape_unfit));
    if (!q->shape_unfit)
        return commit_if_single(s);
    if (s->block == BLOCK_IMPLICIT && !s->is_multi)
        transaction_rollback(s);
    return STATUS_OK;
}

static bool has_shape(struct sql_session *s, slice text)
{
    return s->block != BLOCK_FAILED && statement_find_shape(s, &s->normalised, text);
}

status statement_run_text(struct sql_session *s, slice text)
{
    struct parse_result parsed;

    if (has_shape(s, text)) {
        struct prepared *ran = NULL;
        bool             unknown = false;
        status           st = run_shape_once(s, &ran, &unknown);

        prepared_unref(ran);
        if (!unknown)
            return st;
    }
    TRY_RETURN(parse_statements_in(&s->context, s->scratch, text, &parsed));
    ASSERT(parsed.count == 1); /* it was one when it was kept */
    return run_one(s, parsed.statements[0].node, parsed.statements[0].text);
}

/* ---- whole queries ---- */

/* The text of the statements after that one. */
static slice text_after(const struct parse_result *parsed, size_t position, slice text)
{
    if (position + 1 == parsed->count)
        return SLICE_EMPTY;
    return slice_from(text, (size_t)parsed->statements[position + 1].location);
}

/* A statement without a parse tree runs by its shape, and *shape gets a reference to that. If the
 * shape is unfit, the statement is parsed. */
static status run_one_of_several(struct sql_session *s, struct parse_statement *stmt,
                                 struct prepared **shape)
{
    TRY_RETURN(sql_maybe_yield(&s->context));
    TRY_RETURN(statement_admit(s, stmt->text));
    if (stmt->node == NULL && has_shape(s, stmt->text)) {
        struct request q = {.attempt = attempt_shape, .text = stmt->text};
        status         st = run_simple(s, &q);

        if (!q.shape_unfit || !st_ok(st)) {
            *shape = q.shape;
            return st;
        }
        prepared_unref(q.shape);
    }
    if (stmt->node == NULL) {
        struct parse_result own;

        TRY_RETURN(status_shift(parse_statements_in(&s->context, s->scratch, stmt->text, &own),
                                stmt->characters_before));
        ASSERT(own.count == 1); /* its shape is that of one statement */
        stmt->node = own.statements[0].node;
    }
    return run_parsed(s, stmt);
}

static status run_several(struct sql_session *s, const struct parse_result *parsed, slice text)
{
    if (s->place.is_remote) /* for cause.rest: the rows of a COPY overwrite the message */
        text = arena_copy(s->scratch, text);
    for (size_t i = 0; i < parsed->count; i++) {
        struct parse_statement *stmt = &parsed->statements[i];
        struct prepared        *shape = NULL;
        status                  st;

        statement_started(s, stmt->text);
        s->cause.rest = text_after(parsed, i, text);
        s->following = (struct parse_result){parsed->count - i - 1, stmt + 1};
        st = run_one_of_several(s, stmt, &shape);
        s->following = (struct parse_result){0};
        s->cause.rest = SLICE_EMPTY;
        note_statement(s, shape, stmt->text, measure(s, !st_ok(st), 0));
        timing_classify(s, shape != NULL ? shape->node : stmt->node);
        audit_statement(s, shape != NULL ? shape->node : stmt->node, stmt->text, st);
        prepared_unref(shape);
        st = statement_ended(s, st);
        if (st_ok(st) && s->place.is_remote && i + 1 < parsed->count)
            st = s->server->hooks->between_statements(s);
        if (!st_ok(st)) {
            st_clear(transaction_end_statement(s, true));
            return st;
        }
    }
    /* All statements of one message are one transaction. */
    return commit_message(s, true);
}

/* No statement of the query has run. */
static status refuse_query(struct sql_session *s, slice text, status st)
{
    audited_record_error(s, NULL, text, st);
    timing_refuse(s, text, NULL, st);
    statement_log_refusal(s, NULL, text, st);
    st_clear(transaction_end_statement(s, true));
    return st;
}

static bool has_copy(const struct parse_result *parsed)
{
    for (size_t i = 0; i < parsed->count; i++)
        if (parsed->statements[i].node != NULL &&
            parsed->statements[i].node->node_case == PG_QUERY__NODE__NODE_COPY_STMT)
            return true;
    return false;
}

/* `cached` may be NULL. */
static status run_query(struct sql_session *s, const struct parse_result *parsed,
                        struct prepared *cached, slice text)
{
    status st;

    if (parsed->count == 0)
        return s->sink->empty(s->sink);
    if (has_copy(parsed)) /* its rows overwrite the message */
        s->client_query = arena_copy(s->scratch, s->client_query);
    s->is_multi = parsed->count > 1;
    if (s->is_multi) {
        s->multi_start_us = sql_now_us(s->server->env) + s->context.clock_offset_us;
        st = run_several(s, parsed, text);
        s->multi_start_us = 0;
        return st;
    }
    statement_started(s, parsed->statements->text);
    timing_classify(s, parsed->statements->node);
    s->message = text;
    st = run_parsed(s, parsed->statements);
    s->message = SLICE_EMPTY;
    note_statement(s, cached, parsed->statements->text, measure(s, !st_ok(st), 0));
    audit_statement(s, parsed->statements->node, parsed->statements->text, st);
    return statement_ended(s, st);
}

static status simple_query(struct sql_session *s, slice text)
{
    struct parse_result parsed;
    struct prepared    *cached = NULL;
    slice               other;
    status              st = text_admit(s, text);

    if (st_ok(st) && has_shape(s, text)) {
        struct request q = {
            .attempt = attempt_shape, .text = text, .is_alone = s->block == BLOCK_NONE};

        s->is_multi = false;
        statement_started(s, text);
        st = run_simple(s, &q);
        if (!q.shape_unfit) {
            note_statement(s, q.shape, text, measure(s, !st_ok(st), 0));
            timing_classify(s, q.shape != NULL ? q.shape->node : NULL);
            audit_statement(s, q.shape != NULL ? q.shape->node : NULL, text, st);
        }
        prepared_unref(q.shape);
        if (!q.shape_unfit)
            return statement_ended(s, st);
        st = interruptible_end(s, st);
        (void)env_set_task(s->server->env, text);
    }
    if (st_ok(st)) {
        interruptible_begin(s);
        st = session_parse_query(s, text, &parsed, &cached);
        st = interruptible_end(s, st_ok(st) ? session_note_long_names(s, text) : st);
    }
    if (status_code(st) == ST_SYNTAX_ERROR && respell_snapshot(s->scratch, text, &other)) {
        st_clear(st);
        return simple_query(s, other);
    }
    st = st_ok(st) ? run_query(s, &parsed, cached, text) : refuse_query(s, text, st);
    prepared_unref(cached);
    return st;
}

/* These buffers are not charged to any account, so an idle session keeps only small ones. */
static void trim_buffers(struct sql_session *s)
{
    enum { KEPT_MAX = 32 << 10 };

    if (LIKELY(s->normalised.key.capacity + s->normalised.unquoted.capacity <= KEPT_MAX))
        return;
    normalised_deinit(&s->normalised);
    normalised_init(&s->normalised, s->heap);
}

status session_simple_query(struct sql_session *s, slice text)
{
    slice  read = text;
    status st = string_check_offloaded(s->server->env, text);

    session_close_statement(s, ""); /* its first statement ends the unnamed portal, too */
    s->client_query = text;
    if (st_ok(st))
        st = text_respell(s, text, &read);
    if (!st_ok(st))
        st = refuse_query(s, text, st);
    else if (LIKELY(read.data == text.data))
        st = simple_query(s, text);
    else
        st = respell_position(simple_query(s, read), text);
    s->client_query = (slice){0};
    s->has_paid = false;
    (void)env_set_task(s->server->env, SLICE_EMPTY);
    arena_reset(s->scratch);
    trim_buffers(s);
    return st;
}

/* ---- replication commands ---- */

static status admit_command(struct sql_session *s)
{
    TRY_RETURN(transaction_begin_statement(s));
    TRY_RETURN(session_check_replication(s));
    TRY_RETURN(pay(s, NULL));
    replay_off(s);
    s->audit.of_plans |= BIT(AUDIT_CLASS_READ);
    return transaction_end_statement(s, false);
}

/* The logs get the command at its start, because a stream may last for months. */
status session_run_command(struct sql_session *s, slice text, session_command_fn *fn, void *arg)
{
    status st;

    statement_started(s, text);
    st = admit_command(s);
    audit_statement(s, NULL, text, st);
    st = statement_ended(s, st);
    if (st_ok(st)) {
        interruptible_begin(s);
        s->deadline_us = 0;
        st = interruptible_end(s, fn(s, arg));
    }
    if (!st_ok(st))
        session_note_error(s);
    return st;
}
