#include "sql/bind/bind_internal.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/named/collation.h"

/* Resolves type and collation names. The grammar has already turned "integer" into
 * pg_catalog.int4. */

static status type_missing(struct binder *b, const PgQuery__TypeName *n)
{
    return binder_at(b, n->location,
                     status_new(ST_UNDEFINED_OBJECT, "type \"%s%s\" does not exist",
                                names_join(b->a, n->names, n->n_names),
                                n->n_array_bounds > 0 ? "[]" : ""));
}

static status find_by_name(struct binder *b, const PgQuery__TypeName *n, uint32_t *oid)
{
    const char *schema = n->n_names > 1 ? node_string(n->names[n->n_names - 2]) : NULL;
    const struct schema_desc *found;

    if (n->n_names > 3)
        return status_new(ST_SYNTAX_ERROR, "improper qualified name (too many dotted names): %s",
                          names_join(b->a, n->names, n->n_names));
    if (n->n_names == 3 && b->c->database != NULL &&
        strcmp(node_string(n->names[0]), b->c->database) != 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "cross-database references are not implemented: %s",
                          names_join(b->a, n->names, n->n_names));
    TRY_RETURN(
        catalog_find_type(b->c->catalog, schema, node_string(n->names[n->n_names - 1]), oid));
    if (*oid != 0 || schema == NULL || b->c->catalog == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_schema_by_name(b->c->catalog, schema, &found));
    return found != NULL ? STATUS_OK
                         : status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", schema);
}

static status find_type(struct binder *b, const PgQuery__TypeName *n, const struct type **out)
{
    const char *name = n->n_names > 0 ? node_string(n->names[n->n_names - 1]) : "";
    uint32_t    oid = n->type_oid;

    *out = NULL;
    if (n->setof)
        return binder_at(
            b, n->location,
            status_new(ST_UNDEFINED_OBJECT, "type \"%s\" may not be SETOF here", name));
    if (n->pct_type)
        return binder_unsupported(b, n->location, "%TYPE is not supported");
    if (n->n_names > 0)
        TRY_RETURN(binder_at(b, n->location, find_by_name(b, n, &oid)));
    *out = type_by_oid(oid);
    return *out == NULL ? type_missing(b, n) : STATUS_OK;
}

static status typmod_constant(struct binder *b, const PgQuery__TypeName *n,
                              const PgQuery__Node *node, int32_t *out)
{
    if (node->node_case == NODE(A_CONST) && !node->a_const->isnull &&
        node->a_const->val_case == PG_QUERY__A__CONST__VAL_IVAL) {
        *out = node->a_const->ival->ival;
        return STATUS_OK;
    }
    if (node->node_case == NODE(A_CONST) &&
        node->a_const->val_case == PG_QUERY__A__CONST__VAL_SVAL) {
        const struct type *integer = type_by_oid(OID_INT4);
        datum              value = {0};
        status             st =
            integer->input(b->c, b->a, integer, slice_cstr(node->a_const->sval->sval), -1, &value);

        *out = (int32_t)value.i;
        return binder_at(b, n->location, st);
    }
    return binder_at(
        b, n->location,
        status_new(ST_SYNTAX_ERROR, "type modifiers must be simple constants or identifiers"));
}

static status find_typmod(struct binder *b, const PgQuery__TypeName *n, const struct type *t,
                          int32_t *out)
{
    int32_t args[8];

    *out = n->n_typmods == 0 ? n->typemod : -1;
    if (n->n_typmods == 0)
        return STATUS_OK;
    if (t->typmod_input == NULL)
        return binder_at(b, n->location,
                         status_new(ST_SYNTAX_ERROR, "type modifier is not allowed for type \"%s\"",
                                    t->sql_name));
    if (n->n_typmods > ARRAY_LEN(args))
        return binder_at(b, n->location,
                         status_new(ST_INVALID_PARAMETER_VALUE, "invalid type modifier"));
    for (size_t i = 0; i < n->n_typmods; i++)
        TRY_RETURN(typmod_constant(b, n, n->typmods[i], &args[i]));
    return binder_at(b, n->location, t->typmod_input(args, n->n_typmods, out));
}

status bind_type(struct binder *b, const PgQuery__TypeName *n, uint32_t *type, int32_t *typmod)
{
    const struct type *t;

    TRY_RETURN(find_type(b, n, &t));
    TRY_RETURN(find_typmod(b, n, t, typmod));
    *type = t->oid;
    if (n->n_array_bounds > 0) {
        if (t->array_oid == 0 && t->element_oid != 0) /* int[][] is int[] */
            return STATUS_OK;
        if (t->array_oid == 0)
            return type_missing(b, n);
        *type = t->array_oid;
    }
    return STATUS_OK;
}

status bind_collation(struct binder *b, PgQuery__Node *const *names, size_t count, int location,
                      uint32_t *out)
{
    return binder_at(b, location,
                     collation_find(b->c->catalog, count > 1 ? node_string(names[count - 2]) : NULL,
                                    node_string(names[count - 1]), out));
}
