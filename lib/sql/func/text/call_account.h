/* lib/sql/func/text/call_account.h: the account for memory that a library allocates during a call. */
#ifndef LINERA_SQL_FUNC_TEXT_CALL_ACCOUNT_H
#define LINERA_SQL_FUNC_TEXT_CALL_ACCOUNT_H

#include "sql/func/function.h"

/* NULL: memory is not accounted. */
static inline struct mem_account *call_account(const struct fn_call *call)
{
    struct mem_account *account = arena_account(call->arena);

    return account != NULL || call->context == NULL ? account : call->context->account;
}

#endif
