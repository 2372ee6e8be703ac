/* Prefetching of locks at other nodes: announces the locks that a batch of rows will request
 * (txn/batch.h). */
#include "sql/exec/modify/modify_internal.h"

static const struct index_layout *primary_of(const struct modify_op *o)
{
    return &o->at->layout->indexes[0];
}

bool modify_is_remote(struct op *op)
{
    const struct modify_op *o = (struct modify_op *)op;

    return table_is_remote(write_target_table(o->named.target)) ||
           (o->plan->has_members && txn_has_remote_requests(op->x->c->txn));
}

struct txn_expected_lock modify_row_lock(const struct modify_op *o)
{
    return table_row_lock(write_target_table(o->target), change_strength(o));
}

static status expect_changes(struct modify_op *o, const struct batch *b)
{
    const struct column *keys = &b->columns[o->plan->key_position];

    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t                   at = batch_live_row(b, i);
        struct txn_expected_lock how;

        if (keys->nulls[at])
            continue;
        TRY_RETURN(modify_switch_to_stored(o, b, at));
        how = modify_row_lock(o);
        how.was_seen = o->has_seen_rows && !o->needs_columns;
        table_expect_lock(write_target_table(o->target), primary_of(o), keys->values[at].s, &how);
    }
    return STATUS_OK;
}

/* The input has computed the values, so assigning them once more has no effect. */
static status expect_probes(struct modify_op *o, const struct batch *b,
                            const struct txn_expected_lock *how)
{
    for (size_t i = 0; i < batch_live_count(b); i++) {
        wide_input(o, b, batch_live_row(b, i));
        TRY_RETURN(modify_assign_new_row(o, 0, o->plan->assignment_count));
        if (table_is_partitioned(o->named.layout->desc)) {
            struct write_member *m;

            modify_note_snapshot(o);
            TRY_RETURN(write_find_partition(o->target, &o->row, o->op.rows, &m));
            if (m != NULL)
                TRY_RETURN(modify_switch_to_partition(o, m));
            if (m == NULL || o->fires_before)
                continue;
        }
        TRY_RETURN(write_generate(o->target, o->op.rows, &o->row));
        TRY_RETURN(table_expect_probes(write_target_table(o->target), &o->row, &o->arbiters, how));
    }
    return STATUS_OK;
}

/* The rows of the entries that conflict. Their other writers lock the row first, so the statement
 * must not wait for a row while it holds entries. If one is not free, it goes row by row. */
static status expect_conflicting_rows(struct modify_op *o, const struct batch *b)
{
    struct txn_expected_lock how = table_row_lock(write_target_table(o->target), o->strength);
    struct txn              *txn = o->op.x->c->txn;
    uint32_t                 mark;
    status                   st;

    txn_expect_list(txn);
    if (o->arbiters.count == 1 && o->arbiters.oids[0] == o->at->layout->desc->indexes[0].oid)
        return STATUS_OK;
    TRY_RETURN(txn_flush_locks(txn));
    mark = txn_lock_mark(txn);
    st = expect_probes(o, b, &how);
    if (st_ok(st))
        st = txn_lock_expected(txn);
    if (st == STATUS_NO_DATA)
        txn_discard_expected(txn, mark);
    return st;
}

static status expect_conflicts(struct modify_op *o, const struct batch *b)
{
    if (o->named.fires_before) /* the keys are not known yet */
        return STATUS_OK;
    for (size_t i = 0; i < o->plan->assignment_count; i++) {
        if (!expr_is_stable(o->plan->assignments[i].value))
            return STATUS_OK;
    }
    TRY_RETURN(expect_probes(o, b, NULL));
    if (o->plan->on_conflict->action != CONFLICT_UPDATE || o->plan->layout->index_count == 1)
        return STATUS_OK;
    return expect_conflicting_rows(o, b);
}

static status expect_merges(struct modify_op *o, const struct batch *b)
{
    const struct column *keys = &b->columns[o->plan->key_position];

    for (size_t i = 0; i < o->plan->action_count; i++) {
        int condition = o->plan->actions[i].condition;

        if (o->plan->actions[i].match != MERGE_ONLY_SOURCE && condition >= 0 &&
            !expr_is_stable(o->plan->assignments[condition].value))
            return STATUS_OK;
    }
    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t at = batch_live_row(b, i);

        if (keys->nulls[at])
            continue;
        TRY_RETURN(modify_switch_to_stored(o, b, at));
        table_expect_get(write_target_table(o->target), primary_of(o), keys->values[at].s);
    }
    txn_expect_list(o->op.x->c->txn);
    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t                     at = batch_live_row(b, i);
        const struct merge_action *action = NULL;
        struct table              *table;
        struct txn_expected_lock   how;

        if (keys->nulls[at])
            continue;
        wide_input(o, b, at);
        TRY_RETURN(modify_switch_to_stored(o, b, at));
        TRY_RETURN(merge_choose_before_lock(o, keys->values[at].s, &action));
        modify_end_row(o);
        if (action == NULL)
            continue;
        table = write_target_table(o->target);
        how = table_row_lock(table, action->kind == QUERY_DELETE ? LOCK_UPDATE : o->strength);
        table_expect_lock(table, primary_of(o), keys->values[at].s, &how);
    }
    return STATUS_OK;
}

status modify_expect_locks(struct modify_op *o, const struct batch *b)
{
    status st = STATUS_OK;

    txn_expect_list(o->op.x->c->txn);
    if (o->plan->kind == QUERY_INSERT)
        st = expect_conflicts(o, b);
    else if (o->plan->kind == QUERY_MERGE)
        st = expect_merges(o, b);
    else
        st = expect_changes(o, b);
    return list_has_ended(st);
}
