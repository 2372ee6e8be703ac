/* lib/sql/routine_calls.h: how the lower rooms call the functions of users. sql/routine answers. */
#ifndef LINERA_SQL_ROUTINE_CALLS_H
#define LINERA_SQL_ROUTINE_CALLS_H

#include "sql/context.h"

struct fn_call;
struct language; /* routine/language.h */

/* As upkeep.table: functions run as upkeep.owner, and nothing else changes. For the actions of foreign
 * keys. */
#define UPKEEP_ROLE_ONLY UINT32_MAX

/* The owner of a context has one, zeroed at first. Copies of the context share it. */
struct routine_state {
    struct routine_cache *cache;
    uint64_t              generations; /* of settings, that SET clauses have made */
    uint64_t              unnamed_cursors;
};

/* All but the first two MAY_YIELD. */
struct routine_calls {
    /* NULL: this version cannot run the language. */
    const struct language *(*language)(uint32_t oid);
    /* Give back what the context keeps of routines. None may be running. */
    void (*forget)(struct sql_context *c);
    /* As fn_scalar and fn_set of func/function.h. */
    status (*call)(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                   bool *null);
    status (*call_set)(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                       datum *out, bool *out_nulls);
    /* EXECUTE is not checked. *out is a packed record in `a`. */
    status (*call_trigger)(struct sql_context *c, uint32_t function_oid, uint32_t table_oid,
                           const struct trigger_call *trigger, struct arena *a, datum *out,
                           bool *null);
};

#endif
