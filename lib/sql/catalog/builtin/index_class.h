/* lib/sql/catalog/builtin/index_class.h: index access methods and operator classes, under their
 * PostgreSQL names. A class determines which types an index accepts, and which terms it extracts
 * from them. */
#ifndef LINERA_SQL_CATALOG_BUILTIN_INDEX_CLASS_H
#define LINERA_SQL_CATALOG_BUILTIN_INDEX_CLASS_H

#include "sql/catalog/catalog.h"

/* The capabilities of PostgreSQL's access method of that name. */
struct method_def {
    const char *name;
    uint32_t    oid;
    bool        can_order; /* and be unique */
    bool        can_multi_column, can_include, can_exclude, can_cluster;
};

const struct method_def *index_method_def(enum index_method method);
/* A method of an extension exists only where that is installed. */
bool index_method_exists(const struct catalog_view *v, enum index_method method);
bool index_method_find(const struct catalog_view *v, const char *name, enum index_method *out);

struct index_class {
    uint32_t    oid, method_oid;
    const char *name;
    uint32_t    family, type;
    bool        is_default;
};

/* Iterate over all classes, including those of extensions that are not installed. NULL after the
 * last one. */
const struct index_class *index_class_at(size_t position);
/* The class's schema; 0: its extension is not installed. */
uint32_t index_class_schema(const struct catalog_view *v, const struct index_class *k);

/* The installed class of that name, or with `name` NULL the default one for the type. NULL:
 * none. */
const struct index_class *index_class_find(const struct catalog_view *v, enum index_method method,
                                           const char *name, uint32_t type);
bool                      index_class_accepts(const struct index_class *k, uint32_t type);
/* Whether an exclusion constraint may use the operator with the class. */
bool           index_class_has_operator(const struct index_class *k, uint32_t operator_oid);
const char    *index_class_family_name(const struct index_class *k);
/* Which terms an inverted index extracts from a key part of that type. */
enum term_kind index_class_terms(const struct index_class *k, uint32_t type);

/* The value of a numeric option of WITH (...), or `absent`. */
double index_option_number(const struct index_desc *x, const char *name, double absent);

/* Takes no lock. False if the index does not exist, or if `v` is NULL. */
bool catalog_peek_index(struct catalog_view *v, uint32_t oid, const struct table_desc **t,
                        const struct index_desc **x);

/* The rows of pg_opclass, or of pg_opfamily, for the extensions that are installed. */
struct rows;
status extension_class_rows(struct rows *r) MUST_CHECK;
status extension_family_rows(struct rows *r) MUST_CHECK;

#endif
