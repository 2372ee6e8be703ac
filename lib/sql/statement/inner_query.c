#include "sql/statement/inner_query.h"

#include "sql/catalog/change.h"
#include "sql/facts.h"
#include "sql/parse/own_syntax.h"

static status check_plan(struct sql_context *c, const struct planned *p,
                         const struct inner_query *q)
{
    size_t                      count;
    const struct result_column *columns = plan_result_columns(p->plan, &count);
    bool                        fits = q->column_count == 0 || count == q->column_count;

    for (size_t i = 0; i < count; i++)
        fits &= q->type == 0 || columns[i].type == q->type;
    for (size_t i = 0; i < p->query->cte_count; i++)
        fits &= p->query->ctes[i].query == NULL || !query_writes(p->query->ctes[i].query);
    for (size_t i = 0; i < p->table_count; i++)
        facts_note_relation(c, p->table_oids[i], p->table_is_written[i]);
    if (q->fault != NULL && (!fits || query_writes(p->query)))
        return status_new(ST_INVALID_PARAMETER_VALUE, "%s", q->fault);
    return q->describe != NULL ? q->describe(q->sink_arg, columns, count) : STATUS_OK;
}

struct inner_params inner_params_of(const struct runner *r)
{
    if (r == NULL)
        return (struct inner_params){0};
    return (struct inner_params){r->param_count, r->statement->param_types, r->params,
                                 r->param_nulls};
}

static status parse(struct sql_context *c, struct prepared *p, const struct inner_query *q)
{
    p->text = q->text;
    p->node = q->node;
    if (q->node != NULL)
        return STATUS_OK;
    TRY_RETURN(prepared_parse(c, p, q->text));
    if (p->node == NULL || !statement_is_plannable(p->node))
        return status_new(ST_INVALID_PARAMETER_VALUE, "%s", q->fault);
    if (own_syntax_of(p->node) != NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "the query of a function cannot have AS OF SYSTEM TIME or PURGE");
    return STATUS_OK;
}

static status plan(struct runner *r, bool avoids_scans)
{
    struct sql_settings *s = &r->context->settings, before = *s;

    s->no_seqscan |= avoids_scans;
    s->no_hashjoin |= avoids_scans;
    s->no_mergejoin |= avoids_scans;
    status st = runner_plan(r);

    s->no_seqscan = before.no_seqscan;
    s->no_hashjoin = before.no_hashjoin;
    s->no_mergejoin = before.no_mergejoin;
    return st;
}

static status run(struct sql_context *c, const struct inner_query *q)
{
    struct prepared *p = prepared_new(c, "");
    struct runner    r;
    uint64_t         rows;
    status           st;

    p->forbids_params = q->params.count == 0;
    p->row_spools = q->row_spools;
    prepared_set_param_types(p, q->params.types, q->params.count);
    runner_init(&r, c, p, c->account);
    r.param_count = q->params.count;
    r.params = q->params.values;
    r.param_nulls = q->params.nulls;
    TRY(st, sql_check_stack(c), done);
    TRY(st, parse(c, p, q), done);
    TRY(st, plan(&r, q->avoids_scans), done);
    TRY(st, check_plan(c, p->planned, q), done);
    st = runner_run(&r, q->sink, q->sink_arg, &rows);

done:
    runner_deinit(&r);
    prepared_unref(p);
    return q->node != NULL ? st : status_in_query(st, q->text.data, q->text.size);
}

status inner_query_run(struct sql_context *c, const struct inner_query *q)
{
    static const char *const builtin_path[] = {"pg_catalog", "pg_temp"};
    size_t                   count;
    const char *const       *path = catalog_view_search_path(c->catalog, &count);
    status                   st;

    if (!q->is_builtin)
        return run(c, q);
    catalog_view_set_search_path(c->catalog, builtin_path, ARRAY_LEN(builtin_path));
    st = run(c, q);
    catalog_view_set_search_path(c->catalog, path, count);
    return st;
}
