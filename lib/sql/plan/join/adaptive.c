/* The executor switches when the work done so far has cost as much as the alternative plan will
 * (the ski-rental rule). So it never pays more than twice the cost of the better plan. */
#include "sql/plan/join/adaptive.h"

#include <string.h>

#include "sql/knobs.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/index_match.h"

#define LOOPS_MIN        500.0   /* fewer lookups are quick, and conflict with few writers */
#define GROUPED_COST_MIN 50000.0 /* the same for the runs of a subquery */

static bool types_hash_alike(uint32_t x, uint32_t y)
{
    const struct type *s = type_by_oid(x), *t = type_by_oid(y);

    return s != NULL && t != NULL && s->hash != NULL && s->hash == t->hash &&
           s->compare == t->compare;
}

/* A placeholder for an input of a loop, whose operator the hash join takes over. */
static struct plan_node *placeholder_for(struct planner *p, const struct plan_node *input)
{
    struct plan_node *n = ARENA_NEW(p->a, struct plan_node);

    *n = (struct plan_node){.kind = PLAN_RESULT,
                            .id = (int)p->plan->node_count++,
                            .query = input->query,
                            .output_count = input->output_count,
                            .outputs = input->outputs,
                            .is_secret = input->is_secret,
                            .identity = true};
    return n;
}

/* ---- loops over materialized rows ---- */

/* The loop is resolved, so the columns of its condition are slots: the left ones, then the right
 * ones. */
struct slot_sides {
    int  left_count;
    bool has_left, has_right;
};

static bool note_side(struct expr **place, void *ctx)
{
    struct slot_sides *w = ctx;

    if ((*place)->kind == EXPR_SLOT)
        *((*place)->slot.position < w->left_count ? &w->has_left : &w->has_right) = true;
    return expr_walk_children(*place, note_side, ctx);
}

static bool is_over_one_side(const struct plan_node *loop, struct expr *e, bool is_left)
{
    struct slot_sides w = {.left_count = (int)loop->left->output_count};

    (void)note_side(&e, &w);
    return w.has_left == is_left && w.has_right != is_left;
}

static bool subtract_from_slots(struct expr **place, void *count)
{
    if ((*place)->kind == EXPR_SLOT)
        (*place)->slot.position -= *(const int *)count;
    return expr_walk_children(*place, subtract_from_slots, count);
}

/* Whether `e` can be a hash key of the loop. *left and *right are over the outputs of their
 * sides. */
static bool is_loop_key(struct planner *p, const struct plan_node *loop, struct expr *e,
                        struct expr **left, struct expr **right)
{
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.arg_count != 2 || !expr_is_stable(e))
        return false;
    if (strcmp(e->call.op->name, "=") == 0 && (e->call.op->order != '=' || !e->call.op->can_hash))
        e = equality_in_one_type(level_new(p, NULL, NULL), e);
    if (!is_equality(e, left, right) || !e->call.op->can_hash ||
        !types_hash_alike((*left)->type, (*right)->type))
        return false;
    if (!is_over_one_side(loop, *left, true))
        (void)is_equality(e, right, left);
    if (!is_over_one_side(loop, *left, true) || !is_over_one_side(loop, *right, false))
        return false;
    *right = plan_copy_expr(p->a, *right);
    return subtract_from_slots(right, &(int){(int)loop->left->output_count});
}

/* The hash join reads the materialized rows, so the switch reads no table. That makes it safe in a
 * statement that locks or writes rows. */
static void plan_hashed_rows(struct planner *p, struct plan_node *loop)
{
    struct exprs      all = {0}, left = {0}, right = {0}, rest = {0};
    struct plan_node *n;

    if (loop->join.condition == NULL || p->c->settings.no_adaptive_joins ||
        p->c->settings.no_hashjoin || expr_calls_volatile(loop->join.condition))
        return;
    exprs_add_conjuncts(p->a, &all, loop->join.condition);
    for (size_t i = 0; i < all.count; i++) {
        struct expr *x, *y;

        if (is_loop_key(p, loop, all.items[i], &x, &y)) {
            exprs_add(p->a, &left, x);
            exprs_add(p->a, &right, y);
        } else {
            exprs_add(p->a, &rest, all.items[i]);
        }
    }
    if (left.count == 0)
        return;
    n = placeholder_for(p, loop);
    n->kind = PLAN_HASH_JOIN;
    n->left = placeholder_for(p, loop->left);
    n->right = placeholder_for(p, loop->right);
    n->output_count = n->raw_count = loop->raw_count;
    n->outputs = NULL;
    n->raw_types = loop->raw_types;
    n->join.kind = loop->join.kind;
    n->join.condition = exprs_and(p->a, &rest);
    n->join.key_count = left.count;
    n->join.left_keys = left.items;
    n->join.right_keys = right.items;
    n->join.key_types = ARENA_ARRAY(p->a, const struct type *, left.count);
    for (size_t i = 0; i < left.count; i++)
        n->join.key_types[i] = type_by_oid(left.items[i]->type);
    loop->join.hashed = n;
    loop->join.loops_max = (double)KNOB(JOIN_LOOP_ROWS_MAX);
}

/* ---- lookup joins ---- */

struct look_up {
    struct level     *lv;
    struct exprs      clauses;
    uint64_t          left_rels;
    /* The scan of all rows that the lookups can find. NULL: none of the relation's paths has them
     * in the right order, so their own index is scanned. */
    struct plan_node *whole;
    double            right_rows;
};

static bool is_in_index_order(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN && n->child_count == 0 && !n->scan.reverse &&
           !index_is_inverted(n->scan.index->desc) && n->scan.index->desc->shard_count == 0 &&
           n->scan.layout->desc->region_column == 0;
}

static bool is_in_table_order(const struct plan_node *n)
{
    return is_in_index_order(n) && n->scan.index == &n->scan.layout->indexes[0];
}

/* Entries with the same values are in the order of their rows. */
static bool finds_one_value(const struct plan_node *n)
{
    const struct plan_scan *s = &n->scan;

    for (size_t i = 0; i < s->bound_count; i++)
        if (s->bounds[i].kind != PART_EQUAL)
            return false;
    return s->bound_count == s->index->part_count && !s->by_ctid && n->child_count == 0;
}

/* The order of the rows must not reveal whether or when the loop has switched. */
static bool gives_same_order(const struct join_args *j, const struct plan_node *inner,
                             const struct plan_node *whole)
{
    if (j->kind == JOIN_SEMI || j->kind == JOIN_ANTI ||
        (inner->scan.unique_point && finds_one_value(inner)))
        return true;
    return is_in_table_order(whole) && (is_in_table_order(inner) || finds_one_value(inner));
}

static bool all_are_stable(const struct exprs *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (!expr_is_stable(l->items[i]))
            return false;
    return true;
}

static bool has_stable_quals(const struct level *lv, uint64_t rels)
{
    for (; rels != 0; rels &= rels - 1)
        if (!all_are_stable(&lv->rels[__builtin_ctzll(rels)].quals))
            return false;
    return true;
}

void note_look_up(struct level *lv, const struct join_args *j, struct plan_node *loop)
{
    struct plan_node *whole = NULL;

    if (level_locks_rows(lv) || loop->right->kind != PLAN_SCAN ||
        lv->p->c->settings.no_adaptive_joins)
        return;
    for (size_t i = 0; i < j->right->count; i++) {
        struct plan_node *n = j->right->paths[i];

        if (n->kind == PLAN_SCAN && gives_same_order(j, loop->right, n) &&
            (whole == NULL || n->total < whole->total))
            whole = n;
    }
    if (lv->p->c->settings.no_hashjoin ||
        (whole != NULL ? whole->total >= COST_AVOIDED : !is_in_index_order(loop->right)))
        return;
    loop->join.look_up = ARENA_NEW(lv->p->a, struct look_up);
    *loop->join.look_up = (struct look_up){lv, j->clauses, j->left->rels, whole, j->right->rows};
}

static bool contains(const struct plan_node *n, const struct plan_node *part)
{
    return n != NULL && (n == part || contains(n->left, part) || contains(n->right, part));
}

/* Two plans of a side must share no node. A subquery has only one plan unless it takes keys. The
 * inner side of another such loop is planned once, and has a second plan of its own. */
static bool may_share_nodes(const struct plan_node *n, const struct plan_node *other)
{
    if (n == NULL)
        return false;
    if (n->kind == PLAN_SUBQUERY_SCAN)
        return contains(other, n->left);
    return (n->kind == PLAN_NESTED_LOOP && n->join.repeats_query) ||
           may_share_nodes(n->left, other) || may_share_nodes(n->right, other);
}

void note_keyed_side(struct level *lv, const struct join_args *j, struct plan_node *loop)
{
    struct plan_node *whole = path_cheapest(j->right);
    double            runs_cost = loop->total - loop->left->total;

    loop->join.repeats_query = true;
    if (level_locks_rows(lv) || lv->p->c->settings.no_adaptive_joins ||
        lv->p->c->settings.no_hashjoin || whole->total >= COST_AVOIDED ||
        !all_are_stable(&j->clauses) || may_share_nodes(whole, loop->right) ||
        may_share_nodes(loop->right, whole))
        return;
    loop->join.look_up = ARENA_NEW(lv->p->a, struct look_up);
    *loop->join.look_up = (struct look_up){lv, j->clauses, j->left->rels, whole, j->right->rows};
    if (!hash_table_spills(lv, whole->rows))
        loop->join.saved_by_switch = MAX(0, runs_cost - 2 * whole->total);
}

static bool gives_one_row(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN && n->scan.unique_point && finds_one_value(n);
}

/* The scan of the lookups without its bounds and join conditions. */
static struct plan_node *whole_index(const struct look_up *l, const struct plan_node *lookup)
{
    struct planner         *p = l->lv->p;
    const struct plan_scan *s = &lookup->scan;
    const struct rel       *r = &l->lv->rels[l->lv->rel_of_table[s->table]];
    struct plan_node       *n = node_new(p, PLAN_SCAN);

    n->scan = (struct plan_scan){.table = s->table,
                                 .layout = s->layout,
                                 .index = s->index,
                                 .alias = s->alias,
                                 .reads_row = s->reads_row};
    n->rels = lookup->rels;
    n->hides_rows = lookup->hides_rows;
    n->is_secret = lookup->is_secret;
    n->filter = r->quals.count > 0 ? plan_copy_expr(p->a, exprs_and(p->a, &r->quals)) : NULL;
    n->rows = l->right_rows;
    n->startup = COST_SEEK;
    n->scan.covering = s->covering && index_covers_filter(n);
    n->lookups = n->scan.covering ? 0 : r->raw_rows;
    n->total = COST_SEEK + r->raw_rows * COST_ROW + n->lookups * COST_LOOKUP +
               entries_surcharge(l->lv, &n->scan, r->raw_rows);
    return n;
}

static struct plan_node *hashed_node(const struct plan_node *loop)
{
    const struct look_up *l = loop->join.look_up;
    struct planner       *p = l->lv->p;
    struct level         *around = p->level;
    struct path_set       left = {.rels = l->left_rels}, right = {.rels = loop->right->rels};
    struct join_args      j = {loop->join.kind, &left, &right, l->clauses, .rows = loop->rows};
    struct plan_node     *n;

    p->level = l->lv;
    n = hash_join_node(l->lv, &j, placeholder_for(p, loop->left),
                       l->whole != NULL ? l->whole : whole_index(l, loop->right));
    p->level = around;
    return n;
}

status plan_hashed_loop(struct planner *p, struct plan_node *loop, const struct exprs *left,
                        const struct exprs *right)
{
    const struct look_up *l = loop->join.look_up;
    struct plan_node     *n;
    double                cost;

    if (loop->kind != PLAN_NESTED_LOOP || gives_one_row(loop->left))
        return STATUS_OK;
    if (loop->right->kind == PLAN_MATERIALIZE)
        plan_hashed_rows(p, loop);
    if (l == NULL || !all_are_stable(&l->clauses) || !has_stable_quals(l->lv, loop->right->rels))
        return STATUS_OK;
    n = hashed_node(loop);
    if (n->join.key_count == 0)
        return STATUS_OK;
    n->is_secret = n->left->is_secret = loop->is_secret;
    cost = n->right->total + n->right->rows * BULK_BUILD +
           (l->whole == NULL ? n->right->lookups * BULK_LOOKUP : 0);
    loop->join.hashed = n;
    loop->join.loops_max = loop->join.repeats_query
                               ? MAX(cost, GROUPED_COST_MIN) / cost_when_repeated(loop->right)
                               : MAX(LOOPS_MIN, cost / cost_when_repeated(loop->right));
    return resolve_hashed_loop(p, n, left, right);
}

/* ---- correlated aggregates ---- */

/* Its result must not depend on the order of its rows. */
static bool is_orderless(const struct expr *e)
{
    static const char *const names[] = {"count", "sum",      "avg",     "min",
                                        "max",   "bool_and", "bool_or", "every"};
    bool                     is_float = e->type == OID_FLOAT4 || e->type == OID_FLOAT8;

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(e->aggregate.fn->name, names[i]) == 0)
            return e->aggregate.fn->user == NULL && (!is_float || names[i][0] == 'm');
    return false;
}

static bool has_orderless_aggregates(struct expr **place, void *ctx)
{
    return (*place)->kind == EXPR_AGGREGATE
               ? is_orderless(*place)
               : expr_walk_children(*place, has_orderless_aggregates, ctx);
}

/* One row of aggregates over plain tables. Without inner queries, planning it twice only doubles
 * the cost. An EXISTS must not run a WITH query further than it needs to. */
static bool is_plain_aggregate(const struct query *q)
{
    if (q->kind != QUERY_SELECT || q->from == NULL || q->where == NULL || !q->has_aggregates ||
        q->has_group || q->having != NULL || q->has_subqueries || q->has_set_calls ||
        q->has_windows || q->distinct || q->distinct_on_count > 0 || q->sort_count > 0 ||
        q->limit != NULL || q->offset != NULL || q->set_op != NULL || q->cte_count > 0 ||
        q->target_count != 1)
        return false;
    for (size_t i = 0; i < q->table_count; i++) {
        const struct table_ref *t = q->tables[i];

        if (t->kind == TABLE_REF_CTE && expr_has_kind(q->targets[0].expr, EXPR_AGGREGATE))
            continue;
        if (t->kind != TABLE_REF_JOIN &&
            (t->kind != TABLE_REF_RELATION || t->table->virtual_table != NULL ||
             t->visible != NULL || t->barrier_count > 0 || t->function != NULL))
            return false;
    }
    return has_orderless_aggregates(&q->targets[0].expr, NULL);
}

static struct expr *note_outer(struct expr *e, int depth, void *found)
{
    *(bool *)found |= expr_levels_up(e) > depth;
    return e;
}

static bool reads_outer(struct expr *e)
{
    bool found = false;

    (void)expr_map_columns(e, 0, note_outer, &found);
    return found;
}

static bool is_outer_column(struct expr *e)
{
    e = expr_uncast(e, KEEPS_ORDER);
    return e->kind == EXPR_COLUMN && e->column.levels_up > 0 && e->column.column > 0;
}

/* `inner = outer column`, in a type whose hash serves both. */
static bool is_key(struct expr *e, struct expr **inner, struct expr **outer)
{
    if (!is_equality(e, inner, outer) || !e->call.op->can_hash || e->call.op->user != NULL)
        return false;
    if (is_outer_column(*inner))
        (void)is_equality(e, outer, inner);
    return is_outer_column(*outer) && !reads_outer(*inner) &&
           types_hash_alike((*inner)->type, (*outer)->type);
}

static void group_by(struct arena *a, struct query *q, const struct exprs *keys)
{
    struct target *targets = ARENA_ARRAY(a, struct target, keys->count + 1);

    q->group = ARENA_ARRAY(a, int, keys->count);
    for (size_t i = 0; i < keys->count; i++) {
        targets[i] = (struct target){.expr = keys->items[i], .name = "?column?"};
        q->group[i] = (int)i;
    }
    targets[keys->count] = q->targets[0];
    q->targets = targets;
    q->target_count = q->target_capacity = keys->count + 1;
    q->group_count = q->group_written_count = keys->count;
    q->has_group = true;
}

struct grouped_query group_subquery(struct level *lv, const struct query *original)
{
    struct arena        *a = lv->p->a;
    struct grouped_query g = {0};
    struct exprs         all = {0}, rest = {0}, keys = {0};
    struct query        *q;
    bool                 has_outer = false;

    if (lv->p->c->settings.no_subquery_cache || lv->p->c->settings.no_rewrites ||
        !is_plain_aggregate(original) || !reads_outer(original->where))
        return g;
    q = query_copy(a, original);
    exprs_add_conjuncts(a, &all, q->where);
    for (size_t i = 0; i < all.count; i++) {
        struct expr *inner, *outer;

        if (is_key(all.items[i], &inner, &outer) && expr_strip(inner)->kind == EXPR_COLUMN) {
            exprs_add(a, &keys, inner);
            exprs_add(a, &g.outer, expr_strip(outer));
        } else {
            exprs_add(a, &rest, all.items[i]);
        }
    }
    q->where = exprs_and(a, &rest);
    query_map_columns(q, 0, note_outer, &has_outer);
    if (has_outer || keys.count == 0)
        return g;
    group_by(a, q, &keys);
    g.query = q;
    return g;
}

/* The outer value that stands for a column, as the subquery names it. */
static int slot_of_column(struct level *lv, const struct expr *column)
{
    struct expr *there = plan_copy_expr(lv->p->a, column);
    int          levels = column->column.levels_up;

    expr_shift(there, levels, -levels);
    return outer_slot(lv->p, level_up(lv, levels - 1), there);
}

static bool uses_slot(const struct level *lv, int slot)
{
    for (size_t i = 0; i < lv->used_count; i++)
        if (lv->used[i] == slot)
            return true;
    return false;
}

status plan_subquery_cache(struct level *lv, const struct level *inner,
                           const struct grouped_query *g, struct subplan *s)
{
    struct level     *grouped_level;
    struct plan_node *grouped;
    int              *keys;

    if (lv->p->c->settings.no_subquery_cache)
        return STATUS_OK;
    s->key_count = inner->used_count;
    s->keys = inner->used;
    if (g->query == NULL)
        return STATUS_OK;
    keys = ARENA_ARRAY(lv->p->a, int, g->outer.count);
    for (size_t i = 0; i < g->outer.count; i++) {
        keys[i] = slot_of_column(lv, g->outer.items[i]);
        if (!uses_slot(inner, keys[i]))
            return STATUS_OK;
    }
    grouped_level = level_new(lv->p, lv, g->query);
    TRY_RETURN(plan_level(grouped_level, &grouped));
    if (grouped_level->used_count > 0) /* through a WITH query */
        return STATUS_OK;
    s->key_count = g->outer.count;
    s->keys = keys;
    s->grouped = grouped;
    s->runs_max = MAX(s->grouped->total, GROUPED_COST_MIN) / cost_when_repeated(s->node);
    return STATUS_OK;
}
