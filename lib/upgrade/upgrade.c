#include "upgrade/upgrade.h"

#include "base/log.h"
#include "cluster/version.h"
#include "env/env.h"
#include "sql/catalog/cache/migrated.h"

static const struct {
    uint32_t      version;
    migration_fn *run;
} migrations[] = {{2, migrate_to_version2}, {5, migrate_to_version5}};

status migration_run(const struct background *node, uint32_t database_oid, background_fn *fn,
                     void *arg)
{
    struct background_options o = {.database_oid = database_oid,
                                   .isolation = TXN_READ_COMMITTED,
                                   .lock_timeout_us = MIGRATION_LOCK_TIMEOUT_US};

    return background_run(node, &o, fn, arg);
}

static status record(struct sql_context *c, struct arena *a, void *version)
{
    return catalog_record_migrated(c->txn, a, *(uint32_t *)version);
}

status upgrade_migrate(const struct background *node)
{
    uint32_t done = catalog_migrated_version(node->catalog), goal = cluster_version(node->txns);

    if (done >= goal)
        return STATUS_OK;
    for (size_t i = 0; i < ARRAY_LEN(migrations); i++) {
        uint32_t version = migrations[i].version;

        if (version > done && version <= goal)
            TRY_RETURN(status_wrap(migrations[i].run(node),
                                   "could not migrate the catalog to version %u", version));
    }
    if (!gate_is_open(node->txns, GATE_RECORDED_MIGRATIONS))
        return STATUS_OK;
    TRY_RETURN(migration_run(node, 0, record, &goal));
    log_info(env_log(node->env), "the catalog is migrated", kv_u64("version", goal));
    return STATUS_OK;
}
