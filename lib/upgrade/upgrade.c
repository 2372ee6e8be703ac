#include "upgrade/upgrade.h"

#include "base/log.h"
#include "cluster/version.h"
#include "env/env.h"
#include "jobs/runner.h"
#include "sql/catalog/cache/migrated.h"

static const struct {
    uint32_t      version;
    migration_fn *run;
} migrations[] = {{2, migrate_to_version2}, {5, migrate_to_version5}, {6, migrate_to_version6}};

status migration_run(const struct background *node, uint32_t database_oid, background_fn *fn,
                     void *arg)
{
    struct background_options o = {.database_oid = database_oid,
                                   .isolation = TXN_READ_COMMITTED,
                                   .lock_timeout_us = MIGRATION_LOCK_TIMEOUT_US};

    return background_run(node, &o, fn, arg);
}

status migration_try(const struct background *node, uint32_t database_oid, background_fn *fn,
                     void *arg)
{
    status st = migration_run(node, database_oid, fn, arg);

    if (st_ok(st) || job_error_is_transient(st) || status_sqlstate(st)[0] == '5')
        return st;
    if (status_code(st) != ST_UNDEFINED_DATABASE)
        log_warn(env_log(node->env),
                 "an invalid definition is not migrated; run linera-admin doctor",
                 kv_u64("database", database_oid), kv_str("sqlstate", status_sqlstate(st)));
    st_clear(st);
    return STATUS_OK;
}

struct progress {
    struct catalog *catalog;
    struct migrated migrated;
};

static status read_progress(struct sql_context *c, struct arena *a, void *progress)
{
    struct progress *p = progress;

    return catalog_read_migrated(p->catalog, c->txn, a, &p->migrated);
}

static status record_progress(struct sql_context *c, struct arena *a, void *progress)
{
    return catalog_record_migrated(c->txn, a, ((struct progress *)progress)->migrated);
}

status upgrade_migrate(const struct background *node)
{
    uint32_t        goal = cluster_version(node->txns);
    struct progress p = {.catalog = node->catalog};

    if (catalog_migrated_version(node->catalog) >= goal)
        return STATUS_OK;
    TRY_RETURN(migration_run(node, 0, read_progress, &p));
    for (size_t i = 0; i < ARRAY_LEN(migrations); i++) {
        uint32_t version = migrations[i].version;

        if (version > p.migrated.version && version <= goal)
            TRY_RETURN(status_wrap(migrations[i].run(node),
                                   "could not migrate the catalog to version %u", version));
    }
    if (p.migrated.version >= goal || !gate_is_open(node->txns, GATE_RECORDED_MIGRATIONS))
        return STATUS_OK;
    p.migrated.version = goal;
    return migration_run(node, 0, record_progress, &p);
}
