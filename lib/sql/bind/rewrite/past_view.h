/* lib/sql/bind/rewrite/past_view.h: views that limit what a role sees, in a historical query
 * (docs/design/19-history.md).
 *
 * The WHERE clause of such a view acts as a policy: an old row must pass that of its time and that
 * of today. If the view may hide data in any other way, its history is refused. */
#ifndef LINERA_SQL_BIND_REWRITE_PAST_VIEW_H
#define LINERA_SQL_BIND_REWRITE_PAST_VIEW_H

#include "sql/bind/query.h"

/* `view` is an expanded view of the historical catalog of `c`, not yet authorized. *is_filter: its
 * WHERE must be evaluated for both times. *today is then the current definition, whose WHERE refers
 * to the entries of the old one; NULL if the view has been dropped. INSUFFICIENT_PRIVILEGE: the old
 * rows may contain something that the view hid then, or would hide today. */
status MAY_YIELD past_view_examine(struct sql_context *c, struct arena *a,
                                   const struct table_ref *view, bool *is_filter,
                                   struct query **today) MUST_CHECK;

#endif
