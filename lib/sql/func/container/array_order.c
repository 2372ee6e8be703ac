/* Functions that reorder the items of an array's first dimension: array_sort(), array_reverse(),
 * array_shuffle() and array_sample(). An item is an element, or a subarray. */
#include "base/sort.h"
#include "sql/func/implement.h"
#include "sql/func/number/random.h"
#include "sql/types/container/array.h"
#include "sql/types/container/record.h"
#include "sql/types/order.h"

struct items {
    struct fn_call   *call;
    struct array_view view;
    datum            *values;
    bool             *nulls;
    size_t            count, width; /* `width` elements make one item */
    size_t           *order; /* for each item of the result, the position of its first element */
    bool              descending, nulls_first;
    status            st; /* of the comparisons */
};

static status items_open(struct fn_call *call, slice array, struct items *x)
{
    *x = (struct items){.call = call};
    TRY_RETURN(array_unpack(call->arena, array, &x->view, &x->values, &x->nulls));
    x->count = x->view.count > 0 ? x->view.lengths[0] : 0;
    x->width = x->view.count / MAX(x->count, 1);
    TRY_RETURN(arena_try_alloc(call->arena, (x->count + 1) * sizeof *x->order, (void **)&x->order));
    for (size_t i = 0; i < x->count; i++) {
        x->order[i] = i * x->width;
        TRY_RETURN(fn_work(call, 1));
    }
    return STATUS_OK;
}

/* Build an array of the first `count` items of x->order. */
static status items_return(struct items *x, size_t count, datum *out)
{
    struct arena *a = x->call->arena;
    size_t        total = count * x->width;
    datum        *values;
    bool         *nulls;

    TRY_RETURN(arena_try_alloc(a, (total + 1) * sizeof *values, (void **)&values));
    TRY_RETURN(arena_try_alloc(a, total + 1, (void **)&nulls));
    for (size_t i = 0; i < total; i++) {
        size_t from = x->order[i / x->width] + i % x->width;

        values[i] = x->values[from];
        nulls[i] = x->nulls[from];
        TRY_RETURN(fn_work(x->call, 1));
    }
    x->view.lengths[0] = count;
    return array_build_shaped(a, x->view.element, x->view.dimensions, x->view.lengths,
                              x->view.lower, values, nulls, &out->s);
}

FN(array_reverse)
{
    struct items x;

    TRY_RETURN(items_open(call, args[0].s, &x));
    for (size_t i = 0; i < x.count; i++) {
        x.order[i] = (x.count - 1 - i) * x.width;
        TRY_RETURN(fn_work(call, 1));
    }
    return items_return(&x, x.count, out);
}

/* Also array_shuffle(), which takes all items and keeps the lower bound. */
FN(array_sample)
{
    struct items x;

    TRY_RETURN(items_open(call, args[0].s, &x));
    int64_t wanted = call->arg_count > 1 ? args[1].i : (int64_t)x.count;

    if (wanted < 0 || (size_t)wanted > x.count)
        return status_new(ST_INVALID_PARAMETER_VALUE, "sample size must be between 0 and %zu",
                          x.count);
    for (size_t i = 0; i < (size_t)wanted; i++) { /* Fisher-Yates */
        size_t   displaced = x.order[i];
        uint64_t ahead;

        TRY_RETURN(random_up_to(call, x.count - 1 - i, &ahead));
        x.order[i] = x.order[i + ahead];
        x.order[i + ahead] = displaced;
    }
    if (call->arg_count > 1)
        x.view.lower[0] = 1;
    return items_return(&x, (size_t)wanted, out);
}

/* Nulls are last. */
static int compare_elements(struct items *x, size_t a, size_t b)
{
    struct mem_account *account = arena_account(x->call->arena);
    int                 order = 0;

    if (x->nulls[a] || x->nulls[b])
        return x->nulls[a] - x->nulls[b];
    if (!type_is_record(type_base_oid(x->view.element->oid)))
        return value_compare(account, x->view.element, x->values[a], x->values[b]);
    x->st = record_compare_alike(account, x->values[a], x->values[b], &order);
    return order;
}

/* A subarray is never null, so `nulls_first` applies to one-dimensional arrays only. */
static int compare_items(const void *left, const void *right, void *items)
{
    struct items *x = items;
    size_t        a = *(const size_t *)left, b = *(const size_t *)right;
    int           order = 0;

    if (x->view.dimensions == 1 && x->nulls[a] != x->nulls[b])
        return x->nulls[a] == x->nulls_first ? -1 : 1;
    for (size_t i = 0; i < x->width && order == 0 && st_ok(x->st); i++) {
        x->st = fn_work(x->call, 1);
        if (st_ok(x->st))
            order = x->descending ? compare_elements(x, b + i, a + i)
                                  : compare_elements(x, a + i, b + i);
    }
    return order;
}

FN(array_sort)
{
    struct items x;

    TRY_RETURN(items_open(call, args[0].s, &x));
    x.descending = call->arg_count > 1 && args[1].b;
    x.nulls_first = call->arg_count > 2 ? args[2].b : x.descending;
    if (x.count > 1 && x.view.element->compare == NULL)
        return status_new(ST_UNDEFINED_FUNCTION,
                          "could not identify a comparison function for type %s",
                          x.view.element->sql_name);
    status st = sort_yielding(call->arena, x.order, x.count, sizeof *x.order, compare_items, &x);

    if (!st_ok(x.st)) {
        st_clear(st);
        return x.st;
    }
    return st_ok(st) ? items_return(&x, x.count, out) : st;
}
