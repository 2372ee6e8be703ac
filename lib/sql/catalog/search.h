/* lib/sql/catalog/search.h: descriptors by what they mention, in time that grows with the answer and
 * not with the catalog.
 *
 * The view must be proved. No call takes a hold or yields. What is found lives until the view
 * closes. */
#ifndef LINERA_SQL_CATALOG_SEARCH_H
#define LINERA_SQL_CATALOG_SEARCH_H

#include "sql/catalog/named.h"

/* Arrays in the caller's arena, in order of OID. Unless a function says otherwise there may be more
 * than were asked for, so the caller looks at each. */
struct descriptors {
    const struct table_desc **tables;
    size_t                    table_count;
    const struct named_desc **named;
    size_t                    named_count;
};

/* Those that use a relation, an index, a named object, or the row type or array of one: as a type or
 * collation, in a stored text, as a need, or as the owner of a sequence. Foreign keys do not count,
 * nor do the members of extensions. */
struct descriptors catalog_users_of(struct catalog_view *v, struct arena *a, uint32_t oid);
/* The same, with the users of those users, and so on. */
struct descriptors catalog_all_users_of(struct catalog_view *v, struct arena *a, uint32_t oid);
/* Exactly the sequences that a column of the table owns; `column` 0: any. */
struct descriptors catalog_owned_sequences(struct catalog_view *v, struct arena *a, uint32_t table,
                                           int16_t column);
/* Whether an identity column takes its numbers from the sequence. */
bool catalog_is_identity_sequence(const struct catalog_view *v, const struct table_desc *sequence);
/* Those in the schema. */
struct descriptors catalog_contents_of(struct catalog_view *v, struct arena *a, uint32_t schema);
/* The tables of the schema that have a constraint of this name. */
struct descriptors catalog_with_constraint(struct catalog_view *v, struct arena *a, uint32_t schema,
                                           const char *name);
/* Those of any database with a text that names a relation or schema, as texts of old stores do. */
struct descriptors catalog_with_old_texts(struct catalog_view *v, struct arena *a);

/* The relation with this constraint, policy or rule, or the domain with this check. Its part may be
 * of another kind than the caller expects. NULL: the view's database has none. */
const struct table_desc *catalog_table_of_part(struct catalog_view *v, uint32_t oid);
const struct named_desc *catalog_domain_of_check(struct catalog_view *v, uint32_t oid);
/* The table of any database whose rows are there; NULL: there is none. */
const struct table_desc *catalog_table_of_storage(struct catalog_view *v, uint64_t storage_id);
/* A relation of any database; NULL: there is none. */
const struct table_desc *catalog_pin_table(struct catalog_view *v, uint32_t oid);

/* The next constant '...'::reg... of the text `start` (NULL: none). *text begins there, and moves on to
 * the name of the constant's type. *oid is 0 if the constant is a name. False behind the last. */
bool stored_text_next_reg(const char *start, const char **text, uint32_t *oid);
/* Whether a stored text (NULL: none) names relations or schemas, rather than to hold their OIDs. */
bool stored_text_holds_names(const char *text);
/* Whether the view's text depends on the names of what it reads. */
bool view_text_is_old(const struct table_desc *view);

#endif
