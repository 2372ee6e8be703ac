/* lib/sql/table/disclose.h: decides which values a constraint violation may show. A row can contain
 * values that the statement did not supply, and that its role may not read. */
#ifndef LINERA_SQL_TABLE_DISCLOSE_H
#define LINERA_SQL_TABLE_DISCLOSE_H

#include "sql/table/table.h"

/* Whether the role may read these columns in every row. Column 0 denotes an expression. */
bool   may_disclose(const struct sql_context *c, const struct table_desc *t, const int16_t *columns,
                    size_t count);
/* Add the detail "Key (a)=(1) <problem>." to `st`, if the key may be shown. */
status with_index_key(status st, struct sql_context *c, const struct table_layout *l,
                      const struct index_layout *ix, const datum *parts, const bool *nulls,
                      const char *problem) MUST_CHECK;
/* Add the detail "Failing row contains ..." to `st`, with the columns that the role may read or has
 * supplied. `given` is table_ref.column_privileges, or NULL. */
status with_failing_row(status st, struct sql_context *c, const struct table_layout *l,
                        const struct table_row *row, const uint8_t *given) MUST_CHECK;
/* Whether an error may show the values of the index's parts. */
bool   may_disclose_key(const struct sql_context *c, const struct table_layout *l,
                        const struct index_layout *ix);
/* Append "(a, b)=(1, 2)" for a whole stored key of the index at that position. False, with nothing
 * appended, if the role may not see the values or the key does not have them. `a` is scratch. */
bool MAY_YIELD describe_stored_key(struct sql_context *c, struct arena *a,
                                   const struct table_desc *t, size_t index, slice key,
                                   struct buf *out);

#endif
