/* lib/sql/exec/family.h: the operator that reads a table with the tables below it. */
#ifndef LINERA_SQL_EXEC_FAMILY_H
#define LINERA_SQL_EXEC_FAMILY_H

#include "sql/exec/op.h"
#include "sql/plan/members.h"

extern const struct op_class op_family_scan;

/* As scan_expect_limit(). */
void                  family_expect_limit(struct op *op, uint64_t rows);
/* As scan_can_expect() and scan_expect(), for the members that the outer values choose. */
bool                  family_can_expect(const struct op *op);
status MAY_YIELD      family_expect(struct op *op, bool rows) MUST_CHECK;
/* Whether a family scan of the execution has chosen to read the table. */
bool                  families_use_table(const struct execution *x, uint32_t oid);
/* For EXPLAIN ANALYZE: the members of the operator that has these counts. */
const struct members *family_members(const struct op_stats *stats);

#endif
