/* CREATE CAST. A cast applies to every role, so only the owner of one of its types may define
 * it. */
#include "sql/bind/routines/bind_routine.h"
#include "sql/ddl/named/operator.h"
#include "sql/ddl/named/routine.h"

static bool owns_type(const struct ddl *d, uint32_t type)
{
    struct type_place place;

    return access_is_superuser(d->v, d->c->user_oid) ||
           (type_oid_is_user(type) && catalog_type_place(d->v, type, &place) &&
            access_has_role(d->v, d->c->user_oid, place.owner_oid));
}

status cast_check_owns(const struct ddl *d, const struct cast_desc *c)
{
    if (owns_type(d, c->source_type) || owns_type(d, c->target_type))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of type %s or type %s",
                      ddl_type_name(d, c->source_type), ddl_type_name(d, c->target_type));
}

static status read_type(const struct ddl *d, const PgQuery__TypeName *name, const char *side,
                        uint32_t *out)
{
    TRY_RETURN(routine_type(d, name, out));
    return type_by_oid(*out)->kind != TYPE_PSEUDO
               ? STATUS_OK
               : status_new(ST_WRONG_OBJECT_TYPE, "%s data type %s is a pseudo-type", side,
                            ddl_type_name(d, *out));
}

static status read_function(const struct ddl *d, const PgQuery__ObjectWithArgs *written,
                            struct cast_desc *c)
{
    TRY_RETURN(routine_find(d, written, PG_QUERY__OBJECT_TYPE__OBJECT_FUNCTION, &c->function));
    const struct function *f = catalog_any_function(d->v, d->a, c->function);

    if (f == NULL || f->kind != FUNCTION_SCALAR)
        return ddl_invalid_object("cast function must be a normal function");
    if (f->arg_count < 1 || f->arg_count > 3)
        return ddl_invalid_object("cast function must take one to three arguments");
    if (!type_passes_as(c->source_type, f->arg_types[0]))
        return ddl_invalid_object(
            "argument of cast function must match or be binary-coercible from source data type");
    if (f->arg_count > 1 && f->arg_types[1] != OID_INT4)
        return ddl_invalid_object("second argument of cast function must be type integer");
    if (f->arg_count > 2 && f->arg_types[2] != OID_BOOL)
        return ddl_invalid_object("third argument of cast function must be type boolean");
    if (!type_passes_as(f->result_type, c->target_type))
        return ddl_invalid_object(
            "return data type of cast function must match or be binary-coercible to "
            "target data type");
    if (f->returns_set)
        return ddl_invalid_object("cast function must not return a set");
    return c->source_type == c->target_type && f->arg_count > 1
               ? ddl_unsupported("a cast that applies the modifier of a type is not supported")
               : STATUS_OK;
}

/* Types that are binary compatible in PostgreSQL may have different encodings here. */
static status refuse_binary(const struct ddl *d)
{
    if (!access_is_superuser(d->v, d->c->user_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "must be superuser to create a cast WITHOUT FUNCTION");
    return status_hint(ddl_unsupported("CREATE CAST ... WITHOUT FUNCTION is not supported"),
                       "Use WITH INOUT or WITH FUNCTION.");
}

/* Returns 0 if there is no such cast. */
static uint32_t builtin_cast(const struct ddl *d, uint32_t source, uint32_t target)
{
    const struct cast_def *c = cast_find(source, target);

    return c != NULL && catalog_builtin_schema(d->v, c->oid) != 0 ? c->oid : 0;
}

static status claim(const struct ddl *d, const struct cast_desc *c)
{
    uint32_t taken = builtin_cast(d, c->source_type, c->target_type);

    if (taken == 0)
        TRY_RETURN(catalog_claim_name(d->v, OBJECT_CAST, d->c->database_oid,
                                      operator_key(d->a, CAST_NAME, c->source_type, c->target_type),
                                      &taken));
    return taken == 0
               ? STATUS_OK
               : status_new(ST_DUPLICATE_OBJECT, "cast from type %s to type %s already exists",
                            ddl_type_name(d, c->source_type), ddl_type_name(d, c->target_type));
}

static void warn_of_domain(const struct ddl *d, const struct cast_desc *c)
{
    bool is_source = type_base_oid(c->source_type) != c->source_type;

    if (is_source || type_base_oid(c->target_type) != c->target_type)
        ddl_warning(d, status_new(ST_WRONG_OBJECT_TYPE,
                                  "cast will be ignored because the %s data type is a domain",
                                  is_source ? "source" : "target"));
}

status ddl_create_cast(const struct ddl *d, const PgQuery__CreateCastStmt *s)
{
    struct cast_desc c = {
        .method = s->func != NULL ? CAST_BY_FUNCTION : CAST_BY_IO,
        .context = s->context == PG_QUERY__COERCION_CONTEXT__COERCION_IMPLICIT     ? CAST_IMPLICIT
                   : s->context == PG_QUERY__COERCION_CONTEXT__COERCION_ASSIGNMENT ? CAST_ASSIGNMENT
                                                                                   : CAST_EXPLICIT};
    struct named_desc n = {.kind = OBJECT_CAST,
                           .name = CAST_NAME,
                           .database_oid = d->c->database_oid,
                           .schema_oid = OID_SCHEMA_PG_CATALOG,
                           .owner_oid = OID_ROLE_BOOTSTRAP,
                           .cast = &c};

    /* A cast locks no schema, so lock the database against DROP DATABASE. */
    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, n.database_oid, false));
    TRY_RETURN(read_type(d, s->sourcetype, "source", &c.source_type));
    TRY_RETURN(read_type(d, s->targettype, "target", &c.target_type));
    TRY_RETURN(cast_check_owns(d, &c));
    TRY_RETURN(ddl_check(d, ACL_ON_TYPE, c.source_type, ACL_USAGE));
    TRY_RETURN(ddl_check(d, ACL_ON_TYPE, c.target_type, ACL_USAGE));
    warn_of_domain(d, &c);
    if (s->func != NULL)
        TRY_RETURN(read_function(d, s->func, &c));
    else if (!s->inout)
        return refuse_binary(d);
    if (c.source_type == c.target_type)
        return ddl_invalid_object("source data type and target data type are the same");
    TRY_RETURN(claim(d, &c));
    TRY_RETURN(catalog_new_oid(d->v, &n.oid));
    TRY_RETURN(catalog_put_named(d->v, &n));
    return cast_check_owns(d,
                           &c); /* recheck: owners may have changed before the types were locked */
}

status cast_find_written(const struct ddl *d, const PgQuery__List *types, uint32_t *oid)
{
    uint32_t source, target;

    TRY_RETURN(routine_type(d, types->items[0]->type_name, &source));
    TRY_RETURN(routine_type(d, types->items[1]->type_name, &target));
    const struct named_desc *n = catalog_peek_cast(d->v, source, target);

    *oid = n != NULL ? n->oid : builtin_cast(d, source, target);
    return *oid != 0
               ? STATUS_OK
               : status_new(ST_UNDEFINED_OBJECT, "cast from type %s to type %s does not exist",
                            ddl_type_name(d, source), ddl_type_name(d, target));
}

status cast_lock(const struct ddl *d, uint32_t oid, struct named_desc **out)
{
    const struct named_desc *n = catalog_pin_named(d->v, oid);

    if (oid < OID_FIRST_USER || oid >= OID_FIRST_EXTENSION)
        return ddl_unsupported("cannot alter a built-in cast");
    if (n != NULL)
        TRY_RETURN(cast_check_owns(d, n->cast));
    TRY_RETURN(named_lock_any(d, oid, true, out));
    return cast_check_owns(d, (*out)->cast);
}
