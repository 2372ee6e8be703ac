/* Foreign keys. A change queues events, which run when the statement ends (events.c). A referencing
 * row looks up its parent (foreign_key_parents.c). A referenced row that was deleted or changed its
 * key finds its children (foreign_key_actions.c). */
#include "sql/knobs.h"
#include "sql/table/disclose.h"
#include "sql/table/table_prefetch.h"
#include "sql/write/foreign_key_internal.h"
#include "txn/speculate.h"

/* ---- the two sides ---- */

/* How the values of a key's two tables compare; determined once per statement. */
struct key_matches {
    struct key_matches           *next;
    const struct constraint_desc *constraint;
    struct key_match             *columns;
};

status fk_matches(struct write_session *s, const struct table_desc *child,
                  const struct table_desc *parent, const struct constraint_desc *k,
                  const struct key_match **out)
{
    struct key_matches *m = s->matches;

    while (m != NULL && m->constraint != k)
        m = m->next;
    if (m == NULL) {
        m = ARENA_NEW(s->a, struct key_matches);
        TRY_RETURN(key_match_new(s->c, s->a, child, parent, k, &m->columns));
        m->constraint = k;
        m->next = s->matches;
        s->matches = m;
    }
    *out = m->columns;
    return STATUS_OK;
}

/* ---- queueing events ---- */

/* Compares bytes, because ON UPDATE CASCADE propagates a change from 1.0 to 1.00. */
static bool image_changed(const struct table_layout *l, const struct table_row *old,
                          const struct table_row *row, const int16_t *columns, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t at = (size_t)columns[i] - 1;

        if (old->nulls[at] != row->nulls[at])
            return true;
        if (!old->nulls[at] && !table_same_image(l->types[at], old->values[at], row->values[at]))
            return true;
    }
    return false;
}

bool fk_key_changed(const struct table_layout *l, const struct table_row *old,
                    const struct table_row *row, const int16_t *columns, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t at = (size_t)columns[i] - 1;

        if (old->nulls[at] != row->nulls[at])
            return true;
        if (!old->nulls[at] && l->types[at]->compare(old->values[at], row->values[at]) != 0)
            return true;
    }
    return false;
}

/* With a null among the columns, MATCH SIMPLE checks nothing. MATCH FULL requires all or none to be
 * null. */
static size_t count_nulls(const struct table_row *row, const int16_t *columns, size_t count)
{
    size_t n = 0;

    for (size_t i = 0; i < count; i++)
        n += row->nulls[columns[i] - 1];
    return n;
}

static datum *take_values(struct arena *a, const struct table_layout *l,
                          const struct table_row *row, const int16_t *columns, size_t count,
                          bool **nulls)
{
    datum *values = ARENA_ARRAY(a, datum, count);

    if (nulls != NULL)
        *nulls = ARENA_ARRAY(a, bool, count);
    for (size_t i = 0; i < count; i++) {
        size_t at = (size_t)columns[i] - 1;

        if (nulls != NULL)
            (*nulls)[i] = row->nulls[at];
        if (!row->nulls[at])
            values[i] = datum_copy(a, l->types[at], row->values[at]);
    }
    return values;
}

static status mixed_nulls(struct sql_context *c, const struct table_desc *t,
                          const struct constraint_desc *k)
{
    status st = status_new(ST_FOREIGN_KEY_VIOLATION,
                           "insert or update on table " QUOTED_NAME_FMT
                           " violates foreign key constraint " QUOTED_NAME_FMT,
                           t->name, k->name);

    st = status_detail(st, "MATCH FULL does not allow mixing of null and nonnull key values.");
    return status_object_names(st, table_schema_name(c, t), t->name, NULL, NULL, k->name);
}

/* Whether a row with a new primary key may escape a pending check. A deferred or queued check looks
 * for its row under the old key, and a job validates rows in key order. Inside a routine, the
 * enclosing statements may have such checks. */
static bool may_escape(const struct write_target *t, const struct constraint_desc *k)
{
    const struct table_desc      *d = t->plan->layout->desc;
    const struct deferred_checks *waiting = t->session->c->deferred;

    if (t->session->moves_own_row || t->session->c->frame != NULL ||
        (!k->validated && d->job != 0 && d->log_key_id == 0))
        return true;
    return k->deferrable && waiting != NULL && deferred_checks_count(waiting) > 0 &&
           (k->validated || deferred_checks_on(waiting, d->oid));
}

static void describe_child(struct fk_event *e, struct arena *a, const struct constraint_desc *k,
                           const struct table_row *row)
{
    const struct table_layout *l = e->target->plan->layout;

    e->child = l->desc;
    e->constraint = k;
    e->row_key = arena_copy(a, row->key);
    e->new_values = take_values(a, l, row, k->columns, k->column_count, &e->new_nulls);
}

/* A child whose parent is looked up in a batch. If the parent is missing, the check takes the place
 * in the queue that it would have had: before the triggers of its own row and of later rows. */
struct unchecked {
    struct fk_event   event;
    struct fk_event **place;
    uint64_t          spool_position;
    struct unchecked *previous_miss;
};

static void add_unchecked(struct write_target *t, const struct constraint_desc *k,
                          const struct table_row *row)
{
    struct write_session *s = t->session;
    struct unchecked     *u;

    if (s->unchecked_arena == NULL)
        s->unchecked_arena = arena_new(arena_heap(s->a), arena_account(s->a));
    u = ARENA_NEW(s->unchecked_arena, struct unchecked);
    *u = (struct unchecked){.event = {.kind = FK_CHILD, .target = t, .depth = s->depth},
                            .place = s->events_tail,
                            .spool_position = s->spool_count};
    describe_child(&u->event, s->unchecked_arena, k, row);
    *(s->unchecked == NULL ? &s->unchecked : s->unchecked_tail) = &u->event;
    s->unchecked_tail = &u->event.next;
    s->unchecked_count++;
}

/* Whether the lookup of a parent may read the table that is being written. */
static bool points_at_itself(const struct write_target *t, const struct constraint_desc *k)
{
    const struct write_ancestor *up = t->ancestors;

    while (up != NULL && up->desc->oid != k->ref_table_oid)
        up = up->next;
    return up != NULL || k->ref_table_oid == t->plan->layout->desc->oid;
}

/* Check for the row's parent before the statement ends. The row itself may occupy its table's
 * buffers, so a self-referencing key waits for the end. */
static status has_parent(struct write_target *t, const struct constraint_desc *k, datum *values,
                         bool *found)
{
    const struct table_desc *child = t->plan->layout->desc, *parent;
    struct fk_event e = {.child = child, .constraint = k, .target = t, .new_values = values};

    *found = false;
    if (points_at_itself(t, k))
        return STATUS_OK;
    TRY_RETURN(fk_look_for_parent(t->session, &e, &parent, found));
    if (*found)
        fk_remember_parent(t, k, values);
    return STATUS_OK;
}

/* Queue a copy of the event for the end of the statement. */
static void keep_event(struct write_session *s, const struct unchecked *u)
{
    const struct fk_event        *e = &u->event;
    const struct table_layout    *l = e->target->plan->layout;
    const struct constraint_desc *k = e->constraint;
    struct fk_event              *kept = fk_event_insert(e, u->place, u->spool_position);
    struct table_row              row;

    table_row_init(l, s->unchecked_arena, &row);
    row.key = e->row_key;
    for (size_t i = 0; i < k->column_count; i++) {
        row.values[k->columns[i] - 1] = e->new_values[i];
        row.nulls[k->columns[i] - 1] = false;
    }
    describe_child(kept, s->a, k, &row);
}

status fk_check_unchecked(struct write_session *s)
{
    struct fk_event     *unexpected = s->unchecked;
    struct txn_scan_time scan_time = s->scan_time;
    struct unchecked    *miss = NULL;

    for (struct fk_event *e = s->unchecked; e != NULL; e = e->next) {
        const struct table_desc *parent;
        bool                     found;

        if (e == unexpected)
            TRY_RETURN(fk_expect(s, e, &unexpected));
        TRY_RETURN(fk_look_for_parent(s, e, &parent, &found));
        if (found) {
            fk_remember_parent(e->target, e->constraint, e->new_values);
            continue;
        }
        CONTAINER_OF(e, struct unchecked, event)->previous_miss = miss;
        miss = CONTAINER_OF(e, struct unchecked, event);
    }
    for (; miss != NULL; miss = miss->previous_miss)
        keep_event(s, miss);
    s->scan_time = scan_time; /* restore it: an action's prefetched search may be running */
    s->unchecked = NULL;
    s->unchecked_count = 0;
    arena_reset(s->unchecked_arena);
    return STATUS_OK;
}

static status note_child(struct write_target *t, const struct constraint_desc *k,
                         const struct table_row *old, const struct table_row *row)
{
    const struct table_layout *l = t->plan->layout;
    size_t                     nulls = count_nulls(row, k->columns, k->column_count);

    if (nulls > 0 && (!k->match_full || nulls == k->column_count))
        return STATUS_OK;
    if (nulls > 0)
        return mixed_nulls(t->session->c, l->desc, k);
    if (old != NULL && !fk_key_changed(l, old, row, k->columns, k->column_count) &&
        (slice_eq(old->key, row->key) || !may_escape(t, k)))
        return STATUS_OK;
    /* A large statement checks immediately. A parent that it finds is locked, so no event is
     * needed. */
    if (KNOB_REACHED(t->session->event_count, FOREIGN_KEY_EVENTS_MAX) &&
        !constraint_is_deferred(t->session->c, k)) {
        datum values[INDEX_KEY_PARTS_MAX];
        bool  found;

        for (size_t i = 0; i < k->column_count; i++)
            values[i] = row->values[k->columns[i] - 1];
        if (fk_parent_is_known(t, k, values))
            return STATUS_OK;
        if (txn_has_remote_requests(t->session->c->txn) && !points_at_itself(t, k)) {
            add_unchecked(t, k, row);
            return t->session->unchecked_count < EXPECTED_ROWS_MAX ||
                           txn_is_speculating(t->session->c->txn)
                       ? STATUS_OK
                       : fk_check_unchecked(t->session);
        }
        TRY_RETURN(has_parent(t, k, values, &found));
        if (found)
            return STATUS_OK;
    }
    describe_child(fk_event_new(t, FK_CHILD), t->session->a, k, row);
    return STATUS_OK;
}

static status note_parent(struct write_target *t, const struct table_desc *child,
                          const struct constraint_desc *k, const struct table_row *old,
                          const struct table_row *row)
{
    const struct table_layout *l = t->plan->layout;
    struct fk_event           *e;

    if (count_nulls(old, k->ref_columns, k->column_count) > 0)
        return STATUS_OK; /* a null cannot be referenced */
    if (row != NULL && !image_changed(l, old, row, k->ref_columns, k->column_count))
        return STATUS_OK;
    e = fk_event_new(t, FK_PARENT);
    e->child = child;
    e->constraint = k;
    e->deletes = row == NULL;
    e->skips_action = t->session->c->skips_fk_actions && t->session->c->frame == NULL;
    e->old_values = take_values(t->session->a, l, old, k->ref_columns, k->column_count, NULL);
    if (row != NULL)
        e->new_values =
            take_values(t->session->a, l, row, k->ref_columns, k->column_count, &e->new_nulls);
    return STATUS_OK;
}

static status note_inbound(struct write_target *t, const struct table_row *old,
                           const struct table_row *row)
{
    const struct table_desc *d = t->plan->layout->desc;

    for (size_t i = 0; i < d->inbound_count; i++) {
        const struct table_desc      *child;
        const struct constraint_desc *k;

        TRY_RETURN(catalog_table_by_oid(t->session->c->catalog, d->inbound[i].table_oid, &child));
        k = child != NULL ? table_constraint_by_oid(child, d->inbound[i].constraint_oid) : NULL;
        if (k != NULL && !d->inbound[i].is_disabled)
            TRY_RETURN(note_parent(t, child, k, old, row));
    }
    return STATUS_OK;
}

status fk_note_above(struct write_target *t, const struct table_row *old,
                     const struct table_row *row)
{
    if (t->session->c->settings.skips_foreign_keys)
        return STATUS_OK;
    for (struct write_ancestor *up = t->ancestors; up != NULL; up = up->next) {
        struct write_target *above = NULL;

        TRY_RETURN(write_target_for(t->session, up->desc, &above));
        row_to_ancestor(up->columns, up->desc->column_count, old, &up->rows[0]);
        if (row != NULL)
            row_to_ancestor(up->columns, up->desc->column_count, row, &up->rows[1]);
        TRY_RETURN(note_inbound(above, &up->rows[0], row != NULL ? &up->rows[1] : NULL));
    }
    return STATUS_OK;
}

/* In the order of PostgreSQL's triggers: an action may fix the row before it is checked. */
status fk_note(struct write_target *t, const struct table_row *old, const struct table_row *row)
{
    const struct table_desc *d = t->plan->layout->desc;

    if (t->session->c->settings.skips_foreign_keys)
        return STATUS_OK;
    if (old != NULL)
        TRY_RETURN(note_inbound(t, old, row));
    if (old != NULL && !t->is_moving)
        TRY_RETURN(fk_note_above(t, old, row));
    for (size_t i = 0; row != NULL && i < d->constraint_count; i++) {
        if (d->constraints[i].kind == CONSTRAINT_FOREIGN && !d->constraints[i].is_disabled)
            TRY_RETURN(note_child(t, &d->constraints[i], old, row));
    }
    return STATUS_OK;
}

/* ---- errors ---- */

/* "(a, b)=(1, 2) ", or nothing if the role may not read the columns. */
static void describe(struct sql_context *c, const struct table_desc *names, const int16_t *columns,
                     const struct table_layout *types, const datum *values, size_t count,
                     struct buf *out)
{
    if (!may_disclose(c, names, columns, count))
        return;
    buf_put_u8(out, '(');
    for (size_t i = 0; i < count; i++)
        buf_printf(out, "%s%s", i > 0 ? ", " : "", names->columns[columns[i] - 1].name);
    buf_append_cstr(out, ")=(");
    for (size_t i = 0; i < count; i++) {
        const struct type *t = types->types[columns[i] - 1];

        buf_append_cstr(out, i > 0 ? ", " : "");
        st_clear(t->output(c, t, values[i], out));
    }
    buf_append_cstr(out, ") ");
}

status fk_child_violation(struct write_session *s, const struct fk_event *e,
                          const struct table_layout *child, const struct table_desc *parent)
{
    struct buf b;
    status     st = status_new(ST_FOREIGN_KEY_VIOLATION,
                               "insert or update on table " QUOTED_NAME_FMT
                               " violates foreign key constraint " QUOTED_NAME_FMT,
                               e->child->name, e->constraint->name);

    buf_init(&b, NULL);
    describe(s->c, e->child, e->constraint->columns, child, e->new_values,
             e->constraint->column_count, &b);
    st = status_detail(st, "Key %sis not present in table \"%s\".", buf_cstr(&b), parent->name);
    buf_deinit(&b);
    return status_object_names(st, table_schema_name(s->c, e->child), e->child->name, NULL, NULL,
                               e->constraint->name);
}

status fk_parent_violation(struct write_session *s, const struct fk_event *e)
{
    const struct table_layout *parent = e->target->plan->layout;
    struct buf                 b;
    status                     st =
        status_new(ST_FOREIGN_KEY_VIOLATION,
                   "update or delete on table " QUOTED_NAME_FMT
                   " violates foreign key constraint " QUOTED_NAME_FMT " on table " QUOTED_NAME_FMT,
                   parent->desc->name, e->constraint->name, e->child->name);

    buf_init(&b, NULL);
    describe(s->c, parent->desc, e->constraint->ref_columns, parent, e->old_values,
             e->constraint->column_count, &b);
    st = status_detail(st, "Key %sis still referenced from table \"%s\".", buf_cstr(&b),
                       e->child->name);
    buf_deinit(&b);
    return status_object_names(st, table_schema_name(s->c, e->child), e->child->name, NULL, NULL,
                               e->constraint->name);
}
