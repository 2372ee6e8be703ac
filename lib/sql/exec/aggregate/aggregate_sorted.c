/* Streaming aggregation of rows that are sorted by their keys. One group is open at a time. Its
 * keys are in the next row of the raw columns, called `n` below. */
#include "sql/eval/vector/loops.h"
#include "sql/exec/aggregate/aggregate_internal.h"
#include "sql/exec/limit.h"
#include "sql/types/order.h"

static bool is_open_key(struct agg_op *o, size_t n, size_t key, datum value, bool null)
{
    const struct column *c = &o->raw.columns[key];

    if (o->carried[key])
        return true;
    if (null || c->nulls[n])
        return null == c->nulls[n];
    return value_compare(&o->op.x->account, o->key_shape.types[key], c->values[n], value) == 0;
}

static void open_sorted_group(struct agg_op *o, size_t n, char *states, size_t row)
{
    for (size_t i = 0; i < o->group_count; i++) {
        struct column *c = &o->raw.columns[i];

        c->nulls[n] = vector_is_null(&o->keys[i], row);
        if (o->keys[i].form == VECTOR_INTS && o->key_shape.types[i]->datum_kind == DATUM_INT) {
            c->values[n].i = o->keys[i].ints[row];
            continue;
        }
        c->values[n] = c->nulls[n] ? (datum){0} : vector_value(&o->keys[i], row, o->scratch);
        if (o->key_shape.is_slice[i] && !c->nulls[n])
            c->values[n].s = arena_copy(o->sorted, c->values[n].s);
    }
    o->current = states;
}

static status end_sorted_group(struct agg_op *o, size_t *n)
{
    TRY_RETURN(agg_finish_group(o, o->sorted, o->current, 0, *n));
    o->current = NULL;
    ++*n;
    return STATUS_OK;
}

static void mark_changes(struct agg_op *o, size_t key)
{
    struct live_rows   live = o->input.live;
    const struct type *type = o->key_shape.types[key];
    struct vector     *v = &o->keys[key];
    bool               is_int = v->form == VECTOR_INTS ||
                  (type->datum_kind == DATUM_INT && vector_to_ints(v, live, o->scratch));

    if (is_int && v->nulls == NULL && live.selected == NULL) {
        const int64_t *ints = v->ints;
        bool          *starts = o->starts;

        for (size_t i = 1; i < live.count; i++)
            starts[i] |= ints[i] != ints[i - 1];
        return;
    }
    if (!is_int)
        vector_to_datums(v, live, o->scratch);
    for (size_t i = 1; i < live.count; i++) {
        size_t row = live_row(live, i), before = live_row(live, i - 1);

        if (v->nulls != NULL && (v->nulls[row] || v->nulls[before]))
            o->starts[i] |= v->nulls[row] != v->nulls[before];
        else if (is_int)
            o->starts[i] |= v->ints[row] != v->ints[before];
        else if (!o->starts[i])
            o->starts[i] =
                value_compare(&o->op.x->account, type, v->datums[before], v->datums[row]) != 0;
    }
}

static void find_starts(struct agg_op *o, size_t n)
{
    size_t first = live_row(o->input.live, 0);

    o->starts = ARENA_ARRAY(o->scratch, bool, o->input.live.count);
    o->starts[0] = o->current == NULL;
    for (size_t i = 0; i < o->group_count; i++) {
        bool null = vector_is_null(&o->keys[i], first);

        if (o->carried[i])
            continue;
        if (!o->starts[0])
            o->starts[0] = !is_open_key(
                o, n, i, null ? (datum){0} : vector_value(&o->keys[i], first, o->scratch), null);
        mark_changes(o, i);
    }
}

/* The failing row may begin a new group, in which case the previous group is complete. */
static status fail_sorted(struct agg_op *o, size_t *n)
{
    struct eval_row row = {.columns = o->cut.columns, .row = o->failing_row};
    bool            is_same = true;

    for (size_t i = 0; o->current != NULL && is_row_error(o->failure) && i < o->group_count; i++) {
        datum value;
        bool  null;

        TRY_RETURN(eval_one(o->groups[i].eval, &row, o->scratch, &value, &null));
        is_same = is_same && is_open_key(o, *n, i, value, null);
    }
    if (!is_same)
        TRY_RETURN(end_sorted_group(o, n));
    return status_copy(o->failure);
}

static status compute_cut(void *aggregate, const struct batch *b)
{
    struct agg_op *o = aggregate;

    o->input.live = (struct live_rows){b->rows, batch_live_count(b), b->selected};
    TRY_RETURN(agg_compute_keys(o));
    return o->has_effects ? STATUS_OK : agg_compute_calls(o, o->input.live);
}

/* Compute the input on datums, up to a row that fails. */
static status compute_before_failure(struct agg_op *o, const struct vector_batch *b)
{
    arena_reset(o->scratch);
    TRY_RETURN(batch_of_vectors(b, o->scratch, &o->cut));
    o->input = *b;
    o->input_columns = o->cut.columns;
    o->failure = compute_until_failure(&o->cut, compute_cut, o);
    o->input.live.count = batch_live_count(&o->cut);
    o->failing_row = live_row(b->live, st_ok(o->failure) ? 0 : o->input.live.count);
    return STATUS_OK;
}

static status fetch_sorted(struct agg_op *o, size_t *n)
{
    struct vector_batch *b;
    status               st;

    if (!st_ok(o->failure))
        return fail_sorted(o, n);
    TRY_RETURN(agg_spill_buffered(o));
    o->input.live.count = o->input_at = 0;
    st = op_next_vectors(o->op.left, &b);
    o->done = st == STATUS_NO_DATA;
    if (!st_ok(st))
        return o->done ? STATUS_OK : st;
    if (o->is_typed)
        st = agg_compute_input(o, b);
    if (!o->is_typed || is_row_error(st)) {
        st_clear(st);
        st = compute_before_failure(o, b);
    }
    TRY_RETURN(st);
    if (o->input.live.count == 0)
        return fail_sorted(o, n);
    find_starts(o, *n);
    return sql_maybe_yield(o->op.x->c);
}

/* The next rows of the input, up to position `end`. */
struct sorted_span {
    size_t    end;
    uint16_t *firsts; /* the rows that begin a group */
    size_t    first_count;
};

/* Assign the next rows the states of their groups, for at most `capacity` groups. Group boundaries
 * are hard to predict, so the loops do not branch on them. */
static struct sorted_span assign_states(struct agg_op *o, size_t capacity)
{
    struct live_rows live = o->input.live;
    const bool      *starts = o->starts;
    uint16_t *firsts = arena_alloc(o->scratch, (MIN(capacity, live.count) + 1) * sizeof *firsts);
    size_t    at = o->input_at, end = at, count = 0, size = MAX(o->state_size, 8);
    char    **states = o->row_states, *block;

    for (capacity -= o->current != NULL; end < live.count && count + starts[end] <= capacity;
         end++) {
        firsts[count] = (uint16_t)live_row(live, end);
        count += starts[end];
    }
    block = arena_zalloc(o->sorted, count, size);
    for (; at < end && !starts[at]; at++)
        states[live_row(live, at)] = o->current;
    for (size_t group = 0; at < end; at++) {
        group += starts[at];
        states[live_row(live, at)] = block + (group - 1) * size;
    }
    return (struct sorted_span){end, firsts, count};
}

static status add_sorted_by_kernels(struct agg_op *o, size_t end)
{
    struct live_rows live = o->input.live;
    size_t           first = live_row(live, o->input_at), last = live_row(live, end - 1);

    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];
        struct live_rows rows = g->rows;

        if (g->input.kernel == KERNEL_NONE)
            continue;
        if (end - o->input_at < live.count)
            SELECT_LIVE(rows, g->rows, o->scratch, row, row >= first && row <= last);
        g->call.arena = o->sorted;
        TRY_RETURN(o->row_states[first] == o->row_states[last]
                       ? aggregate_add_to_one(&g->input, o->row_states[first], rows, o->scratch)
                       : aggregate_add_to_each(&g->input, o->row_states, rows, o->scratch));
    }
    return STATUS_OK;
}

static status begin_sorted_group(struct agg_op *o, size_t *n, size_t row)
{
    if (o->current != NULL)
        TRY_RETURN(end_sorted_group(o, n));
    open_sorted_group(o, *n, o->row_states[row], row);
    return STATUS_OK;
}

/* The number of groups that end within the input batch. */
static size_t groups_in_reach(const struct agg_op *o)
{
    size_t count = o->current != NULL;

    for (size_t i = o->input_at; i < o->input.live.count; i++)
        count += o->starts[i];
    return count - 1;
}

/* Add the next rows of the input, up to the end of `capacity` groups, and finish all these groups
 * but the last. */
static status add_sorted(struct agg_op *o, size_t capacity, size_t *n)
{
    struct live_rows   live = o->input.live;
    struct sorted_span s = assign_states(o, capacity);

    TRY_RETURN(add_sorted_by_kernels(o, s.end));
    if (!o->adds_by_rows) {
        for (size_t i = 0; i < s.first_count; i++)
            TRY_RETURN(begin_sorted_group(o, n, s.firsts[i]));
        o->input_at = s.end;
    }
    for (; o->input_at < s.end; o->input_at++) {
        uint16_t row = (uint16_t)live_row(live, o->input_at);

        if (o->starts[o->input_at])
            TRY_RETURN(begin_sorted_group(o, n, row));
        if (o->has_effects)
            TRY_RETURN(agg_compute_calls(o, (struct live_rows){live.size, 1, &row}));
        TRY_RETURN(agg_add_row(o, o->sorted, o->current, row));
    }
    return STATUS_OK;
}

/* Read until a batch of groups is finished, or a single group if there are side effects. A LIMIT
 * above gets the finished groups before more input is read. No group is open
 * between calls, so each call can reset the arena of the previous batch. */
status agg_next_sorted(struct agg_op *o, size_t *n)
{
    bool is_eager = !o->has_effects && op_is_limited(&o->op);

    for (;;) {
        size_t capacity;

        if (o->input_at == o->input.live.count && !o->done)
            TRY_RETURN(fetch_sorted(o, n));
        if (o->done)
            return o->current != NULL ? end_sorted_group(o, n) : STATUS_OK;
        if (o->current != NULL && o->starts[o->input_at]) {
            TRY_RETURN(end_sorted_group(o, n));
            if (*n == o->op.x->eval.batch_rows || o->has_effects || is_eager ||
                op_streams_effects(o->op.left))
                return STATUS_OK;
        }
        capacity = is_eager ? groups_in_reach(o) : SIZE_MAX;
        capacity = MIN(capacity, o->op.x->eval.batch_rows - *n);
        TRY_RETURN(add_sorted(o, o->has_effects ? 1 : MAX(capacity, 1), n));
    }
}
