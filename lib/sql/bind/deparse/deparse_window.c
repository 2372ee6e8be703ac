/* Prints aggregates, windows and grouping sets. */
#include "sql/bind/deparse/deparse.h"
#include "sql/bind/grouping_sets.h"
#include "sql/bind/expressions/window.h"
#include "sql/bind/pattern_order.h"

static void put(struct deparse *d, const char *text)
{
    buf_append_cstr(d->out, text);
}

void deparse_put_sort_order(struct deparse *d, const struct sort_key *k)
{
    if (operator_ignores_collation(k->op))
        buf_printf(d->out, " USING %s NULLS %s", k->op->name, k->nulls_first ? "FIRST" : "LAST");
    else
        deparse_put_order(d, k->descending, k->nulls_first);
}

/* Also closes the argument list. */
static void put_filter(struct deparse *d, const struct expr *filter)
{
    if (filter != NULL) {
        put(d, ") FILTER (WHERE ");
        deparse_put_shown(d, filter, false);
    }
    put(d, ")");
}

void deparse_put_aggregate_order(struct deparse *d, const struct expr *e)
{
    for (size_t i = 0; i < e->aggregate.order_count; i++) {
        const struct sort_key *k = &e->aggregate.order[i];

        put(d, i > 0 ? ", " : e->aggregate.fn->ordered_set ? "ORDER BY " : " ORDER BY ");
        deparse_put_key(d, e->aggregate.args[k->target]);
        deparse_put_sort_order(d, k);
    }
}

void deparse_put_aggregate(struct deparse *d, const struct expr *e)
{
    bool is_ordered_set = e->aggregate.fn->ordered_set;

    if (expr_is_grouping(e))
        put(d, "GROUPING");
    else
        deparse_put_function(d, e->aggregate.fn);
    put(d, e->aggregate.distinct ? "(DISTINCT " : "(");
    put(d, e->aggregate.star ? "*" : "");
    deparse_put_list(d, e->aggregate.args,
                     is_ordered_set ? aggregate_direct_count(e) : e->aggregate.arg_count);
    if (is_ordered_set)
        put(d, ") WITHIN GROUP (");
    deparse_put_aggregate_order(d, e);
    deparse_put_call_end(d, e);
}

/* ---- windows ---- */

/* A part of a window definition that began at offset `start` of the output. */
static void put_part(struct deparse *d, size_t start, const char *words)
{
    put(d, d->out->size > start ? " " : "");
    put(d, words);
}

static void put_edge(struct deparse *d, const struct expr *w, int edge)
{
    enum frame_edge kind = w->window.def->edges[edge];

    if (kind == FRAME_CURRENT) {
        put(d, "CURRENT ROW");
    } else if (kind == FRAME_UNBOUNDED) {
        put(d, edge == FRAME_START ? "UNBOUNDED PRECEDING" : "UNBOUNDED FOLLOWING");
    } else {
        deparse_put_shown(d, w->window.offsets[edge], false);
        put(d, kind == FRAME_PRECEDING ? " PRECEDING" : " FOLLOWING");
    }
}

static void put_frame(struct deparse *d, const struct expr *w, size_t start)
{
    static const char *const units[] = {
        [FRAME_RANGE] = "RANGE ", [FRAME_ROWS] = "ROWS ", [FRAME_GROUPS] = "GROUPS "};
    static const char *const exclusions[] = {[EXCLUDE_NOTHING] = "",
                                             [EXCLUDE_CURRENT_ROW] = " EXCLUDE CURRENT ROW",
                                             [EXCLUDE_GROUP] = " EXCLUDE GROUP",
                                             [EXCLUDE_TIES] = " EXCLUDE TIES"};
    const struct window_def *def = w->window.def;

    put_part(d, start, units[def->unit]);
    put(d, def->has_between ? "BETWEEN " : "");
    put_edge(d, w, FRAME_START);
    if (def->has_between) {
        put(d, " AND ");
        put_edge(d, w, FRAME_END);
    }
    put(d, exclusions[def->exclusion]);
}

static void put_keys(struct deparse *d, const struct expr *w, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        put(d, i > from ? ", " : "");
        deparse_put_key(d, w->window.keys[i]);
        deparse_put_order(d, w->window.descending[i], w->window.nulls_first[i]);
    }
}

/* A plan has no WINDOW clause, so there each window is printed in full. */
static void put_definition(struct deparse *d, const struct expr *w)
{
    const struct window_def *def = w->window.def;
    bool                     inherits = def->base != NULL && !d->planned;
    size_t                   start, partition_count = w->window.partition_count;

    put(d, "(");
    start = d->out->size;
    if (inherits) {
        deparse_put_name(d, def->base);
    } else if (partition_count > 0) {
        put(d, "PARTITION BY ");
        put_keys(d, w, 0, partition_count);
    }
    if (w->window.key_count > partition_count && !(inherits && def->inherits_order)) {
        put_part(d, start, "ORDER BY ");
        put_keys(d, w, partition_count, w->window.key_count);
    }
    if (def->has_frame)
        put_frame(d, w, start);
    put(d, ")");
}

void deparse_put_window(struct deparse *d, const struct expr *e)
{
    deparse_put_function(d, e->window.fn);
    put(d, e->window.arg_count == 0 && e->window.fn->kind == FUNCTION_AGGREGATE ? "(*" : "(");
    deparse_put_list(d, e->window.args, e->window.arg_count);
    deparse_put_call_end(d, e);
}

void deparse_put_call_end(struct deparse *d, const struct expr *e)
{
    put_filter(d, e->kind == EXPR_WINDOW      ? e->window.filter
                  : e->kind == EXPR_AGGREGATE ? e->aggregate.filter
                                              : NULL);
    if (e->kind != EXPR_WINDOW)
        return;
    put(d, " OVER ");
    if (e->window.def->name != NULL && !d->planned)
        deparse_put_name(d, e->window.def->name);
    else
        put_definition(d, e);
}

void deparse_put_window_clause(struct deparse *d)
{
    const struct query *q = d->level->q;
    size_t              printed = 0;

    for (size_t i = 0; i < q->target_count; i++) {
        const struct expr *w = q->targets[i].expr;

        if (!expr_defines_window(w))
            continue;
        if (printed++ == 0)
            deparse_put_clause(d, " WINDOW ", 1);
        else
            put(d, ", ");
        deparse_put_name(d, w->window.def->name);
        put(d, " AS ");
        put_definition(d, w);
    }
}

/* ---- GROUP BY ---- */

static void put_grouping_item(struct deparse *d, const struct grouping_item *g, bool in_sets)
{
    static const char *const openings[] = {[GROUPING_KEYS] = "(",
                                           [GROUPING_ROLLUP] = "ROLLUP(",
                                           [GROUPING_CUBE] = "CUBE(",
                                           [GROUPING_SETS] = "GROUPING SETS ("};
    bool                     is_bare =
        g->kind == GROUPING_CLAUSE || (g->kind == GROUPING_KEYS && g->count == 1 && !in_sets);

    put(d, is_bare ? "" : openings[g->kind]);
    for (size_t i = 0; i < g->count; i++) {
        put(d, i > 0 ? ", " : "");
        if (g->kind == GROUPING_KEYS)
            deparse_put_by_target(d, d->level->q->group[g->keys[i]]);
        else
            put_grouping_item(d, &g->items[i], g->kind == GROUPING_SETS);
    }
    put(d, is_bare ? "" : ")");
}

void deparse_put_group_clause(struct deparse *d)
{
    const struct query *q = d->level->q;

    if (!q->has_group)
        return;
    deparse_put_clause(d, " GROUP BY ", 1);
    put(d, q->group_distinct ? "DISTINCT " : "");
    if (q->grouping != NULL) {
        put_grouping_item(d, q->grouping, false);
        return;
    }
    put(d, q->group_written_count == 0 ? "()" : "");
    for (size_t i = 0; i < q->group_written_count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put_by_target(d, q->group[i]);
    }
}
