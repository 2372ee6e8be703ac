/* lib/cluster/version.h: the cluster version and its version gates, like CockroachDB's
 * (docs/design/08-cluster.md).
 *
 * A gate guards a feature that an older program cannot read, or would harmfully ignore. It opens
 * when an operator finalizes the upgrade, and never closes. A new cluster and an in-memory node
 * have all gates open.
 *
 * Check a gate before writing or sending, never before reading. Nodes open their gates at different
 * times, so each must handle whatever it finds. Nothing here yields. */
#ifndef LINERA_CLUSTER_VERSION_H
#define LINERA_CLUSTER_VERSION_H

#include <stdbool.h>

#include "base/status.h"

struct txn_system;

enum { CLUSTER_VERSION_OLDEST = 5, CLUSTER_VERSION_NEWEST = 6 };

/*  name  version  what waits for it, as in "cannot use ..." */
#define CLUSTER_GATES(X)                                                                           \
    X(CATALOG_HEAD, 2, "schema changes as jobs")                                                   \
    X(STORED_SQL, 2, "this form of SQL in a stored definition")                                    \
    X(PRIVILEGES, 2, "privileges and membership in roles")                                         \
    X(ROW_SECURITY, 2, "row-level security")                                                       \
    X(AUTHENTICATION, 2, "passwords, tokens and rules for logins")                                 \
    X(TLS_ONLY, 2, "the refusal of nodes without TLS")                                             \
    X(ROLE_LIMITS, 2, "limits of roles")                                                           \
    X(AUDIT, 2, "the audit log")                                                                   \
    X(TYPES, 2, "this data type")                                                                  \
    X(EXTENSIONS, 2, "extensions, collations and text search objects")                             \
    X(INDEXES, 2, "this kind of index or constraint")                                              \
    X(RELATIONS, 2, "this kind of relation")                                                       \
    X(SIGNALS, 2, "advisory locks and notifications")                                              \
    X(MERGES, 2, "merges of ranges")                                                               \
    X(FORWARDING, 2, "transactions that run at their leaseholder")                                 \
    X(SHARDED_KEYS, 2, "hash-sharded keys")                                                        \
    X(KEY_CHECKS, 3, "checks of foreign keys that only lock their parent")                         \
    X(ACL_ITEM_OIDS, 3, "values of aclitem that follow their roles")                               \
    X(THIRD_FUNCTIONS, 3, "this function in a stored definition")                                  \
    X(THIRD_QUERIES, 3, "this form of query in a stored definition")                               \
    X(COLLATED_FIELDS, 3, "indexes that obey the collations of fields")                            \
    X(THIRD_SETTINGS, 3, "this setting of a role or a database")                                   \
    X(HISTORY, 3, "the history of data")                                                           \
    X(TABLE_FORMAT_3, 3, "tables that keep history apart")                                         \
    X(DURABLE_LATCHES, 3, "one record for all latches that outlive a lease")                       \
    X(CLOSED_TIMESTAMPS, 3, "historical reads at followers")                                       \
    X(BACKUPS, 3, "backups")                                                                       \
    X(ROUTINES, 3, "functions and procedures")                                                     \
    X(TRIGGERS, 3, "triggers")                                                                     \
    X(HIERARCHIES, 3, "partitions and inheritance")                                                \
    X(DISTRIBUTION, 3, "queries that run on several nodes")                                        \
    X(ZONES, 3, "regions and zone rules")                                                          \
    X(ROUTINE_COLLATIONS, 4, "indexes that pass collations to routines")                           \
    X(COLLATED_PRIMARY_KEYS, 4, "a primary key with a nondeterministic collation")                 \
    X(FOURTH_QUERIES, 4, "this form of query in a stored definition")                              \
    X(ICU_DATABASES, 4, "a database with an ICU locale")                                           \
    X(RESTORE_LISTS, 4, "RESTORE TABLE with several tables")                                       \
    X(ISOLATED_RESTORES, 4, "an isolated restore")                                                 \
    X(CONCURRENT_DDL, 4, "this schema change without blocking the table")                          \
    X(FOURTH_FUNCTIONS, 4, "this function in a stored definition")                                 \
    X(TRANSACTION_TIMEOUT, 4, "transaction_timeout")                                               \
    X(SQL_ASCII_DATABASES, 4, "a database with the encoding SQL_ASCII")                            \
    X(FEEDS, 4, "range feeds")                                                                     \
    X(AUTOSCALING, 4, "autoscaling")                                                               \
    X(CEDED_KEYS, 4, "recovery from a replica that has missed a split")                            \
    X(SYSTEM_SPLITS, 4, "splits of the system keys")                                               \
    X(TENANTS, 4, "tenants and their limits")                                                      \
    X(LOGICAL_REPLICATION, 4, "logical replication")                                               \
    X(STATEMENT_LOGS, 5, "the log of a transaction that changes a schema")                         \
    X(RECOVERY_JOBS, 5, "the job that repairs tables after a loss-of-quorum recovery")             \
    X(JOB_TIME_ZONES, 5, "the time zone of the session that has started a schema change")          \
    X(TENANT_IDS, 5, "ids of tenants")                                                             \
    X(INLINE_LOGS, 5, "logical messages")                                                          \
    X(UNLOGGED_TABLES, 5, "unlogged tables that are not published")                                \
    X(SCHEMA_COMPARISONS, 5, "the option compare_schemas")                                         \
    X(DIALECTS, 5, "the dialect 17")                                                               \
    X(LOCALE_C, 5, "a database with the locale C")                                                 \
    X(FIFTH_FUNCTIONS, 5, "this function in a stored definition")                                  \
    X(FIFTH_EXTENSIONS, 5, "this extension")                                                       \
    X(LARGE_OBJECTS, 5, "large objects")                                                           \
    X(EVENT_TRIGGERS, 5, "event triggers")                                                         \
    X(SORT_KEY_HASHES, 5, "indexes that record a hash of ICU's sort keys")                         \
    X(CORRECTED_RESULTS, 6, "indexes that record the corrected results of functions")              \
    X(WRITER_IDS, 6, "rows that store the id of their writer")                                     \
    X(LOCAL_LOGINS, 6, "the method trust-or-password")                                             \
    X(DEFERRED_DEFAULTS, 6, "a volatile DEFAULT in SQL/JSON or XMLTABLE")                          \
    X(PAIRED_TABLES, 6, "subscriptions that record their source's tables and columns")             \
    X(UNLOGGED_RELATIONS, 6, "SET UNLOGGED")                                                       \
    X(ERASED_BOUNDS, 6, "erasures that move range boundaries")                                     \
    X(DATABASE_LOCALES, 6, "a database whose order follows its locale")                            \
    X(ORDERED_STREAMS, 6, "streams that keep the order of all changes")

enum gate {
#define X(name, version, what) GATE_##name,
    CLUSTER_GATES(X)
#undef X
};

bool   gate_is_open(const struct txn_system *txns, enum gate gate);
/* WRONG_STATE: the gate is closed. The error names the feature and the command that opens it. */
status gate_require(const struct txn_system *txns, enum gate gate) MUST_CHECK;

#endif
