/* lib/sql/ddl/view_upgrade.h: views while a node of release 0.1.0 may run. Such a node reads the
 * text of a view without its sources, and a rename there rewrites the text alone. So until the
 * upgrade is finalized a view has no sources between statements, and its text has today's names. */
#ifndef LINERA_SQL_DDL_VIEW_UPGRADE_H
#define LINERA_SQL_DDL_VIEW_UPGRADE_H

#include "sql/ddl/internal.h"

/* At the end of a statement: bring the views that it has changed since `mark` into that form. */
status MAY_YIELD views_suit_first_release(const struct ddl *d, size_t mark) MUST_CHECK;

#endif
