/* lib/sql/func/deferred.h: arguments that are computed only when, and each time that, the function
 * asks for them. The defaults of SQL/JSON and XMLTABLE are such (eval/deferred.h). */
#ifndef LINERA_SQL_FUNC_DEFERRED_H
#define LINERA_SQL_FUNC_DEFERRED_H

#include "sql/func/function.h"
#include "sql/types/type.h"

/* The function gets its address, as the slice of a value of type `internal`. */
struct deferred_argument {
    uint32_t type;
    status (*compute)(const struct deferred_argument *self, struct arena *a, datum *out,
                      bool *null);
};

static inline uint32_t fn_argument_type(const struct fn_call *call, const datum *args, size_t at)
{
    return call->arg_types[at] == OID_INTERNAL
               ? ((const struct deferred_argument *)(const void *)args[at].s.data)->type
               : call->arg_types[at];
}

/* The value of argument `at`, which may be deferred. It is borrowed, or in call->arena. */
static inline status MAY_YIELD fn_argument(struct fn_call *call, const datum *args,
                                           const bool *nulls, size_t at, datum *out, bool *null)
{
    if (call->arg_types[at] == OID_INTERNAL) {
        const struct deferred_argument *deferred = (const void *)args[at].s.data;

        return deferred->compute(deferred, call->arena, out, null);
    }
    *out = args[at];
    *null = nulls[at];
    return STATUS_OK;
}

#endif
