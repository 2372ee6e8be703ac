#include "storage/store_format.h"

#include "storage/durable_internal.h"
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

bool engine_format_is_pinned(const struct engine *e)
{
    return e->raft_log == NULL || durable_of(e)->version == IDENTITY_VERSION;
}

status engine_pin_format(struct engine *e)
{
    if (e->raft_log == NULL)
        return STATUS_OK;

    struct durable *d = durable_of(e);

    /* A process that was killed may have renamed the file without a sync. */
    if (d->version == IDENTITY_VERSION)
        return durable_sync_dir(d);
    TRY_RETURN(durable_write_identity(d, d->path, IDENTITY_VERSION));
    d->version = IDENTITY_VERSION;
    return STATUS_OK;
}
