/* TABLESAMPLE is a condition on the key of each row (func/sample.h), so every path can serve it. */
#include "sql/func/sample.h"

#include "sql/bind/system_column.h"
#include "sql/bind/walk.h"
#include "sql/eval/eval.h"
#include "sql/plan/planner_internal.h"

/* Constant arguments are checked here, since the condition is never evaluated for an empty
 * table. */
static status check_constants(struct level *lv, const struct expr *condition)
{
    struct expr *probe = plan_copy_expr(lv->p->a, condition);
    size_t       last = probe->call.arg_count - 1;
    datum        value;
    bool         null;

    for (size_t i = 0; i < last; i++)
        if (probe->call.args[i]->kind != EXPR_CONST)
            return STATUS_OK;
    probe->call.args[last] = expr_const(lv->p->a, OID_BYTEA, (datum){.s = slice_cstr("")}, -1);
    return eval_constant(lv->p->c, lv->p->a, probe, &value, &null);
}

/* ---- system_rows ---- */

static struct expr *call_with(struct arena *a, const struct function *f, struct expr *arg)
{
    struct expr *e = expr_new(a, EXPR_CALL, f->result_type, -1, -1);

    e->call.fn = f;
    e->call.args = ARENA_NEW(a, struct expr *);
    e->call.args[e->call.arg_count++] = arg;
    return e;
}

static struct expr *ctid_in(struct arena *a, const struct table_ref *t, int table)
{
    return ctid_without_version(a, t, expr_column(a, t, table, ROW_KEY_COLUMN));
}

static bool move_to_first_table(struct expr **column, UNUSED void *ctx)
{
    (*column)->column.table = 0;
    return true;
}

/* SELECT ctid FROM t ORDER BY sample_rank(ctid) LIMIT n. It keeps the table's row security, so the
 * size of the sample reveals nothing about hidden rows. */
static struct query *draw_rows(struct arena *a, const struct table_ref *from)
{
    struct table_ref t = *from, *tables = &t;
    struct target    targets[] = {{.expr = ctid_in(a, from, 0), .name = "ctid"},
                                  {.expr = call_with(a, &sample_rank_function, ctid_in(a, from, 0)),
                                   .name = "rank",
                                   .hidden = true}};
    struct query    *q;

    t.function = NULL;
    q = query_copy(a, &(struct query){.kind = QUERY_SELECT,
                                      .arena = a,
                                      .source_table = -1,
                                      .has_subqueries = true,
                                      .table_count = 1,
                                      .tables = &tables,
                                      .from = &(struct from_node){.kind = FROM_TABLE},
                                      .target_count = ARRAY_LEN(targets),
                                      .targets = targets,
                                      .sort_count = 1,
                                      .sort = &(struct sort_key){
                                          .target = 1, .op = operator_for_order(OID_INT8, '<')}});
    (void)query_walk_columns(q, move_to_first_table, NULL);
    q->limit = call_with(a, &sample_size_function, plan_copy_expr(a, from->function->call.args[0]));
    expr_shift(q->limit, 0, 1);
    return q;
}

/* The condition is ctid = ANY (ARRAY(subquery)), so the scan fetches only the drawn rows. */
static status plan_row_count(struct level *lv, struct rel *r)
{
    enum { OID_TIDS = 1010 };
    struct arena *a = lv->p->a;
    struct expr  *drawn = expr_new(a, EXPR_SUBQUERY, OID_TIDS, -1, -1);
    struct expr  *condition = expr_new(a, EXPR_ARRAY_OP, OID_BOOL, -1, -1);

    drawn->subquery.kind = SUBQUERY_ARRAY;
    drawn->subquery.query = draw_rows(a, r->ref);
    drawn->subquery.correlated =
        !walk_query(drawn->subquery.query, 0, &(struct walker){.expr = walk_stop_at_outer});
    condition->binary.op = operator_for_order(OID_TID, '=');
    condition->binary.left = ctid_in(a, r->ref, r->table);
    condition->binary.right = drawn;
    TRY_RETURN(prepare_expr(lv, &condition));
    exprs_add(a, &r->quals, condition);
    return prepare_expr(lv, &r->ref->function->call.args[0]); /* for EXPLAIN */
}

/* ---- all methods ---- */

/* (SELECT e), so that a volatile argument is not computed for each row. */
static struct expr *computed_once(struct arena *a, struct expr *e)
{
    struct expr  *once = expr_new(a, EXPR_SUBQUERY, e->type, e->typmod, -1);
    struct query *q =
        query_copy(a, &(struct query){.kind = QUERY_SELECT,
                                      .arena = a,
                                      .source_table = -1,
                                      .has_subqueries = true,
                                      .target_count = 1,
                                      .targets = &(struct target){.expr = e, .name = "argument"}});

    expr_shift(q->targets[0].expr, 0, 1);
    once->subquery.kind = SUBQUERY_SCALAR;
    once->subquery.query = q;
    once->subquery.correlated = !walk_query(q, 0, &(struct walker){.expr = walk_stop_at_outer});
    return once;
}

status plan_sample(struct level *lv, struct rel *r)
{
    struct expr *call = r->ref->function, *condition;

    if (call->call.fn->oid == FN_SYSTEM_ROWS)
        return plan_row_count(lv, r);
    for (size_t i = 0; i < call->call.arg_count; i++) {
        if (expr_calls_volatile(call->call.args[i]))
            call->call.args[i] = computed_once(lv->p->a, call->call.args[i]);
        TRY_RETURN(prepare_expr(lv, &call->call.args[i]));
    }
    condition = expr_new(lv->p->a, EXPR_CALL, OID_BOOL, -1, call->location);
    condition->call.fn = call->call.fn;
    condition->call.args = ARENA_ARRAY(lv->p->a, struct expr *, call->call.arg_count + 1);
    for (size_t i = 0; i < call->call.arg_count; i++)
        condition->call.args[condition->call.arg_count++] = call->call.args[i];
    condition->call.args[condition->call.arg_count++] =
        expr_column(lv->p->a, r->ref, r->table, ROW_KEY_COLUMN);
    exprs_add(lv->p->a, &r->quals, condition);
    return check_constants(lv, condition);
}

struct expr *filter_without_sample(struct arena *a, const struct plan_node *n)
{
    const struct expr *sample = n->query->tables[n->scan.table]->function;
    struct exprs       all = {0}, kept = {0};

    if (sample == NULL)
        return n->shown_filter;
    exprs_add_conjuncts(a, &all, n->shown_filter);
    for (size_t i = 0; i < all.count; i++)
        if (expr_function(all.items[i]) != sample->call.fn)
            exprs_add(a, &kept, all.items[i]);
    return exprs_and(a, &kept);
}
