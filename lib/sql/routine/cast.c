/* Finds user-defined casts for the built-in functions that convert any value to text or JSON. */
#include "sql/catalog/named/operator.h"
#include "sql/routine/host.h"
#include "sql/statement/result_cache.h"

const struct function *routine_find_cast(struct fn_call *call, uint32_t source, uint32_t target)
{
    struct catalog_view     *v = call->context->catalog;
    const struct named_desc *n = catalog_peek_cast(v, source, target);

    if (n == NULL || n->cast->method != CAST_BY_FUNCTION)
        return NULL;
    cache_user_note_hidden_call(call->context->result_cache);
    return catalog_any_function(v, call->arena, n->cast->function);
}
