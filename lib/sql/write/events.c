/* The queue of a statement's events: foreign key checks and actions, deferrable keys, and AFTER
 * triggers. They run in order when the statement ends.
 *
 * The events that are in the queue at one time form a *round*. They read one view of the tables, so
 * that they can share requests and scans. As in PostgreSQL, each must still see the work of the
 * earlier ones. So a row that was found is read again under its lock, and a check fails only on a
 * renewed view. */
#include "env/spans.h"
#include "sql/catalog/counters.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/tenant.h"
#include "sql/facts.h"
#include "sql/table/table_prefetch.h"
#include "sql/write/foreign_key_internal.h"
#include "sql/write/speculation.h"
#include "sql/write/trigger.h"

enum {
    SEARCHES_MAX = 10000,
    SPOOLED_MAX = 16, /* an event with more spooled firings speculates on its own */
};

static struct fk_event *link_copy(const struct fk_event *e, struct fk_event **place)
{
    struct write_session *s = e->target->session;
    struct fk_event      *copy = ARENA_NEW(s->a, struct fk_event);

    *copy = *e;
    copy->next = *place;
    *place = copy;
    if (s->events_tail == place)
        s->events_tail = &copy->next;
    s->event_count++;
    return copy;
}

struct fk_event *fk_event_new(struct write_target *t, enum fk_event_kind kind)
{
    return link_copy(&(struct fk_event){.kind = kind, .target = t, .depth = t->session->depth},
                     t->session->events_tail);
}

/* If `e` stands for spooled firings from `position` on, move those to a new event after it. */
static void split_spooled(struct fk_event *e, uint64_t position)
{
    struct trigger_event *rest;

    if (e->kind != FK_TRIGGER || e->trigger->spooled_first + e->trigger->spooled_count <= position)
        return;
    rest = ARENA_NEW(e->target->session->a, struct trigger_event);
    *rest = *e->trigger;
    e->trigger->spooled_count = position - e->trigger->spooled_first;
    rest->spooled_first = position;
    rest->spooled_count -= e->trigger->spooled_count;
    link_copy(e, &e->next)->trigger = rest;
}

struct fk_event *fk_event_insert(const struct fk_event *e, struct fk_event **place,
                                 uint64_t spool_position)
{
    if (place != &e->target->session->events)
        split_spooled(CONTAINER_OF(place, struct fk_event, next), spool_position);
    return link_copy(e, place);
}

/* ---- what a round sees ---- */

void round_note_lock(struct write_session *s, const struct txn_row *lock, bool matches)
{
    s->has_vanished |=
        !matches && !lock->own_command &&
        (!lock->found || lock->changed || txn_isolation(s->c->txn) == TXN_SERIALIZABLE);
}

bool round_reveal_actions(struct write_session *s)
{
    if (!s->has_acted)
        return false;
    txn_step_within_statement(s->c->txn);
    s->has_acted = false;
    return true;
}

void round_renew_view(struct write_session *s)
{
    if (txn_isolation(s->c->txn) == TXN_READ_COMMITTED)
        txn_step(s->c->txn);
    else
        txn_step_within_statement(s->c->txn);
    s->view++;
    s->scan_time = (struct txn_scan_time){0};
    s->has_acted = s->has_vanished = s->has_fired = s->has_moved_rows = false;
    umap_deinit(&s->revised);
}

bool round_reveal_vanished(struct write_session *s)
{
    if (!s->has_vanished)
        return false;
    round_renew_view(s);
    return true;
}

status round_count_search(const struct fk_event *e, int *searches)
{
    if (++*searches <= SEARCHES_MAX)
        return STATUS_OK;
    return status_hint(
        status_new(ST_CORRUPT, "could not check foreign key \"%s\": a row does not match its index",
                   e->constraint->name),
        "Run \"linera-admin range check\".");
}

/* ---- one event ---- */

static status run_event(struct write_session *s, struct fk_event *e)
{
    struct span_timer timer;

    if (e->kind == FK_CONFLICT)
        return conflicts_decide(e);
    if (e->kind == FK_CHILD) /* one lookup, which is too short for a span */
        return fk_run_child(s, e);
    span_begin_for(s->c->env, &timer, SPAN_FOREIGN_KEY,
                   span_subject_in(e->child->oid, e->constraint->oid));
    return span_end_with(s->c->env, &timer, fk_run_parent(s, e));
}

/* A check fails only on a current view. That is enough for a child's check after a trigger, so such
 * checks still share their requests. But a search for children must not miss the trigger's
 * writes. */
static status run_check(struct write_session *s, struct fk_event *e)
{
    TRY_RETURN(batch_before_check(s, e));
    if (s->has_fired && (e->kind != FK_CHILD || e->is_due))
        round_renew_view(s);
    s->has_acted |= s->has_fired;
    for (int searches = 0;;) {
        status st;

        TRY_RETURN(round_count_search(e, &searches));
        s->has_vanished = false;
        st = run_event(s, e);
        if (status_code(st) != ST_FOREIGN_KEY_VIOLATION ||
            (e->kind == FK_PARENT && fk_changes_children(e)) ||
            !(round_reveal_vanished(s) || round_reveal_actions(s)))
            return st;
        st_clear(st);
    }
}

bool fk_may_wait(const struct fk_event *e)
{
    return !e->is_due && !e->skips_action &&
           constraint_is_deferred(e->target->session->c, e->constraint) &&
           (e->kind != FK_PARENT || fk_action_of(e) == FK_NO_ACTION);
}

/* ---- prefetching the events' requests to other nodes ---- */

static status expect_events(struct write_session *s, struct fk_event *e, const struct fk_event *end,
                            enum fk_pass pass)
{
    status st = STATUS_OK;

    txn_expect_list(s->c->txn);
    for (; st_ok(st) && e != end; e = e->next) {
        if ((e->kind == FK_CHILD || e->kind == FK_PARENT) && !fk_may_wait(e))
            st = e->kind == FK_CHILD ? fk_expect_parent(s, e, pass) : fk_expect_action(s, e, pass);
    }
    return list_has_ended(st);
}

status fk_expect(struct write_session *s, struct fk_event *events, struct fk_event **rest)
{
    *rest = events->next;
    if (!txn_has_remote_requests(s->c->txn))
        return STATUS_OK;
    for (size_t n = fk_count_searched(events); *rest != NULL && n < EXPECTED_ROWS_MAX;
         *rest = (*rest)->next)
        n += fk_count_searched(*rest);
    for (struct write_target *t = s->targets; t != NULL; t = t->next) {
        if (t->has_exclusions && table_is_remote(t->table))
            TRY_RETURN(conflicts_check_events(t, events, *rest));
    }
    s->scan_time = (struct txn_scan_time){0};
    TRY_RETURN(expect_events(s, events, *rest, FK_PASS_KEYS));
    return expect_events(s, events, *rest, FK_PASS_ROWS);
}

/* ---- the end of the statement ---- */

/* Run the batched parent checks; those that fail become events. Actions batch such checks too. */
static status check_gathered(struct write_session *s)
{
    for (struct write_target *t = s->targets; t != NULL; t = t->next)
        TRY_RETURN(conflicts_check_pending(t));
    return s->unchecked != NULL ? fk_check_unchecked(s) : STATUS_OK;
}

/* The prefetched events end before *unexpected. On a single node nothing is prefetched, so a series
 * of triggers may run past it. */
static status run_triggers(struct write_session *s, struct fk_event **e,
                           struct fk_event **unexpected)
{
    if (txn_has_remote_requests(s->c->txn))
        return trigger_run(e, *unexpected);
    TRY_RETURN(trigger_run(e, NULL));
    *unexpected = (*e)->next;
    return STATUS_OK;
}

/* *e becomes the last event that has run. */
static status run_from(struct write_session *s, struct fk_event **e, struct fk_event **unexpected)
{
    return fk_may_wait(*e)            ? deferred_add(s->c->deferred, *e)
           : (*e)->kind == FK_TRIGGER ? run_triggers(s, e, unexpected)
                                      : run_check(s, *e);
}

static void turn_to(struct write_session *s, struct fk_event *e)
{
    s->round = e;
    s->depth = e->depth + 1;
}

struct speculated_events {
    struct speculative_work work;
    struct write_session   *session;
    struct fk_event        *first, *next;
};

/* The searches of an earlier attempt have seen its writes. */
static status run_speculated(struct speculative_work *work, size_t position)
{
    struct speculated_events *w = CONTAINER_OF(work, struct speculated_events, work);
    struct fk_event          *e = position == 0 ? w->first : w->next;

    if (position == 0)
        round_renew_view(w->session);
    w->next = e->next;
    turn_to(w->session, e);
    return run_from(w->session, &e, &(struct fk_event *){e->next});
}

/* Advances *e past the events that have run. If *has_tried is false, *e must run without
 * speculation. */
static status speculate_events(struct write_session *s, struct fk_event **e, bool *has_tried)
{
    struct speculated_events w = {{.run = run_speculated}, s, .first = *e};
    size_t                   window = speculation_window(s), count = 0, done;

    for (const struct fk_event *x = *e; x != NULL && count < window; x = x->next, count++)
        if (x->kind == FK_TRIGGER && x->trigger->spooled_count > SPOOLED_MAX)
            break;
    *has_tried = count >= SPECULATED_ITEMS_MIN;
    if (!*has_tried)
        return STATUS_OK;
    TRY_RETURN(speculation_run(s, &w.work, count, &done));
    round_renew_view(s);
    for (; done > 0; done--)
        *e = (*e)->next;
    return STATUS_OK;
}

/* txn_step() discards the prefetch lists. A batch of triggers takes few steps, so the events after
 * it are announced again. That is limited, since it costs work for each of those events. */
static status run_events(struct write_session *s, struct fk_event *e)
{
    enum { RENEWALS_FIRST = 16, EVENTS_PER_RENEWAL = 64 };
    const struct trigger_batch *batch = &s->batching.batch;
    struct fk_event            *unexpected = e;
    uint64_t                    steps = batch->steps;

    for (size_t done = 0, renewals = 0; e != NULL; done++) {
        bool renews = steps != batch->steps && e->kind != FK_TRIGGER &&
                      renewals < RENEWALS_FIRST + done / EVENTS_PER_RENEWAL;
        bool             has_tried;
        struct item_cost cost;

        turn_to(s, e);
        TRY_RETURN(speculate_events(s, &e, &has_tried));
        if (has_tried) {
            unexpected = e;
            continue;
        }
        if (e == unexpected || renews) {
            renewals += renews;
            steps = batch->steps;
            TRY_RETURN(fk_expect(s, e, &unexpected));
        }
        cost = speculation_before_item(s);
        TRY_RETURN(speculation_after_item(s, cost, run_from(s, &e, &unexpected)));
        TRY_RETURN(sql_maybe_yield(s->c));
        e = e->next;
    }
    return STATUS_OK;
}

status fk_run_all(struct write_session *s, struct fk_event *events, size_t count)
{
    status st;

    batch_begin_events(s, count);
    st = batch_end(s, run_events(s, events));
    speculation_end(s, st);
    s->has_fired |= s->batching.batch.has_written;
    s->round = NULL;
    return st;
}

static void count_actions(struct write_target *t)
{
    struct catalog_view *v = t->session->c->catalog;
    struct counted       table = counted_relation(v, target_desc(t), 0);

    counters_count(t->session->c, &table, COUNT_UPDATED, t->acted.updated);
    counters_count(t->session->c, &table, COUNT_DELETED, t->acted.deleted);
    catalog_note_changes(v, table.oid, t->acted.updated + t->acted.deleted,
                         -(int64_t)t->acted.deleted);
    t->acted = (struct action_counts){0};
}

static status run_round(struct write_session *s)
{
    struct fk_event *events = s->events;

    round_renew_view(s);
    s->events = NULL;
    s->events_tail = &s->events;
    TRY_RETURN(fk_run_all(s, events, s->event_count + (size_t)s->spool_count));
    for (struct write_target *t = s->targets; t != NULL; t = t->next)
        if (t->acted.updated + t->acted.deleted > 0)
            count_actions(t);
    return STATUS_OK;
}

static bool has_event_for(const struct fk_event *e, uint32_t child_oid)
{
    while (e != NULL && (e->kind != FK_PARENT || e->child->oid != child_oid))
        e = e->next;
    return e != NULL;
}

bool write_session_uses(const struct write_session *s, uint32_t table_oid)
{
    for (const struct write_target *t = s->targets; t != NULL; t = t->next)
        if (t->plan->layout->desc->oid == table_oid)
            return true;
    return has_event_for(s->round, table_oid) || has_event_for(s->events, table_oid);
}

status write_session_finish(struct write_session *s)
{
    for (;;) {
        TRY_RETURN(check_gathered(s));
        if (s->events == NULL)
            return s->c->facts != NULL && catalog_has_limits(s->c->catalog)
                       ? s->c->facts->check_quota(s->c)
                       : STATUS_OK;
        TRY_RETURN(run_round(s));
    }
}
