/* The firings of an AFTER trigger whose function only computes values and inserts them.
 *
 * One frame calls the body for row after row. Its INSERT does not run: the values are recorded, and in the
 * end they are the rows of one insert, as in COPY. So nothing else may happen meanwhile. A call that
 * tries anything else has had no effect yet. It is given up, and the trigger fires for its row alone. */
#include "sql/exec/series.h"
#include "sql/catalog/trigger.h"
#include "sql/routine/internal.h"

enum { RECORDED_SIZE_MAX = 1 << 20 };

struct recorded {
    datum *values;
    bool  *nulls;
};

struct recording {
    struct row_feed  feed;
    struct arena    *arena;
    struct nested   *statement; /* NULL before the first */
    const char      *place;     /* of that statement in the body, for CONTEXT */
    struct runner    runner;    /* it has one if it has a statement */
    struct recorded *rows;
    size_t           count, capacity, fed;
    bool             has_given_up;
};

status recording_give_up(struct recording *s)
{
    s->has_given_up = true;
    return status_new(ST_INTERNAL, "the trigger must fire for each row alone");
}

/* ---- recording ---- */

static status next_row(struct row_feed *feed)
{
    struct recording *s = CONTAINER_OF(feed, struct recording, feed);
    struct runner    *r = &s->runner;

    if (s->fed == s->count)
        return STATUS_NO_DATA;
    memcpy(r->params, s->rows[s->fed].values, r->param_count * sizeof *r->params);
    memcpy(r->param_nulls, s->rows[s->fed].nulls, r->param_count);
    feed->rows_to_come = s->count - ++s->fed;
    return STATUS_OK;
}

/* The rows take the values of a sequence together, so they must all name the same one. */
static bool may_name_sequence(const struct bind_variables *variables)
{
    for (size_t i = 0; variables != NULL && i < variables->count; i++)
        if (variables->used[i].type == OID_REGCLASS)
            return true;
    return false;
}

static status open_insert(struct frame *f, struct recording *s, struct nested *n)
{
    const struct planned *p;

    s->statement = n;
    s->place = f->describe(f->self, s->arena);
    TRY_RETURN(nested_plan(f, n, false, &s->runner));
    p = n->prepared->planned;
    if (n->prepared->has_rows || !plan_is_plain_insert(p->plan) || may_name_sequence(p->variables))
        return recording_give_up(s);
    s->runner.feed = &s->feed;
    TRY_RETURN(runner_open(&s->runner));
    return execution_joins_rows(s->runner.execution) ? STATUS_OK : recording_give_up(s);
}

static status record_row(struct frame *f, struct recording *s)
{
    const struct planned *p = s->runner.planned;
    size_t                count = s->runner.param_count;
    struct recorded row = {ARENA_ARRAY(s->arena, datum, count), ARENA_ARRAY(s->arena, bool, count)};
    bool            fits;

    TRY_RETURN(nested_read(f, s->statement, p, row.values, row.nulls, &fits));
    if (!fits)
        return recording_give_up(s);
    for (size_t i = 0; i < count; i++)
        if (!row.nulls[i])
            row.values[i] =
                datum_copy(s->arena, type_by_oid(p->variables->used[i].type), row.values[i]);
    TRY_RETURN(arena_check(s->arena));
    ARENA_GROW(s->arena, s->rows, s->count, s->capacity);
    s->rows[s->count++] = row;
    return STATUS_OK;
}

status recording_add(struct frame *f, struct nested *n, struct nested_run *run)
{
    struct recording *s = f->private->recording;

    if (s->has_given_up || n->is_dynamic || !statement_is(nested_node(n), STATEMENT_INSERT) ||
        (s->statement != NULL && s->statement != n) || arena_size(s->arena) > RECORDED_SIZE_MAX)
        return recording_give_up(s);
    if (s->statement == NULL) {
        status st;

        f->private->recording = NULL;
        st = open_insert(f, s, n);
        f->private->recording = s;
        TRY_RETURN(st);
    }
    run->row_count = 1;
    return record_row(f, s);
}

/* ---- running ---- */

static status record_calls(struct frame *f, struct recording *s, struct trigger_call *call,
                           struct trigger_series *firings)
{
    for (; firings->done < firings->count; firings->done++) {
        size_t count = s->count;
        status st = sql_turn(f->c);

        call->old_row = firings->rows[firings->done].old_row;
        call->new_row = firings->rows[firings->done].new_row;
        arena_reset(f->arena);
        if (st_ok(st))
            st = f->routine->private->language->call(f);
        if (s->has_given_up) {
            s->count = count;
            st_clear(st);
            break;
        }
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

/* `later` is the result of the calls, and is taken over. The error of an insert has come before it. */
static status insert_rows(struct recording *s, status later)
{
    status st;

    if (s->count == 0 ||
        (!st_ok(later) && (!nested_may_catch(later) || status_code(later) == ST_OUT_OF_MEMORY ||
                           status_code(later) == ST_LOCK_NOT_AVAILABLE)))
        return later;
    st = runner_drain(&s->runner, 0, NULL, NULL);
    if (st_ok(st))
        return later;
    st_clear(later);
    return status_add_context(nested_blame(s->statement, st), "%s", s->place);
}

status recording_run(struct frame *f, struct trigger_series *firings)
{
    SCOPED(arena) struct arena *recorded = arena_new(arena_heap(f->arena), f->c->account);
    SCOPED(arena) struct arena *of_call = arena_new(arena_heap(f->arena), f->c->account);
    const struct frame          before = *f;
    struct trigger_call         call = *f->trigger;
    struct recording            s = {.feed.next = next_row, .arena = recorded};
    status                      st;

    f->arena = f->private->result->arena = of_call;
    f->trigger = &call;
    f->private->recording = &s;
    st = record_calls(f, &s, &call, firings);
    f->private->recording = NULL;
    f->trigger = before.trigger;
    f->arena = before.arena;
    st = insert_rows(&s, st);
    if (s.statement != NULL)
        runner_deinit(&s.runner);
    return st;
}
