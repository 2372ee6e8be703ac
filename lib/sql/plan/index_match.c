#include "sql/plan/index_match.h"

#include <string.h>

#include "sql/bind/system_column.h"
#include "sql/extension/ltree.h"
#include "sql/func/text/collated.h"
#include "sql/knobs.h"
#include "sql/plan/cost/inverted_search.h"
#include "sql/plan/rewrite/check.h"
#include "sql/table/table_regions.h"
#include "sql/table/terms.h"
#include "sql/types/tid.h"

/* ---- ordered indexes ---- */

struct retable {
    int table;
};

static struct expr *retable_column(struct expr *e, int depth, void *ctx)
{
    (void)depth;
    if (e->kind == EXPR_COLUMN)
        e->column.table = ((struct retable *)ctx)->table;
    return e;
}

struct expr *table_expr(struct level *lv, const struct rel *r, const struct expr *e)
{
    struct retable rt = {.table = r->table};

    return expr_map_columns(plan_copy_expr(lv->p->a, e), 0, retable_column, &rt);
}

bool index_orders_by_row_key(const struct table_layout *l, const struct index_layout *ix)
{
    return ix != &l->indexes[0] && ix->desc->shard_count == 0 &&
           l->indexes[0].desc->shard_count == 0 && !table_has_regions(l);
}

static bool matches_part(struct level *lv, const struct rel *r, const struct layout_part *p,
                         struct expr *e)
{
    e = expr_strip(e);
    if (p->column == ROW_KEY_COLUMN)
        return ctid_table(e) == r->table;
    if (type_is_tid(p->type)) /* one without a version equals values that have other keys */
        return false;
    if (p->column != 0)
        return e->kind == EXPR_COLUMN && e->column.levels_up == 0 && e->column.table == r->table &&
               e->column.column == p->column;
    return expr_equal_for_values(lv, e, table_expr(lv, r, p->expression));
}

static bool encodes_alike(const struct layout_part *p, const struct expr *e)
{
    const struct type *t = type_by_oid(e->type);

    return t != NULL && t->key_encode != NULL && t->key_encode == p->type->key_encode;
}

bool is_key_of_part(struct level *lv, const struct rel *r, const struct layout_part *p,
                    struct expr *e)
{
    return matches_part(lv, r, part_in_order(p), e) && encodes_alike(part_in_order(p), e);
}

/* May it be computed once per scan instead of once per row? An uncorrelated subquery runs once
 * anyway, whatever it calls. */
static bool is_repeatable(struct expr **place, void *plan)
{
    struct expr *e = *place;

    if (e->kind == EXPR_SUBQUERY) {
        if (((struct plan *)plan)->subplans[e->subquery.plan_id]->uses_outer &&
            expr_calls_volatile(e))
            return false;
    } else if (expr_own_effects(e) & EFFECT_VOLATILE) {
        return false;
    }
    return plan_walk_children(e, is_repeatable, plan);
}

static bool usable_value(struct level *lv, struct expr *e, uint64_t outer_rels)
{
    return (expr_rels(lv, e) & ~outer_rels) == 0 &&
           (is_repeatable(&e, lv->p->plan) || PLANNER_HAS_BUG(lv, VOLATILE_COPY)) &&
           !expr_has_kind(e, EXPR_AGGREGATE);
}

bool part_meets_value(struct level *lv, const struct rel *r, const struct layout_part *p,
                      struct expr *key, struct expr *value)
{
    return matches_part(lv, r, p, key) && usable_value(lv, value, 0);
}

/* Match `part op value` or its commuted form. The operator's order is that seen from the key
 * part. */
static bool comparison_with_part(struct level *lv, const struct rel *r, const struct layout_part *p,
                                 struct expr *e, uint64_t outer_rels, char *order,
                                 struct expr **value)
{
    struct expr *x, *y;

    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order == 0 ||
        e->call.arg_count != 2)
        return false;
    x = e->call.args[0];
    y = e->call.args[1];
    *order = e->call.op->order;
    if (!matches_part(lv, r, p, x)) {
        struct expr *t = x;

        x = y;
        y = t;
        *order = *order == '<'   ? '>'
                 : *order == '>' ? '<'
                 : *order == 'l' ? 'g'
                 : *order == 'g' ? 'l'
                                 : *order;
        if (!matches_part(lv, r, p, x))
            return false;
    }
    *value = y;
    return usable_value(lv, y, outer_rels) && encodes_alike(p, y);
}

static bool match_equal(struct level *lv, const struct rel *r, const struct layout_part *p,
                        struct expr *e, uint64_t outer_rels, struct part_bound *b)
{
    struct expr *value;
    char         order;

    if (!comparison_with_part(lv, r, p, e, outer_rels, &order, &value) || order != '=')
        return false;
    b->kind = PART_EQUAL;
    b->values = ARENA_ARRAY(lv->p->a, struct expr *, 1);
    b->values[0] = value;
    b->value_count = 1;
    return true;
}

static bool match_in(struct level *lv, const struct rel *r, const struct layout_part *p,
                     struct expr *e, uint64_t outer_rels, struct part_bound *b)
{
    struct expr *list;

    if (e->kind != EXPR_ARRAY_OP || e->binary.all || e->binary.op->order != '=' ||
        !matches_part(lv, r, p, e->binary.left) || !usable_value(lv, e->binary.right, outer_rels))
        return false;
    list = e->binary.right;
    b->kind = PART_IN;
    if (list->kind != EXPR_ARRAY) { /* = ANY ($1): the elements are known when it runs */
        const struct type *array = type_by_oid(list->type), *element;

        element = array != NULL ? type_by_oid(array->element_oid) : NULL;
        if (element == NULL || element->key_encode != p->type->key_encode)
            return false;
        b->in_array = true;
        b->values = ARENA_ARRAY(lv->p->a, struct expr *, 1);
        b->values[0] = list;
        b->value_count = 1;
        return true;
    }
    for (size_t i = 0; i < list->list.count; i++) {
        if (!encodes_alike(p, list->list.args[i]))
            return false;
    }
    b->values = list->list.args;
    b->value_count = list->list.count;
    return true;
}

/* part = x OR part = y is part IN (x, y). */
static bool match_or(struct level *lv, const struct rel *r, const struct layout_part *p,
                     struct expr *e, uint64_t outer_rels, struct part_bound *b)
{
    struct exprs values = {0};

    if (e->kind != EXPR_OR)
        return false;
    for (size_t i = 0; i < e->list.count; i++) {
        struct expr *value;
        char         order;

        if (!comparison_with_part(lv, r, p, e->list.args[i], outer_rels, &order, &value) ||
            order != '=')
            return false;
        exprs_add(lv->p->a, &values, value);
    }
    *b = (struct part_bound){.kind = PART_IN, .values = values.items, .value_count = values.count};
    return true;
}

static bool match_null(struct level *lv, const struct rel *r, const struct layout_part *p,
                       struct expr *e, bool primary, struct part_bound *b)
{
    /* A composite also IS NULL when all its fields are, but its key then encodes a non-null
     * value. */
    if (primary || e->kind != EXPR_NULL_TEST || e->unary.negated ||
        type_is_record(e->unary.arg->type) || !matches_part(lv, r, p, e->unary.arg))
        return false;
    b->kind = PART_IS_NULL;
    b->value_count = 0;
    return true;
}

/* The selectivity of both ends of one range together. */
static double range_selectivity(struct level *lv, struct expr *const *sides, size_t count)
{
    double fallback = 1;

    for (size_t i = 0; i < count; i++)
        fallback *= 0.3;
    return count > 0 && condition_selectivity(lv, sides[0], -1) >= 0
               ? list_selectivity(lv, sides, count)
               : fallback;
}

/* The range of one part, while conditions are matched with it. */
struct range_match {
    struct level             *lv;
    const struct rel         *r;
    const struct layout_part *part;
    size_t                    parts_left; /* from `part` on */
    size_t             row_key_parts;     /* of the primary key, if it follows them in each entry */
    uint64_t           outer_rels;
    struct part_bound *bound;
    size_t             side_count;
    struct expr       *sides[2]; /* as comparisons, for the estimate */
};

/* Of two conditions on the same end, the first becomes the bound, and the other stays a filter. */
static bool take_end(struct range_match *w, size_t end, struct expr *value, bool inclusive,
                     struct expr *comparison)
{
    if (w->bound->values[end] != NULL || comparison == NULL)
        return false;
    w->bound->values[end] = value;
    *(end == 0 ? &w->bound->low_inclusive : &w->bound->high_inclusive) = inclusive;
    w->sides[w->side_count++] = comparison;
    return true;
}

static bool match_exact_end(struct range_match *w, struct expr *e)
{
    struct expr *value;
    char         order;

    return comparison_with_part(w->lv, w->r, part_in_order(w->part), e, w->outer_rels, &order,
                                &value) &&
           order != '=' &&
           take_end(w, order == '<' || order == 'l', value, order == 'g' || order == 'l', e);
}

static bool is_key_of(const struct range_match *w, const struct layout_part *p, struct expr *e)
{
    return e != NULL && is_key_of_part(w->lv, w->r, p, e);
}

static bool is_value_of(const struct range_match *w, const struct layout_part *p, struct expr *e)
{
    return e != NULL && usable_value(w->lv, e, w->outer_rels) && encodes_alike(part_in_order(p), e);
}

/* The part of an entry's key that comes `at` parts after the range's. NULL: there is none. */
static const struct layout_part *later_part(const struct range_match *w, size_t at)
{
    if (at < w->parts_left)
        return &w->part[at];
    at -= w->parts_left;
    return at < w->row_key_parts ? &w->r->layout->indexes[0].parts[at] : NULL;
}

/* Extend a bound from a row comparison as far as the index has its columns in the same
 * direction. */
static void lengthen_end(struct range_match *w, const struct expr *e, int key, size_t end)
{
    struct expr **keys = key == 0 ? e->row_compare.left : e->row_compare.right;
    struct expr **values = key == 0 ? e->row_compare.right : e->row_compare.left;

    w->bound->long_end = end;
    for (size_t i = 1; i < e->row_compare.count && later_part(w, i) != NULL; i++) {
        const struct layout_part *p = later_part(w, i);

        if (e->row_compare.ops[0]->order == 0 || e->row_compare.ops[i]->order == 0)
            return; /* a date and a timestamp: the value is not an exact key */
        if (p->descending != w->part->descending || !is_key_of(w, p, keys[i]) ||
            !is_value_of(w, p, values[i]) || expr_effects(values[i], EFFECTS_ONLY_IN_TURN) != 0)
            return;
        w->bound->values[w->bound->value_count++] = values[i];
    }
}

static bool match_loose_ends(struct range_match *w, struct expr *e, int key)
{
    struct expr *operand = loose_range_key(e, key), *ends[2];
    bool         any = false;

    if (!is_key_of(w, w->part, operand))
        return false;
    loose_range_ends(w->lv, e, key, ends);
    for (size_t end = 0; end < 2; end++) {
        if (!is_value_of(w, w->part, ends[end]) ||
            !take_end(w, end, ends[end], true,
                      make_comparison(w->lv, operand, end == 0 ? 'g' : 'l', ends[end])))
            continue;
        any = w->bound->is_loose[end] = true;
        if (e->kind == EXPR_ROW_COMPARE && w->bound->value_count == 2)
            lengthen_end(w, e, key, end);
    }
    return any;
}

/* ---- the range of an OR ----
 *
 * a > x OR (a = y AND b > z), the condition of keyset pagination, implies (a, b) >= (least(x, y),
 * z). x and y may be different parameters, even if the statement has the same literal twice. */

/* One end of the range of one part that all arms of an OR lie in. */
struct hull {
    const struct layout_part *part;
    size_t                    end;
    struct expr              *key;    /* the part, as the conditions write it */
    struct exprs              values; /* at which the arms end */
    struct exprs             *open;   /* the arms that include their value */
    size_t                    open_count, open_capacity, steps;
};

/* Equality compares the plain values of a part that an ICU default collation orders. */
static struct expr *sort_key_for_equality(const struct range_match *w, const struct layout_part *p,
                                          struct expr *e)
{
    const struct expr *key = p->collated != NULL ? p->collated->expression : NULL;
    struct expr       *value, *wrapped;
    char               order;

    if (key == NULL || key->kind != EXPR_CALL || key->call.fn->oid != FN_COLLATED ||
        !comparison_with_part(w->lv, w->r, p, e, w->outer_rels, &order, &value) || order != '=')
        return NULL;
    wrapped = plan_copy_expr(w->lv->p->a, key);
    wrapped->call.args[0] = value;
    return wrapped;
}

/* The value at which the condition limits this end of the part. NULL: it does not. */
static struct expr *end_in_hull(const struct range_match *w, struct hull *h, struct expr *e,
                                bool *is_strict)
{
    struct expr *value, *ends[2];
    char         order;

    *is_strict = false;
    if (comparison_with_part(w->lv, w->r, part_in_order(h->part), e, w->outer_rels, &order,
                             &value)) {
        h->key = e->call.args[value == e->call.args[0]];
        *is_strict = order == '<' || order == '>';
        return order == '=' || (order == '<' || order == 'l') == h->end ? value : NULL;
    }
    for (int key = 0; key < 2; key++) {
        if (!is_key_of(w, h->part, loose_range_key(e, key)))
            continue;
        h->key = loose_range_key(e, key);
        loose_range_ends(w->lv, e, key, ends);
        return is_value_of(w, h->part, ends[h->end]) ? ends[h->end] : NULL;
    }
    return sort_key_for_equality(w, h->part, e);
}

/* Add an arm, given as its conjuncts. If none of them limits the part, the arms of its first OR
 * are added instead. False: the arm is unlimited. */
static bool widen_hull(const struct range_match *w, struct hull *h, const struct exprs *arm)
{
    struct arena *a = w->lv->p->a;
    struct expr  *nested = NULL;

    if (KNOB_EXCEEDED(++h->steps, RANGE_ARMS_MAX))
        return false;
    for (size_t i = 0; i < arm->count; i++) {
        bool         is_strict;
        struct expr *value = end_in_hull(w, h, arm->items[i], &is_strict);

        nested = nested == NULL && arm->items[i]->kind == EXPR_OR ? arm->items[i] : nested;
        /* These must run only if a row reaches their arm. An error only leaves the end open. */
        if (value == NULL || expr_effects(value, EFFECT_SUBQUERY | EFFECTS_ONLY_IN_TURN) != 0)
            continue;
        exprs_add_new(a, &h->values, value);
        if (!is_strict) {
            ARENA_GROW(a, h->open, h->open_count, h->open_capacity);
            h->open[h->open_count++] = *arm;
        }
        return value->type == h->values.items[0]->type;
    }
    for (size_t k = 0; nested != NULL && k < nested->list.count; k++) {
        struct exprs inner = {0};

        exprs_add_conjuncts(a, &inner, nested->list.args[k]);
        for (size_t i = 0; i < arm->count; i++)
            if (arm->items[i] != nested)
                exprs_add(a, &inner, arm->items[i]);
        if (!widen_hull(w, h, &inner))
            return false;
    }
    return nested != NULL;
}

/* LEAST and GREATEST ignore a null, and an arm that compares with a null has no rows. */
static struct expr *value_of_hull(struct arena *a, const struct hull *h)
{
    struct expr *e;

    if (h->values.count == 1)
        return h->values.items[0];
    e = expr_new(a, EXPR_MINMAX, h->values.items[0]->type, -1, -1);
    e->list.args = h->values.items;
    e->list.count = h->values.count;
    e->list.greatest = h->end == 1;
    return e;
}

/* The rows of an arm with a strict comparison lie beyond the bound, whatever its later parts are.
 * So the bound continues while all other arms limit the next part. */
static void lengthen_hull(struct range_match *w, struct hull h)
{
    w->bound->long_end = h.end;
    for (size_t i = 1; later_part(w, i) != NULL && h.open_count > 0; i++) {
        struct hull next = {.part = later_part(w, i)};

        next.end = h.end ^ (next.part->descending != h.part->descending);
        for (size_t k = 0; k < h.open_count; k++)
            if (!widen_hull(w, &next, &h.open[k]))
                return;
        w->bound->values[w->bound->value_count++] = value_of_hull(w->lv->p->a, &next);
        h = next;
    }
}

/* Whether another condition limits the same end, and may be more selective. */
static bool has_better_end(const struct range_match *w, const struct hull *h,
                           const struct exprs *conds, struct expr *comparison)
{
    for (size_t i = 0; i < conds->count; i++) {
        struct hull other = {.part = h->part, .end = h->end};
        bool        is_strict;

        if (end_in_hull(w, &other, conds->items[i], &is_strict) != NULL &&
            condition_selectivity(w->lv, conds->items[i], 0) <
                condition_selectivity(w->lv, comparison, 1))
            return true;
    }
    return false;
}

/* An OR whose arms have both ends is left to a Key Union Scan, which skips the gaps. */
static bool match_hull(struct range_match *w, struct expr *e, const struct exprs *conds)
{
    const struct exprs whole = {.count = 1, .items = &e};
    struct hull        ends[] = {{.part = w->part, .end = 0}, {.part = w->part, .end = 1}};
    bool               has_high = widen_hull(w, &ends[1], &whole);
    const struct hull *h = &ends[has_high];
    struct expr       *value, *comparison;

    if (widen_hull(w, &ends[0], &whole) == has_high || h->key == NULL)
        return false;
    value = value_of_hull(w->lv->p->a, h);
    comparison = make_comparison(w->lv, h->key, has_high ? 'l' : 'g', value);
    if (comparison == NULL || has_better_end(w, h, conds, comparison) ||
        !take_end(w, h->end, value, true, comparison))
        return false;
    w->bound->is_loose[h->end] = true;
    if (w->bound->value_count == 2)
        lengthen_hull(w, *h);
    return true;
}

/* ---- all conditions ---- */

/* Match all range conditions on the first part that has no bound yet. Without any, the bound is
 * still valid: it excludes the nulls. */
static bool match_range(struct level *lv, const struct rel *r, const struct index_layout *ix,
                        const struct exprs *conds, uint64_t outer_rels, struct index_match *m)
{
    struct range_match w = {.lv = lv,
                            .r = r,
                            .part = &ix->parts[m->bound_count],
                            .parts_left = ix->part_count - m->bound_count,
                            .outer_rels = outer_rels,
                            .bound = &m->bounds[m->bound_count]};

    if (!ix->desc->unique && index_orders_by_row_key(r->layout, ix))
        w.row_key_parts = r->layout->indexes[0].part_count;
    w.bound->kind = PART_RANGE;
    w.bound->values = ARENA_ARRAY(lv->p->a, struct expr *, 1 + w.parts_left + w.row_key_parts);
    w.bound->value_count = 2;
    for (size_t i = 0; i < conds->count; i++) {
        if (conds->items[i]->kind == EXPR_OR && match_hull(&w, conds->items[i], conds)) {
            exprs_add(lv->p->a, &m->used, conds->items[i]);
            exprs_add(lv->p->a, &m->loose, conds->items[i]);
        }
    }
    for (size_t i = 0; i < conds->count; i++)
        if (match_exact_end(&w, conds->items[i]))
            exprs_add(lv->p->a, &m->used, conds->items[i]);
    for (size_t i = 0; i < conds->count; i++) {
        if (match_loose_ends(&w, conds->items[i], 0) || match_loose_ends(&w, conds->items[i], 1)) {
            exprs_add(lv->p->a, &m->used, conds->items[i]);
            exprs_add(lv->p->a, &m->loose, conds->items[i]);
        }
    }
    m->selectivity *= range_selectivity(lv, w.sides, w.side_count);
    return w.side_count > 0;
}

/* A further list multiplies the seeks, until it is cheaper to walk the entries that the earlier
 * parts allow. */
static void count_list(const struct rel *r, const struct part_bound *b, struct index_match *m)
{
    double values = b->in_array ? 10 : (double)MAX(b->value_count, 1);
    double entries = MAX(1, r->raw_rows * m->selectivity);

    m->seeks =
        m->has_in ? MIN(m->seeks * values, m->seeks + entries * COST_ROW / COST_SEEK) : values;
    m->keys = m->has_in ? MIN(m->keys * values, entries) : values;
    m->has_in = true;
}

static bool match_point(struct level *lv, const struct rel *r, const struct index_layout *ix,
                        const struct layout_part *p, const struct exprs *conds, uint64_t outer_rels,
                        struct index_match *m)
{
    struct part_bound *b = &m->bounds[m->bound_count];

    for (size_t i = 0; i < conds->count; i++) {
        struct expr *e = conds->items[i];

        if (match_equal(lv, r, p, e, outer_rels, b)) {
            m->selectivity *= condition_selectivity(lv, e, 0.005);
        } else if (match_in(lv, r, p, e, outer_rels, b) || match_or(lv, r, p, e, outer_rels, b)) {
            count_list(r, b, m);
            m->selectivity *=
                condition_selectivity(lv, e, MIN(0.5, 0.005 * (double)b->value_count));
        } else if (match_null(lv, r, p, e, ix->desc->primary, b)) {
            m->selectivity *= condition_selectivity(lv, e, 0.005);
            m->all_equal = false;
        } else {
            continue;
        }
        exprs_add(lv->p->a, &m->used, e);
        m->bound_count++;
        return true;
    }
    return false;
}

/* ---- inverted indexes ---- */

static bool is_regex_match(const char *name)
{
    return strcmp(name, "~") == 0 || strcmp(name, "~*") == 0;
}

/* An operator between an ltree path and another path or an lquery. It has no order, but scalar
 * terms support it. */
static bool relates_paths(const struct operator_def *op)
{
    return op->user == NULL && op->order == 0 &&
           (op->left_type == OID_LTREE || op->left_type == OID_LQUERY) &&
           (op->right_type == OID_LTREE || op->right_type == OID_LQUERY);
}

/* Under ICU, ILIKE has become LIKE on lower() of both sides. Trigrams ignore case too. */
static bool match_folded_like(struct level *lv, const struct rel *r, const struct layout_part *p,
                              const struct expr *e, uint64_t outer_rels, struct part_bound *b)
{
    const struct expr *text = e->call.args[0];

    if (p->terms != TERMS_TRIGRAM || strcmp(e->call.op->name, "~~") != 0 ||
        text->kind != EXPR_CALL || text->call.fn->oid != FN_COLLATED_CASE ||
        (text->call.args[2]->constant.value.i & (COLLATED_UPPER | COLLATED_TITLE)) != 0 ||
        locale_has_own_case(arena_cstr(lv->p->a, text->call.args[1]->constant.value.s)) ||
        !matches_part(lv, r, p, text->call.args[0]) ||
        !usable_value(lv, e->call.args[1], outer_rels))
        return false;
    b->operator_name = terms_operator(p->terms, "~~*", false);
    b->values = ARENA_NEW(lv->p->a, struct expr *);
    b->values[0] = like_without_special_case(lv->p->a, e->call.args[1]);
    return true;
}

/* Match `part op value` or its commuted form, for an operator that the part's terms support. */
static bool match_operator(struct level *lv, const struct rel *r, const struct layout_part *p,
                           struct expr *e, uint64_t outer_rels, struct part_bound *b)
{
    struct expr *value;
    char         order;

    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.arg_count != 2 ||
        (p->terms == TERMS_SCALAR &&
         !(type_base(p->type)->oid == OID_LTREE && relates_paths(e->call.op)) &&
         !comparison_with_part(lv, r, p, e, outer_rels, &order, &value)))
        return false;
    if (p->terms == TERMS_TRIGRAM && lv->p->c->settings.no_regex_search &&
        is_regex_match(e->call.op->name))
        return false;
    for (int side = 0; side < 2; side++) {
        b->operator_name = terms_operator(p->terms, e->call.op->name, side == 1);
        b->values = &e->call.args[1 - side];
        b->value_count = 1;
        if (b->operator_name != NULL && matches_part(lv, r, p, e->call.args[side]) &&
            usable_value(lv, b->values[0], outer_rels))
            return true;
    }
    return match_folded_like(lv, r, p, e, outer_rels, b);
}

static bool match_list(struct level *lv, const struct rel *r, const struct layout_part *p,
                       struct expr *e, uint64_t outer_rels, struct part_bound *b)
{
    if (p->terms != TERMS_SCALAR ||
        !(match_in(lv, r, p, e, outer_rels, b) || match_or(lv, r, p, e, outer_rels, b)))
        return false;
    b->operator_name = "=";
    return true;
}

/* The work of a search would reveal which terms hidden rows have. */
static bool may_search(const struct rel *r, struct expr *e)
{
    return r->guards.count == 0 || e->guard != 0 || expr_is_leakproof(e);
}

/* Each condition on any part narrows the search. The rows are rechecked. */
static void match_terms(struct level *lv, const struct rel *r, const struct index_layout *ix,
                        const struct exprs *conds, uint64_t outer_rels, struct index_match *m)
{
    double least = 1; /* entries of the condition that has the fewest */

    m->all_equal = false;
    for (size_t i = 0; i < conds->count && m->bound_count < ARRAY_LEN(m->bounds); i++) {
        struct expr *e = conds->items[i];

        for (size_t part = 0; part < ix->part_count && may_search(r, e); part++) {
            struct part_bound      b = {0};
            struct search_estimate search = {0};

            if (!match_operator(lv, r, &ix->parts[part], e, outer_rels, &b) &&
                !match_list(lv, r, &ix->parts[part], e, outer_rels, &b))
                continue;
            b.kind = PART_TERMS;
            b.part = part;
            m->bounds[m->bound_count++] = b;
            if (ix->parts[part].terms == TERMS_SCALAR)
                search.found = selectivity(lv, e);
            else
                search = estimate_search(lv, r, ix, &b);
            m->selectivity *= search.found;
            m->entries += search.entries;
            least = MIN(least, MAX(search.entries, search.found));
            m->seeks++;
            if (ix->parts[part].terms == TERMS_TSVECTOR && ix->parts[part].expression != NULL &&
                e->call.op->user == NULL)
                exprs_add(lv->p->a, &m->text_matches, e);
            exprs_add(lv->p->a, &m->used, e);
            exprs_add(lv->p->a, &m->loose, e);
            break;
        }
    }
    m->entries = MIN(m->entries, least * (double)m->bound_count); /* the others skip ahead */
}

/* ---- all indexes ---- */

/* The condition stays in the filter, unless a key part's bound uses it. */
static void match_regions(struct level *lv, const struct rel *r, const struct exprs *conds,
                          uint64_t outer_rels, struct index_match *m)
{
    int16_t            column = r->layout->desc->region_column;
    struct layout_part p = {.column = column, .type = r->layout->types[column - 1]};

    for (size_t i = 0; i < conds->count; i++) {
        struct part_bound b = {0};

        if (match_equal(lv, r, &p, conds->items[i], outer_rels, &b)) {
            m->region_partitions = b;
            return;
        }
        if (match_in(lv, r, &p, conds->items[i], outer_rels, &b) ||
            match_or(lv, r, &p, conds->items[i], outer_rels, &b))
            m->region_partitions = b;
    }
}

void match_index(struct level *lv, const struct rel *r, const struct index_layout *ix,
                 const struct exprs *conds, uint64_t outer_rels, struct index_match *m)
{
    memset(m, 0, sizeof *m);
    m->selectivity = 1;
    m->seeks = m->keys = 1;
    m->all_equal = true;
    if (table_has_regions(r->layout))
        match_regions(lv, r, conds, outer_rels, m);
    if (index_is_inverted(ix->desc)) {
        match_terms(lv, r, ix, conds, outer_rels, m);
        return;
    }
    for (size_t i = 0; i < ix->part_count; i++) {
        if (match_point(lv, r, ix, &ix->parts[i], conds, outer_rels, m))
            continue;
        m->all_equal = false;
        if (match_range(lv, r, ix, conds, outer_rels, m))
            m->bound_count++;
        break;
    }
    m->all_equal &= m->bound_count == ix->part_count;
}

bool match_ctid(struct level *lv, const struct rel *r, struct expr *e, uint64_t outer_rels,
                struct index_match *m)
{
    enum { ARRAY_KEYS = 10 };
    const struct layout_part p = {.column = ROW_KEY_COLUMN, .type = type_by_oid(OID_TID)};
    struct part_bound        b = {0};

    if (!match_equal(lv, r, &p, e, outer_rels, &b) && !match_in(lv, r, &p, e, outer_rels, &b) &&
        !match_or(lv, r, &p, e, outer_rels, &b))
        return false;
    *m = (struct index_match){.bound_count = 1, .bounds = {b}, .has_in = true};
    m->seeks = b.in_array ? ARRAY_KEYS : (double)b.value_count;
    m->selectivity = MIN(1, m->seeks / r->raw_rows);
    exprs_add(lv->p->a, &m->used, e);
    return true;
}

/* Add the conjuncts of the index's predicate, if it has one. False: they cannot be computed. */
static bool predicate_parts(struct level *lv, const struct rel *r, const struct index_layout *ix,
                            struct exprs *parts)
{
    struct expr *predicate;

    if (ix->predicate == NULL)
        return true;
    predicate = table_expr(lv, r, ix->predicate);
    if (!st_ok(simplify(lv, &predicate)))
        return false;
    exprs_add_conjuncts(lv->p->a, parts, predicate);
    return true;
}

/* The position of the condition that repeats a part of a predicate; conds->count: there is none. */
static size_t find_repetition(struct level *lv, const struct exprs *conds, struct expr *part)
{
    size_t at = 0;

    while (at < conds->count && !expr_equal_for_values(lv, conds->items[at], part))
        at++;
    return at;
}

/* A partial index is usable if the conditions contain its predicate. */
static bool predicate_holds(struct level *lv, const struct rel *r, const struct index_layout *ix,
                            const struct exprs *conds)
{
    struct exprs parts = {0};

    if (!predicate_parts(lv, r, ix, &parts))
        return false;
    for (size_t i = 0; i < parts.count; i++)
        if (find_repetition(lv, conds, parts.items[i]) == conds->count)
            return false;
    return true;
}

struct expr *filter_without_predicate(struct level *lv, const struct rel *r,
                                      const struct index_layout *ix, struct expr *filter)
{
    struct exprs parts = {0}, conds = {0};

    /* A search of an inverted index may fall back to reading the whole table. */
    if (ix->predicate == NULL || filter == NULL || ix->may_be_stale ||
        index_is_inverted(ix->desc) || r->guards.count > 0 || !predicate_parts(lv, r, ix, &parts))
        return filter;
    exprs_add_conjuncts(lv->p->a, &conds, filter);
    for (size_t i = 0; i < parts.count; i++) {
        size_t at = find_repetition(lv, &conds, parts.items[i]);

        if (at == conds.count)
            continue;
        conds.count--;
        memmove(&conds.items[at], &conds.items[at + 1], (conds.count - at) * sizeof *conds.items);
    }
    return exprs_and(lv->p->a, &conds);
}

bool index_is_usable(struct level *lv, const struct rel *r, const struct index_layout *ix)
{
    return ix->desc->state == INDEX_PUBLIC && !ix->is_outdated &&
           predicate_holds(lv, r, ix, &r->quals);
}

static bool reads_only_entry(struct expr **place, void *scan)
{
    const struct plan_scan *s = scan;
    const struct expr      *e = *place;

    if (e->kind != EXPR_COLUMN)
        return plan_walk_children(*place, reads_only_entry, scan);
    if (e->column.table == s->table && e->column.column == ROW_WRITER_COLUMN)
        return s->index == s->layout->indexes;
    return e->column.table != s->table || e->column.column <= 0 ||
           s->index->covers[e->column.column - 1];
}

bool index_covers_filter(const struct plan_node *scan)
{
    struct plan_scan s = scan->scan;
    struct expr     *filter = scan->filter;

    return filter == NULL || reads_only_entry(&filter, &s);
}

bool search_selectivity(struct level *lv, struct expr *e, double *out)
{
    uint64_t          rels = e->call.op != NULL ? expr_rels(lv, e) : 0;
    const struct rel *r =
        rels != 0 && (rels & (rels - 1)) == 0 ? &lv->rels[__builtin_ctzll(rels)] : NULL;

    if (r == NULL || r->layout == NULL || !r->layout->has_inverted || !may_search(r, e))
        return false;
    for (size_t i = 1; i < r->layout->index_count; i++) {
        const struct index_layout *ix = &r->layout->indexes[i];

        for (size_t part = 0; index_is_inverted(ix->desc) && part < ix->part_count; part++) {
            struct part_bound b = {.part = part};

            if (ix->parts[part].terms != TERMS_SCALAR &&
                match_operator(lv, r, &ix->parts[part], e, 0, &b) && index_is_usable(lv, r, ix)) {
                *out = estimate_search(lv, r, ix, &b).kept;
                return true;
            }
        }
    }
    return false;
}
