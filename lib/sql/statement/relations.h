/* lib/sql/statement/relations.h: the relations that a bound query reads or writes. */
#ifndef LINERA_SQL_STATEMENT_RELATIONS_H
#define LINERA_SQL_STATEMENT_RELATIONS_H

#include "sql/bind/query.h"

/* Their OIDs, each once, in `a`; subqueries and views included. */
uint32_t *MAY_YIELD query_relations(struct arena *a, struct query *q, size_t *count);

#endif
