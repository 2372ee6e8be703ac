/* Parents and children in an in-place restore. Links between members are restored. Links to other
 * parents stay as they currently are, so the old table must be compatible with those parents. */
#include "sql/ddl/history/restore_table.h"

#include "sql/bind/partition_bound.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/regions.h"
#include "sql/ddl/trigger.h"

status restore_undrop_members(struct table_restore *r)
{
    const struct ddl *d = r->d;

    for (const struct restore_member *m = r->members + r->root_count; m < r->members + r->count;
         m++) {
        const struct table_desc *now;

        TRY_RETURN(catalog_lock_by_oid(d->v, m->then->oid, TABLE_LOCK_CHANGE, &now));
        if (now != NULL)
            continue;
        ddl_notice(d, status_new(ST_SUCCESS, "restore undrops table \"%s\"", m->then->name));
        status st = undrop_member(d, m->then);

        r->has_mismatch = status_code(st) == ST_WRONG_STATE;
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

static status release_child(const struct table_restore *r, uint32_t parent, uint32_t oid)
{
    const struct ddl            *d = r->d;
    const struct restore_member *m = restore_find(r, oid);
    const struct table_desc     *child, *p = catalog_peek_table(d->v, parent);

    if (m != NULL && table_has_parent(m->then, parent))
        return STATUS_OK;
    TRY_RETURN(hierarchy_lock(d->v, oid, TABLE_LOCK_CHANGE, &child));
    if (!child->hierarchy.is_partition) /* as NO INHERIT */
        TRY_RETURN(access_check_owner(d->v, d->c->user_oid, child));
    TRY_RETURN(hierarchy_refuse_in_use(d, child));
    ddl_notice(d, status_new(ST_SUCCESS, "restore detaches table \"%s\" from \"%s\"", child->name,
                             p->name));
    return child->hierarchy.is_partition ? partition_release(d, p, child)
                                         : inherit_release(d, p, child);
}

status restore_release_children(struct table_restore *r)
{
    for (const struct restore_member *m = r->members; m < r->members + r->count; m++)
        for (size_t i = 0; i < m->now->hierarchy.child_count; i++)
            TRY_RETURN(release_child(r, m->now->oid, m->now->hierarchy.children[i]));
    return STATUS_OK;
}

/* ---- parents that are not members ---- */

/* The parts of a partition keep their current links to the parts of its parent. */
static void link_parts_as_current(const struct table_desc *now, struct table_desc *t)
{
    for (struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        size_t at = table_index_position(now, x->oid);

        x->parent_oid = at < now->index_count ? now->indexes[at].parent_oid : 0;
    }
    for (struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++) {
        const struct constraint_desc *today = table_constraint_by_oid(now, k->oid);

        k->parent_oid = today != NULL ? today->parent_oid : 0;
    }
}

static status fit_partition(const struct table_desc *t, const struct table_desc *p)
{
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++)
        if (!c->dropped && table_column_by_name(p, c->name) == NULL)
            return status_new(ST_DATATYPE_MISMATCH, "the parent has no column \"%s\"", c->name);
    for (const struct index_desc *x = p->indexes; x < p->indexes + p->index_count; x++) {
        const struct index_desc *copy;

        if (x->oid == 0 || x->is_incomplete)
            continue;
        copy = partition_index_copy(t, x->oid);
        if (copy == NULL || copy->is_incomplete)
            return status_new(ST_DATATYPE_MISMATCH, "child table is missing index \"%s\"", x->name);
    }
    return STATUS_OK;
}

/* Columns match their parent's by name, so an inherited name must still mean the same column. */
static status fit_inherited_columns(const struct table_desc *t, const struct table_desc *now)
{
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i], *today = &now->columns[i];

        if (c->dropped || today->dropped || today->inherit_count == 0)
            continue;
        if (!ddl_equal(c->name, today->name) || c->generated_stored != today->generated_stored)
            return status_new(ST_DATATYPE_MISMATCH,
                              "column \"%s\" has been renamed or has lost its expression", c->name);
    }
    return STATUS_OK;
}

/* Consumes `reason`. */
static status refuse_parent(struct table_restore *r, const struct table_desc *t,
                            const struct table_desc *p, status reason)
{
    status st =
        status_new(ST_WRONG_STATE, "the old table \"%s\" does not fit its parent \"%s\": %s",
                   t->name, p->name, status_message(reason));

    st_clear(reason);
    r->has_mismatch = true;
    return status_hint(st, "Restore the parent, detach the table, or use RESTORE TABLE ... AS "
                           "new_name.");
}

static status fit_parent(struct table_restore *r, const struct restore_member *m,
                         struct table_desc *t, uint32_t oid)
{
    const struct table_desc *p;
    status                   reason;

    TRY_RETURN(hierarchy_lock(r->d->v, oid, TABLE_LOCK_READ, &p));
    if (!restore_is_root(r, m) && (m->then->hierarchy.is_partition || table_is_partitioned(p)))
        return refuse_parent(r, t, p, status_new(ST_WRONG_STATE, "it had another parent"));
    if (table_is_partitioned(p) && !table_is_partitioned(t) && t->hierarchy.child_count > 0)
        return refuse_parent(r, t, p, status_new(ST_WRONG_STATE, "it had children"));
    if (table_is_partitioned(p))
        link_parts_as_current(m->now, t);
    reason = inherit_match(r->d, t, p);
    if (st_ok(reason) && table_is_partitioned(p))
        reason = fit_partition(t, p);
    if (st_ok(reason))
        reason = fit_inherited_columns(t, m->now);
    return st_ok(reason) ? STATUS_OK : refuse_parent(r, t, p, reason);
}

/* ---- the draft ---- */

static const struct table_desc *find_relative(const void *restore, uint32_t oid)
{
    const struct table_restore  *r = restore;
    const struct restore_member *m = restore_find(r, oid);

    return m != NULL ? m->then : catalog_peek_table(r->d->v, oid);
}

status restore_link(struct table_restore *r, struct restore_member *m, struct table_desc *t)
{
    const struct ddl       *d = r->d;
    const struct hierarchy *old = &m->then->hierarchy, *today = &m->now->hierarchy;
    uint32_t *parents = ARENA_ARRAY(d->a, uint32_t, old->parent_count + today->parent_count + 1);
    size_t    count = 0;

    t->hierarchy = *old;
    if (restore_is_root(r, m)) {
        t->hierarchy.is_partition = today->is_partition;
        t->hierarchy.bound = today->bound;
    }
    for (; count < today->parent_count; count++) {
        parents[count] = today->parents[count];
        if (restore_find(r, parents[count]) == NULL)
            TRY_RETURN(fit_parent(r, m, t, parents[count]));
    }
    for (size_t i = 0; i < old->parent_count; i++) {
        const struct restore_member *p = restore_find(r, old->parents[i]);

        if (p == NULL || table_has_parent(m->now, old->parents[i]))
            continue;
        ddl_notice(d, status_new(ST_SUCCESS, "restore attaches table \"%s\" to \"%s\"", t->name,
                                 p->now->name));
        size_t at = MIN(i, count); /* its old position */

        memmove(parents + at + 1, parents + at, (count++ - at) * sizeof *parents);
        parents[at] = old->parents[i];
        m->rejoins = true;
    }
    t->hierarchy.parents = parents;
    t->hierarchy.parent_count = count;
    if (m->rejoins)
        TRY_RETURN(inherit_refuse_triggers(t));
    if (table_is_in_hierarchy(t))
        TRY_RETURN(hierarchy_admit(t));
    return hierarchy_keep(d, t, find_relative, r);
}

/* ---- after the puts ---- */

static status rejoin(const struct ddl *d, uint32_t oid)
{
    const struct table_desc *p = partition_parent(d->v, catalog_peek_table(d->v, oid));

    for (size_t i = 0; i < p->trigger_count; i++)
        if (partition_trigger_copy(catalog_peek_table(d->v, oid), p->triggers[i].oid) == NULL)
            TRY_RETURN(partition_give_trigger(d, p, &p->triggers[i], false, oid));
    return partition_place_attached(d, p, oid);
}

/* The trigger that stood for `g` of the member `m` at the target time, or NULL. */
static const struct trigger_desc *trigger_then(const struct table_restore  *r,
                                               const struct restore_member *m,
                                               const struct trigger_desc   *g)
{
    const struct restore_member *p = g->parent_oid != 0 && !restore_is_root(r, m)
                                         ? restore_find(r, m->then->hierarchy.parents[0])
                                         : NULL;

    if (p == NULL)
        return trigger_by_oid(m->then, g->oid);
    g = trigger_then(r, p,
                     trigger_by_oid(catalog_peek_table(r->d->v, p->then->oid), g->parent_oid));
    return g != NULL ? partition_trigger_copy(m->then, g->oid) : NULL;
}

/* DETACH has dropped the partition's copies of triggers. A new copy fires as its original does,
 * unless the partition had its own setting. The member's parent has been settled. */
static status settle_firing(const struct table_restore *r, const struct restore_member *m)
{
    const struct ddl        *d = r->d;
    const struct table_desc *t = catalog_peek_table(d->v, m->then->oid);
    const struct table_desc *p = partition_parent(d->v, t);
    struct table_desc       *draft = NULL;

    for (size_t i = 0; i < t->trigger_count; i++) {
        struct trigger_desc        g = t->triggers[i];
        const struct trigger_desc *old;

        if (g.parent_oid == 0 || trigger_by_oid(m->now, g.oid) != NULL)
            continue;
        old = trigger_then(r, m, &g);
        g.firing = trigger_by_oid(p, g.parent_oid)->firing;
        if (old != NULL &&
            old->firing != trigger_by_oid(restore_find(r, p->oid)->then, old->parent_oid)->firing)
            g.firing = old->firing;
        if (g.firing == t->triggers[i].firing)
            continue;
        draft = draft != NULL ? draft : table_desc_copy(d->a, t, 0);
        draft_put_trigger(d, draft, &g);
    }
    return draft != NULL ? catalog_put_table(d->v, draft) : STATUS_OK;
}

/* A default partition, at any level above too, loses values to each new sibling. */
static bool has_old_bound(const struct table_desc *then, const struct table_desc *t,
                          const struct table_desc *p)
{
    return table_has_parent(then, p->oid) && !p->hierarchy.is_partition &&
           t->hierarchy.bound.size > 0 && slice_eq(then->hierarchy.bound, t->hierarchy.bound);
}

static status verify_bound(const struct table_restore *r, const struct table_desc *then)
{
    const struct ddl        *d = r->d;
    const struct table_desc *t = catalog_peek_table(d->v, then->oid);
    const struct table_desc *p = partition_parent(d->v, t), *offender = NULL;
    const char              *text;

    if (p == NULL || r->is_dry_run || has_old_bound(then, t, p))
        return STATUS_OK;
    TRY_RETURN(partition_constraint_text(d->c, d->a, p, t->hierarchy.bound, &text));
    txn_step_within_statement(d->c->txn);
    if (text != NULL)
        TRY_RETURN(verify_condition(d, p, t, text, false, &offender));
    if (offender == NULL)
        return STATUS_OK;
    return status_new(ST_CHECK_VIOLATION,
                      "partition constraint of relation \"%s\" is violated by some old row",
                      offender->name);
}

status restore_settle_partitions(const struct table_restore *r)
{
    for (const struct restore_member *m = r->members; m < r->members + r->count; m++)
        if (m->rejoins && m->then->hierarchy.is_partition)
            TRY_RETURN(rejoin(r->d, m->then->oid));
    for (size_t i = r->root_count; i < r->count; i++)
        if (r->members[i].then->hierarchy.is_partition)
            TRY_RETURN(settle_firing(r, &r->members[i]));
    for (size_t i = 0; i < r->root_count; i++)
        TRY_RETURN(verify_bound(r, r->members[i].then));
    return STATUS_OK;
}
