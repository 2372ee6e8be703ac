/* Grouping: all rows in one group, groups that come sorted, groups in a hash table. Also DISTINCT,
 * which is grouping without aggregates.
 *
 * Grouping sets share one hash table. Each input row is added once for each set, with nulls for the
 * keys that the set lacks, and the number of the set as one more key. */
#include <string.h>

#include "base/assert.h"
#include "sql/exec/hash_parts.h"
#include "sql/exec/sort_runs.h"
#include "sql/bind/grouping_sets.h"
#include "sql/func/aggregate/aggregate_hypothetical.h"
#include "sql/types/order.h"

/* Rows of one group for an aggregate with DISTINCT or ORDER BY: kept until the group is finished.
 */
struct held_rows {
    struct kept_row  *rows;
    size_t            count, capacity;
    struct sort_runs *runs; /* what did not fit in memory, sorted; NULL: all did */
};

struct agg_call {
    struct hypothetical_order    hypothetical; /* first: its function finds the call by it */
    struct op                   *op;
    const struct plan_aggregate *plan;
    struct fn_call               call;
    size_t                       arg_count, all_count; /* all: with those only sorted by */
    size_t                       direct_count; /* the first ones, computed on the group's keys */
    struct eval                **args;
    struct eval                 *filter;
    bool                        *passes; /* by row of the input batch: FILTER lets it through */
    const struct column        **columns;
    struct column               *side_by_side; /* copies of them, for row_keep() */
    datum                       *values;
    bool                        *nulls;
    struct row_shape             shape;
    struct plan_key             *order; /* by what held rows are sorted: ORDER BY, then all */
    size_t                       order_count;
    bool                         holds;
};

struct group {
    struct kept_row   key;
    void            **states;
    struct held_rows *held;
};

struct agg_op {
    struct op             op;
    struct batch          raw;
    size_t                group_count, call_count;
    size_t                set_count; /* 0: no grouping sets */
    struct eval         **groups;
    const struct column **group_columns;
    struct row_shape      key_shape;
    datum                *key_values;
    bool                 *key_nulls;
    struct agg_call      *calls;
    struct row_table     *table;
    struct group         *current; /* plain and sorted */
    size_t                emit_at;
    bool                  built, done;
    bool                  has_effects; /* its arguments or FILTERs do */
    const struct batch   *input;       /* sorted: being read */
    size_t                input_at;
    struct arena         *keys;   /* of the input batch */
    struct arena         *sorted; /* groups of the batch being handed out */
    struct arena         *held;   /* rows that the current group holds */
    struct batch          cut;    /* sorted: `input` up to a row that fails */
    size_t                failing_row;
    status                failure; /* of that row */
    /* Hashed: rows of groups for which the table has no room go to parts, each a smaller input. */
    struct row_shape      input_shape;
    struct hash_parts    *parts; /* NULL: all groups fit */
    struct hash_part      part;  /* being grouped */
    struct spill_reader  *reader;
    struct batch          part_batch;
    bool                  full; /* no new groups; their rows go to parts */
    datum                *row_values;
    bool                 *row_nulls;
};

/* ---- opening ---- */

static int compare_within_group(const struct hypothetical_order *order, const datum *x,
                                const bool *x_nulls, const datum *y, const bool *y_nulls)
{
    const struct agg_call *g = (const struct agg_call *)order;
    int                    c = 0;

    for (size_t i = 0; i < g->order_count && c == 0; i++)
        c = key_compare(g->op, &g->order[i], x[i], x_nulls[i], y[i], y_nulls[i]);
    return c;
}

static status open_call(struct agg_op *o, struct agg_call *g, const struct plan_aggregate *plan)
{
    struct execution  *x = o->op.x;
    const struct expr *e = plan->expr;
    uint32_t          *types;

    g->op = &o->op;
    g->plan = plan;
    if (plan->grouping != NULL)
        return STATUS_OK;
    g->direct_count = aggregate_direct_count(e);
    g->arg_count = e->aggregate.arg_count;
    g->all_count = e->aggregate.arg_count + e->aggregate.sort_arg_count;
    g->args = ARENA_ARRAY(x->arena, struct eval *, g->all_count);
    g->columns = ARENA_ARRAY(x->arena, const struct column *, g->all_count);
    g->side_by_side = ARENA_ARRAY(x->arena, struct column, g->all_count + 1);
    g->values = ARENA_ARRAY(x->arena, datum, g->all_count);
    g->nulls = ARENA_ARRAY(x->arena, bool, g->all_count);
    types = ARENA_ARRAY(x->arena, uint32_t, g->all_count);
    for (size_t i = 0; i < g->all_count; i++) {
        types[i] = e->aggregate.args[i]->type;
        TRY_RETURN(eval_compile(&x->eval, e->aggregate.args[i], &g->args[i]));
    }
    if (e->aggregate.filter != NULL) {
        TRY_RETURN(eval_compile(&x->eval, e->aggregate.filter, &g->filter));
        g->passes = ARENA_ARRAY(x->arena, bool, x->eval.batch_rows);
    }
    row_shape_from_types(x, types, g->all_count, &g->shape);
    g->holds = e->aggregate.distinct || e->aggregate.order_count > 0;
    g->call = (struct fn_call){.context = x->c,
                               .fn = e->aggregate.fn,
                               .call_arena = x->arena,
                               .arg_count = g->arg_count,
                               .arg_types = types,
                               .result_type = e->type,
                               .collation = e->collation};
    g->hypothetical.compare = compare_within_group;
    if (function_is_hypothetical(e->aggregate.fn))
        g->call.state = &g->hypothetical;
    for (size_t i = 0; i < g->direct_count; i++) { /* held rows have nulls in their place */
        struct column *c = ARENA_NEW(x->arena, struct column);

        column_init(c, x->arena, types[i], x->eval.batch_rows);
        memset(c->nulls, true, x->eval.batch_rows);
        g->columns[i] = c;
    }
    return STATUS_OK;
}

/* DISTINCT sorts by what ORDER BY names, then by every argument, so that equal rows are neighbours.
 */
static void plan_held_order(struct agg_op *o, struct agg_call *g)
{
    const struct expr *e = g->plan->expr;
    size_t             n = e->aggregate.order_count;

    g->order = ARENA_ARRAY(o->op.x->arena, struct plan_key, n + g->arg_count);
    memcpy(g->order, g->plan->order, n * sizeof *g->order);
    for (size_t i = 0; e->aggregate.distinct && i < g->arg_count; i++)
        g->order[n++] = (struct plan_key){.position = (int)i, .type = g->shape.types[i]};
    g->order_count = n;
}

/* What it takes to write input rows out and to read them again. With grouping sets, a row goes out
 * for one set, whose number is its last column. */
static void open_parts(struct agg_op *o)
{
    struct execution       *x = o->op.x;
    const struct plan_node *left = o->op.node->left;
    size_t                  count = left->output_count + (o->set_count > 0);
    uint32_t               *types = ARENA_ARRAY(x->arena, uint32_t, count);

    for (size_t i = 0; i < count; i++)
        types[i] = i < left->output_count ? left->outputs[i]->type : OID_INT4;
    row_shape_from_types(x, types, count, &o->input_shape);
    batch_init(x, &o->part_batch, types, count);
    o->row_values = ARENA_ARRAY(x->arena, datum, count);
    o->row_nulls = ARENA_ARRAY(x->arena, bool, count);
}

static void open_keys(struct agg_op *o)
{
    struct execution *x = o->op.x;
    size_t            count = o->group_count + (o->set_count > 0);
    uint32_t         *types = ARENA_ARRAY(x->arena, uint32_t, count);

    for (size_t i = 0; i < count; i++)
        types[i] = i < o->group_count ? o->op.node->raw_types[i] : OID_INT4;
    o->key_values = ARENA_ARRAY(x->arena, datum, count);
    o->key_nulls = ARENA_ARRAY(x->arena, bool, count);
    row_shape_from_types(x, types, count, &o->key_shape);
    memcpy(o->key_shape.types, o->op.node->aggregate.group_types,
           o->group_count * sizeof *o->key_shape.types);
}

static status agg_open(struct op *op)
{
    struct agg_op    *o = (struct agg_op *)op;
    struct execution *x = op->x;
    size_t            effects = x->eval.effects;

    batch_init(x, &o->raw, op->node->raw_types, op->node->raw_count);
    o->group_count = op->node->aggregate.group_count;
    o->call_count = op->node->aggregate.aggregate_count;
    o->groups = ARENA_ARRAY(x->arena, struct eval *, o->group_count);
    o->group_columns = ARENA_ARRAY(x->arena, const struct column *, o->group_count);
    o->set_count = op->node->aggregate.set_count;
    open_keys(o);
    for (size_t i = 0; i < o->group_count; i++)
        TRY_RETURN(eval_compile(&x->eval, op->node->aggregate.groups[i], &o->groups[i]));
    o->calls = ARENA_ARRAY(x->arena, struct agg_call, o->call_count);
    for (size_t i = 0; i < o->call_count; i++) {
        TRY_RETURN(open_call(o, &o->calls[i], &op->node->aggregate.aggregates[i]));
        if (o->calls[i].holds)
            plan_held_order(o, &o->calls[i]);
    }
    o->has_effects = x->eval.effects > effects;
    if (op->node->aggregate.may_spill)
        open_parts(o);
    o->keys = arena_new(arena_heap(op->arena), &x->account);
    o->sorted = arena_new(arena_heap(op->arena), &x->account);
    o->held = arena_new(arena_heap(op->arena), &x->account);
    return STATUS_OK;
}

static void forget_parts(struct agg_op *o)
{
    spill_read_close(o->reader);
    o->reader = NULL;
    hash_parts_free(o->parts);
    o->parts = NULL;
    o->part = (struct hash_part){0};
    o->full = false;
}

static void forget_held(struct agg_op *o)
{
    for (size_t i = 0; o->current != NULL && i < o->call_count; i++) {
        sort_runs_free(o->current->held[i].runs);
        o->current->held[i] = (struct held_rows){0};
    }
    arena_reset(o->held);
}

static void agg_close(struct op *op)
{
    struct agg_op *o = (struct agg_op *)op;

    st_clear(o->failure);
    forget_parts(o);
    if (o->held != NULL)
        forget_held(o);
    arena_free(o->held);
    arena_free(o->keys);
    arena_free(o->sorted);
}

static void forget_current(struct op *op)
{
    struct agg_op *o = (struct agg_op *)op;

    forget_held(o);
    o->current = NULL;
}

static status agg_rewind(struct op *op)
{
    struct agg_op *o = (struct agg_op *)op;

    st_clear(o->failure);
    o->failure = STATUS_OK;
    o->built = o->done = false;
    o->input = NULL;
    o->emit_at = 0;
    forget_parts(o);
    arena_reset(o->sorted);
    return op_rewind(op->left);
}

/* ---- groups ---- */

static struct group *group_new(struct agg_op *o, struct arena *a)
{
    struct group *g = ARENA_NEW(a, struct group);

    g->states = ARENA_ARRAY(a, void *, o->call_count);
    g->held = ARENA_ARRAY(a, struct held_rows, o->call_count);
    for (size_t i = 0; i < o->call_count; i++)
        if (o->calls[i].plan->grouping == NULL)
            g->states[i] = arena_zalloc(a, 1, MAX(1, o->calls[i].call.fn->aggregate->state_size));
    return g;
}

static struct kept_row keep_key(struct agg_op *o, struct arena *a)
{
    return row_copy(a, &o->key_shape, &(struct kept_row){o->key_values, o->key_nulls});
}

static void held_add(struct arena *a, struct held_rows *h, struct kept_row r)
{
    ARENA_GROW(a, h->rows, h->count, h->capacity);
    h->rows[h->count++] = r;
}

static bool any_null(const bool *nulls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (nulls[i])
            return true;
    }
    return false;
}

static status update(struct agg_call *g, struct arena *a, void *state, const datum *values,
                     const bool *nulls)
{
    if (g->direct_count > 0) {
        size_t count = g->arg_count - g->direct_count;

        memcpy(g->values + g->direct_count, values + g->direct_count, count * sizeof *values);
        memcpy(g->nulls + g->direct_count, nulls + g->direct_count, count);
        values = g->values;
        nulls = g->nulls;
    }
    if (g->call.fn->strict && any_null(nulls, g->arg_count))
        return STATUS_OK;
    g->call.arena = a;
    TRY_RETURN(sql_turn(g->call.context));
    return g->call.fn->aggregate->update(&g->call, state, values, nulls);
}

/* One input row goes to its group; args are computed for the whole batch already. */
static status add_row(struct agg_op *o, struct arena *state_arena, struct group *group, size_t row)
{
    struct arena *a = state_arena;

    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];

        if (g->plan->grouping != NULL || (g->filter != NULL && !g->passes[row]))
            continue;
        if (g->holds) {
            for (size_t k = 0; k < g->all_count; k++)
                g->side_by_side[k] = *g->columns[k];
            if (group == o->current)
                a = o->held;
            held_add(a, &group->held[i], row_keep(a, &g->shape, g->side_by_side, row));
            continue;
        }
        for (size_t k = 0; k < g->arg_count; k++) {
            g->values[k] = g->columns[k]->values[row];
            g->nulls[k] = g->columns[k]->nulls[row];
        }
        TRY_RETURN(update(g, state_arena, group->states[i], g->values, g->nulls));
    }
    return STATUS_OK;
}

static bool same_args(const struct agg_call *g, const struct kept_row *x, const struct kept_row *y)
{
    for (size_t i = 0; i < g->arg_count; i++) {
        if (x->nulls[i] != y->nulls[i] ||
            (!x->nulls[i] &&
             value_compare(&g->op->x->account, g->shape.types[i], x->values[i], y->values[i]) != 0))
            return false;
    }
    return true;
}

static status sort_held(struct agg_op *o, struct agg_call *g, struct held_rows *h)
{
    return rows_sort(&o->op, g->order, g->order_count, h->rows, h->count);
}

/* Write what the current group holds to a temporary file when it is too much for memory. */
static status spill_held(struct agg_op *o)
{
    if (o->current == NULL || !spill_wanted(&o->op, arena_size(o->held)))
        return STATUS_OK;
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call  *g = &o->calls[i];
        struct held_rows *h = &o->current->held[i];

        if (h->count == 0)
            continue;
        if (h->runs == NULL)
            TRY_RETURN(sort_runs_new(&o->op, &g->shape, g->order, g->order_count, &h->runs));
        TRY_RETURN(sort_held(o, g, h));
        TRY_RETURN(sort_runs_add(h->runs, h->rows, h->count));
        h->rows = NULL;
        h->count = h->capacity = 0;
    }
    arena_reset(o->held);
    return STATUS_OK;
}

/* The rows of all runs, in order; each lives until the one after the next is read. */
static status feed_runs(struct agg_op *o, struct agg_call *g, struct arena *a, void *state,
                        struct held_rows *h)
{
    SCOPED(arena) struct arena *even = arena_new(arena_heap(a), &o->op.x->account);
    SCOPED(arena) struct arena *odd = arena_new(arena_heap(a), &o->op.x->account);
    bool                        distinct = g->plan->expr->aggregate.distinct, is_first = true;
    struct kept_row             last = {0}, row;
    status                      st;

    if (h->count > 0) {
        TRY_RETURN(sort_held(o, g, h));
        TRY_RETURN(sort_runs_add(h->runs, h->rows, h->count));
    }
    TRY_RETURN(sort_runs_start(h->runs));
    for (;;) {
        struct arena *room = is_first ? even : odd;

        arena_reset(room);
        st = sort_runs_next(h->runs, room, &row);
        if (st == STATUS_NO_DATA)
            return STATUS_OK;
        TRY_RETURN(st);
        TRY_RETURN(sql_turn(o->op.x->c));
        if (distinct && last.values != NULL && same_args(g, &last, &row))
            continue;
        TRY_RETURN(update(g, a, state, row.values, row.nulls));
        last = row;
        is_first = !is_first;
    }
}

static status feed_held(struct agg_op *o, struct agg_call *g, struct arena *a, void *state,
                        struct held_rows *h)
{
    bool distinct = g->plan->expr->aggregate.distinct;

    for (size_t i = 0; distinct && i < g->arg_count; i++) {
        if (g->shape.types[i]->compare == NULL)
            return status_new(ST_UNDEFINED_FUNCTION,
                              "could not identify an equality operator for type %s",
                              g->shape.types[i]->sql_name);
    }
    if (h->runs != NULL)
        return feed_runs(o, g, a, state, h);
    TRY_RETURN(sort_held(o, g, h));
    for (size_t i = 0; i < h->count; i++) {
        TRY_RETURN(sql_turn(o->op.x->c));
        if (distinct && i > 0 && same_args(g, &h->rows[i - 1], &h->rows[i]))
            continue;
        TRY_RETURN(update(g, a, state, h->rows[i].values, h->rows[i].nulls));
    }
    return STATUS_OK;
}

static status finish_group(struct agg_op *o, struct arena *a, struct group *group, size_t at)
{
    row_put(&group->key, o->group_count, o->raw.columns, at);
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];
        struct column   *c = &o->raw.columns[o->group_count + i];

        c->nulls[at] = false;
        if (g->plan->grouping != NULL) {
            c->values[at].i =
                g->plan->grouping[o->set_count > 0 ? group->key.values[o->group_count].i : 0];
            continue;
        }
        for (size_t k = 0; k < g->direct_count; k++)
            TRY_RETURN(eval_one(g->args[k],
                                &(struct eval_row){.columns = o->raw.columns, .row = at}, a,
                                &g->values[k], &g->nulls[k]));
        if (g->holds)
            TRY_RETURN(feed_held(o, g, a, group->states[i], &group->held[i]));
        g->call.arena = a;
        TRY_RETURN(g->call.fn->aggregate->finish(&g->call, group->states[i], &c->values[at],
                                                 &c->nulls[at]));
    }
    if (group == o->current)
        forget_held(o);
    return STATUS_OK;
}

/* ---- input ---- */

static status compute_args(struct agg_op *o, struct agg_call *g, const struct batch *b)
{
    for (size_t k = g->direct_count; k < g->all_count; k++)
        TRY_RETURN(eval_batch(g->args[k], b->columns, b->selected, batch_live_count(b), o->keys,
                              &g->columns[k]));
    return STATUS_OK;
}

/* Arguments behind a FILTER are computed for the rows that pass only, one by one: what fails on the
 * others must not be seen. */
static status compute_filtered(struct agg_op *o, struct agg_call *g, const struct batch *b)
{
    struct batch narrowed = *b;
    uint16_t    *rows = arena_alloc(o->keys, o->op.x->eval.batch_rows * sizeof *rows);

    TRY_RETURN(eval_filter(g->filter, &narrowed, rows, o->keys));
    for (size_t i = 0; i < batch_live_count(b); i++)
        g->passes[batch_live_row(b, i)] = false;
    for (size_t i = 0; i < narrowed.selected_count; i++)
        g->passes[rows[i]] = true;
    for (size_t k = g->direct_count; k < g->all_count; k++)
        TRY_RETURN(eval_batch(g->args[k], b->columns, narrowed.selected, narrowed.selected_count,
                              o->keys, &g->columns[k]));
    return STATUS_OK;
}

static status compute_keys(void *aggregate, const struct batch *b)
{
    struct agg_op *o = aggregate;

    arena_reset(o->keys);
    for (size_t i = 0; i < o->group_count; i++)
        TRY_RETURN(eval_batch(o->groups[i], b->columns, b->selected, batch_live_count(b), o->keys,
                              &o->group_columns[i]));
    return STATUS_OK;
}

static status compute_calls(struct agg_op *o, const struct batch *b)
{
    for (size_t i = 0; i < o->call_count; i++) {
        if (o->calls[i].filter != NULL)
            TRY_RETURN(compute_filtered(o, &o->calls[i], b));
        else
            TRY_RETURN(compute_args(o, &o->calls[i], b));
    }
    return STATUS_OK;
}

static status compute_batch(void *aggregate, const struct batch *b)
{
    TRY_RETURN(compute_keys(aggregate, b));
    return compute_calls(aggregate, b);
}

static void load_key(struct agg_op *o, size_t row)
{
    for (size_t i = 0; i < o->group_count; i++) {
        o->key_values[i] = o->group_columns[i]->values[row];
        o->key_nulls[i] = o->group_columns[i]->nulls[row];
    }
}

/* ---- hashed and plain ---- */

/* Make the key at hand that of a grouping set. Does the set have any keys? */
static bool narrow_key(struct agg_op *o, size_t set)
{
    const bool *has = o->op.node->aggregate.sets + set * o->group_count;
    bool        any = false;

    for (size_t i = 0; i < o->group_count; i++) {
        o->key_nulls[i] |= !has[i];
        any |= has[i];
    }
    o->key_values[o->group_count].i = (int64_t)set;
    return any;
}

static struct group *add_group(struct agg_op *o, uint64_t hash)
{
    struct group *g = group_new(o, o->op.arena);

    g->key = keep_key(o, o->op.arena);
    row_table_add(o->table, hash, g->key)->extra = g;
    return g;
}

/* A set without keys has its group even if there are no rows. */
static void add_empty_sets(struct agg_op *o)
{
    for (size_t set = 0; set < o->set_count; set++)
        if (!narrow_key(o, set))
            add_group(o, row_table_hash(o->table, o->key_values, o->key_nulls));
}

static status row_to_part(struct agg_op *o, const struct batch *b, size_t row, uint64_t hash)
{
    size_t count = o->op.node->left->output_count;

    for (size_t i = 0; i < count; i++) {
        o->row_values[i] = b->columns[i].values[row];
        o->row_nulls[i] = b->columns[i].nulls[row];
    }
    if (o->set_count > 0)
        o->row_values[count] = o->key_values[o->group_count];
    return hash_parts_put(o->parts, 0, hash, o->row_values, o->row_nulls);
}

/* Make the carried keys of the key at hand null, or give them the values of the row again. */
static void carry(struct agg_op *o, size_t row, bool hides)
{
    for (size_t i = 0; i < o->group_count; i++)
        if (o->op.node->aggregate.carried[i])
            o->key_nulls[i] = hides || o->group_columns[i]->nulls[row];
}

/* The row's group; NULL: it is not in the table, which is full, and the row went to its part. */
static status hashed_group(struct agg_op *o, const struct batch *b, size_t row, size_t set,
                           struct group **out)
{
    struct row_entry *e;
    uint64_t          hash;

    load_key(o, row);
    if (o->set_count > 0)
        narrow_key(o, b == &o->part_batch ? (size_t)b->columns[b->column_count - 1].values[row].i
                                          : set);
    if (UNLIKELY(o->op.node->aggregate.carried != NULL))
        carry(o, row, true);
    hash = row_table_hash(o->table, o->key_values, o->key_nulls);
    e = row_table_find(o->table, hash, o->key_values, o->key_nulls);
    *out = e != NULL ? e->extra : NULL;
    if (e == NULL && o->full)
        return row_to_part(o, b, row, hash);
    if (e == NULL)
        *out = add_group(o, hash);
    if (e == NULL && o->op.node->aggregate.carried != NULL) {
        carry(o, row, false);
        (*out)->key = keep_key(o, o->op.arena);
    }
    return STATUS_OK;
}

static void note_memory(struct agg_op *o)
{
    struct op_stats *s = &o->op.stats;

    s->memory_bytes = MAX(s->memory_bytes, arena_size(o->op.arena) + arena_size(o->held));
    if (o->table != NULL)
        s->buckets = MAX(s->buckets, row_table_buckets(o->table));
}

/* From now on the table takes no new groups. A part of a part of a part ... that is still too large
 * has rows with one hash; it is grouped in memory, as far as that goes. */
static status stop_growing(struct agg_op *o)
{
    if (o->full || o->current != NULL || !o->op.node->aggregate.may_spill ||
        o->part.level >= PART_LEVELS_MAX || !spill_wanted(&o->op, arena_size(o->op.arena)))
        return STATUS_OK;
    if (o->parts == NULL)
        TRY_RETURN(hash_parts_new(&o->op, &o->input_shape, NULL, &o->parts));
    hash_parts_begin(o->parts, o->part.level);
    o->full = true;
    return STATUS_OK;
}

static status take_rows(struct agg_op *o, const struct batch *b, size_t set)
{
    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t        row = batch_live_row(b, i);
        struct group *g = o->current;

        if (g == NULL)
            TRY_RETURN(hashed_group(o, b, row, set, &g));
        if (g == NULL)
            continue;
        TRY_RETURN(add_row(o, o->op.arena, g, row));
    }
    TRY_RETURN(stop_growing(o));
    TRY_RETURN(spill_held(o));
    TRY_RETURN(mem_account_check(&o->op.x->account));
    return sql_check_interrupts(o->op.x->c);
}

static status take_batch(struct agg_op *o, const struct batch *b)
{
    size_t passes = o->set_count > 0 && b != &o->part_batch ? o->set_count : 1;

    TRY_RETURN(compute_batch(o, b));
    for (size_t set = 0; set < passes; set++)
        TRY_RETURN(take_rows(o, b, set));
    return STATUS_OK;
}

static status build_groups(struct agg_op *o)
{
    const struct batch *b;
    status              st;

    o->built = true;
    if (o->op.node->aggregate.strategy == AGG_PLAIN)
        o->current = group_new(o, o->op.arena);
    else
        o->table = row_table_new(o->op.arena, o->key_shape.types, o->key_shape.count);
    add_empty_sets(o);
    while (st_ok(st = op_next(o->op.left, &b)))
        TRY_RETURN(take_batch(o, b));
    if (st != STATUS_NO_DATA)
        return st;
    note_memory(o);
    o->op.stats.batches++;
    return o->full ? hash_parts_end(o->parts) : STATUS_OK;
}

static status group_part(struct agg_op *o)
{
    status st;

    TRY_RETURN(spill_read_open(o->part.sides[0], true, &o->reader));
    do {
        SCOPED(arena) struct arena *a = arena_new(arena_heap(o->op.arena), &o->op.x->account);

        st = spill_read_batch(o->reader, a, &o->part_batch);
        if (st_ok(st))
            st = take_batch(o, &o->part_batch);
    } while (st_ok(st));
    spill_read_close(o->reader);
    o->reader = NULL;
    if (st != STATUS_NO_DATA)
        return st;
    spill_tape_drop(o->part.sides[0]);
    note_memory(o);
    return o->full ? hash_parts_end(o->parts) : STATUS_OK;
}

/* All groups of the table are out: on to the next part. *more: the table has groups again. */
static status next_part(struct agg_op *o, bool *more)
{
    *more = o->parts != NULL && hash_parts_next(o->parts, &o->part);
    if (!*more)
        return STATUS_OK;
    arena_reset(o->op.arena);
    o->table = row_table_new(o->op.arena, o->key_shape.types, o->key_shape.count);
    o->emit_at = 0;
    o->full = false;
    return group_part(o);
}

/* A batch holds groups of one table only: the next part takes its memory. */
static status next_hashed(struct agg_op *o, size_t *n)
{
    while (o->emit_at == row_table_count(o->table)) {
        bool more;

        TRY_RETURN(next_part(o, &more));
        if (!more)
            return STATUS_OK;
    }
    while (*n < o->op.x->eval.batch_rows && o->emit_at < row_table_count(o->table)) {
        struct group *g = row_table_at(o->table, o->emit_at++)->extra;

        TRY_RETURN(finish_group(o, o->op.arena, g, *n));
        ++*n;
    }
    return STATUS_OK;
}

static status next_plain(struct agg_op *o, size_t *n)
{
    if (o->done)
        return STATUS_OK;
    o->done = true;
    TRY_RETURN(finish_group(o, o->op.arena, o->current, 0));
    *n = 1;
    return STATUS_OK;
}

/* ---- sorted ---- */

static bool same_group(struct agg_op *o)
{
    for (size_t i = 0; i < o->group_count; i++) {
        const struct kept_row *k = &o->current->key;

        if (k->nulls[i] != o->key_nulls[i])
            return false;
        if (!k->nulls[i] && value_compare(&o->op.x->account, o->key_shape.types[i], k->values[i],
                                          o->key_values[i]) != 0)
            return false;
    }
    return true;
}

static status end_sorted_group(struct agg_op *o, size_t *n)
{
    TRY_RETURN(finish_group(o, o->sorted, o->current, *n));
    o->current = NULL;
    ++*n;
    return STATUS_OK;
}

/* The row that fails may begin a group: then the group before it is whole. */
static status fail_sorted(struct agg_op *o, size_t *n)
{
    struct eval_row row = {.columns = o->cut.columns, .row = o->failing_row};

    if (o->current != NULL && is_row_error(o->failure)) {
        for (size_t i = 0; i < o->group_count; i++)
            TRY_RETURN(eval_one(o->groups[i], &row, o->keys, &o->key_values[i], &o->key_nulls[i]));
        if (!same_group(o))
            TRY_RETURN(end_sorted_group(o, n));
    }
    return status_copy(o->failure);
}

static status fetch_sorted(struct agg_op *o, size_t *n)
{
    status st;

    if (!st_ok(o->failure))
        return fail_sorted(o, n);
    TRY_RETURN(spill_held(o));
    st = op_next(o->op.left, &o->input);
    o->input_at = 0;
    if (st == STATUS_NO_DATA) {
        o->input = NULL;
        o->done = true;
        return STATUS_OK;
    }
    TRY_RETURN(st);
    o->cut = *o->input;
    o->failure = compute_until_failure(&o->cut, o->has_effects ? compute_keys : compute_batch, o);
    o->failing_row = batch_live_row(o->input, st_ok(o->failure) ? 0 : batch_live_count(&o->cut));
    o->input = &o->cut;
    return batch_live_count(&o->cut) > 0 ? STATUS_OK : fail_sorted(o, n);
}

static status compute_calls_of_row(struct agg_op *o, uint16_t row)
{
    struct batch one = *o->input;

    one.selected = &row;
    one.selected_count = 1;
    return compute_calls(o, &one);
}

/* Read groups until a batch of them is finished; with effects, until one is. No group is open
 * between two calls, so that the arena of a batch's groups can be emptied by the next. */
static status next_sorted(struct agg_op *o, size_t *n)
{
    for (;;) {
        if (o->input == NULL || o->input_at == batch_live_count(o->input)) {
            if (!o->done)
                TRY_RETURN(fetch_sorted(o, n));
            if (o->done) {
                return o->current != NULL ? end_sorted_group(o, n) : STATUS_OK;
            }
        }
        size_t row = batch_live_row(o->input, o->input_at);

        load_key(o, row);
        if (o->current != NULL && !same_group(o)) {
            TRY_RETURN(end_sorted_group(o, n));
            if (*n == o->op.x->eval.batch_rows || o->has_effects)
                return STATUS_OK;
        }
        if (o->current == NULL) {
            o->current = group_new(o, o->sorted);
            o->current->key = keep_key(o, o->sorted);
        }
        if (o->has_effects)
            TRY_RETURN(compute_calls_of_row(o, (uint16_t)row));
        TRY_RETURN(add_row(o, o->sorted, o->current, row));
        o->input_at++;
    }
}

static status agg_next(struct op *op, const struct batch **out)
{
    struct agg_op          *o = (struct agg_op *)op;
    enum aggregate_strategy strategy = op->node->aggregate.strategy;
    size_t                  n = 0;
    status                  st;

    if (strategy == AGG_SORTED) {
        ASSERT(o->current == NULL);
        arena_reset(o->sorted);
        st = next_sorted(o, &n);
    } else {
        if (!o->built)
            TRY_RETURN(build_groups(o));
        st = strategy == AGG_PLAIN ? next_plain(o, &n) : next_hashed(o, &n);
    }
    TRY_RETURN(op_hold(op, st, n));
    if (n == 0)
        return STATUS_NO_DATA;
    o->raw.rows = n;
    o->raw.selected = NULL;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_aggregate = {.size = sizeof(struct agg_op),
                                      .open = agg_open,
                                      .leave_arena = forget_current,
                                      .rewind = agg_rewind,
                                      .next = agg_next,
                                      .close = agg_close};
