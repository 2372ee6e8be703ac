#include "sql/plan/cost/bulk.h"

#include "sql/knobs.h"
#include "sql/plan/cost/relation_rows.h"
#include "sql/plan/hash_memory.h"
#include "sql/table/block_columns.h"

#define SEEK_LOOKUPS  2.0  /* opening a cursor, in point reads */
#define ENTRY_LOOKUPS 0.08 /* an initial entry of a cursor; these come row by row */
#define FIRST_ENTRIES 100.0
#define FIRST_BATCH   16.0   /* rows that a scan reads although one would do */
#define ROW_BYTES     32.0   /* of a hash join's table */
#define CONFLICT_ROWS 1000.0 /* added to a writer's full scan */

/* Storage keeps wider rows in row blocks, and encodes a column with so few values in one byte. */
#define COLUMNAR_WIDTH_MAX    256.0
#define DICTIONARY_VALUES_MAX 64.0

bool level_locks_rows(const struct level *lv)
{
    return query_writes(lv->q) || lv->q->lock_count > 0;
}

/* Whether the consumer may stop after an unknown number of rows: EXISTS, or a cursor over an index.
 * It then pays only for the lookups that it needs. Windows and DISTINCT ON are usually read to
 * their end. */
static bool may_stop_early(const struct level *lv)
{
    const struct query *q = lv->q;

    if (q->has_aggregates || q->has_group || lv->wanted_rows > 0)
        return false;
    if (q->limit != NULL || q->target_count == 0)
        return true;
    return lv->rel_count == 1 && lv->wanted.count > 0 && !q->has_windows &&
           q->distinct_on_count == 0;
}

static bool has_large_relation(const struct level *lv)
{
    for (const struct rel *r = lv->rels; r < lv->rels + lv->rel_count; r++)
        if (relation_rows(lv, r) > BULK_FROM)
            return true;
    return false;
}

double in_bulk(const struct level *lv, double count)
{
    if (count <= BULK_FROM || lv->p->c->settings.no_bulk_costs || level_locks_rows(lv) ||
        may_stop_early(lv) || !has_large_relation(lv))
        return 0;
    return count - BULK_FROM;
}

static bool reads_whole_table(const struct plan_node *scan)
{
    return scan->scan.bound_count == 0 && scan->child_count == 0 &&
           scan->scan.index->predicate == NULL;
}

static bool has_wide_rows(const struct rel *r)
{
    double width = 0;

    for (size_t i = 0; r->stats != NULL && i < r->stats->column_count; i++) {
        const struct column_statistics *c = &r->stats->columns[i];

        if ((c->distinct <= 0 || c->distinct > DICTIONARY_VALUES_MAX) &&
            c->width < (double)KNOB(LARGE_VALUE_SIZE_MIN))
            width += c->width * (1 - c->null_fraction);
    }
    return width > COLUMNAR_WIDTH_MAX;
}

double entries_surcharge(const struct level *lv, const struct plan_scan *s, double entries)
{
    struct column_request request = {.layout = s->layout, .index = s->index};
    double                count = in_bulk(lv, entries);

    if (count == 0 || s->unique_point)
        return 0;
    if (s->index == &s->layout->indexes[0] && has_wide_rows(&lv->rels[lv->rel_of_table[s->table]]))
        return count * BULK_WIDE_ROW;
    return block_columns_serve(&request) ? 0 : count * BULK_ENTRY;
}

void charge_scan(const struct level *lv, struct plan_node *scan, double seeks, double fetches,
                 double entries)
{
    const struct rel *r = &lv->rels[lv->rel_of_table[scan->scan.table]];

    /* A guess must not rule out an index. */
    if (fetches < r->raw_rows)
        fetches = MAX(MIN(fetches, seeks), fetches * guess_factor(r));
    scan->lookups = scan->scan.unique_point ? seeks + fetches
                                            : seeks * SEEK_LOOKUPS + fetches +
                                                  MIN(entries, FIRST_ENTRIES) * ENTRY_LOOKUPS;
    scan->row_cost = entries_surcharge(lv, &scan->scan, entries);
    scan->total += in_bulk(lv, scan->lookups) * BULK_LOOKUP + scan->row_cost;
    if (level_locks_rows(lv) && reads_whole_table(scan))
        scan->total += CONFLICT_ROWS * COST_ROW;
}

double cost_of_runs(const struct level *lv, const struct plan_node *scan, double runs,
                    bool wants_one)
{
    double lookups = scan->kind == PLAN_SCAN ? scan->lookups : SEEK_LOOKUPS;
    double plain = scan->total - in_bulk(lv, lookups) * BULK_LOOKUP;

    if (wants_one)
        lookups = MIN(lookups, MAX(SEEK_LOOKUPS + FIRST_BATCH, lookups / scan->rows));
    return runs * plain + in_bulk(lv, runs * lookups) * BULK_LOOKUP;
}

static double lookups_of(const struct plan_node *n)
{
    if (n == NULL)
        return 0;
    if (n->kind == PLAN_NESTED_LOOP && n->join.param_count > 0)
        return lookups_of(n->left) + n->left->rows * lookups_of(n->right);
    return n->lookups + lookups_of(n->left) + lookups_of(n->right);
}

double cost_when_repeated(const struct plan_node *n)
{
    double lookups = lookups_of(n);

    return n->total + MIN(MAX(lookups, 1), BULK_FROM) * BULK_LOOKUP;
}

bool hash_table_spills(const struct level *lv, double rows)
{
    size_t size_max = hash_memory_max(lv->p->c);

    return size_max > 0 && rows * ROW_BYTES > (double)size_max;
}

double hash_surcharge(const struct level *lv, double built, double probed)
{
    double cost = in_bulk(lv, built) * BULK_BUILD;

    if (cost > 0 && hash_table_spills(lv, built))
        cost += (built + probed) * BULK_SPILL;
    return cost;
}

/* ---- subqueries ---- */

struct subquery_costs {
    const struct plan *plan;
    double             each;
};

static bool add_subquery_cost(struct expr **place, void *ctx)
{
    struct subquery_costs *w = ctx;
    const struct expr     *e = *place;

    if (e->kind == EXPR_SUBQUERY && e->subquery.arg_count > 0)
        w->each += cost_when_repeated(w->plan->subplans[e->subquery.plan_id]->node);
    return plan_walk_children(*place, add_subquery_cost, ctx);
}

/* They run after the other conditions. Subqueries in a join's conditions cost the same for every
 * join method. */
double cost_of_subqueries(struct level *lv, const struct rel *r, struct expr *filter, double rows)
{
    struct subquery_costs w = {.plan = lv->p->plan};
    struct exprs          all = {0};

    if (filter == NULL || w.plan->subplan_count == 0 || in_bulk(lv, r->raw_rows) == 0)
        return 0;
    exprs_add_conjuncts(lv->p->a, &all, filter);
    for (size_t i = 0; i < all.count; i++) {
        double before = w.each;

        if (expr_rels(lv, all.items[i]) == UINT64_C(1) << lv->rel_of_table[r->table])
            (void)add_subquery_cost(&all.items[i], &w);
        if (w.each == before)
            rows *= selectivity(lv, all.items[i]);
    }
    return rows * w.each;
}
