/* PostgreSQL evaluates a reference's conditions only on the finished rows of a WITH query. Inside
 * the WITH query they may see more rows, so a condition moves only if no row can make it fail. */
#include "sql/plan/rewrite/cte_filters.h"

#include "sql/knobs.h"

struct reference {
    const struct query *q;
    int                 table;
};

struct references {
    size_t            count, capacity;
    struct reference *items;
};

struct search {
    struct arena      *a;
    struct references *of_cte;
};

static enum walk_step note_references(struct query *q, int depth, void *ctx)
{
    const struct search *s = ctx;

    for (size_t i = 0; i < q->table_count; i++) {
        struct references *r;

        if (q->tables[i]->kind != TABLE_REF_CTE || q->tables[i]->cte_levels_up != depth)
            continue;
        r = &s->of_cte[q->tables[i]->cte];
        ARENA_GROW(s->a, r->items, r->count, r->capacity);
        r->items[r->count++] = (struct reference){q, (int)i};
    }
    return WALK_INTO;
}

/* ---- the conditions of a reference ---- */

/* Collect the join conditions that a row of `table` must pass to affect the result. False: `f` does
 * not have the table, or null-extends it, so that conditions above `f` do not count. */
static bool add_join_conditions(struct arena *a, const struct from_node *f, int table,
                                struct exprs *out)
{
    bool is_left, is_right, keeps_left, keeps_right;

    if (f == NULL || f->kind == FROM_TABLE)
        return f != NULL && f->table == table;
    is_left = add_join_conditions(a, f->left, table, out);
    is_right = !is_left && add_join_conditions(a, f->right, table, out);
    keeps_left = f->join == JOIN_LEFT || f->join == JOIN_FULL || f->join == JOIN_ANTI;
    keeps_right = f->join == JOIN_RIGHT || f->join == JOIN_FULL;
    if (f->on != NULL && ((is_left && !keeps_left) || (is_right && !keeps_right)))
        exprs_add_conjuncts(a, out, f->on);
    return (is_left && !keeps_right) || (is_right && !keeps_left);
}

/* Whether it is known, and not null. */
static bool has_value(struct level *lv, struct expr *e, datum *out)
{
    bool is_null, varies;

    return known_value(lv, e, out, &is_null, &varies) && !is_null;
}

/* Whether it depends only on constants, and on parameters that fix_parameters() can fix. */
static bool is_foldable(struct expr **place, void *lv)
{
    struct expr       *e = *place;
    const struct type *t = type_by_oid(e->type);

    if (e->kind == EXPR_CALL)
        return e->call.fn->user == NULL && e->call.fn->volatility == VOLATILITY_IMMUTABLE &&
               expr_walk_children(e, is_foldable, lv);
    return e->kind == EXPR_CONST || (e->kind == EXPR_PARAM && t != NULL && t->compare != NULL &&
                                     has_value(lv, e, &(datum){0}));
}

/* A call such as 10 / $1 that succeeds with the current values. A call that fails must stay with
 * its reference, which may never evaluate it. */
static bool is_safe_call(struct level *lv, struct expr *e)
{
    return e->kind == EXPR_CALL && is_foldable(&e, lv) && has_value(lv, e, &(datum){0});
}

/* Restrict the plan to the current values of the parameters. */
static bool fix_parameters(struct expr **place, void *ctx)
{
    struct level         *lv = ctx;
    struct expr          *e = *place;
    struct param_estimate fixed = {.type = e->type, .order = '!', .value = e, .is_exact = true};

    if (e->kind == EXPR_PARAM && has_value(lv, e, &fixed.exact)) {
        fixed.exact = datum_copy(lv->p->a, type_by_oid(e->type), fixed.exact);
        note_param_estimate(lv, &fixed);
    }
    return expr_walk_children(e, fix_parameters, lv);
}

static bool keep_calls_safe(struct expr **place, void *lv)
{
    return is_safe_call(lv, *place) ? fix_parameters(place, lv)
                                    : expr_walk_children(*place, keep_calls_safe, lv);
}

struct target_cte {
    struct level *lv; /* its only entry is the WITH query, as a subquery */
    struct rel    rel;
    int           table; /* the reference, in its own query */
};

static bool reads_plain_columns(struct expr **place, void *ctx)
{
    const struct target_cte *t = ctx;
    const struct expr       *e = *place;

    if (e->kind == EXPR_COLUMN)
        return e->column.levels_up == 0 && e->column.table == t->table &&
               query_column_is_leakproof(t->rel.ref->query, e->column.column);
    return e->kind != EXPR_SUBQUERY && e->kind != EXPR_OUTER &&
           expr_walk_children(*place, reads_plain_columns, ctx);
}

static bool erase_safe_calls(struct expr **place, void *ctx)
{
    struct level *lv = ctx;

    if (!is_safe_call(lv, *place))
        return expr_walk_children(*place, erase_safe_calls, lv);
    *place = expr_null(lv->p->a, (*place)->type, -1);
    return true;
}

static bool cannot_fail(struct level *lv, const struct expr *e)
{
    struct expr *copy = plan_copy_expr(lv->p->a, e);

    (void)expr_walk_children(copy, erase_safe_calls, lv);
    return expr_is_leakproof(copy);
}

static struct expr *to_first_table(struct expr *e, UNUSED int depth, UNUSED void *ctx)
{
    e->column.table = 0;
    return e;
}

/* The reference's conditions that may move, over the entry of t->lv. NULL: there are none. */
static struct expr *movable_filter(struct target_cte *t, struct reference r)
{
    struct arena *a = t->lv->p->a;
    struct exprs  all = {0}, movable = {0};

    if (r.q->kind != QUERY_SELECT)
        return NULL;
    if (add_join_conditions(a, r.q->from, r.table, &all) && r.q->where != NULL)
        exprs_add_conjuncts(a, &all, r.q->where);
    t->table = r.table;
    for (size_t i = 0; i < all.count; i++) {
        struct expr *e = all.items[i];

        if (!reads_plain_columns(&e, t) || !expr_has_kind(e, EXPR_COLUMN) || !cannot_fail(t->lv, e))
            continue;
        e = expr_map_columns(plan_copy_expr(a, e), 0, to_first_table, NULL);
        if (subquery_takes(t->lv, &t->rel, t->rel.ref->query, e))
            exprs_add(a, &movable, e);
    }
    return exprs_and(a, &movable);
}

/* ---- the WITH queries ---- */

static void filter_cte(struct level *lv, struct query *cte, const struct references *references)
{
    struct arena     *a = lv->p->a;
    struct table_ref *ref = &(struct table_ref){.kind = TABLE_REF_SUBQUERY, .query = cte};
    struct query      around = {.table_count = 1, .tables = &ref};
    struct target_cte t = {.lv = level_new(lv->p, lv, &around), .rel = {.ref = ref}};
    struct exprs      arms = {0};
    struct expr      *any;

    for (size_t i = 0; i < references->count; i++) {
        struct expr *filter = movable_filter(&t, references->items[i]);

        if (filter == NULL)
            return;
        exprs_add_new(a, &arms, filter);
    }
    any = expr_new(a, EXPR_OR, OID_BOOL, -1, -1);
    any->list.args = arms.items;
    any->list.count = arms.count;
    (void)keep_calls_safe(&any, lv);
    give_to_subquery(a, cte, arms.count == 1 ? arms.items[0] : any);
}

static bool may_take_filter(const struct cte *cte)
{
    return cte->query != NULL && cte->ref_count > 0 &&
           !KNOB_EXCEEDED((size_t)cte->ref_count, CTE_REFERENCES_MAX) &&
           cte->materialize != CTE_MATERIALIZED && cte->recursive == NULL &&
           query_takes_conditions(cte->query) && query_is_repeatable(cte->query);
}

status filter_ctes(struct level *lv)
{
    struct query *q = lv->q;
    struct search s = {.a = lv->p->a};

    for (size_t i = 0; i < q->cte_count; i++) {
        if (!may_take_filter(&q->ctes[i]) || !query_is_repeatable(q->ctes[i].query))
            continue;
        if (s.of_cte == NULL) {
            s.of_cte = ARENA_ARRAY(s.a, struct references, q->cte_count);
            (void)walk_query(q, 0, &(struct walker){.query = note_references, .ctx = &s});
        }
        if (s.of_cte[i].count == (size_t)q->ctes[i].ref_count)
            filter_cte(lv, q->ctes[i].query, &s.of_cte[i]);
        TRY_RETURN(plan_yield(lv->p));
    }
    return STATUS_OK;
}
