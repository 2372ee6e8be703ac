/* lib/sql/bind/current_of.h: WHERE CURRENT OF. A cursor carries the keys of its rows behind its
 * columns, and the condition compares the table's key with the values that the cursor stands on. */
#ifndef LINERA_SQL_BIND_CURRENT_OF_H
#define LINERA_SQL_BIND_CURRENT_OF_H

#include "sql/bind/query.h"

struct scope;

struct cursor_key {
    uint32_t table_oid;
    size_t   first, count; /* among the columns of the query */
};

/* Let the bound query of a cursor return the keys of the tables whose rows it can be said to stand
 * on, behind its own columns. The list is in the query's arena. */
const struct cursor_key *query_add_cursor_keys(struct query *q, size_t *count);

status bind_current_of(struct scope *s, const char *cursor, struct expr **out) MUST_CHECK;

#endif
