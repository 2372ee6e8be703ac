#include "sql/bind/collate.h"
#include "sql/bind/family.h"
#include "sql/bind/parts.h"
#include "cluster/version.h"
#include "sql/bind/routine_internal.h"
#include "sql/bind/user_cast.h"
#include "sql/catalog/named.h"
#include "sql/bind/grouping_sets.h"
#include "sql/bind/row_equality.h"
#include "sql/func/aggregate/aggregate_hypothetical.h"

/* Function calls: PostgreSQL 15 section 10.3 and the rules of section 4.2.7 for aggregates. */

/* A function that may be meant, with its arguments laid out as the call has them. */
struct match {
    const struct function *fn;
    uint32_t              *types;    /* of the call's arguments, in the call's order */
    int                   *places;   /* which parameter each argument of the call is */
    bool                   expanded; /* arguments from arg_count - 1 on form the variadic array */
    int                    rank;     /* of its schema in the search path */
    bool                   is_ambiguous; /* another function of that schema takes the same types */
};

struct call {
    const PgQuery__FuncCall *n;
    const char              *name;   /* last part */
    const char              *schema; /* NULL: none was written */
    const char              *shown;  /* all parts */
    size_t                   count;
    struct expr            **args;
    const char             **names; /* NULL: positional */
    uint32_t                *types;
    size_t                   named_count;
    bool                     is_statement; /* CALL */
    bool is_internal; /* the binder has made it, and means a built-in function */
};

static uint32_t element_type(uint32_t array)
{
    const struct type *t;

    switch (array) {
    case OID_ANY:
        return OID_ANY;
    case OID_ANYARRAY:
        return OID_ANYELEMENT;
    case OID_ANYCOMPATIBLEARRAY:
        return OID_ANYCOMPATIBLE;
    default:
        t = type_by_oid(array);
        return t == NULL ? 0 : t->element_oid;
    }
}

static int parameter_named(const struct function *f, const char *name)
{
    for (int i = 0; f->arg_names != NULL && i < f->arg_count; i++)
        if (f->arg_names[i] != NULL && strcmp(f->arg_names[i], name) == 0)
            return i;
    return -1;
}

/* Place named arguments; the parameters left out must have defaults. */
static bool match_named(const struct call *c, const struct function *f, struct match *m)
{
    uint8_t used[FUNCTION_ARGS_MAX] = {0};

    if (f->user != NULL && f->variadic && !c->n->func_variadic)
        return false;
    for (size_t i = 0; i < c->count; i++) {
        int place = c->names[i] == NULL ? (int)i : parameter_named(f, c->names[i]);

        if (place < 0 || place >= f->arg_count || used[place])
            return false;
        used[place] = 1;
        m->places[i] = place;
        m->types[i] = f->arg_types[place];
    }
    for (int i = 0; i < f->arg_count - f->default_count; i++)
        if (!used[i])
            return false;
    return true;
}

static bool match_positional(const struct call *c, const struct function *f, bool expand,
                             struct match *m)
{
    size_t required = (size_t)f->arg_count - f->default_count;

    if (expand) {
        if (!f->variadic || c->n->func_variadic || c->count + 1 < f->arg_count ||
            (f->arg_types[f->arg_count - 1] == OID_ANY && c->count < f->arg_count))
            return false;
        if (c->count < f->arg_count) /* an empty variadic list needs a default in PostgreSQL */
            return false;
    } else if (c->count > f->arg_count || c->count < required) {
        return false;
    } else if (f->variadic && !c->n->func_variadic && f->arg_types[f->arg_count - 1] == OID_ANY) {
        return false; /* "any" takes arguments as they are; the expanded form is the only one */
    } else if (f->user != NULL) {
        if (f->variadic && !c->n->func_variadic && c->count == f->arg_count)
            return false;
    } else if (c->n->func_variadic && (!f->variadic || c->count != f->arg_count)) {
        return false;
    }
    for (size_t i = 0; i < c->count; i++) {
        bool in_array = expand && i + 1 >= f->arg_count;

        m->places[i] = (int)MIN(i, (size_t)f->arg_count - 1);
        m->types[i] = in_array ? element_type(f->arg_types[f->arg_count - 1]) : f->arg_types[i];
    }
    m->expanded = expand;
    return true;
}

/* Of two ways to read the same argument types, the earlier schema wins, and then the way without the
 * variadic array. */
static void add_match(struct match *m, size_t *count, const struct match *new, size_t args)
{
    for (struct match *old = m; old < m + *count; old++) {
        bool of_users = old->fn->user != NULL || new->fn->user != NULL;

        if (memcmp(old->types, new->types, args * sizeof *m->types) != 0 ||
            (!of_users && old->expanded == new->expanded))
            continue;
        if (new->rank < old->rank)
            *old = *new;
        else if (new->rank == old->rank &&new->expanded == old->expanded)
            old->is_ambiguous = true;
        return;
    }
    m[(*count)++] = *new;
}

static size_t gather_matches(struct binder *b, const struct call *c,
                             const struct ranked_functions *fns, struct match **out)
{
    size_t        count = 0;
    struct match *m = ARENA_ARRAY(b->a, struct match, fns->count * 2 + 1);

    for (size_t i = 0; i < fns->count * 2; i++) {
        const struct function *f = fns->items[i % fns->count];
        struct match new = {.fn = f, .rank = fns->ranks[i % fns->count]};
        bool ok;

        new.types = ARENA_ARRAY(b->a, uint32_t, c->count + 1);
        new.places = ARENA_ARRAY(b->a, int, c->count + 1);
        if (c->named_count > 0)
            ok = i < fns->count && match_named(c, f, &new);
        else
            ok = match_positional(c, f, i >= fns->count, &new);
        if (ok)
            add_match(m, &count, &new, c->count);
    }
    *out = m;
    return count;
}

static const char *signature(struct binder *b, const struct call *c)
{
    const char *text = arena_printf(b->a, "%s(", c->shown);

    for (size_t i = 0; i < c->count; i++)
        text = arena_printf(b->a, "%s%s%s%s%s", text, i > 0 ? ", " : "",
                            c->names[i] != NULL ? c->names[i] : "",
                            c->names[i] != NULL ? " => " : "", type_text(b, c->types[i]));
    return arena_printf(b->a, "%s)", text);
}

static status no_such_function(struct binder *b, const struct call *c, bool ambiguous)
{
    const char *noun = c->is_statement ? "procedure" : "function";
    status      st;

    if (ambiguous)
        st = status_hint(
            status_new(ST_AMBIGUOUS_FUNCTION, "%s %s is not unique", noun, signature(b, c)),
            "Could not choose a best candidate %s. You might need to add explicit type casts.",
            noun);
    else if (c->is_statement)
        st = status_hint(
            status_new(ST_UNDEFINED_FUNCTION, "procedure %s does not exist", signature(b, c)),
            "No procedure matches the given name and argument types. You might need to add "
            "explicit type casts.");
    else
        st = status_hint(
            status_new(ST_UNDEFINED_FUNCTION, "function %s does not exist", signature(b, c)),
            c->n->agg_within_group || c->n->n_agg_order == 0
                ? "No function matches the given name and argument types. You might need to add "
                  "explicit type casts."
                : "No aggregate function matches the given name and argument types. Perhaps you "
                  "misplaced ORDER BY; ORDER BY must appear after all regular arguments of the "
                  "aggregate.");
    return binder_at(b, c->n->location, st);
}

/* typename(x) is a cast when that takes no function of its own. */
static status call_as_cast(struct scope *s, const struct call *c, struct expr **out)
{
    struct binder         *b = s->b;
    const struct type     *t = type_by_name(slice_cstr(c->name));
    const struct cast_def *def;
    enum coercion          found;

    *out = NULL;
    if (c->count != 1 || c->named_count > 0 || t == NULL || t->kind != 'b' || c->n->agg_star ||
        !catalog_builtin_is_in(b->c->catalog, t->oid, c->schema))
        return STATUS_OK;
    if (c->types[0] == OID_UNKNOWN)
        found = COERCION_RELABEL;
    else /* stored text has a user's cast never in this form, but may call a function of that name */
        found = coercion_find(binder_reads_stored(b) ? NULL : b, t->oid, c->types[0], CAST_EXPLICIT,
                              &def);
    if (found != COERCION_RELABEL &&
        !(found == COERCION_IO && !(type_is_record(c->types[0]) && t->category == 'S')))
        return STATUS_OK;
    return coerce_to_target(b, c->args[0], t->oid, -1, CAST_EXPLICIT, false, c->n->location, out);
}

/* The search for a type asks other nodes. A call of a built-in function does that only before it fails. */
static bool may_name_user_type(const struct call *c, bool is_last_try)
{
    size_t built_in;

    (void)functions_by_name(slice_cstr(c->name), &built_in);
    return c->n->n_funcname > 0 && c->n->n_args == c->count && (built_in == 0 || is_last_try);
}

/* As candidate_filter(), where the row of a child may stand for one of its ancestor. */
static size_t filter_by_ancestors(struct binder *b, const struct call *c, const struct match *m,
                                  size_t count, struct candidate *out)
{
    uint32_t *types = ARENA_ARRAY(b->a, uint32_t, c->count + 1);
    size_t    left = 0;

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < c->count; k++)
            types[k] =
                row_type_descends(b->c, c->types[k], m[i].types[k]) ? m[i].types[k] : c->types[k];
        if (can_coerce(b, c->count, types, m[i].types, CAST_IMPLICIT))
            out[left++] = (struct candidate){&m[i], m[i].types};
    }
    return left;
}

static status choose_among(struct scope *s, const struct call *c, bool is_last_try,
                           const struct match **out, struct expr **as_cast)
{
    struct binder          *b = s->b;
    struct match           *m;
    struct ranked_functions fns;
    size_t                  count, left;
    struct candidate       *candidates;
    const struct candidate *best;

    *out = NULL;
    TRY_RETURN(functions_and_routines(b, c->is_internal ? "pg_catalog" : c->schema, c->name,
                                      is_last_try, &fns));
    count = gather_matches(b, c, &fns, &m);
    candidates = ARENA_ARRAY(b->a, struct candidate, count + 1);
    for (size_t i = 0; i < count; i++) {
        if (memcmp(m[i].types, c->types, c->count * sizeof *m->types) == 0) {
            *out = &m[i];
            return STATUS_OK;
        }
        candidates[i] = (struct candidate){&m[i], m[i].types};
    }
    TRY_RETURN(call_as_cast(s, c, as_cast));
    if (*as_cast == NULL && may_name_user_type(c, is_last_try))
        TRY_RETURN(bind_user_type_call(b, c->n, c->args, as_cast));
    if (*as_cast != NULL)
        return STATUS_OK;
    left = candidate_filter(b, candidates, count, c->types, c->count);
    if (left == 0 && is_last_try)
        left = filter_by_ancestors(b, c, m, count, candidates);
    if (left == 0)
        return no_such_function(b, c, false);
    best = left == 1 ? &candidates[0] : candidate_select(b, candidates, left, c->types, c->count);
    if (best == NULL)
        return no_such_function(b, c, true);
    *out = best->what;
    return STATUS_OK;
}

/* A call of a built-in function does not ask other nodes for new overloads, unless it would fail. */
static status choose(struct scope *s, const struct call *c, const struct match **out,
                     struct expr **as_cast)
{
    status st = choose_among(s, c, false, out, as_cast);

    if (status_code(st) == ST_UNDEFINED_FUNCTION || status_code(st) == ST_AMBIGUOUS_FUNCTION) {
        st_clear(st);
        st = choose_among(s, c, true, out, as_cast);
    }
    return st_ok(st) && *out != NULL && (*out)->is_ambiguous ? no_such_function(s->b, c, true) : st;
}

/* ---- arguments ---- */

/* The variadic parameter's arguments as one ARRAY[]. */
static struct expr *array_of_rest(struct binder *b, struct expr **args, size_t count,
                                  uint32_t element)
{
    const struct type *t = type_by_oid(element);
    struct expr       *e;

    e = expr_new(b->a, EXPR_ARRAY, t == NULL ? 0 : t->array_oid, -1,
                 count > 0 ? args[0]->location : -1);
    e->list.args = args;
    e->list.count = count;
    return e;
}

/* The call with the defaults of a user's function behind its own arguments: they help to decide
 * polymorphic types. */
static status add_defaults(struct binder *b, struct call *c, struct match *m)
{
    const struct function *f = m->fn;
    struct call            written = *c;
    struct match           matched = *m;
    bool                   is_given[FUNCTION_ARGS_MAX] = {0};

    c->args = ARENA_ARRAY(b->a, struct expr *, f->arg_count);
    c->types = ARENA_ARRAY(b->a, uint32_t, f->arg_count);
    m->types = ARENA_ARRAY(b->a, uint32_t, f->arg_count);
    m->places = ARENA_ARRAY(b->a, int, f->arg_count);
    for (size_t i = 0; i < written.count; i++) {
        c->args[i] = written.args[i];
        m->places[i] = matched.places[i];
        is_given[m->places[i]] = true;
    }
    for (size_t place = 0; place < f->arg_count; place++) {
        if (is_given[place])
            continue;
        TRY_RETURN(routine_default(b, f, place, &c->args[c->count]));
        m->places[c->count++] = (int)place;
    }
    for (size_t i = 0; i < c->count; i++) {
        c->types[i] = c->args[i]->type;
        m->types[i] = f->arg_types[m->places[i]];
    }
    return STATUS_OK;
}

/* Coerced arguments in the function's order, defaults filled in. */
static status lay_out_arguments(struct binder *b, const struct call *c, const struct match *m,
                                uint32_t *result, struct expr ***out, size_t *out_count)
{
    const struct function *f = m->fn;
    struct expr          **args = ARENA_ARRAY(b->a, struct expr *, f->arg_count + c->count + 1);
    uint32_t              *declared = ARENA_ARRAY(b->a, uint32_t, c->count + 1);
    bool                   any = m->expanded && f->arg_types[f->arg_count - 1] == OID_ANY;

    memcpy(declared, m->types, c->count * sizeof *declared);
    TRY_RETURN(polymorphic_resolve(b, c->types, declared, c->count, result));
    for (size_t i = 0; i < c->count; i++) {
        size_t at = m->expanded ? i : (size_t)m->places[i];

        if (function_is_hypothetical(f)) { /* its pairs of arguments decide their types */
            args[at] = c->args[i];
            continue;
        }
        /* A bare literal given to "any" is text, as PostgreSQL's functions take it for. */
        TRY_RETURN(coerce_type(b, c->args[i], declared[i], -1, CAST_IMPLICIT, true,
                               c->args[i]->location, &args[at]));
    }
    *out = args;
    *out_count = any ? c->count : f->arg_count;
    if (m->expanded && !any) {
        size_t        first = (size_t)f->arg_count - 1;
        struct expr **rest = ARENA_ARRAY(b->a, struct expr *, c->count - first);

        memcpy(rest, args + first, (c->count - first) * sizeof *rest);
        args[first] = array_of_rest(b, rest, c->count - first, declared[first]);
        return STATUS_OK;
    }
    for (size_t i = 0; i < f->arg_count && !m->expanded; i++) {
        size_t first_default = (size_t)f->arg_count - f->default_count;

        if (args[i] == NULL && i >= first_default && f->defaults != NULL)
            args[i] = expr_const(b->a, f->arg_types[i], f->defaults[i - first_default], -1);
        else if (args[i] == NULL)
            args[i] = expr_null(b->a, f->arg_types[i], -1);
    }
    return STATUS_OK;
}

static bool merge_collation(struct expr **arg, void *ctx)
{
    uint32_t *found = ctx;

    if ((*arg)->collation != 0 && (*found == 0 || *found == OID_COLLATION_DEFAULT))
        *found = (*arg)->collation;
    return true;
}

static uint32_t collation_of(struct expr **args, size_t count)
{
    uint32_t found = 0;

    for (size_t i = 0; i < count; i++)
        merge_collation(&args[i], &found);
    return found;
}

/* ---- what the syntax allows for which kind ---- */

static status wrong_kind(struct binder *b, const struct call *c, const char *what)
{
    return binder_at(b, c->n->location,
                     status_new(ST_WRONG_OBJECT_TYPE,
                                "%s specified, but %s is not an aggregate function", what,
                                c->shown));
}

static status check_plain_call(struct binder *b, const struct call *c)
{
    const PgQuery__FuncCall *n = c->n;

    if (n->agg_star)
        return wrong_kind(b, c, arena_printf(b->a, "%s(*)", c->shown));
    if (n->agg_distinct)
        return wrong_kind(b, c, "DISTINCT");
    if (n->agg_within_group)
        return wrong_kind(b, c, "WITHIN GROUP");
    if (n->n_agg_order > 0)
        return wrong_kind(b, c, "ORDER BY");
    if (n->agg_filter != NULL)
        return wrong_kind(b, c, "FILTER");
    if (n->over != NULL)
        return binder_at(b, n->location,
                         status_new(ST_WRONG_OBJECT_TYPE,
                                    "OVER specified, but %s is not a window function nor an "
                                    "aggregate function",
                                    c->shown));
    return STATUS_OK;
}

static status check_set_allowed(struct scope *s, const struct call *c)
{
    if (s->in_aggregate)
        return binder_at(
            s->b, c->n->location,
            status_hint(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "aggregate function calls cannot contain set-returning function calls"),
                "You might be able to move the set-returning function into a LATERAL FROM item."));
    if (clause_allows_sets(s->clause)) {
        if (s->q != NULL && s->clause != CLAUSE_FROM_FUNCTION)
            s->q->has_set_calls = true;
        return STATUS_OK;
    }
    return binder_at(s->b, c->n->location,
                     status_new(ST_FEATURE_NOT_SUPPORTED,
                                "set-returning functions are not allowed in %s",
                                clause_aggregate_name(s->clause)));
}

/* ---- aggregates ---- */

/* The innermost queries that an aggregate's columns, and the aggregates in it, are of: how many
 * levels out, -1: none. */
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

/* An aggregate belongs to the innermost query that one of its columns is from, which may be around
 * the one it is written in. */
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
    if (level != level_within_action(s, level) && s->b->view == NULL) /* a new rule */
        TRY_RETURN(gate_require(catalog_view_txns(s->b->c->catalog), GATE_FOURTH_QUERIES));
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

/* An argument as it was written; what the function wants it cast to does not count. */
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
        return no_such_function(b, c, false);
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

/* The arguments behind the direct ones are what the rows are ordered by. */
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

static status make_window_call(struct scope *s, const struct call *c, const struct function *f,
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

static status make_aggregate(struct scope *s, const struct call *c, const struct function *f,
                             struct expr **args, size_t count, uint32_t result, struct expr **out)
{
    const PgQuery__FuncCall *n = c->n;
    struct binder           *b = s->b;
    struct expr             *e;

    TRY_RETURN(check_within_group(b, c, f));
    if (c->count == 0 && !n->agg_star)
        return binder_at(b, n->location,
                         status_new(ST_WRONG_OBJECT_TYPE,
                                    "%s(*) must be used to call a parameterless aggregate function",
                                    c->shown));
    if (f->returns_set)
        return binder_unsupported(b, n->location, "aggregates may not return sets");
    for (size_t i = 0; f->user != NULL && n->over == NULL && i < count; i++)
        if (expr_contains(args[i], EXPR_SET_CALL))
            return binder_unsupported(
                b, args[i]->location,
                "aggregate function calls cannot contain set-returning function calls");
    s->in_aggregate |= f->user != NULL && n->over == NULL; /* for its ORDER BY */
    if (n->over != NULL)
        return make_window_call(s, c, f, args, count, result, out);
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

/* ---- the call ---- */

/* "{? = call f(?)}" of JDBC has become f($1, $2), the result's place being a parameter of type
 * void: PostgreSQL 15 leaves such parameters out, too (parse_func.c). */
static void drop_void_parameters(struct call *c)
{
    size_t kept = 0;

    for (size_t i = 0; i < c->count; i++) {
        if (c->args[i]->kind == EXPR_PARAM && c->types[i] == OID_VOID)
            continue;
        c->args[kept] = c->args[i];
        c->names[kept] = c->names[i];
        c->types[kept++] = c->types[i];
    }
    c->count = kept;
}

static status check_name_once(struct binder *b, const struct call *c, const char *name,
                              int location)
{
    for (size_t i = 0; i < c->count; i++)
        if (c->names[i] != NULL && strcmp(c->names[i], name) == 0)
            return binder_at(
                b, location,
                status_new(ST_SYNTAX_ERROR, "argument name \"%s\" used more than once", name));
    return STATUS_OK;
}

static status bind_arguments(struct scope *s, struct call *c)
{
    struct binder *b = s->b;

    c->count = c->n->n_args + (c->n->agg_within_group ? c->n->n_agg_order : 0);
    if (c->count > FUNCTION_ARGS_MAX)
        return binder_at(b, c->n->location,
                         status_new(ST_TOO_MANY_ARGUMENTS,
                                    "cannot pass more than %d arguments to a function",
                                    FUNCTION_ARGS_MAX));
    c->args = ARENA_ARRAY(b->a, struct expr *, c->count + 1);
    c->names = ARENA_ARRAY(b->a, const char *, c->count + 1);
    c->types = ARENA_ARRAY(b->a, uint32_t, c->count + 1);
    for (size_t i = 0; i < c->count; i++) {
        const PgQuery__Node *arg =
            i < c->n->n_args ? c->n->args[i] : c->n->agg_order[i - c->n->n_args]->sort_by->node;

        if (arg->node_case == NODE(NAMED_ARG_EXPR)) {
            TRY_RETURN(
                check_name_once(b, c, arg->named_arg_expr->name, arg->named_arg_expr->location));
            c->names[i] = arg->named_arg_expr->name;
            c->named_count++;
            arg = arg->named_arg_expr->arg;
        } else if (c->named_count > 0) {
            return binder_at(
                b, node_location(arg),
                status_new(ST_SYNTAX_ERROR, "positional argument cannot follow named argument"));
        }
        TRY_RETURN(bind_expr(s, arg, &c->args[i]));
        c->types[i] = c->args[i]->type;
    }
    drop_void_parameters(c);
    return STATUS_OK;
}

/* f(VARIADIC x) of a function that takes anything: x must be an array all the same. */
static status check_variadic_array(struct binder *b, const struct call *c, const struct function *f)
{
    const struct type *t;

    if (!c->n->func_variadic || c->count == 0 || f->arg_types[f->arg_count - 1] != OID_ANY)
        return STATUS_OK;
    t = type_by_oid(c->types[c->count - 1]);
    if (t != NULL && t->element_oid != 0 && t->category == 'A')
        return STATUS_OK;
    return binder_at(b, c->args[c->count - 1]->location,
                     status_new(ST_DATATYPE_MISMATCH, "VARIADIC argument must be an array"));
}

/* Functions over the catalog take the OID or the name of an object, and read it without a hold. */
static bool may_read_catalog(const struct function *f)
{
    for (size_t i = 0; f->volatility != VOLATILITY_IMMUTABLE && i < f->arg_count; i++) {
        uint32_t type = f->arg_types[i];

        if (type == OID_OID || type == OID_REGCLASS || type == OID_NAME || type == OID_TEXT)
            return true;
    }
    return false;
}

static status check_procedure(struct binder *b, const struct call *c, const struct function *f)
{
    bool is_procedure = f != NULL && f->user != NULL && f->user->routine->kind == ROUTINE_PROCEDURE;

    if (is_procedure == c->is_statement)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_OBJECT_TYPE, "%s is %sa procedure", signature(b, c),
                                  is_procedure ? "" : "not "),
                       is_procedure ? "To call a procedure, use CALL."
                                    : "To call a function, use SELECT.");
}

static status lay_out_for_user(struct binder *b, struct call c, struct match m, uint32_t *result,
                               struct expr ***args, size_t *count, const struct function **f)
{
    if (c.count < m.fn->arg_count)
        TRY_RETURN(add_defaults(b, &c, &m));
    TRY_RETURN(lay_out_arguments(b, &c, &m, result, args, count));
    if (m.expanded && (*args)[*count - 1]->type == 0)
        return status_new(ST_UNDEFINED_OBJECT, "could not find array type for data type %s",
                          type_text(b, (*args)[*count - 1]->list.args[0]->type));
    return routine_specialize(b, m.fn, *args, f);
}

static status make_call(struct scope *s, const struct call *c, const struct match *m,
                        struct expr **out)
{
    const struct function *f = m->fn;
    uint32_t               result = f->result_type;
    struct expr          **args, *e;
    size_t                 count;

    TRY_RETURN(check_procedure(s->b, c, f));
    TRY_RETURN(check_variadic_array(s->b, c, f));
    TRY_RETURN(f->user != NULL ? lay_out_for_user(s->b, *c, *m, &result, &args, &count, &f)
                               : lay_out_arguments(s->b, c, m, &result, &args, &count));
    if (f->kind == FUNCTION_AGGREGATE)
        return make_aggregate(s, c, f, args, count, result, out);
    if (f->kind == FUNCTION_WINDOW) {
        if (c->n->over != NULL && c->n->agg_within_group)
            return wrong_kind(s->b, c, "WITHIN GROUP");
        if (c->n->over != NULL)
            return make_window_call(s, c, f, args, count, result, out);
        return binder_at(s->b, c->n->location,
                         status_new(ST_WRONG_OBJECT_TYPE,
                                    "window function %s requires an OVER clause", c->shown));
    }
    TRY_RETURN(check_plain_call(s->b, c));
    if (may_read_catalog(f) && s->b->c->catalog != NULL)
        TRY_RETURN(catalog_view_prove(s->b->c->catalog));
    if (f->returns_set)
        TRY_RETURN(check_set_allowed(s, c));
    e = expr_new(s->b->a, f->returns_set ? EXPR_SET_CALL : EXPR_CALL, result, -1, c->n->location);
    e->call.fn = f;
    e->call.args = args;
    e->call.arg_count = count;
    e->call.variadic_array =
        f->user != NULL ? f->variadic && c->count >= count : c->n->func_variadic;
    if (!m->expanded && (c->named_count > 0 || c->count < count)) {
        e->call.written = m->places;
        e->call.written_count = c->count;
        e->call.named = c->named_count;
    }
    if (f->user != NULL && count == 1 && !f->returns_set) {
        e->call.is_cast = stored_field_number(c->name) != 0;
        e->call.is_implicit = stored_field_number(c->name) == STORED_CAST_IMPLICIT;
    }
    e->call.sql_syntax = c->n->funcformat == PG_QUERY__COERCION_FORM__COERCE_SQL_SYNTAX;
    if (e->collation != 0) {
        uint32_t of_arguments = 0;

        walk_collation_inputs(e, merge_collation, &of_arguments);
        e->collation = of_arguments != 0 ? of_arguments : e->collation;
    }
    *out = e;
    return STATUS_OK;
}

static status check_schema(struct scope *s, const char *schema)
{
    const struct schema_desc *d = NULL;

    if (strcmp(schema, "pg_catalog") == 0 || strcmp(schema, "information_schema") == 0 ||
        stored_object_oid(schema) != 0)
        return STATUS_OK;
    if (s->b->c->catalog != NULL)
        TRY_RETURN(catalog_schema_by_name(s->b->c->catalog, schema, &d));
    return d != NULL ? STATUS_OK
                     : status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", schema);
}

/* A stored text has a routine's OID in the place of its name. */
static const char *shown_name(struct binder *b, const PgQuery__FuncCall *n)
{
    uint32_t                 oid = stored_object_oid(node_string(n->funcname[n->n_funcname - 1]));
    const struct named_desc *routine =
        oid != 0 && b->c->catalog != NULL ? catalog_peek_named(b->c->catalog, oid) : NULL;

    return routine != NULL ? arena_strdup(b->a, routine->name)
                           : names_join(b->a, n->funcname, n->n_funcname);
}

static status bind_written_call(struct scope *s, const PgQuery__FuncCall *n, bool is_statement,
                                struct expr **out)
{
    struct call         c = {.n = n, .is_statement = is_statement};
    const struct match *m;
    struct expr        *as_cast = NULL;
    bool                was_in_aggregate = s->in_aggregate, is_aggregate = false;
    size_t              fn_count = 0;
    status              st;

    c.name = node_string(n->funcname[n->n_funcname - 1]);
    c.shown = shown_name(s->b, n);
    c.schema = n->n_funcname > 1 ? node_string(n->funcname[n->n_funcname - 2]) : NULL;
    const struct function *const *fns = functions_by_name(slice_cstr(c.name), &fn_count);

    is_aggregate = n->over == NULL && fn_count > 0 &&
                   (n->agg_within_group || fns[0]->kind == FUNCTION_AGGREGATE);
    s->in_aggregate = was_in_aggregate || is_aggregate;
    st = bind_arguments(s, &c);
    if (st_ok(st) && n->n_funcname > 1)
        st = check_schema(s, c.schema);
    if (st_ok(st))
        st = choose(s, &c, &m, &as_cast);
    if (!is_aggregate)
        s->in_aggregate = was_in_aggregate;
    if (st_ok(st) && as_cast != NULL) {
        *out = as_cast;
        st = check_procedure(s->b, &c, NULL);
    } else if (st_ok(st))
        st = make_call(s, &c, m, out);
    s->in_aggregate = was_in_aggregate;
    return binder_at(s->b, n->location, st);
}

status bind_func_call(struct scope *s, const PgQuery__FuncCall *n, struct expr **out)
{
    return bind_written_call(s, n, false, out);
}

status bind_call_statement(struct scope *s, const PgQuery__FuncCall *n, struct expr **out)
{
    return bind_written_call(s, n, true, out);
}

status choose_support_function(struct binder *b, PgQuery__Node *const *name, size_t name_count,
                               uint32_t *types, size_t count, const struct function **out)
{
    PgQuery__FuncCall   n = PG_QUERY__FUNC_CALL__INIT;
    struct call         c = {.n = &n,
                             .name = node_string(name[name_count - 1]),
                             .schema = name_count > 1 ? node_string(name[name_count - 2]) : NULL,
                             .shown = names_join(b->a, name, name_count),
                             .count = count,
                             .names = ARENA_ARRAY(b->a, const char *, count + 1),
                             .types = types};
    const struct match *m;
    struct expr        *as_cast = NULL;

    n.location = -1;
    n.agg_star = true; /* so that it is no cast */
    TRY_RETURN(choose(scope_new(b, NULL, QUERY_SELECT), &c, &m, &as_cast));
    *out = m->fn;
    if (m->fn->kind != FUNCTION_SCALAR || m->fn->arg_count != count || m->expanded ||
        (m->fn->user != NULL && m->fn->user->routine->kind != ROUTINE_FUNCTION))
        return no_such_function(b, &c, false);
    return m->fn->returns_set
               ? status_new(ST_DATATYPE_MISMATCH, "function %s returns a set", signature(b, &c))
               : STATUS_OK;
}

static status call_by_name(struct scope *s, const char *name, bool is_internal, struct expr **args,
                           size_t count, int location, struct expr **out)
{
    PgQuery__FuncCall   n = PG_QUERY__FUNC_CALL__INIT;
    struct call         c = {.n = &n,
                             .name = name,
                             .shown = name,
                             .count = count,
                             .args = args,
                             .is_internal = is_internal};
    const struct match *m;
    struct expr        *as_cast = NULL;

    n.location = location;
    c.names = ARENA_ARRAY(s->b->a, const char *, count + 1);
    c.types = ARENA_ARRAY(s->b->a, uint32_t, count + 1);
    for (size_t i = 0; i < count; i++)
        c.types[i] = args[i]->type;
    TRY_RETURN(choose(s, &c, &m, &as_cast));
    if (as_cast != NULL) {
        *out = as_cast;
        return STATUS_OK;
    }
    return make_call(s, &c, m, out);
}

status bind_call(struct scope *s, const char *name, struct expr **args, size_t count, int location,
                 struct expr **out)
{
    return call_by_name(s, name, true, args, count, location, out);
}

status bind_dotted_call(struct scope *s, const char *name, struct expr *arg, struct expr **out)
{
    struct expr **args = ARENA_NEW(s->b->a, struct expr *);

    args[0] = arg;
    return call_by_name(s, name, false, args, 1, arg->location, out);
}
