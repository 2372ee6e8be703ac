/* f(...) OVER (...), and the WINDOW clause (PostgreSQL 15 section 4.2.8). */
#include "sql/bind/expressions/window.h"

#include "sql/bind/bind_internal.h"
#include "sql/bind/pattern_order.h"

/* The bits of WindowDef.frame_options. Each end bit is the next above its start bit. */
enum {
    OPTION_WRITTEN = 0x1,
    OPTION_ROWS = 0x4,
    OPTION_GROUPS = 0x8,
    OPTION_BETWEEN = 0x10,
    OPTION_START_CURRENT = 0x200,
    OPTION_START_PRECEDING = 0x800,
    OPTION_START_FOLLOWING = 0x2000,
    OPTION_EXCLUDE_CURRENT_ROW = 0x8000,
    OPTION_EXCLUDE_GROUP = 0x10000,
    OPTION_EXCLUDE_TIES = 0x20000,
};

static status windowing_error(struct scope *s, int location, const char *message)
{
    return binder_at(s->b, location, status_new(ST_WINDOWING_ERROR, "%s", message));
}

/* ---- names ---- */

static size_t named_count(const struct scope *s)
{
    return s->select != NULL ? s->select->n_window_clause : 0;
}

static const PgQuery__WindowDef *named_window(const struct scope *s, size_t position)
{
    return s->select->window_clause[position]->window_def;
}

/* The position of a name among the first `count` of the WINDOW clause; `count`: it is not there. */
static size_t position_of(const struct scope *s, const char *name, size_t count)
{
    size_t at = 0;

    while (at < count && strcmp(named_window(s, at)->name, name) != 0)
        at++;
    return at;
}

static status find_window(struct scope *s, const char *name, size_t count, int location,
                          size_t *out)
{
    *out = position_of(s, name, count);
    if (*out < count)
        return STATUS_OK;
    return binder_at(s->b, location,
                     status_new(ST_UNDEFINED_OBJECT, "window \"%s\" does not exist", name));
}

/* The definitions that supply a window's keys. */
struct key_sources {
    const PgQuery__WindowDef *partition, *order;
};

static status check_base(struct scope *s, const PgQuery__WindowDef *def,
                         const PgQuery__WindowDef *base, const struct key_sources *keys)
{
    const char *name = def->refname;
    status      st = STATUS_OK;

    if (def->n_partition_clause > 0)
        st = status_new(ST_WINDOWING_ERROR, "cannot override PARTITION BY clause of window \"%s\"",
                        name);
    else if (def->n_order_clause > 0 && keys->order->n_order_clause > 0)
        st = status_new(ST_WINDOWING_ERROR, "cannot override ORDER BY clause of window \"%s\"",
                        name);
    else if ((base->frame_options & OPTION_WRITTEN) != 0)
        st = status_new(ST_WINDOWING_ERROR,
                        "cannot copy window \"%s\" because it has a frame clause", name);
    return binder_at(s->b, def->location, st);
}

/* `def` may name the first `visible` windows of the clause. */
static status find_keys(struct scope *s, const PgQuery__WindowDef *def, size_t visible,
                        struct key_sources *out)
{
    size_t at;
    status st;

    *out = (struct key_sources){def, def};
    if (cstr_or_null(def->refname) == NULL)
        return STATUS_OK;
    TRY_RETURN(find_window(s, def->refname, visible, def->location, &at));
    LEVEL_DOWN(s->b);
    st = find_keys(s, named_window(s, at), at, out);
    LEVEL_UP(s->b);
    TRY_RETURN(st);
    TRY_RETURN(check_base(s, def, named_window(s, at), out));
    if (def->n_order_clause > 0)
        out->order = def;
    return STATUS_OK;
}

/* ---- keys ---- */

static bool has_order_key(const struct expr *w, const struct expr *e, bool descending)
{
    for (size_t i = w->window.partition_count; i < w->window.key_count; i++)
        if (w->window.descending[i] == descending && expr_equal(w->window.keys[i], e))
            return true;
    return false;
}

/* e COLLATE "C" */
static struct expr *in_byte_order(struct binder *b, struct expr *e)
{
    struct expr *collated = expr_new(b->a, EXPR_CAST, e->type, e->typmod, e->location);

    collated->cast.arg = e;
    collated->cast.method = CAST_RELABEL;
    collated->cast.collates = b->collates = true;
    collated->collation = OID_COLLATION_C;
    return collated;
}

/* `by` NULL: a key of PARTITION BY. */
static status bind_key(struct scope *s, const PgQuery__Node *node, const PgQuery__SortBy *by,
                       struct expr *w)
{
    size_t          at = w->window.key_count;
    struct sort_key key;
    struct expr    *e;

    TRY_RETURN(
        bind_expr_in(s, node, by != NULL ? CLAUSE_WINDOW_ORDER : CLAUSE_WINDOW_PARTITION, &e));
    if (e->type == OID_UNKNOWN)
        TRY_RETURN(coerce_type(s->b, e, OID_TEXT, -1, CAST_IMPLICIT, true, e->location, &e));
    TRY_RETURN(sort_key_for(s, by, 0, e, &key));
    if (operator_ignores_collation(key.op)) /* the keys of a window have no operators */
        e = in_byte_order(s->b, e);
    if (by != NULL && has_order_key(w, e, key.descending))
        return STATUS_OK;
    w->window.keys[at] = e;
    w->window.descending[at] = key.descending;
    w->window.nulls_first[at] = key.nulls_first;
    w->window.key_count++;
    return STATUS_OK;
}

static status bind_keys(struct scope *s, const struct key_sources *from, struct expr *w)
{
    size_t count = from->partition->n_partition_clause + from->order->n_order_clause;

    w->window.keys = ARENA_ARRAY(s->b->a, struct expr *, count);
    w->window.descending = ARENA_ARRAY(s->b->a, bool, count);
    w->window.nulls_first = ARENA_ARRAY(s->b->a, bool, count);
    for (size_t i = 0; i < from->partition->n_partition_clause; i++)
        TRY_RETURN(bind_key(s, from->partition->partition_clause[i], NULL, w));
    w->window.partition_count = w->window.key_count;
    for (size_t i = 0; i < from->order->n_order_clause; i++) {
        const PgQuery__SortBy *by = from->order->order_clause[i]->sort_by;

        TRY_RETURN(bind_key(s, by->node, by, w));
    }
    return STATUS_OK;
}

/* ---- frames ---- */

static enum frame_edge edge_of(int options)
{
    if ((options & OPTION_START_CURRENT) != 0)
        return FRAME_CURRENT;
    if ((options & OPTION_START_PRECEDING) != 0)
        return FRAME_PRECEDING;
    return (options & OPTION_START_FOLLOWING) != 0 ? FRAME_FOLLOWING : FRAME_UNBOUNDED;
}

static void read_frame(int options, struct window_def *out)
{
    out->has_frame = (options & OPTION_WRITTEN) != 0;
    out->has_between = (options & OPTION_BETWEEN) != 0;
    out->unit = (options & OPTION_ROWS) != 0     ? FRAME_ROWS
                : (options & OPTION_GROUPS) != 0 ? FRAME_GROUPS
                                                 : FRAME_RANGE;
    out->edges[FRAME_START] = edge_of(options);
    out->edges[FRAME_END] = edge_of(options >> 1);
    out->exclusion = (options & OPTION_EXCLUDE_CURRENT_ROW) != 0 ? EXCLUDE_CURRENT_ROW
                     : (options & OPTION_EXCLUDE_GROUP) != 0     ? EXCLUDE_GROUP
                     : (options & OPTION_EXCLUDE_TIES) != 0      ? EXCLUDE_TIES
                                                                 : EXCLUDE_NOTHING;
}

/* The type of the distance between two keys, for an offset of type `given`; 0: there is none. */
static uint32_t distance_type(uint32_t key, uint32_t given)
{
    switch (key) {
    case OID_INT2:
    case OID_INT4:
        return is_integer_type(given) ? given : key;
    case OID_INT8:
    case OID_NUMERIC:
        return key;
    case OID_FLOAT4:
    case OID_FLOAT8:
        return OID_FLOAT8;
    case OID_DATE:
    case OID_TIME:
    case OID_TIMETZ:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_INTERVAL:
        return OID_INTERVAL;
    default:
        return 0;
    }
}

static status range_offset_type(struct scope *s, const struct expr *w, const struct expr *offset,
                                uint32_t *out)
{
    uint32_t key = type_base_oid(w->window.keys[w->window.partition_count]->type);
    status   st = STATUS_OK;

    *out = distance_type(key, type_base_oid(offset->type));
    if (*out == 0)
        st = status_new(ST_FEATURE_NOT_SUPPORTED,
                        "RANGE with offset PRECEDING/FOLLOWING is not supported for column type %s",
                        type_text(s->b, key));
    else if (!can_coerce(s->b, 1, &offset->type, out, CAST_IMPLICIT))
        st = status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                    "RANGE with offset PRECEDING/FOLLOWING is not supported for "
                                    "column type %s and offset type %s",
                                    type_text(s->b, key), type_text(s->b, offset->type)),
                         "Cast the offset value to an appropriate type.");
    return binder_at(s->b, offset->location, st);
}

static status bind_offset(struct scope *s, const PgQuery__Node *n, struct expr *w, int edge)
{
    static const enum clause clauses[] = {[FRAME_RANGE] = CLAUSE_WINDOW_RANGE,
                                          [FRAME_ROWS] = CLAUSE_WINDOW_ROWS,
                                          [FRAME_GROUPS] = CLAUSE_WINDOW_GROUPS};
    enum clause              clause = clauses[w->window.def->unit];
    uint32_t                 type = OID_INT8;
    struct expr             *e;

    if (n == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_expr_in(s, n, clause, &e));
    if (clause == CLAUSE_WINDOW_RANGE)
        TRY_RETURN(range_offset_type(s, w, e, &type));
    TRY_RETURN(coerce_to_specific(s->b, e, type, clause_name(clause), &w->window.offsets[edge]));
    if (!expr_has_columns(w->window.offsets[edge], 0))
        return STATUS_OK;
    return binder_at(s->b, node_location(n),
                     status_new(ST_INVALID_COLUMN_REFERENCE,
                                "argument of %s must not contain variables", clause_name(clause)));
}

static status bind_offsets(struct scope *s, const PgQuery__WindowDef *def, struct expr *w)
{
    size_t order_count = w->window.key_count - w->window.partition_count;
    bool   has_offset = def->start_offset != NULL || def->end_offset != NULL;

    if (w->window.def->unit == FRAME_RANGE && has_offset && order_count != 1)
        return windowing_error(
            s, def->location,
            "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column");
    if (w->window.def->unit == FRAME_GROUPS && order_count == 0)
        return windowing_error(s, def->location, "GROUPS mode requires an ORDER BY clause");
    TRY_RETURN(bind_offset(s, def->start_offset, w, FRAME_START));
    return bind_offset(s, def->end_offset, w, FRAME_END);
}

/* ---- windows ---- */

static status bind_window(struct scope *s, const PgQuery__WindowDef *written, size_t visible,
                          bool is_definition, struct expr *w)
{
    struct window_def *def = ARENA_NEW(s->b->a, struct window_def);
    struct key_sources keys;

    TRY_RETURN(find_keys(s, written, visible, &keys));
    read_frame(written->frame_options, def);
    def->is_definition = is_definition;
    def->name = cstr_or_null(written->name);
    def->base = cstr_or_null(written->refname);
    def->inherits_order = keys.order != written;
    w->window.def = def;
    s->q->has_windows = true;
    TRY_RETURN(bind_keys(s, &keys, w));
    return bind_offsets(s, written, w);
}

status bind_window_clause(struct scope *s)
{
    for (size_t i = 0; i < named_count(s); i++) {
        const PgQuery__WindowDef *def = named_window(s, i);
        struct expr              *w = expr_new(s->b->a, EXPR_WINDOW, OID_INT8, -1, def->location);

        if (i == TARGETS_MAX)
            return status_new(ST_TOO_MANY_COLUMNS, "a query can define at most %d windows",
                              TARGETS_MAX);
        if (position_of(s, def->name, i) < i)
            return binder_at(
                s->b, def->location,
                status_new(ST_WINDOWING_ERROR, "window \"%s\" is already defined", def->name));
        w->window.fn = function_by_oid(FN_ROW_NUMBER);
        TRY_RETURN(bind_window(s, def, i, true, w));
        query_add_target(s, w, "?column?", true);
    }
    return STATUS_OK;
}

/* ---- calls ---- */

static status check_place(struct scope *s, const PgQuery__FuncCall *n)
{
    if (s->in_aggregate)
        return binder_at(s->b, n->location,
                         status_new(ST_GROUPING_ERROR, "aggregate function calls cannot contain "
                                                       "window function calls"));
    if (s->clause >= CLAUSE_WINDOW_PARTITION && s->clause <= CLAUSE_WINDOW_GROUPS)
        return windowing_error(s, n->location,
                               "window functions are not allowed in window definitions");
    if (s->q == NULL || (s->clause != CLAUSE_TARGET && s->clause != CLAUSE_ORDER_BY &&
                         s->clause != CLAUSE_DISTINCT_ON))
        return binder_at(s->b, n->location,
                         status_new(ST_WINDOWING_ERROR, "window functions are not allowed in %s",
                                    clause_aggregate_name(s->clause)));
    return STATUS_OK;
}

static status check_syntax(struct scope *s, const PgQuery__FuncCall *n, const struct function *f)
{
    if (n->agg_distinct)
        return binder_unsupported(s->b, n->location,
                                  "DISTINCT is not implemented for window functions");
    if (n->n_agg_order > 0)
        return binder_unsupported(s->b, n->location,
                                  "aggregate ORDER BY is not implemented for window functions");
    if (n->agg_filter != NULL && f->kind != FUNCTION_AGGREGATE)
        return binder_unsupported(s->b, n->location,
                                  "FILTER is not implemented for non-aggregate window functions");
    return STATUS_OK;
}

static status check_argument(struct scope *s, struct expr *arg)
{
    const struct expr *found = expr_find(arg, EXPR_WINDOW);

    if (found != NULL)
        return windowing_error(s, found->location, "window function calls cannot be nested");
    found = expr_find(arg, EXPR_SET_CALL);
    if (found == NULL)
        return STATUS_OK;
    return status_hint(
        binder_unsupported(s->b, found->location,
                           "window function calls cannot contain set-returning function calls"),
        "You might be able to move the set-returning function into a LATERAL FROM item.");
}

status bind_window_call(struct scope *s, const PgQuery__FuncCall *n, struct expr *w)
{
    size_t at;

    TRY_RETURN(check_syntax(s, n, w->window.fn));
    for (size_t i = 0; i < w->window.arg_count; i++)
        TRY_RETURN(check_argument(s, w->window.args[i]));
    TRY_RETURN(check_place(s, n));
    TRY_RETURN(bind_where(s, n->agg_filter, CLAUSE_FILTER, &w->window.filter));
    if (cstr_or_null(n->over->name) == NULL)
        return bind_window(s, n->over, named_count(s), false, w);
    TRY_RETURN(find_window(s, n->over->name, named_count(s), n->over->location, &at));
    return bind_window(s, named_window(s, at), at, false, w);
}
