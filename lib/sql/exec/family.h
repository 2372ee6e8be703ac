/* lib/sql/exec/family.h: the operator that reads a table with the tables below it. */
#ifndef LINERA_SQL_EXEC_FAMILY_H
#define LINERA_SQL_EXEC_FAMILY_H

#include "sql/exec/op.h"
#include "sql/plan/members.h"

extern const struct op_class op_family_scan;

/* As scan_expect_limit(). */
void                     family_expect_limit(struct op *op, uint64_t rows);
/* As scan_can_expect() and scan_expect(), for the members that the outer values choose. */
bool                     family_can_expect(const struct op *op);
status MAY_YIELD         family_expect(struct op *op, bool rows) MUST_CHECK;
/* Before the first row: show `visit` the rewound operator of each member that is to be read, in the order
 * of reading, until it clears *goes_on. That is also cleared if the members' rows must be merged. The
 * scan can still give its rows afterwards. */
typedef status MAY_YIELD member_visitor(void *ctx, struct op *member, bool *goes_on);
status MAY_YIELD family_visit(struct op *op, member_visitor *visit, void *ctx, bool *goes_on)
    MUST_CHECK;
/* Whether a family scan of the execution has chosen to read the table. */
bool                  families_use_table(const struct execution *x, uint32_t oid);
/* For EXPLAIN ANALYZE: the members of the operator that has these counts. */
const struct members *family_members(const struct op_stats *stats);

#endif
