/* lib/sql/catalog/first_release.h: what the SQL of release 0.1.0 has. Until the upgrade is
 * finalized, only that may be stored (docs/design/08-cluster.md). The lists name what is
 * old, so whatever is added to the program waits for the upgrade by itself. No call yields. */
#ifndef LINERA_SQL_CATALOG_FIRST_RELEASE_H
#define LINERA_SQL_CATALOG_FIRST_RELEASE_H

#include "cluster/version.h"
#include "sql/catalog/descriptor.h"
#include "sql/types/type.h"

struct catalog_view;

/* Whether a node of that release may still read what is stored. `v` may be NULL. */
bool first_release_may_run(const struct catalog_view *v);

/* It also has every operator and cast that calls one of its functions. */
bool first_release_has_function(uint32_t oid);
bool first_release_has_collation(uint32_t oid);
/* Some types, such as jsonb, it knows by name only: their columns hold nulls, and have no keys. */
bool first_release_has_type(uint32_t oid, int32_t typmod);
/* For one of its types. False: the only casts that work there are from this type to strings. */
bool first_release_has_casts(uint32_t type);

/* For a value of one of its types: whether it reads the bytes in a row, or the text. */
bool first_release_reads_value(const struct type *t, datum v);
bool first_release_reads_text(const struct type *t, datum v);

/* WRONG_STATE: that release may run, and lacks a type or a collation of the columns or keys. */
status first_release_admit_table(const struct catalog_view *v, const struct table_desc *t)
    MUST_CHECK;
/* gate_require(), with a detail that names what is new: "function", "to_json". */
status first_release_refuse(const struct catalog_view *v, enum gate gate, const char *kind,
                            const char *name) MUST_CHECK;

#endif
