#include "sql/plan/plan.h"

#include <string.h>

#include "base/assert.h"
#include "env/env.h"
#include "sql/bind/rewrite/authorize.h"
#include "sql/bind/expressions/collate.h"
#include "sql/knobs.h"
#include "sql/plan/rewrite/check.h"
#include "sql/plan/rewrite/cte_inlining.h"
#include "sql/plan/demand.h"
#include "sql/plan/nearest.h"
#include "sql/plan/effects.h"
#include "sql/plan/expr_set.h"
#include "sql/plan/historical_policy.h"
#include "sql/plan/plan_check.h"
#include "sql/plan/planner_internal.h"

struct level *level_new(struct planner *p, struct level *parent, struct query *q)
{
    struct level *lv = ARENA_NEW(p->a, struct level);

    lv->p = p;
    lv->parent = parent;
    lv->q = q;
    lv->depth = parent != NULL ? parent->depth + 1 : 0;
    lv->round_scans_before = p->round_scans;
    return lv;
}

/* Fill in rel_of_table, once rewriting is over and the tables are final. */
static void level_number_tables(struct level *lv)
{
    lv->rel_of_table = ARENA_ARRAY(lv->p->a, int, lv->q->table_count + 1);
    for (size_t i = 0; i <= lv->q->table_count; i++)
        lv->rel_of_table[i] = -1;
}

void plan_note_table(struct planner *p, uint32_t oid)
{
    struct plan *plan = p->plan;

    for (size_t i = 0; i < plan->table_count; i++) {
        if (plan->table_oids[i] == oid)
            return;
    }
    ARENA_GROW(p->a, plan->table_oids, plan->table_count, p->table_capacity);
    plan->table_oids[plan->table_count++] = oid;
}

enum { SLICE_US = 2000 }; /* planning yields after this time */

status plan_yield(struct planner *p)
{
    uint64_t now;
    status   st;

    if (p->c->session == NULL || p->c->env == NULL || ++p->yield_checks % 8 != 0)
        return STATUS_OK;
    now = env_mono_us(p->c->env);
    if (p->yielded_us == 0)
        p->yielded_us = now;
    if (now - p->yielded_us < SLICE_US)
        return STATUS_OK;
    st = sql_check_interrupts(p->c);
    p->yielded_us = env_mono_us(p->c->env);
    return st;
}

/* ---- which columns are read ---- */

static bool need_visit(struct expr **place, void *ctx)
{
    struct level *lv = ctx;
    struct expr  *e = *place;
    int           rel;

    if (e->kind != EXPR_COLUMN)
        return plan_walk_children(e, need_visit, ctx);
    rel = lv->rel_of_table[e->column.table];
    if (rel >= 0 && lv->rels[rel].needed != NULL && e->column.column > 0)
        lv->rels[rel].needed[e->column.column - 1] = true;
    return true;
}

static void need(struct level *lv, struct expr *e)
{
    if (e != NULL)
        need_visit(&e, lv);
}

static void need_join(struct level *lv, const struct join_node *n)
{
    for (size_t i = 0; i < n->on.count; i++)
        need(lv, n->on.items[i]);
    for (size_t i = 0; i < n->quals.count; i++)
        need(lv, n->quals.items[i]);
    if (n->kind == JN_JOIN) {
        need_join(lv, n->left);
        need_join(lv, n->right);
    }
    for (size_t i = 0; i < n->count; i++)
        need_join(lv, n->items[i]);
}

/* The actions of MERGE read the stored row, so its values need not pass through the join. */
static void forget_target_columns(struct level *lv)
{
    int at = lv->rel_of_table[lv->q->target_table];

    if (at >= 0 && lv->rels[at].needed != NULL)
        memset(lv->rels[at].needed, false, lv->rels[at].layout->column_count);
}

static void find_needed(struct level *lv, const struct join_node *tree)
{
    struct query *q = lv->q;

    for (size_t i = 0; i < lv->rel_count; i++) {
        if (lv->rels[i].layout != NULL)
            lv->rels[i].needed = ARENA_ARRAY(lv->p->a, bool, lv->rels[i].layout->column_count);
    }
    for (size_t i = 0; i < q->target_count; i++)
        need(lv, q->targets[i].expr);
    need(lv, q->having);
    for (size_t i = 0; i < lv->extra.count; i++)
        need(lv, lv->extra.items[i]);
    if (q->kind == QUERY_MERGE)
        forget_target_columns(lv);
    for (size_t i = 0; i < lv->rel_count; i++) {
        for (size_t k = 0; k < lv->rels[i].lateral_count; k++)
            need(lv, lv->rels[i].lateral[k].expr);
    }
    need_join(lv, tree);
}

/* ---- one level ---- */

static struct from_node *from_of_table(struct level *lv, int table)
{
    struct from_node *f = ARENA_NEW(lv->p->a, struct from_node);

    f->kind = FROM_TABLE;
    f->table = table;
    return f;
}

/* The target of UPDATE and DELETE is joined with what FROM and USING name. */
static void complete_from(struct level *lv)
{
    struct query *q = lv->q;

    if (q->kind == QUERY_VALUES && q->from == NULL)
        q->from = from_of_table(lv, 0);
    if (q->kind == QUERY_INSERT && q->source != NULL)
        q->from = from_of_table(lv, q->source_table);
    if ((q->kind == QUERY_UPDATE || q->kind == QUERY_DELETE) &&
        q->tables[q->target_table]->table->kind != RELATION_VIEW &&
        !from_has_table(q->from, q->target_table)) {
        struct from_node *target = from_of_table(lv, q->target_table), *j;

        if (q->from == NULL) {
            q->from = target;
            return;
        }
        j = ARENA_NEW(lv->p->a, struct from_node);
        j->kind = FROM_JOIN;
        j->join = JOIN_CROSS;
        j->left = target;
        j->right = q->from;
        q->from = j;
    }
}

struct shared_subqueries {
    struct arena *a;
    struct exprs  seen;
};

static bool share_visit(struct expr **place, void *ctx)
{
    struct shared_subqueries *w = ctx;

    (void)expr_walk_children(*place, share_visit, ctx);
    if ((*place)->kind != EXPR_SUBQUERY || expr_calls_volatile(*place))
        return true;
    for (size_t i = 0; i < w->seen.count; i++) {
        if (expr_equal(w->seen.items[i], *place)) {
            *place = w->seen.items[i];
            return true;
        }
    }
    exprs_add(w->a, &w->seen, *place);
    return true;
}

/* Planning changes a subquery, so two equal ones would differ afterwards. Plan them as one, so that
 * a use of a group key is still recognized above the grouping. */
static void share_subqueries(struct level *lv)
{
    struct shared_subqueries w = {.a = lv->p->a};

    for (size_t i = 0; i < lv->q->target_count; i++)
        share_visit(&lv->q->targets[i].expr, &w);
    if (lv->q->having != NULL)
        share_visit(&lv->q->having, &w);
}

/* Keys are recognized by their expressions. Grouping sets must tell f(a) from a, even if f returns
 * its argument. */
static status simplifying_merges_keys(struct level *lv, bool *out)
{
    struct expr_set keys = {0};

    for (size_t i = 0; i < lv->q->group_count; i++) {
        struct expr *key = expr_copy_deep(lv->p->a, lv->q->targets[lv->q->group[i]].expr);

        TRY_RETURN(simplify(lv, &key));
        expr_set_add(lv->p->a, &keys, key);
    }
    *out = keys.list.count < lv->q->group_count;
    return STATUS_OK;
}

/* A NOT, AND or OR above such a key would absorb it. */
static bool has_condition_as_key(const struct query *q)
{
    for (size_t i = 0; i < q->group_count; i++) {
        const struct expr *key = q->targets[q->group[i]].expr;

        if (key->type == OID_BOOL && key->kind != EXPR_COLUMN)
            return true;
    }
    return false;
}

static status prepare_targets(struct level *lv)
{
    struct query *q = lv->q;

    if (q->grouping_set_count > 0)
        TRY_RETURN(simplifying_merges_keys(lv, &lv->keeps_expressions));
    lv->keeps_expressions |= has_condition_as_key(q);
    if (q->group_count > 0)
        share_subqueries(lv);
    for (size_t i = 0; i < q->target_count; i++)
        TRY_RETURN(prepare_expr(lv, &q->targets[i].expr));
    TRY_RETURN(prepare_expr(lv, &q->having));
    lv->keeps_expressions = false;
    TRY_RETURN(prepare_expr(lv, &q->limit));
    TRY_RETURN(prepare_expr(lv, &q->offset));
    for (size_t i = 0; i < lv->extra.count; i++)
        TRY_RETURN(prepare_expr(lv, &lv->extra.items[i]));
    return STATUS_OK;
}

status plan_level_from(struct level *lv, struct path_set *out)
{
    struct join_node *tree;

    if (lv->q->from == NULL) {
        struct plan_node *n = node_new(lv->p, PLAN_RESULT);

        TRY_RETURN(prepare_targets(lv));
        TRY_RETURN(prepare_expr(lv, &lv->q->where));
        choose_result(lv);
        n->rows = 1;
        n->total = COST_OPERATOR;
        n->result.gate = lv->q->where;
        path_add(lv, out, n);
        return STATUS_OK;
    }
    TRY_RETURN(build_join_tree(lv, &tree));
    TRY_RETURN(prepare_targets(lv));
    choose_result(lv);
    choose_wanted(lv);
    find_nearest(lv);
    find_extremes(lv, tree);
    for (size_t i = 0; i < lv->rel_count; i++)
        TRY_RETURN(rel_setup(lv, &lv->rels[i]));
    find_needed(lv, tree);
    return plan_join_tree(lv, tree, out);
}

/* Hidden targets come last. Above DISTINCT they no longer exist. */
static void set_want(struct level *lv, struct plan_node *n)
{
    struct query *q = lv->q;

    n->want = ARENA_ARRAY(lv->p->a, struct expr *, q->target_count + 1);
    for (size_t i = 0; i < q->target_count && !(q->distinct && q->targets[i].hidden); i++)
        n->want[n->want_count++] = q->targets[i].expr;
}

static status plan_this_level(struct level *lv, struct plan_node **out)
{
    struct query   *q = lv->q;
    struct path_set paths = {0};

    lv->asked = request_to(lv);
    complete_from(lv);
    inline_ctes_below(lv);
    if (q->set_op == NULL) {
        TRY_RETURN(rewrite_query(lv));
        fetch_page_late(lv);
    }
    level_number_tables(lv);
    TRY_RETURN(plan_ctes(lv));
    if (query_writes(q))
        return plan_modification(lv, out);
    if (q->set_op != NULL) {
        TRY_RETURN(plan_set_operation(lv, out));
    } else {
        TRY_RETURN(plan_level_from(lv, &paths));
        TRY_RETURN(plan_upper(lv, &paths, out));
    }
    /* A level's top node belongs to that level alone, so its outputs are final. */
    set_want(lv, *out);
    return STATUS_OK;
}

status plan_level(struct level *lv, struct plan_node **out)
{
    struct level *outer = lv->p->level;
    status        st;

    /* The binder's count does not see WITH queries that read each other. */
    TRY_RETURN(sql_check_stack(lv->p->c));
    lv->p->level = lv;
    st = plan_this_level(lv, out);
    lv->p->level = outer;
    return st;
}

/* ---- the whole statement ---- */

static void set_columns(struct planner *p, const struct query *q)
{
    bool                 dml = query_writes(q);
    const struct target *t = dml ? q->returning : q->targets;
    size_t               n = dml ? q->returning_count : q->target_count;
    struct plan         *plan = p->plan;

    plan->columns = ARENA_ARRAY(p->a, struct result_column, n);
    for (size_t i = 0; i < n; i++) {
        if (t[i].hidden)
            continue;
        plan->columns[plan->column_count++] =
            (struct result_column){.name = arena_strdup(p->a, t[i].name), /* outlives descriptors */
                                   .type = t[i].expr->type,
                                   .typmod = t[i].expr->typmod,
                                   .collation = t[i].expr->collation,
                                   .origin_table = t[i].origin_table,
                                   .origin_column = t[i].origin_column};
    }
    /* A statement that rules have replaced by nothing keeps its target table. */
    plan->returns_rows = n > 0 || !(dml || (q->table_count > 0 && q->tables[0]->used_for_write));
}

static double rows_max(const struct plan_node *n)
{
    enum { LONG_SCAN_COST = 2000 };
    double rows, below;

    if (n == NULL)
        return 0;
    /* Each row of an inverted index costs a lookup, so large batches gain nothing there. */
    if (n->kind == PLAN_SCAN && index_is_inverted(n->scan.index->desc))
        return MIN(n->rows, 64.0);
    /* A filter may leave few of many rows. */
    if ((n->kind == PLAN_SCAN || n->kind == PLAN_INHERIT_SCAN) && n->total > LONG_SCAN_COST &&
        n->total < COST_AVOIDED)
        return BATCH_ROWS_MAX;
    /* MAX() evaluates its larger argument twice, so keep calls out of it. */
    below = rows_max(n->left);
    rows = MAX(n->rows, below);
    below = rows_max(n->right);
    rows = MAX(rows, below);
    for (size_t i = 0; i < n->child_count; i++) {
        below = rows_max(n->children[i]);
        rows = MAX(rows, below);
    }
    return rows;
}

/* A batch's arrays take time to allocate, so small results get small batches. So do large queries,
 * where every expression node has such an array. */
static size_t choose_batch_rows(const struct plan *plan, size_t query_bytes)
{
    enum { LARGE_QUERY = 512 << 10 };
    double rows = rows_max(plan->root);

    for (size_t i = 0; i < plan->subplan_count; i++) {
        double inner = rows_max(plan->subplans[i]->node);

        rows = MAX(rows, inner);
    }
    if (plan->root->kind == PLAN_MODIFY && plan_is_fed_by(plan->root, PLAN_PROJECT_SET))
        rows = BATCH_ROWS_MAX; /* a bulk load; its function may return many rows */
    if (rows <= 1)
        return 4;
    if (query_bytes > LARGE_QUERY)
        return 32;
    return rows <= 64 ? 64 : BATCH_ROWS_MAX;
}

/* Whether the plan reads one row by its primary key, which is best for all values. */
static bool is_key_lookup(const struct plan_node *n)
{
    while (n->kind != PLAN_SCAN && n->left != NULL && n->right == NULL)
        n = n->left;
    if (n->kind != PLAN_SCAN || !n->scan.unique_point || n->scan.index != n->scan.layout->indexes)
        return false;
    for (size_t i = 0; i < n->scan.bound_count; i++)
        if (n->scan.bounds[i].kind != PART_EQUAL)
            return false;
    return true;
}

/* Each execution would repeat the estimates. What is left are conditions for the plan's validity. */
static void drop_needless_estimates(struct plan *plan)
{
    size_t count = 0;

    if (plan->subplan_count > 0 || !is_key_lookup(plan->root))
        return;
    for (size_t i = 0; i < plan->estimate_count; i++)
        if (plan->estimates[i].order == '!' || plan->estimates[i].order == 'n')
            plan->estimates[count++] = plan->estimates[i];
    plan->estimate_count = count;
}

bool plan_depends_on_values(const struct plan *p)
{
    return p->estimate_count > 0;
}

status plan_query(struct sql_context *c, struct arena *a, struct query *q, struct plan **out)
{
    return plan_query_for(c, a, q, NULL, out);
}

static status plan_one(struct sql_context *c, struct arena *a, struct query *q,
                       const struct plan_values *v, struct plan **out)
{
    struct planner *p = ARENA_NEW(a, struct planner);
    size_t          bound_bytes = arena_size(a);
    struct level   *lv;

    p->c = c;
    p->a = a;
    p->values = v;
    p->plan = ARENA_NEW(a, struct plan);
    p->plan->query = q;
    set_columns(p, q);
    TRY_RETURN(plan_survey_effects(p->c, p->plan));
    struct written_query *written = plan_check_begin(a, q);

    lv = level_new(p, NULL, q);
    TRY_RETURN(plan_level(lv, &p->plan->root));
    TRY_RETURN(resolve_plan(p, p->plan->root, p->plan->root->want, p->plan->root->want_count));
    for (size_t i = 0; i < p->plan->subplan_count; i++) {
        struct plan_node *n = p->plan->subplans[i]->node, *grouped = p->plan->subplans[i]->grouped;

        TRY_RETURN(resolve_plan(p, n, n->want, n->want_count));
        if (grouped != NULL)
            TRY_RETURN(resolve_plan(p, grouped, grouped->want, grouped->want_count));
    }
    plan_mark_effects(p->plan);
    drop_needless_estimates(p->plan);
    p->plan->outer_count = p->outer_count;
    p->plan->outer_exprs = ARENA_ARRAY(a, struct expr *, p->outer_count);
    p->plan->outer_queries = ARENA_ARRAY(a, const struct query *, p->outer_count);
    for (size_t i = 0; i < p->outer_count; i++) {
        p->plan->outer_exprs[i] = p->outer[i].expr;
        p->plan->outer_queries[i] = p->outer[i].owner->q;
    }
    p->plan->batch_rows =
        choose_batch_rows(p->plan, bound_bytes + p->copied_nodes * sizeof(struct expr));
    p->plan->batch_rows = KNOB_CAP(p->plan->batch_rows, PLAN_BATCH_ROWS);
    *out = p->plan;
    return plan_check(c, p->plan, written);
}

/* Rule actions are planned without parameter values, since nothing would replan them for other
 * values. */
status plan_query_for(struct sql_context *c, struct arena *a, struct query *q,
                      const struct plan_values *v, struct plan **out)
{
    struct plan     **rule_actions = ARENA_ARRAY(a, struct plan *, q->rule_action_count);
    struct planner    whole = {.c = c, .a = a};
    struct tree_check check;

    TRY_RETURN(tree_check_begin(&check, &whole, NULL, q));
    TRY_RETURN(collate_query(c, a, q));
    TRY_RETURN(tree_check_after(&check, "applying collations"));
    if (q->access != NULL && UNLIKELY(q->access->reads_past))
        conditions_use_their_time(a, q);
    TRY_RETURN(plan_one(c, a, q, v, out));
    (*out)->rule_actions = rule_actions;
    for (size_t i = 0; i < q->rule_action_count; i++) {
        q->rule_actions[i]->access = q->access;
        TRY_RETURN(plan_one(c, a, q->rule_actions[i], NULL, &rule_actions[i]));
    }
    return STATUS_OK;
}

const struct result_column *plan_result_columns(const struct plan *p, size_t *count)
{
    *count = p->returns_rows ? p->column_count : 0;
    return p->columns;
}

struct result_column *result_columns_copy(struct arena *a, const struct result_column *from,
                                          size_t count)
{
    struct result_column *copy = ARENA_ARRAY(a, struct result_column, count + 1);

    for (size_t i = 0; i < count; i++) {
        copy[i] = from[i];
        copy[i].name = arena_strdup(a, from[i].name);
    }
    return copy;
}
