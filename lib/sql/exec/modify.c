/* INSERT, UPDATE, DELETE, MERGE. The input finds rows; this locks them, looks again when they changed
 * meanwhile (READ COMMITTED), computes the new row over the wide row (plan/node.h) and writes it.
 *
 * Reads see what precedes the statement, so no row is met twice. RETURNING's rows are
 * kept until all is written and checked: a client that takes them in portions sees no half
 * statement. */
#include <string.h>

#include "base/assert.h"
#include "sql/bind/authorize.h"
#include "sql/bind/trigger.h"
#include "sql/catalog/hot_keys.h"
#include "sql/catalog/late_hold.h"
#include "sql/catalog/statistics.h"
#include "sql/exec/ahead.h"
#include "sql/table/disclose.h"
#include "sql/write/members.h"
#include "sql/write/trigger.h"
#include "txn/adaptive.h"
#include "txn/nest.h"

/* One table that rows are written to: the named one, or a member of it (write/members.h). */
struct destination {
    struct write_target       *target;
    const struct table_layout *layout;
    const int16_t             *columns; /* of a member, by those of the named table; else NULL */
    struct table_row           old, row;
    const uint32_t            *arbiters;
    bool                       fires_before;
    uint64_t                   inserted, updated, deleted;
};

struct modify_op {
    struct op                 op;
    const struct plan_modify *plan;
    struct destination        named, *at; /* `at`: that of the row at hand */
    struct write_target      *target;     /* its target; `old` and `row` are its rows */
    struct table_row          converted;  /* room for a member's row as one of the named table */
    size_t                    columns, inputs; /* of the named table; of the input */
    struct eval             **assignments, **returning, **conflict_sets, **checks;
    struct eval              *recheck, *conflict_where;
    datum                    *wide; /* columns + MAX(inputs, columns + 1) */
    bool                     *wide_nulls;
    struct table_row          old, row;
    struct row_shape          shape; /* RETURNING */
    struct batch              raw;
    struct kept_row          *kept;
    size_t                    kept_count, kept_capacity, kept_at;
    uint64_t                  row_count;
    struct table_arbiters     arbiters;
    size_t                    effects; /* among its own expressions: see struct eval_context */
    size_t                    rows_to_assign; /* of the batch, with the row at hand; 0: not known */
    size_t                    series_row;     /* the next one */
    unsigned                  events;         /* TRIGGER_INSERT ...; 0: it has no triggers */
    hlc_ts                    snapshot;       /* see note_snapshot() */
    bool needs_columns; /* of the stored row; a plain DELETE has enough with its input */
    bool is_large;      /* a DELETE that has begun to write in bulk */
    bool has_seen_rows; /* the input has read each row, and not only computed its key */
    bool has_rivals;    /* a WITH query writes, and an expression may start it */
    bool is_view;       /* its rows go to INSTEAD OF triggers */
    bool fires_before;  /* a BEFORE or INSTEAD OF trigger sees its rows */
    bool done;
    /* How an update locks its row. One that finds its key changed under the weaker lock asks for the
     * stronger. If it has to wait for that, it begins the row again. */
    enum lock_strength strength;
    bool               must_redo;
};

static status compile_all(struct op *op, struct expr *const *list, size_t count, struct eval ***out)
{
    *out = ARENA_ARRAY(op->x->arena, struct eval *, count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(eval_compile(&op->x->eval, list[i], &(*out)[i]));
    return STATUS_OK;
}

/* Clients often assign a key the value that it has. That must not hold up checks of foreign keys, so
 * the values decide where such checks can come. An operator seldom gives the same value. */
static bool changes_key(const struct modify_op *o, int16_t column, const struct expr *value)
{
    const struct table_layout *l = o->plan->layout;

    return column > 0 && table_is_key_column(l, column) &&
           (l->desc->inbound_count == 0 || (value->kind == EXPR_CALL && value->call.op != NULL));
}

static enum lock_strength first_strength(const struct modify_op *o)
{
    const struct plan_modify *m = o->plan;
    bool                      is_strong = false;

    for (size_t i = 0; m->on_conflict != NULL && i < m->on_conflict->set_count; i++)
        is_strong |= changes_key(o, m->on_conflict->sets[i].column, m->on_conflict->sets[i].value);
    for (size_t i = 0; m->kind != QUERY_INSERT && m->locks_key && i < m->assignment_count; i++)
        is_strong |= changes_key(o, m->assignments[i].column, m->assignments[i].value);
    return is_strong ? LOCK_UPDATE : LOCK_NO_KEY_UPDATE;
}

static status open_conflict(struct modify_op *o)
{
    const struct on_conflict *k = o->plan->on_conflict;
    struct execution         *x = o->op.x;

    if (k == NULL)
        return STATUS_OK;
    if (k->lacks_arbiter)
        return conflict_lacks_arbiter();
    o->arbiters =
        (struct table_arbiters){k->arbiters, k->arbiter_count, o->strength,
                                k->action == CONFLICT_UPDATE ? LOCK_KEEP : LOCK_KEEP_IF_ABSENT};
    if (k->action != CONFLICT_UPDATE)
        return STATUS_OK;
    o->conflict_sets = ARENA_ARRAY(x->arena, struct eval *, k->set_count);
    for (size_t i = 0; i < k->set_count; i++)
        TRY_RETURN(eval_compile(&x->eval, k->sets[i].value, &o->conflict_sets[i]));
    return k->where != NULL ? eval_compile(&x->eval, k->where, &o->conflict_where) : STATUS_OK;
}

static const char *command_name(const struct modify_op *o)
{
    switch (o->plan->kind) {
    case QUERY_INSERT:
        return o->op.x->feed != NULL ? "COPY FROM" : "INSERT";
    case QUERY_UPDATE:
        return "UPDATE";
    case QUERY_MERGE:
        return "MERGE";
    default:
        ASSERT(o->plan->kind == QUERY_DELETE);
        return "DELETE";
    }
}

/* ---- destinations ---- */

static void turn_to(struct modify_op *o, struct destination *d)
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

/* Before a row is routed. The hold on its partition may end the snapshot, which only a statement
 * that reads no table can afford. */
static void note_snapshot(struct modify_op *o)
{
    const struct query_access *access = o->op.x->plan->query->access;

    if (o->plan->kind != QUERY_INSERT || o->op.x->families != NULL ||
        (access != NULL && access->count > 1))
        o->snapshot = late_hold_snapshot(o->op.x->c->catalog);
}

static status turn_to_member(struct modify_op *o, struct write_member *m)
{
    struct execution *x = o->op.x;

    if (m->state == NULL) {
        struct destination      *d = ARENA_NEW(x->arena, struct destination);
        const struct table_desc *held;

        if (o->snapshot != 0)
            TRY_RETURN(
                late_hold(x->c->catalog, m->layout->desc->oid, HOLD_WRITE, o->snapshot, &held));
        *d = (struct destination){.target = m->target, .layout = m->layout, .columns = m->columns};
        table_row_init(d->layout, x->arena, &d->old);
        table_row_init(d->layout, x->arena, &d->row);
        d->fires_before = write_fires(d->target, TRIGGER_BEFORE | TRIGGER_ROW | o->events);
        TRY_RETURN(find_arbiters(o, d));
        m->state = d;
    }
    turn_to(o, m->state);
    if (x->feed != NULL)
        table_set_tag(write_target_table(o->target), x->feed->line);
    return STATUS_OK;
}

/* To the table that stores this row of the input, which has a key. */
static status turn_to_stored(struct modify_op *o, const struct batch *b, size_t at)
{
    struct write_member *m;
    uint32_t             oid;

    if (!o->plan->has_members)
        return STATUS_OK;
    oid = (uint32_t)b->columns[o->plan->key_position + 1].values[at].i;
    if (oid == o->named.layout->desc->oid) {
        turn_to(o, &o->named);
        return STATUS_OK;
    }
    TRY_RETURN(write_member_of(o->named.target, oid, &m));
    return turn_to_member(o, m);
}

/* o->row, which is the named table's, becomes a row of the partition. */
static status turn_to_partition(struct modify_op *o, struct write_member *m)
{
    TRY_RETURN(turn_to_member(o, m));
    memset(o->row.nulls, true, m->layout->column_count);
    row_from_ancestor(m->columns, o->columns, &o->named.row, &o->row);
    return STATUS_OK;
}

/* A row of the table at hand as one of the named table; valid until the next call. */
static const struct table_row *as_named(struct modify_op *o, const struct table_row *row)
{
    if (o->at->columns == NULL)
        return row;
    if (o->converted.values == NULL)
        table_row_init(o->named.layout, o->op.x->arena, &o->converted);
    row_to_ancestor(o->at->columns, o->columns, row, &o->converted);
    return &o->converted;
}

/* Where the rows at hand have this column of the named table. */
static size_t position_of(const struct modify_op *o, int16_t column)
{
    return (size_t)(o->at->columns != NULL ? o->at->columns[column - 1] : column) - 1;
}

static void copy_old_row(struct modify_op *o)
{
    memcpy(o->row.values, o->old.values, o->at->layout->column_count * sizeof *o->row.values);
    memcpy(o->row.nulls, o->old.nulls, o->at->layout->column_count);
}

/* ---- triggers ---- */

static void note_assigned(struct modify_op *o, size_t first, size_t count)
{
    for (size_t i = first; i < first + count; i++)
        if (o->plan->assignments[i].column > 0)
            triggers_note_assigned(o->target, o->plan->assignments[i].column);
}

/* Note the columns that it updates, and return what the statement may do to a row. */
static unsigned trigger_events(struct modify_op *o)
{
    const struct plan_modify *m = o->plan;
    unsigned                  events = m->kind != QUERY_MERGE ? trigger_event_of(m->kind) : 0;

    if (m->kind == QUERY_UPDATE)
        note_assigned(o, 0, m->assignment_count);
    for (size_t i = 0; m->on_conflict != NULL && i < m->on_conflict->set_count; i++)
        triggers_note_assigned(o->target, m->on_conflict->sets[i].column);
    if (m->on_conflict != NULL && m->on_conflict->action == CONFLICT_UPDATE)
        events |= TRIGGER_UPDATE;
    for (size_t i = 0; i < m->action_count; i++) {
        if (m->actions[i].kind == QUERY_UPDATE)
            note_assigned(o, m->actions[i].first, m->actions[i].count);
        if (m->actions[i].kind != QUERY_SELECT)
            events |= trigger_event_of(m->actions[i].kind);
    }
    return events;
}

static void open_triggers(struct modify_op *o)
{
    o->is_view = write_target_table(o->target) == NULL;
    if (!write_fires_any(o->target) && !o->is_view && o->plan->oid_slot < 0)
        return;
    o->events = trigger_events(o);
    o->fires_before =
        o->is_view || write_fires(o->target, TRIGGER_BEFORE | TRIGGER_ROW | o->events);
    o->op.x->eval.effects += o->fires_before; /* no call of the input may run ahead of them */
}

/* ---- opening ---- */

static status modify_open(struct op *op)
{
    struct modify_op         *o = (struct modify_op *)op;
    const struct plan_modify *m = op->node->modify;
    struct execution         *x = op->x;
    size_t                    width, effects = x->eval.effects;

    o->plan = m;
    if (!m->layout->desc->is_temporary)
        TRY_RETURN(refuse_in_read_only(x, command_name(o)));
    txn_note_target(x->c->txn, m->layout->desc->oid);
    o->columns = m->layout->column_count;
    o->inputs = op->node->left->output_count;
    width = o->columns + MAX(o->inputs, o->columns + 1);
    o->wide = ARENA_ARRAY(x->arena, datum, width);
    o->wide_nulls = ARENA_ARRAY(x->arena, bool, width);
    o->named.layout = m->layout;
    table_row_init(m->layout, x->arena, &o->named.old);
    table_row_init(m->layout, x->arena, &o->named.row);
    if (x->writes == NULL)
        x->writes = write_session_new(x->c, x->arena);
    TRY_RETURN(write_target_open(x->writes, m->write, &o->target));
    open_triggers(o);
    o->needs_columns = m->kind != QUERY_DELETE || o->is_view || m->returning_count > 0 ||
                       m->has_members || (m->layout->index_count > 1 && m->indexed_count == 0) ||
                       write_delete_needs_columns(o->target);
    o->has_seen_rows = op->node->left->kind == PLAN_SCAN && !op->node->left->scan.keys_only;
    for (size_t i = 0; i < x->plan->subplan_count; i++)
        o->has_rivals |= x->plan->subplans[i]->node->kind == PLAN_MODIFY &&
                         x->plan->subplans[i]->node != op->node;
    o->assignments = ARENA_ARRAY(x->arena, struct eval *, m->assignment_count);
    for (size_t i = 0; i < m->assignment_count; i++)
        TRY_RETURN(eval_compile(&x->eval, m->assignments[i].value, &o->assignments[i]));
    TRY_RETURN(compile_all(op, m->returning, m->returning_count, &o->returning));
    if (m->recheck != NULL)
        TRY_RETURN(eval_compile(&x->eval, m->recheck, &o->recheck));
    o->checks = ARENA_ARRAY(x->arena, struct eval *, m->check_count);
    for (size_t i = 0; i < m->check_count; i++)
        TRY_RETURN(eval_compile(&x->eval, m->checks[i].condition, &o->checks[i]));
    o->strength = first_strength(o);
    TRY_RETURN(open_conflict(o));
    o->named.target = o->target;
    o->named.arbiters = o->arbiters.oids;
    o->named.fires_before = o->fires_before;
    turn_to(o, &o->named);
    o->effects = x->eval.effects - effects;
    /* The usual INSERT with one serial column keeps its batches: it takes all rows, in order, and
     * no other call comes between them. A user's function must see the rows before its own. */
    if (op->node == x->plan->root && x->eval.effects == 1 && !x->eval.needs_own_turn &&
        !o->fires_before)
        op->left->has_effects = false;
    if (m->returning_count > 0) {
        batch_init(x, &o->raw, op->node->raw_types, m->returning_count);
        row_shape_from_types(x, op->node->raw_types, m->returning_count, &o->shape);
    }
    return STATUS_OK;
}

static status modify_rewind(struct op *op)
{
    return op_rewind(op->left);
}

/* ---- the wide row ---- */

static void hand_in_key(struct modify_op *o, const struct table_row *row)
{
    if (o->plan->key_slot >= 0)
        o->op.x->eval.outer[o->plan->key_slot].s = row->key;
}

static void wide_target(struct modify_op *o, const struct table_row *row)
{
    hand_in_key(o, row);
    row = as_named(o, row);
    memcpy(o->wide, row->values, o->columns * sizeof *o->wide);
    memcpy(o->wide_nulls, row->nulls, o->columns);
}

static void wide_input(struct modify_op *o, const struct batch *b, size_t at)
{
    for (size_t i = 0; i < o->inputs; i++) {
        o->wide[o->columns + i] = b->columns[i].values[at];
        o->wide_nulls[o->columns + i] = b->columns[i].nulls[at];
    }
}

static struct eval_row wide_row(const struct modify_op *o)
{
    return (struct eval_row){.values = o->wide, .nulls = o->wide_nulls};
}

/* ---- what a row must fulfil ---- */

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
        return with_failing_row(status_new(ST_WITH_CHECK_VIOLATION,
                                           "new row violates check option for view \"%s\"",
                                           check->name),
                                o->op.x->c, l, row, o->plan->given);
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "%s row violates row-level security policy%s%s for table \"%s\"",
                      is_merged ? "target" : "new",
                      check->name != NULL ? arena_printf(o->op.rows, " \"%s\"", check->name) : "",
                      is_old ? " (USING expression)" : "", l->desc->name);
}

static status run_checks(struct modify_op *o, enum row_check_kind kind, const struct table_row *row)
{
    hand_in_key(o, row);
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

/* Policies come first: a role that may not write the row learns nothing from constraints. */
static status check_row(struct modify_op *o, enum row_check_kind kind)
{
    TRY_RETURN(run_checks(o, kind, &o->row));
    return write_check_row(o->target, o->op.rows, &o->row, o->plan->given);
}

/* The row is written or deleted. */
static status keep_returning(struct modify_op *o, const struct table_row *row)
{
    size_t          n = o->plan->returning_count;
    struct eval_row wide = wide_row(o);
    struct kept_row r;

    TRY_RETURN(run_checks(o, ROW_CHECK_VIEW, row));
    o->row_count++;
    if (n == 0)
        return STATUS_OK;
    wide_target(o, row);
    r.values = arena_alloc(o->op.arena, n * (sizeof(datum) + sizeof(bool)) + 1);
    r.nulls = (bool *)(r.values + n);
    for (size_t i = 0; i < n; i++) {
        TRY_RETURN(eval_one(o->returning[i], &wide, o->op.arena, &r.values[i], &r.nulls[i]));
        if (!r.nulls[i] && o->shape.is_slice[i])
            r.values[i].s = arena_copy(o->op.arena, r.values[i].s);
    }
    ARENA_GROW(o->op.arena, o->kept, o->kept_count, o->kept_capacity);
    o->kept[o->kept_count++] = r;
    return STATUS_OK;
}

static status assign(struct modify_op *o, size_t first, size_t count)
{
    struct eval_row wide = wide_row(o);

    for (size_t i = first; i < first + count; i++) {
        size_t at = position_of(o, o->plan->assignments[i].column);
        bool   takes_values =
            o->rows_to_assign > 1 && expr_takes_value(o->plan->assignments[i].value);
        status st;

        if (takes_values)
            values_will_be_taken(o->op.x, o->rows_to_assign);
        st = eval_one(o->assignments[i], &wide, o->op.rows, &o->row.values[at], &o->row.nulls[at]);
        if (takes_values)
            values_were_taken(o->op.x);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

/* Whether checks of foreign keys may rely on a value that the update changes, and its lock lets them pass. */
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

static status changed_by_nested(const struct modify_op *o)
{
    return status_hint(
        status_new(
            ST_TRIGGERED_DATA_CHANGE,
            "tuple to be %s was already modified by an operation triggered by the current command",
            o->plan->kind == QUERY_DELETE ? "deleted" : "updated"),
        "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other "
        "rows.");
}

/* Update the locked row to o->row, or delete it if `row` is NULL. A WITH query may have written it
 * while its conditions and new values were computed: then that change stands. A row that triggers have
 * seen cannot begin again. */
static status write_locked(struct modify_op *o, struct table_row *row)
{
    struct txn_row lock = {0};

    if (o->has_rivals || UNLIKELY(txn_has_nested_writes(o->op.x->c->txn)))
        TRY_RETURN(table_get_for(write_target_table(o->target), o->old.key, LOCK_NO_KEY_UPDATE,
                                 LOCK_WAIT, o->op.rows, NULL, &lock));
    if (UNLIKELY(lock.by_nested))
        return changed_by_nested(o);
    if (!lock.own_command && row != NULL && needs_stronger_lock(o, row))
        TRY_RETURN(table_get_for(write_target_table(o->target), o->old.key, LOCK_UPDATE,
                                 o->has_rivals || o->fires_before ? LOCK_WAIT : LOCK_SKIP,
                                 o->op.rows, NULL, &lock));
    o->must_redo = lock.skipped;
    if (lock.skipped || (lock.own_command && o->has_rivals))
        return STATUS_OK;
    TRY_RETURN(row != NULL ? write_update(o->target, &o->old, row)
                           : write_delete(o->target, &o->old));
    ++*(row != NULL ? &o->at->updated : &o->at->deleted);
    return keep_returning(o, row != NULL ? row : &o->old);
}

static status refuse_move_in_conflict(void)
{
    return status_detail(
        status_new(ST_FEATURE_NOT_SUPPORTED, "invalid ON UPDATE specification"),
        "The result tuple would appear in a different partition than the original tuple.");
}

/* o->row lies outside the bounds of the locked row's partition. */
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
        return changed_by_nested(o);
    if (lock.own_command)
        return STATUS_OK;
    note_snapshot(o);
    TRY_RETURN(write_move_out(o->target, &o->old, &o->row, o->op.rows, &move));
    if (move.to == NULL)
        return STATUS_OK;
    o->at->deleted++;
    TRY_RETURN(turn_to_member(o, move.to));
    if (move.is_dropped)
        return write_move_in(&move, o->op.rows);
    TRY_RETURN(run_checks(o, ROW_CHECK_UPDATE, &move.row));
    TRY_RETURN(write_move_in(&move, o->op.rows));
    o->at->inserted++;
    return keep_returning(o, &move.row);
}

/* o->row is what the statement makes of the locked row. Triggers have the last word. */
static status update_locked(struct modify_op *o)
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
    TRY_RETURN(check_row(o, ROW_CHECK_UPDATE));
    return write_locked(o, &o->row);
}

static status delete_locked(struct modify_op *o)
{
    bool proceeds = true;

    if (o->fires_before)
        TRY_RETURN(triggers_before_row(o->target, &o->old, NULL, o->op.rows, &proceeds));
    return proceeds ? write_locked(o, NULL) : STATUS_OK;
}

/* ---- INSERT ---- */

static bool is_series(const struct modify_op *o)
{
    return o->op.x->feed != NULL && o->op.x->feed->recall != NULL;
}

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
    TRY_RETURN(run_checks(o, ROW_CHECK_CONFLICT_UPDATE, &o->old));
    TRY_RETURN(run_checks(o, ROW_CHECK_CONFLICT_READ, &o->old));
    TRY_RETURN(run_checks(o, ROW_CHECK_CONFLICT_VIEW, &o->old));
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
    return update_locked(o);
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
            return keep_returning(o, &o->row);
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

static status assign_new_row(struct modify_op *o, size_t first, size_t count)
{
    if (o->at != &o->named)
        turn_to(o, &o->named);
    memset(o->row.nulls, true, o->columns);
    return assign(o, first, count);
}

static status insert_row(struct modify_op *o, size_t first, size_t count)
{
    bool proceeds = true;

    TRY_RETURN(assign_new_row(o, first, count));
    if (table_is_partitioned(o->named.layout->desc)) {
        struct write_member *m;

        note_snapshot(o);
        TRY_RETURN(write_route(o->target, &o->row, o->plan->given, o->op.rows, &m));
        TRY_RETURN(turn_to_partition(o, m));
    }
    if (o->fires_before)
        TRY_RETURN(triggers_before_row(o->target, NULL, &o->row, o->op.rows, &proceeds));
    if (!proceeds)
        return STATUS_OK;
    if (o->is_view)
        return keep_returning(o, &o->row);
    TRY_RETURN(write_generate(o->target, o->op.rows, &o->row));
    TRY_RETURN(check_row(o, ROW_CHECK_INSERT));
    if (o->at->layout->desc->hierarchy.is_partition)
        TRY_RETURN(write_check_new_row(o->target, &o->row, o->plan->given, o->op.rows));
    if (o->plan->on_conflict != NULL)
        return insert_or_resolve(o);
    TRY_RETURN(write_insert(o->target, &o->row));
    o->at->inserted++;
    return keep_returning(o, &o->row);
}

/* ---- UPDATE, DELETE ---- */

static enum lock_strength change_strength(const struct modify_op *o)
{
    return o->plan->kind == QUERY_DELETE ? LOCK_UPDATE : o->strength;
}

static void take_indexed_columns(struct modify_op *o)
{
    const struct plan_modify *m = o->plan;
    size_t                    first = o->columns + o->inputs - m->indexed_count;

    memset(o->old.nulls, true, o->columns);
    for (size_t i = 0; i < m->indexed_count; i++) {
        o->old.values[m->indexed_columns[i] - 1] = o->wide[first + i];
        o->old.nulls[m->indexed_columns[i] - 1] = o->wide_nulls[first + i];
    }
}

/* Lock the row and read what it holds now. *take: it is (still) one to change. */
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
        return changed_by_nested(o);
    /* A second match of UPDATE ... FROM changes nothing. */
    *take = lock.found && !lock.own_command;
    if (!*take || (!o->needs_columns && !lock.changed))
        return STATUS_OK;
    wide_target(o, &o->old);
    if (lock.changed && o->recheck != NULL)
        return eval_condition(o->recheck, &wide, o->op.rows, take);
    return STATUS_OK;
}

static status update_row(struct modify_op *o, size_t first, size_t count)
{
    copy_old_row(o);
    TRY_RETURN(assign(o, first, count));
    return update_locked(o);
}

/* The last assignments give the old row: see bind/trigger.h. */
static status change_view_row(struct modify_op *o)
{
    struct eval_row   wide = wide_row(o);
    size_t            count = o->plan->assignment_count - o->columns;
    struct table_row *row = o->plan->kind == QUERY_UPDATE ? &o->row : NULL;
    bool              proceeds;

    for (size_t i = 0; i < o->columns; i++)
        TRY_RETURN(eval_one(o->assignments[count + i], &wide, o->op.rows, &o->old.values[i],
                            &o->old.nulls[i]));
    copy_old_row(o);
    TRY_RETURN(assign(o, 0, count));
    TRY_RETURN(triggers_before_row(o->target, &o->old, row, o->op.rows, &proceeds));
    return proceeds ? keep_returning(o, &o->row) : STATUS_OK;
}

static status change_row(struct modify_op *o, const struct batch *b, size_t at)
{
    const struct column *key = &b->columns[o->plan->key_position];
    bool                 take;

    if (key->nulls[at])
        return STATUS_OK; /* the null-extended side of an outer join */
    TRY_RETURN(turn_to_stored(o, b, at));
    TRY_RETURN(lock_row(o, key->values[at].s, &take));
    if (!take)
        return STATUS_OK;
    return o->plan->kind == QUERY_UPDATE ? update_row(o, 0, o->plan->assignment_count)
                                         : delete_locked(o);
}

/* ---- MERGE ---- */

/* The first action whose condition holds for the wide row. NULL: none, or DO NOTHING. */
static status choose_action(struct modify_op *o, bool is_matched, const struct merge_action **out)
{
    struct eval_row wide = wide_row(o);

    *out = NULL;
    for (size_t i = 0; i < o->plan->action_count; i++) {
        const struct merge_action *action = &o->plan->actions[i];
        bool                       holds = action->is_matched == is_matched;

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

/* Only a row that gets an action is locked, so a condition is first asked of the snapshot's row. */
static status choose_before_lock(struct modify_op *o, slice key, const struct merge_action **out)
{
    const struct merge_action *first = o->plan->actions, *end = first + o->plan->action_count;
    bool                       found = true;

    while (first < end && !first->is_matched)
        first++;
    if (first < end && first->condition >= 0) {
        TRY_RETURN(
            table_get(write_target_table(o->target), key, o->op.rows, NULL, &o->old, &found));
        wide_target(o, &o->old);
    }
    *out = NULL;
    return found ? choose_action(o, true, out) : STATUS_OK;
}

/* Whether the locked row, which has changed meanwhile, still joins with the source's row. */
static status still_matches(struct modify_op *o, bool *out)
{
    struct eval_row wide = wide_row(o);

    *out = true;
    if (o->recheck != NULL)
        TRY_RETURN(eval_condition(o->recheck, &wide, o->op.rows, out));
    return *out ? eval_condition(o->assignments[0], &wide, o->op.rows, out) : STATUS_OK;
}

/* *is_matched turns false when another transaction has deleted the row, or moved it out of the join. */
static status merge_matched(struct modify_op *o, slice key, bool *is_matched)
{
    const struct merge_action *action;
    struct txn_row             lock;

    TRY_RETURN(choose_before_lock(o, key, &action));
    if (action == NULL)
        return STATUS_OK;
    TRY_RETURN(table_get_row_for(write_target_table(o->target), &key,
                                 action->kind == QUERY_DELETE ? LOCK_UPDATE : o->strength,
                                 LOCK_WAIT, false, o->op.rows, &o->old, &lock));
    if (UNLIKELY(lock.by_nested))
        return changed_by_nested(o);
    if (lock.own_command)
        return status_hint(
            status_new(ST_CARDINALITY_VIOLATION, "MERGE command cannot affect row a second time"),
            "Ensure that not more than one source row matches any one target row.");
    *is_matched = lock.found;
    if (*is_matched)
        wide_target(o, &o->old);
    if (*is_matched && lock.changed)
        TRY_RETURN(still_matches(o, is_matched));
    if (*is_matched && lock.changed)
        TRY_RETURN(choose_action(o, true, &action));
    if (!*is_matched || action == NULL)
        return STATUS_OK;
    if (action->kind == QUERY_DELETE) {
        TRY_RETURN(run_checks(o, ROW_CHECK_MERGE_DELETE, &o->old));
        return delete_locked(o);
    }
    TRY_RETURN(run_checks(o, ROW_CHECK_MERGE_UPDATE, &o->old));
    return update_row(o, action->first, action->count);
}

static status merge_row(struct modify_op *o, const struct batch *b, size_t at)
{
    const struct column       *key = &b->columns[o->plan->key_position];
    const struct merge_action *action = NULL;
    bool                       is_matched = !key->nulls[at];

    if (is_matched) {
        TRY_RETURN(turn_to_stored(o, b, at));
        TRY_RETURN(merge_matched(o, key->values[at].s, &is_matched));
    }
    if (!is_matched)
        TRY_RETURN(choose_action(o, false, &action));
    return action != NULL ? insert_row(o, action->first, action->count) : STATUS_OK;
}

/* ---- locks at other nodes: a batch of rows says what it will ask for ---- */

static const struct index_layout *primary_of(const struct modify_op *o)
{
    return &o->at->layout->indexes[0];
}

bool modify_is_far(struct op *op)
{
    const struct modify_op *o = (struct modify_op *)op;

    return table_is_far(write_target_table(o->named.target)) ||
           (o->plan->has_members && txn_has_travelled(op->x->c->txn));
}

bool modify_has_effects(const struct op *op)
{
    return ((const struct modify_op *)op)->effects > 0;
}

/* What UPDATE or DELETE asks for each row. */
static struct txn_expected_lock row_lock(const struct modify_op *o)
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
        TRY_RETURN(turn_to_stored(o, b, at));
        how = row_lock(o);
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
        TRY_RETURN(assign_new_row(o, 0, o->plan->assignment_count));
        if (table_is_partitioned(o->named.layout->desc)) {
            struct write_member *m;

            note_snapshot(o);
            TRY_RETURN(write_find_partition(o->target, &o->row, o->op.rows, &m));
            if (m != NULL)
                TRY_RETURN(turn_to_partition(o, m));
            if (m == NULL || o->fires_before)
                continue;
        }
        TRY_RETURN(write_generate(o->target, o->op.rows, &o->row));
        TRY_RETURN(table_expect_probes(write_target_table(o->target), &o->row, &o->arbiters, how));
    }
    return STATUS_OK;
}

static status expect_conflicts(struct modify_op *o, const struct batch *b)
{
    struct txn_expected_lock how = table_row_lock(write_target_table(o->target), o->strength);

    if (o->named.fires_before) /* the keys are not known yet */
        return STATUS_OK;
    for (size_t i = 0; i < o->plan->assignment_count; i++) {
        if (expr_volatility(o->plan->assignments[i].value) == VOLATILITY_VOLATILE)
            return STATUS_OK;
    }
    TRY_RETURN(expect_probes(o, b, NULL));
    if (o->plan->on_conflict->action != CONFLICT_UPDATE || o->plan->layout->index_count == 1)
        return STATUS_OK;
    txn_expect_list(o->op.x->c->txn);
    return expect_probes(o, b, &how);
}

static status expect_merges(struct modify_op *o, const struct batch *b)
{
    const struct column *keys = &b->columns[o->plan->key_position];

    for (size_t i = 0; i < o->plan->action_count; i++) {
        int condition = o->plan->actions[i].condition;

        if (o->plan->actions[i].is_matched && condition >= 0 &&
            expr_volatility(o->plan->assignments[condition].value) == VOLATILITY_VOLATILE)
            return STATUS_OK;
    }
    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t at = batch_live_row(b, i);

        if (keys->nulls[at])
            continue;
        TRY_RETURN(turn_to_stored(o, b, at));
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
        TRY_RETURN(turn_to_stored(o, b, at));
        TRY_RETURN(choose_before_lock(o, keys->values[at].s, &action));
        if (action == NULL)
            continue;
        table = write_target_table(o->target);
        how = table_row_lock(table, action->kind == QUERY_DELETE ? LOCK_UPDATE : o->strength);
        table_expect_lock(table, primary_of(o), keys->values[at].s, &how);
    }
    return STATUS_OK;
}

static status expect_locks(struct modify_op *o, const struct batch *b)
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

/* A plain INSERT defers its locks instead. */
static bool locks_far_ahead(struct modify_op *o)
{
    return !o->is_view && (o->plan->kind != QUERY_INSERT || o->plan->on_conflict != NULL) &&
           modify_is_far(&o->op);
}

/* Whether the row gets the assignments that rows_to_assign counts: those of an UPDATE, or those of a
 * MERGE that inserts every row without a match. */
static bool is_assigned(const struct modify_op *o, const struct batch *b, size_t at)
{
    const struct merge_action *first = o->plan->actions;
    bool                       has_key = !b->columns[o->plan->key_position].nulls[at];

    if (o->plan->kind == QUERY_UPDATE)
        return has_key;
    while (first < o->plan->actions + o->plan->action_count && first->is_matched)
        first++;
    return !has_key && first < o->plan->actions + o->plan->action_count && first->condition < 0;
}

/* ---- running ---- */

static status attempt_row(struct modify_op *o, const struct batch *b, size_t at)
{
    wide_input(o, b, at);
    if (o->plan->kind == QUERY_INSERT)
        return insert_row(o, 0, o->plan->assignment_count);
    if (o->is_view)
        return change_view_row(o);
    return o->plan->kind == QUERY_MERGE ? merge_row(o, b, at) : change_row(o, b, at);
}

/* Waiting for the stronger lock with the weaker one would keep its holder from updating the row. */
static status modify_row(struct modify_op *o, const struct batch *b, size_t at)
{
    struct txn *txn = o->op.x->c->txn;
    uint32_t    mark =
        o->plan->has_members || write_is_referenced(o->named.target) ? txn_lock_mark(txn) : 0;
    status st = attempt_row(o, b, at);

    if (LIKELY(!o->must_redo) || !st_ok(st))
        return st;
    txn_unlock_since(txn, mark);
    o->must_redo = false;
    o->strength = o->arbiters.strength = LOCK_UPDATE;
    st = attempt_row(o, b, at);
    o->strength = o->arbiters.strength = LOCK_NO_KEY_UPDATE;
    return st;
}

static void count_rows(struct catalog_view *v, const struct destination *d)
{
    struct counted table = counted_relation(v, d->layout->desc, 0);
    int64_t       *n = counters_of(&table);

    n[COUNT_INSERTED] += (int64_t)d->inserted;
    n[COUNT_UPDATED] += (int64_t)d->updated;
    n[COUNT_DELETED] += (int64_t)d->deleted;
    catalog_note_changes(v, table.oid, d->inserted + d->updated + d->deleted,
                         (int64_t)d->inserted - (int64_t)d->deleted);
}

static status finish(struct modify_op *o)
{
    struct execution *x = o->op.x;

    TRY_RETURN(triggers_end(o->named.target, o->events));
    if (o->op.node == x->plan->root) {
        x->row_count = o->row_count;
        TRY_RETURN(execution_finish_writes(x));
    }
    if (o->is_view)
        return STATUS_OK;
    count_rows(x->c->catalog, &o->named);
    for (const struct write_member *m = write_members(o->named.target); m != NULL; m = m->next)
        if (m->state != NULL)
            count_rows(x->c->catalog, m->state);
    if (o->plan->kind == QUERY_INSERT && !is_series(o)) /* a notice would undo it, and be lost */
        hot_keys_warn(x->c, o->plan->layout->desc);
    return STATUS_OK;
}

static status modify_batch(struct modify_op *o, const struct batch *b)
{
    struct execution *x = o->op.x;
    struct table     *table = write_target_table(o->named.target);
    bool              counts = o->effects > 0 && !o->named.fires_before &&
                  (o->plan->kind == QUERY_UPDATE || o->plan->kind == QUERY_MERGE);
    size_t assigned = 0;

    if (o->has_seen_rows && !o->needs_columns)
        TRY_RETURN(table_lock_seen_batch(table, b, &b->columns[o->plan->key_position]));
    if (x->feed != NULL && !o->is_view)
        table_set_tag(table, x->feed->line);
    if (x->feed != NULL)
        triggers_set_tag(o->named.target, x->feed->line);
    for (size_t i = 0; counts && i < batch_live_count(b); i++)
        assigned += is_assigned(o, b, batch_live_row(b, i));
    for (size_t i = 0; i < batch_live_count(b); i++) {
        o->rows_to_assign = counts && is_assigned(o, b, batch_live_row(b, i)) ? assigned-- : 0;
        if (UNLIKELY(is_series(o))) /* RETURNING needs this row's parameters */
            x->feed->recall(x->feed, o->series_row++);
        TRY_RETURN(modify_row(o, b, batch_live_row(b, i)));
        TRY_RETURN(sql_turn(x->c));
    }
    TRY_RETURN(mem_account_check(&x->account));
    /* A feed looks for interrupts itself, not at every row. */
    return x->feed == NULL ? sql_check_interrupts(x->c) : STATUS_OK;
}

/* *rest: what the input has said after the batch, if it was asked. The input runs ahead only if
 * that cannot change the order of calls with effects, nor what they see. */
static status modify_far_batch(struct modify_op *o, const struct batch *b, status *rest)
{
    const struct eval_context *all = &o->op.x->eval;

    if (o->effects == all->effects || (o->effects == 0 && !all->needs_own_turn))
        TRY_RETURN(op_gather(o->op.left, o->op.rows, &b, rest));
    if (batch_live_count(b) > 1 || o->plan->kind == QUERY_INSERT)
        TRY_RETURN(expect_locks(o, b));
    return modify_batch(o, b);
}

/* A DELETE of many rows sorts the removals of its entries, unless another part of the statement may
 * write the same ones, or a function may read them. One of very many rows also commits as a large transaction does. */
static status adapt_to_size(struct modify_op *o)
{
    enum { GATHER_FROM = 1024, BULK_FROM = 32768 };
    bool bypasses_log;

    if (o->plan->kind != QUERY_DELETE || o->row_count < GATHER_FROM || o->is_large ||
        write_fires_any(o->target) || write_fires_any(o->named.target) || o->is_view ||
        o->op.x->c->settings.no_bulk_deletes)
        return STATUS_OK;
    if (!o->has_rivals && !o->op.x->eval.needs_own_turn && !o->plan->has_members)
        table_gather_removals(write_target_table(o->target));
    o->is_large = o->row_count >= BULK_FROM;
    return o->is_large ? txn_expect_bulk(o->op.x->c->txn, &bypasses_log) : STATUS_OK;
}

static status modify_input(struct modify_op *o)
{
    const struct batch *b;
    status              rest = STATUS_OK;

    while (st_ok(rest) && st_ok(rest = op_next(o->op.left, &b))) {
        status st;

        arena_reset(o->op.rows);
        st = locks_far_ahead(o) ? modify_far_batch(o, b, &rest) : modify_batch(o, b);
        if (st_ok(st))
            st = adapt_to_size(o);
        if (!st_ok(st)) {
            st_clear(rest);
            return st;
        }
    }
    return rest == STATUS_NO_DATA ? STATUS_OK : rest;
}

/* The inserts of BEFORE triggers may wait, if no other part of the statement can notice. */
static status modify_rows(struct modify_op *o)
{
    const struct execution *x = o->op.x;

    if (o->events != 0 && o->op.node == x->plan->root && !o->has_rivals &&
        !x->eval.needs_own_turn) {
        triggers_begin_batch(o->named.target, x->plan->query);
        TRY_RETURN(triggers_end_batch(o->named.target, modify_input(o)));
    } else {
        TRY_RETURN(modify_input(o));
    }
    if (!o->is_view)
        TRY_RETURN(table_finish_removals(write_target_table(o->named.target)));
    return finish(o);
}

static status modify_all(struct modify_op *o)
{
    struct execution *x = o->op.x;
    struct table     *table = write_target_table(o->target);
    status            st;

    TRY_RETURN(triggers_begin(o->target, o->events));
    /* modify_row() could not give back a lock that came with the scan's read. */
    if (!o->is_view && o->op.left->node->kind == PLAN_SCAN &&
        (!o->plan->locks_key || o->strength == LOCK_UPDATE) &&
        (o->plan->kind == QUERY_UPDATE || o->plan->kind == QUERY_DELETE)) {
        struct txn_expected_lock how = row_lock(o);

        scan_expect_locks(o->op.left, &how);
    }
    txn_defer_begin(x->c->txn);
    st = txn_defer_end(x->c->txn, modify_rows(o));
    if (x->feed != NULL && !o->is_view)
        x->feed->failed_line = table_objected_tag(table);
    for (const struct write_member *m = write_members(o->named.target);
         x->feed != NULL && x->feed->failed_line == 0 && m != NULL; m = m->next)
        x->feed->failed_line = table_objected_tag(write_target_table(m->target));
    if (x->feed != NULL && x->feed->failed_line == 0)
        x->feed->failed_line = triggers_failed_tag(o->named.target);
    return st;
}

static status modify_next(struct op *op, const struct batch **out)
{
    struct modify_op *o = (struct modify_op *)op;
    size_t            n = 0;

    if (!o->done) {
        TRY_RETURN(modify_all(o));
        o->done = true;
    }
    while (n < op->x->eval.batch_rows && o->kept_at < o->kept_count)
        row_put(&o->kept[o->kept_at++], o->plan->returning_count, o->raw.columns, n++);
    if (n == 0)
        return STATUS_NO_DATA;
    o->raw.rows = n;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_modify = {.size = sizeof(struct modify_op),
                                   .open = modify_open,
                                   .rewind = modify_rewind,
                                   .next = modify_next};
