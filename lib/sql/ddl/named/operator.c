/* CREATE, ALTER and DROP OPERATOR. */
#include "sql/ddl/named/operator.h"

#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/named/routine.h"

#define OBJECT(kind)   PG_QUERY__OBJECT_TYPE__OBJECT_##kind
#define IS(node, kind) ((node)->node_case == PG_QUERY__NODE__NODE_##kind)

struct options {
    const PgQuery__DefElem *left, *right, *function, *commutator, *negator, *restriction, *join,
        *hashes, *merges, *sorts;
};

/* ---- options ---- */

/* NULL: there is no such option. */
static const PgQuery__DefElem **place_of(struct options *o, const char *name)
{
    const struct {
        const char              *name;
        const PgQuery__DefElem **place;
    } known[] = {{"leftarg", &o->left},          {"rightarg", &o->right},
                 {"function", &o->function},     {"procedure", &o->function},
                 {"commutator", &o->commutator}, {"negator", &o->negator},
                 {"restrict", &o->restriction},  {"join", &o->join},
                 {"hashes", &o->hashes},         {"merges", &o->merges},
                 {"sort1", &o->sorts},           {"sort2", &o->sorts},
                 {"ltcmp", &o->sorts},           {"gtcmp", &o->sorts}};

    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (ddl_equal(name, known[i].name))
            return known[i].place;
    return NULL;
}

static status not_recognized(const PgQuery__DefElem *e)
{
    return status_new(ST_SYNTAX_ERROR, "operator attribute \"%s\" not recognized", e->defname);
}

/* The parser represents a name as a type name, a list or a string. */
static status name_in(const struct ddl *d, const PgQuery__DefElem *e, PgQuery__TypeName **out)
{
    PgQuery__TypeName *name = *out = ARENA_NEW(d->a, PgQuery__TypeName);

    pg_query__type_name__init(name);
    name->typemod = name->location = -1;
    if (e->arg == NULL)
        return status_new(ST_SYNTAX_ERROR, "%s requires a parameter", e->defname);
    if (IS(e->arg, TYPE_NAME)) {
        *name = *e->arg->type_name;
    } else if (IS(e->arg, LIST)) {
        name->names = e->arg->list->items;
        name->n_names = e->arg->list->n_items;
    } else if (IS(e->arg, STRING)) {
        name->names = ARENA_NEW(d->a, PgQuery__Node *);
        name->names[name->n_names++] = e->arg;
    } else {
        return status_new(ST_SYNTAX_ERROR, "argument of %s must be a name", e->defname);
    }
    return STATUS_OK;
}

/* Adds the operand to the signature of the function. */
static status read_operand(const struct ddl *d, const PgQuery__DefElem *e,
                           PgQuery__ObjectWithArgs *function, uint32_t *type)
{
    PgQuery__Node *node = function->objargs[function->n_objargs++] = ARENA_NEW(d->a, PgQuery__Node);

    node->node_case = PG_QUERY__NODE__NODE_TYPE_NAME;
    TRY_RETURN(name_in(d, e, &node->type_name));
    if (node->type_name->setof)
        return ddl_invalid_function("SETOF type not allowed for operator argument");
    TRY_RETURN(routine_type(d, node->type_name, type));
    return ddl_check(d, ACL_ON_TYPE, *type, ACL_USAGE);
}

static status read_function(const struct ddl *d, const struct options *o, struct operator_desc *op)
{
    PgQuery__ObjectWithArgs written = PG_QUERY__OBJECT_WITH_ARGS__INIT;
    PgQuery__TypeName      *name;
    const struct function  *f;

    if (o->function == NULL)
        return ddl_invalid_function("operator function must be specified");
    if (o->right == NULL)
        return o->left == NULL
                   ? ddl_invalid_function("operator argument types must be specified")
                   : status_detail(
                         ddl_invalid_function("operator right argument type must be specified"),
                         "Postfix operators are not supported.");
    written.objargs = ARENA_ARRAY(d->a, PgQuery__Node *, 2);
    if (o->left != NULL)
        TRY_RETURN(read_operand(d, o->left, &written, &op->left_type));
    TRY_RETURN(read_operand(d, o->right, &written, &op->right_type));
    TRY_RETURN(name_in(d, o->function, &name));
    written.objname = name->names;
    written.n_objname = name->n_names;
    TRY_RETURN(routine_find(d, &written, OBJECT(FUNCTION), &op->function));
    TRY_RETURN(access_check_function(d->v, d->c->user_oid, op->function));
    f = catalog_any_function(d->v, d->a, op->function);
    if (f == NULL || f->kind != FUNCTION_SCALAR || f->returns_set)
        return ddl_unsupported(
            "an operator over an aggregate or a function that returns a set is not supported");
    op->result_type = f->result_type;
    return ddl_check(d, ACL_ON_TYPE, op->result_type, ACL_USAGE);
}

static status read_match(const struct ddl *d, const PgQuery__DefElem *e, const char **out)
{
    PgQuery__TypeName *name;

    if (e == NULL)
        return STATUS_OK;
    TRY_RETURN(name_in(d, e, &name));
    *out = name_of_parts(name->names, name->n_names).name;
    if ((*out)[0] == '\0' || (*out)[strspn(*out, "~!@#^&|`?+-*/%<>=")] != '\0')
        return status_new(ST_INVALID_NAME, "\"%s\" is not a valid operator name", *out);
    return STATUS_OK;
}

/* An estimator is a built-in function over `internal`, which nobody can call. If `e` is NULL, *out
 * is unchanged. */
static status read_estimator(const struct ddl *d, const PgQuery__DefElem *e, bool is_join,
                             uint32_t *out)
{
    PgQuery__TypeName *name;
    size_t             count;

    if (e == NULL)
        return STATUS_OK;
    *out = 0;
    if (e->arg == NULL) /* NONE */
        return STATUS_OK;
    TRY_RETURN(name_in(d, e, &name));
    const char                   *called = name_of_parts(name->names, name->n_names).name;
    const struct function *const *f = functions_by_name(slice_cstr(called), &count);

    if (count != 1 || f[0]->arg_count != (is_join ? 5 : 4) || f[0]->arg_types[0] != OID_INTERNAL ||
        f[0]->result_type != OID_FLOAT8)
        return status_new(ST_UNDEFINED_FUNCTION,
                          "function %s(internal, oid, internal, %s) does not exist", called,
                          is_join ? "smallint, internal" : "integer");
    *out = f[0]->oid;
    return STATUS_OK;
}

static status check_properties(const struct operator_desc *op)
{
    const struct {
        bool        is_set, needs_two, needs_boolean;
        const char *what;
    } properties[] = {{op->commutator != NULL, true, false, "have commutators"},
                      {op->negator != NULL, false, true, "have negators"},
                      {op->restriction != 0, false, true, "have restriction selectivity"},
                      {op->join != 0, true, true, "have join selectivity"},
                      {op->can_merge, true, true, "merge join"},
                      {op->can_hash, true, true, "hash"}};

    for (size_t i = 0; i < ARRAY_LEN(properties); i++) {
        bool lacks_two = properties[i].needs_two && op->left_type == 0;

        if (properties[i].is_set &&
            (lacks_two || (properties[i].needs_boolean && op->result_type != OID_BOOL)))
            return status_new(ST_INVALID_FUNCTION_DEFINITION, "only %s operators can %s",
                              lacks_two ? "binary" : "boolean", properties[i].what);
    }
    return STATUS_OK;
}

static status read_properties(const struct ddl *d, const struct options *o,
                              struct operator_desc *op)
{
    TRY_RETURN(read_match(d, o->commutator, &op->commutator));
    TRY_RETURN(read_match(d, o->negator, &op->negator));
    TRY_RETURN(read_estimator(d, o->restriction, false, &op->restriction));
    TRY_RETURN(read_estimator(d, o->join, true, &op->join));
    if (o->hashes != NULL)
        TRY_RETURN(defelem_bool(d, o->hashes, &op->can_hash));
    if (o->merges != NULL)
        TRY_RETURN(defelem_bool(d, o->merges, &op->can_merge));
    op->can_merge |= o->sorts != NULL;
    return check_properties(op);
}

/* ---- CREATE and ALTER ---- */

status operator_claim_name(const struct ddl *d, const struct named_desc *n)
{
    size_t                            count;
    const struct operator_def *const *builtin = operators_by_name(slice_cstr(n->name), &count);
    uint32_t                          taken;

    TRY_RETURN(catalog_claim_name(d->v, OBJECT_OPERATOR, n->schema_oid,
                                  operator_key(d->a, n->name, n->op->left_type, n->op->right_type),
                                  &taken));
    for (size_t i = 0; i < count; i++)
        if (builtin[i]->left_type == n->op->left_type &&
            builtin[i]->right_type == n->op->right_type &&
            catalog_builtin_schema(d->v, builtin[i]->oid) == n->schema_oid)
            taken = builtin[i]->oid;
    return taken == 0 ? STATUS_OK
                      : status_new(ST_DUPLICATE_FUNCTION, "operator %s already exists", n->name);
}

status ddl_create_operator(const struct ddl *d, const PgQuery__DefineStmt *s)
{
    struct written_name       name = name_of_parts(s->defnames, s->n_defnames);
    struct operator_desc      op = {0};
    struct named_desc         n = {.kind = OBJECT_OPERATOR, .name = name.name, .op = &op};
    struct options            o = {0};
    const struct schema_desc *schema;

    TRY_RETURN(named_target_schema(d, name, &schema));
    n.database_oid = schema->database_oid;
    n.schema_oid = schema->oid;
    n.owner_oid = d->c->user_oid;
    for (size_t i = 0; i < s->n_definition; i++) {
        const PgQuery__DefElem *e = s->definition[i]->def_elem, **place = place_of(&o, e->defname);

        if (place != NULL)
            *place = e;
        else
            ddl_warning(d, not_recognized(e));
    }
    TRY_RETURN(read_function(d, &o, &op));
    TRY_RETURN(read_properties(d, &o, &op));
    if (op.negator != NULL && ddl_equal(op.negator, n.name))
        return ddl_invalid_function("operator cannot be its own negator");
    TRY_RETURN(operator_claim_name(d, &n));
    TRY_RETURN(catalog_new_oid(d->v, &n.oid));
    return catalog_put_named(d->v, &n);
}

status ddl_alter_operator(const struct ddl *d, const PgQuery__AlterOperatorStmt *s)
{
    struct options     o = {0};
    struct named_desc *n;

    TRY_RETURN(operator_for_change(d, s->opername, &n));
    for (size_t i = 0; i < s->n_options; i++) {
        const PgQuery__DefElem *e = s->options[i]->def_elem, **place = place_of(&o, e->defname);

        if (place == NULL)
            return not_recognized(e);
        if (place != &o.restriction && place != &o.join)
            return status_new(ST_SYNTAX_ERROR, "operator attribute \"%s\" cannot be changed",
                              e->defname);
        *place = e;
    }
    struct operator_desc *op = ARENA_NEW(d->a, struct operator_desc);

    *op = *n->op;
    n->op = op;
    TRY_RETURN(read_properties(d, &o, op));
    return catalog_put_named(d->v, n);
}

/* ---- finding, and DROP ---- */

/* An operand that is NONE has no type. */
static status operand_type(const struct ddl *d, const PgQuery__Node *name, uint32_t *type)
{
    *type = 0;
    return IS(name, TYPE_NAME) ? routine_type(d, name->type_name, type) : STATUS_OK;
}

static status find(const struct ddl *d, const PgQuery__ObjectWithArgs *o, bool missing_ok,
                   uint32_t *oid)
{
    struct written_name name = name_of_parts(o->objname, o->n_objname);
    const char         *shown = name.name;
    struct operators    all;
    uint32_t            left, right;

    if (name.schema != NULL) {
        TRY_RETURN(ddl_schema_oid(d, name.schema, &(uint32_t){0}));
        shown = arena_printf(d->a, "%s.%s", name.schema, name.name);
    }
    TRY_RETURN(operand_type(d, o->objargs[0], &left));
    TRY_RETURN(operand_type(d, o->objargs[1], &right));
    TRY_RETURN(catalog_find_operators(d->v, d->a, name.schema, name.name, &all));
    for (size_t i = 0; i < all.count; i++) {
        if (all.items[i]->left_type == left && all.items[i]->right_type == right) {
            *oid = all.items[i]->oid;
            return STATUS_OK;
        }
    }
    if (missing_ok)
        return status_new(ST_UNDEFINED_FUNCTION, "operator %s does not exist", shown);
    if (right == 0)
        return status_new(ST_SYNTAX_ERROR, "postfix operators are not supported");
    if (left != 0)
        shown = arena_printf(d->a, "%s %s", ddl_type_name(d, left), shown);
    return status_new(ST_UNDEFINED_FUNCTION, "operator does not exist: %s %s", shown,
                      ddl_type_name(d, right));
}

status operator_for_change(const struct ddl *d, const PgQuery__ObjectWithArgs *o,
                           struct named_desc **out)
{
    uint32_t oid = 0;

    TRY_RETURN(find(d, o, false, &oid));
    if (operator_by_oid(oid) != NULL)
        return ddl_unsupported("cannot alter built-in operator %s", operator_by_oid(oid)->name);
    return named_lock_by_oid(d, oid, false, out);
}

/* *oid stays 0 if the object is missing and that is allowed. */
static status lock_to_drop(const struct ddl *d, const PgQuery__DropStmt *s,
                           const PgQuery__Node *object, uint32_t *oid)
{
    bool             is_cast = s->remove_type == OBJECT(CAST);
    status           st = is_cast ? cast_find_written(d, object->list, oid)
                                  : find(d, object->object_with_args, s->missing_ok, oid);
    enum status_code code = status_code(st);

    if (s->missing_ok && (code == ST_UNDEFINED_FUNCTION || code == ST_UNDEFINED_OBJECT ||
                          code == ST_UNDEFINED_SCHEMA)) {
        ddl_notice(d, status_new(ST_SUCCESS, "%s, skipping", status_message(st)));
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    if (*oid < OID_FIRST_USER || *oid >= OID_FIRST_EXTENSION)
        return status_new(ST_DEPENDENT_OBJECTS,
                          "cannot drop this %s because it is required by the database system",
                          is_cast ? "cast" : "operator");
    return is_cast ? cast_lock(d, *oid, &(struct named_desc *){NULL})
                   : named_lock_to_drop(d, OBJECT_OPERATOR, *oid);
}

status operator_drop(const struct ddl *d, const PgQuery__DropStmt *s)
{
    if (s->remove_type != OBJECT(OPERATOR) && s->remove_type != OBJECT(CAST))
        return STATUS_NO_DATA;
    struct drop_item *items = ARENA_ARRAY(d->a, struct drop_item, s->n_objects + 1);
    size_t            count = 0;

    d->result->tag = s->remove_type == OBJECT(CAST) ? "DROP CAST" : "DROP OPERATOR";
    for (size_t i = 0; i < s->n_objects; i++) {
        uint32_t oid = 0;

        TRY_RETURN(sql_maybe_yield(d->c));
        TRY_RETURN(lock_to_drop(d, s, s->objects[i], &oid));
        if (oid != 0)
            items[count++] = (struct drop_item){.kind = DROP_NAMED, .oid = oid};
    }
    return count > 0
               ? drop_items(d, items, count, s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE)
               : STATUS_OK;
}
