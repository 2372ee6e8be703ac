#include "txn/versions.h"

#include "base/assert.h"
#include "txn/txn_internal.h"

status txn_scan_versions(struct txn *t, const struct kv_span *spans, size_t count, hlc_ts to,
                         kv_version_fn *fn, void *ctx)
{
    SCOPED(arena) struct arena *page = arena_new(env_heap(t->system->env), t->account);
    struct kv_version_scan      scan = {&t->kv, t->read_ts, to, page, fn, ctx};

    ASSERT(t->as_of);
    TRY_RETURN(txn_enter(t));
    for (size_t i = 0; i < count && to > t->read_ts; i++)
        TRY_RETURN(kv_scan_versions(t->system->kv, &scan, spans[i]));
    return STATUS_OK;
}
