/* lib/sql/catalog/replication/records.h: the keys of this folder's records. Private to it. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_RECORDS_H
#define LINERA_SQL_CATALOG_REPLICATION_RECORDS_H

#include "rpc/message.h"
#include "txn/txn.h"

enum replication_subspace {
    SYSTEM_SUBSCRIBED_TABLE = 0x24,
    SYSTEM_SLOT = 0x25,
    SYSTEM_SLOT_CREATION = 0x26, /* <database u32be>: only a lock */
};

/* In `a`. */
slice replication_key(struct arena *a, enum replication_subspace subspace, slice suffix);

/* Decode the values of all keys with this prefix, in key order, into `a`. */
status MAY_YIELD replication_scan(struct txn *t, slice prefix,
                                  const ProtobufCMessageDescriptor *type, struct arena *a,
                                  ProtobufCMessage ***out, size_t *count) MUST_CHECK;

/* Call `fn` in a new transaction, and commit. It is called again after a conflict or an unknown
 * outcome, so it must be idempotent. */
status MAY_YIELD replication_transact(struct txn_system *s, status (*fn)(struct txn *t, void *arg),
                                      void              *arg) MUST_CHECK;

#endif
