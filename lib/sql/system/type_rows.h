/* lib/sql/system/type_rows.h: the contributions of types and other named objects to scans and
 * functions that mostly cover relations. Private to lib/sql/system. */
#ifndef LINERA_SQL_SYSTEM_TYPE_ROWS_H
#define LINERA_SQL_SYSTEM_TYPE_ROWS_H

#include "sql/system/rows.h"
#include "sql/catalog/named/types.h"

/* Whether it is a view of linera_catalog that the catalogs omit for this session. */
static inline bool relation_is_unlisted(const struct rows *r, uint32_t oid)
{
    const struct object *o = oid < OID_FIRST_USER ? view_peek(r->v, OBJECT_TABLE, oid) : NULL;

    return o != NULL && !view_lists(r->v, o);
}

/* The synthetic pg_attrdef.oid of the column at this position. It never equals an allocated OID. */
static inline uint32_t default_oid(uint32_t table, size_t column)
{
    return (table * 1600u + (uint32_t)column) | OID_MADE_UP;
}

/* A row of pg_description, unless `text` is NULL. */
status description_row(struct rows *r, uint32_t object, uint32_t class, int64_t part,
                       const char *text) MUST_CHECK;
status large_object_description_rows(struct rows *r) MUST_CHECK;

/* ---- pg_named.c ---- */

/* Rows of pg_constraint, pg_depend and pg_description. */
status                domain_constraint_rows(struct rows *r) MUST_CHECK;
status                named_depend_rows(struct rows *r) MUST_CHECK;
status                named_description_rows(struct rows *r) MUST_CHECK;
/* The comment on a named object, a composite type or a domain constraint, or NULL. */
const char *MAY_YIELD named_comment(struct catalog_view *v, uint32_t oid);
/* Append the result of pg_get_constraintdef() for a domain constraint. Appends nothing if it does
 * not exist. */
status domain_check_print(struct sql_context *c, struct arena *a, uint32_t oid, bool pretty,
                          struct buf *out) MUST_CHECK;
/* Deparse a stored expression of a domain for display, in `a`. A NULL input returns NULL. */
status domain_text_print(struct sql_context *c, struct arena *a, const struct named_desc *domain,
                         const char *stored, bool pretty, const char **out) MUST_CHECK;

/* ---- information_schema_types.c ---- */

/* Set data_type, the sizes, udt_... and domain_... of the current row of `columns`. */
void                      row_describe_column_type(struct rows *r, const struct column_desc *c);
static inline const char *check_clause_of(struct rows *r, const char *condition)
{
    return arena_printf(r->a, dialect_has(r->c, SINCE_17_DEFINITIONS) ? "%s" : "(%s)", condition);
}
/* Rows of check_constraints. */
status domain_check_clause_rows(struct rows *r) MUST_CHECK;

#endif
