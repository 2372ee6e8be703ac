/* Subqueries in expressions, and WITH queries. Each has its own operator tree, which runs once or
 * for each outer row.
 *
 * There is one tree per subplan, however many expressions refer to it. An uncorrelated subquery
 * runs once, and its result is cached. x = ANY (subquery) over such a subquery uses a hash
 * table. */
#include <string.h>

#include "base/assert.h"
#include "sql/exec/prefetch.h"
#include "sql/bind/pattern_order.h"
#include "sql/eval/eval_internal.h"
#include "sql/exec/cte_rows.h"
#include "sql/exec/subplan_attempts.h"
#include "sql/exec/subquery_cache.h"
#include "sql/sequence/sequence.h"
#include "sql/plan/rescan.h"
#include "sql/types/container/array.h"
#include "txn/speculate.h"

enum {
    ROW_COST = 4,       /* a row of a subquery, in comparisons */
    ROWS_PER_LOOK = 256 /* stored rows between two yield checks */
};

struct subplan_state {
    struct execution      *x;
    const struct subplan  *plan;
    struct op             *root;
    struct arena          *kept;
    struct row_shape       shape;
    bool                   computed; /* the result, or all rows, are available */
    bool                   started;  /* CTEs: some rows are available */
    datum                  value;
    bool                   null;
    struct kept_row       *rows;
    size_t                 count, capacity;
    struct row_table      *table;          /* hashed: the distinct rows without nulls */
    status                 failure;        /* hashed: of the row after those in the table */
    size_t                 null_row_count; /* hashed: those with a null come first in `rows` */
    bool                   is_not_kept;    /* not cached: it runs for each outer row */
    struct cte_rows        cte;
    uint64_t               drawn_after, drawn_until; /* sequence_draws() around a CTE that writes */
    bool                   is_being_read;            /* its last reader has got rows */
    struct arena          *memo;                     /* holds `inputs` and their `value` */
    struct kept_row        inputs;                   /* of the last run; see struct subplan */
    struct subquery_cache *cache;                    /* NULL: none */
};

struct subplan_site {
    struct eval_context  *context;
    const struct expr    *expr;
    struct subplan_state *state;
    struct eval         **left, **args;
    struct fn_call       *ops;   /* of ANY and ALL, one per column */
    char                  order; /* row_comparison_order() of these; 0 for a single column */
};

/* ---- states ---- */

/* NULL: the execution is not speculating. */
static struct subplan_attempts *attempts_of(const struct execution *x)
{
    const struct subquery_runner *r = x->eval.subqueries;

    if (LIKELY(r == &subplan_runner) || r == NULL)
        return NULL;
    return CONTAINER_OF((struct subquery_runner *)(uintptr_t)r, struct subplan_attempts, runner);
}

/* Whether its result is complete, and valid for the rest of the execution. Accepts NULL. */
static bool is_finished(const struct subplan_state *s)
{
    return s != NULL && s->computed && !s->is_not_kept && !s->plan->uses_outer &&
           !s->plan->changes_by_round && s->plan->input_count == 0;
}

static status state_of(struct execution *x, int id, struct subplan_state **out)
{
    struct subplan_state *s = x->subplans[id];

    if (s == NULL) {
        s = ARENA_NEW(x->arena, struct subplan_state);
        s->x = x;
        s->plan = x->plan->subplans[id];
        s->kept = arena_new(arena_heap(x->arena), &x->account);
        x->subplans[id] = s;
        row_shape_of(x, s->plan->node, &s->shape);
        TRY_RETURN(op_new(x, s->plan->node, &s->root));
        if (attempts_of(x) == NULL) /* a cache may read the rows of all keys */
            s->cache = subquery_cache_new(s->root, s->plan);
    }
    *out = s;
    return STATUS_OK;
}

void subplans_close(struct execution *x)
{
    /* One WITH query may scan another, so close all readers before any file. */
    for (size_t i = 0; i < x->plan->subplan_count; i++) {
        if (x->subplans[i] != NULL)
            op_close(x->subplans[i]->root);
    }
    for (size_t i = 0; i < x->plan->subplan_count; i++) {
        if (x->subplans[i] == NULL)
            continue;
        st_clear(x->subplans[i]->failure);
        spill_close(x->subplans[i]->cte.file);
        subquery_cache_free(x->subplans[i]->cache);
        arena_free(x->subplans[i]->memo);
        arena_free(x->subplans[i]->kept);
    }
}

static void add_row(struct subplan_state *s, struct kept_row r)
{
    ARENA_GROW(s->kept, s->rows, s->count, s->capacity);
    s->rows[s->count++] = r;
}

static status keep_rows(struct execution *x, struct subplan_state *s, const struct batch *b)
{
    for (size_t i = 0; i < batch_live_count(b); i++)
        add_row(s, row_keep(s->kept, &s->shape, b->columns, batch_live_row(b, i)));
    TRY_RETURN(mem_account_check(&x->account));
    return sql_check_interrupts(x->c);
}

static status read_all(struct execution *x, struct subplan_state *s)
{
    const struct batch *b;
    status              st;

    arena_reset(s->kept);
    s->rows = NULL;
    s->count = s->capacity = 0;
    TRY_RETURN(op_rewind(s->root));
    while (st_ok(st = op_next(s->root, &b)))
        TRY_RETURN(keep_rows(x, s, b));
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- WITH ---- */

/* Read one more batch. Sets `computed` after the last. Only a WITH query that runs once may
 * spill. */
static status read_more(struct execution *x, struct subplan_state *s)
{
    status st =
        cte_rows_add_batch(&s->cte, s->root, !s->plan->changes_by_round && !s->plan->uses_outer);

    if (st == STATUS_NO_DATA) {
        s->computed = true;
        return STATUS_OK;
    }
    TRY_RETURN(st);
    TRY_RETURN(mem_account_check(&x->account));
    return sql_check_interrupts(x->c);
}

/* An idle cursor is not among the running executions. */
static bool are_early(const struct sql_context *c, uint64_t second_last, uint64_t last)
{
    for (const struct execution *x = c->executions; x != NULL; x = x->around) {
        for (size_t i = 0; i < x->plan->subplan_count; i++) {
            const struct subplan_state *s = x->subplans[i];

            if (s != NULL && s->is_being_read && second_last > s->drawn_after &&
                last <= s->drawn_until)
                return true;
        }
    }
    return false;
}

status cte_rows(struct execution *x, int subplan, size_t have, const struct cte_rows **out)
{
    const struct subplan_attempts *t = attempts_of(x);
    struct subplan_state          *s;

    if (t != NULL && !is_finished(t->x->subplans[subplan]))
        TRY_RETURN(txn_refuse_attempt(x->c->txn));
    TRY_RETURN(state_of(t != NULL ? t->x : x, subplan, &s));
    struct sequence_session *sequences =
        s->plan->node->kind == PLAN_MODIFY ? x->c->sequences : NULL;
    uint64_t draws = sequences != NULL ? sequence_draws(sequences) : 0;

    if (!s->started) {
        s->started = true;
        cte_rows_begin(&s->cte, s->kept, s->plan->node, &s->shape);
        TRY_RETURN(op_rewind(s->root));
    }
    while (!s->computed && cte_rows_count(&s->cte) <= have)
        TRY_RETURN(read_more(x, s));
    if (sequences != NULL && sequence_draws(sequences) > draws) {
        s->drawn_after = draws;
        s->drawn_until = sequence_draws(sequences);
        sequence_watch_draws(sequences, are_early);
    }
    s->is_being_read = have < cte_rows_count(&s->cte);
    *out = &s->cte;
    return STATUS_OK;
}

static void forget(struct subplan_state *s)
{
    s->computed = s->started = s->is_not_kept = false;
    arena_reset(s->kept);
    s->rows = NULL;
    s->count = s->capacity = 0;
    s->table = NULL;
}

void subplans_renew(struct execution *x, const struct query *q)
{
    for (size_t i = 0; i < q->cte_count; i++)
        if (q->ctes[i].renewed > 0 && x->subplans[q->ctes[i].renewed - 1] != NULL)
            forget(x->subplans[q->ctes[i].renewed - 1]);
    for (size_t i = 0; UNLIKELY(x->plan->renews_subplans) && i < x->plan->subplan_count; i++)
        if (x->subplans[i] != NULL && x->subplans[i]->plan->renewed_with == q)
            forget(x->subplans[i]);
}

void subplans_next_round(struct execution *x, size_t from, size_t end)
{
    for (size_t i = from; i < end; i++)
        if (x->subplans[i] != NULL && x->subplans[i]->plan->changes_by_round)
            forget(x->subplans[i]);
}

void cte_working_rows(struct execution *x, int subplan, struct kept_row **rows, size_t *count)
{
    recursive_union_working(x->subplans[subplan]->root, rows, count);
}

/* ---- compilation ---- */

static void prepare_ops(struct subplan_site *site)
{
    const struct expr *e = site->expr;
    struct arena      *a = site->context->arena;

    if (e->subquery.left_count > 1)
        site->order = row_comparison_order(e->subquery.ops[0]->name);
    site->ops = ARENA_ARRAY(a, struct fn_call, e->subquery.left_count);
    for (size_t i = 0; i < e->subquery.left_count; i++) {
        uint32_t *types = ARENA_ARRAY(a, uint32_t, 2);

        types[0] = e->subquery.left[i]->type;
        types[1] =
            site->context->execution->plan->subplans[e->subquery.plan_id]->node->outputs[i]->type;
        site->ops[i] = (struct fn_call){.context = site->context->c,
                                        .fn = e->subquery.ops[i]->fn,
                                        .call_arena = a,
                                        .arg_count = 2,
                                        .arg_types = types,
                                        .result_type = OID_BOOL,
                                        .collation = expr_call_collation(e),
                                        .is_ascii = e->is_ascii};
    }
}

static status subplan_compile(struct eval_context *ec, const struct expr *e,
                              struct subplan_site **out)
{
    struct subplan_site *site = ARENA_NEW(ec->arena, struct subplan_site);

    /* Its own calls are compiled only when it first runs. */
    ec->effects += ec->execution->plan->subplans[e->subquery.plan_id]->is_volatile;
    site->context = ec;
    site->expr = e;
    site->left = ARENA_ARRAY(ec->arena, struct eval *, e->subquery.left_count);
    site->args = ARENA_ARRAY(ec->arena, struct eval *, e->subquery.arg_count);
    for (size_t i = 0; i < e->subquery.left_count; i++)
        TRY_RETURN(eval_compile(ec, e->subquery.left[i], &site->left[i]));
    for (size_t i = 0; i < e->subquery.arg_count; i++)
        TRY_RETURN(eval_compile(ec, e->subquery.args[i], &site->args[i]));
    prepare_ops(site);
    *out = site;
    return STATUS_OK;
}

/* ---- evaluation ---- */

/* The next rows of a subquery that runs for each outer row. */
static status next_rows(struct subplan_site *site, const struct batch **out)
{
    TRY_RETURN(op_next(site->state->root, out));
    return eval_yield(site->context, (*out)->rows * ROW_COST);
}

/* Keep the row of a multi-column subquery for the expressions that read its columns. */
static void keep_only_row(struct subplan_state *s, const struct batch *b, size_t row)
{
    arena_reset(s->kept);
    s->rows = NULL;
    s->capacity = 0;
    add_row(s, row_keep(s->kept, &s->shape, b->columns, row));
}

static status scalar_value(struct subplan_site *site, struct arena *a, datum *out, bool *null)
{
    const struct batch *b;
    status              st = next_rows(site, &b);
    bool                seen = false;

    *null = true;
    site->state->count = 0;
    for (; st_ok(st); st = next_rows(site, &b)) {
        size_t row = batch_live_row(b, 0);

        if (seen || batch_live_count(b) > 1)
            return status_new(ST_CARDINALITY_VIOLATION,
                              "more than one row returned by a subquery used as an expression");
        seen = true;
        if (site->expr->subquery.kind == SUBQUERY_ROW ||
            (site->state->shape.count > 1 && site->expr->subquery.set_list != NULL)) {
            keep_only_row(site->state, b, row);
            continue;
        }
        *null = b->columns[0].nulls[row];
        if (!*null)
            *out = site->state->shape.is_slice[0]
                       ? (datum){.s = arena_copy(a, b->columns[0].values[row].s)}
                       : b->columns[0].values[row];
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status exists_value(struct subplan_site *site, datum *out)
{
    const struct batch *b;
    status              st = next_rows(site, &b);

    if (!st_ok(st) && st != STATUS_NO_DATA)
        return st;
    out->b = st_ok(st);
    return STATUS_OK;
}

static status array_value(struct subplan_site *site, struct arena *a, datum *out)
{
    struct subplan_state *s = site->state;
    const struct type    *t = type_by_oid(site->expr->type);
    datum                *values;
    bool                 *nulls;

    TRY_RETURN(read_all(site->state->x, s));
    values = ARENA_ARRAY(a, datum, s->count);
    nulls = ARENA_ARRAY(a, bool, s->count);
    for (size_t i = 0; i < s->count; i++) {
        values[i] = s->rows[i].values[0];
        nulls[i] = s->rows[i].nulls[0];
    }
    if (s->count > 0 && s->shape.types[0] == t)
        return array_stack(a, values, nulls, s->count, &out->s);
    return array_build(a, type_by_oid(t->element_oid), values, nulls, s->count, &out->s);
}

/* The first pair that differs decides the order. A null before that pair makes the result
 * unknown. */
static void compare_ordered(const struct subplan_site *site, const datum *left,
                            const bool *left_nulls, const struct column *columns, size_t row,
                            datum *out, bool *null)
{
    char order = site->order;
    int  c = 0;

    *null = false;
    for (size_t i = 0; i < site->expr->subquery.left_count && c == 0; i++) {
        if (left_nulls[i] || columns[i].nulls[row]) {
            *null = true;
            return;
        }
        c = eval_compare(site->context, type_by_oid(site->expr->subquery.left[i]->type), left[i],
                         site->state->shape.types[i], columns[i].values[row]);
    }
    out->b = c == 0 ? order == 'l' || order == 'g' : (c < 0) == (order == '<' || order == 'l');
}

/* Compare the left row with one row: true, false or unknown. With several columns, = needs all to
 * be equal, and <> needs one that differs. */
static status compare_row(struct subplan_site *site, const datum *left, const bool *left_nulls,
                          const struct column *columns, size_t row, struct arena *a, datum *out,
                          bool *null)
{
    char order = site->order;
    bool decides = order == '!';

    if (order != 0 && order != '=' && order != '!') {
        compare_ordered(site, left, left_nulls, columns, row, out, null);
        return STATUS_OK;
    }
    out->b = !decides;
    *null = false;
    for (size_t i = 0; i < site->expr->subquery.left_count; i++) {
        datum args[2] = {left[i], columns[i].values[row]}, v;
        bool  nulls[2] = {left_nulls[i], columns[i].nulls[row]}, is_null = false;

        if ((nulls[0] || nulls[1]) &&
            (site->ops[i].fn->strict || site->expr->subquery.ops[i]->user == NULL)) {
            *null = true;
            continue;
        }
        site->ops[i].arena = a;
        TRY_RETURN(site->ops[i].fn->scalar(&site->ops[i], args, nulls, &v, &is_null));
        if (is_null) {
            *null = true;
        } else if (v.b == decides) {
            out->b = decides;
            *null = false;
            return STATUS_OK;
        }
    }
    return STATUS_OK;
}

/* Take one row into account: ANY is an OR over the rows, ALL an AND. */
static status quantify(struct subplan_site *site, const datum *left, const bool *left_nulls,
                       const struct column *columns, size_t row, struct arena *a, datum *out,
                       bool *null, bool *settled)
{
    bool  any = site->expr->subquery.kind == SUBQUERY_ANY, is_null;
    datum v;

    TRY_RETURN(compare_row(site, left, left_nulls, columns, row, a, &v, &is_null));
    *settled = !is_null && v.b == any;
    if (*settled)
        out->b = any;
    *null = !*settled && (*null || is_null);
    return STATUS_OK;
}

/* Cache all rows, unless they exceed an operator's memory, or one fails that might never be
 * reached. */
static status keep_all(struct subplan_site *site)
{
    struct subplan_state *s = site->state;
    struct execution     *x = site->state->x;
    const struct batch   *b;
    status                st = STATUS_OK;

    s->computed = true;
    TRY_RETURN(op_rewind(s->root));
    while (!s->is_not_kept && st_ok(st = op_next(s->root, &b))) {
        TRY_RETURN(keep_rows(x, s, b));
        s->is_not_kept = spill_wanted(s->root, arena_size(s->kept));
    }
    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    if (!st_ok(st) && !error_may_wait(s->root, st))
        return st;
    st_clear(st);
    s->is_not_kept = true;
    s->rows = NULL;
    s->count = s->capacity = 0;
    arena_reset(s->kept);
    return STATUS_OK;
}

static status quantified_kept(struct subplan_site *site, const datum *left, const bool *left_nulls,
                              struct arena *a, datum *out, bool *null)
{
    struct subplan_state *s = site->state;
    size_t                keys = site->expr->subquery.left_count;
    struct column         columns[FUNCTION_ARGS_MAX];
    bool                  settled = false;

    for (size_t i = 0; i < s->count && !settled; i++) {
        for (size_t k = 0; k < keys; k++) {
            columns[k].values = &s->rows[i].values[k];
            columns[k].nulls = &s->rows[i].nulls[k];
        }
        TRY_RETURN(quantify(site, left, left_nulls, columns, 0, a, out, null, &settled));
        if (i % ROWS_PER_LOOK == 0)
            TRY_RETURN(eval_yield(site->context, ROWS_PER_LOOK));
    }
    return STATUS_OK;
}

static status quantified(struct subplan_site *site, const datum *left, const bool *left_nulls,
                         struct arena *a, datum *out, bool *null)
{
    struct subplan_state *s = site->state;
    const struct batch   *b;
    bool                  may_keep = !s->plan->uses_outer || s->plan->renewed_with != NULL;
    status                st;

    out->b = site->expr->subquery.kind != SUBQUERY_ANY;
    *null = false;
    if (may_keep && !s->computed)
        TRY_RETURN(keep_all(site));
    if (may_keep && !s->is_not_kept)
        return quantified_kept(site, left, left_nulls, a, out, null);
    TRY_RETURN(op_rewind(s->root));
    while (st_ok(st = next_rows(site, &b))) {
        bool settled = false;

        for (size_t i = 0; i < batch_live_count(b) && !settled; i++)
            TRY_RETURN(quantify(site, left, left_nulls, b->columns, batch_live_row(b, i), a, out,
                                null, &settled));
        if (settled)
            return STATUS_OK;
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- hashed ANY ---- */

/* Add the distinct rows. Rows with a null are kept only if they can make the result unknown. */
static status add_to_table(struct subplan_site *site, const struct batch *b)
{
    struct subplan_state *s = site->state;
    size_t                keys = site->expr->subquery.left_count;

    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t          row = batch_live_row(b, i);
        datum           values[FUNCTION_ARGS_MAX];
        bool            nulls[FUNCTION_ARGS_MAX], has_null = false;
        struct kept_row kept;
        uint64_t        hash;

        for (size_t k = 0; k < keys; k++) {
            values[k] = b->columns[k].values[row];
            nulls[k] = b->columns[k].nulls[row];
            has_null |= nulls[k];
        }
        if (has_null && site->expr->subquery.only_true)
            continue;
        hash = row_table_hash(s->table, values, nulls);
        if (row_table_find(s->table, hash, values, nulls) != NULL)
            continue;
        kept = row_keep(s->kept, &s->shape, b->columns, row);
        row_table_add(s->table, hash, kept);
        add_row(s, kept);
        if (has_null) {
            s->rows[s->count - 1] = s->rows[s->null_row_count];
            s->rows[s->null_row_count++] = kept;
        }
    }
    TRY_RETURN(mem_account_check(&site->state->x->account));
    return sql_check_interrupts(site->context->c);
}

/* A failing row ends the build. Its error is raised only by a lookup that finds no earlier
 * match. */
static status build_table(struct subplan_site *site)
{
    struct subplan_state *s = site->state;
    const struct batch   *b;
    status                st;

    arena_reset(s->kept);
    s->rows = NULL;
    s->count = s->capacity = s->null_row_count = 0;
    st_clear(s->failure);
    s->failure = STATUS_OK;
    s->table = row_table_new(s->kept, s->shape.types, site->expr->subquery.left_count);
    TRY_RETURN(op_rewind(s->root));
    while (st_ok(st = op_next(s->root, &b)))
        TRY_RETURN(add_to_table(site, b));
    if (!error_may_wait(s->root, st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    s->failure = st;
    return STATUS_OK;
}

/* If no row is equal, a null on either side makes the result unknown. With several columns, the
 * non-null ones may still make it false, so those rows are searched. */
static status hashed_any(struct subplan_site *site, const datum *left, const bool *left_nulls,
                         struct arena *a, datum *out, bool *null)
{
    struct subplan_state *s = site->state;
    size_t                keys = site->expr->subquery.left_count;
    bool                  left_null = false;

    if (!s->computed)
        TRY_RETURN(build_table(site));
    s->computed = true;
    *null = false;
    out->b = false;
    for (size_t i = 0; i < keys; i++)
        left_null |= left_nulls[i];
    if (!left_null &&
        row_table_find(s->table, row_table_hash(s->table, left, left_nulls), left, left_nulls)) {
        out->b = true;
        return STATUS_OK;
    }
    if (!st_ok(s->failure))
        return status_copy(s->failure);
    if (site->expr->subquery.only_true)
        return STATUS_OK;
    for (size_t i = 0; i < (left_null ? s->count : s->null_row_count); i++) {
        struct column columns[FUNCTION_ARGS_MAX];
        datum         v;
        bool          is_null;

        for (size_t k = 0; k < keys; k++) {
            columns[k].values = &s->rows[i].values[k];
            columns[k].nulls = &s->rows[i].nulls[k];
        }
        TRY_RETURN(compare_row(site, left, left_nulls, columns, 0, a, &v, &is_null));
        if (is_null) {
            *null = true;
            return STATUS_OK;
        }
        if (i % ROWS_PER_LOOK == ROWS_PER_LOOK - 1)
            TRY_RETURN(eval_yield(site->context, ROWS_PER_LOOK));
    }
    return STATUS_OK;
}

static status set_args(struct subplan_site *site, const struct eval_row *row, struct arena *a)
{
    const struct expr   *e = site->expr;
    struct eval_context *ec = site->context;

    for (size_t i = 0; i < e->subquery.arg_count; i++) {
        int slot = e->subquery.arg_slots[i];

        TRY_RETURN(eval_one(site->args[i], row, a, &ec->outer[slot], &ec->outer_nulls[slot]));
    }
    return STATUS_OK;
}

struct outer_batch {
    struct subplan_site *site;
    const struct column *columns;
    const uint16_t      *selected;
    struct arena        *arena;
};

static status set_args_at(void *batch, size_t position)
{
    const struct outer_batch *b = batch;
    struct eval_row           row = {.columns = b->columns,
                                     .row = b->selected != NULL ? b->selected[position] : position};

    return set_args(b->site, &row, b->arena);
}

/* In the inner side of a loop, the outer values may all be the loop's. */
static bool differs_by_row(const struct expr *e)
{
    for (size_t i = 0; i < e->subquery.arg_count; i++)
        if (e->subquery.args[i]->kind != EXPR_OUTER)
            return true;
    return false;
}

static status subplan_expect(struct subplan_site *site, const struct column *columns,
                             const uint16_t *selected, size_t count, struct arena *a)
{
    const struct expr *e = site->expr;
    struct outer_batch b = {site, columns, selected, a};

    if (count < 2 || !differs_by_row(e))
        return STATUS_OK;
    TRY_RETURN(state_of(site->context->execution, e->subquery.plan_id, &site->state));
    if (subquery_cache_expect(site->state->cache, count))
        return STATUS_OK;
    return op_expect_runs(
        site->state->root,
        &(struct outer_rows){e->subquery.args, e->subquery.arg_count, count, set_args_at, &b});
}

static status eval_left(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                        datum *values, bool *nulls)
{
    size_t n = site->expr->subquery.left_count;

    if (n > FUNCTION_ARGS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "a row comparison takes at most %d columns",
                          FUNCTION_ARGS_MAX);
    for (size_t i = 0; i < n; i++)
        TRY_RETURN(eval_one(site->left[i], row, a, &values[i], &nulls[i]));
    return STATUS_OK;
}

/* (a, b) op (SELECT ...): unknown if there is no row. */
static status row_value(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                        datum *out, bool *null)
{
    struct subplan_state *s = site->state;
    size_t                count = site->expr->subquery.left_count;
    datum                *left = ARENA_ARRAY(a, datum, count);
    bool                 *left_nulls = ARENA_ARRAY(a, bool, count);
    struct column        *columns = ARENA_ARRAY(a, struct column, count);

    for (size_t i = 0; i < count; i++)
        TRY_RETURN(eval_one(site->left[i], row, a, &left[i], &left_nulls[i]));
    TRY_RETURN(set_args(site, row, a));
    TRY_RETURN(op_rewind(s->root));
    TRY_RETURN(eval_yield(site->context, ROWS_PER_LOOK));
    TRY_RETURN(scalar_value(site, a, out, null));
    if (s->count == 0)
        return STATUS_OK;
    for (size_t i = 0; i < count; i++)
        columns[i] =
            (struct column){.values = &s->rows[0].values[i], .nulls = &s->rows[0].nulls[i]};
    return compare_row(site, left, left_nulls, columns, 0, a, out, null);
}

/* Of a subquery that compares nothing. Its outer values are set. */
static status plain_value(struct subplan_site *site, struct arena *a, datum *out, bool *null)
{
    *null = false;
    if (site->expr->subquery.kind == SUBQUERY_ARRAY)
        return array_value(site, a, out);
    TRY_RETURN(op_rewind(site->state->root));
    TRY_RETURN(eval_yield(site->context, ROWS_PER_LOOK));
    if (site->expr->subquery.kind == SUBQUERY_EXISTS)
        return exists_value(site, out);
    ASSERT(site->expr->subquery.kind == SUBQUERY_SCALAR);
    return scalar_value(site, a, out, null);
}

static status cached_value(struct subplan_site *site, struct arena *a, datum *out, bool *null)
{
    struct subquery_cache *c = site->state->cache;
    struct subquery_result r = {.type = site->expr->type};
    bool                   is_found = false;

    TRY_RETURN(subquery_cache_find(c, a, &r, &is_found));
    if (!is_found) {
        TRY_RETURN(plain_value(site, a, &r.value, &r.null));
        subquery_cache_keep(c, &r);
    }
    *out = r.value;
    *null = r.null;
    return eval_yield(site->context, ROW_COST);
}

static status run(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                  datum *out, bool *null)
{
    struct subplan_state *s = site->state;
    datum                 left[FUNCTION_ARGS_MAX];
    bool                  left_nulls[FUNCTION_ARGS_MAX];

    if (site->expr->subquery.kind == SUBQUERY_ROW)
        return row_value(site, row, a, out, null);
    TRY_RETURN(eval_left(site, row, a, left, left_nulls));
    if (s->plan->hashed)
        return hashed_any(site, left, left_nulls, a, out, null);
    TRY_RETURN(set_args(site, row, a));
    if (site->expr->subquery.kind == SUBQUERY_ANY || site->expr->subquery.kind == SUBQUERY_ALL)
        return quantified(site, left, left_nulls, a, out, null);
    return s->cache != NULL ? cached_value(site, a, out, null) : plain_value(site, a, out, null);
}

/* ---- results that are reused for many rows ---- */

static bool is_slice_type(uint32_t oid)
{
    const struct type *t = type_by_oid(oid);

    return t == NULL || t->datum_kind == DATUM_SLICE;
}

static datum copy_value(struct arena *a, uint32_t type, datum v, bool null)
{
    return null || !is_slice_type(type) ? v : (datum){.s = arena_copy(a, v.s)};
}

/* Compares bytes: 1.0 and 1.00 are equal, but may produce different results. */
static bool same_value(uint32_t type, datum x, datum y)
{
    if (is_slice_type(type))
        return slice_eq(x.s, y.s);
    if (type == OID_BOOL)
        return x.b == y.b;
    if (type_by_oid(type)->datum_kind == DATUM_INT || type_by_oid(type)->datum_kind == DATUM_FLOAT)
        return x.i == y.i;
    return memcmp(&x, &y, sizeof x) == 0;
}

static bool same_inputs(const struct execution *x, const struct subplan_state *s)
{
    for (size_t i = 0; i < s->plan->input_count; i++) {
        int  slot = s->plan->inputs[i];
        bool null = x->eval.outer_nulls[slot];

        if (null != s->inputs.nulls[i] ||
            (!null && !same_value(x->plan->outer_exprs[slot]->type, x->eval.outer[slot],
                                  s->inputs.values[i])))
            return false;
    }
    return true;
}

static void keep_inputs(struct execution *x, struct subplan_state *s)
{
    if (s->memo == NULL)
        s->memo = arena_new(arena_heap(x->arena), &x->account);
    arena_reset(s->memo);
    s->inputs.values = ARENA_ARRAY(s->memo, datum, s->plan->input_count);
    s->inputs.nulls = ARENA_ARRAY(s->memo, bool, s->plan->input_count);
    for (size_t i = 0; i < s->plan->input_count; i++) {
        int slot = s->plan->inputs[i];

        s->inputs.nulls[i] = x->eval.outer_nulls[slot];
        s->inputs.values[i] = copy_value(s->memo, x->plan->outer_exprs[slot]->type,
                                         x->eval.outer[slot], s->inputs.nulls[i]);
    }
}

static status run_if_changed(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                             datum *out, bool *null)
{
    struct execution     *x = site->state->x;
    struct subplan_state *s = site->state;

    if (!s->computed || !same_inputs(x, s)) {
        s->computed = false;
        keep_inputs(x, s);
        TRY_RETURN(run(site, row, s->memo, &s->value, &s->null));
        s->computed = true;
    }
    *null = s->null;
    *out = copy_value(a, site->expr->type, s->value, s->null);
    return STATUS_OK;
}

static status run_unless_kept(struct subplan_site *site, const struct eval_row *row,
                              struct arena *a, datum *out, bool *null)
{
    struct execution     *x = site->state->x;
    struct subplan_state *s = site->state;
    bool                  once;

    if (s->plan->input_count > 0)
        return run_if_changed(site, row, a, out, null);
    once = !s->plan->uses_outer && site->expr->subquery.left_count == 0;
    if (once && s->computed) {
        *out = s->value;
        *null = s->null;
        return STATUS_OK;
    }
    /* The answer of a subquery that runs once outlives the batch. */
    TRY_RETURN(run(site, row, once ? x->arena : a, out, null));
    if (once) {
        s->computed = true;
        s->value = *out;
        s->null = *null;
    }
    return STATUS_OK;
}

static status eval_in(struct execution *x, struct subplan_site *site, const struct eval_row *row,
                      struct arena *a, datum *out, bool *null)
{
    const struct expr          *e = site->expr;
    const struct subplan_state *s;

    TRY_RETURN(state_of(x, e->subquery.plan_id, &site->state));
    s = site->state;
    if (!e->subquery.follows)
        TRY_RETURN(run_unless_kept(site, row, a, out, null));
    if (e->subquery.set_list == NULL || s->shape.count == 1)
        return STATUS_OK;
    *null = s->count == 0 || s->rows[0].nulls[e->subquery.set_column];
    if (!*null)
        *out = copy_value(a, e->type, s->rows[0].values[e->subquery.set_column], false);
    return STATUS_OK;
}

static status subplan_eval(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                           datum *out, bool *null)
{
    return eval_in(site->context->execution, site, row, a, out, null);
}

static bool subplan_uses_outer(const struct eval_context *ec, const struct expr *e)
{
    return ec->execution->plan->subplans[e->subquery.plan_id]->uses_outer;
}

const struct subquery_runner subplan_runner = {.uses_outer = subplan_uses_outer,
                                               .compile = subplan_compile,
                                               .expect = subplan_expect,
                                               .eval = subplan_eval};

/* ---- during speculative attempts ---- */

/* Whether a new operator tree behaves, for one outer row, exactly like the execution's own. Accepts
 * NULL. */
static bool runs_in_scratch(const struct plan *p, const struct plan_node *n)
{
    if (n == NULL)
        return true;
    if (n->kind == PLAN_LOCK_ROWS || n->kind == PLAN_MODIFY || n->kind == PLAN_VIRTUAL_SCAN)
        return false;
    for (size_t i = 0; n->kind == PLAN_FUNCTION_SCAN && i < function_scan_count(n); i++)
        if (function_scan_runs_once(p, n, i))
            return false;
    for (size_t i = 0; i < n->child_count; i++)
        if (!runs_in_scratch(p, n->children[i]))
            return false;
    return runs_in_scratch(p, n->left) && runs_in_scratch(p, n->right);
}

/* It shares the parameters and the outer values. */
static struct execution *open_scratch(struct execution *x)
{
    struct arena     *a = arena_new(arena_heap(x->arena), &x->account);
    struct execution *scratch = ARENA_NEW(a, struct execution);

    *scratch = (struct execution){.c = x->c,
                                  .present = x->present,
                                  .plan = x->plan,
                                  .arena = a,
                                  .eval = x->eval,
                                  .root = x->root};
    mem_account_init(&scratch->account, &x->account, "query", 0);
    scratch->eval.arena = a;
    scratch->eval.execution = scratch;
    scratch->eval.is_order_sensitive = false;
    scratch->subplans = ARENA_ARRAY(a, struct subplan_state *, x->plan->subplan_count);
    return scratch;
}

static void close_scratch(struct subplan_attempts *t)
{
    ASSERT(t->depth == 0);
    if (t->scratch == NULL)
        return;
    subplans_close(t->scratch);
    t->x->temp_read_bytes += t->scratch->temp_read_bytes;
    t->x->temp_written_bytes += t->scratch->temp_written_bytes;
    arena_free(t->scratch->arena);
    t->scratch = NULL;
}

static status eval_in_scratch(struct subplan_attempts *t, struct subplan_site *site,
                              const struct eval_row *row, struct arena *a, datum *out, bool *null)
{
    int                   id = site->expr->subquery.plan_id;
    const struct subplan *plan = t->x->plan->subplans[id];

    if ((plan->is_volatile && !plan->uses_outer) || !runs_in_scratch(t->x->plan, plan->node))
        TRY_RETURN(txn_refuse_attempt(t->x->c->txn));
    if (t->scratch == NULL)
        t->scratch = open_scratch(t->x);
    TRY_RETURN(eval_in(t->scratch, site, row, a, out, null));
    *out = copy_value(a, site->expr->type, *out, *null);
    /* A subquery that should run once runs again in the next scratch execution. A user's function
     * would notice. */
    return !plan->uses_outer && t->scratch->eval.is_order_sensitive
               ? txn_refuse_attempt(t->x->c->txn)
               : STATUS_OK;
}

/* A miss can interrupt operators anywhere, so none is used again after a failure. */
static status attempt_eval(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                           datum *out, bool *null)
{
    struct subplan_attempts *t = attempts_of(site->context->execution);
    status                   st;

    t->depth++;
    st = is_finished(t->x->subplans[site->expr->subquery.plan_id])
             ? eval_in(t->x, site, row, a, out, null)
             : eval_in_scratch(t, site, row, a, out, null);
    if (--t->depth == 0 && !st_ok(st))
        close_scratch(t);
    return st;
}

static status attempt_expect(struct subplan_site *site, const struct column *columns,
                             const uint16_t *selected, size_t count, struct arena *a)
{
    const struct execution *x = site->context->execution;

    return x == attempts_of(x)->x ? STATUS_OK : subplan_expect(site, columns, selected, count, a);
}

void subplan_attempts_begin(struct subplan_attempts *t, struct execution *x)
{
    ASSERT(x->eval.subqueries == &subplan_runner);
    *t = (struct subplan_attempts){.runner = subplan_runner, .x = x};
    t->runner.expect = attempt_expect;
    t->runner.eval = attempt_eval;
    x->eval.subqueries = &t->runner;
}

void subplan_attempts_undo(struct subplan_attempts *t)
{
    close_scratch(t);
}

void subplan_attempts_end(struct subplan_attempts *t)
{
    close_scratch(t);
    t->x->eval.subqueries = &subplan_runner;
}
