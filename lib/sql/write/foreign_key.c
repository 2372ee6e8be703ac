/* Foreign keys. A change notes events; when the statement ends, they run in order: rows that point
 * somewhere find their parent and lock it FOR KEY SHARE, rows that went away or changed their key
 * find those that point at them. Actions change further rows, whose events join the queue.
 *
 * The events that are queued at one time make a *round*. They read one view of the tables, so that they
 * can share requests and scans. Each must still see the work of the earlier ones, as in PostgreSQL. So
 * a row that was found is read again under its lock, and a check fails only on a new view. */
#include <string.h>

#include "base/assert.h"
#include "sql/bind/bind.h"
#include "sql/bind/default.h"
#include "sql/facts.h"
#include "sql/routine_calls.h"
#include "sql/table/disclose.h"
#include "sql/table/table_ahead.h"
#include "sql/write/foreign_key_internal.h"
#include "sql/types/user.h"
#include "sql/write/trigger.h"

enum { EVENTS_KEPT = 1000, SEARCHES_MAX = 10000 };

/* ---- the two sides ---- */

/* How the values of a key's two tables compare: found out once a statement. */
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

/* ---- noting ---- */

/* By its bytes: ON UPDATE CASCADE hands on 1.00 for 1.0. */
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

static bool key_changed(const struct table_layout *l, const struct table_row *old,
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

/* Nulls among the columns: MATCH SIMPLE asks for nothing then; FULL wants all or none. */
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

struct fk_event *fk_event_new(struct write_target *t, enum fk_event_kind kind)
{
    struct write_session *s = t->session;
    struct fk_event      *e = ARENA_NEW(s->a, struct fk_event);

    e->kind = kind;
    e->target = t;
    e->depth = s->depth;
    s->event_count++;
    *s->events_tail = e;
    s->events_tail = &e->next;
    return e;
}

static status mixed_nulls(struct sql_context *c, const struct table_desc *t,
                          const struct constraint_desc *k)
{
    status st = status_new(ST_FOREIGN_KEY_VIOLATION,
                           "insert or update on table \"%s\" violates foreign key constraint "
                           "\"%s\"",
                           t->name, k->name);

    st = status_detail(st, "MATCH FULL does not allow mixing of null and nonnull key values.");
    return status_object_names(st, table_schema_name(c, t), t->name, NULL, NULL, k->name);
}

static status has_parent(struct write_target *t, const struct constraint_desc *k,
                         const struct table_row *row, bool *found);

/* Whether a row with a new primary key may escape a check that is still to come. A deferred
 * or queued check looks for its row under the old key, and a job validates rows in order of key. Inside a
 * routine, the statements around it may have such checks. */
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

static void add_unchecked(struct write_target *t, const struct constraint_desc *k,
                          const struct table_row *row)
{
    struct write_session *s = t->session;
    struct fk_event      *e;

    if (s->unchecked_arena == NULL)
        s->unchecked_arena = arena_new(arena_heap(s->a), arena_account(s->a));
    e = ARENA_NEW(s->unchecked_arena, struct fk_event);
    *e = (struct fk_event){.kind = FK_CHILD, .target = t, .depth = s->depth};
    describe_child(e, s->unchecked_arena, k, row);
    *(s->unchecked == NULL ? &s->unchecked : s->unchecked_tail) = e;
    s->unchecked_tail = &e->next;
    s->unchecked_count++;
}

static status check_unchecked(struct write_session *s);

/* Whether the look-up of a parent may lead to the table that is being written. */
static bool points_at_itself(const struct write_target *t, const struct constraint_desc *k)
{
    const struct write_ancestor *up = t->ancestors;

    while (up != NULL && up->desc->oid != k->ref_table_oid)
        up = up->next;
    return up != NULL || k->ref_table_oid == t->plan->layout->desc->oid;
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
    if (old != NULL && !key_changed(l, old, row, k->columns, k->column_count) &&
        (slice_eq(old->key, row->key) || !may_escape(t, k)))
        return STATUS_OK;
    /* A large statement looks at once: what it finds is locked, and need not be remembered. */
    if (t->session->event_count >= EVENTS_KEPT && !constraint_is_deferred(t->session->c, k)) {
        bool found;

        if (txn_has_travelled(t->session->c->txn) && !points_at_itself(t, k)) {
            add_unchecked(t, k, row);
            return t->session->unchecked_count < EXPECTED_ROWS_MAX ? STATUS_OK
                                                                   : check_unchecked(t->session);
        }
        TRY_RETURN(has_parent(t, k, row, &found));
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
        return STATUS_OK; /* nobody can point at a null */
    if (row != NULL && !image_changed(l, old, row, k->ref_columns, k->column_count))
        return STATUS_OK;
    e = fk_event_new(t, FK_PARENT);
    e->child = child;
    e->constraint = k;
    e->deletes = row == NULL;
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

/* In the order of PostgreSQL's triggers: an action may mend the row before it is checked. */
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

/* ---- texts ---- */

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

static status child_violation(struct write_session *s, const struct fk_event *e,
                              const struct table_layout *child, const struct table_desc *parent)
{
    struct buf b;
    status     st = status_new(ST_FOREIGN_KEY_VIOLATION,
                               "insert or update on table \"%s\" violates foreign key constraint "
                                   "\"%s\"",
                               e->child->name, e->constraint->name);

    buf_init(&b, NULL);
    describe(s->c, e->child, e->constraint->columns, child, e->new_values,
             e->constraint->column_count, &b);
    st = status_detail(st, "Key %sis not present in table \"%s\".", buf_cstr(&b), parent->name);
    buf_deinit(&b);
    return status_object_names(st, table_schema_name(s->c, e->child), e->child->name, NULL, NULL,
                               e->constraint->name);
}

static status parent_violation(struct write_session *s, const struct fk_event *e)
{
    const struct table_layout *parent = e->target->plan->layout;
    struct buf                 b;
    status                     st =
        status_new(ST_FOREIGN_KEY_VIOLATION,
                   "update or delete on table \"%s\" violates foreign key constraint \"%s\" on "
                   "table \"%s\"",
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

/* ---- looking for the parent ---- */

/* Values in the order of the index's parts. */
static bool parts_of_key(const struct index_layout *ix, const struct constraint_desc *k,
                         const int16_t *columns, const datum *values, datum *parts)
{
    for (size_t i = 0; i < ix->part_count; i++) {
        size_t at = 0;

        while (at < k->column_count && columns[at] != ix->parts[i].column)
            at++;
        if (at == k->column_count)
            return false;
        parts[i] = values[at];
    }
    return true;
}

static const struct index_layout *parent_index(const struct table_layout    *l,
                                               const struct constraint_desc *k)
{
    for (size_t i = 0; i < l->index_count; i++) {
        if (l->indexes[i].desc->oid == k->index_oid)
            return &l->indexes[i];
    }
    return NULL;
}

/* If another transaction has removed the row or put a different one under its key, it may have moved.
 * SERIALIZABLE moves its snapshot instead of saying that a row has changed. */
static void note_lock(struct write_session *s, const struct txn_row *lock, bool matches)
{
    s->has_vanished |=
        !matches && !lock->own_command &&
        (!lock->found || lock->changed || txn_isolation(s->c->txn) == TXN_SERIALIZABLE);
}

/* Replace a partitioned parent by its partition for these values, NULL if it has none. *own is then the
 * key as it would be if it pointed at that partition. A referenced key has all columns that route a row. */
static status route_to_parent(struct write_target **parent, const struct constraint_desc *k,
                              const datum *values, struct constraint_desc *own)
{
    struct write_target     *named = *parent;
    const struct index_desc *index;
    struct write_member     *m;
    struct table_row         row;

    arena_reset(named->scratch);
    table_row_init(named->plan->layout, named->scratch, &row);
    for (size_t i = 0; i < k->column_count; i++) {
        row.values[k->ref_columns[i] - 1] = values[i];
        row.nulls[k->ref_columns[i] - 1] = false;
    }
    TRY_RETURN(write_find_partition(named, &row, named->scratch, &m));
    *parent = m != NULL ? m->target : NULL;
    if (m == NULL)
        return STATUS_OK;
    index = partition_index_of(named->session->c->catalog, m->layout->desc, k->index_oid);
    if (index == NULL)
        return status_new(ST_INTERNAL, "foreign key \"%s\" has no index to look into", k->name);
    *own = *k;
    own->index_oid = index->oid;
    for (size_t i = 0; i < k->column_count; i++)
        own->ref_columns[i] = m->columns[k->ref_columns[i] - 1];
    return STATUS_OK;
}

static status find_in_table(struct write_target *parent, const struct constraint_desc *k,
                            const datum *values, bool *found)
{
    const struct table_layout *l = parent->plan->layout;
    const struct index_layout *ix = parent_index(l, k);
    datum                      parts[INDEX_KEY_PARTS_MAX];
    struct table_row           row;
    struct txn_row             lock;

    if (ix == NULL || !parts_of_key(ix, k, k->ref_columns, values, parts))
        return status_new(ST_INTERNAL, "foreign key \"%s\" has no index to look into", k->name);
    arena_reset(parent->scratch);
    table_row_init(l, parent->scratch, &row);
    TRY_RETURN(table_lock_key(parent->table, ix, parts, parent->scratch, &row, &lock, found));
    if (!*found)
        return STATUS_OK;
    *found = lock.found;
    /* The row may be newer than the look-up, and have another key. */
    for (size_t i = 0; *found && i < k->column_count; i++) {
        size_t at = (size_t)k->ref_columns[i] - 1;

        *found = !row.nulls[at] && l->types[at]->compare(row.values[at], values[i]) == 0;
    }
    if (!*found && lock.changed && txn_isolation(parent->session->c->txn) != TXN_READ_COMMITTED)
        return txn_concurrent_update(!lock.found);
    note_lock(parent->session, &lock, *found);
    return STATUS_OK;
}

/* Is there a row with this key? It is locked FOR KEY SHARE, so that it stays until the end. */
static status find_parent(struct write_target *parent, const struct constraint_desc *k,
                          const datum *values, bool *found)
{
    struct constraint_desc own;

    if (!table_is_partitioned(parent->plan->layout->desc))
        return find_in_table(parent, k, values, found);
    *found = false;
    TRY_RETURN(route_to_parent(&parent, k, values, &own));
    return parent != NULL ? find_in_table(parent, &own, values, found) : STATUS_OK;
}

/* The child row may have gone or changed since; then there is nothing to check. */
static status child_still_points(struct write_target *child, const struct fk_event *e, bool *points)
{
    const struct table_layout *l = child->plan->layout;
    struct table_row           row;

    arena_reset(child->scratch);
    table_row_init(l, child->scratch, &row);
    TRY_RETURN(table_get(child->table, e->row_key, child->scratch, NULL, &row, points));
    for (size_t i = 0; *points && i < e->constraint->column_count; i++) {
        size_t at = (size_t)e->constraint->columns[i] - 1;

        *points = !row.nulls[at] && l->types[at]->compare(row.values[at], e->new_values[i]) == 0;
    }
    return STATUS_OK;
}

/* The child's values as the parent has them; *exist is false when its types cannot hold them. */
static status parent_values(struct write_session *s, const struct fk_event *e,
                            const struct table_desc *parent, datum *out, bool *exist)
{
    const struct key_match *m;

    TRY_RETURN(fk_matches(s, e->child, parent, e->constraint, &m));
    *exist = true;
    for (size_t i = 0; *exist && i < e->constraint->column_count; i++)
        TRY_RETURN(key_match_find_parent(&m[i], s->a, e->new_values[i], &out[i], exist));
    return STATUS_OK;
}

static status look_for_parent(struct write_session *s, const struct fk_event *e,
                              const struct table_desc **parent_desc, bool *found)
{
    struct write_target *parent;
    datum                values[INDEX_KEY_PARTS_MAX];

    TRY_RETURN(catalog_table_by_oid(s->c->catalog, e->constraint->ref_table_oid, parent_desc));
    if (*parent_desc == NULL)
        return status_new(ST_INTERNAL, "foreign key \"%s\" points at no table",
                          e->constraint->name);
    TRY_RETURN(write_target_for(s, *parent_desc, &parent));
    TRY_RETURN(parent_values(s, e, *parent_desc, values, found));
    return *found ? find_parent(parent, e->constraint, values, found) : STATUS_OK;
}

static status run_child(struct write_session *s, const struct fk_event *e)
{
    const struct table_desc *parent;
    bool                     points, found;

    TRY_RETURN(child_still_points(e->target, e, &points));
    if (!points)
        return STATUS_OK;
    TRY_RETURN(look_for_parent(s, e, &parent, &found));
    return found ? STATUS_OK : child_violation(s, e, e->target->plan->layout, parent);
}

/* Whether the row's parent is there before the statement ends. The row itself may be in the way of
 * its table's buffers, so a key within one table waits for the end. */
static status has_parent(struct write_target *t, const struct constraint_desc *k,
                         const struct table_row *row, bool *found)
{
    const struct table_desc *child = t->plan->layout->desc, *parent;
    datum                    values[INDEX_KEY_PARTS_MAX];
    struct fk_event e = {.child = child, .constraint = k, .target = t, .new_values = values};

    *found = false;
    if (points_at_itself(t, k))
        return STATUS_OK;
    for (size_t i = 0; i < k->column_count; i++)
        values[i] = row->values[k->columns[i] - 1];
    return look_for_parent(t->session, &e, &parent, found);
}

/* Queue a copy of the event for the end of the statement. */
static void keep_event(struct write_session *s, const struct fk_event *e)
{
    const struct table_layout    *l = e->target->plan->layout;
    const struct constraint_desc *k = e->constraint;
    struct fk_event              *kept = fk_event_new(e->target, FK_CHILD);
    struct table_row              row;

    table_row_init(l, s->unchecked_arena, &row);
    row.key = e->row_key;
    for (size_t i = 0; i < k->column_count; i++) {
        row.values[k->columns[i] - 1] = e->new_values[i];
        row.nulls[k->columns[i] - 1] = false;
    }
    describe_child(kept, s->a, k, &row);
    kept->depth = e->depth;
}

static status check_unchecked(struct write_session *s)
{
    struct fk_event  *unexpected = s->unchecked;
    struct txn_moment moment = s->moment;

    for (struct fk_event *e = s->unchecked; e != NULL; e = e->next) {
        const struct table_desc *parent;
        bool                     found;

        if (e == unexpected)
            TRY_RETURN(fk_expect(s, e, &unexpected));
        TRY_RETURN(look_for_parent(s, e, &parent, &found));
        if (!found)
            keep_event(s, e);
    }
    s->moment = moment; /* this may run amid actions, whose searches for children are expected */
    s->unchecked = NULL;
    s->unchecked_count = 0;
    arena_reset(s->unchecked_arena);
    return STATUS_OK;
}

/* ---- actions ---- */

static bool sets_column(const struct constraint_desc *k, bool deletes, int16_t column)
{
    if (!deletes || k->on_delete_set_count == 0)
        return true;
    for (size_t i = 0; i < k->on_delete_set_count; i++) {
        if (k->on_delete_set[i] == column)
            return true;
    }
    return false;
}

/* A partition's row gets the default of the table that has the key. */
static status default_of(const struct write_target *t, int16_t column, struct arena *a,
                         datum *value, bool *null)
{
    const struct column_desc *d = &t->plan->layout->desc->columns[column - 1];
    struct expr              *e;

    if (t->named != NULL)
        d = table_column_by_name(t->named->plan->layout->desc, d->name);
    TRY_RETURN(bind_default_value(t->session->c, a, d, &e));
    return eval_constant(t->session->c, a, e, value, null);
}

static status set_columns(struct write_session *s, const struct fk_event *e, enum fk_action action,
                          const struct write_target *child, struct arena *a, struct table_row *row)
{
    const struct constraint_desc *k = e->constraint;
    const struct key_match       *m;

    TRY_RETURN(fk_matches(s, e->child, e->target->plan->layout->desc, k, &m));
    for (size_t i = 0; i < k->column_count; i++) {
        size_t at = (size_t)k->columns[i] - 1;

        if (action == FK_CASCADE) {
            row->nulls[at] = e->new_nulls[i];
            if (!row->nulls[at])
                TRY_RETURN(key_match_assign(&m[i], a, e->new_values[i], &row->values[at]));
        } else if (sets_column(k, e->deletes, k->columns[i])) {
            row->nulls[at] = true;
            if (action == FK_SET_DEFAULT)
                TRY_RETURN(default_of(child, k->columns[i], a, &row->values[at], &row->nulls[at]));
        } else {
            continue;
        }
        /* A cast or a default has checked every other value. */
        if (row->nulls[at])
            TRY_RETURN(
                domain_check(s->c, type_by_oid(e->child->columns[at].type), (datum){0}, true));
    }
    return STATUS_OK;
}

/* Has another row the old key now? Then what points at it is content (NO ACTION looks at the end,
 * RESTRICT does not wait for such luck). */
static status key_is_back(const struct fk_event *e, bool *back)
{
    return find_parent(e->target, e->constraint, e->old_values, back);
}

/* Before a check fails: let reads see what the actions of this round have mended. False: they do. */
static bool reveal_actions(struct write_session *s)
{
    if (!s->has_acted)
        return false;
    txn_step_within_statement(s->c->txn);
    s->has_acted = false;
    return true;
}

/* The default may be the very key that has gone. The row then stays as it is, and no check follows. */
static status refuse_gone_default(struct write_session *s, const struct fk_event *e,
                                  const struct key_match *m, const struct table_row *row,
                                  struct arena *a)
{
    bool points, back = true;

    TRY_RETURN(fk_row_points(m, e->constraint, row, e->old_values, a, &points));
    if (points)
        TRY_RETURN(key_is_back(e, &back));
    if (!back && reveal_actions(s))
        TRY_RETURN(key_is_back(e, &back));
    return back ? STATUS_OK : parent_violation(s, e);
}

static status note_revised(struct write_target *child, const struct table_row *old,
                           const struct table_row *row, struct arena *a)
{
    const struct table_layout *l = child->plan->layout;

    for (size_t i = 0; i < l->desc->constraint_count; i++) {
        const struct constraint_desc *k = &l->desc->constraints[i];

        if (k->kind == CONSTRAINT_FOREIGN &&
            (!slice_eq(old->key, row->key) ||
             key_changed(l, old, row, k->columns, k->column_count)))
            TRY_RETURN(fk_note_revised(child, k, row, a));
    }
    return STATUS_OK;
}

static status move_row(struct write_target *child, const struct table_row *old,
                       const struct table_row *row, struct arena *a)
{
    struct row_move move;
    struct txn_row  lock;

    TRY_RETURN(table_get_for(child->table, old->key, LOCK_UPDATE, LOCK_WAIT, a, NULL, &lock));
    TRY_RETURN(write_move_out(child, old, row, a, &move));
    return write_move_in(&move, a);
}

static status revise_row(struct write_session *s, struct write_target *child,
                         const struct fk_event *e, const struct key_match *m,
                         const struct table_row *old, struct arena *a)
{
    const struct table_layout *l = child->plan->layout;
    struct table_row           row;
    bool                       proceeds;
    status                     st;

    table_row_init(l, a, &row);
    memcpy(row.values, old->values, l->column_count * sizeof *row.values);
    memcpy(row.nulls, old->nulls, l->column_count);
    TRY_RETURN(set_columns(s, e, fk_action_of(e), child, a, &row));
    if (fk_action_of(e) == FK_SET_DEFAULT)
        TRY_RETURN(refuse_gone_default(s, e, m, &row, a));
    TRY_RETURN(triggers_before_row(child, old, &row, a, &proceeds));
    if (!proceeds)
        return STATUS_OK;
    TRY_RETURN(write_generate(child, a, &row));
    TRY_RETURN(write_row_fits(child, &row, a, &proceeds));
    if (!proceeds)
        return move_row(child, old, &row, a);
    TRY_RETURN(write_check_row(child, a, &row, NULL));
    TRY_RETURN(table_get_written(child->table, old->key, a, NULL, &s->moves_own_row));
    st = write_update(child, old, &row);
    s->moves_own_row = false;
    return st_ok(st) && e->next != NULL ? note_revised(child, old, &row, a) : st;
}

static status remove_row(struct write_target *child, const struct table_row *old, struct arena *a)
{
    bool proceeds;

    TRY_RETURN(triggers_before_row(child, old, NULL, a, &proceeds));
    return proceeds ? write_delete(child, old) : STATUS_OK;
}

enum lock_strength fk_child_strength(const struct write_target *child, const struct fk_event *e)
{
    bool changes_key = (fk_action_of(e) == FK_CASCADE && e->deletes) ||
                       child->plan->generated_count > 0 ||
                       write_fires(child, TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_UPDATE);

    if (!fk_changes_children(e))
        return LOCK_KEY_SHARE;
    for (size_t i = 0; i < e->constraint->column_count; i++)
        changes_key |= table_is_key_column(child->plan->layout, e->constraint->columns[i]);
    return changes_key ? LOCK_UPDATE : LOCK_NO_KEY_UPDATE;
}

/* Lock a row that may point at the parent. If it does, change it or fail. */
static status visit_row(struct write_session *s, struct write_target *child,
                        const struct fk_event *e, slice key, struct arena *a)
{
    enum lock_strength      strength = fk_child_strength(child, e);
    const struct key_match *m;
    struct table_row        row;
    struct txn_row          lock;
    bool                    points = false;

    table_row_init(child->plan->layout, a, &row);
    TRY_RETURN(table_get_for(child->table, key, strength, LOCK_WAIT, a, &row, &lock));
    if (lock.is_unseen)
        return txn_concurrent_update(false);
    TRY_RETURN(fk_matches(s, e->child, e->target->plan->layout->desc, e->constraint, &m));
    if (lock.found)
        TRY_RETURN(fk_row_points(m, e->constraint, &row, e->old_values, a, &points));
    note_lock(s, &lock, points);
    if (!points)
        return STATUS_OK;
    if (!fk_changes_children(e))
        return parent_violation(s, e);
    TRY_RETURN(fk_action_of(e) == FK_CASCADE && e->deletes ? remove_row(child, &row, a)
                                                           : revise_row(s, child, e, m, &row, a));
    s->has_acted = true;
    return STATUS_OK;
}

/* The job that adds the foreign key may fail, and could not undo an action. The transaction cannot
 * wait here: the job needs the row that it has locked. */
static status give_way_to_job(struct sql_context *c, const struct fk_event *e)
{
    status st = status_new(ST_SERIALIZATION,
                           "could not serialize access while foreign key \"%s\" is being added",
                           e->constraint->name);

    c->busy_table = e->child->oid;
    return status_hint(st, "Try again when the job has ended: linera-admin job show %llu.",
                       (unsigned long long)e->child->job);
}

static void expect_rows(struct write_session *s, struct write_target *child,
                        const struct fk_event *e, const slice *keys, size_t count)
{
    if (count < 2 || !table_is_far(child->table))
        return;
    txn_expect_list(s->c->txn);
    fk_expect_rows(child, e, keys, MIN(count, (size_t)EXPECTED_ROWS_MAX));
}

static status visit_rows(struct write_session *s, struct write_target *child,
                         const struct fk_event *e, const struct found_rows *rows)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);

    if (fk_changes_children(e) && e->constraint->is_unfinished)
        return give_way_to_job(s->c, e);
    if (fk_changes_children(e))
        facts_note_relation(s->c, e->child->oid, true);
    for (size_t i = 0; i < rows->count; i++) {
        arena_reset(a);
        if (i % EXPECTED_ROWS_MAX == 0 && fk_changes_children(e))
            expect_rows(s, child, e, rows->keys + i, rows->count - i);
        TRY_RETURN(visit_row(s, child, e, rows->keys[i], a));
    }
    return STATUS_OK;
}

/* Let reads see all that was written so far; under READ COMMITTED also by those who have committed
 * while this statement waited. */
static void renew_view(struct write_session *s)
{
    if (txn_isolation(s->c->txn) == TXN_READ_COMMITTED)
        txn_step(s->c->txn);
    else
        txn_step_within_statement(s->c->txn);
    s->view++;
    s->moment = (struct txn_moment){0};
    s->has_acted = s->has_vanished = s->has_fired = s->has_moved_rows = false;
    umap_deinit(&s->revised);
}

/* A row that has vanished may live on under another primary key, which only a new search shows.
 * False: there is nothing new to see. */
static bool reveal_vanished(struct write_session *s)
{
    if (!s->has_vanished)
        return false;
    renew_view(s);
    return true;
}

/* Each new search needs another commit to the same key. But a damaged row, which does not have the
 * key that leads to it, seems to vanish every time. */
static status count_search(const struct fk_event *e, int *searches)
{
    if (++*searches <= SEARCHES_MAX)
        return STATUS_OK;
    return status_hint(
        status_new(ST_CORRUPT, "could not check foreign key \"%s\": a row does not match its index",
                   e->constraint->name),
        "Run \"linera-admin range check\".");
}

/* A check looks at one row, and at all only if that has ceased to point at the parent. */
static status visit_table(struct write_session *s, struct write_target *child, struct fk_event *e)
{
    int searches = 0;

    for (bool all = fk_changes_children(e);; all = true) {
        struct found_rows rows = {0};

        TRY_RETURN(count_search(e, &searches));
        TRY_RETURN(fk_find_children(s, child, e, all, &rows));
        if (rows.count == 0)
            return STATUS_OK;
        TRY_RETURN(visit_rows(s, child, e, &rows));
        if (!reveal_vanished(s) && all)
            return STATUS_OK;
    }
}

/* ---- children in a partitioned table ---- */

struct partition_walk {
    struct write_target *named;
    struct fk_event     *event;
    const enum fk_pass  *pass; /* NULL: the event runs. Else it says what it will ask for */
    struct table_row probe;    /* of the named table: the values that its rows must have, or null */
    struct arena    *a;
};

static status fill_probe(struct write_session *s, struct partition_walk *w)
{
    const struct fk_event  *e = w->event;
    const struct key_match *m;

    table_row_init(w->named->plan->layout, w->a, &w->probe);
    TRY_RETURN(fk_matches(s, e->child, e->target->plan->layout->desc, e->constraint, &m));
    for (size_t i = 0; i < e->constraint->column_count; i++) {
        size_t at = (size_t)e->constraint->columns[i] - 1;
        bool   exists = false;

        if (!m[i].one_to_many)
            TRY_RETURN(
                key_match_find_child(&m[i], w->a, e->old_values[i], &w->probe.values[at], &exists));
        w->probe.nulls[at] = !exists;
    }
    return STATUS_OK;
}

static bool probe_routes(const struct partition_walk *w, const struct table_desc *t)
{
    const struct partitioning *p = &t->hierarchy.partitioning;

    for (size_t i = 0; i < p->part_count; i++) {
        const struct column_desc *column =
            p->parts[i].column != 0 ? table_column_by_name(w->named->plan->layout->desc,
                                                           t->columns[p->parts[i].column - 1].name)
                                    : NULL;

        if (column == NULL || w->probe.nulls[column->number - 1])
            return false;
    }
    return true;
}

static status visit_below(struct partition_walk *w, const struct table_desc *t,
                          struct partition_key *key, const struct constraint_desc *k);

/* The event as it would be for the partition's copy of the constraint `above`. */
static status visit_partition(struct partition_walk *w, uint32_t oid,
                              const struct constraint_desc *above)
{
    struct fk_event      e = *w->event;
    struct write_member *m;

    TRY_RETURN(write_member_of(w->named, oid, &m));
    e.child = m->layout->desc;
    e.children = NULL;
    e.whole = w->event;
    for (size_t i = 0; i < e.child->constraint_count; i++) {
        e.constraint = &e.child->constraints[i];
        if (e.constraint->parent_oid != above->oid)
            continue;
        if (m->key != NULL)
            return visit_below(w, e.child, m->key, e.constraint);
        return w->pass != NULL ? fk_expect_children(w->named->session, m->target, &e, *w->pass)
                               : visit_table(w->named->session, m->target, &e);
    }
    return status_new(ST_INTERNAL, "partition \"%s\" lacks foreign key \"%s\"", e.child->name,
                      above->name);
}

static status visit_below(struct partition_walk *w, const struct table_desc *t,
                          struct partition_key *key, const struct constraint_desc *k)
{
    if (probe_routes(w, t)) {
        uint32_t oid;

        TRY_RETURN(partition_key_find(key, &w->probe, w->a, &oid));
        return oid != 0 ? visit_partition(w, oid, k) : STATUS_OK;
    }
    for (size_t i = 0; i < t->hierarchy.child_count; i++) {
        TRY_RETURN(visit_partition(w, t->hierarchy.children[i], k));
        TRY_RETURN(sql_turn(w->named->session->c));
    }
    return STATUS_OK;
}

/* The error of a check names the table that has the key, not its partition. */
static status as_violation_of(struct write_session *s, const struct fk_event *e, status st)
{
    if (status_code(st) != ST_FOREIGN_KEY_VIOLATION || fk_changes_children(e))
        return st;
    st_clear(st);
    return parent_violation(s, e);
}

/* A row that has vanished from one partition may be in one that was searched before. */
static status visit_partitions(struct write_session *s, struct write_target *child,
                               struct fk_event *e)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct partition_walk       w = {.named = child, .event = e, .a = a};
    struct partition_key       *key = NULL;
    uint64_t                    view;
    int                         searches = 0;

    TRY_RETURN(family_key(child, &key));
    TRY_RETURN(fill_probe(s, &w));
    do {
        view = s->view;
        TRY_RETURN(count_search(e, &searches));
        TRY_RETURN(as_violation_of(s, e, visit_below(&w, e->child, key, e->constraint)));
    } while (view != s->view);
    if (s->has_moved_rows)
        renew_view(s);
    return STATUS_OK;
}

static status expect_partitions(struct write_session *s, struct write_target *child,
                                struct fk_event *e, enum fk_pass pass)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct partition_walk       w = {.named = child, .event = e, .pass = &pass, .a = a};
    struct partition_key       *key = NULL;

    TRY_RETURN(family_key(child, &key));
    TRY_RETURN(fill_probe(s, &w));
    return visit_below(&w, e->child, key, e->constraint);
}

/* About how many tables the event searches. */
static size_t count_searched(const struct fk_event *e)
{
    if (e->kind != FK_PARENT || !table_is_partitioned(e->child))
        return 1;
    const struct hierarchy *h = &e->child->hierarchy;
    size_t                  known = 0;

    for (size_t i = 0; i < h->partitioning.part_count; i++)
        for (size_t k = 0; k < e->constraint->column_count; k++)
            known += e->constraint->columns[k] == h->partitioning.parts[i].column;
    return known == h->partitioning.part_count ? 1 : MAX(h->child_count, (size_t)1);
}

/* ---- one event ---- */

static status visit_children(struct write_session *s, struct write_target *child,
                             struct fk_event *e)
{
    return table_is_partitioned(e->child) ? visit_partitions(s, child, e)
                                          : visit_table(s, child, e);
}

/* For the triggers of its table, an action is a statement. */
static status act_between_triggers(struct write_session *s, struct write_target *child,
                                   struct fk_event *e)
{
    const struct constraint_desc *k = e->constraint;
    unsigned event = fk_action_of(e) == FK_CASCADE && e->deletes ? TRIGGER_DELETE : TRIGGER_UPDATE;

    triggers_note_assigned(child, 0);
    for (size_t i = 0; i < k->column_count; i++)
        if (sets_column(k, e->deletes, k->columns[i]))
            triggers_note_assigned(child, k->columns[i]);
    TRY_RETURN(triggers_begin(child, event));
    if (s->has_fired)
        renew_view(s);
    TRY_RETURN(visit_children(s, child, e));
    return triggers_end(child, event);
}

/* The user need not trust the child table, so its checks, defaults and BEFORE triggers run as its owner. */
static status visit_as_owner(struct write_session *s, struct write_target *child,
                             struct fk_event *e)
{
    struct upkeep before = s->c->upkeep;
    uint32_t      owner = table_layout_of(write_target_table(child))->desc->owner_oid;
    status        st;

    if (owner != s->c->user_oid)
        s->c->upkeep = (struct upkeep){UPKEEP_ROLE_ONLY, owner};
    st = fk_changes_children(e) && (write_fires_any(child) || table_is_partitioned(e->child))
             ? act_between_triggers(s, child, e)
             : visit_children(s, child, e);
    s->c->upkeep = before;
    return st;
}

static status run_parent(struct write_session *s, struct fk_event *e)
{
    struct write_target *child;
    bool                 back = false;

    TRY_RETURN(write_target_for(s, e->child, &child));
    if (fk_changes_children(e) && e->depth >= CASCADE_DEPTH_MAX)
        return status_new(ST_STATEMENT_TOO_COMPLEX,
                          "foreign key actions go more than %d levels deep", CASCADE_DEPTH_MAX);
    if (fk_action_of(e) == FK_NO_ACTION)
        TRY_RETURN(key_is_back(e, &back));
    return back ? STATUS_OK : visit_as_owner(s, child, e);
}

static status run_event(struct write_session *s, struct fk_event *e)
{
    if (e->kind == FK_RIVAL)
        return rivals_decide(e);
    return e->kind == FK_CHILD ? run_child(s, e) : run_parent(s, e);
}

/* A check fails only on a current view. That is enough for a child's check behind a trigger, so such checks
 * still share their requests. A search for children must not miss what the trigger has written. */
static status run_check(struct write_session *s, struct fk_event *e)
{
    TRY_RETURN(batch_before_check(s, e));
    if (s->has_fired && (e->kind != FK_CHILD || e->is_due))
        renew_view(s);
    s->has_acted |= s->has_fired;
    for (int searches = 0;;) {
        status st;

        TRY_RETURN(count_search(e, &searches));
        s->has_vanished = false;
        st = run_event(s, e);
        if (status_code(st) != ST_FOREIGN_KEY_VIOLATION ||
            (e->kind == FK_PARENT && fk_changes_children(e)) ||
            !(reveal_vanished(s) || reveal_actions(s)))
            return st;
        st_clear(st);
    }
}

bool fk_may_wait(const struct fk_event *e)
{
    return !e->is_due && constraint_is_deferred(e->target->session->c, e->constraint) &&
           (e->kind != FK_PARENT || fk_action_of(e) == FK_NO_ACTION);
}

/* ---- rows at other nodes: events say what they will ask for ---- */

static status expect_parent(struct write_session *s, const struct fk_event *e, enum fk_pass pass)
{
    const struct constraint_desc *k = e->constraint;
    const struct table_desc      *desc;
    const struct index_layout    *ix;
    struct write_target          *parent;
    struct constraint_desc        own;
    datum                         values[INDEX_KEY_PARTS_MAX], parts[INDEX_KEY_PARTS_MAX];
    bool                          exists;

    TRY_RETURN(catalog_table_by_oid(s->c->catalog, k->ref_table_oid, &desc));
    if (desc == NULL)
        return STATUS_OK;
    TRY_RETURN(write_target_for(s, desc, &parent));
    if (!table_is_partitioned(desc) && !table_is_far(parent->table))
        return STATUS_OK;
    TRY_RETURN(parent_values(s, e, desc, values, &exists));
    if (exists && table_is_partitioned(desc)) {
        TRY_RETURN(route_to_parent(&parent, k, values, &own));
        exists = parent != NULL && table_is_far(parent->table);
        k = &own;
    }
    ix = exists ? parent_index(parent->plan->layout, k) : NULL;
    if (ix == NULL || !parts_of_key(ix, k, k->ref_columns, values, parts))
        return STATUS_OK;
    return table_expect_lock_key(parent->table, ix, parts, pass == FK_PASS_ROWS);
}

static status expect_children(struct write_session *s, struct fk_event *e, enum fk_pass pass)
{
    struct write_target *child;

    if (pass == FK_PASS_ROWS && (!fk_changes_children(e) || e->constraint->is_unfinished))
        return STATUS_OK;
    TRY_RETURN(write_target_for(s, e->child, &child));
    return table_is_partitioned(e->child) ? expect_partitions(s, child, e, pass)
                                          : fk_expect_children(s, child, e, pass);
}

static status expect_events(struct write_session *s, struct fk_event *e, const struct fk_event *end,
                            enum fk_pass pass)
{
    status st = STATUS_OK;

    txn_expect_list(s->c->txn);
    for (; st_ok(st) && e != end; e = e->next) {
        if ((e->kind == FK_CHILD || e->kind == FK_PARENT) && !fk_may_wait(e))
            st = e->kind == FK_CHILD ? expect_parent(s, e, pass) : expect_children(s, e, pass);
    }
    return list_has_ended(st);
}

status fk_expect(struct write_session *s, struct fk_event *events, struct fk_event **rest)
{
    *rest = events->next;
    if (!txn_has_travelled(s->c->txn))
        return STATUS_OK;
    for (size_t n = count_searched(events); *rest != NULL && n < EXPECTED_ROWS_MAX;
         *rest = (*rest)->next)
        n += count_searched(*rest);
    for (struct write_target *t = s->targets; t != NULL; t = t->next) {
        if (t->has_exclusions && table_is_far(t->table))
            TRY_RETURN(rivals_sift_events(t, events, *rest));
    }
    s->moment = (struct txn_moment){0};
    TRY_RETURN(expect_events(s, events, *rest, FK_PASS_KEYS));
    return expect_events(s, events, *rest, FK_PASS_ROWS);
}

/* ---- the end of the statement ---- */

/* Checks that were gathered become events, or are done. Actions gather them too. */
static status check_gathered(struct write_session *s)
{
    for (struct write_target *t = s->targets; t != NULL; t = t->next)
        TRY_RETURN(rivals_sift(t));
    return s->unchecked != NULL ? check_unchecked(s) : STATUS_OK;
}

/* Events that are expected end before *unexpected. On one node none is, and a series may pass it. */
static status run_triggers(struct write_session *s, struct fk_event **e,
                           struct fk_event **unexpected)
{
    if (txn_has_travelled(s->c->txn))
        return trigger_run(e, *unexpected);
    TRY_RETURN(trigger_run(e, NULL));
    *unexpected = (*e)->next;
    return STATUS_OK;
}

/* A step of the transaction ends what is expected. A batch of triggers takes few steps, so the events
 * behind them are expected again. That has a limit, since it costs work for each of those events. */
static status run_events(struct write_session *s, struct fk_event *e)
{
    enum { RENEWALS_FIRST = 16, EVENTS_PER_RENEWAL = 64 };
    const struct trigger_batch *batch = &s->batching.batch;
    struct fk_event            *unexpected = e;
    uint64_t                    steps = batch->steps;

    for (size_t done = 0, renewals = 0; e != NULL; e = e->next, done++) {
        bool renews = steps != batch->steps && e->kind != FK_TRIGGER &&
                      renewals < RENEWALS_FIRST + done / EVENTS_PER_RENEWAL;

        s->round = e;
        s->depth = e->depth + 1;
        if (e == unexpected || renews) {
            renewals += renews;
            steps = batch->steps;
            TRY_RETURN(fk_expect(s, e, &unexpected));
        }
        TRY_RETURN(fk_may_wait(e)          ? deferred_add(s->c->deferred, e)
                   : e->kind == FK_TRIGGER ? run_triggers(s, &e, &unexpected)
                                           : run_check(s, e));
        TRY_RETURN(sql_turn(s->c));
    }
    return STATUS_OK;
}

status fk_run_all(struct write_session *s, struct fk_event *events, size_t count)
{
    status st;

    batch_begin_events(s, count);
    st = batch_end(s, run_events(s, events));
    s->has_fired |= s->batching.batch.has_written;
    s->round = NULL;
    return st;
}

static status run_round(struct write_session *s)
{
    struct fk_event *events = s->events;

    renew_view(s);
    s->events = NULL;
    s->events_tail = &s->events;
    return fk_run_all(s, events, s->event_count + (size_t)s->spool_count);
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
            return STATUS_OK;
        TRY_RETURN(run_round(s));
    }
}
