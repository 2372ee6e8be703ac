/* lib/sql/catalog/collation.h: collations, built in or of the database. Those of the provider libc
 * order by bytes; those of ICU by its sort keys (func/text/collated.h).
 *
 * The `data` of a stored one: provider u8 | is deterministic u8 | locale, ctype and version, each
 * ended by a zero byte. The view may be NULL everywhere: then only the built-in ones exist. */
#ifndef LINERA_SQL_CATALOG_COLLATION_H
#define LINERA_SQL_CATALOG_COLLATION_H

#include "base/buf.h"
#include "sql/catalog/named.h"

enum collation_provider { PROVIDER_DEFAULT = 'd', PROVIDER_LIBC = 'c', PROVIDER_ICU = 'i' };

struct collation {
    uint32_t                oid, schema_oid, owner_oid;
    const char             *name;
    enum collation_provider provider;
    bool                    is_deterministic; /* only the same bytes are equal */
    const char             *locale, *ctype;
    const char             *version; /* of the collator, when it was stored; empty: none */
};

/* Whether the OID may be that of a collation of ICU. */
static inline bool collation_may_be_icu(uint32_t oid)
{
    return oid > OID_COLLATION_POSIX;
}

/* Its texts live in `a`. False: there is none. */
bool             collation_by_oid(const struct catalog_view *v, struct arena *a, uint32_t oid,
                                  struct collation *out);
/* `schema` NULL: along the search path. UNDEFINED_OBJECT. */
status MAY_YIELD collation_find(struct catalog_view *v, const char *schema, const char *name,
                                uint32_t *oid) MUST_CHECK;
/* The OIDs of the built-in ones; 0 behind the last. */
uint32_t         collation_builtin_at(size_t position);
/* Whether its bare name finds it. */
bool MAY_YIELD   collation_is_visible(struct catalog_view *v, const struct collation *c);
/* The bare name, for messages. */
const char      *collation_label(const struct catalog_view *v, struct arena *a, uint32_t oid);
/* Append the name as SQL writes it, with a schema where it needs one; or as a stored text has it. */
void MAY_YIELD   collation_put_name(struct catalog_view *v, struct arena *a, uint32_t oid,
                                    bool is_for_storage, struct buf *out);
/* For regcollation. False: there is no such collation. */
bool MAY_YIELD   collation_put_known_name(struct catalog_view *v, uint32_t oid, struct buf *out);
slice            collation_data(struct arena *a, const struct collation *c);

/* Whether the index has a nondeterministic collation, also in a field of a row. It cannot hold the rows. */
bool   collation_needs_sort_keys(const struct catalog_view *v, const struct table_desc *t,
                                 const struct index_desc *x);
/* FEATURE_NOT_SUPPORTED if the index of the rows, a foreign key or an exclusion constraint of the table has a
 * nondeterministic collation. These compare the bytes of columns. */
status collation_check_keys(const struct catalog_view *v, const struct table_desc *t) MUST_CHECK;

#endif
