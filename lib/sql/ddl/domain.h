/* lib/sql/ddl/domain.h: stored values against the checks of a domain. */
#ifndef LINERA_SQL_DDL_DOMAIN_H
#define LINERA_SQL_DDL_DOMAIN_H

#include "sql/ddl/named.h"

/* CHECK_VIOLATION: `t` has a value of the domain, at any depth of a column, that violates the stored
 * condition `check`. The caller keeps writers out. */
status MAY_YIELD domain_validate_table(const struct ddl *d, const struct named_desc *domain,
                                       const char *check, const struct table_desc *t) MUST_CHECK;

#endif
