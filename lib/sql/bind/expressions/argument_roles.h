/* lib/sql/bind/expressions/argument_roles.h: the special arguments of the calls that SQL/JSON and
 * XMLTABLE are bound to. */
#ifndef LINERA_SQL_BIND_EXPRESSIONS_ARGUMENT_ROLES_H
#define LINERA_SQL_BIND_EXPRESSIONS_ARGUMENT_ROLES_H

#include "sql/bind/expr.h"

enum argument_role { ARGUMENT_PLAIN, ARGUMENT_JSON_PATH, ARGUMENT_DEFAULT };

/* `call` is any call or set call. */
enum argument_role argument_role(const struct expr *call, size_t at);

struct binder;

/* Fails if the default `e` is volatile, and older nodes may have to bind it. */
status admit_deferred_default(struct binder *b, struct expr *e) MUST_CHECK;

#endif
