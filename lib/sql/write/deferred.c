/* Constraints that are checked, and triggers that fire, when the transaction ends.
 *
 * One list holds the checks and each SET CONSTRAINTS. It only grows, so that a rollback to a
 * savepoint undoes both by cutting it. */
#include <string.h>

#include "base/assert.h"
#include "env/env.h"
#include "sql/catalog/trigger.h"
#include "sql/table/table_ahead.h"
#include "sql/write/trigger.h"
#include "sql/write/write_internal.h"
#include "txn/exempt.h"

enum {
    SPARE = 64 << 10, /* must remain, so that the session can still parse a ROLLBACK */
    LARGE =
        1 << 20, /* such a list leaves as much again, or another statement would get the error */
};

/* Descriptors live until the transaction ends, so they are kept by pointer; values are copied. */
struct deferred {
    struct fk_event          event;
    const struct table_desc *changed; /* NULL: the item is a setting */
    size_t                   done_at; /* the count of items when the check was run; 0: it waits */
    struct {
        uint32_t oid; /* 0: all constraints */
        bool     is_deferred;
        size_t   earlier; /* as last_setting */
    } setting;
};

struct deferred_checks {
    struct heap            *heap;
    struct arena           *a; /* holds the items and their values; NULL: there are none */
    struct deferred        *items;
    size_t                  count, capacity;
    size_t                  last_setting; /* its position + 1; 0: none */
    struct constraint_desc *last_timing;  /* of the trigger that was added last; may be NULL */
};

struct deferred_checks *deferred_checks_new(struct heap *heap)
{
    struct deferred_checks *d = heap_must_alloc(heap, 1, sizeof *d);

    d->heap = heap;
    return d;
}

size_t deferred_checks_count(const struct deferred_checks *d)
{
    return d->count;
}

static bool is_waiting(const struct deferred *item)
{
    return item->changed != NULL && item->done_at == 0;
}

bool constraint_is_deferred(const struct sql_context *c, const struct constraint_desc *k)
{
    const struct deferred_checks *d = c->deferred;

    if (!k->deferrable || d == NULL)
        return false;
    for (size_t at = d->last_setting; at > 0; at = d->items[at - 1].setting.earlier)
        if (d->items[at - 1].setting.oid == 0 || d->items[at - 1].setting.oid == k->oid ||
            d->items[at - 1].setting.oid == k->parent_oid)
            return d->items[at - 1].setting.is_deferred;
    return k->initially_deferred;
}

bool deferred_checks_on(const struct deferred_checks *d, uint32_t table_oid)
{
    for (size_t i = 0; i < d->count; i++)
        if (is_waiting(&d->items[i]) && d->items[i].changed->oid == table_oid)
            return true;
    return false;
}

bool deferred_has_trigger_since(const struct deferred_checks *d, size_t count)
{
    for (size_t i = count; i < d->count; i++)
        if (is_waiting(&d->items[i]) && d->items[i].event.kind == FK_TRIGGER)
            return true;
    return false;
}

void deferred_checks_cut(struct deferred_checks *d, size_t count)
{
    d->count = MIN(d->count, count);
    for (size_t i = 0; d->last_setting > count && i < d->count; i++)
        if (d->items[i].done_at > count)
            d->items[i].done_at = 0;
    while (d->last_setting > count)
        d->last_setting = d->items[d->last_setting - 1].setting.earlier;
    if (d->count == 0 && d->a != NULL) {
        arena_free(d->a);
        *d = (struct deferred_checks){.heap = d->heap};
    }
}

void deferred_checks_free(struct deferred_checks *d)
{
    if (d == NULL)
        return;
    deferred_checks_cut(d, 0);
    heap_free(d);
}

static datum *copy_values(struct arena *a, const struct deferred *to,
                          const struct table_desc *names, const int16_t *columns,
                          const datum *values, const bool *nulls)
{
    size_t count = to->event.constraint->column_count;
    datum *copies = ARENA_ARRAY(a, datum, count);

    for (size_t i = 0; i < count; i++) {
        const struct type *t = type_by_oid(names->columns[columns[i] - 1].type);

        if (nulls == NULL || !nulls[i])
            copies[i] = datum_copy(a, t, values[i]);
    }
    return copies;
}

static status add_item(struct deferred_checks *d, struct mem_account *account,
                       struct deferred **out)
{
    size_t more = d->count == d->capacity ? 2 * d->capacity * sizeof *d->items : 0;

    TRY_RETURN(mem_account_room(account,
                                more + (d->a != NULL && arena_size(d->a) > LARGE ? LARGE : SPARE)));
    if (d->a == NULL)
        d->a = arena_new(d->heap, account);
    ARENA_GROW(d->a, d->items, d->count, d->capacity);
    *out = &d->items[d->count++];
    **out = (struct deferred){0};
    return STATUS_OK;
}

static void copy_trigger_event(struct deferred_checks *d, const struct fk_event *e,
                               struct fk_event *to)
{
    if (d->last_timing == NULL || d->last_timing->oid != e->constraint->oid) {
        d->last_timing = ARENA_NEW(d->a, struct constraint_desc);
        *d->last_timing = *e->constraint;
    }
    to->constraint = d->last_timing;
    to->trigger = ARENA_NEW(d->a, struct trigger_event);
    to->trigger->event = e->trigger->event;
    to->trigger->old_row = arena_copy(d->a, e->trigger->old_row);
    to->trigger->new_row = arena_copy(d->a, e->trigger->new_row);
}

status deferred_explain(status st)
{
    if (status_code(st) != ST_OUT_OF_MEMORY)
        return st;
    status out = status_detail(
        status_new(ST_OUT_OF_MEMORY, "too many rows wait for deferrable triggers and constraints"),
        "They are kept in memory: %s.", status_message(st));

    st_clear(st);
    return status_hint(out, "Change fewer rows in one transaction, or raise --sql-memory.");
}

status deferred_add(struct deferred_checks *d, const struct fk_event *e)
{
    const struct constraint_desc *k = e->constraint;
    struct deferred              *to;

    TRY_RETURN(deferred_explain(add_item(d, e->target->session->c->account, &to)));
    to->event = *e;
    to->event.next = NULL;
    to->changed = e->target->plan->layout->desc;
    to->event.row_key = arena_copy(d->a, e->row_key);
    to->event.old_values = to->event.new_values = NULL;
    to->event.new_nulls = NULL;
    if (e->kind == FK_CHILD) {
        to->event.new_nulls = ARENA_ARRAY(d->a, bool, k->column_count);
        memcpy(to->event.new_nulls, e->new_nulls, k->column_count);
        to->event.new_values =
            copy_values(d->a, to, e->child, k->columns, e->new_values, e->new_nulls);
    } else if (e->kind == FK_PARENT) {
        to->event.old_values =
            copy_values(d->a, to, to->changed, k->ref_columns, e->old_values, NULL);
    } else if (e->kind == FK_TRIGGER) {
        copy_trigger_event(d, e, &to->event);
    }
    return deferred_explain(arena_check(d->a));
}

/* The event's descriptors say where rows and index entries lay when it was queued. The transaction
 * may have moved them or dropped the constraint, so only their OIDs are used. */
static status revive(struct write_session *s, const struct deferred *d, struct fk_event *out,
                     bool *exists)
{
    const struct table_desc *changed;

    *out = d->event;
    *exists = false;
    TRY_RETURN(catalog_table_by_oid(s->c->catalog, d->changed->oid, &changed));
    if (out->kind == FK_TRIGGER) {
        out->trigger->trigger =
            changed != NULL ? trigger_by_oid(changed, out->constraint->oid) : NULL;
        out->is_due = *exists = out->trigger->trigger != NULL;
        return *exists ? write_target_for(s, changed, &out->target) : STATUS_OK;
    }
    TRY_RETURN(catalog_table_by_oid(s->c->catalog, d->event.child->oid, &out->child));
    if (changed == NULL || out->child == NULL)
        return STATUS_OK;
    out->constraint = table_constraint_by_oid(out->child, d->event.constraint->oid);
    *exists = out->constraint != NULL;
    out->is_due = true;
    out->children = NULL;
    return *exists ? write_target_for(s, changed, &out->target) : STATUS_OK;
}

static bool is_due(const struct sql_context *c, const struct deferred *item, bool all)
{
    return is_waiting(item) && (all || !constraint_is_deferred(c, item->event.constraint));
}

/* Run some of the checks from *at on, which moves behind them. */
static status run_some(struct write_session *s, struct deferred_checks *d, bool all, size_t *at)
{
    SCOPED(arena) struct arena *a = arena_new(d->heap, NULL);
    size_t                      end = MIN(d->count, *at + EXPECTED_ROWS_MAX);
    struct fk_event            *events = NULL, **tail = &events;
    size_t                      count = 0;

    for (; *at < end; ++*at) {
        struct deferred *item = &d->items[*at];
        struct fk_event *e;
        bool             exists;

        if (!is_due(s->c, item, all))
            continue;
        if (item->event.kind == FK_TRIGGER) /* it may say SET CONSTRAINTS itself */
            item->done_at = d->count;
        e = ARENA_NEW(a, struct fk_event);
        TRY_RETURN(revive(s, item, e, &exists));
        if (exists) {
            *tail = e;
            tail = &e->next;
            count++;
        }
    }
    return fk_run_all(s, events, count);
}

static status run_once(struct sql_context *c, struct deferred_checks *d, bool all)
{
    SCOPED(arena) struct arena *a = arena_new(d->heap, NULL);
    struct write_session       *s = write_session_new(c, a);
    status                      st = STATUS_OK;

    for (size_t at = 0; st_ok(st) && at < d->count;)
        st = run_some(s, d, all, &at);
    write_session_close(s);
    return txn_confirm_error(c->txn, st);
}

/* Clock uncertainty can fail a read, and clients of READ COMMITTED do not expect 40001. The checks
 * only read and lock, so they run again with a snapshot that has heard all clocks. After an error the
 * savepoint stays: the transaction is rolled back, at least to an earlier one. */
static status run_from_savepoint(struct sql_context *c, struct deferred_checks *d, bool all)
{
    enum { REPEATS_MAX = 20 };
    txn_savepoint_id savepoint;
    status           st;

    TRY_RETURN(txn_savepoint(c->txn, &savepoint));
    for (int repeats = 0; !st_ok(st = run_once(c, d, all)); repeats++) {
        if (!txn_is_concurrent_update(st) || repeats == REPEATS_MAX)
            return st;
        st_clear(st);
        TRY_RETURN(txn_rollback_to(c->txn, savepoint));
        txn_step(c->txn);
        TRY_RETURN(txn_take_certain_snapshot(c->txn));
    }
    return txn_release(c->txn, savepoint);
}

static bool has_due_trigger(const struct sql_context *c, const struct deferred_checks *d, bool all)
{
    for (size_t i = 0; i < d->count; i++)
        if (d->items[i].event.kind == FK_TRIGGER && is_due(c, &d->items[i], all))
            return true;
    return false;
}

/* Run the checks that wait: all, or those whose constraint is immediate by now. */
static status run_due(struct sql_context *c, struct deferred_checks *d, bool all)
{
    txn_step(c->txn);
    /* A savepoint cannot take back all that a trigger may do. The session repeats those. */
    TRY_RETURN(txn_may_miss_commits(c->txn) && !has_due_trigger(c, d, all)
                   ? run_from_savepoint(c, d, all)
                   : run_once(c, d, all));
    for (size_t i = 0; i < d->count; i++)
        if (is_due(c, &d->items[i], all))
            d->items[i].done_at = d->count;
    return STATUS_OK;
}

status deferred_checks_run(struct sql_context *c, struct deferred_checks *d)
{
    status st;

    if (d == NULL || d->count == 0)
        return STATUS_OK;
    st = run_due(c, d, true);
    deferred_checks_cut(d, 0);
    return st;
}

static status add_setting(struct sql_context *c, uint32_t oid, bool deferred)
{
    struct deferred_checks *d = c->deferred;
    struct deferred        *item;

    TRY_RETURN(add_item(d, c->account, &item));
    item->setting.oid = oid;
    item->setting.is_deferred = deferred;
    item->setting.earlier = d->last_setting;
    d->last_setting = d->count;
    return STATUS_OK;
}

/* A cut makes checks wait again if it removes a setting. No constraint has the OID of this one. */
status deferred_checks_try(struct sql_context *c)
{
    TRY_RETURN(add_setting(c, UINT32_MAX, false));
    return run_due(c, c->deferred, true);
}

status deferred_checks_set(struct sql_context *c, const uint32_t *oids, size_t count, bool deferred)
{
    for (size_t i = 0; i < (oids != NULL ? count : 1); i++)
        TRY_RETURN(add_setting(c, oids != NULL ? oids[i] : 0, deferred));
    return deferred ? STATUS_OK : run_due(c, c->deferred, false);
}
