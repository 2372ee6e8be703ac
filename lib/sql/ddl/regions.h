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

/* ALTER DATABASE with regions, a survival goal, a placement or a zone rule. */
status ddl_place_database(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;
/* ALTER TABLE ... SET LOCALITY, and ALTER TABLE or INDEX ... CONFIGURE ZONE. */
status ddl_place_relation(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;

#endif
