/* lib/sql/system/rows.h: the row builder that the scans of virtual tables use. Private to this
 * folder.
 *
 * Columns are identified by their position, which positions.h provides: COLUMN_AT(pg_class,
 * relname). A row starts with every column null. */
#ifndef LINERA_SQL_SYSTEM_ROWS_H
#define LINERA_SQL_SYSTEM_ROWS_H

#include "sql/catalog/builtin/positions.h"
#include "sql/catalog/internal.h"
#include "sql/system/scan.h"
#include "sql/types/type.h"

/* This bit marks the synthetic OIDs of objects that PostgreSQL stores and LineraDB does not, such
 * as the rules of views. No allocated OID has it. */
#define OID_MADE_UP 0x80000000u

struct rows {
    struct sql_context      *c;
    struct arena            *a;
    struct catalog_view     *v;
    const struct table_desc *table; /* the relation being scanned */
    int                      key_column;
    const datum             *key;
    struct row_sink         *sink;
    datum                   *values;
    bool                    *nulls;
};

typedef status scan_fn(struct rows *r);

void   row_begin(struct rows *r);
status row_end(struct rows *r) MUST_CHECK;

void   row_int(struct rows *r, size_t at, int64_t v); /* int2, int4, int8, oid, reg* */
void   row_bool(struct rows *r, size_t at, bool v);
void   row_char(struct rows *r, size_t at, char v); /* "char"; 0 is the empty one */
void   row_float(struct rows *r, size_t at, double v);
void   row_text(struct rows *r, size_t at, const char *text); /* name, text, varchar; NULL: null */
/* timestamptz, from microseconds since 1970; 0: null. */
void   row_wall_time(struct rows *r, size_t at, uint64_t wall_us);
/* Set a column from its type's text form. For rare cases such as arrays and vectors. */
status row_input(struct rows *r, size_t at, const char *text) MUST_CHECK;
status row_numbers(struct rows *r, size_t at, const int64_t *numbers, size_t count, bool vector)
    MUST_CHECK;
/* An array of non-null values of the type `element`. */
status row_array(struct rows *r, size_t at, uint32_t element, const datum *values, size_t count)
    MUST_CHECK;

/* The name of the schema or role, or NULL if it does not exist. */
const char *row_schema_name(const struct rows *r, uint32_t oid);
const char *row_role_name(const struct rows *r, uint32_t oid);

/* Fill in a collation's catalog, schema and name, from position `at` on. */
void row_collation_name(struct rows *r, size_t at, uint32_t oid);

/* Whether the scan needs rows with `v` in this column. Always true if the scan has another key or
 * none. */
bool rows_want_int(const struct rows *r, size_t at, int64_t v);

static inline bool rows_want_name(const struct rows *r, size_t at, const char *name)
{
    return r->key_column != (int)at || slice_eq_cstr(r->key->s, name);
}

/* Whether anything reads this column. If not, an expensive value need not be computed. */
static inline bool rows_want_column(const struct rows *r, size_t at)
{
    return r->sink->reads == NULL || r->sink->reads[at];
}

/* ---- row visibility in linera_catalog: by the current user, even inside a user's view ---- */

/* Whether the user has the privileges of `owner`, as a superuser always has. */
bool rows_user_owns(const struct rows *r, uint32_t owner);
/* For an object of any database: each has its own pg_database_owner, and tenants may share a role. */
bool rows_user_owns_in(const struct rows *r, uint32_t database, uint32_t owner);
/* Whether the user has the privileges of pg_read_all_stats, as members of pg_monitor do. Such a
 * user sees every row, but no literals, keys or values. */
bool rows_user_monitors(const struct rows *r);

/* A row of pg_depend, in the order of its columns. */
struct depend {
    int64_t class, object, part, ref_class, ref_object, ref_part;
    char type;
};

status depend_row(struct rows *r, struct depend d) MUST_CHECK;

#define SCAN(relation) scan_fn scan_##relation;
#include "sql/system/scans.def"
#undef SCAN

#endif
