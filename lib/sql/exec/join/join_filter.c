#include "sql/exec/join/join_filter.h"

#include <string.h>

#include "sql/exec/append.h"

/* ---- pushing down ---- */

struct push {
    const struct key_filter *keys;
    struct arena            *a;
    struct join_filter     **owned;
    size_t                   steps_left; /* bounds the depth of the recursion, too */
};

enum { PUSH_STEPS_MAX = 128 };

static void push_to_output(struct push *p, struct op *op, int position);

int join_key_column(const struct expr *e)
{
    e = expr_uncast(e, KEEPS_VALUE);
    return e->kind == EXPR_SLOT ? e->slot.position : -1;
}

/* The same, if equal keys have equal values in that column. */
static int column_of_equal_keys(const struct expr *e)
{
    return expr_uncast(e, KEEPS_ORDER)->kind == EXPR_SLOT ? join_key_column(e) : -1;
}

static void attach(struct push *p, struct op *op, int column)
{
    struct join_filter *f;

    for (f = op->join_filters; f != NULL; f = f->next)
        if (f->keys == p->keys && f->column == (size_t)column)
            return;
    f = ARENA_NEW(p->a, struct join_filter);
    *f = (struct join_filter){op->join_filters, *p->owned, op, (size_t)column, p->keys};
    op->join_filters = *p->owned = f;
}

/* A filter may pass a join only if dropping an input row cannot add an output row. False: that is
 * not so for the column's side. */
static bool push_through_join(struct push *p, struct op *op, int column)
{
    const struct plan_node *n = op->node;
    int                     left_count = (int)n->left->output_count;
    bool                    is_left = column < left_count;

    if (is_left ? n->join.kind == JOIN_FULL : n->join.kind != JOIN_INNER)
        return false;
    if (!is_left && n->kind == PLAN_NESTED_LOOP && n->right->kind != PLAN_SCAN)
        return false; /* it may keep its rows for later runs */
    column -= is_left ? 0 : left_count;
    push_to_output(p, is_left ? op->left : op->right, column);
    for (size_t i = 0; i < n->join.key_count; i++) {
        const struct expr *own = is_left ? n->join.left_keys[i] : n->join.right_keys[i];
        const struct expr *other = is_left ? n->join.right_keys[i] : n->join.left_keys[i];

        if (column_of_equal_keys(own) == column &&
            (n->join.kind == JOIN_INNER || n->join.kind == JOIN_SEMI))
            push_to_output(p, is_left ? op->right : op->left, column_of_equal_keys(other));
    }
    return true;
}

/* Remote tasks may skip the filter, so a group may get only some of its rows. HAVING must not see
 * such a group, so the aggregate applies the filter too. */
static void push_through_aggregate(struct push *p, struct op *op, int column)
{
    const struct plan_node *n = op->node;

    if ((size_t)column < n->aggregate.group_count && n->aggregate.set_count == 0 &&
        n->aggregate.carried == NULL)
        push_to_output(p, op->left, column_of_equal_keys(n->aggregate.groups[column]));
    attach(p, op, column);
}

/* The filter may not reach the end of each operand, so the append applies it too. */
static void push_through_append(struct push *p, struct op *op, int column)
{
    for (size_t i = 0; i < op->node->child_count; i++)
        push_to_output(p, append_child(op, i), column);
    attach(p, op, column);
}

static void push_to_output(struct push *p, struct op *op, int position)
{
    int column;

    if (position < 0 || p->steps_left == 0)
        return;
    p->steps_left--;
    column = op->node->identity ? position : join_key_column(op->node->outputs[position]);
    if (column < 0)
        return;
    switch (op->node->kind) {
    case PLAN_SUBQUERY_SCAN:
        if (!op->node->subquery.is_cacheable) /* else its rows may outlive the filter */
            push_to_output(p, op->left, column);
        break;
    case PLAN_SORT: /* a top-N sort is below a limit, so never reached */
        push_to_output(p, op->left, column);
        break;
    case PLAN_RESULT:
        if (op->left != NULL)
            push_to_output(p, op->left, column);
        break;
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        if (!push_through_join(p, op, column))
            attach(p, op, column);
        break;
    case PLAN_AGGREGATE:
        push_through_aggregate(p, op, column);
        break;
    case PLAN_APPEND:
        push_through_append(p, op, column);
        break;
    case PLAN_SCAN:
    case PLAN_INHERIT_SCAN:
    case PLAN_CTE_SCAN:
    case PLAN_ROW_SOURCE:
        attach(p, op, column);
        break;
    default:
        break;
    }
}

void join_filters_push(struct op *op, const struct expr *key, const struct key_filter *keys,
                       struct arena *a, struct join_filter **owned)
{
    push_to_output(&(struct push){keys, a, owned, PUSH_STEPS_MAX}, op, join_key_column(key));
}

void join_filters_withdraw(struct join_filter **owned)
{
    for (struct join_filter *f = *owned; f != NULL; f = f->next_of_owner) {
        struct join_filter **link = &f->op->join_filters;

        while (*link != f)
            link = &(*link)->next;
        *link = f->next;
    }
    *owned = NULL;
}

/* ---- for tasks on other nodes ---- */

void join_filters_encode(const struct op *op, size_t size_max, struct buf *out)
{
    for (const struct join_filter *f = op->join_filters; f != NULL; f = f->next) {
        if (out->size + key_filter_size(f->keys) > size_max)
            continue;
        buf_put_varint(out, f->column);
        key_filter_encode(f->keys, out);
    }
}

bool join_filters_decode(struct op *op, slice in)
{
    struct join_filter *owned = NULL;
    struct push         p = {.a = op->x->arena, .owned = &owned};
    uint64_t            column;

    while (in.size > 0) {
        if (!take_varint(&in, &column) || column >= op->node->raw_count ||
            type_by_oid(op->node->raw_types[column])->datum_kind != DATUM_INT ||
            (p.keys = key_filter_decode(p.a, &in)) == NULL)
            return false;
        attach(&p, op, (int)column);
    }
    return true;
}

/* ---- applying ---- */

static status narrow(struct op *op, struct vector_batch *b)
{
    size_t before = b->live.count;

    for (struct join_filter *f = op->join_filters; f != NULL && b->live.count > 0; f = f->next) {
        struct vector *v = &b->columns[f->column];

        TRY_RETURN(vector_load(v, b->live));
        if (vector_to_ints(v, b->live, op->rows))
            b->live = key_filter_select(f->keys, v, b->live, op->rows);
    }
    op->stats.joined_away += before - b->live.count;
    return STATUS_OK;
}

NOINLINE status join_filters_apply(struct op *op, const struct batch **datums,
                                   const struct vector_batch **vectors)
{
    struct vector_batch *b = ARENA_NEW(op->rows, struct vector_batch);
    struct batch        *copy;

    if (*datums == NULL) {
        size_t size = (*vectors)->column_count * sizeof *b->columns;

        *b = **vectors;
        b->columns = memcpy(arena_alloc(op->rows, size), b->columns, size);
        *vectors = b;
        return narrow(op, b);
    }
    vectors_of_batch(*datums, op->rows, b);
    TRY_RETURN(narrow(op, b));
    copy = ARENA_NEW(op->rows, struct batch);
    *copy = **datums;
    copy->selected = b->live.selected;
    copy->selected_count = b->live.count;
    *datums = copy;
    return STATUS_OK;
}

bool join_filters_may_match(const struct op *op, size_t column, int64_t low, int64_t high)
{
    if (op->cache_tried) /* the rows that fill a scan's cache outlive the filters */
        return true;
    for (const struct join_filter *f = op->join_filters; f != NULL; f = f->next)
        if (f->column == column && !key_filter_may_have(f->keys, low, high))
            return false;
    return true;
}
