/* The parts of erasure that both engines share. lsm/erase.c handles SSTables. */
#include "storage/erase.h"

#include "base/budget.h"
#include "storage/wal/durable_internal.h"
#include "storage/store_files.h"

enum { GC_BUDGET = 20000, LOOK_US = 20 * 1000 };

status engine_erase(struct engine *e, const struct erased_span *spans, size_t count,
                    const char **step)
{
    return e->ops->erase(e, spans, count, step);
}

status erase_check(const struct engine *e)
{
    if (env_cancelled(e->env))
        return status_new(ST_CANCELLED, "the erasure was interrupted");
    if (e->state == ENGINE_STOPPED)
        return status_new(ST_IO_ERROR, "the store has stopped");
    if (e->state == ENGINE_READ_ONLY)
        return budget_error(BUDGET_DISK, NULL, "the disk is full");
    return STATUS_OK;
}

/* ---- the log ---- */

/* Deletes leftover files: recovery keeps some freed segments, and a deletion may have failed. */
static status delete_orphans(struct durable *d, uint64_t first_segment)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(d->env), NULL);
    const char                **names;
    size_t                      count;

    TRY_RETURN(env_list_dir(d->env, d->path, a, &names, &count));
    for (size_t i = 0; i < count; i++) {
        uint64_t number;

        if (store_file_kind(names[i], &number) == STORE_FILE_LOG && number < first_segment)
            TRY_RETURN(env_unlink(d->env, arena_printf(a, "%s/%s", d->path, names[i])));
    }
    return durable_sync_dir(d);
}

status durable_erase(struct durable *d)
{
    uint64_t first_segment = durable_mark_segments_stale(d);

    while (durable_has_stale_segments(d)) {
        TRY_RETURN(erase_check(d->e));
        TRY_RETURN(durable_replace_stale_segments(d));
        TRY_RETURN(env_sleep_us(d->env, LOOK_US));
    }
    return delete_orphans(d, first_segment);
}

/* ---- the memory engine ---- */

static status collect(struct engine *e, const struct erased_span *s)
{
    SCOPED(buf) struct buf from = {0}, resume = {0};
    uint64_t               dropped;

    buf_init(&from, env_heap(e->env));
    buf_init(&resume, env_heap(e->env));
    buf_append_slice(&resume, s->start);
    do {
        buf_set(&from, buf_slice(&resume));
        buf_reset(&resume);
        TRY_RETURN(erase_check(e));
        TRY_RETURN(engine_gc(e, buf_slice(&from), s->end, s->ts, GC_BUDGET, &resume, &dropped));
        env_yield(e->env);
    } while (resume.size > 0);
    return STATUS_OK;
}

status mem_erase(struct engine *e, const struct erased_span *spans, size_t count, const char **step)
{
    *step = "dropping versions";
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(collect(e, &spans[i]));
    return STATUS_OK;
}
