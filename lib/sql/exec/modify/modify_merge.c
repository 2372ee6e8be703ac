/* One row of MERGE. */
#include "sql/exec/modify/modify_internal.h"

/* The first action whose condition holds for the wide row. NULL: none, or DO NOTHING. */
static status choose_action(struct modify_op *o, enum merge_match match,
                            const struct merge_action **out)
{
    struct eval_row wide = wide_row(o);

    *out = NULL;
    for (size_t i = 0; i < o->plan->action_count; i++) {
        const struct merge_action *action = &o->plan->actions[i];
        bool                       holds = action->match == match;

        if (holds && action->condition >= 0)
            TRY_RETURN(
                eval_condition(o->assignments[action->condition], &wide, o->op.rows, &holds));
        if (holds) {
            *out = action->kind != QUERY_SELECT ? action : NULL;
            break;
        }
    }
    return STATUS_OK;
}

static status holds_at(struct modify_op *o, size_t assignment, bool *out)
{
    struct eval_row wide = wide_row(o);

    return eval_condition(o->assignments[assignment], &wide, o->op.rows, out);
}

/* For a row of the join that has a row of the target. */
static status match_of_target(struct modify_op *o, enum merge_match *out)
{
    bool has_source;

    TRY_RETURN(holds_at(o, MERGE_HAS_SOURCE, &has_source));
    *out = has_source ? MERGE_MATCHED : MERGE_ONLY_TARGET;
    return STATUS_OK;
}

status merge_choose_before_lock(struct modify_op *o, slice key, const struct merge_action **out)
{
    const struct merge_action *first = o->plan->actions, *end = first + o->plan->action_count;
    enum merge_match           match;
    bool                       found = true;

    TRY_RETURN(match_of_target(o, &match));
    while (first < end && first->match != match)
        first++;
    if (first < end && first->condition >= 0) {
        TRY_RETURN(table_get_stored(write_target_table(o->target), key, o->op.rows, NULL, &o->old,
                                    &found));
        if (found)
            TRY_RETURN(modify_fetch_old(o));
        wide_target(o, &o->old);
    }
    *out = NULL;
    return found ? choose_action(o, match, out) : STATUS_OK;
}

/* Choose again for a locked row that has changed meanwhile. Clears *is_matched if it no longer
 * joins with the source's row. */
static status choose_again(struct modify_op *o, bool *is_matched, const struct merge_action **out)
{
    struct eval_row wide = wide_row(o);
    bool            is_visible = true;

    if (o->recheck != NULL)
        TRY_RETURN(eval_condition(o->recheck, &wide, o->op.rows, &is_visible));
    *is_matched &= is_visible;
    if (*is_matched)
        TRY_RETURN(holds_at(o, MERGE_JOIN_CONDITION, is_matched));
    *out = NULL;
    return is_visible ? choose_action(o, *is_matched ? MERGE_MATCHED : MERGE_ONLY_TARGET, out)
                      : STATUS_OK;
}

/* *is_matched is whether the join has a row of the source. It is cleared if another transaction has
 * deleted the target's row, or changed it so that it no longer joins. */
static status merge_stored_row(struct modify_op *o, slice key, bool *is_matched)
{
    const struct merge_action *action;
    struct txn_row             lock;

    TRY_RETURN(merge_choose_before_lock(o, key, &action));
    if (action == NULL)
        return STATUS_OK;
    TRY_RETURN(table_get_row_for(write_target_table(o->target), &key,
                                 action->kind == QUERY_DELETE ? LOCK_UPDATE : o->strength,
                                 LOCK_WAIT, false, o->op.rows, &o->old, &lock));
    if (UNLIKELY(lock.by_nested))
        return modify_changed_by_nested(o);
    if (lock.own_command)
        return status_hint(
            status_new(ST_CARDINALITY_VIOLATION, "MERGE command cannot affect row a second time"),
            "Ensure that not more than one source row matches any one target row.");
    *is_matched &= lock.found;
    if (!lock.found)
        return STATUS_OK;
    TRY_RETURN(modify_fetch_old(o));
    wide_target(o, &o->old);
    if (lock.changed)
        TRY_RETURN(choose_again(o, is_matched, &action));
    o->merge_action = action;
    if (action == NULL)
        return STATUS_OK;
    if (action->kind == QUERY_DELETE) {
        TRY_RETURN(modify_run_checks(o, ROW_CHECK_MERGE_DELETE, &o->old));
        return modify_delete_locked(o);
    }
    TRY_RETURN(modify_run_checks(o, ROW_CHECK_MERGE_UPDATE, &o->old));
    return modify_update_row(o, action->first, action->count);
}

static status merge_source_row(struct modify_op *o)
{
    TRY_RETURN(choose_action(o, MERGE_ONLY_SOURCE, &o->merge_action));
    return o->merge_action != NULL
               ? modify_insert_row(o, o->merge_action->first, o->merge_action->count)
               : STATUS_OK;
}

status merge_row(struct modify_op *o, const struct batch *b, size_t at)
{
    const struct column *key = &b->columns[o->plan->key_position];
    bool                 has_source, is_matched;

    if (key->nulls[at])
        return merge_source_row(o);
    TRY_RETURN(holds_at(o, MERGE_HAS_SOURCE, &has_source));
    TRY_RETURN(modify_switch_to_stored(o, b, at));
    is_matched = has_source;
    TRY_RETURN(merge_stored_row(o, key->values[at].s, &is_matched));
    return has_source && !is_matched && !o->must_redo ? merge_source_row(o) : STATUS_OK;
}

status merge_view_row(struct modify_op *o)
{
    enum merge_match match;
    bool             has_target;

    TRY_RETURN(holds_at(o, o->plan->assignment_count - 1, &has_target));
    if (!has_target)
        return merge_source_row(o);
    TRY_RETURN(match_of_target(o, &match));
    TRY_RETURN(choose_action(o, match, &o->merge_action));
    return o->merge_action != NULL
               ? modify_change_view_row(o, o->merge_action->kind, o->merge_action->first,
                                        o->merge_action->count)
               : STATUS_OK;
}
