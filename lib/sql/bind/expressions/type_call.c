/* Function call syntax that is not a function call: mood('ok'), floatrange(1, 2), name(person). */
#include "sql/bind/expressions/indirection.h"
#include "sql/catalog/change.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/named/types.h"
#include "sql/types/standard_domains.h"

/* The constructors of numrange and nummultirange work for any range, because they use the call's
 * result type. */
enum {
    FUNCTION_RANGE = 3844,
    FUNCTION_RANGE_WITH_BOUNDS = 3845,
    FUNCTION_NO_RANGES = 4283,
    FUNCTION_ONE_RANGE = 4284,
    FUNCTION_SOME_RANGES = 4285,
};

static bool is_plain(const PgQuery__FuncCall *n)
{
    for (size_t i = 0; i < n->n_args; i++)
        if (n->args[i]->node_case == NODE(NAMED_ARG_EXPR))
            return false;
    return !n->agg_star && !n->agg_distinct && n->n_agg_order == 0 && n->agg_filter == NULL &&
           n->over == NULL;
}

/* func.c handles the other built-in types. */
static bool is_callable(uint32_t type)
{
    return type_oid_is_user(type) || type_is_builtin_domain(type);
}

static status coerce_all(struct binder *b, struct expr **args, size_t count, uint32_t type)
{
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(coerce_type(b, args[i], type, -1, CAST_IMPLICIT, true, -1, &args[i]));
    return STATUS_OK;
}

static struct expr *constructor(struct binder *b, const PgQuery__FuncCall *n, const struct type *t,
                                uint32_t function, struct expr **args, size_t count)
{
    struct expr *e = expr_new(b->a, EXPR_CALL, t->oid, -1, n->location);

    e->call.fn = function_by_oid(function);
    e->call.args = args;
    e->call.arg_count = count;
    e->call.variadic_array = n->func_variadic;
    e->call.is_constructor = true;
    return e;
}

static status construct_range(struct binder *b, const PgQuery__FuncCall *n, const struct type *t,
                              struct expr **args, struct expr **out)
{
    size_t count = n->n_args;

    if (n->func_variadic || (count != 2 && count != 3) ||
        !verify_common_type(b, t->subtype_oid, args, 2) ||
        !verify_common_type(b, OID_TEXT, args + 2, count - 2))
        return STATUS_OK;
    TRY_RETURN(coerce_all(b, args, 2, t->subtype_oid));
    TRY_RETURN(coerce_all(b, args + 2, count - 2, OID_TEXT));
    *out =
        constructor(b, n, t, count == 2 ? FUNCTION_RANGE : FUNCTION_RANGE_WITH_BOUNDS, args, count);
    return STATUS_OK;
}

static status construct_multirange(struct binder *b, const PgQuery__FuncCall *n,
                                   const struct type *t, struct expr **args, struct expr **out)
{
    uint32_t      array = type_by_oid(t->range_oid)->array_oid;
    uint32_t      wanted = n->func_variadic ? array : t->range_oid;
    size_t        count = n->n_args;
    struct expr **list = ARENA_ARRAY(b->a, struct expr *, 1);

    if (!verify_common_type(b, wanted, args, count) || (n->func_variadic && count != 1))
        return STATUS_OK;
    TRY_RETURN(coerce_all(b, args, count, wanted));
    list[0] = args[0];
    if (count > 1) {
        list[0] = expr_new(b->a, EXPR_ARRAY, array, -1, n->location);
        list[0]->list.args = args;
        list[0]->list.count = count;
    }
    *out = constructor(b, n, t,
                       count > 1 || n->func_variadic ? FUNCTION_SOME_RANGES
                       : count == 1                  ? FUNCTION_ONE_RANGE
                                                     : FUNCTION_NO_RANGES,
                       list, MIN(count, 1));
    return STATUS_OK;
}

/* type(x) is a cast if the conversion needs no cast function. */
static status call_type(struct binder *b, const PgQuery__FuncCall *n, const struct type *t,
                        struct expr **args, struct expr **out)
{
    const struct cast_def *def;
    enum coercion          found = COERCION_RELABEL;

    if (t->kind == TYPE_RANGE)
        TRY_RETURN(construct_range(b, n, t, args, out));
    if (t->kind == TYPE_MULTIRANGE && (n->n_args != 1 || args[0]->type != OID_UNKNOWN))
        TRY_RETURN(construct_multirange(b, n, t, args, out));
    if (*out != NULL || n->n_args != 1 || t->kind == TYPE_COMPOSITE)
        return STATUS_OK;
    if (args[0]->type != OID_UNKNOWN)
        found = coercion_find(b, t->oid, args[0]->type, CAST_EXPLICIT, &def);
    if (found != COERCION_RELABEL && found != COERCION_IO)
        return STATUS_OK;
    return coerce_to_target(b, args[0], t->oid, -1, CAST_EXPLICIT, false, n->location, out);
}

/* As a function, a temporary type is found only as pg_temp.name. *type is 0 if there is none. */
static status find_called_type(struct binder *b, const char *schema, const char *name,
                               uint32_t *type)
{
    struct catalog_view       *v = b->c->catalog;
    const struct schema_desc **path;
    const char               **names;
    struct type_place          place;
    size_t                     count;

    TRY_RETURN(catalog_find_type(v, schema, name, type));
    if (schema != NULL || !type_oid_is_user(*type) || stored_object_oid(name) != 0 ||
        !catalog_type_place(v, *type, &place) || place.schema_oid != catalog_temp_schema(v))
        return STATUS_OK;
    TRY_RETURN(catalog_search_path(v, b->a, true, &path, &count));
    names = ARENA_ARRAY(b->a, const char *, count + 1);
    for (size_t i = 0; i < count; i++)
        names[i] = path[i]->is_temporary ? NULL : arena_strdup(b->a, path[i]->name);
    *type = 0;
    for (size_t i = 0; i < count && *type == 0; i++)
        if (names[i] != NULL)
            TRY_RETURN(catalog_find_type(v, names[i], name, type));
    return STATUS_OK;
}

status bind_user_type_call(struct binder *b, const PgQuery__FuncCall *n, struct expr **args,
                           struct expr **out)
{
    const char *schema = n->n_funcname > 1 ? node_string(n->funcname[n->n_funcname - 2]) : NULL;
    uint32_t    type;

    *out = NULL;
    if (!is_plain(n))
        return STATUS_OK;
    TRY_RETURN(find_called_type(b, schema, node_string(n->funcname[n->n_funcname - 1]), &type));
    return is_callable(type) ? call_type(b, n, type_by_oid(type), args, out) : STATUS_OK;
}

/* *out stays NULL if the call has no such meaning either. An argument is bound a second time only
 * if it is a plain name or an error follows, because nested calls would double the work at each
 * level. */
static status bind_otherwise(struct scope *s, const PgQuery__FuncCall *n, struct expr **out)
{
    const char   *name = node_string(n->funcname[n->n_funcname - 1]);
    const char   *schema = n->n_funcname > 1 ? node_string(n->funcname[n->n_funcname - 2]) : NULL;
    bool          may_be_field = n->n_args == 1 && schema == NULL;
    struct expr **args;
    uint32_t      type;

    TRY_RETURN(find_called_type(s->b, schema, name, &type));
    if (type != 0)
        may_be_field = may_be_field && n->args[0]->node_case == NODE(COLUMN_REF);
    if (!is_callable(type) && !may_be_field)
        return STATUS_OK;
    TRY_RETURN(bind_exprs(s, n->args, n->n_args, &args));
    if (is_callable(type))
        TRY_RETURN(call_type(s->b, n, type_by_oid(type), args, out));
    if (*out == NULL && may_be_field && type_is_record(args[0]->type))
        st_clear(bind_field(s, args[0], name, out));
    return STATUS_OK;
}

status bind_any_call(struct scope *s, const PgQuery__FuncCall *n, struct expr **out)
{
    const char *name = node_string(n->funcname[n->n_funcname - 1]);
    size_t      functions;
    status      st;

    *out = NULL;
    (void)functions_by_name(slice_cstr(name), &functions);
    if (functions == 0 && s->b->c->catalog != NULL) {
        TRY_RETURN(catalog_view_validate(s->b->c->catalog));
        functions = catalog_knows_routine(s->b->c->catalog, name) || stored_object_oid(name) != 0;
    }
    if (functions == 0 && is_plain(n))
        TRY_RETURN(bind_otherwise(s, n, out));
    if (*out != NULL)
        return STATUS_OK;
    st = bind_func_call(s, n, out);
    if (status_code(st) != ST_UNDEFINED_FUNCTION || functions == 0 || !is_plain(n) ||
        n->n_args != 1 || n->args[0]->node_case != NODE(COLUMN_REF))
        return st;
    *out = NULL;
    st_clear(bind_otherwise(s, n, out));
    if (*out == NULL)
        return st;
    st_clear(st);
    return STATUS_OK;
}
