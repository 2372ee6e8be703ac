/* Function calls: PostgreSQL 15, section 10.3. */
#include "base/search.h"
#include "cluster/version.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/expressions/func_internal.h"
#include "sql/bind/inheritance.h"
#include "sql/bind/expressions/indirection.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/bind/expressions/user_cast.h"
#include "sql/catalog/named/named.h"
#include "sql/func/aggregate/aggregate_hypothetical.h"

/* A candidate function, with its parameters mapped to the call's arguments. */
struct match {
    const struct function *fn;
    uint32_t              *types;    /* of the call's arguments, in the call's order */
    int                   *places;   /* which parameter each argument of the call is */
    bool                   expanded; /* arguments from arg_count - 1 on form the variadic array */
    int                    rank;     /* of its schema in the search path */
    bool                   is_ambiguous; /* another function of that schema takes the same types */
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

/* Map named arguments to parameters. Omitted parameters must have defaults. */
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

/* If two candidates take the same argument types, the earlier schema wins, and then the one without
 * a variadic array. */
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
                             const struct ranked_functions *fns, bool with_recent,
                             struct match **out)
{
    size_t        count = 0;
    struct match *m = ARENA_ARRAY(b->a, struct match, fns->count * 2 + 1);

    for (size_t i = 0; i < fns->count * 2; i++) {
        const struct function *f = fns->items[i % fns->count];
        struct match new = {.fn = f, .rank = fns->ranks[i % fns->count]};
        bool ok;

        if (f->is_recent && !with_recent)
            continue;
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

status call_no_such_function(struct binder *b, const struct call *c, bool ambiguous)
{
    const char *noun = c->is_statement ? "procedure" : "function";
    status      st;

    if (ambiguous)
        st = status_hint(
            status_new(ST_AMBIGUOUS_FUNCTION, NAME_FMT " " NAME_FMT " is not unique", noun,
                       signature(b, c)),
            "Could not choose a best candidate %s. You might need to add explicit type casts.",
            noun);
    else if (c->is_statement)
        st = status_hint(
            status_new(ST_UNDEFINED_FUNCTION, "procedure " NAME_FMT " does not exist",
                       signature(b, c)),
            "No procedure matches the given name and argument types. You might need to add "
            "explicit type casts.");
    else
        st = status_hint(
            status_new(ST_UNDEFINED_FUNCTION, "function " NAME_FMT " does not exist",
                       signature(b, c)),
            c->n->agg_within_group || c->n->n_agg_order == 0
                ? "No function matches the given name and argument types. You might need to add "
                  "explicit type casts."
                : "No aggregate function matches the given name and argument types. Perhaps you "
                  "misplaced ORDER BY; ORDER BY must appear after all regular arguments of the "
                  "aggregate.");
    return binder_at(b, c->n->location, st);
}

/* typename(x) is a cast if the conversion needs no cast function. */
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
    else /* in a stored definition this is a function call, never a user-defined cast */
        found = coercion_find(binder_reads_stored(b) ? NULL : b, t->oid, c->types[0], CAST_EXPLICIT,
                              &def);
    if (found != COERCION_RELABEL &&
        !(found == COERCION_IO && !(type_is_record(c->types[0]) && t->category == 'S')))
        return STATUS_OK;
    return coerce_to_target(b, c->args[0], t->oid, -1, CAST_EXPLICIT, false, c->n->location, out);
}

/* Looking up a type contacts other nodes. A call of a built-in function does that only as a last
 * resort. */
static bool may_name_user_type(const struct call *c, bool is_last_try)
{
    size_t built_in;

    (void)functions_by_name(slice_cstr(c->name), &built_in);
    return c->n->n_funcname > 0 && c->n->n_args == c->count && (built_in == 0 || is_last_try);
}

/* Like candidate_filter(), but a child table's row may be passed for an ancestor's. */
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

/* Each search has more candidates than the one before. */
enum search { SEARCH_CACHED, SEARCH_VALIDATED, SEARCH_WITH_RECENT };

static status choose_among(struct scope *s, const struct call *c, enum search search,
                           const struct match **out, struct expr **as_cast)
{
    struct binder          *b = s->b;
    struct match           *m;
    struct ranked_functions fns;
    size_t                  count, left;
    struct candidate       *candidates;
    const struct candidate *best;
    bool                    is_last_try = search != SEARCH_CACHED;

    *out = NULL;
    TRY_RETURN(functions_and_routines(b, c->is_internal ? "pg_catalog" : c->schema, c->name,
                                      is_last_try, &fns));
    count = gather_matches(b, c, &fns, search == SEARCH_WITH_RECENT, &m);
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
        return call_no_such_function(b, c, false);
    best = left == 1 ? &candidates[0] : candidate_select(b, candidates, left, c->types, c->count);
    if (best == NULL)
        return call_no_such_function(b, c, true);
    *out = best->what;
    return STATUS_OK;
}

/* A call of a built-in function checks other nodes for new overloads only if it would otherwise
 * fail. Recent functions come last, so that they change no call that worked without them. */
static status choose(struct scope *s, const struct call *c, const struct match **out,
                     struct expr **as_cast)
{
    status st = choose_among(s, c, SEARCH_CACHED, out, as_cast);

    if (status_code(st) == ST_UNDEFINED_FUNCTION || status_code(st) == ST_AMBIGUOUS_FUNCTION) {
        st_clear(st);
        st = choose_among(s, c, SEARCH_VALIDATED, out, as_cast);
    }
    if (status_code(st) == ST_UNDEFINED_FUNCTION) {
        st_clear(st);
        st = choose_among(s, c, SEARCH_WITH_RECENT, out, as_cast);
    }
    return st_ok(st) && *out != NULL && (*out)->is_ambiguous ? call_no_such_function(s->b, c, true)
                                                             : st;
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

/* Append a user-defined function's default arguments to the call, because they help to resolve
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
        /* An untyped literal passed to "any" is text, as PostgreSQL's functions assume. */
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

        if (args[i] == NULL && i >= first_default && f->defaults != NULL &&
            (f->null_defaults >> (i - first_default) & 1) == 0)
            args[i] = expr_const(b->a, f->arg_types[i], f->defaults[i - first_default], -1);
        else if (args[i] == NULL)
            args[i] = expr_null(b->a, f->arg_types[i], -1);
    }
    return STATUS_OK;
}

bool call_merge_collation(struct expr **arg, void *ctx)
{
    uint32_t *found = ctx;

    if ((*arg)->collation != 0 && (*found == 0 || *found == OID_COLLATION_DEFAULT))
        *found = (*arg)->collation;
    return true;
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

status call_refuse_set_in_aggregate(struct binder *b, int location)
{
    return binder_at(
        b, location,
        status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "aggregate function calls cannot contain set-returning function calls"),
            "You might be able to move the set-returning function into a LATERAL FROM item."));
}

static status check_set_allowed(struct scope *s, const struct call *c)
{
    if (s->in_aggregate)
        return call_refuse_set_in_aggregate(s->b, c->n->location);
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

/* ---- the call ---- */

/* JDBC sends "{? = call f(?)}" as f($1, $2), with a parameter of type void for the result. Drop
 * such parameters, as PostgreSQL 15 does (parse_func.c). */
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

/* In f(VARIADIC x), x must be an array even if the function takes "any". */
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

/* Catalog functions take an object's OID or name, and read the object without locking it. */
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

    if (UNLIKELY(f->since != 0) && !binder_reads_stored(s->b))
        TRY_RETURN(version_require(catalog_view_txns(s->b->c->catalog), f->since, f->name));
    TRY_RETURN(check_procedure(s->b, c, f));
    TRY_RETURN(check_variadic_array(s->b, c, f));
    TRY_RETURN(f->user != NULL ? lay_out_for_user(s->b, *c, *m, &result, &args, &count, &f)
                               : lay_out_arguments(s->b, c, m, &result, &args, &count));
    if (f->kind == FUNCTION_AGGREGATE)
        return call_make_aggregate(s, c, f, args, count, result, out);
    if (f->kind == FUNCTION_WINDOW) {
        if (c->n->over != NULL && c->n->agg_within_group)
            return wrong_kind(s->b, c, "WITHIN GROUP");
        if (c->n->over != NULL)
            return call_make_window(s, c, f, args, count, result, out);
        return binder_at(s->b, c->n->location,
                         status_new(ST_WRONG_OBJECT_TYPE,
                                    "window function %s requires an OVER clause", c->shown));
    }
    TRY_RETURN(check_plain_call(s->b, c));
    if (may_read_catalog(f) && s->b->c->catalog != NULL)
        TRY_RETURN(catalog_view_validate(s->b->c->catalog));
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

        walk_collation_inputs(e, call_merge_collation, &of_arguments);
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

/* A stored definition has a routine's OID instead of its name. */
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

    is_aggregate = n->over == NULL && fn_count > 0 && !fns[0]->is_recent &&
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
    n.agg_star = true; /* so that it is not taken for a cast */
    TRY_RETURN(choose(scope_new(b, NULL, QUERY_SELECT), &c, &m, &as_cast));
    *out = m->fn;
    if (m->fn->kind != FUNCTION_SCALAR || m->fn->arg_count != count || m->expanded ||
        (m->fn->user != NULL && m->fn->user->routine->kind != ROUTINE_FUNCTION))
        return call_no_such_function(b, &c, false);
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
