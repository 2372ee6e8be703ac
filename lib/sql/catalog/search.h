/* lib/sql/catalog/search.h: reverse lookups in the catalog, such as the dependents of an object or
 * the contents of a schema. Their cost grows with the result, not with the catalog.
 *
 * The view must be validated. No function takes a lock or yields. Results are valid until the view
 * closes. */
#ifndef LINERA_SQL_CATALOG_SEARCH_H
#define LINERA_SQL_CATALOG_SEARCH_H

#include "sql/catalog/named/named.h"

/* Arrays in the caller's arena, in OID order. Unless a function says otherwise, they may include
 * false positives, so the caller must check each element. */
struct descriptors {
    const struct table_desc **tables;
    size_t                    table_count;
    const struct named_desc **named;
    size_t                    named_count;
};

/* The descriptors that use a relation, an index, a named object, or its row type or array type: as
 * a type or collation, in stored SQL, as a named_need, or as the owner of a sequence. Foreign keys
 * and the members of extensions are not included. */
struct descriptors catalog_users_of(struct catalog_view *v, struct arena *a, uint32_t oid);
/* The transitive closure of catalog_users_of(). */
struct descriptors catalog_all_users_of(struct catalog_view *v, struct arena *a, uint32_t oid);
/* The sequences that a column of the table owns, without false positives. `column` 0: any
 * column. */
struct descriptors catalog_owned_sequences(struct catalog_view *v, struct arena *a, uint32_t table,
                                           int16_t column);
/* Whether an identity column takes its numbers from the sequence. */
bool catalog_is_identity_sequence(const struct catalog_view *v, const struct table_desc *sequence);
/* The objects in the schema. */
struct descriptors catalog_contents_of(struct catalog_view *v, struct arena *a, uint32_t schema);
/* The tables of the schema that have a constraint of this name. */
struct descriptors catalog_with_constraint(struct catalog_view *v, struct arena *a, uint32_t schema,
                                           const char *name);
/* The descriptors in any database whose stored SQL refers to a relation or schema by name, as in
 * old stores. */
struct descriptors catalog_with_old_texts(struct catalog_view *v, struct arena *a);

/* The relation that has this constraint, policy or rule, or the domain that has this check. The
 * part may be of a different kind than the caller expects. NULL if it is not in the view's
 * database. */
const struct table_desc *catalog_table_of_part(struct catalog_view *v, uint32_t oid);
const struct named_desc *catalog_domain_of_check(struct catalog_view *v, uint32_t oid);
/* The table, in any database, that uses this storage; or NULL. */
const struct table_desc *catalog_table_of_storage(struct catalog_view *v, uint64_t storage_id);
/* Pin a relation of any database. NULL if it does not exist. */
const struct table_desc *catalog_pin_table(struct catalog_view *v, uint32_t oid);

/* Whether the view's text depends on the names of what it reads. */
bool view_text_is_old(const struct table_desc *view);

#endif
