/* Decides when a write session speculates, and undoes its state between attempts. */
#include "sql/write/speculation.h"

#include <string.h>

#include "sql/routine_calls.h"
#include "sql/sequence/sequence.h"
#include "sql/write/write_internal.h"
#include "txn/speculate.h"

enum {
    WINDOW_MIN = 16,
    WINDOW_MAX = 1024,
    COSTLY_DISTANCE = 4, /* two items with round trips this close suggest a pattern */
    PAUSE_SHIFT_MAX = 12,
};

/* ---- measuring ---- */

static uint64_t round_trips(const struct sql_context *c)
{
    return txn_round_trips(c->txn) +
           (c->sequences != NULL ? sequence_round_trips(c->sequences) : 0);
}

struct item_cost speculation_before_item(const struct write_session *s)
{
    return (struct item_cost){round_trips(s->c), s->speculating.trigger_calls};
}

status speculation_after_item(struct write_session *s, struct item_cost before, status st)
{
    struct speculating *w = &s->speculating;

    if (!st_ok(st)) {
        if (status_code(st) != ST_IN_FAILED_TRANSACTION ||
            txn_attempt(s->c->txn) != ATTEMPT_INVALID)
            return st;
        st_clear(st);
        return STATUS_OK;
    }
    w->pause -= w->pause > 0;
    if (w->trigger_calls == before.trigger_calls)
        return STATUS_OK;
    w->items++;
    if (round_trips(s->c) == before.round_trips || batch_is_untried(s))
        return STATUS_OK;
    w->is_due |= w->last_costly != 0 && w->items - w->last_costly <= COSTLY_DISTANCE;
    w->last_costly = w->items;
    return STATUS_OK;
}

static bool is_switched_on(struct write_session *s)
{
    struct sql_context *c = s->c;
    const char         *value = NULL;

    if (c->host == NULL || c->undo == NULL || c->routine_state == NULL)
        return false;
    st_clear(c->setting_get(c, SLICE_LIT("linera.speculative_triggers"), s->a, &value));
    return value != NULL && strcmp(value, "on") == 0;
}

size_t speculation_window(struct write_session *s)
{
    struct speculating *w = &s->speculating;

    if (LIKELY(!w->is_due) || w->pause > 0 || !txn_can_speculate(s->c->txn))
        return 0;
    if (w->window == 0 && !is_switched_on(s))
        w->pause = SIZE_MAX;
    else if (w->window == 0)
        w->window = WINDOW_MAX;
    return w->window;
}

/* Adapt the window, so that wasted work stays proportional to useful work. */
static void learn(struct speculating *w, size_t count, size_t done, bool had_round_trips)
{
    w->failures = done == 0 ? MIN(w->failures + 1, (unsigned)PAUSE_SHIFT_MAX) : 0;
    w->pause = done == count ? 0 : (size_t)1 << w->failures;
    w->window = done == count ? MIN(2 * w->window, (size_t)WINDOW_MAX)
                              : MIN(MAX(2 * done, (size_t)WINDOW_MIN), (size_t)WINDOW_MAX);
    w->is_due = done > 0 && had_round_trips;
}

/* ---- attempts ---- */

struct session_work {
    struct speculative_work work, *inner;
    struct write_session   *session;
    struct write_session    before;
    uint64_t                spooled_count; /* of before.spooling */
    struct trigger_group   *groups;        /* trigger_groups_save() */
};

static status run_item(struct speculative_work *work, size_t position)
{
    struct speculative_work *inner = CONTAINER_OF(work, struct session_work, work)->inner;

    return inner->run(inner, position);
}

/* Tables that an attempt has opened stay open and locked. What it has recorded about the view can
 * only cause a needless search. */
static void undo_items(struct speculative_work *work)
{
    const struct session_work  *w = CONTAINER_OF(work, struct session_work, work);
    const struct write_session *before = &w->before;
    struct write_session       *s = w->session;

    s->events_tail = before->events_tail;
    *s->events_tail = NULL;
    s->event_count = before->event_count;
    s->unchecked = before->unchecked;
    s->unchecked_tail = before->unchecked_tail;
    s->unchecked_count = before->unchecked_count;
    if (s->unchecked != NULL)
        *s->unchecked_tail = NULL;
    s->kept_size = before->kept_size;
    s->spool_count = before->spool_count;
    s->spooling = before->spooling;
    if (s->spooling != NULL)
        s->spooling->trigger->spooled_count = w->spooled_count;
    if (s->spool != NULL)
        s->c->routines->spool_cut(s->spool, s->spool_count);
    trigger_groups_restore(s, before->groups, w->groups);
    for (struct write_target *t = s->targets; t != NULL; t = t->next) {
        t->case_count = 0;
        t->acted = t->acted_before;
    }
    if (w->inner->undo != NULL)
        w->inner->undo(w->inner);
}

status speculation_run(struct write_session *s, struct speculative_work *w, size_t count,
                       size_t *done)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), arena_account(s->a));
    struct session_work         all = {{run_item, undo_items, w->is_in_command}, w, .session = s};
    bool                        was_off = s->batching.batch.is_off;
    uint64_t                    trips_before;
    status                      st;

    *done = 0;
    TRY_RETURN(batch_run_inserts(s, STATUS_OK));
    for (struct write_target *t = s->targets; t != NULL; t = t->next)
        TRY_RETURN(conflicts_check_pending(t));
    all.before = *s;
    all.spooled_count = s->spooling != NULL ? s->spooling->trigger->spooled_count : 0;
    all.groups = trigger_groups_save(s, a);
    trips_before = round_trips(s->c);
    s->batching.batch.is_off = true; /* recorded inserts would outlive their attempt */
    for (struct write_target *t = s->targets; t != NULL; t = t->next)
        t->acted_before = t->acted;
    st = s->c->routines->speculate(s->c, &all.work, count, done);
    s->batching.batch.is_off = was_off;
    learn(&s->speculating, count, *done, round_trips(s->c) != trips_before);
    return st;
}

void speculation_end(struct write_session *s, status st)
{
    s->speculating.is_due = false;
    if (s->speculating.window != 0)
        sequence_return_unused(s->c, s->c->executions, st);
}
