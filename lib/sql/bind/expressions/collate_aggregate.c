/* An aggregate that is ordered by its own volatile argument must evaluate that argument only once.
 * So the executor sorts the wrapped values, and an adapter unwraps each for the real aggregate. */
#include "sql/bind/expressions/collate_internal.h"

struct adapter {
    struct function        fn;
    struct aggregate       aggregate;
    const struct function *inner;
    size_t                 position;
    uint32_t               type; /* of the argument at `position`, before it was wrapped */
};

/* The fields of a call that differ for the inner aggregate. */
struct outer_call {
    const struct adapter *adapter;
    const uint32_t       *types;
    uint32_t              inner_types[FUNCTION_ARGS_MAX];
};

static const struct aggregate *enter(struct fn_call *call, struct outer_call *outer)
{
    const struct adapter *adapter = outer->adapter = (const struct adapter *)call->fn;

    outer->types = call->arg_types;
    memcpy(outer->inner_types, call->arg_types, call->arg_count * sizeof *call->arg_types);
    outer->inner_types[adapter->position] = adapter->type;
    call->arg_types = outer->inner_types;
    call->fn = adapter->inner;
    return adapter->inner->aggregate;
}

static status leave(struct fn_call *call, const struct outer_call *outer, status st)
{
    call->fn = &outer->adapter->fn;
    call->arg_types = outer->types;
    return st;
}

static status update(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    const struct adapter *adapter = (const struct adapter *)call->fn;
    size_t                at = adapter->position;
    struct fn_call        unwrap = {
               .context = call->context, .arena = call->arena, .result_type = adapter->type};
    struct outer_call outer;
    datum             values[FUNCTION_ARGS_MAX];
    bool              null = false;

    memcpy(values, args, call->arg_count * sizeof *args);
    unwrap.fn = function_by_oid(unwrapping_function(call->arg_types[at]));
    if (!nulls[at])
        TRY_RETURN(unwrap.fn->scalar(&unwrap, &args[at], &nulls[at], &values[at], &null));
    const struct aggregate *inner = enter(call, &outer);

    return leave(call, &outer, inner->update(call, state, values, nulls));
}

static status finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    struct outer_call       outer;
    const struct aggregate *inner = enter(call, &outer);

    return leave(call, &outer, inner->finish(call, state, out, null));
}

void collate_unwrap_argument(const struct collating *g, struct expr *e, size_t position)
{
    const struct function *inner = e->aggregate.fn;
    struct adapter        *adapter = ARENA_NEW(g->a, struct adapter);

    *adapter = (struct adapter){.fn = *inner,
                                .aggregate = {.state_size = inner->aggregate->state_size,
                                              .update = update,
                                              .finish = finish},
                                .inner = inner,
                                .position = position,
                                .type = e->aggregate.args[position]->type};
    adapter->fn.aggregate = &adapter->aggregate;
    e->aggregate.fn = &adapter->fn;
}
