/* Late fetch, also known as a deferred join. With a large OFFSET, large values or wide rows, a
 * subquery finds the keys of the page, and only their rows are fetched:
 *
 *     SELECT t.* FROM t WHERE c ORDER BY k OFFSET 50000 LIMIT 20
 *     SELECT t.* FROM (SELECT id FROM t WHERE c ORDER BY k OFFSET 50000 LIMIT 20) page
 *       JOIN t USING (id) ORDER BY k
 *
 * The skipped rows are then scanned, joined and sorted without their other columns. */
#include "sql/bind/system_column.h"
#include "sql/knobs.h"
#include "sql/plan/demand.h"
#include "sql/plan/planner_internal.h"

enum {
    PAGE_ROWS_MAX = 1000,  /* each costs a lookup */
    SAVED_TARGETS_MIN = 2, /* of fixed size; fewer do not repay the lookups */
};

static bool is_plain_page(const struct query *q)
{
    return q->kind == QUERY_SELECT && q->limit != NULL && q->sort_count > 0 && q->from != NULL &&
           !q->limit_with_ties && !q->has_aggregates && !q->has_group && q->having == NULL &&
           !q->has_windows && !q->has_set_calls && !q->distinct && q->distinct_on_count == 0 &&
           q->lock_count == 0 && q->cte_count == 0 && q->table_count < RELS_MAX / 2;
}

/* -1: it is null or unknown. */
static int64_t known_count(struct level *lv, struct expr *e)
{
    datum value;
    bool  is_null, varies;

    return e != NULL && known_value(lv, e, &value, &is_null, &varies) && !is_null ? value.i : -1;
}

/* Whether plain equalities of the primary key's columns identify a row. */
static bool has_plain_key(const struct table_desc *t)
{
    if (!t->indexes[0].primary || t->indexes[0].is_incomplete || t->has_row_id)
        return false;
    for (size_t i = 0; i < t->indexes[0].part_count; i++) {
        uint32_t type = t->columns[t->indexes[0].parts[i].column - 1].type;

        if (integer_equality(type, type) == NULL && type != OID_UUID && type != OID_DATE &&
            type != OID_TIMESTAMP && type != OID_TIMESTAMPTZ)
            return false;
    }
    return t->indexes[0].part_count > 0;
}

/* Add the columns of the table's primary key, or else its ctid. The children of a table may repeat
 * its key, but partitions may not. */
static bool add_table_key(struct level *lv, int table, struct exprs *keys)
{
    struct arena            *a = lv->p->a;
    const struct table_ref  *ref = lv->q->tables[table];
    const struct table_desc *t = ref->table;

    if (ref->kind != TABLE_REF_RELATION || t->virtual_table != NULL || ref->function != NULL ||
        ref->visible != NULL || ref->barrier_count > 0 || t->index_count == 0 ||
        (ref->has_members && !(table_is_partitioned(t) && has_plain_key(t))))
        return false;
    if (!has_plain_key(t)) {
        exprs_add(a, keys,
                  ctid_without_version(a, ref, expr_column(a, ref, table, ROW_KEY_COLUMN)));
        return true;
    }
    for (size_t i = 0; i < t->indexes[0].part_count; i++)
        exprs_add(a, keys, expr_column(a, ref, table, t->indexes[0].parts[i].column));
    return true;
}

/* Add the keys of all tables whose columns the query can return. */
static bool add_keys(struct level *lv, const struct from_node *f, struct exprs *keys)
{
    if (f->kind == FROM_TABLE)
        return add_table_key(lv, f->table, keys);
    if (f->join == JOIN_SEMI || f->join == JOIN_ANTI)
        return add_keys(lv, f->left, keys);
    return (f->join == JOIN_INNER || f->join == JOIN_CROSS) && f->right != NULL &&
           add_keys(lv, f->left, keys) && add_keys(lv, f->right, keys);
}

static bool is_sort_target(const struct query *q, size_t target)
{
    for (size_t i = 0; i < q->sort_count; i++)
        if ((size_t)q->sort[i].target == target)
            return true;
    return false;
}

/* Sort keys are computed twice, and other targets only for the page. */
static bool saves_targets(const struct query *q, const struct exprs *keys)
{
    size_t saved = 0;

    for (size_t i = 0; i < q->target_count; i++) {
        struct expr *e = q->targets[i].expr;

        if (is_sort_target(q, i) ? !expr_is_stable(e) || expr_has_kind(e, EXPR_SUBQUERY)
                                 : !target_may_be_skipped(e))
            return false;
        if (!is_sort_target(q, i) && !exprs_have(keys, e))
            saved += type_by_oid(e->type)->datum_kind == DATUM_SLICE ? SAVED_TARGETS_MIN : 1;
    }
    return saved >= SAVED_TARGETS_MIN;
}

static bool is_small_column(struct expr **place, void *level)
{
    const struct level             *lv = level;
    const struct expr              *e = *place;
    const struct column_statistics *c;

    if (e->column.levels_up > 0 || lv->q->tables[e->column.table]->kind != TABLE_REF_RELATION)
        return true;
    c = column_statistics_of(
        catalog_statistics(lv->p->c->catalog, lv->q->tables[e->column.table]->table->oid),
        e->column.column, e->type);
    return c == NULL ||
           !KNOB_REACHED((size_t)(c->width * (1 - c->null_fraction)), LARGE_VALUE_SIZE_MIN);
}

/* A sort would fetch the large values of many rows that it then drops. */
static bool sorts_large_values(struct level *lv)
{
    struct query *q = lv->q;

    for (size_t i = 0; i < q->target_count; i++)
        if (!is_sort_target(q, i) && !expr_walk_columns(&q->targets[i].expr, is_small_column, lv))
            return !has_index_on(q, q->targets[q->sort[0].target].expr);
    return false;
}

static bool lacks_index(struct expr **column, void *query)
{
    return !has_index_on(query, *column);
}

/* A full scan would load all column chunks of each row group in which a row passes. */
static bool sorts_wide_table(struct level *lv)
{
    struct query                  *q = lv->q;
    const struct table_statistics *s;

    if (!KNOB_REACHED(q->target_count, LATE_FETCH_TARGETS_MIN) || q->from->kind != FROM_TABLE ||
        q->tables[q->from->table]->kind != TABLE_REF_RELATION ||
        has_index_on(q, q->targets[q->sort[0].target].expr) ||
        !expr_walk_columns(&q->where, lacks_index, q))
        return false;
    s = catalog_statistics(lv->p->c->catalog, q->tables[q->from->table]->table->oid);
    return s != NULL && KNOB_REACHED((size_t)(s->rows / (double)MAX(known_count(lv, q->limit), 1)),
                                     LATE_FETCH_ROWS_PER_LOOKUP);
}

static bool drops_costly_rows(struct level *lv)
{
    int64_t offset = known_count(lv, lv->q->offset), limit;

    if ((offset <= 0 || !KNOB_REACHED((size_t)offset, LATE_FETCH_OFFSET_MIN)) &&
        !sorts_large_values(lv) && !sorts_wide_table(lv))
        return false;
    limit = known_count(lv, lv->q->limit);
    return limit > 0 && limit <= PAGE_ROWS_MAX;
}

/* A scan in index order skips its entries without fetching their rows. */
static bool scan_skips_rows(const struct query *q)
{
    return q->from->kind == FROM_TABLE && q->where == NULL &&
           has_index_on(q, q->targets[q->sort[0].target].expr);
}

/* A copy of the query that returns only `keys`. */
static struct query *query_of_keys(struct arena *a, const struct query *q, const struct exprs *keys)
{
    struct query  *page = query_copy(a, q);
    struct target *targets = ARENA_ARRAY(a, struct target, keys->count + q->sort_count);
    size_t         count = 0;

    for (; count < keys->count; count++)
        targets[count] = (struct target){.expr = plan_copy_expr(a, keys->items[count]),
                                         .name = arena_printf(a, "key%zu", count + 1)};
    page->sort = ARENA_ARRAY(a, struct sort_key, q->sort_count);
    for (size_t i = 0; i < q->sort_count; i++) {
        page->sort[i] = q->sort[i];
        page->sort[i].target = (int)count;
        targets[count] = q->targets[q->sort[i].target];
        targets[count].expr = plan_copy_expr(a, targets[count].expr);
        targets[count++].hidden = true;
    }
    page->targets = targets;
    page->target_count = page->target_capacity = count;
    page->rule_action_count = page->rule_actions_before = 0;
    query_shift_outer(page, 1);
    return page;
}

static struct from_node *from_with(struct arena *a, struct from_node *left, int table)
{
    struct from_node *right = ARENA_NEW(a, struct from_node), *join;

    *right = (struct from_node){.kind = FROM_TABLE, .table = table};
    if (left == NULL)
        return right;
    join = ARENA_NEW(a, struct from_node);
    *join = (struct from_node){
        .kind = FROM_JOIN, .join = JOIN_CROSS, .left = left, .right = right, .join_table = -1};
    return join;
}

void fetch_page_late(struct level *lv)
{
    struct arena *a = lv->p->a;
    struct query *q = lv->q;
    struct exprs  keys = {0}, equalities = {0};
    int           page;

    if (!is_plain_page(q) || lv->p->c->settings.no_rewrites || !drops_costly_rows(lv) ||
        !add_keys(lv, q->from, &keys) || !saves_targets(q, &keys) || scan_skips_rows(q) ||
        !query_is_repeatable(q))
        return;
    page = add_subquery_table(lv, query_of_keys(a, q, &keys), "page");
    q->from = from_with(a, NULL, page);
    for (size_t i = 0; i < keys.count; i++) {
        struct expr *found = expr_column(a, q->tables[page], page, (int16_t)(i + 1));
        int          table = keys.items[i]->kind == EXPR_COLUMN ? keys.items[i]->column.table
                                                                : ctid_table(keys.items[i]);

        if (!from_has_table(q->from, table))
            q->from = from_with(a, q->from, table);
        exprs_add(a, &equalities, make_comparison(lv, keys.items[i], '=', found));
    }
    q->where = exprs_and(a, &equalities);
    q->limit = q->offset = NULL;
}
