/* lib/sql/access/historical_access.h: privilege checks for historical data
 * (docs/design/19-history.md).
 *
 * In a historical view that is attached to a current one (catalog/history/historical_view.h),
 * access.h uses the current roles and memberships. It finds a privilege only if the role had it
 * then and still has it. This file has the additional rules for rows. Every refusal is
 * INSUFFICIENT_PRIVILEGE. */
#ifndef LINERA_SQL_ACCESS_HISTORICAL_ACCESS_H
#define LINERA_SQL_ACCESS_HISTORICAL_ACCESS_H

#include "sql/access/access.h"
#include "sql/context.h"

/* For the operations on a table's history that only its owner may run: reading its changes, UNDROP,
 * RESTORE and PURGE. `t` is the current descriptor, or the last one of a dropped table. With
 * `shows_rows`, the caller returns unfiltered rows, so no policy may apply to the role. `v` may be
 * current or historical. */
status access_check_history_owner(const struct catalog_view *v, uint32_t role,
                                  const struct table_desc *t, bool shows_rows) MUST_CHECK;

/* Whether the privileges and policies of the past do not limit `role` in a statement of `user`. A
 * current superuser can read every file of the cluster, but lends that to no reader of its views. */
bool access_skips_past(const struct catalog_view *v, uint32_t user, uint32_t role);
/* Whether the policies of `then` limited `role` at the time of `past`, and limit `user` with it. */
bool access_policies_applied(struct catalog_view *past, uint32_t user, uint32_t role,
                             const struct table_desc *then);
/* access_has_role() at the time of `past`. */
bool access_had_role(struct catalog_view *past, uint32_t member, uint32_t role);

/* At the time of `past`, the current role of `c` must have existed, and its session user must have
 * been able to connect and to take that role. The result depends on the session, so no plan may
 * keep it. */
status access_check_past_session(struct catalog_view *past, const struct sql_context *c) MUST_CHECK;
/* The same, and the role must have owned `then`, or have had SELECT on all its columns. With
 * `shows_all_rows`, the caller applies no policies of that time, so none may have limited a role
 * that was not the owner. */
status access_check_past_table(struct catalog_view *past, const struct sql_context *c,
                               const struct table_desc *then, bool shows_all_rows) MUST_CHECK;

/* How a historical query reads one relation. */
struct historical_reader {
    uint32_t       user;            /* of the statement */
    uint32_t       role_then, role; /* they differ inside a view whose owner has changed */
    const uint8_t *columns;         /* as for access_has_columns() */
    bool           is_named;        /* by the statement itself, which needs USAGE on the schema */
    bool           is_only_then; /* by a condition of that time: current privileges do not count */
};

/* `t` is the relation in the view `past`. The caller applies the policies of both times. */
status MAY_YIELD access_check_historical_read(struct catalog_view *past, const struct table_desc *t,
                                              const struct historical_reader *reader) MUST_CHECK;
/* If the query also reads the descendants of `t`. The privileges on `t` no longer cover one that
 * has been detached or dropped, so the statement's user must be allowed to read it directly. */
status MAY_YIELD access_check_former_children(struct catalog_view *past, struct arena *a,
                                              const struct table_desc        *t,
                                              const struct historical_reader *reader) MUST_CHECK;

/* ---- whether the current policies of `today` can be applied to old rows ---- */

/* The error for when they cannot. */
status access_policies_mismatch(const struct table_desc *today) MUST_CHECK;
/* `then` is the table in the view `past`. `column` is a column number, or 0 for the whole row. */
status access_check_policy_column(const struct catalog_view *past,
                                  const struct catalog_view *present, const struct table_desc *then,
                                  const struct table_desc *today, int column) MUST_CHECK;
/* For any value in such a policy. Its records must have had their current fields, and its
 * collations must have existed. Names and labels may differ. */
status access_check_policy_value(const struct catalog_view *past,
                                 const struct catalog_view *present, const struct table_desc *today,
                                 uint32_t type, uint32_t collation) MUST_CHECK;

#endif
