#include "cluster/loss.h"

#include "kv/forwarding.h"
#include "range/keys.h"
#include "rpc/loss.h"

enum { LOST_IDS_MAX = 1000 * 1000 }; /* that a lagging replica is assumed to have missed */

uint64_t cluster_last_loss_us(struct txn_system *s)
{
    return rpc_last_loss_us(kv_rpc(txn_system_kv(s)));
}

bool cluster_has_lost_since(struct txn_system *s, uint64_t wall_us)
{
    return wall_us < cluster_last_loss_us(s);
}

/* Concurrent callers may each skip ids, which does no harm. */
status cluster_ids_before_loss(struct txn_system *s, slice key, int64_t *out)
{
    SCOPED(buf) struct buf mark = {0};
    uint64_t               loss_us = cluster_last_loss_us(s);
    bool                   has_skipped;

    *out = 0;
    if (loss_us <= 1)
        return STATUS_OK;
    key_append_system(&mark);
    buf_append_cstr(&mark, "recovered");
    buf_put_u64be(&mark, loss_us);
    buf_append_slice(&mark, key);
    TRY_RETURN(txn_system_counter_get(s, buf_slice(&mark), out, &has_skipped));
    if (has_skipped)
        return STATUS_OK;
    TRY_RETURN(txn_system_increment(s, key, LOST_IDS_MAX, out));
    return txn_system_counter_set(s, buf_slice(&mark), *out);
}

status cluster_new_ids(struct txn_system *s, slice key, int64_t count, int64_t *last)
{
    TRY_RETURN(cluster_ids_before_loss(s, key, last));
    return txn_system_increment(s, key, count, last);
}
