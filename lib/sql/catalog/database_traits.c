#include "sql/catalog/database_traits.h"

#include "sql/catalog/internal.h"
#include "sql/catalog/named/collation.h"

bool database_same_text(const struct database_desc *a, const struct database_desc *b)
{
    return collation_same_locale(a->locale, b->locale) && a->is_sql_ascii == b->is_sql_ascii &&
           a->has_c_ctype == b->has_c_ctype;
}

void database_copy_text(struct database_desc *to, const struct database_desc *from)
{
    to->is_sql_ascii = from->is_sql_ascii;
    to->has_c_collate = from->has_c_collate;
    to->has_c_ctype = from->has_c_ctype;
    to->locale = from->locale;
    to->collator_version = from->collator_version;
}

const struct database_desc *catalog_template0(const struct catalog_view *v, struct arena *a)
{
    const struct database_desc *first = catalog_peek_database(v, OID_DATABASE_TEMPLATE1);
    struct database_desc       *d;

    if (!catalog_view_has(v, SINCE_17_CATALOGS) ||
        view_find_name(v, OBJECT_DATABASE, 0, "template0") != 0)
        return NULL;
    d = ARENA_NEW(a, struct database_desc);
    *d =
        (struct database_desc){.oid = OID_DATABASE_TEMPLATE0,
                               .name = "template0",
                               .owner_oid = OID_ROLE_BOOTSTRAP,
                               .is_template = true,
                               .refuses_connections = true,
                               .dialect = first != NULL ? first->dialect : catalog_view_dialect(v)};
    return d;
}
