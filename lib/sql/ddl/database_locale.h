/* lib/sql/ddl/database_locale.h: the default collation of a database, which is bytewise or an ICU
 * locale. It is chosen when the database is created, together with the encoding. */
#ifndef LINERA_SQL_DDL_DATABASE_LOCALE_H
#define LINERA_SQL_DDL_DATABASE_LOCALE_H

#include "sql/ddl/internal.h"

/* Whether database_choose_locale() handles this option of CREATE DATABASE. */
bool   database_option_is_locale(const PgQuery__DefElem *e);
/* Set the locale and the collator version of *out, from the options or else from the template,
 * which may be NULL. A locale of the C library becomes the nearest ICU locale. */
status database_choose_locale(const struct ddl *d, const PgQuery__CreatedbStmt           *s,
                              const struct database_desc *template, struct database_desc *out)
    MUST_CHECK;
/* The error for a database whose locale differs from that of its template. */
status database_refuse_locale(const struct database_desc *template,
                              const struct database_desc *database) MUST_CHECK;

#endif
