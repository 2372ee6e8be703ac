/* One row of a statement that writes: its checks, RETURNING, and how it is locked, updated or
 * deleted. */
#include "base/hmap.h"
#include "sql/bind/rewrite/trigger.h"
#include "sql/exec/modify/modify_internal.h"
#include "sql/table/disclose.h"
#include "sql/table/large_values.h"
#include "sql/value_log.h"
#include "txn/nest.h"

/* ---- large values ---- */

/* The error of a view's check shows the whole row, after it was written. */
static const bool *find_used_columns(const struct modify_op *o)
{
    const struct plan_modify *m = o->plan;
    const struct on_conflict *k = m->on_conflict;
    const bool               *written = write_used_columns(o->named.target);
    bool                     *marks;

    if (written == NULL || m->has_members)
        return NULL;
    marks = memcpy(arena_alloc(o->op.x->arena, o->columns), written, o->columns);
    for (size_t i = 0; i < m->check_count; i++) {
        if (m->checks[i].kind == ROW_CHECK_VIEW)
            return NULL;
        expr_mark_columns(m->checks[i].condition, marks, o->columns);
    }
    for (size_t i = 0; m->kind != QUERY_INSERT && i < m->assignment_count; i++)
        expr_mark_columns(m->assignments[i].value, marks, o->columns);
    for (size_t i = 0; i < m->returning_count; i++)
        expr_mark_columns(m->returning[i], marks, o->columns);
    for (size_t i = 0; k != NULL && i < k->set_count; i++)
        expr_mark_columns(k->sets[i].value, marks, o->columns);
    expr_mark_columns(k != NULL ? k->where : NULL, marks, o->columns);
    expr_mark_columns(m->recheck, marks, o->columns);
    return marks;
}

status modify_fetch_old(struct modify_op *o)
{
    if (LIKELY(o->old.large == NULL))
        return STATUS_OK;
    if (!o->knows_used_columns)
        o->used_columns = find_used_columns(o);
    o->knows_used_columns = true;
    o->may_speculate = false; /* it would fetch the values of many rows at once */
    return table_fetch(write_target_table(o->target), o->op.rows, o->used_columns, &o->old);
}

/* ---- row checks ---- */

static status check_failed(struct modify_op *o, const struct row_check *check,
                           const struct table_row *row)
{
    const struct table_layout *l = o->plan->layout;
    bool is_old = check->kind != ROW_CHECK_INSERT && check->kind != ROW_CHECK_UPDATE;
    bool is_merged = check->kind == ROW_CHECK_MERGE_UPDATE || check->kind == ROW_CHECK_MERGE_DELETE;

    if (check->kind == ROW_CHECK_CONFLICT_VIEW)
        return status_new(ST_WRONG_STATE, "conflicting row is not visible through view \"%s\"",
                          check->name);
    if (check->kind == ROW_CHECK_VIEW)
        return with_failing_row(
            status_new(ST_WITH_CHECK_VIOLATION,
                       "new row violates check option for view " QUOTED_NAME_FMT, check->name),
            o->op.x->c, l, row, o->plan->given);
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      NAME_FMT " row violates row-level security policy" NAME_FMT NAME_FMT
                               " for table " QUOTED_NAME_FMT,
                      is_merged ? "target" : "new",
                      check->name != NULL ? arena_printf(o->op.rows, " \"%s\"", check->name) : "",
                      is_old ? " (USING expression)" : "", l->desc->name);
}

status modify_run_checks(struct modify_op *o, enum row_check_kind kind, const struct table_row *row)
{
    bind_row_key(o, row);
    row = o->plan->check_count > 0 ? as_named(o, row) : row;
    for (size_t i = 0; i < o->plan->check_count; i++) {
        struct eval_row columns = {.values = row->values, .nulls = row->nulls};
        bool            holds = true;

        if (o->plan->checks[i].kind == kind)
            TRY_RETURN(eval_condition(o->checks[i], &columns, o->op.rows, &holds));
        if (!holds)
            return check_failed(o, &o->plan->checks[i], row);
    }
    return STATUS_OK;
}

status modify_check_row(struct modify_op *o, enum row_check_kind kind)
{
    TRY_RETURN(modify_run_checks(o, kind, &o->row));
    return write_check_row(o->target, o->op.rows, &o->row, o->plan->given);
}

static status compute_returned(struct modify_op *o, size_t i, const struct eval_row *wide,
                               struct kept_row *r)
{
    struct sql_context *c = o->op.x->c;
    const char         *outer = c->merge_action;
    status              st;

    if (o->merge_action != NULL)
        c->merge_action = o->merge_action->kind == QUERY_INSERT   ? "INSERT"
                          : o->merge_action->kind == QUERY_UPDATE ? "UPDATE"
                                                                  : "DELETE";
    st = eval_one(o->returning[i], wide, o->op.arena, &r->values[i], &r->nulls[i]);
    c->merge_action = outer;
    return st;
}

status modify_keep_returning(struct modify_op *o, const struct table_row *row)
{
    size_t          n = o->plan->returning_count;
    struct eval_row wide = wide_row(o);
    struct kept_row r;

    if (o->merge_action == NULL || o->merge_action->kind != QUERY_DELETE)
        TRY_RETURN(modify_run_checks(o, ROW_CHECK_VIEW, row));
    o->row_count++;
    if (n == 0)
        return STATUS_OK;
    wide_target(o, row);
    r.values = arena_alloc(o->op.arena, n * (sizeof(datum) + sizeof(bool)) + 1);
    r.nulls = (bool *)(r.values + n);
    for (size_t i = 0; i < n; i++) {
        TRY_RETURN(compute_returned(o, i, &wide, &r));
        if (!r.nulls[i] && o->shape.is_slice[i])
            r.values[i].s = arena_copy(o->op.arena, r.values[i].s);
    }
    ARENA_GROW(o->op.arena, o->kept, o->kept_count, o->kept_capacity);
    o->kept[o->kept_count++] = r;
    return STATUS_OK;
}

status modify_assign(struct modify_op *o, size_t first, size_t count)
{
    struct eval_row wide = wide_row(o);

    for (size_t i = first; i < first + count; i++) {
        size_t at = position_of(o, o->plan->assignments[i].column);
        int    slot = o->assigned_slots[i];
        bool   takes_values;
        status st;

        if (slot >= 0) {
            o->row.values[at] = wide.values[slot];
            o->row.nulls[at] = wide.nulls[slot];
            continue;
        }
        takes_values = o->rows_to_assign > 1 && expr_takes_value(o->plan->assignments[i].value);
        if (takes_values)
            values_will_be_taken(o->op.x, o->rows_to_assign);
        st = eval_one(o->assignments[i], &wide, o->op.rows, &o->row.values[at], &o->row.nulls[at]);
        if (takes_values)
            values_were_taken(o->op.x);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

/* ---- changing a locked row ---- */

/* Whether the update changes a value that foreign key checks may rely on, under a lock that does
 * not block them. */
static bool needs_stronger_lock(const struct modify_op *o, const struct table_row *row)
{
    const struct table_layout *l = o->at->layout;

    if (o->strength == LOCK_UPDATE || (o->at == &o->named && !write_is_referenced(o->target)))
        return false;
    for (size_t i = 0; i < l->column_count; i++) {
        if (!o->old.nulls[i] && table_is_key_column(l, (int16_t)(i + 1)) &&
            (row->nulls[i] || !table_same_image(l->types[i], o->old.values[i], row->values[i])))
            return true;
    }
    return false;
}

status modify_changed_by_nested(const struct modify_op *o)
{
    return status_hint(
        status_new(
            ST_TRIGGERED_DATA_CHANGE,
            "tuple to be %s was already modified by an operation triggered by the current command",
            o->plan->kind == QUERY_DELETE ? "deleted" : "updated"),
        "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other "
        "rows.");
}

/* Lets a replay tell whether another transaction has changed the row since the first attempt. */
static void note_old_row(const struct modify_op *o)
{
    const struct table_layout *l = o->at->layout;
    uint64_t                   hash = 0;

    if (o->op.x->c->values == NULL)
        return;
    if (o->old.large != NULL)
        hash = hash_bytes(o->old.large->bytes.data, o->old.large->bytes.size, hash);
    for (size_t i = 0; i < l->column_count; i++) {
        const datum *v = &o->old.values[i];

        if (o->old.nulls[i] || (l->types[i]->datum_kind == DATUM_SLICE && is_unfetched(v->s)))
            hash++;
        else if (l->types[i]->datum_kind == DATUM_SLICE)
            hash = hash_bytes(v->s.data, v->s.size, hash);
        else if (l->types[i]->datum_kind == DATUM_BOOL)
            hash = hash_u64(hash + v->b);
        else if (l->types[i]->datum_kind == DATUM_INT || l->types[i]->datum_kind == DATUM_FLOAT)
            hash = hash_u64(hash + (uint64_t)v->i);
        else
            hash = hash_bytes(v, sizeof *v, hash);
    }
    value_log_note_old_row(o->op.x->c->values, hash);
}

/* Update the locked row to o->row, or delete it if `row` is NULL. A WITH query may have written the
 * row while its conditions and new values were computed; that change then wins. A row that triggers
 * have seen cannot be restarted. */
static status write_locked(struct modify_op *o, struct table_row *row)
{
    struct txn_row lock = {0};

    if (o->has_writing_cte || UNLIKELY(txn_has_nested_writes(o->op.x->c->txn)))
        TRY_RETURN(table_get_for(write_target_table(o->target), o->old.key, LOCK_NO_KEY_UPDATE,
                                 LOCK_WAIT, o->op.rows, NULL, &lock));
    if (UNLIKELY(lock.by_nested))
        return modify_changed_by_nested(o);
    if (!lock.own_command && row != NULL && needs_stronger_lock(o, row))
        TRY_RETURN(table_get_for(write_target_table(o->target), o->old.key, LOCK_UPDATE,
                                 o->has_writing_cte || o->fires_before ? LOCK_WAIT : LOCK_SKIP,
                                 o->op.rows, NULL, &lock));
    o->must_redo = lock.skipped;
    if (lock.skipped || (lock.own_command && o->has_writing_cte))
        return STATUS_OK;
    note_old_row(o);
    modify_tag_row(o);
    TRY_RETURN(row != NULL ? write_update(o->target, &o->old, row)
                           : write_delete(o->target, &o->old));
    ++*(row != NULL ? &o->at->counts.updated : &o->at->counts.deleted);
    return modify_keep_returning(o, row != NULL ? row : &o->old);
}

static status refuse_move_in_conflict(void)
{
    return status_detail(
        status_new(ST_FEATURE_NOT_SUPPORTED, "invalid ON UPDATE specification"),
        "The result tuple would appear in a different partition than the original tuple.");
}

/* o->row is outside the bounds of the locked row's partition. */
static status move_locked(struct modify_op *o)
{
    struct row_move move;
    struct txn_row  lock;

    if (o->plan->on_conflict != NULL)
        return refuse_move_in_conflict();
    if (o->at == &o->named)
        return write_row_misfits(o->target, &o->row, o->plan->given);
    TRY_RETURN(table_get_for(write_target_table(o->target), o->old.key, LOCK_UPDATE, LOCK_WAIT,
                             o->op.rows, NULL, &lock));
    if (UNLIKELY(lock.by_nested))
        return modify_changed_by_nested(o);
    if (lock.own_command)
        return STATUS_OK;
    note_old_row(o);
    modify_note_snapshot(o);
    TRY_RETURN(write_move_out(o->target, &o->old, &o->row, o->op.rows, &move));
    if (move.to == NULL)
        return STATUS_OK;
    o->at->counts.deleted++;
    TRY_RETURN(modify_switch_to_member(o, move.to));
    if (move.is_dropped)
        return write_move_in(&move, o->op.rows);
    TRY_RETURN(modify_run_checks(o, ROW_CHECK_UPDATE, &move.row));
    modify_tag_row(o);
    TRY_RETURN(write_move_in(&move, o->op.rows));
    o->at->counts.inserted++;
    return modify_keep_returning(o, &move.row);
}

status modify_update_locked(struct modify_op *o)
{
    bool proceeds = true;

    if (o->fires_before)
        TRY_RETURN(triggers_before_row(o->target, &o->old, &o->row, o->op.rows, &proceeds));
    if (!proceeds)
        return STATUS_OK;
    TRY_RETURN(write_generate(o->target, o->op.rows, &o->row));
    if (o->at->layout->desc->hierarchy.is_partition)
        TRY_RETURN(write_row_fits(o->target, &o->row, o->op.rows, &proceeds));
    if (!proceeds)
        return move_locked(o);
    TRY_RETURN(modify_check_row(o, ROW_CHECK_UPDATE));
    return write_locked(o, &o->row);
}

status modify_delete_locked(struct modify_op *o)
{
    bool proceeds = true;

    if (o->fires_before)
        TRY_RETURN(triggers_before_row(o->target, &o->old, NULL, o->op.rows, &proceeds));
    return proceeds ? write_locked(o, NULL) : STATUS_OK;
}

/* ---- UPDATE, DELETE ---- */

static void take_indexed_columns(struct modify_op *o)
{
    const struct plan_modify *m = o->plan;
    size_t                    first = o->columns + o->inputs - m->indexed_count;

    memset(o->old.nulls, true, o->columns);
    o->old.large = NULL;
    for (size_t i = 0; i < m->indexed_count; i++) {
        o->old.values[m->indexed_columns[i] - 1] = o->wide[first + i];
        o->old.nulls[m->indexed_columns[i] - 1] = o->wide_nulls[first + i];
    }
}

/* Lock the row and read its latest version. *take: it still qualifies for the change. */
static status lock_row(struct modify_op *o, slice key, bool *take)
{
    enum lock_strength strength = change_strength(o);
    struct eval_row    wide = wide_row(o);
    struct table      *table = write_target_table(o->target);
    struct txn_row     lock;

    if (!o->needs_columns)
        take_indexed_columns(o);
    TRY_RETURN(table_get_row_for(table, &key, strength, LOCK_WAIT,
                                 o->has_seen_rows && !o->needs_columns, o->op.rows, &o->old,
                                 &lock));
    o->old.key = key;
    if (UNLIKELY(lock.by_nested))
        return modify_changed_by_nested(o);
    /* A second match of UPDATE ... FROM changes nothing. */
    *take = lock.found && !lock.own_command;
    if (!*take || (!o->needs_columns && !lock.changed))
        return STATUS_OK;
    TRY_RETURN(modify_fetch_old(o));
    wide_target(o, &o->old);
    if (lock.changed && o->recheck != NULL)
        return eval_condition(o->recheck, &wide, o->op.rows, take);
    return STATUS_OK;
}

status modify_update_row(struct modify_op *o, size_t first, size_t count)
{
    copy_old_row(o);
    TRY_RETURN(modify_assign(o, first, count));
    return modify_update_locked(o);
}

status modify_change_view_row(struct modify_op *o, enum query_kind kind, size_t first, size_t count)
{
    struct eval_row   wide = wide_row(o);
    size_t            old = o->plan->assignment_count - o->columns - (o->plan->kind == QUERY_MERGE);
    struct table_row *row = kind == QUERY_UPDATE ? &o->row : NULL;
    bool              proceeds;

    for (size_t i = 0; i < o->columns; i++)
        TRY_RETURN(eval_one(o->assignments[old + i], &wide, o->op.rows, &o->old.values[i],
                            &o->old.nulls[i]));
    copy_old_row(o);
    TRY_RETURN(modify_assign(o, first, count));
    TRY_RETURN(triggers_before_row(o->target, &o->old, row, o->op.rows, &proceeds));
    return proceeds ? modify_keep_returning(o, &o->row) : STATUS_OK;
}

status modify_change_row(struct modify_op *o, const struct batch *b, size_t at)
{
    const struct column *key = &b->columns[o->plan->key_position];
    bool                 take;

    if (key->nulls[at])
        return STATUS_OK; /* the null-extended side of an outer join */
    TRY_RETURN(modify_switch_to_stored(o, b, at));
    TRY_RETURN(lock_row(o, key->values[at].s, &take));
    if (!take)
        return STATUS_OK;
    return o->plan->kind == QUERY_UPDATE ? modify_update_row(o, 0, o->plan->assignment_count)
                                         : modify_delete_locked(o);
}
