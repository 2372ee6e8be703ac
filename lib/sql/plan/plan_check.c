#include "sql/plan/plan_check.h"

#include <math.h>

#include "base/sort.h"
#include "sql/plan/planner_internal.h"

#ifdef LINERA_DEBUG
enum { CHECKED_NODES_MAX = 50000 }; /* plan nodes and expression nodes */
#else
enum { CHECKED_NODES_MAX = 0 };
#endif

struct marks {
    size_t    count, capacity;
    uint64_t *items; /* sorted, once they are complete */
};

/* A copy of an expression has the location of the original. */
struct written_query {
    struct arena *a;
    size_t        budget;
    struct marks  volatiles;   /* mark_of() each volatile call and each subquery */
    size_t       *uses;        /* in the plan, by the first position of a mark in `volatiles` */
    struct marks  in_barriers; /* the locations of all expressions in barrier views */
    struct marks  mergeable;   /* the addresses of plain subqueries that only inherit locks */
};

struct checking {
    struct sql_context     *c;
    const struct plan      *plan;
    struct written_query   *written;
    int                     barrier_depth;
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

/* ---- slots, keys and bounds ---- */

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

/* ---- the written query ---- */

static void add_mark(struct written_query *w, struct marks *m, uint64_t mark)
{
    ARENA_GROW(w->a, m->items, m->count, m->capacity);
    m->items[m->count++] = mark;
}

static void sort_marks(struct written_query *w, struct marks *m)
{
    sort_stable(arena_heap(w->a), m->items, m->count, sizeof *m->items, sort_compare_u64, NULL);
}

/* Its first position; m->count: it is missing. */
static size_t find_mark(const struct marks *m, uint64_t mark)
{
    size_t at = sort_lower_bound(m->items, m->count, sizeof mark, &mark, sort_compare_u64, NULL);

    return at < m->count && m->items[at] == mark ? at : m->count;
}

static uint64_t mark_of(const struct expr *e)
{
    return (uint64_t)(e->kind == EXPR_CALL ? e->call.fn->oid : e->kind) << 32 |
           (uint32_t)e->location;
}

static enum walk_step next_written(struct written_query *w)
{
    w->budget -= w->budget > 0;
    return w->budget > 0 ? WALK_INTO : WALK_STOP;
}

static enum walk_step note_volatile(struct expr **e, UNUSED int depth, void *ctx)
{
    struct written_query *w = ctx;

    if ((*e)->kind == EXPR_SUBQUERY || (expr_own_effects(*e) & EFFECT_VOLATILE))
        add_mark(w, &w->volatiles, mark_of(*e));
    return next_written(w);
}

static enum walk_step note_location(struct expr **e, UNUSED int depth, void *ctx)
{
    struct written_query *w = ctx;

    add_mark(w, &w->in_barriers, (uint32_t)(*e)->location);
    return next_written(w);
}

static bool is_own_column(const struct expr *e)
{
    return e->kind == EXPR_COLUMN && e->column.levels_up == 0 && e->column.column > 0;
}

/* This repeats a part of may_pull_up(), so that a change there cannot go unnoticed. */
static bool only_inherits_locks(const struct query *q)
{
    bool holds = q->lock_count > 0 && query_lock_obstacle(q) == NULL && q->sort_count == 0 &&
                 q->limit == NULL && q->offset == NULL && q->cte_count == 0;

    for (size_t i = 0; holds && i < q->lock_count; i++)
        holds = q->locks[i].is_inherited;
    for (size_t i = 0; holds && i < q->target_count; i++)
        holds = is_own_column(q->targets[i].expr);
    return holds;
}

static enum walk_step note_tables(struct query *q, UNUSED int depth, void *ctx)
{
    struct written_query *w = ctx;

    for (size_t i = 0; i < q->table_count; i++) {
        struct table_ref *t = q->tables[i];

        if (t->is_barrier)
            (void)walk_query(t->query, 0, &(struct walker){.expr = note_location, .ctx = w});
        else if (t->kind == TABLE_REF_SUBQUERY && t->query != NULL && !t->lateral &&
                 only_inherits_locks(t->query))
            add_mark(w, &w->mergeable, (uintptr_t)t->query);
        else if (t->kind == TABLE_REF_RELATION && t->function != NULL) /* a sample may repeat it */
            (void)walk_expr(&t->visible, 0, &(struct walker){.expr = note_volatile, .ctx = w});
    }
    return next_written(w);
}

struct written_query *plan_check_begin(struct arena *a, struct query *q)
{
    struct written_query *w;

    if (CHECKED_NODES_MAX == 0)
        return NULL;
    w = ARENA_NEW(a, struct written_query);
    *w = (struct written_query){.a = a, .budget = CHECKED_NODES_MAX};
    if (!walk_query(q, 0, &(struct walker){note_volatile, note_tables, w}))
        return NULL;
    sort_marks(w, &w->volatiles);
    sort_marks(w, &w->in_barriers);
    sort_marks(w, &w->mergeable);
    w->uses = ARENA_ARRAY(a, size_t, w->volatiles.count + 1);
    return w;
}

/* ---- volatile calls ---- */

/* The copies of a subquery share its runs, unless it runs for each row. */
static bool runs_volatile(const struct checking *k, const struct expr *e)
{
    const struct subplan *s;

    if (e->kind != EXPR_SUBQUERY)
        return (expr_own_effects(e) & EFFECT_VOLATILE) != 0;
    s = k->plan->subplans[e->subquery.plan_id];
    return s->is_volatile && s->uses_outer && s->input_count == 0 && expr_calls_volatile(e);
}

static bool count_volatile(struct expr **place, void *ctx)
{
    struct checking    *k = ctx;
    const struct expr  *e = *place;
    const struct marks *m = &k->written->volatiles;

    if (runs_volatile(k, e)) {
        size_t first = find_mark(m, mark_of(e)), at = first + k->written->uses[first]++;

        require(k, first == m->count || (at < m->count && m->items[at] == m->items[first]),
                "a volatile call occurs more often than in the query");
    }
    return continues(k) && plan_walk_children(*place, count_volatile, k);
}

static void count_volatiles(struct checking *k, struct expr *const *list, size_t count)
{
    for (size_t i = 0; i < count && continues(k); i++)
        if (list[i] != NULL)
            (void)count_volatile(&(struct expr *){list[i]}, k);
}

static void check_volatiles(struct checking *k, const struct plan_node *n)
{
    count_volatiles(k, &n->filter, 1);
    count_volatiles(k, n->outputs, n->output_count);
    switch (n->kind) {
    case PLAN_RESULT:
        count_volatiles(k, &n->result.gate, 1);
        break;
    case PLAN_SCAN:
        for (size_t i = 0; i < n->scan.bound_count + n->scan.prunes; i++)
            count_volatiles(k, n->scan.bounds[i].values, n->scan.bounds[i].value_count);
        break;
    case PLAN_INHERIT_SCAN:
        count_volatiles(k, n->inherit.conditions, n->inherit.condition_count);
        break;
    case PLAN_VIRTUAL_SCAN:
        count_volatiles(k, &n->virtual_scan.key, 1);
        break;
    case PLAN_FUNCTION_SCAN:
        count_volatiles(k, &n->function.call, 1);
        break;
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        count_volatiles(k, &n->join.condition, 1);
        count_volatiles(k, n->join.param_values, n->join.param_count);
        count_volatiles(k, n->join.left_keys, n->join.key_count);
        count_volatiles(k, n->join.right_keys, n->join.key_count);
        break;
    case PLAN_AGGREGATE:
        count_volatiles(k, n->aggregate.groups, n->aggregate.group_count);
        for (size_t i = 0; i < n->aggregate.aggregate_count; i++)
            if (n->aggregate.aggregates[i].grouping == NULL)
                count_volatiles(k, &n->aggregate.aggregates[i].expr, 1);
        break;
    case PLAN_PROJECT_SET:
        count_volatiles(k, n->project_set.calls, n->project_set.count);
        break;
    default:
        break;
    }
}

/* ---- hidden rows ---- */

/* The lowest rank of the guards that conditions_in_order() has put into `e`. */
static int lowest_guard(const struct expr *e)
{
    int lowest = e != NULL && e->guard != 0 ? e->guard : GUARD_NONE;

    if (e == NULL || e->guard != 0)
        return lowest;
    if (e->kind == EXPR_BOOL_TEST && e->unary.test == TEST_TRUE)
        return lowest_guard(e->unary.arg);
    for (size_t i = 0; e->kind == EXPR_AND && i < e->list.count; i++) {
        int rank = lowest_guard(e->list.args[i]);

        lowest = MIN(lowest, rank);
    }
    return lowest;
}

/* `pending` is the lowest rank of the guards that may not have rejected a row before `e` runs. AND
 * continues after a null, so only IS TRUE completes a guard. */
static void check_guard_order(struct checking *k, const struct expr *e, int pending)
{
    if (e->guard == 0 && e->kind == EXPR_BOOL_TEST && e->unary.test == TEST_TRUE) {
        check_guard_order(k, e->unary.arg, pending);
    } else if (e->guard == 0 && e->kind == EXPR_AND) {
        for (size_t i = 0; i < e->list.count; i++)
            if (e->list.args[i]->guard != 0)
                pending = MIN(pending, e->list.args[i]->guard);
        for (size_t i = e->list.count; i-- > 0 && continues(k);) {
            int rank = lowest_guard(e->list.args[i]);

            check_guard_order(k, e->list.args[i], pending);
            pending = MIN(pending, rank);
        }
    } else {
        require(k, lowest_guard(e) <= pending || expr_is_leakproof(e),
                "a condition that may leak precedes a guard");
    }
}

static bool check_in_barrier(struct expr **place, void *ctx)
{
    struct checking    *k = ctx;
    const struct expr  *e = *place;
    const struct marks *own = &k->written->in_barriers;

    require(k,
            e->location < 0 || !(expr_own_effects(e) & EFFECT_LEAKS) ||
                find_mark(own, (uint32_t)e->location) < own->count,
            "a condition that may leak has entered a barrier view");
    return continues(k) && plan_walk_children(*place, check_in_barrier, k);
}

static void check_members(struct checking *k, const struct plan_node *n)
{
    for (size_t i = 0; i < n->inherit.condition_count; i++)
        require(k, expr_is_leakproof(n->inherit.conditions[i]),
                "members test a condition that may leak on hidden rows");
    for (size_t i = 0; i < n->order_count; i++)
        require(k, expr_is_leakproof(n->inherit.keys[i].expr),
                "members compute a sort key that may leak on hidden rows");
}

static void check_hidden_rows(struct checking *k, const struct plan_node *n)
{
    bool filters_rows = lowest_guard(n->shown_filter) != GUARD_NONE;

    if (filters_rows)
        check_guard_order(k, n->shown_filter, GUARD_NONE);
    if (filters_rows && n->kind == PLAN_INHERIT_SCAN)
        check_members(k, n);
    if (n->kind == PLAN_SCAN && n->scan.distance != NULL)
        require(k, !n->scan.index->calls_routine || !(n->hides_rows || n->is_secret),
                "a vector search passes hidden rows to a routine");
    if (k->barrier_depth > 0 && n->shown_filter != NULL)
        (void)check_in_barrier(&(struct expr *){n->shown_filter}, k);
}

/* ---- row locks ---- */

static bool reads_plain_targets(struct expr **place, void *ctx)
{
    const struct query *sub = *(const struct query **)ctx;
    const struct expr  *e = *place;

    if (e->kind != EXPR_COLUMN)
        return expr_walk_children(*place, reads_plain_targets, ctx);
    return is_own_column(e) && is_own_column(sub->targets[e->column.column - 1].expr);
}

/* `n` scans a subquery that locks rows. */
static void check_above_lock(struct checking *k, const struct plan_node *n)
{
    const struct table_ref *t = n->query->tables[n->subquery.table];
    const struct query     *sub = n->left->query;
    const struct marks     *mergeable = &k->written->mergeable;
    struct exprs            conditions = {0};

    if (t->is_barrier || k->c->settings.no_rewrites || query_lock_obstacle(sub) != NULL)
        return;
    require(k,
            find_mark(mergeable, (uintptr_t)sub) == mergeable->count ||
                query_lock_obstacle(n->query) != NULL ||
                n->query->table_count + sub->table_count > RELS_MAX / 2,
            "a row lock lies below the joins and the limit of its query");
    exprs_add_conjuncts(k->written->a, &conditions, n->shown_filter);
    for (size_t i = 0; i < conditions.count; i++) {
        struct expr *e = conditions.items[i];

        require(k,
                !expr_is_stable(e) || !expr_has_kind(e, EXPR_COLUMN) ||
                    !reads_plain_targets(&e, &sub),
                "a row lock lies below a filter of its query");
    }
}

static void check_locks(struct checking *k, const struct plan_node *n)
{
    if (n->kind == PLAN_LOCK_ROWS)
        require(k, n->order_count == 0 && n->filter == NULL, "a row lock has an order or a filter");
    else if (n->left == NULL || n->left->kind != PLAN_LOCK_ROWS)
        return;
    else if (n->kind == PLAN_SUBQUERY_SCAN)
        check_above_lock(k, n);
    else
        require(k, n->kind == PLAN_LIMIT || n->query != n->left->query,
                "a row lock is not the last step before the limit");
}

/* ---- the plan ---- */

static bool scans_barrier(const struct plan_node *n)
{
    return n->kind == PLAN_SUBQUERY_SCAN && n->query->tables[n->subquery.table]->is_barrier;
}

/* Its frame must stay out of check_node(), which recurses as deep as the plan. */
static NOINLINE void check_operator(struct checking *k, const struct plan_node *n)
{
    k->node = n;
    require(k, isfinite(n->rows) && n->rows >= 0, "an estimate of rows is invalid");
    require(k, isfinite(n->total) && n->total >= 0, "a cost is invalid");
    check_exprs(k, NULL, &n->filter, 1);
    check_exprs(k, NULL, n->outputs, n->output_count);
    check_kind(k, n);
    if (k->written == NULL)
        return;
    check_volatiles(k, n);
    check_hidden_rows(k, n);
    check_locks(k, n);
}

static status check_node(struct checking *k, const struct plan_node *n)
{
    if (n == NULL || !continues(k))
        return STATUS_OK;
    TRY_RETURN(sql_check_stack(k->c));
    TRY_RETURN(sql_maybe_yield(k->c));
    if (n->kind != PLAN_MODIFY) /* whose expressions are over a row of its own */
        check_operator(k, n);
    k->barrier_depth += scans_barrier(n);
    TRY_RETURN(check_node(k, n->left));
    k->barrier_depth -= scans_barrier(n);
    TRY_RETURN(check_node(k, n->right));
    for (size_t i = 0; i < n->child_count; i++)
        TRY_RETURN(check_node(k, n->children[i]));
    return STATUS_OK;
}

status plan_check(struct sql_context *c, const struct plan *plan, struct written_query *written)
{
    struct checking k = {.c = c, .plan = plan, .written = written, .budget = CHECKED_NODES_MAX};

    TRY_RETURN(check_node(&k, plan->root));
    for (size_t i = 0; i < plan->subplan_count && continues(&k); i++) {
        k.written = subplan_is_used(plan->subplans[i]) ? written : NULL;
        TRY_RETURN(check_node(&k, plan->subplans[i]->node));
        TRY_RETURN(check_node(&k, plan->subplans[i]->grouped));
    }
    if (k.fault != NULL)
        return status_new(ST_INTERNAL, "the plan is invalid: %s", k.fault);
    return STATUS_OK;
}
