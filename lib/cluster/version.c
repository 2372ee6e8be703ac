#include "cluster/version.h"

#include "kv/kv.h"
#include "rpc/version.h"
#include "txn/txn.h"

_Static_assert((int)CLUSTER_VERSION_OLDEST == RPC_VERSION_MIN, "one numbering");
_Static_assert((int)CLUSTER_VERSION_NEWEST == RPC_VERSION_MAX, "one numbering");

static const struct {
    uint32_t    version;
    const char *what;
} gates[] = {
#define X(name, version, what) {version, what},
    CLUSTER_GATES(X)
#undef X
};

uint32_t cluster_version(const struct txn_system *txns)
{
    return rpc_active_version(kv_rpc(txn_system_kv(txns)));
}

status version_require(const struct txn_system *txns, uint32_t version, const char *what)
{
    if (cluster_version(txns) >= version)
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE, "cannot use %s before the upgrade is finalized", what),
        "Move all nodes to this release, then run \"linera-admin upgrade finalize\".");
}

bool gate_is_open(const struct txn_system *txns, enum gate gate)
{
    return cluster_version(txns) >= gates[gate].version;
}

status gate_require(const struct txn_system *txns, enum gate gate)
{
    return version_require(txns, gates[gate].version, gates[gate].what);
}
