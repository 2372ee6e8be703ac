/* Plans UNION, INTERSECT and EXCEPT. Each operand is a query level of its own. */
#include <math.h>
#include <string.h>

#include "sql/knobs.h"
#include "sql/plan/demand.h"
#include "sql/plan/ordering.h"

enum { SHARED_GROUP_ROWS_MIN = 8 }; /* rows per group, for partial aggregation to pay off */

/* What each operand of a UNION ALL is asked for, and the answers. */
struct operands {
    struct request  request;
    struct path_set answers;
    size_t          count;
};

static status plan_operand(struct level *lv, struct set_op *op, struct query *q,
                           struct operands *all, struct plan_node **out);

/* A UNION that removes duplicates also does so for a UNION below it, if their columns have the same
 * types. Otherwise the rows of the first operand would be hashed once per operand. */
static bool removes_duplicates_of(const struct set_op *op, const struct set_op *below)
{
    if (below == NULL || op->kind != SET_OP_UNION || op->all || below->kind != SET_OP_UNION ||
        below->all)
        return false;
    for (size_t i = 0; i < op->column_count; i++)
        if (op->types[i] != below->types[i] || op->collations[i] != below->collations[i])
            return false;
    return true;
}

/* An operation that removes duplicates makes the DISTINCT of an operand redundant. A DISTINCT that
 * leaves few rows stays, because workers and other nodes can share it. */
static struct plan_node *without_distinct(const struct set_op *op, const struct query *q,
                                          struct plan_node *n)
{
    if (op->all || q == NULL || q->cte_count > 0 || n->kind != PLAN_AGGREGATE ||
        !n->aggregate.whole || n->rows * SHARED_GROUP_ROWS_MIN <= n->left->rows)
        return n;
    for (size_t i = 0; i < n->want_count; i++)
        if (n->want[i]->type != op->types[i] || !expr_is_stable(n->want[i]))
            return n;
    n->left->want = n->want;
    n->left->want_count = n->want_count;
    return n->left;
}

static status plan_set_op_node(struct level *lv, struct set_op *op, struct operands *all,
                               struct plan_node **out)
{
    struct plan_node *l, *r, *n;

    TRY_RETURN(plan_operand(lv, op->left_op, op->left_query, all, &l));
    TRY_RETURN(plan_operand(lv, op->right_op, op->right_query, all, &r));
    l = removes_duplicates_of(op, op->left_op) ? l->left : without_distinct(op, op->left_query, l);
    r = removes_duplicates_of(op, op->right_op) ? r->left
                                                : without_distinct(op, op->right_query, r);
    n = node_new(lv->p, op->kind == SET_OP_UNION ? PLAN_APPEND : PLAN_SET_OP);
    n->child_count = 2;
    n->children = ARENA_ARRAY(lv->p->a, struct plan_node *, 2);
    n->children[0] = l;
    n->children[1] = r;
    n->rows = op->kind == SET_OP_UNION ? l->rows + r->rows : l->rows;
    n->total = l->total + r->total + n->rows * COST_OPERATOR;
    n->raw_count = op->column_count;
    n->raw_types = op->types;
    if (op->kind != SET_OP_UNION) {
        n->set_op.kind = op->kind;
        n->set_op.all = op->all;
    }
    n->startup = op->kind == SET_OP_UNION ? l->startup : n->total;
    *out = n;
    if (op->kind == SET_OP_UNION && !op->all) {
        *out = node_over(lv->p, PLAN_AGGREGATE, n);
        (*out)->aggregate.strategy = AGG_HASHED;
        (*out)->aggregate.group_count = op->column_count;
        (*out)->startup = (*out)->total = n->total + n->rows * COST_HASH;
    }
    for (size_t i = 0; i < op->column_count; i++) {
        const struct type *t = type_by_oid(op->types[i]);

        if (t->hash == NULL && !(op->kind == SET_OP_UNION && op->all))
            return status_new(ST_UNDEFINED_FUNCTION,
                              "could not identify an equality operator for type %s", t->sql_name);
    }
    return STATUS_OK;
}

static status plan_operand(struct level *lv, struct set_op *op, struct query *q,
                           struct operands *all, struct plan_node **out)
{
    struct level   *inner;
    struct request *request;

    if (op != NULL)
        return plan_set_op_node(lv, op, all, out);
    request = lv->asking = ARENA_NEW(lv->p->a, struct request);
    *request = all->request;
    request->query = q;
    inner = level_new(lv->p, lv, q);
    TRY_RETURN(plan_level(inner, out));
    all->count++;
    if (request->answer != NULL)
        path_offer(lv, &all->answers, request->answer);
    for (size_t i = 0; i < inner->used_count; i++)
        level_use_outer(lv, inner->used[i]);
    return STATUS_OK;
}

/* Nested UNION ALL is one Append. */
static void flatten_append(struct level *lv, struct plan_node *n)
{
    struct exprs_nodes {
        size_t             count;
        struct plan_node **nodes;
    } flat = {0};

    for (size_t i = 0; i < n->child_count; i++) {
        struct plan_node  *child = n->children[i];
        size_t             more = 1;
        struct plan_node **from = &n->children[i];

        if (child->kind == PLAN_APPEND && child->want == NULL) {
            flatten_append(lv, child);
            more = child->child_count;
            from = child->children;
        }
        flat.nodes = arena_realloc(lv->p->a, flat.nodes, flat.count * sizeof *flat.nodes,
                                   (flat.count + more) * sizeof *flat.nodes);
        memcpy(flat.nodes + flat.count, from, more * sizeof *from);
        flat.count += more;
    }
    n->children = flat.nodes;
    n->child_count = flat.count;
}

static void finish_set_nodes(struct level *lv, struct plan_node *n, const struct table_ref *ref)
{
    if (n == NULL || n->want != NULL)
        return; /* an operand's own top */
    if (n->kind == PLAN_APPEND)
        flatten_append(lv, n);
    if (n->kind == PLAN_AGGREGATE) {
        n->aggregate.groups = ARENA_ARRAY(lv->p->a, struct expr *, n->aggregate.group_count);
        n->aggregate.group_types =
            ARENA_ARRAY(lv->p->a, const struct type *, n->aggregate.group_count);
        for (size_t i = 0; i < n->aggregate.group_count; i++) {
            n->aggregate.groups[i] = expr_column(lv->p->a, ref, 0, (int16_t)(i + 1));
            n->aggregate.group_types[i] = type_by_oid(n->aggregate.groups[i]->type);
        }
    }
    finish_set_nodes(lv, n->left, ref);
    for (size_t i = 0; i < n->child_count; i++)
        finish_set_nodes(lv, n->children[i], ref);
}

static bool is_union_all(const struct set_op *op)
{
    return op == NULL || (op->kind == SET_OP_UNION && op->all && is_union_all(op->left_op) &&
                          is_union_all(op->right_op));
}

/* Several full sorts are better than one only as top-N sorts, which workers and other nodes can
 * share with the scans below them. */
static bool is_worth_merging(const struct level *lv, const struct operands *all)
{
    if (all->answers.count < all->count || KNOB_EXCEEDED(all->count, MERGED_INPUTS_MAX))
        return false;
    for (size_t i = 0; i < all->count; i++)
        if (!sorts_all(all->answers.paths[i]))
            return true;
    return lv->q->limit != NULL && lv->result.rows < SORT_TOP_MAX &&
           all->request.demand.order.count == lv->q->sort_count;
}

/* A Merge Append of the operands' answers, or an Append if no order was asked for. */
static struct plan_node *append_of_answers(struct level *lv, const struct operands *all)
{
    const struct path_keys *order = &all->request.demand.order;
    struct plan_node       *n = node_new(lv->p, PLAN_APPEND);

    n->children = all->answers.paths;
    n->child_count = all->count;
    n->raw_count = lv->q->set_op->column_count;
    n->raw_types = lv->q->set_op->types;
    n->order = order->keys;
    n->order_count = n->append.key_count = order->count;
    n->append.keys = plan_keys(lv, order);
    for (size_t i = 0; i < order->count; i++)
        n->append.keys[i].position = (int)(n->raw_count + i);
    for (size_t i = 0; i < n->child_count; i++) {
        n->rows += n->children[i]->rows;
        n->startup += i == 0 || order->count > 0 ? n->children[i]->startup : 0;
        n->total += n->children[i]->total;
    }
    n->total += n->rows * COST_OPERATOR * (order->count > 0 ? log2((double)n->child_count) : 1);
    return n;
}

status plan_set_operation(struct level *lv, struct plan_node **out)
{
    struct query     *q = lv->q;
    struct plan_node *n;
    struct operands   all = {0};
    struct path_set   paths = {0};

    lv->rel_count = 1;
    lv->rels[0].table = 0;
    lv->rels[0].ref = q->tables[0];
    lv->rel_of_table[0] = 0;
    for (size_t i = 0; i < q->target_count; i++)
        TRY_RETURN(prepare_expr(lv, &q->targets[i].expr));
    TRY_RETURN(prepare_expr(lv, &q->limit));
    TRY_RETURN(prepare_expr(lv, &q->offset));
    choose_result(lv);
    if (is_union_all(q->set_op))
        all.request = request_for_operands(lv);
    TRY_RETURN(plan_set_op_node(lv, q->set_op, &all, &n));
    finish_set_nodes(lv, n, q->tables[0]);
    path_offer(lv, &paths, n);
    note_limit_values(lv, &paths);
    if (is_worth_merging(lv, &all))
        path_offer(lv, &paths, append_of_answers(lv, &all));
    return plan_result(lv, &paths, false, out);
}
