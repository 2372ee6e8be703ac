/* lib/sql/func/cast_call.h: for functions that turn a value of any type into text or JSON. */
#ifndef LINERA_SQL_FUNC_CAST_CALL_H
#define LINERA_SQL_FUNC_CAST_CALL_H

#include "sql/func/function.h"

/* The function of a cast from a user's type, in call->arena; NULL: there is none. */
const struct function *cast_of_user(struct fn_call *call, uint32_t source, uint32_t target);
/* Cast a value that is not null, as an explicit cast does. The result lives in call->arena. */
status MAY_YIELD       cast_call(struct fn_call *call, const struct function *fn, uint32_t source,
                                 datum v, datum *out, bool *null) MUST_CHECK;

#endif
