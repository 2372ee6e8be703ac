/* lib/sql/replication/collector.h: turns stored rows into changes, under the publications' actions,
 * row filters and column lists. collect.c implements it. Private to this folder. */
#ifndef LINERA_SQL_REPLICATION_COLLECTOR_H
#define LINERA_SQL_REPLICATION_COLLECTOR_H

#include "sql/catalog/replication/log_records.h"
#include "sql/replication/epoch.h"
#include "sql/replication/logged_keys.h"
#include "sql/replication/reorder.h"

/* A row, and the version of the table that has decoded it. */
struct source_row {
    struct source_table *table; /* NULL: there is no row */
    struct table_row     row;
};

/* Decode an entry of the primary index, which was current at `ts`. The row borrows from `a`, the
 * key and the value. */
status MAY_YIELD source_row_decode(struct source_table *t, struct arena *a, slice key, slice value,
                                   hlc_ts ts, struct source_row *out) MUST_CHECK;
/* Clear r->table if the row fails the filter. */
status MAY_YIELD source_row_filter(struct source_row *r, enum publish_action action,
                                   struct arena *a) MUST_CHECK;

enum { ONLY_KEY = 1 << 0, AS_TEXT = 1 << 1 };

/* Replace `out` by the row as a tuple of `t`. */
status MAY_YIELD source_row_put_tuple(const struct source_table *t, const struct source_row *r,
                                      unsigned flags, struct buf *out) MUST_CHECK;
/* Whether the table has a column at that position, and it is not dropped. */
bool             source_has_column(const struct table_desc *t, size_t position);

struct collector {
    struct reorder      *out;
    struct source_table *table;
    struct arena        *scratch;
    struct buf           before, after, keys;
    bool                 is_in_order; /* the changes come from a log, so no update is split */
    struct logged_keys  *logged;      /* gets the keys of records; may be NULL */
};

void collector_init(struct collector *x, struct reorder *r, struct source_table *t);
void collector_scoped_end(struct collector *x);

/* As in PostgreSQL, an update that enters or leaves the row filter becomes an insert or a delete. */
status MAY_YIELD collector_add(struct collector *x, struct arena *a, hlc_ts ts,
                               struct source_row *before, struct source_row *after) MUST_CHECK;
/* For a standby (standby.h): the change of a key. `older` or `newer` is NULL if it has no value. */
status MAY_YIELD collector_add_stored(struct collector *x, hlc_ts ts, slice key, const slice *older,
                                      const slice *newer) MUST_CHECK;
/* Turn an entry that was current at `ts` into what a standby gets. It lives until the next call. */
status MAY_YIELD collector_make_whole(struct collector *x, hlc_ts ts, slice *key, slice *value)
    MUST_CHECK;
/* As collector_add(), for a Row of a log; an inline_log_fn. It selects PART_LOG. */
status MAY_YIELD collector_add_record(void *collector, hlc_ts ts, uint64_t position,
                                      const statement_log_record *record) MUST_CHECK;

#endif
