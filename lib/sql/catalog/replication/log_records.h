/* lib/sql/catalog/replication/log_records.h: the stored form of the records of statement_log.h and
 * inline_log.h.
 *
 *     <prefix><position><piece> -> a piece of a Record
 *
 * A record that exceeds one value has several pieces. <piece> is twice the number of the piece, plus
 * one for the last. Positions count the records of one transaction in both logs; rollbacks leave
 * gaps. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_LOG_RECORDS_H
#define LINERA_SQL_CATALOG_REPLICATION_LOG_RECORDS_H

#include "base/buf.h"
#include "sql/catalog/replication/statement_log.pb-c.h"
#include "txn/txn.h"

typedef Linera__Statements__Record  statement_log_record;
typedef Linera__Statements__Row     statement_log_row;
typedef Linera__Statements__Message statement_log_message;

/* `key` holds a prefix that no other transaction writes, so no lock is taken. It is overwritten, and
 * `scratch` is reset. */
status MAY_YIELD log_record_write(struct txn *t, struct arena *scratch, struct buf *key,
                                  uint64_t position, const statement_log_record *record) MUST_CHECK;

/* CORRUPT, for a record that does not belong where it is. */
status log_record_unknown(void) MUST_CHECK;

struct log_reader {
    struct arena *arena;
    struct buf    packed;
};

/* Use it with SCOPED. */
struct log_reader log_reader_make(struct heap *heap, struct mem_account *account);
void              log_reader_scoped_end(struct log_reader *r);
/* Add the next piece, whose key ends with `suffix`. *record is NULL until the last one, and is valid
 * until the next call. CORRUPT, OUT_OF_MEMORY. */
status log_reader_add(struct log_reader *r, slice suffix, slice piece, uint64_t *position,
                      const statement_log_record **record) MUST_CHECK;

#endif
