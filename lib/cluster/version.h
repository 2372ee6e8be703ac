/* lib/cluster/version.h: the cluster version and its version gates, like CockroachDB's
 * (docs/design/08-cluster.md).
 *
 * A gate guards a feature that an older program cannot read, or would harmfully ignore. It opens
 * when an operator finalizes the upgrade, and never closes. A new cluster and an in-memory node
 * have all gates open. Each release deletes the gates of the one before.
 *
 * Check a gate before writing or sending, never before reading. Nodes open their gates at different
 * times, so each must handle whatever it finds. Nothing here yields. */
#ifndef LINERA_CLUSTER_VERSION_H
#define LINERA_CLUSTER_VERSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"

struct txn_system;

enum { CLUSTER_VERSION_OLDEST = 5, CLUSTER_VERSION_NEWEST = 6 };

/*  name  version  what waits for it, as in "cannot use ..." */
#define CLUSTER_GATES(X)                                                                           \
    X(CORRECTED_RESULTS, 6, "indexes that record their context and results")                       \
    X(WRITER_IDS, 6, "rows that store the id of their writer")                                     \
    X(LOCAL_LOGINS, 6, "the method trust-or-password")                                             \
    X(SINGLE_SIGN_ON, 6, "the methods ldap and oauth")                                             \
    X(DEFERRED_DEFAULTS, 6, "a volatile DEFAULT in SQL/JSON or XMLTABLE")                          \
    X(PAIRED_TABLES, 6, "subscriptions that record their source's tables and columns")             \
    X(UNLOGGED_RELATIONS, 6, "SET UNLOGGED")                                                       \
    X(ERASED_BOUNDS, 6, "erasures that move range boundaries")                                     \
    X(DATABASE_LOCALES, 6, "a database whose order follows its locale")                            \
    X(ORDERED_STREAMS, 6, "streams that keep the order of all changes")                            \
    X(RANGE_SPANS, 6, "ranges with several spans")                                                 \
    X(ROW_GROUPS, 6, "SSTables with row groups")                                                   \
    X(LARGE_VALUES, 6, "large values apart from their rows")                                       \
    X(STANDBYS, 6, "a standby that follows its primary's schema")                                  \
    X(UPKEEP, 6, "schedules, incremental refreshes and recorded outcomes")                         \
    X(RECORDED_MIGRATIONS, 6, "a record of the catalog's migrations")

enum gate {
#define X(name, version, what) GATE_##name,
    CLUSTER_GATES(X)
#undef X
};

/* The version up to which this node has opened its gates. */
uint32_t cluster_version(const struct txn_system *txns);
/* Like gate_require(), for a function or an extension that was added in that version. */
status   version_require(const struct txn_system *txns, uint32_t version, const char *what)
    MUST_CHECK;

bool   gate_is_open(const struct txn_system *txns, enum gate gate);
/* WRONG_STATE: the gate is closed. The error names the feature and the command that opens it. */
status gate_require(const struct txn_system *txns, enum gate gate) MUST_CHECK;

#endif
