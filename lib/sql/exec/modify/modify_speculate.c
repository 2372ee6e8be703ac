/* Speculation for rows whose BEFORE or INSTEAD OF triggers wait for other nodes
 * (write/speculation.h).
 *
 * Each attempt needs the same rows again. Usually they are a batch of the input. But an input with
 * side effects, such as a nextval() default, computes its rows one at a time. Such an input is
 * reset for each attempt: to the raw rows that an operator has buffered, to a row of VALUES, or to
 * the lines of COPY that were read ahead. */
#include "base/assert.h"
#include "sql/exec/modify/modify_internal.h"
#include "sql/exec/subplan_attempts.h"
#include "sql/sequence/sequence.h"
#include "sql/write/speculation.h"
#include "txn/speculate.h"

enum { CHAIN_MAX = 4, LINES_SIZE_MAX = 1 << 20 };

/* ---- which statements ---- */

/* Not for a statement with subplans inside a speculative item. It would continue after a miss, with
 * a subplan that the miss has interrupted. */
bool modify_may_speculate(const struct modify_op *o)
{
    const struct execution *x = o->op.x;

    return o->events != 0 && (x->plan->subplan_count == 0 || !txn_is_speculating(x->c->txn));
}

/* ---- the operator's own state ---- */

struct rows_work {
    struct speculative_work work;
    struct modify_op       *o;
    size_t                  kept_count;
    uint64_t                row_count;
    const struct batch     *batch; /* modify_speculate_batch() */
    size_t                  first;
    struct subplan_attempts subplans;
};

static void copy_counts(struct destination *d, bool saves)
{
    if (saves)
        d->counts_before = d->counts;
    else
        d->counts = d->counts_before;
}

static void copy_all_counts(struct modify_op *o, bool saves)
{
    copy_counts(&o->named, saves);
    for (const struct write_member *m = write_members(o->named.target); m != NULL; m = m->next)
        if (m->state != NULL)
            copy_counts(m->state, saves);
}

static void undo_rows(struct speculative_work *work)
{
    struct rows_work *w = CONTAINER_OF(work, struct rows_work, work);

    subplan_attempts_undo(&w->subplans);
    w->o->kept_count = w->kept_count;
    w->o->row_count = w->row_count;
    w->o->must_redo = false;
    copy_all_counts(w->o, false);
}

static status speculate(struct rows_work *w, size_t count, size_t *done)
{
    status st;

    w->work.is_in_command = true;
    w->kept_count = w->o->kept_count;
    w->row_count = w->o->row_count;
    w->o->rows_to_assign = 0;
    copy_all_counts(w->o, true);
    subplan_attempts_begin(&w->subplans, w->o->op.x);
    st = speculation_run(w->o->op.x->writes, &w->work, count, done);
    subplan_attempts_end(&w->subplans);
    return st;
}

/* ---- the rows of a batch ---- */

static status run_batch_row(struct speculative_work *work, size_t position)
{
    const struct rows_work *w = CONTAINER_OF(work, struct rows_work, work);

    modify_end_row(w->o);
    return modify_row(w->o, w->batch, batch_live_row(w->batch, w->first + position));
}

status modify_speculate_batch(struct modify_op *o, const struct batch *b, size_t *position)
{
    for (;;) {
        struct rows_work w = {{run_batch_row, undo_rows, true}, o, .batch = b, .first = *position};
        size_t           window = speculation_window(o->op.x->writes), done;
        size_t           count = MIN(window, batch_live_count(b) - *position);

        if (count < SPECULATED_ITEMS_MIN)
            return STATUS_OK;
        TRY_RETURN(speculate(&w, count, &done));
        *position += done;
    }
}

/* ---- the lines of COPY ---- */

struct line {
    uint64_t number;
    datum   *values;
    bool    *nulls;
};

/* A read-ahead buffer between the execution and its feed. */
struct lines_ahead {
    struct row_feed   feed, *source;
    struct execution *x;
    struct arena     *arena;
    struct line      *lines;
    size_t            count, capacity, at;
    status            end;        /* the source's status after these lines */
    bool              is_earlier; /* the current row is one of them */
};

static status next_line(struct row_feed *feed)
{
    struct lines_ahead        *l = CONTAINER_OF(feed, struct lines_ahead, feed);
    const struct eval_context *eval = &l->x->eval;
    status                     st = STATUS_OK;

    l->is_earlier = l->at < l->count;
    if (l->is_earlier) {
        const struct line *line = &l->lines[l->at++];

        memcpy((datum *)(uintptr_t)eval->params, line->values, eval->param_count * sizeof(datum));
        memcpy((bool *)(uintptr_t)eval->param_nulls, line->nulls, eval->param_count);
        feed->line = line->number;
    } else {
        l->source->must_count = feed->must_count;
        st = st_ok(l->end) ? l->source->next(l->source) : status_copy(l->end);
        feed->line = l->source->line;
    }
    feed->rows_to_come = l->count - l->at + l->source->rows_to_come;
    return st;
}

static void keep_line(struct lines_ahead *l)
{
    const struct eval_context *eval = &l->x->eval;
    struct line line = {l->source->line, ARENA_ARRAY(l->arena, datum, eval->param_count + 1),
                        ARENA_ARRAY(l->arena, bool, eval->param_count + 1)};

    for (size_t i = 0; i < eval->param_count; i++) {
        line.nulls[i] = eval->param_nulls[i];
        if (!line.nulls[i])
            line.values[i] = datum_copy(l->arena, type_by_oid(l->x->plan->query->param_types[i]),
                                        eval->params[i]);
    }
    ARENA_GROW(l->arena, l->lines, l->count, l->capacity);
    l->lines[l->count++] = line;
}

/* Returns the number of buffered lines. With WHERE, the source computes defaults, which must not be
 * computed ahead. */
static size_t MAY_YIELD read_lines(struct modify_op *o, size_t window)
{
    struct execution   *x = o->op.x;
    struct lines_ahead *l = o->lines;
    uint64_t            calls = sequence_calls(x->c->sequences);

    if (l == NULL) {
        l = o->lines = ARENA_NEW(x->arena, struct lines_ahead);
        *l = (struct lines_ahead){*x->feed, x->feed, x,
                                  .arena = arena_new(arena_heap(x->arena), &x->account)};
        l->feed.next = next_line;
        x->feed = &l->feed;
    }
    if (l->at < l->count)
        return l->count - l->at;
    arena_reset(l->arena);
    l->lines = NULL;
    l->count = l->capacity = l->at = 0;
    while (st_ok(l->end) && l->count < window && arena_size(l->arena) < LINES_SIZE_MAX &&
           calls == sequence_calls(x->c->sequences) && st_ok(l->end = l->source->next(l->source)))
        keep_line(l);
    return l->count;
}

uint64_t modify_end_lines(struct modify_op *o)
{
    struct lines_ahead *l = o->lines;

    if (l == NULL)
        return 0;
    o->op.x->feed = l->source;
    o->lines = NULL;
    st_clear(l->end);
    arena_free(l->arena);
    return l->is_earlier ? l->feed.line : 0;
}

/* ---- an input that computes one row at a time ---- */

struct input_work {
    struct rows_work rows;
    /* From the input down to the operator that has the rows. */
    struct link {
        struct op      *op;
        struct op_stats stats;
        uint64_t        raw_rows;
    } chain[CHAIN_MAX];
    size_t length;
    enum { BUFFERED_ROWS, VALUES_ROWS, COPY_LINES } kind;
    size_t start; /* the operator's buffered or remaining rows, or the next line */
};

/* Returns the number of rows that can be replayed. */
static size_t MAY_YIELD find_rows(struct input_work *w, size_t window)
{
    struct modify_op *o = w->rows.o;

    for (struct op *op = o->op.left; w->length < CHAIN_MAX; op = op->left) {
        enum plan_kind kind = op->node->kind;

        if (kind == PLAN_LOCK_ROWS)
            break;
        w->chain[w->length++] = (struct link){op, op->stats, op->raw_rows};
        if (op->input_left > 0)
            return w->start = op->input_left;
        if (!st_ok(op->failure))
            break;
        if (kind == PLAN_VALUES_SCAN && values_come_singly(op)) {
            w->kind = VALUES_ROWS;
            return w->start = op_rows_to_come(op);
        }
        if (kind == PLAN_RESULT && op->left == NULL && op->x->feed != NULL) {
            size_t count = read_lines(o, window);

            w->kind = COPY_LINES;
            w->start = o->lines->at;
            return count;
        }
        if ((kind != PLAN_RESULT && kind != PLAN_SUBQUERY_SCAN) || op->left == NULL)
            break;
    }
    return 0;
}

/* With a filter, the rows may run out before the items do. */
static status run_input_row(struct speculative_work *work, UNUSED size_t position)
{
    struct modify_op   *o = CONTAINER_OF(work, struct rows_work, work)->o;
    const struct batch *b;
    status              st = op_next(o->op.left, &b);

    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    ASSERT(batch_live_count(b) == 1);
    arena_reset(o->op.rows);
    return modify_row(o, b, batch_live_row(b, 0));
}

static void undo_input(struct speculative_work *work)
{
    const struct input_work *w = CONTAINER_OF(work, struct input_work, rows.work);
    struct op               *last = w->chain[w->length - 1].op;

    undo_rows(work);
    for (const struct link *k = w->chain; k < w->chain + w->length; k++) {
        st_clear(k->op->failure);
        k->op->failure = STATUS_OK;
        k->op->stats = k->stats;
        k->op->raw_rows = k->raw_rows;
    }
    if (w->kind == BUFFERED_ROWS) {
        last->input_left = w->start;
        last->failure = STATUS_NO_DATA;
    } else if (w->kind == VALUES_ROWS) {
        values_go_back(last, w->start);
    } else {
        w->rows.o->lines->at = w->start;
    }
}

/* An operator with buffered rows must not fetch others meanwhile. So its input is made to report
 * its end after them. */
static status speculate_input(struct input_work *w, size_t count)
{
    struct op *last = w->chain[w->length - 1].op;
    status     deferred = last->failure, st;

    last->failure = w->kind == BUFFERED_ROWS ? STATUS_NO_DATA : STATUS_OK;
    st = speculate(&w->rows, count, &(size_t){0});
    st_clear(last->failure);
    last->failure = deferred;
    return st;
}

status modify_speculate_input(struct modify_op *o)
{
    for (;;) {
        struct input_work w = {.rows = {{run_input_row, undo_input, true}, .o = o}};
        size_t            window = speculation_window(o->op.x->writes);
        size_t            count = window > 0 ? find_rows(&w, window) : 0;

        if (count < SPECULATED_ITEMS_MIN)
            return STATUS_OK;
        TRY_RETURN(speculate_input(&w, MIN(count, window)));
    }
}
