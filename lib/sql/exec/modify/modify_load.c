/* The operator's part of bulk loads (bulk_load.h), and the short path for the rows of COPY. */
#include "sql/bind/walk.h"
#include "sql/exec/modify/bulk_load.h"
#include "sql/exec/modify/modify_internal.h"
#include "txn/knobs.h"
#include "txn/bulk/load.h"

static bool is_copy(const struct modify_op *o)
{
    return o->op.x->feed != NULL && o->op.x->feed->copied_count > 0;
}

/* ---- loads ---- */

/* Such a function may see the rows of the statement, or call one that does. */
static enum walk_step stop_at_routine(struct expr **place, UNUSED int depth, UNUSED void *ctx)
{
    const struct function *fn = expr_function(*place);

    return (*place)->hides_effects ||
                   (fn != NULL && fn->user != NULL && fn->volatility != VOLATILITY_IMMUTABLE)
               ? WALK_STOP
               : WALK_INTO;
}

static bool only_inserts(const struct modify_op *o)
{
    const struct execution *x = o->op.x;

    return o->op.node == x->plan->root && o->plan->on_conflict == NULL && !o->has_writing_cte &&
           !o->is_view && o->events == 0 && (x->feed == NULL || is_copy(o)) &&
           !x->eval.changes_settings && write_is_unobserved(o->named.target) &&
           walk_query(x->plan->query, 0, &(struct walker){.expr = stop_at_routine});
}

/* Rows that precede the load are scattered among its keys, and then it cannot write SSTables. So a
 * statement that may be large begins it immediately. But row ids ascend, and claiming them takes a
 * span lock, which only a large statement should hold. */
static bool is_due(const struct modify_op *o)
{
    enum { ROW_ID_FACTOR = 32 };

    if (o->named.layout->desc->has_row_id)
        return KNOB_REACHED(o->row_count / ROW_ID_FACTOR, LOAD_ROWS_MIN);
    return is_copy(o) || o->op.node->left->rows >= (double)KNOB(LOAD_ROWS_MIN) ||
           KNOB_REACHED(MAX(o->row_count, o->op.left->raw_rows), LOAD_ROWS_MIN);
}

static status begin_load(struct modify_op *o)
{
    struct execution *x = o->op.x;

    o->has_tried_load = true;
    if (o->plan->kind != QUERY_INSERT || !only_inserts(o))
        return STATUS_OK;
    write_session_cache_parents(x->writes);
    if (!txn_may_load(x->c->txn))
        return STATUS_OK;
    TRY_RETURN(txn_flush_locks(x->c->txn)); /* reports the duplicates of earlier rows */
    o->load = bulk_load_new(&o->op);
    return STATUS_OK;
}

status modify_prepare_load(struct modify_op *o)
{
    bool is_ready;

    if (!o->has_tried_load && is_due(o))
        TRY_RETURN(begin_load(o));
    if (o->load == NULL)
        return STATUS_OK;
    TRY_RETURN(bulk_load_prepare(o->load, o->target, &o->at->loaded, &is_ready));
    return is_ready ? STATUS_OK : modify_end_load(o, STATUS_OK);
}

status modify_end_load(struct modify_op *o, status st)
{
    struct bulk_load *l = o->load;

    o->load = NULL;
    return l != NULL ? bulk_load_finish(l, st) : st;
}

/* ---- COPY ---- */

bool modify_is_plain_copy(const struct modify_op *o)
{
    const struct op *input = o->op.left;

    return is_copy(o) && o->events == 0 && input->left == NULL && input->filter == NULL &&
           input->node->result.gate == NULL && input->outputs != NULL && !o->op.x->instrument;
}

/* The position of the field that the expression returns, or -1. An input function has already
 * applied its column's type modifier. */
static int field_of(const struct expr *e, size_t field_count)
{
    if (e->kind == EXPR_CALL && e->call.is_cast && e->call.fn->user == NULL &&
        e->call.args[0]->type == e->type)
        e = e->call.args[0];
    return e->kind == EXPR_PARAM && (size_t)e->param.number <= field_count ? e->param.number - 1
                                                                           : -1;
}

static status compute_default(struct modify_op *o, size_t input)
{
    const struct op *from = o->op.left;
    bool             takes_value = from->takes_value != NULL && from->takes_value[input];
    status           st;

    if (takes_value)
        values_will_be_taken(o->op.x, 1 + o->op.x->feed->rows_to_come);
    st = eval_one(from->outputs[input], &(struct eval_row){0}, o->op.rows,
                  &o->wide[o->columns + input], &o->wide_nulls[o->columns + input]);
    if (takes_value)
        values_were_taken(o->op.x);
    return st;
}

/* The input operator would make a batch of each row, and evaluate a cast for each field. */
status modify_copy_rows(struct modify_op *o)
{
    struct execution *x = o->op.x;
    int              *fields = ARENA_ARRAY(x->arena, int, o->inputs);
    status            st;

    for (size_t i = 0; i < o->inputs; i++)
        fields[i] = field_of(o->op.left->node->outputs[i], x->feed->copied_count);
    while (st_ok(st = x->feed->next(x->feed))) {
        arena_reset(o->op.rows);
        for (size_t i = 0; i < o->inputs; i++) {
            if (fields[i] < 0) {
                TRY_RETURN(compute_default(o, i));
                continue;
            }
            o->wide[o->columns + i] = x->eval.params[fields[i]];
            o->wide_nulls[o->columns + i] = x->eval.param_nulls[fields[i]];
        }
        triggers_set_tag(o->named.target, x->feed->line);
        TRY_RETURN(modify_insert_row(o, 0, o->plan->assignment_count));
        TRY_RETURN(sql_maybe_yield(x->c));
        TRY_RETURN(mem_account_check(&x->account));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}
