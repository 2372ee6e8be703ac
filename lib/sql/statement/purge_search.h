/* lib/sql/statement/purge_search.h: finds the storage of dropped tables for a PURGE, through the
 * DDL journal. */
#ifndef LINERA_SQL_STATEMENT_PURGE_SEARCH_H
#define LINERA_SQL_STATEMENT_PURGE_SEARCH_H

#include "retention/history.h"
#include "sql/catalog/history/journal.h"
#include "sql/statement/purge.h"

struct purge_search {
    struct purge           *purge;
    struct drops            drops;
    struct history_retired *all_retired;
    size_t                  retired_count;
    struct umap             retired; /* storage id -> struct history_retired *, of whole storages */
};

/* Call purge_search_deinit(), also after an error. */
status MAY_YIELD purge_search_init(struct purge_search *s, struct purge *p) MUST_CHECK;
void             purge_search_deinit(struct purge_search *s);
/* Whether the statement's user owned the object. */
bool             purge_search_owns(const struct purge_search *s, const struct dropped *x);
/* Add the object's storage to the purge. */
status MAY_YIELD purge_search_add(struct purge_search *s, const struct dropped *x) MUST_CHECK;

/* Add the dropped descendants of p->parents, also those that were detached first.
 * INSUFFICIENT_PRIVILEGE: another role owned one. */
status MAY_YIELD purge_add_dropped_children(struct purge *p) MUST_CHECK;

#endif
