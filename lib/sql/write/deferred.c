/* Deferred constraints and triggers, which run when the transaction ends.
 *
 * The events are entries of a spool, so they can spill to a temporary file. Each SET CONSTRAINTS
 * adds an empty entry. The spool is append-only, so a rollback to a savepoint undoes both by
 * truncating it.
 *
 * Memory holds one *source* for each constraint and table. The events of a source run in order, so
 * one position identifies those that are still pending. */
#include "sql/catalog/trigger.h"
#include "sql/knobs.h"
#include "sql/routine_calls.h"
#include "sql/table/table_prefetch.h"
#include "sql/write/event_codec.h"
#include "sql/write/trigger.h"
#include "sql/write/write_internal.h"
#include "txn/exempt.h"

enum {
    SPARE = 64 << 10, /* kept free, so that the session can still parse a ROLLBACK */
};

/* Descriptors live until the transaction ends, so they are kept by pointer. */
struct source {
    size_t                   number; /* its position in `sources`; each entry begins with it */
    struct constraint_desc   constraint;
    const struct table_desc *changed, *child;
    uint32_t                 role; /* that queued its first event */
    uint32_t                 session_role;
    const char              *session_user; /* valid only if acts_for_owners() */
    bool                     is_trigger;
    size_t                   waits_from; /* its earlier entries have run */
    size_t                   end;        /* it has no entry from here on */
};

struct progress {
    struct source         *source;
    size_t                 waits_from;
    const struct progress *next;
};

struct setting {
    size_t                 position;
    uint32_t               oid; /* 0: all constraints */
    bool                   is_deferred;
    const struct progress *waiting; /* when it was added; a rollback makes these pending again */
    const struct setting  *earlier;
};

struct deferred_checks {
    struct heap                *heap;
    struct arena               *a; /* owns all below; NULL: there are no entries */
    struct cursor_rows         *spool;
    const struct routine_calls *calls; /* for the spool */
    size_t                      count;
    struct source             **sources;
    size_t                      source_count, source_capacity;
    struct umap                 newest; /* OIDs of constraint and table -> struct source */
    const struct setting       *last_setting;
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

static bool is_waiting(const struct source *x)
{
    return x->waits_from < x->end;
}

bool constraint_is_deferred(const struct sql_context *c, const struct constraint_desc *k)
{
    if (!k->deferrable || c->deferred == NULL)
        return false;
    for (const struct setting *x = c->deferred->last_setting; x != NULL; x = x->earlier)
        if (x->oid == 0 || x->oid == k->oid || x->oid == k->parent_oid)
            return x->is_deferred;
    return k->initially_deferred;
}

bool deferred_checks_on(const struct deferred_checks *d, uint32_t table_oid)
{
    for (size_t i = 0; i < d->source_count; i++)
        if (is_waiting(d->sources[i]) && d->sources[i]->changed->oid == table_oid)
            return true;
    return false;
}

bool deferred_has_trigger_since(const struct deferred_checks *d, size_t count)
{
    for (size_t i = 0; count < d->count && i < d->source_count; i++)
        if (d->sources[i]->is_trigger && is_waiting(d->sources[i]) && d->sources[i]->end > count)
            return true;
    return false;
}

void deferred_checks_cut(struct deferred_checks *d, size_t count)
{
    if (count == 0 && d->a != NULL) {
        struct arena *a = d->a;

        umap_deinit(&d->newest);
        *d = (struct deferred_checks){.heap = d->heap};
        arena_free(a);
    }
    if (count >= d->count)
        return;
    d->count = count;
    d->calls->spool_cut(d->spool, count);
    for (; d->last_setting != NULL && d->last_setting->position >= count;
         d->last_setting = d->last_setting->earlier)
        for (const struct progress *p = d->last_setting->waiting; p != NULL; p = p->next)
            p->source->waits_from = p->waits_from;
    for (size_t i = 0; i < d->source_count; i++)
        d->sources[i]->end = MIN(d->sources[i]->end, count);
}

void deferred_checks_free(struct deferred_checks *d)
{
    if (d == NULL)
        return;
    deferred_checks_cut(d, 0);
    heap_free(d);
}

/* ---- adding ---- */

static void open_spool(struct sql_context *c, struct deferred_checks *d)
{
    if (d->a != NULL)
        return;
    d->a = arena_new(d->heap, c->account);
    d->calls = c->routines;
    d->spool = d->calls->spool_new(c, d->a);
    umap_init(&d->newest, d->heap);
}

static status add_entry(struct deferred_checks *d, slice entry)
{
    TRY_RETURN(mem_account_check_more(arena_account(d->a), SPARE));
    status st = d->calls->spool_add(d->spool, entry);

    if (st_ok(st))
        d->count++;
    else
        d->calls->spool_cut(d->spool, d->count);
    return st;
}

/* A subscription acts as several table owners in one transaction. Each event then runs as the role
 * that caused it. */
static bool acts_for_owners(const struct sql_context *c)
{
    return c->host == NULL && c->maintenance.table == MAINTENANCE_ROLE_ONLY;
}

static struct source *source_of(struct deferred_checks *d, const struct fk_event *e)
{
    const struct sql_context *c = e->target->session->c;
    const struct table_desc  *changed = e->target->plan->layout->desc;
    uint64_t                  key = (uint64_t)e->constraint->oid << 32 | changed->oid;
    struct source            *x = umap_get(&d->newest, key);

    if (x != NULL && x->changed == changed && x->child == e->child)
        return x;
    x = ARENA_NEW(d->a, struct source);
    *x = (struct source){
        d->source_count, *e->constraint,      changed,         e->child,
        c->user_oid,     c->session_user_oid, c->session_user, .is_trigger = e->kind == FK_TRIGGER};
    ARENA_GROW(d->a, d->sources, d->source_count, d->source_capacity);
    d->sources[d->source_count++] = x;
    umap_put(&d->newest, key, x);
    return x;
}

status deferred_add(struct deferred_checks *d, const struct fk_event *e)
{
    SCOPED(buf) struct buf entry = {0};
    struct source         *x;

    open_spool(e->target->session->c, d);
    x = source_of(d, e);
    buf_init_in(&entry, d->a);
    buf_put_varint(&entry, x->number);
    fk_event_encode(e, &entry);
    TRY_RETURN(arena_check(d->a));
    TRY_RETURN(add_entry(d, buf_slice(&entry)));
    if (!is_waiting(x))
        x->waits_from = d->count - 1;
    x->end = d->count;
    return STATUS_OK;
}

/* ---- running ---- */

/* The source's descriptors describe the table as it was when the event was queued. The transaction
 * may since have rewritten the table or dropped the constraint, so only their OIDs are used.
 * e->target stays NULL if there is nothing to run. */
static status revive(struct write_session *s, const struct source *x, struct fk_event *e)
{
    const struct table_desc *changed;

    TRY_RETURN(catalog_table_by_oid(s->c->catalog, x->changed->oid, &changed));
    if (changed == NULL)
        return STATUS_OK;
    if (acts_for_owners(s->c)) {
        s->c->user_oid = s->c->maintenance.owner = x->role;
        s->c->session_user_oid = x->session_role;
        s->c->session_user = x->session_user;
    }
    e->is_due = true;
    if (e->kind == FK_TRIGGER) {
        e->trigger->trigger = trigger_by_oid(changed, x->constraint.oid);
        e->constraint = e->trigger->trigger != NULL ? &x->constraint : NULL;
    } else {
        TRY_RETURN(catalog_table_by_oid(s->c->catalog, x->child->oid, &e->child));
        e->constraint =
            e->child != NULL ? table_constraint_by_oid(e->child, x->constraint.oid) : NULL;
    }
    return e->constraint != NULL ? write_target_for(s, changed, &e->target) : STATUS_OK;
}

static bool is_due(const struct sql_context *c, const struct source *x, bool all)
{
    return is_waiting(x) && (all || !constraint_is_deferred(c, &x->constraint));
}

/* The event at `position`, in `a`. *out stays NULL unless it must run now. */
static status load_event(struct write_session *s, const struct deferred_checks *d, bool all,
                         size_t position, struct arena *a, struct fk_event **out)
{
    struct fk_event *e;
    struct source   *x;
    slice            entry;
    uint64_t         number;

    TRY_RETURN(d->calls->spool_get(d->spool, position, &entry));
    if (entry.size == 0)
        return STATUS_OK;
    if (!take_varint(&entry, &number) || number >= d->source_count)
        return fk_event_damaged();
    x = d->sources[number];
    if (position < x->waits_from || !is_due(s->c, x, all))
        return STATUS_OK;
    if (x->is_trigger) /* it may run SET CONSTRAINTS itself */
        x->waits_from = position + 1;
    TRY_RETURN(fk_event_decode(a, entry, x->constraint.column_count, &e));
    TRY_RETURN(revive(s, x, e));
    *out = e->target != NULL ? e : NULL;
    return STATUS_OK;
}

/* Run some of the events from *at on, and advance *at past them. */
static status run_some(struct write_session *s, struct deferred_checks *d, bool all, size_t *at)
{
    SCOPED(arena) struct arena *a = arena_new(d->heap, s->c->account);
    size_t           end = MIN(d->count, *at + (acts_for_owners(s->c) ? 1 : EXPECTED_ROWS_MAX));
    struct fk_event *events = NULL, **tail = &events;
    size_t           count = 0;

    for (; *at < end && !KNOB_REACHED(arena_size(a), DEFERRED_BATCH_SIZE); ++*at) {
        TRY_RETURN(load_event(s, d, all, *at, a, tail));
        if (*tail != NULL) {
            tail = &(*tail)->next;
            count++;
        }
    }
    TRY_RETURN(sql_maybe_yield(s->c));
    return fk_run_all(s, events, count);
}

static size_t first_due(const struct sql_context *c, const struct deferred_checks *d, bool all)
{
    size_t first = d->count;

    for (size_t i = 0; i < d->source_count; i++)
        if (is_due(c, d->sources[i], all))
            first = MIN(first, d->sources[i]->waits_from);
    return first;
}

static status run_once(struct sql_context *c, struct deferred_checks *d, bool all)
{
    SCOPED(arena) struct arena *a = arena_new(d->heap, c->account);
    struct write_session       *s = write_session_new(c, a);
    status                      st = STATUS_OK;

    for (size_t at = first_due(c, d, all); st_ok(st) && at < d->count;)
        st = run_some(s, d, all, &at);
    write_session_close(s);
    return txn_confirm_error(c->txn, st);
}

/* Clock uncertainty can fail a read, and clients of READ COMMITTED do not expect 40001. The checks
 * only read and lock, so they are retried with a snapshot that has observed all clocks. After an
 * error the savepoint stays, since the transaction is rolled back at least to an earlier one. */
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
    for (size_t i = 0; i < d->source_count; i++)
        if (d->sources[i]->is_trigger && is_due(c, d->sources[i], all))
            return true;
    return false;
}

/* Run the pending checks: all, or those whose constraint is now immediate. */
static status run_due(struct sql_context *c, struct deferred_checks *d, bool all)
{
    txn_step(c->txn);
    /* A savepoint cannot undo everything that a trigger may do, so the session retries those
     * cases. */
    TRY_RETURN(txn_may_miss_commits(c->txn) && !has_due_trigger(c, d, all)
                   ? run_from_savepoint(c, d, all)
                   : run_once(c, d, all));
    for (size_t i = 0; i < d->source_count; i++)
        if (is_due(c, d->sources[i], all))
            d->sources[i]->waits_from = d->count;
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
    struct setting         *x;

    open_spool(c, d);
    TRY_RETURN(add_entry(d, SLICE_EMPTY));
    x = ARENA_NEW(d->a, struct setting);
    *x = (struct setting){d->count - 1, oid, deferred, .earlier = d->last_setting};
    for (size_t i = 0; i < d->source_count; i++) {
        if (!is_waiting(d->sources[i]))
            continue;
        struct progress *p = ARENA_NEW(d->a, struct progress);

        *p = (struct progress){d->sources[i], d->sources[i]->waits_from, x->waiting};
        x->waiting = p;
    }
    d->last_setting = x;
    return STATUS_OK;
}

/* Adds a dummy setting, because a rollback that removes a setting makes the checks pending again.
 * No constraint has this OID. */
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
