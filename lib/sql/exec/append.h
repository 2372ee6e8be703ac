/* lib/sql/exec/append.h: the operands of a UNION ALL, for parallel execution and join filters. */
#ifndef LINERA_SQL_EXEC_APPEND_H
#define LINERA_SQL_EXEC_APPEND_H

#include "sql/exec/op.h"

struct op *append_child(const struct op *op, size_t position);
/* Read only this operand. Call it after each rewind. */
void       append_restrict(struct op *op, size_t position);

#endif
