/* lib/sql/session/set_constraints.h: SET CONSTRAINTS. write/write.h keeps what it has said. */
#ifndef LINERA_SQL_SESSION_SET_CONSTRAINTS_H
#define LINERA_SQL_SESSION_SET_CONSTRAINTS_H

#include "sql/session/session_internal.h"

status MAY_YIELD set_constraints(struct sql_session *s, const PgQuery__ConstraintsSetStmt *stmt)
    MUST_CHECK;

#endif
