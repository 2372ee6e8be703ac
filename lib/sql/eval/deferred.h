/* lib/sql/eval/deferred.h: compiles the arguments that a function computes on demand
 * (func/deferred.h). */
#ifndef LINERA_SQL_EVAL_DEFERRED_H
#define LINERA_SQL_EVAL_DEFERRED_H

#include "sql/eval/eval.h"

/* The arguments to compile for a call or a set call. If none is deferred, *out is call->call.args.
 * Otherwise it is a copy in ec->arena, in which constants replace the deferred ones. */
status MAY_YIELD eval_defer_arguments(struct eval_context *ec, const struct expr *call,
                                      struct expr *const **out) MUST_CHECK;

#endif
