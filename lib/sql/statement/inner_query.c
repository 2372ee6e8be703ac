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
        facts_note_relation(c, p->table_oids[i], false);
    if (q->describe != NULL)
        q->describe(q->sink_arg, columns, count);
    return fits && !query_writes(p->query) ? STATUS_OK
                                           : status_new(ST_INVALID_PARAMETER_VALUE, "%s", q->fault);
}

static status run(struct sql_context *c, const struct inner_query *q)
{
    struct prepared *p = prepared_new(c, "");
    struct runner    r;
    uint64_t         rows;
    status           st;

    p->forbids_params = true;
    runner_init(&r, c, p, c->account);
    TRY(st, sql_check_stack(c), done);
    TRY(st, prepared_parse(c, p, q->text), done);
    if (p->node == NULL || !statement_is_plannable(p->node)) {
        st = status_new(ST_INVALID_PARAMETER_VALUE, "%s", q->fault);
        goto done;
    }
    if (own_syntax_of(p->node) != NULL) {
        st = status_new(ST_FEATURE_NOT_SUPPORTED,
                        "the query of a function cannot have AS OF SYSTEM TIME or PURGE");
        goto done;
    }
    TRY(st, prepared_plan(c, p, NULL), done);
    TRY(st, check_plan(c, p->planned, q), done);
    st = runner_run(&r, q->sink, q->sink_arg, &rows);

done:
    runner_deinit(&r);
    prepared_unref(p);
    return status_in_query(st, q->text.data, q->text.size);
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
