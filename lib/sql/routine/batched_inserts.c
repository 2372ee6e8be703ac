/* Batches the inserts of row triggers whose functions only compute values and insert them.
 *
 * Such an INSERT does not run immediately. Its values are recorded, and later become the rows of
 * one insert, as in COPY. So the function must have no other effect in between. A call that
 * attempts one has had no effect yet: it is aborted, and the trigger fires again for that row
 * without batching. */
#include "sql/exec/pipelined_insert.h"
#include "base/hmap.h"
#include "env/env.h"
#include "sql/bind/walk.h"
#include "sql/catalog/trigger.h"
#include "sql/func/sysinfo/clock.h"
#include "sql/plan/node.h"
#include "sql/routine/internal.h"
#include "sql/sequence/sequence.h"
#include "sql/write/trigger_batch.h"

enum { RECORDED_SIZE_MAX = 1 << 20, INSERTS_MAX = 16 };

struct recorded {
    datum               *values;
    bool                *nulls;
    uint64_t             tag;
    size_t               turn;  /* its position among the rows of all inserts */
    uint64_t             calls; /* sequence_calls() at that time */
    struct clock_reading clock; /* only if the statement reads it */
};

/* One INSERT of a compiled function. Each trigger, and so each partition, has its own compiled
 * function. */
struct insert {
    struct insert  *next;
    struct routine *routine; /* an owned reference */
    struct nested  *statement;
    const char     *place;  /* of the statement in the body, for CONTEXT */
    struct runner   runner; /* keeps the plan */
    struct insert
        *leader; /* collects its rows: itself, or an equal insert. NULL: it cannot be batched */
    /* Used only in a leader. */
    struct trigger_call  call;
    struct row_feed      feed;
    struct recorded     *rows;
    size_t               count, capacity, fed, fed_end;
    size_t               count_before; /* before the running call */
    bool                 has_begun, is_drained, reads_clock;
    struct clock_reading clock; /* of the row that was fed last */
};

/* Invariant: the footprints of the leaders do not overlap. */
struct recorded_inserts {
    struct arena  *arena;
    struct insert *all;
    struct umap    by_statement;
    struct insert *leaders[INSERTS_MAX];
    size_t         leader_count;
};

/* Of one frame. */
struct recording {
    struct trigger_batch  *batch;
    struct trigger_series *firings;
    bool                   has_given_up;
};

status recording_give_up(struct recording *s)
{
    s->has_given_up = true;
    return status_new(ST_INTERNAL, "the trigger must fire for each row alone");
}

/* ---- the statements ---- */

static status next_row(struct row_feed *feed)
{
    struct insert *x = CONTAINER_OF(feed, struct insert, feed);
    struct runner *r = &x->runner;

    x->is_drained = x->fed == x->fed_end;
    if (x->is_drained)
        return STATUS_NO_DATA;
    memcpy(r->params, x->rows[x->fed].values, r->param_count * sizeof *r->params);
    memcpy(r->param_nulls, x->rows[x->fed].nulls, r->param_count);
    x->clock = x->rows[x->fed].clock;
    feed->line = x->rows[x->fed].tag;
    feed->rows_to_come = x->fed_end - ++x->fed;
    return STATUS_OK;
}

/* The rows reserve their sequence values together, so they must all name the same sequence. */
static bool may_name_sequence(const struct bind_variables *variables)
{
    for (size_t i = 0; variables != NULL && i < variables->count; i++)
        if (variables->used[i].type == OID_REGCLASS)
            return true;
    return false;
}

static bool same_shape(const struct record_shape *x, const struct record_shape *y)
{
    bool same = x == NULL || y == NULL ? x == y : x->count == y->count;

    for (size_t i = 0; same && x != NULL && i < x->count; i++)
        same = x->types[i] == y->types[i] && strcmp(x->names[i], y->names[i]) == 0;
    return same;
}

/* The row types of two partitions. */
struct retyping {
    uint32_t from, to;
};

static enum walk_step retype(struct expr **place, UNUSED int depth, void *ctx)
{
    const struct retyping *r = ctx;
    struct expr           *e = *place;

    if (e->type == r->from && e->kind == EXPR_PARAM)
        e->type = r->to;
    return e->kind == EXPR_CALL && strcmp(e->call.fn->name, "pg_typeof") == 0 ? WALK_STOP
                                                                              : WALK_INTO;
}

static bool computes_alike(struct arena *a, struct retyping r, const struct expr *x,
                           const struct expr *y)
{
    struct expr *copy = expr_copy_deep(a, y);

    return walk_expr(&copy, 0, &(struct walker){.expr = retype, .ctx = &r}) && expr_equal(x, copy);
}

/* Whether two plans do the same with NEW or OLD as a whole, although these have different types. */
static bool plans_alike(struct arena *a, struct retyping r, const struct plan_node *x,
                        const struct plan_node *y)
{
    bool same = x->left->output_count == y->left->output_count &&
                x->modify->assignment_count == y->modify->assignment_count;

    for (size_t i = 0; same && i < x->left->output_count; i++)
        same = computes_alike(a, r, x->left->outputs[i], y->left->outputs[i]);
    for (size_t i = 0; same && i < x->modify->assignment_count; i++)
        same =
            computes_alike(a, r, x->modify->assignments[i].value, y->modify->assignments[i].value);
    return same;
}

/* Whether the leader's plan can take the rows of `y`, whose call is running. */
static bool is_equal(const struct frame *f, const struct insert *leader, const struct insert *y)
{
    const struct planned *p = leader->runner.planned, *q = y->runner.planned;
    struct retyping       r = {f->trigger->shape->type, leader->call.shape->type};
    bool same = leader->routine->oid == y->routine->oid && strcmp(leader->place, y->place) == 0 &&
                slice_eq(leader->statement->shown, y->statement->shown) &&
                leader->runner.param_count == y->runner.param_count;

    for (size_t i = 0; same && i < y->runner.param_count; i++) {
        const struct variable *v = &p->variables->used[i], *w = &q->variables->used[i];

        same = v->typmod == w->typmod && v->collation == w->collation &&
               same_shape(v->shape, w->shape);
        if (same && v->type != w->type)
            same = v->type == r.to && w->type == r.from &&
                   same_shape(leader->call.shape, f->trigger->shape) &&
                   plans_alike(f->arena, r, p->plan->root, q->plan->root);
    }
    return same;
}

static void find_leader(const struct frame *f, struct trigger_batch *b, struct insert *x)
{
    struct recorded_inserts *all = b->inserts;
    const struct plan       *plan = x->runner.planned->plan;
    const struct table_desc *target = plan->root->modify->layout->desc;
    struct footprint         own = {0};

    for (size_t i = 0; x->leader == NULL && i < all->leader_count; i++)
        if (is_equal(f, all->leaders[i], x))
            x->leader = all->leaders[i];
    if (x->leader != NULL || all->leader_count == INSERTS_MAX)
        return;
    footprint_add_statement(f->c->catalog, all->arena, &own, target, plan->query);
    if (!footprint_add_keys(f->c->catalog, all->arena, &own, target) ||
        footprints_conflict(&own, &b->footprint) || footprints_conflict(&own, &b->own))
        return;
    footprint_add_all(all->arena, &b->footprint, &own);
    x->call = *f->trigger;
    x->call.schema_name = arena_strdup(all->arena, x->call.schema_name);
    x->call.old_row = x->call.new_row = SLICE_EMPTY;
    x->call.frame = NULL;
    x->leader = all->leaders[all->leader_count++] = x;
}

static struct insert *add_insert(struct frame *f, struct trigger_batch *b, struct nested *n)
{
    struct insert *x;

    if (b->inserts == NULL) {
        struct arena *a = arena_new(env_heap(f->c->env), f->c->account);

        b->inserts = ARENA_NEW(a, struct recorded_inserts);
        b->inserts->arena = a;
        umap_init(&b->inserts->by_statement, arena_heap(a));
    }
    x = ARENA_NEW(b->inserts->arena, struct insert);
    x->next = b->inserts->all;
    x->routine = f->routine;
    x->routine->private->references++;
    x->statement = n;
    x->place = f->describe(f->self, b->inserts->arena);
    x->feed.next = next_row;
    umap_put(&b->inserts->by_statement, (uintptr_t)n, x);
    return b->inserts->all = x;
}

/* Only an open execution can report what its function calls do. */
static status open_insert(struct frame *f, struct trigger_batch *b, struct insert *x)
{
    const struct prepared *p = x->statement->prepared;
    bool                   joins_rows;
    status                 st;

    b->steps++;
    TRY_RETURN(nested_plan(f, x->statement, false, &x->runner));
    if (p->has_rows || !plan_inserts_one_row(p->planned->plan) ||
        planned_depends_on_values(p->planned) || may_name_sequence(p->planned->variables))
        return STATUS_OK;
    x->runner.feed = &x->feed;
    st = runner_open(&x->runner);
    joins_rows = st_ok(st) && execution_joins_rows(x->runner.execution);
    x->reads_clock = joins_rows && execution_reads_clock(x->runner.execution);
    runner_stop(&x->runner);
    if (joins_rows)
        find_leader(f, b, x);
    return st;
}

/* ---- recording ---- */

/* The inserts run in the order of their last rows, so that lastval() reflects the last insert. */
static void put_last(struct recorded_inserts *all, struct insert *leader)
{
    for (size_t i = 0; i + 1 < all->leader_count; i++) {
        if (all->leaders[i] != leader)
            continue;
        all->leaders[i] = all->leaders[i + 1];
        all->leaders[i + 1] = leader;
    }
}

static status record_row(struct frame *f, struct recording *s, struct insert *x)
{
    const struct planned *p = x->runner.planned;
    struct arena         *a = s->batch->inserts->arena;
    struct insert        *leader = x->leader;
    size_t                count = x->runner.param_count;
    struct recorded       row = {ARENA_ARRAY(a, datum, count),
                                 ARENA_ARRAY(a, bool, count),
                                 s->batch->tag,
                                 s->batch->row_count,
                           f->c->sequences != NULL ? sequence_calls(f->c->sequences) : 0,
                           leader->reads_clock ? sql_clock_record(f->c)
                                                     : (struct clock_reading){0}};
    bool                  fits;

    TRY_RETURN(nested_read(f, x->statement, p, row.values, row.nulls, &fits));
    if (!fits)
        return recording_give_up(s);
    for (size_t i = 0; i < count; i++)
        if (!row.nulls[i])
            row.values[i] = datum_copy(a, type_by_oid(p->variables->used[i].type), row.values[i]);
    TRY_RETURN(arena_check(a));
    ARENA_GROW(a, leader->rows, leader->count, leader->capacity);
    leader->rows[leader->count++] = row;
    put_last(s->batch->inserts, leader);
    s->batch->row_count++;
    return STATUS_OK;
}

status recording_add(struct frame *f, struct nested *n, struct nested_run *run)
{
    struct recording              *s = f->private->recording;
    const struct recorded_inserts *all = s->batch->inserts;
    struct insert *x = all != NULL ? umap_get(&all->by_statement, (uintptr_t)n) : NULL;

    if (s->has_given_up || n->is_dynamic || !statement_is(nested_node(n), STATEMENT_INSERT) ||
        (all != NULL && arena_size(all->arena) > RECORDED_SIZE_MAX))
        return recording_give_up(s);
    if (x == NULL) {
        status st;

        x = add_insert(f, s->batch, n);
        f->private->recording = NULL;
        st = open_insert(f, s->batch, x);
        f->private->recording = s;
        TRY_RETURN(st);
    }
    if (x->leader == NULL)
        return recording_give_up(s);
    run->row_count = 1;
    return record_row(f, s, x);
}

/* Keep or discard the rows of the call that has ended. */
static void end_call(const struct recording *s)
{
    const struct recorded_inserts *all = s->batch->inserts;

    for (size_t i = 0; all != NULL && i < all->leader_count; i++) {
        struct insert *x = all->leaders[i];

        if (s->has_given_up)
            x->count = x->count_before;
        x->count_before = x->count;
    }
}

static status record_call(struct frame *f, struct recording *s)
{
    status st = f->routine->private->language->call(f);

    end_call(s);
    if (!s->has_given_up) {
        s->firings->done++;
        return st;
    }
    st_clear(st);
    return STATUS_OK;
}

/* One frame serves all calls, and their results are not needed. */
static status record_calls(struct frame *f, struct recording *s)
{
    SCOPED(arena) struct arena *of_call = arena_new(arena_heap(f->arena), f->c->account);
    const struct frame          before = *f;
    struct trigger_call         call = *f->trigger;
    status                      st = STATUS_OK;

    f->arena = f->private->result->arena = of_call;
    f->trigger = &call;
    while (st_ok(st) && !s->has_given_up && s->firings->done < s->firings->count) {
        call.old_row = s->firings->rows[s->firings->done].old_row;
        call.new_row = s->firings->rows[s->firings->done].new_row;
        arena_reset(of_call);
        st = sql_maybe_yield(f->c);
        if (st_ok(st))
            st = record_call(f, s);
    }
    f->trigger = before.trigger;
    f->arena = before.arena;
    return st;
}

static status record(struct frame *f, void *recording)
{
    struct recording *s = recording;
    status            st;

    f->private->recording = s;
    st = s->firings->count > 1 ? record_calls(f, s) : record_call(f, s);
    f->private->recording = NULL;
    return st;
}

status routine_call_batched(struct sql_context *c, const struct trigger_call *trigger,
                            struct trigger_series *series, struct trigger_batch *batch,
                            struct arena *a, slice *out)
{
    struct recording    s = {.batch = batch, .firings = series};
    struct invocation   call = {.trigger = trigger, .body = record, .body_arg = &s};
    struct routine_use  use = {.oid = trigger->trigger->function_oid,
                               .table_oid = trigger->trigger->oid};
    struct frame_result result = {.arena = a};

    series->done = 0;
    TRY_RETURN(cache_routine(c, &use, &call.routine));
    if (call.routine->desc->returns_set || txn_is_read_only(c->txn))
        return STATUS_OK;
    TRY_RETURN(frame_run(c, &call, &result));
    *out = result.null || series->count > 1 ? SLICE_EMPTY : result.value.s;
    return STATUS_OK;
}

/* ---- inserting ---- */

/* The frame has the role and the settings of the function. */
static status insert_rows(struct frame *f, void *insert)
{
    struct insert        *x = insert;
    struct runner        *r = &x->runner;
    struct recorded_clock outer = f->c->routine_state->clock;
    status                st;

    TRY_RETURN(frame_step(f));
    x->has_begun = true;
    st = execution_open_fed(f->c, r->planned->plan, r->params, r->param_nulls, r->param_count,
                            &r->account, &x->feed, &r->execution);
    if (x->reads_clock)
        f->c->routine_state->clock = (struct recorded_clock){f, &x->clock};
    if (st_ok(st))
        st = runner_drain(r, 0, NULL, NULL);
    f->c->routine_state->clock = outer;
    runner_stop(r);
    return st_ok(st) ? st : status_add_context(nested_blame(x->statement, st), "%s", x->place);
}

/* Whether the error of an earlier insert should replace this one. */
static bool may_replace(status later)
{
    return nested_may_catch(later) && status_code(later) != ST_OUT_OF_MEMORY &&
           status_code(later) != ST_LOCK_NOT_AVAILABLE;
}

/* Insert the leader's rows from `first` up to, but excluding, `end`. *failed is the statement that
 * caused an error. */
static status insert_some(struct sql_context *c, struct trigger_batch *b, struct insert *x,
                          size_t first, size_t end, const struct insert **failed)
{
    struct invocation call = {
        .routine = x->routine, .trigger = &x->call, .body = insert_rows, .body_arg = x};
    status st;

    x->fed = first;
    x->fed_end = end;
    x->has_begun = false;
    x->feed.failed_line = 0;
    b->steps++;
    b->has_written = true;
    st = frame_run(c, &call, &(struct frame_result){0});
    *failed = !st_ok(st) && x->has_begun ? x : NULL;
    return st;
}

static status insert_by_table(struct sql_context *c, struct trigger_batch *b,
                              const struct insert **failed)
{
    for (size_t i = 0; i < b->inserts->leader_count; i++) {
        struct insert *x = b->inserts->leaders[i];

        if (x->count > 0)
            TRY_RETURN(insert_some(c, b, x, 0, x->count, failed));
    }
    return STATUS_OK;
}

/* The triggering statement has continued past the failing row, and may have consumed sequence
 * values for later rows. */
static status insert_in_order(struct sql_context *c, struct trigger_batch *b,
                              const struct insert **failed)
{
    size_t   next[INSERTS_MAX] = {0};
    uint64_t calls = sequence_calls(c->sequences);

    for (size_t turn = 0; turn < b->row_count; turn++) {
        for (size_t i = 0; i < b->inserts->leader_count; i++) {
            struct insert *x = b->inserts->leaders[i];
            status         st;

            if (next[i] == x->count || x->rows[next[i]].turn != turn)
                continue;
            st = insert_some(c, b, x, next[i], next[i] + 1, failed);
            if (!st_ok(st)) {
                sequence_rewind_between(c->sequences, x->rows[next[i]].calls, calls);
                return st;
            }
            next[i]++;
        }
    }
    return STATUS_OK;
}

/* After an error, roll back and insert the rows in their original order, so that the right row
 * fails. */
static status insert_after_mark(struct sql_context *c, struct trigger_batch *b,
                                const struct undo_mark *mark, const struct insert **failed)
{
    uint64_t calls = sequence_pin(c->sequences);
    status   st = insert_by_table(c, b, failed);

    if (!st_ok(st))
        sequence_rewind(c->sequences, calls);
    sequence_unpin(c->sequences);
    if (st_ok(st))
        return st;
    if (may_replace(st)) {
        st_clear(st);
        *failed = NULL;
        st = undo_to(c, mark, UNDO_PIPELINED);
        if (st_ok(st))
            st = insert_in_order(c, b, failed);
    }
    sequence_return_unused(c, c->executions, st);
    return st;
}

static status insert_exactly(struct sql_context *c, struct trigger_batch *b,
                             const struct insert **failed)
{
    struct txn_nest  nest;
    struct undo_mark mark;
    status           st;

    TRY_RETURN(txn_nest_begin(c->txn, false, &nest));
    st = undo_set_mark(c, UNDO_PIPELINED, &mark);
    if (st_ok(st)) {
        status released;

        st = insert_after_mark(c, b, &mark, failed);
        released = undo_release(c, &mark);
        if (st_ok(st))
            st = released;
        else
            st_clear(released);
    }
    txn_nest_end(c->txn, &nest);
    return st;
}

/* A foreign key action may be running. */
static status insert_all(struct sql_context *c, struct trigger_batch *b,
                         const struct insert **failed)
{
    struct maintenance maintenance = c->maintenance;
    status             st;

    c->maintenance = (struct maintenance){0};
    st = c->sequences != NULL && b->row_count > 0 ? insert_exactly(c, b, failed)
                                                  : insert_by_table(c, b, failed);
    c->maintenance = maintenance;
    return st;
}

static void forget_inserts(struct trigger_batch *b)
{
    for (struct insert *x = b->inserts->all; x != NULL; x = x->next) {
        runner_deinit(&x->runner);
        routine_unref(x->routine);
    }
    umap_deinit(&b->inserts->by_statement);
    arena_free(b->inserts->arena);
    b->inserts = NULL;
    b->footprint = (struct footprint){0};
    b->row_count = 0;
}

status routine_run_batch(struct sql_context *c, struct trigger_batch *b, status later)
{
    const struct insert *failed = NULL;
    status st = st_ok(later) || may_replace(later) ? insert_all(c, b, &failed) : STATUS_OK;

    if (failed != NULL)
        b->failed_tag = failed->is_drained || failed->feed.failed_line != 0
                            ? failed->feed.failed_line
                            : failed->feed.line;
    if (!st_ok(st) && st_ok(b->failure))
        b->failure = status_copy(st);
    if (failed == NULL && !st_ok(later)) {
        st_clear(st);
        st = later;
    } else {
        st_clear(later);
    }
    forget_inserts(b);
    return st;
}
