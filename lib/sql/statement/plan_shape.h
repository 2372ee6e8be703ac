/* lib/sql/statement/plan_shape.h: structural hashes (shapes) of parse trees and plans. They
 * recognise statements that would probably crash a node in the same way
 * (docs/design/09-failures.md). A shape ignores names, literals and list lengths. */
#ifndef LINERA_SQL_STATEMENT_PLAN_SHAPE_H
#define LINERA_SQL_STATEMENT_PLAN_SHAPE_H

#include "sql/parse/parse.h"

struct plan;

struct syntax_shape {
    uint64_t tree;   /* how its clauses and expressions nest; never 0 */
    uint64_t calls;  /* the set of its functions, operators and types */
    uint64_t tables; /* the set of its relation names; never 0 */
};

/* Both read only the beginning of a large statement, and take microseconds. */
struct syntax_shape syntax_shape_of(const PgQuery__Node *node);
/* Hashes the plan's operators and the statement's `calls`. Never 0. */
uint64_t            plan_shape_of(const struct plan *p, uint64_t calls);
/* Hashes the operators with the names of their tables and indexes, to tell the plans of one
 * statement apart (statement_history.h). It is the same on all nodes. Never 0. */
uint64_t            plan_identity_of(const struct plan *p);

#endif
