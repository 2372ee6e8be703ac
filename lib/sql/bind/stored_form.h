/* lib/sql/bind/stored_form.h: what may stand in a stored text before the upgrade is finalized. Each
 * node binds such a text by itself, so the older releases must understand it. The deparser asks here
 * before it prints DEPARSE_STORED. Nothing is changed. */
#ifndef LINERA_SQL_BIND_STORED_FORM_H
#define LINERA_SQL_BIND_STORED_FORM_H

#include "sql/bind/query.h"

/* WRONG_STATE: one of them may still run, and lacks something in it. The detail says what. */
status stored_form_admit_expr(const struct sql_context *c, const struct expr *e) MUST_CHECK;
status stored_form_admit_query(const struct sql_context *c, const struct query *q) MUST_CHECK;

#endif
