/* Builds the join tree. It reduces outer joins to inner ones where a condition allows it, derives
 * implied equalities, and pushes each condition down as far as possible. */
#include <string.h>

#include "sql/plan/planner_internal.h"

/* ---- shape ---- */

static status number_rels(struct level *lv, struct from_node *f)
{
    if (f == NULL)
        return STATUS_OK;
    if (f->kind == FROM_TABLE) {
        struct rel *r;

        if (lv->rel_count == RELS_MAX)
            return status_new(ST_STATEMENT_TOO_COMPLEX,
                              "a query level cannot join more than %d relations", RELS_MAX);
        r = &lv->rels[lv->rel_count];
        r->table = f->table;
        r->ref = lv->q->tables[f->table];
        lv->rel_of_table[f->table] = (int)lv->rel_count++;
        return STATUS_OK;
    }
    TRY_RETURN(number_rels(lv, f->left));
    return number_rels(lv, f->right);
}

static status prepare_from(struct level *lv, struct from_node *f)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return STATUS_OK;
    TRY_RETURN(prepare_from(lv, f->left));
    TRY_RETURN(prepare_from(lv, f->right));
    return prepare_expr(lv, &f->on);
}

static uint64_t from_rels(const struct level *lv, const struct from_node *f)
{
    if (f == NULL)
        return 0;
    if (f->kind == FROM_TABLE)
        return UINT64_C(1) << lv->rel_of_table[f->table];
    return from_rels(lv, f->left) | from_rels(lv, f->right);
}

/* ---- outer-join reduction ---- */

struct strict_walk {
    const struct level *lv;
    uint64_t            rels;
};

/* Relations such that `e` is null when all their columns are. */
static bool strict_visit(struct expr **place, void *ctx)
{
    struct strict_walk *w = ctx;
    struct expr        *e = *place;

    if (e->kind == EXPR_COLUMN && e->column.levels_up == 0) {
        w->rels |= expr_rels(w->lv, e);
        return true;
    }
    if ((e->kind == EXPR_CALL && e->call.fn->strict) || e->kind == EXPR_CAST)
        return expr_walk_children(e, strict_visit, ctx);
    return true;
}

/* Relations such that the condition cannot be true when all their columns are null. */
static uint64_t nonnullable(const struct level *lv, struct expr *e)
{
    struct strict_walk w = {.lv = lv};
    uint64_t           all = UINT64_MAX;

    switch (e->kind) {
    case EXPR_AND:
        for (size_t i = 0; i < e->list.count; i++)
            w.rels |= nonnullable(lv, e->list.args[i]);
        return w.rels;
    case EXPR_OR:
        for (size_t i = 0; i < e->list.count; i++)
            all &= nonnullable(lv, e->list.args[i]);
        return e->list.count > 0 ? all : 0;
    case EXPR_NULL_TEST:
        if (e->unary.negated && e->unary.arg->kind != EXPR_ROW)
            strict_visit(&e->unary.arg, &w);
        return w.rels;
    case EXPR_BOOL_TEST:
        if (e->unary.test == TEST_TRUE || e->unary.test == TEST_FALSE)
            strict_visit(&e->unary.arg, &w);
        return w.rels;
    case EXPR_ARRAY_OP: /* not in strict_visit(): NULL = ANY ('{}') is false, not null */
        if (e->binary.op->fn->strict && !e->binary.all)
            strict_visit(&e->binary.left, &w);
        return w.rels;
    case EXPR_NOT:
        strict_visit(&e->unary.arg, &w);
        return w.rels;
    default:
        strict_visit(&e, &w);
        return w.rels;
    }
}

static uint64_t rejected_nulls(const struct level *lv, struct expr *condition)
{
    return condition != NULL && !lv->p->c->settings.no_rewrites ? nonnullable(lv, condition) : 0;
}

/* `strong`: the relations whose null-extended rows a condition above rejects. */
static void reduce_outer_joins(struct level *lv, struct from_node *f, uint64_t strong)
{
    uint64_t on, left, right;

    if (f == NULL || f->kind == FROM_TABLE)
        return;
    left = from_rels(lv, f->left);
    right = from_rels(lv, f->right);
    if (f->join == JOIN_FULL && (strong & left) != 0)
        f->join = (strong & right) != 0 ? JOIN_INNER : JOIN_LEFT;
    else if (f->join == JOIN_FULL && (strong & right) != 0)
        f->join = JOIN_RIGHT;
    if (f->join == JOIN_LEFT && (strong & right) != 0)
        f->join = JOIN_INNER;
    if (f->join == JOIN_RIGHT && (strong & left) != 0)
        f->join = JOIN_INNER;
    if (f->join == JOIN_RIGHT) {
        struct from_node *t = f->left;

        f->left = f->right;
        f->right = t;
        f->join = JOIN_LEFT;
    }
    on = rejected_nulls(lv, f->on);
    switch (f->join) {
    case JOIN_INNER:
    case JOIN_CROSS:
    case JOIN_SEMI:
        reduce_outer_joins(lv, f->left, strong | on);
        reduce_outer_joins(lv, f->right, strong | on);
        break;
    case JOIN_LEFT:
    case JOIN_ANTI:
        reduce_outer_joins(lv, f->left, strong);
        reduce_outer_joins(lv, f->right, (f->join == JOIN_LEFT ? strong : 0) | on);
        break;
    default:
        reduce_outer_joins(lv, f->left, 0);
        reduce_outer_joins(lv, f->right, 0);
        break;
    }
}

/* ---- building ---- */

static struct join_node *jn_new(struct level *lv, int kind)
{
    struct join_node *n = ARENA_NEW(lv->p->a, struct join_node);

    n->kind = kind;
    return n;
}

static void group_add(struct level *lv, struct join_node *g, struct join_node *item)
{
    if (item->kind == JN_GROUP) {
        for (size_t i = 0; i < item->count; i++)
            group_add(lv, g, item->items[i]);
        exprs_add_all(lv->p->a, &g->quals, &item->quals);
        return;
    }
    /* Conditions above a join apply to the whole group, and are placed again from there. */
    exprs_add_all(lv->p->a, &g->quals, &item->quals);
    item->quals = (struct exprs){0};
    g->items = arena_realloc(lv->p->a, g->items, g->count * sizeof *g->items,
                             (g->count + 1) * sizeof *g->items);
    g->items[g->count++] = item;
    g->rels |= item->rels;
}

static struct join_node *build(struct level *lv, struct from_node *f)
{
    struct join_node *n;

    if (f->kind == FROM_TABLE) {
        n = jn_new(lv, JN_REL);
        n->rel = lv->rel_of_table[f->table];
        n->rels = UINT64_C(1) << n->rel;
        return n;
    }
    if (f->right == NULL || f->join == JOIN_INNER || f->join == JOIN_CROSS) {
        n = jn_new(lv, JN_GROUP);
        group_add(lv, n, build(lv, f->left));
        if (f->right != NULL)
            group_add(lv, n, build(lv, f->right));
        exprs_add_conjuncts(lv->p->a, &n->quals, f->on);
        return n;
    }
    n = jn_new(lv, JN_JOIN);
    n->join = f->join;
    n->left = build(lv, f->left);
    n->right = build(lv, f->right);
    n->rels = n->left->rels | n->right->rels;
    exprs_add_conjuncts(lv->p->a, &n->on, f->on);
    if (n->join != JOIN_FULL) { /* the conditions of the preserved side apply to the whole join */
        n->quals = n->left->quals;
        n->left->quals = (struct exprs){0};
    }
    return n;
}

/* ---- equalities ---- */

bool is_equality(const struct expr *e, struct expr **left, struct expr **right)
{
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order != '=' ||
        e->call.arg_count != 2)
        return false;
    *left = e->call.args[0];
    *right = e->call.args[1];
    return true;
}

struct eq_class {
    struct exprs members;
    struct expr *fixed; /* a member that is the same in all rows */
    bool         apart; /* no two members are of one relation, and none is of several */
};

/* Deriving equalities is quadratic in their number. Those beyond this limit stay as written. */
enum { EQUALITIES_MAX = 256 };

struct eq_classes {
    size_t          count;
    struct eq_class classes[64];
};

static struct eq_class *class_of(struct eq_classes *s, const struct expr *e)
{
    for (size_t i = 0; i < s->count; i++) {
        if (exprs_have(&s->classes[i].members, e))
            return &s->classes[i];
    }
    return NULL;
}

static void class_join(struct level *lv, struct eq_classes *s, struct expr *x, struct expr *y)
{
    struct eq_class *cx = class_of(s, x), *cy = class_of(s, y);

    if (cx == NULL && cy == NULL) {
        if (s->count == ARRAY_LEN(s->classes))
            return; /* more than enough; the rest stays as written */
        cx = &s->classes[s->count++];
        *cx = (struct eq_class){0}; /* a merge leaves a copy of the last class here */
    } else if (cx == NULL) {
        cx = cy;
    } else if (cy != NULL && cx != cy) {
        exprs_add_all(lv->p->a, &cx->members, &cy->members);
        *cy = s->classes[--s->count];
        if (cx == &s->classes[s->count])
            cx = cy;
    }
    exprs_add_new(lv->p->a, &cx->members, x);
    exprs_add_new(lv->p->a, &cx->members, y);
}

/* Only the plain equality of one type, or of integers, so that "equal" means the same for all
 * members. */
static bool joins_class(struct expr *e, struct expr **x, struct expr **y)
{
    if (!is_equality(e, x, y) || !expr_is_stable(e) || expr_has_kind(e, EXPR_SUBQUERY))
        return false;
    if (is_integer_type((*x)->type) && is_integer_type((*y)->type))
        return true;
    return e->call.op->left_type == e->call.op->right_type && (*x)->type == (*y)->type &&
           (*x)->collation == (*y)->collation;
}

const struct operator_def *integer_equality(uint32_t left, uint32_t right)
{
    const struct operator_def *const *named;
    size_t                            count;

    if (!is_integer_type(left) || !is_integer_type(right))
        return NULL;
    named = operators_by_name(slice_cstr("="), &count);
    for (size_t i = 0; i < count; i++)
        if (named[i]->left_type == left && named[i]->right_type == right)
            return named[i];
    return NULL;
}

struct expr *make_comparison(struct level *lv, struct expr *x, char order, struct expr *y)
{
    const struct operator_def *op = operator_for_order(x->type, order);
    struct expr               *e;

    if (op == NULL || op->fn == NULL)
        return NULL;
    e = expr_new(lv->p->a, EXPR_CALL, OID_BOOL, -1, -1);
    e->call.fn = op->fn;
    e->call.op = op;
    e->call.arg_count = 2;
    e->call.args = ARENA_ARRAY(lv->p->a, struct expr *, 2);
    e->call.args[0] = plan_copy_expr(lv->p->a, x);
    e->call.args[1] = plan_copy_expr(lv->p->a, y);
    return e;
}

static struct expr *make_equality(struct level *lv, struct expr *x, struct expr *y)
{
    struct arena              *a = lv->p->a;
    const struct operator_def *op = x->type != y->type ? integer_equality(x->type, y->type) : NULL;

    return op != NULL ? operator_call(a, op, plan_copy_expr(a, x), plan_copy_expr(a, y))
                      : make_comparison(lv, x, '=', y);
}

/* Add it unless it is among the first `written` conditions. The derived ones need no check: they
 * are distinct, and many equal columns produce thousands of them. */
static void add_equality(struct level *lv, struct exprs *quals, size_t written, struct expr *x,
                         struct expr *y)
{
    struct exprs first = {.count = written, .items = quals->items};
    struct expr *e = make_equality(lv, x, y), *mirrored = make_equality(lv, y, x);

    mem_account_yield(arena_account(lv->p->a));
    if (e != NULL && !exprs_have(&first, e) && !exprs_have(&first, mirrored))
        exprs_add(lv->p->a, quals, e);
}

/* From a = b and b = c follows a = c; from a = b and b = 5 follows a = 5. */
static void complete_class(struct level *lv, struct eq_class *c, struct exprs *quals,
                           size_t written)
{
    struct expr *fixed = NULL;

    for (size_t i = 0; i < c->members.count && fixed == NULL; i++) {
        if (expr_rels(lv, c->members.items[i]) == 0)
            fixed = c->members.items[i];
    }
    c->fixed = fixed;
    for (size_t i = 0; i < c->members.count; i++) {
        struct expr *x = c->members.items[i];

        if (fixed != NULL) {
            if (x != fixed && expr_rels(lv, x) != 0) {
                add_equality(lv, quals, written, x, fixed);
                exprs_add_new(lv->p->a, &lv->bound, x);
            }
            continue;
        }
        for (size_t k = i + 1; k < c->members.count; k++) {
            if ((expr_rels(lv, x) & expr_rels(lv, c->members.items[k])) == 0)
                add_equality(lv, quals, written, x, c->members.items[k]);
        }
    }
}

static bool members_apart(struct level *lv, const struct eq_class *c)
{
    uint64_t seen = 0;

    for (size_t i = 0; i < c->members.count; i++) {
        uint64_t rels = expr_rels(lv, c->members.items[i]);

        if (__builtin_popcountll(rels) != 1 || (rels & seen) != 0)
            return false;
        seen |= rels;
    }
    return true;
}

/* Columns of the nullable sides of outer joins that have a fixed value unless they are null. */
struct spread {
    struct level *lv;
    struct exprs  columns, values;
};

enum { SPREAD_COLUMNS_MAX = 32 };

static struct expr *spread_value(const struct spread *w, const struct expr *column)
{
    for (size_t i = 0; i < w->columns.count; i++)
        if (expr_equal(w->columns.items[i], column))
            return w->values.items[i];
    return NULL;
}

/* x = y holds for the matching rows of the join. If that fixes y on the right side, add this to the
 * join's conditions. `s`: the classes that hold for the left side; may be NULL. */
static void spread_to(struct spread *w, struct eq_classes *s, struct join_node *n, struct expr *x,
                      struct expr *y)
{
    uint64_t     from = expr_rels(w->lv, x), to = expr_rels(w->lv, y);
    struct expr *value = from == 0 ? x : spread_value(w, x);

    if (value == NULL && s != NULL && (from & n->right->rels) == 0 && class_of(s, x) != NULL)
        value = class_of(s, x)->fixed;
    if (value == NULL || to == 0 || (to & ~n->right->rels) != 0 || spread_value(w, y) != NULL)
        return;
    if (from != 0)
        add_equality(w->lv, &n->on, n->on.count, y, value);
    if (expr_strip(y)->kind == EXPR_COLUMN && w->columns.count < SPREAD_COLUMNS_MAX) {
        exprs_add(w->lv->p->a, &w->columns, y);
        exprs_add(w->lv->p->a, &w->values, value);
    }
}

static void spread_over(struct spread *w, struct eq_classes *s, struct join_node *n,
                        const struct exprs *quals)
{
    for (size_t i = 0, count = MIN(quals->count, (size_t)EQUALITIES_MAX); i < count; i++) {
        struct expr *x, *y;

        if (!joins_class(quals->items[i], &x, &y))
            continue;
        spread_to(w, s, n, x, y);
        spread_to(w, s, n, y, x);
    }
}

/* A value that is fixed on the preserved side of an outer join is also fixed for the matching rows
 * of the other side. From there it spreads to the joins within that side, and to later joins. */
static void spread_fixed(struct spread *w, struct eq_classes *s, struct join_node *n)
{
    size_t known;

    for (size_t i = 0; i < n->count; i++)
        spread_fixed(w, s, n->items[i]);
    if (n->kind != JN_JOIN || n->join == JOIN_FULL)
        return;
    spread_fixed(w, s, n->left);
    do {
        known = w->columns.count;
        spread_over(w, s, n, &n->on);
        spread_over(w, NULL, n, &n->right->quals);
    } while (w->columns.count > known);
    spread_fixed(w, NULL, n->right);
}

/* No expression is in two classes, and each equality adds at most one member beyond the first. */
static bool classes_follow_from(struct eq_classes *s, size_t equalities)
{
    size_t joined = 0;

    for (struct eq_class *c = s->classes; c < s->classes + s->count; c++) {
        for (size_t i = 0; i < c->members.count; i++)
            if (class_of(s, c->members.items[i]) != c)
                return false;
        joined += c->members.count - 1;
    }
    return joined <= equalities;
}

static void complete_equalities(struct level *lv, struct join_node *top)
{
    struct eq_classes *s = ARENA_NEW(lv->p->a, struct eq_classes);
    struct expr       *x, *y;
    size_t             written = top->quals.count, taken = 0;

    for (size_t i = 0; i < top->quals.count && taken < EQUALITIES_MAX; i++) {
        if (!joins_class(top->quals.items[i], &x, &y))
            continue;
        class_join(lv, s, x, y);
        taken++;
    }
    DASSERT(classes_follow_from(s, taken));
    for (size_t i = 0; i < s->count; i++) {
        complete_class(lv, &s->classes[i], &top->quals, written);
        s->classes[i].apart = members_apart(lv, &s->classes[i]);
    }
    spread_fixed(&(struct spread){.lv = lv}, s, top);
    lv->equals = s;
}

bool exprs_equal_in(const struct level *lv, const struct expr *x, const struct expr *y)
{
    struct eq_class *c;

    if (expr_equal(x, y))
        return true;
    if (lv->equals == NULL || lv->equals->count == 0)
        return false;
    c = class_of(lv->equals, x);
    return c != NULL && c == class_of(lv->equals, y);
}

int equality_class(const struct level *lv, const struct expr *e)
{
    struct expr     *x, *y;
    struct eq_class *c;

    if (lv->equals == NULL || !is_equality(e, &x, &y))
        return 0;
    c = class_of(lv->equals, x);
    if (c == NULL || !c->apart || c != class_of(lv->equals, y))
        return 0;
    return (int)(c - lv->equals->classes) + 1;
}

/* Orders by these are worth keeping: a join may merge by them. */
static void note_merge_exprs(struct level *lv, const struct exprs *quals)
{
    for (size_t i = 0; i < quals->count && lv->merge_exprs.count < EQUALITIES_MAX; i++) {
        struct expr *x, *y;

        if (!is_equality(quals->items[i], &x, &y) || expr_rels(lv, x) == 0 ||
            expr_rels(lv, y) == 0 || (expr_rels(lv, x) & expr_rels(lv, y)) != 0)
            continue;
        exprs_add_new(lv->p->a, &lv->merge_exprs, x);
        exprs_add_new(lv->p->a, &lv->merge_exprs, y);
    }
}

static void find_merge_exprs(struct level *lv, const struct join_node *n)
{
    note_merge_exprs(lv, &n->quals);
    note_merge_exprs(lv, &n->on);
    if (n->kind == JN_JOIN) {
        find_merge_exprs(lv, n->left);
        find_merge_exprs(lv, n->right);
    }
    for (size_t i = 0; i < n->count; i++)
        find_merge_exprs(lv, n->items[i]);
}

/* ---- placing ---- */

static void place(struct level *lv, struct join_node *n, struct expr *qual, uint64_t rels)
{
    if (n->kind == JN_REL && rels == n->rels) {
        exprs_add(lv->p->a, &lv->rels[n->rel].quals, qual);
        return;
    }
    if (n->kind == JN_GROUP && rels != 0) {
        for (size_t i = 0; i < n->count; i++) {
            if ((rels & ~n->items[i]->rels) == 0) {
                place(lv, n->items[i], qual, rels);
                return;
            }
        }
    }
    if (n->kind == JN_JOIN && rels != 0 && n->join != JOIN_FULL && (rels & ~n->left->rels) == 0) {
        place(lv, n->left, qual, rels);
        return;
    }
    exprs_add(lv->p->a, &n->quals, qual);
}

static bool is_exists_that_may_fail(const struct level *lv, const struct join_node *n)
{
    for (size_t i = 0; i < n->on.count && (n->join == JOIN_SEMI || n->join == JOIN_ANTI); i++)
        if (expr_effects(n->on.items[i], EFFECT_FAILS) != 0 && expr_rels(lv, n->on.items[i]) != 0)
            return true;
    return false;
}

/* A condition of an EXISTS that reads no row may guard the others, so it must run before them. */
static void place_gate(struct level *lv, struct join_node *n, struct expr *e)
{
    if (n->join == JOIN_SEMI && expr_is_stable(e))
        exprs_add(lv->p->a, &n->quals, e);
    else /* a lookup is possible only if the condition belongs to its scan */
        place(lv, n->right, e, __builtin_popcountll(n->right->rels) == 1 ? n->right->rels : 0);
}

static void place_on(struct level *lv, struct join_node *n)
{
    struct exprs on = n->on;
    bool         may_fail = is_exists_that_may_fail(lv, n);

    n->on = (struct exprs){0};
    for (size_t i = 0; i < on.count; i++) {
        uint64_t rels = expr_rels(lv, on.items[i]);

        if (rels == 0 && may_fail)
            place_gate(lv, n, on.items[i]);
        else if (rels != 0 && n->join != JOIN_FULL && (rels & ~n->right->rels) == 0)
            place(lv, n->right, on.items[i], rels);
        else if (rels != 0 && n->join == JOIN_SEMI && (rels & ~n->left->rels) == 0)
            place(lv, n->left, on.items[i], rels);
        else
            exprs_add(lv->p->a, &n->on, on.items[i]);
    }
}

/* Whether it is null if an outer join null-extends its relations. */
static bool follows_nulls(struct expr *e)
{
    e = expr_strip(e);
    for (size_t i = 0; e->kind == EXPR_COALESCE && i < e->list.count; i++)
        if (!follows_nulls(e->list.args[i]))
            return false;
    return e->kind == EXPR_COALESCE || e->kind == EXPR_COLUMN;
}

/* Whether `e` is COALESCE(x, y) for a condition x = y of the join, like a column of USING. */
static bool is_merged_column(const struct join_node *n, struct expr *e)
{
    if (e->kind != EXPR_COALESCE || e->list.count != 2 || !follows_nulls(e))
        return false;
    for (size_t i = 0; i < n->on.count; i++) {
        struct expr *x, *y;

        if (joins_class(n->on.items[i], &x, &y) && expr_equal(x, e->list.args[0]) &&
            expr_equal(y, e->list.args[1]))
            return true;
    }
    return false;
}

/* The operand that a condition compares with fixed values; NULL: it is another condition. */
static struct expr **compared_operand(const struct level *lv, struct expr *e)
{
    if (e->kind == EXPR_ARRAY_OP && !e->binary.all && e->binary.op->order != 0)
        return expr_is_fixed(lv, e->binary.right) ? &e->binary.left : NULL;
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order == 0)
        return NULL;
    return expr_is_fixed(lv, e->call.args[1])   ? &e->call.args[0]
           : expr_is_fixed(lv, e->call.args[0]) ? &e->call.args[1]
                                                : NULL;
}

/* A comparison of the merged column of a FULL JOIN also applies to the column of each side. */
static void filter_both_sides(struct level *lv, struct join_node *n, struct expr *qual)
{
    struct expr **operand = compared_operand(lv, qual), *merged = operand ? *operand : NULL;

    if (merged == NULL || !is_merged_column(n, merged) ||
        (expr_rels(lv, merged->list.args[0]) & n->right->rels) != 0 ||
        (expr_rels(lv, merged->list.args[1]) & n->left->rels) != 0)
        return;
    for (size_t i = 0; i < 2; i++) {
        struct expr *copy = plan_copy_expr(lv->p->a, qual);

        operand = compared_operand(lv, copy);
        *operand = (*operand)->list.args[i];
        exprs_add(lv->p->a, i == 0 ? &n->left->quals : &n->right->quals, copy);
    }
}

static void place_all(struct level *lv, struct join_node *n)
{
    struct exprs quals;

    if (n->kind == JN_JOIN)
        place_on(lv, n);
    quals = n->quals;
    n->quals = (struct exprs){0};
    for (size_t i = 0; i < quals.count; i++)
        place(lv, n, quals.items[i], expr_rels(lv, quals.items[i]));
    if (n->kind == JN_JOIN && n->join == JOIN_FULL && !lv->p->c->settings.no_rewrites)
        for (size_t i = 0; i < n->quals.count; i++)
            filter_both_sides(lv, n, n->quals.items[i]);
    if (n->kind == JN_JOIN) {
        place_all(lv, n->left);
        place_all(lv, n->right);
    }
    for (size_t i = 0; i < n->count; i++)
        place_all(lv, n->items[i]);
}

static status add_guard(struct level *lv, struct rel *r, struct expr *e, size_t rank)
{
    size_t first = r->guards.count;

    TRY_RETURN(prepare_policy_expr(lv, &e));
    if (e == NULL || (e->kind == EXPR_CONST && !e->constant.is_null && e->constant.value.b))
        return STATUS_OK;
    exprs_add_conjuncts(lv->p->a, &r->guards, e);
    for (size_t i = first; i < r->guards.count; i++)
        r->guards.items[i]->guard = (uint8_t)rank;
    return STATUS_OK;
}

/* Policies filter a table where it is read, so no join above, inner or outer, sees a hidden row. */
static status place_guards(struct level *lv, struct rel *r)
{
    const struct table_ref *t = r->ref;

    if (t->kind == TABLE_REF_RELATION && t->function != NULL)
        TRY_RETURN(plan_sample(lv, r)); /* it may copy the guards, so they are not prepared yet */
    TRY_RETURN(add_guard(lv, r, t->visible, GUARD_POLICY));
    for (size_t i = 1; i <= t->barrier_count; i++)
        TRY_RETURN(add_guard(lv, r, t->barriers[t->barrier_count - i], GUARD_POLICY + i));
    exprs_add_all(lv->p->a, &r->quals, &r->guards);
    return STATUS_OK;
}

status build_join_tree(struct level *lv, struct join_node **out)
{
    struct query     *q = lv->q;
    struct join_node *top, *tree;

    TRY_RETURN(number_rels(lv, q->from));
    for (size_t i = 0; i < lv->rel_count; i++)
        TRY_RETURN(place_guards(lv, &lv->rels[i]));
    TRY_RETURN(prepare_from(lv, q->from));
    TRY_RETURN(prepare_expr(lv, &q->where));
    reduce_outer_joins(lv, q->from, rejected_nulls(lv, q->where));
    tree = build(lv, q->from);
    top = jn_new(lv, JN_GROUP);
    group_add(lv, top, tree);
    exprs_add_conjuncts(lv->p->a, &top->quals, q->where);
    if (!lv->p->c->settings.no_rewrites) {
        spread_ors(lv, &top->quals);
        complete_equalities(lv, top);
    }
    place_all(lv, top);
    if (lv->rel_count > 1)
        find_merge_exprs(lv, top);
    *out = top;
    return STATUS_OK;
}
