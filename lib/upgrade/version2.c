/* Release 0.1.0 stored no rows for names. It and 0.2.0 stored SQL that relies on names. */
#include "env/env.h"
#include "sql/catalog/cache/migrated.h"
#include "sql/ddl/ddl.h"
#include "upgrade/upgrade.h"

struct databases {
    struct arena *a;
    uint32_t     *oids;
    size_t        count;
};

static status store_names(struct sql_context *c, struct arena *a, void *catalog)
{
    return catalog_store_names(catalog, c->txn, a);
}

static status list_databases(struct sql_context *c, struct arena *a, void *databases)
{
    struct databases            *out = databases;
    const struct database_desc **all;

    TRY_RETURN(catalog_list_databases(c->catalog, a, &all, &out->count));
    out->oids = ARENA_ARRAY(out->a, uint32_t, out->count);
    for (size_t i = 0; i < out->count; i++)
        out->oids[i] = all[i]->oid;
    return STATUS_OK;
}

static status renew_texts(struct sql_context *c, struct arena *a, UNUSED void *arg)
{
    return ddl_renew_old_texts(c, a);
}

status migrate_to_version2(const struct background *node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(node->env), NULL);
    struct databases            all = {.a = a};

    TRY_RETURN(migration_run(node, 0, store_names, node->catalog));
    TRY_RETURN(migration_run(node, 0, list_databases, &all));
    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(migration_try(node, all.oids[i], renew_texts, NULL));
    return STATUS_OK;
}
