#include "sql/access/dependency.h"

#include "sql/access/securable.h"
#include "sql/catalog/dependencies/edges.h"
#include "sql/catalog/policy.h"

struct search {
    struct arena             *a;
    uint32_t                  role;
    struct role_dependencies *found;
    struct descriptor         source;
    uint32_t                  database;
};

/* The grants on one object are adjacent. */
static bool is_listed(const struct role_dependencies *found, const struct role_dependency *d)
{
    for (size_t i = found->count; i-- > 0;) {
        const struct role_dependency *x = &found->items[i];

        if (x->kind != DEPENDS_BY_ACL || x->database_oid != d->database_oid ||
            !acl_target_equal(&x->target, &d->target))
            return false;
        if (x->role == d->role)
            return true;
    }
    return false;
}

static void note(void *arg, const struct edge *e)
{
    const struct search *s = arg;

    if (s->role != 0 ? e->target != s->role : role_is_pinned(e->target))
        return;
    struct role_dependency d = {e->target, DEPENDS_BY_ACL,
                                e->object->kind != ACL_ON_DATABASE ? s->database : 0, *e->object,
                                NULL};

    if (e->kind == EDGE_OWNER) {
        d.kind = DEPENDS_AS_OWNER;
    } else if (e->kind == EDGE_POLICY_ROLE) {
        d.kind = DEPENDS_BY_POLICY;
        d.policy = policy_by_oid(s->source.table, e->sub);
    } else if (is_listed(s->found, &d)) {
        return;
    }
    ARENA_GROW(s->a, s->found->items, s->found->count, s->found->capacity);
    s->found->items[s->found->count++] = d;
}

static void search(struct search *s, uint32_t database, enum object_kind kind, uint32_t oid,
                   const void *desc)
{
    s->source = (struct descriptor){kind, oid, {desc}};
    s->database = database;
    descriptor_edges(s->source, EDGES_TO_ROLES, note, s);
}

status role_dependencies(struct catalog_view *v, struct arena *a, uint32_t role,
                         struct role_dependencies *out)
{
    const struct database_desc **databases;
    const struct schema_desc   **schemas;
    const struct table_desc    **tables;
    const struct named_desc    **named;
    const struct role_desc      *bootstrap;
    struct search                s = {.a = a, .role = role, .found = out};
    size_t                       count;

    *out = (struct role_dependencies){0};
    TRY_RETURN(catalog_role_by_oid(v, OID_ROLE_BOOTSTRAP, &bootstrap));
    search(&s, 0, OBJECT_ROLE, bootstrap->oid, bootstrap);
    TRY_RETURN(catalog_list_databases(v, a, &databases, &count));
    for (size_t i = 0; i < count; i++)
        search(&s, databases[i]->oid, OBJECT_DATABASE, databases[i]->oid, databases[i]);
    TRY_RETURN(catalog_list_all_schemas(v, a, &schemas, &count));
    for (size_t i = 0; i < count; i++)
        search(&s, schemas[i]->database_oid, OBJECT_SCHEMA, schemas[i]->oid, schemas[i]);
    TRY_RETURN(catalog_list_all_tables(v, a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        search(&s, tables[i]->database_oid, OBJECT_TABLE, tables[i]->oid, tables[i]);
    TRY_RETURN(catalog_list_all_named(v, a, &named, &count));
    for (size_t i = 0; i < count; i++)
        search(&s, named[i]->database_oid, named[i]->kind, named[i]->oid, named[i]);
    return STATUS_OK;
}
