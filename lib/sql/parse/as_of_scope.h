/* lib/sql/parse/as_of_scope.h: finds an AS OF SYSTEM TIME clause that seems to cover only a part of
 * its query. The clause always covers the whole statement. A user who compares a table with its past
 * would get no differences, so such a query is refused. */
#ifndef LINERA_SQL_PARSE_AS_OF_SCOPE_H
#define LINERA_SQL_PARSE_AS_OF_SCOPE_H

#include "base/arena.h"
#include "sql/parse/scan.h"

/* The state for one statement, zeroed at first. An *arm* is an operand of the outermost set
 * operation. */
struct as_of_scope {
    slice   *tables; /* the unqualified names in FROM clauses */
    size_t   table_count, table_capacity, clause_count;
    size_t   before_item;     /* table_count at the outermost query's last FROM item */
    uint64_t in_from;         /* by bracket depth */
    bool     expects_table;   /* the next name is one */
    bool     follows_table;   /* the last token was one */
    bool     is_in_recursion; /* between WITH RECURSIVE and the outermost query */
    bool     is_in_from_item; /* of the outermost query */
    slice    beside;          /* the table that the outermost clause follows; empty: none */
    bool     arm_has_table, arm_has_clause, has_arm_without_clause, is_after_arms, is_in_arm;
};

/* Call for each token outside the clauses. `depth` counts the brackets around it, from the
 * statement's query. */
void as_of_scope_add_token(struct as_of_scope *s, struct arena *a, const struct token *previous,
                           const struct token *t, int depth);
void as_of_scope_add_clause(struct as_of_scope *s, int depth);
/* Whether the clause is in the last arm and another arm lacks it, or follows a table that the query
 * also names without it. */
bool as_of_scope_is_partial(const struct as_of_scope *s);

#endif
