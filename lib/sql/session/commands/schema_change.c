/* Schema changes as statements of a session, and as jobs of the server. */
#include "env/spans.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/versions.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/events/firing.h"
#include "sql/session/job_settings.h"
#include "sql/session/tenants/tenants.h"
#include "sql/write/write.h"
#include "sql/parse/fingerprint.h"
#include "sql/session/server/auto_analyze.h"
#include "sql/session/commands/utility.h"
#include "sql/statement/retry.h"

enum { JOB_TEXT_SIZE_MAX = 64 << 10 };

/* ---- the server's part ---- */

struct stepping {
    struct sql_server *server;
    struct job_step   *step;
};

/* A step that crashes the node counts as a crash of its statement, so that no other node repeats
 * it. */
static status step_in(struct sql_context *c, struct arena *a, void *arg)
{
    const struct stepping        *x = arg;
    const struct statement_guard *guard = &x->server->guard;
    slice                         text;
    status                        st;

    TRY_RETURN(job_step_begin(x->step, c->txn, a));
    TRY_RETURN(job_take_owner_settings(c, a, x->step->job->table_oid));
    /* online_try() starts a job only for a statement that casts to text as these do. */
    c->settings.extra_float_digits = 1;
    c->settings.bytea_output_escape = false;
    text = slice_cstr(x->step->job->description);
    if (guard->refuses != NULL && x->step->job->state == JOB_RUNNING)
        TRY_RETURN(guard->refuses(guard->ctx, text));
    (void)env_set_task(c->env, text);
    st = ddl_job_step(c, a, x->step);
    (void)env_set_task(c->env, SLICE_EMPTY);
    return st_ok(st) ? job_step_end(x->step, c->txn, a) : st;
}

status schema_change_step(void *ctx, struct job_step *step)
{
    struct stepping           x = {ctx, step};
    struct background_options o = {.database_oid = step->database_oid,
                                   .isolation = TXN_READ_COMMITTED};
    status                    st = background_run(&x.server->background, &o, step_in, &x);

    server_note_commit(x.server, 0);
    if (status_code(st) != ST_UNDEFINED_DATABASE)
        return st;
    st_clear(st); /* it was dropped while a reverted job had garbage left */
    o.database_oid = 0;
    return background_run(&x.server->background, &o, step_in, &x);
}

/* ---- waiting for a job ---- */

static status lost_sight(status st, uint64_t job)
{
    status unknown =
        status_new(ST_OUTCOME_UNKNOWN,
                   "the schema change continues as job %llu, whose outcome is not known here",
                   (unsigned long long)job);

    unknown = status_detail(unknown, "%s", status_message(st));
    st_clear(st);
    return status_hint(unknown, "Ask another node: linera-admin job show %llu.",
                       (unsigned long long)job);
}

static status cancel_job(struct sql_session *s, uint64_t job, status *outcome)
{
    bool   was = env_set_cancellable(s->server->env, false);
    status st = job_runner_cancel(s->server->jobs, job);

    if (st_ok(st))
        st = job_runner_wait(s->server->jobs, job, outcome);
    (void)env_set_cancellable(s->server->env, was);
    return st;
}

static status await_job(struct sql_session *s, uint64_t job)
{
    status            outcome = STATUS_OK, st;
    struct span_timer timer;

    span_begin_for(s->server->env, &timer, SPAN_JOB, job);
    st = span_end_with(s->server->env, &timer, job_runner_wait(s->server->jobs, job, &outcome));
    if (status_code(st) == ST_CANCELLED) {
        if (s->server->draining || s->interrupt == INTERRUPT_GONE)
            return lost_sight(st, job); /* nobody requested to cancel the change */
        st_clear(st);
        st = cancel_job(s, job, &outcome);
    }
    historical_note_commit_elsewhere(s);
    server_note_commit(s->server, 0);
    return st_ok(st) ? outcome : lost_sight(st, job);
}

/* The job has succeeded, so nothing here can fail the statement. */
static void forward_warnings(struct sql_session *s, uint64_t id)
{
    job_record *job;
    status      st = job_get(s->server->txns, id, s->scratch, &job);

    for (size_t i = 0; st_ok(st) && i < job->n_warnings; i++)
        s->context.notice(&s->context, "WARNING", status_new(ST_SUCCESS, "%s", job->warnings[i]));
    st_clear(st);
}

/* ---- statements ---- */

/* Whether a portal of this session reads the table. Such a portal needs the rows that it started
 * with. */
static bool is_in_use(const struct sql_session *s, uint32_t oid)
{
    size_t at = 0;
    slice  name;
    void  *value;

    while (hmap_next(&s->portals, &at, &name, &value)) {
        const struct portal *x = value;

        for (size_t i = 0; x->run.planned != NULL && !x->failed && i < x->run.planned->table_count;
             i++) {
            uint32_t named = x->run.planned->table_oids[i];

            if ((named == oid ||
                 hierarchy_descends(s->view, catalog_peek_table(s->view, oid), named)) &&
                x->run.statement->node->node_case == PG_QUERY__NODE__NODE_SELECT_STMT)
                return true;
        }
    }
    return false;
}

static status check_not_in_use(struct sql_session *s, const PgQuery__RangeVar *r,
                               const char *command)
{
    const char *schema = cstr_or_null(r->schemaname);

    /* Take no lock here: two commands that each started with a weak lock would deadlock. */
    if (!is_in_use(s, catalog_relation_oid(s->view, schema, r->relname)))
        return STATUS_OK; /* the command itself handles a missing table */
    return status_new(ST_OBJECT_IN_USE,
                      "cannot %s \"%s\" because it is being used by active queries in this session",
                      command, r->relname);
}

static status check_dropped(struct sql_session *s, const PgQuery__DropStmt *stmt)
{
    for (size_t i = 0; i < stmt->n_objects; i++) {
        const PgQuery__List *names = stmt->objects[i]->list;
        PgQuery__RangeVar    r = PG_QUERY__RANGE_VAR__INIT;

        r.relname = names->items[names->n_items - 1]->string->sval;
        if (names->n_items > 1)
            r.schemaname = names->items[names->n_items - 2]->string->sval;
        TRY_RETURN(check_not_in_use(s, &r, "DROP TABLE"));
    }
    return STATUS_OK;
}

/* A command that changes a table needs exclusive use of it, even within its own session. */
static status check_open_portals(struct sql_session *s, const PgQuery__Node *node)
{
    if (hmap_count(&s->portals) == 0)
        return STATUS_OK;
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_TRUNCATE_STMT:
        for (size_t i = 0; i < node->truncate_stmt->n_relations; i++)
            TRY_RETURN(
                check_not_in_use(s, node->truncate_stmt->relations[i]->range_var, "TRUNCATE"));
        return STATUS_OK;
    case PG_QUERY__NODE__NODE_ALTER_TABLE_STMT:
        return check_not_in_use(s, node->alter_table_stmt->relation, "ALTER TABLE");
    case PG_QUERY__NODE__NODE_INDEX_STMT:
        return check_not_in_use(s, node->index_stmt->relation, "CREATE INDEX");
    case PG_QUERY__NODE__NODE_DROP_STMT:
        return node->drop_stmt->remove_type == PG_QUERY__OBJECT_TYPE__OBJECT_TABLE
                   ? check_dropped(s, node->drop_stmt)
                   : STATUS_OK;
    default:
        return STATUS_OK;
    }
}

static bool is_whole_transaction(struct sql_session *s)
{
    return s->block == BLOCK_IMPLICIT && !s->is_multi && !s->pipelined &&
           (s->utility == NULL || s->commit_now || sink_sync_follows(s->sink));
}

/* A job stays listed long after its statement, so its description has no literals. */
static slice describe_job(struct sql_session *s, slice text)
{
    SCOPED(buf) struct buf shape = {.heap = s->heap};

    fingerprint(text, JOB_TEXT_SIZE_MAX, &shape);
    return arena_copy(s->scratch, buf_slice(&shape));
}

static status before_filling(struct sql_context *c, const struct planned *p)
{
    struct sql_session *s = c->session;

    if (p->query->access != NULL && p->query->access->writes) /* in its WITH */
        s->audit.of_plans |= BIT(AUDIT_CLASS_WRITE);
    return STATUS_OK;
}

static bool borrows_descriptors(const struct sql_session *s)
{
    slice name;
    void *value;

    for (size_t pos = 0; hmap_next(&s->portals, &pos, &name, &value);) {
        const struct portal *x = value;

        if (x != s->utility && !x->is_held && x->run.planned != NULL)
            return true;
    }
    return deferred_checks_count(s->context.deferred) > 0;
}

static void forget_old_versions(struct sql_session *s)
{
    if (s->context.frame != NULL || !catalog_has_old_versions(s->view) || borrows_descriptors(s))
        return;
    size_t            count = s->savepoints != NULL ? s->savepoints->mark.depth : 0;
    txn_savepoint_id *ids = ARENA_ARRAY(s->scratch, txn_savepoint_id, count + 1);

    for (const struct savepoint *p = s->savepoints; p != NULL; p = p->outer)
        ids[p->mark.depth - 1] = p->mark.savepoint;
    catalog_forget_versions(s->view, ids, count);
}

static struct ddl_hooks hooks_of(struct sql_session *s, slice text, bool is_alone)
{
    return (struct ddl_hooks){.job_text = is_alone ? describe_job(s, text) : SLICE_EMPTY,
                              .outer = s->utility != NULL ? &s->utility->run : NULL,
                              .before_filling = before_filling,
                              .is_upkeep = s->is_upkeep,
                              .tiny_jobs = s->server->options.tiny_jobs};
}

static status execute_with(struct sql_session *s, const PgQuery__Node *node, slice text,
                           const struct ddl_hooks *hooks, struct ddl_result *r)
{
    size_t mark = s->sink->mark(s->sink), first_change = 0;
    bool   is_charged = s->group != 0;
    status st;

    forget_old_versions(s);
    if (UNLIKELY(is_charged))
        first_change = quota_begin_schema_change(s);
    s->is_changing_schema = !statement_is(node, STATEMENT_CREATE_TABLE_AS) &&
                            !statement_is(node, STATEMENT_SELECT_INTO);
    st = ddl_execute(&s->context, s->scratch, node, text.data, hooks, r);
    s->is_changing_schema = false;
    if (UNLIKELY(is_charged))
        st = quota_end_schema_change(s, first_change, r, st);
    if (!txn_is_read_only(s->txn) || r->tag == NULL ||
        (statement_kind(node)->flags & KIND_READ_ONLY_OK))
        return txn_confirm_error(s->txn, st);
    st_clear(st); /* drop its errors and notices: PostgreSQL rejects it up front */
    (void)s->sink->rewind(s->sink, mark);
    return status_new(ST_READ_ONLY_TRANSACTION, "cannot execute %s in a read-only transaction",
                      r->tag);
}

/* A statement that resumes in a later transaction has begun its events in the first. */
static status execute_with_events(struct sql_session *s, const PgQuery__Node *node, slice text,
                                  struct ddl_hooks *hooks, struct ddl_result *r)
{
    if (hooks->resume == 0 && !txn_is_read_only(s->txn) &&
        settings_get_int(s->settings, SETTING_EVENT_TRIGGERS) != 0)
        TRY_RETURN(ddl_events_begin(&s->context, s->scratch, node, &hooks->events));
    TRY_RETURN(execute_with(s, node, text, hooks, r));
    return ddl_events_collect(hooks->events);
}

static status execute(struct sql_session *s, const PgQuery__Node *node, slice text,
                      struct ddl_result *r)
{
    struct ddl_hooks hooks = hooks_of(s, text, false);

    TRY_RETURN(execute_with_events(s, node, text, &hooks, r));
    return ddl_events_end(hooks.events);
}

status schema_change_measure(struct sql_session *s, const PgQuery__Node *node, slice text,
                             status (*measured)(void *arg, const struct runner *r, bool has_run),
                             void *arg)
{
    struct ddl_hooks hooks = hooks_of(s, text, false);

    hooks.measured = measured;
    hooks.measured_arg = arg;
    return execute_with(s, node, text, &hooks, &(struct ddl_result){0});
}

/* A statement that is alone in its transaction, and so may take several. */
struct lone_change {
    const PgQuery__Node *node;
    slice                text;
    uint32_t             resume;
    bool                 is_executed; /* only the events remain */
    struct ddl_events   *events;      /* of the first transaction; they fire in the last */
    struct ddl_result   *result;
};

static status execute_step(struct sql_session *s, struct lone_change *x)
{
    struct ddl_hooks hooks = hooks_of(s, x->text, true);

    hooks.resume = x->resume;
    TRY_RETURN(execute_with_events(s, x->node, x->text, &hooks, x->result));
    if (x->resume == 0)
        x->events = hooks.events;
    return x->result->job == 0 && x->result->resume == 0 ? ddl_events_end(x->events) : STATUS_OK;
}

static status attempt_alone(struct sql_session *s, struct lone_change *x)
{
    status st = x->is_executed ? ddl_events_end(x->events) : execute_step(s, x);

    if (st_ok(st))
        return transaction_commit(s);
    transaction_rollback(s);
    return st;
}

static status commit_alone(struct sql_session *s, struct lone_change *x)
{
    struct retry retry = {0};
    size_t       mark = s->sink->mark(s->sink);
    status       st = attempt_alone(s, x);

    while (retry_allows(&retry, st) && !s->is_final) {
        st_clear(st);
        TRY_RETURN(retry_pause(&retry, s->server->env));
        (void)s->sink->rewind(s->sink, mark); /* only notices */
        advisory_undo_statement(s);
        st = transaction_begin_statement(s);
        if (st_ok(st))
            st = attempt_alone(s, x);
    }
    return st;
}

static status run_alone(struct sql_session *s, const PgQuery__Node *node, slice text,
                        struct ddl_result *r)
{
    struct lone_change x = {.node = node, .text = text, .result = r};

    for (;;) {
        TRY_RETURN(commit_alone(s, &x));
        if (x.is_executed)
            return STATUS_OK;
        if (r->job != 0) {
            TRY_RETURN(await_job(s, r->job));
            forward_warnings(s, r->job);
        }
        if (r->resume == 0 && (r->job == 0 || x.events == NULL))
            return STATUS_OK;
        x.resume = r->resume;
        x.is_executed = r->resume == 0;
        TRY_RETURN(transaction_begin_statement(s));
    }
}

/* The change is committed, so nothing here can fail it. */
static void await_placement(struct sql_session *s, const struct ddl_result *r)
{
    status st = placement_await(s->server->env, s->server->txns, r->first_moved, r->last_moved);

    if (!st_ok(st))
        s->context.notice(
            &s->context, "WARNING",
            status_hint(
                status_detail(status_new(ST_WRONG_STATE, "some rows are not placed according to "
                                                         "their zone rules yet"),
                              "%s", status_message(st)),
                "\"linera-admin zone check\" shows the progress."));
    st_clear(st);
}

status schema_change_run(struct sql_session *s, const PgQuery__Node *node, slice text,
                         const char **tag)
{
    struct ddl_result result, *r = &result;
    bool              is_alone = is_whole_transaction(s);

    TRY_RETURN(check_open_portals(s, node));
    TRY_RETURN(is_alone ? run_alone(s, node, text, r) : execute(s, node, text, r));
    if (r->first_moved != 0 && is_alone)
        await_placement(s, r);
    if (r->table_with_new_terms != 0 && is_alone)
        auto_analyze_terms(s->server, r->table_with_new_terms);
    else if (r->table_with_new_terms != 0)
        catalog_outdate_statistics(s->view, r->table_with_new_terms);
    *tag = r->has_rows ? counted_tag(s->scratch, r->tag, r->rows) : r->tag;
    return STATUS_OK;
}
