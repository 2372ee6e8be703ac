/* lib/retention/quota.h: limits on the history that a group of storages keeps in this node's store
 * (docs/design/22-tenants.md). Store thread only. */
#ifndef LINERA_RETENTION_QUOTA_H
#define LINERA_RETENTION_QUOTA_H

#include "retention/history.h"

/* In bytes. */
struct history_quota {
    uint64_t limit;         /* 0: only measure */
    uint64_t live, history; /* results; history that is about to be compacted away is left out */
};

/* The position of the storage's quota, or SIZE_MAX. `retired` is NULL for a storage in use. Must not
 * yield. */
typedef size_t history_quota_fn(void *ctx, uint64_t storage_id,
                                const struct history_retired *retired);

/* Measure each quota's storages. Where history exceeds the limit, shorten their windows, and then
 * clear their dropped tables. Breaks no pin. Recent history cannot be discarded yet, so repeat the
 * call while an excess remains. */
status MAY_YIELD history_enforce_quotas(struct txn_system *s, struct history_quota *quotas,
                                        size_t count, history_quota_fn *quota_of, void *ctx)
    MUST_CHECK;
/* The store's size in memory and on disk. It is cheap, and changes with every write. */
uint64_t history_store_size(struct txn_system *s);

#endif
