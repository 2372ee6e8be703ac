/* lib/sql/catalog/database_traits.h: the encoding, the locale and the dialect of a database. */
#ifndef LINERA_SQL_CATALOG_DATABASE_TRAITS_H
#define LINERA_SQL_CATALOG_DATABASE_TRAITS_H

#include "base/buf.h"
#include "sql/catalog/catalog.h"
#include "sql/context.h"

static inline const char *database_encoding_name(bool is_sql_ascii)
{
    return is_sql_ascii ? "SQL_ASCII" : "UTF8";
}

/* `d` may be NULL. */
static inline struct database_traits database_traits_of(const struct database_desc *d)
{
    return d == NULL ? (struct database_traits){0}
                     : (struct database_traits){.is_sql_ascii = d->is_sql_ascii,
                                                .has_c_ctype = d->has_c_ctype,
                                                .dialect = (uint8_t)d->dialect,
                                                .newest_dialect = (uint8_t)d->newest_dialect};
}

/* Of the view's own database. */
static inline struct database_traits catalog_traits(const struct catalog_view *v)
{
    return database_traits_of(v != NULL ? catalog_own_database(v) : NULL);
}

/* pg_database.datcollate and datctype. */
static inline const char *database_collate_name(const struct database_desc *d)
{
    return d->is_sql_ascii || d->has_c_collate ? "C" : "C.UTF-8";
}

static inline const char *database_ctype_name(const struct database_desc *d)
{
    return d->is_sql_ascii || d->has_c_ctype ? "C" : "C.UTF-8";
}

/* pg_dump carries only settings. So pg_db_role_setting shows the dialect 17 and the locale C under
 * these names, and ALTER DATABASE ... SET accepts them. The first also shows role_desc.needs_admin. */
#define DATABASE_DIALECT_SETTING "linera.dialect"
#define DATABASE_LOCALE_SETTING  "linera.locale"

/* Whether text has the same encoding, order and letters in both. */
bool database_same_text(const struct database_desc *a, const struct database_desc *b);
void database_copy_text(struct database_desc *to, const struct database_desc *from);

/* The row of template0 in pg_database, in `a`. That database is only a name for an empty template.
 * NULL: the view's dialect does not list it, or a user has created a database of that name. */
const struct database_desc *catalog_template0(const struct catalog_view *v, struct arena *a);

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

    if (d == NULL || d->oid != c->database_oid ||
        d->is_sql_ascii == c->settings.database.is_sql_ascii)
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE, "the encoding of database \"%s\" has changed", d->name),
        "Connect again.");
}

/* Append a name as quote_ident() would in the view's session. `v` may be NULL. */
void catalog_quote(const struct catalog_view *v, const char *name, struct buf *out);
void catalog_view_set_quoting(struct catalog_view *v, bool quotes_all);

#endif
