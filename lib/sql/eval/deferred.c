#include "sql/eval/deferred.h"

#include "sql/bind/expressions/argument_roles.h"
#include "sql/func/deferred.h"

struct deferred_eval {
    struct deferred_argument argument;
    struct eval             *value;
};

static status compute_deferred(const struct deferred_argument *self, struct arena *a, datum *out,
                               bool *null)
{
    const struct deferred_eval *d = (const struct deferred_eval *)self;

    return eval_one(d->value, &(struct eval_row){0}, a, out, null);
}

static bool needs_no_row(struct expr **e, void *ctx)
{
    return (*e)->kind != EXPR_SLOT && (*e)->kind != EXPR_SUBQUERY &&
           expr_walk_children(*e, needs_no_row, ctx);
}

/* A function in FROM has no current row. Elsewhere, a default names no column, unless it is the
 * argument of an inlined routine. */
static bool is_deferred(const struct expr *call, size_t at)
{
    return call->call.args[at]->kind != EXPR_CONST && argument_role(call, at) == ARGUMENT_DEFAULT &&
           (call->kind == EXPR_SET_CALL || needs_no_row(&call->call.args[at], NULL));
}

status eval_defer_arguments(struct eval_context *ec, const struct expr *call,
                            struct expr *const **out)
{
    size_t        count = call->call.arg_count;
    struct expr **args = NULL;

    *out = call->call.args;
    for (size_t i = 0; call->call.fn->oid == 0 && i < count; i++) {
        struct deferred_eval *d;

        if (!is_deferred(call, i))
            continue;
        if (args == NULL)
            *out = args = memcpy(ARENA_ARRAY(ec->arena, struct expr *, count), call->call.args,
                                 count * sizeof *args);
        d = ARENA_NEW(ec->arena, struct deferred_eval);
        d->argument = (struct deferred_argument){args[i]->type, compute_deferred};
        TRY_RETURN(eval_compile(ec, args[i], &d->value));
        args[i] = expr_const(ec->arena, OID_INTERNAL, (datum){.s = slice_make(d, 0)}, -1);
    }
    return STATUS_OK;
}
