#include "sql/exec/exec.h"

#include <string.h>

#include "base/assert.h"
#include "env/env.h"
#include "retention/history.h"
#include "sql/access/historical_access.h"
#include "sql/bind/rewrite/authorize.h"
#include "sql/catalog/change.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/partition_change.h"
#include "sql/exec/cte_rows.h"
#include "sql/exec/cursor_rows.h"
#include "sql/exec/scan/inherit_scan.h"
#include "sql/exec/running.h"
#include "sql/plan/rescan.h"
#include "sql/sequence/sequence.h"
#include "sql/exec/op.h"
#include "sql/write/trigger.h"
#include "txn/nest.h"
#include "txn/historical.h"

static struct heap *heap_of(struct sql_context *c)
{
    return c->env != NULL ? env_heap(c->env) : heap_current();
}

/* Opens a separate transaction for current data. The snapshot of the session's transaction may be
 * old, or uncertain and so fail with 40001. */
static status open_present(struct execution *x)
{
    const struct txn_options options = {.isolation = TXN_SNAPSHOT,
                                        .read_only = true,
                                        .process_id = x->c->process_id,
                                        .account = x->c->account};
    struct txn              *t;

    TRY_RETURN(txn_begin(txn_system_of(x->c->txn), &options, &t));
    x->present = ARENA_NEW(x->arena, struct sql_context);
    *x->present = *x->c;
    x->present->catalog = catalog_view_present(x->c->catalog);
    x->present->txn = t;
    txn_set_certainty(t, TXN_ASK_OR_WAIT);
    return txn_begin_queries(t);
}

/* For a historical query: retain the history that it reads, and prepare for its policies, which
 * read current data. */
static status begin_historical(struct execution *x, const struct query_access *access)
{
    bool reads_data = false; /* the catalog's history is as public as the catalog */

    for (size_t i = 0; i < access->count; i++)
        reads_data |= access->relations[i].oid >= OID_FIRST_USER ||
                      strcmp(access->relations[i].name, "pg_largeobject") == 0;
    if (reads_data)
        TRY_RETURN(access_check_past_session(x->c->catalog, x->c));
    for (size_t i = 0; i < access->count; i++) {
        const struct relation_access *r = &access->relations[i];

        if (r->past_storage_id != 0)
            TRY_RETURN(status_context(history_protect(x->c->txn, r->past_storage_id),
                                      "table \"%s\"", r->name));
        if (r->present != NULL && x->present == NULL)
            TRY_RETURN(open_present(x));
    }
    return STATUS_OK;
}

struct sql_context *execution_context_for(const struct execution *x, const struct table_desc *t)
{
    const struct query_access *access = x->plan->query->access;

    for (size_t i = 0; UNLIKELY(x->present != NULL) && i < access->count; i++)
        if (access->relations[i].present == t)
            return x->present;
    return x->c;
}

/* Call `work`, in which functions may run statements. */
static status as_running(struct execution *x, status (*work)(struct execution *x))
{
    status st;

    x->around = x->c->executions;
    x->c->executions = x;
    st = work(x);
    x->c->executions = x->around;
    return st;
}

const struct execution *execution_outer(const struct execution *x)
{
    return x->around;
}

const struct query_access *execution_access(const struct execution *x)
{
    return x->plan->query->access;
}

bool execution_is_running(const struct execution *x)
{
    const struct execution *each = x != NULL ? x->c->executions : NULL;

    while (each != NULL && each != x)
        each = each->around;
    return each != NULL;
}

bool executions_use_table(const struct sql_context *c, uint32_t oid)
{
    for (const struct execution *x = c->executions; x != NULL; x = x->around) {
        const struct query_access *access = execution_access(x);

        for (size_t i = 0; access != NULL && i < access->count; i++)
            if (access->relations[i].oid == oid && access->relations[i].kind == RELATION_TABLE)
                return true;
        if ((x->writes != NULL && write_session_uses(x->writes, oid)) ||
            inherit_scans_use_table(x, oid))
            return true;
    }
    return false;
}

bool error_may_wait(const struct op *input, status st)
{
    return is_row_error(st) && !((input->has_effects || input->node->raw_has_effects) &&
                                 txn_has_nested_writes(input->x->c->txn));
}

/* A statement that runs after others is started by execution_with_rule_actions(). */
static status open_ops(struct execution *x)
{
    const struct query_access *access = x->plan->query->access;

    if (access != NULL && UNLIKELY(access->reads_past))
        TRY_RETURN(begin_historical(x, access));
    TRY_RETURN(op_new(x, x->plan->root, &x->root));
    return x->plan->query->rule_actions_before > 0 ? STATUS_OK : op_rewind(x->root);
}

static ALWAYS_INLINE status open_execution(struct sql_context *c, const struct plan *p,
                                           const datum *params, const bool *param_nulls,
                                           size_t param_count, struct mem_account *account,
                                           bool instrument, struct row_feed *feed,
                                           status (*begin)(struct execution *x),
                                           struct execution **out)
{
    TRY_RETURN(query_refusal(p->query));

    struct arena     *a = arena_new(heap_of(c), account);
    struct execution *x = ARENA_NEW(a, struct execution);
    status            st;

    c->effects |= p->recorded_effects;
    x->c = c;
    x->plan = p;
    x->arena = a;
    mem_account_init(&x->account, account, "query", 0);
    x->eval = (struct eval_context){.c = c,
                                    .arena = a,
                                    .params = params,
                                    .param_nulls = param_nulls,
                                    .param_count = param_count,
                                    .params_vary = feed != NULL,
                                    .statement = p->effects,
                                    .changes_settings = p->effects.calls_set_config,
                                    .execution = x,
                                    .subqueries = &subplan_runner,
                                    .batch_rows = p->batch_rows};
    x->eval.outer = ARENA_ARRAY(a, datum, p->outer_count);
    x->eval.outer_nulls = ARENA_ARRAY(a, bool, p->outer_count);
    x->instrument = instrument;
    x->feed = feed;
    x->reads_sequences = subplans_read_sequences(p);
    if (instrument)
        x->stats = ARENA_ARRAY(a, struct op_stats *, p->node_count);
    x->subplans = ARENA_ARRAY(a, struct subplan_state *, p->subplan_count);
    st = as_running(x, begin);
    if (!st_ok(st)) {
        execution_close(x);
        return st;
    }
    *out = x;
    return STATUS_OK;
}

status execution_open(struct sql_context *c, const struct plan *p, const datum *params,
                      const bool *param_nulls, size_t param_count, struct mem_account *account,
                      bool instrument, struct execution **out)
{
    return open_execution(c, p, params, param_nulls, param_count, account, instrument, NULL,
                          open_ops, out);
}

status execution_open_skipped(struct sql_context *c, const struct plan *p,
                              const struct plan_values *params, struct mem_account *account,
                              uint64_t row_count, struct execution **out)
{
    TRY_RETURN(open_execution(c, p, params->values, params->nulls, params->count, account, false,
                              NULL, execution_lock_members, out));
    (*out)->done = true;
    (*out)->row_count = row_count;
    return STATUS_OK;
}

status execution_open_fed(struct sql_context *c, const struct plan *p, const datum *params,
                          const bool *param_nulls, size_t param_count, struct mem_account *account,
                          struct row_feed *feed, struct execution **out)
{
    ASSERT(feed != NULL && p->root->kind == PLAN_MODIFY && p->root->left->kind == PLAN_RESULT);
    return open_execution(c, p, params, param_nulls, param_count, account, false, feed, open_ops,
                          out);
}

/* The rows of `pending` from pending_at on, `rows_max` at most. */
static void cut_window(struct execution *x, size_t rows_max)
{
    size_t live = batch_live_count(x->pending), left = live - x->pending_at;
    size_t take = rows_max == 0 ? left : MIN(left, rows_max);

    x->window = *x->pending;
    x->window.column_count = x->plan->column_count;
    if (take < live) {
        if (x->window_rows == NULL)
            x->window_rows = ARENA_ARRAY(x->arena, uint16_t, x->eval.batch_rows);
        for (size_t i = 0; i < take; i++)
            x->window_rows[i] = (uint16_t)batch_live_row(x->pending, x->pending_at + i);
        x->window.selected = x->window_rows;
        x->window.selected_count = take;
    }
    x->pending_at += take;
    if (x->pending_at == live)
        x->pending = NULL;
    if (x->plan->root->kind != PLAN_MODIFY)
        x->row_count += take;
}

status execution_keep_view(struct execution *x)
{
    /* A statement that writes runs to completion immediately. */
    if (x->view != NULL || x->plan->root->kind == PLAN_MODIFY)
        return STATUS_OK;
    return txn_keep_view(x->c->txn, &x->view);
}

static status drain_if_writing(struct execution *x, const struct subplan *s)
{
    const struct cte_rows *rows;

    return s->node->kind == PLAN_MODIFY ? cte_rows(x, s->id, SIZE_MAX, &rows) : STATUS_OK;
}

/* WITH queries that nothing reads run last, in reverse order, as in PostgreSQL. */
status execution_finish_writes(struct execution *x)
{
    x->has_written = true;
    for (size_t i = 0; i < x->plan->subplan_count; i++)
        if (!x->plan->subplans[i]->is_unread)
            TRY_RETURN(drain_if_writing(x, x->plan->subplans[i]));
    for (size_t i = x->plan->subplan_count; i-- > 0;)
        TRY_RETURN(drain_if_writing(x, x->plan->subplans[i]));
    return x->writes != NULL ? write_session_finish(x->writes) : STATUS_OK;
}

/* A SELECT does its writes before its first row, because its client may never fetch the last one.
 * It still reads the data as of the start of the statement. */
static status write_first(struct execution *x)
{
    const struct query_access *access = x->plan->query->access;

    if (x->has_written || x->plan->root->kind == PLAN_MODIFY || access == NULL || !access->writes)
        return STATUS_OK;
    TRY_RETURN(execution_keep_view(x));
    return execution_finish_writes(x);
}

static status read_batch(struct execution *x)
{
    status st = op_next(x->root, &x->pending);

    if (st_ok(st) || st == STATUS_NO_DATA)
        TRY_RETURN(partitions_confirm(x->c->catalog, x));
    return st;
}

static status next_batch(struct execution *x)
{
    struct txn_cursor *around;
    status             st;

    if (x->plan->query->rule_action_count > 0 && !x->has_run_rule_actions)
        return execution_with_rule_actions(x, next_batch);
    TRY_RETURN(write_first(x));
    if (x->view == NULL)
        return read_batch(x);
    around = txn_swap_view(x->c->txn, x->view);
    st = read_batch(x);
    (void)txn_swap_view(x->c->txn, around);
    return st;
}

status execution_next(struct execution *x, size_t rows_max, const struct batch **out)
{
    x->is_taken_in_parts = rows_max != 0 && x->plan->root->kind != PLAN_MODIFY;
    if (x->pending == NULL) {
        status st = x->done ? STATUS_NO_DATA : as_running(x, next_batch);

        if (!st_ok(st)) {
            x->done = true;
            x->pending = NULL;
            if (st != STATUS_NO_DATA && x->c->sequences != NULL)
                sequence_return_unused(x->c, x, st);
            return st == STATUS_NO_DATA ? st : txn_confirm_error(x->c->txn, st);
        }
        x->pending_at = 0;
        TRY_RETURN(sql_check_interrupts(x->c));
    }
    cut_window(x, rows_max);
    *out = &x->window;
    return STATUS_OK;
}

uint64_t execution_row_count(const struct execution *x)
{
    return x->row_count;
}

static void count_temporary_files(const struct execution *x)
{
    struct counted database =
        counted_database(catalog_view_catalog(x->c->catalog), x->c->database_oid);
    int64_t *n = counters_of(&database);

    n[COUNT_TEMP_FILES]++;
    n[COUNT_TEMP_BYTES] += (int64_t)x->temp_written_bytes;
}

void execution_close(struct execution *x)
{
    if (x == NULL)
        return;
    if (x->temp_written_bytes > 0 && x->c->catalog != NULL)
        count_temporary_files(x);
    partitions_unwatch(x->c->catalog, x);
    op_close(x->root);
    subplans_close(x);
    write_session_close(x->writes);
    txn_cursor_close(x->view);
    if (UNLIKELY(x->present != NULL))
        txn_free(x->present->txn);
    if (x->has_expected_values)
        sequence_drop_unused(x->c->sequences, x->c->executions != NULL ? x : NULL);
    arena_free(x->arena);
}
