#include "retention/lost_rewrites.h"

#include "cluster/loss.h"
#include "retention/history_internal.h"

static status find_last_rewrite(struct history_node *h, uint32_t table_oid, hlc_ts *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct history_retired     *all;
    size_t                      count;

    *out = 0;
    TRY_RETURN(records_read_retired(h, a, &all, &count));
    for (size_t i = 0; i < count; i++)
        if (all[i].table_oid == table_oid && all[i].key_id == 0)
            *out = MAX(*out, all[i].ts);
    return STATUS_OK;
}

status rewrite_is_unchecked(struct txn_system *s, uint32_t table_oid, bool *out)
{
    struct history_node *h = txn_system_history(s);
    uint64_t             checked_us;
    hlc_ts               ts;

    *out = false;
    if (h == NULL)
        return STATUS_OK;
    checked_us = (h->primary != NULL ? h->primary : h)->rewrites_checked_us;
    if (LIKELY(!cluster_has_lost_since(s, MAX(checked_us, 1)))) /* 1: a loss that has no job */
        return STATUS_OK;
    TRY_RETURN(find_last_rewrite(h, table_oid, &ts));
    *out = ts != 0 && cluster_has_lost_since(s, hlc_wall_us(ts));
    return STATUS_OK;
}

void rewrites_note_checked(struct txn_system *s, uint64_t loss_us)
{
    struct history_node *h = txn_system_history(s);

    if (h != NULL)
        h->rewrites_checked_us = loss_us;
}
