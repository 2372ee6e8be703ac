#include "range/intake.h"

#include "base/assert.h"
#include "storage/sorted_file.h"

/* A cleared span keeps no versions, so the evaluator must know before the engine does. */
static void tell_clears(const struct replicator_events *events, const struct arrival *a)
{
    slice           ops = a->batch != NULL ? engine_batch_encoded(a->batch) : SLICE_EMPTY;
    struct batch_op op;

    while (batch_take_op(&ops, &op))
        if (op.kind == BATCH_CLEAR_RANGE)
            events->clears(events->ctx, op.key, op.end);
    for (size_t i = 0; a->tables != NULL && i < a->tables->clear_count; i++)
        events->clears(events->ctx, a->tables->clears[i].start, a->tables->clears[i].end);
}

status intake_admit(const struct intake *in, const struct arrival *a)
{
    const struct write_tables *t = a->tables;

    ASSERT((a->batch != NULL) + (t != NULL) + (a->file.size > 0) == 1);
    if (UNLIKELY(in->on_apply != NULL))
        in->on_apply(in->on_apply_ctx, a);
    if (in->events != NULL && in->events->clears != NULL)
        tell_clears(in->events, a);
    if (a->file.size > 0)
        return engine_ingest_file(in->engine, a->file, a->ts);
    if (t != NULL)
        return engine_runs_ingest(t->runs, t->clears, t->clear_count, a->ts);
    return a->is_logged ? engine_apply(in->engine, a->batch)
                        : engine_commit(in->engine, a->batch, true);
}
