/* CREATE TYPE ... AS RANGE: two descriptors, the range and its multirange, which is a part of
 * it. */
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/named/operator.h"
#include "sql/ddl/named/routine.h"

enum {
    OPTION_SUBTYPE,
    OPTION_CLASS,
    OPTION_COLLATION,
    OPTION_CANONICAL,
    OPTION_DIFFERENCE,
    OPTION_MULTIRANGE,
    OPTIONS
};

static status read_options(const PgQuery__CreateRangeStmt *s, const PgQuery__Node **values)
{
    static const char *const names[OPTIONS] = {"subtype",      "subtype_opclass",
                                               "collation",    "canonical",
                                               "subtype_diff", "multirange_type_name"};

    for (size_t i = 0; i < s->n_params; i++) {
        const PgQuery__DefElem *e = s->params[i]->def_elem;
        size_t                  at = 0;

        while (at < OPTIONS && !ddl_equal(e->defname, names[at]))
            at++;
        if (at == OPTIONS)
            return status_new(ST_SYNTAX_ERROR, "type attribute \"%s\" not recognized", e->defname);
        if (values[at] != NULL)
            return status_new(ST_SYNTAX_ERROR, "conflicting or redundant options");
        if (e->arg == NULL || name_of_node(e->arg).name == NULL)
            return status_new(ST_SYNTAX_ERROR, "argument of %s must be a name", e->defname);
        values[at] = e->arg;
    }
    return values[OPTION_SUBTYPE] != NULL
               ? STATUS_OK
               : status_new(ST_SYNTAX_ERROR, "type attribute \"subtype\" is required");
}

static status find_subtype(const struct ddl *d, const PgQuery__Node *n, uint32_t *out)
{
    struct written_name name = name_of_node(n);
    int32_t             typmod;

    if (n->node_case == PG_QUERY__NODE__NODE_TYPE_NAME)
        TRY_RETURN(bind_type_name(d->c, n, d->text, out, &typmod));
    else
        TRY_RETURN(catalog_find_type(d->v, NULL, name.name, out));
    if (*out == 0)
        return status_new(ST_UNDEFINED_OBJECT, "type \"%s\" does not exist", name.name);
    if (type_by_oid(*out)->kind == TYPE_PSEUDO)
        return status_new(ST_DATATYPE_MISMATCH, "range subtype cannot be %s",
                          type_format(d->a, *out, -1));
    TRY_RETURN(ddl_check(d, ACL_ON_TYPE, *out, ACL_USAGE));
    TRY_RETURN(type_refuse_depth(d, *out));
    return index_refuse_unordered(d, *out);
}

/* Bounds are compared in the order of their type. */
static status check_order(const struct ddl *d, struct type_desc *t, const PgQuery__Node **values)
{
    const PgQuery__Node   *collation = values[OPTION_COLLATION];
    PgQuery__CollateClause clause = PG_QUERY__COLLATE_CLAUSE__INIT;

    if (values[OPTION_CLASS] != NULL)
        return ddl_unsupported("subtype_opclass is not supported");
    if (collation != NULL && !type_by_oid(t->over)->collatable)
        return status_new(ST_WRONG_OBJECT_TYPE,
                          "range collation specified but subtype does not support collation");
    if (collation != NULL && collation->node_case != PG_QUERY__NODE__NODE_TYPE_NAME)
        return status_new(ST_SYNTAX_ERROR, "argument of collation must be a name");
    if (collation != NULL) {
        clause.collname = collation->type_name->names;
        clause.n_collname = collation->type_name->n_names;
    }
    TRY_RETURN(column_collation(d, &clause, t->over, &t->collation));
    if (collation_default_locale(d->v, d->a) != NULL &&
        collate_follows_default(d->c, d->a, t->over, t->collation))
        return status_hint(
            ddl_unsupported("ranges that order by an ICU default collation are not supported"),
            "Use collation = \"C\".");
    return t->collation <= OID_COLLATION_POSIX
               ? STATUS_OK
               : ddl_unsupported("ranges that order by a language's collation are not supported");
}

/* A name that is written as a string can only be that of a built-in function. */
static status resolve_difference(const struct ddl *d, const PgQuery__Node **values,
                                 struct type_desc *t)
{
    const PgQuery__Node *n = values[OPTION_DIFFERENCE];
    PgQuery__Node        subtype = *values[OPTION_SUBTYPE];

    if (n->node_case == PG_QUERY__NODE__NODE_TYPE_NAME && subtype.node_case == n->node_case) {
        PgQuery__ObjectWithArgs written = PG_QUERY__OBJECT_WITH_ARGS__INIT;

        written.objname = n->type_name->names;
        written.n_objname = n->type_name->n_names;
        written.objargs = (PgQuery__Node *[]){&subtype, &subtype};
        written.n_objargs = 2;
        return routine_find(d, &written, PG_QUERY__OBJECT_TYPE__OBJECT_FUNCTION, &t->difference);
    }
    const char                   *name = name_of_node(n).name, *type = ddl_type_name(d, t->over);
    size_t                        count;
    const struct function *const *all = functions_by_name(slice_cstr(name), &count);

    for (size_t i = 0; i < count; i++)
        if (all[i]->arg_count == 2 && all[i]->arg_types[0] == t->over &&
            all[i]->arg_types[1] == t->over && all[i]->oid < OID_FIRST_EXTENSION)
            t->difference = all[i]->oid;
    return t->difference != 0 ? STATUS_OK
                              : status_new(ST_UNDEFINED_FUNCTION,
                                           "function %s(%s, %s) does not exist", name, type, type);
}

/* It affects no result, and is stored only for pg_range. */
static status find_difference(const struct ddl *d, const PgQuery__Node **values,
                              struct type_desc *t)
{
    TRY_RETURN(resolve_difference(d, values, t));
    const struct function *f = catalog_any_function(d->v, d->a, t->difference);
    const char            *must = f->result_type != OID_FLOAT8 ? "return type double precision"
                                  : f->volatility != VOLATILITY_IMMUTABLE ? "be immutable"
                                                                          : NULL;

    if (must != NULL)
        return status_new(ST_INVALID_OBJECT_DEFINITION, "range subtype diff function %s must %s",
                          name_of_node(values[OPTION_DIFFERENCE]).name, must);
    if (t->difference < OID_FIRST_USER)
        return STATUS_OK;
    return ddl_check(d, ACL_ON_FUNCTION, t->difference, ACL_EXECUTE);
}

/* floatrange gives floatmultirange, and span gives span_multirange. */
static const char *multirange_name(struct arena *a, const char *range)
{
    const char *word = strstr(range, "range");

    if (word == NULL)
        return object_name_make(a, range, NULL, "multirange");
    return object_name_make(a, arena_printf(a, "%.*smulti%s", (int)(word - range), range, word),
                            NULL, NULL);
}

static status create_multirange(const struct ddl *d, struct named_desc *range,
                                const PgQuery__Node *written)
{
    struct written_name name = {catalog_peek_schema(d->v, range->schema_oid)->name,
                                multirange_name(d->a, range->name)};
    struct named_need   of_range = {.kind = OBJECT_TYPE, .oid = range->oid, .is_part = true};
    struct named_desc  *n;

    name.schema = arena_strdup(d->a, name.schema);
    TRY_RETURN(
        named_begin(d, OBJECT_TYPE, written != NULL ? name_of_node(written) : name, false, &n));
    if (n->schema_oid == range->schema_oid && ddl_equal(n->name, range->name))
        return status_new(ST_DUPLICATE_OBJECT, "type \"%s\" already exists", n->name);
    n->type = (struct type_desc){
        .kind = TYPE_MULTIRANGE, .over = range->type.over, .partner = range->oid};
    n->needs = &of_range;
    n->need_count = 1;
    range->type.partner = n->oid;
    return catalog_put_named(d->v, n);
}

status ddl_create_range(const struct ddl *d, const PgQuery__CreateRangeStmt *s)
{
    const PgQuery__Node *values[OPTIONS] = {0};
    struct named_desc   *n;

    TRY_RETURN(named_begin(d, OBJECT_TYPE, name_of_parts(s->type_name, s->n_type_name), false, &n));
    n->type.kind = TYPE_RANGE;
    TRY_RETURN(read_options(s, values));
    TRY_RETURN(find_subtype(d, values[OPTION_SUBTYPE], &n->type.over));
    TRY_RETURN(check_order(d, &n->type, values));
    if (values[OPTION_CANONICAL] != NULL)
        return ddl_unsupported("canonical functions of ranges are not supported");
    if (values[OPTION_DIFFERENCE] != NULL)
        TRY_RETURN(find_difference(d, values, &n->type));
    TRY_RETURN(create_multirange(d, n, values[OPTION_MULTIRANGE]));
    return catalog_put_named(d->v, n);
}
