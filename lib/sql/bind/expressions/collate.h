/* lib/sql/bind/expressions/collate.h: applies ICU collations to a bound query or expression. It
 * wraps each value that is compared, sorted or grouped in the type `collated`, so that planner and
 * executor only compare bytes. It works in place. The result is for planning and evaluation, and
 * must not be printed as a stored definition.
 *
 * Calls that depend on character case or classes get `is_ascii` if their locale is C. Under ICU, a
 * regular expression that may have a character class is wrapped too. Calls of routines get
 * `input_collation`.
 *
 * FEATURE_NOT_SUPPORTED: a nondeterministic collation is used where it cannot work. */
#ifndef LINERA_SQL_BIND_EXPRESSIONS_COLLATE_H
#define LINERA_SQL_BIND_EXPRESSIONS_COLLATE_H

#include "sql/bind/query.h"

status collate_query(struct sql_context *c, struct arena *a, struct query *q) MUST_CHECK;
status collate_expression(struct sql_context *c, struct arena *a, struct expr *e) MUST_CHECK;

/* For EXPLAIN: remove the wrappers of the default collation from a copy of a planned expression. */
void collate_hide_default(struct sql_context *c, struct arena *a, struct expr **e);

/* Whether the order of a column's values would change with the database's default collation. */
bool MAY_YIELD collate_follows_default(struct sql_context *c, struct arena *a, uint32_t type,
                                       uint32_t collation);

/* Whether `e` is a cast to a domain with a collation, which overrides the operand's. As in
 * PostgreSQL, COLLATE directly under casts is treated as if it were above them. */
bool cast_sets_collation(const struct expr *e);

/* Like expr_walk_children(), but skips a call's default arguments, whose collations are ignored. */
bool walk_collation_inputs(struct expr *e, bool (*visit)(struct expr **child, void *ctx),
                           void        *ctx);

/* The collation of a column that `e` computes. */
uint32_t output_collation(struct expr *e);

/* For an index expression or predicate, whose entries may predate `is_ascii`. */
status collate_in_index(struct sql_context *c, struct arena *a, const struct index_desc *x,
                        struct expr *e) MUST_CHECK;

/* *e is the bound expression of an index part, or NULL for a column. It becomes the expression
 * whose values the index stores, and stays NULL if these are the column's values. An index stores
 * sort keys in three cases: for a stored nondeterministic collation, for a stored collation that a
 * part of a non-unique index names, and for rows that have a field with a nondeterministic
 * collation. It stores none for citext.
 *
 * If an ICU default collation orders the part, the index stores the plain values, and *order
 * becomes the expression by which queries sort them. Otherwise *order is unchanged. */
status collate_index_part(struct sql_context *c, struct arena *a, const struct table_desc *t,
                          const struct index_desc *x, const struct index_part *part,
                          struct expr **e, struct expr **order) MUST_CHECK;

#endif
