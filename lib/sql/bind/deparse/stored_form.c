#include "sql/bind/deparse/stored_form.h"

#include "sql/bind/bind_internal.h"
#include "sql/bind/grouping_sets.h"
#include "sql/bind/pattern_order.h"
#include "sql/bind/walk.h"
#include "sql/bind/expressions/window.h"
#include "sql/catalog/builtin/virtual.h"
#include "sql/catalog/change.h"
#include "sql/catalog/first_release.h"
#include "sql/catalog/second_release.h"
#include "sql/catalog/third_release.h"
#include "sql/types/container/array.h"
#include "sql/types/user.h"

/* The first feature found that an older release lacks. */
struct missing_feature {
    const char         *kind, *name;
    const struct query *level; /* whose clauses are being searched; NULL: none */
};

/* Returns false, which ends a walk. */
static bool found(struct missing_feature *n, const char *kind, const char *name)
{
    n->kind = kind;
    n->name = name;
    return false;
}

static bool is_old_query(struct query *q, struct table_ref *t, void *missing);

/* ---- expressions ---- */

static bool is_old_operator(const struct operator_def *op, struct missing_feature *n)
{
    return op->user != NULL || first_release_has_function(op->fn->oid) ||
           found(n, "such operator", op->name);
}

static bool are_old_operators(const struct operator_def *const *ops, size_t count,
                              struct missing_feature *n)
{
    for (size_t i = 0; i < count; i++)
        if (!is_old_operator(ops[i], n))
            return false;
    return true;
}

static bool is_old_function(const struct function *f, struct missing_feature *n)
{
    return f->user != NULL || first_release_has_function(f->oid) ||
           found(n, "such function", f->name);
}

/* Sorting, grouping and DISTINCT name no operator, but need those of the type. */
static bool has_old_order(uint32_t type, struct missing_feature *n)
{
    const struct operator_def *op = operator_for_order(type, '=');

    return op == NULL || first_release_has_function(op->fn->oid) ||
           found(n, "order of type", type_by_oid(type)->sql_name);
}

static bool have_old_order(struct expr *const *list, size_t count, struct missing_feature *n)
{
    for (size_t i = 0; i < count; i++)
        if (!has_old_order(list[i]->type, n))
            return false;
    return true;
}

static bool is_old_cast(const struct expr *e, struct missing_feature *n)
{
    uint32_t from = e->cast.arg->type;

    if (e->cast.element_cast != NULL && e->cast.element_cast->fn != NULL)
        return is_old_function(e->cast.element_cast->fn, n);
    return from == e->type ||
           (first_release_has_casts(e->type) &&
            (first_release_has_casts(from) || e->cast.method == CAST_BY_IO)) ||
           found(n, "such cast to", type_by_oid(e->type)->sql_name);
}

static bool is_old_call(const struct expr *e, struct missing_feature *n)
{
    for (size_t i = 0; e->kind == EXPR_SET_CALL && i < e->call.arg_count; i++)
        if (expr_contains(e->call.args[i], EXPR_SET_CALL))
            return found(n, "nested sets in", e->call.fn->name);
    return e->call.op != NULL ? is_old_operator(e->call.op, n) : is_old_function(e->call.fn, n);
}

static bool is_old_aggregate(const struct expr *e, struct missing_feature *n)
{
    const char *name = e->aggregate.fn->name;

    if (e->aggregate.levels_up > 0)
        return found(n, "columns of an outer query in", name);
    for (size_t i = 0; i < aggregate_direct_count(e); i++)
        if (expr_has_columns(e->aggregate.args[i], 0))
            return found(n, "columns in the direct arguments of", name);
    for (size_t i = 0; i < e->aggregate.order_count; i++)
        if (!has_old_order(e->aggregate.args[e->aggregate.order[i].target]->type, n))
            return false;
    return is_old_function(e->aggregate.fn, n) &&
           (!e->aggregate.distinct || have_old_order(e->aggregate.args, e->aggregate.arg_count, n));
}

/* The three functions that number rows ignore a frame. */
static bool is_old_window(const struct expr *e, struct missing_feature *n)
{
    if (e->window.def->name != NULL || e->window.def->base != NULL)
        return found(n, "clause", "WINDOW");
    if (e->window.fn->oid < FN_ROW_NUMBER || e->window.fn->oid > FN_DENSE_RANK)
        return found(n, "window function", e->window.fn->name);
    return have_old_order(e->window.keys, e->window.key_count, n);
}

static bool is_old_subscript(const struct expr *e, struct missing_feature *n)
{
    const struct type *t = type_by_oid(e->subscript.array->type);

    return (e->subscript.count == 1 && (t->element_oid != 0 || t->oid == OID_NAME)) ||
           found(n, "such subscripts of", t->sql_name);
}

/* Only a function that returns a set has fields, also as a column of subqueries in FROM. */
static bool is_old_field(const struct expr *e, struct missing_feature *n)
{
    const struct expr  *record = e->field.record;
    const struct query *q = n->level;

    while (q != NULL && record->kind == EXPR_COLUMN && record->column.levels_up == 0 &&
           record->column.column > 0) {
        q = q->tables[record->column.table]->query;
        if (q != NULL)
            record = q->targets[record->column.column - 1].expr;
    }
    return record->kind == EXPR_SET_CALL || found(n, "such field", e->field.name);
}

static bool is_old_kind(struct expr *e, struct missing_feature *n)
{
    switch (e->kind) {
    case EXPR_CONST:
        return e->constant.is_null ||
               first_release_reads_text(type_by_oid(e->type), e->constant.value) ||
               found(n, "such values of type", type_by_oid(e->type)->sql_name);
    case EXPR_CALL:
    case EXPR_SET_CALL:
        return is_old_call(e, n);
    case EXPR_CAST:
        return is_old_cast(e, n);
    case EXPR_MINMAX:
        return has_old_order(e->type, n);
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        return is_old_operator(e->binary.op, n);
    case EXPR_ROW_COMPARE:
        return are_old_operators(e->row_compare.ops, e->row_compare.count, n);
    case EXPR_SUBSCRIPT:
        return is_old_subscript(e, n);
    case EXPR_FIELD:
        return is_old_field(e, n);
    case EXPR_WINDOW:
        return is_old_window(e, n);
    case EXPR_AGGREGATE:
        return is_old_aggregate(e, n);
    case EXPR_SUBQUERY:
        return are_old_operators(e->subquery.ops, e->subquery.left_count, n) &&
               is_old_query(e->subquery.query, NULL, n);
    default:
        return true;
    }
}

static bool is_old_expr(struct expr **at, void *missing)
{
    struct expr *e = *at;
    /* A whole row is printed as one of type record. */
    bool         is_row = e->kind == EXPR_COLUMN && type_is_record(e->type);

    if (!is_row && !first_release_has_type(e->type, e->typmod))
        return found(missing, "type", type_by_oid(e->type)->sql_name);
    if (!first_release_has_collation(e->collation))
        return found(missing, "such", "collation");
    return is_old_kind(e, missing) && expr_walk_children(e, is_old_expr, missing);
}

/* ---- queries ---- */

static bool is_old_clause(struct expr **at, int levels, void *missing)
{
    (void)levels;
    return is_old_expr(at, missing);
}

static bool is_old_table(const struct table_ref *t, struct missing_feature *n)
{
    if (t->kind == TABLE_REF_RELATION && t->function != NULL)
        return found(n, "clause", "TABLESAMPLE");
    if (t->kind != TABLE_REF_FUNCTION)
        return true;
    return (!t->several_functions && t->function_items[0].defined == NULL &&
            !t->function_items[0].unpacks) ||
           found(n, "clause", "ROWS FROM, and no lists of column definitions");
}

static bool is_old_cte(const struct cte *c, struct missing_feature *n)
{
    if (c->search_cycle != NULL)
        return found(n, "clause", "SEARCH or CYCLE");
    return c->recursive == NULL || c->recursive->set_op == NULL ||
           found(n, "set operation as the recursive term of", c->name);
}

static bool is_old_set_op(const struct set_op *op, struct missing_feature *n)
{
    if (op == NULL)
        return true;
    for (size_t i = 0; i < op->column_count && !(op->kind == SET_OP_UNION && op->all); i++)
        if (!has_old_order(op->types[i], n))
            return false;
    return is_old_set_op(op->left_op, n) && is_old_set_op(op->right_op, n);
}

static bool has_old_keys(const struct query *q, struct missing_feature *n)
{
    bool is_old = true;

    for (size_t i = 0; is_old && i < q->sort_count; i++)
        is_old = has_old_order(q->targets[q->sort[i].target].expr->type, n);
    for (size_t i = 0; is_old && i < q->group_written_count; i++)
        is_old = has_old_order(q->targets[q->group[i]].expr->type, n);
    for (size_t i = 0; is_old && i < q->distinct_on_count; i++)
        is_old = has_old_order(q->targets[q->distinct_on[i]].expr->type, n);
    for (size_t i = 0; is_old && q->distinct && i < q->target_count; i++)
        is_old = has_old_order(q->targets[i].expr->type, n);
    return is_old && is_old_set_op(q->set_op, n);
}

/* Such a query crashes a node of release 0.1.0. */
static bool converts_bare_set_op(const struct query *q)
{
    const struct query *inner = q->is_conversion ? q->tables[0]->query : NULL;

    return inner != NULL && inner->set_op != NULL && inner->sort_count == 0 &&
           inner->limit == NULL && inner->offset == NULL && inner->cte_count == 0;
}

static bool has_old_forms(const struct query *q, struct missing_feature *n)
{
    if (q->grouping != NULL || q->group_distinct)
        return found(n, "grouping", "sets");
    if (converts_bare_set_op(q))
        return found(n, "change of type between", "nested set operations");
    for (size_t i = 0; i < q->table_count; i++)
        if (!is_old_table(q->tables[i], n))
            return false;
    for (size_t i = 0; i < q->cte_count; i++)
        if (!is_old_cte(&q->ctes[i], n))
            return false;
    return has_old_keys(q, n);
}

static bool is_old_query(struct query *q, struct table_ref *t, void *missing)
{
    struct missing_feature *n = missing;
    const struct query     *outer = n->level;
    bool                    is_old;

    if (t != NULL && t->table != NULL) /* a view: the text has only its name */
        return true;
    n->level = q;
    is_old = has_old_forms(q, n) && query_walk_level(q, is_old_clause, is_old_query, n);
    n->level = outer;
    return is_old;
}

/* ---- ~<~ in ORDER BY ... USING and between rows, which release 1.0-alpha lacks ---- */

static enum walk_step stop_at_pattern_key(const struct sort_key *keys, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (operator_ignores_collation(keys[i].op))
            return WALK_STOP;
    return WALK_INTO;
}

static enum walk_step stop_at_pattern_expr(struct expr **e, UNUSED int depth, UNUSED void *ctx)
{
    const struct operator_def *of_rows =
        (*e)->kind == EXPR_ROW_COMPARE                                 ? (*e)->row_compare.ops[0]
        : (*e)->kind == EXPR_SUBQUERY && (*e)->subquery.left_count > 1 ? (*e)->subquery.ops[0]
                                                                       : NULL;

    if (of_rows != NULL && (operator_ignores_collation(of_rows) || of_rows->name[0] == '*'))
        return WALK_STOP;
    return (*e)->kind == EXPR_AGGREGATE
               ? stop_at_pattern_key((*e)->aggregate.order, (*e)->aggregate.order_count)
               : WALK_INTO;
}

static enum walk_step stop_at_pattern_sort(struct query *q, UNUSED int depth, UNUSED void *ctx)
{
    return stop_at_pattern_key(q->sort, q->sort_count);
}

static const struct walker find_pattern_order = {.expr = stop_at_pattern_expr,
                                                 .query = stop_at_pattern_sort};

static status admit_pattern_order(const struct catalog_view *v)
{
    return v != NULL && catalog_view_txns(v) != NULL
               ? gate_require(catalog_view_txns(v), GATE_FOURTH_QUERIES)
               : STATUS_OK;
}

/* ---- release 0.2.0 ---- */

static bool is_second_function(uint32_t oid, void *n)
{
    return !second_release_lacks_function(oid) || found(n, "function", function_by_oid(oid)->name);
}

typedef bool is_known_fn(uint32_t oid, void *ctx);

/* A constant of the OID alias `type`, or an array of it, must name objects that the release has. */
static bool names_known(const struct expr *e, uint32_t type, is_known_fn *is_known, void *ctx)
{
    const struct type *t = type_by_oid(type_base_oid(e->type));
    uint32_t           element = t->element_oid != 0 ? t->element_oid : t->oid;
    struct array_view  array;
    datum              v = e->constant.value;
    bool               null;
    status             st;

    if (e->constant.is_null || element != type)
        return true;
    if (t->element_oid == 0)
        return is_known((uint32_t)v.i, ctx);
    st = array_open(v.s, &array);
    while (st_ok(st) && array_next(&array, &v, &null))
        if (!null && !is_known((uint32_t)v.i, ctx))
            return false;
    st_clear(st);
    return true;
}

static bool names_known_functions(const struct expr *e, is_known_fn *is_known, void *ctx)
{
    return names_known(e, OID_REGPROC, is_known, ctx) &&
           names_known(e, OID_REGPROCEDURE, is_known, ctx);
}

/* That release merges a simple subquery into its parent. It adjusts references to outer WITH
 * queries only in FROM and in FROM's subqueries. Any other reference crashes the node. */

static bool found_nested_with(struct missing_feature *n)
{
    return found(n, "safe plan for", "a WITH query that a nested subquery reads");
}

static enum walk_step stop_at_outer_with(struct query *q, int depth, UNUSED void *ctx)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind == TABLE_REF_CTE && q->tables[i]->cte_levels_up > depth)
            return WALK_STOP;
    return WALK_INTO;
}

static bool clause_keeps_levels(struct expr **e, UNUSED int levels, void *depth)
{
    return walk_expr(e, *(int *)depth, &(struct walker){.query = stop_at_outer_with});
}

static bool inner_keeps_levels(struct query *q, struct table_ref *t, void *outer_depth)
{
    int depth = *(int *)outer_depth + 1;

    return t != NULL ? query_walk_level(q, clause_keeps_levels, inner_keeps_levels, &depth)
                     : walk_query(q, depth, &(struct walker){.query = stop_at_outer_with});
}

static bool may_be_merged(const struct query *q, bool in_exists)
{
    return q->from != NULL && !q->has_aggregates && !q->has_group && q->having == NULL &&
           q->set_op == NULL && q->cte_count == 0 && q->limit == NULL && q->offset == NULL &&
           (in_exists || (!q->distinct && q->distinct_on_count + q->sort_count == 0));
}

/* A subquery in a target either prevents the merge, or is dropped before it. */
static bool survives_merge(const struct query *q, bool in_exists, struct missing_feature *n)
{
    struct query rest = *q;
    int          depth = 0;

    rest.target_count = 0;
    return !may_be_merged(q, in_exists) ||
           query_walk_level(&rest, clause_keeps_levels, inner_keeps_levels, &depth) ||
           found_nested_with(n);
}

/* That release also keeps a merged WITH query in its list, where it misinterprets references to
 * outer queries. */
static bool survives_inlining(const struct cte *c, struct missing_feature *n)
{
    if (c->materialize == CTE_MATERIALIZED || c->ref_count != 1 || c->recursive != NULL ||
        !may_be_merged(c->query, false))
        return true;
    return walk_query(c->query, 0, &(struct walker){.expr = walk_stop_at_outer})
               ? survives_merge(c->query, false, n)
               : found(n, "safe plan for", "a WITH query that reads an outer row");
}

static enum walk_step stop_at_merged(struct query *q, UNUSED int depth, void *missing)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->query != NULL && !q->tables[i]->lateral &&
            !survives_merge(q->tables[i]->query, false, missing))
            return WALK_STOP;
    for (size_t i = 0; i < q->cte_count; i++)
        if (!survives_inlining(&q->ctes[i], missing))
            return WALK_STOP;
    return WALK_INTO;
}

static enum walk_step stop_at_joined(struct expr **at, UNUSED int depth, void *missing)
{
    const struct expr *e = *at;

    /* An aggregate of an outer query moves there, and that release adjusts none of its
     * references. */
    if (e->kind == EXPR_AGGREGATE && e->aggregate.levels_up > 0 &&
        !walk_expr(at, 0, &(struct walker){.query = stop_at_outer_with})) {
        (void)found_nested_with(missing);
        return WALK_STOP;
    }
    if (e->kind != EXPR_SUBQUERY ||
        (e->subquery.kind != SUBQUERY_EXISTS && e->subquery.kind != SUBQUERY_ANY))
        return WALK_INTO;
    return survives_merge(e->subquery.query, e->subquery.kind == SUBQUERY_EXISTS, missing)
               ? WALK_INTO
               : WALK_STOP;
}

static enum walk_step stop_at_third(struct expr **at, UNUSED int depth, void *missing)
{
    const struct expr *e = *at;

    if (e->kind == EXPR_AGGREGATE)
        return is_second_function(e->aggregate.fn->oid, missing) ? WALK_INTO : WALK_STOP;
    if (e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL)
        return is_second_function(e->call.fn->oid, missing) ? WALK_INTO : WALK_STOP;
    return e->kind != EXPR_CONST || names_known_functions(e, is_second_function, missing)
               ? WALK_INTO
               : WALK_STOP;
}

static enum walk_step stop_at_own_view(struct query *q, UNUSED int depth, void *missing)
{
    for (size_t i = 0; i < q->table_count; i++) {
        const struct table_desc *t = q->tables[i]->table;

        if (t != NULL && t->schema_oid == OID_SCHEMA_LINERA && !found(missing, "view", t->name))
            return WALK_STOP;
    }
    return WALK_INTO;
}

/* ---- releases 1.0-alpha and 1.0-beta ---- */

struct third_check {
    const struct catalog_view *v;
    status                     st;
};

static bool is_third_function(uint32_t oid, void *check)
{
    struct third_check *k = check;

    return st_ok(k->st = third_release_admit_function(k->v, function_by_oid(oid)));
}

static bool is_third_relation(uint32_t oid, void *check)
{
    struct third_check *k = check;

    return st_ok(k->st = third_release_admit_relation(k->v, oid));
}

static bool is_third_type(uint32_t oid, void *check)
{
    return is_third_relation(row_type_relation(oid), check);
}

static enum walk_step stop_at_recent(struct expr **at, UNUSED int depth, void *check)
{
    const struct expr     *e = *at;
    const struct function *f = expr_function(e);
    bool                   is_known =
        is_third_type(e->type, check) && (f == NULL || is_third_function(f->oid, check));

    if (is_known && e->kind == EXPR_CONST)
        is_known = names_known_functions(e, is_third_function, check) &&
                   names_known(e, OID_REGCLASS, is_third_relation, check) &&
                   names_known(e, OID_REGTYPE, is_third_type, check);
    return is_known ? WALK_INTO : WALK_STOP;
}

static enum walk_step stop_at_recent_view(struct query *q, UNUSED int depth, void *check)
{
    struct third_check *k = check;

    for (size_t i = 0; i < q->table_count && st_ok(k->st); i++)
        if (q->tables[i]->table != NULL)
            k->st = third_release_admit_relation(k->v, q->tables[i]->table->oid);
    return st_ok(k->st) ? WALK_INTO : WALK_STOP;
}

/* ---- entry points. The walkers take mutable trees, but these only read ---- */

status stored_form_admit_expr(const struct sql_context *c, const struct expr *e)
{
    struct expr           *top = (struct expr *)(uintptr_t)e;
    struct missing_feature n = {0};
    struct third_check     third = {.v = c->catalog};

    if (!walk_expr(&top, 0, &find_pattern_order))
        TRY_RETURN(admit_pattern_order(c->catalog));
    if (first_release_may_run(c->catalog) && !is_old_expr(&top, &n))
        return first_release_refuse(c->catalog, GATE_STORED_SQL, n.kind, n.name);
    if (fourth_release_may_run(c->catalog) &&
        !walk_expr(&top, 0, &(struct walker){stop_at_recent, stop_at_recent_view, &third}))
        return third.st;
    if (!second_release_may_run(c->catalog))
        return STATUS_OK;
    if (!walk_expr(&top, 0, &(struct walker){stop_at_third, stop_at_own_view, &n}))
        return first_release_refuse(c->catalog, GATE_THIRD_FUNCTIONS, n.kind, n.name);
    if (!walk_expr(&top, 0, &(struct walker){stop_at_joined, stop_at_merged, &n}))
        return first_release_refuse(c->catalog, GATE_THIRD_QUERIES, n.kind, n.name);
    return STATUS_OK;
}

status stored_form_admit_query(const struct sql_context *c, const struct query *q)
{
    struct query          *top = (struct query *)(uintptr_t)q;
    struct missing_feature n = {0};
    struct third_check     third = {.v = c->catalog};

    if (!walk_query(top, 0, &find_pattern_order))
        TRY_RETURN(admit_pattern_order(c->catalog));
    if (first_release_may_run(c->catalog) && !is_old_query(top, NULL, &n))
        return first_release_refuse(c->catalog, GATE_STORED_SQL, n.kind, n.name);
    if (fourth_release_may_run(c->catalog) &&
        !walk_query(top, 0, &(struct walker){stop_at_recent, stop_at_recent_view, &third}))
        return third.st;
    if (!second_release_may_run(c->catalog))
        return STATUS_OK;
    if (!walk_query(top, 0, &(struct walker){stop_at_third, stop_at_own_view, &n}))
        return first_release_refuse(c->catalog, GATE_THIRD_FUNCTIONS, n.kind, n.name);
    if (!walk_query(top, 0, &(struct walker){stop_at_joined, stop_at_merged, &n}))
        return first_release_refuse(c->catalog, GATE_THIRD_QUERIES, n.kind, n.name);
    return STATUS_OK;
}
