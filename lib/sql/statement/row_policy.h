/* lib/sql/statement/row_policy.h: evaluates a table's SELECT policies on individual historical
 * rows, for linera_changes(). */
#ifndef LINERA_SQL_STATEMENT_ROW_POLICY_H
#define LINERA_SQL_STATEMENT_ROW_POLICY_H

#include "hlc/hlc.h"
#include "sql/table/table.h"

/* ---- the current policies, whose subqueries read current data ---- */

struct row_policy;

/* For the current user and the current descriptor, in `a`. *out is NULL if no policy restricts the
 * user. */
status MAY_YIELD row_policy_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                                struct row_policy **out) MUST_CHECK;
/* `row` has the layout of `then`, a descriptor from the view `past`. INSUFFICIENT_PRIVILEGE: that
 * descriptor lacks a column that the policies read, or has it with another type. */
status MAY_YIELD row_policy_shows(struct row_policy *p, const struct catalog_view *past,
                                  const struct table_desc *then, const struct table_row *row,
                                  bool *out) MUST_CHECK;

/* ---- the privileges and policies of each time in an interval ---- */

struct past_policies;

/* INSUFFICIENT_PRIVILEGE: at some time from `from` to `to`, the current user neither owned the
 * table nor could read all its columns. *out is in `a`; NULL if no policy has restricted the user
 * in that interval. `c` is borrowed until past_policies_close(). */
status MAY_YIELD past_policies_open(struct sql_context *c, struct arena *a, uint32_t table,
                                    hlc_ts from, hlc_ts to, struct past_policies **out) MUST_CHECK;
/* Whether a query at `ts` would have shown the row, which has the table's layout of that time. */
status MAY_YIELD past_policies_show(struct past_policies *p, hlc_ts ts, const struct table_row *row,
                                    bool *out) MUST_CHECK;
/* Accepts NULL. */
void             past_policies_close(struct past_policies *p);

#endif
