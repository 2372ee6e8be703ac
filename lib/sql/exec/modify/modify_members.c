/* Selects the table that a row is written to: the named table, a partition, or an inheritance
 * child. */
#include "sql/bind/rewrite/authorize.h"
#include "sql/catalog/late_lock.h"
#include "sql/exec/modify/modify_internal.h"
#include "sql/write/published.h"

void modify_switch_to(struct modify_op *o, struct destination *d)
{
    o->at = d;
    o->target = d->target;
    o->old = d->old;
    o->row = d->row;
    o->fires_before = d->fires_before;
    o->arbiters.oids = d->arbiters;
    if (o->plan->oid_slot >= 0)
        o->op.x->eval.outer[o->plan->oid_slot].i = d->layout->desc->oid;
}

static status find_arbiters(const struct modify_op *o, struct destination *d)
{
    uint32_t *oids = ARENA_ARRAY(o->op.x->arena, uint32_t, o->arbiters.count);

    for (size_t i = 0; i < o->arbiters.count; i++) {
        const struct index_desc *x =
            partition_index_of(o->op.x->c->catalog, d->layout->desc, o->named.arbiters[i]);

        if (x == NULL)
            return conflict_lacks_arbiter();
        oids[i] = x->oid;
    }
    d->arbiters = oids;
    return STATUS_OK;
}

void modify_note_snapshot(struct modify_op *o)
{
    const struct query_access *access = o->op.x->plan->query->access;

    if (o->plan->kind != QUERY_INSERT || o->op.x->inherit_scans != NULL ||
        (access != NULL && access->count > 1))
        o->snapshot = late_lock_snapshot(o->op.x->c->catalog);
}

status modify_switch_to_member(struct modify_op *o, struct write_member *m)
{
    struct execution *x = o->op.x;

    if (m->state == NULL) {
        struct destination      *d = ARENA_NEW(x->arena, struct destination);
        const struct table_desc *locked;

        if (o->snapshot != 0)
            TRY_RETURN(late_lock(x->c->catalog, m->layout->desc->oid, TABLE_LOCK_WRITE, o->snapshot,
                                 &locked));
        if (o->plan->on_conflict != NULL) /* the scan checks the members of other statements */
            TRY_RETURN(write_check_published(x->c->catalog, o->op.node->query, m->layout->desc));
        *d = (struct destination){.target = m->target, .layout = m->layout, .columns = m->columns};
        table_row_init(d->layout, x->arena, &d->old);
        table_row_init(d->layout, x->arena, &d->row);
        d->fires_before = write_fires(d->target, TRIGGER_BEFORE | TRIGGER_ROW | o->events);
        TRY_RETURN(find_arbiters(o, d));
        m->state = d;
    }
    modify_switch_to(o, m->state);
    return STATUS_OK;
}

status modify_switch_to_stored(struct modify_op *o, const struct batch *b, size_t at)
{
    struct write_member *m;
    uint32_t             oid;

    if (!o->plan->has_members)
        return STATUS_OK;
    oid = (uint32_t)b->columns[o->plan->key_position + 1].values[at].i;
    if (oid == o->named.layout->desc->oid) {
        modify_switch_to(o, &o->named);
        return STATUS_OK;
    }
    TRY_RETURN(write_member_of(o->named.target, oid, &m));
    return modify_switch_to_member(o, m);
}

status modify_switch_to_partition(struct modify_op *o, struct write_member *m)
{
    TRY_RETURN(modify_switch_to_member(o, m));
    memset(o->row.nulls, true, m->layout->column_count);
    row_from_ancestor(m->columns, o->columns, &o->named.row, &o->row);
    return STATUS_OK;
}
