/* lib/sql/ddl/password.h: the password of a role. For lib/sql/ddl only. */
#ifndef LINERA_SQL_DDL_PASSWORD_H
#define LINERA_SQL_DDL_PASSWORD_H

#include "sql/ddl/internal.h"

/* Store `text` if it is a hash in one of PostgreSQL's forms, else its hash as password_encryption
 * says. NULL, the empty password and its hashes remove the password. The role must have its name. */
status MAY_YIELD ddl_set_password(const struct ddl *d, const char *text, struct role_desc *role)
    MUST_CHECK;

/* The role gets another name, which an MD5 hash does not survive. */
void ddl_rename_password(const struct ddl *d, struct role_desc *role);

#endif
