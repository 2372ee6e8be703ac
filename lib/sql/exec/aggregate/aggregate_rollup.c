/* Grouping sets that are computed from a finer set instead of the input, as in the PipeHash
 * algorithm (Agarwal et al., "On the Computation of Multidimensional Aggregates", 1996).
 *
 * The operator runs a chain of *stages*, which are ordinary hash aggregations:
 *
 *     input -> (a, b, c) -> (a, b) -> (a) -> ()
 *
 * While a stage returns its groups, it also adds their partial results (aggregate_split.h) to the
 * next stage. So at most two hash tables exist at a time, and each spills as usual. A stage has one
 * set if that set contains all remaining ones. Otherwise it has all remaining sets, and is the
 * last. */
#include "sql/exec/aggregate/aggregate_internal.h"

#include <string.h>

#include "sql/func/aggregate/aggregate_split.h"
#include "sql/knobs.h"

struct stage {
    struct plan_node node;
    size_t          *keys; /* for each of its keys, the position among the operator's */
    struct agg_op   *agg;
};

struct rollup {
    struct op    *op;
    struct stage *stages;
    size_t        count, at;
    bool          has_input;
    struct batch  raw;
    struct batch  absent; /* the keys, all null */
};

/* ---- planning the stages ---- */

/* Some of the operator's grouping sets. */
struct set_list {
    size_t  count;
    size_t *numbers;
};

static bool set_has(const struct plan_node *n, size_t set, size_t key)
{
    return n->aggregate.sets[set * n->aggregate.group_count + key];
}

static bool any_set_has(const struct plan_node *n, struct set_list sets, size_t key)
{
    for (size_t i = 0; i < sets.count; i++)
        if (set_has(n, sets.numbers[i], key))
            return true;
    return false;
}

/* The position of the only set that has all of these keys; sets.count: there is no such set. */
static size_t finest_set(const struct plan_node *n, struct set_list sets, const size_t *keys,
                         size_t key_count)
{
    size_t found = sets.count;

    for (size_t i = 0; i < sets.count && key_count > 0; i++) {
        size_t k = 0;

        while (k < key_count && set_has(n, sets.numbers[i], keys[k]))
            k++;
        if (k == key_count && found != sets.count)
            return sets.count;
        found = k == key_count ? i : found;
    }
    return found;
}

static struct expr *slot(struct arena *a, uint32_t type, size_t position)
{
    struct expr *e = expr_new(a, EXPR_SLOT, type, -1, -1);

    e->slot.position = (int)position;
    return e;
}

static uint32_t partial_type(const struct plan_aggregate *g)
{
    return g->grouping != NULL ? g->expr->type
                               : aggregate_partial_type(g->expr->aggregate.fn, g->expr->type);
}

/* A node that is never run. It describes the stage's input: the operator's, or the keys and partial
 * results of the stage before. */
static struct plan_node *input_node(struct arena *a, const struct plan_node *whole,
                                    const struct stage *before)
{
    struct plan_node *n = ARENA_NEW(a, struct plan_node);
    size_t            keys;

    *n = (struct plan_node){.kind = PLAN_RESULT,
                            .identity = true,
                            .output_count = whole->left->output_count,
                            .outputs = whole->left->outputs};
    if (before == NULL)
        return n;
    keys = before->node.aggregate.group_count;
    n->output_count = before->node.raw_count;
    n->outputs = ARENA_ARRAY(a, struct expr *, n->output_count);
    for (size_t i = 0; i < n->output_count; i++)
        n->outputs[i] = slot(a,
                             i < keys ? before->node.raw_types[i]
                                      : partial_type(&whole->aggregate.aggregates[i - keys]),
                             i);
    return n;
}

static void plan_keys(struct arena *a, const struct plan_node *whole, const struct stage *before,
                      struct stage *s)
{
    struct plan_node *n = &s->node;

    n->aggregate.groups = ARENA_ARRAY(a, struct expr *, n->aggregate.group_count);
    n->aggregate.group_types = ARENA_ARRAY(a, const struct type *, n->aggregate.group_count);
    for (size_t i = 0, from = 0; i < n->aggregate.group_count; i++) {
        while (before != NULL && before->keys[from] != s->keys[i])
            from++;
        n->raw_types[i] = whole->raw_types[s->keys[i]];
        n->aggregate.group_types[i] = whole->aggregate.group_types[s->keys[i]];
        n->aggregate.groups[i] =
            before != NULL ? n->left->outputs[from] : whole->aggregate.groups[s->keys[i]];
    }
}

static struct expr *final_call(struct arena *a, const struct expr *whole, struct expr **partial)
{
    struct expr *e = expr_new(a, EXPR_AGGREGATE, whole->type, whole->typmod, whole->location);

    e->collation = whole->collation;
    e->aggregate.fn = aggregate_final_stage(a, whole->aggregate.fn);
    e->aggregate.args = partial;
    e->aggregate.arg_count = 1;
    return e;
}

static void plan_calls(struct arena *a, const struct plan_node *whole, const struct stage *before,
                       struct set_list sets, struct plan_node *n)
{
    n->aggregate.aggregates = ARENA_ARRAY(a, struct plan_aggregate, n->aggregate.aggregate_count);
    for (size_t i = 0; i < n->aggregate.aggregate_count; i++) {
        struct plan_aggregate *g = &n->aggregate.aggregates[i];

        *g = whole->aggregate.aggregates[i];
        n->raw_types[n->aggregate.group_count + i] =
            whole->raw_types[whole->aggregate.group_count + i];
        if (g->grouping != NULL) {
            int32_t *values = ARENA_ARRAY(a, int32_t, sets.count);

            for (size_t k = 0; k < sets.count; k++)
                values[k] = g->grouping[sets.numbers[k]];
            g->grouping = values;
        } else if (before != NULL) {
            g->expr =
                final_call(a, g->expr, &n->left->outputs[before->node.aggregate.group_count + i]);
        }
    }
}

static void plan_sets(struct arena *a, const struct plan_node *whole, struct set_list sets,
                      struct stage *s)
{
    size_t keys = s->node.aggregate.group_count;
    bool  *has = ARENA_ARRAY(a, bool, sets.count *keys + 1);

    for (size_t i = 0; i < sets.count * keys; i++)
        has[i] = set_has(whole, sets.numbers[i / keys], s->keys[i % keys]);
    s->node.aggregate.set_count = sets.count;
    s->node.aggregate.sets = has;
}

/* Plan the next stage, and remove its sets from *rest. */
static void plan_stage(struct rollup *r, struct set_list *rest)
{
    struct arena           *a = r->op->x->arena;
    const struct plan_node *whole = r->op->node;
    struct stage           *s = &r->stages[r->count++], *before = r->count > 1 ? s - 1 : NULL;
    size_t                  keys = 0, finest;

    s->keys = ARENA_ARRAY(a, size_t, whole->aggregate.group_count);
    for (size_t i = 0; i < whole->aggregate.group_count; i++)
        if (any_set_has(whole, *rest, i))
            s->keys[keys++] = i;
    s->node = (struct plan_node){.kind = PLAN_AGGREGATE,
                                 .left = input_node(a, whole, before),
                                 .raw_count = keys + whole->aggregate.aggregate_count,
                                 .raw_types = ARENA_ARRAY(a, uint32_t, whole->raw_count),
                                 .identity = true,
                                 .aggregate = {.strategy = AGG_HASHED,
                                               .group_count = keys,
                                               .aggregate_count = whole->aggregate.aggregate_count,
                                               .may_spill = true}};
    plan_keys(a, whole, before, s);
    finest = finest_set(whole, *rest, s->keys, keys);
    if (finest == rest->count || KNOB_REACHED(r->count, ROLLUP_STAGES_MAX)) {
        plan_sets(a, whole, *rest, s);
        plan_calls(a, whole, before, *rest, &s->node);
        rest->count = 0;
        return;
    }
    plan_calls(a, whole, before, (struct set_list){1, &rest->numbers[finest]}, &s->node);
    rest->count--;
    memmove(&rest->numbers[finest], &rest->numbers[finest + 1],
            (rest->count - finest) * sizeof *rest->numbers);
}

/* Only the planner's nodes have a query: the last stage must not become a chain itself. */
static bool may_use_stages(struct op *op)
{
    const struct plan_node *n = op->node;

    if (n->aggregate.set_count < 2 || n->query == NULL || !n->aggregate.may_spill ||
        n->raw_has_effects || n->aggregate.carried != NULL)
        return false;
    for (size_t i = 0; i < n->aggregate.aggregate_count; i++) {
        const struct plan_aggregate *g = &n->aggregate.aggregates[i];

        if (partial_type(g) == 0 || g->expr->aggregate.distinct ||
            g->expr->aggregate.order_count > 0)
            return false;
    }
    return true;
}

/* The stages are not nodes of the plan, so they must not be registered for EXPLAIN. */
static status open_stage(struct execution *x, struct stage *s)
{
    struct op_stats **stats = x->stats;
    struct op        *op = NULL;
    status            st;

    x->stats = NULL;
    st = op_new(x, &s->node, &op);
    x->stats = stats;
    s->agg = (struct agg_op *)op;
    op->may_distribute = false;
    return st;
}

status rollup_open(struct op *op, struct rollup **out)
{
    struct execution *x = op->x;
    struct set_list   rest = {.count = op->node->aggregate.set_count};
    struct rollup    *r;

    if (!may_use_stages(op))
        return STATUS_OK;
    r = ARENA_NEW(x->arena, struct rollup);
    r->op = op;
    r->stages = ARENA_ARRAY(x->arena, struct stage, MIN(rest.count, KNOB(ROLLUP_STAGES_MAX)));
    rest.numbers = ARENA_ARRAY(x->arena, size_t, rest.count);
    for (size_t i = 0; i < rest.count; i++)
        rest.numbers[i] = i;
    while (rest.count > 0)
        plan_stage(r, &rest);
    if (r->count == 1)
        return STATUS_OK;
    *out = r;
    r->raw.column_count = op->node->raw_count;
    r->raw.columns = ARENA_ARRAY(x->arena, struct column, op->node->raw_count);
    batch_init(x, &r->absent, op->node->raw_types, op->node->aggregate.group_count);
    for (size_t i = 0; i < r->absent.column_count; i++)
        memset(r->absent.columns[i].nulls, true, x->eval.batch_rows);
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(open_stage(x, &r->stages[i]));
    return STATUS_OK;
}

void rollup_close(struct rollup *r)
{
    for (size_t i = 0; r != NULL && i < r->count; i++)
        op_close((struct op *)r->stages[i].agg);
}

/* ---- running ---- */

status rollup_rewind(struct rollup *r)
{
    r->at = 0;
    r->has_input = false;
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(op_rewind(&r->stages[i].agg->op));
    return op_rewind(r->op->left);
}

/* The stage has received all its rows. */
static status end_stage_input(struct rollup *r, struct stage *s)
{
    struct op_stats *all = &r->op->stats, *own = &s->agg->op.stats;

    TRY_RETURN(agg_end_input(s->agg));
    all->memory_bytes = MAX(all->memory_bytes, own->memory_bytes);
    all->buckets = MAX(all->buckets, own->buckets);
    all->disk_bytes = MAX(all->disk_bytes, own->disk_bytes);
    all->batches += own->batches;
    own->batches = 0;
    return STATUS_OK;
}

static status read_input(struct rollup *r)
{
    struct vector_batch *b;
    status               st;

    r->has_input = true;
    TRY_RETURN(agg_begin_input(r->stages[0].agg));
    TRY_RETURN(agg_begin_input(r->stages[1].agg));
    while (st_ok(st = op_next_vectors(r->op->left, &b)))
        TRY_RETURN(agg_add_input(r->stages[0].agg, b));
    if (st != STATUS_NO_DATA)
        return st;
    r->op->stats.batches++;
    return end_stage_input(r, &r->stages[0]);
}

/* Replace the results of a call in *column by its packed states. */
static status pack_states(struct agg_op *o, struct agg_call *g, size_t rows, struct column *column)
{
    column_init(column, o->op.rows, OID_BYTEA, rows);
    g->call.arena = o->op.rows;
    for (size_t i = 0; i < rows; i++)
        TRY_RETURN(g->call.fn->aggregate->pack(&g->call, o->row_states[i] + g->input.offset,
                                               &column->values[i], &column->nulls[i]));
    return STATUS_OK;
}

/* Add the groups of `b`, which the stage has just returned, to the next stage. */
static status pass_on(struct stage *s, const struct batch *b)
{
    struct agg_op      *o = s->agg;
    struct vector_batch partials;

    vectors_of_batch(b, o->op.rows, &partials);
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];
        struct column    packed;

        if (g->plan->grouping != NULL || g->call.fn->aggregate->pack == NULL)
            continue;
        TRY_RETURN(pack_states(o, g, b->rows, &packed));
        partials.columns[o->group_count + i] = vector_of_column(&packed, b->rows);
    }
    return agg_add_input(s[1].agg, &partials);
}

static status next_stage(struct rollup *r)
{
    TRY_RETURN(op_rewind(&r->stages[r->at++].agg->op)); /* frees its table */
    if (r->at + 1 < r->count)
        TRY_RETURN(agg_begin_input(r->stages[r->at + 1].agg));
    return end_stage_input(r, &r->stages[r->at]);
}

static void arrange_columns(struct rollup *r, const struct stage *s, const struct batch *b)
{
    size_t keys = r->absent.column_count, own = s->agg->group_count;

    for (size_t i = 0; i < r->raw.column_count; i++)
        r->raw.columns[i] = i < keys ? r->absent.columns[i] : b->columns[i - keys + own];
    for (size_t i = 0; i < own; i++)
        r->raw.columns[s->keys[i]] = b->columns[i];
    r->raw.rows = b->rows;
}

status rollup_next(struct rollup *r, const struct batch **out)
{
    const struct batch *b;
    status              st;

    if (!r->has_input)
        TRY_RETURN(read_input(r));
    while ((st = op_next(&r->stages[r->at].agg->op, &b)) == STATUS_NO_DATA && r->at + 1 < r->count)
        TRY_RETURN(next_stage(r));
    TRY_RETURN(st);
    if (r->at + 1 < r->count)
        TRY_RETURN(pass_on(&r->stages[r->at], b));
    arrange_columns(r, &r->stages[r->at], b);
    *out = &r->raw;
    return STATUS_OK;
}
