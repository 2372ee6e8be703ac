#include "sql/eval/irreversible.h"

#include "sql/sequence/sequence.h"
#include "txn/speculate.h"

struct guarded {
    struct function        copy;
    const struct function *fn;
};

/* A rollback restores sequences, the random generator and notifications. What a volatile function
 * reads from the server or from tables may depend on the order of the calls. */
static bool is_irreversible(const struct function *fn)
{
    enum {
        UNSAFE = EFFECT_IRREVERSIBLE | EFFECT_SETS_SETTING | EFFECT_SERVER | EFFECT_TABLES |
                 EFFECT_ROUTINE
    };

    return fn->volatility == VOLATILITY_VOLATILE && (fn->effects & UNSAFE) != 0;
}

static status call_guarded(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                           bool *null)
{
    const struct guarded *g = (const struct guarded *)call->fn;
    status                st;

    TRY_RETURN(txn_refuse_attempt(call->context->txn));
    if (call->context->sequences != NULL) /* the effect may reveal sequence values */
        sequence_note_seen(call->context->sequences);
    call->fn = g->fn;
    st = g->fn->scalar(call, args, nulls, out, null);
    call->fn = &g->copy;
    return st;
}

const struct function *guard_if_irreversible(struct arena *a, const struct function *fn)
{
    struct guarded *g;

    if (!is_irreversible(fn))
        return fn;
    g = ARENA_NEW(a, struct guarded);
    *g = (struct guarded){*fn, fn};
    g->copy.scalar = call_guarded;
    g->copy.batch = NULL;
    return &g->copy;
}
