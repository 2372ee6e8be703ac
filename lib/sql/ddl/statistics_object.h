/* lib/sql/ddl/statistics_object.h: what CREATE TABLE ... LIKE asks of statistics objects. */
#ifndef LINERA_SQL_DDL_STATISTICS_OBJECT_H
#define LINERA_SQL_DDL_STATISTICS_OBJECT_H

#include "sql/ddl/internal.h"

/* Give `t`, which is stored, those of `from`. */
status statistics_copy_all(const struct ddl *d, const struct table_desc *from,
                           const struct table_desc *t, bool with_comments) MUST_CHECK;

#endif
