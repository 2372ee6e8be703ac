/* Ways to read one relation: the whole table, an index by bounds, an index for its order. */
#include <math.h>
#include <string.h>

#include "base/assert.h"
#include "sql/bind/system_column.h"
#include "sql/extension/ltree.h"
#include "sql/table/table_divisions.h"
#include "sql/table/terms.h"
#include "sql/plan/bulk.h"
#include "sql/plan/family.h"
#include "sql/plan/joins_internal.h"
#include "sql/plan/searches.h"

static double clamp_rows(double rows)
{
    return rows < 1 ? 1 : rows;
}

/* ---- matching conditions with index parts ---- */

struct index_match {
    size_t            bound_count;
    struct part_bound bounds[INDEX_KEY_PARTS_MAX];
    struct exprs      used;  /* conditions that the bounds come from */
    struct exprs      loose; /* those of them that the bounds do not say exactly */
    double            selectivity, seeks;
    double            keys; /* of the bounds' combinations, so many may exist */
    double entries;   /* of an inverted index: the part of its rows that it reads entries for */
    bool   all_equal; /* every part is EQUAL or IN */
    bool   has_in;
    bool   wants_order;          /* of an index with shards or divisions too, which costs a merge */
    struct part_bound divisions; /* without values: all are read */
};

static struct expr *part_expr(struct level *lv, const struct rel *r, const struct layout_part *p)
{
    struct expr *e;

    if (p->column != 0)
        return expr_column(lv->p->a, r->ref, r->table, p->column);
    e = plan_copy_expr(lv->p->a, p->expression);
    return e;
}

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

/* An expression stored with the table, in this query's terms. */
static struct expr *table_expr(struct level *lv, const struct rel *r, const struct expr *e)
{
    struct retable rt = {.table = r->table};

    return expr_map_columns(plan_copy_expr(lv->p->a, e), 0, retable_column, &rt);
}

static bool matches_part(struct level *lv, const struct rel *r, const struct layout_part *p,
                         struct expr *e)
{
    e = expr_strip(e);
    if (p->column == ROW_KEY_COLUMN)
        return ctid_table(e) == r->table;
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

/* May it be computed once per scan instead of once per row? An uncorrelated subquery runs once
 * anyway, whatever it calls. */
static bool is_repeatable(struct expr **place, void *plan)
{
    struct expr *e = *place;

    if (e->kind == EXPR_SUBQUERY) {
        if (((struct plan *)plan)->subplans[e->subquery.plan_id]->uses_outer &&
            expr_calls_volatile(e))
            return false;
    } else if (expr_own_volatility(e) == VOLATILITY_VOLATILE) {
        return false;
    }
    return plan_walk_children(e, is_repeatable, plan);
}

static bool usable_value(struct level *lv, struct expr *e, uint64_t outer_rels)
{
    return (expr_rels(lv, e) & ~outer_rels) == 0 && is_repeatable(&e, lv->p->plan) &&
           !expr_has_kind(e, EXPR_AGGREGATE);
}

/* `part op value` in either writing: the operator's order as seen from the part. */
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
    /* A composite also IS NULL when all its fields are, and then its key is that of a value. */
    if (primary || e->kind != EXPR_NULL_TEST || e->unary.negated ||
        type_is_record(e->unary.arg->type) || !matches_part(lv, r, p, e->unary.arg))
        return false;
    b->kind = PART_IS_NULL;
    b->value_count = 0;
    return true;
}

/* Of the sides of one range. */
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
    uint64_t                  outer_rels;
    struct part_bound        *bound;
    size_t                    side_count;
    struct expr              *sides[2]; /* as comparisons, for the estimate */
};

/* Of two conditions on the same end the first counts, the other filters. */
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

    return comparison_with_part(w->lv, w->r, w->part, e, w->outer_rels, &order, &value) &&
           order != '=' &&
           take_end(w, order == '<' || order == 'l', value, order == 'g' || order == 'l', e);
}

static bool is_key_of(const struct range_match *w, const struct layout_part *p, struct expr *e)
{
    return e != NULL && matches_part(w->lv, w->r, p, e) && encodes_alike(p, e);
}

static bool is_value_of(const struct range_match *w, const struct layout_part *p, struct expr *e)
{
    return e != NULL && usable_value(w->lv, e, w->outer_rels) && encodes_alike(p, e);
}

/* Follow a comparison of rows as far as the index has its columns in one direction. */
static void lengthen_end(struct range_match *w, const struct expr *e, int key, size_t end)
{
    struct expr **keys = key == 0 ? e->row_compare.left : e->row_compare.right;
    struct expr **values = key == 0 ? e->row_compare.right : e->row_compare.left;

    w->bound->long_end = end;
    for (size_t i = 1; i < MIN(e->row_compare.count, w->parts_left); i++) {
        const struct layout_part *p = &w->part[i];

        if (e->row_compare.ops[0]->order == 0 || e->row_compare.ops[i]->order == 0)
            return; /* a date and a timestamp: the value is no exact key */
        if (p->descending != w->part->descending || !is_key_of(w, p, keys[i]) ||
            !is_value_of(w, p, values[i]))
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
        any = true;
        if (e->kind == EXPR_ROW_COMPARE && w->bound->value_count == 2)
            lengthen_end(w, e, key, end);
    }
    return any;
}

/* All range conditions on the first part that has no bound yet. Without any, the bound is still
 * valid: it leaves out the nulls. */
static bool match_range(struct level *lv, const struct rel *r, const struct index_layout *ix,
                        const struct exprs *conds, uint64_t outer_rels, struct index_match *m)
{
    struct range_match w = {.lv = lv,
                            .r = r,
                            .part = &ix->parts[m->bound_count],
                            .parts_left = ix->part_count - m->bound_count,
                            .outer_rels = outer_rels,
                            .bound = &m->bounds[m->bound_count]};

    w.bound->kind = PART_RANGE;
    w.bound->values = ARENA_ARRAY(lv->p->a, struct expr *, 1 + w.parts_left);
    w.bound->value_count = 2;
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

/* A further list multiplies the seeks, until it is cheaper to walk the entries that the earlier parts
 * allow. */
static void count_list(const struct rel *r, const struct part_bound *b, struct index_match *m)
{
    double values = b->in_array ? 10 : (double)MAX(b->value_count, 1);
    double entries = clamp_rows(r->raw_rows * m->selectivity);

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

/* Between a path and another, or an lquery. Such an operator has no order, but scalar terms serve it. */
static bool relates_paths(const struct operator_def *op)
{
    return op->user == NULL && op->order == 0 &&
           (op->left_type == OID_LTREE || op->left_type == OID_LQUERY) &&
           (op->right_type == OID_LTREE || op->right_type == OID_LQUERY);
}

/* `part op value` in either writing, for an operator that the part's terms serve. */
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
    return false;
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

/* The work of a search tells which terms hidden rows have. */
static bool may_search(const struct rel *r, struct expr *e)
{
    return r->guards.count == 0 || e->guard != 0 || expr_is_leakproof(e);
}

/* Each condition on any part narrows the search. The rows are tested again. */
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
            exprs_add(lv->p->a, &m->used, e);
            exprs_add(lv->p->a, &m->loose, e);
            break;
        }
    }
    m->entries = MIN(m->entries, least * (double)m->bound_count); /* the others skip ahead */
}

/* ---- all indexes ---- */

/* The condition stays in the filter, unless a part's bound takes it. */
static void match_divisions(struct level *lv, const struct rel *r, const struct exprs *conds,
                            uint64_t outer_rels, struct index_match *m)
{
    int16_t            column = r->layout->desc->region_column;
    struct layout_part p = {.column = column, .type = r->layout->types[column - 1]};

    for (size_t i = 0; i < conds->count; i++) {
        struct part_bound b = {0};

        if (match_equal(lv, r, &p, conds->items[i], outer_rels, &b)) {
            m->divisions = b;
            return;
        }
        if (match_in(lv, r, &p, conds->items[i], outer_rels, &b) ||
            match_or(lv, r, &p, conds->items[i], outer_rels, &b))
            m->divisions = b;
    }
}

static void match_index(struct level *lv, const struct rel *r, const struct index_layout *ix,
                        const struct exprs *conds, uint64_t outer_rels, struct index_match *m)
{
    memset(m, 0, sizeof *m);
    m->selectivity = 1;
    m->seeks = m->keys = 1;
    m->all_equal = true;
    if (table_is_divided(r->layout))
        match_divisions(lv, r, conds, outer_rels, m);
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

/* A partial index serves when the conditions contain its predicate. */
static bool predicate_holds(struct level *lv, const struct rel *r, const struct index_layout *ix,
                            const struct exprs *conds)
{
    struct exprs parts = {0};
    struct expr *predicate;

    if (ix->predicate == NULL)
        return true;
    predicate = table_expr(lv, r, ix->predicate);
    if (!st_ok(simplify(lv, &predicate)))
        return false;
    exprs_add_conjuncts(lv->p->a, &parts, predicate);
    for (size_t i = 0; i < parts.count; i++) {
        size_t k = 0;

        while (k < conds->count && !expr_equal_for_values(lv, conds->items[k], parts.items[i]))
            k++;
        if (k == conds->count)
            return false;
    }
    return true;
}

static bool index_is_usable(struct level *lv, const struct rel *r, const struct index_layout *ix)
{
    return ix->desc->state == INDEX_PUBLIC && !ix->is_outdated &&
           predicate_holds(lv, r, ix, &r->quals);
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

static double predicate_selectivity(struct level *lv, const struct rel *r,
                                    const struct index_layout *ix)
{
    return ix->predicate != NULL ? selectivity(lv, table_expr(lv, r, ix->predicate)) : 1;
}

/* A partial index is a sign that the other rows pile up in front of the wanted ones, like the
 * finished jobs of a queue. Statistics cannot show that. So a scan that filters them out is expected
 * to do this share of its work before its first row. */
#define PILED_UP_SHARE 0.05

static bool has_partial_index(struct level *lv, const struct rel *r)
{
    for (size_t i = 1; i < r->layout->index_count; i++) {
        if (r->layout->indexes[i].predicate != NULL &&
            index_is_usable(lv, r, &r->layout->indexes[i]))
            return true;
    }
    return false;
}

/* ---- scan nodes ---- */

static bool covers_needed(const struct rel *r, const struct index_layout *ix)
{
    if (ix->may_be_stale &&
        !index_is_inverted(ix->desc)) /* each entry is checked against its row */
        return false;
    for (size_t i = 0; i < r->layout->column_count; i++) {
        if (r->needed[i] && !ix->covers[i])
            return false;
    }
    return true;
}

static struct expr *rest_filter(struct level *lv, const struct exprs *conds,
                                const struct exprs *used)
{
    struct exprs rest = {0};

    for (size_t i = 0; i < conds->count; i++) {
        bool is_used = false;

        for (size_t k = 0; k < used->count; k++)
            is_used |= used->items[k] == conds->items[i];
        if (!is_used)
            exprs_add(lv->p->a, &rest, plan_copy_expr(lv->p->a, conds->items[i]));
    }
    return exprs_and(lv->p->a, &rest);
}

static bool column_not_null(const struct rel *r, int16_t column)
{
    return column > 0 && r->layout->desc->columns[column - 1].not_null;
}

/* Whether only a merge gives the order of the index. */
static bool has_lanes(const struct rel *r, const struct index_layout *ix)
{
    return ix->desc->shard_count > 0 || table_is_divided(r->layout);
}

/* The order an index gives: its parts behind those that are fixed. An inverted index gives the
 * order of the table. */
static void scan_order(struct level *lv, struct rel *r, const struct index_layout *ix,
                       const struct index_match *m, bool reverse, struct plan_node *n)
{
    size_t fixed = 0;
    bool   is_search = index_is_inverted(ix->desc);

    if (is_search)
        ix = &r->layout->indexes[0];
    if (m->has_in || (is_search && reverse) || (has_lanes(r, ix) && !n->scan.merges_shards))
        return;
    while (!is_search && fixed < m->bound_count && m->bounds[fixed].kind != PART_RANGE)
        fixed++;
    n->order = ARENA_ARRAY(lv->p->a, struct path_key, ix->part_count);
    for (size_t i = fixed; i < ix->part_count; i++) {
        const struct layout_part *p = &ix->parts[i];
        struct path_key          *k = &n->order[n->order_count++];

        k->expr = p->column != 0 ? part_expr(lv, r, p) : table_expr(lv, r, p->expression);
        k->descending = p->descending != reverse;
        k->nulls_first = p->nulls_first != reverse;
        for (size_t w = 0; w < lv->wanted.count && column_not_null(r, p->column); w++) {
            if (expr_equal(lv->wanted.keys[w].expr, k->expr))
                k->nulls_first = lv->wanted.keys[w].nulls_first;
        }
    }
}

/* By enable_... = off. Either of PostgreSQL's two ways to use an index allows most of ours. */
static bool is_switched_off(const struct sql_settings *settings, const struct plan_scan *s)
{
    if (index_is_inverted(s->index->desc))
        return settings->no_bitmapscan &&
               (settings->no_indexscan || s->index->desc->method == METHOD_GIN);
    if (s->index == &s->layout->indexes[0] && s->bound_count == 0)
        return settings->no_seqscan;
    return settings->no_indexscan && settings->no_bitmapscan;
}

/* Each shard and each division costs a seek. A merge pays all before its first row, and then compares. */
static void cost_shards(struct plan_node *n, double seeks, double matched)
{
    const struct plan_scan *s = &n->scan;
    size_t                  divisions = s->layout->divisions.count;
    double                  shards;

    if (s->prunes && !s->bounds[s->bound_count].in_array)
        divisions = MIN(divisions, s->bounds[s->bound_count].value_count);
    shards = (double)(MAX(scan_shards_per_span(s), 1U) * divisions);
    if (shards <= 1)
        return;
    n->total += seeks * (shards - 1) * COST_SEEK;
    if (!n->scan.merges_shards)
        return;
    n->startup += (shards - 1) * COST_SEEK;
    n->total += matched * log2(shards) * COST_OPERATOR / 4;
}

static struct plan_node *scan_node(struct level *lv, struct rel *r, const struct index_layout *ix,
                                   const struct index_match *m, const struct exprs *conds,
                                   bool reverse)
{
    struct plan_node *n = node_new(lv->p, PLAN_SCAN);
    struct plan_scan *s = &n->scan;
    double            matched;

    n->rels = UINT64_C(1) << lv->rel_of_table[r->table];
    n->hides_rows = r->guards.count > 0;
    s->table = r->table;
    s->layout = r->layout;
    s->index = ix;
    s->alias = r->ref->alias;
    s->bound_count = m->bound_count;
    s->prunes = m->divisions.value_count > 0;
    s->bounds = ARENA_ARRAY(lv->p->a, struct part_bound, m->bound_count + s->prunes);
    for (size_t i = 0; i < m->bound_count + s->prunes; i++) {
        const struct part_bound *b = i < m->bound_count ? &m->bounds[i] : &m->divisions;

        s->bounds[i] = *b;
        s->bounds[i].values = ARENA_ARRAY(lv->p->a, struct expr *, b->value_count);
        for (size_t k = 0; k < b->value_count; k++) {
            if (b->values[k] != NULL)
                s->bounds[i].values[k] = plan_copy_expr(lv->p->a, b->values[k]);
        }
    }
    s->condition = exprs_and(lv->p->a, &m->used);
    if (s->condition != NULL)
        s->condition = plan_copy_expr(lv->p->a, s->condition);
    s->reverse = reverse;
    s->merges_shards = has_lanes(r, ix) && !index_is_inverted(ix->desc) && m->wants_order &&
                       !m->has_in && !scan_names_shards(s);
    s->covering = ix == &r->layout->indexes[0] || covers_needed(r, ix);
    s->reads_row = ix->may_be_stale && !index_is_inverted(ix->desc);
    s->unique_point = m->all_equal && ix->desc->unique && m->bound_count > 0;
    matched = s->unique_point ? m->keys : clamp_rows(r->raw_rows * m->selectivity);
    n->filter = rest_filter(lv, conds, &m->used);
    n->rows = n->filter != NULL ? clamp_rows(matched * selectivity(lv, n->filter)) : matched;
    for (size_t i = 0; i < m->loose.count; i++) /* `matched` has counted them */
        n->filter = expr_and(lv->p->a, plan_copy_expr(lv->p->a, m->loose.items[i]), n->filter);
    matched = MAX(n->rows, matched * predicate_selectivity(lv, r, ix));
    n->startup = COST_SEEK;
    if (n->filter != NULL && ix->predicate == NULL && has_partial_index(lv, r))
        n->startup += PILED_UP_SHARE * matched * COST_ROW;
    n->total = m->seeks * COST_SEEK + matched * COST_ROW +
               (s->covering ? 0 : matched * COST_LOOKUP) +
               (n->filter != NULL ? matched * COST_OPERATOR : 0);
    n->total += m->entries * r->raw_rows * predicate_selectivity(lv, r, ix) * COST_OPERATOR;
    n->total += avoided(is_switched_off(&lv->p->c->settings, s));
    n->total += cost_of_subqueries(lv, r, n->filter, matched);
    if (!index_is_inverted(ix->desc)) /* a scan in its place would compute costly conditions */
        charge_scan(lv, n, m->seeks, s->covering ? 0 : matched, matched);
    cost_shards(n, m->seeks, matched);
    scan_order(lv, r, ix, m, reverse, n);
    return n;
}

/* Look up the rows that `e`, one of `conds`, names by ctid. NULL: it is no such condition. */
static struct plan_node *ctid_path(struct level *lv, struct rel *r, struct expr *e,
                                   const struct exprs *conds, uint64_t outer_rels)
{
    enum { ARRAY_KEYS = 10 };
    const struct layout_part p = {.column = ROW_KEY_COLUMN, .type = type_by_oid(OID_TID)};
    struct part_bound        b = {0};

    if (!match_equal(lv, r, &p, e, outer_rels, &b) && !match_in(lv, r, &p, e, outer_rels, &b) &&
        !match_or(lv, r, &p, e, outer_rels, &b))
        return NULL;
    struct index_match m = {.bound_count = 1, .bounds = {b}, .has_in = true};

    m.seeks = b.in_array ? ARRAY_KEYS : (double)b.value_count;
    m.selectivity = MIN(1, m.seeks / r->raw_rows);
    exprs_add(lv->p->a, &m.used, e);
    struct plan_node *n = scan_node(lv, r, &r->layout->indexes[0], &m, conds, false);

    n->scan.by_ctid = true;
    /* Cheaper than a scan even of a small table: that would conflict with all writers. */
    n->total = MIN(n->total, COST_SEEK + n->rows * COST_ROW);
    n->lookups = 0;
    return n;
}

/* ---- several scans for one relation ---- */

/* Each arm is matched with all conditions and becomes an operator; joins plan look-ups many times. */
enum { OR_ARMS_MAX = 256, JOIN_OR_ARMS_MAX = 16, OR_CONDITIONS_MAX = 32 };

/* A scan that gives only the keys of rows, perhaps too many: its parent filters. */
static struct plan_node *finder_node(struct level *lv, const struct rel *r,
                                     const struct index_layout *ix, struct index_match *m)
{
    struct rel   keys_only = *r;
    struct exprs none = {0};

    keys_only.needed = ARENA_ARRAY(lv->p->a, bool, r->layout->column_count);
    m->loose = none;
    return scan_node(lv, &keys_only, ix, m, &none, false);
}

static bool has_search(struct plan_node *const *finders, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (finders[i]->kind == PLAN_SCAN && index_is_inverted(finders[i]->scan.index->desc))
            return true;
    return false;
}

/* Read the rows that any of `finders` finds, each once, and filter them by all conditions. */
static struct plan_node *union_node(struct level *lv, struct rel *r, const struct exprs *conds,
                                    struct plan_node **finders, size_t count)
{
    struct index_match all = {.selectivity = 1, .seeks = 1};
    struct plan_node  *n = scan_node(lv, r, &r->layout->indexes[0], &all, conds, false);
    double             found = 0;

    n->children = finders;
    n->child_count = count;
    for (size_t i = 0; i < count; i++) {
        finders[i]->is_secret |= n->hides_rows;
        n->startup += finders[i]->total;
        found += finders[i]->rows;
    }
    n->rows = MIN(n->rows, found);
    n->total = n->startup + found * (COST_LOOKUP + COST_OPERATOR);
    if (!has_search(finders, count))
        charge_scan(lv, n, (double)count, found, 0);
    return n;
}

/* The cheapest scan whose bounds use the arm; `others` may bound further parts. NULL: none. */
static struct plan_node *arm_path(struct level *lv, struct rel *r, struct expr *arm,
                                  const struct exprs *others, uint64_t outer_rels)
{
    struct exprs      own = {0}, conds = {0};
    struct plan_node *best = NULL;

    exprs_add_conjuncts(lv->p->a, &own, arm);
    exprs_add_all(lv->p->a, &conds, &own);
    exprs_add_all(lv->p->a, &conds, others);
    for (size_t i = 0; i < r->layout->index_count; i++) {
        const struct index_layout *ix = &r->layout->indexes[i];
        struct index_match         m;
        struct plan_node          *n;
        bool                       uses_arm = false;

        if (!index_is_usable(lv, r, ix))
            continue;
        match_index(lv, r, ix, &conds, outer_rels, &m);
        for (size_t k = 0; k < m.used.count; k++)
            uses_arm |= exprs_have(&own, m.used.items[k]);
        if (!uses_arm)
            continue;
        n = finder_node(lv, r, ix, &m);
        if (best == NULL || n->total < best->total)
            best = n;
    }
    return best;
}

/* One index scan per arm of `e`, which is one of `conds`. NULL: it is no OR, or an arm has none. */
static struct plan_node *or_path(struct level *lv, struct rel *r, const struct expr *e,
                                 const struct exprs *conds, uint64_t outer_rels)
{
    struct exprs       others = {0};
    struct plan_node **arms;

    if (e->kind != EXPR_OR || conds->count > OR_CONDITIONS_MAX ||
        e->list.count > (outer_rels != 0 ? JOIN_OR_ARMS_MAX : OR_ARMS_MAX))
        return NULL;
    for (size_t i = 0; i < conds->count; i++)
        if (conds->items[i]->kind == EXPR_CALL)
            exprs_add(lv->p->a, &others, conds->items[i]);
    arms = ARENA_ARRAY(lv->p->a, struct plan_node *, e->list.count);
    for (size_t i = 0; i < e->list.count; i++) {
        arms[i] = arm_path(lv, r, e->list.args[i], &others, outer_rels);
        if (arms[i] == NULL)
            return NULL;
    }
    return union_node(lv, r, conds, arms, e->list.count);
}

/* For fewer rows a second index saves less than its round trip costs. The executor keeps no more
 * keys than the maximum. */
enum { INTERSECTED_ROWS_MIN = 50, INTERSECTED_ROWS_MAX = 25000, INTERSECTED_MAX = 4 };

/* The cheapest finder for conditions that are not `taken`; its own are added to those. */
static struct plan_node *next_finder(struct level *lv, struct rel *r, struct exprs *taken)
{
    struct exprs      rest = {0}, used = {0};
    struct plan_node *best = NULL;

    for (size_t i = 0; i < r->quals.count; i++)
        if (!exprs_have(taken, r->quals.items[i]))
            exprs_add(lv->p->a, &rest, r->quals.items[i]);
    for (size_t i = 0; i < r->layout->index_count && rest.count > 0; i++) {
        const struct index_layout *ix = &r->layout->indexes[i];
        struct index_match         m;
        struct plan_node          *n;

        if (!index_is_usable(lv, r, ix))
            continue;
        match_index(lv, r, ix, &rest, 0, &m);
        n = m.bound_count > 0 ? finder_node(lv, r, ix, &m) : NULL;
        if (n != NULL && (best == NULL || n->total < best->total)) {
            best = n;
            used = m.used;
        }
    }
    exprs_add_all(lv->p->a, taken, &used);
    return best;
}

/* Further indexes are added while each costs less than the look-ups that it saves. */
static void add_intersection_path(struct level *lv, struct rel *r, struct path_set *out)
{
    struct plan_node **finders, *n;
    struct exprs       taken = {0};
    size_t             count = 1;
    double             found;

    if (r->stats == NULL || r->quals.count < 2 || r->quals.count > OR_CONDITIONS_MAX ||
        lv->p->c->settings.no_bitmapscan ||
        path_cheapest(out)->total < INTERSECTED_ROWS_MIN * COST_LOOKUP)
        return;
    finders = ARENA_ARRAY(lv->p->a, struct plan_node *, INTERSECTED_MAX);
    finders[0] = next_finder(lv, r, &taken);
    if (finders[0] == NULL || finders[0]->rows > INTERSECTED_ROWS_MAX)
        return;
    for (found = finders[0]->rows; count < INTERSECTED_MAX && found >= INTERSECTED_ROWS_MIN;
         count++) {
        double left;

        n = finders[count] = next_finder(lv, r, &taken);
        left = n != NULL ? found * n->rows / r->raw_rows : found;
        if (n == NULL || n->total + n->rows * COST_OPERATOR >= (found - left) * COST_LOOKUP)
            break;
        found = left;
    }
    if (count < 2)
        return;
    n = union_node(lv, r, &r->quals, finders, count);
    n->scan.intersects = true;
    for (size_t i = 0; i < count; i++)
        n->startup += finders[i]->rows * COST_OPERATOR;
    n->total = n->startup + MAX(found, n->rows) * (COST_LOOKUP + COST_OPERATOR);
    if (!has_search(finders, count))
        charge_scan(lv, n, (double)count, MAX(found, n->rows), 0);
    path_add(lv, out, n);
}

/* The first row that an index gives for min() or max(); NULL if it does not order the argument. */
static struct plan_node *first_row_path(struct level *lv, struct rel *r,
                                        const struct index_layout *ix, const struct expr *aggregate)
{
    struct expr       *arg = aggregate->aggregate.args[0];
    bool               is_max = strcmp(aggregate->aggregate.fn->name, "max") == 0;
    struct index_match m;
    struct plan_node  *n;
    size_t             at = 0;

    if (!index_is_usable(lv, r, ix) || index_is_inverted(ix->desc))
        return NULL;
    match_index(lv, r, ix, &r->quals, 0, &m);
    while (at < m.bound_count && m.bounds[at].kind != PART_RANGE)
        at++;
    if (m.has_in || at == ix->part_count || !matches_part(lv, r, &ix->parts[at], arg) ||
        !encodes_alike(&ix->parts[at], arg))
        return NULL;
    m.wants_order = true;
    m.bound_count = at + 1; /* even an open range leaves out the nulls */
    n = node_over(lv->p, PLAN_LIMIT,
                  scan_node(lv, r, ix, &m, &r->quals, is_max != ix->parts[at].descending));
    n->limit.limit = expr_const(lv->p->a, OID_INT8, (datum){.i = 1}, -1);
    n->total = n->startup + (n->total - n->startup) / n->rows;
    n->rows = 1;
    return n;
}

/* The level's aggregates give the same results over the rows that hold their extremes. */
static void add_extremes_path(struct level *lv, struct rel *r, struct path_set *out)
{
    size_t             count = lv->extremes.count;
    struct plan_node **best = ARENA_ARRAY(lv->p->a, struct plan_node *, count);

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < r->layout->index_count; k++) {
            struct plan_node *n =
                first_row_path(lv, r, &r->layout->indexes[k], lv->extremes.items[i]);

            if (n != NULL && (best[i] == NULL || n->total < best[i]->total))
                best[i] = n;
        }
        if (best[i] == NULL)
            return;
    }
    path_add(lv, out, count == 1 ? best[0] : union_node(lv, r, &r->quals, best, count));
}

/* ---- stored tables ---- */

static bool order_helps(const struct level *lv, const struct plan_node *n)
{
    return useful_order(lv, n) > 0;
}

static void add_forward_path(struct level *lv, struct rel *r, const struct index_layout *ix,
                             const struct index_match *m, struct path_set *out)
{
    struct plan_node *n = scan_node(lv, r, ix, m, &r->quals, false);

    if (m->bound_count > 0 || ix == &r->layout->indexes[0] || ix->predicate != NULL ||
        n->scan.covering || order_helps(lv, n))
        path_add(lv, out, n);
}

static void index_paths(struct level *lv, struct rel *r, const struct index_layout *ix,
                        struct path_set *out)
{
    struct index_match m;
    struct plan_node  *n;

    if (!index_is_usable(lv, r, ix))
        return;
    match_index(lv, r, ix, &r->quals, 0, &m);
    if (m.bound_count == 0 && index_is_inverted(ix->desc))
        return;
    add_forward_path(lv, r, ix, &m, out);
    m.wants_order = true;
    if (has_lanes(r, ix) && !index_is_inverted(ix->desc))
        add_forward_path(lv, r, ix, &m, out);
    if (m.has_in || lv->wanted.count == 0) /* a list gives no order, and is costly to copy */
        return;
    n = scan_node(lv, r, ix, &m, &r->quals, true);
    if (order_helps(lv, n))
        path_add(lv, out, n);
}

struct plan_node *rel_param_path(struct level *lv, struct rel *r, const struct exprs *more,
                                 uint64_t outer_rels)
{
    struct exprs      conds = {0};
    struct plan_node *best = NULL;

    if (r->layout == NULL)
        return NULL;
    if (r->ref->has_members)
        return family_param_path(lv, r, more);
    exprs_add_all(lv->p->a, &conds, &r->quals);
    exprs_add_all(lv->p->a, &conds, more);
    for (size_t i = 0; i < r->layout->index_count; i++) {
        const struct index_layout *ix = &r->layout->indexes[i];
        struct index_match         m;
        struct plan_node          *n;
        bool                       uses_outer = false;

        if (!index_is_usable(lv, r, ix))
            continue;
        match_index(lv, r, ix, &conds, outer_rels, &m);
        for (size_t k = 0; k < m.used.count; k++)
            uses_outer |= (expr_rels(lv, m.used.items[k]) & outer_rels) != 0;
        if (!uses_outer)
            continue;
        n = scan_node(lv, r, ix, &m, &conds, false);
        if (best == NULL || n->total < best->total)
            best = n;
    }
    for (size_t i = 0; i < more->count; i++) {
        struct plan_node *n = ctid_path(lv, r, more->items[i], &conds, outer_rels);

        n = n != NULL ? n : or_path(lv, r, more->items[i], &conds, outer_rels);
        if (n != NULL && (best == NULL || n->total < best->total))
            best = n;
    }
    return best;
}

static void table_paths(struct level *lv, struct rel *r, struct path_set *out)
{
    for (size_t i = 0; i < r->layout->index_count; i++)
        index_paths(lv, r, &r->layout->indexes[i], out);
    for (size_t i = 0; i < r->quals.count; i++) {
        struct plan_node *n = ctid_path(lv, r, r->quals.items[i], &r->quals, 0);

        n = n != NULL ? n : or_path(lv, r, r->quals.items[i], &r->quals, 0);
        if (n != NULL)
            path_add(lv, out, n);
    }
    add_intersection_path(lv, r, out);
    if (lv->extremes.count > 0)
        add_extremes_path(lv, r, out);
}

/* ---- other relations ---- */

static void filter_rel(struct level *lv, struct rel *r, struct plan_node *n)
{
    struct exprs none = {0};

    n->rels = UINT64_C(1) << lv->rel_of_table[r->table];
    n->filter = rest_filter(lv, &r->quals, &none);
    if (n->filter != NULL)
        n->rows = clamp_rows(n->rows * selectivity(lv, n->filter));
    /* Nearly all rows of pg_depend have one class, and a nested loop over them is quadratic. */
    if (n->kind == PLAN_VIRTUAL_SCAN && n->virtual_scan.key != NULL &&
        strstr(n->virtual_scan.desc->columns[n->virtual_scan.key_column].name, "classid") != NULL)
        n->rows = ROWS_DEFAULT;
}

static struct plan_node *virtual_node(struct level *lv, struct rel *r)
{
    struct plan_node *n = node_new(lv->p, PLAN_VIRTUAL_SCAN);

    n->virtual_scan.table = r->table;
    n->virtual_scan.desc = r->ref->table;
    n->virtual_scan.alias = r->ref->alias;
    n->virtual_scan.key_column = -1;
    for (size_t i = 0; i < r->quals.count; i++) {
        struct expr *x, *y;

        if (!is_equality(r->quals.items[i], &x, &y))
            continue;
        if (expr_is_fixed(lv, x)) {
            struct expr *t = x;

            x = y;
            y = t;
        }
        x = expr_strip(x);
        if (x->kind != EXPR_COLUMN || x->column.table != r->table || x->column.levels_up != 0 ||
            !expr_is_fixed(lv, y) || x->column.column <= 0 ||
            type_by_oid(x->type)->compare != type_by_oid(y->type)->compare)
            continue;
        n->virtual_scan.key_column = x->column.column - 1;
        n->virtual_scan.key = plan_copy_expr(lv->p->a, y);
        break;
    }
    n->rows = n->virtual_scan.key != NULL ? 5 : ROWS_DEFAULT;
    n->total = n->virtual_scan.key != NULL ? 100 : ROWS_DEFAULT * COST_ROW;
    return n;
}

static struct plan_node *function_node(struct level *lv, struct rel *r)
{
    struct plan_node *n = node_new(lv->p, PLAN_FUNCTION_SCAN);

    n->function.table = r->table;
    n->function.alias = r->ref->alias;
    n->function.call = r->ref->function;
    n->function.several = r->ref->several_functions;
    n->function.ordinality = r->ref->with_ordinality;
    n->function.column_count = r->ref->column_count;
    n->function.column_types = r->ref->column_types;
    n->rows =
        r->ref->several_functions || r->ref->function->kind == EXPR_SET_CALL ? ROWS_DEFAULT : 1;
    n->total = n->rows * COST_ROW;
    return n;
}

static struct plan_node *values_node(struct level *lv, struct rel *r)
{
    struct plan_node *n = node_new(lv->p, PLAN_VALUES_SCAN);

    n->values.table = r->table;
    n->values.alias = r->ref->alias;
    n->values.rows = r->ref->values;
    n->values.row_count = r->ref->value_row_count;
    n->values.column_count = r->ref->column_count;
    n->rows = (double)r->ref->value_row_count;
    n->total = n->rows * COST_OPERATOR;
    return n;
}

static status cte_node(struct level *lv, struct rel *r, struct plan_node **out)
{
    struct level     *owner = level_up(lv, r->ref->cte_levels_up);
    struct subplan   *s = owner->cte_plans[r->ref->cte];
    struct plan_node *n = node_new(lv->p, PLAN_CTE_SCAN);

    ASSERT(s != NULL);
    n->cte.table = r->table;
    n->cte.alias = r->ref->alias;
    n->cte.name = owner->q->ctes[r->ref->cte].name;
    n->cte.subplan = s->id;
    n->cte.working = owner->cte_recursing == r->ref->cte + 1;
    lv->p->round_scans += n->cte.working || s->changes_by_round;
    n->rows = s->node->rows;
    n->total = s->node->rows * COST_ROW;
    *out = n;
    return STATUS_OK;
}

/* The subquery's order in this level's terms: as far as its keys are among its targets. */
static void order_of_outputs(struct level *lv, struct rel *r, struct plan_node *n)
{
    const struct plan_node *top = r->subquery;

    n->order_count = 0;
    n->order = ARENA_ARRAY(lv->p->a, struct path_key, top->order_count);
    for (size_t i = 0; i < top->order_count; i++) {
        size_t at = 0;

        while (at < top->want_count && !expr_equal(top->want[at], top->order[i].expr))
            at++;
        if (at == top->want_count || at >= r->ref->column_count)
            return;
        n->order[n->order_count] = top->order[i];
        n->order[n->order_count++].expr =
            expr_column(lv->p->a, r->ref, r->table, (int16_t)(at + 1));
    }
}

static struct plan_node *subquery_node(struct level *lv, struct rel *r)
{
    struct plan_node *n = node_over(lv->p, PLAN_SUBQUERY_SCAN, r->subquery);

    order_of_outputs(lv, r, n);
    n->subquery.table = r->table;
    n->subquery.alias = r->ref->alias;
    n->total += n->rows * COST_OPERATOR;
    return n;
}

status rel_setup(struct level *lv, struct rel *r)
{
    struct table_ref *ref = r->ref;

    switch (ref->kind) {
    case TABLE_REF_RELATION:
        plan_note_table(lv->p, ref->table->oid);
        if (ref->table->virtual_table == NULL)
            TRY_RETURN(table_layout_new(lv->p->c, lv->p->a, ref->table, &r->layout));
        if (r->layout != NULL)
            r->stats = catalog_statistics(lv->p->c->catalog, ref->table->oid);
        r->raw_rows = r->stats != NULL ? MAX(1, r->stats->rows) : ROWS_DEFAULT;
        if (ref->has_members)
            family_setup(lv, r);
        if (ref->visible != NULL || ref->barrier_count > 0 || lv->p->secret_depth > 0)
            r->stats = statistics_without_values(lv->p->a, r->stats);
        return STATUS_OK;
    case TABLE_REF_SUBQUERY:
        return plan_subquery_in_from(lv, r);
    case TABLE_REF_FUNCTION:
        return prepare_lateral_expr(lv, r, &ref->function);
    case TABLE_REF_VALUES:
        for (size_t i = 0; i < ref->value_row_count; i++) {
            for (size_t k = 0; k < ref->column_count; k++)
                TRY_RETURN(prepare_lateral_expr(lv, r, &ref->values[i][k]));
        }
        return STATUS_OK;
    case TABLE_REF_CTE:
        return STATUS_OK;
    case TABLE_REF_JOIN:
        break;
    }
    UNREACHABLE();
}

static status other_path(struct level *lv, struct rel *r, struct plan_node **out)
{
    switch (r->ref->kind) {
    case TABLE_REF_RELATION:
        *out = virtual_node(lv, r);
        return STATUS_OK;
    case TABLE_REF_SUBQUERY:
        *out = subquery_node(lv, r);
        return STATUS_OK;
    case TABLE_REF_FUNCTION:
        *out = function_node(lv, r);
        return STATUS_OK;
    case TABLE_REF_VALUES:
        *out = values_node(lv, r);
        return STATUS_OK;
    case TABLE_REF_CTE:
        return cte_node(lv, r, out);
    case TABLE_REF_JOIN:
        break;
    }
    UNREACHABLE();
}

status rel_paths(struct level *lv, struct rel *r, struct path_set *out)
{
    out->rels = UINT64_C(1) << lv->rel_of_table[r->table];
    if (r->ref->has_members) {
        TRY_RETURN(family_paths(lv, r, out));
    } else if (r->layout != NULL) {
        table_paths(lv, r, out);
    } else {
        struct plan_node *n = NULL;

        TRY_RETURN(other_path(lv, r, &n));
        filter_rel(lv, r, n);
        path_add(lv, out, n);
    }
    ASSERT(out->count > 0);
    out->rows = out->paths[0]->rows;
    for (size_t i = 1; i < out->count; i++)
        out->rows = MIN(out->rows, out->paths[i]->rows);
    return STATUS_OK;
}
