/* Catalog lookups for the types regtype, regclass, regnamespace and regrole. They take no locks,
 * because the values outlive the statement anyway. */
#include "sql/catalog/regtypes.h"

#include "sql/catalog/named/types.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/draft_name.h"

status reg_catalog_find(struct sql_context *c, uint32_t type, const char *schema, const char *name,
                        uint32_t *oid)
{
    const struct schema_desc *namespace;
    const struct role_desc *role;

    *oid = 0;
    if (type == OID_REGTYPE)
        return catalog_find_type(c != NULL ? c->catalog : NULL, schema, name, oid);
    if (c == NULL || c->catalog == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(c->catalog));
    switch (type) {
    case OID_REGCLASS:
        TRY_RETURN(catalog_check_usage(c->catalog, schema));
        *oid = catalog_regclass_oid(c->catalog, schema, name);
        return STATUS_OK;
    case OID_REGCOLLATION:
        return collation_find(c->catalog, schema, name, oid);
    case OID_REGNAMESPACE:
        TRY_RETURN(catalog_schema_by_name(c->catalog, name, &namespace));
        *oid = namespace != NULL ? namespace->oid : 0;
        return STATUS_OK;
    case OID_REGROLE:
        TRY_RETURN(catalog_role_by_name(c->catalog, name, &role));
        *oid = role != NULL ? role->oid : 0;
        return STATUS_OK;
    default:
        return status_new(ST_INTERNAL, "type %u is not looked up in the catalog", type);
    }
}

static void put_name(const struct catalog_view *v, const char *schema, const char *name,
                     struct buf *out)
{
    if (schema != NULL) {
        catalog_quote(v, schema, out);
        buf_append_cstr(out, ".");
    }
    catalog_quote(v, name, out);
}

static status relation_name(struct catalog_view *v, uint32_t oid, struct buf *out, bool *found)
{
    const struct schema_desc *schema = NULL;
    uint32_t                  schema_oid;
    const char               *name;

    *found = catalog_relation_name(v, oid, &schema_oid, &name);
    if (!*found)
        return STATUS_OK;
    if (!catalog_relation_is_visible(v, schema_oid, name))
        TRY_RETURN(catalog_schema_by_oid(v, schema_oid, &schema));
    put_name(v, schema != NULL ? schema->name : NULL, name, out);
    return STATUS_OK;
}

static void put_type(struct catalog_view *v, uint32_t oid, struct buf *out, bool *found)
{
    SCOPED(arena) struct arena *a = arena_new(heap_current(), NULL);
    struct type_place           place;

    *found = catalog_type_place(v, oid, &place);
    if (*found)
        buf_append_cstr(out, catalog_type_format(v, a, oid, -1));
}

status reg_catalog_name(struct sql_context *c, uint32_t type, uint32_t oid, struct buf *out,
                        bool *found)
{
    const struct schema_desc *schema;
    const struct role_desc   *role;
    const char               *name;

    *found = false;
    if (c == NULL || c->catalog == NULL)
        return STATUS_OK;
    if (type == OID_REGTYPE) {
        put_type(c->catalog, oid, out, found);
        return STATUS_OK;
    }
    if (type == OID_REGCOLLATION) {
        *found = collation_put_known_name(c->catalog, oid, out);
        return STATUS_OK;
    }
    if (type == OID_REGCLASS)
        return relation_name(c->catalog, oid, out, found);
    if (type == OID_REGROLE) {
        TRY_RETURN(catalog_role_by_oid(c->catalog, oid, &role));
        name = role != NULL ? role->name : NULL;
    } else {
        TRY_RETURN(catalog_schema_by_oid(c->catalog, oid, &schema));
        name = schema != NULL ? schema->name : NULL;
    }
    *found = name != NULL;
    if (name != NULL)
        put_name(c->catalog, NULL, name, out);
    return STATUS_OK;
}
