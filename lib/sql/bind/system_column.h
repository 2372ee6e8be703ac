/* lib/sql/bind/system_column.h: the system columns ctid and xmin. Each is a function of
 * the scanned row's key and writer (docs/design/12-planning.md). No call yields. */
#ifndef LINERA_SQL_BIND_SYSTEM_COLUMN_H
#define LINERA_SQL_BIND_SYSTEM_COLUMN_H

#include "sql/bind/query.h"

struct binder;

/* `row` is the whole row of `t`, as a column. */
struct expr *ctid_of(struct binder *b, const struct table_ref *t, struct expr *row);
struct expr *xmin_of(struct binder *b, const struct table_ref *t, struct expr *row);
/* It stays the same when the row is updated. `row` is any column of `t`. */
struct expr *ctid_without_version(struct arena *a, const struct table_ref *t, struct expr *row);
/* The xmin of a row that cannot store its writer: a checksum of its values. */
status       xmin_of_record(slice record, datum *out) MUST_CHECK;

/* "ctid" or "xmin", if `e` is one of them; else NULL. Its first argument identifies the table. */
const char *system_column_name(const struct expr *e);
/* The position of the table whose ctid it is, in its own query level; -1: it is something else. */
int         ctid_table(const struct expr *e);

/* 0A000 if the call compares two xmin values by order. */
status refuse_order_of_xmin(struct binder *b, const struct expr *e) MUST_CHECK;

#endif
