#include "storage/store_format.h"

#include "storage/wal/durable_internal.h"
#include "storage/store_files.h"

status durable_write_identity(struct durable *d, const char *dir, uint32_t version)
{
    const struct engine_identity *id = &d->e->identity;
    struct identity stored = {.version = version, .node_id = id->node_id, .store_id = id->store_id};
    char           *path = store_file_path(env_heap(d->env), dir, STORE_FILE_IDENTITY, 0);
    SCOPED(buf) struct buf bytes = {0};
    status                 st;

    memcpy(stored.cluster_id, id->cluster_id, sizeof stored.cluster_id);
    memcpy(stored.incarnation, id->incarnation, sizeof stored.incarnation);
    buf_init(&bytes, env_heap(d->env));
    identity_put(&bytes, &stored);
    st = env_file_replace(d->env, path, buf_slice(&bytes));
    heap_free(path);
    return st;
}

/* The first version of the cluster wrote identities of version 2. */
enum { IDENTITY_AHEAD = IDENTITY_VERSION_OLDEST - 1 };

uint32_t engine_pinned_version(const struct engine *e)
{
    return (e->raft_log != NULL ? durable_of(e)->version : IDENTITY_VERSION) - IDENTITY_AHEAD;
}

status engine_pin_format(struct engine *e, uint32_t cluster_version)
{
    uint32_t version = cluster_version + IDENTITY_AHEAD;

    ASSERT(version <= IDENTITY_VERSION);
    if (e->raft_log == NULL)
        return STATUS_OK;

    struct durable *d = durable_of(e);

    /* A process that was killed may have renamed the file without a sync. */
    if (d->version >= version)
        return durable_sync_dir(d);
    TRY_RETURN(durable_write_identity(d, d->path, version));
    d->version = version;
    return STATUS_OK;
}
