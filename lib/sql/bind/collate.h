/* lib/sql/bind/collate.h: makes ICU collations take effect in a bound query or expression: what is
 * compared, sorted or grouped becomes a value of the type `collated`. Works in place. The result is
 * for planning and evaluation, and must not be printed for storage.
 *
 * Calls that know the case or the class of characters get `is_ascii` if their locale is C. Under
 * ICU, a regular expression that may have a class becomes a `collated` too.
 * Calls of routines get `input_collation`.
 *
 * FEATURE_NOT_SUPPORTED: a nondeterministic collation stands where it cannot work. */
#ifndef LINERA_SQL_BIND_COLLATE_H
#define LINERA_SQL_BIND_COLLATE_H

#include "sql/bind/query.h"

status collate_query(struct sql_context *c, struct arena *a, struct query *q) MUST_CHECK;
status collate_expression(struct sql_context *c, struct arena *a, struct expr *e) MUST_CHECK;

/* Whether `e` is a cast to a domain that names a collation, which replaces that of the operand.
 * As in PostgreSQL, COLLATE directly under casts counts as if it stood above them. */
bool cast_sets_collation(const struct expr *e);

/* expr_walk_children(), without the default values of a call: their collations do not count. */
bool walk_collation_inputs(struct expr *e, bool (*visit)(struct expr **child, void *ctx),
                           void        *ctx);

/* The collation of a column that `e` computes. */
uint32_t output_collation(struct expr *e);

/* For an expression or the predicate of an index, whose entries may be older than `is_ascii`. */
status collate_in_index(struct sql_context *c, struct arena *a, const struct index_desc *x,
                        struct expr *e) MUST_CHECK;

/* *e is the bound expression of an index part, or NULL for a column. It becomes the expression whose
 * values the index keeps, and stays NULL if these are the column's. An index keeps sort keys for a
 * stored collation that is nondeterministic, or that the part of a non-unique index names, and for
 * rows with a field of a nondeterministic one. It keeps none for citext. */
status collate_index_part(struct sql_context *c, struct arena *a, const struct table_desc *t,
                          const struct index_desc *x, const struct index_part *part,
                          struct expr **e) MUST_CHECK;

#endif
