/* lib/kv/table_locks.h: confirms only the locks on system keys, such as table locks
 * (kv/kv_locks.h). A catalog lease usually guarantees these, so no store has to be asked. */
#ifndef LINERA_KV_TABLE_LOCKS_H
#define LINERA_KV_TABLE_LOCKS_H

#include "kv/kv.h"

/* As kv_confirm_locks() with KV_LOCKS_CURRENT, but a lost row lock may go unnoticed. */
status MAY_YIELD kv_confirm_table_locks(struct kv *kv, struct kv_txn *t) MUST_CHECK;

#endif
