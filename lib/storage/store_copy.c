#include "storage/store_copy.h"

#include "storage/wal/durable_internal.h"

bool engine_is_copy(struct engine *e)
{
    return e->raft_log != NULL && durable_of(e)->is_copy;
}

void engine_adopt_copy(struct engine *e)
{
    struct durable *d = durable_of(e);

    durable_pause(d);
    d->is_copy = false;
    d->recorded_segment = 0;
    durable_resume(d);
}
