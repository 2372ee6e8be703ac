/* One row of INSERT, with ON CONFLICT. */
#include "sql/exec/modify_internal.h"

static status cannot_affect_twice(void)
{
    return status_hint(status_new(ST_CARDINALITY_VIOLATION,
                                  "ON CONFLICT DO UPDATE command cannot affect row a second time"),
                       "Ensure that no rows proposed for insertion within the same command have "
                       "duplicate constrained values.");
}

/* For RETURNING: see bind/xmax.h. */
static void wide_xmax(struct modify_op *o, bool is_updated)
{
    o->wide[o->columns].i = is_updated;
    o->wide_nulls[o->columns] = false;
}

/* DO UPDATE on the row that was there. *again: it has gone meanwhile, insert once more. */
static status conflict_update(struct modify_op *o, slice key, bool *again)
{
    const struct on_conflict *k = o->plan->on_conflict;
    struct eval_row           wide = wide_row(o);
    const struct table_row   *proposed;
    struct txn_row            lock;
    bool                      holds = true;

    TRY_RETURN(table_get_for(write_target_table(o->target), key, o->strength, LOCK_WAIT, o->op.rows,
                             &o->old, &lock));
    *again = !lock.found;
    if (!lock.found)
        return STATUS_OK;
    if (lock.own_command)
        return cannot_affect_twice();
    TRY_RETURN(modify_run_checks(o, ROW_CHECK_CONFLICT_UPDATE, &o->old));
    TRY_RETURN(modify_run_checks(o, ROW_CHECK_CONFLICT_READ, &o->old));
    TRY_RETURN(modify_run_checks(o, ROW_CHECK_CONFLICT_VIEW, &o->old));
    wide_target(o, &o->old);
    proposed = as_named(o, &o->row);
    memcpy(o->wide + o->columns, proposed->values, o->columns * sizeof *o->wide);
    memcpy(o->wide_nulls + o->columns, proposed->nulls, o->columns);
    if (o->conflict_where != NULL)
        TRY_RETURN(eval_condition(o->conflict_where, &wide, o->op.rows, &holds));
    if (!holds)
        return STATUS_OK;
    copy_old_row(o);
    for (size_t i = 0; i < k->set_count; i++) {
        size_t at = position_of(o, k->sets[i].column);

        TRY_RETURN(eval_one(o->conflict_sets[i], &wide, o->op.rows, &o->row.values[at],
                            &o->row.nulls[at]));
    }
    wide_xmax(o, true);
    return modify_update_locked(o);
}

static status insert_or_resolve(struct modify_op *o)
{
    const struct on_conflict *k = o->plan->on_conflict;
    bool                      again;

    do {
        struct table_conflict conflict;
        uint32_t              mark = txn_lock_mark(o->op.x->c->txn);

        again = false;
        TRY_RETURN(write_insert_or_find(o->target, &o->row, &o->arbiters, o->op.rows, &conflict));
        if (!conflict.found) {
            wide_xmax(o, false);
            o->at->inserted++;
            return modify_keep_returning(o, &o->row);
        }
        if (k->action == CONFLICT_NOTHING) {
            txn_unlock_since(o->op.x->c->txn, mark); /* the row that was there stays free */
            return STATUS_OK;
        }
        if (conflict.own_command)
            return cannot_affect_twice();
        TRY_RETURN(conflict_update(o, conflict.row_key, &again));
    } while (again);
    return STATUS_OK;
}

status modify_assign_new_row(struct modify_op *o, size_t first, size_t count)
{
    if (o->at != &o->named)
        modify_turn_to(o, &o->named);
    memset(o->row.nulls, true, o->columns);
    return modify_assign(o, first, count);
}

status modify_insert_row(struct modify_op *o, size_t first, size_t count)
{
    bool proceeds = true;

    TRY_RETURN(modify_assign_new_row(o, first, count));
    if (table_is_partitioned(o->named.layout->desc)) {
        struct write_member *m;

        modify_note_snapshot(o);
        TRY_RETURN(write_route(o->target, &o->row, o->plan->given, o->op.rows, &m));
        TRY_RETURN(modify_turn_to_partition(o, m));
    }
    if (o->fires_before)
        TRY_RETURN(triggers_before_row(o->target, NULL, &o->row, o->op.rows, &proceeds));
    if (!proceeds)
        return STATUS_OK;
    if (o->is_view)
        return modify_keep_returning(o, &o->row);
    TRY_RETURN(write_generate(o->target, o->op.rows, &o->row));
    TRY_RETURN(modify_check_row(o, ROW_CHECK_INSERT));
    if (o->at->layout->desc->hierarchy.is_partition)
        TRY_RETURN(write_check_new_row(o->target, &o->row, o->plan->given, o->op.rows));
    if (o->plan->on_conflict != NULL)
        return insert_or_resolve(o);
    TRY_RETURN(write_insert(o->target, &o->row));
    o->at->inserted++;
    return modify_keep_returning(o, &o->row);
}
