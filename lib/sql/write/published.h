/* lib/sql/write/published.h: refuses statements whose changes a subscriber could not apply. */
#ifndef LINERA_SQL_WRITE_PUBLISHED_H
#define LINERA_SQL_WRITE_PUBLISHED_H

#include "sql/bind/query.h"
#include "sql/catalog/named/publication.h"

/* publications_check() for each action that `q` may take on `t`: its target, or a member of that. */
status write_check_published(struct catalog_view *v, const struct query *q,
                             const struct table_desc *t) MUST_CHECK;

#endif
