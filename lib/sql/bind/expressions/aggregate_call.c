/* Calls of aggregates and window functions, once func.c has chosen the function: the rules of
 * PostgreSQL 15, section 4.2.7. */
#include "sql/bind/expressions/func_internal.h"
#include "sql/catalog/named/named.h"
#include "sql/bind/grouping_sets.h"
#include "sql/bind/expressions/row_equality.h"
#include "sql/func/aggregate/aggregate_hypothetical.h"

static uint32_t collation_of(struct expr **args, size_t count)
{
    uint32_t found = 0;

    for (size_t i = 0; i < count; i++)
        call_merge_collation(&args[i], &found);
    return found;
}

/* How many levels out the innermost queries are to which an aggregate's columns and nested
 * aggregates belong; -1: none. */
struct lowest_level {
    int          column, aggregate;
    struct expr *nested; /* the one of level `aggregate` */
};

static bool is_lower(int level, int than)
{
    return level >= 0 && (than < 0 || level < than);
}

static enum walk_step note_level(struct expr **place, int depth, void *ctx)
{
    struct lowest_level *l = ctx;
    struct expr         *e = *place;

    if (e->kind == EXPR_COLUMN && is_lower(e->column.levels_up - depth, l->column))
        l->column = e->column.levels_up - depth;
    if (e->kind == EXPR_AGGREGATE && is_lower(e->aggregate.levels_up - depth, l->aggregate)) {
        l->aggregate = e->aggregate.levels_up - depth;
        l->nested = e;
    }
    return WALK_INTO;
}

static void note_levels(struct expr **e, struct lowest_level *l)
{
    (void)walk_expr(e, 0, &(struct walker){.expr = note_level, .ctx = l});
}

/* OLD and NEW of a rule count as columns of its action, or of the SELECT that feeds its INSERT. */
static int level_within_action(const struct scope *s, int level)
{
    if (level <= 0 || s->b->rule_scope == NULL)
        return level;
    for (int i = 1; i < level; i++)
        s = s->parent;
    if (s->parent != s->b->rule_scope || s->parent->clause == CLAUSE_WHERE)
        return level;
    return level > 1 && s->q->kind == QUERY_INSERT && s->clause == CLAUSE_OTHER ? level - 2
                                                                                : level - 1;
}

/* An aggregate belongs to the innermost query that supplies one of its columns. That may be an
 * outer query of the one in which it is written. */
status place_aggregate(struct scope *s, struct expr *e)
{
    struct lowest_level l = {.column = -1, .aggregate = -1};
    struct scope       *owner = s;
    size_t              direct = aggregate_direct_count(e);
    int                 level;

    for (size_t i = direct; i < e->aggregate.arg_count + e->aggregate.sort_arg_count; i++)
        note_levels(&e->aggregate.args[i], &l);
    note_levels(&e->aggregate.filter, &l);
    level = is_lower(l.aggregate, l.column) ? l.aggregate : MAX(l.column, 0);
    level = level_within_action(s, level);
    for (size_t i = 0; i < direct; i++)
        note_levels(&e->aggregate.args[i], &l);
    if (is_lower(l.column, level))
        return binder_at(s->b, e->location,
                         status_new(ST_GROUPING_ERROR,
                                    "outer-level aggregate cannot contain a "
                                    "lower-level variable in its direct arguments"));
    if (is_lower(l.aggregate, level + 1))
        return binder_at(
            s->b, l.nested->location,
            status_new(ST_GROUPING_ERROR, "aggregate function calls cannot be nested"));
    if (level > 0 && expr_reads_cte_within(e, level))
        return binder_unsupported(s->b, e->location,
                                  "outer-level aggregate cannot use a nested CTE");
    for (int i = 0; i < level; i++)
        owner = owner->parent;
    if (!clause_allows_aggregates(owner->clause))
        return binder_at(
            s->b, e->location,
            status_new(ST_GROUPING_ERROR, "%s are not allowed in %s",
                       expr_is_grouping(e) ? "grouping operations" : "aggregate functions",
                       owner->clause == CLAUSE_FROM_SUBSELECT
                           ? "FROM clause of their own query level"
                           : clause_aggregate_name(owner->clause)));
    e->aggregate.levels_up = level;
    if (owner->q != NULL)
        owner->q->has_aggregates = true;
    return STATUS_OK;
}

/* Compares arguments as written, ignoring the casts that the function adds. */
static int find_argument(const struct expr *agg, const struct expr *e)
{
    for (size_t i = 0; i < agg->aggregate.arg_count + agg->aggregate.sort_arg_count; i++)
        if (expr_equal(expr_without_implicit(agg->aggregate.args[i]), e))
            return (int)i;
    return -1;
}

static status bind_aggregate_order(struct scope *s, const PgQuery__FuncCall *n, struct expr *e)
{
    struct binder *b = s->b;
    size_t         args = e->aggregate.arg_count;
    struct expr  **all = ARENA_ARRAY(b->a, struct expr *, args + n->n_agg_order + 1);

    if (args > 0)
        memcpy(all, e->aggregate.args, args * sizeof *all);
    e->aggregate.args = all;
    e->aggregate.order = ARENA_ARRAY(b->a, struct sort_key, n->n_agg_order + args + 1);
    for (size_t i = 0; i < n->n_agg_order; i++) {
        const PgQuery__SortBy *by = n->agg_order[i]->sort_by;
        struct expr           *key;
        int                    at;

        TRY_RETURN(bind_expr(s, by->node, &key));
        if (key->type == OID_UNKNOWN)
            TRY_RETURN(coerce_type(b, key, OID_TEXT, -1, CAST_IMPLICIT, true, key->location, &key));
        at = find_argument(e, key);
        if (at < 0 && e->aggregate.distinct)
            return binder_at(b, key->location,
                             status_new(ST_INVALID_COLUMN_REFERENCE,
                                        "in an aggregate with DISTINCT, ORDER BY expressions must "
                                        "appear in argument list"));
        if (at < 0) {
            at = (int)(args + e->aggregate.sort_arg_count++);
            all[at] = key;
        }
        TRY_RETURN(sort_key_for(s, by, at, all[at], &e->aggregate.order[i]));
        e->aggregate.order_count++;
    }
    return STATUS_OK;
}

static status check_distinct_arguments(struct scope *s, struct expr *e)
{
    for (size_t i = 0; e->aggregate.distinct && i < e->aggregate.arg_count; i++) {
        struct expr **arg = &e->aggregate.args[i];

        if ((*arg)->type == OID_UNKNOWN)
            TRY_RETURN(
                coerce_type(s->b, *arg, OID_TEXT, -1, CAST_IMPLICIT, true, (*arg)->location, arg));
        TRY_RETURN(require_equality(s, *arg, (*arg)->location));
    }
    return STATUS_OK;
}

static status check_within_group(struct binder *b, const struct call *c, const struct function *f)
{
    if (f->ordered_set && c->n->agg_within_group && c->n->over != NULL)
        return binder_at(b, c->n->location,
                         status_new(ST_FEATURE_NOT_SUPPORTED,
                                    "OVER is not supported for ordered-set aggregate %s",
                                    c->shown));
    if (f->ordered_set && c->n->agg_within_group &&
        c->n->n_agg_order != (function_is_hypothetical(f) ? c->count - c->n->n_agg_order : 1))
        return call_no_such_function(b, c, false);
    if (f->ordered_set && !c->n->agg_within_group)
        return binder_at(b, c->n->location,
                         status_new(ST_WRONG_OBJECT_TYPE,
                                    "WITHIN GROUP is required for ordered-set aggregate %s",
                                    c->shown));
    if (!f->ordered_set && c->n->agg_within_group)
        return binder_at(b, c->n->location,
                         status_new(ST_WRONG_OBJECT_TYPE,
                                    "%s is not an ordered-set aggregate, so it cannot have WITHIN "
                                    "GROUP",
                                    c->shown));
    return STATUS_OK;
}

/* The arguments after the direct ones are the sort keys. */
static status order_within_group(struct scope *s, const PgQuery__FuncCall *n, struct expr *e)
{
    e->aggregate.order = ARENA_ARRAY(s->b->a, struct sort_key, n->n_agg_order);
    for (size_t i = 0; function_is_hypothetical(e->aggregate.fn) && i < n->n_args; i++) {
        struct expr *pair[] = {e->aggregate.args[n->n_args + i], e->aggregate.args[i]};
        uint32_t     type;

        TRY_RETURN(coerce_list_to_common(s->b, pair, ARRAY_LEN(pair), "WITHIN GROUP", &type));
        e->aggregate.args[n->n_args + i] = pair[0];
        e->aggregate.args[i] = pair[1];
    }
    for (size_t i = 0; i < n->n_agg_order; i++) {
        size_t at = n->n_args + i;

        TRY_RETURN(sort_key_for(s, n->agg_order[i]->sort_by, (int)at, e->aggregate.args[at],
                                &e->aggregate.order[i]));
        e->aggregate.order_count++;
    }
    return STATUS_OK;
}

status call_make_window(struct scope *s, const struct call *c, const struct function *f,
                        struct expr **args, size_t count, uint32_t result, struct expr **out)
{
    struct expr *w = *out = expr_new(s->b->a, EXPR_WINDOW, result, -1, c->n->location);

    w->window.fn = f;
    w->window.args = args;
    w->window.arg_count = count;
    if (w->collation != 0 && collation_of(args, count) != 0)
        w->collation = collation_of(args, count);
    return bind_window_call(s, c->n, w);
}

static status check_bound_argument(struct binder *b, struct expr *arg)
{
    const struct expr *set = expr_find(arg, EXPR_SET_CALL), *window = expr_find(arg, EXPR_WINDOW);

    if (set != NULL)
        return call_refuse_set_in_aggregate(b, set->location);
    return window == NULL
               ? STATUS_OK
               : binder_at(b, window->location,
                           status_new(ST_GROUPING_ERROR, "aggregate function calls cannot "
                                                         "contain window function calls"));
}

status call_make_aggregate(struct scope *s, const struct call *c, const struct function *f,
                           struct expr **args, size_t count, uint32_t result, struct expr **out)
{
    const PgQuery__FuncCall *n = c->n;
    struct binder           *b = s->b;
    struct expr             *e;
    /* The name alone did not show that the arguments are those of an aggregate. */
    bool                     is_unexpected = (f->user != NULL || f->is_recent) && n->over == NULL;

    TRY_RETURN(check_within_group(b, c, f));
    if (c->count == 0 && !n->agg_star)
        return binder_at(b, n->location,
                         status_new(ST_WRONG_OBJECT_TYPE,
                                    "%s(*) must be used to call a parameterless aggregate function",
                                    c->shown));
    if (f->returns_set)
        return binder_unsupported(b, n->location, "aggregates may not return sets");
    for (size_t i = 0; is_unexpected && i < count; i++)
        TRY_RETURN(check_bound_argument(b, args[i]));
    s->in_aggregate |= is_unexpected; /* for its ORDER BY */
    if (n->over != NULL)
        return call_make_window(s, c, f, args, count, result, out);
    e = expr_new(b->a, EXPR_AGGREGATE, result, -1, n->location);
    e->aggregate.fn = f;
    e->aggregate.args = args;
    e->aggregate.arg_count = count;
    e->aggregate.star = n->agg_star;
    e->aggregate.distinct = n->agg_distinct;
    if (e->collation != 0 && collation_of(args, count) != 0)
        e->collation = collation_of(args, count);
    TRY_RETURN(check_distinct_arguments(s, e));
    TRY_RETURN(n->agg_within_group ? order_within_group(s, n, e) : bind_aggregate_order(s, n, e));
    TRY_RETURN(bind_where(s, n->agg_filter, CLAUSE_FILTER, &e->aggregate.filter));
    TRY_RETURN(place_aggregate(s, e));
    *out = e;
    return STATUS_OK;
}
