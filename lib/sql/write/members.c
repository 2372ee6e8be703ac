#include "sql/write/members.h"

#include <string.h>

#include "sql/catalog/partition_change.h"
#include "sql/table/disclose.h"
#include "sql/write/trigger.h"
#include "sql/write/write_internal.h"

/* The state of a target that has children, or is partitioned. */
struct write_inherit {
    struct umap           members; /* by OID */
    struct write_member  *first;
    struct partition_key *key;      /* NULL until a row is routed */
    bool                 *assigned; /* triggers_note_assigned(), for members opened later */
    struct table_row      old, row; /* a member's rows in the named table's layout */
};

/* ---- opening ---- */

static status add_ancestor(struct write_target *t, const struct table_desc *desc, bool is_named)
{
    struct arena          *a = t->session->a;
    struct write_ancestor *up = ARENA_NEW(a, struct write_ancestor), **place = &t->ancestors;

    while (*place != NULL)
        place = &(*place)->next;
    *place = up;
    up->desc = desc;
    up->contains_statement = is_named;
    for (size_t i = 0; i < 2; i++) {
        up->rows[i].values = ARENA_ARRAY(a, datum, desc->column_count);
        up->rows[i].nulls = ARENA_ARRAY(a, bool, desc->column_count);
    }
    return member_columns(a, desc, target_desc(t), &up->columns);
}

/* The table locks prevent foreign keys from being added above the partition while it is written. */
status inherit_open(struct write_target *t)
{
    struct write_session    *s = t->session;
    const struct table_desc *d = target_desc(t);
    bool                     is_named = t->named == NULL;

    if (table_is_partitioned(d) || d->hierarchy.child_count > 0) {
        t->inherit = ARENA_NEW(s->a, struct write_inherit);
        umap_init(&t->inherit->members, arena_heap(s->a));
        t->inherit->assigned = ARENA_ARRAY(s->a, bool, d->column_count);
        table_row_init(t->plan->layout, s->a, &t->inherit->old);
        table_row_init(t->plan->layout, s->a, &t->inherit->row);
    }
    while (d->hierarchy.is_partition) {
        TRY_RETURN(partition_lock_parent(s->c->catalog, d, &d));
        is_named = is_named || d->oid == target_desc(t->named)->oid;
        if (d->inbound_count > 0)
            TRY_RETURN(add_ancestor(t, d, is_named));
    }
    t->has_fks |= t->ancestors != NULL;
    return STATUS_OK;
}

void inherit_close(struct write_target *t)
{
    if (t->inherit != NULL)
        umap_deinit(&t->inherit->members);
}

static status open_member(struct write_target *named, const struct table_desc *d,
                          struct write_member *m)
{
    struct write_session    *s = named->session;
    const struct write_plan *plan;

    TRY_RETURN(member_columns(s->a, target_desc(named), d, &m->columns));
    TRY_RETURN(table_layout_new(s->c, s->a, d, &m->layout));
    TRY_RETURN(write_plan_new(s->c, s->a, m->layout, &plan));
    TRY_RETURN(write_target_open_below(s, plan, named, &m->target));
    m->target->member = m;
    if (table_is_partitioned(d))
        TRY_RETURN(partition_key_new(s->c, s->a, d, target_desc(named), &m->key));
    for (size_t i = 0; i < target_desc(named)->column_count; i++)
        if (named->inherit->assigned[i])
            triggers_note_assigned(m->target, m->columns[i]);
    return arena_check(s->a);
}

status write_member_of(struct write_target *named, uint32_t oid, struct write_member **out)
{
    struct write_inherit    *f = named->inherit;
    const struct table_desc *d;

    *out = umap_get(&f->members, oid);
    if (*out != NULL)
        return STATUS_OK;
    *out = ARENA_NEW(named->session->a, struct write_member);
    TRY_RETURN(hierarchy_lock(named->session->c->catalog, oid, TABLE_LOCK_WRITE, &d));
    TRY_RETURN(open_member(named, d, *out));
    umap_put(&f->members, oid, *out);
    (*out)->next = f->first;
    f->first = *out;
    return STATUS_OK;
}

struct write_member *write_members(const struct write_target *named)
{
    return named->inherit != NULL ? named->inherit->first : NULL;
}

bool write_is_referenced(const struct write_target *t)
{
    return target_desc(t)->inbound_count > 0 || t->ancestors != NULL;
}

/* ---- triggers of the named table ---- */

void inherit_note_assigned(struct write_target *named, int16_t column)
{
    if (column == 0)
        memset(named->inherit->assigned, false, target_desc(named)->column_count);
    else
        named->inherit->assigned[column - 1] = true;
    for (const struct write_member *m = named->inherit->first; m != NULL; m = m->next)
        triggers_note_assigned(m->target, column != 0 ? m->columns[column - 1] : 0);
}

/* NULL for NULL. */
static const struct table_row *as_named(const struct write_target *t, const struct table_row *row,
                                        struct table_row *space)
{
    if (row == NULL)
        return NULL;
    row_to_ancestor(t->member->columns, target_desc(t->named)->column_count, row, space);
    return space;
}

status inherit_capture(struct write_target *t, const struct table_row *old,
                       const struct table_row *row)
{
    struct write_inherit *f = t->named->inherit;
    unsigned event = old == NULL ? TRIGGER_INSERT : row == NULL ? TRIGGER_DELETE : TRIGGER_UPDATE;

    if (t->named->triggers == NULL)
        return STATUS_OK;
    return trigger_capture(t->named, event, as_named(t, old, &f->old), as_named(t, row, &f->row));
}

status write_failing_row(status st, const struct write_target *t, const struct table_row *row,
                         const uint8_t *given)
{
    if (t->named == NULL)
        return with_failing_row(st, t->session->c, t->plan->layout, row, given);
    return with_failing_row(st, t->session->c, t->named->plan->layout,
                            as_named(t, row, &t->named->inherit->row), given);
}

/* ---- bounds ---- */

status write_row_fits(struct write_target *t, const struct table_row *row, struct arena *scratch,
                      bool *out)
{
    if (t->bounds == NULL && target_desc(t)->hierarchy.is_partition)
        TRY_RETURN(partition_bounds_new(t->session->c, t->session->a, target_desc(t), &t->bounds));
    return partition_bounds_admit(t->bounds, row, scratch, out);
}

status write_row_misfits(struct write_target *t, const struct table_row *row, const uint8_t *given)
{
    struct sql_context      *c = t->session->c;
    const struct table_desc *d = target_desc(t);
    status                   st = status_new(ST_CHECK_VIOLATION,
                                             "new row for relation " QUOTED_NAME_FMT " violates partition constraint",
                                             d->name);

    st = write_failing_row(st, t, row, given);
    return status_object_names(st, table_schema_name(c, d), d->name, NULL, NULL, NULL);
}

/* NULL: the partition has none. */
static const struct trigger_desc *inherited_before_insert(const struct write_target *t)
{
    const struct table_desc *d = target_desc(t);

    for (size_t i = 0; i < d->trigger_count; i++)
        if (d->triggers[i].parent_oid != 0 && trigger_is_enabled(t->session->c, &d->triggers[i]) &&
            trigger_is_for(&d->triggers[i], TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_INSERT))
            return &d->triggers[i];
    return NULL;
}

status write_check_new_row(struct write_target *t, const struct table_row *row,
                           const uint8_t *given, struct arena *scratch)
{
    const struct trigger_desc *g;
    bool                       fits;

    if (t->named != NULL && !write_fires(t, TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_INSERT))
        return STATUS_OK; /* it was routed here */
    TRY_RETURN(write_row_fits(t, row, scratch, &fits));
    if (fits)
        return STATUS_OK;
    g = inherited_before_insert(t);
    if (g == NULL || t->named == NULL)
        return write_row_misfits(t, row, given);
    return status_detail(
        status_new(ST_FEATURE_NOT_SUPPORTED, "moving row to another partition during a BEFORE FOR "
                                             "EACH ROW trigger is not supported"),
        "Before executing trigger \"%s\", the row was to be in partition \"%s.%s\".", g->name,
        table_schema_name(t->session->c, target_desc(t)), target_desc(t)->name);
}

/* ---- routing ---- */

status inherit_key(struct write_target *named, struct partition_key **out)
{
    struct write_session *s = named->session;

    if (named->inherit->key == NULL)
        TRY_RETURN(partition_key_new(s->c, s->a, target_desc(named), target_desc(named),
                                     &named->inherit->key));
    *out = named->inherit->key;
    return STATUS_OK;
}

/* *last: the last partition key that was consulted. */
static status descend(struct write_target *named, const struct table_row *row,
                      struct arena *scratch, struct write_member **out, struct partition_key **last)
{
    TRY_RETURN(inherit_key(named, last));
    for (const struct table_desc *parent = target_desc(named);; *last = (*out)->key) {
        uint32_t oid;

        *out = NULL;
        TRY_RETURN(partition_key_route(*last, row, scratch, &oid));
        if (oid == 0)
            return STATUS_OK;
        TRY_RETURN(write_member_of(named, oid, out));
        if (oid == parent->hierarchy.partitioning.default_oid)
            TRY_RETURN(partitions_confirm_default(named->session->c->catalog, parent));
        if ((*out)->key == NULL)
            return STATUS_OK;
        parent = (*out)->layout->desc;
    }
}

status write_find_partition(struct write_target *named, const struct table_row *row,
                            struct arena *scratch, struct write_member **out)
{
    struct partition_key *last = NULL;

    return descend(named, row, scratch, out, &last);
}

status write_route(struct write_target *named, const struct table_row *row, const uint8_t *given,
                   struct arena *scratch, struct write_member **out)
{
    struct partition_key *last = NULL;
    bool                  fits;

    TRY_RETURN(write_row_fits(named, row, scratch, &fits));
    if (!fits)
        return write_row_misfits(named, row, given);
    TRY_RETURN(descend(named, row, scratch, out, &last));
    return *out != NULL ? STATUS_OK : partition_key_missing(last);
}

/* ---- moving a row ---- */

/* Refused as in PostgreSQL: for such a key the move would be a delete or an update, depending on
 * where the row goes. */
static status refuse_inner_reference(const struct write_target *from)
{
    const struct write_ancestor *up = from->ancestors;

    if (up == NULL || up->contains_statement)
        return STATUS_OK;
    return status_hint(
        status_detail(status_new(ST_FEATURE_NOT_SUPPORTED,
                                 "cannot move tuple across partitions when a non-root ancestor of "
                                 "the source partition is directly referenced in a foreign key"),
                      "A foreign key points to ancestor \"%s\" but not the root ancestor \"%s\".",
                      up->desc->name, target_desc(from->named)->name),
        "Consider defining the foreign key on table \"%s\".", target_desc(from->named)->name);
}

static status delete_moving(struct write_target *t, const struct table_row *old)
{
    status st;

    t->is_moving = true;
    st = write_delete(t, old);
    t->is_moving = false;
    return st_ok(st) ? table_leave_for_other(t->table, old->key) : st;
}

status write_move_out(struct write_target *from, const struct table_row *old,
                      const struct table_row *row, struct arena *a, struct row_move *out)
{
    struct write_target *named = from->named;
    struct table_row     whole;
    bool                 proceeds;

    *out = (struct row_move){.from = from, .old = *old};
    if (named == NULL)
        return write_row_misfits(from, row, NULL);
    TRY_RETURN(triggers_before_row(from, old, NULL, a, &proceeds));
    if (!proceeds)
        return STATUS_OK;
    table_row_init(named->plan->layout, a, &whole);
    TRY_RETURN(write_route(named, as_named(from, row, &whole), NULL, a, &out->to));
    TRY_RETURN(refuse_inner_reference(from));
    TRY_RETURN(delete_moving(from, old));
    table_row_init(out->to->layout, a, &out->row);
    row_from_ancestor(out->to->columns, target_desc(named)->column_count, &whole, &out->row);
    TRY_RETURN(triggers_before_row(out->to->target, NULL, &out->row, a, &proceeds));
    out->is_dropped = !proceeds;
    return proceeds ? write_generate(out->to->target, a, &out->row) : STATUS_OK;
}

static status insert_moving(struct write_target *t, struct table_row *row, struct arena *a)
{
    status st;

    TRY_RETURN(write_check_row(t, a, row, NULL));
    TRY_RETURN(write_check_new_row(t, row, NULL, a));
    t->is_moving = true;
    st = write_insert(t, row);
    t->is_moving = false;
    return st;
}

status write_move_in(struct row_move *move, struct arena *a)
{
    struct write_target    *from = move->from, *named = from->named;
    const struct table_row *whole = NULL;
    struct table_row        row;

    if (move->to == NULL)
        return STATUS_OK;
    from->session->has_moved_rows = true;
    if (!move->is_dropped) {
        TRY_RETURN(insert_moving(move->to->target, &move->row, a));
        whole = as_named(move->to->target, &move->row, &named->inherit->row);
        table_row_init(from->plan->layout, a, &row);
        row_from_ancestor(from->member->columns, target_desc(named)->column_count, whole, &row);
    }
    if (named->triggers != NULL)
        TRY_RETURN(trigger_capture(named, TRIGGER_UPDATE,
                                   as_named(from, &move->old, &named->inherit->old), whole));
    return fk_note_above(from, &move->old, whole != NULL ? &row : NULL);
}
