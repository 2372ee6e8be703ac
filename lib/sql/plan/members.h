/* lib/sql/plan/members.h: the tables that a PLAN_FAMILY_SCAN reads (docs/design/29-partitions.md).
 *
 * The plan names only the parent. A run chooses the members for its own values, holds them, and plans a
 * scan of each. So a statement pays for the members that it reads, however many there are. */
#ifndef LINERA_SQL_PLAN_MEMBERS_H
#define LINERA_SQL_PLAN_MEMBERS_H

#include "sql/eval/eval.h"
#include "sql/plan/node.h"

struct member {
    const struct table_desc *desc; /* held */
    /* Its outputs are the family's raw columns, then the keys of the family's order. */
    struct plan_node        *node;
    size_t                   first_id, end_id; /* of its nodes */
    void                    *state;            /* the caller's */
    struct member           *next;             /* of those that have a node */
};

struct members;

/* Lives in ec->arena, and borrows `ec`. The members' nodes take their ids from *node_count, which
 * grows. Call members_close() also after an error. */
status MAY_YIELD members_open(struct eval_context *ec, const struct plan *plan,
                              const struct plan_node *n, size_t *node_count, struct members **out)
    MUST_CHECK;
/* Accepts NULL. */
void members_close(struct members *m);

/* Choose again, for the values as they are now. `a` must last until the next call. */
status MAY_YIELD members_choose(struct members *m, struct arena *a) MUST_CHECK;
/* Before the first members_next(): hold all the chosen at once. A wait for one of them then comes before
 * the first read, while the statement can still take a newer snapshot. */
status MAY_YIELD members_hold(struct members *m) MUST_CHECK;
/* Hold all members that any run of the node may choose. Memory is in ec->arena. */
status MAY_YIELD members_hold_possible(struct eval_context *ec, const struct plan *plan,
                                       const struct plan_node *n) MUST_CHECK;
/* Whether it has held the table for reading. Accepts NULL. */
bool             members_have(const struct members *m, uint32_t oid);
/* The next of the chosen members, at least one. Under an order their rows must be merged, and come
 * before those of the next call. NO_DATA behind the last. */
status MAY_YIELD members_next(struct members *m, struct member ***out, size_t *count) MUST_CHECK;

/* All that have been given, in the order of their first time. */
const struct member *members_given(const struct members *m);
/* How many children of the named table have never been chosen. */
size_t               members_removed(const struct members *m);

#endif
