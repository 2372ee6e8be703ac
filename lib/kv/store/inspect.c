#include "kv/store/inspect.h"

#include "kv/store/kv_store.h"

struct evaluator *kv_evaluator(const struct kv *kv)
{
    return gateway_store(kv)->evaluator;
}

uint64_t kv_read_lease_invalidations(const struct kv *kv)
{
    return metric_get(&gateway_store(kv)->metrics.invalidations);
}

size_t kv_feed_waits(const struct kv *kv)
{
    return gateway_store(kv)->subscriptions.remote_waits;
}
