#include "sql/exec/sorted_set.h"

#include <string.h>

#include "base/assert.h"
#include "env/env.h"
#include "sql/exec/sort_runs.h"

enum { KEYS_MAX = 3 };

/* What spilling needs of an operator. */
struct own_operator {
    struct execution execution;
    struct op        op;
};

struct sorted_set {
    struct op           *op;
    struct arena        *arena; /* of the rows that are in no run */
    struct row_shape     shape;
    struct plan_key      keys[KEYS_MAX];
    size_t               key_count;
    struct own_operator *own; /* NULL: `op` is part of a plan */
    struct kept_row     *rows;
    size_t               count, capacity, given;
    struct sort_runs    *runs; /* NULL: nothing has spilled */
    bool                 is_sorted;
};

static struct sorted_set *set_new(struct op *op, const uint32_t *types, size_t count,
                                  size_t key_count)
{
    struct sorted_set *s = heap_must_alloc(arena_heap(op->arena), 1, sizeof *s);

    ASSERT(key_count <= KEYS_MAX);
    s->op = op;
    s->key_count = key_count;
    s->arena = arena_new(arena_heap(op->arena), arena_account(op->arena));
    row_shape_from_types(op->x, types, count, &s->shape);
    for (int i = 0; i < (int)key_count; i++)
        s->keys[i] = (struct plan_key){.position = i, .type = s->shape.types[i]};
    return s;
}

struct sorted_set *sorted_set_new(struct op *op, const struct function *fn)
{
    return strcmp(fn->name, "linera_changes") == 0
               ? set_new(op, fn->column_types, fn->column_count, KEYS_MAX)
               : NULL;
}

struct sorted_set *sorted_set_open(struct sql_context *c, const uint32_t *types, size_t count,
                                   size_t key_count)
{
    struct own_operator *own = heap_must_alloc(env_heap(c->env), 1, sizeof *own);
    struct execution    *x = &own->execution;
    struct sorted_set   *s;

    x->c = c;
    mem_account_init(&x->account, c->account, "sort", 0);
    own->op.x = x;
    own->op.arena = x->arena = arena_new(env_heap(c->env), &x->account);
    s = set_new(&own->op, types, count, key_count);
    s->own = own;
    return s;
}

void sorted_set_free(struct sorted_set *s)
{
    if (s == NULL)
        return;
    sort_runs_free(s->runs);
    arena_free(s->arena);
    if (s->own != NULL)
        arena_free(s->op->arena);
    heap_free(s->own);
    heap_free(s);
}

static status spill_run(struct sorted_set *s)
{
    if (s->runs == NULL)
        s->runs = sort_runs_new(s->op, &s->shape, s->keys, s->key_count);
    TRY_RETURN(rows_sort(s->op, s->keys, s->key_count, s->rows, s->count));
    TRY_RETURN(sort_runs_add(s->runs, s->rows, s->count));
    arena_reset(s->arena);
    s->rows = NULL;
    s->count = s->capacity = 0;
    return STATUS_OK;
}

status sorted_set_add(struct sorted_set *s, datum *values, bool *nulls)
{
    ARENA_GROW(s->arena, s->rows, s->count, s->capacity);
    s->rows[s->count++] = row_copy(s->arena, &s->shape, &(struct kept_row){values, nulls});
    return spill_wanted(s->op, arena_size(s->arena)) ? spill_run(s) : arena_check(s->arena);
}

static status sort(struct sorted_set *s)
{
    s->is_sorted = true;
    if (s->runs == NULL)
        return s->count > 1 ? rows_sort(s->op, s->keys, s->key_count, s->rows, s->count)
                            : STATUS_OK;
    if (s->count > 0)
        TRY_RETURN(spill_run(s));
    return sort_runs_start(s->runs);
}

status sorted_set_next(struct sorted_set *s, struct arena *a, datum *values, bool *nulls)
{
    struct kept_row row;

    if (!s->is_sorted)
        TRY_RETURN(sort(s));
    if (s->runs != NULL)
        TRY_RETURN(sort_runs_next(s->runs, a, &row));
    else if (s->given < s->count)
        row = row_copy(a, &s->shape, &s->rows[s->given++]);
    else
        return STATUS_NO_DATA;
    memcpy(values, row.values, s->shape.count * sizeof *values);
    memcpy(nulls, row.nulls, s->shape.count * sizeof *nulls);
    return STATUS_OK;
}
