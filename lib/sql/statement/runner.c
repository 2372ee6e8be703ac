#include "sql/statement/runner.h"

#include "base/assert.h"
#include "sql/statement/past_rows.h"
#include "sql/statement/purge.h"
#include "sql/statement/result_cache.h"
#include "txn/exempt.h"

void runner_init(struct runner *r, struct sql_context *c, struct prepared *p,
                 struct mem_account *account)
{
    *r = (struct runner){
        .context = c, .statement = p, .arena = arena_new(arena_heap(p->arena), account)};
    p->references++;
    mem_account_init(&r->account, account, "query", 0);
}

void runner_deinit(struct runner *r)
{
    runner_stop(r);
    planned_unref(r->planned);
    prepared_unref(r->statement);
    arena_free(r->arena);
}

void runner_alloc_params(struct runner *r, size_t count)
{
    r->param_count = count;
    r->params = arena_zalloc(r->arena, count, sizeof *r->params + sizeof *r->param_nulls);
    r->param_nulls = (bool *)(r->params + count);
}

status runner_plan(struct runner *r)
{
    struct plan_values values = {r->params, r->param_nulls, r->param_count};

    return prepared_plan(r->context, r->statement, &values);
}

static void take_plan(struct runner *r)
{
    planned_unref(r->planned);
    r->planned = r->statement->planned;
    r->planned->references++;
}

status runner_keep_plan(struct runner *r)
{
    ASSERT(r->execution == NULL);
    TRY_RETURN(prepared_revalidate(r->context, r->statement));
    take_plan(r);
    r->is_suited = false;
    return STATUS_OK;
}

static status suit(struct runner *r)
{
    struct plan_values values = {r->params, r->param_nulls, r->param_count};

    /* A feed has no values yet. Its plan must serve all values. */
    if (r->param_count == 0 || r->feed != NULL)
        return STATUS_OK;
    return prepared_suit(r->context, r->statement, &values, r->arena);
}

status runner_suit_plan(struct runner *r)
{
    TRY_RETURN(suit(r));
    take_plan(r);
    r->is_suited = true;
    return STATUS_OK;
}

static status choose_plan(struct runner *r)
{
    if (r->statement->planned == NULL)
        return runner_plan(r);
    if (r->planned != NULL) /* the schema may have changed since the plan was kept */
        TRY_RETURN(prepared_revalidate(r->context, r->statement));
    return r->is_suited && r->planned == r->statement->planned ? STATUS_OK : suit(r);
}

status runner_open(struct runner *r)
{
    if (r->execution != NULL)
        return prepared_admit(r->context, r->statement, r->planned);
    TRY_RETURN(choose_plan(r));
    return runner_open_planned(r);
}

status runner_open_planned(struct runner *r)
{
    take_plan(r);
    TRY_RETURN(prepared_admit(r->context, r->statement, r->planned));
    if (r->statement->node->node_case == PG_QUERY__NODE__NODE_DELETE_STMT ||
        UNLIKELY(r->context->purges != NULL))
        TRY_RETURN(purge_deletion(r));
    if (UNLIKELY(r->planned->past_rows != NULL))
        TRY_RETURN(past_fill_source(r));
    if (UNLIKELY(r->is_lasting))
        TRY_RETURN(txn_take_lasting_snapshot(r->context->txn));
    if (UNLIKELY(r->context->result_cache != NULL) && r->may_cache &&
        r->planned->cacheability != NULL && r->context->frame == NULL)
        return cache_run_open(r);
    if (r->feed != NULL)
        return execution_open_fed(r->context, r->planned->plan, r->params, r->param_nulls,
                                  r->param_count, &r->account, r->feed, &r->execution);
    return execution_open(r->context, r->planned->plan, r->params, r->param_nulls, r->param_count,
                          &r->account, r->instrument, &r->execution);
}

status runner_drain(struct runner *r, uint64_t rows_max, row_sink_fn *sink, void *arg)
{
    ASSERT(r->execution != NULL);
    DASSERT(r->cached == NULL || rows_max == 0);
    r->drained = 0;
    if (rows_max > 0)
        TRY_RETURN(execution_keep_view(r->execution));
    while (rows_max == 0 || r->drained < rows_max) {
        const struct batch *b;
        status              st =
            UNLIKELY(r->cached != NULL)
                             ? cache_run_next(r, &b)
                             : execution_next(r->execution, rows_max > 0 ? rows_max - r->drained : 0, &b);

        if (!st_ok(st))
            return status_code(st) == ST_NO_DATA ? STATUS_OK : st;
        r->drained += batch_live_count(b);
        if (sink != NULL)
            TRY_RETURN(sink(arg, b));
    }
    return STATUS_OK;
}

status runner_run(struct runner *r, row_sink_fn *sink, void *arg, uint64_t *row_count)
{
    TRY_RETURN(runner_open(r));
    TRY_RETURN(runner_drain(r, 0, sink, arg));
    *row_count = execution_row_count(r->execution);
    return STATUS_OK;
}

void runner_stop(struct runner *r)
{
    if (UNLIKELY(r->purge != NULL))
        purge_close(r);
    if (r->execution == NULL)
        return;
    execution_close(r->execution);
    if (UNLIKELY(r->cached != NULL))
        cache_run_close(r);
    r->execution = NULL;
}
