/* lib/sql/plan/rewrite/check.h: validates the query tree before and after each rewrite. Builds
 * without LINERA_DEBUG check nothing.
 *
 * tree_check_begin() and tree_check_after() check these invariants:
 * 1. Each column, aggregate and reference to a WITH query names a query level that exists.
 * 2. That level has the FROM entry, or the WITH query that the binder chose.
 * 3. A column has the type and collation of its entry. An entry and a set operation have those of
 *    their query.
 * 4. No column and no query has two parents, because rewrites change both in place.
 * 5. A rewrite adds no call of a volatile function.
 * 6. A set operation returns the columns of its operands unchanged, so a condition or an order on
 *    its result means the same in each operand. */
#ifndef LINERA_SQL_PLAN_REWRITE_CHECK_H
#define LINERA_SQL_PLAN_REWRITE_CHECK_H

#include "base/planted.h"
#include "sql/bind/query.h"

struct level;
struct planner;

/* The planted bugs of sql_context.planner_bugs. plan_check.h notices all but the first. */
enum {
    PLANNER_BUG_CTE_LEVEL = 1 << 0,
    PLANNER_BUG_VOLATILE_COPY = 1 << 1,
    PLANNER_BUG_HIDDEN_ORDER = 1 << 2,
    PLANNER_BUG_OPEN_BARRIER = 1 << 3,
    PLANNER_BUG_LOCK_BELOW_JOIN = 1 << 4,
    PLANNER_BUG_LOCK_BELOW_FILTER = 1 << 5,
};

#define PLANNER_HAS_BUG(lv, name) PLANTED(((lv)->p->c->planner_bugs & PLANNER_BUG_##name) != 0)

struct tree_check {
    struct planner     *p;
    const struct level *around; /* NULL: `q` is a whole statement */
    struct query       *q;
    size_t              volatile_calls;
};

/* INTERNAL (XX000): an invariant does not hold; the message names it and the rewrite. MAY_YIELD. */
status tree_check_begin(struct tree_check *t, struct planner *p, const struct level *around,
                        struct query *q) MUST_CHECK;
status tree_check_after(struct tree_check *t, const char *rewrite) MUST_CHECK;

#endif
