#include "sql/eval/irreversible.h"

#include <string.h>

#include "sql/sequence/sequence.h"
#include "txn/speculate.h"

struct guarded {
    struct function        copy;
    const struct function *fn;
};

/* The list names the harmless functions, so that a new function is treated as irreversible by
 * default. */
static bool is_irreversible(const struct function *fn)
{
    static const char *const prefixes[] = {
        "nextval", "currval", "lastval",       "random",    "clock_timestamp", "timeofday",
        "uuid",    "gen_",    "current_query", "pg_notify", "array_sample",    "array_shuffle"};

    if (fn->volatility != VOLATILITY_VOLATILE || fn->user != NULL)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (strncmp(fn->name, prefixes[i], strlen(prefixes[i])) == 0)
            return false;
    return true;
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
