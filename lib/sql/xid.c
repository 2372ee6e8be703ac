#include "sql/xid.h"

#include "cluster/version.h"
#include "sql/value_log.h"
#include "txn/historical.h"
#include "txn/txn.h"

/* A replay must return the same xmin that the client has already received. */
uint64_t xid_assign(const struct sql_context *c)
{
    if (txn_xid(c->txn) == 0)
        txn_set_xid(c->txn,
                    value_log_exchange(c, SOURCE_XID, txn_system_next_xid(txn_system_of(c->txn))));
    return txn_xid(c->txn);
}

bool xid_is_stored(const struct sql_context *c)
{
    return gate_is_open(txn_system_of(c->txn), GATE_WRITER_IDS);
}
