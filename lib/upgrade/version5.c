/* Releases up to 1.0-beta knew tenants by name, and kept no inline logs for replication slots. */
#include "env/env.h"
#include "sql/catalog/change.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/slot.h"
#include "sql/catalog/tenant.h"
#include "upgrade/upgrade.h"

/* catalog_put_role() finds the id. Roles whose tenant is gone stay as they are. */
static status store_tenant_ids(struct sql_context *c, struct arena *a, UNUSED void *arg)
{
    const struct role_desc **roles, *now;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(c->catalog, a, &roles, &count));
    for (size_t i = 0; i < count; i++) {
        if (roles[i]->tenant_oid != 0 || catalog_named_tenant(c->catalog, roles[i]) == 0)
            continue;
        TRY_RETURN(catalog_lock_for_update(c->catalog, OBJECT_ROLE, roles[i]->oid));
        if ((now = catalog_peek_role(c->catalog, roles[i]->oid)) != NULL)
            TRY_RETURN(catalog_put_role(c->catalog, now));
    }
    return STATUS_OK;
}

status migrate_to_version5(const struct background *node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(node->env), NULL);
    struct slot_info           *slots;
    size_t                      count;

    TRY_RETURN(migration_run(node, 0, store_tenant_ids, NULL));
    TRY_RETURN(slots_list(node->env, node->txns, a, &slots, &count));
    for (size_t i = 0; i < count; i++)
        if (!slots[i].record->is_ordered)
            TRY_RETURN(inline_log_follow_slots(node->catalog, slots[i].record->database_oid,
                                               MIGRATION_LOCK_TIMEOUT_US));
    return STATUS_OK;
}
