#include "sql/exec/subquery_cache.h"

#include "sql/eval/early.h"
#include "sql/exec/hash_parts.h"
#include "sql/knobs.h"

enum {
    KEY_SIZE_MAX = 1024, /* bytes; results for longer keys are not cached */
};

struct subquery_cache {
    struct op             *root;
    const struct subplan  *plan;
    double                 runs;
    bool                   has_tried_grouping;
    bool                   expects_many_runs; /* so many that grouping is sure to pay */
    struct arena          *arena;             /* of `table`; NULL until there is one */
    /* A row is the keys, then the result. Until the cache is complete, the keys are one byte
     * string, because equal values such as 1.0 and 1.00 may produce different results. */
    struct row_table      *table;
    const struct type     *bytes_type;
    struct buf             key; /* of the last lookup; empty: do not cache its result */
    /* Once it is complete. */
    bool                   is_complete, knows_empty;
    struct subquery_result empty; /* the result without rows */
    datum                 *values;
    bool                  *nulls;
};

struct subquery_cache *subquery_cache_new(struct op *root, const struct subplan *plan)
{
    struct execution      *x = root->x;
    struct subquery_cache *c;

    if (plan->key_count == 0 || x->eval.params_vary || x->eval.is_reused)
        return NULL;
    c = ARENA_NEW(x->arena, struct subquery_cache);
    c->root = root;
    c->plan = plan;
    buf_init(&c->key, arena_heap(x->arena));
    return c;
}

void subquery_cache_free(struct subquery_cache *c)
{
    if (c == NULL)
        return;
    buf_deinit(&c->key);
    arena_free(c->arena);
}

/* The results of single runs do not borrow idle memory, because their keys may never recur. */
static bool has_too_many_runs(const struct subquery_cache *c)
{
    size_t size = arena_size(c->arena), size_max = c->root->x->c->settings.work_mem;

    return (size_max > 0 && size > size_max) || spill_wanted(c->root, size);
}

static struct arena *new_arena(const struct subquery_cache *c)
{
    return arena_new(arena_heap(c->root->x->arena), &c->root->x->account);
}

static struct subquery_result copy_result(struct arena *a, uint32_t type, datum value, bool null)
{
    const struct type *t = type_by_oid(type);

    if (!null && (t == NULL || t->datum_kind == DATUM_SLICE))
        value.s = arena_copy(a, value.s);
    return (struct subquery_result){type, value, null};
}

/* ---- all keys in one pass ---- */

/* NO_DATA: `table` has all groups. OK: they do not fit. */
static status read_groups(struct subquery_cache *c, struct op *op, const struct row_shape *shape,
                          struct row_table *table)
{
    TRY_RETURN(op_rewind(op));
    while (!hash_cache_is_full(c->root, arena_size(row_table_arena(table)))) {
        const struct batch *b;

        TRY_RETURN(op_next(op, &b));
        for (size_t i = 0; i < batch_live_count(b); i++) {
            struct kept_row row =
                row_keep(row_table_arena(table), shape, b->columns, batch_live_row(b, i));

            row_table_add(table, row_table_hash(table, row.values, row.nulls), row);
        }
        TRY_RETURN(sql_check_interrupts(op->x->c));
    }
    return STATUS_OK;
}

/* A failing row may belong to a key that is never looked up. The subquery then continues to run for
 * each key, as it does if there are too many groups. */
static status try_grouping(struct subquery_cache *c)
{
    struct execution           *x = c->root->x;
    SCOPED(arena) struct arena *a = new_arena(c);
    struct op                  *op = NULL;
    struct row_shape            shape;
    struct row_table           *table;
    status                      st;

    c->has_tried_grouping = true;
    row_shape_of(x, c->plan->grouped, &shape);
    table = row_table_new(a, shape.types, c->plan->key_count);
    st = op_new(x, c->plan->grouped, &op);
    if (st_ok(st))
        st = read_groups(c, op, &shape, table);
    op_close(op);
    if (st != STATUS_NO_DATA)
        return drop_failed_restriction(st);
    arena_free(c->arena);
    c->arena = a;
    a = NULL;
    c->table = table;
    c->is_complete = true;
    c->values = ARENA_ARRAY(c->arena, datum, c->plan->key_count);
    c->nulls = ARENA_ARRAY(c->arena, bool, c->plan->key_count);
    return STATUS_OK;
}

static const struct row_entry *find_group(struct subquery_cache *c)
{
    const struct eval_context *ec = &c->root->x->eval;

    for (size_t i = 0; i < c->plan->key_count; i++) {
        if (ec->outer_nulls[c->plan->keys[i]])
            return NULL;
        c->values[i] = ec->outer[c->plan->keys[i]];
    }
    return row_table_find(c->table, row_table_hash(c->table, c->values, c->nulls), c->values,
                          c->nulls);
}

/* ---- one key at a time ---- */

/* Leaves c->key empty if it would be too long. */
static void make_key(struct subquery_cache *c)
{
    const struct execution *x = c->root->x;

    for (size_t i = 0; i < c->plan->key_count; i++) {
        int                slot = c->plan->keys[i];
        const struct type *t = type_by_oid(x->plan->outer_exprs[slot]->type);

        buf_put_u8(&c->key, x->eval.outer_nulls[slot]);
        if (x->eval.outer_nulls[slot])
            continue;
        if (t == NULL || (t->datum_kind == DATUM_SLICE &&
                          c->key.size + x->eval.outer[slot].s.size > KEY_SIZE_MAX)) {
            buf_reset(&c->key);
            return;
        }
        type_value_encode(t, x->eval.outer[slot], &c->key);
    }
}

static const struct row_entry *find_run(struct subquery_cache *c)
{
    const bool null = false;
    datum      key;

    make_key(c);
    key.s = buf_slice(&c->key);
    if (c->table == NULL || key.s.size == 0)
        return NULL;
    return row_table_find(c->table, row_table_hash(c->table, &key, &null), &key, &null);
}

/* A full table is cleared, since keys that arrive in order do not recur. */
static void keep_run(struct subquery_cache *c, const struct subquery_result *r)
{
    struct kept_row row;

    if (c->arena == NULL)
        c->arena = new_arena(c);
    if (c->table == NULL || has_too_many_runs(c)) {
        arena_reset(c->arena);
        c->bytes_type = type_by_oid(OID_BYTEA);
        c->table = row_table_new(c->arena, &c->bytes_type, 1);
    }
    row = (struct kept_row){ARENA_ARRAY(c->arena, datum, 2), ARENA_ARRAY(c->arena, bool, 2)};
    row.values[0].s = arena_copy(c->arena, buf_slice(&c->key));
    row.values[1] = copy_result(c->arena, r->type, r->value, r->null).value;
    row.nulls[1] = r->null;
    row_table_add(c->table, row_table_hash(c->table, row.values, row.nulls), row);
}

/* ---- both ---- */

/* The first runs are not cached, so they take place whatever their keys are. */
bool subquery_cache_expect(struct subquery_cache *c, size_t count)
{
    if (c == NULL || c->plan->grouped == NULL || c->has_tried_grouping)
        return c != NULL && c->is_complete;
    c->expects_many_runs |= c->runs + (double)count > c->plan->runs_max &&
                            !KNOB_REACHED(c->plan->runs_max, SUBQUERY_CACHE_RUNS);
    return c->expects_many_runs;
}

status subquery_cache_find(struct subquery_cache *c, struct arena *a, struct subquery_result *r,
                           bool *is_found)
{
    const struct row_entry *e;
    size_t                  at;

    *is_found = false;
    buf_reset(&c->key);
    if (c->root->x->eval.changes_settings) /* they may change the results of stable functions */
        return STATUS_OK;
    if (c->plan->grouped != NULL && !c->has_tried_grouping &&
        (c->runs >= c->plan->runs_max || c->expects_many_runs ||
         KNOB_CHANCE(SUBQUERY_GROUPING_CHANCE)))
        TRY_RETURN(try_grouping(c));
    e = c->is_complete                               ? find_group(c)
        : KNOB_REACHED(c->runs, SUBQUERY_CACHE_RUNS) ? find_run(c)
                                                     : NULL;
    at = c->is_complete ? c->plan->key_count : 1;
    *is_found = e != NULL || c->knows_empty;
    if (e != NULL)
        *r = copy_result(a, r->type, e->row.values[at], e->row.nulls[at]);
    else if (c->knows_empty)
        *r = copy_result(a, r->type, c->empty.value, c->empty.null);
    return STATUS_OK;
}

void subquery_cache_keep(struct subquery_cache *c, const struct subquery_result *r)
{
    c->runs++;
    if (c->is_complete && !c->root->x->eval.changes_settings) {
        c->empty = copy_result(c->arena, r->type, r->value, r->null);
        c->knows_empty = true;
    } else if (c->key.size > 0) {
        keep_run(c, r);
    }
}
