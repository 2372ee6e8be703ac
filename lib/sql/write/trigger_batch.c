/* Decides when the inserts of row triggers are postponed, and when they must run. */
#include "env/spans.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/knobs.h"
#include "sql/routine_calls.h"
#include "sql/write/trigger.h"
#include "sql/write/write_internal.h"

enum {
    CALLS_MIN = 4,  /* fewer are not worth a batch */
    MISSES_MAX = 2, /* batches that have ended with fewer calls */
};

/* ---- begin and end ---- */

void batch_begin_events(struct write_session *s, size_t count)
{
    s->batching = (struct batching){.batch.is_off = count < CALLS_MIN, .takes = TRIGGER_AFTER};
}

void triggers_begin_batch(struct write_target *t, struct query *q)
{
    t->session->batching = (struct batching){
        .takes = TRIGGER_BEFORE, .named = t, .query = q, .first_alone = CALLS_MIN - 1};
}

void triggers_set_tag(struct write_target *t, uint64_t tag)
{
    t->session->batching.batch.tag = tag;
}

uint64_t triggers_failed_tag(const struct write_target *t)
{
    return t->session->batching.batch.failed_tag;
}

status batch_run_inserts(struct write_session *s, status later)
{
    struct trigger_batch *b = &s->batching.batch;

    return b->inserts != NULL ? s->c->routines->run_batch(s->c, b, later) : later;
}

status batch_end(struct write_session *s, status st)
{
    struct trigger_batch *b = &s->batching.batch;

    st = batch_run_inserts(s, st);
    /* The failed insert's error may have been lost, if its expression was evaluated again. */
    if (st_ok(st))
        st = b->failure;
    else
        st_clear(b->failure);
    b->failure = STATUS_OK;
    b->is_off = true;
    if (s->c->routine_state != NULL && s->c->routine_state->batch == b)
        s->c->routine_state->batch = NULL;
    return st;
}

status triggers_end_batch(struct write_target *t, status st)
{
    return batch_end(t->session, st);
}

/* ---- calls ---- */

/* A stream would show that the rows of a batch are inserted in another order. */
bool batch_takes(const struct write_session *s, const struct trigger_desc *g, unsigned timing)
{
    return s->batching.takes == timing && !s->batching.batch.is_off &&
           (g->type & TRIGGER_ROW) != 0 && g->old_table == NULL && g->new_table == NULL &&
           s->c->maintenance.table == 0 && s->c->maintenance.owner == 0 &&
           function_by_oid(g->function_oid) == NULL && !inline_log_is_on(s->c->catalog);
}

bool batch_is_untried(const struct write_session *s)
{
    return s->batching.takes == TRIGGER_BEFORE && s->speculating.items < CALLS_MIN;
}

status batch_call(struct write_session *s, const struct trigger_call *call,
                  struct trigger_series *series, struct arena *a, slice *result)
{
    struct batching      *w = &s->batching;
    struct trigger_batch *b = &w->batch;
    struct span_timer     timer;

    series->done = 0;
    s->speculating.trigger_calls++;
    s->c->routine_state->batch = b;
    if (w->first_alone > 0) {
        w->first_alone--;
        return STATUS_OK;
    }
    if (w->named != NULL && b->own.count == 0)
        footprint_add_statement(s->c->catalog, s->a, &b->own, w->named->plan->layout->desc,
                                w->query);
    if (KNOB_REACHED(b->row_count, TRIGGER_BATCH_ROWS))
        TRY_RETURN(batch_run_inserts(s, STATUS_OK));
    span_begin_for(s->c->env, &timer, SPAN_TRIGGER,
                   span_subject_in(call->table->oid, call->trigger->oid));
    TRY_RETURN(span_end_with(s->c->env, &timer,
                             s->c->routines->call_batched(s->c, call, series, b, a, result)));
    w->calls += series->done;
    if (series->done < series->count) {
        w->misses = w->calls < CALLS_MIN ? w->misses + 1 : 0;
        w->calls = 0;
        b->is_off |= w->misses == MISSES_MAX;
    }
    return STATUS_OK;
}

/* ---- foreign key events between the triggers ---- */

static bool meets_inserts(const struct write_session *s, const struct fk_event *e)
{
    const struct catalog_view *v = s->c->catalog;
    const struct footprint    *f = &s->batching.batch.footprint;

    if (e->kind == FK_CHILD)
        return footprint_conflicts_with_table(v, f, e->constraint->ref_table_oid, FOOTPRINT_READ);
    if (footprint_conflicts_with_table(v, f, e->target->plan->layout->desc->oid, FOOTPRINT_READ))
        return true;
    /* A default may take the value of a sequence. */
    return e->kind == FK_PARENT &&
           (e->constraint->on_delete == FK_SET_DEFAULT ||
            e->constraint->on_update == FK_SET_DEFAULT ||
            footprint_conflicts_with_table(v, f, e->child->oid, FOOTPRINT_WRITE));
}

status batch_before_check(struct write_session *s, const struct fk_event *e)
{
    struct trigger_batch *b = &s->batching.batch;

    if (b->inserts != NULL && meets_inserts(s, e))
        TRY_RETURN(batch_run_inserts(s, STATUS_OK));
    s->has_fired |= b->has_written;
    b->has_written = false;
    return STATUS_OK;
}
