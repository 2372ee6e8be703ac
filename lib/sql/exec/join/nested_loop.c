/* Nested-loop join. It collects *candidates* in a batch of its own: the pairs of a left row,
 * followed by its *end*, a candidate whose right side is null. It evaluates the condition on all
 * pairs together, and then returns, by kind of join:
 *
 *     INNER  the matching pairs
 *     LEFT   these, and the end of a row without a match
 *     SEMI   the first matching pair of a row
 *     ANTI   the end of a row without a match
 *
 * So the rows keep the order of the left side. A loop on an equality that gets many left rows lets
 * a hash join take over the rest of its work. */
#include <math.h>
#include <string.h>

#include "sql/exec/prefetch.h"
#include "sql/exec/join/hash_join.h"
#include "sql/exec/op_vectors.h"
#include "sql/knobs.h"

struct loop_op {
    struct op           op;
    struct batch        raw;    /* candidates: left columns, then right columns */
    struct batch        output; /* those that the join returns */
    size_t              left_count, right_count;
    struct row_shape    right_shape;
    struct eval        *condition;
    struct eval       **params;
    bool                may_repeat;     /* the condition has no effects */
    size_t              candidates_max; /* per batch; 1 if anything has side effects or locks */
    uint16_t           *origin;         /* left row of each candidate */
    bool               *is_end;         /* by candidate */
    uint16_t           *pairs, *holding, *kept; /* selections of candidates */
    const struct batch *left;                   /* being joined; NULL: the next is to be fetched */
    size_t              left_at;                /* position among its live rows */
    bool               *matched;                /* by row of the left batch */
    const struct batch *right;
    size_t              right_at;
    bool                in_row, row_has_pair, right_is_kept;
    bool                left_done;
    double              left_rows;      /* since the rewind */
    double              right_rows_max; /* it switches once the right side has read more */
    struct op          *hashed;         /* for plan_node.join.hashed; NULL: unused or abandoned */
    bool                stays_loop;
};

static bool joins_kind(const struct loop_op *o, enum join_kind kind)
{
    return o->op.node->join.kind == kind;
}

/* Whether one match decides a left row. */
static bool wants_one(const struct loop_op *o)
{
    return joins_kind(o, JOIN_SEMI) || joins_kind(o, JOIN_ANTI);
}

/* ---- opening ---- */

static bool locks_rows(const struct plan_node *n)
{
    bool found =
        n != NULL && (n->kind == PLAN_LOCK_ROWS || locks_rows(n->left) || locks_rows(n->right));

    for (size_t i = 0; n != NULL && i < n->child_count; i++)
        found |= locks_rows(n->children[i]);
    return found;
}

static status loop_open(struct op *op)
{
    struct loop_op         *o = (struct loop_op *)op;
    const struct plan_node *n = op->node;
    struct execution       *x = op->x;
    size_t                  rows = x->eval.batch_rows, effects = x->eval.effects;

    o->left_count = n->left->output_count;
    o->right_count = n->right->output_count;
    batch_init(x, &o->raw, n->raw_types, n->raw_count);
    row_shape_of(x, n->right, &o->right_shape);
    o->origin = ARENA_ARRAY(x->arena, uint16_t, 4 * rows);
    o->pairs = o->origin + rows;
    o->holding = o->pairs + rows;
    o->kept = o->holding + rows;
    o->matched = ARENA_ARRAY(x->arena, bool, 2 * rows);
    o->is_end = o->matched + rows;
    if (n->join.condition != NULL)
        TRY_RETURN(eval_compile(&x->eval, n->join.condition, &o->condition));
    o->may_repeat = x->eval.effects == effects;
    /* The condition may have become the inner side's filter. */
    o->candidates_max = o->may_repeat && !op->right->has_effects &&
                                (n->right->kind == PLAN_MATERIALIZE || !locks_rows(n->right))
                            ? rows
                            : 1;
    o->params = ARENA_ARRAY(x->arena, struct eval *, n->join.param_count);
    for (size_t i = 0; i < n->join.param_count; i++)
        TRY_RETURN(eval_compile(&x->eval, n->join.param_values[i], &o->params[i]));
    return STATUS_OK;
}

static void loop_close(struct op *op)
{
    op_close(((struct loop_op *)op)->hashed);
}

static bool may_switch(const struct loop_op *o)
{
    return o->op.node->join.hashed != NULL && !o->stays_loop &&
           !o->op.x->c->settings.no_adaptive_joins;
}

/* By the operators at the bottom of a subtree, in all their runs. */
static double rows_read(const struct op *op)
{
    if (op->left == NULL)
        return (double)op->raw_rows;
    return rows_read(op->left) + (op->right != NULL ? rows_read(op->right) : 0);
}

/* Few lookups can be expensive too, if each reads far more rows than estimated. The cost of a scan
 * is at least the number of rows that it reads. */
static void limit_lookups(struct loop_op *o)
{
    const struct plan_node *n = o->op.node;

    o->right_rows_max = HUGE_VAL;
    if (may_switch(o) && n->right->kind != PLAN_MATERIALIZE)
        o->right_rows_max = rows_read(o->op.right) +
                            MAX(n->join.hashed->right->total, (double)KNOB(JOIN_LOOKUP_ROWS_MIN));
}

static status loop_rewind(struct op *op)
{
    struct loop_op *o = (struct loop_op *)op;

    op->next_vectors = NULL;
    o->left = o->right = NULL;
    o->left_done = o->in_row = false;
    o->left_rows = 0;
    limit_lookups(o);
    if (op->node->right->kind == PLAN_MATERIALIZE)
        materialize_forget(op->right);
    return op_rewind(op->left);
}

/* ---- switching to a hash join ---- */

static status loop_next(struct op *op, const struct batch **out);

static void start_left_batch(struct loop_op *o)
{
    o->left_at = 0;
    memset(o->matched, 0, o->left->rows);
}

/* The hash join has ended. NO_DATA: it has joined all left rows. */
static status resume_loop(struct loop_op *o)
{
    TRY_RETURN(hash_join_give_back(o->hashed, &o->left));
    start_left_batch(o);
    o->op.next_vectors = NULL;
    o->stays_loop = true;
    return STATUS_OK;
}

static status next_hashed(struct op *op, const struct vector_batch **vectors,
                          const struct batch **datums)
{
    struct loop_op      *o = (struct loop_op *)op;
    struct vector_batch *b;
    status               st = op_next_vectors(o->hashed, &b);

    if (st_ok(st))
        *vectors = b;
    if (st != STATUS_NO_DATA)
        return st;
    TRY_RETURN(resume_loop(o));
    return loop_next(op, datums);
}

/* It is true only before a left row. */
static bool has_read_enough(const struct loop_op *o)
{
    return !o->in_row && o->right_rows_max < HUGE_VAL &&
           rows_read(o->op.right) > o->right_rows_max && o->left_at < batch_live_count(o->left);
}

static bool is_top_of_plan(const struct op *op)
{
    const struct plan *p = op->x->plan;

    for (size_t i = 0; i < p->subplan_count; i++)
        if (p->subplans[i]->node == op->node)
            return true;
    return op == op->x->root;
}

/* Whether it is certain that nothing relies on the order of the operator's rows. */
static bool may_reorder(const struct op *op)
{
    for (;; op = op->parent) {
        const struct plan_node *n = op->node;

        switch (n->kind) {
        case PLAN_SORT:
            return n->sort.presorted == 0;
        case PLAN_AGGREGATE:
            return n->aggregate.strategy != AGG_SORTED;
        case PLAN_HASH_JOIN:
        case PLAN_MODIFY:
            return true;
        case PLAN_NESTED_LOOP:
        case PLAN_MATERIALIZE:
        case PLAN_SUBQUERY_SCAN:
        case PLAN_RESULT:
        case PLAN_LIMIT:
        case PLAN_LOCK_ROWS:
            break;
        default:
            return false;
        }
        if (n->want != NULL && n->query->sort_count > 0)
            return false;
        if (op->parent == NULL)
            return is_top_of_plan(op);
    }
}

/* Materialize the right rows now. If that fails, the loop must not try it again. */
static status offer_right_rows(struct loop_op *o, struct take_over *t)
{
    const struct batch *b;
    status              st;

    TRY_RETURN(op_rewind(o->op.right));
    st = op_next(o->op.right, &b);
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    t->right = o->op.right;
    t->may_spill =
        !o->op.node->raw_has_effects && (o->op.node->order_count == 0 || may_reorder(&o->op));
    return op_rewind(o->op.right);
}

static const struct batch *rest_of_left(struct loop_op *o)
{
    struct batch *b = ARENA_NEW(o->op.arena, struct batch);
    size_t        count = batch_live_count(o->left) - o->left_at;
    uint16_t     *rows = ARENA_ARRAY(o->op.arena, uint16_t, count);

    for (size_t i = 0; i < count; i++)
        rows[i] = (uint16_t)batch_live_row(o->left, o->left_at + i);
    *b = *o->left;
    b->selected = rows;
    b->selected_count = count;
    return b;
}

/* Sets op.next_vectors, unless the hash join gives up. */
static status try_hashing(struct loop_op *o)
{
    struct take_over t = {.first = rest_of_left(o), .left = o->op.left};
    bool             is_ready = false;

    o->right_rows_max = HUGE_VAL;
    if (o->op.node->right->kind == PLAN_MATERIALIZE)
        TRY_RETURN(offer_right_rows(o, &t));
    if (o->hashed == NULL)
        TRY_RETURN(op_new(o->op.x, o->op.node->join.hashed, &o->hashed));
    TRY_RETURN(op_rewind(o->hashed));
    TRY_RETURN(hash_join_take_over(o->hashed, &t, &is_ready));
    if (is_ready) {
        o->op.next_vectors = next_hashed;
        KNOB_HIT(JOIN_LOOP_ROWS_MAX, t.right != NULL);
        return STATUS_OK;
    }
    op_close(o->hashed);
    o->hashed = NULL;
    o->stays_loop = true;
    return STATUS_OK;
}

/* ---- the left side ---- */

/* Set the inner side's parameters from the left row. This is repeated before each inner batch,
 * because a subquery that ran in between may share the slots. */
static status set_params(struct loop_op *o, size_t row)
{
    const struct plan_node *n = o->op.node;
    struct eval_context    *ec = &o->op.x->eval;
    struct eval_row         r = {.columns = o->left->columns, .row = row};

    for (size_t i = 0; i < n->join.param_count; i++) {
        int slot = n->join.param_slots[i];

        TRY_RETURN(
            eval_one(o->params[i], &r, o->op.rows, &ec->outer[slot], &ec->outer_nulls[slot]));
    }
    return STATUS_OK;
}

static status set_params_at(void *join, size_t position)
{
    struct loop_op *o = join;

    return set_params(o, batch_live_row(o->left, position));
}

static status fetch_left(struct loop_op *o)
{
    const struct plan_node *n = o->op.node;
    status                  st = op_next(o->op.left, &o->left);

    if (!st_ok(st)) {
        o->left = NULL;
        o->left_done = st == STATUS_NO_DATA;
        return st;
    }
    start_left_batch(o);
    /* A query's runs count once they are done, because a LIMIT may need only the first ones. */
    if (UNLIKELY(may_switch(o)) &&
        o->left_rows + (double)(n->join.repeats_query ? 0 : batch_live_count(o->left)) >
            n->join.loops_max)
        TRY_RETURN(try_hashing(o));
    o->left_rows += (double)batch_live_count(o->left);
    if (o->op.next_vectors != NULL)
        return STATUS_OK;
    return op_expect_runs(o->op.right,
                          &(struct outer_rows){n->join.param_values, n->join.param_count,
                                               batch_live_count(o->left), set_params_at, o});
}

/* ---- candidates ---- */

static void put_left(struct loop_op *o, size_t left_row, size_t at, bool is_end)
{
    for (size_t i = 0; i < o->left_count; i++) {
        o->raw.columns[i].values[at] = o->left->columns[i].values[left_row];
        o->raw.columns[i].nulls[at] = o->left->columns[i].nulls[left_row];
    }
    o->origin[at] = (uint16_t)left_row;
    o->is_end[at] = is_end;
}

static void put_right(struct loop_op *o, size_t right_row, size_t at)
{
    for (size_t i = 0; i < o->right_count; i++) {
        const struct column *from = &o->right->columns[i];
        struct column       *to = &o->raw.columns[o->left_count + i];

        to->nulls[at] = from->nulls[right_row];
        to->values[at] = from->values[right_row];
        if (!to->nulls[at] && o->right_shape.is_slice[i] && !o->right_is_kept)
            to->values[at].s = arena_copy(o->op.rows, from->values[right_row].s);
    }
}

/* Start the inner side for the current left row, or fetch its next batch. Sets `right` to NULL at
 * its end. */
static status advance_right(struct loop_op *o, size_t row)
{
    status st;

    TRY_RETURN(set_params(o, row));
    if (!o->in_row) {
        o->in_row = true;
        o->row_has_pair = false;
        TRY_RETURN(op_rewind(o->op.right));
    }
    st = op_next(o->op.right, &o->right);
    o->right_is_kept = o->op.node->right->kind == PLAN_MATERIALIZE && o->op.node->right->identity &&
                       materialize_in_memory(o->op.right);
    o->right_at = 0;
    if (!st_ok(st))
        o->right = NULL;
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static void end_row(struct loop_op *o)
{
    o->in_row = false;
    o->right = NULL;
    o->left_at++;
}

/* Add candidates from the current inner batch. With `one`, the first decides the row. */
static void take_pairs(struct loop_op *o, size_t row, bool one, size_t *n)
{
    while (*n < o->candidates_max && o->right_at < batch_live_count(o->right)) {
        put_left(o, row, *n, false);
        put_right(o, batch_live_row(o->right, o->right_at++), (*n)++);
        o->row_has_pair = true;
        if (one)
            break;
    }
}

/* The end is omitted if the row is known to have a match. */
static void take_end(struct loop_op *o, size_t row, size_t *n)
{
    if ((!joins_kind(o, JOIN_LEFT) && !joins_kind(o, JOIN_ANTI)) ||
        (o->condition == NULL && o->row_has_pair))
        return;
    put_left(o, row, *n, true);
    for (size_t i = 0; i < o->right_count; i++)
        o->raw.columns[o->left_count + i].nulls[*n] = true;
    ++*n;
}

static status collect(struct loop_op *o, size_t *n)
{
    bool one = o->condition == NULL && wants_one(o);
    bool right_has_effects =
        o->op.node->right->raw_has_effects && o->op.node->right->kind != PLAN_MATERIALIZE;

    while (*n < o->candidates_max && o->left_at < batch_live_count(o->left)) {
        size_t row = batch_live_row(o->left, o->left_at);
        status st;

        if (UNLIKELY(has_read_enough(o)))
            break;
        if (wants_one(o) && o->matched[row]) {
            end_row(o);
            continue;
        }
        if (o->right == NULL && *n > 0 && right_has_effects)
            break;
        st = o->right == NULL ? advance_right(o, row) : STATUS_OK;
        if (!st_ok(st) && (*n == 0 || !is_row_error(st)))
            return st;
        if (!st_ok(st)) { /* the candidates so far may decide the row; else it fails again */
            st_clear(st);
            break;
        }
        if (o->right == NULL) {
            take_end(o, row, n);
            end_row(o);
            continue;
        }
        take_pairs(o, row, one, n);
        if (one && o->row_has_pair)
            end_row(o);
        else if (o->right_at >= batch_live_count(o->right))
            o->right = NULL; /* and in_row: the next batch of the same left row */
    }
    return STATUS_OK;
}

/* ---- filtering candidates ---- */

static struct batch pairs_among_candidates(struct loop_op *o)
{
    struct batch b = o->raw;

    if (!joins_kind(o, JOIN_LEFT) && !joins_kind(o, JOIN_ANTI))
        return b;
    b.selected = o->pairs;
    b.selected_count = 0;
    for (size_t at = 0; at < b.rows; at++)
        if (!o->is_end[at])
            o->pairs[b.selected_count++] = (uint16_t)at;
    return b;
}

/* Go through the candidates in order, and keep the join's output rows. `holding` are the pairs that
 * satisfy the condition. With `singly`, each pair is tested here, and only if it matters. */
static status select_output(struct loop_op *o, const struct batch *holding, bool singly)
{
    size_t count = 0, next = 0;
    status st = STATUS_OK;

    for (size_t at = 0; at < o->raw.rows && st_ok(st); at++) {
        bool *matched = &o->matched[o->origin[at]];
        bool  holds = next < batch_live_count(holding) && batch_live_row(holding, next) == at;

        next += holds;
        if (*matched && wants_one(o))
            continue;
        if (holds && singly)
            st = eval_condition(o->condition,
                                &(struct eval_row){.columns = o->raw.columns, .row = at},
                                o->op.rows, &holds);
        if (st_ok(st) && (o->is_end[at] ? !*matched : holds && !joins_kind(o, JOIN_ANTI)))
            o->kept[count++] = (uint16_t)at;
        *matched |= holds;
    }
    o->output = o->raw;
    o->output.selected = o->kept;
    o->output.selected_count = count;
    return op_defer_error(&o->op, st, count);
}

static status filter_candidates(struct loop_op *o, size_t count)
{
    struct batch pairs;
    status       st = STATUS_OK;

    o->raw.rows = count;
    o->output = pairs = pairs_among_candidates(o);
    if (o->condition != NULL && o->may_repeat && batch_live_count(&pairs) > 0)
        st = eval_filter(o->condition, &o->output, o->holding, o->op.rows);
    if (is_row_error(st) || !o->may_repeat) {
        st_clear(st);
        return select_output(o, &pairs, true);
    }
    TRY_RETURN(st);
    pairs = o->output;
    return joins_kind(o, JOIN_INNER) ? STATUS_OK : select_output(o, &pairs, false);
}

static status loop_next(struct op *op, const struct batch **out)
{
    struct loop_op *o = (struct loop_op *)op;

    while (!o->left_done) {
        size_t count = 0;

        if (o->left == NULL)
            TRY_RETURN(fetch_left(o));
        if (KNOB_HIT(JOIN_LOOKUP_ROWS_MIN, has_read_enough(o)))
            TRY_RETURN(try_hashing(o));
        if (UNLIKELY(op->next_vectors != NULL)) {
            status st = op_next(o->hashed, out);

            if (st != STATUS_NO_DATA)
                return st;
            TRY_RETURN(resume_loop(o));
        }
        TRY_RETURN(collect(o, &count));
        if (count == 0) {
            o->left = has_read_enough(o) ? o->left : NULL;
            continue;
        }
        TRY_RETURN(filter_candidates(o, count));
        *out = &o->output;
        if (batch_live_count(*out) > 0)
            return STATUS_OK;
        arena_reset(op->rows); /* frees the rejected pairs */
        TRY_RETURN(sql_check_interrupts(op->x->c));
    }
    return STATUS_NO_DATA;
}

const struct op_class op_nested_loop = {.size = sizeof(struct loop_op),
                                        .open = loop_open,
                                        .rewind = loop_rewind,
                                        .next = loop_next,
                                        .close = loop_close};
