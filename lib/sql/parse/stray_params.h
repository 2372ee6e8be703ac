/* lib/sql/parse/stray_params.h: libpg_query also parses normalized statements, so it accepts a
 * parameter as the value of a setting or a password. PostgreSQL does not. */
#ifndef LINERA_SQL_PARSE_STRAY_PARAMS_H
#define LINERA_SQL_PARSE_STRAY_PARAMS_H

#include <pg_query/pg_query.pb-c.h>

#include "base/slice.h"
#include "base/status.h"

/* SYNTAX_ERROR: the tree of `text` has such a parameter. */
status stray_params_refuse(const PgQuery__ParseResult *tree, slice text) MUST_CHECK;

#endif
