/* lib/sql/ddl/named/domain.h: validation of stored values against the checks of a domain. */
#ifndef LINERA_SQL_DDL_NAMED_DOMAIN_H
#define LINERA_SQL_DDL_NAMED_DOMAIN_H

#include "sql/ddl/named/named.h"
#include "sql/table/table_build.h"

/* A callback for the rows of `t`, in d->a. It fails with CHECK_VIOLATION if a value of the domain, at
 * any nesting depth, violates the stored condition `check`. */
status MAY_YIELD domain_row_check(const struct ddl *d, const struct named_desc *domain,
                                  const char *check, const struct table_desc *t, table_row_fn **fn,
                                  void **arg) MUST_CHECK;

#endif
