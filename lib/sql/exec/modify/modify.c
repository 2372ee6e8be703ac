/* INSERT, UPDATE, DELETE, MERGE. The input finds the rows. This operator locks each one, rechecks
 * it if it has changed meanwhile (READ COMMITTED), computes the new row over the wide row
 * (plan/node.h), and writes it.
 *
 * Reads see the data as of the start of the statement, so no row is processed twice. The rows of
 * RETURNING are buffered until everything is written and checked. So a client that fetches them in
 * parts never sees a half-done statement. */
#include "base/arena_child.h"
#include "base/assert.h"
#include "sql/bind/rewrite/trigger.h"
#include "sql/catalog/placement/hot_keys.h"
#include "sql/catalog/statistics.h"
#include "sql/exec/modify/bulk_load.h"
#include "sql/exec/modify/modify_internal.h"
#include "sql/exec/scan/large_batch.h"
#include "sql/knobs.h"
#include "sql/sequence/sequence.h"
#include "sql/value_log.h"
#include "sql/write/published.h"
#include "sql/write/speculation.h"
#include "txn/adaptive.h"
#include "txn/speculate.h"

static status compile_all(struct op *op, struct expr *const *list, size_t count, struct eval ***out)
{
    *out = ARENA_ARRAY(op->x->arena, struct eval *, count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(eval_compile(&op->x->eval, list[i], &(*out)[i]));
    return STATUS_OK;
}

/* Clients often assign a key its current value. That must not block foreign key checks, so where
 * such checks are possible, the values are compared. An operator's result is seldom the old
 * value. */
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

/* ---- triggers ---- */

static void note_assigned(struct modify_op *o, size_t first, size_t count)
{
    for (size_t i = first; i < first + count; i++)
        if (o->plan->assignments[i].column > 0)
            triggers_note_assigned(o->target, o->plan->assignments[i].column);
}

/* Record the columns that the statement updates, and return the trigger events that it can
 * cause. */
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

static bool takes_value_for_each_row(const struct op *op)
{
    for (size_t i = 0; op->takes_value != NULL && i < op->node->output_count; i++)
        if (op->takes_value[i])
            return true;
    return false;
}

static status modify_open(struct op *op)
{
    struct modify_op         *o = (struct modify_op *)op;
    const struct plan_modify *m = op->node->modify;
    struct execution         *x = op->x;
    size_t                    width, effects = x->eval.effects;

    o->plan = m;
    if (!m->layout->desc->is_temporary)
        TRY_RETURN(refuse_in_read_only(x, command_name(o)));
    if (UNLIKELY(m->write->is_restricted))
        TRY_RETURN(write_check_published(x->c->catalog, op->node->query, m->layout->desc));
    txn_note_target(x->c->txn, m->layout->desc->oid);
    if (m->kind != QUERY_INSERT || m->on_conflict != NULL)
        value_log_note_lock(x->c, PRIOR_WRITE);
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
        o->has_writing_cte |= x->plan->subplans[i]->node->kind == PLAN_MODIFY &&
                              x->plan->subplans[i]->node != op->node;
    o->assignments = ARENA_ARRAY(x->arena, struct eval *, m->assignment_count);
    o->assigned_slots = ARENA_ARRAY(x->arena, int, m->assignment_count);
    for (size_t i = 0; i < m->assignment_count; i++) {
        const struct expr *e = m->assignments[i].value;

        o->assigned_slots[i] = e->kind == EXPR_SLOT ? e->slot.position : -1;
        TRY_RETURN(eval_compile(&x->eval, e, &o->assignments[i]));
    }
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
    modify_switch_to(o, &o->named);
    o->effects = x->eval.effects - effects;
    /* The common INSERT with one serial column stays batched: it consumes all rows in order, and no
     * other call comes between them. A user's function, however, must see the rows inserted before
     * its own. */
    if (op->node == x->plan->root && x->eval.effects == 1 && !x->eval.is_order_sensitive &&
        !o->fires_before && takes_value_for_each_row(op->left))
        op->left->has_effects = false;
    o->may_speculate = modify_may_speculate(o);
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

bool modify_has_effects(const struct op *op)
{
    return ((const struct modify_op *)op)->effects > 0;
}

/* ---- errors that are detected after their row ----
 *
 * A row's tag has its COPY line number or its position, and below that the low bits of
 * execution_calls() for the row. */

enum { TAG_IS_SET = 1 << (TAG_LINE_SHIFT - 1) };

uint64_t modify_tag_row(struct modify_op *o)
{
    const struct execution *x = o->op.x;
    uint64_t                calls = o->row_calls != 0 ? o->row_calls : execution_calls(x);
    uint64_t                line = x->feed != NULL ? x->feed->line : o->row_count;
    uint64_t                tag = line << TAG_LINE_SHIFT | TAG_IS_SET | calls % TAG_IS_SET;

    table_set_tag(write_target_table(o->target), tag);
    return tag;
}

/* Clear the tags, because a foreign key action may write to the same table. */
static void end_tags(const struct modify_op *o)
{
    table_set_tag(write_target_table(o->named.target), 0);
    for (const struct write_member *m = write_members(o->named.target); m != NULL; m = m->next)
        table_set_tag(write_target_table(m->target), 0);
}

/* The statement has failed. If an earlier row is the cause, return the sequence values of the later
 * rows. */
static void blame_row(struct modify_op *o, uint64_t line)
{
    struct execution *x = o->op.x;
    uint64_t          calls = execution_calls(x);
    uint64_t tag = o->is_view ? 0 : table_duplicate_tag(write_target_table(o->named.target));

    for (const struct write_member *m = write_members(o->named.target); tag == 0 && m != NULL;
         m = m->next)
        tag = table_duplicate_tag(write_target_table(m->target));
    if (tag != 0)
        execution_rewind_calls(x, calls - MIN(calls, (calls - tag) % TAG_IS_SET));
    if (x->feed == NULL)
        return;
    x->feed->failed_line = tag >> TAG_LINE_SHIFT;
    if (x->feed->failed_line == 0)
        x->feed->failed_line = triggers_failed_tag(o->named.target);
    if (x->feed->failed_line == 0)
        x->feed->failed_line = line;
}

/* In PostgreSQL, an INSERT with a failing constant consumes no sequence values, since it never
 * runs. Takes ownership of `st`. */
static status blame_constant(struct modify_op *o, uint64_t calls_before, status st)
{
    struct execution *x = o->op.x;
    status            earlier;

    if (o->plan->kind != QUERY_INSERT || x->feed != NULL || !is_row_error(st) ||
        execution_calls(x) == calls_before)
        return st;
    earlier = modify_compute_constants(o);
    if (!is_row_error(earlier)) {
        st_clear(earlier);
        return st;
    }
    st_clear(st);
    execution_rewind_calls(x, calls_before);
    return earlier;
}

/* ---- running ---- */

static bool is_pipelined(const struct modify_op *o)
{
    return o->op.x->feed != NULL && o->op.x->feed->recall != NULL;
}

/* A plain INSERT defers its locks instead. */
static bool prefetches_locks(struct modify_op *o)
{
    return !o->is_view && (o->plan->kind != QUERY_INSERT || o->plan->on_conflict != NULL) &&
           modify_is_remote(&o->op);
}

/* Whether the row gets the assignments that rows_to_assign counts: those of an UPDATE, or those of
 * a MERGE that inserts every row without a match. */
static bool is_assigned(const struct modify_op *o, const struct batch *b, size_t at)
{
    const struct merge_action *first = o->plan->actions;
    bool                       has_key = !b->columns[o->plan->key_position].nulls[at];

    if (o->plan->kind == QUERY_UPDATE)
        return has_key;
    while (first < o->plan->actions + o->plan->action_count && first->match != MERGE_ONLY_SOURCE)
        first++;
    return !has_key && first < o->plan->actions + o->plan->action_count && first->condition < 0;
}

static status attempt_row(struct modify_op *o, const struct batch *b, size_t at)
{
    wide_input(o, b, at);
    if (o->plan->kind == QUERY_INSERT)
        return modify_insert_row(o, 0, o->plan->assignment_count);
    if (o->plan->kind == QUERY_MERGE)
        return o->is_view ? merge_view_row(o) : merge_row(o, b, at);
    if (o->is_view)
        return modify_change_view_row(o, o->plan->kind, 0, o->plan->assignment_count - o->columns);
    return modify_change_row(o, b, at);
}

/* The weaker lock is released before waiting for the stronger one. Keeping it would stop the other
 * holder from updating the row. */
status modify_row(struct modify_op *o, const struct batch *b, size_t at)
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

static void count_rows(const struct sql_context *c, const struct destination *d)
{
    struct catalog_view *v = c->catalog;
    struct counted       table = counted_relation(v, d->layout->desc, 0);

    counters_count(c, &table, COUNT_INSERTED, d->counts.inserted);
    counters_count(c, &table, COUNT_UPDATED, d->counts.updated);
    counters_count(c, &table, COUNT_DELETED, d->counts.deleted);
    catalog_note_changes(v, table.oid, d->counts.inserted + d->counts.updated + d->counts.deleted,
                         (int64_t)d->counts.inserted - (int64_t)d->counts.deleted);
}

static status finish(struct modify_op *o)
{
    struct execution *x = o->op.x;

    TRY_RETURN(triggers_end(o->named.target, o->events));
    if (o->op.node == x->plan->root) {
        x->row_count = o->row_count;
        TRY_RETURN(execution_finish_writes(x));
    }
    if (o->is_view || txn_attempt(x->c->txn) != ATTEMPT_VALID)
        return STATUS_OK;
    count_rows(x->c, &o->named);
    for (const struct write_member *m = write_members(o->named.target); m != NULL; m = m->next)
        if (m->state != NULL)
            count_rows(x->c, m->state);
    /* Work that may be undone would lose the notice. */
    if (o->plan->kind == QUERY_INSERT && !is_pipelined(o) && !txn_is_speculating(x->c->txn))
        hot_keys_warn(x->c, o->plan->layout->desc);
    return STATUS_OK;
}

static status modify_measured_row(struct modify_op *o, const struct batch *b, size_t at)
{
    struct write_session *writes = o->op.x->writes;
    struct item_cost      cost = speculation_before_item(writes);

    return speculation_after_item(writes, cost, modify_row(o, b, at));
}

/* `calls`: the result of op_row_calls() if the input has run ahead; else NULL. */
static status modify_batch(struct modify_op *o, const struct batch *b, const uint64_t *calls)
{
    struct execution *x = o->op.x;
    bool              counts = o->effects > 0 && !o->named.fires_before &&
                  (o->plan->kind == QUERY_UPDATE || o->plan->kind == QUERY_MERGE);
    bool     measures = o->may_speculate && !counts && calls == NULL;
    size_t   assigned = 0;
    uint64_t input_calls = execution_calls(x);

    if (x->feed != NULL)
        triggers_set_tag(o->named.target, x->feed->line);
    for (size_t i = 0; counts && i < batch_live_count(b); i++)
        assigned += is_assigned(o, b, batch_live_row(b, i));
    for (size_t i = 0; i < batch_live_count(b); i++) {
        status st;

        if (measures && o->may_speculate)
            TRY_RETURN(modify_speculate_batch(o, b, &i));
        if (i == batch_live_count(b))
            break;
        o->rows_to_assign = counts && is_assigned(o, b, batch_live_row(b, i)) ? assigned-- : 0;
        o->row_calls = calls != NULL ? calls[i] : 0;
        if (UNLIKELY(is_pipelined(o))) /* RETURNING needs this row's parameters */
            x->feed->recall(x->feed, o->pipelined_row++);
        st = (measures ? modify_measured_row : modify_row)(o, b, batch_live_row(b, i));
        if (!st_ok(st) && calls != NULL)
            sequence_rewind_between(x->c->sequences, calls[i], input_calls);
        TRY_RETURN(st);
        modify_end_row(o);
        TRY_RETURN(sql_maybe_yield(x->c));
    }
    o->row_calls = 0;
    TRY_RETURN(mem_account_check(&x->account));
    /* A feed checks for interrupts itself, and not for every row. */
    return x->feed == NULL ? sql_check_interrupts(x->c) : STATUS_OK;
}

/* The input may run ahead only if that changes neither the order of calls with side effects nor
 * what they see. */
static bool gathers(struct modify_op *o, bool is_remote)
{
    const struct execution *x = o->op.x;

    if (o->effects == x->eval.effects)
        return is_remote ||
               (x->feed == NULL && o->may_speculate && speculation_window(x->writes) > 0);
    return is_remote && o->effects == 0 && !x->eval.is_order_sensitive;
}

/* Memory that lasts until the batch ends. op.rows may be reset sooner. */
static struct arena *batch_arena(struct modify_op *o)
{
    if (o->batch_arena == NULL)
        o->batch_arena = arena_new_owned(o->op.x->arena);
    return o->batch_arena;
}

/* *rest: the input's status after the batch, if it was read further. */
static status take_batch(struct modify_op *o, const struct batch *b, status *rest)
{
    struct execution *x = o->op.x;
    bool              is_remote = prefetches_locks(o);
    uint64_t         *calls = NULL;

    if (o->batch_arena != NULL)
        arena_reset(o->batch_arena);
    if (op_takes_ahead(o->op.left) && batch_live_count(b) > 1) {
        calls = ARENA_ARRAY(batch_arena(o), uint64_t, batch_live_count(b));
        op_row_calls(o->op.left, b, calls);
    }
    if (gathers(o, is_remote))
        TRY_RETURN(op_gather(o->op.left, batch_arena(o), &b, &calls, rest));
    if (!o->needs_columns && o->has_seen_rows) /* only the row lists its large values */
        o->needs_columns = scan_has_met_large(o->op.left);
    if (!o->needs_columns && o->has_seen_rows)
        TRY_RETURN(table_lock_seen_batch(write_target_table(o->named.target), b,
                                         &b->columns[o->plan->key_position]));
    if (is_remote && (batch_live_count(b) > 1 || o->plan->kind == QUERY_INSERT))
        TRY_RETURN(modify_expect_locks(o, b));
    return modify_batch(o, b, calls != NULL && calls[0] != execution_calls(x) ? calls : NULL);
}

/* A DELETE of many rows sorts the removals of its index entries, unless another part of the
 * statement may write the same entries, or a function may read them. A DELETE of very many rows
 * also commits as a large transaction. */
static status adapt_to_size(struct modify_op *o)
{
    enum { BULK_FROM = 32768 };
    bool writes_files;

    if (o->plan->kind != QUERY_DELETE || !KNOB_REACHED(o->row_count, GATHERING_DELETE_ROWS_MIN) ||
        o->is_large || write_fires_any(o->target) || write_fires_any(o->named.target) ||
        o->is_view || o->op.x->c->settings.no_bulk_deletes)
        return STATUS_OK;
    if (!o->has_writing_cte && !o->op.x->eval.is_order_sensitive && !o->plan->has_members)
        table_gather_removals(write_target_table(o->target));
    o->is_large = o->row_count >= BULK_FROM;
    return o->is_large ? txn_expect_bulk(o->op.x->c->txn, true, &writes_files) : STATUS_OK;
}

static status modify_input(struct modify_op *o)
{
    const struct batch *b;
    status              rest = STATUS_OK;

    while (st_ok(rest) && st_ok(rest = op_next(o->op.left, &b))) {
        status st;

        arena_reset(o->op.rows);
        st = take_batch(o, b, &rest);
        if (st_ok(st))
            st = adapt_to_size(o);
        if (st_ok(st) && st_ok(rest) && o->may_speculate)
            st = modify_speculate_input(o);
        if (!st_ok(st)) {
            st_clear(rest);
            return st;
        }
    }
    return rest == STATUS_NO_DATA ? STATUS_OK : rest;
}

/* The inserts of BEFORE triggers may be batched, if no other part of the statement can notice. */
static status modify_rows(struct modify_op *o)
{
    const struct execution *x = o->op.x;

    if (o->events != 0 && o->op.node == x->plan->root && !o->has_writing_cte &&
        !x->eval.is_order_sensitive) {
        triggers_begin_batch(o->named.target, x->plan->query);
        TRY_RETURN(triggers_end_batch(o->named.target, modify_input(o)));
    } else {
        TRY_RETURN(
            modify_end_load(o, modify_is_plain_copy(o) ? modify_copy_rows(o) : modify_input(o)));
    }
    if (!o->is_view) {
        end_tags(o);
        TRY_RETURN(table_finish_removals(write_target_table(o->named.target)));
    }
    return finish(o);
}

static status modify_all(struct modify_op *o)
{
    struct execution *x = o->op.x;
    uint64_t          line, calls;
    status            st;

    TRY_RETURN(triggers_begin(o->target, o->events));
    /* Not if the lock may need an upgrade: modify_row() cannot release a lock that the scan
     * took. */
    if (!o->is_view && o->op.left->node->kind == PLAN_SCAN &&
        (!o->plan->locks_key || o->strength == LOCK_UPDATE) &&
        (o->plan->kind == QUERY_UPDATE || o->plan->kind == QUERY_DELETE)) {
        struct txn_expected_lock how = modify_row_lock(o);

        scan_expect_locks(o->op.left, &how);
    }
    if (x->c->sequences != NULL)
        sequence_watch(x->c->sequences);
    calls = execution_calls(x);
    txn_defer_begin(x->c->txn);
    st = txn_defer_end(x->c->txn, modify_rows(o));
    line = modify_end_lines(o);
    if (!st_ok(st)) {
        blame_row(o, line);
        st = blame_constant(o, calls, st);
    }
    if (x->c->sequences != NULL)
        sequence_unwatch(x->c->sequences);
    speculation_end(x->writes, st);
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
