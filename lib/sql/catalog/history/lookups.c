#include "sql/catalog/history/lookups.h"

#include "sql/catalog/internal.h"
#include "sql/catalog/named/named.h"

void catalog_record_lookups(struct catalog_view *v, struct catalog_lookups *l)
{
    v->lookups = l;
    if (l != NULL)
        view_new_version(v);
}

static bool has_name(const struct catalog_lookups *l, uint32_t parent, const char *name)
{
    return umap_has(&l->terms, mention_of_name(MENTION_NAME, parent, name));
}

bool lookups_have_name(const struct catalog_lookups *l, struct descriptor x)
{
    if (x.kind == OBJECT_TABLE)
        return has_name(l, x.table->schema_oid, x.table->name);
    if (x.kind == OBJECT_SCHEMA)
        return has_name(l, x.schema->database_oid, x.schema->name);
    if (!object_kind_is_named(x.kind))
        return false;
    const struct named_desc *n = x.named;

    if (n->kind == OBJECT_EXTENSION &&
        umap_has(&l->terms, mention_of_extension(n->database_oid, n->number)))
        return true;
    return has_name(l, named_parent(n), named_key(n)) || has_name(l, named_parent(n), n->name);
}

bool lookups_have_overload(const struct catalog_lookups *l, struct descriptor x)
{
    return (x.kind == OBJECT_ROUTINE || x.kind == OBJECT_OPERATOR) && has_name(l, 0, x.named->name);
}

bool lookups_have_oid(const struct catalog_lookups *l, struct descriptor x)
{
    return umap_has(&l->objects, object_key(x.kind, x.oid));
}
