/* Inserts one row, with ON CONFLICT. Also evaluates the constants whose errors must precede the
 * first row. */
#include "sql/exec/modify/bulk_load.h"
#include "sql/exec/modify/modify_internal.h"
#include "sql/xid.h"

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
    o->wide[o->columns].i = is_updated ? (uint32_t)xid_assign(o->op.x->c) : 0;
    o->wide_nulls[o->columns] = false;
}

/* Other writers lock a row before its unique entries. So release the entries that were locked since
 * `mark` before waiting for the row. If that was necessary, lock->found is false. */
static status lock_conflicting_row(struct modify_op *o, slice key, uint32_t mark,
                                   struct txn_row *lock)
{
    struct table  *t = write_target_table(o->target);
    struct txn    *txn = o->op.x->c->txn;
    enum lock_wait wait = o->at->layout->index_count > 1 ? LOCK_SKIP : LOCK_WAIT;

    TRY_RETURN(table_get_for(t, key, o->strength, wait, o->op.rows, &o->old, lock));
    if (!lock->skipped)
        return STATUS_OK;
    txn_unlock_since(txn, mark);
    TRY_RETURN(table_get_for(t, key, o->strength, LOCK_WAIT, o->op.rows, &o->old, lock));
    if (!lock->found) /* else keep it, or the next attempt could be skipped again */
        txn_unlock_since(txn, mark);
    lock->found = false;
    return STATUS_OK;
}

/* DO UPDATE on the existing row. *again: it may have changed meanwhile, so retry the insert. */
static status conflict_update(struct modify_op *o, slice key, uint32_t mark, bool *again)
{
    const struct on_conflict *k = o->plan->on_conflict;
    struct eval_row           wide = wide_row(o);
    const struct table_row   *proposed;
    struct txn_row            lock;
    bool                      holds = true;

    TRY_RETURN(lock_conflicting_row(o, key, mark, &lock));
    *again = !lock.found;
    if (!lock.found)
        return STATUS_OK;
    if (lock.own_command)
        return cannot_affect_twice();
    TRY_RETURN(modify_fetch_old(o));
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
    uint32_t                  mark = txn_lock_mark(o->op.x->c->txn);
    bool                      again;

    do {
        struct table_conflict conflict;

        again = false;
        TRY_RETURN(write_insert_or_find(o->target, &o->row, &o->arbiters, o->op.rows, &conflict));
        if (!conflict.found) {
            wide_xmax(o, false);
            o->at->counts.inserted++;
            return modify_keep_returning(o, &o->row);
        }
        if (k->action == CONFLICT_NOTHING) {
            txn_unlock_since(o->op.x->c->txn, mark); /* the existing row stays unlocked */
            return STATUS_OK;
        }
        if (conflict.own_command)
            return cannot_affect_twice();
        TRY_RETURN(conflict_update(o, conflict.row_key, mark, &again));
    } while (again);
    return STATUS_OK;
}

status modify_assign_new_row(struct modify_op *o, size_t first, size_t count)
{
    if (o->at != &o->named)
        modify_switch_to(o, &o->named);
    memset(o->row.nulls, true, o->columns);
    o->row.large = NULL;
    return modify_assign(o, first, count);
}

status modify_insert_row(struct modify_op *o, size_t first, size_t count)
{
    bool     proceeds = true;
    uint64_t tag;

    TRY_RETURN(modify_assign_new_row(o, first, count));
    if (table_is_partitioned(o->named.layout->desc)) {
        struct write_member *m;

        modify_note_snapshot(o);
        TRY_RETURN(write_route(o->target, &o->row, o->plan->given, o->op.rows, &m));
        TRY_RETURN(modify_switch_to_partition(o, m));
    }
    TRY_RETURN(modify_prepare_load(o));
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
    tag = modify_tag_row(o);
    if (o->plan->on_conflict != NULL)
        return insert_or_resolve(o);
    TRY_RETURN(o->load != NULL ? bulk_load_insert(o->at->loaded, &o->row, tag)
                               : write_insert(o->target, &o->row));
    o->at->counts.inserted++;
    return modify_keep_returning(o, &o->row);
}

/* ---- constants ---- */

static bool is_constant(struct expr **place, void *unused)
{
    const struct expr     *e = *place;
    const struct function *fn = expr_function(e);

    if (e->kind == EXPR_SLOT || e->kind == EXPR_OUTER || e->kind == EXPR_SET_CALL ||
        (e->kind == EXPR_CAST && e->cast.method == CAST_CHECKED) ||
        (fn != NULL && fn->user != NULL))
        return false;
    return expr_own_volatility(e) == VOLATILITY_IMMUTABLE &&
           expr_walk_children(*place, is_constant, unused);
}

struct constants {
    struct op *op;
    status     st;
};

/* Conditionally evaluated subexpressions are skipped. */
static bool compute_constants(struct expr **place, void *ctx)
{
    struct constants *w = ctx;
    struct expr      *e = *place;
    struct eval      *eval;

    if (e->kind == EXPR_CONST || e->kind == EXPR_PARAM)
        return true;
    if (!is_constant(place, NULL))
        return (e->kind != EXPR_CALL && e->kind != EXPR_CAST) ||
               expr_walk_children(e, compute_constants, ctx);
    w->st = eval_compile(&w->op->x->eval, e, &eval);
    if (st_ok(w->st))
        w->st = eval_one(eval, &(struct eval_row){0}, w->op->rows, &(datum){0}, &(bool){false});
    if (st_ok(w->st))
        w->st = sql_maybe_yield(w->op->x->c);
    return st_ok(w->st);
}

status modify_compute_constants(struct modify_op *o)
{
    struct constants w = {&o->op, STATUS_OK};

    for (const struct plan_node *n = o->op.node->left; n != NULL; n = n->left) {
        for (size_t i = 0; n->outputs != NULL && i < n->output_count; i++)
            if (!compute_constants(&(struct expr *){n->outputs[i]}, &w))
                return w.st;
        for (size_t r = 0; n->kind == PLAN_VALUES_SCAN && r < n->values.row_count; r++)
            for (size_t i = 0; i < n->values.column_count; i++)
                if (!compute_constants(&(struct expr *){n->values.rows[r][i]}, &w))
                    return w.st;
    }
    return STATUS_OK;
}
