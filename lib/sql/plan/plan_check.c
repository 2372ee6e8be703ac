#include "sql/plan/plan_check.h"

#include <math.h>

#include "sql/plan/planner_internal.h"

#ifdef LINERA_DEBUG
enum { CHECKED_NODES_MAX = 50000 }; /* plan nodes and expression nodes */
#else
enum { CHECKED_NODES_MAX = 0 };
#endif

struct checking {
    const struct plan      *plan;
    const struct plan_node *input; /* slots are its outputs; NULL: the raw columns of `node` */
    const struct plan_node *node;
    size_t                  budget;
    const char             *fault;
};

static void require(struct checking *k, bool holds, const char *fault)
{
    if (!holds && k->fault == NULL)
        k->fault = fault;
}

static bool continues(struct checking *k)
{
    k->budget -= k->budget > 0;
    return k->fault == NULL && k->budget > 0;
}

/* A relabeling cast changes the type, but not how a value is stored. */
static bool are_stored_alike(uint32_t x, uint32_t y)
{
    const struct type *a = type_by_oid(x), *b = type_by_oid(y);

    return x == y || a == NULL || b == NULL || a->datum_kind == b->datum_kind;
}

static void check_slot(struct checking *k, const struct expr *e)
{
    size_t at = (size_t)e->slot.position;

    if (at >= (k->input != NULL ? k->input->output_count : k->node->raw_count))
        require(k, false, "a slot names no column of the input");
    else
        require(k,
                are_stored_alike(e->type, k->input != NULL ? k->input->outputs[at]->type
                                                           : k->node->raw_types[at]),
                "a slot has another type than its column");
}

static bool check_expr(struct expr **place, void *ctx)
{
    struct checking   *k = ctx;
    const struct expr *e = *place;

    require(k, e->kind != EXPR_COLUMN, "a column was not resolved");
    if (e->kind == EXPR_SLOT)
        check_slot(k, e);
    if (e->kind == EXPR_OUTER)
        require(k, (size_t)e->outer.position < k->plan->outer_count, "an outer value has no slot");
    return continues(k) && plan_walk_children(*place, check_expr, k);
}

static void check_exprs(struct checking *k, const struct plan_node *input, struct expr *const *list,
                        size_t count)
{
    k->input = input;
    for (size_t i = 0; i < count && continues(k); i++)
        if (list[i] != NULL)
            (void)check_expr(&(struct expr *){list[i]}, k);
}

static void check_key_type(struct checking *k, const struct type *t, bool is_hashed)
{
    if (is_hashed)
        require(k, t != NULL && t->hash != NULL, "a hashed key has no hash function");
    require(k, t != NULL && t->compare != NULL, "a key cannot be compared");
}

static void check_sort_keys(struct checking *k, const struct plan_key *keys, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        require(k, (size_t)keys[i].position < k->node->raw_count, "a key names no column");
        check_key_type(k, keys[i].type, false);
    }
}

static void check_scan(struct checking *k, const struct plan_scan *s)
{
    if (s->by_ctid || index_is_inverted(s->index->desc))
        return;
    require(k, s->bound_count <= s->index->part_count, "a scan has more bounds than key parts");
    for (size_t i = 0; i + 1 < s->bound_count; i++)
        require(k, s->bounds[i].kind != PART_RANGE, "a bound follows a range");
}

static void check_join(struct checking *k, const struct plan_node *n)
{
    require(k, n->raw_count == n->left->output_count + n->right->output_count,
            "a join has other columns than its inputs");
    check_exprs(k, NULL, &n->join.condition, 1);
    check_exprs(k, n->left, n->join.param_values, n->join.param_count);
    check_exprs(k, n->left, n->join.left_keys, n->join.key_count);
    check_exprs(k, n->right, n->join.right_keys, n->join.key_count);
    for (size_t i = 0; i < n->join.key_count; i++) {
        check_key_type(k, n->join.key_types[i], n->kind == PLAN_HASH_JOIN);
        require(k, are_stored_alike(n->join.left_keys[i]->type, n->join.right_keys[i]->type),
                "the two sides of a join key are stored differently");
    }
}

static void check_aggregate(struct checking *k, const struct plan_node *n)
{
    require(k, n->raw_count == n->aggregate.group_count + n->aggregate.aggregate_count,
            "an aggregation has other columns than its keys and calls");
    require(k, n->aggregate.strategy != AGG_PLAIN || n->aggregate.group_count == 0,
            "a plain aggregation has keys");
    require(k, n->aggregate.strategy != AGG_SORTED || n->left->order_count > 0,
            "a sorted aggregation has unordered input");
    check_exprs(k, n->left, n->aggregate.groups, n->aggregate.group_count);
    for (size_t i = 0; i < n->aggregate.group_count; i++)
        if (n->aggregate.carried == NULL || !n->aggregate.carried[i])
            check_key_type(k, n->aggregate.group_types[i], n->aggregate.strategy == AGG_HASHED);
}

static void check_operands(struct checking *k, const struct plan_node *n)
{
    for (size_t i = 0; i < n->child_count && continues(k); i++) {
        const struct plan_node *child = n->children[i];

        require(k, child->output_count >= n->raw_count, "an operand has too few columns");
        for (size_t c = 0; c < n->raw_count && k->fault == NULL; c++)
            require(k, are_stored_alike(child->outputs[c]->type, n->raw_types[c]),
                    "an operand returns another type than its set operation");
    }
}

static void check_kind(struct checking *k, const struct plan_node *n)
{
    switch (n->kind) {
    case PLAN_SCAN:
        check_scan(k, &n->scan);
        break;
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        check_join(k, n);
        break;
    case PLAN_AGGREGATE:
        check_aggregate(k, n);
        break;
    case PLAN_SORT:
    case PLAN_UNIQUE:
        require(k, n->sort.presorted == 0 || n->left->order_count > 0,
                "an incremental sort has unordered input");
        check_sort_keys(k, n->sort.keys, n->sort.key_count);
        break;
    case PLAN_WINDOW:
        check_sort_keys(k, n->window.keys, n->window.key_count);
        break;
    case PLAN_LIMIT:
        check_sort_keys(k, n->limit.keys, n->limit.key_count);
        break;
    case PLAN_APPEND:
    case PLAN_SET_OP:
    case PLAN_RECURSIVE_UNION:
        check_operands(k, n);
        break;
    default:
        break;
    }
}

static status check_node(struct sql_context *c, struct checking *k, const struct plan_node *n)
{
    if (n == NULL || !continues(k))
        return STATUS_OK;
    TRY_RETURN(sql_check_stack(c));
    TRY_RETURN(sql_maybe_yield(c));
    /* A modification's expressions are over a row of its own. */
    if (n->kind != PLAN_MODIFY) {
        k->node = n;
        require(k, isfinite(n->rows) && n->rows >= 0, "an estimate of rows is invalid");
        require(k, isfinite(n->total) && n->total >= 0, "a cost is invalid");
        check_exprs(k, NULL, &n->filter, 1);
        check_exprs(k, NULL, n->outputs, n->output_count);
        check_kind(k, n);
    }
    TRY_RETURN(check_node(c, k, n->left));
    TRY_RETURN(check_node(c, k, n->right));
    for (size_t i = 0; i < n->child_count; i++)
        TRY_RETURN(check_node(c, k, n->children[i]));
    return STATUS_OK;
}

status plan_check(struct sql_context *c, const struct plan *plan)
{
    struct checking k = {.plan = plan, .budget = CHECKED_NODES_MAX};

    TRY_RETURN(check_node(c, &k, plan->root));
    for (size_t i = 0; i < plan->subplan_count && continues(&k); i++) {
        TRY_RETURN(check_node(c, &k, plan->subplans[i]->node));
        TRY_RETURN(check_node(c, &k, plan->subplans[i]->grouped));
    }
    if (k.fault != NULL)
        return status_new(ST_INTERNAL, "the plan is invalid: %s", k.fault);
    return STATUS_OK;
}
