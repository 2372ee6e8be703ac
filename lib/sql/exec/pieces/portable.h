/* lib/sql/exec/pieces/portable.h: what may be computed without a session and a catalog: in a piece at
 * another node, or on another worker. */
#ifndef LINERA_SQL_EXEC_PIECES_PORTABLE_H
#define LINERA_SQL_EXEC_PIECES_PORTABLE_H

#include "sql/bind/expr.h"

/* Whether every node knows the type, and can read, write and compare its values without a catalog. */
bool     type_is_plain(uint32_t oid);
/* A plain type for a column that is only stepped over. */
uint32_t type_stored_alike(const struct type *t);

/* These look at one node of an expression, not at its arguments. */
bool call_may_leave(const struct expr *e);
bool operator_may_leave(const struct operator_def *op);
bool cast_may_leave(uint64_t method);

/* Whether the statement computes it early, so that a constant leaves in its place. */
bool expr_is_folded(struct expr *e);
/* Errors of the transaction, the session and the node, as opposed to those of an expression. */
bool error_ends_statement(status st);

#endif
