/* lib/cluster/zones_internal.h: what zones.c and zones_guard.c share. */
#ifndef LINERA_CLUSTER_ZONES_INTERNAL_H
#define LINERA_CLUSTER_ZONES_INTERNAL_H

#include "base/log.h"
#include "cluster/zones.h"

enum { ZONE_LISTENERS_MAX = 4 };

struct zones {
    struct env        *env;
    struct txn_system *txns;
    struct cluster    *cluster;
    struct zones      *home;      /* NULL: it is the home's (env/worker.h) */
    _Atomic uint64_t   changes;   /* of the copy; workers read the home's */
    uint64_t           followed;  /* on a worker: so many of the home's */
    bool               is_behind; /* on a worker: it has written rows since */
    struct placement  *placement; /* NULL: the node is in memory, or stops */

    struct zone_map *map;
    uint64_t         version;      /* of the head that the map has */
    hlc_ts           read_ts;      /* the head had that version then; 0: it was never read */
    uint64_t         begun, ended; /* numbers of readings; the second is the last that succeeded */
    struct env_mutex reading;

    size_t   failures;        /* at the last look */
    bool     has_new_failure; /* since `id_min` was set */
    uint32_t id_min;          /* of new storage */

    struct {
        zones_listener_fn *fn;
        void              *ctx;
    } listeners[ZONE_LISTENERS_MAX];
    struct fiber   *fiber;
    struct env_cond wake;
    bool            is_stopping;
};

void zones_tell(const struct zones *z);
bool zones_have_node_for(const struct zones *z, const struct zone_rule *rule);

#endif
