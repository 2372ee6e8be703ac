/* lib/sql/types/input_error.h: the errors that a caller may handle without a rollback, as
 * pg_input_is_valid() and ON ERROR do. PostgreSQL calls them soft errors. */
#ifndef LINERA_SQL_TYPES_INPUT_ERROR_H
#define LINERA_SQL_TYPES_INPUT_ERROR_H

#include <string.h>

#include "base/status.h"

/* Whether `st` is an error about the input: a bad value, a violated constraint, or an unknown name.
 * An error from a routine is not, because the routine may have written before it failed. */
static inline bool status_rejects_input(status st)
{
    static const char classes[][3] = {"22", "23", "3F", "42"};

    if (st_ok(st) || status_code(st) == ST_INSUFFICIENT_PRIVILEGE)
        return false;
    const char *context = status_fields(st)->context;
    bool        is_listed = status_code(st) == ST_LIMIT_EXCEEDED;

    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        is_listed |= strncmp(status_sqlstate(st), classes[i], 2) == 0;
    return is_listed && (context == NULL || (strstr(context, "PL/pgSQL function ") == NULL &&
                                             strstr(context, "SQL function ") == NULL));
}

#endif
