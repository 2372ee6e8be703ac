#include "sql/exec/scan/scan_cache.h"

#include "sql/eval/early.h"
#include "sql/exec/hash_parts.h"

enum { KEYS_MAX = 4 }; /* the filter checks further equalities */

struct scan_cache {
    struct op        *op;
    struct arena     *arena; /* of the table */
    struct row_table *table; /* a row is its keys, then the raw columns */
    size_t            key_count;
    int               positions[KEYS_MAX]; /* of the keys among the raw columns */
    struct eval      *wanted[KEYS_MAX];
    datum             values[KEYS_MAX]; /* of `wanted`, at the last seek */
    bool              nulls[KEYS_MAX];
    struct row_entry *next;
    struct batch      batch;
};

/* ---- which scans qualify ---- */

static bool lacks_kind(struct expr **e, void *kind)
{
    return (*e)->kind != *(enum expr_kind *)kind && expr_walk_children(*e, lacks_kind, kind);
}

/* Is the value free of inputs of this kind, of subqueries and of volatile functions? */
static bool is_independent_of(struct expr *e, enum expr_kind kind)
{
    return expr_is_stable(e) && lacks_kind(&e, &kind);
}

bool expr_ignores_outer_rows(struct expr *e)
{
    return e == NULL || is_independent_of(e, EXPR_OUTER);
}

static bool repeats_its_rows(const struct op *op)
{
    const struct plan_node *n = op->node;

    if (n->kind == PLAN_CTE_SCAN) {
        const struct subplan *cte = op->x->plan->subplans[n->cte.subplan];

        return !n->cte.working && !cte->uses_outer && !cte->changes_by_round;
    }
    if (n->kind == PLAN_SUBQUERY_SCAN)
        return n->subquery.is_cacheable;
    if (n->kind != PLAN_SCAN || n->child_count > 0 || n->scan.distance != NULL)
        return false;
    for (size_t i = 0; i < n->scan.bound_count + n->scan.prunes; i++) {
        const struct part_bound *b = &n->scan.bounds[i];

        for (size_t k = 0; k < b->value_count; k++)
            if (!expr_ignores_outer_rows(b->values[k]))
                return false;
    }
    return true;
}

bool scan_is_constant(const struct op *op)
{
    if (!repeats_its_rows(op) || !expr_ignores_outer_rows(op->node->filter))
        return false;
    for (size_t i = 0; i < op->node->output_count; i++)
        if (!expr_ignores_outer_rows(op->node->outputs[i]))
            return false;
    return true;
}

static bool hash_alike(const struct expr *x, const struct expr *y)
{
    const struct type *s = type_by_oid(x->type), *t = type_by_oid(y->type);

    return s != NULL && t != NULL && s->hash != NULL && s->hash == t->hash &&
           s->compare == t->compare;
}

static status try_key(struct scan_cache *c, const struct expr *side, struct expr *value)
{
    const struct expr *column = expr_uncast(side, KEEPS_ORDER);

    if (c->key_count == KEYS_MAX || column->kind != EXPR_SLOT || !hash_alike(side, value) ||
        !hash_alike(column, value) || !is_independent_of(value, EXPR_SLOT) ||
        is_independent_of(value, EXPR_OUTER))
        return STATUS_OK;
    c->positions[c->key_count] = column->slot.position;
    return eval_compile(&c->op->x->eval, value, &c->wanted[c->key_count++]);
}

static status find_keys(struct scan_cache *c, const struct expr *e)
{
    if (e->kind == EXPR_BOOL_TEST && e->unary.test == TEST_TRUE)
        return find_keys(c, e->unary.arg);
    for (size_t i = 0; e->kind == EXPR_AND && i < e->list.count; i++)
        TRY_RETURN(find_keys(c, e->list.args[i]));
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order != '=' ||
        !e->call.op->can_hash)
        return STATUS_OK;
    TRY_RETURN(try_key(c, e->call.args[0], e->call.args[1]));
    return try_key(c, e->call.args[1], e->call.args[0]);
}

/* ---- filling ---- */

/* The raw column at position `at` of a cached row. */
static size_t source_of(const struct scan_cache *c, size_t at)
{
    return at < c->key_count ? (size_t)c->positions[at] : at - c->key_count;
}

static void add_rows(struct scan_cache *c, const struct row_shape *shape, const struct batch *b)
{
    struct column *columns = ARENA_ARRAY(c->op->rows, struct column, shape->count);

    for (size_t i = 0; i < shape->count; i++)
        columns[i] = b->columns[source_of(c, i)];
    for (size_t i = 0; i < batch_live_count(b); i++) {
        struct kept_row row = row_keep(c->arena, shape, columns, batch_live_row(b, i));

        row_table_add(c->table, row_table_hash(c->table, row.values, row.nulls), row);
    }
}

/* NO_DATA: all rows are cached. OK: they do not fit. */
static status fill(struct scan_cache *c)
{
    struct op       *op = c->op;
    size_t           count = c->key_count + op->node->raw_count;
    uint32_t        *types = ARENA_ARRAY(c->arena, uint32_t, count);
    struct row_shape shape;

    for (size_t i = 0; i < count; i++)
        types[i] = op->node->raw_types[source_of(c, i)];
    row_shape_from_types(op->x, types, count, &shape);
    c->table = row_table_new(c->arena, shape.types, c->key_count);
    TRY_RETURN(op->class->rewind(op));
    while (!hash_cache_is_full(c->op, arena_size(c->arena))) {
        const struct batch *b;

        TRY_RETURN(sql_check_interrupts(op->x->c));
        arena_reset(op->rows);
        TRY_RETURN(op->left != NULL ? op_next(op->left, &b) : op->class->next(op, &b));
        add_rows(c, &shape, b);
    }
    return STATUS_OK;
}

status scan_cache_new(struct op *op, struct scan_cache **out)
{
    struct execution  *x = op->x;
    struct scan_cache *c;
    status             st;

    *out = NULL;
    if (op->node->filter == NULL || !repeats_its_rows(op))
        return STATUS_OK;
    c = ARENA_NEW(x->arena, struct scan_cache);
    c->op = op;
    TRY_RETURN(find_keys(c, op->node->filter));
    if (c->key_count == 0 && op->node->kind != PLAN_SUBQUERY_SCAN)
        return STATUS_OK;
    c->arena = arena_new(arena_heap(x->arena), &x->account);
    st = fill(c);
    if (st != STATUS_NO_DATA) {
        scan_cache_free(c);
        return st;
    }
    batch_init(x, &c->batch, op->node->raw_types, op->node->raw_count);
    *out = c;
    return STATUS_OK;
}

void scan_cache_free(struct scan_cache *c)
{
    if (c != NULL)
        arena_free(c->arena);
}

/* ---- reading ---- */

status scan_cache_seek(struct scan_cache *c, bool *usable)
{
    struct eval_row no_row = {0};

    *usable = true;
    c->next = NULL;
    for (size_t i = 0; i < c->key_count; i++) {
        status st = eval_one(c->wanted[i], &no_row, c->op->arena, &c->values[i], &c->nulls[i]);

        *usable = st_ok(st);
        if (!st_ok(st) || c->nulls[i])
            return drop_failed_restriction(st);
    }
    c->next = row_table_find(c->table, row_table_hash(c->table, c->values, c->nulls), c->values,
                             c->nulls);
    return STATUS_OK;
}

NOINLINE status scan_cache_next(struct scan_cache *c, const struct batch **out)
{
    struct batch *b = &c->batch;

    for (b->rows = 0; c->next != NULL && b->rows < c->op->x->eval.batch_rows; b->rows++) {
        struct kept_row raw = {.values = c->next->row.values + c->key_count,
                               .nulls = c->next->row.nulls + c->key_count};

        row_put(&raw, b->column_count, b->columns, b->rows);
        c->next = row_table_next_equal(c->table, c->next, c->values, c->nulls);
    }
    *out = b;
    return b->rows > 0 ? STATUS_OK : STATUS_NO_DATA;
}
