/* Access paths for one relation: a full scan, an index scan with bounds, or an index scan for its
 * order. */
#include <math.h>
#include <string.h>

#include "base/assert.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/cost/relation_rows.h"
#include "sql/plan/demand.h"
#include "sql/plan/inherit.h"
#include "sql/plan/nearest.h"
#include "sql/plan/system_paths.h"
#include "sql/plan/index_match.h"
#include "sql/plan/join/joins_internal.h"
#include "sql/table/table_regions.h"

#define COST_BACKWARD 0.05 /* per row; only a forward scan is vectorized */

static double clamp_rows(double rows)
{
    return rows < 1 ? 1 : rows;
}

/* ---- partial indexes ---- */

static double predicate_selectivity(struct level *lv, const struct rel *r,
                                    const struct index_layout *ix)
{
    return ix->predicate != NULL ? selectivity(lv, table_expr(lv, r, ix->predicate)) : 1;
}

/* A partial index suggests that the other rows pile up in front of the wanted ones, like the
 * finished jobs of a queue. Statistics cannot show that. So a scan that filters them out is assumed
 * to do this fraction of its work before its first row. */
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

/* Whether `e` is an OR that some partial index may need in its original form. */
static bool may_repeat_predicate(struct level *lv, const struct rel *r, struct expr *e)
{
    for (size_t i = 1; e->kind == EXPR_OR && i < r->layout->index_count; i++) {
        const struct index_layout *ix = &r->layout->indexes[i];

        if (ix->predicate != NULL && expr_has_kind(ix->predicate, EXPR_OR) &&
            index_is_usable(lv, r, ix))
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

/* Whether the index order needs a merge of shards or region partitions. */
static bool has_subspans(const struct rel *r, const struct index_layout *ix)
{
    return ix->desc->shard_count > 0 || table_has_regions(r->layout);
}

static void add_order_key(struct level *lv, const struct rel *r, const struct layout_part *p,
                          struct plan_node *n)
{
    struct path_key *k = &n->order[n->order_count++];

    k->expr = part_in_order(p)->column != 0 ? expr_column(lv->p->a, r->ref, r->table, p->column)
                                            : table_expr(lv, r, part_in_order(p)->expression);
    k->descending = p->descending != n->scan.reverse;
    k->nulls_first = p->nulls_first != n->scan.reverse;
    for (size_t w = 0; w < lv->wanted.count && column_not_null(r, p->column); w++) {
        if (expr_equal(lv->wanted.keys[w].expr, k->expr))
            k->nulls_first = lv->wanted.keys[w].nulls_first;
    }
}

static bool has_part_for(const struct index_layout *ix, int16_t column)
{
    for (size_t i = 0; i < ix->part_count; i++)
        if (ix->parts[i].column == column)
            return true;
    return false;
}

/* The order that an index provides: its key parts after the fixed ones, and then the primary key,
 * which orders the entries with equal parts. An inverted index provides the order of the table. */
static void scan_order(struct level *lv, struct rel *r, const struct index_layout *ix,
                       const struct index_match *m, struct plan_node *n)
{
    const struct index_layout *primary = &r->layout->indexes[0];
    size_t                     fixed = 0;
    bool                       is_search = index_is_inverted(ix->desc);

    if (is_search)
        ix = primary;
    if (m->has_in || (is_search && n->scan.reverse) ||
        (has_subspans(r, ix) && !n->scan.merges_shards))
        return;
    while (!is_search && fixed < m->bound_count && m->bounds[fixed].kind != PART_RANGE)
        fixed++;
    n->order = ARENA_ARRAY(lv->p->a, struct path_key, ix->part_count + primary->part_count);
    for (size_t i = fixed; i < ix->part_count; i++)
        add_order_key(lv, r, &ix->parts[i], n);
    if (lv->wanted.count == 0 || n->scan.unique_point || !index_orders_by_row_key(r->layout, ix))
        return;
    for (size_t i = 0; i < primary->part_count; i++)
        if (!has_part_for(ix, primary->parts[i].column))
            add_order_key(lv, r, &primary->parts[i], n);
}

/* By enable_... = off. Most of our index scans are allowed if either index scans or bitmap scans
 * are enabled. */
static bool is_switched_off(const struct sql_settings *settings, const struct plan_scan *s)
{
    if (index_is_inverted(s->index->desc))
        return settings->no_bitmapscan &&
               (settings->no_indexscan || s->index->desc->method == METHOD_GIN);
    if (s->index == &s->layout->indexes[0] && s->bound_count == 0)
        return settings->no_seqscan;
    return settings->no_indexscan && settings->no_bitmapscan;
}

/* Each shard and each region partition costs a seek. A merge pays for all of them before its first
 * row, and then for comparisons. */
static void cost_shards(struct plan_node *n, double seeks, double matched)
{
    const struct plan_scan *s = &n->scan;
    size_t                  region_partitions = s->layout->region_partitions.count;
    double                  shards;

    if (s->prunes && !s->bounds[s->bound_count].in_array)
        region_partitions = MIN(region_partitions, s->bounds[s->bound_count].value_count);
    shards = (double)(MAX(scan_shards_per_span(s), 1U) * region_partitions);
    if (shards <= 1)
        return;
    n->total += seeks * (shards - 1) * COST_SEEK;
    if (!n->scan.merges_shards)
        return;
    n->startup += (shards - 1) * COST_SEEK;
    n->total += matched * log2(shards) * COST_OPERATOR / 4;
}

static void note_text_matches(struct level *lv, const struct index_match *m, struct plan_node *n)
{
    struct exprs all = {0}, matches = {0};

    if (m->text_matches.count == 0 || n->filter == NULL || !expr_is_stable(n->filter))
        return;
    exprs_add_conjuncts(lv->p->a, &all, n->filter);
    for (size_t i = 0; i < all.count; i++)
        if (exprs_have(&m->text_matches, all.items[i]))
            exprs_add(lv->p->a, &matches, all.items[i]);
    n->scan.text_matches = exprs_and(lv->p->a, &matches);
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
    s->prunes = m->region_partitions.value_count > 0;
    s->bounds = ARENA_ARRAY(lv->p->a, struct part_bound, m->bound_count + s->prunes);
    for (size_t i = 0; i < m->bound_count + s->prunes; i++) {
        const struct part_bound *b = i < m->bound_count ? &m->bounds[i] : &m->region_partitions;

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
    s->merges_shards = has_subspans(r, ix) && !index_is_inverted(ix->desc) && m->wants_order &&
                       !m->has_in && !scan_names_shards(s);
    s->reads_row = ix->may_be_stale && !index_is_inverted(ix->desc);
    if (s->reads_row && ix->calls_routine && n->hides_rows)
        s->guards = plan_copy_expr(lv->p->a, exprs_and(lv->p->a, &r->guards));
    s->unique_point = m->all_equal && ix->desc->unique && m->bound_count > 0;
    matched = s->unique_point ? m->keys : clamp_rows(r->raw_rows * m->selectivity);
    n->filter = rest_filter(lv, conds, &m->used);
    n->rows = n->filter != NULL ? clamp_rows(matched * selectivity(lv, n->filter)) : matched;
    for (size_t i = 0; i < m->loose.count; i++) { /* `matched` has counted them */
        n->filter = expr_and(lv->p->a, plan_copy_expr(lv->p->a, m->loose.items[i]), n->filter);
        if (m->loose.items[i]->kind == EXPR_OR && !index_is_inverted(ix->desc)) {
            double kept = r->raw_rows * list_selectivity(lv, conds->items, conds->count);

            n->rows = clamp_rows(MIN(n->rows, kept)); /* its range may be far too wide */
        }
    }
    matched = MAX(n->rows, matched * predicate_selectivity(lv, r, ix));
    if (!level_locks_rows(lv)) {
        n->filter = filter_without_predicate(lv, r, ix, n->filter);
        note_text_matches(lv, m, n);
    }
    s->covering = ix == &r->layout->indexes[0] || (covers_needed(r, ix) && index_covers_filter(n));
    n->startup = COST_SEEK;
    if (n->filter != NULL && ix->predicate == NULL && has_partial_index(lv, r))
        n->startup += PILED_UP_SHARE * matched * COST_ROW;
    n->total = m->seeks * COST_SEEK + matched * COST_ROW +
               (s->covering ? 0 : matched * COST_LOOKUP) +
               (n->filter != NULL ? matched * COST_OPERATOR : 0);
    n->total += reverse ? matched * COST_BACKWARD : 0;
    n->total += m->entries * r->raw_rows * predicate_selectivity(lv, r, ix) * COST_OPERATOR;
    n->total += avoided(is_switched_off(&lv->p->c->settings, s));
    n->total += cost_of_subqueries(lv, r, n->filter, matched);
    if (!index_is_inverted(ix->desc)) /* the alternative scan would evaluate expensive conditions */
        charge_scan(lv, n, m->seeks, s->covering ? 0 : matched, matched);
    if (!s->covering && scan_may_skip(n))
        n->fetch_cost = matched * COST_LOOKUP + in_bulk(lv, matched) * BULK_LOOKUP;
    cost_shards(n, m->seeks, matched);
    scan_order(lv, r, ix, m, n);
    return n;
}

/* Look up the rows that `e`, one of `conds`, selects by ctid. NULL: it is not such a condition. */
static struct plan_node *ctid_path(struct level *lv, struct rel *r, struct expr *e,
                                   const struct exprs *conds, uint64_t outer_rels)
{
    struct index_match m;
    struct plan_node  *n;

    if (!match_ctid(lv, r, e, outer_rels, &m))
        return NULL;
    n = scan_node(lv, r, &r->layout->indexes[0], &m, conds, false);
    n->scan.by_ctid = true;
    /* Always prefer it to a scan, even of a small table, because a scan would conflict with all
     * writers. */
    n->total = MIN(n->total, COST_SEEK + n->rows * COST_ROW);
    n->lookups = 0;
    return n;
}

/* ---- several scans for one relation ---- */

/* Limits, because each arm is matched with all conditions and becomes an operator, and joins plan
 * lookups many times. */
enum { OR_ARMS_MAX = 256, JOIN_OR_ARMS_MAX = 16, OR_CONDITIONS_MAX = 32 };

/* A *finder*: a scan that returns only row keys, perhaps too many, like a bitmap index scan. Its
 * parent filters the rows. */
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
        for (size_t k = 0; k < m.used.count && own.count > 1; k++) /* the others may guard it */
            uses_arm &= expr_effects(m.used.items[k], EFFECTS_ONLY_IN_TURN) == 0;
        if (!uses_arm)
            continue;
        n = finder_node(lv, r, ix, &m);
        if (best == NULL || n->total < best->total)
            best = n;
    }
    return best;
}

/* One index scan per arm of `e`, which is one of `conds`. NULL: it is not an OR, or an arm has no
 * index. */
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

/* Further indexes are added while each costs less than the lookups that it saves. */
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

/* A scan for the first row of an index, for min() or max(). NULL if the index is not ordered by the
 * argument. */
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
    if (m.has_in || at == ix->part_count || !is_key_of_part(lv, r, &ix->parts[at], arg))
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

/* The level's aggregates have the same results over just the rows with the minima and maxima. */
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
    if (ix->space != NULL && match_nearest(lv, r, ix, &m)) {
        n = scan_node(lv, r, ix, &m, &r->quals, false);
        cost_nearest(lv, r, n);
        path_add(lv, out, n);
        return;
    }
    if (m.bound_count == 0 && index_is_inverted(ix->desc))
        return;
    add_forward_path(lv, r, ix, &m, out);
    m.wants_order = true;
    if (has_subspans(r, ix) && !index_is_inverted(ix->desc))
        add_forward_path(lv, r, ix, &m, out);
    if (m.has_in || lv->wanted.count == 0) /* a list provides no order, and is costly to copy */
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

    if (r->layout == NULL && !rel_is_virtual(r))
        return NULL;
    if (r->ref->has_members)
        return inherit_param_path(lv, r, more);
    exprs_add_all(lv->p->a, &conds, &r->quals);
    exprs_add_all(lv->p->a, &conds, more);
    if (r->layout == NULL)
        return system_path(lv, r, &conds, outer_rels);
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
    for (size_t i = 0; i < r->quals.count; i++)
        if (!may_repeat_predicate(lv, r, r->quals.items[i]))
            r->quals.items[i] = or_by_columns(lv, r->quals.items[i]);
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
    struct exprs counted = {0};
    struct expr *estimated;

    n->rels = UINT64_C(1) << lv->rel_of_table[r->table];
    n->filter = rest_filter(lv, &r->quals, &counted);
    if (r->request != NULL && r->request->counted != NULL)
        exprs_add(lv->p->a, &counted, r->request->counted);
    estimated = counted.count > 0 ? rest_filter(lv, &r->quals, &counted) : n->filter;
    if (estimated != NULL)
        n->rows = clamp_rows(n->rows * selectivity(lv, estimated));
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
    n->rows = r->raw_rows;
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
    const struct plan_node *top = n->left;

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

static struct plan_node *subquery_node(struct level *lv, struct rel *r, struct plan_node *top)
{
    struct plan_node *n = node_over(lv->p, PLAN_SUBQUERY_SCAN, top);

    order_of_outputs(lv, r, n);
    n->subquery.table = r->table;
    n->subquery.alias = r->ref->alias;
    n->subquery.is_cacheable = r->is_cacheable;
    n->total += n->rows * COST_OPERATOR;
    n->fetch_cost = r->quals.count == 0 ? top->fetch_cost : 0;
    return n;
}

/* The subquery's plan for the level's wanted order and rows. */
static void add_answer_path(struct level *lv, struct rel *r, struct path_set *out)
{
    const struct path_keys *order = &r->request->demand.order;
    struct plan_node       *n = subquery_node(lv, r, r->request->answer);

    if (!order_satisfied(lv, order, n)) { /* its keys may be missing among the outputs */
        n->order = order->keys;
        n->order_count = order->count;
    }
    filter_rel(lv, r, n);
    path_add(lv, out, n);
}

status rel_setup(struct level *lv, struct rel *r)
{
    struct table_ref *ref = r->ref;

    switch (ref->kind) {
    case TABLE_REF_RELATION:
        plan_note_table(lv->p, ref->table->oid);
        if (ref->table->virtual_table == NULL)
            TRY_RETURN(table_layout_new(lv->p->c, lv->p->a, ref->table, &r->layout));
        estimate_table(lv, r);
        if (ref->has_members)
            inherit_setup(lv, r);
        if (ref->visible != NULL || ref->barrier_count > 0 || lv->p->secret_depth > 0)
            r->stats = statistics_without_values(lv->p->a, r->stats);
        return STATUS_OK;
    case TABLE_REF_SUBQUERY:
        r->request = lv->asking = request_for_subquery(lv, r);
        return plan_subquery_in_from(lv, r);
    case TABLE_REF_FUNCTION:
        TRY_RETURN(prepare_lateral_expr(lv, r, &ref->function));
        estimate_function(lv, r);
        return STATUS_OK;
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
    case TABLE_REF_SUBQUERY:
        *out = subquery_node(lv, r, r->subquery);
        return STATUS_OK;
    case TABLE_REF_FUNCTION:
        *out = function_node(lv, r);
        return STATUS_OK;
    case TABLE_REF_VALUES:
        *out = values_node(lv, r);
        return STATUS_OK;
    case TABLE_REF_CTE:
        return cte_node(lv, r, out);
    case TABLE_REF_RELATION:
    case TABLE_REF_JOIN:
        break;
    }
    UNREACHABLE();
}

status rel_paths(struct level *lv, struct rel *r, struct path_set *out)
{
    out->rels = UINT64_C(1) << lv->rel_of_table[r->table];
    if (r->ref->has_members) {
        TRY_RETURN(inherit_paths(lv, r, out));
    } else if (r->layout != NULL) {
        table_paths(lv, r, out);
    } else if (rel_is_virtual(r)) {
        path_add(lv, out, system_path(lv, r, &r->quals, 0));
    } else {
        struct plan_node *n = NULL;

        TRY_RETURN(other_path(lv, r, &n));
        filter_rel(lv, r, n);
        path_add(lv, out, n);
        if (r->request != NULL && r->request->answer != NULL)
            add_answer_path(lv, r, out);
    }
    ASSERT(out->count > 0);
    out->rows = out->paths[0]->rows;
    for (size_t i = 1; i < out->count; i++)
        out->rows = MIN(out->rows, out->paths[i]->rows);
    return STATUS_OK;
}
