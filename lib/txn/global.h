/* lib/txn/global.h: storage whose fresh reads every replica serves; kv/global.h has the rules. */
#ifndef LINERA_TXN_GLOBAL_H
#define LINERA_TXN_GLOBAL_H

#include "txn/txn.h"

/* As kv_mark_global(). */
void txn_mark_global(struct txn *t, uint64_t storage_id, bool is_global);

#endif
