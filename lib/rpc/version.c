#include "rpc/version.h"

#include "rpc/rpc_internal.h"

void rpc_set_versions(struct rpc *r, struct rpc_versions versions)
{
    ASSERT(versions.oldest <= versions.newest);
    ASSERT(versions.active <= versions.newest);
    r->versions = versions;
    r->active_version = versions.active;
    workers_tell_settings(r);
}

uint32_t rpc_active_version(const struct rpc *r)
{
    return r != NULL ? r->active_version : RPC_VERSION_MAX;
}

static status too_old(uint32_t has, uint32_t needed)
{
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "no common version: the cluster needs version %u, and a node's "
                                  "program has version %u",
                                  needed, has),
                       "Install the newer release on that node.");
}

status channel_agree_version(struct channel *ch, const Rpc__Hello *h)
{
    const struct rpc_versions *own = &ch->rpc->versions;
    uint32_t newest = MIN(h->version_max, own->newest), oldest = MAX(h->version_min, own->oldest);

    if (newest < oldest)
        return too_old(newest, oldest);
    ch->version = (uint8_t)newest;
    return STATUS_OK;
}

status channel_check_version(const struct channel *ch)
{
    uint32_t oldest = ch->rpc->versions.oldest;

    return LIKELY(ch->version >= oldest) ? STATUS_OK : too_old(ch->version, oldest);
}

bool rpc_may_be_older(const struct rpc *r, uint64_t node_id)
{
    const struct node *n = umap_get(&r->nodes, node_id);

    for (size_t i = 0; n != NULL && i < ARRAY_LEN(n->links); i++)
        if (link_channel(&n->links[i]) != NULL)
            return link_channel(&n->links[i])->version < r->versions.newest;
    return r->versions.active < r->versions.newest;
}
