/* Foreign keys that are checked when the transaction ends. */
#include <string.h>

#include "base/assert.h"
#include "env/env.h"
#include "sql/exec/write_internal.h"

enum { SPARE = 64 << 10 }; /* must remain, so that the session can still parse a ROLLBACK */

/* Descriptors live until the transaction ends, so they are kept by pointer; values are copied. */
struct deferred {
    struct fk_event          event;
    const struct table_desc *changed;
};

struct deferred_checks {
    struct heap     *heap;
    struct arena    *a; /* holds the items and their values; NULL: there are none */
    struct deferred *items;
    size_t           count, capacity;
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

bool deferred_checks_on(const struct deferred_checks *d, uint32_t table_oid)
{
    for (size_t i = 0; i < d->count; i++)
        if (d->items[i].changed->oid == table_oid)
            return true;
    return false;
}

void deferred_checks_cut(struct deferred_checks *d, size_t count)
{
    d->count = MIN(d->count, count);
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

status deferred_add(struct deferred_checks *d, const struct fk_event *e)
{
    const struct constraint_desc *k = e->constraint;
    struct mem_account           *account = e->target->session->c->account;
    size_t           more = d->count == d->capacity ? 2 * d->capacity * sizeof *d->items : 0;
    struct deferred *to;

    TRY_RETURN(mem_account_room(account, more + SPARE));
    if (d->a == NULL)
        d->a = arena_new(d->heap, account);
    ARENA_GROW(d->a, d->items, d->count, d->capacity);
    to = &d->items[d->count++];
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
    } else {
        to->event.old_values =
            copy_values(d->a, to, to->changed, k->ref_columns, e->old_values, NULL);
    }
    return arena_check(d->a);
}

/* The constraint may have been dropped since, with the table that it points at or alone. */
static status still_exists(struct sql_context *c, const struct fk_event *e, bool *exists)
{
    const struct table_desc *child;

    *exists = false;
    TRY_RETURN(catalog_table_by_oid(c->catalog, e->child->oid, &child));
    for (size_t i = 0; child != NULL && i < child->constraint_count; i++)
        *exists |= child->constraints[i].oid == e->constraint->oid;
    return STATUS_OK;
}

static status run_deferred(struct sql_context *c, struct write_session *s, const struct deferred *d)
{
    struct fk_event e = d->event;
    bool            exists;

    TRY_RETURN(still_exists(c, &e, &exists));
    if (!exists)
        return STATUS_OK;
    TRY_RETURN(write_target_for(s, d->changed, &e.target));
    return fk_run(s, &e);
}

status deferred_checks_run(struct sql_context *c, struct deferred_checks *d)
{
    struct arena         *a;
    struct write_session *s;
    status                st = STATUS_OK;

    if (d == NULL || d->count == 0)
        return STATUS_OK;
    a = arena_new(d->heap, NULL);
    s = write_session_new(c, a);
    txn_step(c->txn);
    for (size_t i = 0; st_ok(st) && i < d->count; i++)
        st = run_deferred(c, s, &d->items[i]);
    write_session_close(s);
    arena_free(a);
    deferred_checks_cut(d, 0);
    return txn_confirm_error(c->txn, st);
}
