/* lib/sql/catalog/database_encoding.h: the encoding of a database, which is UTF8 or SQL_ASCII. */
#ifndef LINERA_SQL_CATALOG_DATABASE_ENCODING_H
#define LINERA_SQL_CATALOG_DATABASE_ENCODING_H

#include "sql/catalog/catalog.h"
#include "sql/context.h"

static inline const char *database_encoding_name(bool is_sql_ascii)
{
    return is_sql_ascii ? "SQL_ASCII" : "UTF8";
}

/* Of the view's own database. False if `v` is NULL or has none. */
static inline bool catalog_is_sql_ascii(const struct catalog_view *v)
{
    const struct database_desc *d = v != NULL ? catalog_own_database(v) : NULL;

    return d != NULL && d->is_sql_ascii;
}

/* A restore can replace an empty database while a session is connected to it. That session must not
 * read or write text in the old encoding. */
static inline status catalog_check_encoding(const struct sql_context *c)
{
    const struct database_desc *d =
        c->session != NULL && c->catalog != NULL ? catalog_own_database(c->catalog) : NULL;

    if (d == NULL || d->oid != c->database_oid || d->is_sql_ascii == c->settings.is_sql_ascii)
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE, "the encoding of database \"%s\" has changed", d->name),
        "Connect again.");
}

#endif
