/* linera_hlc(): returns a timestamp greater than any that a node issued before the statement
 * began. */
#include "kv/clocks.h"
#include "sql/func/implement.h"
#include "sql/types/datetime/hlc_value.h"
#include "txn/historical.h"
#include "txn/txn.h"

FN(linera_hlc)
{
    struct sql_context *c = call->context;
    struct txn_system  *s = txn_system_of(c->txn);
    hlc_ts              now;

    /* Synchronize with the other nodes' clocks once per call site. */
    if (call->state == NULL && !kv_is_alone(txn_system_kv(s))) {
        TRY_RETURN(kv_overtake_clocks(txn_system_kv(s), true));
        call->state = s;
    }
    TRY_RETURN(hlc_now(txn_system_clock(s), &now));
    out->s = hlc_to_numeric(call->arena, now);
    return STATUS_OK;
}
