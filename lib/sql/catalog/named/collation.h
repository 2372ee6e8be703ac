/* lib/sql/catalog/named/collation.h: built-in and user-defined collations. Collations of the
 * provider libc order by bytes; ICU collations order by sort keys (func/text/collated.h). The
 * default collation is one or the other, depending on the database, and is always deterministic.
 *
 * The `data` of a stored collation is: provider u8 | is deterministic u8 | locale, ctype and
 * version, each zero-terminated. Every function accepts a NULL view, and then finds only built-in
 * collations. */
#ifndef LINERA_SQL_CATALOG_NAMED_COLLATION_H
#define LINERA_SQL_CATALOG_NAMED_COLLATION_H

#include "base/buf.h"
#include "sql/catalog/named/named.h"

enum collation_provider { PROVIDER_DEFAULT = 'd', PROVIDER_LIBC = 'c', PROVIDER_ICU = 'i' };

struct collation {
    uint32_t                oid, schema_oid, owner_oid;
    const char             *name;
    enum collation_provider provider;
    bool                    is_deterministic; /* only identical bytes are equal */
    const char             *locale, *ctype;
    const char             *version; /* of the collator, when it was stored; empty: none */
};

/* Whether the OID may be that of an ICU collation other than the default. */
static inline bool collation_may_be_icu(uint32_t oid)
{
    return oid > OID_COLLATION_POSIX;
}

/* The ICU locale of the default collation in the view's database, in `a`. NULL: it is bytewise. */
const char *collation_default_locale(const struct catalog_view *v, struct arena *a);
/* Whether two such locales are the same. */
bool        collation_same_locale(const char *x, const char *y);

/* The strings of *out are allocated in `a`. False if the collation does not exist. */
bool             collation_by_oid(const struct catalog_view *v, struct arena *a, uint32_t oid,
                                  struct collation *out);
/* If `schema` is NULL, the search path is used. UNDEFINED_OBJECT if it does not exist. */
status MAY_YIELD collation_find(struct catalog_view *v, const char *schema, const char *name,
                                uint32_t *oid) MUST_CHECK;
/* Iterate over the OIDs of the built-in collations. Returns 0 after the last one. */
uint32_t         collation_builtin_at(size_t position);
/* Whether its unqualified name resolves to it. */
bool MAY_YIELD   collation_is_visible(struct catalog_view *v, const struct collation *c);
/* The unqualified name, for messages. */
const char      *collation_label(const struct catalog_view *v, struct arena *a, uint32_t oid);
/* Append the SQL name, schema-qualified if necessary. With `is_for_storage`, use the form of stored
 * SQL. */
void MAY_YIELD   collation_put_name(struct catalog_view *v, struct arena *a, uint32_t oid,
                                    bool is_for_storage, struct buf *out);
/* For regcollation. False if the collation does not exist. */
bool MAY_YIELD   collation_put_known_name(struct catalog_view *v, uint32_t oid, struct buf *out);
slice            collation_data(struct arena *a, const struct collation *c);

/* Whether an ICU default collation orders the keys of this part of a secondary index. `collation`
 * is that of the part's expression; a column has its own. */
bool   collation_default_orders(const struct table_desc *t, const struct index_desc *x,
                                const struct index_part *p, uint32_t collation);
/* Whether the index uses a nondeterministic collation, even in a field of a record. Such an index
 * cannot be the one that stores the rows. */
bool   collation_needs_sort_keys(const struct catalog_view *v, const struct table_desc *t,
                                 const struct index_desc *x);
/* FEATURE_NOT_SUPPORTED if the primary index, a foreign key or an exclusion constraint of the table
 * uses a nondeterministic collation. These compare columns bytewise. */
status collation_check_keys(const struct catalog_view *v, const struct table_desc *t) MUST_CHECK;

#endif
