/* The change of a grouped query. The changed rows of its join name the groups that may differ.
 *
 * If the view has only keys, counts, exact sums, minima and maxima, a group's new row is *derived*
 * from its stored row and those changes. That is not always conclusive: the last row of the group, or
 * its minimum, may be gone. Such groups, and all those of other views, are computed again. */
#include <stdlib.h>

#include "sql/bind/expressions/collate.h"
#include "sql/bind/walk.h"
#include "sql/catalog/named/collation.h"
#include "sql/ddl/refresh/internal.h"
#include "sql/plan/planner_internal.h"
#include "sql/types/text/keywords.h"

enum { CHANGES_MAX = 1000 * 1000 };

enum role { KEY, COUNT_ALL, COUNT, SUM, MINIMUM, MAXIMUM, OTHER };

/* A target of the query. In generated SQL, it is the column c<position>. */
struct part {
    enum role    role;
    struct expr *input;       /* the key, or the aggregate's argument; NULL for OTHER */
    bool         has_scale;   /* a numeric sum whose inputs may differ in scale */
    bool         is_searched; /* a key by which groups are selected */
};

struct grouping {
    struct increment *x;
    struct part      *parts;
    size_t            count, key_count;
    bool              is_derived;
    bool              shows_keys; /* all keys are columns of the view */
    const char       *view;       /* as a FROM item */
    struct row_spool *changes;    /* the sign, and the inputs */
    datum            *values;
    bool             *nulls;
};

/* A condition on the keys that holds for some groups, and perhaps for more. */
struct selection {
    const char         *text; /* NULL: there are none */
    struct inner_params params;
};

/* ---- classifying the targets ---- */

static bool is_deterministic(const struct increment *x, struct expr *e)
{
    struct collation c;

    return !collation_may_be_icu(output_collation(e)) ||
           (collation_by_oid(x->d->v, x->a, output_collation(e), &c) && c.is_deterministic);
}

/* Whether equal values are identical. */
static bool is_exact(const struct increment *x, struct expr *e)
{
    static const uint32_t types[] = {OID_BOOL, OID_INT2, OID_INT4,  OID_INT8,      OID_OID,
                                     OID_DATE, OID_TIME, OID_UUID,  OID_TIMESTAMP, OID_TIMESTAMPTZ,
                                     OID_TEXT, OID_NAME, OID_BYTEA, OID_VARCHAR};

    return type_by_oid(e->type)->kind == TYPE_ENUM || (e->type == OID_NUMERIC && e->typmod >= 0) ||
           (u32s_contain(types, ARRAY_LEN(types), e->type) && is_deterministic(x, e));
}

/* Whether `= ANY` of pg_catalog compares it as GROUP BY does. */
static bool can_search(const struct increment *x, struct expr *e)
{
    uint32_t type = type_base_oid(e->type);

    return is_exact(x, e) || type == OID_NUMERIC || type == OID_FLOAT8 || type == OID_JSONB ||
           is_integer_type(type) || (type == OID_BPCHAR && is_deterministic(x, e));
}

static enum role role_of_aggregate(const struct increment *x, const struct expr *e)
{
    if (e->kind != EXPR_AGGREGATE || e->aggregate.distinct || e->aggregate.order_count > 0)
        return OTHER;
    const char  *name = e->aggregate.fn->name;
    struct expr *arg = e->aggregate.arg_count == 1 ? e->aggregate.args[0] : NULL;

    if (strcmp(name, "count") == 0)
        return e->aggregate.star && e->aggregate.filter == NULL ? COUNT_ALL : COUNT;
    if (arg != NULL && strcmp(name, "sum") == 0)
        return is_integer_type(arg->type) || arg->type == OID_NUMERIC ? SUM : OTHER;
    if (arg == NULL || !is_exact(x, arg))
        return OTHER;
    return strcmp(name, "min") == 0 ? MINIMUM : strcmp(name, "max") == 0 ? MAXIMUM : OTHER;
}

/* CASE WHEN condition THEN value END; a NULL condition is true. */
static struct expr *only_if(struct arena *a, struct expr *condition, struct expr *value)
{
    if (condition == NULL)
        return value;
    struct expr *e = expr_new(a, EXPR_CASE, value->type, -1, -1);

    e->collation = value->collation;
    e->case_when.count = 1;
    *(e->case_when.conditions = ARENA_NEW(a, struct expr *)) = condition;
    *(e->case_when.results = ARENA_NEW(a, struct expr *)) = value;
    e->case_when.otherwise = expr_null(a, value->type, -1);
    return e;
}

static struct part part_of_aggregate(const struct increment *x, const struct expr *e)
{
    struct part p = {.role = role_of_aggregate(x, e)};

    if (p.role == OTHER)
        return p;
    struct expr *arg = e->aggregate.star ? expr_const(x->a, OID_BOOL, (datum){.b = true}, -1)
                                         : e->aggregate.args[0];

    p.has_scale = p.role == SUM && arg->type == OID_NUMERIC && arg->typmod < 0;
    p.input = only_if(x->a, e->aggregate.filter, arg);
    return p;
}

static void classify(struct grouping *g)
{
    const struct query *q = g->x->query;

    g->count = q->target_count;
    g->parts = ARENA_ARRAY(g->x->a, struct part, g->count);
    g->shows_keys = true;
    g->is_derived = q->having == NULL;
    for (size_t i = 0; i < g->count; i++) {
        struct expr *e = q->targets[i].expr;
        bool         is_key = q->distinct && !q->targets[i].hidden;

        for (size_t k = 0; k < q->group_count; k++)
            is_key |= q->group[k] == (int)i;
        g->parts[i] = is_key ? (struct part){KEY, e, .is_searched = can_search(g->x, e)}
                      : q->targets[i].hidden ? (struct part){.role = OTHER}
                                             : part_of_aggregate(g->x, e);
        g->key_count += is_key;
        g->shows_keys &= !is_key || !q->targets[i].hidden;
        g->is_derived &=
            is_key ? is_exact(g->x, e) : g->parts[i].role != OTHER || q->targets[i].hidden;
    }
    g->is_derived &= g->shows_keys;
}

/* ---- generated queries ---- */

static status run(const struct grouping *g, const char *sql, struct inner_params params,
                  struct row_spool *from, row_sink_fn *sink, void *arg)
{
    return inner_query_run(g->x->c, &(struct inner_query){.text = slice_cstr(sql),
                                                          .params = params,
                                                          .row_spools = from,
                                                          .sink = sink,
                                                          .sink_arg = arg,
                                                          .is_builtin = true});
}

/* The first column is the sign. */
static status take_differences(void *grouping, const struct batch *b)
{
    const struct grouping *g = grouping;

    for (size_t i = 0; i < batch_live_count(b); i++) {
        batch_read_row(b, i, g->values, g->nulls);
        TRY_RETURN(differences_add(g->x, (int)g->values[0].i, g->values + 1, g->nulls + 1));
    }
    return STATUS_OK;
}

static status add_differences(struct grouping *g, const char *sql, struct inner_params params,
                              struct row_spool *from)
{
    TRY_RETURN(run(g, sql, params, from, take_differences, g));
    return g->x->obstacle != NULL ? STATUS_NO_DATA : STATUS_OK;
}

/* ", <prefix>0, <prefix>1 ..." for the view's columns. A key always has the prefix c. */
static const char *columns(const struct grouping *g, char prefix)
{
    const char *list = "";

    for (size_t i = 0; i < g->x->view->column_count; i++)
        list = arena_printf(g->x->a, "%s, %c%zu", list, g->parts[i].role == KEY ? 'c' : prefix, i);
    return list;
}

/* ---- selecting groups ---- */

struct selecting {
    struct grouping  *g;
    struct selection *out;
};

/* The row has the number of groups, and for each searched key its values and whether one is null. */
static status take_selection(void *selecting, const struct batch *b)
{
    struct grouping     *g = ((struct selecting *)selecting)->g;
    struct selection    *s = ((struct selecting *)selecting)->out;
    struct arena        *a = g->x->a;
    uint32_t            *types = ARENA_ARRAY(a, uint32_t, g->count);
    struct inner_params *p = &s->params;

    batch_read_row(b, 0, g->values, g->nulls);
    if (g->values[0].i == 0)
        return STATUS_OK;
    *s = (struct selection){
        "true", {0, types, ARENA_ARRAY(a, datum, g->count), ARENA_ARRAY(a, bool, g->count)}};
    for (size_t i = 0; i < g->count; i++) {
        size_t at = 1 + 2 * p->count;

        if (!g->parts[i].is_searched)
            continue;
        types[p->count] = b->columns[at].type;
        if (!(p->nulls[p->count] = g->nulls[at]))
            TRY_RETURN(arena_try_copy(a, g->values[at].s, &p->values[p->count].s));
        s->text = arena_printf(a, "%s AND (c%zu = ANY ($%zu)%s)", s->text, i, ++p->count,
                               g->values[at + 1].b ? arena_printf(a, " OR c%zu IS NULL", i) : "");
    }
    return STATUS_OK;
}

static status select_groups(struct grouping *g, struct row_spool *from, const char *condition,
                            struct selection *out)
{
    const char *sql = "SELECT count(*)";

    for (size_t i = 0; i < g->count; i++)
        if (g->parts[i].is_searched)
            sql = arena_printf(g->x->a,
                               "%s, array_agg(DISTINCT c%zu) FILTER (WHERE c%zu IS NOT NULL), "
                               "bool_or(c%zu IS NULL)",
                               sql, i, i, i);
    *out = (struct selection){0};
    return run(g, arena_printf(g->x->a, "%s FROM %s WHERE %s", sql, from->name, condition),
               (struct inner_params){0}, from, take_selection, &(struct selecting){g, out});
}

/* ---- computing groups again ---- */

static bool put_key(struct expr **column, void *grouping)
{
    const struct grouping *g = grouping;
    const char            *name = g->changes->names[(*column)->column.column - 1];

    *column = expr_copy_deep(g->x->a, g->parts[strtoul(name + 1, NULL, 10)].input);
    return true;
}

/* The selection as a condition on the rows of the join. */
static status bind_selection(struct grouping *g, const struct selection *s, struct expr **out)
{
    static const char *const builtin_path[] = {"pg_catalog", "pg_temp"};
    struct increment        *x = g->x;
    const char              *sql = arena_printf(x->a, "SELECT FROM changes WHERE %s", s->text);
    struct bind_params       params = {.types = (uint32_t *)(uintptr_t)s->params.types,
                                       .count = s->params.count,
                                       .row_spools = g->changes};
    struct parse_result      parsed;
    struct query            *q;
    size_t                   count;
    const char *const       *path = catalog_view_search_path(x->d->v, &count);

    TRY_RETURN(parse_statements_in(x->c, x->a, slice_cstr(sql), &parsed));
    catalog_view_set_search_path(x->d->v, builtin_path, ARRAY_LEN(builtin_path));
    status st = bind_statement(x->c, x->a, parsed.statements[0].node, sql, &params, &q);

    catalog_view_set_search_path(x->d->v, path, count);
    TRY_RETURN(st);
    (void)expr_walk_columns(&q->where, put_key, g);
    *out = q->where;
    return STATUS_OK;
}

static status recompute_at(struct grouping *g, const struct selection *s, enum moment when)
{
    struct query *q = query_copy(g->x->a, g->x->query);
    struct expr  *condition;

    TRY_RETURN(bind_selection(g, s, &condition));
    q->where = expr_and(g->x->a, q->where, condition);
    return deltas_run(g->x, when, q, s->params, differences_add, g->x);
}

static status recompute(struct grouping *g, const struct selection *s)
{
    if (s->text == NULL)
        return STATUS_OK;
    if (s->params.count == 0)
        return give_up(g->x, g->key_count > 0 ? "groups cannot be searched by a key of this type"
                                              : "the only group must be computed again");
    TRY_RETURN(recompute_at(g, s, AFTER));
    if (!g->shows_keys)
        return recompute_at(g, s, BEFORE);
    return add_differences(g,
                           arena_printf(g->x->a, "SELECT -1, * FROM %s WHERE %s", g->view, s->text),
                           s->params, NULL);
}

/* ---- deriving groups ---- */

/* The parts of the query that derives them. Its input has stored rows with the sign s = 0. */
struct derivation {
    struct buf changed;           /* the select list of the changes */
    struct buf results, keys;     /* for each aggregate, its old and new value */
    struct buf is_alive, is_dead; /* what proves that the group has rows, or none */
    struct buf is_conclusive;     /* for the values of a group that has */
};

/* Append the pattern, with # for the column and @ for the aggregate. */
static void put(struct buf *out, const char *pattern, size_t position, const char *aggregate)
{
    for (const char *at = pattern; *at != '\0'; at++)
        if (*at == '#')
            buf_printf(out, "c%zu", position);
        else
            buf_append_cstr(out, *at == '@' ? aggregate : (char[]){*at, '\0'});
}

#define NEW_COUNT "sum(CASE WHEN s = 0 THEN # ELSE s * # END)"
#define NEW_SUM   "sum(CASE WHEN s < 0 THEN -#::numeric ELSE # END)"
#define KEPT      "@(#) FILTER (WHERE s >= 0)"
#define ADDED     "@(#) FILTER (WHERE s > 0)"
#define REMOVED   "@(#) FILTER (WHERE s < 0)"

static void derive_part(const struct grouping *g, size_t i, struct derivation *d)
{
    const struct part *p = &g->parts[i];
    bool               counts = p->role == COUNT || p->role == COUNT_ALL;
    const char        *aggregate = p->role == MINIMUM ? "min" : "max";

    put(&d->changed, counts ? ", num_nonnulls(#)" : ", #", i, NULL);
    put(&d->results, p->role == KEY ? ", #" : ", @(#) FILTER (WHERE s = 0), ", i, aggregate);
    if (p->role == KEY) {
        put(&d->keys, d->keys.size > 0 ? ", #" : "GROUP BY #", i, NULL);
    } else if (counts) {
        put(&d->results, NEW_COUNT, i, NULL);
        put(&d->is_alive, " OR " NEW_COUNT " > 0", i, NULL);
        put(&d->is_dead, p->role == COUNT_ALL && g->key_count > 0 ? " OR " NEW_COUNT " = 0" : "", i,
            NULL);
    } else if (p->role == SUM) {
        /* A sum is null without inputs, has their largest scale, and has no scale if it is NaN. */
        put(&d->results, NEW_SUM, i, NULL);
        put(&d->is_alive, " OR " NEW_SUM " <> 0", i, NULL);
        put(&d->is_conclusive,
            " AND (" REMOVED " = 0 OR (" NEW_SUM " <> 0 OR " ADDED " > 0) AND scale(" NEW_SUM ")",
            i, "count");
        put(&d->is_conclusive, p->has_scale ? " = max(scale(#)) FILTER (WHERE s > 0))" : " >= 0)",
            i, NULL);
    } else {
        put(&d->results, KEPT, i, aggregate);
        put(&d->is_alive, " OR " KEPT " IS NOT NULL", i, aggregate);
        put(&d->is_conclusive,
            " AND (" REMOVED " IS NULL OR " REMOVED " <> " KEPT " OR " ADDED " = " KEPT ")", i,
            aggregate);
    }
}

/* Each changed group has a row of `derived`: its keys c<n>, and its old and new values o<n> and n<n>. */
static status derive(struct grouping *g, const struct selection *changed, struct row_spool *derived)
{
    struct increment *x = g->x;
    struct derivation d;

    buf_init_in(&d.changed, x->a);
    buf_init_in(&d.results, x->a);
    buf_init_in(&d.keys, x->a);
    buf_init_in(&d.is_alive, x->a);
    buf_init_in(&d.is_dead, x->a);
    buf_init_in(&d.is_conclusive, x->a);
    row_spool_add_column(derived, "existed", OID_BOOL, 0);
    row_spool_add_column(derived, "is_dead", OID_BOOL, 0);
    row_spool_add_column(derived, "is_known", OID_BOOL, 0);
    for (size_t i = 0; i < x->view->column_count; i++) {
        const struct column_desc *c = &x->view->columns[i];
        bool                      is_key = g->parts[i].role == KEY;

        derive_part(g, i, &d);
        row_spool_add_column(derived, arena_printf(x->a, "%c%zu", is_key ? 'c' : 'o', i), c->type,
                             c->collation);
        if (!is_key)
            row_spool_add_column(derived, arena_printf(x->a, "n%zu", i), c->type, c->collation);
        if (!is_key && c->type == OID_INT8)
            buf_append_cstr(&d.results, "::bigint");
    }
    row_spool_begin(derived, x->c, x->a);
    return run(
        g,
        arena_printf(x->a,
                     "SELECT bool_or(s = 0), false%s, (false%s OR (%s%s)%s) IS TRUE%s "
                     "FROM (SELECT 0 AS s, * FROM %s WHERE %s UNION ALL SELECT s%s FROM changes) u "
                     "%s HAVING bool_or(s <> 0)",
                     buf_cstr(&d.is_dead), buf_cstr(&d.is_dead),
                     g->key_count > 0 ? "bool_or(s > 0)" : "true", buf_cstr(&d.is_alive),
                     buf_cstr(&d.is_conclusive), buf_cstr(&d.results), g->view, changed->text,
                     buf_cstr(&d.changed), buf_cstr(&d.keys)),
        changed->params, g->changes, row_spool_take, derived);
}

static status derive_or_recompute(struct grouping *g, const struct selection *changed)
{
    struct row_spool *derived = row_spool_new(g->x->a, "derived", 3 + 2 * g->count);
    struct selection  unknown;

    TRY_RETURN(derive(g, changed, derived));
    TRY_RETURN(select_groups(g, derived, "NOT is_known", &unknown));
    TRY_RETURN(recompute(g, &unknown));
    const char *rest = arena_printf(g->x->a, "FROM derived WHERE (%s) IS NOT TRUE",
                                    unknown.text != NULL ? unknown.text : "false");

    return add_differences(g,
                           arena_printf(g->x->a,
                                        "SELECT -1%s %s AND existed "
                                        "UNION ALL SELECT 1%s %s AND NOT is_dead",
                                        columns(g, 'o'), rest, columns(g, 'n'), rest),
                           unknown.params, derived);
}

/* ---- the changes ---- */

static status take_change(void *grouping, int sign, const datum *values, const bool *nulls)
{
    struct grouping *g = grouping;
    size_t           count = g->changes->column_count - 1;

    if (g->changes->count >= CHANGES_MAX)
        return give_up(g->x, TOO_MANY_CHANGES);
    g->values[0].i = sign;
    g->nulls[0] = false;
    memcpy(g->values + 1, values, count * sizeof *values);
    memcpy(g->nulls + 1, nulls, count * sizeof *nulls);
    return row_spool_add(g->changes, g->values, g->nulls);
}

static status collect_changes(struct grouping *g)
{
    struct arena  *a = g->x->a;
    struct target *targets = ARENA_ARRAY(a, struct target, g->count + 1);
    size_t         count = 0;

    g->changes = row_spool_new(a, "changes", 1 + g->count);
    row_spool_add_column(g->changes, "s", OID_INT4, 0);
    for (size_t i = 0; i < g->count; i++) {
        struct expr *e = g->parts[i].input;

        if (e == NULL || (!g->is_derived && !g->parts[i].is_searched))
            continue;
        targets[count] = (struct target){.expr = e, .name = arena_printf(a, "c%zu", i)};
        row_spool_add_column(g->changes, targets[count++].name, e->type, output_collation(e));
    }
    targets[count] = (struct target){expr_null(a, OID_BOOL, -1), .name = "none"};
    row_spool_begin(g->changes, g->x->c, a);
    return deltas_of_join(g->x, targets, MAX(count, (size_t)1), take_change, g);
}

status groups_find_differences(struct increment *x)
{
    size_t          size = 2 * x->query->target_count + 1;
    struct grouping g = {
        .x = x, .values = ARENA_ARRAY(x->a, datum, size), .nulls = ARENA_ARRAY(x->a, bool, size)};
    struct selection changed;
    const char      *names = "";

    classify(&g);
    for (size_t i = 0; i < x->view->column_count; i++)
        names = arena_printf(x->a, "%s%sc%zu", names, i > 0 ? ", " : "", i);
    g.view =
        arena_printf(x->a, "%s.%s v (%s)",
                     quoted_name(x->a, catalog_peek_schema(x->d->v, x->view->schema_oid)->name),
                     quoted_name(x->a, x->view->name), names);
    TRY_RETURN(collect_changes(&g));
    if (g.changes->count == 0)
        return STATUS_OK;
    TRY_RETURN(select_groups(&g, g.changes, "true", &changed));
    return g.is_derived ? derive_or_recompute(&g, &changed) : recompute(&g, &changed);
}
