/* lib/sql/replication/standby.h: what a primary sends to a standby besides changed rows: descriptors,
 * sequence positions, and whole tables (docs/design/21-logical-replication.md). ddl/standby applies
 * it.
 *
 * A row is a tuple of two values: its key without the prefix, and its stored value with all large
 * values in it. Everything else is a message whose content is a StandbyEvent. */
#ifndef LINERA_SQL_REPLICATION_STANDBY_H
#define LINERA_SQL_REPLICATION_STANDBY_H

#include "range/span.h"
#include "sql/catalog/descriptor.h"
#include "sql/replication/decoder.h"

struct epoch;
struct reorder;

/* The bytes are borrowed for the call. */
typedef status MAY_YIELD standby_send_fn(void *arg, slice bytes);

/* These two read the state at `lsn`, which the caller keeps pinned. */

/* An event for each followed descriptor and for the present position of each sequence, and then one
 * with `start`. */
status MAY_YIELD standby_send_catalog(const struct background *node, const struct sql_context *c,
                                      uint64_t cluster, uint64_t lsn, standby_send_fn *send,
                                      void *arg) MUST_CHECK;
/* The table's rows in key order, several at a time: { sized key | sized value } ... */
status MAY_YIELD standby_send_table(const struct background *node, const struct sql_context *c,
                                    uint64_t lsn, uint32_t oid, standby_send_fn *send, void *arg)
    MUST_CHECK;

/* ---- for decoder.c ---- */

/* The descriptors that the commit which begins `e` has changed, the positions of its new sequences,
 * and the rows of its new storage. `reader` reads just before it. */
status MAY_YIELD standby_collect_commit(struct reorder *r, struct epoch *e, struct txn *reader,
                                        struct kv_span descriptors) MUST_CHECK;
/* Whether the table had the same storage in the previous epoch. */
bool             standby_keeps_storage(const struct epoch *e, const struct table_desc *t);

struct kv_span   standby_positions_span(struct arena *a);
/* Add at `ts` the present positions of the epoch's sequences that have changed after *since; or of
 * all, if that is 0. Sets *since to the present. */
status MAY_YIELD standby_collect_positions(struct reorder *r, struct epoch *e, hlc_ts ts,
                                           hlc_ts *since) MUST_CHECK;

#endif
