/* lib/sql/ddl/standby/standby.h: applies a primary's stream at a standby database.
 *
 *     standby_new -> standby_learn ... -> a batch with standby_begin -> more batches -> standby_free
 *
 * All input comes from another cluster, and is never asserted. A batch changes the standby's state
 * in memory, so after any error or rollback the standby may only be freed. WRONG_STATE: the two
 * databases differ. */
#ifndef LINERA_SQL_DDL_STANDBY_STANDBY_H
#define LINERA_SQL_DDL_STANDBY_STANDBY_H

#include "sql/context.h"

struct standby;
struct standby_batch;

/* `cluster` is the system identifier of this one. `operator_oid` is a role that never loses its
 * access here. */
struct standby *standby_new(struct heap *heap, struct mem_account *account, uint64_t cluster,
                            uint32_t operator_oid);
/* Accepts NULL. */
void            standby_free(struct standby *s);

/* Take the next event of the primary's catalog. *lsn is its position after the last one, and else
 * 0. */
status   standby_learn(struct standby *s, slice event, uint64_t *lsn) MUST_CHECK;
/* The primary's OID for a table that has rows; 0: it is not followed. */
uint32_t standby_source_table(const struct standby *s, uint32_t oid);

/* After a batch has failed: a table whose rows must be replaced before it can succeed; 0: none. */
uint32_t standby_stale_table(const struct standby *s);

/* ---- one local transaction ---- */

/* The database is a standby. The batch ends with `a`. */
status MAY_YIELD standby_batch_new(struct standby *s, struct sql_context *c, struct arena *a,
                                   struct standby_batch **out) MUST_CHECK;

/* Pair the objects of both databases. With `creates`, this one is empty, and gets all objects
 * without their rows. */
status MAY_YIELD standby_begin(struct standby_batch *b, bool creates) MUST_CHECK;

/* The next three may leave their work to a later call, which then returns their errors. */

/* An event of the commit at `lsn`. */
status MAY_YIELD standby_take_event(struct standby_batch *b, uint64_t lsn, slice event) MUST_CHECK;

enum standby_change { STANDBY_INSERT, STANDBY_UPDATE, STANDBY_DELETE };
/* A row of the primary's table. The slices are borrowed for the call. */
status MAY_YIELD standby_take_row(struct standby_batch *b, uint32_t source_table,
                                  enum standby_change kind, slice key, slice value) MUST_CHECK;
/* The inserts that follow replace all rows of the table. Readers see the old ones meanwhile. */
status MAY_YIELD standby_replace_rows(struct standby_batch *b, uint32_t source_table) MUST_CHECK;

/* After each transaction of the primary. *has_changed_schema: the batch must end. */
status MAY_YIELD standby_end_transaction(struct standby_batch *b, bool *has_changed_schema)
    MUST_CHECK;
/* Before the commit. *rows: how many the batch has written. */
status MAY_YIELD standby_batch_finish(struct standby_batch *b, uint64_t *rows) MUST_CHECK;

#endif
