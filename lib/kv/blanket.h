/* lib/kv/blanket.h: shared locks on system keys that a gateway keeps for all its transactions
 * (docs/design/07-gateways.md). With them, holding a table costs no message.
 *
 * A *blanket* is an ordinary lock at the leaseholder, of a visitor that is no transaction. A
 * transaction that it *covers* has a claim with the blanket's stamp, and no lock of its own.
 *
 * gateway/blanket.c takes and returns blankets; store/blanket_serve.c grants and recalls them.
 *
 * Invariants:
 * 1. A blanket is released only when each transaction that it covers has a lock of its own there.
 * 2. A transaction is covered only while the stamp's promise lasts, and no new lease of the key has
 *    been announced. */
#ifndef LINERA_KV_BLANKET_H
#define LINERA_KV_BLANKET_H

#include "kv/blanket.pb-c.h"

enum { BLANKET_CALL_US = 400 * 1000 }; /* to wait for an answer */

#endif
