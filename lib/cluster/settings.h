/* lib/cluster/settings.h: cluster settings. They are stored under /system and changed by
 * transactions. Gossip (membership.h) distributes them, and each node reads its own copy. */
#ifndef LINERA_CLUSTER_SETTINGS_H
#define LINERA_CLUSTER_SETTINGS_H

#include "auth/name_map.h"
#include "auth/rules.h"
#include "cluster/membership.h"
#include "cluster/zones/zone_rule.h"
#include "txn/txn.h"

/* `least` and `most` are the sensible bounds. For example, nodes gossip once a second, and a range
 * has at most 8 replicas, one of which is moving.
 *
 *  name                  default   least   most         what it is for */
#define CLUSTER_SETTINGS(X)                                                                        \
    X(BACKUP_RATE_SETTING, "256", 0, 1 << 20,                                                      \
      "MiB a second that a node reads for backups; 0: no limit")                                   \
    X("doctor.interval_ms", "30000", 0, 86400000,                                                  \
      "how often scrapes run the doctor for linera_findings; 0: never")                            \
    X("doctor.long_transaction_ms", "600000", 0, 1000000000,                                       \
      "the doctor names transactions that are open for longer; 0: never")                          \
    X(WINDOW_SETTING, "14400000", 0, WINDOW_MS_MAX,                                                \
      "how long history stays readable, unless a table or database overrides it")                  \
    X(REBUILD_SETTING, "1", 0, 1, "1: a job rebuilds each outdated index")                         \
    X("node.batch_requests", "1", 0, 1, "1: a statement sends its locks and reads in batches")     \
    X("node.cache_table_locks", "1", 0, 1,                                                         \
      "1: the statements of a node share its locks on tables")                                     \
    X("node.closed_timestamps", "1", 0, 1, "1: every replica serves historical reads")             \
    X("node.column_blocks", "1", 0, 1,                                                             \
      "1: compactions and large loads store rows column by column")                                \
    X("node.dead_after_ms", "300000", 1000, 1000000000,                                            \
      "silence after which a node's replicas are replaced on others")                              \
    X("node.follower_reads", "1", 0, 1,                                                            \
      "1: a follower serves frequent reads from its own replica")                                  \
    X("node.skip_history", "1", 0, 1, "1: scans skip old versions and deleted keys in bulk")       \
    X("node.worker_locks", "1", 0, 1, "1: workers take free locks without the store's thread")     \
    X("node.worker_reads", "1", 0, 1, "1: workers read without the store's thread")                \
    X("range.balance", "1", 0, 1, "1: even out ranges, leases, space, writes and failure domains") \
    X("range.balance_by_load", "1", 0, 1, "1: overloaded nodes give up leases and replicas")       \
    X("range.busy_cpu_us", "100000", 1, 1000000,                                                   \
      "millionths of its CPU capacity below which no node is overloaded")                          \
    X("range.follow_clients", "1", 0, 1, "1: a lease moves to the node whose clients use it")      \
    X("range.hold_ms", "600000", 0, 1000000000,                                                    \
      "for how long a range stays where an operator has put it")                                   \
    X("range.keep_splits_ms", "86400000", 0, 1000000000,                                           \
      "for how long a range that load has split off must be quiet before it merges")               \
    X("range.load_window_ms", "10000", 100, 3600000,                                               \
      "what counts as recent load; lasting load is 18 times that")                                 \
    X("range.merge_kib", "65536", 0, 1 << 30,                                                      \
      "quiet neighbours merge if they are smaller together; 0: never")                             \
    X("range.move_tenants", "1", 0, 1,                                                             \
      "1: rows of several tables with the same leading key split and move together")               \
    X(SHARDS_SETTING, "1", 1, 64,                                                                  \
      "shards of a new table that names none, each in a range of its own")                         \
    X("range.pin_leases", "0", 0, 1000000000, "the node that is to hold all leases; 0: none")      \
    X("range.replicas", "3", 1, 7, "replicas that each range should have, an odd number")          \
    X("range.split_by_load", "1", 0, 2,                                                            \
      "1: overloaded nodes split their busy ranges; 2: also if all share a full host")             \
    X("range.split_kib", "524288", 0, 1 << 30, "a larger range is split; 0: never")                \
    X("range.split_table_kib", "262144", 0, 1 << 30,                                               \
      "a larger table is split from its neighbours; 0: never")                                     \
    X("range.straddle_percent", "30", 0, 100,                                                      \
      "share of a range's work whose transactions a split or move may divide")                     \
    X(SLOT_AGE_SETTING, "259200000", 10000, WINDOW_MS_MAX,                                         \
      "a replication slot that falls further behind is invalidated")                               \
    X("snapshot.adaptive", "1", 0, 2,                                                              \
      "copies exceed snapshot.rate_mib while commits stay fast; 1: if at its default; 2: always")  \
    X("snapshot.rate_mib", "16", 1, 1 << 20,                                                       \
      "MiB a second of a replica's copy on its way to another node")                               \
    X("trace.enabled", "1", 0, 1, "1: statements are timed by kind and by phase, and traced")      \
    X("trace.per_second", "10", 0, 100000,                                                         \
      "traces a second that a node samples at most, and as many that clients request")             \
    X("trace.sample_ppm", "10000", 0, 1000000, "statements in a million that are traced")          \
    X("trace.slow_ms", "1000", 0, 1000000000,                                                      \
      "the trace of a statement that takes so long is always kept; 0: never")

#define WINDOW_MS_MAX       (UINT64_C(3650) * 24 * 3600 * 1000)
#define WINDOW_SETTING      "history.gc_window_ms"
#define SLOT_AGE_SETTING    "replication.slot_max_age_ms"
#define BACKUP_RATE_SETTING "backup.rate_mib"
#define SHARDS_SETTING      "range.new_table_shards"
#define REBUILD_SETTING     "index.auto_rebuild"
#define HOST_NAMES_SETTING  "http.host_names"

/* Settings that are texts; the check of a new value is in settings.c.
 *
 *  name   default   check   what it is for */
#define CLUSTER_TEXT_SETTINGS(X)                                                                   \
    X(NAME_MAP_SETTING, "", check_name_map,                                                        \
      "which certificate is which role, as in pg_ident.conf")                                      \
    X(RULES_SETTING, RULES_DEFAULT, check_rules, "who may log in and how, as in pg_hba.conf")      \
    X(HOST_NAMES_SETTING, "", check_host_names, "further names of the control plane, with commas") \
    X(ZONE_SETTING, "", check_zone, "the zone rule of the cluster: see linera-admin zone")

struct cluster_setting_info {
    const char *name, *default_value;
    uint64_t    least, most;
    const char *text;
    status (*check)(struct arena *a, const char *value); /* NULL: the value is a number */
};

/* All settings in order of name, terminated by an entry whose `name` is NULL. */
extern const struct cluster_setting_info cluster_settings[];

/* This node's copy of a setting, or its default. Valid until the caller yields. */
const char *cluster_setting_text(const struct cluster *c, const char *name);
/* This node's copy of a numeric setting. */
uint64_t    cluster_setting_number(const struct cluster *c, const char *name);
bool        cluster_setting_is_default(const struct cluster *c, const char *name);
/* Changes whenever a setting does. Never 0. */
uint64_t    cluster_settings_serial(const struct cluster *c);

/* Only superusers may see the value of such a setting. */
bool cluster_setting_is_about_logins(const char *name);

/* Run the checks of cluster_change_setting(). A NULL *value is replaced by the default. */
status cluster_check_setting(const struct txn_system *txns, const char *name, const char **value)
    MUST_CHECK;
/* Change a setting for the whole cluster; a NULL `value` restores the default. Returns when the
 * change is durable. Other nodes see it within about a second. UNDEFINED_OBJECT: there is no such
 * setting. INVALID_PARAMETER_VALUE: the value is invalid. */
status MAY_YIELD cluster_change_setting(struct cluster *c, struct txn_system *txns,
                                        const char *name, const char *value) MUST_CHECK;

/* Gossip the stored value again, in case a node died between changing and gossiping it. */
status MAY_YIELD cluster_refresh_setting(struct cluster *c, struct txn_system *txns,
                                         const char *name) MUST_CHECK;

/* Make a node active, decommissioning or decommissioned, in the same way. WRONG_STATE: it is
 * already decommissioned, which is final. */
status MAY_YIELD cluster_change_node_state(struct cluster *c, struct txn_system *txns,
                                           uint64_t node_id, enum node_state state) MUST_CHECK;

#endif
