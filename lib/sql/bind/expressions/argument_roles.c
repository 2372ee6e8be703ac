#include "sql/bind/expressions/argument_roles.h"

#include "cluster/version.h"
#include "sql/bind/bind_internal.h"
#include "sql/catalog/change.h"
#include "sql/func/json/sql_json.h"
#include "sql/xml/xml.h"

/* The number of arguments up to the end of the pairs whose count is argument `at`. */
static size_t after_pairs(const struct expr *call, size_t at)
{
    return at + 1 + 2 * (size_t)call->call.args[at]->constant.value.i;
}

enum argument_role argument_role(const struct expr *call, size_t at)
{
    enum sql_json_form form = sql_json_form_of(call->call.fn);
    size_t             path = SQL_JSON_PATH; /* its defaults follow it */

    if (call->call.fn == &xml_table)
        return at >= after_pairs(call, 2) && (at - after_pairs(call, 2)) % 3 == 2 ? ARGUMENT_DEFAULT
                                                                                  : ARGUMENT_PLAIN;
    if (form == SQL_JSON_TABLE) {
        size_t first = after_pairs(call, JSON_TABLE_VARIABLE_COUNT);

        path = (at >= first ? at - (at - first) % ENTRY_SIZE : first) + ENTRY_PATH;
    } else if (form != SQL_JSON_EXISTS && form != SQL_JSON_QUERY && form != SQL_JSON_VALUE) {
        return ARGUMENT_PLAIN;
    }
    return at == path                    ? ARGUMENT_JSON_PATH
           : at > path && at <= path + 2 ? ARGUMENT_DEFAULT
                                         : ARGUMENT_PLAIN;
}

status admit_deferred_default(struct binder *b, struct expr *e)
{
    return b->view == NULL && expr_calls_volatile(e)
               ? gate_require(catalog_view_txns(b->c->catalog), GATE_DEFERRED_DEFAULTS)
               : STATUS_OK;
}
