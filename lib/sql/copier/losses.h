/* lib/sql/copier/losses.h: warnings about what a copy of a database lacks (fields.def). */
#ifndef LINERA_SQL_COPIER_LOSSES_H
#define LINERA_SQL_COPIER_LOSSES_H

#include "sql/catalog/history/adopt.h"

/* Send one warning for each LOST line of the route whose fields the context's database uses. */
status MAY_YIELD losses_warn(struct sql_context *c, const char *route) MUST_CHECK;
/* Send a warning about a named object whose kind is never copied. */
void             losses_warn_of_object(struct sql_context *c, const struct named_desc *n);

#endif
