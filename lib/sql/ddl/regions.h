/* lib/sql/ddl/regions.h: the statements about regions and zone rules. They only change descriptors:
 * catalog/placement.h makes the rules. */
#ifndef LINERA_SQL_DDL_REGIONS_H
#define LINERA_SQL_DDL_REGIONS_H

#include "sql/catalog/placement.h"
#include "sql/ddl/internal.h"
#include "sql/parse/own_syntax.h"

/* Apply the clauses of CREATE DATABASE; `p` may be NULL. */
status regions_of_new_database(const struct ddl *d, const struct own_placement *p,
                               struct database_desc *database) MUST_CHECK;
/* A copy has the regions and the zone rule of its template, unless it names regions of its own. */
void   regions_inherit(struct database_desc *copy, const struct database_desc *template);
/* Apply the LOCALITY of CREATE TABLE to a draft that has its columns; `p` may be NULL. */
status locality_of_new_table(const struct ddl *d, const struct own_placement *p,
                             struct table_desc *t) MUST_CHECK;

/* The rules of the table may have changed: the session waits for its storage after the commit. */
void regions_note_moved(const struct ddl *d, const struct table_desc *t);

/* ALTER DATABASE with regions, a survival goal, a placement or a zone rule. */
status ddl_place_database(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;
/* ALTER TABLE ... SET LOCALITY, and ALTER TABLE or INDEX ... CONFIGURE ZONE. */
status ddl_place_relation(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;

/* ---- partition_place.c: partitions follow their parent. Those that change are held and put. ---- */

/* The placement of a table has changed, and nothing else. */
status partitions_place(const struct ddl *d, const struct table_desc *before,
                        const struct table_desc *after) MUST_CHECK;
/* The table `oid` has been attached, or one of its indexes to the parent's index at `position`.
 * WRONG_STATE: PLACEMENT RESTRICTED keeps its rows in another region than the parent's. */
status partition_place_attached(const struct ddl *d, const struct table_desc *parent, uint32_t oid)
    MUST_CHECK;
status partition_place_index(const struct ddl *d, const struct table_desc *parent, size_t position,
                             uint32_t oid) MUST_CHECK;
/* The zone rule of the table's parent, or with `x` of that index's parent. NULL: there is none. */
const char *partition_rule_above(const struct ddl *d, const struct table_desc *t,
                                 const struct index_desc *x);

#endif
